//! Starts clusters on this machine, injects faults while clients write and read, and checks the
//! guarantees afterwards. `kcli dev`, `drill`, `audit` and `perf` are built on this crate, and so
//! are the tests that span several crates.
//!
//! ```text
//! cluster (processes, disks) ◀── proxy (every link between nodes)
//!    ▲
//!    └── load (producers, readers, watcher) ──▶ history ──▶ check ──▶ findings, statistics
//! ```

pub mod check;
pub mod clients;
pub mod cluster;
pub mod drill;
pub mod history;
pub mod load;
pub mod ports;
pub mod proxy;
