//! What was promised to clients. No broker and no controller sees it.

use std::collections::{BTreeMap, BTreeSet};

use protocol::records::{Batch, split_batches};
use storage::Log;
use types::{NodeId, Offset, TimestampMs};

/// The records of a log. Each is a batch of its own, and is identified by its timestamp.
#[derive(Clone, Debug, Default)]
pub(super) struct LogContents {
    pub(super) start: Offset,
    pub(super) end: Offset,
    pub(super) records: BTreeMap<Offset, TimestampMs>,
}

impl LogContents {
    pub(super) fn of(log: &Log) -> Self {
        let (start, end) = (log.log_start_offset(), log.log_end_offset());
        let batches = read_batches(log, start, end).into_iter();
        let records = batches.map(|batch| (batch.header.base_offset, batch.header.max_timestamp));
        Self {
            start,
            end,
            records: records.collect(),
        }
    }

    /// Whether the two logs have different records at one offset.
    pub(super) fn diverges_from(&self, other: &Self) -> bool {
        let mut records = self.records.iter();
        records.any(|(offset, own)| other.records.get(offset).is_some_and(|found| found != own))
    }
}

pub(super) fn read_batches(log: &Log, mut offset: Offset, end: Offset) -> Vec<Batch> {
    let mut batches = Vec::new();
    while offset < end {
        let read = log.reader().read(offset, 1 << 16, end, true);
        let read = read.expect("the log is readable");
        assert!(read.next_offset > offset, "the log has a gap at {offset}");
        offset = read.next_offset;
        batches.extend(split_batches(read.bytes).map(|batch| batch.expect("a whole batch")));
    }
    batches
}

/// What an election says about acknowledged records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ElectionClaim {
    /// The leader comes from the ISR or ELR.
    #[default]
    InSync,
    /// A recovery has lost none.
    Lossless,
    /// A recovery may have lost those from this offset on.
    MayLackFrom(Offset),
    /// An unclean election promises nothing.
    Unclean,
}

/// The history of one partition.
#[derive(Debug, Default)]
pub(super) struct PartitionLedger {
    /// The records that were below a leader's high watermark, including deleted ones.
    pub(super) acked: BTreeMap<Offset, TimestampMs>,
    /// Acknowledged records that an election or a restore has given up.
    pub(super) given_up: BTreeSet<TimestampMs>,
    /// Retention or `DeleteRecords` was allowed to delete the records below this offset.
    pub(super) deletable_below: Offset,
    /// The offset of the last `DeleteRecords` that was answered, and the brokers that have stored it.
    pub(super) deleted: (Offset, BTreeSet<NodeId>),
    /// The claim of the election whose leader has not been checked yet.
    pub(super) claim: ElectionClaim,
    /// The lowest effective `min.insync.replicas` that the partition has had.
    pub(super) lowest_min_isr: Option<usize>,
    /// Whether disks may hold committed records of a history that the operator has abandoned. No rule can tell them
    /// from those of the current history.
    pub(super) is_forked: bool,
    /// Whether restored metadata lacked the partition while disks were damaged. Brokers forget their losses then.
    pub(super) was_absent_after_damage: bool,
    /// When the partition was added again, after a restore had removed it.
    pub(super) added_again_ms: Option<TimestampMs>,
    /// Offsets that the group has committed before this time belong to the former partition.
    pub(super) stale_commits_ms: Option<TimestampMs>,
    /// Whether the coordinator had yet to commit its tombstones when the partition was added again.
    pub(super) has_pending_tombstones: bool,
}

impl PartitionLedger {
    /// The first acknowledged offset that the log would serve wrongly, give out again, or has deleted without cause.
    pub(super) fn first_lacking(&self, log: &LogContents) -> Option<Offset> {
        let lacking = self.acked.iter().find(|(offset, record)| {
            if **offset < log.start {
                **offset >= self.deletable_below
            } else {
                log.records.get(offset) != Some(record)
            }
        });
        lacking.map(|(offset, _)| *offset)
    }

    pub(super) fn give_up_from(&mut self, offset: Offset) {
        let lost = self.acked.split_off(&offset);
        self.given_up.extend(lost.into_values());
    }
}
