//! What `kcli` and the console tell of a cluster, worked out once for both.
//!
//! It asks brokers through [`client`], and knows nothing of terminals or HTTP.

pub mod audit;
pub mod brokers;
pub mod bytes_text;
pub mod controllers;
pub mod group_records;
pub mod groups;
mod health;
mod look;
pub mod min_isr;
pub mod missing;
pub mod numbers;
pub mod offsets;
mod partition_faults;
mod quorum_configs;
pub mod reasons;
pub mod schema_text;
mod state;
pub mod survey;
#[cfg(test)]
mod testing;
pub mod timeline;
pub mod topics;
pub mod transactions;
pub mod when;

pub use controllers::Untold;
pub use health::Health;
pub use look::Look;
pub use state::State;

/// The feature that Raudal's brokers have, and Apache Kafka's do not.
pub const RAUDAL_VERSION: &str = "raudal.version";
