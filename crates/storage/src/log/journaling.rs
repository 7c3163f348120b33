//! Makes a log's small appends durable through its directory's [journal](crate::dir_state::journal).
//!
//! ```text
//!   begin_commit (under the lock) ─▶ read, and write with those of other logs (no lock) ─▶ finish_commit (under the lock)
//! ```

use std::sync::Arc;

use types::{Offset, TopicPartition};

use super::Log;
use crate::Error;
use crate::dir_state::DirState;
use crate::dir_state::journal::{JournalEntry, JournalPosition};
use crate::manifest::SegmentEntry;
use crate::segment::LogSegment;

/// From this size on, writing the bytes twice costs more than a sync in place.
const IN_PLACE_BYTES_MIN: u64 = 64 << 10;

/// How a log's new records become durable.
pub(crate) enum CommitPlan {
    /// They are durable already.
    Nothing,
    /// They are large, or begin a new segment, or the log is offline.
    InPlace,
    /// They would go into the journal, but that has no room.
    NoRoom,
    Journal(JournalCommit),
}

/// The new bytes of one log.
pub(crate) struct JournalCommit {
    pub(crate) name: TopicPartition,
    pub(crate) dir_state: DirState,
    /// The entries of the manifest without which a start would not accept these bytes.
    pub(crate) manifest_count: u64,
    segment: Arc<LogSegment>,
    epoch: u64,
    start: u64,
    up_to: SegmentEntry,
    open_transaction: Option<Offset>,
    truncation_count: u64,
}

impl JournalCommit {
    /// Reads the bytes from the page cache. `None` if that fails, or the log has changed.
    pub(crate) fn read(&self) -> Option<JournalEntry> {
        let mut bytes = vec![0; usize::try_from(self.up_to.size_bytes - self.start).ok()?];
        let read_bytes = self
            .segment
            .open_file()
            .and_then(|file| file.read_at(&mut bytes, self.start))
            .ok()?;
        (read_bytes == bytes.len() && !self.segment.is_changed()).then(|| JournalEntry {
            topic: self.name.topic.to_string(),
            partition: self.name.partition,
            end: JournalPosition {
                epoch: self.epoch,
                base_offset: self.up_to.base_offset,
                size_bytes: self.up_to.size_bytes,
                end_offset: self.up_to.end_offset,
            },
            bytes,
        })
    }
}

impl Log {
    /// Records below this offset survive a power failure, in their segments or in the journal.
    #[must_use]
    pub fn durable_offset(&self) -> Offset {
        self.durable_end().end_offset
    }

    fn durable_end(&self) -> SegmentEntry {
        let journaled = self
            .journaled
            .filter(|journaled| journaled.end_offset > self.recovery_point);
        journaled.unwrap_or(self.synced)
    }

    /// Whether only records are unsynced. Other changes wait for no checkpoint of the journal.
    pub(crate) fn has_only_new_records(&self) -> bool {
        self.unsynced.is_empty() && self.unsynced.folder.is_none()
    }

    pub(crate) fn begin_commit(&mut self) -> CommitPlan {
        let (durable, up_to) = (self.durable_end(), self.active_segment().entry());
        if self.is_offline()
            || durable.base_offset != up_to.base_offset
            || up_to.size_bytes >= durable.size_bytes + IN_PLACE_BYTES_MIN
        {
            return CommitPlan::InPlace;
        }
        if up_to.size_bytes <= durable.size_bytes {
            return CommitPlan::Nothing;
        }
        if !self.dir_state.journal().has_room() {
            return CommitPlan::NoRoom;
        }
        if self.journal_epoch == 0 {
            // The count never repeats, so no entry from before a fence or from an earlier log of this name has it.
            self.journal_epoch = self.dir_state.manifest().count() + 1;
            self.record_for_next_sync();
        }
        CommitPlan::Journal(JournalCommit {
            name: self.topic_partition.clone(),
            dir_state: self.dir_state.clone(),
            manifest_count: self.manifest_count,
            segment: Arc::clone(self.active_segment()),
            epoch: self.journal_epoch,
            start: durable.size_bytes,
            up_to,
            open_transaction: self.producers.first_open_offset(),
            truncation_count: self.truncation_count,
        })
    }

    /// Moves the durable offset once the journal has the bytes, unless the log was truncated meanwhile.
    pub(crate) fn finish_commit(&mut self, commit: &JournalCommit) {
        if commit.truncation_count == self.truncation_count
            && commit.up_to.end_offset > self.durable_offset()
        {
            self.journaled = Some(commit.up_to);
            self.undurable_transaction = commit.open_transaction;
        }
    }

    /// Has the next fence void the log's entries in the journal, which a replay would otherwise write over their successors. The
    /// segments are synced first, because the records that stay may be durable only there.
    pub(super) fn leave_journal(&mut self) -> Result<(), Error> {
        if self.journal_epoch != 0 && self.recovery_point < self.log_end_offset {
            self.flush_and_record()?;
        }
        (self.journal_epoch, self.journaled) = (0, None);
        Ok(())
    }
}
