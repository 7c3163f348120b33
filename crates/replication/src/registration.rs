//! What the controller decided about a partition.

use types::{NodeId, PartitionEpoch};

/// The part of a partition's committed metadata that replication needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedPartition {
    /// Grows with each change. A registration with an older epoch than the known one is ignored.
    pub partition_epoch: PartitionEpoch,
    /// The assigned replicas, preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// The effective `min.insync.replicas`: at least 1, and at most the number of replicas.
    pub min_isr: usize,
}

impl CommittedPartition {
    /// Whether fewer replicas are in sync than the minimum.
    #[must_use]
    pub fn is_below_min_isr(&self) -> bool {
        self.isr.len() < self.min_isr
    }
}
