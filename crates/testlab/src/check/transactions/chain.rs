//! A chain that consumes, transforms and produces has one committed output for each input: `InputLost` and
//! `InputDoubled`.

use std::collections::{HashMap, HashSet};

use super::super::finding::{AnomalyFinding, AnomalyKind};
use super::views::CommittedReads;
use crate::history::{
    HistoryEvent, HistoryEventKind, HistoryPartition, HistoryValue, TransactionEvent,
};

pub(super) fn check(
    history: &[HistoryEvent],
    views: &CommittedReads<'_>,
    findings: &mut Vec<AnomalyFinding>,
) {
    let mut outputs: HashMap<HistoryValue, Vec<HistoryValue>> = HashMap::new();
    let mut drained: HashSet<&HistoryPartition> = HashSet::new();
    let shown = |output: &HistoryValue| views.scans.iter().any(|scan| scan.values.contains(output));
    for event in history {
        match &event.what {
            HistoryEventKind::Txn(TransactionEvent::Derived { input, output }) if shown(output) => {
                outputs.entry(*input).or_default().push(*output);
            }
            HistoryEventKind::Txn(TransactionEvent::Drained { inputs }) => drained.extend(inputs),
            _ => {}
        }
    }
    for scan in views.scans.iter().filter(|scan| drained.contains(scan.tp)) {
        for input in &scan.values {
            let (anomaly, detail) = match outputs.get(input).map_or(&[][..], Vec::as_slice) {
                [_one] => continue,
                // An output may wait behind a hanging transaction, which is a finding of its own.
                [] if !views.hangs.is_empty() => continue,
                [] => (AnomalyKind::InputLost, format!("{input:x} has no output")),
                many => (
                    AnomalyKind::InputDoubled,
                    format!("{input:x} has the outputs {many:x?}"),
                ),
            };
            findings.push(AnomalyFinding::new(anomaly, scan.tp, input, detail));
        }
    }
}
