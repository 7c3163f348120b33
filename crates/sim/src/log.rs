//! One replica's log: records, the epochs that wrote them, the producers' sequences, and how much of
//! it would survive which accident.
//!
//! ```text
//!   log_start      durable_end         log_end
//!       ├───── on disk ──┼─ page cache ────┤
//!                        └ gone, from some point on, when the machine goes down
//! ```
//!
//! A record is a batch of its own, so offsets have no gaps. Epochs follow the rules of
//! `storage`'s leader epoch cache; after a restart they are read again from the records.

pub mod compact;
mod record;
mod transactions;

use std::collections::BTreeMap;

use replication::{EpochHistory, LogExtent};
use storage::SegmentTimes;
use types::{LeaderEpoch, Offset, TimestampMs, TopicId};

use crate::switch::{self, ModelSwitch};
pub use record::{CompactionEffect, SimBatch, SimRecord, TransactionRole};
pub use transactions::LogTransactions;

/// Records of one segment. Segments begin at multiples of it.
const SEGMENT: Offset = 8;

/// The last thing that is known of a producer.
type Last = (i32, Offset);

/// One replica's log.
#[derive(Clone, Debug)]
pub struct SimLog {
    topic_id: TopicId,
    start: Offset,
    records: Vec<SimRecord>,
    epochs: Vec<(LeaderEpoch, Offset)>,
    producers: BTreeMap<u32, Last>,
    /// The producer state at the log start offset, as a producer snapshot keeps it.
    producers_at_start: BTreeMap<u32, Last>,
    /// Its transactions.
    pub transactions: LogTransactions,
    transactions_at_start: LogTransactions,
    /// When each segment was last written, as the clock said then.
    modified: BTreeMap<Offset, TimestampMs>,
    durable_end: Offset,
    /// The high watermark in the checkpoint file.
    pub high_watermark_checkpoint: Offset,
}

/// The result of checking a record's sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SequenceVerdict {
    /// The record is the next one in sequence.
    Append,
    /// The record is already in the log at this offset.
    Duplicate(Offset),
    /// An earlier record is missing.
    OutOfOrder,
}

impl SimLog {
    /// An empty log.
    #[must_use]
    pub fn new(topic_id: TopicId) -> Self {
        Self {
            topic_id,
            start: 0,
            records: Vec::new(),
            epochs: Vec::new(),
            producers: BTreeMap::new(),
            producers_at_start: BTreeMap::new(),
            transactions: LogTransactions::default(),
            transactions_at_start: LogTransactions::default(),
            modified: BTreeMap::new(),
            durable_end: 0,
            high_watermark_checkpoint: 0,
        }
    }

    /// The creation of the topic that the log belongs to.
    #[must_use]
    pub const fn topic_id(&self) -> TopicId {
        self.topic_id
    }

    /// First offset.
    #[must_use]
    pub const fn start(&self) -> Offset {
        self.start
    }

    /// Exclusive end.
    #[must_use]
    pub fn end(&self) -> Offset {
        self.start + offset_of(self.records.len())
    }

    /// How many records it has.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether it has none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// The record at an offset, if the log has it.
    #[must_use]
    pub fn get(&self, offset: Offset) -> Option<&SimRecord> {
        usize::try_from(offset - self.start)
            .ok()
            .and_then(|index| self.records.get(index))
    }

    /// Up to `count` records from `offset` on.
    #[must_use]
    pub fn read(&self, offset: Offset, count: usize) -> Vec<SimRecord> {
        let from = usize::try_from(offset - self.start).unwrap_or(usize::MAX);
        self.records
            .iter()
            .skip(from)
            .take(count)
            .copied()
            .collect()
    }

    /// What the replica reports to a leader.
    #[must_use]
    pub fn position(&self) -> LogExtent {
        LogExtent {
            log_start_offset: self.start,
            log_end_offset: self.end(),
            last_epoch: self.latest_epoch(),
        }
    }

    fn latest_epoch(&self) -> LeaderEpoch {
        self.epochs
            .last()
            .map_or(LeaderEpoch::NONE, |(epoch, _)| *epoch)
    }

    /// A leader's epoch begins at the log's end.
    pub fn start_epoch(&mut self, epoch: LeaderEpoch) {
        let end = self.end();
        self.assign(epoch, end);
    }

    fn assign(&mut self, epoch: LeaderEpoch, start: Offset) {
        if self
            .epochs
            .last()
            .is_some_and(|&(e, s)| e == epoch && s <= start)
        {
            return;
        }
        self.epochs.retain(|&(e, s)| e < epoch && s < start);
        self.epochs.push((epoch, start));
    }

    /// Judges a producer's record.
    #[must_use]
    pub fn check(&self, record: &SimRecord) -> SequenceVerdict {
        if record.producer == 0 {
            return SequenceVerdict::Append;
        }
        match self.producers.get(&record.producer) {
            Some(&(last, offset)) if record.sequence == last => SequenceVerdict::Duplicate(offset),
            Some(&(last, _)) if record.sequence != last + 1 => SequenceVerdict::OutOfOrder,
            Some(_) | None => SequenceVerdict::Append,
        }
    }

    /// Appends as leader or follower, at that time by the broker's clock; the bytes are in the page cache on
    /// return.
    pub fn append(&mut self, record: SimRecord, now: TimestampMs) -> Offset {
        let offset = self.end();
        self.modified.insert(offset / SEGMENT, now);
        if record.epoch > self.latest_epoch() {
            self.assign(record.epoch, offset);
        }
        note(&mut self.producers, &record, offset);
        self.transactions.note(&record, offset, now);
        self.records.push(record);
        offset
    }

    /// `fdatasync`.
    pub fn sync(&mut self) {
        self.durable_end = self.end();
    }

    /// Exclusive end of what a power cut would leave, as far as the replica knows.
    #[must_use]
    pub fn durable_end(&self) -> Offset {
        self.durable_end
    }

    /// Cuts everything from `offset` on, durably.
    pub fn truncate(&mut self, offset: Offset) {
        let kept = usize::try_from((offset - self.start).max(0)).unwrap_or(0);
        self.records.truncate(kept);
        let end = self.end();
        self.epochs
            .retain(|&(_, start)| start < offset.max(self.start));
        if !switch::is_on(ModelSwitch::ProducersNotRolledBack) {
            self.load_producers();
        }
        self.durable_end = end;
    }

    /// Drops everything and begins at `offset`.
    pub fn restart_at(&mut self, offset: Offset) {
        *self = Self {
            start: offset,
            durable_end: offset,
            high_watermark_checkpoint: offset,
            ..Self::new(self.topic_id)
        };
    }

    /// Deletes what is below `offset`.
    pub fn raise_start(&mut self, offset: Offset) {
        let offset = offset.min(self.end());
        while self.start < offset {
            let record = self.records.remove(0);
            note(&mut self.producers_at_start, &record, self.start);
            self.transactions_at_start
                .note(&record, self.start, record.timestamp);
            self.start += 1;
        }
        let gone = self
            .epochs
            .partition_point(|&(_, start)| start <= self.start);
        if let Some(containing) = gone.checked_sub(1) {
            self.epochs.drain(..containing);
            if let Some(first) = self.epochs.first_mut() {
                first.1 = self.start;
            }
        }
        self.durable_end = self.durable_end.max(self.start);
    }

    /// Where the log begins once the segments are gone that hold nothing but old records.
    #[must_use]
    pub fn start_after_retention(
        &self,
        high_watermark: Offset,
        retention_ms: i64,
        now: TimestampMs,
    ) -> Offset {
        let mut start = self.start;
        while start < self.end() {
            let end = self.end().min((start / SEGMENT + 1) * SEGMENT);
            let records = (start..end).filter_map(|offset| self.get(offset));
            let times = SegmentTimes {
                largest_timestamp: records.map(|record| record.timestamp).max(),
                modified: self.modified.get(&(start / SEGMENT)).copied().unwrap_or(0),
            };
            if end > high_watermark || !times.are_older_than(retention_ms, now.into()) {
                break;
            }
            start = end;
        }
        start
    }

    /// The machine went down: of what was not synced, `share` (of 256) survives, and the record behind
    /// it may be torn.
    pub fn on_power_cut(&mut self, share: u8, is_torn: bool) {
        let unsynced = self.end() - self.durable_end;
        let kept = unsynced * i64::from(share) / 256;
        let end = self.durable_end + kept;
        let length = usize::try_from(end - self.start).unwrap_or(0);
        let lost = self.records.get(length).copied();
        self.records.truncate(length);
        if let Some(lost) = lost.filter(|_| is_torn) {
            self.records.push(SimRecord {
                is_torn: true,
                ..lost
            });
        }
    }

    /// A start of the process: looks at the tail unless the shutdown is believed to have been clean.
    pub fn recover(&mut self, is_clean: bool) {
        if !is_clean {
            let sound = self
                .records
                .iter()
                .take_while(|record| !record.is_torn)
                .count();
            self.records.truncate(sound);
        }
        self.durable_end = self.durable_end.min(self.end());
        self.epochs.clear();
        for index in 0..self.records.len() {
            let epoch = self.records[index].epoch;
            if epoch > self.latest_epoch() {
                self.assign(epoch, self.start + offset_of(index));
            }
        }
        self.load_producers();
        // What survived is made durable before anything relies on it.
        self.durable_end = self.end();
        self.high_watermark_checkpoint =
            self.high_watermark_checkpoint.clamp(self.start, self.end());
    }

    /// Exclusive end of what a `read_committed` consumer may read.
    #[must_use]
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        let producers = &self.transactions.producers;
        producers.last_stable_offset(self.start, high_watermark)
    }

    /// Reads the transactions again, from the snapshot at the log's start.
    fn load_transactions(&mut self) {
        self.transactions = self.transactions_at_start.clone();
        for (offset, record) in (self.start..).zip(&self.records) {
            self.transactions.note(record, offset, record.timestamp);
        }
    }

    fn load_producers(&mut self) {
        self.load_transactions();
        self.producers = self.producers_at_start.clone();
        for (offset, record) in (self.start..).zip(&self.records) {
            note(&mut self.producers, record, offset);
        }
    }
}

fn note(producers: &mut BTreeMap<u32, Last>, record: &SimRecord, offset: Offset) {
    if record.producer != 0 {
        producers.insert(record.producer, (record.sequence, offset));
    }
}

fn offset_of(count: usize) -> Offset {
    Offset::try_from(count).expect("a log of a simulation is short")
}

impl EpochHistory for SimLog {
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        if !epoch.is_known() || epoch > self.latest_epoch() {
            return (LeaderEpoch::NONE, -1);
        }
        let after = self.epochs.partition_point(|&(e, _)| e <= epoch);
        let end = self
            .epochs
            .get(after)
            .map_or(self.end(), |&(_, start)| start);
        let floor = after
            .checked_sub(1)
            .and_then(|index| self.epochs.get(index));
        (floor.map_or(epoch, |&(e, _)| e), end)
    }
}
