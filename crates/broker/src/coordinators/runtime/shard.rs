//! The lock around one [`ShardRuntime`], and its connection to the partition's high watermark.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering, fence};
use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::Guard;
use coordinator::runtime::{CoordinatorShard, CoordinatorTime, ShardContext, ShardRuntime};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tracing::error;
use types::{LeaderEpoch, Offset};

use super::load::RELOAD_BACKOFF;
use super::writer::BrokerPartitionWriter;
use super::{CoordinatorRuntime, SharedShard, nanos};
use crate::partition::{HighWatermarkListener, Partition, VerificationGuard};

/// A waiting client is the channel to its connection.
type BrokerShardRuntime<S> = ShardRuntime<S, oneshot::Sender<<S as CoordinatorShard>::Response>>;

/// The shard of one partition, from this broker's election until its resignation.
pub(crate) struct ShardHandle<S: SharedShard> {
    me: Weak<Self>,
    coordinator: Weak<CoordinatorRuntime<S>>,
    pub(crate) partition: Arc<Partition>,
    /// The leader epoch in which this broker became the leader.
    pub(crate) elected_epoch: LeaderEpoch,
    runtime: Mutex<BrokerShardRuntime<S>>,
    /// The highest high watermark that any thread has reported.
    seen_high_watermark: AtomicI64,
    /// The highest that the runtime has been given.
    applied_high_watermark: AtomicI64,
    has_resigned: AtomicBool,
    /// The runtime's next deadline in monotonic nanoseconds, or `u64::MAX`.
    due: AtomicU64,
}

impl<S: SharedShard> fmt::Debug for ShardHandle<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShardHandle")
            .field("partition", self.partition.topic_partition())
            .field("elected_epoch", &self.elected_epoch)
            .field("has_resigned", &self.has_resigned())
            .finish_non_exhaustive()
    }
}

impl<S: SharedShard> ShardHandle<S> {
    pub(super) fn new(
        coordinator: Weak<CoordinatorRuntime<S>>,
        partition: Arc<Partition>,
        elected_epoch: LeaderEpoch,
    ) -> Arc<Self> {
        let runtime = ShardRuntime::new(elected_epoch, RELOAD_BACKOFF, oneshot::Sender::is_closed);
        Arc::new_cyclic(|me| Self {
            me: me.clone(),
            coordinator,
            partition,
            elected_epoch,
            runtime: Mutex::new(runtime),
            seen_high_watermark: AtomicI64::new(0),
            applied_high_watermark: AtomicI64::new(0),
            has_resigned: AtomicBool::new(false),
            due: AtomicU64::new(u64::MAX),
        })
    }

    /// Runs an event under the shard's lock, then sends the responses that are ready and schedules the next deadline.
    /// Returns `None` if the shard has panicked.
    pub(crate) fn with_runtime<T>(
        &self,
        coordinator: &CoordinatorRuntime<S>,
        event: impl FnOnce(
            &mut BrokerShardRuntime<S>,
            &mut BrokerPartitionWriter<'_, S>,
            &ShardContext<'_, S::Settings>,
        ) -> T,
    ) -> Option<T> {
        let result = self.run_locked(coordinator, &mut self.runtime.lock(), event);
        self.catch_up(coordinator);
        result
    }

    /// Reads the runtime under the shard's lock. Returns `None` if the broker has resigned.
    pub(crate) fn inspect<T>(
        &self,
        coordinator: &CoordinatorRuntime<S>,
        read: impl FnOnce(&BrokerShardRuntime<S>) -> T,
    ) -> Option<T> {
        let result = {
            let runtime = self.runtime.lock();
            (!self.has_resigned()).then(|| read(&runtime))
        };
        self.catch_up(coordinator);
        result
    }

    fn run_locked<T>(
        &self,
        coordinator: &CoordinatorRuntime<S>,
        runtime: &mut BrokerShardRuntime<S>,
        event: impl FnOnce(
            &mut BrokerShardRuntime<S>,
            &mut BrokerPartitionWriter<'_, S>,
            &ShardContext<'_, S::Settings>,
        ) -> T,
    ) -> Option<T> {
        let core = &coordinator.core;
        let image = if coordinator.hooks.sees_coming_image {
            Guard::from_inner(core.metadata_cache.coming())
        } else {
            core.metadata_cache.newest()
        };
        let settings = coordinator.settings.load();
        let cx = ShardContext {
            now: CoordinatorTime {
                monotonic: core.clock.monotonic(),
                wall_ms: core.cluster_clock.now_ms(),
            },
            image: &image,
            settings: &**settings,
        };
        let mut writer = BrokerPartitionWriter {
            coordinator,
            shard: self,
            guard: VerificationGuard::UNASKED,
        };
        let result = catch_unwind(AssertUnwindSafe(|| {
            self.unload_if_resigned(runtime);
            let result = event(runtime, &mut writer, &cx);
            let high_watermark = self.high_watermark();
            (self.applied_high_watermark).store(high_watermark, Ordering::Relaxed);
            self.unload_if_resigned(runtime);
            runtime.on_high_watermark(&mut writer, &cx, high_watermark);
            result
        }));
        if result.is_err() {
            // After a panic the state in memory cannot be trusted, but the log can.
            let partition = self.partition.topic_partition();
            error!(%partition, "a coordinator shard panicked and will be reloaded from its log");
            runtime.discard();
            coordinator.load(self.shared(), RELOAD_BACKOFF);
        }
        for (client, response) in runtime.take_responses() {
            // Without a response the channel is dropped, which its receiver takes for `NOT_COORDINATOR`.
            drop(response.map(|response| client.send(response)));
        }
        let due = runtime.next_deadline();
        self.due
            .store(due.map_or(u64::MAX, nanos), Ordering::SeqCst);
        if let Some(due) = due {
            coordinator.wake_timers_by(due);
        }
        result.ok()
    }

    fn unload_if_resigned(&self, runtime: &mut BrokerShardRuntime<S>) {
        if self.has_resigned() {
            runtime.unload();
        }
    }

    /// Gives the runtime the latest high watermark, unless another thread holds the lock and will do so on leaving.
    ///
    /// The thread that moves the high watermark stores `seen_high_watermark` and then tries the lock. A thread that leaves
    /// unlocks and then reads `seen_high_watermark`. The fence makes at least one of them see the other.
    fn catch_up(&self, coordinator: &CoordinatorRuntime<S>) {
        loop {
            fence(Ordering::SeqCst);
            if self.high_watermark() <= self.applied_high_watermark.load(Ordering::Relaxed) {
                return;
            }
            let Some(mut runtime) = self.runtime.try_lock() else {
                return;
            };
            if self
                .run_locked(coordinator, &mut runtime, |_, _, _| ())
                .is_none()
            {
                return;
            }
        }
    }

    /// Fails the waiting clients and frees the shard's memory.
    pub(super) fn unload(&self, coordinator: &CoordinatorRuntime<S>) {
        self.has_resigned.store(true, Ordering::Release);
        self.with_runtime(coordinator, |_, _, _| ());
    }

    /// Whether this is the live shard of that partition and election.
    pub(super) fn is_of(&self, partition: &Arc<Partition>, elected_epoch: LeaderEpoch) -> bool {
        Arc::ptr_eq(&self.partition, partition)
            && self.elected_epoch == elected_epoch
            && !self.has_resigned()
    }

    pub(super) fn has_resigned(&self) -> bool {
        self.has_resigned.load(Ordering::Acquire)
    }

    pub(super) fn due(&self) -> Option<Duration> {
        let nanos = self.due.load(Ordering::SeqCst);
        (nanos != u64::MAX).then(|| Duration::from_nanos(nanos))
    }

    pub(crate) fn high_watermark(&self) -> Offset {
        self.seen_high_watermark.load(Ordering::Relaxed)
    }

    /// Another reference to this shard, for a queue.
    pub(crate) fn shared(&self) -> Option<Arc<Self>> {
        self.me.upgrade()
    }
}

impl<S: SharedShard> HighWatermarkListener for ShardHandle<S> {
    fn on_high_watermark(&self, high_watermark: Offset) {
        (self.seen_high_watermark).fetch_max(high_watermark, Ordering::Relaxed);
        if let Some(coordinator) = self.coordinator.upgrade() {
            self.catch_up(&coordinator);
        }
    }

    /// The partition's lock is held, so the timer task unloads the shard.
    fn on_resigned(&self) {
        self.has_resigned.store(true, Ordering::Release);
        if let Some(coordinator) = self.coordinator.upgrade() {
            coordinator.wake_timers();
        }
    }
}
