//! A history, grouped by partition.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use crate::history::{Event, Phase, Seen, Tp, Txn, Value, What};

/// All partitions of a history.
#[derive(Debug, Default)]
pub(super) struct Logs {
    pub(super) logs: BTreeMap<Tp, Log>,
}

/// All that is known about one partition.
#[derive(Debug)]
pub(super) struct Log {
    pub(super) tp: Tp,
    /// Sends in the order in which they began.
    pub(super) sends: Vec<Send>,
    pub(super) runs: Vec<Run>,
    pub(super) scans: Vec<Scan>,
    /// The records of all scans with `read_committed`.
    shown: Vec<Seen>,
    /// Offsets that were out of range for a reader.
    pub(super) out_of_range: Vec<i64>,
    pub(super) ends: Vec<End>,
    pub(super) leaders: Vec<Leadership>,
    /// The values at each offset, according to readers, scans and acknowledgements.
    pub(super) placed: BTreeMap<i64, BTreeSet<Value>>,
    /// The values at each offset, according to readers and scans.
    pub(super) read: BTreeMap<i64, BTreeSet<Value>>,
}

#[derive(Debug)]
pub(super) struct Send {
    pub(super) client: u32,
    pub(super) value: Value,
    pub(super) invoked_ns: u64,
    /// The outcome. `Info` for sends without an end.
    pub(super) phase: Phase,
    pub(super) ended_ns: u64,
    pub(super) offset: Option<i64>,
}

/// The records that a reader got between two assignments.
#[derive(Debug)]
pub(super) struct Run {
    pub(super) client: u32,
    pub(super) is_read_committed: bool,
    pub(super) start: i64,
    pub(super) seen: Vec<Seen>,
}

#[derive(Debug)]
pub(super) struct Scan {
    pub(super) replica: i32,
    pub(super) from: i64,
    pub(super) to: i64,
    pub(super) records: BTreeMap<i64, Seen>,
}

/// A response to a request for the end offset.
#[derive(Debug)]
pub(super) struct End {
    pub(super) invoked_ns: u64,
    pub(super) offset: i64,
}

#[derive(Debug)]
pub(super) struct Leadership {
    pub(super) epoch: i32,
    pub(super) leader: i32,
    pub(super) isr: Vec<i32>,
}

impl Send {
    /// Whether the record was acknowledged.
    pub(super) fn is_ok(&self) -> bool {
        self.phase == Phase::Ok
    }

    /// The offset of an acknowledged record, if known.
    pub(super) fn acked_offset(&self) -> Option<i64> {
        self.offset.filter(|_| self.is_ok())
    }
}

impl Log {
    fn new(tp: Tp) -> Self {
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
    pub(super) fn read_values(&self) -> BTreeSet<Value> {
        self.read.values().flatten().copied().collect()
    }

    /// All records that readers and scans got.
    pub(super) fn all_seen(&self) -> impl Iterator<Item = &Seen> {
        let polled = self.runs.iter().flat_map(|run| &run.seen);
        let scanned = self.scans.iter().flat_map(|scan| scan.records.values());
        polled.chain(scanned).chain(&self.shown)
    }

    fn place(&mut self) {
        let seen: Vec<Seen> = self.all_seen().copied().collect();
        for seen in seen {
            self.read.entry(seen.offset).or_default().insert(seen.value);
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
    sends: HashMap<(Tp, Value), usize>,
    /// The index of a reader's current run.
    runs: HashMap<(Tp, u32), usize>,
    /// When a client requested the end offset.
    ends: HashMap<(Tp, u32), u64>,
    /// The readers with `read_committed`.
    isolated: HashSet<u32>,
}

impl Logs {
    /// Reads a history.
    pub(super) fn new(history: &[Event]) -> Self {
        let mut logs = Self::default();
        let mut open = Open::default();
        for event in history {
            logs.take(event, &mut open);
        }
        logs.logs.values_mut().for_each(Log::place);
        logs
    }

    fn log(&mut self, tp: &Tp) -> &mut Log {
        let new = || Log::new(Tp::clone(tp));
        self.logs.entry(Tp::clone(tp)).or_insert_with(new)
    }

    fn take(&mut self, event: &Event, open: &mut Open) {
        match &event.what {
            What::Send {
                phase,
                tp,
                value,
                offset,
            } => self.take_send(event, *phase, tp, *value, *offset, open),
            What::Assign { tp, offset } => {
                let runs = &mut self.log(tp).runs;
                open.runs.insert((Tp::clone(tp), event.client), runs.len());
                runs.push(Run {
                    client: event.client,
                    is_read_committed: open.isolated.contains(&event.client),
                    start: *offset,
                    seen: Vec::new(),
                });
            }
            What::Poll { tp, records } => {
                let run = open.runs.get(&(Tp::clone(tp), event.client)).copied();
                let runs = &mut self.log(tp).runs;
                if let Some(run) = run.and_then(|at| runs.get_mut(at)) {
                    run.seen.extend(records);
                }
            }
            What::OutOfRange { tp, offset } => self.log(tp).out_of_range.push(*offset),
            What::EndOffset { phase, tp, offset } => {
                let key = (Tp::clone(tp), event.client);
                match (phase, offset) {
                    (Phase::Invoke, _) => drop(open.ends.insert(key, event.t_ns)),
                    (Phase::Ok, Some(offset)) => {
                        let invoked_ns = open.ends.remove(&key).unwrap_or(event.t_ns);
                        let offset = *offset;
                        self.log(tp).ends.push(End { invoked_ns, offset });
                    }
                    _ => drop(open.ends.remove(&key)),
                }
            }
            What::Scan {
                tp,
                replica,
                from,
                to,
                records,
            } => self.log(tp).scans.push(Scan {
                replica: *replica,
                from: *from,
                to: *to,
                records: records.iter().map(|seen| (seen.offset, *seen)).collect(),
            }),
            What::Leader {
                tp,
                epoch,
                leader,
                isr,
            } => self.log(tp).leaders.push(Leadership {
                epoch: *epoch,
                leader: *leader,
                isr: isr.clone(),
            }),
            What::Txn(Txn::ReadsCommitted) => drop(open.isolated.insert(event.client)),
            What::Txn(Txn::Scan { tp, records, .. }) => self.log(tp).shown.extend(records),
            What::Topic { .. }
            | What::Txn(_)
            | What::Error { .. }
            | What::Fault { .. }
            | What::Member { .. }
            | What::Owns { .. }
            | What::Commit { .. }
            | What::Committed { .. }
            | What::Owners { .. } => {}
        }
    }

    fn take_send(
        &mut self,
        event: &Event,
        phase: Phase,
        tp: &Tp,
        value: Value,
        offset: Option<i64>,
        open: &mut Open,
    ) {
        let key = (Tp::clone(tp), value);
        let sends = &mut self.log(tp).sends;
        if phase == Phase::Invoke {
            open.sends.insert(key, sends.len());
            sends.push(Send {
                client: event.client,
                value,
                invoked_ns: event.t_ns,
                phase: Phase::Info,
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
