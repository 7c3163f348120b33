//! How a node begins, goes on, and finds that it cannot.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use openraft::RaftMetrics;
use openraft::entry::RaftPayload as _;
use openraft::error::{Fatal, InitializeError, RaftError};
use storage::disk::Disk;
use tokio::sync::watch;
use types::NodeId;

use super::config::{MissingStore, QuorumConfig, VoterConfig};
use super::durable::{FileStore, OpenStoreError, RecoveredStore};
use super::errors::{QuorumError, QuorumStopReason};
use super::introduce;
use super::local::{LocalQuorumNode, ProbationStage, ServerMetrics};
use super::raft_types::{Membership, Raft, Vote, VoterNode, node_id, raft_id};
use super::replacement;
use super::tasks::QuorumTasks;

/// Resolves when openraft has ended although this node does not stop. Its last report says why, unless its task has
/// panicked: then the reports end without a word. What it reports meanwhile, several times a second, wakes no task here.
pub(super) async fn raft_failed(
    mut reports: watch::Receiver<ServerMetrics>,
    last: watch::Receiver<RaftMetrics<u64, VoterNode>>,
    tasks: QuorumTasks,
) -> QuorumStopReason {
    while reports.changed().await.is_ok() {}
    if tasks.is_stopping() {
        return std::future::pending().await;
    }
    let failure = match &last.borrow().running_state {
        Err(Fatal::Stopped) | Ok(()) => "the task of the quorum panicked".to_owned(),
        Err(failure) => failure.to_string(),
    };
    QuorumStopReason::Raft(failure)
}

/// openraft reports an empty membership until its task has run. Peers must not see that: they would take the node for a
/// new one, which may found or join any quorum. If the task ends first, [`raft_failed`] reports why.
pub(super) async fn wait_for_stored_membership(raft: &Raft) {
    let is_published = |metrics: &ServerMetrics| *metrics != ServerMetrics::default();
    drop(raft.server_metrics().wait_for(is_published).await);
}

/// Writes down who votes, as all founders do alike.
pub(super) async fn found(
    local: &LocalQuorumNode,
    voters: &[VoterConfig],
) -> Result<(), QuorumError> {
    let nodes = voters.iter();
    let nodes = nodes.map(|v| (raft_id(v.node_id), v.node.clone()));
    let nodes: BTreeMap<u64, VoterNode> = nodes.collect();
    match local.raft.initialize(nodes).await {
        // A leader was faster and has sent it.
        Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
        Err(error) => Err(QuorumError::Raft(error.to_string())),
    }
}

/// What a node does to get its place in the quorum, and to keep it.
pub(super) async fn join(
    local: &LocalQuorumNode,
    config: &QuorumConfig,
    is_pristine: bool,
) -> Result<(), QuorumStopReason> {
    let known = config.other_controllers(is_pristine);
    let mut replaces = local.is_replacing();
    if is_pristine && config.may_found() {
        let outcome = introduce::find_out(local, &config.voters).await?;
        local.creation_status.send_replace(None);
        match outcome {
            introduce::IntroductionOutcome::Joined => {}
            introduce::IntroductionOutcome::NeedsReplacement => replaces = true,
            introduce::IntroductionOutcome::Found => found(local, &config.voters)
                .await
                .map_err(|error| QuorumStopReason::Raft(error.to_string()))?,
        }
    } else if is_pristine && !replaces && config.replacement.is_some() {
        // The configuration does not name this disk as a voter, so it only observes unless its node id has a vote.
        match introduce::keep_in_touch(local, &known, config.joining).await {
            Err(QuorumStopReason::ReplacedDisk { .. }) if local.last_log_id().is_none() => {
                replaces = true;
            }
            ended => return ended,
        }
    }
    if let Some(had) = local.probation.had() {
        tracing::warn!(
            %had,
            "this controller's disk was rolled back, so it votes only for a controller that has the lost entries. If none \
             of those can return, restore the metadata with `raudal format --restore`"
        );
    }
    let mut in_touch = pin!(async {
        if replaces && let Some(settings) = &config.replacement {
            replacement::request_until_voter(local, settings, &known).await?;
        }
        introduce::keep_in_touch(local, &known, config.joining).await
    });
    if !is_pristine && !local.probation.votes() {
        tokio::select! {
            found = introduce::find_out_what_is_lost(local, config) => found?,
            ended = &mut in_touch => return ended,
        }
    }
    in_touch.await
}

pub(super) fn open_store(
    config: &QuorumConfig,
    disk: Arc<dyn Disk>,
) -> Result<(FileStore, RecoveredStore), OpenStoreError> {
    if FileStore::find(&*disk, &config.dir)?.is_none() {
        match config.missing_store {
            MissingStore::Format => FileStore::format(&*disk, &config.dir, &config.identity)?,
            MissingStore::Refuse => return Err(OpenStoreError::Missing("everything".to_owned())),
        }
    }
    FileStore::open(disk, &config.dir, &config.identity)
}

/// What a node that starts has to verify before it may vote.
pub(super) fn first_stage(
    config: &QuorumConfig,
    is_pristine: bool,
    stored_voters: &[NodeId],
) -> ProbationStage {
    if is_pristine && config.may_found() && !config.is_alone() {
        ProbationStage::OnProbation
    } else if !is_pristine && stored_voters != [config.identity.node_id] {
        ProbationStage::Returning
    } else {
        ProbationStage::Votes
    }
}

/// Whether nothing was ever stored.
pub(super) fn is_pristine(recovered: &RecoveredStore) -> bool {
    recovered.vote.is_none() && recovered.last_log_id().is_none() && recovered.snapshot.is_none()
}

/// The memberships in the store, from the oldest to the newest.
pub(super) fn stored_memberships(recovered: &RecoveredStore) -> impl Iterator<Item = &Membership> {
    let snapshot = recovered.snapshot.iter();
    let in_snapshot = snapshot.map(|snapshot| snapshot.meta.last_membership.membership());
    in_snapshot.chain(
        recovered
            .entries
            .iter()
            .filter_map(|entry| entry.get_membership()),
    )
}

/// The voters by the newest membership in the store.
pub(super) fn stored_voters(recovered: &RecoveredStore) -> Vec<NodeId> {
    let newest = stored_memberships(recovered).last();
    let voters = newest.into_iter().flat_map(Membership::voter_ids);
    voters.map(node_id).collect()
}

/// openraft lets the leader of the last term lead on at once when it starts again, without an election. That is right
/// for a node that decides alone. Any other one may have been set back with its disk: it would write other entries in
/// the places of those that it has forgotten. An election compares the logs, so it has to win one.
pub(super) fn forget_reign(recovered: &mut RecoveredStore, own: u64) -> Option<Vote> {
    let is_own = |vote: &Vote| vote.committed && vote.leader_id.node_id == own;
    let reign = recovered.vote.filter(is_own)?;
    recovered.vote = Some(Vote::new(reign.leader_id.term, own));
    Some(reign)
}
