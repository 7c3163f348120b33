//! The broker's metrics, for `/metrics` and for the console's charts.
//!
//! ```text
//!  counters in BrokerMetrics ─┬─► Scrape ─► /metrics
//!  a scan of all replicas    ─┼─► Sampler, every 5 s on a housekeeping thread ─► charts
//!  consumer lag              ─┴─► lag history
//! ```
//!
//! The path of a record pays only for relaxed counters. Sizes and offsets are read during the scrape, and nothing here
//! has a timer of its own.

pub(crate) mod charts;
mod cluster;
mod disks;
pub(crate) mod lag;
mod leaderships;
mod listeners;
mod partitions;
mod process;
mod replicas;
pub(crate) mod requests;
mod sampler;
mod scrape;
pub(crate) mod subscriptions;
mod transactions;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metrics::Registry;

pub use process::Process;
pub(crate) use sampler::Sampler;
pub(crate) use scrape::Scrape;

/// The counters and histories of one broker.
#[derive(Debug)]
pub(crate) struct BrokerMetrics {
    pub(crate) registry: Arc<Registry>,
    pub(crate) requests: requests::Requests,
    pub(crate) leaderships: leaderships::Leaderships,
    pub(crate) listeners: listeners::Listeners,
    pub(crate) charts: charts::Charts,
    pub(crate) lags: lag::Lags,
    /// How long opening the logs took.
    pub(crate) recovery: OnceLock<Duration>,
}

impl BrokerMetrics {
    pub(crate) fn new(registry: Arc<Registry>) -> Self {
        Self {
            registry,
            requests: requests::Requests::default(),
            leaderships: leaderships::Leaderships::default(),
            listeners: listeners::Listeners::default(),
            charts: charts::Charts::default(),
            lags: lag::Lags::default(),
            recovery: OnceLock::new(),
        }
    }
}

/// Converts a configured limit, which is never negative.
pub(crate) fn limit(configured: i32) -> usize {
    usize::try_from(configured).unwrap_or(0)
}
