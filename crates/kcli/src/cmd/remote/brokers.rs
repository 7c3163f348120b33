//! The first request of each tiered storage command, which finds out whether the cluster has a bucket.

use client::Admin;
use client::admin::AskError;
use inspect::remote::ClusterRemoteStatus;

use crate::failure::{CommandFailure, Result};

/// The status of the live brokers, and the IDs of the fenced ones.
///
/// # Errors
/// No broker reports a bucket.
pub(crate) async fn with_bucket(admin: &Admin) -> Result<(ClusterRemoteStatus, Vec<i32>)> {
    let cluster = admin.describe_cluster().await?;
    let within = admin.client().config().request_timeout;
    let remote = ClusterRemoteStatus::take(admin, &cluster, within).await;
    if remote.bucket().is_some() {
        let fenced = cluster
            .brokers
            .iter()
            .filter(|broker| broker.is_fenced == Some(true));
        return Ok((remote, fenced.map(|broker| broker.broker.id).collect()));
    }
    // All brokers need the same bucket, so one that is down does not change the diagnosis.
    let has_response = remote.statuses().next().is_some();
    let is_down =
        |error: &AskError| matches!(error, AskError::Failed(cause) if cause.is_retriable());
    let mut errors = remote.brokers.into_values().filter_map(Result::err);
    Err(
        match errors.find(|error| !has_response || !is_down(error)) {
            None => CommandFailure::failed("the cluster has no bucket for tiered storage")
                .hint("set raudal.remote.url on every node, or try `kcli dev start --tiered`"),
            Some(AskError::NotRaudal { node_id, .. }) => CommandFailure::failed(format!(
                "this command requires Raudal, and broker {node_id} is not a Raudal broker"
            )),
            Some(error) => error.into(),
        },
    )
}
