//! Histograms of durations.
//!
//! There are nine buckets for each power of ten, so that a quantile is off by a third at most. `/metrics` shows three of
//! the nine, because each is a series in the user's database.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::counter::real;

/// The upper limits within one power of ten, and whether `/metrics` shows them.
const STEPS: [(u64, bool); 9] = [
    (10, true),
    (15, false),
    (20, false),
    (25, true),
    (30, false),
    (40, false),
    (50, true),
    (60, false),
    (75, false),
];
/// From 10 µs to 75 s.
const LIMIT_COUNT: usize = 7 * STEPS.len();
/// The last bucket has no limit.
const BUCKET_COUNT: usize = LIMIT_COUNT + 1;
/// Smaller limits are not shown.
const SHOWN_FROM_US: u64 = 100;

/// The upper limits (inclusive) in microseconds.
const LIMITS_US: [u64; LIMIT_COUNT] = {
    let mut limits = [0; LIMIT_COUNT];
    let mut i = 0;
    while i < LIMIT_COUNT {
        limits[i] = match i.checked_sub(STEPS.len()) {
            Some(below) => limits[below] * 10,
            None => STEPS[i].0,
        };
        i += 1;
    }
    limits
};

/// A histogram that threads share without a lock. Recording a duration takes two relaxed atomic
/// additions.
#[derive(Debug)]
pub struct DurationHistogram {
    counts: [AtomicU64; BUCKET_COUNT],
    sum_us: AtomicU64,
}

impl Default for DurationHistogram {
    fn default() -> Self {
        Self::new()
    }
}

impl DurationHistogram {
    /// Nothing is counted yet.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            counts: [const { AtomicU64::new(0) }; BUCKET_COUNT],
            sum_us: AtomicU64::new(0),
        }
    }

    /// Counts one duration.
    pub fn record(&self, duration: Duration) {
        let us = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let bucket = LIMITS_US.partition_point(|limit| *limit < us);
        self.counts[bucket].fetch_add(1, Ordering::Relaxed);
        self.sum_us.fetch_add(us, Ordering::Relaxed);
    }

    /// What was counted so far.
    #[must_use]
    pub fn get(&self) -> HistogramSnapshot {
        let load = |count: &AtomicU64| count.load(Ordering::Relaxed);
        HistogramSnapshot {
            counts: self.counts.each_ref().map(load),
            sum_us: load(&self.sum_us),
        }
    }
}

/// The counts of a [`DurationHistogram`] at one moment, or the difference between two moments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistogramSnapshot {
    counts: [u64; BUCKET_COUNT],
    sum_us: u64,
}

impl Default for HistogramSnapshot {
    fn default() -> Self {
        DurationHistogram::new().get()
    }
}

impl HistogramSnapshot {
    /// How many durations there are.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.counts.iter().sum()
    }

    /// Their sum.
    #[must_use]
    pub const fn sum(&self) -> Duration {
        Duration::from_micros(self.sum_us)
    }

    /// Those that were counted after `earlier`.
    #[must_use]
    pub fn since(&self, earlier: &Self) -> Self {
        Self {
            counts: std::array::from_fn(|i| self.counts[i].saturating_sub(earlier.counts[i])),
            sum_us: self.sum_us.wrapping_sub(earlier.sum_us),
        }
    }

    /// The milliseconds that this share of the durations does not exceed, interpolated within its bucket. `None` if there
    /// are no durations.
    #[must_use]
    pub fn quantile_ms(&self, share: f64) -> Option<f64> {
        let rank = share * real(self.count());
        let (mut below, mut from_us) = (0.0, 0.0);
        for (i, count) in self.counts.iter().map(|count| real(*count)).enumerate() {
            let to_us = LIMITS_US.get(i).map_or(from_us, |limit| real(*limit));
            if count > 0.0 && below + count >= rank {
                let us = from_us + (to_us - from_us) * (rank - below) / count;
                return Some(us.round() / 1000.0);
            }
            (below, from_us) = (below + count, to_us);
        }
        None
    }

    /// The limits that `/metrics` shows, in seconds, each with the number of durations up to it.
    pub(crate) fn shown(&self) -> impl Iterator<Item = (f64, u64)> {
        let limits = LIMITS_US.into_iter().zip(STEPS.into_iter().cycle());
        let mut up_to = 0;
        limits
            .zip(self.counts)
            .filter_map(move |((limit_us, (_, is_shown)), count)| {
                up_to += count;
                (is_shown && limit_us >= SHOWN_FROM_US).then(|| (real(limit_us) / 1e6, up_to))
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_belongs_to_its_bucket() {
        let durations = DurationHistogram::new();
        for us in [0, 1000, 1001, 100_000_000] {
            durations.record(Duration::from_micros(us));
        }
        let shown: Vec<_> = durations.get().shown().collect();
        assert_eq!(shown[2..5], [(0.0005, 1), (0.001, 2), (0.0025, 3)]);
        assert_eq!((shown.len(), shown[17]), (18, (50.0, 3)));
        assert_eq!(durations.get().count(), 4);
    }

    #[test]
    fn quantiles_are_those_of_the_time_between_two_looks() {
        let durations = DurationHistogram::new();
        durations.record(Duration::from_secs(9));
        let earlier = durations.get();
        assert_eq!(earlier.since(&earlier).quantile_ms(0.99), None);
        for ms in 1..=100 {
            durations.record(Duration::from_millis(ms));
        }
        let lately = durations.get().since(&earlier);
        assert_eq!(lately.quantile_ms(0.5), Some(50.0));
        assert_eq!(lately.quantile_ms(0.99), Some(99.0));
        assert_eq!(lately.sum(), Duration::from_millis(5050));
    }
}
