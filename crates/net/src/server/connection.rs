//! One connection: reads frames, keeps the responses in order, writes those that are ready.
//!
//! The task polls everything it waits for itself: there is no channel, no second task and no timer per request. One
//! turn is
//!
//! ```text
//! dispatch all complete frames ─► complete the replies at the front ─► one vectored write ─► read once
//! ```

mod authentication;

use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use security::Principal;
use tokio::time::{Instant, Sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::bulk::{BulkQueue, BulkQueueState};
use super::charges::{MemoryCharge, MemoryCharges};
use super::counters::ListenerCounters;
use super::parked_connections::ConnectionHistory;
use super::rejection_log::{RequestPrefix, log_refused_node};
use super::sasl_authenticator::{
    self, SaslAuthenticator, SaslEvaluation, SaslFrameOutcome, SaslState,
};
use super::sasl_sessions::{REVOKED, RevocableSession, SaslSessionTable};
use super::stream::ConnectionStream;
use super::yield_budget::YieldBudget;
use super::{
    ConnectionContext, DeferredReply, ListenerLimits, PREFACE, PrefixedStream, ReplyFuture,
    RequestService, ResponseFrame, ServiceReply,
};
use crate::budget::ListenerBudgets;
use crate::buffers::{BufferPool, CHUNK_BYTES};
use crate::frames::{FrameError, FrameReader, LENGTH_BYTES};
use crate::send_queue::SendQueue;
use crate::threads::{self, PerThread};

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
pub enum CloseReason {
    /// The peer closed its end.
    #[error("closed by peer")]
    Peer,
    /// The socket failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// A frame announced an invalid length.
    #[error("{0}")]
    Frame(#[from] FrameError),
    /// The service refused the connection.
    #[error("{0}")]
    Refused(&'static str),
    /// It was silent for longer than the others, and a new connection needs its file descriptor.
    #[error("evicted to free a file descriptor for a new connection")]
    Crowded,
    /// It did not log in.
    #[error("not authenticated within {0:?}")]
    Outside(Duration),
    /// No traffic for `connections.max.idle.ms`.
    #[error("idle for {0:?}")]
    Idle(Duration),
    /// A frame began, and the rest of it did not arrive.
    #[error("frame incomplete for {0:?}")]
    Stalled(Duration),
    /// The server stops, and all requests of the connection were answered.
    #[error("server is stopping")]
    Stopping,
}

/// How [`ServerConnection::run`] ends.
pub(super) enum ConnectionExit {
    Closed(CloseReason),
    /// The client speaks HTTP/2.
    Preface,
    /// The connection is idle and can be parked: see
    /// [`parked_connections`](super::parked_connections).
    Resting,
}

/// Shared by the connections of one listener.
#[derive(Debug)]
pub(super) struct ListenerState {
    pub(super) limits: ListenerLimits,
    pub(super) budgets: ListenerBudgets,
    pub(super) counters: Arc<ListenerCounters>,
    pub(super) pool: Arc<BufferPool>,
    pub(super) bulk: PerThread<BulkQueue>,
    pub(super) accepts_preface: bool,
    /// Whether idle connections are parked.
    pub(super) may_rest: bool,
    /// Set on a listener that requires SASL.
    pub(super) authenticator: Option<SaslAuthenticator>,
    pub(super) sessions: SaslSessionTable,
    /// On a listener without SASL: the principals that may act as another user, and the
    /// authenticator for that.
    pub(super) impersonation: Option<(BTreeSet<Principal>, SaslAuthenticator)>,
}

impl ListenerState {
    /// For a listener without HTTP/2 and without a login.
    pub(super) fn new(limits: ListenerLimits) -> Self {
        let budgets = ListenerBudgets::new(limits.max_listener_bytes);
        Self {
            counters: Arc::new(ListenerCounters::new(budgets.clone())),
            budgets,
            pool: Arc::new(BufferPool::new()),
            bulk: PerThread::default(),
            accepts_preface: false,
            may_rest: true,
            authenticator: None,
            sessions: SaslSessionTable::default(),
            impersonation: None,
            limits,
        }
    }

    fn authenticator_of(&self, principal: Option<&Principal>) -> Option<&SaslAuthenticator> {
        self.authenticator.as_ref().or_else(|| {
            let (allowed, authenticator) = self.impersonation.as_ref()?;
            allowed.contains(principal?).then_some(authenticator)
        })
    }
}

pub(super) struct ServerConnection<IO, S> {
    pub(super) io: IO,
    pub(super) context: ConnectionContext,
    service: Arc<S>,
    shared: Arc<ListenerState>,
    frames: FrameReader,
    send_queue: SendQueue,
    /// Requests in flight, oldest first.
    slots: VecDeque<Slot>,
    /// Bytes of the responses among them that wait for an earlier one.
    held_back_bytes: usize,
    charges: MemoryCharges,
    /// Set while the listener's memory budget is used up.
    waiting_for_budget: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    /// Set while the connection is muted because the client has exceeded a quota.
    paused: Option<Pin<Box<Sleep>>>,
    stage: Stage,
    /// Set only if the connection has an authenticator.
    sasl_state: Option<Box<SaslState>>,
    doublings: u8,
    pub(super) last_traffic: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Nothing was read yet: the client may still speak HTTP/2.
    First,
    Serving,
    /// Nothing is read any more; responses to requests in flight are still sent.
    Closing(Option<&'static str>),
}

/// A request in flight. Its place in the queue is the place of its response.
struct Slot {
    charge: MemoryCharge,
    reply: Pending,
}

enum Pending {
    Ready(ResponseFrame),
    Later(ReplyFuture),
    /// Always the last one in flight.
    Deferred(DeferredReply),
    /// Also always the last one.
    Login(SaslEvaluation),
}

/// How the task goes on after it has dispatched the complete frames.
enum Next {
    /// More bytes are needed.
    Read,
    /// A response, the budget or the socket must be ready first. Each of them wakes the task.
    Wait,
    /// Other tasks should run first.
    Yield,
    Preface,
}

impl<IO: ConnectionStream, S: RequestService> ServerConnection<IO, S> {
    pub(super) fn new(
        io: IO,
        service: Arc<S>,
        context: ConnectionContext,
        history: ConnectionHistory,
        shared: Arc<ListenerState>,
    ) -> Self {
        let max_frame_bytes = match shared.authenticator {
            Some(_) if context.principal.is_none() => sasl_authenticator::FRAME_BYTES_MAX,
            _ => usize::MAX,
        };
        let max_frame_bytes = max_frame_bytes.min(shared.limits.max_frame_bytes);
        let frames = FrameReader::new(Arc::clone(&shared.pool), max_frame_bytes);
        let stage = if history.is_new && shared.accepts_preface {
            Stage::First
        } else {
            Stage::Serving
        };
        let sasl_state = shared
            .authenticator_of(context.principal.as_deref())
            .map(|_| {
                Box::new(SaslState::new(
                    history.revocation.map(RevocableSession::new),
                ))
            });
        Self {
            io,
            context,
            service,
            frames,
            send_queue: SendQueue::default(),
            slots: VecDeque::new(),
            held_back_bytes: 0,
            charges: MemoryCharges::new(shared.budgets.clone()),
            sasl_state,
            shared,
            waiting_for_budget: None,
            paused: None,
            stage,
            doublings: history.doublings,
            last_traffic: Instant::now(),
        }
    }

    /// Serves until the client or the server ends the connection. After `stop`, requests in flight are still answered;
    /// the listener aborts the task if that takes too long.
    pub(super) async fn run(&mut self, stop: &CancellationToken) -> ConnectionExit {
        let mut stopped = std::pin::pin!(stop.cancelled());
        let mut timer = std::pin::pin!(sleep_until(self.deadline()));
        let mut queue_state = BulkQueueState::default();
        // Listeners run on the first thread, so the socket is registered there.
        let mut thread = 0;
        poll_fn(move |cx| {
            if thread != threads::current_index() {
                thread = threads::current_index();
                self.io.register_with_current_thread();
            }
            let revoked = Poll::Ready(ConnectionExit::Closed(CloseReason::Refused(REVOKED)));
            if self.poll_revocation(cx) {
                return revoked;
            }
            let permit = ready!(queue_state.poll_turn(self.shared.bulk.get(), cx));
            if self.may_read() && stopped.as_mut().poll(cx).is_ready() {
                self.stage = Stage::Closing(None);
            }
            let mut turn = YieldBudget::after(&permit);
            if let Poll::Ready(end) = self.poll_turns(&mut turn, cx) {
                return Poll::Ready(end);
            }
            // The client may have authenticated in this turn.
            if self.poll_revocation(cx) {
                return revoked;
            }
            if turn.is_next_large() {
                queue_state = BulkQueueState::Due;
            }
            self.poll_timer(timer.as_mut(), cx)
        })
        .await
    }

    /// The socket of an HTTP/2 connection, with the bytes that were already read in front.
    pub(super) fn into_preface(mut self) -> (PrefixedStream<IO>, ConnectionContext) {
        let read = self.frames.take_rest();
        self.context.entry = None;
        (PrefixedStream::new(read, self.io), self.context)
    }

    /// What the server remembers of the connection while it rests.
    pub(super) fn history(&self) -> ConnectionHistory {
        ConnectionHistory {
            is_new: self.stage == Stage::First,
            doublings: self.doublings.saturating_add(1),
            revocation: self.revocation(),
        }
    }

    /// Reads, dispatches and writes until it has to wait.
    fn poll_turns(&mut self, turn: &mut YieldBudget, cx: &mut Context<'_>) -> Poll<ConnectionExit> {
        loop {
            let next = match self.dispatch_buffered(turn, cx) {
                Ok(next) => next,
                Err(reason) => return Poll::Ready(ConnectionExit::Closed(reason)),
            };
            self.resume_deferred(cx);
            self.complete_replies(cx);
            if let Err(error) = self.flush(turn, cx) {
                return Poll::Ready(ConnectionExit::Closed(error.into()));
            }
            let was_paused = self.poll_pause(cx);
            match next {
                Next::Preface => return Poll::Ready(ConnectionExit::Preface),
                _ if turn.is_cut_short => {
                    cx.waker().wake_by_ref();
                    return Poll::Pending;
                }
                _ if self.is_done() => return Poll::Ready(ConnectionExit::Closed(self.reason())),
                Next::Read if !self.may_read() => return Poll::Pending,
                // What waited for the end of the pause has to be polled again.
                _ if was_paused => {}
                Next::Read if self.is_ignored() => return Poll::Pending,
                // Responses that were sent may allow the next request.
                Next::Wait if self.may_dispatch() && self.waiting_for_budget.is_none() => {}
                Next::Wait => return Poll::Pending,
                Next::Yield => {
                    cx.waker().wake_by_ref();
                    return Poll::Pending;
                }
                Next::Read => match ready!(self.frames.poll_read(&mut self.io, cx)) {
                    Ok(0) => return Poll::Ready(ConnectionExit::Closed(CloseReason::Peer)),
                    Ok(bytes) => {
                        turn.moved_bytes += bytes;
                        turn.has_read = true;
                        self.last_traffic = Instant::now();
                    }
                    Err(error) => return Poll::Ready(ConnectionExit::Closed(error.into())),
                },
            }
        }
    }

    /// Hands every complete frame to the service, in order. Returns why it stopped.
    fn dispatch_buffered(
        &mut self,
        turn: &mut YieldBudget,
        cx: &mut Context<'_>,
    ) -> Result<Next, CloseReason> {
        while self.may_dispatch() {
            if self.stage == Stage::First && self.is_preface() {
                let is_over = self.sasl_state.as_ref().is_some_and(|it| it.is_over());
                if self.is_outside() || is_over {
                    log_refused_node(&self.context);
                    return Err(CloseReason::Refused("HTTP/2 without authentication"));
                }
                return Ok(Next::Preface);
            }
            let Some(announced) = self.frames.announced()? else {
                return Ok(Next::Read);
            };
            self.stage = Stage::Serving;
            // The read buffer has room for a small frame, so it needs no budget until it is complete.
            if LENGTH_BYTES + announced <= CHUNK_BYTES && self.frames.has_partial_frame() {
                return Ok(Next::Read);
            }
            if self.poll_admission(announced, cx).is_pending() {
                return Ok(Next::Wait);
            }
            let Some(frame) = self.frames.next_frame()? else {
                return Ok(Next::Read);
            };
            if turn.is_over(frame.len()) {
                self.dispatch(frame);
                return Ok(Next::Yield);
            }
            self.dispatch(frame);
        }
        Ok(Next::Wait)
    }

    fn dispatch(&mut self, frame: Bytes) {
        let charge = self.charges.dispatched();
        let head = RequestPrefix::of(&frame);
        let frame_bytes = LENGTH_BYTES + frame.len();
        let reply = match self.authentication() {
            None => self.service.dispatch(&self.context, frame),
            Some((authenticator, sasl_state, principal)) => {
                // Otherwise, what looks like a header is a password.
                let logged_head = (!sasl_state.is_bare()).then_some(&head);
                match authenticator.on_frame(sasl_state, principal, frame) {
                    SaslFrameOutcome::Pass(frame) => self.service.dispatch(&self.context, frame),
                    outcome => {
                        self.queue_sasl(outcome, logged_head, charge);
                        return self.context.count_request(frame_bytes);
                    }
                }
            }
        };
        self.context.count_request(frame_bytes);
        if let ServiceReply::Close(reason) = reply {
            head.log_refused(&self.context, reason);
        }
        self.queue(reply, charge);
    }

    /// Gives a reply its place behind those in flight.
    fn queue(&mut self, reply: ServiceReply, mut charge: MemoryCharge) {
        let reply = match reply {
            ServiceReply::Now(response_frame) if self.slots.is_empty() => {
                self.push(response_frame);
                return self.charges.release(charge);
            }
            ServiceReply::Now(response_frame) => {
                self.held_back_bytes += response_frame.frame.len();
                Pending::Ready(response_frame)
            }
            ServiceReply::Later(future) => Pending::Later(future),
            ServiceReply::Waiting {
                held_bytes,
                response_frame,
            } => {
                self.charges.keep_only(&mut charge, held_bytes);
                Pending::Later(response_frame)
            }
            ServiceReply::Deferred(future) => Pending::Deferred(future),
            ServiceReply::None => return self.charges.release(charge),
            ServiceReply::Close(reason) => {
                self.stage = Stage::Closing(Some(reason));
                return self.charges.release(charge);
            }
        };
        self.slots.push_back(Slot { charge, reply });
    }

    /// Goes on with the request that holds up the later ones, if there is one.
    fn resume_deferred(&mut self, cx: &mut Context<'_>) {
        while let Some(slot) = self.slots.back_mut()
            && let Pending::Deferred(future) = &mut slot.reply
            && let Poll::Ready(reply) = future.as_mut().poll(cx)
        {
            let charge = slot.charge;
            self.slots.pop_back();
            self.queue(reply, charge);
        }
        self.resume_login(cx);
    }

    fn is_deferring(&self) -> bool {
        let last = self.slots.back();
        last.is_some_and(|slot| matches!(slot.reply, Pending::Deferred(_) | Pending::Login(_)))
    }

    /// Whether the client still has to show who it is.
    const fn is_outside(&self) -> bool {
        self.sasl_state.is_some() && self.context.principal.is_none()
    }

    /// Sends a response as soon as the socket takes it.
    fn push(&mut self, response_frame: ResponseFrame) {
        self.send_queue.push(response_frame.frame);
        if response_frame.pause > Duration::ZERO {
            let until = Instant::now() + response_frame.pause;
            // Requests that were in flight may each have a pause, and the last one to end counts.
            let longest = self
                .paused
                .as_ref()
                .map_or(until, |it| it.deadline().max(until));
            self.paused = Some(Box::pin(sleep_until(longest)));
            // The next frame asks for budget anew.
            self.waiting_for_budget = None;
        }
    }

    /// Ends a pause that is over, and returns whether one was. Otherwise its end will wake the task.
    fn poll_pause(&mut self, cx: &mut Context<'_>) -> bool {
        let polled = self.paused.as_mut().map(|pause| pause.as_mut().poll(cx));
        let is_over = polled.is_some_and(|it| it.is_ready());
        if is_over {
            self.paused = None;
            self.last_traffic = Instant::now();
        }
        is_over
    }

    /// Whether the client has to pause. A frame that is charged to the listener's budget is still read, because
    /// other clients would wait for that memory as long as the pause lasts.
    const fn is_ignored(&self) -> bool {
        self.paused.is_some() && !self.charges.is_admitted()
    }

    /// Moves the responses from the front of the queue to the outbox, up to the first that is not ready.
    fn complete_replies(&mut self, cx: &mut Context<'_>) {
        while let Some(slot) = self.slots.front_mut() {
            let polled = match &mut slot.reply {
                Pending::Ready(response_frame) => {
                    self.held_back_bytes -= response_frame.frame.len();
                    Poll::Ready(Some(std::mem::take(response_frame)))
                }
                Pending::Later(future) => future.as_mut().poll(cx),
                Pending::Deferred(_) | Pending::Login(_) => Poll::Pending,
            };
            let Poll::Ready(reply) = polled else {
                return;
            };
            self.charges.release(slot.charge);
            self.slots.pop_front();
            match reply {
                Some(response_frame) => self.push(response_frame),
                None => return self.abandon("request was abandoned"),
            }
        }
    }

    /// Drops the requests in flight and closes the connection after the responses in the outbox: one response is
    /// missing, and without it clients cannot match the later ones.
    fn abandon(&mut self, reason: &'static str) {
        if !matches!(self.stage, Stage::Closing(Some(_))) {
            self.stage = Stage::Closing(Some(reason));
        }
        self.held_back_bytes = 0;
        for slot in self.slots.drain(..) {
            self.charges.release(slot.charge);
        }
    }

    /// Charges the frame that is being read to the listener's budget, and waits while that is used up.
    fn poll_admission(&mut self, announced: usize, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            if let Some(waiting) = &mut self.waiting_for_budget {
                ready!(waiting.as_mut().poll(cx));
                self.waiting_for_budget = None;
                // The wait does not count as the client's silence.
                self.last_traffic = Instant::now();
            }
            let frame_bytes = LENGTH_BYTES + announced;
            if self.charges.try_admit(frame_bytes) {
                return Poll::Ready(());
            }
            let budget = Arc::clone(self.shared.budgets.of(frame_bytes));
            self.waiting_for_budget = Some(Box::pin(async move { budget.wait().await }));
        }
    }

    /// Writes as much as the socket accepts. In a crowd, large responses go piece by piece, each after a wait in the queue.
    fn flush(&mut self, turn: &mut YieldBudget, cx: &mut Context<'_>) -> io::Result<()> {
        if self.send_queue.is_empty() {
            return Ok(());
        }
        let before = self.send_queue.queued_bytes();
        let bytes_max = self
            .shared
            .bulk
            .get()
            .writable_bytes(before, turn.has_waited);
        let polled = self
            .send_queue
            .poll_write(&mut self.io, IO::plain_socket, bytes_max, cx);
        turn.is_cut_short = polled.is_ready() && !self.send_queue.is_empty();
        if self.send_queue.queued_bytes() < before {
            let sent_bytes = before - self.send_queue.queued_bytes();
            turn.moved_bytes += sent_bytes;
            self.context.count_sent(sent_bytes);
            self.last_traffic = Instant::now();
        }
        match polled {
            Poll::Ready(result) => result,
            Poll::Pending => Ok(()),
        }
    }

    fn is_preface(&self) -> bool {
        self.frames.peek().starts_with(PREFACE)
    }

    fn may_read(&self) -> bool {
        !matches!(self.stage, Stage::Closing(_))
    }

    fn may_dispatch(&self) -> bool {
        let limits = &self.shared.limits;
        self.may_read()
            && !self.is_ignored()
            && !self.is_deferring()
            && self.slots.len() < limits.max_in_flight_count
            && self.charges.in_flight_bytes < limits.max_in_flight_bytes
            && self.send_queue.queued_bytes() + self.held_back_bytes < limits.max_unsent_bytes
    }

    fn is_done(&self) -> bool {
        !self.may_read() && self.slots.is_empty() && self.send_queue.is_empty()
    }

    fn reason(&self) -> CloseReason {
        match self.stage {
            Stage::Closing(Some(reason)) => CloseReason::Refused(reason),
            _ => CloseReason::Stopping,
        }
    }

    /// When the connection is closed, or becomes idle, unless there is traffic before.
    fn deadline(&self) -> Instant {
        let limits = &self.shared.limits;
        let is_due = self.is_outside() && self.may_read();
        if let Some(opened) = self.context.opened.filter(|_| is_due) {
            return opened + limits.handshake;
        }
        let timeout = if self.is_mid_frame() {
            // Nothing wakes this task when another connection begins to wait, so it checks that at intervals.
            let next_check = self.last_traffic.elapsed() + limits.contended_stall;
            self.stall_timeout().min(next_check)
        } else if self.shared.may_rest
            && self.frames.peek().is_empty()
            && !self
                .sasl_state
                .as_ref()
                .is_some_and(|it| it.is_logging_in())
            && self.send_queue.is_empty()
            && self.waiting_for_budget.is_none()
            && self.paused.is_none()
        {
            limits.rest_after(self.doublings).min(limits.idle)
        } else {
            limits.idle
        };
        // A year at most, so that the addition cannot overflow.
        self.last_traffic + timeout.min(Duration::from_hours(24 * 365))
    }

    fn stall_timeout(&self) -> Duration {
        let limits = &self.shared.limits;
        // While unsent responses keep the server from reading, the upload's silence is not the client's.
        if self.charges.is_blocking_others() && self.may_dispatch() {
            limits.contended_stall.min(limits.stall)
        } else {
            limits.stall.min(limits.idle)
        }
    }

    fn is_mid_frame(&self) -> bool {
        self.frames.has_partial_frame()
            && self.waiting_for_budget.is_none()
            && !self.is_ignored()
            && self.slots.is_empty()
    }

    /// Ready when the connection has been silent until its deadline. Traffic moves the deadline but not the timer; the
    /// timer is set again when it fires.
    fn poll_timer(
        &mut self,
        mut timer: Pin<&mut Sleep>,
        cx: &mut Context<'_>,
    ) -> Poll<ConnectionExit> {
        loop {
            let due = self.deadline();
            if due < timer.deadline() {
                timer.as_mut().reset(due);
            }
            ready!(timer.as_mut().poll(cx));
            let now = Instant::now();
            if now >= due {
                if let Some(end) = self.on_silence(now) {
                    return Poll::Ready(end);
                }
                // The connection waits for a response of the server, which does not count as silence.
                self.last_traffic = now;
            }
            // An active connection is checked at growing intervals.
            self.doublings = self.doublings.saturating_add(1);
            timer.as_mut().reset(self.deadline());
        }
    }

    /// How the connection ends after its deadline; `None` while requests are in flight.
    fn on_silence(&self, now: Instant) -> Option<ConnectionExit> {
        let limits = &self.shared.limits;
        if self.is_outside() && self.may_read() {
            Some(ConnectionExit::Closed(CloseReason::Outside(
                limits.handshake,
            )))
        } else if self.is_mid_frame() {
            Some(ConnectionExit::Closed(CloseReason::Stalled(
                self.stall_timeout(),
            )))
        } else if !self.slots.is_empty() {
            None
        } else if now.saturating_duration_since(self.last_traffic) >= limits.idle {
            Some(ConnectionExit::Closed(CloseReason::Idle(limits.idle)))
        } else {
            Some(ConnectionExit::Resting)
        }
    }
}

impl<IO, S> fmt::Debug for ServerConnection<IO, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerConnection")
            .field("in_flight_count", &self.slots.len())
            .field("in_flight_bytes", &self.charges.in_flight_bytes)
            .field("unsent_bytes", &self.send_queue.queued_bytes())
            .finish_non_exhaustive()
    }
}
