//! What clients have used of their quotas.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use config::server::Quotas as Windows;
use metadata::MetadataImage;
use net::server::ConnectionContext;
use parking_lot::Mutex;
use protocol::Str;
use protocol::frame::RequestHeader;
use security::Principal;
use security::quota::{Kind, Meters, Share};

use crate::access;
use crate::state::BrokerState;

/// What is used of the quotas of users and client ids at this broker.
#[derive(Debug)]
pub(crate) struct ClientQuotaManager {
    /// Whether there are quotas at all. Most clusters have none, and then requests are not measured.
    is_limited: AtomicBool,
    meters: Mutex<Meters>,
    window: Duration,
    /// How many seconds of a quota can be used at once.
    saved_seconds: f64,
}

impl ClientQuotaManager {
    pub(crate) fn new(windows: &Windows) -> Self {
        let seconds = u64::try_from(windows.quota_window_size_seconds).unwrap_or(1);
        let window = Duration::from_secs(seconds.max(1));
        // The window that has just begun does not count.
        let full = windows.quota_window_num.saturating_sub(1).max(1);
        Self {
            is_limited: AtomicBool::new(false),
            meters: Mutex::default(),
            window,
            saved_seconds: window.as_secs_f64() * f64::from(full),
        }
    }

    /// How many seconds of a quota can be used at once.
    pub(crate) const fn saved_seconds(&self) -> f64 {
        self.saved_seconds
    }

    /// Whether requests have to be measured.
    pub(crate) fn is_limited(&self) -> bool {
        self.is_limited.load(Ordering::Relaxed)
    }

    /// Counts what was used of a share. Returns how long its clients have to pause.
    pub(crate) fn take(&self, kind: Kind, share: &Share, used: f64, now: Duration) -> Duration {
        // As in Kafka, no pause for the time of requests is longer than a window.
        let longest = match kind {
            Kind::Requests => self.window,
            _ => Duration::MAX,
        };
        let mut meters = self.meters.lock();
        meters.take(kind, share, used, now, self.saved_seconds, longest)
    }

    /// Another image is shown to requests.
    pub(crate) fn on_image(&self, image: &MetadataImage) {
        let is_limited = !image.quotas().is_empty();
        self.is_limited.store(is_limited, Ordering::Relaxed);
    }
}

/// A request that is measured.
#[derive(Debug)]
pub(crate) struct RequestQuota {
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

impl RequestQuota {
    /// Measures a request, if there are quotas.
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
        // Before the login it is not known whose quota counts.
        let is_outside = || {
            connection.principal.is_none()
                && state.config.logins.contains_key(&*connection.listener)
        };
        let is_measured = state.quotas.is_limited() && !is_outside();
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
        let pause = self.state.quotas.take(kind, &share, used, now);
        let pause_ms = u64::try_from(pause.as_millis()).unwrap_or(u64::MAX);
        self.pause_ms.fetch_max(pause_ms, Ordering::Relaxed);
    }
}
