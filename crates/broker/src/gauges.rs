//! Flags and timers that show how long peers and disks keep this broker waiting. Heartbeats report them.

use std::sync::atomic::{AtomicU8, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use types::Clock;

const IDLE: u8 = 0;
const WAITING: u8 = 1;
const SAMPLED: u8 = 2;

/// Shows whether a peer has owed a response from one sample to the next, without reading a clock.
#[derive(Debug, Default)]
pub(crate) struct ResponseWatch(AtomicU8);

impl ResponseWatch {
    pub(crate) fn expect_response(&self) {
        if self.0.load(Relaxed) == IDLE {
            self.0.store(WAITING, Relaxed);
        }
    }

    /// The peer has responded, or no longer needs to.
    pub(crate) fn clear(&self) {
        self.0.store(IDLE, Relaxed);
    }

    /// Returns whether a response was already expected at the previous sample, and none has come since.
    pub(crate) fn sample(&self) -> bool {
        self.0.compare_exchange(WAITING, SAMPLED, Relaxed, Relaxed) == Err(SAMPLED)
    }
}

/// An unfinished sync counts from this age on. Below it, its time depends on its size more than on the disk.
const PENDING_SYNC_MIN: Duration = Duration::from_millis(500);

/// The latency of one log directory.
#[derive(Debug, Default)]
pub(crate) struct DiskLatencyGauge {
    /// When each unfinished probe, or sync of a durable topic, began.
    pending: Mutex<Vec<Duration>>,
    last_probe: Mutex<Option<Duration>>,
}

impl DiskLatencyGauge {
    /// Runs a sync, which counts while it lasts.
    pub(crate) fn watch<T>(&self, clock: &dyn Clock, sync: impl FnOnce() -> T) -> T {
        let began = clock.monotonic();
        self.pending.lock().push(began);
        let result = sync();
        let mut pending = self.pending.lock();
        if let Some(index) = pending.iter().position(|time| *time == began) {
            pending.swap_remove(index);
        }
        result
    }

    pub(crate) fn on_probe(&self, latency: Option<Duration>) {
        *self.last_probe.lock() = latency;
    }

    pub(crate) fn latency(&self, now: Duration) -> Option<Duration> {
        let oldest = self.pending.lock().iter().min().copied();
        let age = oldest.map(|began| now.saturating_sub(began));
        age.filter(|age| *age >= PENDING_SYNC_MIN)
            .max(*self.last_probe.lock())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_overdue_only_after_a_whole_interval_without_any() {
        let watch = ResponseWatch::default();
        assert!(!watch.sample() && !watch.sample());
        for _ in 0..3 {
            watch.clear();
            watch.expect_response();
            assert!(!watch.sample(), "a busy peer always owes a response");
        }
        watch.expect_response();
        assert!(watch.sample() && watch.sample());
    }
}
