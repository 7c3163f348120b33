//! What the applications have written and read, and what has removed records since.

use std::collections::BTreeSet;

use bytes::Bytes;
use client::consumer::ConsumerRecord;
use client::producer::{Record, RecordHeader};
use types::{Clock as _, Offset, SystemClock, TimestampMs, TopicPartition, Uuid};

use super::plan::{RETENTION, TopicCleanup, TopicPlan};
use crate::violation::{check, report};

pub(super) const KEY_COUNT: u8 = 6;

/// The index of a record in [`RecordHistory::records`]. The record's only header has it.
pub(super) type RecordSerial = usize;

#[derive(Debug, Default)]
pub(super) struct RecordHistory {
    pub(super) records: Vec<WrittenRecord>,
    pub(super) losses: Vec<RecordLoss>,
    /// The `DeleteRecords` requests: a partition, its new start, and the number of records written before.
    pub(super) deletions: Vec<(TopicPartition, Offset, RecordSerial)>,
    /// The records that each group has received, in either cluster.
    pub(super) received: BTreeSet<(&'static str, RecordSerial)>,
    /// Whether a former source has become the standby. It may have trimmed its logs further than the new source.
    pub(super) is_reversed: bool,
}

#[derive(Debug)]
pub(super) struct WrittenRecord {
    pub(super) serial: RecordSerial,
    pub(super) partition: TopicPartition,
    pub(super) side: usize,
    /// Known once it is acknowledged, or found in a log.
    pub(super) offset: Option<Offset>,
    pub(super) outcome: WriteOutcome,
    /// Whether it was written to a source whose copy had been promoted.
    pub(super) is_abandoned: bool,
    key: Bytes,
    value: Option<Bytes>,
    timestamp_ms: TimestampMs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WriteOutcome {
    /// Its transaction is open or aborted.
    Uncommitted,
    /// The write or the commit has no response yet, or has failed.
    Unknown,
    Committed,
}

/// The end of a partition's history, from an offset on.
#[derive(Debug)]
pub(super) struct RecordLoss {
    pub(super) partition: TopicPartition,
    pub(super) from: Offset,
    /// The first record that was written afterwards.
    pub(super) next_serial: RecordSerial,
    pub(super) cause: LossCause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LossCause {
    ForcedPromotion,
    UncleanElection,
    /// The source's topic was recreated while its copy had this ID.
    Recreation(Uuid),
}

impl RecordLoss {
    pub(super) fn covers(&self, record: &WrittenRecord) -> bool {
        record.partition == self.partition
            && record.serial < self.next_serial
            && record.offset.is_none_or(|offset| offset >= self.from)
    }
}

impl RecordHistory {
    /// Draws a record for one of the topic's partitions. One in five is a tombstone.
    pub(super) fn draw(
        &mut self,
        topic: &TopicPlan,
        (side, is_abandoned): (usize, bool),
        outcome: WriteOutcome,
    ) -> (RecordSerial, Record) {
        let index = rand::random_range(0..topic.partition_count);
        let written = WrittenRecord {
            serial: self.records.len(),
            partition: TopicPartition::new(topic.name, index),
            side,
            offset: None,
            outcome,
            is_abandoned,
            key: vec![rand::random_range(0..KEY_COUNT)].into(),
            value: rand::random_bool(0.8).then(|| rand::random::<[u8; 8]>().to_vec().into()),
            timestamp_ms: SystemClock::default().wall_ms(),
        };
        let serial = written.serial;
        let record = Record {
            topic: topic.name.into(),
            partition: Some(index),
            key: Some(written.key.clone()),
            value: written.value.clone(),
            headers: vec![serial_header(serial)],
            timestamp_ms: Some(written.timestamp_ms),
        };
        self.records.push(written);
        (serial, record)
    }

    /// Checks that a record has the same offset wherever it is seen.
    pub(super) fn locate(&mut self, serial: RecordSerial, offset: Offset) {
        let written = &mut self.records[serial];
        let is_same = *written.offset.get_or_insert(offset) == offset;
        check!("same-record", is_same, "{written:?} is also at {offset}");
    }

    /// Checks that an application has written and committed exactly this record at this offset.
    pub(super) fn identify(&mut self, found: &ConsumerRecord) -> RecordSerial {
        let serial = serial_of(found);
        self.locate(serial, found.offset);
        let written = &self.records[serial];
        let is_same = written.partition == TopicPartition::new(&*found.topic, found.partition)
            && (Some(&written.key), &written.value) == (found.key.as_ref(), &found.value)
            && written.timestamp_ms == found.timestamp_ms
            && written.outcome != WriteOutcome::Uncommitted;
        check!("same-record", is_same, "{found:?} was {written:?}");
        serial
    }

    pub(super) fn add_loss(&mut self, partition: TopicPartition, from: Offset, cause: LossCause) {
        tracing::info!("{partition} loses its records from {from} on: {cause:?}");
        self.losses.push(RecordLoss {
            partition,
            from,
            next_serial: self.records.len(),
            cause,
        });
    }

    pub(super) fn is_lost(&self, record: &WrittenRecord) -> bool {
        record.is_abandoned || self.losses.iter().any(|loss| loss.covers(record))
    }

    /// Whether it is in a former source, inside the gap of a forced promotion.
    pub(super) fn is_left_behind(&self, record: &WrittenRecord) -> bool {
        let mut losses = self.losses.iter();
        record.is_abandoned
            || losses.any(|loss| loss.cause == LossCause::ForcedPromotion && loss.covers(record))
    }

    /// Whether the topic's own cleanup may have removed the record from the active cluster.
    pub(super) fn may_be_cleaned(&self, topic: &TopicPlan, record: &WrittenRecord) -> bool {
        match topic.cleanup {
            TopicCleanup::None => false,
            TopicCleanup::Compaction => self.records.iter().any(|other| {
                (&other.partition, &other.key) == (&record.partition, &record.key)
                    && other.outcome != WriteOutcome::Uncommitted
                    && (other.offset.is_none() || other.offset > record.offset)
            }),
            TopicCleanup::DeleteRecords => {
                self.deletions.iter().any(|(partition, start, count)| {
                    *partition == record.partition
                        && record.serial < *count
                        && record.offset < Some(*start)
                })
            }
            TopicCleanup::Retention => {
                let age_ms = SystemClock::default().wall_ms() - record.timestamp_ms;
                u128::try_from(age_ms).is_ok_and(|age_ms| age_ms >= RETENTION.as_millis())
            }
        }
    }

    /// The committed records of the partition that are not lost.
    pub(super) fn surviving(
        &self,
        partition: &TopicPartition,
    ) -> impl Iterator<Item = &WrittenRecord> {
        self.records.iter().filter(move |record| {
            record.partition == *partition
                && record.outcome == WriteOutcome::Committed
                && !self.is_lost(record)
        })
    }
}

pub(super) fn serial_header(serial: RecordSerial) -> RecordHeader {
    RecordHeader::new("serial", Some(serial.to_string().into()))
}

pub(super) fn serial_of(record: &ConsumerRecord) -> RecordSerial {
    let header = record.headers.first().and_then(|h| h.value.as_deref());
    let serial = header.and_then(|text| str::from_utf8(text).ok()?.parse().ok());
    serial.unwrap_or_else(|| report("same-record", format_args!("nobody wrote {record:?}")))
}
