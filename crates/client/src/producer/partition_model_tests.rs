//! Tests the queue of one partition against a model of Kafka's log: requests are refused, responses are lost, and
//! batches are too large, while records arrive all the time. In the end each record must have been written once, in
//! order, and at the offset in its receipt.

use std::collections::{HashMap, VecDeque};

use protocol::records::{self, Compression};
use types::{ProducerEpoch, ProducerId};

use super::*;
use crate::producer::record::Delivery;

const NODE: i32 = 1;
const BACKOFF: Duration = Duration::from_millis(5);
const SEEDS: u64 = 300;
/// The number of random events before the faults end.
const STEPS: u32 = 300;
/// How many batches the log recognises as duplicates.
const WINDOW: usize = 5;
/// The log refuses batches with more records.
const RECORDS_MAX: i32 = 2;

/// A random number generator (xorshift).
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % end
    }

    fn one_in(&mut self, times: u64) -> bool {
        self.below(times) == 0
    }
}

/// What the log remembers of a batch: its sequence numbers and its offset.
struct Known {
    first: i32,
    last: i32,
    base_offset: i64,
}

#[derive(Default)]
struct Log {
    values: Vec<u64>,
    producers: HashMap<i64, Vec<Known>>,
    /// The base offsets of all batches.
    bases: Vec<i64>,
}

impl Log {
    fn append(&mut self, bytes: &bytes::Bytes) -> Result<i64, ErrorCode> {
        let batch = records::Batch::parse(bytes).expect("a batch");
        let (header, count) = (batch.header, batch.header.record_count);
        if count > RECORDS_MAX {
            return Err(ErrorCode::MessageTooLarge);
        }
        let (first, last) = (header.base_sequence, header.base_sequence + count - 1);
        let known = self.producers.entry(header.producer_id.0).or_default();
        let mut recent = known.iter().rev().take(WINDOW);
        if let Some(same) = recent.find(|it| (it.first, it.last) == (first, last)) {
            return Ok(same.base_offset);
        }
        if known.last().is_some_and(|newest| newest.last + 1 != first) {
            return Err(ErrorCode::OutOfOrderSequenceNumber);
        }
        let base_offset = i64::try_from(self.values.len()).expect("few");
        known.push(Known {
            first,
            last,
            base_offset,
        });
        self.bases.push(base_offset);
        for record in batch.records(1 << 20).expect("records") {
            let value = record.expect("a record").value.expect("a value");
            let value = value[..].try_into().expect("eight bytes");
            self.values.push(u64::from_be_bytes(value));
        }
        Ok(base_offset)
    }

    /// Truncates the log, as if another leader lacked the rest.
    fn cut_off(&mut self, end: i64) {
        self.values.truncate(usize::try_from(end).expect("small"));
        self.bases.retain(|base| *base < end);
        for known in self.producers.values_mut() {
            known.retain(|batch| batch.base_offset < end);
        }
    }
}

struct World {
    random: Random,
    now: Instant,
    queue: PartitionQueue,
    config: ProducerConfig,
    /// The producer's current id.
    current: i64,
    log: Log,
    /// Batches in the order in which they were sent, with the response once the leader has handled them.
    sent: VecDeque<(ProducerBatch, Option<Result<i64, ErrorCode>>)>,
    deliveries: Vec<Delivery>,
    batch_count: u64,
    /// The base offset of the last acknowledged batch.
    acked_base: i64,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut random = Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1);
        let config = ProducerConfig {
            // Room for 2 to 9 records.
            batch_bytes: 100 + usize::try_from(random.below(120)).expect("small"),
            ..ProducerConfig::default()
        };
        Self {
            random,
            now: Instant::now(),
            queue: PartitionQueue::default(),
            config,
            current: 1,
            log: Log::default(),
            sent: VecDeque::new(),
            deliveries: Vec::new(),
            batch_count: 0,
            acked_base: -1,
        }
    }

    /// The application sends a record whose value is its number.
    fn append(&mut self) {
        let value = (self.deliveries.len() as u64).to_be_bytes();
        let limit = self.config.batch_bytes;
        let open = self.queue.open_batch();
        if !open.is_some_and(|batch| batch.has_capacity(value.len() + 8, limit)) {
            let deadline = self.now + Duration::from_secs(3600);
            let batch = ProducerBatch::new(self.batch_count, Compression::None, self.now, deadline);
            self.batch_count += 1;
            self.queue.push(batch);
        }
        let batch = self.queue.open_batch().expect("an open batch");
        let index = batch.append(0, None, Some(&value), &[]).expect("open");
        self.deliveries.push(Delivery {
            topic: "t".into(),
            partition: 0,
            index,
            completion: Arc::clone(batch.completion()),
        });
    }

    fn send(&mut self, is_flushing: bool) {
        let ready_at = self.queue.ready_at(&self.config, is_flushing);
        if ready_at.is_none_or(|at| at > self.now) {
            return;
        }
        let identity = |id| IdempotentIdentity {
            producer_id: ProducerId(id),
            epoch: ProducerEpoch(0),
        };
        if self.queue.needs_other_than(Some(identity(self.current))) {
            self.current += 1;
        }
        let mut batch = self
            .queue
            .take(Some(identity(self.current)), NODE)
            .expect("a batch is ready");
        batch.seal().expect("seals");
        self.sent.push_back((batch, None));
    }

    /// The leader handles the next request, or refuses it because it does not know yet that it leads, or because it
    /// lacks in-sync replicas.
    fn handle(&mut self, has_faults: bool) {
        let next = self.sent.iter_mut().find(|(_, answer)| answer.is_none());
        let Some((batch, answer)) = next else { return };
        *answer = Some(match self.random.below(8) {
            0 if has_faults => Err(ErrorCode::NotLeaderOrFollower),
            1 if has_faults => Err(ErrorCode::NotEnoughReplicas),
            _ => self.log.append(&batch.seal().expect("sealed")),
        });
    }

    /// The first response arrives.
    fn answer(&mut self) {
        if let Some((batch, answer)) = self.sent.pop_front_if(|(_, answer)| answer.is_some()) {
            let written = |base_offset| {
                BatchOutcome::Written(WrittenBatch {
                    base_offset,
                    append_time_ms: -1,
                    at: self.now,
                })
            };
            let refused = |code: ErrorCode| Error::refused(code.to_wire(), None, "produce".into());
            if let Some(Ok(base_offset)) = answer {
                self.acked_base = self.acked_base.max(base_offset);
            }
            let result = answer.expect("answered").map(written).map_err(refused);
            self.queue.on_result(batch, result, self.now, BACKOFF);
        }
    }

    /// The connection breaks, and all responses in flight are lost. There may be a new leader, which lacks records
    /// that were not acknowledged.
    fn disconnect(&mut self) {
        let bases = self.log.bases.iter().copied();
        let lost: Vec<i64> = bases.filter(|base| *base > self.acked_base).collect();
        let pick = usize::try_from(self.random.below(6)).expect("small");
        if let Some(end) = lost.get(pick) {
            self.log.cut_off(*end);
        }
        for (batch, _) in std::mem::take(&mut self.sent) {
            let gone = Error::Disconnected {
                address: crate::Address::new("a", 1),
                reason: String::new(),
            };
            self.queue.on_result(batch, Err(gone), self.now, BACKOFF);
        }
    }

    fn step(&mut self) {
        match self.random.below(12) {
            0..3 => self.append(),
            3..6 => {
                let is_flushing = self.random.one_in(3);
                self.send(is_flushing);
            }
            6..8 => self.handle(true),
            8..10 => self.answer(),
            10 => self.now += Duration::from_millis(self.random.below(10)),
            _ if self.random.one_in(6) => self.disconnect(),
            _ => {}
        }
    }

    fn finish(&mut self) {
        while !self.queue.is_idle() || !self.sent.is_empty() {
            self.now += BACKOFF;
            self.send(true);
            self.handle(false);
            self.answer();
        }
    }
}

#[test]
fn whatever_happens_each_record_is_written_once_in_order_where_its_receipt_says() {
    // Seed 2401 once showed a duplicate that the log no longer recognised after its response was lost.
    for seed in (1..=SEEDS).chain([2401]) {
        let mut world = World::new(seed);
        (0..STEPS).for_each(|_| world.step());
        world.finish();
        let count = world.deliveries.len() as u64;
        assert!(world.log.values.iter().copied().eq(0..count), "seed {seed}");
        for (value, delivery) in (0..).zip(&world.deliveries) {
            let receipt = delivery.result().expect("answered").expect("written");
            assert_eq!(receipt.offset, value, "seed {seed}");
        }
    }
}
