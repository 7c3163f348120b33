//! The subject `peer probes`: whether another broker accepts this one on its inter-broker listener.

use std::time::Duration;

use security::acl::{CLUSTER, Operation, ResourceKind};
use tokio::time::timeout;
use types::NodeId;

use super::{Asking, Refused};

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

/// Requires Alter on the cluster, because a failed probe can lead to the demotion of a broker.
pub(super) async fn answer(asking: Asking, peer: i32) -> Result<bool, Refused> {
    asking.require(Operation::Alter, ResourceKind::Cluster, CLUSTER)?;
    let core = &asking.state.core;
    let probe = core.peers.probe(core.broker_epoch(), NodeId(peer));
    Ok(timeout(PROBE_TIMEOUT, probe).await == Ok(true))
}
