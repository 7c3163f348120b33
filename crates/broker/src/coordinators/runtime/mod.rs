//! Runs the shards of a coordinator: one for each partition of its topic that this broker leads.
//!
//! [`coordinator::runtime`] has the lifecycle of a shard. This module adds the locks, the threads and the log. A request is
//! handled on the task of its connection, which also appends. One task runs the timers of all shards of a coordinator.
//!
//! # Locks
//!
//! The map of shards is locked only for a lookup. A shard's lock is taken before its partition's and before the lease's,
//! which are never held together, and no thread holds the locks of two shards. The thread that moves a high watermark,
//! usually that of a follower's connection, never waits for a shard: see [`ShardHandle::catch_up`].

mod load;
mod shard;
mod topic_creation;
mod writer;

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::ArcSwap;
use config::server::ServerConfig;
use coordinator::runtime::CoordinatorShard;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use metadata::{MetadataDelta, MetadataImage};
use parking_lot::{Mutex, RwLock};
use security::acl::ResourceKind;
use tokio::sync::{Notify, oneshot};
use tokio::task::yield_now;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use types::{ErrorCode, NodeId, PartitionIndex};

use self::load::LoadQueue;
pub(crate) use self::load::ShardLoadError;
pub(crate) use self::shard::ShardHandle;
pub(crate) use self::writer::{BatchWriteError, batch_of};
use crate::broker_core::BrokerCore;
use crate::coordinators::BrokerCoordinators;
use crate::partition::{HighWatermarkListener, Partition, VerificationGuard};

/// The timer task wakes up at least this often. Nothing depends on that: it only limits the harm of a lost wakeup.
const SLEEP_MAX: Duration = Duration::from_mins(1);

impl BrokerCore {
    /// Whether it is certain that no other broker has become the partition's leader.
    pub(crate) fn has_leader_lease(&self, partition: &Partition) -> bool {
        self.lease.is_valid(&*self.clock, &self.metadata_cache)
            && !partition.is_leadership_suspended()
    }
}

/// A coordinator's internal topic: how it is created, and how `FindCoordinator` maps keys to its leaders.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CoordinatorTopic {
    pub(crate) name: &'static str,
    /// The key type in `FindCoordinator`.
    pub(crate) key_type: i8,
    /// The kind of resource on which a client needs `Describe` for a key. On the cluster it needs `ClusterAction` instead.
    pub(crate) resource_kind: ResourceKind,
    pub(crate) partition_for: fn(&MetadataImage, &str) -> Option<PartitionIndex>,
    pub(crate) partition_count: i32,
    pub(crate) replication_factor_key: &'static str,
    pub(crate) segment_bytes: i32,
    /// How much of the log a load reads at a time.
    pub(crate) load_buffer_bytes: i32,
    /// The topic configs that determine how obsolete records are removed.
    pub(crate) cleanup_configs: &'static [(&'static str, &'static str)],
}

impl CoordinatorTopic {
    /// The topic of `S`, with the sizes that are configured for `__consumer_offsets`.
    pub(crate) const fn of<S: CoordinatorShard>(
        config: &ServerConfig,
        key_type: i8,
        resource_kind: ResourceKind,
    ) -> Self {
        Self {
            name: S::TOPIC,
            key_type,
            resource_kind,
            partition_for: S::partition_for,
            partition_count: config.offsets.offsets_topic_num_partitions,
            replication_factor_key: "offsets.topic.replication.factor",
            segment_bytes: config.offsets.offsets_topic_segment_bytes,
            load_buffer_bytes: config.offsets.offsets_load_buffer_size,
            cleanup_configs: &[("cleanup.policy", "compact")],
        }
    }

    /// The key's coordinator: the leader of its partition.
    pub(crate) fn leader_for(&self, image: &MetadataImage, key: &str) -> Option<NodeId> {
        let index = (self.partition_for)(image, key)?;
        image.topic(self.name)?.partition(index)?.leader
    }
}

/// A [`CoordinatorShard`] that the broker's threads can share. Implemented for every such shard.
pub(crate) trait SharedShard:
    CoordinatorShard<Response: Send, Settings: Send + Sync> + Send
{
}

impl<S: CoordinatorShard<Response: Send, Settings: Send + Sync> + Send> SharedShard for S {}

type ActionHandler<S> =
    Box<dyn Fn(&ShardHandle<S>, <S as CoordinatorShard>::Action<'_>) + Send + Sync>;
type BackgroundTask = fn(&Arc<BrokerCoordinators>) -> BoxFuture<'_, ()>;

/// What a coordinator may add to its runtime. By default it adds nothing.
pub(crate) struct CoordinatorHooks<S: SharedShard> {
    /// Carries out a shard's action, under the shard's lock. Required if the shard has actions.
    pub(crate) perform: Option<ActionHandler<S>>,
    /// Returns new settings if the delta may have changed them.
    pub(crate) reconfigure:
        fn(&ServerConfig, &MetadataImage, &MetadataDelta) -> Option<S::Settings>,
    /// Shards see the [coming image](crate::metadata_cache::MetadataCache::coming) instead of the published one.
    pub(crate) sees_coming_image: bool,
    /// Loops that run beside the timers until the broker stops.
    pub(crate) tasks: &'static [BackgroundTask],
}

impl<S: SharedShard> Default for CoordinatorHooks<S> {
    fn default() -> Self {
        Self {
            perform: None,
            reconfigure: |_, _, _| None,
            sees_coming_image: false,
            tasks: &[],
        }
    }
}

/// A [`CoordinatorRuntime`] without its shard type, as an element of [`BrokerCoordinators::runtimes`].
pub(crate) trait AnyCoordinator: Debug + Send + Sync {
    fn topic(&self) -> &CoordinatorTopic;

    /// Runs the timers and the background tasks until `stop`.
    fn run(
        self: Arc<Self>,
        state: Arc<BrokerCoordinators>,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()>;

    /// Unloads all shards for good, and rejects waiting and later requests with `NOT_COORDINATOR`.
    ///
    /// A broker that shuts down calls this before it gives up its leaderships. Otherwise it could return stale state while
    /// the next coordinator already accepts writes.
    fn close(&self);

    /// Makes the clients look for the coordinator again if they wait for a shard that cannot commit.
    fn redirect_waiting_clients(&self);

    /// The partition has a new role. Starts a load if this broker has become the leader of one of the topic's partitions.
    fn on_assigned(&self, partition: &Arc<Partition>);

    /// A new image has been published.
    fn on_image(&self, delta: &MetadataDelta);

    /// Stops or resumes the start of loads. They are held while a feature level changes: a partition that this broker is
    /// elected for by the same image must not be loaded by the old level's rules, because its previous leader may have
    /// handed groups over already.
    fn hold_loads(&self, is_held: bool);
}

/// All shards of one coordinator on this broker.
pub(crate) struct CoordinatorRuntime<S: SharedShard> {
    me: Weak<Self>,
    pub(crate) core: Arc<BrokerCore>,
    topic: CoordinatorTopic,
    hooks: CoordinatorHooks<S>,
    pub(crate) settings: ArcSwap<S::Settings>,
    shards: RwLock<BTreeMap<PartitionIndex, Arc<ShardHandle<S>>>>,
    loads: Mutex<LoadQueue<S>>,
    /// Notified after each load.
    pub(crate) shard_loaded: Notify,
    /// When the timer task wakes up, in monotonic nanoseconds. It is `u64::MAX` while the task scans the shards, so that
    /// a deadline that is set meanwhile is not missed.
    sleeps_until: AtomicU64,
    wake_timers: Notify,
    is_closed: AtomicBool,
}

impl<S: SharedShard> Debug for CoordinatorRuntime<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CoordinatorRuntime")
            .field("topic", &S::TOPIC)
            .finish_non_exhaustive()
    }
}

impl<S: SharedShard> CoordinatorRuntime<S> {
    pub(crate) fn new(
        core: &Arc<BrokerCore>,
        topic: CoordinatorTopic,
        settings: S::Settings,
        hooks: CoordinatorHooks<S>,
    ) -> Arc<Self> {
        Arc::new_cyclic(|me| Self {
            me: me.clone(),
            core: Arc::clone(core),
            topic,
            hooks,
            settings: ArcSwap::from_pointee(settings),
            shards: RwLock::default(),
            loads: Mutex::default(),
            shard_loaded: Notify::new(),
            sleeps_until: AtomicU64::new(u64::MAX),
            wake_timers: Notify::new(),
            is_closed: AtomicBool::new(false),
        })
    }

    /// Passes a request to the shard of its key. `guard` is needed for an append inside a transaction. The receiver fails
    /// if the shard is unloaded before it responds, which means `NOT_COORDINATOR`.
    ///
    /// # Errors
    /// The request was rejected before the shard handled it.
    pub(crate) fn handle(
        &self,
        key: &str,
        request: S::Request<'_>,
        guard: VerificationGuard,
    ) -> Result<oneshot::Receiver<S::Response>, ErrorCode> {
        let index = S::partition_for(&self.core.metadata_cache.newest(), key);
        let shard = index.and_then(|index| self.shard(index));
        let shard = shard.ok_or(ErrorCode::NotCoordinator)?;
        let (client, response) = oneshot::channel();
        let handled = shard.with_runtime(self, |runtime, writer, cx| {
            writer.guard = guard;
            runtime.handle(writer, cx, request, client)
        });
        handled.ok_or(ErrorCode::NotCoordinator)??;
        Ok(response)
    }

    /// The shard of that partition, unless the runtime is closed.
    pub(crate) fn shard(&self, index: PartitionIndex) -> Option<Arc<ShardHandle<S>>> {
        let shard = self.shards.read().get(&index).cloned();
        shard.filter(|_| !self.is_closed())
    }

    pub(crate) fn shards(&self) -> Vec<Arc<ShardHandle<S>>> {
        self.shards.read().values().cloned().collect()
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::SeqCst)
    }

    /// Makes the timer task scan the shards now.
    pub(crate) fn wake_timers(&self) {
        self.wake_timers.notify_one();
    }

    fn wake_timers_by(&self, due: Duration) {
        if nanos(due) < self.sleeps_until.load(Ordering::SeqCst) {
            self.wake_timers();
        }
    }

    async fn run_timers(&self, stop: CancellationToken) {
        loop {
            self.sleeps_until.store(u64::MAX, Ordering::SeqCst);
            self.remove_resigned();
            let next = self.run_due_timers().await;
            let now = self.core.clock.monotonic();
            let next = next.map_or(now + SLEEP_MAX, |next| next.min(now + SLEEP_MAX));
            self.sleeps_until.store(nanos(next), Ordering::SeqCst);
            tokio::select! {
                () = stop.cancelled() => return,
                () = self.wake_timers.notified() => {}
                () = sleep(next.saturating_sub(now)) => {}
            }
            // A burst of deadlines must not starve the other tasks of this thread.
            yield_now().await;
        }
    }

    /// Returns the next deadline.
    async fn run_due_timers(&self) -> Option<Duration> {
        let now = self.core.clock.monotonic();
        let shards = self.shards();
        for shard in &shards {
            if shard.due().is_some_and(|due| due <= now) {
                shard.with_runtime(self, |runtime, writer, cx| runtime.on_timer(writer, cx));
                // A new topic makes the groups of all shards match their regular expressions at the same moment.
                yield_now().await;
            }
        }
        let deadlines = shards.iter().filter_map(|shard| shard.due());
        deadlines.chain(self.start_delayed_loads(now)).min()
    }

    fn remove_resigned(&self) {
        if !self
            .shards
            .read()
            .values()
            .any(|shard| shard.has_resigned())
        {
            return;
        }
        let resigned: Vec<_> = (self.shards.write())
            .extract_if(.., |_, shard| shard.has_resigned())
            .collect();
        resigned.iter().for_each(|(_, shard)| shard.unload(self));
    }
}

impl<S: SharedShard> AnyCoordinator for CoordinatorRuntime<S> {
    fn topic(&self) -> &CoordinatorTopic {
        &self.topic
    }

    fn run(
        self: Arc<Self>,
        state: Arc<BrokerCoordinators>,
        stop: CancellationToken,
    ) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            // In a `select!` each future would be polled for the wakeups of the others, and markers cause thousands a second.
            let mut loops = FuturesUnordered::new();
            loops.push(self.run_timers(stop).boxed());
            for task in self.hooks.tasks {
                loops.push(task(&state));
            }
            loops.next().await;
        })
    }

    fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        self.shards().iter().for_each(|shard| shard.unload(self));
    }

    fn redirect_waiting_clients(&self) {
        for shard in self.shards() {
            if shard.partition.lacks_in_sync_follower() {
                shard.with_runtime(self, |runtime, _writer, _cx| runtime.reject_waiting());
            }
        }
    }

    fn on_assigned(&self, partition: &Arc<Partition>) {
        if *partition.topic_partition().topic != *S::TOPIC {
            return;
        }
        let index = partition.topic_partition().partition;
        let Some(elected_epoch) = partition.elected_epoch() else {
            // A shard that is queued for loading has no listener on its partition yet, so it must be resigned here.
            let known = self.shards.read().get(&index).cloned();
            if let Some(shard) = known.filter(|shard| Arc::ptr_eq(&shard.partition, partition)) {
                shard.on_resigned();
            }
            return;
        };
        let shard = {
            let mut shards = self.shards.write();
            let known = shards.get(&index);
            if self.is_closed() || known.is_some_and(|shard| shard.is_of(partition, elected_epoch))
            {
                return;
            }
            // A shard of an earlier election has resigned. Dropping it fails its waiting clients.
            let shard = ShardHandle::new(self.me.clone(), Arc::clone(partition), elected_epoch);
            shards.insert(index, Arc::clone(&shard));
            shard
        };
        self.load(Some(shard), Duration::ZERO);
    }

    fn on_image(&self, delta: &MetadataDelta) {
        let image = self.core.metadata_cache.newest();
        if let Some(settings) = (self.hooks.reconfigure)(&self.core.config, &image, delta) {
            self.settings.store(Arc::new(settings));
        }
        if delta.topics.is_empty() && !delta.features {
            return;
        }
        for shard in self.shards() {
            shard.with_runtime(self, |runtime, writer, cx| {
                runtime.on_metadata(writer, cx, delta);
            });
        }
    }

    fn hold_loads(&self, is_held: bool) {
        self.loads.lock().is_held = is_held;
        self.start_loads();
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}
