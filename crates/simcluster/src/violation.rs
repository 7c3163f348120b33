//! Ends a run that has broken a guarantee.

use std::fmt::Display;
use std::time::Duration;

use anyhow::Result;
use tokio::time::{sleep, timeout};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Reports a violation unless the condition holds: `check!("R1", found == sent, "offset {offset} has {found}")`.
macro_rules! check {
    ($guarantee:expr, $condition:expr, $($detail:tt)+) => {{
        let holds: bool = $condition;
        if !holds {
            $crate::violation::report($guarantee, format_args!($($detail)+));
        }
    }};
}
pub(crate) use check;

/// Ends the run. `guarantee` is an identifier from `docs/promises.md`, or one word for another invariant.
#[expect(clippy::exit, reason = "any thread of any node may find a violation")]
pub(crate) fn report(guarantee: &str, detail: impl Display) -> ! {
    println!(
        "violated {guarantee}: {}: {detail}",
        crate::trace::position().trim()
    );
    std::process::exit(1)
}

/// Makes every panic a violation, including those that a node would catch.
pub(crate) fn exit_on_panic() {
    std::panic::set_hook(Box::new(|panic| {
        // The broker's own assertion is a named invariant, so that no other panic can pass for it.
        let is_offset_order = panic
            .location()
            .is_some_and(|location| location.file().ends_with("partition/state_lock.rs"));
        let invariant = if is_offset_order {
            "offset-order"
        } else {
            "no-panic"
        };
        report(invariant, panic)
    }));
}

/// Reports a run that takes too much real time, for example because a thread spins. Call it outside the simulation.
#[expect(clippy::exit, reason = "the simulation may never return")]
pub(crate) fn exit_after(real_seconds: u64) {
    let stdout = std::io::stdout();
    let line = format!("violated no-hang: no result after {real_seconds} s of real time\n");
    #[expect(
        clippy::disallowed_methods,
        reason = "this thread has nothing else to wait for"
    )]
    std::thread::spawn(move || {
        std::thread::sleep(Duration::from_secs(real_seconds));
        // `report` would wait for the lock of stdout, and a simulated thread that releases it wakes only simulated ones.
        let _is_written = rustix::io::write(stdout, line.as_bytes()).is_ok();
        std::process::exit(1)
    });
}

/// Repeats `attempt` until it succeeds. If that takes more than `seconds`, its last error is a violation.
pub(crate) async fn within<T>(
    guarantee: &str,
    seconds: u64,
    mut attempt: impl AsyncFnMut() -> Result<T>,
) -> T {
    let mut last_error = "no response".to_owned();
    let repeating = Box::pin(async {
        loop {
            match attempt().await {
                Ok(value) => return value,
                Err(error) => last_error = format!("{error:#}"),
            }
            sleep(POLL_INTERVAL).await;
        }
    });
    let outcome = timeout(Duration::from_secs(seconds), repeating).await;
    outcome.unwrap_or_else(|_elapsed| {
        report(guarantee, format_args!("after {seconds} s: {last_error}"))
    })
}
