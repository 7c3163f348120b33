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
/// The pause doubles up to this, so that clients that have no other broker are rarely disturbed.
const PAUSE_MAX: Duration = Duration::from_secs(30);

/// The heartbeat task's schedule for redirecting clients.
#[derive(Debug, Default)]
pub(super) struct IsolationCheck {
    /// While there is no lease: the time of the last check, and the pause until the next.
    last: Option<(Duration, Duration)>,
}

impl IsolationCheck {
    pub(super) fn run(&mut self, state: &Arc<BrokerState>) {
        if state.lease.is_valid(&*state.clock, &state.metadata_cache) {
            self.last = None;
            return state.redirection.end();
        }
        let now = state.clock.monotonic();
        let (checked_at, pause) = *self.last.get_or_insert((now, FIRST_PAUSE));
        if now >= checked_at + pause {
            self.last = Some((now, (pause * 2).min(PAUSE_MAX)));
            let own = Arc::clone(state);
            drop(state.workers.run(move || redirect_clients(&own)));
        }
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
}
