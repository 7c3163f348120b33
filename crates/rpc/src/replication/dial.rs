//! The leader's end of a replication stream.

use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use prost::Message as _;
use tokio::time::timeout;
use tonic::{Code, Status};

use super::decode::decode_follower;
use super::encode::encode;
use super::model::{FollowerFrame, LeaderFrame, StreamHello};
use super::stream::{ReplicationStreamError, StreamReceiver, StreamSender};
use super::wire::{self as convert, MalformedFrameError};
use crate::http2::{Http2Link, StreamingMethod};
use crate::proto::replication::v1 as wire;
use crate::transport::{PeerConnector, TransportConfig};
use wire::follower_message::Message as FromFollower;
use wire::leader_message::Message as FromLeader;

/// Sends the leader's frames.
pub type FrameSender = StreamSender<LeaderFrame>;
/// Receives the follower's frames.
pub type AckReceiver = StreamReceiver<FollowerFrame>;

/// Why a stream could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum DialError {
    /// The follower refused: its id or epoch differs from what the leader expects, or it does not want to follow now.
    #[error("the follower rejected the connection: {0}")]
    Refused(String),
    /// There is no connection. `ConnectionRefused` means that no process listens there.
    #[error("the follower cannot be reached: {0}")]
    Unreachable(#[source] io::Error),
    /// The connection broke, or the follower did not answer, before it had accepted the stream.
    #[error("the follower did not respond: {0}")]
    Failed(String),
    /// The follower's answer violates the protocol.
    #[error("malformed welcome: {0}")]
    Malformed(#[from] MalformedFrameError),
}

/// Opens a stream on a connection of its own, and returns once the follower has accepted it. `connect_timeout` applies
/// to the connection, and again to the follower's answer.
///
/// # Errors
/// See [`DialError`]. No connection stays open.
///
/// # Cancel safety
/// Dropping the call closes its connection.
pub async fn dial(
    connector: &PeerConnector,
    config: &TransportConfig,
    hello: StreamHello,
) -> Result<(FrameSender, AckReceiver), DialError> {
    let link = Http2Link::dial(connector, StreamingMethod::Replicate, config).await;
    let link = link.map_err(DialError::Unreachable)?;
    let frames = FrameSender::new(Arc::clone(&link), put_frame);
    let acks = AckReceiver::new(Arc::clone(&link), poll_ack);
    put(&link, FromLeader::Hello(convert::hello_to_wire(hello)));
    let welcomed = poll_fn(|cx| link.poll_next(cx, decode_follower));
    let first = timeout(config.connect_timeout, welcomed)
        .await
        .map_err(|_elapsed| {
            DialError::Failed("timed out waiting for the welcome message".to_owned())
        })?
        .map_err(|status| refused(&status))?;
    match first.and_then(|message| message.message) {
        Some(FromFollower::Welcome(_)) => Ok((frames, acks)),
        _ => Err(MalformedFrameError::Field("the follower's first message").into()),
    }
}

fn refused(status: &Status) -> DialError {
    match status.code() {
        Code::FailedPrecondition => DialError::Refused(status.message().to_owned()),
        _ => DialError::Failed(ReplicationStreamError::from_status(status).to_string()),
    }
}

fn put(link: &Http2Link, message: FromLeader) {
    let message = wire::LeaderMessage {
        message: Some(message),
    };
    link.send(message.encoded_len(), |out| encode(message, out));
}

fn put_frame(link: &Http2Link, frame: LeaderFrame) {
    put(
        link,
        FromLeader::Frame(convert::leader_frame_to_wire(frame)),
    );
}

fn poll_ack(
    link: &Http2Link,
    cx: &mut Context<'_>,
) -> Poll<Result<FollowerFrame, ReplicationStreamError>> {
    let message = ready!(link.poll_next(cx, decode_follower));
    let message = message.map_err(|status| ReplicationStreamError::from_status(&status))?;
    Poll::Ready(
        match message.ok_or(ReplicationStreamError::Ended)?.message {
            Some(FromFollower::Frame(frame)) => Ok(convert::follower_frame_from_wire(frame)?),
            Some(FromFollower::Welcome(_)) => {
                Err(MalformedFrameError::Field("duplicate welcome message").into())
            }
            None => Err(MalformedFrameError::Field("a message without content").into()),
        },
    )
}
