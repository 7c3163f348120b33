//! Why a voter with an empty store creates no cluster, for its log and its readiness.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;
use types::NodeId;

use super::config::VoterConfig;
use super::local::LocalQuorumNode;
use super::raft_types::raft_id;

/// A shorter wait is not reported, because the voters of a new cluster start one by one.
const NOTICE_DELAY: Duration = Duration::from_secs(2);

/// Publishes the status of a wait that `began` then, and logs it if it has changed.
pub(super) fn report(local: &LocalQuorumNode, began: Instant, status: Option<String>) {
    if began.elapsed() >= NOTICE_DELAY && *local.creation_status.borrow() != status {
        if let Some(status) = &status {
            tracing::warn!("{status}");
        }
        local.creation_status.send_replace(status);
    }
}

pub(super) fn existing_quorum(controller: NodeId) -> String {
    format!(
        "controller {controller} reports an existing quorum that has no leader; this controller has an empty metadata \
         directory and waits for the controllers that hold the metadata log"
    )
}

pub(super) const FORBIDDEN: &str = "this controller has no metadata log, and raudal.auto.create.cluster.enable=false forbids \
     creating a new cluster; it waits for the existing quorum. If a majority of the controllers have lost their disks, stop \
     them all and restore a backup with `raudal format --restore`";

/// Names the voters that keep the `founders` from creating a cluster.
pub(super) fn absent_voters(voters: &[VoterConfig], founders: &BTreeSet<u64>) -> String {
    let absent = voters
        .iter()
        .filter(|voter| !founders.contains(&raft_id(voter.node_id)));
    let absent: Vec<_> = absent
        .map(|voter| format!("voter {} at {}", voter.node_id, voter.node.address))
        .collect();
    format!(
        "waiting for {}: this controller has no metadata log, and an absent voter may hold an existing cluster. To \
         create a new cluster with only a majority of the controllers, set raudal.auto.create.cluster.enable=true on \
         each of them",
        absent.join(" and ")
    )
}
