//! Restores the producers from the newest usable snapshot and the batches after it.

use types::Offset;

use super::Log;
use super::listing::LogFolderListing;
use super::replay::replay;
use crate::files::SMALL_FILE_BYTES_MAX;
use crate::files::names::{self, LogFileKind};
use crate::producers::{ProducerExpiryFilter, ProducerStateManager, snapshot};
use crate::segment::LogSegment;
use crate::{AbortedTransaction, Error};

/// The newest snapshots are kept besides those at the base offsets of segments.
const NEWEST_SNAPSHOTS_KEPT: usize = 2;

impl Log {
    /// Restores the producers. If a crash has lost records, new records get their offsets. The producers of the lost
    /// records must not survive: the next batch of such a producer could pass for a retry, and be acknowledged without
    /// being written. So their snapshots are removed durably.
    ///
    /// Also opens the index of aborted transactions.
    pub(super) fn recover_producers(&mut self, listing: &LogFolderListing) -> Result<(), Error> {
        let has_lost_records = self.snapshots.last() > Some(&self.log_end_offset);
        let filter = self.stored_expiry_filter(listing.has_producer_expiry);
        let from = self.load_newest_snapshot(&filter)?;
        self.open_aborts(listing, from)?;
        self.replay_producers(from, &filter, |segment, entry| {
            segment.push_abort(entry);
        })?;
        let has_aborts = self.segments.iter().any(|it| it.has_abort_index());
        if self.aborts.is_kept || has_aborts || self.producers.has_transactions() {
            self.on_aborts_changed();
        }
        if self
            .aborts
            .known
            .as_ref()
            .is_some_and(|known| known.end_offset > self.log_end_offset)
        {
            self.vouch_for_aborts(self.log_end_offset);
        }
        if has_lost_records {
            self.sync_names()?;
        }
        Ok(())
    }

    /// Restores the producers after a truncation. The index of aborted transactions stays, because it is being read.
    pub(super) fn load_producers(&mut self) -> Result<(), Error> {
        let filter = self.current_expiry_filter();
        let from = self.load_newest_snapshot(&filter)?;
        self.replay_producers(from, &filter, |_, _| {})
    }

    /// Removes snapshots that are unusable or beyond the end, and takes the producers from the newest one that is left.
    /// Returns where their replay has to begin.
    fn load_newest_snapshot(&mut self, filter: &ProducerExpiryFilter) -> Result<Offset, Error> {
        let beyond = self
            .snapshots
            .split_off(&self.log_end_offset.saturating_add(1));
        for offset in beyond {
            self.remove_snapshot(offset)?;
        }
        while let Some(offset) = self.snapshots.last().copied() {
            if let Some(producers) = self.read_snapshot(offset, filter) {
                self.producers = producers;
                return Ok(offset);
            }
            self.remove_snapshot(offset)?;
        }
        self.producers.clear();
        // Also below the log start: deleting its records does not end a transaction.
        Ok(self.first_base_offset())
    }

    /// `None` if the snapshot is unusable.
    pub(super) fn read_snapshot(
        &self,
        offset: Offset,
        filter: &ProducerExpiryFilter,
    ) -> Option<ProducerStateManager> {
        let path = names::path(&self.dir, offset, LogFileKind::Snapshot);
        let bytes = self.disk().read(&path, SMALL_FILE_BYTES_MAX);
        let decoded = bytes.map_err(|e| e.to_string()).and_then(|bytes| {
            snapshot::decode_filtered(&bytes, offset, filter).map_err(|e| e.to_string())
        });
        let mut producers = decoded
            .inspect_err(|reason| {
                tracing::warn!(path = %path.display(), reason, "producer snapshot is unusable");
            })
            .ok()?;
        // Their markers may have been deleted since. Those that are still open begin again with their next batch.
        if offset < self.first_base_offset() {
            producers.forget_transactions();
        }
        Some(producers)
    }

    fn replay_producers(
        &mut self,
        from: Offset,
        filter: &ProducerExpiryFilter,
        mut on_aborted: impl FnMut(&LogSegment, AbortedTransaction),
    ) -> Result<(), Error> {
        let offsets = from..self.log_end_offset;
        // Without a snapshot, the lost segments before the first one are missed too.
        let seen_end = if self.snapshots.contains(&from) {
            from
        } else {
            self.log_start_offset.min(from)
        };
        if let Some(lost) = self.damage.lost.first_from(seen_end) {
            self.damage.note_unreplayed(lost.start.max(seen_end));
        }
        for segment in &self.segments[self.segment_of(from)..] {
            match replay(
                std::slice::from_ref(segment),
                offsets.clone(),
                &mut self.producers,
                filter,
                &mut on_aborted,
            ) {
                Err(Error::Corrupt { .. }) => segment.damage.mark_found(),
                replayed => replayed?,
            }
            let is_replayed =
                segment.known_end().is_none_or(|end| end > from) && !offsets.is_empty();
            if is_replayed && segment.damage.is_found() {
                self.damage.note_unreplayed(segment.base_offset().max(from));
            }
        }
        self.producers.on_rebuilt(filter);
        self.on_producers_loaded();
        self.markers_known_from = from;
        let are_markers_unknown = from > self.recovery_point && self.producers.has_transactions();
        self.undurable_transaction = match are_markers_unknown {
            true => Some(self.log_start_offset),
            false => self.producers.first_unstable_offset(self.recovery_point),
        };
        Ok(())
    }

    /// Removes the snapshots up to `offset`, before compaction removes a marker there. A replay from one of them would
    /// not find the end of a transaction that it has as open.
    pub(crate) fn remove_snapshots_up_to(&mut self, offset: Offset) -> Result<(), Error> {
        self.check_online()?;
        let gone: Vec<_> = self.snapshots.range(..=offset).copied().collect();
        gone.into_iter()
            .try_for_each(|offset| self.remove_snapshot(offset))
    }

    pub(super) fn remove_snapshot(&mut self, offset: Offset) -> Result<(), Error> {
        let path = names::path(&self.dir, offset, LogFileKind::Snapshot);
        self.disk().remove(&path).map_err(|e| Error::io(&path, e))?;
        self.snapshots.remove(&offset);
        self.mark_names();
        Ok(())
    }

    /// Removes snapshots that neither recovery nor truncation needs. They need those at the base offsets of segments,
    /// and the newest ones.
    pub(super) fn remove_surplus_snapshots(&mut self) {
        let is_base = |offset: &Offset| {
            self.segments
                .binary_search_by_key(offset, |s| s.base_offset())
                .is_ok()
        };
        let newest = self.snapshots.iter().rev().skip(NEWEST_SNAPSHOTS_KEPT);
        let surplus: Vec<_> = newest.copied().filter(|offset| !is_base(offset)).collect();
        for offset in surplus {
            if let Err(error) = self.remove_snapshot(offset) {
                tracing::warn!(
                    partition = %self.topic_partition,
                    %error,
                    "cannot remove a producer snapshot"
                );
            }
        }
    }
}
