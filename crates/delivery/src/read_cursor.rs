//! Turns the offsets that a fetch wants into reads of the log, which are sized in bytes.
//!
//! A read that falls short is continued, never repeated. A read is not much larger than the previous delivery or than
//! half of what the fetch has read so far, so a wrong estimate wastes only in proportion to useful work.

use std::collections::VecDeque;

use types::{Offset, TimestampMs};

use crate::LogBatch;
use crate::ranges::Span;

/// Small new batches are read this far ahead. A smaller read is not cheaper, and the rest serves the next fetches.
const READ_AHEAD_BYTES: usize = 32 * 1024;
/// The default `index.interval.bytes`. Finding an offset reads this much, so a smaller gap is not worth skipping.
const SEEK_BYTES: usize = 4096;

/// What the latest reads of a share partition suggest for the next.
#[derive(Clone, Copy, Debug, Default)]
pub struct ReadSizeEstimate {
    bytes: usize,
    batch_count: usize,
    offset_count: usize,
    /// The size of the batches that the previous fetch has delivered.
    pub delivered_bytes: usize,
}

impl ReadSizeEstimate {
    /// The average size of a batch, or 0 before the first read.
    #[must_use]
    pub fn batch_bytes(&self) -> usize {
        self.bytes.div_ceil(self.batch_count.max(1))
    }

    /// The number of batches that have this many offsets, rounded up.
    fn batches_for(&self, offset_count: i64) -> usize {
        let offset_count = usize::try_from(offset_count).unwrap_or(0);
        offset_count
            .saturating_mul(self.batch_count)
            .div_ceil(self.offset_count.max(1))
    }
}

/// The reads that one fetch has yet to make from one partition.
#[derive(Debug)]
pub struct ShareReadCursor {
    /// The offsets to read, in ascending order.
    pub(crate) spans: VecDeque<Span>,
    /// From this offset on, a batch with a later timestamp than this waits for the delivery delay.
    pub(crate) delayed: Option<(Offset, TimestampMs)>,
    /// Whether the next fetch is likely to continue behind the last span.
    pub(crate) reads_ahead: bool,
    /// Whether the spans include all available records.
    pub(crate) takes_all: bool,
    pub(crate) read_bytes: usize,
}

impl ShareReadCursor {
    /// The offset and the size of the next read, for a fetch that may return `max_bytes` in all. A read returns its first
    /// batch whatever the size, so 0 stands for exactly one batch.
    #[must_use]
    pub fn next_read(
        &self,
        estimate: &ReadSizeEstimate,
        max_bytes: usize,
    ) -> Option<(Offset, usize)> {
        let Span { start, mut end } = *self.spans.front()?;
        let batch_bytes = estimate.batch_bytes().max(1);
        let left_bytes = max_bytes.saturating_sub(self.read_bytes);
        if self.read_bytes > 0 && left_bytes < batch_bytes {
            return None;
        }
        for span in self.spans.iter().skip(1) {
            if estimate.batches_for(span.start - end) > SEEK_BYTES / batch_bytes {
                break;
            }
            end = span.end;
        }
        let trusted_bytes = estimate
            .delivered_bytes
            .max(self.read_bytes / 2)
            .max(SEEK_BYTES);
        let trusted_count = (trusted_bytes + batch_bytes / 2) / batch_bytes;
        let count = estimate.batches_for(end - start).min(trusted_count);
        let is_small = batch_bytes <= READ_AHEAD_BYTES / 2;
        let size = if self.reads_ahead && is_small && Some(end) == self.end_offset() {
            count * batch_bytes + READ_AHEAD_BYTES
        } else if count > 1 {
            // Batches differ a little, and one that is cut off has to be read again.
            count * batch_bytes + batch_bytes / 8
        } else {
            0
        };
        Some((start, size.min(left_bytes)))
    }

    /// Moves behind the result of a read: `batches`, which take `bytes`. Without any, the log has ended.
    pub fn advance(&mut self, batches: &[LogBatch], bytes: usize, estimate: &mut ReadSizeEstimate) {
        let (Some(first), Some(last)) = (batches.first(), batches.last()) else {
            return self.spans.clear();
        };
        let end = last.last_offset + 1;
        self.read_bytes += bytes;
        (estimate.bytes, estimate.batch_count) = (bytes, batches.len());
        estimate.offset_count = usize::try_from(end - first.first_offset).unwrap_or(usize::MAX);
        while self.spans.pop_front_if(|span| span.end <= end).is_some() {}
        if let Some(span) = self.spans.front_mut() {
            span.start = span.start.max(end);
        }
        if let Some((from, due_ms)) = self.delayed
            && batches
                .iter()
                .any(|batch| batch.last_offset >= from && batch.max_timestamp > due_ms)
        {
            self.spans.clear();
        }
    }

    /// The exclusive end of the offsets that are left to read.
    #[must_use]
    pub fn end_offset(&self) -> Option<Offset> {
        self.spans.back().map(|span| span.end)
    }

    /// The size of the batches that were read so far.
    #[must_use]
    pub fn read_bytes(&self) -> usize {
        self.read_bytes
    }

    /// Whether all available records were read, so that a fetch can get more only by waiting.
    #[must_use]
    pub fn has_read_all(&self) -> bool {
        self.takes_all && self.spans.is_empty()
    }
}
