//! The log of a simulated partition, with a broker's rules for sequences, epochs and offsets.

use std::collections::BTreeSet;
use std::ops::Range;

use client::IsolationLevel;
use protocol::records::{Batch, BatchBuilder, Compression, next_sequence, with_log_append_time};
use tokio::time::Instant;
use types::{ErrorCode, LeaderEpoch, Offset, TimestampMs, Uuid};

use crate::records::{PositionedRecord, PositionedRecords};

/// Identifies a record in both clusters, and grows with the offsets of the source. It travels as the timestamp.
pub(super) type RecordSerial = TimestampMs;
/// The serial of a record that another producer wrote to the copy.
pub(super) const FOREIGN: RecordSerial = 0;
/// A broker recognizes duplicates among this many batches of a producer.
const REMEMBERED_BATCHES: usize = 5;

/// Which consumers see a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BatchVisibility {
    Committed,
    Aborted,
    Marker,
}

/// A batch in a log.
#[derive(Clone, Debug)]
struct LogEntry {
    batch: Batch,
    /// The records with the timestamps that their producer gave them.
    items: Vec<PositionedRecord>,
    visibility: BatchVisibility,
    /// When the high watermark passes the batch. An election before that may remove it.
    replicated_at: Instant,
}

/// A topic with one partition.
#[derive(Debug, Default)]
pub(super) struct SimulatedLog {
    pub(super) id: Uuid,
    /// Further partitions that the metadata lists. They have no logs of their own.
    pub(super) extra_partition_count: i32,
    pub(super) is_compacted: bool,
    /// Whether a compacted topic has `cleanup.policy=compact,delete`.
    pub(super) is_expiring_too: bool,
    /// `message.timestamp.type=LogAppendTime`.
    pub(super) stamps_records: bool,
    /// The first offset of the open transaction.
    pub(super) unstable_from: Option<Offset>,
    /// The serials that retention has deleted.
    pub(super) deleted: BTreeSet<RecordSerial>,
    /// Whether two batches have ended with the same sequence but different records. The successors of both are accepted.
    pub(super) has_sequence_collision: bool,
    entries: Vec<LogEntry>,
    start: Offset,
    end: Offset,
    /// The offset at which each leader epoch after the first begins.
    epoch_starts: Vec<Offset>,
    /// The batches of idempotent producers. As in Kafka, their state survives retention and compaction.
    sequenced: Vec<protocol::records::BatchHeader>,
}

/// A batch with records of these serials, keys and values.
pub(super) fn batch_of(records: &[(RecordSerial, Vec<u8>, Vec<u8>)]) -> Batch {
    let mut builder = BatchBuilder::new(Compression::None);
    for (serial, key, value) in records {
        let appended = builder.append(*serial, Some(key), Some(value), &[]);
        appended.expect("the record is small");
    }
    builder.build().expect("the batch has a record")
}

impl SimulatedLog {
    pub(super) fn new(id: Uuid, is_compacted: bool) -> Self {
        Self {
            id,
            is_compacted,
            ..Self::default()
        }
    }

    pub(super) fn leader_epoch(&self) -> i32 {
        i32::try_from(self.epoch_starts.len()).expect("a run has few elections")
    }

    /// The end offset of a leader epoch, as `OffsetForLeaderEpoch` reports it.
    pub(super) fn epoch_end(&self, leader_epoch: i32) -> Offset {
        let next = usize::try_from(leader_epoch).map(|index| self.epoch_starts.get(index));
        next.map_or(-1, |start| start.copied().unwrap_or(self.end))
    }

    /// From the log start offset to the high watermark, or to the last stable offset.
    pub(super) fn bounds(&self, isolation_level: IsolationLevel) -> Range<Offset> {
        let now = Instant::now();
        let newest_first = self.entries.iter().rev();
        let pending = newest_first.take_while(|entry| entry.replicated_at > now);
        let high_watermark = pending
            .last()
            .map_or(self.end, |entry| entry.batch.header.base_offset);
        let unstable_from = self
            .unstable_from
            .filter(|_| isolation_level == IsolationLevel::ReadCommitted);
        self.start..high_watermark.min(unstable_from.unwrap_or(Offset::MAX))
    }

    /// The log end offset.
    pub(super) const fn end(&self) -> Offset {
        self.end
    }

    /// When everything that is appended by now is replicated.
    pub(super) fn replicated_at(&self) -> Instant {
        let last = self.entries.last();
        last.map_or_else(Instant::now, |entry| entry.replicated_at)
    }

    /// Appends a batch unless it is a duplicate, and returns its base offset.
    pub(super) fn append(
        &mut self,
        mut batch: Batch,
        visibility: BatchVisibility,
        replicated_at: Instant,
    ) -> Result<Offset, ErrorCode> {
        let new = batch.header;
        if new.has_producer() {
            self.has_sequence_collision |= !self.stamps_records
                && self.sequenced.iter().any(|old| {
                    (old.producer_id, old.last_sequence()) == (new.producer_id, new.last_sequence())
                        && old.max_timestamp != new.max_timestamp
                });
            let earlier = self.sequenced.iter().rev();
            let earlier = earlier.filter(|old| old.producer_id == new.producer_id);
            for old in earlier.clone().take(REMEMBERED_BATCHES) {
                if (old.base_sequence, old.last_sequence())
                    == (new.base_sequence, new.last_sequence())
                {
                    return Ok(old.base_offset);
                }
            }
            // An unknown producer may begin with any sequence.
            let expected = earlier.map(|old| next_sequence(old.last_sequence())).next();
            if expected.is_some_and(|expected| expected != new.base_sequence) {
                return Err(ErrorCode::OutOfOrderSequenceNumber);
            }
        }
        batch.header.base_offset = self.end;
        batch.header.partition_leader_epoch = LeaderEpoch(self.leader_epoch());
        let items = PositionedRecords::of(&batch).map_err(|_damaged| ErrorCode::CorruptMessage)?;
        let items = items.flatten().collect();
        if self.stamps_records {
            batch = with_log_append_time(&batch, 1);
        }
        self.sequenced
            .extend(new.has_producer().then_some(batch.header));
        let base_offset = std::mem::replace(&mut self.end, batch.header.next_offset());
        self.entries.push(LogEntry {
            batch,
            items,
            visibility,
            replicated_at: replicated_at.max(self.replicated_at()),
        });
        Ok(base_offset)
    }

    /// The offsets that up to `count` batches from `offset` on span, and those of the batches that a consumer sees.
    pub(super) fn fetch(
        &self,
        offset: Offset,
        isolation_level: IsolationLevel,
        count: usize,
    ) -> Result<(Option<Range<Offset>>, Vec<Batch>), ErrorCode> {
        if !(self.start..=self.end).contains(&offset) {
            return Err(ErrorCode::OffsetOutOfRange);
        }
        let end = self.bounds(isolation_level).end;
        let first = self
            .entries
            .partition_point(|entry| entry.batch.header.next_offset() <= offset);
        let (mut span, mut batches) = (None::<Range<Offset>>, Vec::new());
        for entry in self.entries.iter().skip(first).take(count) {
            let header = entry.batch.header;
            if header.base_offset >= end {
                break;
            }
            span = Some(span.map_or(header.base_offset, |span| span.start)..header.next_offset());
            let is_seen = match entry.visibility {
                BatchVisibility::Committed => true,
                BatchVisibility::Aborted => isolation_level == IsolationLevel::ReadUncommitted,
                BatchVisibility::Marker => false,
            };
            batches.extend(is_seen.then(|| entry.batch.clone()));
        }
        Ok((span, batches))
    }

    /// The records that a `read_committed` consumer can read now.
    pub(super) fn records(&self) -> impl DoubleEndedIterator<Item = &PositionedRecord> {
        let readable = self.bounds(IsolationLevel::ReadCommitted);
        let entries = self.entries.iter();
        entries
            .filter(|entry| entry.visibility == BatchVisibility::Committed)
            .flat_map(|entry| &entry.items)
            .filter(move |item| readable.contains(&item.offset))
    }

    /// Elects a leader whose log ends with the last whole batch before `offset`, or with a later one if that is deleted.
    pub(super) fn elect(&mut self, offset: Offset) {
        let start = self.start;
        let is_lost = |entry: &mut LogEntry| {
            let header = entry.batch.header;
            header.next_offset() > offset && header.base_offset >= start
        };
        if self.entries.pop_if(is_lost).is_some() {
            while self.entries.pop_if(is_lost).is_some() {}
            let last = self.entries.last();
            self.end = last.map_or(start, |entry| entry.batch.header.next_offset());
        }
        let end = self.end;
        self.sequenced.retain(|header| header.base_offset < end);
        self.epoch_starts.push(end);
        for epoch_start in &mut self.epoch_starts {
            *epoch_start = end.min(*epoch_start);
        }
    }

    /// Moves the log start offset, as retention and `DeleteRecords` do.
    pub(super) fn trim(&mut self, start: Offset) {
        let deleted = self.records().filter(|item| item.offset < start);
        let deleted: Vec<RecordSerial> = deleted.map(|item| item.timestamp_ms).collect();
        self.deleted.extend(deleted);
        self.start = start;
        self.entries
            .retain(|entry| entry.batch.header.next_offset() > start);
    }

    /// Removes the records that a later one with the same key replaces. The last batch stays, as in an active segment.
    pub(super) fn compact(&mut self) {
        let mut keys = BTreeSet::new();
        let newest_first = self.records().rev();
        let replaced = newest_first.filter(|item| !keys.insert(item.record.key.clone()));
        let replaced: BTreeSet<Offset> = replaced.map(|item| item.offset).collect();
        let active = self.entries.pop();
        for entry in std::mem::take(&mut self.entries) {
            if entry
                .items
                .iter()
                .any(|item| replaced.contains(&item.offset))
            {
                let kept = entry.items.iter();
                let kept = kept.filter(|item| !replaced.contains(&item.offset));
                self.entries.extend(kept.map(|item| entry.only(item)));
            } else {
                self.entries.push(entry);
            }
        }
        self.entries.extend(active);
    }
}

impl LogEntry {
    /// An entry with only this record, which keeps its offset and its sequence.
    fn only(&self, item: &PositionedRecord) -> Self {
        let (header, record) = (self.batch.header, &item.record);
        let mut builder = BatchBuilder::new(Compression::None);
        let delta = i32::try_from(item.offset - header.base_offset).expect("batches are small");
        builder
            .set_base_offset(item.offset)
            .set_leader_epoch(header.partition_leader_epoch)
            .set_producer(
                header.producer_id,
                header.producer_epoch,
                header.base_sequence + delta,
            );
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        let appended = builder.append(item.timestamp_ms, key, value, &[]);
        appended.expect("the record is small");
        let mut batch = builder.build().expect("the batch has a record");
        if header.timestamp_type() == protocol::records::TimestampType::LogAppendTime {
            batch = with_log_append_time(&batch, header.max_timestamp);
        }
        Self {
            batch,
            items: vec![item.clone()],
            visibility: self.visibility,
            replicated_at: self.replicated_at,
        }
    }
}
