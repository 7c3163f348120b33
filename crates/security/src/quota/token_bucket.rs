//! The token bucket that enforces one quota.

use std::time::Duration;

/// A bucket that refills at the quota's rate, up to a burst. Usage beyond its contents becomes a
/// debt, and the client is throttled until the debt is paid.
///
/// Kafka sums the usage within a window instead. For a client that honours its throttle times, the
/// two agree after a burst and in the long run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TokenBucket {
    /// The available tokens; negative for a debt.
    left: f64,
    /// When `left` was last updated.
    at: Duration,
}

/// Longer pauses are cut, and so is the debt: what others did hours ago should not hold up a client.
const PAUSE_MAX: Duration = Duration::from_hours(1);

impl TokenBucket {
    /// One of which nothing was used yet. `saved` seconds of the limit may be used at once.
    #[must_use]
    pub fn new(now: Duration, limit: f64, saved: f64) -> Self {
        Self {
            left: limit * saved,
            at: now,
        }
    }

    /// Takes what was used out of the bucket. Returns how long the client has to pause.
    pub fn take(&mut self, now: Duration, used: f64, limit: f64, saved: f64) -> Duration {
        self.fill(now, limit, saved);
        self.left -= used;
        self.forgive(limit, PAUSE_MAX);
        pause(-self.left, limit)
    }

    /// Forgets what would take longer than this to pay. Returns how long the client has to pause.
    pub fn forgive(&mut self, limit: f64, longest: Duration) -> Duration {
        if limit > 0.0 {
            self.left = self.left.max(-limit * longest.as_secs_f64());
        }
        pause(-self.left, limit).min(longest)
    }

    /// Whether it is as if nothing had been used.
    #[must_use]
    pub fn is_full(&self, now: Duration, limit: f64, saved: f64) -> bool {
        let mut later = *self;
        later.fill(now, limit, saved);
        later.left >= limit * saved
    }

    fn fill(&mut self, now: Duration, limit: f64, saved: f64) {
        let passed = now.saturating_sub(self.at).as_secs_f64();
        // The limit may have been lowered.
        self.left = (self.left + passed * limit.max(0.0)).min(limit * saved);
        self.at = self.at.max(now);
    }
}

fn pause(debt: f64, limit: f64) -> Duration {
    if debt <= 0.0 {
        return Duration::ZERO;
    }
    let pause = Duration::try_from_secs_f64(debt / limit);
    // A limit of nothing is never paid.
    pause.map_or(PAUSE_MAX, |pause| pause.min(PAUSE_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[test]
    fn a_client_pauses_until_it_is_back_at_its_limit() {
        let (limit, saved) = (100.0, 10.0);
        let mut bucket = TokenBucket::new(at(50), limit, saved);
        assert_eq!(bucket.take(at(50), 1000.0, limit, saved), at(0));
        assert_eq!(bucket.take(at(50), 300.0, limit, saved), at(3));
        // One that goes on all the same owes more.
        assert_eq!(bucket.take(at(51), 100.0, limit, saved), at(3));
        assert_eq!(bucket.take(at(54), 0.0, limit, saved), at(0));
        assert!(!bucket.is_full(at(63), limit, saved));
        assert!(bucket.is_full(at(64), limit, saved));
        // What is saved does not grow further.
        assert_eq!(bucket.take(at(1000), 1100.0, limit, saved), at(1));
    }

    #[test]
    fn in_the_long_run_a_client_gets_its_limit() {
        let (limit, saved) = (1000.0, 10.0);
        let mut bucket = TokenBucket::new(at(0), limit, saved);
        let (mut now, mut used) = (Duration::ZERO, 0.0);
        while now < at(1000) {
            used += 700.0;
            now += Duration::from_millis(1) + bucket.take(now, 700.0, limit, saved);
        }
        let rate = (used - limit * saved) / now.as_secs_f64();
        assert!((rate - limit).abs() < 5.0, "{rate}");
    }

    #[test]
    fn a_debt_is_no_longer_than_the_longest_pause() {
        let (limit, saved) = (1.0, 10.0);
        let mut bucket = TokenBucket::new(at(0), limit, saved);
        for _ in 0..100 {
            bucket.take(at(0), 1e9, limit, saved);
        }
        assert_eq!(bucket.take(at(0), 0.0, limit, saved), PAUSE_MAX);
        assert_eq!(bucket.forgive(limit, at(5)), at(5));
        assert_eq!(bucket.take(at(5), 0.0, limit, saved), at(0));
    }

    #[test]
    fn a_limit_of_nothing_and_one_that_was_changed_do_no_harm() {
        let mut bucket = TokenBucket::new(at(0), 0.0, 10.0);
        assert_eq!(bucket.take(at(1), 1.0, 0.0, 10.0), PAUSE_MAX);
        assert_eq!(bucket.take(at(1), 1.0, -3.0, 10.0), PAUSE_MAX);
        assert!(bucket.take(at(1), 1.0, 10.0, 10.0) < at(5));
        // A clock that goes back changes nothing.
        assert!(bucket.take(at(0), 0.0, 10.0, 10.0) < at(5));
    }
}
