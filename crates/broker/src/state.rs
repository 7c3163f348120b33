//! The state of one broker, shared by all its connections and tasks.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Duration;

use metadata::MetadataImage;
use parking_lot::Mutex;
use types::NodeId;

use crate::access::audit_log::AuditLog;
use crate::auto_create::AutoTopicCreationManager;
use crate::broker_core::{BrokerCore, BrokerOptions, WORKER_JOBS_MAX};
use crate::broker_metrics::BrokerMetrics;
use crate::broker_metrics::subscriptions::ClientTelemetryState;
use crate::coordinators::BrokerCoordinators;
use crate::coordinators::runtime::AnyCoordinator;
use crate::directory_moves::DirectoryMoveManager;
use crate::executor::workers::WorkerPool;
use crate::fetch_session::response_budget::ResponseBudget;
use crate::fetch_session::{FetchSessionCache, FetchSessionLimits};
use crate::gauges::DiskLatencyGauge;
use crate::loggers::RuntimeLoggerManager;
use crate::metadata_cache::topic_listings::TopicListingCache;
use crate::partition::disk_space::DiskSpace;
use crate::producer_state::ProducerClientSample;
use crate::quota::ClientQuotaManager;
use crate::redirection::ClientRedirection;
use crate::remote::{RemoteDeps, RemoteLogManager};
use crate::replica::ReplicationState;
use crate::schema_registry::SchemaRegistryLeader;
use crate::schema_registry::validation::RecordSchemaValidator;
use crate::shares::SharePartitionManager;

/// As many as Kafka has request handlers by default, which compress there.
const COMPRESSOR_THREADS_MAX: usize = 8;

/// How long a fetch session is safe from being pushed out. Kafka's, not configurable there either.
const SESSION_EVICT_AFTER: Duration = Duration::from_mins(2);

/// Owns the parts of the broker, and what only the API handlers and the modules above them use. Everything in it may be
/// used from any thread.
pub(crate) struct BrokerState {
    pub(crate) core: Arc<BrokerCore>,
    pub(crate) auto_create: Arc<AutoTopicCreationManager>,
    pub(crate) directory_moves: Arc<DirectoryMoveManager>,
    pub(crate) replication: Arc<ReplicationState>,
    pub(crate) coordinators: Arc<BrokerCoordinators>,
    /// See [`BrokerCoordinators::runtimes`].
    pub(crate) coordinator_runtimes: Vec<Arc<dyn AnyCoordinator>>,
    pub(crate) remote: Arc<RemoteDeps>,
    pub(crate) shares: Arc<SharePartitionManager>,
    pub(crate) producer_clients: ProducerClientSample,
    pub(crate) fetch_sessions: FetchSessionCache,
    /// For responses that list so many partitions that other clients would wait. One thread: the next finds them made.
    pub(crate) lister: WorkerPool,
    /// When the last complete pass of the scrubber ended; 0 if there was none.
    pub(crate) scrub_completed_ms: AtomicI64,
    pub(crate) topic_listings: TopicListingCache,
    /// One for each log directory, in their order.
    pub(crate) disk_latencies: Arc<[DiskLatencyGauge]>,
    /// The brokers that have recently kept this one waiting, for health checks.
    pub(crate) stalling_peers: Mutex<Vec<NodeId>>,
    pub(crate) redirection: ClientRedirection,
    pub(crate) response_budget: Arc<ResponseBudget>,
    pub(crate) disk_space: Arc<DiskSpace>,
    pub(crate) schema_registry: SchemaRegistryLeader,
    pub(crate) validator: RecordSchemaValidator,
    /// Recompress produced batches for topics with a custom compression level.
    pub(crate) compressors: WorkerPool,
    /// The console logouts to retry. A task sends the first one while there are any. Never locked across an await.
    pub(crate) pending_logouts: Mutex<Vec<metadata::v1::Logout>>,
    pub(crate) subscriptions: ClientTelemetryState,
    pub(crate) audit: AuditLog,
    pub(crate) loggers: Arc<RuntimeLoggerManager>,
    pub(crate) quotas: ClientQuotaManager,
    pub(crate) metrics: BrokerMetrics,
}

impl BrokerState {
    pub(crate) fn new(options: BrokerOptions, manager: Option<RemoteLogManager>) -> Arc<Self> {
        let (metrics, loggers) = (Arc::clone(&options.metrics), Arc::clone(&options.loggers));
        let core = Arc::new(BrokerCore::new(options, manager.is_some()));
        let auto_create = Arc::new(AutoTopicCreationManager::new(&core));
        let coordinators = Arc::new(BrokerCoordinators::new(&core, &auto_create));
        let directory_moves = Arc::new(DirectoryMoveManager::new(&core));
        let bucket =
            (manager.as_ref()).map(|remote| (remote.bucket.clone(), remote.config.replication));
        let replication = Arc::new(ReplicationState::new(&core, &directory_moves, bucket));
        let remote = Arc::new(RemoteDeps {
            core: Arc::clone(&core),
            replication: Arc::clone(&replication),
            manager,
        });
        let config = &core.config;
        let slots = config.fetching.max_incremental_fetch_session_cache_slots;
        let subscriptions =
            ClientTelemetryState::new(&config.client_telemetry, &core.clock, &core.metadata_cache);
        let clients = Arc::downgrade(&subscriptions.clients);
        metrics.add(clients);
        Arc::new(Self {
            shares: Arc::new(SharePartitionManager::new(&core, &coordinators, &remote)),
            coordinator_runtimes: coordinators.runtimes(),
            auto_create,
            directory_moves,
            replication,
            coordinators,
            remote,
            producer_clients: ProducerClientSample::default(),
            fetch_sessions: FetchSessionCache::new(FetchSessionLimits {
                slots: usize::try_from(slots).unwrap_or(0),
                evict_after: SESSION_EVICT_AFTER,
            }),
            lister: WorkerPool::new("lister", 1, WORKER_JOBS_MAX),
            scrub_completed_ms: AtomicI64::new(0),
            topic_listings: TopicListingCache::default(),
            disk_latencies: (0..core.log_dirs.directory_count())
                .map(|_| DiskLatencyGauge::default())
                .collect(),
            stalling_peers: Mutex::default(),
            redirection: ClientRedirection::default(),
            response_budget: ResponseBudget::new(config.memory.response_bytes),
            disk_space: Arc::new(DiskSpace::new(config.node_id, &core.events, &core.log_dirs)),
            schema_registry: SchemaRegistryLeader::default(),
            validator: RecordSchemaValidator::default(),
            compressors: WorkerPool::new("compressor", COMPRESSOR_THREADS_MAX, WORKER_JOBS_MAX),
            pending_logouts: Mutex::default(),
            subscriptions,
            audit: AuditLog::default(),
            loggers,
            quotas: ClientQuotaManager::new(&config.quotas),
            metrics: BrokerMetrics::new(metrics),
            core,
        })
    }

    /// Makes an image visible to requests. Only the metadata observer calls this.
    pub(crate) fn publish(&self, image: Arc<MetadataImage>) {
        self.core
            .recently_lost
            .on_image(&image, self.core.clock.monotonic());
        self.subscriptions.on_image(&image);
        self.core.metadata_cache.publish(image);
    }
}

impl fmt::Debug for BrokerState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.core.fmt(f)
    }
}
