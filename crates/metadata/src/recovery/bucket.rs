//! Log recovery in a cluster that was restored with its bucket, where the elected leader completes its log from the bucket.

use types::{PartitionIndex, TopicId};

use super::RecoveryElection;
use crate::{MetadataImage, RestoredEnd, TieringMode};

impl RecoveryElection {
    /// Counts the bucket's records as recovered, and stores the [`RestoredEnd`] if later ones may be lost. Changes only
    /// the first election after a restore with a bucket.
    #[must_use]
    pub fn with_bucket(
        mut self,
        image: &MetadataImage,
        topic_id: TopicId,
        index: PartitionIndex,
    ) -> Self {
        let before = image.partition(topic_id, index);
        let (Some(restored_ms), Some(before), Some(certain_end)) = (
            image.restored_ms(),
            before.filter(|before| before.awaits_logs()),
            self.may_lack_from,
        ) else {
            return self;
        };
        let state = image.tiered_state(topic_id, index);
        let state = state.filter(|state| state.mode != TieringMode::Disabled);
        let tiered_end = state.map_or(0, |state| state.end_offset);
        // A log that ends in an earlier epoch than the bucket is dropped, however long it is.
        let epochs = state
            .map(|state| state.last_epoch)
            .zip(self.log.last_epoch());
        let end_offset = if epochs.is_some_and(|(remote, local)| local < remote) {
            tiered_end
        } else {
            tiered_end.max(self.log.end)
        };
        self.may_lack_from = Some(certain_end.clamp(tiered_end, end_offset));
        self.partition.restored_ends.push(RestoredEnd {
            restored_ms,
            leader_epoch: before.leader_epoch,
            end_offset,
        });
        self
    }
}
