//! What nearly every part of the broker needs. It knows none of those parts, so none of them can keep another alive
//! through it.

mod missing;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use arc_swap::Guard;
use config::server::ServerConfig;
use config::topic::TopicConfig;
use config::{ConfigLayers, ConfigValue};
use events::EventRecorder;
use metadata::MetadataImage;
use metrics::MetricsRegistry;
pub(crate) use missing::damage_of;
use net::threads::PerThread;
use parking_lot::Mutex;
use rpc::ControllerClient;
use rpc::transport::NodeDialler;
use storage::LogDirs;
use tracing::error;
use types::{BrokerEpoch, Clock, NodeId, Uuid};

use crate::executor::purgatory::Purgatory;
use crate::executor::workers::WorkerPool;
use crate::loggers::RuntimeLoggerManager;
use crate::metadata_cache::cluster_clock::ClusterClock;
use crate::metadata_cache::leader_transfers::LeaderTransferState;
use crate::metadata_cache::lease::MetadataLease;
use crate::metadata_cache::read_barrier::MetadataReadBarrier;
use crate::metadata_cache::recently_lost::RecentlyLostBrokers;
use crate::metadata_cache::{MetadataCache, configs};
use crate::partition::failed_partitions::FailedPartitions;
use crate::partition::map::LocalPartitions;
use crate::partition::sync_queue::SyncQueues;
use crate::partition::{BrokerTopicSettings, Partition, TopicSettings};
use crate::peers::InterBrokerClients;
use crate::zones::ZoneState;

/// Threads of each kind that may wait for a disk: so many for each log directory, up to a maximum.
const WORKER_THREADS_PER_DISK: usize = 4;
const WORKER_THREADS_MAX: usize = 64;
/// How many jobs may wait for them: one for each of 50,000 consumers that find the page cache empty after a reboot.
pub(crate) const WORKER_JOBS_MAX: usize = 65_536;

/// What a broker is made from.
#[derive(Clone)]
pub struct BrokerOptions {
    /// The node's configuration.
    pub config: Arc<ServerConfig>,
    /// The cluster the node belongs to, `None` if it does not know yet.
    pub cluster_id: Option<String>,
    /// The incarnation id of the controller in this process, if there is one. The broker registers with the same id.
    pub incarnation_id: Option<Uuid>,
    /// The node's log directories, opened and not yet loaded.
    pub log_dirs: Arc<LogDirs>,
    /// The way to the controllers.
    pub controllers: ControllerClient,
    /// Calls other brokers.
    pub dialler: NodeDialler,
    /// The stores of `dialler`, if it uses TLS. Dynamic configs of the inter-broker listener replace them.
    pub inter_broker_tls: Option<net::tls::ReloadingTlsConnector>,
    /// What time it is.
    pub clock: Arc<dyn Clock>,
    /// Where the broker tells what it measures.
    pub metrics: Arc<MetricsRegistry>,
    /// The log levels of the process.
    pub loggers: Arc<RuntimeLoggerManager>,
}

impl fmt::Debug for BrokerOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BrokerOptions")
            .field("node_id", &self.config.node_id)
            .finish_non_exhaustive()
    }
}

/// The broker's identity, metadata, partitions, connections and threads. Everything in it may be used from any thread.
pub(crate) struct BrokerCore {
    pub(crate) config: Arc<ServerConfig>,
    pub(crate) clock: Arc<dyn Clock>,
    /// The clock for deletions by age.
    pub(crate) cluster_clock: Arc<ClusterClock>,
    pub(crate) metadata_cache: Arc<MetadataCache>,
    pub(crate) lease: MetadataLease,
    pub(crate) leader_transfers: LeaderTransferState,
    pub(crate) read_barrier: MetadataReadBarrier,
    /// One thread at a time acts on what the cluster decided.
    pub(crate) applying: Mutex<()>,
    pub(crate) recently_lost: RecentlyLostBrokers,
    pub(crate) zones: ZoneState,
    pub(crate) log_dirs: Arc<LogDirs>,
    pub(crate) sync_queues: SyncQueues,
    pub(crate) partitions: Arc<LocalPartitions>,
    pub(crate) failed_partitions: Arc<FailedPartitions>,
    pub(crate) controllers: ControllerClient,
    pub(crate) dialler: NodeDialler,
    pub(crate) inter_broker_tls: Option<net::tls::ReloadingTlsConnector>,
    pub(crate) peers: InterBrokerClients,
    pub(crate) timers: PerThread<Arc<Purgatory>>,
    /// For the broker's own work: followers that are behind, and coordinators that load. No client waits before them.
    pub(crate) workers: Arc<WorkerPool>,
    /// For reads and searches of clients.
    pub(crate) client_workers: WorkerPool,
    pub(crate) events: Arc<EventRecorder>,
    /// Set once a topic has a custom compression level. Until then Produce does not look for one.
    pub(crate) has_custom_compression_level: AtomicBool,
    has_validating_topic: AtomicBool,
    has_bucket: bool,
    cluster_id: String,
    broker_epoch: AtomicI64,
}

impl BrokerCore {
    pub(crate) fn new(options: BrokerOptions, has_bucket: bool) -> Self {
        if let Some(cluster_id) = &options.cluster_id {
            options.controllers.name_cluster(cluster_id);
        }
        let metadata_cache = Arc::<MetadataCache>::default();
        let threads_max = WORKER_THREADS_PER_DISK * options.log_dirs.directory_count();
        let threads_max = threads_max.min(WORKER_THREADS_MAX);
        Self {
            cluster_clock: ClusterClock::new(&options.clock),
            zones: ZoneState::new(options.config.rack.clone(), &metadata_cache),
            sync_queues: SyncQueues::new(&options.log_dirs, &options.clock),
            peers: InterBrokerClients::new(
                Arc::clone(&options.config),
                Arc::clone(&metadata_cache),
                options.dialler.clone(),
            ),
            config: options.config,
            clock: options.clock,
            metadata_cache,
            lease: MetadataLease::default(),
            leader_transfers: LeaderTransferState::default(),
            read_barrier: MetadataReadBarrier::default(),
            applying: Mutex::default(),
            recently_lost: RecentlyLostBrokers::default(),
            log_dirs: options.log_dirs,
            partitions: Arc::default(),
            failed_partitions: Arc::default(),
            controllers: options.controllers,
            dialler: options.dialler,
            inter_broker_tls: options.inter_broker_tls,
            timers: PerThread::new(|| Arc::new(Purgatory::new())),
            workers: Arc::new(WorkerPool::new("worker", threads_max, WORKER_JOBS_MAX)),
            client_workers: WorkerPool::new("reader", threads_max, WORKER_JOBS_MAX),
            events: Arc::default(),
            has_custom_compression_level: AtomicBool::new(false),
            has_validating_topic: AtomicBool::new(false),
            has_bucket,
            cluster_id: options.cluster_id.unwrap_or_default(),
            broker_epoch: AtomicI64::new(BrokerEpoch::NONE.0),
        }
    }

    /// This broker's id.
    pub(crate) fn node_id(&self) -> NodeId {
        self.config.node_id
    }

    /// The cluster this broker belongs to; empty if it was not told.
    pub(crate) fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// The current metadata image. Take it once per request, because two calls may return different images.
    pub(crate) fn image(&self) -> Guard<Arc<MetadataImage>> {
        self.metadata_cache.newest()
    }

    /// Waits until the image shows this broker's own registration in service.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn wait_until_unfenced(&self) {
        let mut offsets = self.metadata_cache.offsets();
        while !self.is_in_service() {
            // The sender is ours, so this ends only with news.
            if offsets.changed().await.is_err() {
                return;
            }
        }
    }

    /// Whether the cluster lets this broker lead and serve, as far as it knows.
    pub(crate) fn is_in_service(&self) -> bool {
        let image = self.image();
        let own = image.broker(self.node_id());
        own.is_some_and(|broker| !broker.fenced && broker.epoch == self.broker_epoch())
    }

    /// The epoch of this broker's registration, `NONE` before it has one.
    pub(crate) fn broker_epoch(&self) -> BrokerEpoch {
        BrokerEpoch(self.broker_epoch.load(Ordering::Relaxed))
    }

    /// The controllers took this broker in.
    pub(crate) fn set_broker_epoch(&self, epoch: BrokerEpoch) {
        self.broker_epoch.store(epoch.0, Ordering::Relaxed);
    }

    /// Begins to keep events, once the broker is registered.
    pub(crate) fn start_events(&self) {
        let config = &self.config;
        let settings = events::EventStoreConfig {
            node_id: config.node_id,
            cluster_id: self.cluster_id.clone(),
            registered_at: self.broker_epoch().0,
            log_dir: config.log_dirs.first().cloned().unwrap_or_default(),
            retention: config.events.retention,
            retention_bytes: config.events.retention_bytes.unsigned_abs(),
            queue_bytes: config.memory.event_queue_bytes,
        };
        let clock = Arc::clone(&self.cluster_clock);
        self.events.set_expiry_suspended(!clock.is_trusted());
        self.events.start(settings, clock);
    }

    /// The configuration that holds for a topic, over all layers.
    pub(crate) fn topic_config(&self, image: &MetadataImage, name: &str) -> TopicConfig {
        configs::of_topic(&self.config, image, name)
    }

    /// Reads the broker's own configuration over all layers: what is set at run time goes before the file.
    pub(crate) fn with_broker_layers<T>(
        &self,
        image: &MetadataImage,
        read: impl FnOnce(&ConfigLayers<'_>) -> T,
    ) -> T {
        configs::of_broker(&self.config, image, read)
    }

    /// The topic's configuration in the shapes that partitions need.
    pub(crate) fn topic_settings(&self, image: &MetadataImage, name: &str) -> Arc<TopicSettings> {
        let config = self.topic_config(image, name);
        let of_broker = |layers: &ConfigLayers<'_>| BrokerTopicSettings {
            has_bucket: self.has_bucket,
            producer_id_expiration: match layers.broker_value("producer.id.expiration.ms") {
                Some(ConfigValue::Whole(ms)) => {
                    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
                }
                _ => self.config.producers.producer_id_expiration,
            },
            checks_compressed: layers.broker_value("raudal.check.compressed.records")
                != Some(ConfigValue::Boolean(false)),
            verifies_transactions: layers.broker_value("transaction.partition.verification.enable")
                != Some(ConfigValue::Boolean(false)),
        };
        let of_broker = self.with_broker_layers(image, of_broker);
        if config.remote.storage_enable && !self.has_bucket {
            error!(
                topic = name,
                "this broker cannot apply remote.storage.enable; set raudal.remote.url"
            );
        }
        let settings = TopicSettings::new(name, config, &of_broker);
        if settings.validates_schemas() {
            self.has_validating_topic.store(true, Ordering::Release);
        }
        if settings.compresses_at_custom_level() {
            self.has_custom_compression_level
                .store(true, Ordering::Release);
        }
        Arc::new(settings)
    }

    /// Whether the partition serves nothing until the next start. A request that waits for the failed disk may hold
    /// the partition's locks for good, so they must not be waited for.
    pub(crate) fn is_on_failed_disk(&self, partition: &Partition) -> bool {
        self.log_dirs.is_on_failed_disk(partition.topic_partition())
    }

    /// Whether a topic on this broker has ever had schema validation. Until then `Produce` pays only for this check.
    pub(crate) fn has_validating_topic(&self) -> bool {
        self.has_validating_topic.load(Ordering::Acquire)
    }
}

impl fmt::Debug for BrokerCore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("BrokerCore")
            .field("node_id", &self.node_id())
            .field("metadata_offset", &self.image().offset())
            .finish_non_exhaustive()
    }
}
