//! What a log keeps about its `.txnindex` files: see [`aborts`](super::aborts).

use std::sync::Arc;
use std::time::Duration;

use types::Offset;

use crate::Error;
use crate::segment::LogSegment;

/// The state of a log's index of aborted transactions.
#[derive(Debug, Default)]
pub(super) struct AbortIndexState {
    /// Whether the log is known to have had a transaction. Other logs have none of these files.
    pub(super) is_kept: bool,
    /// Aborts with their marker below this offset may lack their entry.
    pub(super) doubted_below: Offset,
    /// The segments with an index, by base offset, so that a search passes no others. Shared with readers.
    pub(super) segments: Option<Arc<[Arc<LogSegment>]>>,
    /// Whether a file may differ from its index.
    pub(super) has_unwritten: bool,
    /// Why the index could not be made anew, and until when that is the answer. Monotonic.
    pub(super) failed_scan: Option<Box<(Error, Duration)>>,
}
