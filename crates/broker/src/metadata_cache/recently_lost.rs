//! Brokers that have just failed. Tracking them shortens a failover for clients that request metadata at that moment.
//!
//! ```text
//!  its stream breaks ─► suspected: requests for its partitions' leaders wait briefly for the controller's decision
//!  it is fenced      ─► lingering: it stays in the list of brokers for a short time
//! ```
//!
//! A client whose connection breaks requests metadata at once, often before the controller has elected a new leader. If
//! it gets the old leader, librdkafka retries only a second later. It loses the same second if the old leader leaves the
//! list of brokers in the response that names the new one, because it then drops the requests queued for that broker.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use metadata::MetadataImage;
use net::server::ConnectionContext;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout, timeout_at};
use types::{Clock, NodeId};

use crate::metadata_cache::MetadataCache;

/// How long a request may wait for the controller's decision.
const SUSPECTED_FOR: Duration = Duration::from_millis(300);
/// The delay of a response that names other brokers as leaders. The client may have just lost one of them, and its
/// request can arrive before this broker notices the failure.
const NEWS_DELAY: Duration = Duration::from_millis(10);
/// How long a fenced broker is still listed.
const LINGERS_FOR: Duration = Duration::from_secs(3);

/// The suspected and the lingering brokers. Its lock is the innermost one. Times are on the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct RecentlyLostBrokers {
    inner: Mutex<Inner>,
    /// The length of `suspects`, readable without the lock.
    suspect_count: AtomicUsize,
}

#[derive(Debug, Default)]
struct Inner {
    /// When the suspicion of each broker ends.
    suspects: BTreeMap<NodeId, Duration>,
    /// When each fenced broker leaves the list.
    lingering: BTreeMap<NodeId, Duration>,
    in_service: Vec<NodeId>,
}

impl RecentlyLostBrokers {
    /// The broker's connection broke off.
    pub(crate) fn on_broken(&self, broker: NodeId, now: Duration) {
        let mut inner = self.inner.lock();
        if inner.in_service.contains(&broker) {
            inner.suspects.insert(broker, now + SUSPECTED_FOR);
        }
        self.count(&inner);
    }

    /// Notes the brokers that a new image has fenced.
    pub(crate) fn on_image(&self, image: &MetadataImage, now: Duration) {
        let brokers = image.brokers().filter(|broker| !broker.fenced);
        let in_service: Vec<NodeId> = brokers.map(|broker| broker.id).collect();
        let mut inner = self.inner.lock();
        if inner.in_service == in_service {
            return;
        }
        let before = std::mem::replace(&mut inner.in_service, in_service);
        for broker in before {
            if !inner.in_service.contains(&broker) {
                inner.suspects.remove(&broker);
                inner.lingering.insert(broker, now + LINGERS_FOR);
            }
        }
        inner.lingering.retain(|_, until| *until > now);
        self.count(&inner);
    }

    /// When the suspicion of the broker ends, or `None` if it is not suspected.
    pub(crate) fn suspected_until(&self, broker: NodeId, now: Duration) -> Option<Duration> {
        if self.suspect_count.load(Ordering::Relaxed) == 0 {
            return None;
        }
        let mut inner = self.inner.lock();
        inner.suspects.retain(|_, until| *until > now);
        self.count(&inner);
        inner.suspects.get(&broker).copied()
    }

    /// Whether a broker is suspected to be gone.
    pub(crate) fn has_suspects(&self) -> bool {
        self.suspect_count.load(Ordering::Relaxed) > 0
    }

    /// Whether a fenced broker is still to be listed.
    pub(crate) fn lingers(&self, broker: NodeId, now: Duration) -> bool {
        let inner = self.inner.lock();
        inner
            .lingering
            .get(&broker)
            .is_some_and(|until| *until > now)
    }

    fn count(&self, inner: &Inner) {
        self.suspect_count
            .store(inner.suspects.len(), Ordering::Relaxed);
    }
}

impl RecentlyLostBrokers {
    /// Whether a question for leaders can be answered at once: no broker is suspected to be gone, and the client has only just
    /// connected, so that it does not ask because it has lost one.
    pub(crate) fn may_answer_at_once(&self, connection: &ConnectionContext) -> bool {
        connection.is_young() && !self.has_suspects()
    }

    /// Waits until the controller has named other leaders for those that have just gone, or does not do so in time. `leaders`
    /// takes them from an image. The delay counts from `asked_at`, so that the requests of one connection wait together.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn wait_for_leaders(
        &self,
        metadata_cache: &MetadataCache,
        clock: &dyn Clock,
        asked_at: Instant,
        leaders: impl Fn(&MetadataImage) -> Vec<NodeId>,
    ) {
        let mut offsets = metadata_cache.offsets();
        // The loop checks again, whether or not a new image has arrived.
        let _news = timeout_at(asked_at + NEWS_DELAY, offsets.changed()).await;
        while self.has_suspects() {
            let now = clock.monotonic();
            let Some(until) = self.doubtful_until(&leaders(&metadata_cache.routing()), now) else {
                return;
            };
            let deadline = until.saturating_sub(now);
            if timeout(deadline, offsets.changed()).await.is_err() {
                return;
            }
        }
    }

    /// Until when one of the leaders may be replaced; `None` if all are as they should be.
    fn doubtful_until(&self, leaders: &[NodeId], now: Duration) -> Option<Duration> {
        let doubts = leaders.iter();
        let doubts = doubts.filter_map(|leader| self.suspected_until(*leader, now));
        doubts.max()
    }
}

#[cfg(test)]
mod tests {
    use metadata::v1;

    use super::*;
    use crate::api::testing::{image, image_with};

    const B: NodeId = NodeId(1);

    fn without(broker: NodeId) -> MetadataImage {
        let epoch = image().broker(broker).expect("it is there").epoch;
        let fence = v1::BrokerChange {
            broker_id: broker.0,
            broker_epoch: epoch.0,
            fenced: Some(true),
            in_controlled_shutdown: None,
            log_dirs: None,
            cordoned_log_dirs: None,
            demotion: None,
        };
        image_with(vec![fence.into()])
    }

    #[test]
    fn a_broken_connection_is_suspicious_until_the_controller_decides_or_time_is_up() {
        let recently_lost = RecentlyLostBrokers::default();
        recently_lost.on_broken(B, Duration::ZERO);
        assert!(!recently_lost.has_suspects(), "never seen in service");
        recently_lost.on_image(&image(), Duration::ZERO);
        recently_lost.on_broken(B, Duration::ZERO);
        let until = recently_lost.suspected_until(B, Duration::ZERO);
        assert_eq!(until, Some(SUSPECTED_FOR));
        assert_eq!(recently_lost.suspected_until(B, SUSPECTED_FOR), None);
        assert!(!recently_lost.has_suspects());

        recently_lost.on_broken(B, Duration::ZERO);
        recently_lost.on_image(&without(B), Duration::ZERO);
        assert!(!recently_lost.has_suspects());
    }

    #[test]
    fn a_fenced_broker_lingers_for_a_while() {
        let recently_lost = RecentlyLostBrokers::default();
        recently_lost.on_image(&image(), Duration::ZERO);
        assert!(!recently_lost.lingers(B, Duration::ZERO));
        recently_lost.on_image(&without(B), Duration::ZERO);
        assert!(recently_lost.lingers(B, Duration::ZERO));
        assert!(!recently_lost.lingers(B, LINGERS_FOR));
    }

    #[tokio::test(start_paused = true)]
    async fn questions_that_have_come_together_wait_for_news_together() {
        let (lost, metadata_cache) = (RecentlyLostBrokers::default(), MetadataCache::default());
        let (clock, asked_at) = (types::ManualClock::default(), Instant::now());
        for _ in 0..50 {
            let waiting = lost.wait_for_leaders(&metadata_cache, &clock, asked_at, |_| vec![B]);
            waiting.await;
        }
        assert_eq!(asked_at.elapsed(), NEWS_DELAY);
    }
}
