//! Reads complete batches from a segment.
//!
//! ```text
//!  index entry     offset wanted                       max_bytes, or max_offset_exclusive
//!      ▼               ▼                                   ▼
//!  ────[batch][batch][batch][batch][batch][batch][batch][batch]──
//!      `------------------- one read ----------------------'
//!                    `------- returned: a slice of it ------'
//! ```

use std::io;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use protocol::records::{BatchHeader, HEADER_LEN};
use types::{LeaderEpoch, Offset};

use super::LogSegment;
use super::buffers::PooledReadBuffer;
use super::damage::PreviousBatch;
use super::index::OffsetEntry;
use crate::disk::DiskFile;
use crate::files::names::LogFileKind;
use crate::{Error, ReadError};

/// Whether a read may wait for the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SegmentReadMode {
    Blocking,
    /// Reads from the page cache only.
    Cached,
}

/// A read request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReadRequest {
    pub(crate) offset: Offset,
    pub(crate) max_bytes: usize,
    pub(crate) max_offset_exclusive: Offset,
    pub(crate) min_one_batch: bool,
    pub(crate) mode: SegmentReadMode,
    /// Whether the checksums of bytes that may have come from the disk are verified.
    pub(crate) verifies_crc: bool,
    /// Whether a blocking read bypasses the page cache. It then verifies all checksums.
    pub(crate) is_direct: bool,
    pub(crate) index_interval_bytes: u64,
    /// The next segment's base offset, or else the reader's log end offset.
    pub(crate) segment_end_offset: Offset,
    /// The log's latest leader epoch, if the epochs of batches are checked.
    pub(crate) epoch_max: Option<LeaderEpoch>,
}

/// The result of a read: complete batches of one segment.
#[derive(Debug, Clone)]
pub(crate) struct FoundBatches {
    pub(crate) bytes: Bytes,
    pub(crate) first_offset: Offset,
    /// Exclusive.
    pub(crate) next_offset: Offset,
    /// Whether the bytes may have come from the disk, so that their checksums were verified.
    pub(crate) is_from_disk: bool,
    pub(crate) may_have_empty_batch: bool,
}

impl FoundBatches {
    /// The requested batch exists but must not be returned, so later ones must not be either.
    fn nothing(wanted: &ReadRequest) -> Self {
        Self {
            bytes: Bytes::new(),
            first_offset: wanted.offset,
            next_offset: wanted.offset,
            is_from_disk: false,
            may_have_empty_batch: false,
        }
    }
}

/// The part of a buffer that is returned.
#[derive(Debug, Default)]
struct Part {
    start: usize,
    end: usize,
    first_offset: Offset,
    next_offset: Offset,
    has_empty_batch: bool,
}

impl Part {
    /// A slice of the buffer, or a copy if the slice would keep more than twice its size in memory.
    fn of(&self, buffer: &Bytes) -> Bytes {
        let part = buffer.slice(self.start..self.end);
        if part.len() < buffer.len() / 2 {
            return Bytes::copy_from_slice(&part);
        }
        part
    }
}

/// The result of searching a buffer for the requested batches.
enum SearchResult {
    /// These batches were found.
    Part(Part),
    /// The first batch is too large, or beyond the allowed end.
    Nothing,
    /// Not found yet. Continue `skip` bytes further, with a buffer of `at_least` bytes.
    Continue { skip: u64, at_least: usize },
}

/// Bytes from the file.
struct Content {
    bytes: Bytes,
    position: u64,
    /// The value of [`LogSegment::disk_reads`] before they were read: see [`LogSegment::verify`].
    disk_reads: u64,
}

/// Where the search for a batch begins.
pub(super) struct Start {
    pub(super) position: u64,
    /// How many bytes further the requested batch may be.
    pub(super) slack: usize,
    /// The offset of the index entry that the position comes from, which may be wrong.
    indexed_offset: Option<Offset>,
    /// The lowest offset that the batch at `position` may have.
    offset_min: Offset,
}

impl LogSegment {
    /// Reads from the batch that contains `wanted.offset`, or from the next one. Returns `None` if this segment has no
    /// such batch, and no bytes if the batch must not be returned.
    pub(crate) fn read(&self, wanted: &ReadRequest) -> Result<Option<FoundBatches>, ReadError> {
        let result = self.search(wanted);
        if self.is_changed() {
            return Err(ReadError::Changed);
        }
        match result {
            // A blocking read will find the damage and report it.
            Err(ReadError::Storage(_)) if wanted.mode == SegmentReadMode::Cached => {
                Err(ReadError::WouldBlock)
            }
            Err(error @ ReadError::Storage(Error::Corrupt { .. })) => {
                self.damage.mark_found();
                Err(error)
            }
            result => result,
        }
    }

    fn search(&self, wanted: &ReadRequest) -> Result<Option<FoundBatches>, ReadError> {
        if wanted.mode == SegmentReadMode::Cached && self.damage.are_headers_unchecked() {
            return Err(ReadError::WouldBlock);
        }
        self.check_headers().map_err(|error| {
            if error.is_not_found() {
                ReadError::Changed
            } else {
                error.into()
            }
        })?;
        let start = self.locate(wanted)?;
        let mut result = self.read_from(&start, wanted);
        let is_blocking = wanted.mode == SegmentReadMode::Blocking;
        let is_corrupt = matches!(result, Err(ReadError::Storage(Error::Corrupt { .. })));
        if start.indexed_offset.is_some() && is_corrupt && is_blocking {
            self.check_end(wanted.segment_end_offset)?;
            // The damage may be in the index only.
            if self.may_rebuild_indexes() {
                self.rebuild_indexes(wanted.index_interval_bytes)?;
                result = self.read_from(&self.locate(wanted)?, wanted);
            }
        }
        let mut found = result?;
        let offset = wanted.offset.max(self.base_offset());
        let first_offset = found.as_ref().map(|found| found.first_offset);
        if first_offset.unwrap_or(wanted.segment_end_offset) <= offset {
            return Ok(found);
        }
        if start.indexed_offset.is_some() {
            // If the gap comes from a lowered offset in the indexed batch, only the batch before it shows that.
            let offset = offset - 1;
            let earlier = self.locate(&ReadRequest { offset, ..*wanted })?;
            if earlier.position < start.position {
                found = self.read_from(&earlier, wanted)?;
            }
        }
        if found.is_none() {
            if !is_blocking {
                return Err(ReadError::WouldBlock);
            }
            self.check_end(wanted.segment_end_offset)?;
        }
        Ok(found)
    }

    /// Returns `true` once per segment, so that a damaged log is not scanned again and again.
    pub(crate) fn may_rebuild_indexes(&self) -> bool {
        let may = !self.is_changed() && !self.is_rebuilt.swap(true, Ordering::Relaxed);
        if may {
            let path = self.path(LogFileKind::OffsetIndex);
            tracing::warn!(
                path = %path.display(),
                "index does not match its segment; rebuilding it"
            );
        }
        may
    }

    fn read_from(
        &self,
        start: &Start,
        wanted: &ReadRequest,
    ) -> Result<Option<FoundBatches>, ReadError> {
        let size_bytes = self.size_bytes();
        let file = self.open_file().map_err(|e| self.read_error(e))?;
        let mut position = start.position;
        let mut at_least = HEADER_LEN.saturating_add(start.slack);
        let mut is_guess = start.indexed_offset.is_some();
        if is_guess && position >= size_bytes {
            return Err(self.bad(
                position,
                wanted,
                "the index points beyond the end of the segment",
            ));
        }
        let mut previous = PreviousBatch {
            next_offset: start.offset_min,
            epoch: None,
            indexed_offset: start.indexed_offset,
        };
        while position < size_bytes {
            let rest = usize::try_from(size_bytes - position).unwrap_or(usize::MAX);
            if rest < HEADER_LEN {
                return Err(self.bad(position, wanted, "the file ends within a batch header"));
            }
            let slack = if is_guess { start.slack } else { 0 };
            let length = wanted
                .max_bytes
                .saturating_add(slack)
                .max(at_least)
                .min(rest);
            let content = self.read_buffer(&*file, position, length, wanted)?;
            if is_guess {
                self.check_guess(&content.bytes, position, wanted)?;
                is_guess = false;
            }
            match self.walk(&content.bytes, position, size_bytes, &mut previous, wanted)? {
                SearchResult::Part(part) => return self.found(&content, &part, wanted).map(Some),
                SearchResult::Nothing => return Ok(Some(FoundBatches::nothing(wanted))),
                SearchResult::Continue {
                    skip,
                    at_least: needed,
                } => {
                    position += skip;
                    at_least = needed;
                }
            }
        }
        Ok(None)
    }

    /// The position of a batch boundary at or before the requested batch.
    pub(super) fn locate(&self, wanted: &ReadRequest) -> Result<Start, ReadError> {
        let exact = |position, offset_min| Start {
            position,
            offset_min,
            slack: 0,
            indexed_offset: None,
        };
        if wanted.offset <= self.base_offset() {
            return Ok(exact(0, self.base_offset()));
        }
        if let Some(position) = self.cursors.find(wanted.offset) {
            return Ok(exact(position, wanted.offset));
        }
        let entry = match (self.floor_in_memory(wanted.offset), wanted.mode) {
            (Some(entry), _) => entry,
            (None, SegmentReadMode::Cached) => return Err(ReadError::WouldBlock),
            (None, SegmentReadMode::Blocking) => self.floor(wanted)?,
        };
        let slack = usize::try_from(wanted.index_interval_bytes).unwrap_or(0) + HEADER_LEN;
        Ok(Start {
            position: entry.map_or(0, |entry| u64::try_from(entry.position).unwrap_or(0)),
            slack,
            indexed_offset: entry.map(|it| self.base_offset() + i64::from(it.relative_offset)),
            offset_min: self.base_offset(),
        })
    }

    /// The last index entry at or below `offset`, if memory is enough to find it; `Some(None)` if there is no such
    /// entry.
    fn floor_in_memory(&self, offset: Offset) -> Option<Option<OffsetEntry>> {
        let indexes = self.indexes.read();
        let entry = indexes.offsets.floor_in_memory(self.relative(offset));
        (entry.is_some() || indexes.offsets.is_all_in_memory()).then_some(entry)
    }

    /// The same, but also searches the file.
    fn floor(&self, wanted: &ReadRequest) -> Result<Option<OffsetEntry>, ReadError> {
        let key = self.relative(wanted.offset);
        let mut entry = self.indexes.read().offsets.floor(key);
        let is_missing = |e: &io::Error| e.kind() == io::ErrorKind::NotFound;
        if entry.as_ref().is_err_and(is_missing) && self.may_rebuild_indexes() {
            self.rebuild_indexes(wanted.index_interval_bytes)?;
            entry = self.indexes.read().offsets.floor(key);
        }
        match entry {
            Ok(entry) => Ok(entry),
            Err(error) if is_missing(&error) => Err(ReadError::Changed),
            Err(error) => Err(Error::io(&self.path(LogFileKind::OffsetIndex), error).into()),
        }
    }

    fn read_buffer(
        &self,
        file: &dyn DiskFile,
        position: u64,
        length: usize,
        wanted: &ReadRequest,
    ) -> Result<Content, ReadError> {
        let is_behind = position + (length as u64) < self.size_bytes();
        if wanted.mode == SegmentReadMode::Cached
            && is_behind
            && self.cold.take_read(position, length)
        {
            return Err(ReadError::WouldBlock);
        }
        let mut buffer = PooledReadBuffer::new(length);
        if wanted.mode == SegmentReadMode::Blocking && !wanted.is_direct {
            self.on_read_from_disk(position);
        }
        let disk_reads = self.disk_reads();
        let read = match wanted.mode {
            SegmentReadMode::Blocking if wanted.is_direct => {
                let own = self.disk.open_to_read(&self.path(LogFileKind::Log));
                own.and_then(|own| own.read_direct_at(buffer.as_mut(), position))
            }
            SegmentReadMode::Blocking => file.read_at(buffer.as_mut(), position),
            SegmentReadMode::Cached => file.read_cached_at(buffer.as_mut(), position),
        };
        match read.map_err(|e| self.read_error(e)) {
            Ok(read) if read == length => Ok(Content {
                bytes: buffer.freeze(),
                position,
                disk_reads,
            }),
            // The missing bytes may be on the disk, so the read has to be repeated in blocking mode.
            Ok(_) | Err(ReadError::WouldBlock) if wanted.mode == SegmentReadMode::Cached => {
                self.on_read_from_disk(position);
                self.cold.on_miss(self.size_bytes());
                Err(ReadError::WouldBlock)
            }
            Ok(read) => Err(self.bad(position + read as u64, wanted, "unexpected end of file")),
            Err(error) => Err(error),
        }
    }

    /// Checks a position from the index. An index entry has the last offset of its batch, so that batch cannot begin
    /// beyond the requested offset.
    fn check_guess(
        &self,
        buffer: &[u8],
        position: u64,
        wanted: &ReadRequest,
    ) -> Result<(), ReadError> {
        let header = BatchHeader::parse(buffer).map_err(|e| self.bad(position, wanted, e))?;
        if header.base_offset < self.base_offset() || header.base_offset > wanted.offset {
            let reason = format!("the index points to offset {}", header.base_offset);
            return Err(self.bad(position, wanted, reason));
        }
        Ok(())
    }

    fn walk(
        &self,
        buffer: &[u8],
        position: u64,
        size_bytes: u64,
        previous: &mut PreviousBatch,
        wanted: &ReadRequest,
    ) -> Result<SearchResult, ReadError> {
        let mut at = 0;
        let mut part: Option<Part> = None;
        loop {
            let rest = buffer.get(at..).unwrap_or_default();
            let here = position + at as u64;
            if rest.len() < HEADER_LEN {
                break;
            }
            let header = BatchHeader::parse(rest).map_err(|e| self.bad(here, wanted, e))?;
            let size = header.size_in_bytes();
            if here + size as u64 > size_bytes {
                let reason =
                    format!("the batch of {size} bytes extends beyond the end of the segment");
                return Err(self.bad(here, wanted, reason));
            }
            if !self.is_in_order(&header, *previous, (here, rest), wanted)? {
                let (base, epoch) = (header.base_offset, header.partition_leader_epoch);
                // After a decrease of the epoch, the batch before may be the damaged one.
                let intact = part.filter(|_| previous.epoch <= Some(epoch));
                let reason = format!("offset {base} in leader epoch {epoch} is out of order");
                let error = self.bad(here, wanted, reason);
                return intact.map(SearchResult::Part).ok_or(error);
            }
            let is_before = header.next_offset() <= wanted.offset;
            if part.is_none() && is_before {
                at += size;
                *previous = PreviousBatch::of(&header);
                continue;
            }
            if header.next_offset() > wanted.max_offset_exclusive {
                return Ok(part.map_or(SearchResult::Nothing, SearchResult::Part));
            }
            let is_first = part.is_none();
            let start = part.as_ref().map_or(at, |part| part.start);
            if at + size - start > wanted.max_bytes && !(is_first && wanted.min_one_batch) {
                return Ok(part.map_or(SearchResult::Nothing, SearchResult::Part));
            }
            if size > rest.len() {
                break;
            }
            let part = part.get_or_insert(Part {
                start,
                first_offset: header.base_offset,
                ..Part::default()
            });
            at += size;
            *previous = PreviousBatch::of(&header);
            part.end = at;
            part.next_offset = header.next_offset();
            part.has_empty_batch |= header.record_count == 0;
        }
        match part {
            Some(part) => Ok(SearchResult::Part(part)),
            None => Ok(continue_at(buffer, at)),
        }
    }

    fn found(
        &self,
        content: &Content,
        part: &Part,
        wanted: &ReadRequest,
    ) -> Result<FoundBatches, ReadError> {
        let mut bytes = part.of(&content.bytes);
        let mut next_offset = part.next_offset;
        let start = content.position + part.start as u64;
        let verified = self.verify(&bytes, start, content.disk_reads, wanted)?;
        if let Some(intact) = &verified {
            bytes.truncate(intact.len);
            next_offset = intact.next_offset;
        }
        let end = start + bytes.len() as u64;
        self.cursors.advance(wanted.offset, next_offset, end);
        Ok(FoundBatches {
            bytes,
            first_offset: part.first_offset,
            next_offset,
            is_from_disk: verified.is_some(),
            may_have_empty_batch: part.has_empty_batch,
        })
    }

    pub(super) fn bad(
        &self,
        position: u64,
        wanted: &ReadRequest,
        reason: impl ToString,
    ) -> ReadError {
        ReadError::Storage(Error::Corrupt {
            path: self.path(LogFileKind::Log),
            position,
            offset: wanted.offset,
            reason: reason.to_string(),
        })
    }

    /// If a file does not exist, retention or a truncation has removed it.
    pub(super) fn read_error(&self, error: io::Error) -> ReadError {
        match error.kind() {
            io::ErrorKind::WouldBlock => ReadError::WouldBlock,
            io::ErrorKind::NotFound => ReadError::Changed,
            _ => Error::io(&self.path(LogFileKind::Log), error).into(),
        }
    }
}

/// Where to continue if the buffer ended before a batch that can be returned.
fn continue_at(buffer: &[u8], at: usize) -> SearchResult {
    let rest = buffer.get(at..).unwrap_or_default();
    let at_least = BatchHeader::parse(rest).map_or(HEADER_LEN, |header| header.size_in_bytes());
    SearchResult::Continue {
        skip: at as u64,
        at_least,
    }
}
