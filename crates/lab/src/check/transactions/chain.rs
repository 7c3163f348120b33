//! A chain that consumes, transforms and produces has one committed output for each input: `InputLost` and
//! `InputDoubled`.

use std::collections::{HashMap, HashSet};

use super::super::finding::{Anomaly, Finding};
use super::views::Views;
use crate::history::{Event, Tp, Txn, Value, What};

pub(super) fn check(history: &[Event], views: &Views<'_>, findings: &mut Vec<Finding>) {
    let mut outputs: HashMap<Value, Vec<Value>> = HashMap::new();
    let mut drained: HashSet<&Tp> = HashSet::new();
    let shown = |output: &Value| views.scans.iter().any(|scan| scan.values.contains(output));
    for event in history {
        match &event.what {
            What::Txn(Txn::Derived { input, output }) if shown(output) => {
                outputs.entry(*input).or_default().push(*output);
            }
            What::Txn(Txn::Drained { inputs }) => drained.extend(inputs),
            _ => {}
        }
    }
    for scan in views.scans.iter().filter(|scan| drained.contains(scan.tp)) {
        for input in &scan.values {
            let (anomaly, detail) = match outputs.get(input).map_or(&[][..], Vec::as_slice) {
                [_one] => continue,
                // An output may wait behind a hanging transaction, which is a finding of its own.
                [] if !views.hangs.is_empty() => continue,
                [] => (Anomaly::InputLost, format!("{input:x} has no output")),
                many => (
                    Anomaly::InputDoubled,
                    format!("{input:x} has the outputs {many:x?}"),
                ),
            };
            findings.push(Finding::new(anomaly, scan.tp, input, detail));
        }
    }
}
