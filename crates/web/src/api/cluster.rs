//! `/cluster`: everything that the overview needs, and the judgement of `kcli cluster health`.

use axum::Json;
use axum::extract::State;
use inspect::Health;
use inspect::brokers::Counts;
use serde::Serialize;
use utoipa::ToSchema;

use super::brokers::{self, Broker};
use super::unreached::Unreached;
use crate::visit::Age;
use crate::{App, Result, Viewer};

/// A summary of the cluster. Topics that the user is not authorized to describe are not counted.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Cluster {
    cluster_id: String,
    /// The ID of the active controller; -1 if there is none, or it is unknown.
    controller: i32,
    brokers: Vec<Broker>,
    /// The number of topics, excluding internal topics.
    topics: usize,
    internal_topics: usize,
    partitions: usize,
    leaderless_partitions: usize,
    under_replicated_partitions: usize,
    /// The version of the node that responds.
    version: &'static str,
    health: Health,
    unreachable: Vec<Unreached>,
}

/// Returns a summary of the cluster.
#[utoipa::path(get, path = "/cluster", responses((status = OK, body = Cluster)))]
pub(super) async fn cluster(State(app): State<App>, viewer: Viewer) -> Result<Json<Cluster>> {
    let look = viewer.look(Age::Recent).await?;
    let counts = Counts::new(&look.topics);
    let quorum = look.quorum.as_ref().and_then(|it| it.as_ref().ok());
    Ok(Json(Cluster {
        cluster_id: look.cluster.cluster_id.clone(),
        controller: quorum.map_or(-1, |it| it.leader_id),
        brokers: brokers::all(&viewer, &look).await,
        topics: counts.topics,
        internal_topics: counts.internal_topics,
        partitions: counts.partitions,
        leaderless_partitions: counts.leaderless,
        under_replicated_partitions: counts.under_replicated,
        version: app.version(),
        health: Health::of(&look, app.clock().wall_ms()),
        unreachable: Unreached::of(&look),
    }))
}

/// Returns the cluster's health, as `kcli cluster health -o json` prints it.
///
/// `/healthz/cluster` returns the same body, with status 503 if the cluster is unhealthy.
#[utoipa::path(get, path = "/cluster/health", responses((status = OK, body = Health)))]
pub(super) async fn health(State(app): State<App>, viewer: Viewer) -> Result<Json<Health>> {
    let look = viewer.look(Age::New).await?;
    Ok(Json(Health::of(&look, app.clock().wall_ms())))
}
