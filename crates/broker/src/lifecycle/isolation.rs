//! Sends clients to other brokers when this one may have been replaced without its knowledge (ADR 32).
//!
//! A broker without a lease and without an in-sync follower cannot tell whether it is cut off or the others are down. It
//! therefore keeps serving, but makes its clients reconnect, at which they ask other brokers for metadata.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::error::BrokerError;
use crate::state::BrokerState;

/// The time from the end of the session to the first round. A client that asks the others before they know the new leaders
/// returns here with a longer backoff.
const FIRST_ROUND_DELAY: Duration = Duration::from_millis(250);
/// A client may choose this broker again, so the first rounds follow each other quickly. Then the pause grows, so that
/// clients that have no other broker are rarely disturbed.
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// The five rounds in this time lock some clients out. Later ones must not, because the quorum may simply be down.
const EARLY_PERIOD: Duration = Duration::from_millis(2500);

/// Redirects clients whenever the session has ended, until `stop`. It never fails.
pub(crate) async fn run(
    state: Arc<BrokerState>,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    while stop
        .run_until_cancelled(watch_session(&state))
        .await
        .is_some()
    {}
    Ok(())
}

/// Waits for the end of the current session, and then redirects clients until there is a later one.
async fn watch_session(state: &Arc<BrokerState>) {
    let end = state.core.lease.session_end();
    sleep(end.saturating_sub(state.core.clock.uptime())).await;
    // With a separate wait, a process that was suspended has time for a heartbeat.
    sleep(FIRST_ROUND_DELAY).await;
    let (mut rounds, began) = (schedule(), Instant::now());
    while !state
        .core
        .lease
        .is_valid(&*state.core.clock, &state.core.metadata_cache)
        && state.core.lease.session_end() == end
    {
        state.redirection.set_early(began.elapsed() < EARLY_PERIOD);
        if rounds.next() == Some(true) {
            let own = Arc::clone(state);
            drop(state.core.workers.run(move || redirect_clients(&own)));
        }
        sleep(PAUSE_MIN).await;
    }
    state.redirection.end();
}

/// Whether a round begins, for each multiple of [`PAUSE_MIN`].
fn schedule() -> impl Iterator<Item = bool> {
    let times = (0..=u32::MAX).map(|step| PAUSE_MIN * step);
    times.scan(Duration::ZERO, |due, elapsed| {
        let is_due = elapsed >= *due;
        if is_due {
            *due = elapsed + (elapsed / 4).min(PAUSE_MAX);
        }
        Some(is_due)
    })
}

fn redirect_clients(state: &BrokerState) {
    let mut stuck = state.core.partitions.all();
    stuck.retain(|partition| partition.lacks_in_sync_follower());
    // The lease may have returned while this job waited for a thread or a lock.
    if stuck.is_empty()
        || state
            .core
            .lease
            .is_valid(&*state.core.clock, &state.core.metadata_cache)
    {
        return state.redirection.end();
    }
    warn!(
        partitions = stuck.len(),
        "neither the controller nor in-sync followers respond; closing client connections, so that clients look for new leaders"
    );
    state.redirection.begin_round();
    for partition in stuck {
        partition.expire_acks();
    }
    for coordinator in &state.coordinator_runtimes {
        coordinator.redirect_waiting_clients();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_are_frequent_at_first_and_rare_later() {
        let count = |skipped, taken| {
            schedule()
                .skip(skipped)
                .take(taken)
                .filter(|is_due| *is_due)
                .count()
        };
        assert_eq!(count(0, 6), 6);
        assert_eq!(count(600, 120), 2);
    }
}
