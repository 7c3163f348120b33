//! Sends clients to other brokers when this one may have been replaced without its knowledge (ADR 32).
//!
//! A broker without a lease and without an in-sync follower cannot tell whether it is cut off or the others are down. It
//! therefore keeps serving, but makes its clients reconnect, at which they ask other brokers for metadata.

use std::sync::Arc;
use std::time::Duration;

use tracing::warn;

use crate::state::BrokerState;

/// Longer than the failover of a controller, which also interrupts the lease.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// A client may choose this broker again, so the first rounds follow each other quickly. Then the pause grows up to this,
/// so that clients that have no other broker are rarely disturbed.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// The heartbeat task's schedule for redirecting clients.
#[derive(Debug, Default)]
pub(super) struct IsolationCheck {
    /// While there is no lease: since when, and the time of the next check.
    schedule: Option<(Duration, Duration)>,
}

impl IsolationCheck {
    pub(super) fn run(&mut self, state: &Arc<BrokerState>) {
        if state.lease.is_valid(&*state.clock, &state.metadata_cache) {
            self.schedule = None;
            return state.redirection.end();
        }
        if self.is_due(state.clock.monotonic()) {
            let own = Arc::clone(state);
            drop(state.workers.run(move || redirect_clients(&own)));
        }
    }

    fn is_due(&mut self, now: Duration) -> bool {
        let (since, due) = self.schedule.get_or_insert((now, now + FIRST_PAUSE));
        let is_due = now >= *due;
        if is_due {
            *due = now + (now.saturating_sub(*since) / 5).clamp(FIRST_PAUSE, PAUSE_MAX);
        }
        is_due
    }
}

fn redirect_clients(state: &BrokerState) {
    let mut stuck = state.partitions.all();
    stuck.retain(|partition| partition.lacks_in_sync_follower());
    if stuck.is_empty() {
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
    for coordinator in &state.coordinators {
        coordinator.redirect_waiting_clients();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_are_frequent_at_first_and_rare_later() {
        let mut check = IsolationCheck::default();
        let mut rounds = |seconds: std::ops::Range<u64>| {
            let due = seconds.filter(|second| check.is_due(Duration::from_secs(*second)));
            due.collect::<Vec<_>>()
        };
        assert_eq!(rounds(0..9), [1, 2, 3, 4, 5, 6, 8]);
        assert_eq!(rounds(300..361), [300, 330, 360]);
    }
}
