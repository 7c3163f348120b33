//! Switches a log over to its complete [copy](super::copy) in another directory, by [reopening](super::reopen) it there.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use types::Offset;

use super::{Log, LogOpenOptions};
use crate::Error;
use crate::dir_state::DirState;

/// A log's offsets for the checkpoints of its next directory.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RelocationOffsets {
    pub(crate) log_start: Offset,
    pub(crate) recovery_point: Offset,
    pub(crate) clean: Option<Offset>,
    truncation_count: u64,
}

impl Log {
    /// Checks that the log is online, and creates its folder if it has none yet.
    pub(crate) fn prepare_move(&mut self) -> Result<(), Error> {
        self.check_online()?;
        self.create_folder()
            .map_err(|error| self.dir_state.on_error(error))
    }

    /// No compaction begins while `token` is alive. Each one would outdate the segments that were already copied.
    pub(crate) fn pause_cleaning(&mut self, token: &Arc<()>) {
        self.cleaning.pause = Arc::downgrade(token);
    }

    pub(crate) fn relocation_offsets(&self) -> RelocationOffsets {
        RelocationOffsets {
            log_start: self.log_start_offset,
            // The copy is synced before it becomes the log.
            recovery_point: self.log_end_offset,
            clean: self.clean_offset(),
            truncation_count: self.truncation_count,
        }
    }

    /// Whether `checkpointed` is still valid, and no compacted segment is being swapped in.
    pub(crate) fn can_relocate(&self, checkpointed: &RelocationOffsets) -> bool {
        self.truncation_count == checkpointed.truncation_count
            && self.log_start_offset == checkpointed.log_start
            && self.cleaning.pending.is_none()
    }

    /// Writes the indexes and a producer snapshot, so that opening the copy reads few records. A full disk is no error.
    pub(crate) fn write_caches_for_move(&mut self) -> Result<(), Error> {
        self.store_producer_expiry();
        let written = self.write_caches().and_then(|()| {
            self.write_active_indexes()?;
            if self.snapshots.last() == Some(&self.log_end_offset) {
                return Ok(());
            }
            self.write_producer_snapshot(self.log_end_offset)
        });
        match written {
            Err(error) if !error.is_disk_full() => Err(self.dir_state.on_error(error)),
            _ => Ok(()),
        }
    }

    /// Detaches readers and running flushes before the folder is renamed. The log is offline until
    /// [`relocate`](Self::relocate), or until housekeeping reopens it in place.
    pub(crate) fn release_folder(&mut self) {
        for segment in self.segments.iter() {
            segment.mark_retired();
            segment.mark_changed();
        }
        self.close_files();
        self.truncation_count += 1;
        std::mem::take(&mut self.is_retired).store(true, Ordering::Release);
        let _offline =
            self.stay_offline("its move to another directory was interrupted".to_owned());
    }

    /// The options that open the log's complete and durable copy in `dir`.
    pub(crate) fn copy_open_options(&self, dir: &Path) -> LogOpenOptions {
        LogOpenOptions {
            dir: dir.to_owned(),
            recovery_point: self.log_end_offset,
            ..self.open_options()
        }
    }

    /// Continues as `copy`, the log in the folder `dir`. If that was not opened, the log is offline, and housekeeping
    /// retries.
    pub(crate) fn relocate(&mut self, dir: &Path, dir_state: &DirState, copy: Result<Self, Error>) {
        self.dir = dir.into();
        self.dir_state = dir_state.clone();
        (self.synced, self.recovery_point) = (self.active_segment().entry(), self.log_end_offset);
        (self.journal_epoch, self.journaled, self.manifest_count) = (0, None, 0);
        self.is_noted = false;
        if let Err(error) = copy.and_then(|copy| self.replace_with_copy(copy)) {
            let error = dir_state.on_error(error);
            let _offline = self.go_offline(format!("it cannot be opened after its move: {error}"));
        }
    }

    fn replace_with_copy(&mut self, mut reopened: Self) -> Result<(), Error> {
        // The target's housekeeping ignores a note that it receives before the log belongs to it.
        reopened.is_noted = false;
        if reopened.log_end_offset != self.log_end_offset {
            return Err(Error::Invalid("the log end offset has changed".to_owned()));
        }
        // The files lack pending transaction verifications.
        let producers = std::mem::take(&mut self.producers);

        let markers_known_from = self.markers_known_from;
        self.replace_reopened(reopened);
        self.producers = producers;
        self.count_producers();
        self.markers_known_from = markers_known_from;

        Ok(())
    }
}
