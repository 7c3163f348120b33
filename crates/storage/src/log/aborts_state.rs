//! What a log keeps about its `.txnindex` files: see [`aborts`](super::aborts).

use std::sync::Arc;
use std::time::Duration;

use types::Offset;

use crate::Error;
use crate::segment::LogSegment;

/// The state of a log's index of aborted transactions.
#[derive(Debug, Default)]
pub(super) struct AbortIndexState {
    /// Whether the log is known to have had a transaction. Other logs have neither `.txnindex`
    /// files nor `known-aborts`.
    pub(super) is_kept: bool,
    /// The index may lack aborts whose marker is below this offset.
    pub(super) doubted_below: Offset,
    /// The segments that have an index, by base offset, so that a search skips the others. Shared
    /// with readers.
    pub(super) segments: Option<Arc<[Arc<LogSegment>]>>,
    /// Whether a file may differ from its index.
    pub(super) has_unwritten: bool,
    /// The error of the last failed rebuild, and the monotonic time until which it is returned
    /// without a retry.
    pub(super) failed_scan: Option<Box<(Error, Duration)>>,
}
