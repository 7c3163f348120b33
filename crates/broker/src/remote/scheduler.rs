//! Decides when a led partition's archiver runs: every `remote.log.manager.task.interval.ms`, and when its metadata
//! change. A partition has a task only while it has work.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use metadata::{ConfigResourceType, MetadataDelta, MetadataImage, TieringMode};
use parking_lot::Mutex;
use replication::PartitionKey;
use tiering::{PartitionArchiver, RestorePointTracker};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{MissedTickBehavior, interval};
use types::{Clock, DirectoryId, LeaderEpoch, Offset, TimestampMs};

use super::archive::{ArchiveError, ArchiveTurn};
use super::{RemoteDeps, RemoteLogManager, RepairHandler, setting};
use crate::executor::throttler::IoThrottler;
use crate::executor::workers::{WorkerPool, WorkerPoolBusy};
use crate::partition::Partition;

const REPAIRS_MAX: usize = 16;
const DISK_THREADS_MAX: usize = 4;
/// A partition queues at most two jobs, so this is more than a broker can reach.
const DISK_JOBS_MAX: usize = 1 << 22;

/// How a partition's uploads are doing.
#[derive(Clone, Debug, Default)]
pub(crate) struct ArchiveStatus {
    /// The size of the closed segments that are not completely in the bucket.
    pub(crate) lag_bytes: u64,
    pub(crate) lag_segments: u64,
    /// See [`RestorePointTracker`]. A partition that uploads nothing on purpose has the greatest time.
    pub(crate) restorable_at: Option<TimestampMs>,
    /// Why the last step failed, until it succeeds or is no longer due.
    pub(crate) error: Option<String>,
    /// Whether the partition is not served, because its log is being repaired from the bucket.
    pub(crate) is_repairing: bool,
}

/// A partition in one leader epoch and generation.
#[derive(Debug)]
pub(super) struct ArchivedPartition {
    pub(super) partition: Arc<Partition>,
    pub(super) epoch: LeaderEpoch,
    generation: i64,
    /// The monotonic time at which this broker learned of its election.
    pub(super) elected_at: Duration,
    pub(super) archiver: Mutex<PartitionArchiver>,
    pub(super) status: Mutex<ArchiveStatus>,
    pub(super) restore_point: Mutex<RestorePointTracker>,
    /// The time of the last flush that the partition has seen, and its log end offset then.
    pub(super) flush: Mutex<(TimestampMs, Offset)>,
    /// The kind of step that caused the error in `status`.
    pub(super) failed_step: Mutex<&'static str>,
}

#[derive(Debug)]
struct Entry {
    led: Arc<ArchivedPartition>,
    turn: Option<AbortHandle>,
    /// Whether the partition became due during its turn.
    is_due_again: bool,
    /// The share of `manifest_budget` for the archiver's manifest.
    manifest_bytes: Option<OwnedSemaphorePermit>,
}

/// The queue of due partitions, and the limits that their turns share.
#[derive(Debug)]
pub(crate) struct ArchiveScheduler {
    entries: Mutex<BTreeMap<PartitionKey, Entry>>,
    due: Mutex<BTreeSet<PartitionKey>>,
    wake: Notify,
    /// One for each step that uses the bucket. They are granted in order, so partitions take turns.
    pub(super) permits: Semaphore,
    pub(super) throttler: IoThrottler,
    /// Repairs have their own permits, because their partitions are offline.
    pub(super) repair_permits: Semaphore,
    /// Long repairs take one of these first, so that they leave room for short ones.
    pub(super) download_permits: Semaphore,
    /// One permit for each byte of the manifests that archivers keep between their turns.
    manifest_budget: Arc<Semaphore>,
    /// One pool for each log directory, so that a hanging disk holds up only its own partitions.
    disks: Mutex<BTreeMap<Option<DirectoryId>, WorkerPool>>,
}

impl ArchiveScheduler {
    pub(super) fn new(clock: Arc<dyn Clock>, manifest_bytes_max: usize) -> Self {
        Self {
            entries: Mutex::default(),
            due: Mutex::default(),
            wake: Notify::new(),
            permits: Semaphore::new(0),
            throttler: IoThrottler::new(clock),
            repair_permits: Semaphore::new(REPAIRS_MAX),
            download_permits: Semaphore::new(REPAIRS_MAX / 2),
            manifest_budget: Arc::new(Semaphore::new(
                manifest_bytes_max.min(Semaphore::MAX_PERMITS),
            )),
            disks: Mutex::default(),
        }
    }

    fn run_on_disk<T: Send + 'static>(
        &self,
        directory: Option<DirectoryId>,
        job: impl FnOnce() -> T + Send + 'static,
    ) -> Result<oneshot::Receiver<T>, WorkerPoolBusy> {
        let new_pool = || WorkerPool::new("archiver", DISK_THREADS_MAX, DISK_JOBS_MAX);
        let mut disks = self.disks.lock();
        disks
            .entry(directory)
            .or_insert_with(new_pool)
            .run_if_wanted(|_| job())
    }

    /// Stops the disks' threads, and returns them to be joined.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        self.disks
            .lock()
            .values()
            .flat_map(WorkerPool::stop)
            .collect()
    }

    /// Queues these partitions. Those that need no archiver are dropped from the queue.
    pub(crate) fn add(&self, keys: impl IntoIterator<Item = PartitionKey>) {
        self.due.lock().extend(keys);
        self.wake.notify_one();
    }

    /// Queues every partition that has an archiver.
    pub(super) fn add_all(&self) {
        self.add(self.entries.lock().keys().copied());
    }

    /// Queues the partitions that a published image has changed.
    pub(crate) fn on_image(
        &self,
        state: &RemoteDeps,
        before: &MetadataImage,
        delta: &MetadataDelta,
    ) {
        let image = state.core.image();
        if before.remote_generation() != image.remote_generation() {
            self.add(
                state
                    .core
                    .partitions
                    .all()
                    .iter()
                    .map(|partition| partition.key()),
            );
        }
        if let Some(remote) = state.manager.as_ref().filter(|_| !delta.tiered.is_empty()) {
            remote
                .has_new_commits
                .store(true, std::sync::atomic::Ordering::Relaxed);
            remote.ownership.news.notify_one();
        }
        self.add(delta.partitions().chain(delta.tiered.iter().copied()));
        let configured = delta
            .configs
            .keys()
            .filter(|resource| resource.kind == ConfigResourceType::Topic);
        for topic in configured.filter_map(|resource| image.topic(&resource.name)) {
            self.add(topic.partitions().map(|(index, _)| (topic.id(), index)));
        }
    }

    pub(super) fn led(&self) -> Vec<Arc<ArchivedPartition>> {
        let entries = self.entries.lock();
        Vec::from_iter(entries.values().map(|entry| Arc::clone(&entry.led)))
    }

    pub(super) fn status(&self) -> Vec<(Arc<Partition>, ArchiveStatus)> {
        let entries = self.entries.lock();
        let led = entries.values().map(|entry| &entry.led);
        led.map(|led| (Arc::clone(&led.partition), led.status.lock().clone()))
            .collect()
    }

    fn start_turn(
        &self,
        state: &Arc<RemoteDeps>,
        on_repaired: &RepairHandler,
        key: PartitionKey,
        turns: &mut JoinSet<Arc<ArchivedPartition>>,
    ) {
        let elected = elected(state, key);
        let mut entries = self.entries.lock();
        let term = |led: &ArchivedPartition| (led.epoch, led.generation);
        if entries.get(&key).map(|entry| term(&entry.led)) != elected.as_ref().map(term)
            && let Some(Entry {
                turn: Some(turn), ..
            }) = entries.remove(&key)
        {
            turn.abort();
        }
        let Some(elected) = elected else {
            return;
        };
        let entry = entries.entry(key).or_insert_with(|| Entry {
            led: Arc::new(elected),
            turn: None,
            is_due_again: false,
            manifest_bytes: None,
        });
        entry.is_due_again = entry.turn.is_some();
        let (state, led) = (Arc::clone(state), Arc::clone(&entry.led));
        entry.turn.get_or_insert_with(|| {
            let on_repaired = Arc::clone(on_repaired);
            turns.spawn(async move {
                if let Some(remote) = &state.manager {
                    ArchiveTurn {
                        state: &state,
                        remote,
                        led: &led,
                        on_repaired: &on_repaired,
                    }
                    .run()
                    .await;
                }
                led
            })
        });
    }

    fn on_turn_ended(&self, led: &Arc<ArchivedPartition>) {
        let key = led.partition.key();
        if let Some(entry) = self.entries.lock().get_mut(&key)
            && Arc::ptr_eq(&entry.led, led)
        {
            (entry.turn, entry.manifest_bytes) = (None, None);
            let mut archiver = led.archiver.lock();
            let bytes = u32::try_from(archiver.manifest_bytes()).unwrap_or(u32::MAX);
            match Arc::clone(&self.manifest_budget).try_acquire_many_owned(bytes) {
                Ok(permit) => entry.manifest_bytes = Some(permit),
                Err(_exhausted) => archiver.release_manifest(),
            }
            self.due.lock().extend(entry.is_due_again.then_some(key));
        }
    }

    /// Follows `remote.log.manager.copier.thread.pool.size`, and returns the new number of permits.
    fn resize(&self, state: &RemoteDeps, permits: usize) -> usize {
        let wanted = setting(
            &state.core.config,
            &state.core.image(),
            "remote.log.manager.copier.thread.pool.size",
        );
        let wanted = usize::try_from(wanted).unwrap_or(1);
        self.permits.add_permits(wanted.saturating_sub(permits));
        wanted.max(permits) - self.permits.forget_permits(permits.saturating_sub(wanted))
    }
}

impl RemoteLogManager {
    /// Runs a job that may wait for the partition's locks or for its disk.
    pub(super) async fn on_disk<T: Send + 'static>(
        &self,
        state: &RemoteDeps,
        partition: &Arc<Partition>,
        job: impl FnOnce(&Partition) -> T + Send + 'static,
    ) -> Result<T, ArchiveError> {
        if state.core.is_on_failed_disk(partition) {
            return Err(ArchiveError::NotLeader);
        }
        let directory = state
            .core
            .log_dirs
            .directory_of(partition.topic_partition());
        let partition = Arc::clone(partition);
        let queued = self
            .scheduler
            .run_on_disk(directory, move || job(&partition));
        let result = queued.map_err(|_stopped| ArchiveError::NotLeader)?.await;
        result.map_err(|_dropped| ArchiveError::Panicked)
    }
}

/// A new archiver, if this broker is elected for the partition and it uses the bucket. A pointer precedes every write
/// and is never removed, so an archiver that has written anything lasts for its whole epoch.
fn elected(state: &RemoteDeps, (topic_id, index): PartitionKey) -> Option<ArchivedPartition> {
    let image = state.core.image();
    let generation = image.remote_generation()?.current;
    let registration = image.partition(topic_id, index)?;
    let partition = state.core.partitions.get(topic_id, index)?;
    let uses_bucket = image.tiered_state(topic_id, index).is_some()
        || partition
            .settings()
            .tiering_mode
            .is_some_and(|mode| mode != TieringMode::Disabled);
    let epoch = registration.leader_epoch;
    (uses_bucket && registration.leader == Some(state.core.node_id())).then(|| ArchivedPartition {
        partition,
        epoch,
        generation,
        elected_at: state.core.clock.monotonic(),
        archiver: Mutex::new(PartitionArchiver::new(topic_id, generation, epoch)),
        status: Mutex::default(),
        restore_point: Mutex::default(),
        flush: Mutex::default(),
        failed_step: Mutex::default(),
    })
}

pub(super) async fn run(
    state: &Arc<RemoteDeps>,
    remote: &RemoteLogManager,
    on_repaired: &RepairHandler,
) {
    let scheduler = &remote.scheduler;
    let (mut turns, mut permits) = (JoinSet::new(), 0);
    let mut ticks = interval(remote.config.task_interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            _ = ticks.tick() => {
                permits = scheduler.resize(state, permits);
                scheduler.add_all();
                super::trim::trim_full_followers(state, remote);
            }
            () = scheduler.wake.notified() => {}
            Some(ended) = turns.join_next() => match ended {
                Ok(led) => scheduler.on_turn_ended(&led),
                Err(error) => assert!(error.is_cancelled(), "an archiver has panicked"),
            },
        }
        let due = std::mem::take(&mut *scheduler.due.lock());
        for key in due {
            scheduler.start_turn(state, on_repaired, key, &mut turns);
            remote.backfills.on_change(state, key);
        }
    }
}
