//! Reopens a log that is offline while the rest of its directory is healthy.
//!
//! ```text
//!   go_offline ─▶ begin_reopening (under the lock) ─▶ Log::open_in (no lock) ─▶ replace_reopened (under the lock)
//! ```
//!
//! The new log replaces the old one behind the same lock. Flushes and compactions that began on the old log end on the
//! new one, and find out that the log has changed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::{EpochsFile, LastShutdown, Log, LogOpenOptions};
use crate::Error;

impl Log {
    /// Takes this log offline, because only opening it again can show the state of its files. Housekeeping does that.
    pub(crate) fn go_offline(&mut self, reason: String) -> Error {
        tracing::error!(partition = %self.topic_partition, reason, "log is offline");
        self.stay_offline(reason)
    }

    /// Like [`go_offline`](Self::go_offline) for a log that is offline already and cannot be reopened yet. It logs
    /// nothing, because it happens again and again; the caller decides what to log.
    pub(crate) fn stay_offline(&mut self, reason: String) -> Error {
        self.offline = Some(reason.clone());
        self.needs_reopening = true;
        self.note_chores();
        self.offline_error(reason)
    }

    /// Takes the log offline if its folder or a file in it was removed: new records would be lost with the file.
    pub(crate) fn on_lost_files(&mut self) {
        if !self.is_offline() && !self.is_retired.load(Ordering::Acquire) {
            let dir = self.dir.display();
            let reason = format!("its directory {dir} or a file in it is missing");
            let _refusal = self.go_offline(reason);
        }
    }

    /// Whether the log is offline while its directory is online, and reopening it was not tried yet.
    pub(crate) fn needs_reopening(&self) -> bool {
        self.needs_reopening && !self.is_retired.load(Ordering::Acquire)
    }

    /// Whether the whole log directory is offline, so that this log stays offline until the next start.
    #[must_use]
    pub fn is_directory_offline(&self) -> bool {
        self.dir_state.check().is_err()
    }

    /// The options for opening the log again, if it needs that. Opening may truncate, rename and remove files. So
    /// readers have to take a new reader, and a flush that is under way, which skips those files, does not move the
    /// recovery point.
    pub(crate) fn begin_reopening(&mut self) -> Option<LogOpenOptions> {
        if !self.needs_reopening() {
            return None;
        }
        self.needs_reopening = false;
        if !self.is_half_truncated {
            self.dir_state
                .manifest()
                .record(&self.topic_partition, &self.describe());
        }
        self.truncation_count += 1;
        self.segments
            .iter()
            .for_each(|segment| segment.mark_changed());
        Some(self.open_options())
    }

    pub(super) fn open_options(&self) -> LogOpenOptions {
        LogOpenOptions {
            dir: self.dir.to_path_buf(),
            topic_partition: self.topic_partition.clone(),
            topic_id: self.topic_id,
            config: self.config.clone(),
            recovery_point: self.recovery_point,
            log_start_offset: self.log_start_offset,
            high_watermark: self.high_watermark,
            clean_offset: self.clean_offset(),
            shutdown: LastShutdown::Killed,
        }
    }

    /// Replaces this log by the reopened one. Refused if the end offset differs, because replication relies on records
    /// that were written. Only a log that was being truncated may differ, because its next session with the leader
    /// begins with its end offset.
    pub(crate) fn replace_reopened(&mut self, mut reopened: Self) -> bool {
        if !self.is_half_truncated {
            // This process knows how far the log went, even if its files are gone.
            reopened.set_leader_epochs(self.epochs.entries().to_vec());
            if reopened.skip_damaged(self.log_end_offset).is_ok() {
                reopened.damage.is_end_unknown = self.damage.is_end_unknown;
            }
            reopened.leader_epochs = std::mem::take(&mut self.leader_epochs);
        }
        let ends_alike = reopened.log_end_offset == self.log_end_offset;
        if !ends_alike && !self.is_half_truncated {
            return false;
        }
        if ends_alike && self.epochs.latest() > reopened.epochs.latest() {
            // A leader's epoch begins at the end of its log, and opening a log drops epochs without records.
            reopened.epochs = self.epochs.clone();
            reopened.epochs_file = EpochsFile::Behind;
            reopened.mark_names();
        }
        if ends_alike {
            let end = reopened.markers_known_from;
            reopened.producers.recall_ended(&self.producers, end);
            reopened.markers_known_from = end.min(self.markers_known_from);
            reopened.raise_producer_expiry_offset(self.producers.expiry_offset());
        }
        reopened.set_config(self.config.clone());
        reopened.syncing.flush_count = self.syncing.flush_count;
        reopened.is_manifest_behind = true;
        reopened.continue_cleaning(&self.cleaning);
        *self = Self {
            // Flushes that are under way compare these.
            truncation_count: self.truncation_count + 1,
            is_retired: Arc::clone(&self.is_retired),
            topic_id: self.topic_id,
            is_durable: self.is_durable,
            durable_from: self.durable_from,
            manifest_count: self.manifest_count,
            ..reopened
        };
        self.note_chores();
        true
    }
}
