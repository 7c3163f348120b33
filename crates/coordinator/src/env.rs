//! The inputs and outputs of a group's decision.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::MetadataImage;
use protocol::Str;
use types::{Offset, PartitionIndex, TimestampMs, TopicId, Uuid};

use crate::record::{GroupId, GroupRecord};
use crate::request::GroupResponse;
use crate::runtime::{CoordinatorTime, RequestId};
use crate::settings::GroupCoordinatorConfig;
use crate::timers::GroupTimers;

/// The client that sent a request.
#[derive(Clone, Debug)]
pub struct GroupCaller {
    /// The `client.id`, or empty if the request has none.
    pub client_id: Str,
    /// Its address, with a slash before it as Kafka shows it.
    pub client_host: Str,
    /// The version of the request.
    pub version: i16,
    /// A random UUID, used if the member needs a new member id.
    pub fresh_id: Uuid,
    /// Limits what the client's pattern subscription matches. Set for heartbeats if there is an authorizer.
    pub topic_filter: Option<Arc<dyn DescribableTopics>>,
}

/// The topics that one client may describe.
pub trait DescribableTopics: std::fmt::Debug + Send + Sync {
    /// Whether the ACLs of this image let the client describe the topic.
    fn may_describe(&self, image: &MetadataImage, topic: &str) -> bool;
}

/// Identifies the request that is being handled.
#[derive(Clone, Copy, Debug)]
pub struct GroupCall<'a> {
    /// The group id.
    pub id: &'a GroupId,
    /// The client.
    pub caller: &'a GroupCaller,
    /// Matches the response to the request.
    pub token: RequestId,
}

/// The member that an offset commit or fetch claims to come from.
#[derive(Clone, Copy, Debug)]
pub struct CommitterIdentity<'a> {
    /// Empty for a client that is not a member.
    pub member_id: &'a str,
    /// Generation of a classic group, member epoch of a consumer group; -1 for none.
    pub generation_or_epoch: i32,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<&'a str>,
    /// The version of the request.
    pub version: i16,
    /// Whether it is a producer that commits in its transaction.
    pub is_transactional: bool,
}

impl CommitterIdentity<'_> {
    /// Whether the request names no member. Producers from before KIP-447 cannot, and are trusted.
    pub(crate) const fn is_outside(&self) -> bool {
        self.generation_or_epoch < 0 && self.member_id.is_empty() && self.instance_id.is_none()
    }
}

/// What a group can read and change while it handles one event.
#[derive(Debug)]
pub struct GroupEnvironment<'a> {
    /// The current time.
    pub now: CoordinatorTime,
    /// The cluster's metadata.
    pub image: &'a MetadataImage,
    /// The broker's configuration.
    pub settings: &'a GroupCoordinatorConfig,
    /// The shard's timers.
    pub timers: &'a mut GroupTimers,
    /// Collects the records and responses.
    pub out: &'a mut CoordinatorResult,
}

/// The result of one event: records to append as one batch, and responses that are sent once that
/// batch and the group's earlier records are committed.
#[derive(Debug, Default)]
pub struct CoordinatorResult {
    pub(crate) records: Vec<GroupRecord>,
    pub(crate) answers: Vec<(GroupId, RequestId, GroupResponse)>,
    /// They start once the batch is committed.
    pub(crate) operations: Vec<ShareStateOperation>,
    /// They start once the batch is appended. If a report waited for the commit, a failover could lose it.
    pub(crate) actions: Vec<GroupShardAction>,
}

impl CoordinatorResult {
    /// One more record of the step's batch.
    pub fn record(&mut self, record: GroupRecord) {
        self.records.push(record);
    }

    /// The answer to a request, of this step or of an earlier one, that concerns `group`.
    pub fn answer(&mut self, group: &GroupId, token: RequestId, answer: GroupResponse) {
        self.answers.push((Arc::clone(group), token, answer));
    }
}

/// What a [`GroupShard`](crate::GroupShard) leaves to the broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupShardAction {
    /// Call the share coordinator.
    ShareState(ShareStateOperation),
    /// Request the log start offsets of these partitions from their leaders, and pass those that arrive to
    /// [`GroupShard::on_log_start_offsets`](crate::GroupShard::on_log_start_offsets).
    FetchLogStartOffsets(BTreeSet<(TopicId, PartitionIndex)>),
    /// Report the eviction to the operator.
    ReportEviction(IdleGroupEviction),
}

/// Offsets of an idle group were deleted because of `raudal.offsets.idle.groups.max`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IdleGroupEviction {
    /// The group.
    pub group: GroupId,
    /// When it last had a member or a commit.
    pub idle_since_ms: TimestampMs,
    /// The number of deleted offsets.
    pub offset_count: usize,
}

/// Calls to the share coordinator that the broker makes for a [`GroupShard`](crate::GroupShard), while it holds the lease of
/// the shard's partition. [`GroupShard::on_share_state_completed`](crate::GroupShard::on_share_state_completed) must follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareStateOperation {
    pub(crate) id: OperationId,
    /// The share group.
    pub group: GroupId,
    /// What to do with each partition.
    pub kind: ShareStateOperationKind,
    /// The epoch of the new state, for `Initialize` and `Reset`. It is greater than any that this group id has had.
    pub state_epoch: i32,
    /// The partitions, each with the start offset of its new state.
    pub partitions: Vec<(TopicId, PartitionIndex, Offset)>,
}

/// What a [`ShareStateOperation`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareStateOperationKind {
    /// Creates the state, unless it exists.
    Initialize,
    /// Creates or replaces the state.
    Reset,
    /// Deletes the state, if it exists.
    Delete,
    /// Recreates state that has been lost, at the log start offset. Other state stays as it is.
    Verify,
}

/// The shard's reload count and a sequence number, which together are unique within one election.
pub(crate) type OperationId = (u64, u64);
