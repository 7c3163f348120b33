//! Corrects producer state that was built across a gap, once the gap is filled. Without the gap's batches, a retry could
//! be written twice, and a transaction could stay open for good.

use std::ops::Range;

use parking_lot::Mutex;
use types::Offset;

use super::RepairContext;
use crate::cleaner_throttler::CleaningAborted;
use crate::{Error, Log, ReadError};

impl Log {
    /// Called before the segment list is synced for the swap. The snapshot at the end of a lost file has seen its batches.
    pub(super) fn note_unreplayed(&mut self, covered: &[Range<Offset>]) {
        let mut unseen = self.lost();
        unseen.retain(|gap| !self.snapshots.contains(&gap.end));
        let gaps = unseen.iter().chain(&self.missing.at_leader);
        let filled = gaps.filter(|gap| {
            covered
                .iter()
                .any(|range| range.start < gap.end && gap.start < range.end)
        });
        self.missing.unreplayed_from = filled
            .map(|gap| gap.start)
            .chain(self.missing.unreplayed_from)
            .min();
    }

    fn reload_producers(&mut self) -> Result<(), Error> {
        let (former, high_watermark) = (self.producers.clone(), self.markers_known_from);
        if let Err(error) = self.load_producers() {
            self.producers = former;
            self.count_producers();
            return Err(error);
        }
        if self.producers.has_transactions() {
            self.on_aborts_changed();
        }
        self.recall_markers(high_watermark);
        self.missing.unreplayed_from = None;
        self.note_segments();
        Ok(())
    }
}

/// Computes each later snapshot from the one before, and then reloads the producers. Waits until no gap is left, because
/// a snapshot may have seen the batches of another gap.
pub(super) fn replay_restored(
    shared: &Mutex<Log>,
    context: &dyn RepairContext,
) -> Result<(), CleaningAborted> {
    while !context.is_stopped() {
        let mut log = shared.lock();
        let first = log.first_base_offset();
        // A replay also reads the segments below the log start offset.
        let is_complete =
            || log.missing().is_empty() && log.missing.files.iter().all(|gap| gap.start < first);
        let Some(from) = log
            .missing
            .unreplayed_from
            .filter(|_| is_complete() && !log.is_offline())
        else {
            return Ok(());
        };
        let Some(&offset) = log.snapshots.range((from + 1).max(first)..).next() else {
            return Ok(log.reload_producers()?);
        };
        let (job, truncation_count) = (log.producer_snapshot_job(offset), log.truncation_count);
        drop(log);
        let snapshot = job.run().map_err(|error| match error {
            ReadError::Storage(error) => error.into(),
            _ => CleaningAborted::Changed,
        })?;
        let mut log = shared.lock();
        if log.truncation_count != truncation_count || log.is_offline() {
            return Err(CleaningAborted::Changed);
        }
        if log.snapshots.contains(&offset) {
            log.write_snapshot_file(offset, &snapshot, true)?;
        }
        log.missing.unreplayed_from = Some(offset);
    }
    Err(CleaningAborted::Asked)
}
