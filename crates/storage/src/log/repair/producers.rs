//! Corrects producer state that was built across a gap, once the gap is filled. Without the gap's batches, a retry could
//! be written twice, and a transaction could stay open for good.

use std::ops::Range;

use parking_lot::Mutex;
use types::Offset;

use super::RepairContext;
use crate::cleaner_throttler::CleaningAborted;
use crate::producers::{ProducerExpiryFilter, snapshot};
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

    /// The lowest offset that a replay would miss. It also reads the segments below the log start offset.
    fn first_unreadable_offset(&self) -> Option<Offset> {
        let files = self.missing.files.iter().map(|gap| gap.start);
        let files = files.filter(|start| *start >= self.first_base_offset());
        let damaged = self.segments.iter().filter(|it| it.damage.is_found());
        let lost = self.lost().into_iter().map(|gap| gap.start);
        let offsets = files.chain(damaged.map(|it| it.base_offset())).chain(lost);
        offsets.min()
    }

    /// Removes the open transactions from the first segment's snapshot, because their markers may have been restored and
    /// deleted since. They stay in a tiered log, where consumers can still read their records.
    fn forget_deleted_transactions(&mut self) -> Result<(), Error> {
        let first = self.first_base_offset();
        let stored = self.read_snapshot(first, &ProducerExpiryFilter::default());
        let Some(mut producers) = stored.filter(|_| !self.config.is_tiered) else {
            return Ok(());
        };
        producers.forget_transactions();
        self.write_snapshot_file(first, &snapshot::encode(&producers), true)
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

/// Computes each later snapshot from the one before, and then reloads the producers. Waits at the next gap, because a
/// snapshot after it may have seen its batches.
pub(super) fn replay_restored(
    shared: &Mutex<Log>,
    context: &dyn RepairContext,
) -> Result<(), CleaningAborted> {
    while !context.is_stopped() {
        let mut log = shared.lock();
        let Some(from) = log.missing.unreplayed_from.filter(|_| !log.is_offline()) else {
            return Ok(());
        };
        let first = log.first_base_offset();
        let next = log.snapshots.range((from + 1).max(first)..).next().copied();
        let unreadable = log.first_unreadable_offset();
        if unreadable.is_some_and(|gap| next.is_none_or(|next| gap < next)) {
            return Ok(());
        }
        let Some(offset) = next else {
            return Ok(log.reload_producers()?);
        };
        if offset == first {
            log.forget_deleted_transactions()?;
            log.missing.unreplayed_from = Some(first);
            continue;
        }
        let (job, truncation_count) = (
            log.producer_snapshot_job(offset).recomputing(),
            log.truncation_count,
        );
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
