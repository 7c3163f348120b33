//! The registry's state on the leader of its topic: the log, replayed up to the high watermark.
//!
//! Other writers, such as a mirror, may append to the topic. So the state is never changed by a decision, only by replay.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use registry::RegistryState;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;
use tracing::debug;
use types::{LeaderEpoch, Offset};

use crate::coordinators::runtime::ShardLoadError;
use crate::executor::workers::WorkerPool;
use crate::partition::{DECOMPRESSED_BYTES_MAX, HighWatermarkListener, Partition};
use crate::state::BrokerState;

/// The most calls that wait for the thread.
const JOBS_MAX: usize = 4096;
const CHUNK_BYTES: usize = 1 << 20;
/// What other writers have appended is replayed at the next call. If that is later than this, compaction may have removed
/// a tombstone meanwhile, so the whole log is replayed again.
const BEHIND_MAX: Duration = Duration::from_mins(1);
/// Restored records may use schemas that the restore has lost. So many IDs stay unused, so that no other schema gets theirs.
const IDS_SKIPPED_BY_RESTORE: i32 = 10_000;

/// What a broker needs to serve the registry as the leader of its topic.
#[derive(Debug)]
pub(crate) struct SchemaRegistryLeader {
    /// A single thread, so that calls are decided in turn, and no schema takes time from the threads that serve clients.
    pub(crate) thread: WorkerPool,
    /// One change at a time, from its decision to its commit.
    pub(super) changing: Semaphore,
    /// Only that thread locks it.
    pub(super) loaded: Mutex<Option<LoadedRegistry>>,
    resignations: Arc<ResignationListener>,
}

impl Default for SchemaRegistryLeader {
    fn default() -> Self {
        Self {
            thread: WorkerPool::new("registry", 1, JOBS_MAX),
            changing: Semaphore::new(1),
            loaded: Mutex::default(),
            resignations: Arc::default(),
        }
    }
}

impl SchemaRegistryLeader {
    /// Brings the state in `slot` up to the high watermark, or loads it if it is missing or from an earlier election.
    pub(super) fn catch_up<'s>(
        &self,
        slot: &'s mut Option<LoadedRegistry>,
        partition: &Arc<Partition>,
        broker: &BrokerState,
    ) -> Result<&'s mut LoadedRegistry, ShardLoadError> {
        let now = broker.core.clock.monotonic();
        let mut loaded = match slot.take().filter(|loaded| loaded.is_current(partition)) {
            Some(loaded) => loaded,
            None => {
                let elected_epoch = partition.elected_epoch().ok_or(ShardLoadError::Resigned)?;
                let listening =
                    partition.listen(elected_epoch, Arc::clone(&self.resignations) as _)?;
                LoadedRegistry {
                    partition: Arc::downgrade(partition),
                    elected_epoch,
                    first_end_offset: listening.log_end_offset,
                    restored_ends: restored_ends(broker),
                    passed_restore_count: 0,
                    replayed: 0,
                    replayed_at: now,
                    state: RegistryState::default(),
                }
            }
        };
        let replayed = loaded.replay(partition, now);
        // A follower's log may be truncated, also while it is being read.
        if !loaded.is_current(partition) {
            return Err(ShardLoadError::Resigned);
        }
        replayed?;
        Ok(slot.insert(loaded))
    }

    #[cfg(test)]
    pub(crate) fn is_loaded(&self) -> bool {
        self.loaded.lock().is_some()
    }
}

fn restored_ends(broker: &BrokerState) -> Vec<Offset> {
    // Unlike the published image, this one is never older than the election.
    let image = broker.core.metadata_cache.coming();
    let partition = (image.topic(registry::TOPIC)).and_then(|topic| topic.partition(0));
    let ends = partition.iter().flat_map(|found| &found.restored_ends);
    ends.map(|end| end.end_offset).collect()
}

#[derive(Debug, Default)]
struct ResignationListener(Notify);

impl HighWatermarkListener for ResignationListener {
    /// The next call replays what is new.
    fn on_high_watermark(&self, _high_watermark: Offset) {}

    fn on_resigned(&self) {
        self.0.notify_one();
    }
}

/// Frees the registry's state whenever this broker stops leading its topic. Runs until `stop`.
pub(crate) async fn unload_on_resignation(state: Arc<BrokerState>, stop: CancellationToken) {
    let registry = &state.schema_registry;
    while stop
        .run_until_cancelled(registry.resignations.0.notified())
        .await
        .is_some()
    {
        let state = Arc::clone(&state);
        // If the queue is full, the first of the queued calls drops the state.
        drop(registry.thread.run(move || {
            state.schema_registry.loaded.lock().take_if(|loaded| {
                let partition = loaded.partition.upgrade();
                partition.is_none_or(|partition| !loaded.is_current(&partition))
            });
        }));
    }
}

/// The state for one election of this broker.
#[derive(Debug)]
pub(super) struct LoadedRegistry {
    partition: Weak<Partition>,
    pub(super) elected_epoch: LeaderEpoch,
    /// The log's end offset at the load. A former leader may have committed up to here.
    first_end_offset: Offset,
    /// The offsets at which restores have cut the log, and how many of them the replay has passed.
    restored_ends: Vec<Offset>,
    passed_restore_count: usize,
    /// The end (exclusive) of what is replayed.
    pub(super) replayed: Offset,
    /// The monotonic time of the last replay.
    replayed_at: Duration,
    pub(super) state: RegistryState,
}

impl LoadedRegistry {
    /// Whether this broker has led the partition without a break since the state was loaded.
    fn is_current(&self, partition: &Arc<Partition>) -> bool {
        self.partition.as_ptr() == Arc::as_ptr(partition)
            && partition.elected_epoch() == Some(self.elected_epoch)
    }

    /// Replays the log up to the high watermark.
    fn replay(&mut self, partition: &Partition, now: Duration) -> Result<(), ShardLoadError> {
        let high_watermark = partition.high_watermark();
        if high_watermark > self.replayed && now > self.replayed_at + BEHIND_MAX {
            (self.replayed, self.state) = (0, RegistryState::default());
            self.passed_restore_count = 0;
        }
        partition.scan(self.replayed..high_watermark, CHUNK_BYTES, |batch, from| {
            if batch.header.is_control() {
                return Ok(());
            }
            for record in batch.records(DECOMPRESSED_BYTES_MAX)? {
                let record = record?;
                let offset = batch.header.offset_at(record.offset_delta);
                self.pass_restores(offset);
                if offset >= from
                    && !self
                        .state
                        .replay(&record.key.unwrap_or_default(), record.value.as_deref())
                {
                    debug!(offset, "the schema registry skips a record of its topic");
                }
            }
            Ok::<_, ShardLoadError>(())
        })?;
        (self.replayed, self.replayed_at) = (self.replayed.max(high_watermark), now);
        self.pass_restores(self.replayed);
        Ok(())
    }

    fn pass_restores(&mut self, offset: Offset) {
        let passed = self.restored_ends.iter().filter(|end| **end <= offset);
        for _ in passed.skip(self.passed_restore_count) {
            self.state.skip_ids(IDS_SKIPPED_BY_RESTORE);
            self.passed_restore_count += 1;
        }
    }

    /// Whether the state has everything that former leaders have acknowledged.
    pub(super) fn is_complete(&self) -> bool {
        self.replayed >= self.first_end_offset
    }
}
