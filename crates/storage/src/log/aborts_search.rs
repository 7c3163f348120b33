//! Finds the aborted transactions that a `read_committed` fetch has to name.

use parking_lot::Mutex;
use protocol::records::BatchHeader;
use types::Offset;

use super::aborts_scan::scan_for_aborts;
use super::{Log, LogReader, ReadResult};
use crate::producers::AbortedSearch;
use crate::segment::SegmentReadMode;
use crate::segment::aborts::AbortSearchError;
use crate::{AbortedTransaction, ReadError};

impl LogReader {
    /// The aborted transactions that overlap what this reader has read, in the order of their markers. The read must
    /// have ended at or below the last stable offset at the time of the snapshot. May block for the disk.
    ///
    /// If the index may be incomplete there, `log`, which is this reader's, is scanned first.
    ///
    /// # Errors
    /// [`ReadError::Changed`], also after such a scan and while another thread makes one; or an error of the disk.
    pub fn aborted_in(
        &self,
        read: &ReadResult,
        log: &Mutex<Log>,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        match self.search_read(read, SegmentReadMode::Blocking) {
            Ok(found) => Ok(found),
            Err(AbortSearchError::Read(error)) => Err(self.on_error(error)),
            Err(AbortSearchError::Unindexed) => {
                scan_for_aborts(log).map_err(|error| self.on_error(error))?;
                Err(ReadError::Changed)
            }
        }
    }

    /// Like [`aborted_in`](Self::aborted_in), but from memory alone.
    ///
    /// # Errors
    /// [`ReadError::WouldBlock`] if files have to be read.
    pub fn try_aborted_cached(
        &self,
        read: &ReadResult,
    ) -> Result<Vec<AbortedTransaction>, ReadError> {
        let found = self.search_read(read, SegmentReadMode::Cached);
        found.map_err(|_needs_files| ReadError::WouldBlock)
    }

    fn search_read(
        &self,
        read: &ReadResult,
        mode: SegmentReadMode,
    ) -> Result<Vec<AbortedTransaction>, AbortSearchError> {
        // After a start, every log without transactions is doubted up to its last snapshot. None of them is scanned.
        let from = match read.first_offset < self.aborts_doubted_below {
            true => first_transactional(&read.bytes),
            false => Some(read.first_offset),
        };
        from.map_or(Ok(Vec::new()), |from| {
            self.search_aborted(from, read.next_offset, mode)
        })
    }

    fn search_aborted(
        &self,
        from: Offset,
        end: Offset,
        mode: SegmentReadMode,
    ) -> Result<Vec<AbortedTransaction>, AbortSearchError> {
        if from < self.aborts_doubted_below {
            return Err(AbortSearchError::Unindexed);
        }
        let segments = self.aborting_segments.as_deref().unwrap_or_default();
        let first = segments.partition_point(|it| it.base_offset() <= from);
        let mut search = AbortedSearch::new(from, end);
        for segment in segments.iter().skip(first.saturating_sub(1)) {
            if search.is_complete() {
                break;
            }
            segment.search_aborts(&mut search, mode)?;
        }
        Ok(search.finish())
    }
}

/// The aborted transactions from `from` to `end` (exclusive), for the compaction that is under way.
///
/// # Errors
/// [`ReadError::Changed`] if the log was truncated since the compaction began, because outcomes may be open again;
/// or if it may lack markers.
pub(crate) fn aborted_for_cleaning(
    log: &Mutex<Log>,
    from: Offset,
    end: Offset,
) -> Result<Vec<AbortedTransaction>, ReadError> {
    let search = || {
        let reader = match log.lock() {
            log if log.is_cleaning_outdated() || log.may_lack_markers() => {
                return Err(AbortSearchError::Read(ReadError::Changed));
            }
            log => log.reader(),
        };
        reader.search_aborted(from, end, SegmentReadMode::Blocking)
    };
    let mut found = search();
    if matches!(found, Err(AbortSearchError::Unindexed)) {
        scan_for_aborts(log)?;
        found = search();
    }
    found.map_err(|why| match why {
        AbortSearchError::Read(error) => error,
        AbortSearchError::Unindexed => ReadError::Changed,
    })
}

/// The base offset of the first of these complete batches that belongs to a transaction.
fn first_transactional(mut batches: &[u8]) -> Option<Offset> {
    while let Ok(header) = BatchHeader::parse(batches) {
        if header.is_transactional() {
            return Some(header.base_offset);
        }
        batches = batches.get(header.size_in_bytes()..).unwrap_or_default();
    }
    None
}
