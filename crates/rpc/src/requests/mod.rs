//! Kafka's requests from one broker to another, for transactions (verification and markers) and share groups (state,
//! dead letters and lag), and each [`PrivateRequest`]. The stream does not read their bodies.
//!
//! ```text
//!   InterBrokerClient
//!   call ─► queue ─► one task ── Hello, token ──►  ReplicationListener
//!                             ── requests ──────►  InterBrokerHandler, in the order of the calls
//!   its future ◄───────────────── responses ─────  in any order
//! ```
//!
//! - A request is sent at most once.
//! - A request never overtakes a later one of the same broker, not even across streams: the callee ends a broker's older
//!   stream before it accepts a newer one, and refuses older ones from then on.
//! - Each end has one task for the stream. It puts whatever has accumulated into one message.
//!
//! The stream is a normal gRPC call, but not made with tonic: see `crate::http2`.

mod callee;
mod caller;
mod calls;
mod model;
mod newest_streams;
mod outgoing_stream;
mod private_calls;
mod wire;

pub use crate::token::IncarnationToken;
pub(crate) use callee::{AdmittedStream, InterBrokerServer};
pub use caller::InterBrokerClient;
pub use model::{
    BODY_BYTES_MAX, CallOrigin, IN_FLIGHT_MAX, InterBrokerError, InterBrokerHandler,
    InterBrokerRequest, InterBrokerResponse, QUEUED_BYTES_MAX,
};
pub use private_calls::PrivateRequest;
