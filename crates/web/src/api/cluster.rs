//! `/cluster`: everything that the overview needs, and the judgement of `kcli cluster health`.

use axum::Json;
use axum::extract::State;
use inspect::brokers::ClusterCounts;
use inspect::{ClusterHealth, ClusterSnapshot};
use serde::Serialize;
use utoipa::ToSchema;

use super::brokers::{self, BrokerView};
use super::unreached_broker::UnreachedBroker;
use crate::user_session::SnapshotFreshness;
use crate::{AppState, RequestUser, Result};

/// A summary of the cluster. Topics that the user is not authorized to describe are not counted.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = Cluster)]
pub(super) struct ClusterView {
    cluster_id: String,
    /// The ID of the active controller; -1 if there is none, or it is unknown.
    controller: i32,
    brokers: Vec<BrokerView>,
    /// The number of topics, excluding internal topics.
    topics: usize,
    internal_topics: usize,
    partitions: usize,
    leaderless_partitions: usize,
    under_replicated_partitions: usize,
    /// The version of the node that responds.
    version: &'static str,
    health: ClusterHealth,
    /// Null if the node that responds has no bucket.
    #[schema(required)]
    tiered_storage: Option<TieredStorageView>,
    unreachable: Vec<UnreachedBroker>,
}

/// The state of tiered storage. All fields are null without the Describe permission on the cluster.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[schema(as = TieredStorage)]
struct TieredStorageView {
    /// The bucket's URL.
    #[schema(required)]
    bucket: Option<String>,
    /// The time up to which the bucket has the metadata and every topic that is uploaded, as in `kcli remote status`.
    /// Null if it is unknown, for example while a partition is offline.
    #[schema(required)]
    restorable_at: Option<i64>,
}

impl TieredStorageView {
    fn of(snapshot: &ClusterSnapshot) -> Self {
        let topics = snapshot.topics.topics.values();
        let partitions = topics.flat_map(|topic| &topic.partitions);
        let leaders =
            partitions.map(|partition| partition.has_leader().then_some(partition.leader));
        Self {
            bucket: snapshot.remote.bucket().map(str::to_owned),
            restorable_at: snapshot.remote.recovery_point(leaders),
        }
    }
}

/// Returns a summary of the cluster.
#[utoipa::path(get, path = "/cluster", responses((status = OK, body = ClusterView)))]
pub(super) async fn cluster(
    State(app): State<AppState>,
    user: RequestUser,
) -> Result<Json<ClusterView>> {
    let snapshot = user.cluster_snapshot(SnapshotFreshness::Recent).await?;
    let regular = inspect::reassignments::without_adding(&snapshot.topics, &snapshot.adding);
    let counts = ClusterCounts::new(&regular);
    let quorum = snapshot.quorum.as_ref().and_then(|it| it.as_ref().ok());
    Ok(Json(ClusterView {
        cluster_id: snapshot.cluster.cluster_id.clone(),
        controller: quorum.map_or(-1, |it| it.leader_id),
        brokers: brokers::all(&user, &snapshot).await,
        topics: counts.topics,
        internal_topics: counts.internal_topics,
        partitions: counts.partitions,
        leaderless_partitions: counts.leaderless,
        under_replicated_partitions: counts.under_replicated,
        version: app.version(),
        health: ClusterHealth::of(&snapshot, app.clock().wall_ms()),
        tiered_storage: app.has_bucket().then(|| TieredStorageView::of(&snapshot)),
        unreachable: UnreachedBroker::of(&snapshot),
    }))
}

/// Returns the cluster's health, as `kcli cluster health -o json` prints it.
///
/// `/healthz/cluster` returns the same body, with status 503 if the cluster is unhealthy.
#[utoipa::path(get, path = "/cluster/health", responses((status = OK, body = ClusterHealth)))]
pub(super) async fn health(
    State(app): State<AppState>,
    user: RequestUser,
) -> Result<Json<ClusterHealth>> {
    let snapshot = user.cluster_snapshot(SnapshotFreshness::New).await?;
    Ok(Json(ClusterHealth::of(&snapshot, app.clock().wall_ms())))
}
