//! Measures how much processor time a request thread uses.
//!
//! A thread measures itself while it runs tasks, so an idle thread is never woken for it. The measure is CPU time and
//! not elapsed time, because more threads do not help a process that waits for a processor.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};

use super::placement::FULL_LOAD;

/// Loads are averages over this interval.
pub(super) const INTERVAL: Duration = Duration::from_millis(50);
/// A thread that has not measured itself for this long has been idle, or is blocked.
const STALE_AFTER: Duration = INTERVAL.saturating_mul(2);

/// The load of one thread, as all threads see it. It is only a hint, so its fields need not be consistent with each
/// other. It has a cache line of its own, because its thread writes `is_polling` for every poll.
#[derive(Debug, Default)]
#[repr(align(128))]
pub(super) struct ThreadLoad {
    load: AtomicU32,
    measured_at_ms: AtomicU64,
    is_polling: AtomicBool,
}

impl ThreadLoad {
    /// A thread that is blocked in a task counts as full, so that no other task moves there.
    pub(super) fn get(&self, now: Duration) -> u32 {
        let measured_at = Duration::from_millis(self.measured_at_ms.load(Ordering::Relaxed));
        if now <= measured_at + STALE_AFTER {
            self.load.load(Ordering::Relaxed)
        } else if self.is_polling.load(Ordering::Relaxed) {
            FULL_LOAD
        } else {
            0
        }
    }

    pub(super) fn set(&self, load: u32, now: Duration) {
        self.load.store(load, Ordering::Relaxed);
        let now_ms = now.as_millis().try_into().unwrap_or(u64::MAX);
        self.measured_at_ms.store(now_ms, Ordering::Relaxed);
    }
}

/// The measurement that the current thread has in progress.
#[derive(Debug, Default)]
pub(super) struct LoadMeter {
    began_at: Cell<Duration>,
    began_cpu_time: Cell<Duration>,
}

impl LoadMeter {
    pub(super) fn before_poll(&self, published: &ThreadLoad, now: Duration) {
        // An average over a long idle time would hide the work that begins now.
        if now > self.began_at.get() + STALE_AFTER {
            self.restart(now);
            published.set(published.get(now), now);
        }
        published.is_polling.store(true, Ordering::Relaxed);
    }

    /// A poll that took a whole interval was blocked, for example by a disk. It has used no CPU time, but has kept the
    /// other tasks waiting, so the thread counts as full.
    pub(super) fn after_poll(&self, published: &ThreadLoad, began: Duration, now: Duration) {
        published.is_polling.store(false, Ordering::Relaxed);
        let elapsed = now.saturating_sub(self.began_at.get());
        if elapsed >= INTERVAL {
            let busy = self.restart(now);
            let was_blocked = now.saturating_sub(began) >= INTERVAL;
            published.set(
                load_of(if was_blocked { elapsed } else { busy }, elapsed),
                now,
            );
        }
    }

    /// Returns the CPU time since the previous start.
    fn restart(&self, now: Duration) -> Duration {
        let cpu_time = clock_gettime(ClockId::ThreadCPUTime);
        let cpu_time = Duration::try_from(cpu_time).unwrap_or_default();
        self.began_at.set(now);
        cpu_time.saturating_sub(self.began_cpu_time.replace(cpu_time))
    }
}

pub(super) fn load_of(busy: Duration, elapsed: Duration) -> u32 {
    let load = busy.as_nanos() * u128::from(FULL_LOAD) / elapsed.as_nanos().max(1);
    u32::try_from(load).unwrap_or(FULL_LOAD).min(FULL_LOAD)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_measurement_means_idle_unless_the_thread_is_blocked_in_a_task() {
        let (load, meter) = (ThreadLoad::default(), LoadMeter::default());
        let (now, later) = (Duration::from_secs(1), Duration::from_secs(2));
        load.set(300, now);
        assert_eq!((load.get(now), load.get(later)), (300, 0));
        meter.before_poll(&load, now);
        assert_eq!((load.get(now), load.get(later)), (300, FULL_LOAD));
    }

    #[test]
    fn a_thread_that_was_blocked_in_a_task_counts_as_full() {
        let (load, meter) = (ThreadLoad::default(), LoadMeter::default());
        let (began, now) = (Duration::from_secs(1), Duration::from_secs(100));
        meter.before_poll(&load, began);
        meter.after_poll(&load, began, now);
        assert_eq!(load.get(now), FULL_LOAD);
    }
}
