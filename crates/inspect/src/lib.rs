//! Queries and analyses of a cluster that `kcli` and the console share.
//!
//! This crate reaches brokers through [`client`] and does not depend on terminals or on an HTTP server.

pub mod access;
pub mod audit;
pub mod balancer;
mod broker_conditions;
pub mod broker_storage;
pub mod brokers;
pub mod bytes_text;
mod cluster_snapshot;
pub mod config_values;
pub mod connections;
pub mod controllers;
pub mod cost;
pub mod data_loss;
pub mod group_records;
pub mod groups;
mod health;
pub mod loss_preview;
mod loss_reports;
pub mod min_isr;
pub mod numbers;
pub mod offsets;
mod partition_faults;
pub mod quantity;
mod racks;
pub mod reasons;
pub mod reassignments;
pub mod record_age;
pub mod record_deletion;
pub mod remote;
pub mod remote_partitions;
pub mod schema_records;
pub mod schema_text;
mod stalled_links;
mod state;
pub mod survey;
#[cfg(test)]
mod testing;
pub mod time_spec;
pub mod timeline;
pub mod topic_config_sources;
pub mod topic_policy;
pub mod topics;
pub mod transactions;
mod unchecked;
mod unknown_topics;

pub use broker_conditions::BrokerCondition;
pub use cluster_snapshot::{ClusterSnapshot, is_log_dir_full};
pub use controllers::QueryFailure;
pub use health::ClusterHealth;
pub use state::PartitionHealth;
pub use unchecked::UncheckedReport;

/// The feature that Raudal's brokers have, and Apache Kafka's do not.
pub const RAUDAL_VERSION: &str = "raudal.version";
