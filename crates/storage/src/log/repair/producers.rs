//! Corrects producer state that was built across a gap, once the gap is filled. Without the gap's batches, a retry could
//! be written twice, and a transaction could stay open for good.

use parking_lot::Mutex;
use types::Offset;

use super::RepairContext;
use crate::cleaner_throttler::CleaningAborted;
use crate::producers::{ProducerExpiryFilter, snapshot};
use crate::{Error, Log, ReadError};

impl Log {
    /// The lowest offset that a replay would miss. It also reads the segments below the log start offset.
    fn first_unreadable_offset(&self) -> Option<Offset> {
        let lost = self
            .damage
            .lost
            .first_from(self.first_base_offset().min(self.log_start_offset));
        let damaged = self
            .segments
            .iter()
            .find(|segment| segment.damage.is_found());
        lost.map(|lost| lost.start)
            .into_iter()
            .chain(damaged.map(|segment| segment.base_offset()))
            .min()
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
        let unreplayed_from = self.damage.unreplayed_from.take();
        if let Err(error) = self.load_producers() {
            self.damage.unreplayed_from = unreplayed_from;
            self.producers = former;
            self.count_producers();
            return Err(error);
        }
        // The index was built without the restored batches, so it may lack aborts, or have wrong first offsets.
        self.doubt_aborts_below(self.log_end_offset);
        if self.producers.has_transactions() {
            self.on_aborts_changed();
        }
        self.recall_markers(high_watermark);
        self.note_chores();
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
        let Some(from) = log.damage.unreplayed_from.filter(|_| !log.is_offline()) else {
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
            log.damage.unreplayed_from = Some(first);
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
        log.damage.unreplayed_from = Some(offset);
    }
    Err(CleaningAborted::Asked)
}
