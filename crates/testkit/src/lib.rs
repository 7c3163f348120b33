//! Polling with a deadline, for tests that wait for a state which no event announces.

use std::fmt::Debug;
use std::time::Duration;

/// The timeout for a wait whose duration is not under test. It allows for a heavily loaded machine.
pub const TIMEOUT: Duration = Duration::from_secs(120);

const PAUSE_MIN: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// Repeats `attempt` until it returns `Ok`, and returns that value. An `Err` holds what the attempt saw instead.
///
/// # Panics
/// With the last `Err`, once `timeout` has passed. An attempt that blocks is not interrupted.
#[track_caller]
#[expect(
    clippy::disallowed_methods,
    reason = "other processes run in real time"
)]
pub fn eventually<T, E: Debug>(timeout: Duration, mut attempt: impl FnMut() -> Result<T, E>) -> T {
    let start = std::time::Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(last) if start.elapsed() >= timeout => {
                panic!("timed out after {timeout:?}; last value: {last:?}")
            }
            Err(_) => std::thread::sleep(pause(start.elapsed())),
        }
    }
}

/// Like [`eventually`], on tokio's clock. The timeout also cancels an attempt in progress.
///
/// # Panics
/// With the caller's location and the last `Err`, once `timeout` has passed.
#[track_caller]
pub fn eventually_async<T, E: Debug>(
    timeout: Duration,
    mut attempt: impl AsyncFnMut() -> Result<T, E>,
) -> impl Future<Output = T> {
    // `track_caller` does not reach into a future.
    let caller = std::panic::Location::caller();
    async move {
        let start = tokio::time::Instant::now();
        let mut last = None;
        while let Ok(result) = tokio::time::timeout_at(start + timeout, attempt()).await {
            match result {
                Ok(value) => return value,
                Err(seen) => last = Some(seen),
            }
            if start.elapsed() >= timeout {
                break;
            }
            tokio::time::sleep(pause(start.elapsed())).await;
        }
        match last {
            Some(last) => panic!("{caller}: timed out after {timeout:?}; last value: {last:?}"),
            None => panic!("{caller}: timed out after {timeout:?} in the first attempt"),
        }
    }
}

/// Turns a condition into the result of an attempt.
///
/// # Errors
/// `seen`, unless the condition holds.
pub fn ok_if<T>(holds: bool, seen: T) -> Result<T, T> {
    if holds { Ok(seen) } else { Err(seen) }
}

/// The pause grows with the wait, so that a short wait ends promptly and a long one takes little CPU.
fn pause(waited: Duration) -> Duration {
    (waited / 4).clamp(PAUSE_MIN, PAUSE_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: Duration = Duration::from_millis(10);

    fn count_to_three(count: &mut u32) -> Result<u32, u32> {
        *count += 1;
        ok_if(*count >= 3, *count)
    }

    #[test]
    fn eventually_returns_the_first_success() {
        let mut count = 0;
        assert_eq!(eventually(TIMEOUT, || count_to_three(&mut count)), 3);
    }

    #[test]
    #[should_panic(expected = "timed out after 10ms; last value: 7")]
    fn eventually_fails_with_the_last_value() {
        eventually(SHORT, || ok_if(false, 7));
    }

    #[tokio::test]
    async fn eventually_async_returns_the_first_success() {
        let mut count = 0;
        let attempt = async || count_to_three(&mut count);
        assert_eq!(eventually_async(TIMEOUT, attempt).await, 3);
    }

    #[tokio::test]
    #[should_panic(expected = "timed out after 10ms; last value: 7")]
    async fn eventually_async_fails_with_the_last_value() {
        eventually_async(SHORT, async || ok_if(false, 7)).await;
    }

    #[tokio::test]
    #[should_panic(expected = "in the first attempt")]
    async fn eventually_async_cancels_an_attempt_that_hangs() {
        eventually_async(SHORT, std::future::pending::<Result<(), ()>>).await;
    }

    #[test]
    fn the_pause_grows_up_to_a_limit() {
        let pauses = [0, 100, 60_000].map(|ms| pause(Duration::from_millis(ms)).as_millis());
        assert_eq!(pauses, [2, 25, 100]);
    }
}
