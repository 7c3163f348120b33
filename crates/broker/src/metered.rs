//! Requests of clients that have quotas: what they use, and how long the client has to pause for it.
//!
//! As in Kafka, a request is always answered. The answer says how long the client should pause, and nothing more is
//! read from its connection for as long.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use net::server::ConnectionContext;
use protocol::Str;
use protocol::frame::RequestHeader;
use security::Principal;
use security::quota::{Kind, Share};

use crate::access;
use crate::state::BrokerState;

/// A request that is measured.
#[derive(Debug)]
pub(crate) struct Metered {
    state: Arc<BrokerState>,
    principal: Option<Arc<Principal>>,
    client_id: Option<Str>,
    /// When the broker began to work on it.
    begun: Duration,
    /// The time that it took in microseconds, once it waits for others; 0 before.
    worked_us: AtomicU64,
    /// How long the client has to pause for what was counted so far.
    pause_ms: AtomicU64,
}

impl Metered {
    /// Measures a request, if there are quotas.
    pub(crate) fn begin(
        state: &Arc<BrokerState>,
        connection: &ConnectionContext,
        header: &RequestHeader,
    ) -> Option<Arc<Self>> {
        Self::of_client(state, connection, header.client_id.as_ref())
    }

    /// As [`Metered::begin`], for a request without one of Kafka's headers.
    pub(crate) fn of_client(
        state: &Arc<BrokerState>,
        connection: &ConnectionContext,
        client_id: Option<&Str>,
    ) -> Option<Arc<Self>> {
        // Before the login it is not known whose quota counts.
        let is_outside = || {
            connection.principal.is_none()
                && state.config.logins.contains_key(&*connection.listener)
        };
        let is_measured = state.usage.is_limited() && !is_outside();
        is_measured.then(|| {
            Arc::new(Self {
                state: Arc::clone(state),
                principal: connection.principal.clone(),
                // A copy: a slice would keep the whole frame for as long as the request waits.
                client_id: client_id.map(|id| Str::from(&**id)),
                begun: state.clock.monotonic(),
                worked_us: AtomicU64::new(0),
                pause_ms: AtomicU64::new(0),
            })
        })
    }

    /// The request waits for others from now on, or is answered.
    pub(crate) fn on_dispatched(&self) {
        let worked_us = u64::try_from(self.worked().as_micros()).unwrap_or(u64::MAX);
        self.worked_us.store(worked_us.max(1), Ordering::Relaxed);
    }

    fn worked(&self) -> Duration {
        match self.worked_us.load(Ordering::Relaxed) {
            0 => self.state.clock.monotonic().saturating_sub(self.begun),
            worked_us => Duration::from_micros(worked_us),
        }
    }

    fn share(&self, kind: Kind) -> Option<Share> {
        let user = access::name_of(self.principal.as_deref());
        let client_id = self.client_id.as_deref().unwrap_or_default();
        self.state.image().quotas().of_client(kind, user, client_id)
    }

    /// Counts bytes that were sent or received.
    pub(crate) fn count(&self, kind: Kind, bytes: usize) {
        #[expect(clippy::cast_precision_loss, reason = "no message has so many bytes")]
        self.use_up(kind, bytes as f64);
    }

    /// How many bytes the client may fetch at once. With more, its pause could outlast its patience.
    pub(crate) fn fetch_bytes_max(&self) -> usize {
        let saved_seconds = self.state.usage.saved_seconds();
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

    /// Whether the client has to pause for what it has fetched before. As in Kafka, it gets no records until then, whatever
    /// connection it asks on.
    pub(crate) fn owes_for_fetches(&self) -> bool {
        self.use_up(Kind::Fetch, 0.0);
        !self.pause().is_zero()
    }

    /// How long the client has to pause for what was counted so far.
    pub(crate) fn pause(&self) -> Duration {
        Duration::from_millis(self.pause_ms.load(Ordering::Relaxed))
    }

    /// Counts the time that the request took, and returns how long the client has to pause for everything.
    pub(crate) fn finish(&self) -> Duration {
        let percent = 100.0 * self.worked().as_secs_f64();
        self.use_up(Kind::Requests, percent);
        self.pause()
    }

    fn use_up(&self, kind: Kind, used: f64) {
        let Some(share) = self.share(kind) else {
            return;
        };
        let now = self.state.clock.monotonic();
        let pause = self.state.usage.take(kind, &share, used, now);
        let pause_ms = u64::try_from(pause.as_millis()).unwrap_or(u64::MAX);
        self.pause_ms.fetch_max(pause_ms, Ordering::Relaxed);
    }
}
