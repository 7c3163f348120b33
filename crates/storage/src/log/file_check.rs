//! Checks whether the files of a log still exist and are intact while the log is in use.
//!
//! A follower removes records of its own if the leader says that it has these offsets. So the leader checks its files
//! first, because they may have been removed or damaged since the log was opened. An unexplained gap between two segments counts
//! as a possible loss too: older versions kept no list of segments, so they could not notice a missing one.
//! Kafka's compaction leaves such gaps too, but nothing distinguishes them from a loss. Raudal's own compaction leaves none.

use std::io::ErrorKind;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;
use types::Offset;

use super::Log;
use super::missing_files::end_of_records;
use crate::ReadError;
use crate::files::names::LogFileKind;
use crate::segment::LogSegment;

/// How often a step is tried if segments change during it. A lost file looks like a change every time.
const ATTEMPTS: usize = 4;

/// The state of a segment's file.
#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Exists,
    Gone,
    /// It is too short, or the disk returned an error.
    Unknown,
}

/// Checks the file of every segment, and removes segments without a file from the log: [`Log::missing`] then includes
/// their offsets. Returns whether the log certainly has all records from its start on, except for those that were
/// [lost](Log::lost) before. Reads the whole log to verify it, but does not hold the log's lock meanwhile.
///
/// `may_continue` is called before each read, and cancels the verification by returning `false`.
pub fn verify_segment_files(log: &Mutex<Log>, may_continue: &dyn Fn() -> bool) -> bool {
    let lost = log.lock().lost();
    let was_lost = |range: &Range<Offset>| {
        lost.iter()
            .any(|known| known.start <= range.start && range.end <= known.end)
    };
    let is_as_before = || {
        let log = log.lock();
        !log.is_damaged() && log.lost().iter().all(was_lost)
    };
    for _ in 0..ATTEMPTS {
        let segments = Arc::clone(&log.lock().segments);
        if has_all_files(log) {
            return is_as_before() && verify_batches(log, &|_| may_continue()) && is_as_before();
        }
        if Arc::ptr_eq(&segments, &log.lock().segments) {
            break;
        }
    }
    false
}

/// Reads the log up to its current end, and returns whether all batches are intact. It stops at the first damage, which
/// then counts as [missing](Log::missing). Retention and compaction may run meanwhile. Bypasses the page cache.
///
/// `may_continue` is called before each read with the size of the previous one, and cancels by returning `false`.
pub fn verify_batches(log: &Mutex<Log>, may_continue: &dyn Fn(usize) -> bool) -> bool {
    let end = log.lock().log_end_offset;
    let (mut offset, mut read_bytes, mut attempt) = (0, 0, 1);
    loop {
        let (reader, epochs) = {
            let log = log.lock();
            if log.is_offline() || log.is_in_memory || log.log_end_offset < end {
                return false;
            }
            (log.reader(), log.epochs.clone())
        };
        offset = reader.log_start_offset().max(offset);
        if offset >= end {
            return true;
        }
        if !may_continue(read_bytes) {
            return false;
        }
        match reader.verify_step(offset, &epochs) {
            Ok(step) => {
                (offset, read_bytes) = step;
                attempt = 1;
            }
            Err(ReadError::Changed) if attempt < ATTEMPTS => attempt += 1,
            Err(_) => return false,
        }
    }
}

/// Whether every segment has its file, without an unexplained gap before it. Reads only the end of each file.
fn has_all_files(log: &Mutex<Log>) -> bool {
    let (segments, missing, mut end) = {
        let log = log.lock();
        if log.is_offline() || log.is_in_memory {
            return false;
        }
        (Arc::clone(&log.segments), log.lost(), log.log_start_offset)
    };
    let states: Vec<_> = segments.iter().map(|segment| file_state(segment)).collect();
    if states.contains(&State::Gone) {
        let gone = segments.iter().zip(&states);
        let gone = gone.filter(|(_, state)| **state == State::Gone);
        let gone: Vec<_> = gone.map(|(segment, _)| Arc::clone(segment)).collect();
        log.lock().remove_lost_segments(&gone);
    }
    if states.iter().any(|state| *state != State::Exists) {
        return false;
    }
    for segment in segments.iter() {
        let base = segment.base_offset();
        if end < base && !missing.iter().any(|it| it.start <= end && base <= it.end) {
            return false;
        }
        let end_of_segment = end_of_records(segment);
        // There may be thousands of segments, and each open file takes a descriptor.
        segment.close();
        match end_of_segment {
            Ok(Some(end_of_segment)) => end = end.max(end_of_segment),
            Ok(None) | Err(_) => return false,
        }
    }
    true
}

/// Opens the file by its name: a removed file that is still open can be read, but only until it is closed.
fn file_state(segment: &LogSegment) -> State {
    let size_bytes = segment.size_bytes();
    let file = segment.disk().open(&segment.path(LogFileKind::Log));
    match file.and_then(|file| file.len()) {
        Ok(len) if len >= size_bytes => State::Exists,
        Err(error) if error.kind() == ErrorKind::NotFound => State::Gone,
        Ok(_) | Err(_) => State::Unknown,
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
