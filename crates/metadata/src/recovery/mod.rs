//! Log recovery: electing a leader for a partition whose ISR and ELR are empty, from what brokers report about their
//! logs. That is the state of every partition after a [restore](crate::restore), and of every replicated partition after
//! a power cut of all machines. `docs/adr/0024-log-recovery.md` explains why the rule is safe.
//!
//! ```text
//! broker:      RecoveryState (its peers, its losses) + LogPosition of each such partition ─▶ report
//! controller:  reports ─▶ decide ─▶ a leader, or the RecoveryBlocker that `kcli cluster health` shows
//! ```

mod bucket;
mod deletions;
mod election;
mod missing_disks;
mod placement;
mod position;
mod state;
#[cfg(test)]
mod tests;

pub use election::{
    AcceptedLoss, LOSSLESS_REASON, LogDamage, LogReport, RecoveryBlocker, RecoveryElection,
    ReportedLog, decide,
};
pub use placement::{LogPlacement, wanted_stray};
pub use position::LogPosition;
pub use state::RecoveryState;
