//! One user's connections to the brokers, and the last look at the cluster that was taken over them.

use std::sync::Arc;
use std::time::Duration;

use client::{Admin, Client, Config, Error, Producer, ProducerConfig};
use inspect::ClusterSnapshot;
use inspect::survey::ANSWER_WITHIN;
use parking_lot::Mutex;
use tokio::sync::{OnceCell, Semaphore};
use tokio::time::Instant;

use crate::credentials::LoginMethod;

/// A look serves that long, unless the metadata change: only sizes of disks and the quorum's progress get older.
const SNAPSHOT_TTL: Duration = Duration::from_secs(5);
/// And so much longer for each partition, so that an open page costs a large cluster no greater share of a processor.
const LONGER_BY_PARTITION: Duration = Duration::from_millis(2);

/// The largest record of the REST proxy, if its topic takes it.
const RECORD_BYTES_MAX: usize = 8 << 20;
/// Two waits of this length are within the minute in which a request is answered.
const WRITE_WITHIN: Duration = Duration::from_secs(25);

/// What the requests of one user share.
#[derive(Debug)]
pub(crate) struct UserSession {
    /// `None` where there are no logins.
    pub(crate) user: Option<String>,
    pub(crate) method: Option<LoginMethod>,
    pub(crate) admin: Admin,
    last: Mutex<Option<Taken>>,
    /// A page asks for several views at once, and one look serves them all.
    snapshot_lock: Semaphore,
    producer: OnceCell<Producer>,
}

#[derive(Clone, Debug)]
struct Taken {
    cluster_snapshot: Arc<ClusterSnapshot>,
    age: SnapshotFreshness,
    at: Instant,
    metadata_offset: Option<i64>,
}

/// How old a look may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotFreshness {
    /// For pages, which ask again and again.
    Recent,
    /// For probes: it ends after the request has come, and brokers get as long to answer as kcli gives them.
    New,
}

impl UserSession {
    pub(crate) fn new(login: Option<(String, LoginMethod)>, admin: Admin) -> Self {
        let (user, method) = login.unzip();
        Self {
            user,
            method,
            admin,
            last: Mutex::default(),
            snapshot_lock: Semaphore::new(1),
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
        let _turn = self.snapshot_lock.acquire().await;
        let metadata_offset = metadata_offset();
        let serves = |taken: &Taken| {
            let is_current = taken.metadata_offset == metadata_offset
                && taken.at.elapsed() < life(&taken.cluster_snapshot);
            match age {
                SnapshotFreshness::New => taken.at > asked && taken.age == SnapshotFreshness::New,
                SnapshotFreshness::Recent => taken.at > asked || is_current,
            }
        };
        let last = self.last.lock().clone();
        if let Some(taken) = last.filter(serves) {
            return Ok(taken.cluster_snapshot);
        }
        let snapshot = Arc::new(match age {
            SnapshotFreshness::New => Box::pin(ClusterSnapshot::take(&self.admin)).await?,
            SnapshotFreshness::Recent => {
                Box::pin(ClusterSnapshot::take_within(&self.admin, ANSWER_WITHIN)).await?
            }
        });
        *self.last.lock() = Some(Taken {
            cluster_snapshot: Arc::clone(&snapshot),
            age,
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
