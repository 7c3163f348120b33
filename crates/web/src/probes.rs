//! `/healthz`: the status of the answer says whether the process, the node or the cluster is well.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse as _, Response};
use inspect::ClusterHealth;
use serde_json::json;
use tokio::time::timeout;

use crate::user_session::SnapshotFreshness;
use crate::{AppState, NodeReadiness, RequestUser, Result};

/// A thread that serves clients may wait for a disk, but not for so long.
const SIGN_WITHIN: Duration = Duration::from_secs(10);

fn status(is_well: bool) -> StatusCode {
    match is_well {
        true => StatusCode::OK,
        false => StatusCode::SERVICE_UNAVAILABLE,
    }
}

/// Whether the process runs tasks. Also while it recovers logs or waits for others: a restart would not help.
pub(crate) async fn live(State(app): State<AppState>) -> Response {
    let is_alive = timeout(SIGN_WITHIN, app.node().sign_of_life())
        .await
        .is_ok();
    (status(is_alive), Json(json!({ "isAlive": is_alive }))).into_response()
}

/// Whether the node serves, and if not, why.
pub(crate) async fn ready(State(app): State<AppState>) -> Response {
    readiness_response("isReady", &app.node().readiness())
}

/// Whether a rolling restart may continue with the next node, and if not, why.
pub(crate) async fn settled(State(app): State<AppState>) -> Response {
    readiness_response("isSettled", &app.node().settlement())
}

fn readiness_response(field: &str, readiness: &NodeReadiness) -> Response {
    let body = match readiness {
        NodeReadiness::Ready => json!({ field: true }),
        NodeReadiness::Not { stage, reason } => {
            json!({ field: false, "stage": stage, "reason": reason })
        }
    };
    (status(*readiness == NodeReadiness::Ready), Json(body)).into_response()
}

/// What `kcli cluster health -o json` prints for this user.
pub(crate) async fn cluster(State(app): State<AppState>, user: RequestUser) -> Result<Response> {
    // Without this permission, brokers withhold the quorum and the disks, which would look like an outage.
    user.rights()?
        .check_describe_cluster("the cluster's health is")?;
    let snapshot = user.cluster_snapshot(SnapshotFreshness::New).await?;
    let health = ClusterHealth::of(&snapshot, app.clock().wall_ms());
    Ok((status(health.is_healthy), Json(health)).into_response())
}
