//! Periodic log maintenance: retention, flushes, checkpoints and the detection of failed disks.
//! Each log directory has its own thread, so that a hanging disk blocks no other. One more thread
//! does the work that concerns no particular disk, and is free to notice such a hang.

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use config::server::ServerConfig;
use storage::{DirStatus, HousekeepingIntervals, HousekeepingRound};
use tracing::error;
use types::{DirectoryId, Offset, TopicPartition};

use crate::broker_metrics::ChartSampler;
use crate::error::BrokerError;
use crate::executor::threads::{StopSignal, ThreadFailureHandler, ThreadGroup};
use crate::lifecycle::heartbeat::BrokerLifecycleState;
use crate::metadata_cache::MetadataCache;
use crate::partition::map::LocalPartitions;
use crate::replica::relieve_full_directories;
use crate::state::BrokerState;

/// How often the logs are looked after.
const INTERVAL: Duration = Duration::from_secs(1);

/// One thread for each log directory, in their order, followed by the thread without a directory.
#[derive(Debug)]
pub(crate) struct HousekeepingThreads {
    state: Arc<BrokerState>,
    signal: Arc<StopSignal>,
    threads: ThreadGroup,
}

impl HousekeepingThreads {
    /// Starts the threads.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(
        state: &Arc<BrokerState>,
        lifecycle_state: &Arc<BrokerLifecycleState>,
        on_failure: &ThreadFailureHandler,
    ) -> io::Result<Self> {
        state
            .core
            .log_dirs
            .set_intervals(intervals(&state.core.config));
        let directory_count = state.core.log_dirs.directory_count();
        let housekeeping = Self {
            state: Arc::clone(state),
            signal: Arc::default(),
            threads: ThreadGroup::new("housekeeping", directory_count + 1),
        };
        for directory in (0..directory_count).map(Some).chain([None]) {
            let (state, lifecycle_state) = (Arc::clone(state), Arc::clone(lifecycle_state));
            let signal = Arc::clone(&housekeeping.signal);
            let work = move |_| keep_house(&state, &lifecycle_state, &signal, directory);
            // Without it logs are not flushed, and a failed disk goes unnoticed.
            housekeeping.threads.start_essential(on_failure, work)?;
        }
        Ok(housekeeping)
    }

    /// Has the threads end after what they are doing. Returns them, to be waited for, but for those of failed disks:
    /// they may hang, and have nothing left to do.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        self.signal.stop();
        let directories = self.state.core.log_dirs.status();
        let has_failed = |i: usize| directories.get(i).is_some_and(|dir| dir.offline.is_some());
        let threads = self.threads.take().into_iter().enumerate();
        let threads = threads.filter(|(i, _)| !has_failed(*i));
        threads.map(|(_, thread)| thread).collect()
    }
}

impl Drop for HousekeepingThreads {
    fn drop(&mut self) {
        self.signal.stop();
    }
}

fn intervals(config: &ServerConfig) -> HousekeepingIntervals {
    let ms = |interval: Duration| i64::try_from(interval.as_millis()).unwrap_or(i64::MAX);
    HousekeepingIntervals {
        retention_check_ms: ms(config.logs.log_retention_check_interval),
        checkpoint_ms: ms(config.logs.log_flush_offset_checkpoint_interval),
        high_watermark_checkpoint_ms: ms(config
            .replication
            .replica_high_watermark_checkpoint_interval),
        producer_expiration_check_ms: ms(config.producers.producer_id_expiration_check_interval),
    }
}

/// Works for one directory, or on what concerns none in particular, until stopped.
fn keep_house(
    state: &Arc<BrokerState>,
    lifecycle_state: &BrokerLifecycleState,
    signal: &StopSignal,
    directory: Option<usize>,
) -> Result<(), BrokerError> {
    let mut sampler = ChartSampler::default();
    if directory.is_none() {
        // Before clients are served, so that the first sample has all their requests.
        sampler.on_second(state);
    }
    while signal.wait(INTERVAL).is_continue() {
        if let Some(directory) = directory {
            keep_directory(state, lifecycle_state, directory)?;
            continue;
        }
        if state.disk_space.is_full() {
            state.disk_space.look(&state.core.log_dirs.spaces());
            relieve_full_directories(&state.replication);
        }
        state.retry_failed_partitions();
        state.core.sync_queues.try_again();
        state
            .core
            .zones
            .client_racks
            .expire(state.core.clock.monotonic());
        state
            .core
            .zones
            .redirects
            .expire(state.core.clock.monotonic());
        sampler.on_second(state);
    }
    Ok(())
}

/// One round for one directory.
pub(crate) fn keep_directory(
    state: &Arc<BrokerState>,
    lifecycle_state: &BrokerLifecycleState,
    directory: usize,
) -> Result<(), BrokerError> {
    let high_watermark = |partition: &TopicPartition| {
        high_watermark(
            &state.core.partitions,
            &state.core.metadata_cache,
            partition,
        )
    };
    let round = HousekeepingRound {
        now_ms: state.core.clock.wall_ms(),
        cluster_time_ms: state.core.cluster_clock.expiry_ms(),
    };
    let log_dirs = &state.core.log_dirs;
    let report = log_dirs.housekeep_directory(directory, round, &high_watermark);
    for name in &report.offline_logs {
        let partition = state
            .core
            .partitions
            .get_by_name(&name.topic, name.partition);
        if let Some(partition) = partition {
            state.core.report_integrity(&partition);
        }
    }
    for name in &report.damaged_logs {
        let partition = state
            .core
            .partitions
            .get_by_name(&name.topic, name.partition);
        if let Some(partition) = partition {
            state.find_lost_files(&partition);
        }
    }
    for name in &report.expired_logs {
        if let Some(partition) = state
            .core
            .partitions
            .get_by_name(&name.topic, name.partition)
        {
            partition.on_producers_expired();
        }
    }
    if report.newly_offline.is_empty() {
        return Ok(());
    }
    on_offline(state, lifecycle_state, &report.newly_offline);
    let mut directories = log_dirs.status().into_iter();
    if directories.all(|dir| dir.offline.is_some()) {
        return Err(BrokerError::NoLogDir);
    }
    Ok(())
}

/// The high watermark for checkpoints; `None` if the broker does not have the partition, or if it waits for log recovery.
/// A checkpoint beyond the log's end proves a loss then, and must not be replaced before the election.
pub(crate) fn high_watermark(
    partitions: &LocalPartitions,
    metadata_cache: &MetadataCache,
    partition: &TopicPartition,
) -> Option<Offset> {
    let partition = partitions.get_by_name(&partition.topic, partition.partition)?;
    let (image, (topic_id, index)) = (metadata_cache.newest(), partition.key());
    let registration = image.partition(topic_id, index);
    let is_recovering = registration.is_some_and(|found| found.lacks_complete_replica());
    (!is_recovering).then(|| partition.high_watermark())
}

/// The replicas in a failed directory serve nothing until the next start.
fn on_offline(
    state: &Arc<BrokerState>,
    lifecycle_state: &BrokerLifecycleState,
    failed: &[DirStatus],
) {
    for dir in failed {
        error!(path = %dir.path.display(), reason = ?dir.offline, "log directory is offline");
    }
    // A directory whose id could not be read was never registered.
    let known = failed
        .iter()
        .filter(|dir| dir.directory_id != DirectoryId::ZERO);
    lifecycle_state.on_offline(known.map(|dir| dir.directory_id));
    let failed: Vec<_> = failed.iter().map(|dir| dir.directory_id).collect();
    let stop = {
        let state = Arc::clone(state);
        move |_| stop_partitions(&state, &failed)
    };
    // A request may hold a partition's lock while it waits for the failed disk. On a thread of its own, waiting for
    // that lock does not hold up the housekeeping of the other disks.
    if let Err(error) = ThreadGroup::new("offline", 1).start(stop) {
        error!(%error, "cannot stop the replicas on the failed disk");
    }
}

fn stop_partitions(state: &BrokerState, failed: &[DirectoryId]) {
    let mut partitions = state.core.partitions.all();
    partitions.retain(|partition| {
        let directory = state
            .core
            .log_dirs
            .directory_of(partition.topic_partition());
        directory.is_some_and(|directory| failed.contains(&directory))
    });
    let mut timeout = Duration::ZERO;
    while !partitions.is_empty() {
        partitions.retain(|partition| !partition.try_stop(timeout));
        // The locks of those that are left are held by requests that wait for the disk, perhaps for good. All of the
        // partitions are tried within one interval, so that none waits for another.
        let count = u32::try_from(partitions.len()).unwrap_or(u32::MAX);
        timeout = INTERVAL / count.max(1);
    }
}
