//! Log recovery after metadata restores and power cuts, as `docs/adr/0024-log-recovery.md` describes it.

pub(super) mod damaged_logs;
pub(super) mod elections;
pub(super) mod epoch_starts;
pub(super) mod history;
pub(super) mod power_failure;
pub(super) mod steps;
pub(super) mod stray_deletion;
pub(super) mod strays;
pub(super) mod unwritable_state;
