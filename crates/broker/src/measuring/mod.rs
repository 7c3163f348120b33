//! Looks at the broker: for `/metrics`, and for the console's charts.
//!
//! ```text
//!  counters of `measured` ─┬─► Scrape ─► /metrics
//!  a look at each replica ─┼─► Sampler, every 5 s on a housekeeping thread ─► charts
//!  lag, from the leaders  ─┴─► its history
//! ```
//!
//! Nothing here has a timer of its own.

mod cluster;
mod disks;
pub(crate) mod lag;
mod partitions;
mod process;
mod replicas;
mod sampler;
mod scrape;
mod transactions;

pub use process::Process;
pub(crate) use sampler::Sampler;
pub(crate) use scrape::Scrape;
