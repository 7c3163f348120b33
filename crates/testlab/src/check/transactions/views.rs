//! What was read with `read_committed`: by readers, by members of the chain, and by the scans at the end.

use std::collections::{HashMap, HashSet};

use crate::history::{
    HistoryEvent, HistoryEventKind, HistoryPartition, HistoryValue, ObservedRecord,
    TransactionEvent,
};

#[derive(Debug, Default)]
pub(super) struct CommittedReads<'a> {
    /// When each value was first read.
    pub(super) first_read_ns: HashMap<HistoryValue, u64>,
    pub(super) scans: Vec<CommittedScan<'a>>,
    pub(super) hangs: Vec<HangingReplica<'a>>,
}

/// What a replica shows at the end.
#[derive(Debug)]
pub(super) struct CommittedScan<'a> {
    pub(super) tp: &'a HistoryPartition,
    pub(super) replica: i32,
    range: std::ops::Range<i64>,
    pub(super) values: HashSet<HistoryValue>,
}

/// A replica with a transaction that never ends.
#[derive(Debug)]
pub(super) struct HangingReplica<'a> {
    pub(super) tp: &'a HistoryPartition,
    pub(super) replica: i32,
    pub(super) last_stable_offset: i64,
    pub(super) high_watermark: i64,
}

impl<'a> CommittedReads<'a> {
    pub(super) fn new(history: &'a [HistoryEvent]) -> Self {
        let mut views = Self::default();
        let mut readers = HashSet::new();
        for event in history {
            match &event.what {
                HistoryEventKind::Txn(TransactionEvent::ReadsCommitted) => {
                    readers.insert(event.client);
                }
                HistoryEventKind::Poll { records, .. } if readers.contains(&event.client) => {
                    views.on_read(values(records), event.t_ns);
                }
                HistoryEventKind::Txn(TransactionEvent::Derived { input, .. }) => {
                    views.on_read([*input], event.t_ns);
                }
                HistoryEventKind::Txn(TransactionEvent::Scan {
                    tp,
                    replica,
                    from,
                    to,
                    records,
                }) => {
                    views.on_read(values(records), event.t_ns);
                    views.scans.push(CommittedScan {
                        tp,
                        replica: *replica,
                        range: *from..*to,
                        values: values(records).collect(),
                    });
                }
                HistoryEventKind::Txn(TransactionEvent::Settled {
                    tp,
                    replica,
                    last_stable_offset,
                    high_watermark,
                }) if last_stable_offset < high_watermark => views.hangs.push(HangingReplica {
                    tp,
                    replica: *replica,
                    last_stable_offset: *last_stable_offset,
                    high_watermark: *high_watermark,
                }),
                _ => {}
            }
        }
        views
    }

    pub(super) fn was_read(&self, value: HistoryValue) -> bool {
        self.first_read_ns.contains_key(&value)
    }

    /// The replicas that will never show this record. Behind a hanging transaction that is not decided yet, and records
    /// below the log start may be deleted.
    pub(super) fn lacking(
        &self,
        tp: &HistoryPartition,
        value: HistoryValue,
        offset: Option<i64>,
    ) -> Vec<i32> {
        let is_hanging = self.hangs.iter().any(|hang| hang.tp == tp);
        let is_expected = |scan: &&CommittedScan<'_>| match offset {
            Some(offset) if is_hanging => scan.range.contains(&offset),
            Some(offset) => offset >= scan.range.start,
            None => !is_hanging && scan.range.start == 0,
        };
        let scans = self.scans.iter().filter(|scan| scan.tp == tp);
        let without = scans.filter(|scan| !scan.values.contains(&value));
        let lacking = without.filter(is_expected);
        lacking.map(|scan| scan.replica).collect()
    }

    fn on_read(&mut self, values: impl IntoIterator<Item = HistoryValue>, t_ns: u64) {
        for value in values {
            let first = self.first_read_ns.entry(value).or_insert(t_ns);
            *first = t_ns.min(*first);
        }
    }
}

fn values(records: &[ObservedRecord]) -> impl Iterator<Item = HistoryValue> {
    records.iter().map(|observed_record| observed_record.value)
}
