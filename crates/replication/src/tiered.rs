//! Decides where a follower of a tiered partition starts (`docs/adr/0028-tiered-storage.md`).
//!
//! ```text
//!  bucket        ████████████████████████
//!  leader                    ████████████████████████
//!  new follower                          ████████████
//!                       local start  tiered end
//! ```
//!
//! The records below a replica's start still count, so it needs the producers and open transactions that they left. A
//! follower keeps its own only if it has a record whose epoch the leader can verify. Any other follower is restarted
//! with the leader's producer snapshot.

use types::{LeaderEpoch, Offset};

use crate::epochs::reconcile;
use crate::{EpochHistory, LeaderOffsets, LogExtent, ReconcileAction};

/// The leader's log of a partition whose old records are only in the bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TieredLeaderLog {
    /// The local log. Its last epoch is the leader's.
    pub extent: LogExtent,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The exclusive end of the records in the bucket, as committed.
    pub tiered_end: Offset,
    /// The leader epoch of the batch that ends there, or `NONE`.
    pub tiered_epoch: LeaderEpoch,
    /// `follower.fetch.last.tiered.offset.enable`: whether a follower skips the local records that are in the bucket.
    pub skips_uploaded: bool,
}

/// The epochs of a leader that has skipped the uploaded records. No epoch between the bucket's last one and the log's first
/// one has records, so a follower that led in such an epoch only has to forget it, and keeps its log.
#[derive(Clone, Copy)]
pub struct TieredEpochHistory<'a> {
    /// The epochs of the local log.
    pub local: &'a dyn EpochHistory,
    /// The local log.
    pub extent: LogExtent,
    /// The tiered end and the epoch of the batch that ends there, if the partition is tiered.
    pub bucket_end: Option<(Offset, LeaderEpoch)>,
}

impl std::fmt::Debug for TieredEpochHistory<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TieredEpochHistory").finish_non_exhaustive()
    }
}

impl EpochHistory for TieredEpochHistory<'_> {
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        let (found, end) = self.local.end_offset_for_epoch(epoch);
        match self.bucket_end {
            Some((tiered_end, last))
                if last.is_known()
                    && (last..self.extent.last_epoch).contains(&found)
                    && end == tiered_end
                    && end == self.extent.log_start_offset =>
            {
                (last, end)
            }
            _ => (found, end),
        }
    }
}

impl TieredLeaderLog {
    /// The offset at which the follower must start again with the leader's producers; `None` if its position goes to
    /// [`LeaderState::on_position`](crate::LeaderState::on_position) as usual. `restarted_at` is the last offset that
    /// this function returned for the session.
    ///
    /// The offset is at least the local start offset, and otherwise at most the tiered end.
    #[must_use]
    pub fn restart_offset(
        &self,
        follower: &LogExtent,
        restarted_at: Option<Offset>,
        history: &dyn EpochHistory,
    ) -> Option<Offset> {
        let (local_start, end) = (self.extent.log_start_offset, follower.log_end_offset);
        let uploaded = self.tiered_end.min(self.high_watermark);
        let offset = if self.skips_uploaded {
            uploaded.max(local_start)
        } else {
            local_start
        };
        if follower.log_start_offset < end {
            return (!self.can_verify(follower, history)).then_some(offset);
        }
        let is_restarted = restarted_at == Some(end) && end >= local_start;
        if is_restarted || (end == 0 && offset == 0) {
            return None;
        }
        // An empty follower may be in sync, so its log end offset should not fall.
        let may_stay = end <= self.tiered_end.min(self.extent.log_end_offset);
        Some(if may_stay { offset.max(end) } else { offset })
    }

    /// Whether leader epochs show how much of the follower's log is a prefix of this one.
    fn can_verify(&self, follower: &LogExtent, history: &dyn EpochHistory) -> bool {
        let offsets = LeaderOffsets {
            high_watermark: self.high_watermark,
            log_start_offset: self.extent.log_start_offset,
            producer_expiry_offset: 0,
        };
        match reconcile(follower, offsets, self.extent.log_end_offset, history) {
            ReconcileAction::StartAt { .. } => false,
            // The follower reports what it loses, and its next position is checked again.
            ReconcileAction::Truncate { .. } | ReconcileAction::Skip { .. } => true,
            ReconcileAction::Follow { .. } => {
                // A leader that has skipped the uploaded records knows their last epoch only from the pointer.
                let ends_with_bucket = self.tiered_epoch.is_known()
                    && (follower.log_end_offset, follower.last_epoch)
                        == (self.tiered_end, self.tiered_epoch);
                ends_with_bucket || self.has_epoch(follower.last_epoch, history)
            }
        }
    }

    /// An epoch that precedes all known ones seems to end at the local start offset, wherever it really ended.
    fn has_epoch(&self, epoch: LeaderEpoch, history: &dyn EpochHistory) -> bool {
        let (_, end_offset) = history.end_offset_for_epoch(epoch);
        epoch == self.extent.last_epoch || end_offset > self.extent.log_start_offset
    }
}

#[cfg(test)]
mod tests;
