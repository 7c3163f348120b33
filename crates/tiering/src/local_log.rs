//! What the archiver knows of the leader's log and of the topic's configuration.

use metadata::TieringMode;
use types::{Offset, TimestampMs};

/// A segment of the leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LocalSegment {
    /// Its base offset, which may be below the local start offset.
    pub base_offset: Offset,
    /// The exclusive end of its offsets.
    pub end_offset: Offset,
    /// Its size.
    pub bytes: u64,
    /// Its largest timestamp, or the time of its last write if that timestamp is missing or far in the future.
    pub newest_ms: TimestampMs,
}

/// The leader's log at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LocalLogView {
    /// The local start offset.
    pub start_offset: Offset,
    /// Only records below this offset may be uploaded. It is at most the last stable offset.
    pub stable_offset: Offset,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The segments in order. The last one is active.
    pub segments: Vec<LocalSegment>,
    /// When the active segment was last written, by this machine's clock.
    pub modified_ms: TimestampMs,
    /// The timestamp of the active segment's first batch.
    pub first_ms: Option<TimestampMs>,
}

impl LocalLogView {
    /// The segments that have records at or after `offset`, and at or after the local start offset.
    #[must_use]
    pub fn segments_from(&self, offset: Offset) -> &[LocalSegment] {
        let offset = offset.max(self.start_offset);
        let first = self
            .segments
            .partition_point(|segment| segment.end_offset <= offset);
        &self.segments[first..]
    }

    /// The same without the active segment.
    #[must_use]
    pub fn closed_from(&self, offset: Offset) -> &[LocalSegment] {
        let split = self.segments_from(offset).split_last();
        split.map_or(&[], |(_, closed)| closed)
    }

    /// The size of the segments that lie entirely at or after `offset`. One that is partly in the bucket is left out,
    /// because counting its bytes twice would make `retention.bytes` delete records early (KAFKA-20732).
    pub(crate) fn bytes_from(&self, offset: Offset) -> u64 {
        let segments = self.segments.iter();
        let above = segments.filter(|segment| segment.base_offset >= offset);
        above.map(|segment| segment.bytes).sum()
    }

    /// The longest run of closed segments from `offset` on that end at or below `limit` and exceed `limits`.
    pub(crate) fn exceeding(
        &self,
        limits: RetentionLimits,
        offsets: (Offset, Offset),
        now_ms: TimestampMs,
    ) -> &[LocalSegment] {
        self.closed_while(offsets, |segment, later_bytes| {
            limits.are_exceeded(segment.newest_ms, later_bytes, now_ms)
        })
    }

    /// The longest run of closed, stable segments from `offset` on that have waited for `copy_lag`. As in Kafka, a
    /// segment with a timestamp in the future does not wait for its time.
    pub(crate) fn due_for_upload(
        &self,
        copy_lag: RetentionLimits,
        offset: Offset,
        now_ms: TimestampMs,
    ) -> &[LocalSegment] {
        self.closed_while((offset, self.stable_offset), |segment, later_bytes| {
            let age_ms = now_ms.saturating_sub(segment.newest_ms);
            copy_lag.ms.is_some_and(|ms| !(0..ms).contains(&age_ms))
                || copy_lag.bytes.is_some_and(|bytes| later_bytes >= bytes)
        })
    }

    /// The end of the closed segments that `limits` no longer keep, which is at most `limit`.
    #[must_use]
    pub fn expired_end(
        &self,
        limits: RetentionLimits,
        limit: Offset,
        now_ms: TimestampMs,
    ) -> Offset {
        let expired = self.exceeding(limits, (0, limit), now_ms);
        expired.last().map_or(0, |last| last.end_offset)
    }

    /// `is_wanted` gets each segment with the size of all later ones.
    fn closed_while(
        &self,
        (offset, limit): (Offset, Offset),
        is_wanted: impl Fn(&LocalSegment, u64) -> bool,
    ) -> &[LocalSegment] {
        let closed = self.closed_from(offset);
        let mut later_bytes = closed
            .first()
            .map_or(0, |first| self.bytes_from(first.base_offset));
        let run = closed.iter().take_while(|segment| {
            later_bytes -= segment.bytes;
            segment.end_offset <= limit && is_wanted(segment, later_bytes)
        });
        &closed[..run.count()]
    }
}

/// Limits of age and size, of which either one suffices. `None` means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RetentionLimits {
    /// The age of a segment's newest record.
    pub ms: Option<i64>,
    /// The size of all later segments.
    pub bytes: Option<u64>,
}

impl RetentionLimits {
    /// Limits that every segment exceeds.
    pub const ZERO: Self = Self {
        ms: None,
        bytes: Some(0),
    };

    pub(crate) fn are_exceeded(
        self,
        newest_ms: TimestampMs,
        later_bytes: u64,
        now_ms: TimestampMs,
    ) -> bool {
        self.ms
            .is_some_and(|ms| now_ms.saturating_sub(newest_ms) > ms)
            || self.bytes.is_some_and(|bytes| later_bytes >= bytes)
    }
}

/// The settings of one partition's archiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TieringPolicy {
    /// The mode that the configuration asks for. `None` keeps the committed mode.
    pub mode: Option<TieringMode>,
    /// Whether segments are uploaded. If not, local retention stops as well, as with `remote.log.copy.disable`.
    pub uploads: bool,
    /// `retention.ms` and `retention.bytes`.
    pub retention: RetentionLimits,
    /// `local.retention.ms` and `local.retention.bytes`.
    pub local_retention: RetentionLimits,
    /// `remote.copy.lag.ms` and `remote.copy.lag.bytes`: a closed segment is uploaded once it exceeds these.
    pub copy_lag: RetentionLimits,
    /// The active segment is closed once its records have waited for this long.
    pub roll_ms: i64,
    /// A copy that has records which compaction has removed is replaced once in each period of this length. At least 1.
    pub erasure_ms: i64,
    /// Retention closes the active segment at most once in this time, or a short retention would upload every batch alone.
    pub retention_check_ms: i64,
    /// How long an object stays after the last manifest that named it, for readers and for writes in flight.
    pub delete_delay_ms: i64,
    /// The pause after a failed request. It doubles with each further failure.
    pub backoff_ms: i64,
    /// The longest pause.
    pub backoff_ms_max: i64,
    /// Local segments that are due together become one remote segment, up to this size.
    pub merged_bytes_max: u64,
    /// A manifest moves its segments to a page once it has this many. At least 1.
    pub page_segments: usize,
}

impl TieringPolicy {
    /// The local retention that is in force.
    #[must_use]
    pub fn local_limits(&self) -> RetentionLimits {
        // Once tiering is being switched off, the disks have the only copy that stays.
        if self.uploads && self.mode != Some(TieringMode::Disabled) {
            self.local_retention
        } else {
            RetentionLimits::default()
        }
    }
}
