//! Detects idle connections. HTTP/2 pings and their answers do not count as traffic.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

/// The size of two HTTP/2 pings or answers. More bytes in one read or write are traffic.
const PINGS_BYTES: usize = 34;
/// A year. A longer time could overflow when it is added to an `Instant`.
const IDLE_MAX: Duration = Duration::from_hours(24 * 365);

/// Watches the traffic of one connection.
#[derive(Debug)]
pub(super) struct IdleTimer {
    idle_max: Duration,
    last_traffic: Instant,
    timer: Pin<Box<Sleep>>,
}

impl IdleTimer {
    pub(super) fn new(idle_max: Duration) -> Self {
        let (now, idle_max) = (Instant::now(), idle_max.min(IDLE_MAX));
        Self {
            idle_max,
            last_traffic: now,
            timer: Box::pin(sleep_until(now + idle_max)),
        }
    }

    /// Called when `count` bytes were read or written.
    pub(super) fn on_bytes(&mut self, count: usize) {
        if count > PINGS_BYTES {
            self.last_traffic = Instant::now();
        }
    }

    /// Ready once the connection has been idle for too long.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            ready!(self.timer.as_mut().poll(cx));
            let due = self.last_traffic + self.idle_max;
            if due <= Instant::now() {
                return Poll::Ready(());
            }
            self.timer.as_mut().reset(due);
        }
    }
}
