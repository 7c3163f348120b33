//! What was really written, which retention, compaction and lost disks do not change.

use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use protocol::records::{Batch, split_batches};
use storage::{LogReader, ReadResult};
use types::{LeaderEpoch, Offset, TimestampMs};

/// A record or a transaction marker.
#[derive(Debug)]
pub(super) struct LedgerRecord {
    /// No two records at the same offset have the same timestamp.
    pub(super) timestamp: TimestampMs,
    pub(super) key: Option<Bytes>,
    pub(super) is_tombstone: bool,
    pub(super) batch: Batch,
}

/// A leader's log from offset 0 on, as if nothing were ever deleted.
pub(super) type RecordLineage = BTreeMap<Offset, Rc<LedgerRecord>>;

#[derive(Clone, Debug, Default)]
pub(super) struct TieringLedger {
    pub(super) lineages: BTreeMap<LeaderEpoch, RecordLineage>,
    /// The lineage that has the acknowledged records.
    pub(super) acked_lineage: LeaderEpoch,
    /// Their exclusive end. An unclean election or a restore lowers it to the tiered end.
    pub(super) acked_end: Offset,
    pub(super) acked_count: u64,
    /// Retention or an administrator has given up the records below this offset.
    pub(super) deletable_below: Offset,
    /// Whether no replica has led since the last unclean election or restore.
    pub(super) may_need_repair: bool,
    /// The greatest offset that a cleaner has reached.
    pub(super) compacted_below: Offset,
    /// Below this offset, records may have been compacted away in favour of later ones that were lost.
    pub(super) incomplete_below: Offset,
    /// Whether the committed copy lacks a key, because it ends before the record that replaced its value.
    pub(super) copy_lacks_keys: bool,
}

impl TieringLedger {
    pub(super) fn records(&self, lineage: LeaderEpoch) -> &RecordLineage {
        self.lineages.get(&lineage).expect("a leader has begun it")
    }

    /// Adds what a leader has appended from `offset` on.
    pub(super) fn on_appended(&mut self, epoch: LeaderEpoch, reader: &LogReader, offset: Offset) {
        let reads = read_range(reader, offset, reader.log_end_offset());
        let lineage = self.lineages.entry(epoch).or_default();
        lineage.extend(reads.iter().flat_map(|read| records_of(&read.bytes)));
    }
}

pub(super) fn read_range(reader: &LogReader, mut offset: Offset, end: Offset) -> Vec<ReadResult> {
    let mut reads = Vec::new();
    while offset < end {
        let read = reader
            .read(offset, 1 << 16, end, true)
            .expect("the log is readable");
        if read.bytes.is_empty() {
            break;
        }
        offset = read.next_offset;
        reads.push(read);
    }
    reads
}

pub(super) fn batches_of(bytes: &Bytes) -> impl Iterator<Item = Batch> + use<> {
    split_batches(bytes.clone()).map(|batch| batch.expect("a whole batch"))
}

pub(super) fn records_of(bytes: &Bytes) -> Vec<(Offset, Rc<LedgerRecord>)> {
    let mut records = Vec::new();
    for batch in batches_of(bytes) {
        for record in batch.records(1 << 16).expect("a valid batch") {
            let record = record.expect("a valid record");
            let offset = batch.header.base_offset + Offset::from(record.offset_delta);
            let entry = LedgerRecord {
                timestamp: batch.header.base_timestamp + record.timestamp_delta,
                key: record.key,
                is_tombstone: record.value.is_none(),
                batch: batch.clone(),
            };
            records.push((offset, Rc::new(entry)));
        }
    }
    records
}
