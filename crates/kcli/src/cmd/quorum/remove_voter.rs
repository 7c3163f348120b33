//! `kcli quorum remove-voter`.

use std::time::Duration;

use clap::Args;
use client::Admin;
use client::admin::{QuorumDescription, QuorumReplica};
use tokio::time::Instant;
use types::{ErrorCode, Uuid};

use super::change::{outcome, refuse_fixed};
use super::voter_observation::VoterObservation;
use crate::context::CommandContext;
use crate::failure::{CommandFailure, Result};
use crate::items::{self, ItemResult};

pub(super) const EXAMPLES: &str = "\
Examples:
  kcli quorum remove-voter 4                                look up the directory ID automatically
  kcli quorum remove-voter 4 --directory-id 4bPt0xYVQQyuCDrvVSaBVQ -y";

/// How long to wait for fetches of busy voters, which normally come several times a second.
const OBSERVATION_TIMEOUT: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Remove a voter from the quorum.
#[derive(Debug, Args)]
pub(crate) struct RemoveVoterArgs {
    /// The voter's node ID
    #[arg(value_name = "ID", value_parser = crate::notation::node_id)]
    id: i32,
    /// The ID of the voter's metadata directory [default: looked up among the voters]
    #[arg(long, value_name = "UUID")]
    directory_id: Option<Uuid>,
}

/// Asks, and removes the voter.
pub(super) async fn remove(remove: RemoveVoterArgs, context: &CommandContext) -> Result {
    let admin = context.admin().await?;
    let quorum = admin.describe_quorum().await?;
    let voters: Vec<_> = quorum
        .voters
        .iter()
        .map(|voter| voter.node_id.to_string())
        .collect();
    let no_voter = || {
        CommandFailure::failed(format!("node {} is not a voter", remove.id))
            .hint(format!("current voters: {}", voters.join(", ")))
    };
    let directory_id = match remove.directory_id {
        Some(id) => id,
        None => {
            let voter = quorum.voters.iter().find(|v| v.node_id == remove.id);
            voter.ok_or_else(no_voter)?.directory_id
        }
    };
    refuse_fixed(&quorum)?;
    let may_fail = wait_for_majority(&admin, remove.id, context).await?;
    let (before, after) = (voters.len(), voters.len().saturating_sub(1));
    let item = |result| {
        ItemResult::done(remove.id.to_string(), result)
            .with("DIRECTORY", directory_id.to_string())
            .with("VOTERS", format!("{before} -> {after}"))
    };
    if context.is_dry_run {
        return items::finish(context, "NODE", &[item("would be removed")]);
    }
    context
        .confirm(&format!(
            "remove node {} from the quorum, leaving {after} voters of which {may_fail} may fail",
            remove.id
        ))
        .await?;
    take(&admin, remove.id, directory_id, context).await?;
    items::finish(context, "NODE", &[item("removed")])
}

/// Takes the vote from a node's disk, if a majority of the others is there.
///
/// # Errors
/// There is none, or the controllers refuse.
pub(crate) async fn take(
    admin: &Admin,
    id: i32,
    directory_id: Uuid,
    context: &CommandContext,
) -> Result {
    let quorum = admin.describe_quorum().await?;
    refuse_fixed(&quorum)?;
    // Another voter may have failed while a question was open.
    wait_for_majority(admin, id, context).await?;
    let is_it = |voter: &QuorumReplica| (voter.node_id, voter.directory_id) == (id, directory_id);
    let was_voter = quorum.voters.iter().any(is_it);
    let removed = admin.remove_voter(id, directory_id).await;
    let is_unknown =
        matches!(&removed, Err(error) if error.code() == Some(ErrorCode::VoterNotFound));
    let is_gone = |quorum: &QuorumDescription| was_voter && !quorum.voters.iter().any(is_it);
    match outcome(removed, admin, is_gone).await {
        Err(failure) if is_unknown => {
            let voters = quorum.voters.iter().map(|voter| voter.node_id.to_string());
            let voters: Vec<String> = voters.collect();
            Err(failure.hint(format!("current voters: {}", voters.join(", "))))
        }
        removed => removed,
    }
}

/// Waits until a majority of the remaining voters has fetched, and returns how many of them may fail. Earlier fetches
/// do not count: a voter may have died a moment ago.
///
/// # Errors
/// No majority has fetched in time.
pub(crate) async fn wait_for_majority(
    admin: &Admin,
    id: i32,
    context: &CommandContext,
) -> Result<usize> {
    let until = Instant::now() + OBSERVATION_TIMEOUT;
    let mut listening = VoterObservation::default();
    loop {
        let quorum = admin.describe_quorum().await?;
        let silent = listening.silent(&quorum, context.now_ms());
        match without(&quorum, id, &silent) {
            Err(_) if Instant::now() < until => tokio::time::sleep(LOOK_EVERY).await,
            judged => return judged,
        }
    }
}

/// How many voters may fail after this one is removed.
///
/// # Errors
/// The remaining voters that fetch are no majority.
fn without(quorum: &QuorumDescription, id: i32, silent: &[i32]) -> Result<usize> {
    let left = quorum.voters.iter().filter(|voter| voter.node_id != id);
    let left: Vec<i32> = left.map(|voter| voter.node_id).collect();
    if left.is_empty() {
        // The controller itself refuses to remove the last voter.
        return Ok(0);
    }
    if quorum.leader_id < 0 {
        let message = "the quorum has no leader, so its voters cannot be changed";
        return Err(CommandFailure::failed(message).hint("see `kcli quorum status`"));
    }
    let (silent, heard): (Vec<i32>, Vec<i32>) = left.iter().partition(|id| silent.contains(id));
    let needed = left.len() / 2 + 1;
    if let Some(may_fail) = heard.len().checked_sub(needed) {
        return Ok(may_fail);
    }
    let list = |ids: &[i32]| {
        let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
        ids.join(", ")
    };
    let lost = silent.first().copied().unwrap_or_default();
    Err(CommandFailure::failed(format!(
        "without node {id} there is no majority: voters {} would remain, with no response from {}",
        list(&left),
        list(&silent)
    ))
    .hint("restart the unresponsive voter first: see `kcli quorum status`")
    .hint(format!(
        "or, if it is permanently lost, remove it from the quorum: kcli quorum remove-voter {lost}"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quorum(voter_count: i32) -> QuorumDescription {
        let voters = (1..=voter_count).map(|node_id| QuorumReplica {
            node_id,
            directory_id: Uuid::ONE,
            log_end_offset: 100,
            last_fetch_ms: 50_000,
            last_caught_up_ms: 50_000,
        });
        QuorumDescription {
            leader_id: 1,
            leader_epoch: 1,
            high_watermark: 100,
            voters: voters.collect(),
            observers: vec![],
            listeners: vec![],
        }
    }

    #[test]
    fn a_vote_is_not_taken_if_the_majority_goes_with_it() {
        let may_fail = |quorum: &QuorumDescription, id, silent: &[i32]| {
            without(quorum, id, silent).map_err(|failure| failure.hints[1].clone())
        };
        let three = quorum(3);
        assert_eq!(may_fail(&three, 2, &[]), Ok(0));
        let hint = may_fail(&three, 2, &[3]).expect_err("1 and the dead 3 are no majority");
        assert!(hint.contains("remove-voter 3"), "{hint}");
        assert_eq!(may_fail(&three, 3, &[3]), Ok(0), "the dead one may go");
        let five = quorum(5);
        assert_eq!(may_fail(&five, 2, &[5]), Ok(0));
        assert_eq!(may_fail(&five, 5, &[5]), Ok(1));
        assert_eq!(may_fail(&quorum(1), 1, &[]), Ok(0));
    }
}
