//! Derives rates and quantiles over roughly the last half minute, as Kafka reports them, from
//! counters and without a timer.

use std::time::Duration;

use parking_lot::Mutex;

/// The least time that a figure covers, once the process is that old: Kafka's `metrics.sample.window.ms`.
const WINDOW: Duration = Duration::from_secs(30);

/// Keeps two earlier snapshots of some counters. Only scrapes take its lock.
#[derive(Debug)]
pub struct SampleWindow<T> {
    /// The older snapshot comes first.
    states: Mutex<[(Duration, T); 2]>,
}

impl<T: Clone> SampleWindow<T> {
    /// The counters are in that state at `now`, which is monotonic.
    pub fn new(now: Duration, state: T) -> Self {
        Self {
            states: Mutex::new([(now, state.clone()), (now, state)]),
        }
    }

    /// Takes the present state. Returns how old the one to compare it with is, and that state. With scrapes at least every
    /// 30 s, it is between 30 and 90 s old.
    pub fn earlier(&self, now: Duration, state: &T) -> (Duration, T) {
        let [older, newer] = &mut *self.states.lock();
        if now.saturating_sub(newer.0) >= WINDOW {
            *older = std::mem::replace(newer, (now, state.clone()));
        }
        (now.saturating_sub(older.0), older.1.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frequent_scrapes_do_not_shorten_the_window() {
        let lately = SampleWindow::new(Duration::ZERO, 0);
        let earlier = |s| lately.earlier(Duration::from_secs(s), &s).1;
        assert_eq!([1, 30, 31, 59, 60, 61].map(earlier), [0, 0, 0, 0, 30, 30]);
    }
}
