//! The records of a share group: Kafka's types 10 to 15.

use std::sync::Arc;

use bytes::Bytes;
use protocol::Str;
use protocol::data::share_group_current_member_assignment::ShareGroupCurrentMemberAssignmentKey as CurrentKey;
use protocol::data::share_group_member_metadata::ShareGroupMemberMetadataKey as MemberKey;
use protocol::data::share_group_metadata::ShareGroupMetadataKey as MetadataKey;
use protocol::data::share_group_state_partition_metadata::ShareGroupStatePartitionMetadataKey as PartitionsKey;
use protocol::data::share_group_target_assignment_member::ShareGroupTargetAssignmentMemberKey as TargetKey;
use protocol::data::share_group_target_assignment_metadata::ShareGroupTargetAssignmentMetadataKey as TargetMetadataKey;

use super::{CoordinatorRecordError, RawRecordFields, pair};
use crate::record::ShareGroupPart;

/// The version of all values.
const VERSION: i16 = 0;

impl ShareGroupPart {
    pub(crate) fn encode(
        &self,
        group: &str,
    ) -> Result<(Bytes, Option<Bytes>), CoordinatorRecordError> {
        let group_id = Str::from(group);
        match self {
            Self::Metadata(value) => {
                let key = MetadataKey { group_id };
                pair(MetadataKey::RECORD_TYPE, &key, VERSION, value.as_ref())
            }
            Self::Member(member, value) => {
                let key = MemberKey {
                    group_id,
                    member_id: Str::from(&**member),
                };
                pair(MemberKey::RECORD_TYPE, &key, VERSION, value.as_ref())
            }
            Self::TargetMetadata(value) => {
                let key = TargetMetadataKey { group_id };
                pair(
                    TargetMetadataKey::RECORD_TYPE,
                    &key,
                    VERSION,
                    value.as_ref(),
                )
            }
            Self::Target(member, value) => {
                let key = TargetKey {
                    group_id,
                    member_id: Str::from(&**member),
                };
                pair(TargetKey::RECORD_TYPE, &key, VERSION, value.as_ref())
            }
            Self::Current(member, value) => {
                let key = CurrentKey {
                    group_id,
                    member_id: Str::from(&**member),
                };
                pair(CurrentKey::RECORD_TYPE, &key, VERSION, value.as_ref())
            }
            Self::StatePartitions(value) => {
                let key = PartitionsKey { group_id };
                pair(PartitionsKey::RECORD_TYPE, &key, VERSION, value.as_ref())
            }
        }
    }

    /// The group id and the part, or `None` for a record of another type.
    pub(crate) fn decode(
        fields: RawRecordFields<'_>,
    ) -> Result<Option<(Str, Self)>, CoordinatorRecordError> {
        Ok(Some(match fields.record_type {
            MetadataKey::RECORD_TYPE => {
                let (key, value) = fields.read::<MetadataKey, _>()?;
                (key.group_id, Self::Metadata(value))
            }
            MemberKey::RECORD_TYPE => {
                let (key, value) = fields.read::<MemberKey, _>()?;
                (
                    key.group_id,
                    Self::Member(Arc::from(&*key.member_id), value),
                )
            }
            TargetMetadataKey::RECORD_TYPE => {
                let (key, value) = fields.read::<TargetMetadataKey, _>()?;
                (key.group_id, Self::TargetMetadata(value))
            }
            TargetKey::RECORD_TYPE => {
                let (key, value) = fields.read::<TargetKey, _>()?;
                (
                    key.group_id,
                    Self::Target(Arc::from(&*key.member_id), value),
                )
            }
            CurrentKey::RECORD_TYPE => {
                let (key, value) = fields.read::<CurrentKey, _>()?;
                (
                    key.group_id,
                    Self::Current(Arc::from(&*key.member_id), value),
                )
            }
            PartitionsKey::RECORD_TYPE => {
                let (key, value) = fields.read::<PartitionsKey, _>()?;
                (key.group_id, Self::StatePartitions(value))
            }
            _ => return Ok(None),
        }))
    }
}
