//! Limits the I/O rate of background threads. Kafka: `Throttler`.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use types::Clock;

use super::threads::StopSignal;

/// Higher rates are no limit: no disk reads as fast.
const RATE_MAX: f64 = 1e15;

/// A rate limit that threads share. The bytes that they move are a debt, which decreases at the allowed rate.
#[derive(Debug)]
pub(crate) struct IoThrottler {
    clock: Arc<dyn Clock>,
    debt: Mutex<Debt>,
    signal: StopSignal,
}

#[derive(Debug, Default)]
struct Debt {
    /// The debt in bytes at `since`.
    bytes: f64,
    /// On the monotonic clock.
    since: Duration,
}

impl IoThrottler {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self {
            clock,
            debt: Mutex::default(),
            signal: StopSignal::default(),
        }
    }

    /// Ends all current and future waits.
    pub(crate) fn stop(&self) {
        self.signal.stop();
    }

    /// Sleeps for `pause`. Returns `Break` once the pacer is stopped.
    pub(crate) fn wait(&self, pause: Duration) -> ControlFlow<()> {
        self.signal.wait(pause)
    }

    /// Adds `bytes` to the debt and sleeps until it is paid off. Returns `Break` once the pacer is stopped.
    pub(crate) fn spend(&self, bytes: usize, bytes_per_second_max: f64) -> ControlFlow<()> {
        self.wait(self.pause_for(bytes, bytes_per_second_max))
    }

    /// Adds `bytes` to the debt, and returns the time until it is paid off.
    pub(crate) fn pause_for(&self, bytes: usize, bytes_per_second_max: f64) -> Duration {
        if bytes_per_second_max < RATE_MAX {
            self.charge(bytes, bytes_per_second_max.max(1.0))
        } else {
            Duration::ZERO
        }
    }

    #[expect(clippy::cast_precision_loss, reason = "a rate")]
    fn charge(&self, bytes: usize, rate: f64) -> Duration {
        let now = self.clock.monotonic();
        let mut debt = self.debt.lock();
        let paid = now.saturating_sub(debt.since).as_secs_f64() * rate;
        debt.since = now;
        debt.bytes = (debt.bytes - paid).max(0.0) + bytes as f64;
        Duration::try_from_secs_f64(debt.bytes / rate).unwrap_or(Duration::MAX)
    }
}

#[cfg(test)]
mod tests {
    use types::ManualClock;

    use super::*;

    #[test]
    fn time_pays_for_what_was_moved() {
        let clock = Arc::new(ManualClock::at(0));
        let pacer = IoThrottler::new(Arc::clone(&clock) as _);
        assert_eq!(pacer.charge(500, 1000.0), Duration::from_millis(500));
        clock.advance(Duration::from_millis(200));
        assert_eq!(pacer.charge(100, 1000.0), Duration::from_millis(400));
        clock.advance(Duration::from_secs(100));
        // What was not used is not saved up.
        assert_eq!(pacer.charge(1000, 1000.0), Duration::from_secs(1));
    }

    #[test]
    fn without_a_limit_nobody_waits_and_a_stop_ends_everything() {
        let pacer = IoThrottler::new(Arc::new(ManualClock::at(0)));
        assert!(pacer.spend(usize::MAX, f64::MAX).is_continue());
        pacer.stop();
        assert!(pacer.spend(usize::MAX, 1.0).is_break());
        assert!(pacer.wait(Duration::MAX).is_break());
    }
}
