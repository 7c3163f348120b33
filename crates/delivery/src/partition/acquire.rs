//! Fetches: whose turn it is, where to read, and which of the records that were read a member gets.

use std::ops::ControlFlow;
use std::time::Duration;

use types::Offset;

use super::SharePartition;
use crate::config::MAX_UNFINISHED;
use crate::ranges::{RangeEntry, RangeStatus, Span};
use crate::{
    AcquireMode, AcquireRequest, AcquiredRange, DeliveryConfig, DeliveryTime, LogBatch,
    ShareFetchPlan, ShareLogRead, ShareMemberId,
};

/// A batch that is younger than the delivery delay. Nothing from it on is delivered until it is due.
#[derive(Clone, Copy, Debug)]
pub(super) struct DelayHold {
    pub(super) offset: Offset,
    pub(super) until: Duration,
    /// All batches below this offset are due when the hold ends.
    pub(super) matures: Offset,
}

impl SharePartition {
    /// Adds a fetch of `member` to the queue of those that want records.
    pub fn enqueue(&mut self, member: &ShareMemberId) {
        self.ranges.members.enqueue(member);
    }

    /// Removes a fetch of `member` from the queue.
    pub fn dequeue(&mut self, member: &str) {
        self.ranges.members.dequeue(member);
    }

    /// The only member that can get a plan: the one that has waited longest and holds less than its share of the
    /// locks. There is none while nothing could be acquired, however far the log extends.
    #[must_use]
    pub fn next_in_turn(&self) -> Option<&ShareMemberId> {
        self.next_offset()?;
        self.ranges.members.in_turn(self.config.max_locks)
    }

    /// The offset at which the next fetch reads, unless nothing can be acquired for now.
    #[must_use]
    pub fn next_offset(&self) -> Option<Offset> {
        if !self.writes.is_open() {
            return None;
        }
        let offset = match self.ranges.available_from(self.ranges.start()) {
            Some((span, _)) => span.start,
            None if self.unfinished() < self.config.window_limit() => self.ranges.end(),
            None => return None,
        };
        if self.hold.is_some_and(|hold| hold.offset <= offset) {
            return None;
        }
        Some(
            self.first_unknown_key()
                .map_or(offset, |unknown| unknown.min(offset)),
        )
    }

    /// Where to read for a fetch of `member`, if it is its turn and there is something below `visible_end`, which is
    /// the high watermark or, under `read_committed`, the last stable offset.
    #[must_use]
    pub fn plan_fetch(&self, member: &str, visible_end: Offset) -> Option<ShareFetchPlan> {
        let offset = self.next_offset().filter(|offset| *offset < visible_end)?;
        let in_turn = self.ranges.members.in_turn(self.config.max_locks)?;
        (**in_turn == *member).then(|| ShareFetchPlan {
            offset,
            keys_from: self.first_unknown_key(),
        })
    }

    /// Acquires for `member` what was read and is still available, and archives the offsets on the way that have no
    /// record to deliver. The response must contain the batches that overlap the returned ranges. The reads are in
    /// ascending order, and the offsets between them stay as they are.
    pub fn acquire(
        &mut self,
        member: &ShareMemberId,
        request: AcquireRequest,
        reads: &[ShareLogRead<'_>],
        now: DeliveryTime,
    ) -> Vec<AcquiredRange> {
        let Some(first) = reads.first().filter(|_| self.writes.is_open()) else {
            return Vec::new();
        };
        let unknown = self.first_unknown_key();
        let mut acquisition = Acquisition {
            member,
            request,
            now,
            visible_end: first.visible_end,
            wanted: request
                .max_records
                .min(self.ranges.members.allowance(member, self.config.max_locks)),
            room: self.config.window_limit() - self.unfinished(),
            next: 0,
            throttle: RedeliveryThrottle::Unused,
            run: None,
            acquired: Vec::new(),
            partition: self,
        };
        let _stopped = reads
            .iter()
            .try_for_each(|read| acquisition.take_read(read));
        acquisition.flush();
        let acquired = acquisition.acquired;
        if let Some(unknown) = unknown.filter(|unknown| *unknown < self.keys.scanned) {
            let has_found = acquired
                .last()
                .is_some_and(|range| range.last_offset >= unknown);
            let count = acquired.iter().map(AcquiredRange::count).sum();
            self.keys.scan_yield = Some(if has_found { count } else { 0 });
        }
        if !acquired.is_empty() {
            self.ranges.members.give_up_place(member);
        }
        acquired
    }

    /// Under order by key, the first offset that is not finished and whose key is not known.
    fn first_unknown_key(&self) -> Option<Offset> {
        self.config.order_by_key.then(|| {
            let offset = self.keys.scanned.max(self.ranges.start());
            match self.ranges.get(offset) {
                Some((span, entry)) if entry.is_finished() => span.end,
                _ => offset,
            }
        })
    }

    fn learn_keys(&mut self, read: &ShareLogRead<'_>) {
        let Some(unknown) = self.first_unknown_key() else {
            return;
        };
        self.keys.scanned = unknown;
        if read
            .plan
            .keys_from
            .is_none_or(|from| from.max(read.plan.offset) > unknown)
        {
            return;
        }
        let scanned = unknown..covered_end(read).max(unknown);
        for &(offset, key) in read
            .keys
            .iter()
            .filter(|(offset, _)| scanned.contains(offset))
        {
            if self
                .ranges
                .get(offset)
                .is_none_or(|(_, entry)| !entry.is_finished())
            {
                self.keys.insert(offset, key);
            }
        }
        self.keys.scanned = scanned.end;
    }
}

/// The offset up to which `read` shows all batches that may be delivered.
fn covered_end(read: &ShareLogRead<'_>) -> Offset {
    let mut end = read.plan.offset;
    for batch in read.batches {
        if batch.last_offset >= read.visible_end {
            return end.max(batch.first_offset.min(read.visible_end));
        }
        end = end.max(batch.last_offset + 1);
    }
    if read.exhausted {
        end.max(read.visible_end)
    } else {
        end
    }
}

/// Keeps records that are near the delivery limit apart from all others in one delivery.
pub(super) enum RedeliveryThrottle {
    /// The delivery has no records yet.
    Unused,
    /// Its records are far from the limit.
    Open,
    /// Only `left` more records of `cohort` may join it.
    Limited { cohort: Span, left: i64 },
}

impl RedeliveryThrottle {
    /// Shortens `span` to the records that may join the delivery. Breaks if the delivery is complete without them.
    pub(super) fn admit(
        &mut self,
        config: &DeliveryConfig,
        span: &mut Span,
        entry: &RangeEntry,
    ) -> ControlFlow<()> {
        let limit = config.throttle(entry.deliveries, entry.cohort.end - entry.cohort.start);
        match (&*self, limit) {
            (Self::Unused, None) => *self = Self::Open,
            (Self::Unused, Some(left)) => {
                let cohort = entry.cohort.clone();
                *self = Self::Limited { cohort, left };
            }
            (Self::Open, Some(_)) | (_, Some(1)) => return ControlFlow::Break(()),
            _ => {}
        }
        if let Self::Limited { cohort, left } = self {
            if *left == 0 || *cohort != entry.cohort {
                return ControlFlow::Break(());
            }
            truncate(span, *left);
            *left -= span.end - span.start;
        }
        ControlFlow::Continue(())
    }
}

/// One pass over the batches that a fetch has read.
struct Acquisition<'a> {
    partition: &'a mut SharePartition,
    member: &'a ShareMemberId,
    request: AcquireRequest,
    now: DeliveryTime,
    visible_end: Offset,
    /// How many more records the member gets.
    wanted: i64,
    /// How many more records the window takes.
    room: i64,
    /// All lower offsets were dealt with.
    next: Offset,
    throttle: RedeliveryThrottle,
    /// Adjacent records that were taken, with their entry from before. They change the map once, in `flush`.
    run: Option<(Span, RangeEntry)>,
    acquired: Vec<AcquiredRange>,
}

impl Acquisition<'_> {
    /// Takes the available records of `read`. Breaks if the pass must not go beyond it.
    fn take_read(&mut self, read: &ShareLogRead<'_>) -> ControlFlow<()> {
        // A plan beyond the window was made by a predecessor of this share partition.
        if read.plan.offset > self.next.max(self.partition.ranges.end()) {
            return ControlFlow::Break(());
        }
        self.partition.learn_keys(read);
        self.next = self.next.max(read.plan.offset);
        for (batch, deliverable) in read.visible_batches() {
            if deliverable {
                self.skip_to(batch.first_offset);
                self.take_batch(batch)?;
            } else {
                self.skip_to(batch.last_offset + 1);
            }
        }
        self.skip_to(covered_end(read));
        ControlFlow::Continue(())
    }

    /// Archives the available offsets below `end`, which have no records to deliver.
    fn skip_to(&mut self, end: Offset) {
        if self.next < end {
            self.flush();
            self.partition
                .update(self.next..end, |partition, span, entry| {
                    if entry.status == RangeStatus::Available {
                        partition.archive(span, &entry);
                    }
                });
            self.next = end;
        }
    }

    /// Takes the available records of `batch`. Breaks if the pass must not go beyond it.
    fn take_batch(&mut self, batch: &LogBatch) -> ControlFlow<()> {
        let end = batch.last_offset + 1;
        let exact = self.request.mode == AcquireMode::RecordLimit;
        // Unless they are exact, the limits are checked between batches only.
        let (wanted, room) = (self.wanted, self.room);
        if !exact
            && let Some((span, entry)) = &self.run
            && entry.deliveries == 0
            && span.end - span.start >= self.request.batch_size
        {
            self.flush();
        }
        while let Some((mut span, entry)) = self.available_below(end) {
            let is_new = span.start >= self.partition.ranges.end();
            let mut limit = if exact { self.wanted } else { wanted };
            if is_new {
                limit = limit.min(if exact { self.room } else { room });
                let overshoot = MAX_UNFINISHED - self.partition.config.window_limit();
                truncate(&mut span, self.room + overshoot);
            }
            if limit <= 0
                || span.is_empty()
                || (entry.deliveries == 0 && self.holds_back(batch, span.start))
            {
                return ControlFlow::Break(());
            }
            if exact {
                truncate(&mut span, limit);
            }
            let is_blocked = self.split_by_key(&mut span)?;
            if is_blocked {
                self.flush();
                self.partition
                    .ranges
                    .set(span.clone(), entry.with(RangeStatus::Blocked));
            } else {
                self.throttle
                    .admit(&self.partition.config, &mut span, &entry)?;
                self.take(span.clone(), entry);
            }
            if is_new {
                self.room -= span.end - span.start;
            }
            self.next = span.end;
        }
        self.next = self.next.max(end);
        ControlFlow::Continue(())
    }

    /// The next offsets below `end` that are available, in the window or beyond it.
    fn available_below(&self, end: Offset) -> Option<(Span, RangeEntry)> {
        let ranges = &self.partition.ranges;
        let (span, entry) = match ranges.available_from(self.next) {
            Some((span, entry)) => (span, entry.clone()),
            None => (
                self.next.max(ranges.end())..end,
                RangeEntry::undelivered(RangeStatus::Available),
            ),
        };
        (span.start < end).then(|| (span.start..span.end.min(end), entry))
    }

    /// Whether `batch` is younger than the delivery delay. If so, the partition is held from `offset` on.
    fn holds_back(&mut self, batch: &LogBatch, offset: Offset) -> bool {
        let partition = &mut *self.partition;
        if partition.config.delay.is_zero() || offset < partition.matured {
            return false;
        }
        if partition.hold.is_some_and(|hold| hold.offset <= offset) {
            return true;
        }
        // A timestamp in the future counts as now, and so does that of every later batch that is in the log by now.
        let (age, matures) =
            match u64::try_from(self.now.wall_ms.saturating_sub(batch.max_timestamp)) {
                Ok(age) => (Duration::from_millis(age), batch.last_offset + 1),
                Err(_) => (Duration::ZERO, self.visible_end),
            };
        let wait = partition.config.delay.saturating_sub(age);
        if !wait.is_zero() {
            partition.hold = Some(DelayHold {
                offset,
                until: self.now.monotonic.saturating_add(wait),
                matures,
            });
        }
        !wait.is_zero()
    }

    /// Under order by key, shortens `span` to records that all wait for an earlier one or all do not, and says which.
    fn split_by_key(&self, span: &mut Span) -> ControlFlow<(), bool> {
        if !self.partition.config.order_by_key {
            return ControlFlow::Continue(false);
        }
        let keys = &self.partition.keys;
        if span.start >= keys.scanned {
            return ControlFlow::Break(());
        }
        let is_blocked = keys.is_blocked(span.start);
        let end = span.end.min(keys.scanned);
        span.end = (span.start..end)
            .find(|offset| keys.is_blocked(*offset) != is_blocked)
            .unwrap_or(end);
        ControlFlow::Continue(is_blocked)
    }

    fn take(&mut self, span: Span, entry: RangeEntry) {
        self.wanted -= span.end - span.start;
        match &mut self.run {
            Some((run, same)) if run.end == span.start && *same == entry => run.end = span.end,
            _ => {
                self.flush();
                self.run = Some((span, entry));
            }
        }
    }

    fn flush(&mut self) {
        let Some((span, entry)) = self.run.take() else {
            return;
        };
        let deliveries = entry.deliveries.saturating_add(1);
        self.acquired.push(AcquiredRange {
            first_offset: span.start,
            last_offset: span.end - 1,
            delivery_count: deliveries,
        });
        let status = RangeStatus::Acquired {
            member: self.member.clone(),
            since: self.now.monotonic,
            until: self
                .now
                .monotonic
                .saturating_add(self.partition.config.lock_duration),
        };
        let cohort = if entry.deliveries == 0 {
            span.clone()
        } else {
            entry.cohort
        };
        self.partition.ranges.set(
            span,
            RangeEntry {
                status,
                deliveries,
                cohort,
            },
        );
    }
}

pub(super) fn truncate(span: &mut Span, count: i64) {
    span.end = span.end.min(span.start.saturating_add(count));
}
