//! When each task of housekeeping is due.

use types::TimestampMs;

/// The intervals of the housekeeping tasks. The flush has none, because it runs at every call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HousekeepingIntervals {
    /// `log.retention.check.interval.ms`.
    pub retention_check_ms: i64,
    /// `log.flush.offset.checkpoint.interval.ms`, also for log start offsets.
    pub checkpoint_ms: i64,
    /// `replica.high.watermark.checkpoint.interval.ms`.
    pub high_watermark_checkpoint_ms: i64,
    /// `producer.id.expiration.check.interval.ms`.
    pub producer_expiration_check_ms: i64,
}

impl Default for HousekeepingIntervals {
    /// Kafka's defaults.
    fn default() -> Self {
        Self {
            retention_check_ms: 300_000,
            checkpoint_ms: 60_000,
            high_watermark_checkpoint_ms: 5_000,
            producer_expiration_check_ms: 600_000,
        }
    }
}

/// When each task was last done.
#[derive(Debug)]
pub(super) struct HousekeepingSchedule {
    pub(super) intervals: HousekeepingIntervals,
    retention_ms: TimestampMs,
    checkpoint_ms: TimestampMs,
    high_watermark_ms: TimestampMs,
    producers_ms: TimestampMs,
}

/// Which tasks are due now.
#[derive(Debug, Clone, Copy)]
pub(super) struct DueTasks {
    pub(super) retention: bool,
    pub(super) checkpoint: bool,
    pub(super) high_watermark: bool,
    pub(super) producers: bool,
}

impl DueTasks {
    /// Whether all logs are visited; otherwise only those that have changed.
    pub(super) fn concerns_all(self) -> bool {
        self.retention || self.checkpoint || self.producers
    }
}

impl HousekeepingSchedule {
    pub(super) fn new(now_ms: TimestampMs) -> Self {
        Self {
            intervals: HousekeepingIntervals::default(),
            retention_ms: now_ms,
            checkpoint_ms: now_ms,
            high_watermark_ms: now_ms,
            producers_ms: now_ms,
        }
    }

    pub(super) fn take_due(&mut self, now_ms: TimestampMs) -> DueTasks {
        let is_due = |last: &mut TimestampMs, interval: i64| {
            let elapsed = now_ms.saturating_sub(*last);
            // A clock that was set back must not stop the tasks.
            let is_due = elapsed >= interval || elapsed < 0;
            if is_due {
                *last = now_ms;
            }
            is_due
        };
        let intervals = self.intervals;
        DueTasks {
            retention: is_due(&mut self.retention_ms, intervals.retention_check_ms),
            checkpoint: is_due(&mut self.checkpoint_ms, intervals.checkpoint_ms),
            high_watermark: is_due(
                &mut self.high_watermark_ms,
                intervals.high_watermark_checkpoint_ms,
            ),
            producers: is_due(
                &mut self.producers_ms,
                intervals.producer_expiration_check_ms,
            ),
        }
    }
}
