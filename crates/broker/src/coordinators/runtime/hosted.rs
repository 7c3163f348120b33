//! One shard on this broker, for as long as it leads the shard's partition.
//!
//! What is decided is the [`Coordinator`]'s matter; here is its lock.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering, fence};
use std::sync::{Arc, Weak};
use std::time::Duration;

use coordinator::host::Refusal;
use parking_lot::Mutex;
use tracing::error;
use types::{LeaderEpoch, Offset, PartitionIndex};

use super::alarm::nanos;
use super::{LoadError, Shards};
use crate::partition::{HighWatermarkListener, MayNot, Partition};

/// Groups, or transactions: what their shards are, and how they are told of what happens to their partitions.
pub(crate) trait Coordinator: Sized + Send + Sync + 'static {
    /// The state machine of one partition.
    type Shard: Send;
    /// Whose partitions keep the shards.
    const TOPIC: &'static str;

    fn shards(&self) -> &Shards<Self>;

    /// A shard whose log is going to be read.
    fn loading(index: PartitionIndex, led_since: LeaderEpoch) -> Self::Shard;

    /// Reads the log up to `end_offset` (exclusive), and gives the shard what it says. On a worker thread.
    fn load(&self, hosted: &Hosted<Self>, end_offset: Offset) -> Result<(), LoadError>;

    /// Everything below is committed. Returns when [`Coordinator::on_time`] has something to do. Monotonic.
    fn on_high_watermark(
        &self,
        hosted: &Hosted<Self>,
        shard: &mut Self::Shard,
        high_watermark: Offset,
    ) -> Option<Duration>;

    /// Something is due.
    fn on_time(&self, hosted: &Hosted<Self>);

    /// What is in memory is dropped; the log will be read once more.
    fn forget(&self, hosted: &Hosted<Self>, shard: &mut Self::Shard);

    /// Nothing is decided any more, and clients that wait are sent away.
    fn end(&self, hosted: &Hosted<Self>, shard: &mut Self::Shard);
}

/// A shard and the partition that keeps it. Shared; its lock comes before the partition's.
pub(crate) struct Hosted<C: Coordinator> {
    me: Weak<Self>,
    coordinator: Weak<C>,
    pub(crate) partition: Arc<Partition>,
    /// The epoch in which this broker began to lead the partition.
    pub(crate) led_since: LeaderEpoch,
    shard: Mutex<C::Shard>,
    /// The newest high watermark that a thread has seen.
    seen_high_watermark: AtomicI64,
    /// The newest that the shard has heard of. Both are followed by a fence, see [`Hosted::catch_up`].
    applied_high_watermark: AtomicI64,
    /// This broker does not lead the partition any more. For good.
    is_over: AtomicBool,
    /// When the shard wants to be looked at, in monotonic nanoseconds; `u64::MAX` for never.
    due: AtomicU64,
    /// When an append has last failed. Monotonic. Innermost lock.
    pub(super) failed_at: Mutex<Option<Duration>>,
}

impl<C: Coordinator> fmt::Debug for Hosted<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hosted")
            .field("partition", self.partition.topic_partition())
            .field("led_since", &self.led_since)
            .field("is_over", &self.is_over())
            .finish_non_exhaustive()
    }
}

impl<C: Coordinator> Hosted<C> {
    pub(super) fn new(
        coordinator: Weak<C>,
        partition: Arc<Partition>,
        led_since: LeaderEpoch,
    ) -> Arc<Self> {
        let index = partition.topic_partition().partition;
        Arc::new_cyclic(|me| Self {
            me: me.clone(),
            coordinator,
            partition,
            led_since,
            shard: Mutex::new(C::loading(index, led_since)),
            seen_high_watermark: AtomicI64::new(0),
            applied_high_watermark: AtomicI64::new(0),
            is_over: AtomicBool::new(false),
            due: AtomicU64::new(u64::MAX),
            failed_at: Mutex::new(None),
        })
    }

    /// Whether it is that partition's, in that epoch, and not over.
    pub(super) fn is_of(&self, partition: &Arc<Partition>, led_since: LeaderEpoch) -> bool {
        Arc::ptr_eq(&self.partition, partition) && self.led_since == led_since && !self.is_over()
    }

    pub(super) fn is_over(&self) -> bool {
        self.is_over.load(Ordering::Acquire)
    }

    /// When [`Coordinator::on_time`] has something to do. Monotonic.
    pub(super) fn due(&self) -> Option<Duration> {
        let nanos = self.due.load(Ordering::SeqCst);
        (nanos != u64::MAX).then(|| Duration::from_nanos(nanos))
    }

    /// Runs `act` on the shard, and then whatever follows: answers leave, deadlines are noted. `None` if
    /// that has panicked.
    pub(crate) fn visit<T>(
        &self,
        coordinator: &C,
        act: impl FnOnce(&mut C::Shard) -> T,
    ) -> Option<T> {
        let result = self.guarded(coordinator, &mut self.shard.lock(), act);
        self.catch_up(coordinator);
        result
    }

    /// What is in memory after a panic is suspect; what is in the log is not. So the shard is loaded
    /// anew, and all others go on.
    fn guarded<T>(
        &self,
        coordinator: &C,
        shard: &mut C::Shard,
        act: impl FnOnce(&mut C::Shard) -> T,
    ) -> Option<T> {
        let acted = catch_unwind(AssertUnwindSafe(|| {
            if self.is_over() {
                coordinator.end(self, shard);
            }
            let result = act(shard);
            self.finish(coordinator, shard);
            result
        }));
        if acted.is_err() {
            let partition = self.partition.topic_partition();
            error!(%partition, "a coordinator's decision panicked; its log is loaded anew");
            coordinator.forget(self, shard);
            self.due.store(u64::MAX, Ordering::SeqCst);
            coordinator.shards().load_later(self.shared());
        }
        acted.ok()
    }

    /// The shard hears of the newest high watermark, unless another thread has its lock, which will then do this.
    ///
    /// A thread that moved it stores `seen_high_watermark` and then tries the lock; one that leaves unlocks and then
    /// looks at `seen_high_watermark`. The fences between make one of the two see the other.
    fn catch_up(&self, coordinator: &C) {
        loop {
            fence(Ordering::SeqCst);
            if self.high_watermark() <= self.applied_high_watermark.load(Ordering::Relaxed) {
                return;
            }
            let Some(mut shard) = self.shard.try_lock() else {
                return;
            };
            let caught_up = self.guarded(coordinator, &mut shard, |_shard| ());
            if caught_up.is_none() {
                return;
            }
        }
    }

    /// What has to be done before the lock is given back.
    fn finish(&self, coordinator: &C, shard: &mut C::Shard) {
        let high_watermark = self.high_watermark();
        self.applied_high_watermark
            .store(high_watermark, Ordering::Relaxed);
        if self.is_over() {
            coordinator.end(self, shard);
        }
        let due = coordinator.on_high_watermark(self, shard, high_watermark);
        self.due
            .store(due.map_or(u64::MAX, nanos), Ordering::SeqCst);
        if let Some(due) = due {
            coordinator.shards().alarm.set(due);
        }
    }

    /// Another handle, for a queue.
    pub(crate) fn shared(&self) -> Option<Arc<Self>> {
        self.me.upgrade()
    }

    /// Whether the partition would take records now.
    pub(crate) fn may_write(&self) -> Result<(), MayNot> {
        self.partition.may_append(self.led_since)
    }

    /// Looks at the shard, if it is not over.
    pub(crate) fn look<T>(&self, coordinator: &C, look: impl FnOnce(&C::Shard) -> T) -> Option<T> {
        let seen = {
            let shard = self.shard.lock();
            (!self.is_over()).then(|| look(&shard))
        };
        self.catch_up(coordinator);
        seen
    }

    /// The newest high watermark that is known here.
    pub(crate) fn high_watermark(&self) -> Offset {
        self.seen_high_watermark.load(Ordering::Relaxed)
    }

    /// Clients that wait are told to look elsewhere, and the memory is given back. Nothing is decided any more.
    pub(super) fn end(&self, coordinator: &C) {
        self.is_over.store(true, Ordering::Release);
        self.visit(coordinator, |_shard| ());
    }
}

impl From<MayNot> for Refusal {
    fn from(why: MayNot) -> Self {
        match why {
            MayNot::NotLeader => Self::NotHere,
            MayNot::TooFewInSync | MayNot::NoRoom => Self::CannotWrite,
        }
    }
}

impl<C: Coordinator> HighWatermarkListener for Hosted<C> {
    fn on_high_watermark(&self, high_watermark: Offset) {
        self.seen_high_watermark
            .fetch_max(high_watermark, Ordering::Relaxed);
        if let Some(coordinator) = self.coordinator.upgrade() {
            self.catch_up(&coordinator);
        }
    }

    fn on_resigned(&self) {
        self.is_over.store(true, Ordering::Release);
        if let Some(coordinator) = self.coordinator.upgrade() {
            coordinator.shards().alarm.ring();
        }
    }
}
