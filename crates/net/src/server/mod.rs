//! The server: accepts connections and runs a task for each one that is active.
//!
//! ```text
//! socket ─► frames ─► Service::dispatch, in order of arrival ─► slots ─► replies, in that same order
//!                                                         Now ┘   └ Later: completed by another task
//! ```
//!
//! A connection that is silent for a while rests without a task: `docs/adr/0013-connections-at-rest.md`.

mod accept;
mod admitted;
mod arrivals;
mod bind;
mod bulk;
mod charges;
mod connection;
mod counters;
mod descriptors;
mod encrypted;
mod gate;
mod limits;
mod nodes;
mod open;
mod preface;
mod refused;
mod resting;
mod service;
mod socket;
mod turn;

pub use accept::{Server, serve};
pub use admitted::{AdmittedConnection, serve_admitted};
pub use arrivals::ConnectionRates;
pub use bind::{bind, bind_everywhere};
pub use connection::CloseReason;
pub use counters::Counters;
pub use gate::Gate;
pub use limits::{ConnectionCounts, Limits};
pub use nodes::refuse_node;
pub use preface::{PREFACE, Place, PrefaceHandler, Prefixed};
pub use service::{Answer, ConnectionContext, DeferredReply, Reply, ReplyFuture, Service};
pub use socket::Socket;

#[cfg(test)]
mod tests;
