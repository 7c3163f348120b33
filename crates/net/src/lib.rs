//! Kafka connections of servers and clients: framing, pipelining and limits in bytes.
//!
//! ```text
//!  4 bytes     length bytes
//! ┌────────┬──────────────────────────────┐
//! │ length │ header, body …               │   one frame
//! └────────┴──────────────────────────────┘
//! ```
//!
//! [`server`] accepts connections, splits the incoming bytes into frames and passes each frame to a
//! [`server::RequestService`] in the order of arrival. It writes the responses in the same order,
//! while later requests are already being processed. [`client`] is the other end. Both can use
//! [`tls`], and [`login`] authenticates a client with SASL. [`threads`] runs the server's tasks.
//! [`http_client`] calls the services that a node or a client depends on.
//!
//! This crate knows frames, not their contents: requests, error codes and clusters belong to its callers. Its
//! invariants:
//!
//! - an active connection has one task and one timer, an idle one has neither, and no request has its own;
//! - memory follows the bytes that have arrived, never the length that a peer announces;
//! - every queue is bounded by count and by bytes; the server stops reading from a peer that does not read its
//!   responses.

pub mod budget;
mod buffers;
pub mod client;
pub mod dns;
mod frames;
pub mod http_client;
pub mod kerberos;
pub mod login;
mod send_queue;
pub mod server;
pub mod threads;
pub mod tls;

pub use buffers::BufferPool;
pub use frames::FrameError;
