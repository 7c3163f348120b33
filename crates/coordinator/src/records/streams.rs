//! The records of a streams group in `__consumer_offsets`: Kafka's types 17 and 19 to 23.

use std::sync::Arc;

use bytes::Bytes;
use protocol::Str;
use protocol::data::streams_group_current_member_assignment::StreamsGroupCurrentMemberAssignmentKey as CurrentKey;
use protocol::data::streams_group_member_metadata::StreamsGroupMemberMetadataKey as MemberKey;
use protocol::data::streams_group_metadata::StreamsGroupMetadataKey as MetadataKey;
use protocol::data::streams_group_target_assignment_member::StreamsGroupTargetAssignmentMemberKey as TargetKey;
use protocol::data::streams_group_target_assignment_metadata::StreamsGroupTargetAssignmentMetadataKey as TargetMetadataKey;
use protocol::data::streams_group_topology::StreamsGroupTopologyKey as TopologyKey;

use super::{CoordinatorRecordError, RawRecordFields, pair};
use crate::record::StreamsGroupPart;

/// The version of all values.
const VERSION: i16 = 0;

impl StreamsGroupPart {
    /// The record's key and value.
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
            Self::Topology(value) => {
                let key = TopologyKey { group_id };
                pair(TopologyKey::RECORD_TYPE, &key, VERSION, value.as_ref())
            }
            Self::Member(member, value) => {
                let member_id = Str::from(&**member);
                let key = MemberKey {
                    group_id,
                    member_id,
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
                let member_id = Str::from(&**member);
                let key = TargetKey {
                    group_id,
                    member_id,
                };
                pair(TargetKey::RECORD_TYPE, &key, VERSION, value.as_ref())
            }
            Self::Current(member, value) => {
                let member_id = Str::from(&**member);
                let key = CurrentKey {
                    group_id,
                    member_id,
                };
                pair(CurrentKey::RECORD_TYPE, &key, VERSION, value.as_ref())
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
            TopologyKey::RECORD_TYPE => {
                let (key, value) = fields.read::<TopologyKey, _>()?;
                (key.group_id, Self::Topology(value))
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
            _ => return Ok(None),
        }))
    }
}
