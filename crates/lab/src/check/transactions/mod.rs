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

use super::finding::{Anomaly, Finding};
use super::log::Logs;
use crate::history::Event;
use views::Views;
pub use writes::TransactionFigures;
use writes::Writes;

pub(super) fn check(history: &[Event], logs: &Logs, findings: &mut Vec<Finding>) {
    let (writes, views) = (Writes::new(history), Views::new(history));
    for hang in &views.hangs {
        let (replica, stable, end) = (hang.replica, hang.last_stable_offset, hang.high_watermark);
        let detail = format!("replica {replica} is stable below {stable}, and ends at {end}");
        findings.push(Finding::new(Anomaly::Hanging, hang.tp, replica, detail));
    }
    atomic::check(&writes, &views, logs, findings);
    fencing::check(&writes, &views, findings);
    chain::check(history, &views, findings);
}

pub(super) fn figures(history: &[Event]) -> TransactionFigures {
    Writes::new(history).figures()
}
