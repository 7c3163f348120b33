//! The keepalive task of a stream. While neither half is in use, it detects a dead peer, answers
//! pings, writes what a full socket did not accept, and closes the connection cleanly.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWrite as _};
use tokio::time::{Instant, Sleep, sleep_until, timeout};

use super::link::{Http2Link, Http2LinkState};
use crate::transport::TransportConfig;

/// How long the peer may take to close its end after the call.
const CLOSE_MAX: Duration = Duration::from_secs(1);
/// A long time, if there is nothing to wait for. The keeper is woken when something happens.
const LONG: Duration = Duration::from_hours(1);

impl Http2Link {
    /// Runs until both halves were dropped and the peer was informed. Without it, bytes stay behind when the socket is
    /// full.
    ///
    /// # Cancel safety
    /// If the future is dropped, the connection closes together with the last half.
    pub(crate) async fn keep(&self, config: &TransportConfig) {
        let mut timer = pin!(sleep_until(Instant::now() + config.keepalive_interval));
        let mut pinged_at = None;
        poll_fn(|cx| self.poll_keep(cx, timer.as_mut(), &mut pinged_at, config)).await;
        let _vanished = timeout(CLOSE_MAX, poll_fn(|cx| self.poll_close(cx))).await;
    }

    fn poll_keep(
        &self,
        cx: &mut Context<'_>,
        mut timer: Pin<&mut Sleep>,
        pinged_at: &mut Option<Instant>,
        config: &TransportConfig,
    ) -> Poll<()> {
        let mut state = self.state.lock();
        state.keeper = Some(cx.waker().clone());
        loop {
            if state.has_unread_bytes {
                state.read_ahead(cx);
            }
            // Whether or not the socket took everything, there may be something else to do.
            let _left = state.poll_flush(cx);
            if state.halves_count == 0 {
                return Poll::Ready(());
            }
            ready!(timer.as_mut().poll(cx));
            let next = state.on_tick(Instant::now(), pinged_at, config);
            timer.as_mut().reset(next);
        }
    }

    /// Sends what is left, and waits until the peer has closed its end. If the connection were closed while the peer
    /// still sends, the last bytes could be lost.
    fn poll_close(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut state = self.state.lock();
        loop {
            ready!(state.poll_flush(cx));
            if state.call.end().is_some() || state.call.send_queue.is_empty() {
                break;
            }
            ready!(state.poll_read(cx));
        }
        let connection = &mut state.connection;
        let _closed = ready!(Pin::new(&mut *connection).poll_shutdown(cx));
        let mut rest = [0; 4096];
        while let Ok(1..) = ready!(pin!(connection.read(&mut rest)).poll(cx)) {}
        Poll::Ready(())
    }
}

impl Http2LinkState {
    /// Checks the connection. Returns when to do so again.
    fn on_tick(
        &mut self,
        now: Instant,
        pinged_at: &mut Option<Instant>,
        config: &TransportConfig,
    ) -> Instant {
        if self.call.end().is_none() {
            // The receiving task may be busy for long, and bytes that it has not read may be a sign of life.
            self.check_for_bytes();
        }
        if self.call.end().is_some() {
            return now + LONG;
        }
        let quiet_at = self.last_read_at + self.call.ping_after(config);
        if now < quiet_at {
            return quiet_at;
        }
        // A ping before the last sign of life has been answered.
        let unanswered = pinged_at.filter(|at| *at >= self.last_read_at);
        match unanswered.map(|at| at + config.keepalive_timeout) {
            None => {
                self.call.ping();
                *pinged_at = Some(now);
                now + config.keepalive_interval
            }
            Some(given_up_at) if now < given_up_at => given_up_at,
            Some(_) => {
                self.fail("the peer does not respond");
                now + LONG
            }
        }
    }
}
