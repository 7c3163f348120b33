//! The requests, responses, errors and limits of calls between brokers.

use std::pin::Pin;

use bytes::Bytes;
use types::{BrokerEpoch, NodeId};

use crate::token::IncarnationToken;

/// The largest body of a request or of a response.
pub const BODY_BYTES_MAX: usize = 16 << 20;
/// Calls that may wait for their answers at a caller, and requests of one stream that may be in progress at a callee.
pub const IN_FLIGHT_MAX: usize = 1 << 16;
/// Bytes of requests that may wait to be sent by a caller.
pub const QUEUED_BYTES_MAX: usize = 64 << 20;

/// A request from one broker to another.
#[derive(Clone, Debug)]
pub struct InterBrokerRequest {
    /// Kafka's API key, or that of a private call.
    pub api_key: i16,
    /// The version of the request, and of its response.
    pub version: i16,
    /// The request without its header.
    pub body: Bytes,
}

/// The calling broker. A server rejects negative values.
#[derive(Clone, Copy, Debug)]
pub struct CallOrigin {
    /// The broker's node id.
    pub node: NodeId,
    /// The epoch of its registration.
    pub broker_epoch: BrokerEpoch,
}

/// Why a call has no response.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InterBrokerError {
    /// No stream could be opened. The request was not sent.
    #[error("the broker cannot be reached: {0}")]
    NotReached(String),
    /// The server rejected the stream: it has another token, knows a newer stream from this node,
    /// or has no handler. The request was not sent.
    #[error("the broker rejected the request: {0}")]
    Refused(String),
    /// The stream ended before the answer came, or the caller was dropped. The request may have been handled, or may
    /// still be, but not after any later request of this node.
    #[error("the request stream failed: {0}")]
    Broke(String),
    /// Too many requests, or too many bytes of them, are in flight at one of the ends. The request was not handled.
    #[error("too many requests are in flight")]
    TooManyInFlight,
    /// The handler has no response, or one above [`BODY_BYTES_MAX`].
    #[error("the broker does not support the request")]
    NotServed,
    /// The body has this many bytes, more than [`BODY_BYTES_MAX`]. The request was not sent.
    #[error("a request of {0} bytes, more than {BODY_BYTES_MAX}")]
    TooLarge(usize),
}

/// The body of a response, without its header. `None` if the request is not served or is malformed.
pub type InterBrokerResponse = Pin<Box<dyn Future<Output = Option<Bytes>> + Send>>;

/// Answers the requests of other brokers.
pub trait InterBrokerHandler: Send + Sync + 'static {
    /// Whether `token` is this broker's token, and the caller is a registered process. Called once for each stream.
    fn admits(&self, origin: CallOrigin, token: IncarnationToken) -> bool;

    /// Called in the order of the caller's calls, on the stream's task, so it must not block. The futures are polled
    /// concurrently, and dropped when the stream ends. Those of a node's older stream are dropped before the first
    /// request of its newer one is handled.
    fn handle(&self, request: InterBrokerRequest) -> InterBrokerResponse;
}
