//! Checks that nothing of [what is promised](../../../../docs/promises.md) was broken.
//!
//! [`check`] looks for anomalies in a history that no fault may cause:
//!
//! | anomaly | | promise |
//! |---|---|---|
//! | `Conflicting` | two values at one offset | R6 |
//! | `Duplicated` | one value at two offsets | I1 |
//! | `PassedOver` | an acknowledged record that a reader skipped and no reader ever got | R1 |
//! | `Lost` | an acknowledged record that is missing in a replica at the end | R1 |
//! | `Invented` | a record that was read although its send failed, or that was never sent | I1 |
//! | `Skipped` | a reader that went back, or skipped a record that others got | R6 |
//! | `OutOfOrder` | two records of one producer in the wrong order | I1 |
//! | `LeftOut` | a record below a group's committed offset that no member got | G5 |
//! | `Vanished` | a record that was read and is missing or different at the end | R5 |
//! | `Overtaken` | a record acknowledged before another was sent, but with a higher offset; an end offset below an acknowledged record | R6 |
//! | `CommitLost` | a committed offset that decreased, or that no member has committed | G1, G2 |
//! | `OwnedTwice` | a partition with two owners in one generation of a group; a generation that decreased | G3 |
//! | `TopicConfused` | a topic id that returns after its deletion, or two existing topics with one name | M1 |
//! | `ReplicasDiffer` | replicas with other bytes below the high watermark | R7 |
//! | `LedTwice` | two leaders in one epoch; epochs of records that decrease; a leader that is not in the ISR | R8 |
//! | `AbortedRead` | a record read with `read_committed` whose transaction was never committed | T2 |
//! | `OpenRead` | a record read with `read_committed` before its commit was invoked | T2 |
//! | `Torn` | a transaction of which one record was read and another is not shown at the end, whatever its producer was told | T1 |
//! | `TransactionLost` | a record of an acknowledged commit that a replica does not show at the end | T3 |
//! | `Unfenced` | a write or commit that began after a successor had the transactional id, and took effect | T4 |
//! | `Hanging` | a last stable offset below the high watermark after the recovery and all timeouts | T6 |
//! | `InputLost`, `InputDoubled` | an input of a consume-transform-produce chain with no committed output, or with several | T7 |
//!
//! [`files`] compares the replicas of stopped brokers, or those of running ones below the high watermark.
//! [`statistics`] finds the longest gaps.

pub mod files;
mod finding;
mod groups;
mod log;
mod offsets;
mod order;
mod reads;
pub mod statistics;
mod topics;
mod transactions;

#[cfg(test)]
mod brute;
#[cfg(test)]
mod histories;
#[cfg(test)]
mod script;

pub use finding::{AnomalyFinding, AnomalyKind};
pub use transactions::TransactionStatistics;

use crate::history::HistoryEvent;
use log::PartitionHistories;

/// All anomalies in a history.
#[must_use]
pub fn check(history: &[HistoryEvent]) -> Vec<AnomalyFinding> {
    let logs = PartitionHistories::new(history);
    let mut findings = Vec::new();
    for log in logs.logs.values() {
        offsets::check(log, &mut findings);
        reads::check(log, &mut findings);
        order::check(log, &mut findings);
    }
    groups::check(history, &logs, &mut findings);
    topics::check(history, &mut findings);
    transactions::check(history, &logs, &mut findings);
    findings.sort();
    findings.dedup();
    findings
}
