//! Client quotas: what each request uses, and the throttle time that follows from it.
//!
//! As in Kafka, a request that exceeds a quota is still served. Its response carries the throttle time, and the broker
//! reads nothing more from the connection for that long. The token buckets are in [`security::quota`].

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use config::server::Quotas as Windows;
use net::server::ConnectionContext;
use parking_lot::Mutex;
use protocol::Str;
use protocol::frame::RequestHeader;
use security::Principal;
use security::quota::{Kind, QuotaBuckets, Share};

use crate::access;
use crate::state::BrokerState;

/// Tracks how much of their quotas users and client ids have used on this broker.
#[derive(Debug)]
pub(crate) struct ClientQuotaManager {
    meters: Mutex<QuotaBuckets>,
    window: Duration,
    /// The burst that a quota allows, in seconds of its rate.
    saved_seconds: f64,
}

impl ClientQuotaManager {
    pub(crate) fn new(windows: &Windows) -> Self {
        let seconds = u64::try_from(windows.quota_window_size_seconds).unwrap_or(1);
        let window = Duration::from_secs(seconds.max(1));
        // The window that has just begun does not count.
        let full = windows.quota_window_num.saturating_sub(1).max(1);
        Self {
            meters: Mutex::default(),
            window,
            saved_seconds: window.as_secs_f64() * f64::from(full),
        }
    }

    /// The burst that a quota allows, in seconds of its rate.
    pub(crate) const fn saved_seconds(&self) -> f64 {
        self.saved_seconds
    }

    /// Records usage of a quota, and returns the throttle time for the clients that share it.
    pub(crate) fn take(&self, kind: Kind, share: &Share, used: f64, now: Duration) -> Duration {
        // As in Kafka, the request quota throttles for one window at most.
        let longest = match kind {
            Kind::Requests => self.window,
            _ => Duration::MAX,
        };
        let mut meters = self.meters.lock();
        meters.take(kind, share, used, now, self.saved_seconds, longest)
    }
}

/// The quota accounting of one request.
#[derive(Debug)]
pub(crate) struct RequestQuota {
    state: Arc<BrokerState>,
    principal: Option<Arc<Principal>>,
    client_id: Option<Str>,
    /// When the broker began to work on it.
    begun: Duration,
    /// The request's processing time in microseconds, without any waiting. It is 0 until the handler returns.
    worked_us: AtomicU64,
    /// The throttle time for the usage recorded so far.
    throttle_time_ms: AtomicU64,
}

impl RequestQuota {
    /// Starts the accounting. Returns `None` if no quota can apply.
    pub(crate) fn begin(
        state: &Arc<BrokerState>,
        connection: &ConnectionContext,
        header: &RequestHeader,
    ) -> Option<Arc<Self>> {
        Self::of_client(state, connection, header.client_id.as_ref())
    }

    /// As [`RequestQuota::begin`], for a request without one of Kafka's headers.
    pub(crate) fn of_client(
        state: &Arc<BrokerState>,
        connection: &ConnectionContext,
        client_id: Option<&Str>,
    ) -> Option<Arc<Self>> {
        // Before authentication the principal, and so the quota, is unknown.
        let awaits_authentication = || {
            connection.principal.is_none()
                && state.core.config.logins.contains_key(&*connection.listener)
        };
        // Most clusters have no quota, and then requests skip the accounting.
        let is_enforced = !state.core.image().quotas().is_empty() && !awaits_authentication();
        is_enforced.then(|| {
            Arc::new(Self {
                state: Arc::clone(state),
                principal: connection.principal.clone(),
                // A copy: a slice would keep the whole frame for as long as the request waits.
                client_id: client_id.map(|id| Str::from(&**id)),
                begun: state.core.clock.monotonic(),
                worked_us: AtomicU64::new(0),
                throttle_time_ms: AtomicU64::new(0),
            })
        })
    }

    /// Called when the handler returns. Time that the request waits after this does not count.
    pub(crate) fn on_dispatched(&self) {
        let worked_us = u64::try_from(self.worked().as_micros()).unwrap_or(u64::MAX);
        self.worked_us.store(worked_us.max(1), Ordering::Relaxed);
    }

    fn worked(&self) -> Duration {
        match self.worked_us.load(Ordering::Relaxed) {
            0 => self.state.core.clock.monotonic().saturating_sub(self.begun),
            worked_us => Duration::from_micros(worked_us),
        }
    }

    fn share(&self, kind: Kind) -> Option<Share> {
        let user = access::name_of(self.principal.as_deref());
        let client_id = self.client_id.as_deref().unwrap_or_default();
        self.state
            .core
            .image()
            .quotas()
            .of_client(kind, user, client_id)
    }

    /// Counts bytes that were sent or received.
    pub(crate) fn count(&self, kind: Kind, bytes: usize) {
        #[expect(clippy::cast_precision_loss, reason = "no message has so many bytes")]
        self.use_up(kind, bytes as f64);
    }

    /// How many bytes the client may fetch at once. A larger fetch could be throttled for longer than the client's
    /// request timeout.
    pub(crate) fn fetch_bytes_max(&self) -> usize {
        let saved_seconds = self.state.quotas.saved_seconds();
        let bytes = self
            .share(Kind::Fetch)
            .map(|share| share.limit.get() * saved_seconds);
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "a cast of a number that is too large or negative gives the nearest one"
        )]
        bytes.map_or(usize::MAX, |bytes| bytes as usize)
    }

    /// Whether the client is still throttled for earlier fetches. As in Kafka, it then gets no records on any connection.
    pub(crate) fn is_fetch_throttled(&self) -> bool {
        self.use_up(Kind::Fetch, 0.0);
        !self.throttle_time().is_zero()
    }

    /// The throttle time for the usage recorded so far.
    pub(crate) fn throttle_time(&self) -> Duration {
        Duration::from_millis(self.throttle_time_ms.load(Ordering::Relaxed))
    }

    /// Records the request's processing time, and returns the longest throttle time of all its quotas.
    pub(crate) fn finish(&self) -> Duration {
        let percent = 100.0 * self.worked().as_secs_f64();
        self.use_up(Kind::Requests, percent);
        self.throttle_time()
    }

    fn use_up(&self, kind: Kind, used: f64) {
        let Some(share) = self.share(kind) else {
            return;
        };
        let now = self.state.core.clock.monotonic();
        let throttle_time = self.state.quotas.take(kind, &share, used, now);
        let throttle_time_ms = u64::try_from(throttle_time.as_millis()).unwrap_or(u64::MAX);
        self.throttle_time_ms
            .fetch_max(throttle_time_ms, Ordering::Relaxed);
    }
}
