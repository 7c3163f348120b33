//! Finds batches that can be sent straight from the page cache, and sends them.
//!
//! Only batches that need no verification qualify. In every other case, and at any sign of damage, the caller falls back
//! to an ordinary read, which reports it.

use std::io;
use std::ops::Range;
use std::os::fd::BorrowedFd;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::records::{BatchHeader, HEADER_LEN};
use protocol::wire::FileRegion;
use tracing::info;
use types::Offset;

use super::{LogSegment, ReadRequest, SegmentReadMode};
use crate::disk::DiskFile;
use crate::files::names::LogFileKind;

/// Fewer bytes are copied, because a region takes several system calls of its own.
const REGION_BYTES_MIN: u64 = 128 * 1024;
/// Each batch header takes a system call, which costs about as much as copying this many bytes.
const BYTES_PER_HEADER_MIN: u64 = 4096;
/// This many headers are read whatever the size of their batches.
const FREE_HEADER_COUNT: u64 = 8;
/// A region that has left the page cache is loaded in steps of this size, which its connection holds in memory.
const LOAD_BYTES: usize = 256 * 1024;

/// Complete batches of one segment that are still in its file.
#[derive(Debug, Clone)]
pub struct RegionRead {
    /// The batches, the first of which contains the requested offset. All have records.
    pub region: Arc<dyn FileRegion>,
    /// Base offset of the first batch.
    pub first_offset: Offset,
    /// The offset after the last batch.
    pub next_offset: Offset,
}

#[derive(Debug)]
struct SegmentRegion {
    segment: Arc<LogSegment>,
    /// Kept open, so that retention and compaction do not interrupt a response.
    file: Arc<dyn DiskFile>,
    positions: Range<u64>,
    /// A request for exactly these batches.
    wanted: ReadRequest,
    /// The batch boundary at which the last load ended: its distance from the region's start, and its offset.
    loaded_to: Mutex<(usize, Offset)>,
}

impl LogSegment {
    /// The batches that [`LogSegment::read`] would return, if they are many, large, verified and in the page cache.
    pub(crate) fn find_region(self: &Arc<Self>, wanted: &ReadRequest) -> Option<RegionRead> {
        if self.damage.is_found() || self.damage.are_headers_unchecked() {
            return None;
        }
        let start = self.locate(wanted).ok()?;
        let max_bytes = wanted.max_bytes as u64;
        // An index entry may point to the batch before the requested one, which can be as large as the read.
        let skipped_bytes = if start.slack > 0 { max_bytes } else { 0 };
        let end = start
            .position
            .saturating_add(skipped_bytes)
            .saturating_add(max_bytes);
        let searched = start.position..end.min(self.size_bytes());
        if max_bytes < REGION_BYTES_MIN || searched.end < searched.start + REGION_BYTES_MIN {
            return None;
        }
        let file = self.open_file().ok()?;
        // The order matters: bytes that another thread is reading from the disk are marked as unverified.
        if !file.is_cached(&searched) || (wanted.verifies_crc && !self.is_verified(&searched)) {
            return None;
        }
        let (positions, offsets) = self.walk_headers(&*file, &searched, wanted)?;
        if positions.end - positions.start < REGION_BYTES_MIN || self.is_changed() {
            return None;
        }
        self.cursors
            .advance(wanted.offset, offsets.end, positions.end);
        let region = SegmentRegion {
            segment: Arc::clone(self),
            file,
            positions,
            wanted: ReadRequest {
                max_offset_exclusive: offsets.end,
                ..*wanted
            },
            loaded_to: Mutex::new((0, offsets.start)),
        };
        Some(RegionRead {
            region: Arc::new(region),
            first_offset: offsets.start,
            next_offset: offsets.end,
        })
    }

    /// The positions and offsets of the requested batches within `searched`, which begins at a batch.
    fn walk_headers(
        &self,
        file: &dyn DiskFile,
        searched: &Range<u64>,
        wanted: &ReadRequest,
    ) -> Option<(Range<u64>, Range<Offset>)> {
        let mut position = searched.start;
        let mut first = None;
        let mut next_offset = self.base_offset();
        for header_count in 0.. {
            if position + HEADER_LEN as u64 > searched.end {
                break;
            }
            let walked_bytes = position - searched.start;
            if header_count >= FREE_HEADER_COUNT + walked_bytes / BYTES_PER_HEADER_MIN {
                return None;
            }
            let mut bytes = [0; HEADER_LEN];
            self.read_cached_exactly(file, &mut bytes, position).ok()?;
            let header = BatchHeader::parse(&bytes).ok()?;
            // An index entry that points beyond the requested offset is wrong.
            let skips_records =
                header_count == 0 && position > 0 && header.base_offset > wanted.offset;
            if header.base_offset < next_offset || skips_records {
                return None;
            }
            if first.is_none() && header.next_offset() > wanted.offset {
                first = Some((position, header.base_offset));
            }
            let end = position + header.size_in_bytes() as u64;
            let is_too_long = first.is_some_and(|(start, _)| end - start > wanted.max_bytes as u64);
            if is_too_long
                || end > searched.end
                || header.next_offset() > wanted.max_offset_exclusive
            {
                break;
            }
            // A fetch has to remove an empty batch, which it cannot do in a region.
            if first.is_some() && header.record_count == 0 {
                return None;
            }
            (position, next_offset) = (end, header.next_offset());
        }
        let (start, first_offset) = first?;
        Some((start..position, first_offset..next_offset))
    }

    pub(super) fn read_cached_exactly(
        &self,
        file: &dyn DiskFile,
        buffer: &mut [u8],
        position: u64,
    ) -> io::Result<()> {
        if file.read_cached_at(buffer, position).ok() == Some(buffer.len()) {
            return Ok(());
        }
        // A miss makes the kernel read ahead.
        self.on_read_from_disk(position);
        Err(needs_loading())
    }
}

fn needs_loading() -> io::Error {
    io::ErrorKind::Other.into()
}

impl SegmentRegion {
    /// The positions in the file of up to `max_bytes` from `offset` on.
    fn locate(&self, offset: usize, max_bytes: usize) -> Range<u64> {
        let start = self.positions.start + offset as u64;
        let end = start.saturating_add(max_bytes as u64);
        start..end.min(self.positions.end)
    }

    /// Call it once the bytes are known to be in memory. Another reader may have brought them back from the disk.
    fn check_intact(&self, positions: &Range<u64>) -> io::Result<()> {
        let is_verified = !self.wanted.verifies_crc || self.segment.is_verified(positions);
        if !is_verified || self.segment.may_be_truncated() {
            return Err(needs_loading());
        }
        Ok(())
    }
}

impl FileRegion for SegmentRegion {
    fn size_bytes(&self) -> usize {
        usize::try_from(self.positions.end - self.positions.start).unwrap_or(usize::MAX)
    }

    fn read_at(&self, buffer: &mut [u8], offset: usize) -> io::Result<()> {
        let positions = self.locate(offset, buffer.len());
        // A read that must not wait still starts the disk, and returns unverified bytes if the disk is quick enough.
        if !self.file.is_cached(&positions) {
            return Err(needs_loading());
        }
        self.segment
            .read_cached_exactly(&*self.file, buffer, positions.start)?;
        self.check_intact(&positions)
    }

    fn send_to(
        &self,
        socket: BorrowedFd<'_>,
        offset: usize,
        max_bytes: usize,
    ) -> io::Result<usize> {
        let positions = self.locate(offset, max_bytes);
        // `sendfile` would wait for the disk, and send what it reads there without verification.
        if !self.file.is_cached(&positions) {
            return Err(needs_loading());
        }
        self.check_intact(&positions)?;
        let sent_bytes = self.file.send_to(socket, &positions)?;
        // A segment is marked before it is truncated. What was sent may be wrong then, so the response must not continue.
        if self.segment.may_be_truncated() {
            return Err(io::ErrorKind::InvalidData.into());
        }
        Ok(sent_bytes)
    }

    fn load(&self, offset: usize) -> io::Result<Bytes> {
        loop {
            let (start, next_offset) = *self.loaded_to.lock();
            let wanted = ReadRequest {
                offset: next_offset,
                max_bytes: LOAD_BYTES,
                min_one_batch: true,
                ..self.wanted
            };
            // A blocking read marks the rest of the segment as unverified, which ends the regions of other responses.
            let found = self.segment.read(&wanted).or_else(|_| {
                let mode = SegmentReadMode::Blocking;
                self.segment.read(&ReadRequest { mode, ..wanted })
            });
            let found = found.map_err(|error| {
                let path = self.segment.path(LogFileKind::Log);
                info!(path = %path.display(), %error, "cannot complete a fetch response; closing its connection");
                io::Error::other(error)
            })?;
            let found = found.filter(|found| !found.bytes.is_empty());
            let found = found.ok_or(io::ErrorKind::UnexpectedEof)?;
            let end = start + found.bytes.len();
            if end > self.size_bytes() || start > offset {
                return Err(io::ErrorKind::InvalidData.into());
            }
            *self.loaded_to.lock() = (end, found.next_offset);
            if end > offset {
                return Ok(found.bytes.slice(offset - start..));
            }
        }
    }
}
