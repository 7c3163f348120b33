//! A call and its socket, shared by the sender, the receiver and the keepalive task.
//!
//! The receiver reads from the socket itself and the sender writes to it directly, so a message
//! normally passes through no other task. The keepalive task is woken when the socket is full, and
//! when the peer has been silent for a while.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use bytes::{Buf as _, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, timeout};
use tonic::Status;

use super::call::{Http2Call, UNACCEPTED_BYTES_MAX};
use super::headers::StreamingMethod;
use super::slices::SliceQueue;
use crate::transport::{PeerConnector, RpcConnection, TransportConfig};

/// Size of the buffer for one read.
const READ_BYTES: usize = 256 << 10;
/// With less free space than this, a read is not worth its system call.
const READ_BYTES_MIN: usize = 16 << 10;

/// One end of a call. Its lock is held only briefly, and never while waiting.
#[derive(Debug)]
pub(crate) struct Http2Link {
    pub(super) state: Mutex<Http2LinkState>,
}

#[derive(Debug)]
pub(super) struct Http2LinkState {
    pub(super) call: Http2Call,
    pub(super) connection: RpcConnection,
    inbox: BytesMut,
    pub(super) last_read_at: Instant,
    /// Whether the socket accepts no more bytes because it has failed.
    is_broken: bool,
    /// The halves that are in use. Dropping the last one ends the call.
    pub(super) halves_count: u8,
    /// Whether bytes arrived while the receiver was not reading. The keepalive task reads them
    /// until the receiver resumes.
    pub(super) has_unread_bytes: bool,
    /// Wakes the task that waits for the next message.
    receiver: Option<Waker>,
    /// Wakes the task that waits until the socket has taken everything.
    sender: Option<Waker>,
    /// Wakes the keepalive task.
    pub(super) keeper: Option<Waker>,
}

impl Http2Link {
    /// `read` has the bytes that were already read from the connection, without the client's preface.
    pub(super) fn new(call: Http2Call, connection: RpcConnection, read: BytesMut) -> Self {
        let mut state = Http2LinkState {
            call,
            connection,
            inbox: read,
            last_read_at: Instant::now(),
            is_broken: false,
            halves_count: 2,
            has_unread_bytes: false,
            receiver: None,
            sender: None,
            keeper: None,
        };
        state.on_bytes();
        Self {
            state: Mutex::new(state),
        }
    }

    /// Connects and opens the call. The keeper gets a task, which ends soon after both halves have left.
    ///
    /// # Errors
    /// There is no connection within `connect_timeout`.
    ///
    /// # Cancel safety
    /// Dropping the call closes its connection.
    pub(crate) async fn dial(
        connector: &PeerConnector,
        method: StreamingMethod,
        config: &TransportConfig,
    ) -> io::Result<Arc<Self>> {
        let connection = timeout(config.connect_timeout, connector.connect()).await;
        let connection = connection.map_err(|_elapsed| io::ErrorKind::TimedOut)??;
        let call = Http2Call::client(method, connector.authority(), config);
        let link = Arc::new(Self::new(call, connection, BytesMut::new()));
        let (kept, config) = (Arc::clone(&link), config.clone());
        tokio::spawn(async move { kept.keep(&config).await });
        Ok(link)
    }

    /// The next message; `None` after the last one.
    ///
    /// # Errors
    /// The reason why the call has ended. Do not call it again.
    pub(crate) fn poll_next<T, E: Into<Status>>(
        &self,
        cx: &mut Context<'_>,
        decode: fn(&mut SliceQueue, usize) -> Result<T, E>,
    ) -> Poll<Result<Option<T>, Status>> {
        let mut state = self.state.lock();
        state.has_unread_bytes = false;
        let polled = state.poll_next(cx, decode);
        state.flush();
        if polled.is_pending() {
            remember(&mut state.receiver, cx);
        }
        polled
    }

    /// Ready when the socket has taken everything. The caller packs its next frame only then, so that the frame has
    /// everything that has accumulated. An error says that the call has ended.
    pub(crate) fn poll_capacity(&self, cx: &mut Context<'_>) -> Poll<Result<(), ()>> {
        let mut state = self.state.lock();
        loop {
            if state.is_broken || state.call.end().is_some() {
                return Poll::Ready(Err(()));
            }
            if state.call.send_queue.is_empty() {
                return Poll::Ready(Ok(()));
            }
            // The peer may have enlarged its window.
            if state.poll_read(cx).is_pending() {
                remember(&mut state.sender, cx);
                return Poll::Pending;
            }
            state.flush();
            wake(&mut state.receiver);
        }
    }

    /// Sends a message of `len` bytes.
    pub(crate) fn send(&self, len: usize, write: impl FnOnce(&mut SliceQueue)) {
        let mut state = self.state.lock();
        state.call.send_queue.message(len, write);
        state.flush();
    }

    /// Sends a message, and copies all of its bytes to do so.
    pub(crate) fn send_copied(&self, message: &impl prost::Message) {
        let len = message.encoded_len();
        self.send(len, |out| {
            out.write_exactly(len, |out| message.encode_raw(out));
        });
    }

    /// Lowers the limit for a client's messages. Call it before [`accept`](Self::accept).
    pub(crate) fn limit_messages(&self, bytes_max: usize) {
        self.state.lock().call.limit_messages(bytes_max);
    }

    /// Accepts a client's call. Its connection no longer counts for the listener's limits.
    pub(crate) fn accept(&self) {
        let mut state = self.state.lock();
        state.call.accept();
        state.connection.release();
    }

    /// Refuses a client's call. Use it instead of [`accept`](Self::accept), and send nothing after it.
    pub(crate) fn refuse(&self, status: &Status) {
        let mut state = self.state.lock();
        state.call.refuse(status);
        state.halves_count = 0;
        state.flush();
        wake(&mut state.keeper);
    }

    /// Ends the sending half.
    pub(crate) fn finish(&self) {
        self.state.lock().call.finish(&Status::ok(""));
        self.leave();
    }

    /// Ends both halves, for a task that is both sender and receiver. Only a server sends the status.
    pub(crate) fn close(&self, status: &Status) {
        self.state.lock().call.finish(status);
        self.leave();
        self.leave();
    }

    /// Called when one of the halves is dropped.
    pub(crate) fn leave(&self) {
        let mut state = self.state.lock();
        state.flush();
        state.halves_count = state.halves_count.saturating_sub(1);
        if state.halves_count == 0 {
            wake(&mut state.keeper);
        }
    }
}

impl Http2LinkState {
    fn poll_next<T, E: Into<Status>>(
        &mut self,
        cx: &mut Context<'_>,
        decode: fn(&mut SliceQueue, usize) -> Result<T, E>,
    ) -> Poll<Result<Option<T>, Status>> {
        loop {
            if let Some(message) = self.call.take(decode)? {
                return Poll::Ready(Ok(Some(message)));
            }
            if let Some(end) = self.call.end() {
                return Poll::Ready(end.clone().map(|()| None));
            }
            ready!(self.poll_read(cx));
        }
    }

    /// Reads once. Ready if bytes have arrived, or the connection has ended.
    pub(super) fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        // An empty buffer is reused from its beginning, which is in the CPU's cache.
        let (least, most) = match self.call.is_accepted() {
            true => (READ_BYTES_MIN, READ_BYTES),
            false => (1, UNACCEPTED_BYTES_MAX),
        };
        if self.inbox.is_empty() || self.inbox.capacity() - self.inbox.len() < least {
            self.inbox.reserve(most);
        }
        match ready!(pin!(self.connection.read_buf(&mut self.inbox)).poll(cx)) {
            Ok(0) => self.fail("the peer has closed the connection"),
            Ok(_) => {
                self.last_read_at = Instant::now();
                self.on_bytes();
            }
            Err(error) => self.fail(error),
        }
        Poll::Ready(())
    }

    fn on_bytes(&mut self) {
        if let Err(status) = self.call.on_bytes(&mut self.inbox) {
            self.end_with(status);
        }
    }

    /// Reads what has arrived while the receiver is busy. The receiver keeps waiting if there was nothing.
    pub(super) fn check_for_bytes(&mut self) {
        let receiver = self.receiver.take().unwrap_or(Waker::noop().clone());
        self.has_unread_bytes = self
            .poll_read(&mut Context::from_waker(&receiver))
            .is_ready();
        self.receiver = Some(receiver);
        if self.has_unread_bytes {
            wake(&mut self.receiver);
        }
    }

    /// Reads without a receiver, so that the peer's pings are answered. The windows limit how many bytes accumulate.
    pub(super) fn read_ahead(&mut self, cx: &mut Context<'_>) {
        while self.call.end().is_none() && self.poll_read(cx).is_ready() {
            wake(&mut self.receiver);
        }
    }

    /// Called when the connection has failed.
    pub(super) fn fail(&mut self, reason: impl ToString) {
        self.end_with(Status::unavailable(reason.to_string()));
    }

    /// Ends the call, and wakes the tasks that wait for it.
    fn end_with(&mut self, status: Status) {
        self.call.end_with(Err(status));
        wake(&mut self.receiver);
        wake(&mut self.sender);
    }

    /// Writes as much as the socket accepts. The keeper writes the rest.
    pub(super) fn flush(&mut self) {
        if self.call.send_queue.frames().has_remaining() {
            let keeper = self.keeper.take().unwrap_or(Waker::noop().clone());
            let _left = self.poll_flush(&mut Context::from_waker(&keeper));
            self.keeper = Some(keeper);
        }
    }

    /// Ready once the socket has taken everything that the peer's windows allow, or has failed.
    pub(super) fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        while !self.is_broken && self.call.send_queue.frames().has_remaining() {
            let frames = self.call.send_queue.frames();
            let written = ready!(pin!(self.connection.write_buf(frames)).poll(cx));
            // The receiver finds out the reason, because the peer may have sent one before.
            self.is_broken = !written.is_ok_and(|count| count > 0);
        }
        if self.is_broken || self.call.send_queue.is_empty() {
            wake(&mut self.sender);
        }
        Poll::Ready(())
    }
}

fn remember(waker: &mut Option<Waker>, cx: &Context<'_>) {
    if !waker
        .as_ref()
        .is_some_and(|waker| waker.will_wake(cx.waker()))
    {
        *waker = Some(cx.waker().clone());
    }
}

fn wake(waker: &mut Option<Waker>) {
    if let Some(waker) = waker.take() {
        waker.wake();
    }
}
