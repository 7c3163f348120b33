//! Tracks which brokers are alive, on the active controller.
//!
//! This state is not replicated. A new active controller gives each broker a full session before it fences any;
//! otherwise each failover would fence the whole cluster.

mod faults;
mod probe;
mod self_check;
mod stalled_links;
mod stalls;
mod table;

pub(crate) use faults::FaultDetector;
pub(crate) use probe::until_refused;
pub(crate) use self_check::SelfCheck;
pub use stalls::StallDetector;
pub(crate) use table::{BrokerSessionTable, LastContact};
