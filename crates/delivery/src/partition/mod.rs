//! [`SharePartition`]: which records of one partition one share group has yet to process, and who holds them.

mod acquire;
mod persistence;
mod read_plan;
mod settle;
#[cfg(test)]
mod tests;

use std::time::Duration;

use types::Offset;

use self::acquire::DelayHold;
use self::persistence::{DeadLetterProgress, WriteProgress};
use crate::key_order::KeyOrder;
use crate::ranges::{RangeEntry, RangeMap, RangeStatus, Span};
use crate::{
    DeliveryConfig, DeliveryCounters, InFlightRange, InFlightState, LostLocks, RecordState,
};

/// The delivery state of one partition for one share group, at the partition's leader, within one leader epoch.
///
/// Acquisitions exist in memory only. All other changes take effect in memory at once and join the next write.
#[derive(Debug)]
pub struct SharePartition {
    config: DeliveryConfig,
    ranges: RangeMap,
    log_start: Offset,
    writes: WriteProgress,
    dead_letters: DeadLetterProgress,
    /// Empty unless the group orders by key.
    keys: KeyOrder,
    hold: Option<DelayHold>,
    /// Batches below this offset have waited for the delivery delay, whatever their timestamps say.
    matured: Offset,
    counters: DeliveryCounters,
}

impl SharePartition {
    /// The configuration in effect.
    #[must_use]
    pub fn config(&self) -> &DeliveryConfig {
        &self.config
    }

    /// Changes the configuration. Locks and back-offs that have started keep their deadlines.
    pub fn configure(&mut self, config: DeliveryConfig) {
        let old = std::mem::replace(&mut self.config, config);
        if old.delay != config.delay {
            self.hold = None;
        }
        if old.order_by_key && !config.order_by_key {
            self.keys = KeyOrder::default();
            self.update(self.window(), |this, span, entry| {
                if entry.status == RangeStatus::Blocked {
                    this.ranges.set(span, entry.with(RangeStatus::Available));
                }
            });
        }
        if old.dead_letters && !config.dead_letters {
            self.finish_archiving(self.window());
        }
    }

    /// Archives what retention or `DeleteRecords` has removed. Acknowledgements of such records still succeed, and
    /// dead letters that are due are still written.
    pub fn advance_log_start(&mut self, log_start: Offset) {
        if log_start <= self.log_start {
            return;
        }
        self.log_start = log_start;
        self.update(self.ranges.start()..log_start, |this, span, entry| {
            if !matches!(
                entry.status,
                RangeStatus::Archiving { .. } | RangeStatus::Finished(_)
            ) {
                this.counters.removed_by_retention += span.end - span.start;
                this.archive(span, &entry);
            }
        });
    }

    /// Under order by key, delivers no record with a key that `lost` covers until those locks have expired. Returns
    /// whether records may have to wait. Must precede the first fetch.
    ///
    /// Holding back only the successors of such a record would not survive a second change of the leader: another
    /// member could finish the record, and the stored state would no longer show that its key is in use.
    pub fn await_lost_locks(&mut self, lost: LostLocks, now: Duration) -> bool {
        // Nothing was delivered before the first start offset was stored.
        let waits = self.config.order_by_key
            && self.writes.is_open()
            && lost.end_offset > self.ranges.start()
            && lost.until > now;
        if waits {
            self.keys.lost_locks =
                Some(self.keys.lost_locks.map_or(lost, |known| known.union(lost)));
        }
        waits
    }

    /// Under order by key, the locks that are lost if the share partition is dropped now.
    #[must_use]
    pub fn open_locks(&self) -> Option<LostLocks> {
        if !self.config.order_by_key {
            return None;
        }
        let held = self
            .ranges
            .iter()
            .filter_map(|(span, entry)| match entry.status {
                RangeStatus::Acquired { until, .. } => Some(LostLocks {
                    end_offset: span.end,
                    until,
                }),
                _ => None,
            });
        held.chain(self.keys.lost_locks).reduce(LostLocks::union)
    }

    /// When [`Self::on_time`] has to be called next.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Duration> {
        let range = self.ranges.next_deadline().map(|(deadline, _)| deadline);
        let hold = self.hold.map(|hold| hold.until);
        let lost_locks = self.keys.lost_locks.map(|lost| lost.until);
        [range, hold, lost_locks, self.dead_letters.retry_at]
            .into_iter()
            .flatten()
            .min()
    }

    /// Expires locks, including lost ones, and ends back-offs, the delivery delay and the pause after failed dead letters.
    pub fn on_time(&mut self, now: Duration) {
        while let Some((deadline, first)) = self.ranges.next_deadline()
            && deadline <= now
            && let Some((span, entry)) = self.ranges.get(first)
        {
            let entry = entry.clone();
            if matches!(entry.status, RangeStatus::Acquired { .. }) {
                self.counters.expired += span.end - span.start;
                self.give_back(span, &entry, Some(now));
            } else {
                self.ranges.set(span, entry.with(RangeStatus::Available));
            }
        }
        for offset in self.keys.expire_lost_locks(now) {
            self.maybe_unblock(offset);
        }
        if let Some(hold) = self.hold.take_if(|hold| hold.until <= now) {
            self.matured = self.matured.max(hold.matures);
        }
        self.dead_letters
            .retry_at
            .take_if(|retry_at| *retry_at <= now);
    }

    /// The share-partition start offset: all lower offsets are finished.
    #[must_use]
    pub fn start_offset(&self) -> Offset {
        self.ranges.start()
    }

    /// The exclusive end of the in-flight window: no higher offset was delivered.
    #[must_use]
    pub fn end_offset(&self) -> Offset {
        self.ranges.end()
    }

    /// The number of finished offsets above the start offset.
    #[must_use]
    pub fn delivery_complete_count(&self) -> i64 {
        self.ranges.counts.finished
    }

    /// The number of offsets in the window that are not finished. This is what `max_locks` limits.
    #[must_use]
    pub fn unfinished(&self) -> i64 {
        self.ranges.unfinished()
    }

    /// The number of records that members hold.
    #[must_use]
    pub fn acquired(&self) -> i64 {
        self.ranges.counts.acquired
    }

    /// The number of records whose dead letters are yet to be written.
    #[must_use]
    pub fn archiving(&self) -> i64 {
        self.ranges.counts.archiving
    }

    /// The ranges that are not finished, in ascending order.
    pub fn in_flight(&self) -> impl Iterator<Item = InFlightRange> {
        self.ranges.iter().filter_map(|(span, entry)| {
            let state = match entry.status.clone() {
                RangeStatus::Available => InFlightState::Available,
                RangeStatus::BackingOff { until } => InFlightState::BackingOff { until },
                RangeStatus::Blocked => InFlightState::Blocked,
                RangeStatus::Acquired {
                    member,
                    since,
                    until,
                } => InFlightState::Acquired {
                    member,
                    since,
                    until,
                },
                RangeStatus::Archiving { .. } => InFlightState::Archiving,
                RangeStatus::Finished(_) => return None,
            };
            Some(InFlightRange {
                first_offset: span.start,
                last_offset: span.end - 1,
                delivery_count: entry.deliveries,
                state,
            })
        })
    }

    /// Under order by key, the offset of the record that the most others wait for, and their number.
    #[must_use]
    pub fn hot_key(&self) -> Option<(Offset, usize)> {
        self.keys.hot_key(self.ranges.end())
    }

    /// Returns the counters and resets them.
    pub fn take_counters(&mut self) -> DeliveryCounters {
        std::mem::take(&mut self.counters)
    }

    /// Whether the share partition can be dropped from memory: no lock, fetch, write, dead letter or back-off remains.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.ranges.members.is_empty()
            && self.ranges.next_deadline().is_none()
            && self.archiving() == 0
            && self.last_write().is_none()
    }

    fn window(&self) -> Span {
        self.ranges.start()..self.ranges.end()
    }

    /// Calls `change` for each part of `span` that has one entry, in ascending order. Offsets below the start offset
    /// are skipped, and those beyond the window are passed as available.
    fn update(&mut self, span: Span, mut change: impl FnMut(&mut Self, Span, RangeEntry)) {
        let mut next = span.start.max(self.ranges.start());
        while next < span.end {
            let (end, entry) = match self.ranges.get(next) {
                Some((range, entry)) => (range.end.min(span.end), entry.clone()),
                None => (span.end, RangeEntry::undelivered(RangeStatus::Available)),
            };
            change(self, next..end, entry);
            next = end.max(self.ranges.start());
        }
    }

    fn maybe_unblock(&mut self, offset: Offset) {
        if let Some((_, entry)) = self.ranges.get(offset)
            && entry.status == RangeStatus::Blocked
            && !self.keys.is_blocked(offset)
        {
            self.ranges
                .set(offset..offset + 1, entry.with(RangeStatus::Available));
        }
    }

    /// Makes a change that has to be written.
    fn store(&mut self, span: Span, entry: RangeEntry) {
        self.writes.mark(span.clone());
        self.ranges.set(span, entry);
    }

    fn archive(&mut self, span: Span, entry: &RangeEntry) {
        self.store(
            span,
            entry.with(RangeStatus::Finished(RecordState::Archived)),
        );
    }
}
