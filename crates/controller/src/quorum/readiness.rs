//! Whether a member has caught up, as seen by the leader and by the member itself.

use std::time::Duration;

use super::change::is_voter;
use super::local::{LocalQuorumNode, leading_vote};

/// A follower is behind if it has not had the whole log for this long. An idle leader checks twice a second.
const LAG_MAX: Duration = Duration::from_secs(3);

/// Whether a member is in contact with this leader and has caught up.
pub(super) fn is_in_sync(local: &LocalQuorumNode, id: u64) -> bool {
    let follower = local.followers.get(id);
    let silence_max = local.timing.election_timeout_max;
    let is_in_contact = follower
        .beat_at
        .is_some_and(|at| at.elapsed() < silence_max);
    let has_caught_up = follower
        .caught_up_at
        .is_some_and(|at| at.elapsed() < LAG_MAX);
    id == local.id() || (is_in_contact && has_caught_up)
}

/// What this node waits for; `None` if it has caught up and, unless it is meant to be an observer, votes.
pub(super) fn wait_reason(local: &LocalQuorumNode, is_configured_voter: bool) -> Option<String> {
    if let Some(status) = &*local.replacement_status.borrow() {
        return Some(format!(
            "waiting to become a voter with a new disk: {status}"
        ));
    }
    if let Some(status) = &*local.creation_status.borrow() {
        return Some(status.clone());
    }
    let is_leader = leading_vote(&local.metrics().borrow()).is_some();
    let (vote, applied) = {
        let metrics = local.raft.metrics();
        let metrics = metrics.borrow();
        (metrics.vote, metrics.last_applied)
    };
    let commit = *local.leader_commit.borrow();
    // A new leader's commit index is only complete once an entry of its own term is committed.
    let has_caught_up = applied.is_some_and(|id| id.leader_id.term == vote.leader_id.term)
        && (is_leader || (commit.is_some() && applied >= commit));
    let is_recorded = local.known_directory_id() == Some(local.identity.directory_id);
    let reason = if !is_leader && !local.contact.is_fresh(local.timing.election_timeout_max) {
        "waiting for contact with the active controller"
    } else if !(has_caught_up && is_recorded && local.probation.votes()) {
        "waiting for this controller to catch up with the metadata log"
    } else if is_configured_voter && !is_voter(&local.membership(), local.id()) {
        "this controller is in controller.quorum.voters but is not a voter; run `kcli quorum add-voter`"
    } else {
        return None;
    };
    Some(reason.to_owned())
}
