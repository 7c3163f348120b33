//! Ends a console session on all brokers, through the metadata log.

use std::sync::{Arc, Weak};
use std::time::Duration;

use metadata::v1::Logout;
use rpc::proto::control::v1::RecordLogoutResponse;
use tokio::time::{Instant, sleep};

use super::liveness::BrokerLiveness;
use crate::state::BrokerState;

/// Bounds each request to the controller, and the wait for the brokers.
const TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const RETRY_BACKOFF: Duration = Duration::from_secs(1);
const PENDING_MAX: usize = 10_000;
const USER_PENDING_MAX: usize = 100;

impl BrokerLiveness {
    /// Commits a logout, and waits until every registered broker has applied it. Call it on the broker's runtime.
    ///
    /// # Errors
    /// Why some broker may still accept the session. A fenced broker counts, because it may only be cut off from the
    /// controllers. A logout that was not committed is retried until its session expires.
    ///
    /// # Cancel safety
    /// The logout may be committed after the future is dropped.
    pub async fn log_out(&self, logout: &Logout) -> Result<(), String> {
        let (deadline, mut committed) = (Instant::now() + TIMEOUT, None);
        loop {
            let response = record(&self.state, logout).await;
            let response = response.inspect_err(|_| self.retry_logout(logout))?;
            let offset = *committed.get_or_insert(response.metadata_offset);
            let image = self.image();
            let has_applied = |id| {
                response
                    .brokers
                    .iter()
                    .any(|broker| broker.broker_id == id && broker.metadata_offset >= offset)
            };
            let behind: Vec<_> = image
                .brokers()
                .filter(|broker| !has_applied(broker.id.0))
                .collect();
            if behind.is_empty() {
                return Ok(());
            }
            if Instant::now() >= deadline || behind.iter().all(|broker| broker.fenced) {
                let ids: Vec<_> = behind.iter().map(|broker| broker.id.to_string()).collect();
                return Err(format!(
                    "these brokers end the session when they restart or reach the controller again: {}",
                    ids.join(", ")
                ));
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn retry_logout(&self, logout: &Logout) {
        let mut pending = self.state.pending_logouts.lock();
        let of_user = pending
            .iter()
            .filter(|other| other.user_hash == logout.user_hash);
        if of_user.count() < USER_PENDING_MAX
            && pending.len() < PENDING_MAX
            && !pending.contains(logout)
        {
            if pending.is_empty() {
                tokio::spawn(retry_pending(Arc::downgrade(&self.state), logout.clone()));
            }
            pending.push(logout.clone());
        }
    }
}

async fn record(state: &BrokerState, logout: &Logout) -> Result<RecordLogoutResponse, String> {
    let response = state.core.controllers.record_logout(logout, TIMEOUT).await;
    response.map_err(|error| error.to_string())
}

/// Ends when no logout is pending, or with the broker.
async fn retry_pending(broker: Weak<BrokerState>, mut first: Logout) {
    while let Some(state) = broker.upgrade() {
        if state.core.clock.wall_ms() < first.expires_ms && record(&state, &first).await.is_err() {
            drop(state);
            sleep(RETRY_BACKOFF).await;
            continue;
        }
        let mut pending = state.pending_logouts.lock();
        pending.remove(0);
        let Some(next) = pending.first() else {
            return;
        };
        first.clone_from(next);
    }
}
