//! `/mirrors`: the mirrors that write into this cluster. No source cluster is contacted.

use axum::Json;
use axum::extract::State;
use mirror::inbound::{
    FlowMembership, InboundFlow, InboundFlowHealth, InboundPartition, InboundTopic,
    InboundTopicState, inbound_flows,
};
use mirror::status::FlowRunner;
use security::acl::{CLUSTER, Operation, ResourceKind};
use serde::Serialize;
use tokio::sync::Semaphore;
use utoipa::ToSchema;

use super::UnreachedBroker;
use crate::user_session::SnapshotFreshness;
use crate::{AppState, RequestUser, Result};

/// Limits the requests that replay position topics at once, because each holds a topic's state in memory. Others wait.
static REPLAY_PERMITS: Semaphore = Semaphore::const_new(2);

/// The mirrors whose position topic the user may describe.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct MirrorListView {
    mirrors: Vec<MirrorView>,
    /// The number of position topics that were not read, because there are more than 20.
    omitted: usize,
    /// The brokers that are down. A mirror with a custom position topic is missing if one of them has its group.
    unreachable: Vec<UnreachedBroker>,
}

/// A flow into this cluster. Its lag is measured against the end offsets that the mirror last saw in the source.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct MirrorView {
    /// The alias of the source cluster.
    source: String,
    position_topic: String,
    /// The group whose member runs the flow.
    group: String,
    state: MirrorStateView,
    run_by: MirrorRunnerView,
    /// When the mirror last wrote its status record. MirrorMaker 2 writes none.
    #[schema(required)]
    reported_at_ms: Option<i64>,
    /// The errors of the mirror's failing tasks; at most 100.
    problems: Vec<String>,
    /// The sum of the partitions' known lags. Null if no partition has one.
    #[schema(required)]
    lag: Option<i64>,
    /// The number of partitions that are missing from `lag`, other than dropped ones.
    unknown_lag_count: usize,
    /// At most 1,000, stalled topics first.
    topics: Vec<MirrorTopicView>,
    /// At most 1,000, stalled partitions first.
    partitions: Vec<MirrorPartitionView>,
    /// The number of partitions with a stored position. Null if the position topic could not be read.
    #[schema(required)]
    partition_count: Option<usize>,
    #[schema(required)]
    topic_count: Option<usize>,
    /// Why the position topic could not be read.
    #[schema(required)]
    read_error: Option<String>,
}

/// Whether a flow is copying.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum MirrorStateView {
    /// A mirror runs the flow and has recently reported no problem.
    Running,
    /// The mirror reports a failing task or a stalled partition.
    Failing,
    /// The mirror has not updated its status record for 2 minutes.
    Unresponsive,
    /// No process runs the flow.
    Stopped,
    /// This cluster has too little evidence for any other state.
    Unknown,
}

/// The program that is a member of a flow's group.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum MirrorRunnerView {
    Raudal,
    MirrorMaker,
    NoProcess,
    /// The user may not describe the group, or a broker did not list its groups.
    Unknown,
}

/// A topic of the source with at least one stored position.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct MirrorTopicView {
    /// The topic's name in the source.
    name: String,
    state: MirrorTopicStateView,
    /// Why its first stalled partition is not being copied.
    #[schema(required)]
    trouble: Option<String>,
    preserves_offsets: bool,
    partition_count: usize,
    /// The sum of the partitions' known lags. Null if no partition has one.
    #[schema(required)]
    lag: Option<i64>,
    /// The number of partitions that are missing from `lag`, other than dropped ones.
    unknown_lag_count: usize,
}

/// Whether a topic is being copied.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
enum MirrorTopicStateView {
    /// The flow is running, and no partition is stalled.
    Copying,
    /// The mirror has reported a stalled partition.
    Stalled,
    /// A promotion has frozen the copy.
    Frozen,
    /// The copy is no longer a mirror topic.
    Promoted,
    /// The flow no longer copies the topic, for example because it was deleted or excluded.
    Dropped,
    /// No process runs the flow, or the flow cannot start.
    Stopped,
    /// It is unknown whether the flow is running.
    Unknown,
}

/// The stored position of a partition of the source.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
struct MirrorPartitionView {
    /// The topic's name in the source.
    topic: String,
    partition: i32,
    /// The first offset of the source that is not copied.
    copied_end: i64,
    stored_at_ms: i64,
    /// The offsets that were left to copy at `storedAtMs`. Null if that is unknown, or the partition is dropped.
    #[schema(required)]
    lag: Option<i64>,
    /// Whether the flow no longer copies the topic, because it was promoted, deleted or excluded.
    is_dropped: bool,
    /// Why the partition is not being copied.
    #[schema(required)]
    trouble: Option<String>,
}

/// Lists the mirrors that write into this cluster, from their position topics and groups.
#[utoipa::path(get, path = "/mirrors", responses((status = OK, body = MirrorListView)))]
pub(super) async fn mirrors(
    State(app): State<AppState>,
    user: RequestUser,
) -> Result<Json<MirrorListView>> {
    let rights = user.rights()?;
    let may_list_group = move |group: &str| {
        let authorizer = rights.authorizer();
        authorizer.authorize(Operation::Describe, ResourceKind::Cluster, CLUSTER)
            || authorizer.authorize(Operation::Describe, ResourceKind::Group, group)
    };
    let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
    let _permit = REPLAY_PERMITS.acquire().await;
    let (client, now_ms) = (user.admin().client().clone(), app.clock().wall_ms());
    let listing = Box::pin(inbound_flows(client, may_list_group, now_ms)).await?;
    Ok(Json(MirrorListView {
        mirrors: listing.flows.into_iter().map(mirror_view).collect(),
        omitted: listing.omitted_count,
        unreachable: UnreachedBroker::of(&snapshot),
    }))
}

fn mirror_view(flow: InboundFlow) -> MirrorView {
    let is_read = flow.read_error.is_none();
    MirrorView {
        source: flow.source,
        position_topic: flow.position_topic,
        group: flow.group,
        state: match flow.health {
            InboundFlowHealth::Running => MirrorStateView::Running,
            InboundFlowHealth::Failing => MirrorStateView::Failing,
            InboundFlowHealth::Unresponsive => MirrorStateView::Unresponsive,
            InboundFlowHealth::Stopped => MirrorStateView::Stopped,
            InboundFlowHealth::Unknown => MirrorStateView::Unknown,
        },
        run_by: match flow.membership {
            FlowMembership::Member(FlowRunner::Raudal) => MirrorRunnerView::Raudal,
            FlowMembership::Member(FlowRunner::MirrorMaker) => MirrorRunnerView::MirrorMaker,
            FlowMembership::Empty => MirrorRunnerView::NoProcess,
            FlowMembership::Unknown => MirrorRunnerView::Unknown,
        },
        reported_at_ms: flow.reported_at_ms,
        problems: flow.problems,
        lag: flow.lag.known,
        unknown_lag_count: flow.lag.unknown_count,
        topics: flow.topics.into_iter().map(topic_view).collect(),
        partitions: flow.partitions.into_iter().map(partition_view).collect(),
        partition_count: is_read.then_some(flow.partition_count),
        topic_count: is_read.then_some(flow.topic_count),
        read_error: flow.read_error.as_ref().map(ToString::to_string),
    }
}

fn topic_view(topic: InboundTopic) -> MirrorTopicView {
    MirrorTopicView {
        name: topic.name.to_string(),
        state: match topic.state {
            InboundTopicState::Copying => MirrorTopicStateView::Copying,
            InboundTopicState::Stalled => MirrorTopicStateView::Stalled,
            InboundTopicState::Frozen => MirrorTopicStateView::Frozen,
            InboundTopicState::Promoted => MirrorTopicStateView::Promoted,
            InboundTopicState::Dropped => MirrorTopicStateView::Dropped,
            InboundTopicState::Stopped => MirrorTopicStateView::Stopped,
            InboundTopicState::Unknown => MirrorTopicStateView::Unknown,
        },
        trouble: topic.trouble,
        preserves_offsets: topic.preserves_offsets,
        partition_count: topic.partition_count,
        lag: topic.lag.known,
        unknown_lag_count: topic.lag.unknown_count,
    }
}

fn partition_view(stored: InboundPartition) -> MirrorPartitionView {
    MirrorPartitionView {
        topic: stored.partition.topic.to_string(),
        partition: stored.partition.partition,
        copied_end: stored.copied_end,
        stored_at_ms: stored.stored_at_ms,
        lag: stored.lag,
        is_dropped: stored.is_dropped,
        trouble: stored.trouble,
    }
}
