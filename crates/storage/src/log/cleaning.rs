//! The state of a log's compaction, and which part of the log can be compacted.
//!
//! ```text
//!  log start          clean offset              upper bound       active segment
//!      ▼                   ▼                         ▼                  ▼
//!  [ clean: one record per key ][ dirty             ][ not yet         ][
//!                                                    `- beyond the last stable offset, not durable,
//!                                                       or younger than min.compaction.lag.ms
//! ```
//!
//! The clean offset only says where the next compaction begins. If it is lost, that begins at the log start and reads
//! more than necessary.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use types::{Offset, TimestampMs};

use super::Log;
use crate::integrity::ReplicaDuty;
use crate::manifest::SegmentReplacement;
use crate::producers::LastBatches;
use crate::segment::LogSegment;
use crate::{Error, LogConfig, SegmentTimes};

/// How much of a log needs compaction.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct CleanableBytes {
    /// Bytes of the segments with records that were not compacted yet.
    pub cleanable_bytes: u64,
    /// Bytes of these segments and of all segments before them.
    pub total_bytes: u64,
    /// Whether some of the records have waited for longer than `max.compaction.lag.ms`.
    pub is_overdue: bool,
}

impl CleanableBytes {
    /// Share of the log that is dirty, from 0 to 1.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "a ratio")]
    pub fn ratio(&self) -> f64 {
        self.cleanable_bytes as f64 / self.total_bytes.max(1) as f64
    }
}

/// What one replica reports of its compaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompactionProgress {
    /// The replica has no record that a tombstone or marker below this offset has deleted.
    pub clean_offset: Offset,
    /// Changes with each repair and truncation.
    pub generation: u64,
}

/// The state of a log's compaction.
#[derive(Debug, Default)]
pub(super) struct LogCleaningState {
    /// Below this offset no key has two records. Exclusive; `None` before the first compaction.
    pub(super) clean_offset: Option<Offset>,
    /// Whether the log is being compacted or repaired.
    pub(super) is_running: bool,
    /// The log's `truncation_count` when the compaction began.
    began_after: u64,
    /// Why the log is not compacted again until it is opened anew.
    uncleanable: Option<String>,
    /// The compacted segment that waits as `.swap` to replace the old ones.
    pub(super) pending: Option<PendingSwap>,
    /// The same segment for the manifest, from before it is renamed.
    pub(super) replacement: Option<SegmentReplacement>,
    /// Alive while the log is being copied to another directory.
    pub(super) pause: Weak<()>,
}

/// The segments that a compacted one is about to replace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct PendingSwap {
    pub(super) base_offset: Offset,
    /// End of the last one, exclusive.
    pub(super) end_offset: Offset,
}

/// A snapshot of a log for compaction. It needs no lock.
#[derive(Debug)]
pub(crate) struct CleaningView {
    pub(crate) segments: Arc<[Arc<LogSegment>]>,
    pub(crate) config: LogConfig,
    /// The clean offset, or the log start offset if that is larger.
    pub(crate) first_dirty_offset: Offset,
    /// The segment with this offset, and all later ones, must not be compacted.
    limit_offset: Offset,
}

impl Log {
    /// Below this offset no key has two records. Exclusive; `None` before the first compaction.
    #[must_use]
    pub fn clean_offset(&self) -> Option<Offset> {
        self.cleaning.clean_offset
    }

    /// `None` before the first compaction. Missing offsets limit the result, because their repair may bring back values whose
    /// tombstones this log has applied.
    #[must_use]
    pub fn compaction_progress(&self) -> Option<CompactionProgress> {
        let missing_from = self
            .missing()
            .first_from(0)
            .map_or(Offset::MAX, |missing| missing.start);
        Some(CompactionProgress {
            clean_offset: self.clean_offset()?.min(missing_from),
            generation: self.truncation_count,
        })
    }

    /// Why the log cannot be compacted until it is truncated or opened again; `None` if it can.
    #[must_use]
    pub fn uncleanable(&self) -> Option<&str> {
        self.cleaning.uncleanable.as_deref()
    }

    /// Stops compaction of this log until it is opened again, and logs the reason.
    pub fn mark_uncleanable(&mut self, reason: String) {
        tracing::error!(partition = %self.topic_partition, reason, "log cannot be compacted");
        self.cleaning.uncleanable.get_or_insert(reason);
    }

    /// Takes over the state of the same log before it was reopened. A compaction may still be running.
    pub(super) fn continue_cleaning(&mut self, former: &LogCleaningState) {
        self.cleaning.is_running = former.is_running;
        self.cleaning.began_after = former.began_after;
    }

    /// Lowers the clean offset when the log is truncated or repaired at `end`. That may remove a damaged segment, so
    /// compaction is tried again.
    pub(super) fn lower_clean_offset(&mut self, end: Offset) {
        self.cleaning.uncleanable = None;
        if let Some(offset) = &mut self.cleaning.clean_offset {
            *offset = end.min(*offset);
        }
    }

    /// What compaction can work on; `None` if the log is not compacted, is offline or incomplete, cannot be compacted,
    /// or is being compacted or moved.
    pub(crate) fn cleaning_view(&self, high_watermark: Offset) -> Option<CleaningView> {
        let cleaning = &self.cleaning;
        let is_excluded = cleaning.is_running
            || cleaning.uncleanable.is_some()
            || cleaning.pause.strong_count() > 0;
        if !self.config.compact || is_excluded || !self.integrity().allows(ReplicaDuty::Compact) {
            return None;
        }
        let clean_offset = cleaning.clean_offset.unwrap_or(0);
        Some(CleaningView {
            segments: Arc::clone(&self.segments),
            config: self.config.clone(),
            first_dirty_offset: clean_offset.max(self.log_start_offset),
            // Only durable segments are compacted, so that recovery never meets a compacted one; and only by outcomes
            // that a power failure cannot take back.
            limit_offset: self
                .last_stable_offset(high_watermark)
                .min(self.synced.base_offset)
                .min(self.undurable_transaction.unwrap_or(Offset::MAX)),
        })
    }

    /// Reserves the log for one compaction, until [`end_cleaning`](Self::end_cleaning).
    pub(crate) fn begin_cleaning(&mut self, high_watermark: Offset) -> Option<CleaningView> {
        let view = self.cleaning_view(high_watermark)?;
        self.reserve_cleaning().then_some(view)
    }

    /// Reserves the log for one compaction or repair. Returns `false` if another one is running.
    pub(super) fn reserve_cleaning(&mut self) -> bool {
        if self.cleaning.is_running {
            return false;
        }
        self.cleaning.is_running = true;
        self.cleaning.began_after = self.truncation_count;
        true
    }

    /// Whether the log was truncated since the compaction began.
    pub(super) fn is_cleaning_outdated(&self) -> bool {
        self.cleaning.began_after != self.truncation_count
    }

    /// Ends a compaction. `clean_offset` is its new end; `None` if it ended early. It is ignored if the log was
    /// truncated meanwhile, because later records at the same offsets were not compacted.
    pub(crate) fn end_cleaning(&mut self, clean_offset: Option<Offset>) {
        self.cleaning.is_running = false;
        if clean_offset.is_some() && !self.is_cleaning_outdated() {
            self.cleaning.clean_offset = clean_offset;
            self.note_chores();
        }
    }

    /// Rolls a non-empty active segment if that is older than `segment.ms`, or `max.compaction.lag.ms` requires it.
    pub(crate) fn roll_for_cleaning(&mut self, now_ms: TimestampMs) -> Result<(), Error> {
        if self.config.compact && !self.is_offline() {
            self.maybe_roll(now_ms)?;
        }
        Ok(())
    }

    /// The last batch of every producer that has not expired.
    pub(crate) fn last_batches_of_producers(&self) -> LastBatches {
        self.producers.last_batches()
    }
}

impl CleaningView {
    /// Only records below this offset may be compacted. It is the base offset of a segment.
    ///
    /// # Errors
    /// If an index cannot be read.
    pub(crate) fn upper_bound(&self, now_ms: TimestampMs) -> Result<Offset, Error> {
        let (Some(active), Some(first)) = (self.segments.last(), self.segments.first()) else {
            return Ok(0);
        };
        let limit = self.limit_offset.min(active.base_offset());
        let mut bound = first.base_offset();
        for (segment, end) in self.sealed() {
            if end > limit || self.is_too_young(segment, end, now_ms)? {
                break;
            }
            bound = end;
        }
        Ok(bound)
    }

    /// Whether the segment has dirty records that are younger than `min.compaction.lag.ms`.
    fn is_too_young(
        &self,
        segment: &LogSegment,
        end: Offset,
        now_ms: TimestampMs,
    ) -> Result<bool, Error> {
        let lag_ms = self.config.min_compaction_lag_ms;
        if lag_ms <= 0 || end <= self.first_dirty_offset {
            return Ok(false);
        }
        Ok(SegmentTimes::of(segment)?.newest(now_ms) > now_ms.saturating_sub(lag_ms))
    }

    /// How much there is to compact; `None` if nothing.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub(crate) fn dirtiness(&self, now_ms: TimestampMs) -> Result<Option<CleanableBytes>, Error> {
        let bound = self.upper_bound(now_ms)?;
        if bound <= self.first_dirty_offset {
            return Ok(None);
        }
        let mut dirtiness = CleanableBytes {
            cleanable_bytes: 0,
            total_bytes: 0,
            is_overdue: false,
        };
        for (segment, end) in self.sealed().filter(|(_, end)| *end <= bound) {
            dirtiness.total_bytes += segment.size_bytes();
            if end > self.first_dirty_offset {
                dirtiness.cleanable_bytes += segment.size_bytes();
                dirtiness.is_overdue = dirtiness.is_overdue || self.is_overdue(segment, now_ms)?;
            }
        }
        Ok(Some(dirtiness).filter(|dirtiness| dirtiness.cleanable_bytes > 0))
    }

    /// Whether the first record of the segment is older than `max.compaction.lag.ms`. If its timestamp is in the
    /// future, the segment's last write counts.
    fn is_overdue(&self, segment: &LogSegment, now_ms: TimestampMs) -> Result<bool, Error> {
        let lag_ms = self.config.max_compaction_lag_ms;
        if lag_ms == i64::MAX || segment.is_empty() {
            return Ok(false);
        }
        let scan = segment.scan(0, segment.base_offset());
        let mut scan = scan.map_err(|e| segment.corrupt(e.into()))?;
        let mut first = scan.next().map_err(|stop| segment.corrupt(stop))?;
        // The empty batch in a mirror's gap has no timestamp.
        while first.is_some_and(|scanned| scanned.header.record_count == 0) {
            first = scan.next().map_err(|stop| segment.corrupt(stop))?;
        }
        let timestamp = first.map_or(-1, |scanned| scanned.header.max_timestamp);
        let timestamp = if timestamp > now_ms {
            segment.modified_ms()
        } else {
            timestamp
        };
        Ok(timestamp > 0 && timestamp < now_ms.saturating_sub(lag_ms))
    }

    /// All segments except the active one, each with its end offset (exclusive).
    pub(crate) fn sealed(&self) -> impl Iterator<Item = (&Arc<LogSegment>, Offset)> {
        let ends = self.segments.iter().skip(1).map(|next| next.base_offset());
        self.segments.iter().zip(ends)
    }
}

/// Ends the compaction or repair in the log's state when it is dropped, also after a panic.
pub(crate) struct CleaningReservation<'a> {
    log: &'a Mutex<Log>,
    /// The new clean offset.
    pub(crate) result: Option<Offset>,
}

impl<'a> CleaningReservation<'a> {
    pub(crate) fn new(log: &'a Mutex<Log>) -> Self {
        Self { log, result: None }
    }
}

impl Drop for CleaningReservation<'_> {
    fn drop(&mut self) {
        self.log.lock().end_cleaning(self.result);
    }
}
