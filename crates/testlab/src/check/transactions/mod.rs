//! Checks of transactions.
//!
//! ```text
//! writes (transactions, their outcomes, who was fenced when) ─┬─▶ atomic    AbortedRead, OpenRead, Torn, TransactionLost
//! views (what was read with read_committed) ──────────────────┼─▶ fencing   Unfenced
//!                                                             └─▶ chain     InputLost, InputDoubled
//! ```
//!
//! A transaction whose commit was never invoked is aborted, whatever became of its producer. Transactions are not
//! isolated from each other: their records may be interleaved, and each partition shows them at its own time.

mod atomic;
mod chain;
mod fencing;
#[cfg(test)]
mod histories;
mod views;
mod writes;

use super::finding::{AnomalyFinding, AnomalyKind};
use super::log::PartitionHistories;
use crate::history::HistoryEvent;
use views::CommittedReads;
use writes::TransactionHistory;
pub use writes::TransactionStatistics;

pub(super) fn check(
    history: &[HistoryEvent],
    logs: &PartitionHistories,
    findings: &mut Vec<AnomalyFinding>,
) {
    let (writes, views) = (
        TransactionHistory::new(history),
        CommittedReads::new(history),
    );
    for hang in &views.hangs {
        let (replica, stable, end) = (hang.replica, hang.last_stable_offset, hang.high_watermark);
        let detail = format!("replica {replica} is stable below {stable}, and ends at {end}");
        findings.push(AnomalyFinding::new(
            AnomalyKind::Hanging,
            hang.tp,
            replica,
            detail,
        ));
    }
    atomic::check(&writes, &views, logs, findings);
    fencing::check(&writes, &views, findings);
    chain::check(history, &views, findings);
}

pub(super) fn figures(history: &[HistoryEvent]) -> TransactionStatistics {
    TransactionHistory::new(history).figures()
}
