//! The calls of one client that wait for their responses.
//!
//! ```text
//!   ids:   … sent on the current stream … │ … queued … │
//!                                      sent_end     next_id
//! ```

use std::collections::BTreeMap;
use std::mem;
use std::task::{Context, Poll, Waker};

use bytes::Bytes;
use tokio::sync::oneshot;

use super::model::{
    BODY_BYTES_MAX, IN_FLIGHT_MAX, InterBrokerError, InterBrokerRequest, QUEUED_BYTES_MAX,
};
use super::wire::{self, MESSAGE_BYTES_MAX, item_bytes};

/// Delivers the result of a call to its future.
pub(super) type CallResultSender = oneshot::Sender<Result<Bytes, InterBrokerError>>;

/// The calls in flight. The client, its futures and its task share them behind a lock, and wake
/// tasks only after releasing it.
#[derive(Debug, Default)]
pub(super) struct PendingCalls {
    waiting: BTreeMap<u64, Call>,
    /// The id after the last call that was sent.
    sent_end: u64,
    next_id: u64,
    queued_bytes: usize,
    /// Set while the task has nothing to send.
    task: Option<Waker>,
    /// Whether the task has ended.
    is_closed: bool,
}

#[derive(Debug)]
struct Call {
    /// `None` once it was sent.
    request: Option<InterBrokerRequest>,
    reply: CallResultSender,
}

/// Calls that will get no response.
#[derive(Debug)]
#[must_use]
pub(super) struct FailedCalls(BTreeMap<u64, Call>);

impl FailedCalls {
    pub(super) fn fail(self, failed: &InterBrokerError) {
        for call in self.0.into_values() {
            let _forgotten = call.reply.send(Err(failed.clone()));
        }
    }
}

/// The failure of calls whose task has ended.
pub(super) fn closed() -> InterBrokerError {
    InterBrokerError::Broke("the caller has stopped".to_owned())
}

impl PendingCalls {
    /// Queues a call. Returns its id, and the task if it has to be woken.
    pub(super) fn queue(
        &mut self,
        request: InterBrokerRequest,
        reply: CallResultSender,
    ) -> Result<(u64, Option<Waker>), InterBrokerError> {
        if self.is_closed {
            return Err(closed());
        }
        if request.body.len() > BODY_BYTES_MAX {
            return Err(InterBrokerError::TooLarge(request.body.len()));
        }
        let queued_bytes = self.queued_bytes + item_bytes(&request.body);
        if self.waiting.len() >= IN_FLIGHT_MAX || queued_bytes > QUEUED_BYTES_MAX {
            return Err(InterBrokerError::TooManyInFlight);
        }
        self.queued_bytes = queued_bytes;
        let (id, request) = (self.next_id, Some(request));
        self.next_id += 1;
        self.waiting.insert(id, Call { request, reply });
        Ok((id, self.task.take()))
    }

    /// Removes a call. If it is still queued, it is never sent.
    pub(super) fn forget(&mut self, id: u64) {
        if let Some(request) = self.waiting.remove(&id).and_then(|call| call.request) {
            self.queued_bytes -= item_bytes(&request.body);
        }
    }

    /// Whether no call waits, neither sent nor queued.
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Ready if there is something to send.
    pub(super) fn poll_queued(&mut self, cx: &Context<'_>) -> Poll<()> {
        if self.queued_bytes > 0 {
            return Poll::Ready(());
        }
        // There is only one task, so a waker that is still here is the right one.
        self.task.get_or_insert_with(|| cx.waker().clone());
        Poll::Pending
    }

    /// Moves as many queued requests as one message holds. They count as sent.
    pub(super) fn pack(&mut self, requests: &mut Vec<wire::Request>) {
        let mut room_bytes = MESSAGE_BYTES_MAX;
        for (&id, call) in self.waiting.range_mut(self.sent_end..) {
            let fits = |request: &mut InterBrokerRequest| item_bytes(&request.body) <= room_bytes;
            let Some(request) = call.request.take_if(fits) else {
                break;
            };
            room_bytes -= item_bytes(&request.body);
            self.sent_end = id + 1;
            requests.push(wire::Request {
                id,
                api_key: request.api_key.into(),
                version: request.version.into(),
                body: request.body,
            });
        }
        self.queued_bytes -= MESSAGE_BYTES_MAX - room_bytes;
    }

    /// Removes the call that an answer names. `None` if it was forgotten, or never sent.
    pub(super) fn take_answered(&mut self, id: u64) -> Option<CallResultSender> {
        if id >= self.sent_end {
            return None;
        }
        self.waiting.remove(&id).map(|call| call.reply)
    }

    /// Removes the calls that were sent. The queued ones stay for the next stream.
    pub(super) fn take_sent(&mut self) -> FailedCalls {
        let queued = self.waiting.split_off(&self.sent_end);
        FailedCalls(mem::replace(&mut self.waiting, queued))
    }

    /// Removes all calls.
    pub(super) fn take_all(&mut self) -> FailedCalls {
        self.queued_bytes = 0;
        FailedCalls(mem::take(&mut self.waiting))
    }

    /// Removes all calls, and refuses further ones.
    pub(super) fn close(&mut self) -> FailedCalls {
        self.is_closed = true;
        self.take_all()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queue(calls: &mut PendingCalls, bytes: usize) -> u64 {
        let request = InterBrokerRequest {
            api_key: 27,
            version: 1,
            body: vec![0; bytes].into(),
        };
        calls.queue(request, oneshot::channel().0).expect("room").0
    }

    fn pack(calls: &mut PendingCalls) -> Vec<u64> {
        let mut requests = Vec::new();
        calls.pack(&mut requests);
        requests.iter().map(|request| request.id).collect()
    }

    #[test]
    fn a_small_request_does_not_pass_a_large_one_that_waits_for_the_next_message() {
        let mut calls = PendingCalls::default();
        let ids = [BODY_BYTES_MAX, 1, BODY_BYTES_MAX, 1].map(|bytes| queue(&mut calls, bytes));
        assert_eq!(pack(&mut calls), ids[..2]);
        assert_eq!(pack(&mut calls), ids[2..]);
        assert_eq!(calls.queued_bytes, 0);
    }

    #[test]
    fn a_break_fails_what_was_sent_and_keeps_what_was_not() {
        let mut calls = PendingCalls::default();
        let sent = queue(&mut calls, 1);
        assert_eq!(pack(&mut calls), [sent]);
        let queued = queue(&mut calls, 1);
        assert!(calls.take_answered(queued).is_none(), "not sent yet");
        assert!(calls.take_sent().0.into_keys().eq([sent]));
        assert_eq!(pack(&mut calls), [queued]);
    }
}
