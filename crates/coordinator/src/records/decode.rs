//! Bytes into records. Nothing in them is trusted.

use std::sync::Arc;

use bytes::Bytes;
use protocol::data::consumer_group_current_member_assignment::ConsumerGroupCurrentMemberAssignmentKey as CurrentKey;
use protocol::data::consumer_group_member_metadata::ConsumerGroupMemberMetadataKey as MemberKey;
use protocol::data::consumer_group_metadata::ConsumerGroupMetadataKey as MetadataKey;
use protocol::data::consumer_group_partition_metadata::{
    ConsumerGroupPartitionMetadataKey as PartitionMetadataKey,
    ConsumerGroupPartitionMetadataValue as PartitionMetadataValue,
};
use protocol::data::consumer_group_regular_expression::ConsumerGroupRegularExpressionKey as RegexKey;
use protocol::data::consumer_group_target_assignment_member::ConsumerGroupTargetAssignmentMemberKey as TargetKey;
use protocol::data::consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataKey as TargetMetadataKey;
use protocol::data::group_metadata::GroupMetadataKey;
use protocol::data::legacy_offset_commit::LegacyOffsetCommitKey;
use protocol::data::offset_commit::OffsetCommitKey;
use protocol::wire::Reader;
use protocol::{Message, Str};

use super::CoordinatorRecordError;
use crate::record::{ConsumerGroupPart, GroupRecord, ShareGroupPart, StreamsGroupPart};

impl GroupRecord {
    /// Reads key and value. Returns `None` for a record of an unknown type.
    ///
    /// # Errors
    /// If the bytes are not what they say they are, or of an unknown version.
    pub fn decode(
        key: &Bytes,
        value: Option<&Bytes>,
    ) -> Result<Option<Self>, CoordinatorRecordError> {
        let fields = RawRecordFields::new(key, value)?;
        let record = match fields.record_type {
            // A value for the old key is laid out as version 0 of the new one.
            LegacyOffsetCommitKey::RECORD_TYPE | OffsetCommitKey::RECORD_TYPE => {
                let (key, value) = fields.read::<OffsetCommitKey, _>()?;
                Self::OffsetCommit {
                    group: owned(&key.group),
                    topic: owned(&key.topic),
                    partition: key.partition,
                    value,
                }
            }
            GroupMetadataKey::RECORD_TYPE => {
                let (key, value) = fields.read::<GroupMetadataKey, _>()?;
                let group = owned(&key.group);
                Self::ClassicGroup { group, value }
            }
            10..=15 => match ShareGroupPart::decode(fields)? {
                Some((group_id, part)) => Self::ShareGroup {
                    group: owned(&group_id),
                    part,
                },
                None => return Ok(None),
            },
            17..=23 => match StreamsGroupPart::decode(fields)? {
                Some((group_id, part)) => Self::StreamsGroup {
                    group: owned(&group_id),
                    part,
                },
                None => return Ok(None),
            },
            _ => match fields.consumer_part()? {
                Some((group_id, part)) => Self::ConsumerGroup {
                    group: owned(&group_id),
                    part,
                },
                None => return Ok(None),
            },
        };
        Ok(Some(record))
    }
}

/// A name of its own: a slice would keep the whole batch it was read from in memory.
fn owned(name: &str) -> Arc<str> {
    Arc::from(name)
}

pub(crate) struct RawRecordFields<'a> {
    pub(crate) record_type: i16,
    /// After the type.
    key: Reader,
    value: Option<&'a Bytes>,
}

impl<'a> RawRecordFields<'a> {
    pub(crate) fn new(
        key: &Bytes,
        value: Option<&'a Bytes>,
    ) -> Result<Self, CoordinatorRecordError> {
        let length = key.len();
        let mut key = Reader::new(key.clone());
        let record_type = key
            .i16()
            .map_err(|_too_short| CoordinatorRecordError::NoType { length })?;
        Ok(Self {
            record_type,
            key,
            value,
        })
    }

    /// A part of a consumer group, and the group's name.
    fn consumer_part(self) -> Result<Option<(Str, ConsumerGroupPart)>, CoordinatorRecordError> {
        Ok(Some(match self.record_type {
            MetadataKey::RECORD_TYPE => {
                let (key, value) = self.read::<MetadataKey, _>()?;
                (key.group_id, ConsumerGroupPart::Metadata(value))
            }
            PartitionMetadataKey::RECORD_TYPE => {
                let (key, _) = self.read::<PartitionMetadataKey, PartitionMetadataValue>()?;
                (key.group_id, ConsumerGroupPart::PartitionMetadata)
            }
            MemberKey::RECORD_TYPE => {
                let (key, value) = self.read::<MemberKey, _>()?;
                let member = owned(&key.member_id);
                (key.group_id, ConsumerGroupPart::Member(member, value))
            }
            TargetMetadataKey::RECORD_TYPE => {
                let (key, value) = self.read::<TargetMetadataKey, _>()?;
                (key.group_id, ConsumerGroupPart::TargetMetadata(value))
            }
            TargetKey::RECORD_TYPE => {
                let (key, value) = self.read::<TargetKey, _>()?;
                let member = owned(&key.member_id);
                (key.group_id, ConsumerGroupPart::Target(member, value))
            }
            CurrentKey::RECORD_TYPE => {
                let (key, value) = self.read::<CurrentKey, _>()?;
                let member = owned(&key.member_id);
                (key.group_id, ConsumerGroupPart::Current(member, value))
            }
            RegexKey::RECORD_TYPE => {
                let (key, value) = self.read::<RegexKey, _>()?;
                let regex = owned(&key.regular_expression);
                (key.group_id, ConsumerGroupPart::Regex(regex, value))
            }
            _ => return Ok(None),
        }))
    }

    pub(crate) fn read<K: Message, V: Message>(
        mut self,
    ) -> Result<(K, Option<V>), CoordinatorRecordError> {
        let record_type = self.record_type;
        let key = K::decode(&mut self.key, 0).map_err(|source| CoordinatorRecordError::Key {
            record_type,
            source,
        })?;
        let Some(value) = self.value else {
            return Ok((key, None));
        };
        // A copy, for the same reason: what the value holds are slices of it.
        let mut r = Reader::new(Bytes::copy_from_slice(value));
        let version = r
            .i16()
            .map_err(|_too_short| CoordinatorRecordError::NoVersion {
                record_type,
                length: value.len(),
            })?;
        let value = V::decode(&mut r, version).map_err(|source| CoordinatorRecordError::Value {
            record_type,
            version,
            source,
        })?;
        Ok((key, Some(value)))
    }
}
