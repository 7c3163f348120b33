//! A gRPC call on an HTTP/2 connection of its own. It supports only what a single stream of messages needs.
//!
//! Every acknowledged record passes here twice for each follower. So there is nothing between the socket and the
//! receiver of a message: no task, no channel, no table of streams. The bytes on the wire are those of HTTP/2 (RFC
//! 9113) and gRPC, and any gRPC client may be at the other end (`docs/adr/0014`).
//!
//! ```text
//!   Http2Link::poll_next ─► socket ─► frames ─► DATA in slices ─► messages
//!   Http2Link::send ─► DATA, as the peer's windows allow ─► socket (if full: the keepalive task)
//!   Keeper          sends pings, reads while the receiver does not, closes the connection
//! ```

mod call;
mod detect;
mod frame;
mod headers;
mod keepalive;
mod link;
mod messages;
mod send_queue;
mod slices;

pub(crate) use detect::{DetectedConnection, detect};
pub(crate) use headers::StreamingMethod;
pub(crate) use link::Http2Link;
pub(crate) use slices::SliceQueue;
