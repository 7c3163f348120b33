//! Detects damage that no checksum covers: wrong offsets, wrong leader epochs, and a file that has lost its end.
//!
//! A segment without gaps is verified batch by batch. One with gaps is compared with its digest as a whole, before its first read. In
//! an imported one only a contradiction counts: batches that overlap, or a file that ends before an index entry or its known end offset.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use parking_lot::Mutex;
use protocol::records::{BatchHeader, HEADER_LEN};
use types::{LeaderEpoch, Offset};

use super::scan::SegmentScan;
use super::survey::SegmentSurvey;
use super::{LogSegment, ReadRequest, SegmentReadMode};
use crate::disk::is_short_of_resources;
use crate::files::names::LogFileKind;
use crate::manifest::SegmentEntry;
use crate::{Error, ReadError};

/// What is known of the damage in a segment.
#[derive(Debug, Default)]
pub(crate) struct SegmentDamage {
    is_found: AtomicBool,
    is_reported: AtomicBool,
    /// Whether the headers still have to be compared with the digest of the gaps.
    are_headers_unchecked: AtomicBool,
    /// Whether they differ from it, so that no offset in the file is certain.
    are_headers_wrong: AtomicBool,
    /// One more than [`blocked_at`](Self::blocked_at), or 0.
    blocked_end: AtomicI64,
    pub(super) survey: Mutex<Option<Arc<SegmentSurvey>>>,
}

impl SegmentDamage {
    pub(super) fn of(entry: &SegmentEntry, size_bytes: u64) -> Self {
        Self {
            is_found: AtomicBool::new(entry.is_damaged || size_bytes != entry.size_bytes),
            are_headers_unchecked: AtomicBool::new(entry.has_gaps()),
            ..Self::default()
        }
    }

    /// Whether a read has to [check the headers](LogSegment::check_headers) first.
    pub(super) fn are_headers_unchecked(&self) -> bool {
        self.are_headers_unchecked.load(Ordering::Acquire)
    }

    /// Called for a segment whose batches this process has just written or verified.
    pub(crate) fn trust_headers(&self) {
        self.are_headers_unchecked.store(false, Ordering::Release);
    }

    pub(crate) fn mark_found(&self) {
        self.is_found.store(true, Ordering::Relaxed);
    }

    pub(crate) fn mark_if_corrupt(&self, error: &Error) {
        if matches!(error, Error::Corrupt { .. }) {
            self.mark_found();
        }
    }

    /// The offset that no replica could supply in the last repair.
    pub(crate) fn blocked_at(&self) -> Option<Offset> {
        let end = self.blocked_end.load(Ordering::Relaxed);
        (end > 0).then(|| end - 1)
    }

    pub(crate) fn set_blocked_at(&self, offset: Offset) {
        self.blocked_end.store(offset + 1, Ordering::Relaxed);
    }

    pub(crate) fn is_found(&self) -> bool {
        self.is_found.load(Ordering::Relaxed)
    }

    pub(crate) fn is_unreported(&self) -> bool {
        self.is_found() && !self.is_reported.load(Ordering::Relaxed)
    }

    /// Returns `true` once, after damage was found.
    pub(crate) fn take_unreported(&self) -> bool {
        self.is_found() && !self.is_reported.swap(true, Ordering::Relaxed)
    }
}

/// What a read knows of the batch before the next one.
#[derive(Debug, Clone, Copy)]
pub(super) struct PreviousBatch {
    /// The lowest offset that the next batch may have.
    pub(super) next_offset: Offset,
    pub(super) epoch: Option<LeaderEpoch>,
    /// The offset of the next batch's index entry, if the read begins there. The batch before it is unknown then.
    pub(super) indexed_offset: Option<Offset>,
}

impl PreviousBatch {
    pub(super) fn of(header: &BatchHeader) -> Self {
        Self {
            next_offset: header.next_offset(),
            epoch: Some(header.partition_leader_epoch),
            indexed_offset: None,
        }
    }

    /// Whether the offsets of the next batch cannot have been raised.
    fn confirms_offsets(self, header: &BatchHeader) -> bool {
        header.base_offset == self.next_offset || Some(header.last_offset()) <= self.indexed_offset
    }

    fn may_precede(self, header: &BatchHeader, wanted: &ReadRequest) -> bool {
        let is_stale = self.epoch > Some(header.partition_leader_epoch);
        header.base_offset >= self.next_offset && (wanted.epoch_max.is_none() || !is_stale)
    }
}

impl LogSegment {
    /// The offset after the segment's last batch; `None` if it is empty, or if it was imported without that.
    pub(crate) fn known_end(&self) -> Option<Offset> {
        self.entry.lock().known_end()
    }

    /// Compares the headers of a segment that has gaps with their digest, once. Waits for the disk.
    pub(crate) fn check_headers(&self) -> Result<(), Error> {
        if !self.damage.are_headers_unchecked() {
            return Ok(());
        }
        let entry = self.entry();
        if !self.damage.are_headers_wrong.load(Ordering::Relaxed) {
            match self.scan_entry(entry.size_bytes, |_| true) {
                Ok(found) if entry.matches(&found) => {
                    self.damage.trust_headers();
                    return Ok(());
                }
                Ok(_) | Err(Error::Corrupt { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        self.damage.are_headers_wrong.store(true, Ordering::Relaxed);
        self.damage.mark_found();
        Err(Error::Corrupt {
            path: self.path(LogFileKind::Log),
            position: 0,
            offset: self.base_offset,
            reason: "its batch headers differ from the manifest".to_owned(),
        })
    }

    /// Describes the first `size_bytes` of the file from its headers, all of which have to be `is_valid`.
    pub(crate) fn scan_entry(
        &self,
        size_bytes: u64,
        is_valid: impl Fn(&BatchHeader) -> bool,
    ) -> Result<SegmentEntry, Error> {
        let file = self.file().map_err(|error| self.corrupt(error.into()))?;
        let base = self.base_offset;
        let mut scan = SegmentScan::headers(file, base, 0, size_bytes, base);
        let mut found = SegmentEntry::empty(base);
        while let Some(scanned) = scan.next().map_err(|stop| self.corrupt(stop))? {
            if !is_valid(&scanned.header) {
                break;
            }
            found.push(&scanned.header);
        }
        Ok(found)
    }

    /// Whether the batch at `position` fits between its neighbours. `rest` has the bytes that were read from there on.
    /// The next header is only examined after a gap or a change of the epoch. A batch between a gap and damage does not
    /// fit, because its offset may have been raised.
    pub(super) fn is_in_order(
        &self,
        header: &BatchHeader,
        previous: PreviousBatch,
        (position, rest): (u64, &[u8]),
        wanted: &ReadRequest,
    ) -> Result<bool, ReadError> {
        if previous.next_offset.max(wanted.offset) >= wanted.segment_end_offset {
            // The batch may be newer than the reader, which does not return it.
            return Ok(true);
        }
        let epoch = header.partition_leader_epoch;
        if !previous.may_precede(header, wanted)
            || header.last_offset_delta < 0
            || header.next_offset() > wanted.segment_end_offset
            || wanted.epoch_max.is_some_and(|max| epoch > max)
        {
            return Ok(false);
        }
        let entry = *self.entry.lock();
        let has_predecessor = previous.epoch.is_some() || position == 0;
        if entry.is_contiguous() && has_predecessor && header.base_offset != previous.next_offset {
            return Ok(false);
        }
        let is_same_epoch = |max| epoch == previous.epoch.unwrap_or(max);
        let is_continuous = header.base_offset == previous.next_offset
            && wanted.epoch_max.is_none_or(is_same_epoch);
        if is_continuous || header.next_offset() <= wanted.offset {
            return Ok(true);
        }
        let size = header.size_in_bytes();
        let is_end = |end| end == header.next_offset() || end > wanted.segment_end_offset;
        let is_last =
            position + size as u64 >= self.size_bytes() && entry.known_end().is_none_or(is_end);
        let next = match rest.get(size..size + HEADER_LEN) {
            Some(bytes) => BatchHeader::parse(bytes).ok(),
            None => self.header_at(position + size as u64, wanted.mode)?,
        };
        Ok(match next {
            Some(next) if entry.is_contiguous() && !previous.confirms_offsets(header) => {
                next.base_offset == header.next_offset()
            }
            Some(next) => PreviousBatch::of(header).may_precede(&next, wanted),
            None => is_last || previous.confirms_offsets(header),
        })
    }

    /// `None` at the end of the segment, or if the header is malformed, which the read that reaches it reports.
    fn header_at(
        &self,
        position: u64,
        mode: SegmentReadMode,
    ) -> Result<Option<BatchHeader>, ReadError> {
        if position + HEADER_LEN as u64 > self.size_bytes() {
            return Ok(None);
        }
        let file = self.open_file().map_err(|e| self.read_error(e))?;
        let mut bytes = [0; HEADER_LEN];
        if mode == SegmentReadMode::Cached {
            let read = self.read_cached_exactly(&*file, &mut bytes, position);
            read.map_err(|_miss| ReadError::WouldBlock)?;
        } else {
            let read = file.read_at(&mut bytes, position);
            read.map_err(|e| self.read_error(e))?;
        }
        Ok(BatchHeader::parse(&bytes).ok())
    }

    /// Fails if an index or the known end names a record between the file's last one and `end_offset`, where the next
    /// segment begins. Call it before the indexes are rebuilt, which destroys evidence. Waits for the disk.
    pub(crate) fn check_end(&self, end_offset: Offset) -> Result<(), ReadError> {
        let (by_offset, by_time) = {
            let indexes = self.indexes.read();
            (indexes.offsets.last(), indexes.times.last())
        };
        // Kafka preallocates its indexes with zeros.
        let by_offset = self
            .if_readable(by_offset)?
            .filter(|entry| entry.position > 0);
        let by_time = self
            .if_readable(by_time)?
            .filter(|entry| entry.timestamp > 0);
        let relative = [
            by_offset.map(|entry| entry.relative_offset),
            by_time.map(|entry| entry.relative_offset),
        ];
        let absolute = |relative: i32| self.base_offset.saturating_add(i64::from(relative));
        let offsets = relative.into_iter().flatten().map(absolute);
        let offsets = offsets.chain(self.known_end().map(|end| end - 1));
        let Some(indexed) = offsets.filter(|offset| *offset < end_offset).max() else {
            return Ok(());
        };
        let scan = self.scan_near(indexed);
        let scan = scan.or_else(|_index| self.scan(0, self.base_offset));
        let mut scan = scan.map_err(|e| self.read_error(e))?;
        while scan.next_offset() <= indexed {
            if scan.next().map_err(|stop| self.corrupt(stop))?.is_none() {
                return Err(ReadError::Storage(Error::Corrupt {
                    path: self.path(LogFileKind::Log),
                    position: scan.position(),
                    offset: scan.next_offset(),
                    reason: format!("the file ends before offset {indexed}, which it once had"),
                }));
            }
        }
        Ok(())
    }

    /// An index that is missing or malformed is no evidence. A temporary error must not hide the evidence, though.
    fn if_readable<E>(&self, entry: io::Result<Option<E>>) -> Result<Option<E>, ReadError> {
        match entry {
            Err(error) if is_short_of_resources(&error) => Err(self.read_error(error)),
            entry => Ok(entry.ok().flatten()),
        }
    }
}
