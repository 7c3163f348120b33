//! Waits until nodes have recovered from a fault: brokers are in sync and voters fetch again.

use std::time::Duration;

use client::Admin;
use tokio::time::{Instant, timeout_at};

use super::cluster_state::DrillClusterState;
use super::session::DrillSession;
use super::watch::ObservedCluster;
use crate::cmd::quorum::voter_observation::VoterObservation;
use crate::context::CommandContext;

const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Waits for at most this time. `false` if a node has not recovered by then, or after Ctrl-C.
pub(super) async fn are_back(
    nodes: &[i32],
    timeout: Duration,
    session: &mut DrillSession,
    (admin, cluster_state): (&Admin, &DrillClusterState),
    context: &CommandContext,
) -> bool {
    let until = Instant::now() + timeout;
    let is_healed = |picture: &ObservedCluster| {
        let mut brokers = nodes
            .iter()
            .filter(|id| cluster_state.address(**id).is_some());
        brokers.all(|id| picture.brokers.contains(id)) && picture.is_whole()
    };
    if !session.wait_until(timeout, is_healed).await {
        return false;
    }
    let voters = nodes.iter().filter(|id| cluster_state.voters.contains(id));
    let voters: Vec<i32> = voters.copied().collect();
    let mut listening = VoterObservation::default();
    while !voters.is_empty() {
        if let Ok(Ok(quorum)) = timeout_at(until, admin.describe_quorum()).await {
            let silent = listening.silent(&quorum, context.now_ms());
            if !voters.iter().any(|id| silent.contains(id)) {
                break;
            }
        }
        if Instant::now() >= until || context.interrupt.is_cancelled() {
            return false;
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
    true
}
