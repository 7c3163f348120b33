//! Extends [`lab`] with what only tests need: temporary clusters, a fault proxy, and the check of whole histories.
//!
//! ```text
//! cluster (processes, disks) ◀── proxy (every link between nodes)
//!    ▲
//!    └── load (producers, readers, watcher) ──▶ history ──▶ check ──▶ findings, statistics
//! ```

pub mod check;
pub mod clients;
pub mod cluster;
pub mod history;
pub mod load;
pub mod proxy;
