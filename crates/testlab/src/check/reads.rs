//! Checks what readers got, and what is left at the end: `PassedOver`, `Lost`, `Skipped` and `Vanished`.

use std::collections::BTreeSet;
use std::ops::Bound;

use super::finding::{AnomalyFinding, AnomalyKind};
use super::log::{PartitionHistory, ReaderRun};
use crate::history::HistoryValue;

pub(super) fn check(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    let read = log.read_values();
    passed_over(log, &read, findings);
    missing_at_the_end(log, findings);
    vanished(log, findings);
    for run in &log.runs {
        skips_and_returns(log, run, findings);
    }
}

/// `PassedOver`: a reader got records beyond an acknowledged record, and no reader ever got that one.
fn passed_over(
    log: &PartitionHistory,
    read: &BTreeSet<HistoryValue>,
    findings: &mut Vec<AnomalyFinding>,
) {
    let ranges = covered(log);
    for send in &log.sends {
        let Some(offset) = send.acked_offset() else {
            continue;
        };
        let before = ranges.range(..=offset).next_back();
        let is_covered = before.is_some_and(|(_, end)| offset < *end);
        if is_covered && !read.contains(&send.value) {
            let detail = format!(
                "{:x}, acknowledged at {offset}, was passed over",
                send.value
            );
            findings.push(AnomalyFinding::new(
                AnomalyKind::PassedOver,
                &log.tp,
                send.value,
                detail,
            ));
        }
    }
}

/// The offsets that readers and scans have passed, as disjoint ranges: start to exclusive end.
fn covered(log: &PartitionHistory) -> std::collections::BTreeMap<i64, i64> {
    let of_run = |run: &ReaderRun| {
        let last = run
            .observed_record
            .iter()
            .map(|observed_record| observed_record.offset)
            .max()?;
        Some((run.start, last + 1))
    };
    let mut ranges: Vec<(i64, i64)> = log.runs.iter().filter_map(of_run).collect();
    ranges.extend(log.scans.iter().map(|scan| (scan.from, scan.to)));
    ranges.sort_unstable();
    let mut joined: Vec<(i64, i64)> = Vec::new();
    for (start, end) in ranges.into_iter().filter(|(start, end)| start < end) {
        match joined.last_mut() {
            Some(last) if start <= last.1 => last.1 = last.1.max(end),
            _ => joined.push((start, end)),
        }
    }
    joined.into_iter().collect()
}

/// `Lost`: every replica that was read at the end has all acknowledged records.
fn missing_at_the_end(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    for scan in &log.scans {
        let there: BTreeSet<HistoryValue> = scan
            .records
            .values()
            .map(|observed_record| observed_record.value)
            .collect();
        for send in log.sends.iter().filter(|send| send.is_ok()) {
            // Records below the log start may be deleted.
            let is_expected = match send.offset {
                Some(offset) => offset >= scan.from,
                None => scan.from == 0,
            };
            if is_expected && !there.contains(&send.value) {
                let at = send
                    .offset
                    .map_or("?".to_owned(), |offset| offset.to_string());
                let (value, replica) = (send.value, scan.replica);
                let detail =
                    format!("{value:x}, acknowledged at {at}, is lost in replica {replica}");
                let subject = format!("{value} in {replica}");
                findings.push(AnomalyFinding::new(
                    AnomalyKind::Lost,
                    &log.tp,
                    subject,
                    detail,
                ));
            }
        }
    }
}

/// `Vanished`: a record that a reader got is still at the same offset.
fn vanished(log: &PartitionHistory, findings: &mut Vec<AnomalyFinding>) {
    for scan in &log.scans {
        for run in &log.runs {
            for observed_record in run
                .observed_record
                .iter()
                .filter(|observed_record| observed_record.offset >= scan.from)
            {
                let now = scan
                    .records
                    .get(&observed_record.offset)
                    .map(|observed_record| observed_record.value);
                if now != Some(observed_record.value) {
                    let (offset, replica) = (observed_record.offset, scan.replica);
                    let detail = format!(
                        "{:x} was read at {offset}; replica {replica} has {now:x?} there",
                        observed_record.value
                    );
                    let subject = format!("{offset} in {replica}");
                    findings.push(AnomalyFinding::new(
                        AnomalyKind::Vanished,
                        &log.tp,
                        subject,
                        detail,
                    ));
                }
            }
        }
    }
    for offset in &log.out_of_range {
        let detail = format!("a reader at {offset} was told that this is out of range");
        let subject = format!("{offset} out of range");
        findings.push(AnomalyFinding::new(
            AnomalyKind::Vanished,
            &log.tp,
            subject,
            detail,
        ));
    }
}

/// `Skipped`: a reader skips no record that others got, and never goes back. What a reader with `read_committed` may
/// skip is checked with the transactions.
fn skips_and_returns(log: &PartitionHistory, run: &ReaderRun, findings: &mut Vec<AnomalyFinding>) {
    let mut next = run.start;
    for observed_record in &run.observed_record {
        let (client, offset) = (run.client, observed_record.offset);
        let subject = format!("{client} at {offset}");
        if offset < next {
            let detail = format!("reader {client} expected {next} and was sent back to {offset}");
            findings.push(AnomalyFinding::new(
                AnomalyKind::Skipped,
                &log.tp,
                subject,
                detail,
            ));
        } else if !run.is_read_committed
            && let Some((between, _)) = log
                .read
                .range((Bound::Included(next), Bound::Excluded(offset)))
                .next()
        {
            let detail = format!("reader {client} went to {offset} past {between}");
            findings.push(AnomalyFinding::new(
                AnomalyKind::Skipped,
                &log.tp,
                subject,
                detail,
            ));
        }
        next = offset + 1;
    }
}
