//! Futures of responses.

use std::fmt;
use std::marker::PhantomData;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use protocol::{Message as _, Request, frame};
use tokio::sync::oneshot;

use super::Error;
use super::driver::ClientConnectionState;

/// The bytes of a response, beginning with its correlation id.
///
/// # Cancel safety
/// Dropping it does not disturb the connection: the response is read and discarded.
#[derive(Debug)]
#[must_use = "a request that was sent may still fail"]
pub struct RawResponse {
    receiver: oneshot::Receiver<Result<Bytes, Error>>,
}

impl RawResponse {
    pub(super) fn new(receiver: oneshot::Receiver<Result<Bytes, Error>>) -> Self {
        Self { receiver }
    }
}

impl Future for RawResponse {
    type Output = Result<Bytes, Error>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let received = ready!(Pin::new(&mut self.receiver).poll(cx));
        Poll::Ready(received.unwrap_or(Err(Error::Closed)))
    }
}

/// The decoded response to a request. It is decoded when the future is polled, in the caller's task.
///
/// # Cancel safety
/// Dropping it does not disturb the connection: the response is read and discarded.
#[must_use = "a request that was sent may still fail"]
pub struct ResponseFuture<R> {
    raw: RawResponse,
    version: i16,
    shared: Arc<ClientConnectionState>,
    request: PhantomData<fn() -> R>,
}

impl<R> ResponseFuture<R> {
    pub(super) fn new(raw: RawResponse, version: i16, shared: Arc<ClientConnectionState>) -> Self {
        Self {
            raw,
            version,
            shared,
            request: PhantomData,
        }
    }
}

impl<R> fmt::Debug for ResponseFuture<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ResponseFuture")
            .field("version", &self.version)
            .finish_non_exhaustive()
    }
}

impl<R: Request> Future for ResponseFuture<R> {
    type Output = Result<R::Response, Error>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let version = self.version;
        let body = ready!(Pin::new(&mut self.raw).poll(cx))?;
        let (_header, response) = frame::decode_response::<R>(body, version)?;
        if !response.pause().is_zero() {
            self.shared.on_pause(response.pause());
        }
        Poll::Ready(Ok(response))
    }
}
