//! Replays the logs of shards on worker threads.
//!
//! Clients wait for the load after their coordinator has failed. The log is therefore read in large chunks, and only a few
//! logs at a time, so that the first shards become active soon.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use coordinator::runtime::{ReplayEntry, read_entries};
use protocol::records::BatchError;
use storage::ReadError;
use tracing::{debug, error, info, warn};
use types::Offset;

use super::{CoordinatorRuntime, ShardHandle, SharedShard};
use crate::partition::{HighWatermarkListener, PartitionAccessError};

/// The most logs of one coordinator that are loaded at once.
const LOADS_MAX: usize = 2;
/// The delay before a reload that follows a failed load, a panic, or a repeated failure to append.
pub(super) const RELOAD_BACKOFF: Duration = Duration::from_secs(5);
const CLUSTER_TIME_POLL: Duration = Duration::from_millis(100);

/// Why a log was not read to its end.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ShardLoadError {
    /// The leadership has moved, which is normal.
    #[error("this broker is no longer the leader")]
    Resigned,
    #[error("the replay panicked")]
    Panicked,
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Batch(#[from] BatchError),
}

impl From<PartitionAccessError> for ShardLoadError {
    fn from(_denied: PartitionAccessError) -> Self {
        Self::Resigned
    }
}

/// The shards that wait for a load. Its lock is held briefly, and no other is taken under it.
pub(super) struct LoadQueue<S: SharedShard> {
    ready: VecDeque<Arc<ShardHandle<S>>>,
    /// Shards with the monotonic time at which they become ready.
    delayed: Vec<(Duration, Arc<ShardHandle<S>>)>,
    thread_count: usize,
    pub(super) is_held: bool,
}

impl<S: SharedShard> Default for LoadQueue<S> {
    fn default() -> Self {
        Self {
            ready: VecDeque::new(),
            delayed: Vec::new(),
            thread_count: 0,
            is_held: false,
        }
    }
}

impl<S: SharedShard> CoordinatorRuntime<S> {
    /// Loads the shards after `delay`, as soon as a thread is free.
    pub(super) fn load(
        &self,
        shards: impl IntoIterator<Item = Arc<ShardHandle<S>>>,
        delay: Duration,
    ) {
        if delay.is_zero() {
            self.loads.lock().ready.extend(shards);
            return self.start_loads();
        }
        let due = self.core.clock.monotonic() + delay;
        let shards = shards.into_iter().map(|shard| (due, shard));
        self.loads.lock().delayed.extend(shards);
        self.wake_timers_by(due);
    }

    /// Starts the delayed loads that are due, and returns when the next one is.
    pub(super) fn start_delayed_loads(&self, now: Duration) -> Option<Duration> {
        {
            let queue = &mut *self.loads.lock();
            queue.delayed.retain(|(_, shard)| !shard.has_resigned());
            let due = queue.delayed.extract_if(.., |(due, _)| *due <= now);
            queue.ready.extend(due.map(|(_, shard)| shard));
        }
        self.start_loads();
        self.loads.lock().delayed.iter().map(|(due, _)| *due).min()
    }

    /// Starts a thread for each ready shard, up to [`LOADS_MAX`].
    pub(super) fn start_loads(&self) {
        let wanted = {
            let mut queue = self.loads.lock();
            let ready = if queue.is_held { 0 } else { queue.ready.len() };
            let wanted = ready.min(LOADS_MAX - queue.thread_count);
            queue.thread_count += wanted;
            wanted
        };
        for _ in 0..wanted {
            let me = self.me.clone();
            let job = move || me.upgrade().map(|runtime| runtime.load_ready());
            if self.core.workers.run(job).is_ok() {
                continue;
            }
            // The broker is stopping, or its workers are overloaded. Retry later, unless another thread drains the queue.
            let mut queue = self.loads.lock();
            queue.thread_count -= 1;
            if queue.thread_count == 0 {
                let left = std::mem::take(&mut queue.ready);
                drop(queue);
                self.load(left, RELOAD_BACKOFF);
            }
        }
    }

    fn load_ready(&self) {
        loop {
            let mut queue = self.loads.lock();
            let is_held = queue.is_held;
            let Some(shard) = queue.ready.pop_front_if(|_| !is_held) else {
                queue.thread_count -= 1;
                return;
            };
            drop(queue);
            self.load_one(shard);
        }
    }

    fn load_one(&self, shard: Arc<ShardHandle<S>>) {
        if self.core.cluster_clock.delays_stamps() {
            return self.load([shard], CLUSTER_TIME_POLL);
        }
        let (partition, elected_epoch) = (shard.partition.topic_partition(), shard.elected_epoch);
        let started = self.core.clock.monotonic();
        // A panic over one log must not keep the others from being loaded.
        let replayed = catch_unwind(AssertUnwindSafe(|| self.replay(&shard)));
        match replayed.unwrap_or(Err(ShardLoadError::Panicked)) {
            Ok(end_offset) => {
                let took_ms = self
                    .core
                    .clock
                    .monotonic()
                    .saturating_sub(started)
                    .as_millis();
                debug!(%partition, %elected_epoch, end_offset, took_ms, "loaded a coordinator shard");
                self.shard_loaded.notify_one();
            }
            Err(ShardLoadError::Resigned) => {
                // If the listener was not registered yet, the shard has missed `on_resigned` and would respond with
                // COORDINATOR_LOAD_IN_PROGRESS for ever.
                shard.on_resigned();
                info!(%partition, %elected_epoch, "stopped loading a coordinator shard: another broker is the leader");
            }
            Err(error) => {
                error!(%partition, %error, "failed to load a coordinator shard; retrying in a few seconds");
                self.load([shard], RELOAD_BACKOFF);
            }
        }
    }

    /// Replays the whole log into a new shard and returns the log's end offset. Nothing else appends meanwhile.
    fn replay(&self, handle: &Arc<ShardHandle<S>>) -> Result<Offset, ShardLoadError> {
        let listener: Arc<dyn HighWatermarkListener> = Arc::clone(handle) as _;
        let listening = handle.partition.listen(handle.elected_epoch, listener)?;
        handle.on_high_watermark(listening.high_watermark);
        let (partition, end_offset) =
            (handle.partition.topic_partition(), listening.log_end_offset);
        let mut shard = S::new(partition.partition, &self.core.metadata_cache.newest());
        // This image is not older than the election, and lacks the partitions that are added during the replay.
        let image = self.core.metadata_cache.coming();
        self.scan(handle, end_offset, |entry| {
            if let Err(error) = shard.replay(entry) {
                warn!(%partition, %error, "skipping a coordinator record that cannot be decoded");
            }
        })?;
        shard.finish_replay(&image);
        handle.with_runtime(self, |runtime, writer, cx| {
            runtime.on_loaded(writer, cx, shard, end_offset);
        });
        Ok(end_offset)
    }

    /// Calls `act` with each entry of the shard's log below `end_offset`. It may wait for the disk.
    pub(crate) fn scan(
        &self,
        shard: &ShardHandle<S>,
        end_offset: Offset,
        mut act: impl FnMut(ReplayEntry<'_>),
    ) -> Result<(), ShardLoadError> {
        let chunk_bytes = usize::try_from(self.topic.load_buffer_bytes).unwrap_or(1);
        shard
            .partition
            .scan(0..end_offset, chunk_bytes, |batch, from| {
                if shard.has_resigned() {
                    return Err(ShardLoadError::Resigned);
                }
                Ok(read_entries(batch, from, &mut act)?)
            })
    }
}
