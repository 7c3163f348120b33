//! Moves a node's vote to its new disk. With `raudal.quorum.auto.replace.enable`, the server may take either step
//! first, so each step follows from the current voters.

use std::time::Duration;

use client::admin::{QuorumDescription, QuorumReplica};
use tokio::time::{Instant, sleep};
use types::Uuid;

use super::go_on;
use crate::cmd::cluster::recovery::{LOOK_EVERY, NodeRecoveryWaiter};
use crate::cmd::quorum::add_voter::{self, VoterListeners};
use crate::cmd::quorum::remove_voter;
use crate::exit::ExitReason;
use crate::failure::Result;

/// How long rejected changes are retried. The leader rejects a change while another one is in progress.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, PartialEq, Eq)]
enum VoterSwapStep {
    Remove(Uuid),
    WaitForObserver,
    Add,
    Done,
}

fn next_step(quorum: &QuorumDescription, id: i32, former: Option<Uuid>) -> VoterSwapStep {
    let is_new = |replica: &QuorumReplica| {
        replica.node_id == id
            && !replica.directory_id.is_zero()
            && Some(replica.directory_id) != former
    };
    match quorum.voters.iter().find(|voter| voter.node_id == id) {
        Some(voter) if Some(voter.directory_id) == former => {
            VoterSwapStep::Remove(voter.directory_id)
        }
        Some(_) => VoterSwapStep::Done,
        None if quorum.observers.iter().any(is_new) => VoterSwapStep::Add,
        None => VoterSwapStep::WaitForObserver,
    }
}

/// Removes the voter with the `former` directory ID, unless the server has done so.
pub(super) async fn remove(waiter: &NodeRecoveryWaiter<'_>, id: i32, former: Uuid) -> Result {
    if let Err(failure) = remove_voter::take(waiter.admin, id, former, waiter.context).await {
        let quorum = waiter.admin.describe_quorum().await;
        if !quorum.is_ok_and(|quorum| {
            next_step(&quorum, id, Some(former)) != VoterSwapStep::Remove(former)
        }) {
            return Err(failure);
        }
    }
    waiter.tell(id, "removed the old voter from the quorum");
    Ok(())
}

/// Returns when the node is a voter with another directory ID than `former`.
pub(super) async fn complete(
    waiter: &NodeRecoveryWaiter<'_>,
    id: i32,
    former: Option<Uuid>,
    listeners: &VoterListeners,
    until: Instant,
) -> Result {
    let mut failing_since = None;
    loop {
        let quorum = waiter.admin.describe_quorum().await;
        let result = match quorum.map(|quorum| next_step(&quorum, id, former)) {
            Ok(VoterSwapStep::Done) => break,
            Ok(VoterSwapStep::Remove(directory_id)) => remove(waiter, id, directory_id).await,
            Ok(VoterSwapStep::Add) => {
                match add_voter::let_in(waiter.admin, id, listeners.clone()).await {
                    Ok(()) => break,
                    rejected => rejected,
                }
            }
            Ok(VoterSwapStep::WaitForObserver) | Err(_) => Ok(()),
        };
        if let Err(failure) = result {
            let since = failing_since.get_or_insert_with(Instant::now);
            if failure.exit == ExitReason::Denied || since.elapsed() >= RETRY_TIMEOUT {
                return Err(failure);
            }
        } else {
            failing_since = None;
        }
        go_on(waiter, id, until)?;
        sleep(LOOK_EVERY).await;
    }
    waiter.tell(id, "added to the quorum with its new disk");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn next_step_continues_from_whatever_the_server_has_done() {
        let (old, new) = (Uuid::ONE, Uuid::from_bytes([7; 16]));
        let replica = |directory_id: &Uuid| QuorumReplica {
            node_id: 2,
            directory_id: *directory_id,
            log_end_offset: 0,
            last_fetch_ms: 0,
            last_caught_up_ms: 0,
        };
        let step = |voters: &[Uuid], observers: &[Uuid]| {
            let quorum = QuorumDescription {
                leader_id: 1,
                leader_epoch: 1,
                high_watermark: 0,
                voters: voters.iter().map(replica).collect(),
                observers: observers.iter().map(replica).collect(),
                listeners: Vec::new(),
            };
            next_step(&quorum, 2, Some(old))
        };
        assert_eq!(step(&[old], &[new]), VoterSwapStep::Remove(old));
        assert_eq!(
            step(&[], &[old, Uuid::ZERO]),
            VoterSwapStep::WaitForObserver
        );
        assert_eq!(step(&[], &[new]), VoterSwapStep::Add);
        assert_eq!(step(&[new], &[]), VoterSwapStep::Done);
    }
}
