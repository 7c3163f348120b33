//! Reads a sealed segment batch by batch, in large steps.

use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{Batch, BatchError};
use types::Offset;

use crate::cleaner_throttler::{CleanerThrottler, CleaningAborted};
use crate::disk::DiskFile;
use crate::segment::LogSegment;
use crate::segment::scan::ScanStopReason;

/// The batches of a segment. Each one's checksum is verified, and that its offsets follow those of the batch before.
#[derive(Debug)]
pub(super) struct SegmentBatches {
    segment: Arc<LogSegment>,
    file: Arc<dyn DiskFile>,
    step_bytes: usize,
    /// Bytes that were read and not returned yet.
    buffer: Bytes,
    /// Position of the buffer's first byte in the segment.
    position: u64,
    end: u64,
    next_offset: Offset,
    /// Whether the next batch must begin exactly at `next_offset`.
    is_next_exact: bool,
    is_contiguous: bool,
}

impl SegmentBatches {
    /// Starts at the batch at `position`, the first one with offsets of `next_offset` or more.
    pub(super) fn new(
        segment: &Arc<LogSegment>,
        position: u64,
        next_offset: Offset,
        step_bytes: usize,
    ) -> Result<Self, CleaningAborted> {
        segment.check_headers()?;
        let file = segment.file().map_err(|e| segment.corrupt(e.into()))?;
        Ok(Self {
            segment: Arc::clone(segment),
            file,
            step_bytes,
            buffer: Bytes::new(),
            position,
            end: segment.size_bytes(),
            next_offset,
            is_next_exact: segment.entry().is_contiguous()
                && (position, next_offset) == (0, segment.base_offset()),
            is_contiguous: segment.entry().is_contiguous(),
        })
    }

    /// The position of the next batch.
    pub(super) fn position(&self) -> u64 {
        self.position
    }

    /// The next batch, `None` at the end.
    pub(super) fn next(
        &mut self,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<Option<Batch>, CleaningAborted> {
        if self.position >= self.end {
            if self.segment.known_end().is_some_and(|end| {
                end > self.next_offset || (self.is_next_exact && end < self.next_offset)
            }) {
                // A rewrite would turn the lost records into an ordinary gap.
                return Err(self.bad("the file has lost its last batches"));
            }
            return Ok(None);
        }
        let batch = match Batch::parse(&self.buffer) {
            Err(BatchError::Incomplete { needed, .. }) => {
                self.fill(needed, throttler)?;
                Batch::parse(&self.buffer)
            }
            parsed => parsed,
        };
        // The first read may have ended within the batch, so that only its header was complete.
        let batch = match batch {
            Err(BatchError::Incomplete { needed, .. }) => {
                self.fill(needed, throttler)?;
                Batch::parse(&self.buffer)
            }
            parsed => parsed,
        };
        let batch = batch.map_err(|error| self.bad(&error.to_string()))?;
        self.check(&batch)?;
        self.buffer = self.buffer.slice(batch.bytes.len()..);
        self.position += batch.bytes.len() as u64;
        self.next_offset = batch.header.next_offset();
        self.is_next_exact = self.is_contiguous;
        Ok(Some(batch))
    }

    /// Reads from the current position on: at least `needed` bytes, and fails if the segment has fewer.
    fn fill(
        &mut self,
        needed: usize,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        let rest = usize::try_from(self.end - self.position).unwrap_or(usize::MAX);
        if needed > rest {
            let reason = format!("the batch needs {needed} bytes, but the segment has {rest} left");
            return Err(self.bad(&reason));
        }
        let mut buffer = vec![0; needed.max(self.step_bytes).min(rest)];
        let read = self.file.read_at(&mut buffer, self.position);
        let read = read.map_err(|e| self.stopped(ScanStopReason::Io(e)))?;
        if read < buffer.len() {
            return Err(self.bad("unexpected end of file"));
        }
        self.buffer = buffer.into();
        throttler.spend(read)
    }

    fn check(&self, batch: &Batch) -> Result<(), CleaningAborted> {
        let header = &batch.header;
        let is_gap = self.is_next_exact && header.base_offset > self.next_offset;
        if header.base_offset < self.next_offset || is_gap || header.last_offset_delta < 0 {
            let (base, last) = (header.base_offset, header.last_offset());
            let reason = format!("offsets {base} to {last} do not continue the log");
            return Err(self.bad(&reason));
        }
        batch
            .check_crc()
            .map_err(|error| self.bad(&error.to_string()))
    }

    /// Marks the segment as damaged, and returns the error for the batch at the current position.
    pub(super) fn bad(&self, reason: &str) -> CleaningAborted {
        if !self.segment.is_changed() {
            self.segment.damage.mark_found();
        }
        self.bad_at(self.position, self.next_offset, reason)
    }

    /// The error for a damaged batch.
    pub(super) fn bad_at(&self, position: u64, offset: Offset, reason: &str) -> CleaningAborted {
        self.stopped(ScanStopReason::Bad {
            position,
            offset,
            reason: reason.to_owned(),
        })
    }

    /// A segment that was truncated or deleted meanwhile may contain anything, so its errors say nothing about the
    /// disk.
    fn stopped(&self, stop: ScanStopReason) -> CleaningAborted {
        if self.segment.is_changed() {
            return CleaningAborted::Changed;
        }
        self.segment.corrupt(stop).into()
    }
}
