//! Offline partitions whose complete replicas are on disks that have failed or are not mounted.

use types::NodeId;

use crate::feature::RaudalVersion;
use crate::{MetadataImage, PartitionRegistration};

impl MetadataImage {
    /// Whether the broker is registered without the log directory of its replica.
    #[must_use]
    pub fn is_disk_missing(&self, partition: &PartitionRegistration, node: NodeId) -> bool {
        self.broker(node)
            .is_some_and(|broker| !broker.has_online(partition.directory_of(node)))
    }

    /// Whether the partition is offline, and that replica could lead it if its disk came back.
    #[must_use]
    pub fn awaits_disk(&self, partition: &PartitionRegistration, node: NodeId) -> bool {
        partition.leader.is_none()
            && (partition.isr.contains(&node) || partition.elr.contains(&node))
            && self.is_disk_missing(partition, node)
    }

    /// The fallback replica, if the partition waits only for the brokers of its ELR. It left the ELR because it had lost power, and the high
    /// watermark has not moved since.
    pub(super) fn stand_in_for_elr(&self, partition: &PartitionRegistration) -> Option<NodeId> {
        partition.fallback_replica.filter(|_| {
            partition.leader.is_none()
                && partition.isr.is_empty()
                && !partition.elr.is_empty()
                && !partition.elr.iter().any(|node| self.is_live(*node))
                && RaudalVersion::of(self).is_durable_by_default()
        })
    }

    /// Whether brokers report their logs of the partition: it has no complete replica, waits for the disk of one, or may do without them.
    #[must_use]
    pub fn needs_log_reports(&self, partition: &PartitionRegistration) -> bool {
        let mut complete = partition.isr.iter().chain(&partition.elr);
        partition.lacks_complete_replica()
            || self.stand_in_for_elr(partition).is_some()
            || complete.any(|node| self.awaits_disk(partition, *node))
    }
}
