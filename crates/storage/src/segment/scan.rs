//! Scans the batches of a log file in constant memory. The file may be damaged.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use crc_fast::{CrcAlgorithm, Digest};
use protocol::records::{BatchHeader, HEADER_LEN};
use types::Offset;

use crate::disk::DiskFile;

/// Bytes per read.
const WINDOW_BYTES: usize = 128 * 1024;
/// Position in a batch of the first byte that its checksum covers.
const CRC_START: usize = 21;

/// A batch header and its position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ScannedBatch {
    pub(crate) position: u64,
    pub(crate) header: BatchHeader,
}

impl ScannedBatch {
    /// Position of the next batch.
    pub(crate) fn end(&self) -> u64 {
        self.position + self.header.size_in_bytes() as u64
    }
}

/// Why a scan stopped before the end.
#[derive(Debug)]
pub(crate) enum ScanStopReason {
    /// The disk returned an error.
    Io(io::Error),
    /// There is no valid batch at `position` that continues the log at `offset`.
    Bad {
        position: u64,
        offset: Offset,
        reason: String,
    },
}

impl From<io::Error> for ScanStopReason {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// Which checksums a scan verifies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ChecksumPolicy {
    /// Only headers are read, and no checksum is verified.
    Nothing,
    /// Only the checksum of the file's last batch. A killed process can leave only that batch
    /// incomplete, because what `write(2)` accepted of the others is in the page cache.
    Last,
    /// The checksums of all batches.
    Everything,
}

/// A sequential scan over the batches of a log file.
#[derive(Debug)]
pub(crate) struct SegmentScan {
    file: Arc<dyn DiskFile>,
    /// The segment's base offset.
    base_offset: Offset,
    /// Position of the next batch.
    position: u64,
    /// Where the scan ends.
    end: u64,
    /// The lowest offset that the next batch may have.
    next_offset: Offset,
    /// Whether each batch must begin where the one before it ends.
    is_contiguous: bool,
    /// Whether `next_offset` is such an end, or the beginning of the file.
    has_predecessor: bool,
    verify: ChecksumPolicy,
    window: Vec<u8>,
    window_position: u64,
    /// Bytes per read. Smaller if batches are large and only headers are needed.
    window_bytes: usize,
}

impl SegmentScan {
    /// Scans the headers from `position`, which must be a batch boundary, to `end`. `next_offset` is the lowest offset
    /// that the first batch may have.
    pub(crate) fn headers(
        file: Arc<dyn DiskFile>,
        base_offset: Offset,
        position: u64,
        end: u64,
        next_offset: Offset,
    ) -> Self {
        Self {
            file,
            base_offset,
            position,
            end,
            next_offset,
            is_contiguous: false,
            has_predecessor: position == 0,
            verify: ChecksumPolicy::Nothing,
            window: Vec::new(),
            window_position: 0,
            window_bytes: WINDOW_BYTES,
        }
    }

    /// Treats a gap as damage.
    pub(crate) fn without_gaps(mut self) -> Self {
        self.is_contiguous = true;
        self
    }

    /// Ends at this position at the latest.
    pub(crate) fn up_to(mut self, position: u64) -> Self {
        self.end = self.end.min(position).max(self.position);
        self
    }

    /// Reads only one header at first.
    pub(crate) fn reading_little(mut self) -> Self {
        self.window_bytes = HEADER_LEN;
        self
    }

    /// Also verifies checksums, from the next batch on.
    pub(crate) fn verify(&mut self, verify: ChecksumPolicy) {
        self.verify = verify;
        self.window_bytes = WINDOW_BYTES;
    }

    /// Position after the last valid batch.
    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    /// The offset after the last valid batch. Exclusive.
    pub(crate) fn next_offset(&self) -> Offset {
        self.next_offset
    }

    /// The next batch; `None` at the end.
    pub(crate) fn next(&mut self) -> Result<Option<ScannedBatch>, ScanStopReason> {
        if self.position >= self.end {
            return Ok(None);
        }
        let header = self.header()?;
        let scanned = ScannedBatch {
            position: self.position,
            header,
        };
        let verifies = match self.verify {
            ChecksumPolicy::Nothing => false,
            ChecksumPolicy::Last => scanned.end() >= self.end,
            ChecksumPolicy::Everything => true,
        };
        if verifies {
            let computed = self.crc(&scanned)?;
            if computed != header.crc {
                let stored = header.crc;
                let reason = format!("crc is {computed:#010x}, the header says {stored:#010x}");
                return Err(self.bad(reason));
            }
        } else {
            let is_large = header.size_in_bytes() > WINDOW_BYTES / 4;
            self.window_bytes = if is_large { HEADER_LEN } else { WINDOW_BYTES };
        }
        self.position = scanned.end();
        self.next_offset = header.next_offset();
        self.has_predecessor = true;
        Ok(Some(scanned))
    }

    /// As [`Self::next`], but stops before a batch whose base offset, which no checksum covers, has been raised. It
    /// differs from a batch after a gap in that it would fit exactly between its neighbours, or reaches beyond
    /// `gaps_end`. `next_base` is the base offset of the next segment.
    pub(crate) fn next_in_place(
        &mut self,
        next_base: Option<Offset>,
        gaps_end: Offset,
    ) -> Result<Option<ScannedBatch>, ScanStopReason> {
        let expected = self.next_offset;
        let scanned = self.next()?;
        let Some(ScannedBatch { position, header }) =
            scanned.filter(|batch| batch.header.base_offset > expected)
        else {
            return Ok(scanned);
        };
        let following = if self.position < self.end {
            let bytes = self.window_at(self.position, HEADER_LEN)?;
            BatchHeader::parse(bytes).ok().map(|next| next.base_offset)
        } else {
            next_base
        };
        let would_fit = following == Some(header.next_offset() - (header.base_offset - expected));
        if !would_fit && header.next_offset() <= gaps_end.min(next_base.unwrap_or(Offset::MAX)) {
            return Ok(scanned);
        }
        (self.position, self.next_offset) = (position, expected);
        Err(self.bad(format!(
            "the batch at offset {expected} claims offset {}",
            header.base_offset
        )))
    }

    /// Whether the rest of the file is a prefix of one batch, as an interrupted write leaves it. A batch with a raised length looks
    /// the same, but its checksum matches at its true end.
    pub(crate) fn is_at_incomplete_batch(&self) -> io::Result<bool> {
        let mut rest = vec![
            0;
            usize::try_from(self.end - self.position)
                .unwrap_or(0)
                .min(HEADER_LEN)
        ];
        self.file.read_at(&mut rest, self.position)?;
        let header = match BatchHeader::parse(&rest) {
            Ok(header) if header.size_in_bytes() as u64 > self.end - self.position => header,
            _ => return Ok(rest.len() < HEADER_LEN),
        };
        rest.resize(usize::try_from(self.end - self.position).unwrap_or(0), 0);
        self.file.read_at(&mut rest, self.position)?;
        let following = header.next_offset().to_be_bytes();
        let ends = (HEADER_LEN..=rest.len())
            .filter(|end| *end == rest.len() || rest[*end..].starts_with(&following));
        let (mut digest, mut from) = (Digest::new(CrcAlgorithm::Crc32Iscsi), CRC_START);
        for end in ends {
            digest.update(&rest[std::mem::replace(&mut from, end)..end]);
            if digest.finalize() == u64::from(header.crc) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Reads a complete batch that was scanned.
    pub(crate) fn read_batch(&self, scanned: &ScannedBatch) -> io::Result<Bytes> {
        let size_bytes = scanned.header.size_in_bytes();
        let start = scanned.position.checked_sub(self.window_position);
        let start = start.and_then(|start| usize::try_from(start).ok());
        if let Some(bytes) = start.and_then(|start| self.window.get(start..start + size_bytes)) {
            return Ok(Bytes::copy_from_slice(bytes));
        }
        let mut bytes = vec![0; size_bytes];
        let read = self.file.read_at(&mut bytes, scanned.position)?;
        bytes.truncate(read);
        Ok(bytes.into())
    }

    fn bad(&self, reason: impl Into<String>) -> ScanStopReason {
        ScanStopReason::Bad {
            position: self.position,
            offset: self.next_offset,
            reason: reason.into(),
        }
    }

    fn header(&mut self) -> Result<BatchHeader, ScanStopReason> {
        let bytes = self.window_at(self.position, HEADER_LEN)?;
        let header = BatchHeader::parse(bytes).map_err(|e| self.bad(e.to_string()))?;
        let size = header.size_in_bytes() as u64;
        let rest = self.end - self.position;
        if size > rest {
            return Err(self.bad(format!(
                "the batch needs {size} bytes, but the file has {rest} left"
            )));
        }
        let is_gap =
            self.is_contiguous && self.has_predecessor && header.base_offset > self.next_offset;
        if header.base_offset < self.next_offset || header.last_offset_delta < 0 || is_gap {
            let (base, last) = (header.base_offset, header.last_offset());
            return Err(self.bad(format!("offsets {base} to {last} do not continue the log")));
        }
        if header.last_offset() - self.base_offset > i64::from(i32::MAX) {
            let last = header.last_offset();
            return Err(self.bad(format!(
                "offset {last} is too far from the segment's base offset"
            )));
        }
        Ok(header)
    }

    fn crc(&mut self, scanned: &ScannedBatch) -> Result<u32, ScanStopReason> {
        let mut position = scanned.position + CRC_START as u64;
        let end = scanned.end();
        let mut digest = Digest::new(CrcAlgorithm::Crc32Iscsi);
        while position < end {
            let rest = usize::try_from(end - position).unwrap_or(usize::MAX);
            let window = self.window_at(position, 1)?;
            let chunk = window.get(..rest.min(window.len())).unwrap_or_default();
            if chunk.is_empty() {
                return Err(self.bad("the file ends in the middle of the batch"));
            }
            digest.update(chunk);
            position += chunk.len() as u64;
        }
        Ok(u32::try_from(digest.finalize()).unwrap_or(0))
    }

    /// The bytes in memory from `position` on: at least `wanted` bytes, unless the file ends before.
    fn window_at(&mut self, position: u64, wanted: usize) -> Result<&[u8], ScanStopReason> {
        let in_window = position
            .checked_sub(self.window_position)
            .and_then(|start| usize::try_from(start).ok())
            .filter(|start| start + wanted <= self.window.len());
        let start = match in_window {
            Some(start) => start,
            None => {
                self.fill_window(position)?;
                0
            }
        };
        Ok(self.window.get(start..).unwrap_or_default())
    }

    fn fill_window(&mut self, position: u64) -> io::Result<()> {
        let rest = usize::try_from(self.end - position).unwrap_or(usize::MAX);
        self.window.resize(rest.min(self.window_bytes), 0);
        let read = self.file.read_at(&mut self.window, position)?;
        self.window.truncate(read);
        self.window_position = position;
        Ok(())
    }
}
