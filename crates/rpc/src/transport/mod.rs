//! Connections between nodes. The client has a [`PeerConnector`] and the server has
//! [`IncomingConnections`]. Between them is TCP, TLS, or a pipe within the process.
//!
//! This crate implements neither TLS nor SASL. The client is given a [`NodeHandshake`] for them,
//! and the server passes a function to [`IncomingConnections::guarded`].
//!
//! Channels connect at the first call, and reconnect by themselves. Every connection is checked with HTTP/2 pings, so
//! that a peer that has vanished is noticed.

mod address;
mod channel;
mod config;
mod connect_task;
mod connection;
mod connector;
mod dialler;
mod first_bytes;
mod handshake;
mod idle_timer;
mod incoming;
pub mod isolation;
mod log_throttle;
mod server;

pub use address::{address, host_and_port, protocol};
pub use channel::PeerChannel;
pub use config::TransportConfig;
pub use connection::{EncryptedStream, PeerPermissions, RpcConnection};
pub use connector::PeerConnector;
pub use dialler::NodeDialler;
pub use handshake::{HandshakeFuture, NodeHandshake};
pub use incoming::{AcceptFuture, IncomingConnections, IncomingSender};
pub use log_throttle::should_log;
pub use server::{builder, serve};
pub use tonic::service::Routes;

/// Connections that may wait to be accepted on a pipe within the process.
const BACKLOG: usize = 64;

/// A pipe within the process: each connection of the connector arrives at the other end.
#[must_use]
pub fn in_process() -> (PeerConnector, IncomingConnections) {
    let (sender, incoming) = IncomingConnections::queue(BACKLOG);
    (PeerConnector::in_process(sender), incoming)
}
