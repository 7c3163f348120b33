//! A history, grouped by partition.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use crate::history::{
    HistoryEvent, HistoryEventKind, HistoryPartition, HistoryValue, ObservedRecord, OperationPhase,
    TransactionEvent,
};

/// All partitions of a history.
#[derive(Debug, Default)]
pub(super) struct PartitionHistories {
    pub(super) logs: BTreeMap<HistoryPartition, PartitionHistory>,
}

/// All that is known about one partition.
#[derive(Debug)]
pub(super) struct PartitionHistory {
    pub(super) tp: HistoryPartition,
    /// Sends in the order in which they began.
    pub(super) sends: Vec<SendOperation>,
    pub(super) runs: Vec<ReaderRun>,
    pub(super) scans: Vec<ReplicaScan>,
    /// The records of all scans with `read_committed`.
    shown: Vec<ObservedRecord>,
    /// Offsets that were out of range for a reader.
    pub(super) out_of_range: Vec<i64>,
    pub(super) ends: Vec<EndOffsetObservation>,
    pub(super) leaders: Vec<LeaderObservation>,
    /// The values at each offset, according to readers, scans and acknowledgements.
    pub(super) placed: BTreeMap<i64, BTreeSet<HistoryValue>>,
    /// The values at each offset, according to readers and scans.
    pub(super) read: BTreeMap<i64, BTreeSet<HistoryValue>>,
}

#[derive(Debug)]
pub(super) struct SendOperation {
    pub(super) client: u32,
    pub(super) value: HistoryValue,
    pub(super) invoked_ns: u64,
    /// The outcome. `Info` for sends without an end.
    pub(super) phase: OperationPhase,
    pub(super) ended_ns: u64,
    pub(super) offset: Option<i64>,
}

/// The records that a reader got between two assignments.
#[derive(Debug)]
pub(super) struct ReaderRun {
    pub(super) client: u32,
    pub(super) is_read_committed: bool,
    pub(super) start: i64,
    pub(super) observed_record: Vec<ObservedRecord>,
}

#[derive(Debug)]
pub(super) struct ReplicaScan {
    pub(super) replica: i32,
    pub(super) from: i64,
    pub(super) to: i64,
    pub(super) records: BTreeMap<i64, ObservedRecord>,
}

/// A response to a request for the end offset.
#[derive(Debug)]
pub(super) struct EndOffsetObservation {
    pub(super) invoked_ns: u64,
    pub(super) offset: i64,
}

#[derive(Debug)]
pub(super) struct LeaderObservation {
    pub(super) epoch: i32,
    pub(super) leader: i32,
    pub(super) isr: Vec<i32>,
}

impl SendOperation {
    /// Whether the record was acknowledged.
    pub(super) fn is_ok(&self) -> bool {
        self.phase == OperationPhase::Ok
    }

    /// The offset of an acknowledged record, if known.
    pub(super) fn acked_offset(&self) -> Option<i64> {
        self.offset.filter(|_| self.is_ok())
    }
}

impl PartitionHistory {
    fn new(tp: HistoryPartition) -> Self {
        Self {
            tp,
            sends: Vec::new(),
            runs: Vec::new(),
            scans: Vec::new(),
            shown: Vec::new(),
            out_of_range: Vec::new(),
            ends: Vec::new(),
            leaders: Vec::new(),
            placed: BTreeMap::new(),
            read: BTreeMap::new(),
        }
    }

    /// All values that readers or scans got.
    pub(super) fn read_values(&self) -> BTreeSet<HistoryValue> {
        self.read.values().flatten().copied().collect()
    }

    /// All records that readers and scans got.
    pub(super) fn all_seen(&self) -> impl Iterator<Item = &ObservedRecord> {
        let polled = self.runs.iter().flat_map(|run| &run.observed_record);
        let scanned = self.scans.iter().flat_map(|scan| scan.records.values());
        polled.chain(scanned).chain(&self.shown)
    }

    fn index_by_offset(&mut self) {
        let observed_record: Vec<ObservedRecord> = self.all_seen().copied().collect();
        for observed_record in observed_record {
            self.read
                .entry(observed_record.offset)
                .or_default()
                .insert(observed_record.value);
        }
        self.placed = self.read.clone();
        for send in &self.sends {
            if let Some(offset) = send.acked_offset() {
                self.placed.entry(offset).or_default().insert(send.value);
            }
        }
    }
}

/// The operations that have begun but not ended, while a history is read.
#[derive(Debug, Default)]
struct Open {
    /// The index of a value's send, by partition.
    sends: HashMap<(HistoryPartition, HistoryValue), usize>,
    /// The index of a reader's current run.
    runs: HashMap<(HistoryPartition, u32), usize>,
    /// When a client requested the end offset.
    ends: HashMap<(HistoryPartition, u32), u64>,
    /// The readers with `read_committed`.
    isolated: HashSet<u32>,
}

impl PartitionHistories {
    /// Reads a history.
    pub(super) fn new(history: &[HistoryEvent]) -> Self {
        let mut logs = Self::default();
        let mut open = Open::default();
        for event in history {
            logs.take(event, &mut open);
        }
        logs.logs
            .values_mut()
            .for_each(PartitionHistory::index_by_offset);
        logs
    }

    fn log(&mut self, tp: &HistoryPartition) -> &mut PartitionHistory {
        let new = || PartitionHistory::new(HistoryPartition::clone(tp));
        self.logs
            .entry(HistoryPartition::clone(tp))
            .or_insert_with(new)
    }

    fn take(&mut self, event: &HistoryEvent, open: &mut Open) {
        match &event.what {
            HistoryEventKind::Send {
                phase,
                tp,
                value,
                offset,
            } => self.take_send(event, *phase, tp, *value, *offset, open),
            HistoryEventKind::Assign { tp, offset } => {
                let runs = &mut self.log(tp).runs;
                open.runs
                    .insert((HistoryPartition::clone(tp), event.client), runs.len());
                runs.push(ReaderRun {
                    client: event.client,
                    is_read_committed: open.isolated.contains(&event.client),
                    start: *offset,
                    observed_record: Vec::new(),
                });
            }
            HistoryEventKind::Poll { tp, records } => {
                let run = open
                    .runs
                    .get(&(HistoryPartition::clone(tp), event.client))
                    .copied();
                let runs = &mut self.log(tp).runs;
                if let Some(run) = run.and_then(|at| runs.get_mut(at)) {
                    run.observed_record.extend(records);
                }
            }
            HistoryEventKind::OutOfRange { tp, offset } => self.log(tp).out_of_range.push(*offset),
            HistoryEventKind::EndOffset { phase, tp, offset } => {
                let key = (HistoryPartition::clone(tp), event.client);
                match (phase, offset) {
                    (OperationPhase::Invoke, _) => drop(open.ends.insert(key, event.t_ns)),
                    (OperationPhase::Ok, Some(offset)) => {
                        let invoked_ns = open.ends.remove(&key).unwrap_or(event.t_ns);
                        let offset = *offset;
                        self.log(tp)
                            .ends
                            .push(EndOffsetObservation { invoked_ns, offset });
                    }
                    _ => drop(open.ends.remove(&key)),
                }
            }
            HistoryEventKind::Scan {
                tp,
                replica,
                from,
                to,
                records,
            } => self.log(tp).scans.push(ReplicaScan {
                replica: *replica,
                from: *from,
                to: *to,
                records: records
                    .iter()
                    .map(|observed_record| (observed_record.offset, *observed_record))
                    .collect(),
            }),
            HistoryEventKind::Leader {
                tp,
                epoch,
                leader,
                isr,
            } => self.log(tp).leaders.push(LeaderObservation {
                epoch: *epoch,
                leader: *leader,
                isr: isr.clone(),
            }),
            HistoryEventKind::Txn(TransactionEvent::ReadsCommitted) => {
                open.isolated.insert(event.client);
            }
            HistoryEventKind::Txn(TransactionEvent::Scan { tp, records, .. }) => {
                self.log(tp).shown.extend(records);
            }
            HistoryEventKind::Topic { .. }
            | HistoryEventKind::Txn(_)
            | HistoryEventKind::Error { .. }
            | HistoryEventKind::Fault { .. }
            | HistoryEventKind::Member { .. }
            | HistoryEventKind::Owns { .. }
            | HistoryEventKind::Commit { .. }
            | HistoryEventKind::Committed { .. }
            | HistoryEventKind::Owners { .. } => {}
        }
    }

    fn take_send(
        &mut self,
        event: &HistoryEvent,
        phase: OperationPhase,
        tp: &HistoryPartition,
        value: HistoryValue,
        offset: Option<i64>,
        open: &mut Open,
    ) {
        let key = (HistoryPartition::clone(tp), value);
        let sends = &mut self.log(tp).sends;
        if phase == OperationPhase::Invoke {
            open.sends.insert(key, sends.len());
            sends.push(SendOperation {
                client: event.client,
                value,
                invoked_ns: event.t_ns,
                phase: OperationPhase::Info,
                ended_ns: u64::MAX,
                offset: None,
            });
        } else if let Some(send) = open.sends.remove(&key).and_then(|at| sends.get_mut(at)) {
            send.phase = phase;
            send.ended_ns = event.t_ns;
            send.offset = offset.filter(|offset| *offset >= 0);
        }
    }
}
