//! Finds the segments whose files were removed while the log is in use.

use std::io::ErrorKind;
use std::sync::Arc;

use parking_lot::Mutex;

use super::Log;
use crate::files::names::LogFileKind;
use crate::segment::LogSegment;

/// Removes the segments without a file from the log: [`Log::missing`] then includes their offsets. Waits for the disk,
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
        let lost: Vec<_> = lost.map(|(it, end)| it.base_offset()..end).collect();
        self.change_segments(|segments| segments.retain(|segment| !is_gone(segment)));
        self.unsynced.sealed.retain(|segment| !is_gone(segment));
        self.add_missing_files(lost);
    }
}
