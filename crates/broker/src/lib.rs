//! The broker: partitions, Kafka APIs and the metadata observer.
//!
//! ```text
//!  net frame ─► api::dispatch ─► api/<api>.rs ─┬─► partition ─► storage::Log
//!                                              ├─► metadata image (what the cluster has decided)
//!                                              └─► rpc::ControllerClient (what it should decide)
//!  rpc tail ─► metadata observer ─► new image ─► partitions created, led, followed, dropped
//!  partition ─► replica::sender ─► follower's replica::receiver ─► its partition ─► acknowledgement
//! ```
//!
//! A request is served in the task of its connection, start to end; what has to wait leaves a waiter
//! at the partition. The controller is reached through `rpc` alone.

mod access;
mod api;
mod audit;
mod audit_log;
mod background;
mod broker;
mod configs;
mod creating;
mod disk_space;
mod error;
mod fetch_session;
mod from_brokers;
mod groups;
mod hosting;
mod images;
mod inter_broker;
mod lease;
mod lifecycle;
mod local_events;
mod measured;
mod measuring;
mod metered;
mod observer;
mod partition;
mod partitions;
mod peer_address;
mod peers;
mod producer_ids;
mod random_id;
mod recently_lost;
mod recovery;
mod replica;
mod response_budget;
mod schema_registry;
mod state;
mod subscriptions;
#[cfg(test)]
mod tests;
mod topic_creation;
mod topic_listings;
mod transactions;
mod troubled;
mod unclaimed;
mod usage;
mod validation;

pub use api::{ControllerApis, FORWARDED};
pub use broker::Broker;
pub use error::BrokerError;
pub use lifecycle::certificates::check as check_certificates;
pub use lifecycle::signs::Signs;
pub use lifecycle::stage::Stage;
pub use measuring::Process;
pub use state::BrokerOptions;
