//! Replaces segments by the compacted one that was made from them.
//!
//! ```text
//!  1  ….log.cleaned  ….index.cleaned  ….timeindex.cleaned      written and synced, beside the log; then a fence describes them
//!  2  ….index.swap  ….timeindex.swap  ….log.swap               the swap is decided by the last of these renames
//!  3  fsync of the directory                                   without the log's lock
//!  4  the old files ▶ ….deleted, the new ones ▶ ….index, ….timeindex, ….log
//! ```
//!
//! If the process is killed before the end of step 2, the log is as it was, and opening it removes the `.cleaned`
//! files. If it is killed later, opening the log continues with step 4. Files renamed to `.deleted` are removed after
//! `file.delete.delay.ms`, as with retention. Readers of the old segments get an error that the log has changed, and
//! take a new reader.
//!
//! Files are created, renamed and removed only under the log's lock, and while the log is online: afterwards another
//! log may have files of the same names.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use types::{Offset, TimestampMs};

use super::Log;
use super::cleaning::PendingSwap;
use crate::Error;
use crate::dir_state::DirState;
use crate::disk::{Disk, DiskFile, write_all_at};
use crate::files::names::{self, LogFileKind};
use crate::manifest::{SegmentEntry, SegmentReplacement};
use crate::segment::index::IndexEntry;
use crate::segment::{BuiltIndexes, LogSegment};

/// The kinds of files of a compacted segment, in the order in which they are renamed.
const KINDS: [LogFileKind; 4] = [
    LogFileKind::TransactionIndex,
    LogFileKind::OffsetIndex,
    LogFileKind::TimeIndex,
    LogFileKind::Log,
];

/// Open, empty files for a compacted segment.
#[derive(Debug)]
pub(crate) struct CleanedFiles {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) dir: Arc<Path>,
    pub(crate) log: Arc<dyn DiskFile>,
    pub(crate) offsets: Arc<dyn DiskFile>,
    pub(crate) times: Arc<dyn DiskFile>,
}

impl CleanedFiles {
    pub(crate) fn write_indexes(&self, indexes: &BuiltIndexes) -> io::Result<()> {
        write_entries(&*self.offsets, &indexes.offsets)?;
        write_entries(&*self.times, &indexes.times)
    }
}

fn write_entries<E: IndexEntry>(file: &dyn DiskFile, entries: &[E]) -> io::Result<()> {
    let mut bytes = Vec::with_capacity(entries.len() * E::SIZE);
    entries.iter().for_each(|entry| entry.encode(&mut bytes));
    if bytes.is_empty() {
        return Ok(());
    }
    write_all_at(file, &mut [IoSlice::new(&bytes)], 0)
}

/// Segments that are merged into one, and their offsets. A repair that fills a gap replaces no segment.
#[derive(Debug, Clone)]
pub(crate) struct SegmentGroup {
    pub(crate) segments: Vec<Arc<LogSegment>>,
    pub(crate) base_offset: Offset,
    /// Exclusive.
    pub(crate) end_offset: Offset,
}

impl SegmentGroup {
    fn pending(&self) -> PendingSwap {
        PendingSwap {
            base_offset: self.base_offset,
            end_offset: self.end_offset,
        }
    }
}

/// The path of a file with an additional suffix.
pub(super) fn beside(dir: &Path, offset: Offset, kind: LogFileKind, suffix: &str) -> PathBuf {
    let mut path = names::path(dir, offset, kind).into_os_string();
    path.push(suffix);
    path.into()
}

impl Log {
    /// Creates the files of step 1.
    ///
    /// # Errors
    /// If the log is offline, or the disk returns an error.
    pub(crate) fn create_cleaned(&mut self, base_offset: Offset) -> Result<CleanedFiles, Error> {
        self.check_online()?;
        self.cancel_swap()?;

        Ok(CleanedFiles {
            disk: Arc::clone(self.disk()),
            dir: Arc::clone(&self.dir),
            log: self.create_cleaned_file(base_offset, LogFileKind::Log)?,
            offsets: self.create_cleaned_file(base_offset, LogFileKind::OffsetIndex)?,
            times: self.create_cleaned_file(base_offset, LogFileKind::TimeIndex)?,
        })
    }

    /// Creates one file of step 1.
    ///
    /// # Errors
    /// If the log is offline, or the disk returns an error.
    pub(crate) fn create_cleaned_file(
        &self,
        base_offset: Offset,
        kind: LogFileKind,
    ) -> Result<Arc<dyn DiskFile>, Error> {
        self.check_online()?;
        let path = beside(&self.dir, base_offset, kind, names::CLEANED);
        let created = self.disk().create(&path).and_then(|file| {
            file.set_len(0)?;
            Ok(file)
        });
        created.map_err(|e| Error::io(&path, e))
    }

    /// Removes the files of steps 1 and 2, as far as possible.
    pub(crate) fn discard_cleaned(&mut self, base_offset: Offset) {
        if self.offline.is_some() {
            return;
        }
        if let Err(error) = self.cancel_swap() {
            tracing::warn!(
                partition = %self.topic_partition,
                %error,
                "cannot roll back an unfinished compaction yet" );
        } else {
            self.cleaning.replacement = None;
            self.note_chores();
        }
        for kind in KINDS {
            let path = beside(&self.dir, base_offset, kind, names::CLEANED);
            if let Err(error) = self.disk().remove(&path) {
                tracing::warn!(
                    path = %path.display(),
                    %error,
                    "cannot remove a temporary compaction file"
                );
            }
        }
    }

    fn index_of_group(&self, group: &SegmentGroup) -> usize {
        self.segments
            .partition_point(|segment| segment.base_offset() < group.base_offset)
    }

    /// Whether the group's segments are still in the log, one after the other.
    fn has_group(&self, group: &SegmentGroup) -> bool {
        let first = self.index_of_group(group);
        let found = self.segments.iter().skip(first);
        let is_same = found.zip(&group.segments).all(|(a, b)| Arc::ptr_eq(a, b));
        // The active segment is never part of a group.
        is_same && first + group.segments.len() < self.segments.len()
    }

    /// Ends step 1: adds the new segment to the manifest, beside those that it replaces. Sync the manifest before step 2.
    ///
    /// # Errors
    /// If the log is offline.
    pub(crate) fn announce_swap(
        &mut self,
        group: &SegmentGroup,
        segment: SegmentEntry,
    ) -> Result<DirState, Error> {
        self.check_online()?;
        self.cleaning.replacement = Some(SegmentReplacement {
            segment,
            end_offset: group.end_offset,
        });
        self.record();
        Ok(self.dir_state.clone())
    }

    /// Step 2. Returns `false` if the group's segments are no longer in the log.
    ///
    /// # Errors
    /// If the log is offline, or the disk returns an error. The log is then as it was.
    pub(crate) fn commit_cleaned(
        &mut self,
        group: &SegmentGroup,
        has_transactions: bool,
    ) -> Result<bool, Error> {
        self.check_online()?;
        if !self.has_group(group) || self.cleaning.replacement.is_none() {
            return Ok(false);
        }
        self.cleaning.pending = Some(group.pending());
        for kind in KINDS {
            if kind == LogFileKind::TransactionIndex && !has_transactions {
                continue;
            }
            let from = beside(&self.dir, group.base_offset, kind, names::CLEANED);
            let to = beside(&self.dir, group.base_offset, kind, names::SWAP);
            if let Err(error) = self.disk().rename(&from, &to) {
                let error = Error::io(&from, error);
                self.cancel_swap()?;
                return Err(error);
            }
        }
        Ok(true)
    }

    /// Step 4. `cleaned` is the segment over the new files. Returns `false` if the group's segments are no longer in
    /// the log; then the new files are gone as well.
    ///
    /// # Errors
    /// If the disk returns an error. If a file was already renamed, the log goes offline, and opening it again finishes
    /// the step.
    pub(crate) fn finish_swap(
        &mut self,
        group: &SegmentGroup,
        cleaned: LogSegment,
        now_ms: TimestampMs,
    ) -> Result<bool, Error> {
        self.check_online()?;
        if self.cleaning.pending != Some(group.pending()) {
            return Ok(false);
        }
        if !self.has_group(group) {
            self.cancel_swap()?;
            return Ok(false);
        }
        for (i, segment) in group.segments.iter().enumerate() {
            if let Err(error) = self.rename_away(segment, now_ms) {
                // If the first rename failed, nothing has changed, except that readers have to take a new reader.
                let is_untouched = i == 0 && self.is_in_place(segment);
                return Err(self.on_failed_swap(error, is_untouched));
            }
        }
        for kind in KINDS {
            let from = beside(&self.dir, group.base_offset, kind, names::SWAP);
            let to = names::path(&self.dir, group.base_offset, kind);
            match self.disk().rename(&from, &to) {
                Ok(()) => {}
                Err(error)
                    if error.kind() == io::ErrorKind::NotFound
                        && kind == LogFileKind::TransactionIndex => {}
                Err(error) => {
                    let error = Error::io(&from, error);
                    return Err(self.on_failed_swap(error, false));
                }
            }
        }
        let first = self.index_of_group(group);
        let replaced = first..first + group.segments.len();
        self.change_segments(|segments| {
            segments.splice(replaced, [Arc::new(cleaned)]);
        });
        (self.cleaning.pending, self.cleaning.replacement) = (None, None);
        self.mark_names();
        self.remove_surplus_snapshots();
        self.vouch_for_aborts(self.log_end_offset);
        self.record();
        Ok(true)
    }

    fn is_in_place(&self, segment: &LogSegment) -> bool {
        self.disk()
            .exists(&segment.path(LogFileKind::Log))
            .unwrap_or(false)
    }

    fn on_failed_swap(&mut self, error: Error, is_untouched: bool) -> Error {
        let error = self.dir_state.on_error(error);
        if is_untouched && !error.is_offline() {
            return match self.put_back_marked() {
                Ok(()) => error,
                Err(offline) => offline,
            };
        }
        let offline = self.go_offline(format!("swapping a compacted segment failed: {error}"));
        if error.is_offline() { error } else { offline }
    }

    /// Cancels the swap, and replaces segments that were marked as changed, so that they can be read again.
    fn put_back_marked(&mut self) -> Result<(), Error> {
        self.cancel_swap()?;
        self.change_segments(|segments| {
            for segment in segments.iter_mut().filter(|s| s.is_changed()) {
                *segment = Arc::new(segment.unmarked());
            }
        });
        Ok(())
    }

    /// Cancels a swap that was decided in step 2 but not finished. Called before its segments are changed in another
    /// way. Durable with the next sync of the directory.
    ///
    /// # Errors
    /// If its files cannot be removed. The next start would then finish the swap and undo the other change, so that
    /// change must not be made.
    pub(super) fn cancel_swap(&mut self) -> Result<(), Error> {
        let Some(pending) = self.cleaning.pending else {
            return Ok(());
        };
        for kind in KINDS.into_iter().rev() {
            let path = beside(&self.dir, pending.base_offset, kind, names::SWAP);
            let removed = self.disk().remove(&path);
            removed.map_err(|e| self.dir_state.on_error(Error::io(&path, e)))?;
        }
        self.cleaning.pending = None;
        self.mark_names();
        Ok(())
    }

    /// Cancels a swap that was decided, if it reaches to `offset` or beyond.
    pub(super) fn cancel_swap_from(&mut self, offset: Offset) -> Result<(), Error> {
        match self.cleaning.pending {
            Some(pending) if pending.end_offset > offset => self.cancel_swap(),
            _ => Ok(()),
        }
    }
}
