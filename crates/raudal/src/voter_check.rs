//! Reports at each start when the configured voters differ from the stored ones, so that nodes which each ran alone do
//! not continue as separate clusters under one configuration.

use std::sync::Arc;
use std::time::Duration;

use config::server::{ServerConfig, VoterMismatch};
use controller::Controller;
use rpc::ControllerClient;
use tokio::time::sleep;
use types::NodeId;

use crate::failure::FatalError;

const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Checks the voters in the store of this node's controller, which must be serving already: of two nodes that start at
/// the same time, at least one then sees the other.
///
/// # Errors
/// This node is its cluster's only voter, and a configured controller belongs to another cluster. A node of a larger
/// quorum only warns, because one misconfigured machine must not keep a working cluster from restarting.
pub(crate) async fn check_own_store(
    config: &ServerConfig,
    controller: &Controller,
) -> Result<(), FatalError> {
    let stored = controller.stored_voters();
    let Some(mismatch) = VoterMismatch::find(&config.quorum, stored) else {
        return Ok(());
    };
    if stored == [config.node_id]
        && let Some(other) = controller.find_foreign_controller().await
    {
        return Err(FatalError::Cluster(format!(
            "{mismatch}, and controller {} belongs to another cluster (id {}). Clients would see two clusters as one, so \
             this node does not start. To keep this node's data, stop the other controllers, start this node first, then \
             start them with new, empty log.dirs, and run `kcli quorum add-voter ID` for each. To join the other \
             cluster instead, give this node new, empty log.dirs",
            other.node_id, other.cluster_id
        )));
    }
    warn(&mismatch);
    Ok(())
}

/// Checks the voters that the active controller reports, once there is one.
pub(crate) async fn check_active_controller(config: Arc<ServerConfig>, client: ControllerClient) {
    let quorum = loop {
        match client.describe_quorum(DESCRIBE_TIMEOUT).await {
            Ok(quorum) => break quorum,
            Err(_no_controller_yet) => sleep(RETRY_PAUSE).await,
        }
    };
    let stored: Vec<NodeId> = quorum.voters.iter().map(|voter| voter.node_id).collect();
    if let Some(mismatch) = VoterMismatch::find(&config.quorum, &stored) {
        warn(&mismatch);
    }
}

fn warn(mismatch: &VoterMismatch) {
    tracing::warn!(
        "the configured voters differ from the stored ones: {mismatch}; {}",
        mismatch.remedy()
    );
}
