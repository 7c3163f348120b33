//! The threads that maintain the logs while the broker runs: the log cleaner, the flusher, the movers, the scrubber, the repairer and housekeeping.
//! [`crate::executor`] lists all threads of the broker.

pub(crate) mod cleaner;
mod disk_probes;
pub(crate) mod flusher;
pub(crate) mod housekeeping;
mod movers;
pub(crate) mod repairer;
pub(crate) mod scrubber;

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use config::server::ServerConfig;
use storage::LogDirs;
use types::Clock;

use self::cleaner::LogCleanerThreads;
use self::disk_probes::DiskProbeThreads;
use self::flusher::LogFlusherThreads;
use self::housekeeping::HousekeepingThreads;
use self::movers::ReplicaMoverThreads;
use self::repairer::LogRepairThread;
use self::scrubber::LogScrubberThread;
use crate::error::BrokerError;
use crate::executor::threads::ThreadFailureHandler;
use crate::gauges::DiskLatencyGauge;
use crate::lifecycle::heartbeat::BrokerLifecycleState;
use crate::metadata_cache::MetadataCache;
use crate::metadata_cache::cluster_clock::ClusterClock;
use crate::partition::map::LocalPartitions;
use crate::replica::clean_offsets::CleanOffsetClient;
use crate::state::BrokerState;

/// What the cleaner, the flusher and the disk probes need of the broker.
#[derive(Debug)]
pub(crate) struct BackgroundDeps {
    config: Arc<ServerConfig>,
    clock: Arc<dyn Clock>,
    cluster_clock: Arc<ClusterClock>,
    log_dirs: Arc<LogDirs>,
    disk_latencies: Arc<[DiskLatencyGauge]>,
    partitions: Arc<LocalPartitions>,
    metadata_cache: Arc<MetadataCache>,
    clean_offsets: CleanOffsetClient,
}

impl BackgroundDeps {
    pub(crate) fn new(state: &Arc<BrokerState>) -> Arc<Self> {
        Arc::new(Self {
            config: Arc::clone(&state.core.config),
            clock: Arc::clone(&state.core.clock),
            cluster_clock: Arc::clone(&state.core.cluster_clock),
            log_dirs: Arc::clone(&state.core.log_dirs),
            disk_latencies: Arc::clone(&state.disk_latencies),
            partitions: Arc::clone(&state.core.partitions),
            metadata_cache: Arc::clone(&state.core.metadata_cache),
            clean_offsets: CleanOffsetClient::new(&state.replication),
        })
    }
}

/// The threads that run as long as the broker does. If this is dropped without
/// [`BackgroundThreads::stop`], they end on their own some time later.
#[derive(Debug)]
pub(crate) struct BackgroundThreads {
    housekeeping: HousekeepingThreads,
    cleaner: LogCleanerThreads,
    flusher: LogFlusherThreads,
    movers: ReplicaMoverThreads,
    repairer: LogRepairThread,
    scrubber: LogScrubberThread,
    _disk_probes: DiskProbeThreads,
}

impl BackgroundThreads {
    /// Starts the threads. `on_failure` is called once, when one of them cannot go on.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(
        state: &Arc<BrokerState>,
        lifecycle_state: &Arc<BrokerLifecycleState>,
        on_failure: impl FnOnce(BrokerError) + Send + 'static,
    ) -> io::Result<Self> {
        let on_failure = ThreadFailureHandler::new(on_failure);
        let deps = BackgroundDeps::new(state);
        Ok(Self {
            housekeeping: HousekeepingThreads::start(state, lifecycle_state, &on_failure)?,
            cleaner: LogCleanerThreads::start(&deps, on_failure.clone())?,
            flusher: LogFlusherThreads::start(&deps, &state.core.sync_queues, &on_failure)?,
            _disk_probes: DiskProbeThreads::start(&deps)?,
            repairer: LogRepairThread::start(state)?,
            scrubber: LogScrubberThread::start(state)?,
            movers: ReplicaMoverThreads::start(state, &on_failure)?,
        })
    }

    /// Has the threads end soon. Returns them, to be waited for with [`join`](crate::executor::threads::join).
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        let mut threads = self.cleaner.stop();
        threads.extend(self.housekeeping.stop());
        threads.extend(self.flusher.stop());
        threads.extend(self.movers.stop());
        threads.extend(self.repairer.stop());
        threads.extend(self.scrubber.stop());
        threads
    }
}
