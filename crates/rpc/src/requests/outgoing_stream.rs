//! One request stream of a client, from its `Hello` to its end.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Status};

use super::calls::PendingCalls;
use super::model::{CallOrigin, InterBrokerError};
use super::wire::{
    Answer, CallerMessage, Failure, Hello, MESSAGE_BYTES_MAX, UndecodedMessage, Welcome,
};
use crate::http2::{Http2Link, StreamingMethod};
use crate::token::IncarnationToken;
use crate::transport::{PeerConnector, TransportConfig};

/// A stream is closed when it has carried nothing for this long, because its pings would keep an idle cluster busy. Only
/// the caller closes it, and only while no call waits, so that no call fails for it.
const IDLE_MAX: Duration = Duration::from_mins(1);

/// The streams that this process has opened. Counted for the process, because a new caller may replace an old one within
/// one broker epoch. It orders no other memory.
static DIAL_NUMBER: AtomicU64 = AtomicU64::new(0);

/// An open request stream. Dropping it ends the stream.
#[derive(Debug)]
pub(super) struct OutgoingStream {
    link: Arc<Http2Link>,
    /// Empty between two writes, and kept for its capacity.
    message: CallerMessage,
    used_at: Instant,
    was_answered: bool,
}

impl OutgoingStream {
    /// Returns once the callee has accepted the stream.
    pub(super) async fn open(
        connector: &PeerConnector,
        origin: CallOrigin,
        token: IncarnationToken,
    ) -> Result<Self, InterBrokerError> {
        let config = TransportConfig {
            message_bytes_max: MESSAGE_BYTES_MAX,
            ..TransportConfig::bulk()
        };
        let hello = Hello {
            node_id: origin.node.0,
            broker_epoch: origin.broker_epoch.0,
            dial_number: DIAL_NUMBER.fetch_add(1, Ordering::Relaxed),
            token: Bytes::copy_from_slice(token.as_bytes()),
        };
        let link = Http2Link::dial(connector, StreamingMethod::Exchange, &config).await;
        let stream = Self {
            link: link.map_err(|error| InterBrokerError::NotReached(error.to_string()))?,
            message: CallerMessage::default(),
            used_at: Instant::now(),
            was_answered: false,
        };
        stream.link.send_copied(&CallerMessage {
            hello: Some(hello),
            requests: Vec::new(),
        });
        let welcomed = timeout(config.connect_timeout, stream.welcome()).await;
        let late = |_elapsed| {
            Err(Status::deadline_exceeded(
                "timed out waiting for the welcome message",
            ))
        };
        welcomed
            .unwrap_or_else(late)
            .map_err(|status| match status.code() {
                Code::FailedPrecondition
                | Code::InvalidArgument
                | Code::ResourceExhausted
                | Code::Unimplemented => InterBrokerError::Refused(reason(&status)),
                _ => InterBrokerError::NotReached(reason(&status)),
            })?;
        Ok(stream)
    }

    async fn welcome(&self) -> Result<(), Status> {
        // A node without this service leaves the call to tonic, whose status is compressed and so looks like a normal end.
        let first = poll_fn(|cx| self.link.poll_next(cx, UndecodedMessage::take)).await?;
        let first = first
            .ok_or_else(|| Status::unimplemented("it does not serve inter-broker requests"))?;
        match first.greeting()? {
            Some(Welcome {}) => Ok(()),
            None => Err(Status::internal("the first message is not a welcome")),
        }
    }

    /// Sends requests and passes on their answers, until the stream is idle or breaks.
    pub(super) async fn carry(
        &mut self,
        calls: &Mutex<PendingCalls>,
    ) -> Result<(), InterBrokerError> {
        let mut idle = pin!(sleep(IDLE_MAX));
        poll_fn(|cx| {
            self.exchange(cx, calls)
                .map_err(|status| InterBrokerError::Broke(reason(&status)))?;
            loop {
                ready!(idle.as_mut().poll(cx));
                let now = Instant::now();
                if !calls.lock().is_empty() {
                    self.used_at = now;
                }
                if now >= self.used_at + IDLE_MAX {
                    return Poll::Ready(Ok(()));
                }
                idle.as_mut().reset(self.used_at + IDLE_MAX);
            }
        })
        .await
    }

    pub(super) const fn was_answered(&self) -> bool {
        self.was_answered
    }

    /// Does what is possible without waiting. Reads first, so that no request goes to a stream that has already ended.
    fn exchange(
        &mut self,
        cx: &mut Context<'_>,
        calls: &Mutex<PendingCalls>,
    ) -> Result<(), Status> {
        loop {
            while let Poll::Ready(message) = self.link.poll_next(cx, UndecodedMessage::take)? {
                let message =
                    message.ok_or_else(|| Status::unavailable("the broker closed the stream"))?;
                self.on_answers(&message, calls)?;
            }
            let is_queued = calls.lock().poll_queued(cx).is_ready();
            // If the link has failed, the next read says why.
            if !is_queued || self.link.poll_capacity(cx) != Poll::Ready(Ok(())) {
                return Ok(());
            }
            calls.lock().pack(&mut self.message.requests);
            self.link.send_copied(&self.message);
            self.message.requests.clear();
            self.used_at = Instant::now();
        }
    }

    fn on_answers(
        &mut self,
        message: &UndecodedMessage,
        calls: &Mutex<PendingCalls>,
    ) -> Result<(), Status> {
        self.used_at = Instant::now();
        for answer in message.items::<Answer>() {
            let answer = answer?;
            self.was_answered = true;
            let Some(reply) = calls.lock().take_answered(answer.id) else {
                continue;
            };
            let _forgotten = reply.send(match Failure::try_from(answer.failure) {
                Ok(Failure::None) => Ok(answer.body),
                Ok(Failure::TooMany) => Err(InterBrokerError::TooManyInFlight),
                Ok(Failure::NotServed) | Err(_) => Err(InterBrokerError::NotServed),
            });
        }
        Ok(())
    }
}

impl Drop for OutgoingStream {
    fn drop(&mut self) {
        self.link.close(&Status::ok(""));
    }
}

fn reason(status: &Status) -> String {
    match status.message() {
        "" => status.code().description().to_owned(),
        message => message.to_owned(),
    }
}
