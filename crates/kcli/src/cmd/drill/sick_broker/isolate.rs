//! Cuts a broker, or each node of a rack, off from all other nodes, and checks that its partitions continue without it.

use std::time::Duration;

use lab::drill::{DrillEventKind, NodeIsolation};

use super::progress::{FaultProgress, REACTION_TIMEOUT};
use crate::cmd::drill::cluster_state::DrillClusterState;
use crate::cmd::drill::outcome::DrillOutcome;
use crate::cmd::drill::watch::ObservedCluster;
use crate::failure::{CommandFailure, Result};

/// Writes are guaranteed to resume within this time, so a shorter isolation may end first.
const RESUMED_WITHIN: Duration = Duration::from_secs(10);

pub(super) fn require_peers(cluster_state: &DrillClusterState, victims: &[i32]) -> Result {
    if cluster_state
        .brokers
        .iter()
        .any(|(id, _)| !victims.contains(id))
    {
        return Ok(());
    }
    let message = "--target selects every live broker, so no other broker could take over";
    Err(CommandFailure::usage(message).hint("use a dev cluster with three brokers or racks"))
}

/// Isolates the nodes for `time`, and further until the failover, if one is expected.
pub(super) async fn run(
    progress: &mut FaultProgress<'_>,
    time: Duration,
    should_fail_over: bool,
) -> Result {
    let ids = progress.node_ids();
    let mut isolations = Vec::new();
    for node in progress.nodes {
        let isolation = NodeIsolation::begin(node).await.map_err(|error| {
            CommandFailure::failed(format!("cannot isolate node {}: {error}", node.id))
                .hint("another drill may be running")
        })?;
        isolations.push(isolation);
        progress.on_injected(node.id, "isolated");
    }
    let session = &mut progress.session;
    session.go_on(time, &progress.context.interrupt).await;
    let is_replaced = |cluster: &ObservedCluster| {
        let mut partitions = cluster.partitions.values();
        partitions.all(|partition| {
            partition.leader >= 0 && !partition.isr.iter().any(|id| ids.contains(id))
        })
    };
    let is_stuck = should_fail_over && !session.wait_until(REACTION_TIMEOUT, is_replaced).await;
    drop(isolations);
    for &node in &ids {
        progress.on_ended(DrillEventKind::Restored { node });
    }
    if is_stuck {
        let message = "the partitions did not fail over during the isolation";
        return Err(CommandFailure::failed(message));
    }
    progress.wait_until_in_sync().await
}

/// Describes an outage that lasted for the whole of a long isolation.
pub(super) fn lasting_outage(outcome: &DrillOutcome) -> Option<String> {
    let fault = outcome.injected_faults.first()?;
    let restored_at = fault.restored_at?;
    let is_long = restored_at >= fault.at + RESUMED_WITHIN;
    (is_long && outcome.analysis.recovered_at? >= restored_at)
        .then(|| "writes did not resume during the isolation".to_owned())
}
