//! A record of a simulated log, which stands for a batch.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{BatchHeader, EndTxnMarker, MAGIC};
use types::{LeaderEpoch, Offset, ProducerIdAndEpoch, TimestampMs};

/// The keys and values of one batch.
pub type SimBatch = Arc<[(Bytes, Option<Bytes>)]>;

/// A batch of one record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SimRecord {
    /// The epoch of the leader that appended it.
    pub epoch: LeaderEpoch,
    /// A value that is unique within the run.
    pub value: u64,
    /// The producer id, or 0 if the producer is not idempotent.
    pub producer: u32,
    /// The sequence number.
    pub sequence: i32,
    /// The timestamp that the producer set.
    pub timestamp: TimestampMs,
    /// Whether a power cut left only half of it on disk.
    pub is_torn: bool,
    /// Its role in a transaction. Transactional producers are named here and not in `producer`.
    pub part: TransactionRole,
    /// What compaction has done to it.
    pub cleaned: CompactionEffect,
}

/// The role of a record in a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransactionRole {
    /// The record is not transactional.
    Plain,
    /// It belongs to that producer's transaction.
    Of(ProducerIdAndEpoch),
    /// It ends that producer's transaction.
    Marker(ProducerIdAndEpoch, EndTxnMarker),
}

/// What compaction has done to a record, which stands for a batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CompactionEffect {
    /// A bit for each of its first 64 entries that was removed.
    pub(super) removed: u64,
    /// Whether the whole batch was removed, including its header.
    pub is_gone: bool,
    /// The delete horizon of a marker.
    pub(super) horizon_ms: Option<TimestampMs>,
}

impl SimRecord {
    /// One without a producer, which no leader has appended yet.
    #[must_use]
    pub fn plain(value: u64, timestamp: TimestampMs) -> Self {
        Self {
            epoch: LeaderEpoch::NONE,
            value,
            producer: 0,
            sequence: 0,
            timestamp,
            is_torn: false,
            part: TransactionRole::Plain,
            cleaned: CompactionEffect::default(),
        }
    }

    /// The header of its batch at that offset.
    #[must_use]
    pub fn header(&self, offset: Offset) -> BatchHeader {
        let producer = match self.part {
            TransactionRole::Plain => ProducerIdAndEpoch::NONE,
            TransactionRole::Of(producer) | TransactionRole::Marker(producer, _) => producer,
        };
        let mut header = BatchHeader {
            base_offset: offset,
            batch_length: 0,
            partition_leader_epoch: self.epoch,
            magic: MAGIC,
            crc: 0,
            attributes: 0,
            last_offset_delta: 0,
            base_timestamp: self.timestamp,
            max_timestamp: self.timestamp,
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            base_sequence: self.sequence,
            record_count: 1,
        };
        header.set_transactional(self.part != TransactionRole::Plain);
        header.set_control(matches!(self.part, TransactionRole::Marker(..)));
        if let Some(horizon_ms) = self.cleaned.horizon_ms {
            header.set_delete_horizon(horizon_ms);
        }
        header
    }

    /// The record as its leader appended it.
    #[must_use]
    pub fn as_written(&self) -> Self {
        Self {
            cleaned: CompactionEffect::default(),
            ..*self
        }
    }

    /// The keys and values that compaction has left of its batch, with their indexes.
    pub fn entries<'a>(
        &self,
        batches: &'a BTreeMap<u64, SimBatch>,
    ) -> impl Iterator<Item = (usize, &'a (Bytes, Option<Bytes>))> + use<'a> {
        let cleaned = self.cleaned;
        let batch = batches.get(&self.value).into_iter();
        let entries = batch.flat_map(|batch| batch.iter().enumerate());
        entries.filter(move |(index, _)| cleaned.has(*index))
    }
}

impl CompactionEffect {
    /// Whether the batch's entry of that index is still there.
    #[must_use]
    pub const fn has(self, index: usize) -> bool {
        self.removed & bit(index) == 0
    }
}

pub(super) const fn bit(index: usize) -> u64 {
    if index < 64 { 1 << index } else { 0 }
}
