//! In a failover of many partitions, those with recent writes change their roles first.
//!
//! Their replication streams open and clients learn the new leaders at once, so they do not wait for the idle partitions.
//! The image is still published last, because its offset tells the controller that all former leaderships have ended.

use metadata::{ChangeKind, MetadataDelta, MetadataImage};

use super::apply::{FEW_PARTITIONS_MAX, ReplicaOpenContext};
use crate::partition::EpochWrite;
use crate::replica::ChangedPartitions;
use crate::state::BrokerState;

impl BrokerState {
    /// Takes the announced image. The partitions are assigned once more with all others.
    pub(crate) fn assign_active_partitions(&self, image: &MetadataImage, delta: &MetadataDelta) {
        if !is_wide_failover(&self.core.image(), image, delta) {
            return;
        }
        let recent = self.core.log_dirs.recently_written();
        // If most partitions are active, assigning them twice would only delay the image.
        if recent.len() > delta.partition_count() / 2 {
            return;
        }
        let mut touched = ChangedPartitions::default();
        for name in recent {
            if let Some(topic) = image.topic(&name.topic)
                && let Some(changed) = delta.topics.get(&topic.id())
                && changed.partitions.contains(&name.partition)
            {
                let context = ReplicaOpenContext {
                    settings: &|| self.core.topic_settings(image, topic.name()),
                    epoch_write: EpochWrite::WithFirstRecords,
                };
                self.assign_partition(image, topic, name.partition, context, &mut touched);
            }
        }
        touched.notify_senders(&self.replication.followers);
        self.core
            .recently_lost
            .on_image(image, self.core.clock.monotonic());
        self.core.metadata_cache.route_by_announced();
    }
}

/// Whether many existing partitions change, and nothing that has to be applied before their clients come.
fn is_wide_failover(before: &MetadataImage, after: &MetadataImage, delta: &MetadataDelta) -> bool {
    delta.partition_count() > FEW_PARTITIONS_MAX
        && before.partition_count() == after.partition_count()
        && (delta.topics.values()).all(|topic| topic.change == ChangeKind::Changed)
        && delta.configs.is_empty()
        && !delta.features
}
