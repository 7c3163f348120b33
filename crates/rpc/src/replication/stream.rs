//! The two halves of a stream, which are the same at both of its ends, and how a stream ends.

use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};

use tonic::{Code, Status};

use super::wire::MalformedFrameError;
use crate::http2::Http2Link;

/// The stream has ended. Its receiving half returns the reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the replication stream has ended")]
pub struct StreamClosedError;

/// Why a stream ended.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplicationStreamError {
    /// The peer ended the stream normally.
    #[error("the peer has ended the replication stream")]
    Ended,
    /// The connection broke, or the peer ended the stream with this message.
    #[error("the replication stream broke: {0}")]
    Failed(String),
    /// The peer has violated the protocol. The stream cannot continue, because its frames depend on each other.
    #[error("malformed replication frame: {0}")]
    Malformed(#[from] MalformedFrameError),
}

impl ReplicationStreamError {
    pub(super) fn from_status(status: &Status) -> Self {
        match (status.code(), status.message()) {
            (code, "") => Self::Failed(code.description().to_owned()),
            (Code::Unknown, message) => Self::Failed(message.to_owned()),
            (code, message) => Self::Failed(format!("{}: {message}", code.description())),
        }
    }
}

/// The sending half. Dropping it ends the stream.
pub struct StreamSender<F> {
    link: Arc<Http2Link>,
    put: fn(&Http2Link, F),
}

/// The receiving half. It also processes the frames that the sending half waits for, so one task
/// must drive both.
pub struct StreamReceiver<F> {
    link: Arc<Http2Link>,
    poll_next: fn(&Http2Link, &mut Context<'_>) -> Poll<Result<F, ReplicationStreamError>>,
}

/// Permission to send one frame.
#[derive(Debug)]
pub struct SendPermit<'a, F>(&'a StreamSender<F>);

impl<F> SendPermit<'_, F> {
    /// Passes the frame to the connection.
    pub fn send(self, frame: F) {
        (self.0.put)(&self.0.link, frame);
    }
}

impl<F> StreamSender<F> {
    pub(super) const fn new(link: Arc<Http2Link>, put: fn(&Http2Link, F)) -> Self {
        Self { link, put }
    }

    /// Waits until the socket has taken everything. If the next frame is packed only then, it has everything that has
    /// accumulated meanwhile.
    ///
    /// # Errors
    /// The stream has ended.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub async fn reserve(&self) -> Result<SendPermit<'_, F>, StreamClosedError> {
        poll_fn(|cx| self.poll_reserve(cx)).await
    }

    /// [`reserve`](Self::reserve) for tasks that poll.
    ///
    /// # Errors
    /// The stream has ended.
    pub fn poll_reserve(
        &self,
        cx: &mut Context<'_>,
    ) -> Poll<Result<SendPermit<'_, F>, StreamClosedError>> {
        let room = self.link.poll_capacity(cx);
        room.map(|room| {
            room.map(|()| SendPermit(self))
                .map_err(|()| StreamClosedError)
        })
    }

    /// Waits until the socket has taken everything, then sends the frame.
    ///
    /// # Errors
    /// The stream has ended.
    ///
    /// # Cancel safety
    /// If the call is dropped, the frame was not sent.
    pub async fn send(&self, frame: F) -> Result<(), StreamClosedError> {
        self.reserve().await?.send(frame);
        Ok(())
    }
}

impl<F> StreamReceiver<F> {
    pub(super) const fn new(
        link: Arc<Http2Link>,
        poll_next: fn(&Http2Link, &mut Context<'_>) -> Poll<Result<F, ReplicationStreamError>>,
    ) -> Self {
        Self { link, poll_next }
    }

    /// The next frame. Until this is called, bytes of the peer accumulate up to the stream's window.
    ///
    /// # Errors
    /// The reason why the stream has ended. Do not call it again.
    ///
    /// # Cancel safety
    /// Cancel-safe: no frame is lost.
    pub async fn next(&mut self) -> Result<F, ReplicationStreamError> {
        poll_fn(|cx| self.poll_next(cx)).await
    }

    /// [`next`](Self::next) for tasks that poll.
    ///
    /// # Errors
    /// The reason why the stream has ended. Do not call it again.
    pub fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Result<F, ReplicationStreamError>> {
        (self.poll_next)(&self.link, cx)
    }
}

impl<F> Drop for StreamSender<F> {
    fn drop(&mut self) {
        self.link.finish();
    }
}

impl<F> Drop for StreamReceiver<F> {
    fn drop(&mut self) {
        self.link.leave();
    }
}

impl<F> fmt::Debug for StreamSender<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StreamSender").finish_non_exhaustive()
    }
}

impl<F> fmt::Debug for StreamReceiver<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StreamReceiver").finish_non_exhaustive()
    }
}
