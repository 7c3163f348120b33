//! Finds the segments whose files were removed while the log is in use.

use std::io::ErrorKind;
use std::iter::successors;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;
use types::Offset;

use super::Log;
use super::listing::ListedSegment;
use crate::files::names::LogFileKind;
use crate::manifest::SegmentEntry;
use crate::segment::LogSegment;

/// Removes the segments without a file from the log: [`Log::integrity`] then includes their offsets. Waits for the disk,
/// but does not hold the log's lock meanwhile.
pub fn find_lost_files(log: &Mutex<Log>) {
    let mut gone = match log.lock() {
        log if log.is_offline() || log.is_in_memory => return,
        log => log.segments.to_vec(),
    };
    // A removed file that is still open can be read, so each file is opened by its name.
    gone.retain(|segment| {
        let file = segment.disk().open(&segment.path(LogFileKind::Log));
        file.is_err_and(|error| error.kind() == ErrorKind::NotFound)
    });
    if !gone.is_empty() {
        log.lock().remove_lost_segments(&gone);
    }
}

/// Has the log opened again if the files of a lost range are back and complete. Waits for the disk without the log's lock.
pub(crate) fn find_returned_files(shared: &Mutex<Log>) {
    let (lost, disk, dir) = match shared.lock() {
        log if log.is_offline() || log.damage.lost.is_empty() => return,
        log => (
            log.damage.lost.clone(),
            Arc::clone(log.disk()),
            Arc::clone(&log.dir),
        ),
    };
    // An incomplete file may still be being copied.
    let end_of_file = |base: Offset| {
        let segment =
            ListedSegment::default().to_segment(&disk, &dir, SegmentEntry::imported(base, 0));
        let size_bytes = segment.file().and_then(|file| file.len()).ok()?;
        segment.scan_entry(size_bytes, |_| true).ok()?.known_end()
    };
    let is_back = |offsets: &Range<Offset>| {
        successors(Some(offsets.start), |base| end_of_file(*base)).any(|end| end == offsets.end)
    };
    if lost.as_slice().iter().any(is_back) {
        let mut log = shared.lock();
        if log.damage.lost == lost && !log.is_offline() {
            tracing::info!(partition = %log.topic_partition, "missing segments are back; reopening the log");
            let _refusal = log.stay_offline("missing segments are back".to_owned());
        }
    }
}

impl Log {
    /// Whether a read did not find the file of a segment, or found damage that is not reported yet. Does not access the disk.
    pub(crate) fn has_lost_file(&self) -> bool {
        !self.is_offline()
            && self
                .segments
                .iter()
                .any(|segment| segment.is_lost() || segment.damage.is_unreported())
    }

    /// Removes the segments whose files were not found. Segments that are no longer in the log were deleted on purpose,
    /// and are skipped. If the file of the last segment is gone, nothing changes: its records can be read until the
    /// file is closed.
    fn remove_lost_segments(&mut self, gone: &[Arc<LogSegment>]) {
        let is_gone = |segment: &Arc<LogSegment>| gone.iter().any(|it| Arc::ptr_eq(it, segment));
        let last = self.segments.last();
        if self.is_offline() || last.is_none_or(is_gone) || self.cancel_swap().is_err() {
            return;
        }
        let bases = self.segments.iter().map(|segment| segment.base_offset());
        let segments = self.segments.iter().zip(bases.skip(1));
        let lost = segments.filter(|(segment, _)| is_gone(segment) && !segment.is_empty());
        let lost: Vec<_> = lost
            .map(|(it, end)| it.base_offset()..it.known_end().unwrap_or(end))
            .collect();
        self.change_segments(|segments| segments.retain(|segment| !is_gone(segment)));
        self.unsynced.sealed.retain(|segment| !is_gone(segment));
        lost.into_iter()
            .for_each(|offsets| self.damage.lost.insert(offsets));
        self.note_chores();
    }
}
