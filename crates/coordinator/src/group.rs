//! A group of any type, as the shard keeps it.

use protocol::messages::consumer_group_describe::DescribedGroup as ConsumerDescribedGroup;
use protocol::messages::describe_groups::DescribedGroup;
use protocol::messages::list_groups::ListedGroup;
use protocol::messages::share_group_describe::DescribedGroup as ShareDescribedGroup;
use protocol::messages::streams_group_describe::DescribedGroup as StreamsDescribedGroup;
use types::{ErrorCode, PartitionIndex, TimestampMs, TopicId};

use crate::classic::{ClassicGroup, describe_missing as describe_missing_classic};
use crate::consumer::{ConsumerGroup, describe_missing as describe_missing_consumer};
use crate::env::{CommitterIdentity, CoordinatorResult, GroupCall, GroupEnvironment};
use crate::record::GroupId;
use crate::share::{self, ShareGroup};
use crate::streams::{self, StreamsGroup};

/// The group that has a given id, if there is one.
#[derive(Debug, Default)]
pub enum CoordinatedGroup {
    /// No group, though offsets may be kept under its id.
    #[default]
    Absent,
    /// Members agree through `JoinGroup` and `SyncGroup`.
    Classic(ClassicGroup),
    /// Members are assigned by the coordinator (KIP-848).
    Consumer(ConsumerGroup),
    /// Members share partitions and acknowledge single records (KIP-932).
    Share(ShareGroup),
    /// The members are Kafka Streams threads, and are assigned tasks (KIP-1071).
    Streams(StreamsGroup),
}

/// A group's membership, as far as it determines when its offsets expire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupEmptiness {
    /// The group has members. Offsets of unsubscribed topics expire by their commit time.
    Occupied,
    /// Members have just joined, and their subscriptions are unknown until their generation
    /// begins. Nothing expires until then.
    Joining,
    /// The group has been empty since this wall-clock time.
    Since(TimestampMs),
    /// There is no group, or partitions are assigned manually. Offsets expire by their commit time.
    NoGroup,
}

impl CoordinatedGroup {
    /// Whether the committer may write offsets now.
    ///
    /// # Errors
    /// The code for the wire.
    pub fn validate_offset_commit(
        &self,
        committer: &CommitterIdentity<'_>,
    ) -> Result<(), ErrorCode> {
        match self {
            // Offsets without a group belong to consumers that assign themselves.
            Self::Absent if committer.generation_or_epoch < 0 => Ok(()),
            Self::Absent => Err(ErrorCode::IllegalGeneration),
            Self::Classic(group) => group.validate_offset_commit(committer),
            Self::Consumer(group) => group.validate_offset_commit(committer),
            Self::Share(_) => Err(ErrorCode::GroupIdNotFound),
            Self::Streams(group) => group.validate_offset_commit(committer),
        }
    }

    /// Whether a committer that may write offsets may write this one. Members of a consumer group may
    /// commit with an older epoch what they have had since then (KIP-1251).
    ///
    /// # Errors
    /// The code for the wire.
    pub fn validate_partition_commit(
        &self,
        committer: &CommitterIdentity<'_>,
        topic: &str,
        topic_id: TopicId,
        partition: PartitionIndex,
    ) -> Result<(), ErrorCode> {
        match self {
            Self::Consumer(group) => {
                group.validate_partition_commit(committer, topic_id, partition)
            }
            Self::Streams(group) => group.validate_partition_commit(committer, topic, partition),
            Self::Absent | Self::Classic(_) | Self::Share(_) => Ok(()),
        }
    }

    /// Whether the member may read offsets, if the request names one.
    ///
    /// # Errors
    /// The code for the wire.
    pub fn validate_offset_fetch(
        &self,
        member_id: Option<&str>,
        member_epoch: i32,
    ) -> Result<(), ErrorCode> {
        match self {
            Self::Consumer(group) => group.validate_offset_fetch(member_id, member_epoch),
            Self::Streams(group) => group.validate_offset_fetch(member_id, member_epoch),
            Self::Absent | Self::Classic(_) | Self::Share(_) => Ok(()),
        }
    }

    /// Whether members read the topic now: its offsets are not deleted and do not expire.
    #[must_use]
    pub fn is_subscribed(&self, topic: &str) -> bool {
        match self {
            Self::Absent | Self::Share(_) => false,
            Self::Classic(group) => group.is_subscribed(topic),
            Self::Consumer(group) => group.is_subscribed(topic),
            Self::Streams(group) => group.is_subscribed(topic),
        }
    }

    /// Whether offsets of topics that members do not read may be deleted.
    ///
    /// # Errors
    /// The code for the wire.
    pub fn validate_offset_delete(&self) -> Result<(), ErrorCode> {
        match self {
            Self::Absent | Self::Consumer(_) | Self::Streams(_) => Ok(()),
            Self::Share(_) => Err(ErrorCode::GroupIdNotFound),
            Self::Classic(group) => group.validate_offset_delete(),
        }
    }

    /// Whether it may be deleted in one step. A share group may not, so it never expires: its state in the share
    /// coordinator must be deleted first, which only `DeleteGroups` does.
    ///
    /// # Errors
    /// The code for the wire.
    pub fn validate_delete_group(&self) -> Result<(), ErrorCode> {
        match self {
            Self::Absent => Ok(()),
            Self::Classic(group) => group.validate_delete_group(),
            Self::Consumer(group) => group.validate_delete_group(),
            Self::Share(_) => Err(ErrorCode::NonEmptyGroup),
            Self::Streams(group) => group.validate_delete_group(),
        }
    }

    pub(crate) fn is_consumer(&self) -> bool {
        matches!(self, Self::Consumer(_))
    }

    pub(crate) const fn as_share(&self) -> Option<&ShareGroup> {
        match self {
            Self::Share(group) => Some(group),
            _ => None,
        }
    }

    pub(crate) fn on_loaded(&mut self, id: &GroupId, env: &mut GroupEnvironment<'_>) {
        match self {
            Self::Absent => {}
            Self::Classic(group) => group.on_loaded(env),
            Self::Consumer(group) => group.on_loaded(id, env),
            Self::Share(group) => group.on_loaded(id, env),
            Self::Streams(group) => group.on_loaded(id, env),
        }
    }

    /// A member spoke through another request than a heartbeat: it lives.
    pub(crate) fn on_heard(
        &mut self,
        call: &GroupCall<'_>,
        member_id: &str,
        env: &mut GroupEnvironment<'_>,
    ) {
        match self {
            Self::Absent | Self::Share(_) | Self::Streams(_) => {}
            Self::Classic(group) => group.on_heard(member_id, env),
            Self::Consumer(group) => group.on_heard(call, member_id, env),
        }
    }

    /// For `DescribeGroups`: only classic groups answer to it. Kafka's words and codes by version.
    pub(crate) fn describe(&self, call: &GroupCall<'_>) -> DescribedGroup {
        match self {
            Self::Classic(group) => group.describe(),
            _ => describe_missing_classic(call),
        }
    }

    /// For `ConsumerGroupDescribe`.
    pub(crate) fn consumer_describe(
        &self,
        call: &GroupCall<'_>,
        env: &GroupEnvironment<'_>,
    ) -> ConsumerDescribedGroup {
        match self {
            Self::Consumer(group) => group.describe(call, env),
            _ => describe_missing_consumer(call),
        }
    }

    /// For `ShareGroupDescribe`.
    pub(crate) fn share_describe(
        &self,
        call: &GroupCall<'_>,
        env: &GroupEnvironment<'_>,
    ) -> ShareDescribedGroup {
        match self {
            Self::Share(group) => group.describe(call.id, env.image),
            _ => share::describe_missing(self, call.id),
        }
    }

    /// For `StreamsGroupDescribe`.
    pub(crate) fn streams_describe(
        &self,
        call: &GroupCall<'_>,
        env: &GroupEnvironment<'_>,
    ) -> StreamsDescribedGroup {
        match self {
            Self::Streams(group) => group.describe(call, env),
            _ => streams::describe_missing(call, !matches!(self, Self::Absent)),
        }
    }

    /// For `ListGroups`, without the id.
    pub(crate) fn list(&self) -> Option<ListedGroup> {
        match self {
            Self::Absent => None,
            Self::Classic(group) => Some(group.list()),
            Self::Consumer(group) => Some(group.list()),
            Self::Share(group) => Some(group.list()),
            Self::Streams(group) => Some(group.list()),
        }
    }

    /// The name of its state, and the number of its members.
    pub(crate) fn state_and_size(&self) -> Option<(&'static str, usize)> {
        match self {
            Self::Absent => None,
            Self::Classic(group) => Some(group.state_and_size()),
            Self::Consumer(group) => Some(group.state_and_size()),
            Self::Share(group) => Some(group.state_and_size()),
            Self::Streams(group) => Some(group.state_and_size()),
        }
    }

    /// Writes the records that end the group. Its offsets are not among them.
    pub fn delete(&self, id: &GroupId, out: &mut CoordinatorResult) {
        match self {
            Self::Absent | Self::Share(_) => {}
            Self::Classic(group) => group.delete(out),
            Self::Streams(group) => group.delete(id, out),
            Self::Consumer(group) => group.delete(id, out),
        }
    }

    /// Since when, in wall-clock milliseconds, it has had no members; `None` while it has some. A group
    /// id without a group counts each offset from its own commit.
    #[must_use]
    pub fn empty_since(&self) -> GroupEmptiness {
        match self {
            Self::Absent | Self::Share(_) => GroupEmptiness::NoGroup,
            Self::Classic(group) => group.empty_since(),
            Self::Consumer(group) => group.empty_since(),
            Self::Streams(group) => group.empty_since(),
        }
    }
}
