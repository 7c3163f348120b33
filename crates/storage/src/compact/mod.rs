//! Compaction: only the last record of each key stays.
//!
//! ```text
//!  1  read the dirty segments: key ▶ last offset, as many keys as fit into memory
//!  2  read all segments up to there again, and write them without the records that a later one
//!     replaces; small neighbours are merged
//!  3  put each new segment into the place of the old ones (log::swap)
//!
//!  before  [a1 b2 a3][c4 a5 b6][d7 ‥ active        after  [c4 a5 b6][d7 ‥ active
//! ```
//!
//! Offsets never change; they only get gaps. [`rules`] has what stays of a batch. Compaction takes the log's lock only
//! for the steps of the swap. If the log is truncated, deleted or shortened by retention meanwhile, that wins: segments
//! that are gone are not replaced.
//!
//! Never compacted: the active segment, records beyond the last stable offset or not durable yet, and records younger
//! than `min.compaction.lag.ms`.

mod batches;
mod group;
mod offset_map;
mod outcomes;
mod progress;
mod rewrite;
mod round;
mod rules;
mod transactions;

#[cfg(test)]
mod tests;

use parking_lot::Mutex;
use types::{Offset, TimestampMs};

use crate::log::CleaningReservation;
use crate::{Error, Log};

pub use crate::cleaner_throttler::{CleanerThrottler, CleaningAborted};
pub use crate::log::CompactionProgress;
pub use progress::common_clean_offset;
pub use transactions::{CleanedTransactions, MarkerFate};

/// Limits on what a round of compaction may use and remove.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct CleanOptions {
    /// Memory for the offsets of keys (`log.cleaner.dedupe.buffer.size`, one thread's share).
    pub dedupe_buffer_bytes: u64,
    /// How full that memory may get (`log.cleaner.io.buffer.load.factor`), from 0 to 1.
    pub load_factor: f64,
    /// Bytes read and written at once (`log.cleaner.io.buffer.size`, one thread's share).
    pub io_buffer_bytes: usize,
    /// The largest size of a batch's records after decompression.
    pub decompressed_bytes_max: usize,
    /// The lowest clean offset among the partition's replicas. Tombstones and markers from here on do not expire.
    pub common_clean_offset: Offset,
}

impl Default for CleanOptions {
    /// Kafka's defaults for one thread.
    fn default() -> Self {
        Self {
            dedupe_buffer_bytes: 128 << 20,
            load_factor: 0.9,
            io_buffer_bytes: 512 << 10,
            decompressed_bytes_max: 100 << 20,
            common_clean_offset: Offset::MAX,
        }
    }
}

/// The result of a round of compaction.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CleanReport {
    /// First offset of the part that was searched for keys.
    pub first_dirty_offset: Offset,
    /// End of that part, exclusive. It is the new clean offset.
    pub clean_offset: Offset,
    /// Bytes of the log that were read.
    pub read_bytes: u64,
    /// Size of the compacted segments before.
    pub before_bytes: u64,
    /// Size of the compacted segments after.
    pub after_bytes: u64,
    /// Records that were removed.
    pub dropped_count: u64,
    /// The removed records that had no key.
    pub keyless_count: u64,
    /// Different keys in the dirty part.
    pub key_count: u64,
}

/// Compacts a log up to its high watermark, as far as its settings allow and its keys fit into memory. Returns `None`
/// if there is nothing to do, or if the log is already being compacted. Blocks for the disk; holds the log's lock for
/// moments only.
///
/// The log has the report's clean offset from now on. If that does not reach the checkpoint, the next start compacts
/// again.
///
/// # Errors
/// See [`CleaningAborted`].
pub fn clean(
    log: &Mutex<Log>,
    high_watermark: Offset,
    now_ms: TimestampMs,
    options: &CleanOptions,
    throttler: &mut CleanerThrottler<'_>,
) -> Result<Option<CleanReport>, CleaningAborted> {
    let Some(view) = log.lock().begin_cleaning(high_watermark) else {
        return Ok(None);
    };
    let mut running = CleaningReservation::new(log);
    let result = round::run(log, &view, now_ms, options, throttler);
    if let Ok(Some(report)) = &result {
        running.result = Some(report.clean_offset);
    }
    drop(running);
    if let Err(CleaningAborted::Storage(error @ (Error::Corrupt { .. } | Error::Invalid(_)))) =
        &result
    {
        log.lock().mark_uncleanable(error.to_string());
    }
    result
}
