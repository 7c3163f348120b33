//! Decides the balancer's proposals. They were planned on an older image, so everything that safety depends on is
//! checked again.

use std::collections::BTreeSet;

use balance::balancer::BalanceProposal;
use balance::steps::BalanceGoal;
use metadata::{MetadataImage, MetadataRecord, PartitionRegistration};
use types::{DirectoryId, NodeId};

use super::DamagedReplicas;
use super::elect_leaders::preferred;
use super::partition_change::change;
use super::reassignments::{completed, original_replicas, start, with_replicas};

/// Why a [`BalanceProposal`] is dropped. The next round plans the partition again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BalanceProposalError {
    /// The partition was changed or deleted.
    #[error("the partition has changed since the step was planned")]
    Stale,
    /// The partition is pinned, or its reassignment is not the balancer's.
    #[error("an operator has assigned the partition")]
    AssignedByOperator,
    /// There is no leader to copy from.
    #[error("the partition is offline")]
    Offline,
    /// The broker or its log directory has become unavailable.
    #[error("broker {0} does not accept the replica")]
    UnavailableTarget(NodeId),
    /// The step abandons a new replica that the partition already relies on.
    #[error("the step would remove a needed member of the ISR or ELR")]
    RemovesCompleteReplica,
    /// The step changes nothing, or changes the replication factor.
    #[error("the step is invalid")]
    Invalid,
}

/// The record that carries out a proposal.
///
/// # Errors
/// The proposal is outdated or unsafe.
pub fn balance_partition(
    image: &MetadataImage,
    proposal: &BalanceProposal,
    damaged: &DamagedReplicas<'_>,
) -> Result<MetadataRecord, BalanceProposalError> {
    let (topic_id, index) = proposal.partition;
    let found = image
        .topic_by_id(topic_id)
        .zip(image.partition(topic_id, index));
    let (topic, partition) = found.ok_or(BalanceProposalError::Stale)?;
    if partition.partition_epoch != proposal.partition_epoch {
        return Err(BalanceProposalError::Stale);
    }
    let is_pinned = partition.is_pinned && proposal.goal != BalanceGoal::Evacuation;
    if !partition.is_moved_by_balancer && (partition.is_reassigning() || is_pinned) {
        return Err(BalanceProposalError::AssignedByOperator);
    }
    if !partition.is_online() {
        return Err(BalanceProposalError::Offline);
    }
    let original = original_replicas(partition);
    let mut next = match &proposal.replicas {
        None => with_replicas(image, partition, &original),
        Some(targets) => {
            let distinct: BTreeSet<_> = targets.iter().collect();
            if targets.len() != original.len() || distinct.len() != targets.len() {
                return Err(BalanceProposalError::Invalid);
            }
            let mut next = start(image, partition, &original, targets);
            next.is_moved_by_balancer = next.is_reassigning();
            place_new_replicas(image, partition, &proposal.directories, &mut next)?;
            next
        }
    };
    if next.isr.len() < partition.isr.len().min(original.len())
        || next.elr.len() < partition.elr.len()
        || damaged
            .dropped_source(proposal.partition, partition, &next)
            .is_some()
    {
        return Err(BalanceProposalError::RemovesCompleteReplica);
    }
    next = completed(image, (topic, index), next, damaged);
    if proposal.replicas.is_some() {
        next = with_staying_leader(image, next);
    }
    change(topic_id, index, partition, &next).ok_or(BalanceProposalError::Invalid)
}

/// Checks the replicas that `next` adds, and gives them their `planned` log directories.
fn place_new_replicas(
    image: &MetadataImage,
    before: &PartitionRegistration,
    planned: &[(NodeId, DirectoryId)],
    next: &mut PartitionRegistration,
) -> Result<(), BalanceProposalError> {
    let replicas = next.replicas.iter().zip(&mut next.directories);
    for (&id, directory) in replicas.filter(|(id, _)| !before.replicas.contains(id)) {
        if let Some((_, chosen)) = planned.iter().find(|(broker, _)| *broker == id) {
            *directory = *chosen;
        }
        let is_usable = image.broker(id).is_some_and(|broker| {
            broker.has_online(*directory) && !broker.cordoned_log_dirs.contains(directory)
        });
        if !is_usable || !image.accepts_new_replicas(id) {
            return Err(BalanceProposalError::UnavailableTarget(id));
        }
    }
    Ok(())
}

/// Elects the preferred leader after a reordering, and replaces a leader that the reassignment will remove. The
/// leader's lease does not cover a record that both deposes it and removes it from the ISR (ADR 7).
fn with_staying_leader(
    image: &MetadataImage,
    mut partition: PartitionRegistration,
) -> PartitionRegistration {
    if !partition.is_reassigning() {
        return preferred(image, &partition).unwrap_or(partition);
    }
    let stays = |id: &NodeId| !partition.removing_replicas.contains(id);
    let mut candidates = partition.isr.iter().copied().filter(stays);
    let successor = candidates
        .find(|id| image.is_replica_live(&partition, *id) && !image.avoids_leadership(*id));
    partition.leader = partition
        .leader
        .filter(stays)
        .or(successor)
        .or(partition.leader);
    partition
}
