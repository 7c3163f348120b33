//! All of a transaction or nothing, and nothing before its commit: `AbortedRead`, `OpenRead`, `Torn` and
//! `TransactionLost`. With `read_committed` also `Skipped`, and `Lost` for records outside transactions.

use std::collections::BTreeSet;

use super::super::finding::{AnomalyFinding, AnomalyKind};
use super::super::log::{PartitionHistories, PartitionHistory};
use super::views::CommittedReads;
use super::writes::{RecordedTransaction, RecordedTxnOutcome, TransactionHistory};

pub(super) fn check(
    writes: &TransactionHistory<'_>,
    views: &CommittedReads<'_>,
    logs: &PartitionHistories,
    findings: &mut Vec<AnomalyFinding>,
) {
    for transaction in &writes.transactions {
        only_after_the_commit(transaction, views, findings);
        all_or_nothing(transaction, views, findings);
    }
    for log in logs.logs.values() {
        plain_records_are_shown(log, writes, views, findings);
        readers_skip_only_what_is_aborted(log, writes, views, findings);
    }
}

fn only_after_the_commit(
    transaction: &RecordedTransaction<'_>,
    views: &CommittedReads<'_>,
    findings: &mut Vec<AnomalyFinding>,
) {
    for record in &transaction.records {
        let Some(read_ns) = views.first_read_ns.get(&record.value) else {
            continue;
        };
        let (anomaly, when) = match (transaction.outcome, transaction.commit_ns) {
            (RecordedTxnOutcome::Aborted, _) => {
                (AnomalyKind::AbortedRead, "although it was never committed")
            }
            (_, Some(commit_ns)) if *read_ns < commit_ns => {
                (AnomalyKind::OpenRead, "before its commit was invoked")
            }
            _ => continue,
        };
        let detail = format!("{:x} of {transaction} was read {when}", record.value);
        findings.push(AnomalyFinding::new(
            anomaly,
            record.tp,
            record.value,
            detail,
        ));
    }
}

fn all_or_nothing(
    transaction: &RecordedTransaction<'_>,
    views: &CommittedReads<'_>,
    findings: &mut Vec<AnomalyFinding>,
) {
    let mut records = transaction.records.iter();
    let shown = records.find(|record| views.was_read(record.value));
    for record in &transaction.records {
        let replicas = views.lacking(record.tp, record.value, record.offset);
        if replicas.is_empty() {
            continue;
        }
        let lack = format!("replicas {replicas:?} do not show {:x}", record.value);
        let mut find = |anomaly, detail| {
            findings.push(AnomalyFinding::new(
                anomaly,
                record.tp,
                record.value,
                detail,
            ));
        };
        if transaction.outcome == RecordedTxnOutcome::Committed {
            let detail = format!("{transaction} was committed, but {lack}");
            find(AnomalyKind::TransactionLost, detail);
        }
        if let Some(shown) = shown.filter(|_| transaction.outcome != RecordedTxnOutcome::Aborted) {
            let (value, tp) = (shown.value, shown.tp);
            let detail = format!("{value:x} of {transaction} was read in {tp}, but {lack}");
            find(AnomalyKind::Torn, detail);
        }
    }
}

fn plain_records_are_shown(
    log: &PartitionHistory,
    writes: &TransactionHistory<'_>,
    views: &CommittedReads<'_>,
    findings: &mut Vec<AnomalyFinding>,
) {
    let acked = log.sends.iter().filter(|send| send.is_ok());
    for send in acked.filter(|send| writes.of(send.value).is_none()) {
        let value = send.value;
        let replicas = views.lacking(&log.tp, value, send.offset);
        if !replicas.is_empty() {
            let detail =
                format!("replicas {replicas:?} hide {value:x}, which is in no transaction");
            findings.push(AnomalyFinding::new(
                AnomalyKind::Lost,
                &log.tp,
                value,
                detail,
            ));
        }
    }
}

fn readers_skip_only_what_is_aborted(
    log: &PartitionHistory,
    writes: &TransactionHistory<'_>,
    views: &CommittedReads<'_>,
    findings: &mut Vec<AnomalyFinding>,
) {
    let is_due = |value: &u64| {
        let outcome = writes.of(*value).map(|transaction| transaction.outcome);
        outcome != Some(RecordedTxnOutcome::Aborted) && views.was_read(*value)
    };
    let placed = log.placed.iter();
    let due = placed.filter(|(_, values)| values.iter().any(is_due));
    let due: BTreeSet<i64> = due.map(|(offset, _)| *offset).collect();
    for run in log.runs.iter().filter(|run| run.is_read_committed) {
        let mut next = run.start;
        for observed_record in &run.observed_record {
            let (client, offset) = (run.client, observed_record.offset);
            if let Some(between) = due.range(next..offset.max(next)).next() {
                let subject = format!("{client} at {offset}");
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
}
