//! Replicas that lack records because files were removed or are damaged: see [`crate::partition`]'s `missing`.

use std::ops::Range;
use std::sync::Arc;

use events::EventCode;
use tracing::error;
use types::Offset;

use crate::local_events;
use crate::partition::Partition;
use crate::state::BrokerState;

impl BrokerState {
    /// Names what a replica lacks, and looks after it from now on.
    pub(super) fn tell_of_missing(&self, partition: &Partition, missing: &[Range<Offset>]) {
        if !missing.is_empty() {
            error!(
                partition = %partition.topic_partition(),
                ?missing,
                event = %EventCode::RecordsMissing,
                "files of this replica are gone, with the records at these offsets; put them back, or see whether \
                 another replica has them"
            );
            self.events
                .record(local_events::missing(partition.topic_partition(), missing));
            self.failed_partitions.add(partition.key());
        }
    }

    /// Reports the damaged segments that reads have found, once. The next retry of failed partitions then asks for
    /// another leader.
    pub(crate) fn report_damage(&self, partition: &Partition) {
        let Some(missing) = partition.take_unreported_damage() else {
            return;
        };
        let name = partition.topic_partition();
        error!(
            partition = %name,
            ?missing,
            event = %EventCode::RecordsMissing,
            "a segment of this replica is damaged; its records have to be copied from another replica"
        );
        self.events.record(local_events::missing(name, &missing));
        self.failed_partitions.add(partition.key());
    }

    /// Whether enough other replicas are in sync to serve the partition instead of this one.
    pub(crate) fn has_substitute(&self, partition: &Partition) -> bool {
        let (image, (topic_id, index)) = (self.image(), partition.key());
        let topic = image.topic_by_id(topic_id);
        let found = topic.zip(image.partition(topic_id, index));
        found.is_some_and(|(topic, known)| self.is_dispensable(&image, topic, known))
    }

    /// Verifies the files of a log that is in use. Returns whether its records are certainly there, but for those that
    /// were missing before. Waits for the disk.
    pub(crate) fn verify_segment_files(
        self: &Arc<Self>,
        partition: &Partition,
        may_continue: &dyn Fn() -> bool,
    ) -> bool {
        let before = partition.lost();
        let is_certain = partition.verify_segment_files(may_continue);
        let missing = partition.lost();
        self.report_damage(partition);
        if missing != before {
            self.tell_of_missing(partition, &missing);
            // Consumers skip what is missing, so another leader is asked for at once. If all workers are busy, the next
            // round of housekeeping does it.
            let state = Arc::clone(self);
            drop(self.workers.run(move || state.retry_failed_partitions()));
        }
        is_certain
    }
}
