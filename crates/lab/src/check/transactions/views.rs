//! What was read with `read_committed`: by readers, by members of the chain, and by the scans at the end.

use std::collections::{HashMap, HashSet};

use crate::history::{Event, Seen, Tp, Txn, Value, What};

#[derive(Debug, Default)]
pub(super) struct Views<'a> {
    /// When each value was first read.
    pub(super) first_read_ns: HashMap<Value, u64>,
    pub(super) scans: Vec<Scan<'a>>,
    pub(super) hangs: Vec<Hang<'a>>,
}

/// What a replica shows at the end.
#[derive(Debug)]
pub(super) struct Scan<'a> {
    pub(super) tp: &'a Tp,
    pub(super) replica: i32,
    range: std::ops::Range<i64>,
    pub(super) values: HashSet<Value>,
}

/// A replica with a transaction that never ends.
#[derive(Debug)]
pub(super) struct Hang<'a> {
    pub(super) tp: &'a Tp,
    pub(super) replica: i32,
    pub(super) last_stable_offset: i64,
    pub(super) high_watermark: i64,
}

impl<'a> Views<'a> {
    pub(super) fn new(history: &'a [Event]) -> Self {
        let mut views = Self::default();
        let mut readers = HashSet::new();
        for event in history {
            match &event.what {
                What::Txn(Txn::ReadsCommitted) => drop(readers.insert(event.client)),
                What::Poll { records, .. } if readers.contains(&event.client) => {
                    views.on_read(values(records), event.t_ns);
                }
                What::Txn(Txn::Derived { input, .. }) => views.on_read([*input], event.t_ns),
                What::Txn(Txn::Scan {
                    tp,
                    replica,
                    from,
                    to,
                    records,
                }) => {
                    views.on_read(values(records), event.t_ns);
                    views.scans.push(Scan {
                        tp,
                        replica: *replica,
                        range: *from..*to,
                        values: values(records).collect(),
                    });
                }
                What::Txn(Txn::Settled {
                    tp,
                    replica,
                    last_stable_offset,
                    high_watermark,
                }) if last_stable_offset < high_watermark => views.hangs.push(Hang {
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

    pub(super) fn was_read(&self, value: Value) -> bool {
        self.first_read_ns.contains_key(&value)
    }

    /// The replicas that will never show this record. Behind a hanging transaction that is not decided yet, and records
    /// below the log start may be deleted.
    pub(super) fn lacking(&self, tp: &Tp, value: Value, offset: Option<i64>) -> Vec<i32> {
        let is_hanging = self.hangs.iter().any(|hang| hang.tp == tp);
        let is_expected = |scan: &&Scan<'_>| match offset {
            Some(offset) if is_hanging => scan.range.contains(&offset),
            Some(offset) => offset >= scan.range.start,
            None => !is_hanging && scan.range.start == 0,
        };
        let scans = self.scans.iter().filter(|scan| scan.tp == tp);
        let without = scans.filter(|scan| !scan.values.contains(&value));
        let lacking = without.filter(is_expected);
        lacking.map(|scan| scan.replica).collect()
    }

    fn on_read(&mut self, values: impl IntoIterator<Item = Value>, t_ns: u64) {
        for value in values {
            let first = self.first_read_ns.entry(value).or_insert(t_ns);
            *first = t_ns.min(*first);
        }
    }
}

fn values(records: &[Seen]) -> impl Iterator<Item = Value> {
    records.iter().map(|seen| seen.value)
}
