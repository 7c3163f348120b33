//! Examples of a share partition's behaviour, and the fixture that they share with the model test.

mod acquire;
mod extras;
mod lost_locks;
mod model;
mod persistence;
mod reads;
mod settle;

use std::ops::RangeInclusive;
use std::time::Duration;

use proptest::test_runner::{Config, RngSeed};
use types::Offset;

use crate::{
    AbortedRange, AcknowledgeError, AcknowledgeOutcome, AcknowledgeType, AcknowledgementBatch,
    AcquireMode, AcquireRequest, DeliveryConfig, DeliveryTime, LogBatch, LogBatchKind, RecordState,
    ShareFetchPlan, ShareLogRead, SharePartition, StateBatch, StateWrite, StoredShareState,
};

/// The first offset, the last offset and the delivery count.
type Delivery = (Offset, Offset, i16);

const SECOND: Duration = Duration::from_secs(1);

/// A share partition with its log.
struct Fixture {
    partition: SharePartition,
    log: Vec<LogBatch>,
    aborted: Vec<AbortedRange>,
    keys: Vec<(Offset, u64)>,
    visible_end: Offset,
    batches_per_read: usize,
    now: Duration,
}

fn seeded() -> Config {
    Config {
        rng_seed: RngSeed::Fixed(932),
        failure_persistence: None,
        ..Config::default()
    }
}

fn plain(offsets: RangeInclusive<Offset>) -> LogBatch {
    of_kind(offsets, LogBatchKind::Plain)
}

fn of_kind(offsets: RangeInclusive<Offset>, kind: LogBatchKind) -> LogBatch {
    LogBatch {
        first_offset: *offsets.start(),
        last_offset: *offsets.end(),
        max_timestamp: 0,
        kind,
    }
}

/// `count` batches of `size` records from offset 0.
fn batches(count: i64, size: i64) -> Vec<LogBatch> {
    (0..count)
        .map(|index| plain(index * size..=(index + 1) * size - 1))
        .collect()
}

fn stored(offsets: RangeInclusive<Offset>, state: RecordState, delivery_count: i16) -> StateBatch {
    StateBatch {
        first_offset: *offsets.start(),
        last_offset: *offsets.end(),
        state,
        delivery_count,
    }
}

fn soft(max_records: i64) -> AcquireRequest {
    AcquireRequest {
        mode: AcquireMode::BatchOptimized,
        max_records,
        batch_size: max_records,
    }
}

fn exact(max_records: i64) -> AcquireRequest {
    AcquireRequest {
        mode: AcquireMode::RecordLimit,
        ..soft(max_records)
    }
}

impl Fixture {
    fn new(log: Vec<LogBatch>, configure: impl FnOnce(&mut DeliveryConfig)) -> Self {
        let mut config = DeliveryConfig::default();
        configure(&mut config);
        let state = StoredShareState {
            start_offset: 0,
            batches: Vec::new(),
        };
        Self {
            partition: SharePartition::restore(&state, 0, config),
            visible_end: log.last().map_or(0, |batch| batch.last_offset + 1),
            log,
            aborted: Vec::new(),
            keys: Vec::new(),
            batches_per_read: usize::MAX,
            now: Duration::ZERO,
        }
    }

    fn restore(&mut self, start_offset: Offset, batches: Vec<StateBatch>) {
        let state = StoredShareState {
            start_offset,
            batches,
        };
        self.partition = SharePartition::restore(&state, 0, *self.partition.config());
    }

    fn read(&self, plan: ShareFetchPlan) -> Vec<LogBatch> {
        let rest = self
            .log
            .iter()
            .filter(|batch| batch.last_offset >= plan.offset);
        rest.take(self.batches_per_read).copied().collect()
    }

    fn acquire(
        &mut self,
        member: &str,
        request: AcquireRequest,
        plan: ShareFetchPlan,
    ) -> Vec<Delivery> {
        let batches = self.read(plan);
        let keys = self.keys.iter().copied();
        let keys: Vec<_> = keys
            .filter(|(offset, _)| plan.keys_from.is_some_and(|from| from <= *offset))
            .collect();
        let read = ShareLogRead {
            plan,
            batches: &batches,
            visible_end: self.visible_end,
            exhausted: batches.len() < self.batches_per_read,
            aborted: &self.aborted,
            keys: &keys,
        };
        let wall_ms = i64::try_from(self.now.as_millis()).unwrap();
        let now = DeliveryTime {
            monotonic: self.now,
            wall_ms,
        };
        let acquired = self
            .partition
            .acquire(&member.into(), request, &[read], now);
        acquired
            .iter()
            .map(|range| (range.first_offset, range.last_offset, range.delivery_count))
            .collect()
    }

    /// A whole fetch that does not wait.
    fn fetch(&mut self, member: &str, request: AcquireRequest) -> Vec<Delivery> {
        self.partition.enqueue(&member.into());
        let mut acquired = Vec::new();
        for attempt in 0.. {
            assert!(attempt < 100, "a plan must lead to progress");
            match self.partition.plan_fetch(member, self.visible_end) {
                Some(plan) if acquired.is_empty() => acquired = self.acquire(member, request, plan),
                _ => break,
            }
        }
        self.partition.dequeue(member);
        acquired
    }

    fn try_ack(
        &mut self,
        member: &str,
        offsets: RangeInclusive<Offset>,
        kinds: &[AcknowledgeType],
    ) -> Result<AcknowledgeOutcome, AcknowledgeError> {
        let types: Vec<i8> = kinds.iter().map(|kind| *kind as i8).collect();
        let batch = AcknowledgementBatch {
            first_offset: *offsets.start(),
            last_offset: *offsets.end(),
            types: &types,
        };
        self.partition.acknowledge(member, &[batch], true, self.now)
    }

    #[track_caller]
    fn ack(
        &mut self,
        member: &str,
        offsets: RangeInclusive<Offset>,
        kind: AcknowledgeType,
    ) -> AcknowledgeOutcome {
        self.try_ack(member, offsets, &[kind]).unwrap()
    }

    #[track_caller]
    fn commit(&mut self) -> StateWrite {
        let write = self.partition.take_write().expect("something has changed");
        self.partition.write_committed();
        write
    }

    fn pass(&mut self, time: Duration) {
        self.now += time;
        self.partition.on_time(self.now);
    }
}
