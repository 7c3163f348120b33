//! Measures how long a follower keeps a commit waiting, and how long it stays out of the ISR for that (ADR 32).

use std::time::Duration;

use types::{ExponentialBackoff, Offset};

/// Updated at each ISR check, so that the produce path reads no clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FollowerStallTracker {
    stall: Option<CommitStall>,
    /// When the follower last left the ISR after a stall, and the delay until it may rejoin.
    removal: Option<(Duration, Duration)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct CommitStall {
    /// The stall ends when the follower has acknowledged this offset.
    offset: Offset,
    checked_at: Duration,
    duration: Duration,
}

impl FollowerStallTracker {
    pub(crate) const NEW: Self = Self {
        stall: None,
        removal: None,
    };

    /// Returns how long an in-sync follower whose log ends at `end` has stalled. `awaited` is the offset that could be
    /// committed without it. One check adds at most `step_max`, because the leader itself may have been suspended.
    pub(crate) fn measure(
        &mut self,
        now: Duration,
        end: Option<Offset>,
        awaited: Option<Offset>,
        step_max: Duration,
    ) -> Duration {
        let ongoing = self.stall.take().filter(|stall| end < Some(stall.offset));
        let Some(offset) = awaited.filter(|_| end < awaited) else {
            return Duration::ZERO;
        };
        let stall = self.stall.insert(ongoing.unwrap_or(CommitStall {
            offset,
            checked_at: now,
            duration: Duration::ZERO,
        }));
        stall.duration += now.saturating_sub(stall.checked_at).min(step_max);
        stall.checked_at = now;
        stall.duration
    }

    /// Whether a follower outside the ISR has to wait. There is no delay after its first stall. With each relapse, the
    /// delay doubles from `min` to `max`.
    pub(crate) fn delays_rejoin(&mut self, now: Duration, min: Duration, max: Duration) -> bool {
        if self
            .stall
            .take()
            .is_some_and(|stall| !stall.duration.is_zero())
        {
            let backoff = ExponentialBackoff::new(min.min(max), max);
            let recent = (self.removal).filter(|(at, _)| now.saturating_sub(*at) / 2 < max);
            let delay = recent.map(|(_, delay)| backoff.after(delay));
            self.removal = Some((now, delay.unwrap_or_default()));
        }
        (self.removal).is_some_and(|(at, delay)| now.saturating_sub(at) < delay)
    }
}
