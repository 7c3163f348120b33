//! Tiered storage in the broker (`docs/adr/0028-tiered-storage.md`). All background work runs on the bucket's threads,
//! so neither TLS nor a hanging bucket holds up a request thread.

mod archive;
mod backfill;
mod backup;
mod claims;
mod ownership;
mod policy;
mod proposals;
pub(crate) mod read;
mod repair;
mod repair_source;
mod replication_objects;
mod replication_sweep;
mod restore_points;
mod scheduler;
mod switch_off;
mod take_over;
mod trim;
mod upkeep;
mod upload;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use bucket::BucketClient;
use config::ConfigValue;
use config::remote::{BucketProvider, RemoteStorageConfig};
use config::server::ServerConfig;
use metadata::{MetadataImage, TieredState, TieringMode};
use replication::PartitionKey;
use tiering::PartitionFolder;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;
use types::{PartitionIndex, TimestampMs};

use crate::broker_core::{BrokerCore, BrokerOptions};
use crate::error::BrokerError;
use crate::metadata_cache::configs;
use crate::partition::Partition;
use crate::replica::ReplicationState;
use scheduler::ArchiveScheduler;

pub(crate) use repair_source::read_for_repair;
pub(crate) use scheduler::ArchiveStatus;
pub(crate) use take_over::TakeOverError;
pub(crate) use upkeep::{UpkeepError, steward};

/// The parts of the broker that tiered storage uses.
pub(crate) struct RemoteDeps {
    pub(crate) core: Arc<BrokerCore>,
    pub(crate) replication: Arc<ReplicationState>,
    /// `None` if the broker has no bucket.
    pub(crate) manager: Option<RemoteLogManager>,
}

/// Applies a partition's assignment once more, after its log was repaired. May wait for the disk. It holds the whole
/// broker, so only tasks may keep it.
type RepairHandler = Arc<dyn Fn(PartitionKey) + Send + Sync>;

/// The tiered storage of a broker that has a bucket.
#[derive(Debug)]
pub(crate) struct RemoteLogManager {
    pub(crate) bucket: BucketClient,
    pub(crate) config: RemoteStorageConfig,
    pub(crate) scheduler: ArchiveScheduler,
    pub(crate) reader: read::RemoteLogReader,
    pub(crate) backfills: backfill::BackfillQueue,
    backup: parking_lot::Mutex<backup::BackupStatus>,
    /// The time of the last `kcli remote flush`, or 0.
    flush_ms: parking_lot::Mutex<TimestampMs>,
    /// Has the task of `backup` write a backup now, unless the bucket has it.
    backup_wanted: tokio::sync::Notify,
    /// Keeps older restore points from replacing newer ones.
    restore_points_permit: tokio::sync::Semaphore,
    proposals: proposals::TieredProposalQueue,
    ownership: ownership::OwnershipGuard,
    /// Whether a pointer has changed since the last marker, which a copy of the disks may not know.
    has_new_commits: AtomicBool,
    /// Why the last request of `claims` to the bucket failed.
    pub(crate) claim_error: parking_lot::Mutex<Option<String>>,
}

impl RemoteLogManager {
    /// `None` if no bucket is configured. It sends no request, so a broker starts while its bucket is down.
    pub(crate) fn open(options: &BrokerOptions) -> Result<Option<Self>, BrokerError> {
        let Some(config) = &options.config.remote else {
            return Ok(None);
        };
        let bucket = match BucketClient::open(&config.bucket) {
            Err(error) if config.is_from_plugin() => {
                warn!(%error, "tiered storage stays disabled, because the plugin's bucket cannot be used");
                return Ok(None);
            }
            opened => opened.map_err(BrokerError::Bucket)?,
        };
        Ok(Some(Self {
            scheduler: ArchiveScheduler::new(
                Arc::clone(&options.clock),
                read::manifest_budget(options.config.memory.remote_cache_bytes),
            ),
            backfills: backfill::BackfillQueue::default(),
            backup: parking_lot::Mutex::default(),
            flush_ms: parking_lot::Mutex::new(0),
            backup_wanted: tokio::sync::Notify::new(),
            restore_points_permit: tokio::sync::Semaphore::new(1),
            proposals: proposals::TieredProposalQueue::new(),
            ownership: ownership::OwnershipGuard::new(options.clock.monotonic()),
            has_new_commits: AtomicBool::new(false),
            claim_error: parking_lot::Mutex::default(),
            reader: read::RemoteLogReader::new(
                &options.config,
                options.config.memory.remote_cache_bytes,
            ),
            config: config.clone(),
            bucket,
        }))
    }

    /// Fails if the bucket is a directory without any object of this cluster. Writes would then go to an empty mount
    /// point, or to a directory that the other brokers cannot read.
    async fn require_mounted(&self, cluster_id: &str) -> Result<(), bucket::Error> {
        let (url, prefix) = (&self.config.bucket.url, format!("{cluster_id}/"));
        if url.provider == BucketProvider::File
            && self.bucket.list_folders(&prefix).await?.is_empty()
        {
            return Err(bucket::Error::Other(format!(
                "{url} has no objects of this cluster; mount the same directory on all brokers"
            )));
        }
        Ok(())
    }

    /// Uploads everything that was written before `now_ms`, without the usual delays.
    pub(crate) fn flush(&self, now_ms: TimestampMs) {
        *self.flush_ms.lock() = now_ms;
        self.scheduler.add_all();
        self.backup_wanted.notify_one();
    }

    /// The partitions with tiered storage for which this broker is elected.
    pub(crate) fn partition_status(&self) -> Vec<(Arc<Partition>, ArchiveStatus)> {
        self.scheduler.status()
    }
}

impl RemoteDeps {
    /// The place of a partition's objects.
    pub(crate) fn remote_folder(
        &self,
        pointer: &TieredState,
        partition: PartitionIndex,
    ) -> PartitionFolder<'_> {
        PartitionFolder {
            cluster_id: self.core.cluster_id(),
            folder: pointer.folder,
            partition,
        }
    }

    /// Refuses to start without a bucket while this broker has a replica of a tiered topic, as Kafka does.
    pub(crate) fn require_bucket(&self, image: &MetadataImage) -> Result<(), BrokerError> {
        if self.manager.is_some() || image.remote_generation().is_none() {
            return Ok(());
        }
        let tiered = image.topics().find(|topic| {
            let mut partitions = topic.partitions();
            let mut pointers = image.tiered_states_of(topic.id());
            partitions.any(|(_, partition)| partition.replicas.contains(&self.core.node_id()))
                && (self
                    .core
                    .topic_config(image, topic.name())
                    .remote
                    .storage_enable
                    || pointers.any(|(_, pointer)| pointer.mode == TieringMode::Tiered))
        });
        tiered.map_or(Ok(()), |topic| {
            Err(BrokerError::NoBucket(Arc::clone(topic.name())))
        })
    }
}

/// The value of a numeric key that has a default, and a minimum of 1.
fn setting(config: &ServerConfig, image: &MetadataImage, key: &str) -> u64 {
    match configs::of_broker(config, image, |layers| layers.broker_value(key)) {
        Some(ConfigValue::Whole(value @ 1..)) => value.unsigned_abs(),
        _ => 1,
    }
}

/// Runs the background work of tiered storage until `stop`.
pub(crate) async fn run(
    state: Arc<RemoteDeps>,
    on_repaired: RepairHandler,
    stop: CancellationToken,
) -> Result<(), BrokerError> {
    let claims = Box::pin(claims::run(&state));
    let Some(remote) = &state.manager else {
        stop.run_until_cancelled(claims).await;
        return Ok(());
    };
    let work = remote
        .bucket
        .runtime()
        .spawn(work(Arc::clone(&state), on_repaired));
    let work = async {
        // A controller connection stays on the runtime that first uses it, and ISR changes share it.
        tokio::select! {
            result = AbortOnDropHandle::new(work) => result,
            () = remote.proposals.run(&state) => Ok(()),
            () = claims => Ok(()),
            () = upkeep::run(&state, remote) => Ok(()),
        }
    };
    match stop.run_until_cancelled(Box::pin(work)).await {
        Some(Err(error)) if error.is_panic() => Err(BrokerError::Panicked("tiered storage")),
        _ => Ok(()),
    }
}

async fn work(state: Arc<RemoteDeps>, on_repaired: RepairHandler) {
    let Some(remote) = &state.manager else {
        return;
    };
    tokio::join!(
        scheduler::run(&state, remote, &on_repaired),
        read::run(&state),
        backfill::run(&state, remote),
        backup::run(&state, remote),
        restore_points::run(&state, remote),
        replication_objects::run(&state, remote),
    );
}
