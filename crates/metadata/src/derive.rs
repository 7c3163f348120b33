//! Derives leaders and ISRs when a broker leaves or returns, without a record per partition.
//!
//! Fencing a broker is one record in the log, however many partitions it led. Every node derives the
//! same new leaders with the functions here, so failover is O(1) in the log and needs no second
//! round trip through the quorum.
//!
//! ```text
//! broker leaves:   isr without it ─ not empty ─▶ leader = first live of the isr
//!                        │                       leaver joins the elr if |isr| < min isr
//!                        └─ empty ─▶ first live of the elr becomes isr and leader
//!                                         └─ none ─▶ no leader; isr and elr are kept
//! broker returns:  only a partition without leader changes: first live of the isr, else of the elr
//! broker drains:   its leaderships move to the first live member of the isr that does not drain
//! leader gives up: it leaves the isr if another replica can lead, and joins the elr only with an intact log
//! disk fails:      as if the broker had left the partitions on it; likewise if it is missing at a start
//! ```
//!
//! The elr (KIP-966) holds replicas that left an isr smaller than `min.insync.replicas`. The high watermark does not
//! move while the isr is that small, so they hold every acked record and may lead without loss. No replica outside
//! isr ∪ elr is ever elected here.
//!
//! Invariants, for every function: leader ∈ isr ⊆ replicas; isr ∩ elr = ∅; the elr is empty while |isr| ≥ min isr;
//! isr ∪ elr loses a member only if the isr is large enough without it, or the member's data may be gone; the
//! partition epoch grows by one if anything changed, the leader epoch by one if the leader changed.

use types::{DirectoryId, NodeId};

pub use crate::feature::FeatureRules;
use crate::feature::RaudalVersion;
use crate::{MetadataImage, PartitionRegistration};

/// The image and the feature rules from which leaders and ISRs are derived. They are the same on
/// every node at the same offset.
#[derive(Clone, Copy, Debug)]
pub struct DerivationContext<'a> {
    image: &'a MetadataImage,
    rules: FeatureRules,
}

impl<'a> DerivationContext<'a> {
    /// Takes an image in which the change of the broker itself has been applied already.
    #[must_use]
    pub fn of(image: &'a MetadataImage) -> Self {
        Self {
            image,
            rules: FeatureRules::of(image),
        }
    }

    /// Whether that replica is in service: its broker is live and its disk is online.
    #[must_use]
    pub fn is_live(&self, partition: &PartitionRegistration, node: NodeId) -> bool {
        self.image.is_replica_live(partition, node)
    }

    /// The first live broker of these replicas. One that is draining or demoted is taken only if all live ones are.
    fn first_live(&self, partition: &PartitionRegistration, nodes: &[NodeId]) -> Option<NodeId> {
        let live = || {
            let nodes = nodes.iter().copied();
            nodes.filter(|node| self.is_live(partition, *node))
        };
        live()
            .find(|node| !self.image.avoids_leadership(*node))
            .or_else(|| live().next())
    }

    fn min_isr(&self, topic: &str, partition: &PartitionRegistration) -> usize {
        self.image
            .min_insync_replicas(topic, partition.replication_factor())
    }
}

/// The partition after its replica on that broker went out of service, because the broker was fenced or the replica's
/// disk failed. `None` if that changes nothing.
#[must_use]
pub fn after_fence(
    context: DerivationContext<'_>,
    topic: &str,
    partition: &PartitionRegistration,
    broker: NodeId,
) -> Option<PartitionRegistration> {
    if !partition.isr.contains(&broker) {
        return None;
    }
    let mut next = partition.clone();
    next.isr.retain(|node| *node != broker);
    if next.isr.is_empty() && !context.rules.eligible_leader_replicas {
        // Without an elr, the last in-sync replica stays in the isr, so that it can be elected later.
        next.isr.push(broker);
    } else if context.rules.eligible_leader_replicas {
        next.elr.push(broker);
        drop_needless_elr(&mut next, context.min_isr(topic, partition));
    }
    if partition.leader == Some(broker) {
        elect(context, topic, &mut next);
    }
    finish(partition, next)
}

/// The partition after its replica on that broker came into service. `None` if that changes nothing.
#[must_use]
pub fn after_unfence(
    context: DerivationContext<'_>,
    topic: &str,
    partition: &PartitionRegistration,
    broker: NodeId,
) -> Option<PartitionRegistration> {
    let may_lead = partition.isr.contains(&broker) || partition.elr.contains(&broker);
    if partition.leader.is_some() || !may_lead {
        return None;
    }
    let mut next = partition.clone();
    elect(context, topic, &mut next);
    finish(partition, next)
}

/// The partition after an operator asked to drain that broker. `None` if that changes nothing: the broker keeps a
/// leadership that no other live in-sync replica can take.
#[must_use]
pub fn after_drain(
    context: DerivationContext<'_>,
    partition: &PartitionRegistration,
    broker: NodeId,
) -> Option<PartitionRegistration> {
    if partition.leader != Some(broker) {
        return None;
    }
    let may_follow = |node: &NodeId| {
        *node != broker
            && context.is_live(partition, *node)
            && !context.image.avoids_leadership(*node)
    };
    let mut next = partition.clone();
    next.leader = Some(partition.isr.iter().copied().find(may_follow)?);
    finish(partition, next)
}

/// The partition after its leader gave it up, because the leader's log cannot be opened or written although its disk
/// works. `None` if no other replica could lead: the leader stays, and serves again once the log opens.
///
/// Unless it `stays_eligible`, the former leader cannot be elected until it has caught up as a follower. If it was the
/// last complete replica, and there is a fallback replica, [log recovery](crate::recovery) elects its successor.
#[must_use]
pub fn after_giving_up(
    context: DerivationContext<'_>,
    topic: &str,
    partition: &PartitionRegistration,
    stays_eligible: bool,
) -> Option<PartitionRegistration> {
    let leader = partition.leader?;
    let mut next = partition.clone();
    next.isr.retain(|node| *node != leader);
    next.elr.retain(|node| *node != leader);
    // The elr takes turns, even if a member drains, or else two replicas that cannot write would elect each other forever.
    let position = |node: NodeId| {
        partition
            .replicas
            .iter()
            .position(|replica| *replica == node)
    };
    let earlier_count = next
        .elr
        .partition_point(|node| position(*node) < position(leader));
    next.elr.rotate_left(earlier_count);
    let successor = next
        .elr
        .iter()
        .position(|node| context.is_live(partition, *node));
    if let Some(index) = successor.filter(|_| next.isr.is_empty()) {
        next.isr.push(next.elr.remove(index));
    }
    elect(context, topic, &mut next);
    if next.leader.is_none() {
        let is_last = next.isr.is_empty() && next.elr.is_empty();
        if stays_eligible || !is_last || next.fallback_replica.is_none() {
            return None;
        }
        next.last_known_elr = vec![leader];
    }
    if stays_eligible && next.isr.len() < context.min_isr(topic, &next) {
        next.elr.push(leader);
    }
    finish(partition, next)
}

/// The records that a replica may have lost, ordered from the smaller loss to the larger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReplicaLoss {
    /// Records that were not flushed.
    Unflushed,
    /// All records: the disk is gone, or was reverted.
    Everything,
}

/// A broker's disks before and after its process was restarted.
#[derive(Clone, Copy, Debug)]
pub struct BrokerRestart<'a> {
    /// The broker.
    pub broker: NodeId,
    /// Whether records that the broker had not flushed may be missing.
    pub is_lossy: bool,
    /// The log directories of its former registration; `None` if it had none.
    pub former: Option<&'a [DirectoryId]>,
    /// The log directories of the new registration.
    pub log_dirs: &'a [DirectoryId],
    /// Those of them that are older than they were.
    pub outdated: &'a [DirectoryId],
}

impl BrokerRestart<'_> {
    /// What a replica in that directory may have lost. A disk that is missing while others remain may come back. Its
    /// replicas are not live until then, and lose their records only when they are assigned to another directory.
    fn loss(&self, directory: DirectoryId, version: RaudalVersion) -> Option<ReplicaLoss> {
        let is_gone = match directory {
            DirectoryId::ZERO => self.is_wiped(directory) || !self.outdated.is_empty(),
            known if self.log_dirs.contains(&known) => self.outdated.contains(&known),
            missing => self.is_wiped(missing) || !version.awaits_missing_disks(),
        };
        // With an unknown directory, the replica may be on any of the former disks.
        let may_be_gone = || {
            let mut former = self.former.into_iter().flatten();
            directory == DirectoryId::ZERO && former.any(|dir| !self.log_dirs.contains(dir))
        };
        if is_gone {
            Some(ReplicaLoss::Everything)
        } else if self.is_lossy || may_be_gone() {
            Some(ReplicaLoss::Unflushed)
        } else {
            None
        }
    }

    /// Whether none of the broker's former disks is left. `directory` counts as one of them if there is no former
    /// registration.
    fn is_wiped(&self, directory: DirectoryId) -> bool {
        match self.former {
            Some(former) => {
                !former.is_empty() && !former.iter().any(|dir| self.log_dirs.contains(dir))
            }
            None => directory != DirectoryId::ZERO && !self.log_dirs.contains(&directory),
        }
    }

    /// The log directory of a replica after the restart. If all disks were replaced, the replica starts empty on the
    /// only new disk, or where the broker chooses. If only its own disk is missing, the replica waits for that disk:
    /// started empty elsewhere, it would exist twice once the disk is back.
    fn directory(&self, former: DirectoryId) -> DirectoryId {
        match self.log_dirs {
            [only] if self.is_wiped(former) => *only,
            _ if self.is_wiped(former) => DirectoryId::ZERO,
            _ => former,
        }
    }
}

/// The partition after that broker's process was restarted. The new process is fenced at first. `None` if that
/// changes nothing.
#[must_use]
pub fn after_restart(
    context: DerivationContext<'_>,
    topic: &str,
    partition: &PartitionRegistration,
    restart: BrokerRestart<'_>,
) -> Option<PartitionRegistration> {
    let broker = restart.broker;
    let index = partition.replicas.iter().position(|node| *node == broker)?;
    let directory = partition.directory_of(broker);
    let fenced = after_fence(context, topic, partition, broker);
    let mut next = fenced.unwrap_or_else(|| partition.clone());
    let version = RaudalVersion::of(context.image);
    if let Some(loss) = restart.loss(directory, version) {
        let is_fallback = loss == ReplicaLoss::Unflushed
            && next.elr.contains(&broker)
            && next.isr.len() + next.elr.len() > 1;
        if is_fallback && version.has_fallback_replicas() {
            next.fallback_replica = Some(broker);
        }
        next = after_loss(&next, broker, loss).unwrap_or(next);
    }
    if let Some(slot) = next.directories.get_mut(index) {
        *slot = restart.directory(directory);
    }
    next.partition_epoch = partition.partition_epoch;
    next.leader_epoch = partition.leader_epoch;
    finish(partition, next)
}

/// The partition after a replica lost records. Apply after [`after_fence`]. `None` if that changes nothing.
///
/// The replica may lack acked records, so it leaves isr and elr. If it was the last of them, the partition stays
/// offline and `last_known_elr` names the replica. The only replica of a partition keeps its leadership if it lost no
/// more than unflushed records: there is no better copy.
#[must_use]
pub fn after_loss(
    partition: &PartitionRegistration,
    broker: NodeId,
    loss: ReplicaLoss,
) -> Option<PartitionRegistration> {
    if loss == ReplicaLoss::Unflushed && partition.replicas == [broker] {
        return None;
    }
    let mut next = partition.clone();
    next.isr.retain(|node| *node != broker);
    next.elr.retain(|node| *node != broker);
    if next.isr.is_empty() && next.elr.is_empty() && next != *partition {
        next.last_known_elr = vec![broker];
    }
    if next.leader == Some(broker) {
        next.leader = None;
    }
    finish(partition, next)
}

/// The partition after `min.insync.replicas` changed. `None` if that changes nothing.
///
/// With an isr that is large enough now, the leader may move its high watermark past what the elr holds, so the elr
/// is cleared in the same metadata entry.
#[must_use]
pub fn after_min_isr_change(
    context: DerivationContext<'_>,
    topic: &str,
    partition: &PartitionRegistration,
) -> Option<PartitionRegistration> {
    let mut next = partition.clone();
    drop_needless_elr(&mut next, context.min_isr(topic, partition));
    finish(partition, next)
}

/// The partition after the feature for eligible leader replicas was switched off. `None` if that changes nothing.
///
/// Without an elr the isr must not be empty. All members of the elr hold the same acked records, so the first of them
/// takes the place of the last in-sync replica.
#[must_use]
pub fn without_elr(partition: &PartitionRegistration) -> Option<PartitionRegistration> {
    let mut next = partition.clone();
    if next.isr.is_empty() {
        next.isr.extend(partition.elr.first());
    }
    next.elr.clear();
    next.last_known_elr.clear();
    next.fallback_replica = None;
    finish(partition, next)
}

/// Elects the first live replica of the isr, else of the elr. Without one, the partition has no leader.
fn elect(context: DerivationContext<'_>, topic: &str, next: &mut PartitionRegistration) {
    if let Some(leader) = context.first_live(next, &next.isr) {
        next.leader = Some(leader);
        return;
    }
    next.leader = context.first_live(next, &next.elr);
    let Some(leader) = next.leader else {
        return;
    };
    // No member of the former isr is live. Its members hold what the new leader holds, so they become eligible.
    let min_isr = context.min_isr(topic, next);
    let stale = std::mem::replace(&mut next.isr, vec![leader]);
    next.elr.extend(stale);
    next.elr.retain(|node| *node != leader);
    drop_needless_elr(next, min_isr);
}

fn drop_needless_elr(next: &mut PartitionRegistration, min_isr: usize) {
    if next.isr.len() >= min_isr {
        next.elr.clear();
        next.last_known_elr.clear();
        next.fallback_replica = None;
    }
}

/// Sorts the elr and raises the epochs. `None` if nothing changed.
fn finish(
    before: &PartitionRegistration,
    mut next: PartitionRegistration,
) -> Option<PartitionRegistration> {
    // Kept in the order of the replicas, so that the preferred leader is elected first.
    let (replicas, elr) = (&next.replicas, &mut next.elr);
    elr.sort_by_key(|node| replicas.iter().position(|replica| replica == node));
    if next == *before {
        return None;
    }
    let is_complete = |node: &NodeId| before.isr.contains(node) || before.elr.contains(node);
    assert!(
        next.leader == before.leader || next.leader.as_ref().is_none_or(is_complete),
        "no replica outside of isr and elr is elected: {before:?} would become {next:?}"
    );
    next.partition_epoch = before.partition_epoch.next();
    if next.leader != before.leader {
        next.leader_epoch = before.leader_epoch.next();
    }
    Some(next)
}

#[cfg(test)]
mod tests;
