//! Logs without any write yet: they exist in memory only, without files.
//!
//! ```text
//!   in memory ─▶ no folder ──first write──▶ create_folder: folder, topic id, first segment ──first flush──▶ epochs
//! ```
//!
//! A start that finds no folder creates such a log again, as empty as it was. Epochs that begin in an empty log say
//! nothing about records, so nothing is lost with them. The epochs of the first records are also in the records
//! themselves: a start without the epochs' file reads them there, so that the file can wait for the first flush.

use std::sync::Arc;

use super::listing::{check_topic_id, write_topic_id};
use super::open::create_dir;
use super::{EpochsFile, Log, LogDeps, LogOpenOptions};
use crate::Error;
use crate::dir_state::DirState;
use crate::segment::LogSegment;

impl Log {
    /// A log that begins at offset 0 and has no folder. No folder and no lines in checkpoints may exist for it.
    pub(crate) fn in_memory(options: LogOpenOptions, deps: LogDeps, dir_state: DirState) -> Self {
        let mut log = Self {
            is_in_memory: true,
            ..Self::blank(options, deps, dir_state)
        };
        let now_ms = log.now_ms();
        let segment = LogSegment::without_file(log.disk(), &log.dir, 0, now_ms);
        log.segments = Arc::new([Arc::new(segment)]);
        log.start_active(0, now_ms);
        log
    }

    /// Whether the log has no folder yet. A first write that failed may have left one.
    pub(crate) fn is_in_memory(&self) -> bool {
        self.is_in_memory
    }

    /// Creates the folder of a log that has none. It becomes durable with the first records. After an error the next
    /// write tries again.
    pub(super) fn create_folder(&mut self) -> Result<(), Error> {
        if !self.is_in_memory {
            return Ok(());
        }
        let is_new = create_dir(self.disk(), &self.dir)?;
        match self.topic_id {
            Some(topic_id) if is_new => write_topic_id(self.disk(), &self.dir, topic_id)?,
            // A first write that failed has left the folder.
            topic_id => drop(check_topic_id(self.disk(), &self.dir, topic_id)?),
        }
        self.active_segment().create_file()?;
        self.is_in_memory = false;
        self.epochs_file = EpochsFile::Due;
        // Counted only after the folder exists, because a sync of the directory covers all folders counted before.
        self.unsynced.folder = Some(self.dir_state.note_folder());
        self.is_manifest_behind = true;
        Ok(())
    }

    /// Writes the leader-epoch file if that is overdue: the first time, or after the disk was full.
    pub(super) fn write_due_epochs(&mut self) -> Result<(), Error> {
        if self.epochs_file != EpochsFile::Current {
            self.write_epochs(&self.epochs)?;
            self.epochs_file = EpochsFile::Current;
            // These are synced even if the folder was synced before, which happens if the disk was full when this file
            // was due.
            self.unsynced.epochs = true;
            self.unsynced.names = true;
        }
        Ok(())
    }
}
