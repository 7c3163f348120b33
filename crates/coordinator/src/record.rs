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
use protocol::data::share_group_current_member_assignment::ShareGroupCurrentMemberAssignmentValue;
use protocol::data::share_group_member_metadata::ShareGroupMemberMetadataValue;
use protocol::data::share_group_metadata::ShareGroupMetadataValue;
use protocol::data::share_group_state_partition_metadata::ShareGroupStatePartitionMetadataValue;
use protocol::data::share_group_target_assignment_member::ShareGroupTargetAssignmentMemberValue;
use protocol::data::share_group_target_assignment_metadata::ShareGroupTargetAssignmentMetadataValue;
use protocol::data::streams_group_current_member_assignment::StreamsGroupCurrentMemberAssignmentValue;
use protocol::data::streams_group_member_metadata::StreamsGroupMemberMetadataValue;
use protocol::data::streams_group_metadata::StreamsGroupMetadataValue;
use protocol::data::streams_group_target_assignment_member::StreamsGroupTargetAssignmentMemberValue;
use protocol::data::streams_group_target_assignment_metadata::StreamsGroupTargetAssignmentMetadataValue;
use protocol::data::streams_group_topology::StreamsGroupTopologyValue;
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
    /// A part of a share group (KIP-932).
    ShareGroup {
        /// The group id.
        group: GroupId,
        /// The part and its new value.
        part: ShareGroupPart,
    },
    /// A part of a streams group (KIP-1071).
    StreamsGroup {
        /// The group id.
        group: GroupId,
        /// The part and its new value.
        part: StreamsGroupPart,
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

/// A part of a share group, each with a key of its own. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareGroupPart {
    /// The group's epoch.
    Metadata(Option<ShareGroupMetadataValue>),
    /// A member's metadata and subscription.
    Member(Arc<str>, Option<ShareGroupMemberMetadataValue>),
    /// The epoch of the target assignment.
    TargetMetadata(Option<ShareGroupTargetAssignmentMetadataValue>),
    /// A member's target assignment.
    Target(Arc<str>, Option<ShareGroupTargetAssignmentMemberValue>),
    /// A member's epoch and current assignment.
    Current(Arc<str>, Option<ShareGroupCurrentMemberAssignmentValue>),
    /// The partitions whose state is being initialized, is initialized, or is being deleted.
    StatePartitions(Option<ShareGroupStatePartitionMetadataValue>),
}

impl ShareGroupPart {
    pub(crate) const fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::Metadata(None)
                | Self::Member(_, None)
                | Self::TargetMetadata(None)
                | Self::Target(_, None)
                | Self::Current(_, None)
                | Self::StatePartitions(None)
        )
    }
}

/// A part of a streams group, each with a key of its own. `None` is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum StreamsGroupPart {
    /// The group's epoch.
    Metadata(Option<StreamsGroupMetadataValue>),
    /// The topology that the first member has sent.
    Topology(Option<StreamsGroupTopologyValue>),
    /// A member's metadata.
    Member(Arc<str>, Option<StreamsGroupMemberMetadataValue>),
    /// The epoch of the target assignment.
    TargetMetadata(Option<StreamsGroupTargetAssignmentMetadataValue>),
    /// A member's target assignment.
    Target(Arc<str>, Option<StreamsGroupTargetAssignmentMemberValue>),
    /// A member's current assignment, with the tasks pending revocation.
    Current(Arc<str>, Option<StreamsGroupCurrentMemberAssignmentValue>),
}

impl StreamsGroupPart {
    pub(crate) fn member_tombstones(id: &Arc<str>) -> [Self; 3] {
        [
            Self::Current(Arc::clone(id), None),
            Self::Target(Arc::clone(id), None),
            Self::Member(Arc::clone(id), None),
        ]
    }

    pub(crate) const fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::Metadata(None)
                | Self::Topology(None)
                | Self::Member(_, None)
                | Self::TargetMetadata(None)
                | Self::Target(_, None)
                | Self::Current(_, None)
        )
    }
}

impl GroupRecord {
    /// The group it is about.
    #[must_use]
    pub fn group(&self) -> &GroupId {
        match self {
            Self::OffsetCommit { group, .. }
            | Self::ClassicGroup { group, .. }
            | Self::ConsumerGroup { group, .. }
            | Self::ShareGroup { group, .. }
            | Self::StreamsGroup { group, .. } => group,
        }
    }

    /// Whether it belongs to a share group or a streams group, which need level 9 of `raudal.version`.
    pub(crate) const fn is_share_or_streams(&self) -> bool {
        matches!(self, Self::ShareGroup { .. } | Self::StreamsGroup { .. })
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
