//! One user's connections to the brokers, and the last cluster snapshot taken through them.

use std::sync::Arc;
use std::time::Duration;

use client::{Admin, Client, Config, Error, Producer, ProducerConfig};
use inspect::ClusterSnapshot;
use inspect::survey::ANSWER_WITHIN;
use parking_lot::Mutex;
use security::Principal;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::Instant;

use crate::credentials::HttpCredentials;

/// A snapshot is reused this long, unless the metadata changes: only sizes of disks and the
/// quorum's progress get older.
const SNAPSHOT_TTL: Duration = Duration::from_secs(5);
/// And so much longer for each partition, so that an open page costs a large cluster no greater share of a processor.
const LONGER_BY_PARTITION: Duration = Duration::from_millis(2);

/// The largest record of the REST proxy, if its topic takes it.
const RECORD_BYTES_MAX: usize = 8 << 20;
/// Two waits of this length are within the minute in which a request is answered.
const WRITE_WITHIN: Duration = Duration::from_secs(25);

/// The state that the requests of one user share.
#[derive(Debug)]
pub(crate) struct UserSession {
    /// The user's name; `None` if no login is required.
    pub(crate) user: Option<String>,
    /// The user with the groups of its token, or the anonymous principal.
    pub(crate) principal: Principal,
    pub(crate) credentials: Option<HttpCredentials>,
    /// It does not pipeline, so a request that waits for the controller or another broker delays no other request.
    pub(crate) admin: Admin,
    /// Separate from `for_probes`, because a probe waits longer for a broker than a page may.
    for_pages: SnapshotCache,
    for_probes: SnapshotCache,
    producer: OnceCell<Producer>,
}

#[derive(Debug)]
struct SnapshotCache {
    last: Mutex<Option<CachedSnapshot>>,
    /// Lets one snapshot serve all concurrent requests.
    turn: Semaphore,
}

impl Default for SnapshotCache {
    fn default() -> Self {
        Self {
            last: Mutex::default(),
            turn: Semaphore::new(1),
        }
    }
}

#[derive(Clone, Debug)]
struct CachedSnapshot {
    cluster_snapshot: Arc<ClusterSnapshot>,
    at: Instant,
    metadata_offset: Option<i64>,
}

/// Whether a cached cluster snapshot may be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotFreshness {
    /// A recent snapshot is enough. For pages, which poll.
    Recent,
    /// The snapshot must complete after the request arrived, and brokers get the same timeout as
    /// with kcli. For probes.
    New,
}

impl UserSession {
    pub(crate) fn new(login: Option<(Principal, HttpCredentials)>, client: &Client) -> Self {
        let (user, credentials) = login.unzip();
        Self {
            user: user.as_ref().map(|user| user.name().to_owned()),
            principal: user.unwrap_or_else(Principal::anonymous),
            credentials,
            admin: Admin::new(client.without_pipelining()),
            for_pages: SnapshotCache::default(),
            for_probes: SnapshotCache::default(),
            producer: OnceCell::new(),
        }
    }

    /// Started at the first call, with connections of its own.
    pub(crate) async fn producer(&self) -> Result<&Producer, Error> {
        let config = ProducerConfig {
            // The records of a request are queued before the sender runs, so they are batched anyway.
            linger: Duration::ZERO,
            request_bytes_max: RECORD_BYTES_MAX,
            delivery_timeout: WRITE_WITHIN,
            block_max: WRITE_WITHIN,
            ..ProducerConfig::default()
        };
        let start =
            async || Producer::new(Box::pin(for_records(self.admin.client())).await?, config);
        self.producer.get_or_try_init(start).await
    }

    /// The cluster as this user sees it.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn cluster_snapshot(
        &self,
        age: SnapshotFreshness,
        metadata_offset: impl Fn() -> Option<i64>,
    ) -> Result<Arc<ClusterSnapshot>, Error> {
        let asked = Instant::now();
        let cache = match age {
            SnapshotFreshness::Recent => &self.for_pages,
            SnapshotFreshness::New => &self.for_probes,
        };
        let _turn = cache.turn.acquire().await;
        let metadata_offset = metadata_offset();
        let serves = |taken: &CachedSnapshot| {
            let is_current = taken.metadata_offset == metadata_offset
                && taken.at.elapsed() < life(&taken.cluster_snapshot);
            taken.at > asked || (age == SnapshotFreshness::Recent && is_current)
        };
        let last = cache.last.lock().clone();
        if let Some(taken) = last.filter(serves) {
            return Ok(taken.cluster_snapshot);
        }
        let snapshot = Arc::new(match age {
            SnapshotFreshness::New => Box::pin(ClusterSnapshot::take(&self.admin)).await?,
            SnapshotFreshness::Recent => {
                Box::pin(ClusterSnapshot::take_within(&self.admin, ANSWER_WITHIN)).await?
            }
        });
        *cache.last.lock() = Some(CachedSnapshot {
            cluster_snapshot: Arc::clone(&snapshot),
            at: Instant::now(),
            metadata_offset,
        });
        Ok(snapshot)
    }
}

/// Another client of the same user, for a producer or consumer of the REST proxy.
pub(crate) async fn for_records(client: &Client) -> Result<Client, Error> {
    let config = Config {
        client_id: "raudal-rest-proxy".to_owned(),
        api_timeout: WRITE_WITHIN,
        ..Config::new(client.config().bootstrap.clone())
    };
    client.connect_again_with(config).await
}

fn life(snapshot: &ClusterSnapshot) -> Duration {
    let partitions: usize = snapshot
        .topics
        .topics
        .values()
        .map(|it| it.partitions.len())
        .sum();
    SNAPSHOT_TTL + LONGER_BY_PARTITION * u32::try_from(partitions).unwrap_or(u32::MAX)
}
