//! Limits the rate of records, without a burst after a pause.

use std::time::Duration;

use tokio::time::Instant;

/// Records that are late by up to this time are sent at once.
const BURST: Duration = Duration::from_millis(20);

/// Computes when the next record may be sent.
#[derive(Debug)]
pub struct SendPacer {
    interval: Option<Duration>,
    next: Instant,
}

impl SendPacer {
    /// A limit of records per second, or none.
    #[must_use]
    pub fn new(per_second: Option<f64>) -> Self {
        Self {
            interval: per_second.map(|rate| Duration::from_secs_f64(1.0 / rate)),
            next: Instant::now(),
        }
    }

    /// Waits until the next record may be sent.
    pub async fn wait(&mut self) {
        let Some(interval) = self.interval else {
            return;
        };
        let now = Instant::now();
        self.next = self.next.max(now.checked_sub(BURST).unwrap_or(now));
        if self.next > now {
            tokio::time::sleep_until(self.next).await;
        }
        self.next += interval;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn events_keep_their_distance() {
        let start = Instant::now();
        let mut pace = SendPacer::new(Some(1000.0));
        for _ in 0..60 {
            pace.wait().await;
        }
        assert!(
            start.elapsed() >= Duration::from_millis(35),
            "{:?}",
            start.elapsed()
        );
    }

    #[tokio::test]
    async fn without_a_rate_nothing_waits() {
        let mut pace = SendPacer::new(None);
        pace.wait().await;
        assert!(pace.interval.is_none());
    }
}
