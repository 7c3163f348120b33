//! Errors between a client and a broker, apart from the error codes in responses.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use protocol::wire::{DecodeError, EncodeError};

use crate::frames::FrameError;
use crate::login;

/// Why a request has no response. When a connection fails, every request in flight gets a clone.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The name does not resolve.
    #[error("cannot resolve {host}: {source}")]
    Resolve {
        /// The host name.
        host: String,
        /// The resolver's error.
        source: Arc<io::Error>,
    },
    /// No address of the host accepts connections.
    #[error("cannot connect to {address}: {source}")]
    Connect {
        /// Host and port, or the last address tried.
        address: String,
        /// The error of the last attempt.
        source: Arc<io::Error>,
    },
    /// Connecting took too long.
    #[error("no connection to {address} within {waited:?}")]
    ConnectTimeout {
        /// Host and port.
        address: String,
        /// How long the client waited.
        waited: Duration,
    },
    /// The server is there, but there is no TLS connection with it.
    #[error("no TLS connection to {address}: {reason}")]
    Tls {
        /// Host and port.
        address: String,
        /// Why, with a remedy if there is one.
        reason: String,
        /// Whether the client refuses the server's certificate.
        is_untrusted: bool,
    },
    /// The server is there, but does not let this client in.
    #[error("{0}")]
    Login(#[from] login::Error),
    /// The peer closed the connection, or the caller did.
    #[error("connection closed")]
    Closed,
    /// The socket failed.
    #[error("connection failed: {0}")]
    Io(Arc<io::Error>),
    /// No response in time. The connection is closed, because replies come in order.
    #[error("no response within {waited:?}")]
    Timeout {
        /// How long the client waited.
        waited: Duration,
    },
    /// The response has another correlation id than the oldest request in flight. The connection is closed.
    #[error("expected the response to request {expected}, got {got}")]
    OutOfOrder {
        /// Correlation id of the oldest request in flight.
        expected: i32,
        /// Correlation id of the response.
        got: i32,
    },
    /// A response came while no request was in flight. The connection is closed.
    #[error("received a response without a matching request")]
    Unasked,
    /// A response whose length is negative or too large. The connection is closed.
    #[error("invalid response: {0}")]
    Frame(#[from] FrameError),
    /// Too many requests are in flight. [`ready`](super::ClientConnection::ready) waits until
    /// another one is accepted.
    #[error("{0} requests are in flight already")]
    Busy(usize),
    /// The request cannot be encoded in that version.
    #[error("cannot encode the request: {0}")]
    Encode(#[from] EncodeError),
    /// The response cannot be decoded in the request's version. The connection stays open.
    #[error("cannot decode the response: {0}")]
    Decode(#[from] DecodeError),
}

impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        Self::Io(Arc::new(error))
    }
}
