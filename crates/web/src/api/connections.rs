//! `/connections`: the client connections of all brokers, measured as `kcli broker connections` does.

use std::time::Duration;

use axum::Json;
use inspect::connections::{ClusterConnections, MeasuredConnection};
use serde::Serialize;
use utoipa::ToSchema;

use super::UnreachedBroker;
use crate::{RequestUser, Result};

const INTERVAL: Duration = Duration::from_secs(2);
const CONNECTIONS_MAX: usize = 5000;

/// The open client connections of the cluster.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ConnectionListView {
    /// At most 5,000 connections, sorted by bytes per second in both directions, busiest first.
    connections: Vec<MeasuredConnection>,
    /// The number of open connections. It exceeds the length of `connections` if the list was truncated.
    total: usize,
    unreachable: Vec<UnreachedBroker>,
}

/// Measures the traffic of each client connection for two seconds. Requires Describe on the cluster.
#[utoipa::path(get, path = "/connections", responses((status = OK, body = ConnectionListView)))]
pub(super) async fn list_connections(user: RequestUser) -> Result<Json<ConnectionListView>> {
    let mut measured = ClusterConnections::measure(user.admin(), INTERVAL).await?;
    measured.connections.truncate(CONNECTIONS_MAX);
    let unheard = measured.unheard.into_iter();
    let unheard = unheard.map(|broker| (broker.node, broker.why));
    Ok(Json(ConnectionListView {
        connections: measured.connections,
        total: measured.total,
        unreachable: UnreachedBroker::all(unheard.collect()),
    }))
}
