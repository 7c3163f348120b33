//! Removes all records of a log, and starts it again at another offset, with or without producers.

use types::Offset;

use super::Log;
use super::listing::{ListedSegment, LogFolderListing};
use crate::Error;
use crate::epochs::LeaderEpochCache;
use crate::manifest::{LogManifest, LogStateEntry, SegmentEntry};
use crate::producers::{ProducerExpiryFilter, ProducerStateManager, snapshot};
use crate::segment::LogSegment;

impl Log {
    /// Removes all records and starts again at `offset`, for a follower whose log ends below the leader's start.
    ///
    /// # Errors
    /// If the disk returns an error. The log is then offline.
    pub fn truncate_fully_and_start_at(&mut self, offset: Offset) -> Result<(), Error> {
        self.restart(offset, None)
    }

    /// Removes all records and starts again at `offset`, with the producers of a snapshot that was taken there. An
    /// empty slice stands for no producers. Durable on return. A crash leaves the old log, an empty log at
    /// offset 0, or the new log with its producers.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the snapshot is malformed; nothing has changed then. Otherwise as
    /// [`Log::truncate_fully_and_start_at`].
    pub fn start_at_with_producers(&mut self, offset: Offset, bytes: &[u8]) -> Result<(), Error> {
        self.check_online()?;
        let producers = snapshot::decode_received(bytes, offset)?;
        let is_empty_there = self.first_base_offset() == offset
            && self.log_end_offset == offset
            && self.damage.lost.is_empty();
        if self.is_in_memory || !is_empty_there {
            return self.restart(offset, Some(producers));
        }
        // The follower of an idle partition gets here at each connection, and normally writes nothing.
        let stored = || self.read_snapshot(offset, &ProducerExpiryFilter::default());
        if !self.snapshots.contains(&offset) || stored().as_ref() != Some(&producers) {
            self.write_snapshot_file(offset, &snapshot::encode(&producers), true)
                .map_err(|error| self.dir_state.on_error(error))?;
        }
        let expiry_offset = self.producer_expiry_offset();
        self.adopt_producers(producers);
        self.raise_producer_expiry_offset(expiry_offset);
        self.truncate_epochs(0)
    }

    /// Moves an empty log that starts inside a batch to that batch's base offset, with its producers.
    pub(super) fn restart_at_batch(&mut self, base_offset: Offset) -> Result<(), Error> {
        if self.first_base_offset() < self.log_end_offset {
            // Its deleted records end inside the leader's batch, so they and their producers had diverged.
            return self.restart(base_offset, None);
        }
        let producers = snapshot::decode(&snapshot::encode(&self.producers), base_offset);
        self.restart(
            base_offset,
            producers.ok().filter(|producers| producers.len() > 0),
        )
    }

    fn restart(
        &mut self,
        offset: Offset,
        producers: Option<ProducerStateManager>,
    ) -> Result<(), Error> {
        self.check_online()?;
        // A log that a crash leaves without segments starts here. Only at offset 0 it cannot lack producers.
        let fallback = match producers {
            Some(_) => 0,
            None => self.first_base_offset().min(offset),
        };
        // If one of these fails, nothing has changed yet.
        self.create_folder()
            .map_err(|error| self.dir_state.on_error(error))?;
        self.cancel_swap()?;
        self.leave_journal()?;
        self.on_truncation(fallback);
        self.write_fence(&self.describe_restart(fallback))?;
        // An open file would keep its disk space.
        self.close_files();
        let result = self.replace_files(offset, producers);
        result.map_err(|error| self.on_failed_truncation(error))
    }

    /// The fence for the removal of all segments. A start that finds it completes the removal, and begins at `offset`.
    pub(super) fn describe_restart(&self, offset: Offset) -> LogManifest {
        LogManifest {
            topic_id: self.topic_id,
            state: LogStateEntry {
                log_start_offset: offset,
                is_restarting: true,
                is_durable: self.is_durable,
                is_end_unknown: self.damage.is_end_unknown,
                accepted_loss_epoch: self.damage.accepted_loss_epoch.map(|epoch| epoch.0),
                ..LogStateEntry::default()
            },
            segments: vec![SegmentEntry::empty(offset)],
            ..LogManifest::default()
        }
    }

    /// Completes a restart at `offset` that was interrupted. Durable on return.
    pub(super) fn finish_restart(
        &mut self,
        listing: &mut LogFolderListing,
        offset: Offset,
    ) -> Result<(), Error> {
        for base in std::mem::take(&mut listing.segments).into_keys() {
            self.remove_segment_files(base)?;
        }
        for snapshot in std::mem::take(&mut listing.snapshots) {
            self.remove_snapshot(snapshot)?;
        }
        LogSegment::create(self.disk(), &self.dir, offset, self.now_ms())?;
        listing.segments.insert(offset, ListedSegment::default());
        self.sync_names()
    }

    fn replace_files(
        &mut self,
        offset: Offset,
        producers: Option<ProducerStateManager>,
    ) -> Result<(), Error> {
        self.remove_segment_files_from(0)?;
        for snapshot in std::mem::take(&mut self.snapshots) {
            self.remove_snapshot(snapshot)?;
        }
        self.damage.truncate(0);
        self.gaps_end = 0;
        if let Some(producers) = &producers {
            // The snapshot is durable before the segment exists.
            self.write_snapshot_file(offset, &snapshot::encode(producers), true)?;
        }
        self.start_empty(offset)?;
        self.epochs = LeaderEpochCache::default();

        self.adopt_producers(producers.unwrap_or_default());
        self.aborts.doubted_below = 0;
        self.set_epochs(LeaderEpochCache::default())?;
        self.vouch_for_aborts(offset);
        self.flush()
    }

    /// Sets the producers of an empty log. Their timestamps do not show when they wrote, so they count as active now.
    fn adopt_producers(&mut self, mut producers: ProducerStateManager) {
        producers.set_write_times(self.now_ms());
        self.markers_known_from = self.log_end_offset;
        self.undurable_transaction = producers.first_open_offset();
        self.aborts.is_kept |= producers.has_transactions();
        self.producers = producers;
        self.on_producers_loaded();
    }
}
