//! What a reader asks of a segment.

use types::Offset;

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
    pub(crate) index_interval_bytes: u64,
}
