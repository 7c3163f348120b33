//! Detects that this process itself was suspended. Brokers must not be fenced for silence in that time, because the
//! controller could not read their heartbeats.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};
use types::Clock;

use super::stalls::StallDetector;

/// Measures suspensions. Shared between a task that only beats, and the task that fences brokers.
#[derive(Debug)]
pub(crate) struct SelfCheck {
    clock: Arc<dyn Clock>,
    stalls: Mutex<StallDetector>,
}

impl SelfCheck {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        let stalls = Mutex::new(StallDetector::new(clock.monotonic()));
        Self { clock, stalls }
    }

    /// Starts measuring. Earlier suspensions are dropped.
    pub(crate) fn begin(&self) {
        *self.stalls.lock() = StallDetector::new(self.clock.monotonic());
    }

    /// Beats for ever, at the times that `next` returns, which are at most [`BEAT_INTERVAL`](crate::quorum::BEAT_INTERVAL) away.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn run(&self, next: impl Fn() -> Instant) {
        loop {
            sleep_until(next()).await;
            self.beat();
        }
    }

    /// How long the process was suspended since the last call. Includes a suspension that has just ended.
    pub(crate) fn take_stall(&self) -> Duration {
        let now = self.clock.monotonic();
        self.stalls.lock().take(now)
    }

    fn beat(&self) {
        let now = self.clock.monotonic();
        self.stalls.lock().beat(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quorum::BEAT_INTERVAL;
    use types::ManualClock;

    #[test]
    fn a_suspension_is_noticed_by_the_first_call() {
        let clock = Arc::new(ManualClock::default());
        let check = SelfCheck::new(Arc::<ManualClock>::clone(&clock));
        for _ in 0..50 {
            clock.advance(BEAT_INTERVAL);
            check.beat();
        }
        assert_eq!(check.take_stall(), Duration::ZERO);
        clock.advance(Duration::from_secs(5));
        assert_eq!(check.take_stall(), Duration::from_secs(5));
        assert_eq!(check.take_stall(), Duration::ZERO);
        clock.advance(Duration::from_secs(2));
        check.beat();
        clock.advance(BEAT_INTERVAL);
        assert_eq!(check.take_stall(), Duration::from_secs(2));
    }

    #[test]
    fn time_before_the_check_began_is_no_stall() {
        let clock = Arc::new(ManualClock::default());
        let check = SelfCheck::new(Arc::<ManualClock>::clone(&clock));
        clock.advance(Duration::from_secs(60));
        check.begin();
        clock.advance(BEAT_INTERVAL);
        assert_eq!(check.take_stall(), Duration::ZERO);
    }
}
