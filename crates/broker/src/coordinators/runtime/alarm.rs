//! Wakes the task that meets the deadlines of shards.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

/// Wakes the task when a deadline comes before the one it sleeps for. Shared; no lock.
#[derive(Debug)]
pub(super) struct Alarm {
    /// What the task sleeps for, in monotonic nanoseconds. It is stored before the deadlines are looked
    /// through, so that one that is set meanwhile rings.
    pub(super) sleeps_until: AtomicU64,
    pub(super) news: Notify,
}

impl Default for Alarm {
    fn default() -> Self {
        Self {
            sleeps_until: AtomicU64::new(u64::MAX),
            news: Notify::new(),
        }
    }
}

impl Alarm {
    /// Something is due then.
    pub(super) fn set(&self, due: Duration) {
        if nanos(due) < self.sleeps_until.load(Ordering::SeqCst) {
            self.ring();
        }
    }

    /// There is something to look at now.
    pub(super) fn ring(&self) {
        self.news.notify_one();
    }
}

pub(super) fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}
