//! The decoded records of `__consumer_offsets`.

use std::sync::Arc;

use protocol::data::consumer_group_current_member_assignment::ConsumerGroupCurrentMemberAssignmentValue;
use protocol::data::consumer_group_member_metadata::ConsumerGroupMemberMetadataValue;
use protocol::data::consumer_group_metadata::ConsumerGroupMetadataValue;
use protocol::data::consumer_group_regular_expression::ConsumerGroupRegularExpressionValue;
use protocol::data::consumer_group_target_assignment_member::ConsumerGroupTargetAssignmentMemberValue;
use protocol::data::consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataValue;
use protocol::data::group_metadata::GroupMetadataValue;
use protocol::data::offset_commit::OffsetCommitValue;
use types::PartitionIndex;

/// A group's id, owned: a [`protocol::Str`] of a request would keep the whole request in memory.
pub type GroupId = Arc<str>;

/// One record: a key and its newest value. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum GroupRecord {
    /// A committed offset.
    OffsetCommit {
        /// The group id.
        group: GroupId,
        /// The topic's name.
        topic: Arc<str>,
        /// The partition's index.
        partition: PartitionIndex,
        /// The offset with its leader epoch, metadata and timestamps.
        value: Option<OffsetCommitValue>,
    },
    /// A classic group as a whole.
    ClassicGroup {
        /// The group id.
        group: GroupId,
        /// Members and assignments.
        value: Option<GroupMetadataValue>,
    },
    /// A part of a consumer group (KIP-848).
    ConsumerGroup {
        /// The group id.
        group: GroupId,
        /// The part and its new value.
        part: ConsumerGroupPart,
    },
}

/// A part of a consumer group, each with a key of its own.
#[derive(Clone, Debug, PartialEq)]
pub enum ConsumerGroupPart {
    /// The group's epoch.
    Metadata(Option<ConsumerGroupMetadataValue>),
    /// Written by Kafka before 4.1 only; read and dropped.
    PartitionMetadata,
    /// A member's metadata and subscription.
    Member(Arc<str>, Option<ConsumerGroupMemberMetadataValue>),
    /// The epoch of the target assignment.
    TargetMetadata(Option<ConsumerGroupTargetAssignmentMetadataValue>),
    /// A member's target assignment.
    Target(Arc<str>, Option<ConsumerGroupTargetAssignmentMemberValue>),
    /// A member's current assignment, with the partitions pending revocation.
    Current(Arc<str>, Option<ConsumerGroupCurrentMemberAssignmentValue>),
    /// The topics that a regular expression matched.
    Regex(Arc<str>, Option<ConsumerGroupRegularExpressionValue>),
}

impl GroupRecord {
    /// The group it is about.
    #[must_use]
    pub fn group(&self) -> &GroupId {
        match self {
            Self::OffsetCommit { group, .. }
            | Self::ClassicGroup { group, .. }
            | Self::ConsumerGroup { group, .. } => group,
        }
    }
}

/// Why a record is being replayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplayMode {
    /// It was read from the log during a load.
    Loading,
    /// The shard has just appended it.
    Live,
}
