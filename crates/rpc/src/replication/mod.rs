//! Replication between brokers. The leader pushes records and the follower acknowledges them. Each pair of brokers has
//! one stream per lane.
//!
//! ```text
//!   leader                                            follower
//!   dial ── own connection ── Hello, token ────────►  listen ── IncomingStream ── accept | refuse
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
mod model;
mod pending_connections;
mod reference;
mod service;
mod stream;
mod wire;

pub use crate::token::IncarnationToken;
pub use ::replication::{
    FollowerAck, FollowerRejection, LeaderLog, LeaderOffsets, LogExtent, MessageToLeader,
    ReconcileAction, ReplicationLane,
};
pub use dial::{AckReceiver, DialError, FrameSender, dial};
pub use model::{FollowerFrame, LeaderFrame, StreamHello, StreamWelcome, WireMessageToFollower};
pub use reference::{
    OBJECT_BYTES_MAX, OBJECT_RANGES_MAX, ObjectChecksum, ObjectRange, ObjectReference,
    ReplicationObject, fill_from_object,
};
pub use service::{AckSender, FrameReceiver, IncomingStream, ReplicationListener, listen};
pub use stream::{
    ReplicationStreamError, SendPermit, StreamClosedError, StreamReceiver, StreamSender,
};
pub use wire::{FRAME_ITEMS_MAX, MalformedFrameError};
