//! Starts clusters on this machine, injects faults while clients write and read, and checks the guarantees afterwards.
//! `kcli dev`, `drill`, `audit` and `perf` are built on this crate. What only tests need is in `testlab`.
//!
//! ```text
//! cluster (processes) ◀── load (numbered records) ──▶ ledger ──▶ check, drill
//! ```

pub mod check;
pub mod cluster;
pub mod drill;
pub mod ledger;
pub mod load;
pub mod ports;
