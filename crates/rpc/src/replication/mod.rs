//! Replication between brokers. The leader pushes records and the follower acknowledges them. Each pair of brokers has
//! one stream per lane.
//!
//! ```text
//!   leader                                            follower
//!   dial ── own connection ── Hello, Token ────────►  listen ── Incoming ── accept | refuse
//!   FrameSender               ── LeaderFrame ──────►  FrameReceiver
//!   AckReceiver               ◄── FollowerFrame ────  AckSender
//! ```
//!
//! This module moves frames and checks that their numbers are in range. The brokers and the crate `replication` decide
//! what they mean. A stream ends when either side drops its halves, when its connection breaks, or when the peer stops
//! answering HTTP/2 pings.
//!
//! The stream is a normal gRPC call, but not made with tonic: see `crate::http2`.

mod bounds;
mod decode;
mod dial;
mod encode;
mod service;
mod stream;
mod unaccepted;
mod values;
mod wire;

pub use crate::token::Token;
pub use ::replication::{
    Acked, Lane, Offsets, Position, Reconcile, RefusalReason, Stock, ToLeader,
};
pub use dial::{AckReceiver, DialError, FrameSender, dial};
pub use service::{AckSender, FrameReceiver, Incoming, Listener, listen};
pub use stream::{Broken, Closed, Permit, Receiver, Sender};
pub use values::{FollowerFrame, Hello, LeaderFrame, ToFollower, Welcome};
pub use wire::{FRAME_ITEMS_MAX, MISSING_MAX, Malformed};
