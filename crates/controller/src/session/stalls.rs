//! Detects from late timer ticks that this process was suspended.

use std::time::Duration;

use crate::quorum::BEAT_INTERVAL;

/// A beat that is later than this means that the process was suspended, or got no processor time.
const LATENESS_MAX: Duration = Duration::from_millis(250);

/// Measures suspensions. Pure: the caller passes the monotonic time.
#[derive(Debug)]
pub struct StallDetector {
    last_beat: Duration,
    /// The length of all suspensions that were not taken yet.
    stalled: Duration,
}

impl StallDetector {
    /// Starts measuring.
    #[must_use]
    pub const fn new(now: Duration) -> Self {
        Self {
            last_beat: now,
            stalled: Duration::ZERO,
        }
    }

    /// The process runs. Must be called at least every 200 ms while it does.
    pub fn beat(&mut self, now: Duration) {
        let gap = now.saturating_sub(self.last_beat);
        if gap > BEAT_INTERVAL + LATENESS_MAX {
            self.stalled += gap;
        }
        self.last_beat = now;
    }

    /// How long the process was suspended since the last call. Includes a suspension that has just ended.
    pub fn take(&mut self, now: Duration) -> Duration {
        self.beat(now);
        std::mem::take(&mut self.stalled)
    }
}
