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
//!
//! # Modules
//!
//! A module imports only from the rows below its own, and from the right of itself within its row. The exception is
//! `state`, which the modules in its row import too.
//!
//! ```text
//!  broker
//!  observer   background   lifecycle
//!  api   audit
//!  state   schema_registry   broker_metrics   quota
//!  shares
//!  remote
//!  replica   coordinators
//!  directory_moves   access   auto_create   producer_state
//!  broker_core
//!  partition   peers
//!  fetch_session   zones
//!  metadata_cache   executor   gauges   redirection   local_events   loggers   stage   random   error
//! ```

mod access;
mod api;
mod audit;
mod auto_create;
mod background;
mod broker;
mod broker_core;
mod broker_metrics;
mod coordinators;
mod directory_moves;
mod error;
mod executor;
mod fetch_session;
mod gauges;
mod lifecycle;
mod local_events;
mod loggers;
mod metadata_cache;
mod observer;
mod partition;
mod peers;
mod producer_state;
mod quota;
mod random;
mod redirection;
mod remote;
mod replica;
mod schema_registry;
mod shares;
mod stage;
mod state;
#[cfg(test)]
mod tests;
mod zones;

pub use access::certificates::check as check_certificates;
pub use api::{ControllerApis, FORWARDED};
pub use broker::Broker;
pub use broker_core::BrokerOptions;
pub use broker_metrics::ProcessMetrics;
pub use directory_moves::cordon::check_cordoned_log_dirs;
pub use error::BrokerError;
pub use lifecycle::liveness::BrokerLiveness;
pub use loggers::{LOGGER_AUDIT_TARGET, RuntimeLoggerManager};
pub use stage::BrokerStage;
