//! The time by which data expires. It is checked against the other nodes, so that one wrong clock deletes nothing.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Once, OnceLock};
use std::time::Duration;

use tokio_util::sync::CancellationToken;
use tracing::warn;
use types::{Clock, TimestampMs};

/// A wall clock this close to the cluster time is used as it is, because it has none of the heartbeats' jitter.
const TOLERANCE_MS: u64 = 10_000;
/// A wait for the first cluster time is reported when it has lasted this long.
const WARNING_DELAY: Duration = Duration::from_mins(2);
/// How long after the broker's start writes wait for the cluster time. It is short, because clients wait as well.
const STAMP_WAIT_MAX: Duration = Duration::from_secs(10);
const UNKNOWN: i64 = i64::MIN;

/// The wall clock, corrected by the cluster time that the controller reports: the median of the nodes' clocks.
#[derive(Debug)]
pub(crate) struct ClusterClock {
    local: Arc<dyn Clock>,
    /// The cluster time at which [`Clock::uptime`] was zero, or [`UNKNOWN`].
    origin_ms: AtomicI64,
    /// A wall clock before this time is behind: the last cluster time minus the tolerance.
    earliest_ms: AtomicI64,
    warning: Once,
    /// When heartbeats began, on the monotonic clock.
    awaited_since: OnceLock<Duration>,
    /// Cancelled by the first heartbeat response.
    first_response: CancellationToken,
}

impl ClusterClock {
    pub(crate) fn new(local: &Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self {
            local: Arc::clone(local),
            origin_ms: AtomicI64::new(UNKNOWN),
            earliest_ms: AtomicI64::new(UNKNOWN),
            warning: Once::new(),
            awaited_since: OnceLock::new(),
            first_response: CancellationToken::new(),
        })
    }

    /// Begins the wait for the first cluster time. Call it before anything can expire.
    pub(crate) fn on_heartbeats_started(&self) {
        self.awaited_since.get_or_init(|| self.local.monotonic());
    }

    /// Called with each heartbeat response. If it has no time, the previous one continues to run.
    pub(crate) fn on_heartbeat(&self, cluster_time_ms: Option<TimestampMs>) {
        if let Some(cluster_time_ms) = cluster_time_ms {
            let origin_ms = cluster_time_ms.saturating_sub(self.uptime_ms());
            self.origin_ms.store(origin_ms, Ordering::Relaxed);
            let earliest_ms = cluster_time_ms.saturating_sub_unsigned(TOLERANCE_MS);
            self.earliest_ms.store(earliest_ms, Ordering::Relaxed);
        } else if self.is_overdue() {
            self.warning.call_once(|| {
                warn!("no other node confirms this broker's clock, so nothing expires by age; check NTP on all nodes");
            });
        }
        self.first_response.cancel();
    }

    /// Waits for the first heartbeat response, which usually has the cluster time.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn wait_for_first_response(&self) {
        self.first_response.cancelled().await;
    }

    /// The wall clock, or the cluster time if they disagree. A clock that is behind is corrected too, because what is
    /// stamped with it would expire early on other brokers.
    pub(crate) fn now_ms(&self) -> TimestampMs {
        let wall_ms = self.local.wall_ms();
        let origin_ms = self.origin_ms.load(Ordering::Relaxed);
        let cluster_ms = origin_ms.saturating_add(self.uptime_ms());
        if origin_ms == UNKNOWN || wall_ms.abs_diff(cluster_ms) <= TOLERANCE_MS {
            wall_ms
        } else {
            cluster_ms
        }
    }

    /// As [`now_ms`](Self::now_ms), but `None` while nothing may expire because the wall clock is still unchecked.
    pub(crate) fn expiry_ms(&self) -> Option<TimestampMs> {
        self.is_trusted().then(|| self.now_ms())
    }

    /// The time for appends. Only a clock that is behind is corrected, so a correct one costs a single atomic load.
    pub(crate) fn append_ms(&self) -> TimestampMs {
        let wall_ms = self.local.wall_ms();
        if wall_ms < self.earliest_ms.load(Ordering::Relaxed) {
            self.now_ms()
        } else {
            wall_ms
        }
    }

    /// False from the start until the first cluster time, which does not come while only two clocks exist that disagree.
    pub(crate) fn is_trusted(&self) -> bool {
        self.origin_ms.load(Ordering::Relaxed) != UNKNOWN || self.awaited_since.get().is_none()
    }

    /// Whether writes that get a timestamp should wait for the first cluster time. What is stamped with a clock that is
    /// behind would expire early.
    pub(crate) fn delays_stamps(&self) -> bool {
        self.is_awaited(STAMP_WAIT_MAX)
    }

    /// Whether the first cluster time is still to come, and heartbeats began less than `limit` ago.
    fn is_awaited(&self, limit: Duration) -> bool {
        let is_recent = |since: &Duration| self.local.monotonic() < *since + limit;
        !self.is_trusted() && self.awaited_since.get().is_some_and(is_recent)
    }

    /// Whether the first cluster time should have come by now.
    pub(crate) fn is_overdue(&self) -> bool {
        !self.is_trusted() && !self.is_awaited(WARNING_DELAY)
    }

    fn uptime_ms(&self) -> i64 {
        i64::try_from(self.local.uptime().as_millis()).unwrap_or(i64::MAX)
    }
}

impl Clock for ClusterClock {
    fn wall_ms(&self) -> TimestampMs {
        self.now_ms()
    }

    fn monotonic(&self) -> Duration {
        self.local.monotonic()
    }

    fn uptime(&self) -> Duration {
        self.local.uptime()
    }
}
