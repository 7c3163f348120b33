//! The server: accepts connections and runs a task for each one that is active.
//!
//! ```text
//! socket ─► frames ─► the service, in order of arrival ───────► slots ─► replies, in that order
//!                                                         Now ┘   └ Later: completed by another task
//! ```
//!
//! An idle connection is parked without a task: `docs/adr/0013-connections-at-rest.md`.

mod accept;
mod admitted_connection;
mod bind;
mod bulk;
mod charges;
mod client_library;
mod connection;
mod connection_rate;
mod connection_table;
mod counters;
mod descriptors;
mod limits;
mod nodes;
mod open_connections;
mod parked_connections;
mod preface;
mod rejection_log;
mod sasl_authenticator;
mod sasl_sessions;
mod send_buffer;
mod service;
mod socket;
mod stream;
mod tls_connection;
mod yield_budget;

pub use accept::{SocketServer, next_connection_id, serve};
pub use admitted_connection::{AdmittedConnection, serve_admitted};
pub use bind::{bind, bind_everywhere};
pub use client_library::{ClientLibrary, LibraryVersion};
pub use connection::CloseReason;
pub use connection_rate::ConnectionRates;
pub use connection_table::{
    ConnectionCloseListener, ConnectionEntry, ConnectionListing, ConnectionStatistics,
    ConnectionTable,
};
pub use counters::ListenerCounters;
pub use limits::{ConnectionCounts, ListenerLimits};
pub use nodes::refuse_node;
pub use preface::{ConnectionPermit, PREFACE, PrefaceHandler, PrefixedStream};
pub use sasl_authenticator::SaslAuthenticator;
pub use send_buffer::SendBufferSize;
pub use service::{
    ConnectionContext, DeferredReply, ReplyFuture, RequestService, ResponseFrame, ServiceReply,
};
pub use socket::ServerSocket;

#[cfg(test)]
mod tests;
