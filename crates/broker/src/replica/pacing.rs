//! Spreads the end of a stream with many partitions over time.
//!
//! A stream ends when its peer dies. The failover then needs the processors, and the closing of idle partitions can wait.

use std::time::Duration;

/// Closing this many partitions takes about a quarter of the pause.
const STEPS_PER_PAUSE: usize = 256;
const PAUSE: Duration = Duration::from_millis(1);
/// A new stream to a live peer, and a shutdown, wait for the pauses too. These take about 100 ms.
const PAUSE_COUNT_MAX: usize = 50;

/// Runs the iterator to its end.
pub(super) async fn run_paced(steps: impl Iterator<Item = ()>) {
    for (index, ()) in steps.enumerate() {
        if !(index + 1).is_multiple_of(STEPS_PER_PAUSE) {
            continue;
        }
        if index < PAUSE_COUNT_MAX * STEPS_PER_PAUSE {
            tokio::time::sleep(PAUSE).await;
        } else {
            tokio::task::yield_now().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn all_steps_run_with_a_bounded_number_of_pauses() {
        for (count, pause_count) in [(255, 0), (1000, 3), (100_000, 50)] {
            let (began, mut done) = (Instant::now(), 0);
            run_paced((0..count).map(|_| done += 1)).await;
            assert_eq!((done, began.elapsed()), (count, PAUSE * pause_count));
        }
    }
}
