//! Topics and their partitions.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use types::{DirectoryId, LeaderEpoch, NodeId, PartitionEpoch, PartitionIndex, TopicId};

use crate::RestoredEnd;
use crate::partitions::PartitionTable;

/// A topic with its partitions. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicImage {
    pub(crate) id: TopicId,
    pub(crate) name: Arc<str>,
    pub(crate) created_at_level: i32,
    pub(crate) partitions: PartitionTable,
    /// See [`TopicImage::placement`]: the sum of [`placement_of`] over all partitions.
    pub(crate) placement: u64,
}

/// A hash of where one partition has its replicas.
pub(crate) fn placement_of(index: PartitionIndex, replicas: &[NodeId]) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one((index, replicas))
}

impl TopicImage {
    pub(crate) fn new(id: TopicId, name: Arc<str>, created_at_level: i32) -> Self {
        Self {
            id,
            name,
            created_at_level,
            partitions: PartitionTable::default(),
            placement: 0,
        }
    }

    /// The id of this creation of the topic.
    #[must_use]
    pub const fn id(&self) -> TopicId {
        self.id
    }

    /// The name.
    #[must_use]
    pub const fn name(&self) -> &Arc<str> {
        &self.name
    }

    /// The finalized level of `raudal.version` when the topic was created; 0 for those below 3.
    #[must_use]
    pub const fn created_at_level(&self) -> i32 {
        self.created_at_level
    }

    /// How many partitions it has.
    #[must_use]
    pub fn partition_count(&self) -> usize {
        self.partitions.len()
    }

    /// A number that changes when partitions are added or get other replicas, and not with leaders or ISRs. It may
    /// differ between builds: only to be compared within one process.
    #[must_use]
    pub const fn placement(&self) -> u64 {
        self.placement
    }

    /// Whether the two are known to be equal without a look at their partitions, as one is a clone of the other.
    #[must_use]
    pub fn is_clone_of(&self, other: &Self) -> bool {
        self.id == other.id && self.partitions.is_clone_of(&other.partitions)
    }

    /// The partition of that index; `None` for a negative one as well.
    #[must_use]
    pub fn partition(&self, index: PartitionIndex) -> Option<&Arc<PartitionRegistration>> {
        self.partitions.get(usize::try_from(index).ok()?)
    }

    /// All partitions in the order of their indexes.
    pub fn partitions(
        &self,
    ) -> impl Iterator<Item = (PartitionIndex, &Arc<PartitionRegistration>)> {
        (0..).zip(self.partitions.iter())
    }

    /// The replication factor of the first partition, which is the topic's unless a reassignment made partitions
    /// differ. Replicas that an ongoing reassignment removes do not count.
    #[must_use]
    pub fn replication_factor(&self) -> usize {
        self.partitions.get(0).map_or(0, |partition| {
            partition.replicas.len() - partition.removing_replicas.len()
        })
    }
}

/// A partition as the controller decided it.
///
/// ```text
/// leader ∈ isr ⊆ replicas      elr ⊆ replicas      isr ∩ elr = ∅
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct PartitionRegistration {
    /// Assigned replicas, the preferred leader first. While a reassignment runs, old and new ones.
    pub replicas: Vec<NodeId>,
    /// The log directory of each replica, in the order of `replicas`; zero while not known.
    pub directories: Vec<DirectoryId>,
    /// The in-sync replicas, in the order in which they are elected.
    pub isr: Vec<NodeId>,
    /// Eligible leader replicas (KIP-966): left the ISR while it was below min.insync.replicas, so
    /// they hold everything below the high watermark and may be elected when no in-sync replica can.
    pub elr: Vec<NodeId>,
    /// The last replica that was in sync or eligible, once both ISR and ELR are empty. It is the first candidate of
    /// an unclean election, and is never elected otherwise.
    pub last_known_elr: Vec<NodeId>,
    /// A replica outside the ISR and ELR that had all committed records at a power cut. The high watermark has not moved
    /// since, so [log recovery](crate::recovery) can rely on it if the last complete replica is damaged.
    pub fallback_replica: Option<NodeId>,
    /// Replicas that a reassignment adds.
    pub adding_replicas: Vec<NodeId>,
    /// Replicas that a reassignment removes.
    pub removing_replicas: Vec<NodeId>,
    /// The leader; `None` while the partition is offline.
    pub leader: Option<NodeId>,
    /// Grows with every change of leader.
    pub leader_epoch: LeaderEpoch,
    /// Grows with every change at all.
    pub partition_epoch: PartitionEpoch,
    /// One entry for each restore from the bucket that may have lost records, oldest first. A partition that is added
    /// after any restore begins with an entry at offset 0, because the backup may have lacked one with its index.
    pub restored_ends: Vec<RestoredEnd>,
    /// The last leader epoch that began with an accepted loss: its leader's log counts, whatever that lacked (ADR 40).
    pub accepted_loss_epoch: Option<LeaderEpoch>,
    /// An operator chose the replicas. The balancer moves them only off brokers that are leaving or dead.
    pub is_pinned: bool,
    /// The balancer started the ongoing reassignment, so it is throttled and the balancer may cancel it.
    pub is_moved_by_balancer: bool,
}

/// Why a partition breaks the rules of [`PartitionRegistration`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPartition {
    /// No replica at all.
    #[error("no assigned replica")]
    NoReplica,
    /// A node stands twice in a list.
    #[error("node {node} is listed twice among the {list}")]
    Duplicate {
        /// The node.
        node: NodeId,
        /// The list.
        list: &'static str,
    },
    /// A node is in a list without being an assigned replica.
    #[error("node {node} of the {list} is not an assigned replica")]
    NotAssigned {
        /// The node.
        node: NodeId,
        /// The list.
        list: &'static str,
    },
    /// The leader is out of sync.
    #[error("leader {0} is not in the ISR")]
    LeaderOutOfSync(NodeId),
    /// A node is in sync and eligible at once.
    #[error("node {0} is in both the ISR and the ELR")]
    InSyncAndEligible(NodeId),
    /// The directories do not match the replicas.
    #[error("{directory_count} directories for {replica_count} replicas")]
    Directories {
        /// Number of directories.
        directory_count: usize,
        /// Number of replicas.
        replica_count: usize,
    },
    /// An epoch below zero.
    #[error(
        "leader epoch {leader_epoch} and partition epoch {partition_epoch} must not be negative"
    )]
    NegativeEpoch {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
        /// The partition epoch.
        partition_epoch: PartitionEpoch,
    },
}

impl PartitionRegistration {
    /// Whether the partition has a leader.
    #[must_use]
    pub const fn is_online(&self) -> bool {
        self.leader.is_some()
    }

    /// Whether another replica than the preferred one leads.
    pub(crate) fn is_imbalanced(&self) -> bool {
        self.is_online() && self.leader.as_ref() != self.replicas.first()
    }

    /// Whether replicas are being added or removed.
    #[must_use]
    pub const fn is_reassigning(&self) -> bool {
        !self.adding_replicas.is_empty() || !self.removing_replicas.is_empty()
    }

    /// How many replicas the partition is meant to have. While a reassignment runs, the smaller number of before and
    /// after, so that moving replicas never raises the number of in-sync replicas that writes need.
    #[must_use]
    pub fn replication_factor(&self) -> usize {
        let all = self.replicas.len();
        let before = all.saturating_sub(self.adding_replicas.len());
        let after = all.saturating_sub(self.removing_replicas.len());
        // `adding_replicas` and `removing_replicas` may come from a damaged record, so the result stays at least one.
        before.min(after).max(1)
    }

    /// The log directory of one replica, zero while not known.
    #[must_use]
    pub fn directory_of(&self, node: NodeId) -> DirectoryId {
        let position = self.replicas.iter().position(|replica| *replica == node);
        position
            .and_then(|i| self.directories.get(i).copied())
            .unwrap_or(DirectoryId::ZERO)
    }

    /// Checks the rules in the type's description.
    pub fn validate(&self) -> Result<(), InvalidPartition> {
        if self.replicas.is_empty() {
            return Err(InvalidPartition::NoReplica);
        }
        unique(&self.replicas, "replicas")?;
        self.listed(&self.isr, "isr")?;
        self.listed(&self.elr, "elr")?;
        self.listed(&self.adding_replicas, "adding replicas")?;
        self.listed(&self.removing_replicas, "removing replicas")?;
        unique(&self.last_known_elr, "last known elr")?;
        if let Some(node) = self.isr.iter().find(|node| self.elr.contains(node)) {
            return Err(InvalidPartition::InSyncAndEligible(*node));
        }
        if let Some(leader) = self.leader.filter(|leader| !self.isr.contains(leader)) {
            return Err(InvalidPartition::LeaderOutOfSync(leader));
        }
        if !self.directories.is_empty() && self.directories.len() != self.replicas.len() {
            return Err(InvalidPartition::Directories {
                directory_count: self.directories.len(),
                replica_count: self.replicas.len(),
            });
        }
        if !self.leader_epoch.is_known() || !self.partition_epoch.is_known() {
            return Err(InvalidPartition::NegativeEpoch {
                leader_epoch: self.leader_epoch,
                partition_epoch: self.partition_epoch,
            });
        }
        Ok(())
    }

    fn listed(&self, nodes: &[NodeId], list: &'static str) -> Result<(), InvalidPartition> {
        unique(nodes, list)?;
        match nodes.iter().find(|node| !self.replicas.contains(node)) {
            Some(node) => Err(InvalidPartition::NotAssigned { node: *node, list }),
            None => Ok(()),
        }
    }
}

fn unique(nodes: &[NodeId], list: &'static str) -> Result<(), InvalidPartition> {
    // Lists hold a handful of nodes, so comparing all pairs is faster than a set.
    for (i, node) in nodes.iter().enumerate() {
        if nodes.iter().take(i).any(|earlier| earlier == node) {
            return Err(InvalidPartition::Duplicate { node: *node, list });
        }
    }
    Ok(())
}
