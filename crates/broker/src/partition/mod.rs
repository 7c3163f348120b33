//! The partitions on this broker: each one's log, its replication state, and the requests that wait for it.
//!
//! The work of Kafka's `ReplicaManager` is divided: [`map`] finds a partition, [`Partition`] appends and reads,
//! [`crate::observer`] makes it leader or follower, and [`crate::replica`] replicates it.
//!
//! A plain synchronous struct behind one short lock. The task of a connection calls it directly; there
//! is no task, channel or timer per partition.
//!
//! ```text
//!  produce ─► validate (no lock) ─► lock: leader? append, on_append ─► HW ─► pop waiters ─► unlock
//!  fetch   ─► lock: leader? offsets and a reader ─► unlock ─► read
//!  leader's stream   ─► lock: following that session? append ─► HW ─► wake readers ─► unlock
//!  follower's acks   ─► lock: on_ack ─► HW ─► pop waiters ─► unlock
//!  durable topic     ─► … append ─► queued for a sync ─► (thread) fdatasync ─► lock: HW ─► pop waiters
//! ```
//!
//! The crate `replication` makes the decisions. Its [`LocalReplica`] is behind that lock.
//!
//! # Locks
//!
//! Outermost first: the partition map, the partition's state, its log, the ready list of a connection to
//! a follower, a waiter. None is held across `.await`.

mod assign;
mod delete;
pub(crate) mod disk_space;
mod disk_work;
pub(crate) mod failed_partitions;
mod fetch;
mod flush;
mod follower;
mod health;
mod leader;
mod leader_transfer;
mod lost_ranges;
pub(crate) mod map;
mod mirror;
mod produce;
mod scan;
mod settings;
mod stable;
mod state_lock;
mod stats;
mod streams;
pub(crate) mod sync_queue;
mod tail;
mod tiered;
pub(crate) mod traffic;
mod transaction;
mod truncation;
pub(crate) mod unclaimed;
mod waits;

use std::fmt;
use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use metadata::TieredState;
use replication::{HighWatermarkAdvance, IsrWatch, LocalReplica, LogExtent, PartitionKey};
use storage::{Log, SharedLog};
use types::{LeaderEpoch, Offset, TopicId, TopicPartition};

use disk_space::DiskSpace;
use disk_work::{DurableLogStart, PartitionSyncState};
use failed_partitions::FailedPartitions;
use leader_transfer::EarlyAcks;
use stable::LastStableOffsetWatchers;
use state_lock::{PartitionStateGuard, PartitionStateLock};
use storage::OffsetRanges;
use streams::PendingWakeups;
use sync_queue::SyncQueue;
use tail::LogTailCache;
use traffic::BrokerTopicMetrics;
use waits::{AckQueue, AckWait, DeletionWaiters, FetchWatchers};

pub(crate) use assign::{EpochWrite, LocalPartitionAssignment, ReplicaNodeList};
pub(crate) use delete::{DeleteRecordsError, DeletionWaitGuard};
pub(crate) use disk_work::SyncTurnOutcome;
pub(crate) use fetch::{EpochEnd, PartitionAccessError, PartitionReadView};
pub(crate) use follower::FollowPartitionError;
pub(crate) use leader::ReplicationPayload;
pub(crate) use lost_ranges::LostRanges;
pub(crate) use produce::{
    AppendPrecheckError, CommitWait, PartitionAppendError, PartitionAppendInfo,
};
pub(crate) use settings::{BrokerTopicSettings, DECOMPRESSED_BYTES_MAX, TopicSettings};
pub(crate) use stats::PartitionLogStats;
pub(crate) use streams::{AckRoute, FollowerConnection, LateAcks, TaskWakeup};
pub(crate) use tail::TailBudget;
pub(crate) use tiered::ArchiveSource;
pub(crate) use transaction::{UnverifiedPartition, VerificationGuard};
pub(crate) use waits::{AckOutcome, DeletionWait, HighWatermarkListener, PendingAcks};

/// A partition of which this broker holds a replica. Shared by all connections.
pub(crate) struct Partition {
    topic_partition: TopicPartition,
    topic_id: TopicId,
    log: SharedLog,
    settings: ArcSwap<TopicSettings>,
    tiered_state: ArcSwapOption<TieredState>,
    /// The queue of the log's current directory.
    sync_queue: ArcSwap<SyncQueue>,
    load: traffic::PartitionTraffic,
    shared: PartitionDeps,
    state: PartitionStateLock,
}

/// What all partitions of a broker share.
#[derive(Clone, Debug)]
pub(crate) struct PartitionDeps {
    pub(crate) tail_budget: Arc<TailBudget>,
    pub(crate) disk_space: Arc<DiskSpace>,
    /// The sync queue of the directory in which the log was opened.
    pub(crate) sync_queue: Arc<SyncQueue>,
    /// The partitions whose ISR may change by time alone. The periodic ISR check covers these.
    pub(crate) isr_watch: Arc<IsrWatch>,
    /// The partitions to be retried, such as those that cannot begin to lead: see [`Partition::is_waiting_to_lead`].
    pub(crate) failed_partitions: Arc<FailedPartitions>,
    /// The counters that the partitions of the topic share.
    pub(crate) traffic: Arc<BrokerTopicMetrics>,
    pub(crate) events: Arc<events::EventRecorder>,
}

#[derive(Debug)]
struct State {
    replica: LocalReplica<FollowerConnection>,
    /// See [`Partition::election`].
    election: Option<(tokio::time::Instant, Offset)>,
    /// The last batches for the followers, while this broker leads.
    tail: LogTailCache,
    /// Notified when the high watermark moves. Set only for the partitions of coordinators.
    listener: Option<Arc<dyn HighWatermarkListener>>,
    acks: AckQueue,
    early_acks: EarlyAcks,
    syncs: PartitionSyncState,
    watchers: FetchWatchers,
    stable_watchers: LastStableOffsetWatchers,
    deletions: DeletionWaiters,
    kept_start: DurableLogStart,
    /// The start offset that a leader has last sent. A tiered follower may not have adopted it.
    leader_start: Offset,
    /// Whether the partition is queued for an ISR check.
    is_isr_queued: bool,
    /// The log is being cut, which waits for the disk: no thread may wait for it with this lock held.
    is_cutting: bool,
    health: Health,
}

/// Whether the replica can do its work, under the partition's lock.
#[derive(Debug, Default)]
struct Health {
    /// The log could not be written, for another reason than a full disk. The replica refuses to follow
    /// until it can be: once in sync it might be elected.
    is_unfit: bool,
    /// The last [`Partition::check_health`] found the log offline, or unable to store records or a leader epoch.
    is_out_of_service: bool,
    /// Another leader was asked for, and may be there already: nothing is served.
    is_suspended: bool,
    /// Whether the replica is elected, but its log has to be repaired from the bucket before it leads.
    awaits_repair: bool,
    /// The missing offsets that neither the leader nor any other reachable replica could supply to the last repair.
    unavailable: OffsetRanges,
    /// The end of the leader's log when this follower, whose own end is unknown, began to follow it.
    confirmed_at: Option<Offset>,
}

impl fmt::Debug for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Partition")
            .field("topic_partition", &self.topic_partition)
            .field("topic_id", &self.topic_id)
            .finish_non_exhaustive()
    }
}

impl Partition {
    /// A replica whose role is not known yet. `high_watermark` is the one that was checkpointed.
    pub(crate) fn new(
        topic_partition: TopicPartition,
        topic_id: TopicId,
        log: SharedLog,
        settings: Arc<TopicSettings>,
        high_watermark: Offset,
        shared: PartitionDeps,
    ) -> Self {
        let (start, end, syncs) = {
            let mut log = log.lock();
            let (start, end) = (log.log_start_offset(), log.log_end_offset());
            log.recall_markers(high_watermark.clamp(start, end));
            (start, end, PartitionSyncState::new(settings.sync, &mut log))
        };
        let key = (topic_id, topic_partition.partition);
        let high_watermark = high_watermark.clamp(start, end);
        let state = State {
            replica: LocalReplica::new(key, Arc::clone(&shared.isr_watch), high_watermark),
            tail: LogTailCache::new(Arc::clone(&shared.tail_budget)),
            election: None,
            listener: None,
            acks: AckQueue::default(),
            early_acks: EarlyAcks::default(),
            syncs,
            watchers: FetchWatchers::default(),
            stable_watchers: LastStableOffsetWatchers::new(Arc::clone(&log)),
            deletions: DeletionWaiters::default(),
            kept_start: DurableLogStart::new(start),
            leader_start: 0,
            is_isr_queued: false,
            is_cutting: false,
            health: Health::default(),
        };
        Self {
            topic_partition,
            topic_id,
            log,
            settings: ArcSwap::new(settings),
            tiered_state: ArcSwapOption::empty(),
            sync_queue: ArcSwap::new(Arc::clone(&shared.sync_queue)),
            load: traffic::PartitionTraffic::default(),
            shared,
            state: PartitionStateLock::new(state),
        }
    }

    pub(crate) fn topic_partition(&self) -> &TopicPartition {
        &self.topic_partition
    }

    pub(crate) fn topic_id(&self) -> TopicId {
        self.topic_id
    }

    /// The partition's key in maps.
    pub(crate) fn key(&self) -> PartitionKey {
        (self.topic_id, self.topic_partition.partition)
    }

    /// The log. Its lock comes after the partition's.
    pub(crate) fn log(&self) -> &SharedLog {
        &self.log
    }

    pub(crate) fn log_start_offset(&self) -> Offset {
        self.log.lock().log_start_offset()
    }

    pub(crate) fn settings(&self) -> Guard<Arc<TopicSettings>> {
        self.settings.load()
    }

    /// What this replica knows of the high watermark, for its checkpoint.
    pub(crate) fn high_watermark(&self) -> Offset {
        self.state.lock().replica.high_watermark()
    }

    /// The log has moved to the directory with this queue.
    pub(crate) fn set_sync_queue(&self, sync_queue: Arc<SyncQueue>) {
        self.sync_queue.store(sync_queue);
    }

    /// The topic's configuration changed.
    pub(crate) fn set_settings(&self, settings: Arc<TopicSettings>) {
        let rule = settings.sync;
        self.settings.store(settings);
        self.configure_log();
        self.set_sync_rule(rule);
        self.adopt_start();
    }
}

impl State {
    /// What follows from a change of the leader's state, which may have moved the high watermark; to be carried out without
    /// the lock.
    fn effects(&mut self, moved: Option<HighWatermarkAdvance>, wakes: PendingWakeups) -> Effects {
        let mut effects = Effects {
            wakes,
            ..Effects::default()
        };
        if let Some(moved) = moved {
            let bytes = self.watchers.on_readable(moved.is_everything);
            (self.stable_watchers).on_high_watermark(moved.high_watermark, bytes);
            effects.waits = self.acks.take_up_to(moved.high_watermark);
            effects.listener = self.listener.clone();
            effects.high_watermark = moved.high_watermark;
        }
        effects
    }

    /// Forgets the batches that every follower has taken that follows closely.
    fn release_tail(&mut self) {
        match self.replica.leading().and_then(|it| it.slowest()) {
            Some(offset) => self.tail.release(offset),
            None => self.tail.clear(),
        }
    }
}

type Waits = std::collections::VecDeque<AckWait>;

fn complete(waits: Waits, outcome: AckOutcome) {
    for wait in waits {
        wait.complete(outcome);
    }
}

/// What follows from a change of the state, to be carried out without its lock.
#[derive(Debug, Default)]
#[must_use = "clients and connections wait for it"]
struct Effects {
    waits: Waits,
    wakes: PendingWakeups,
    listener: Option<Arc<dyn HighWatermarkListener>>,
    /// For the listener.
    high_watermark: Offset,
}

impl Effects {
    fn carry_out(self) {
        complete(self.waits, AckOutcome::Committed);
        for connection in self.wakes {
            connection.wake();
        }
        if let Some(listener) = self.listener {
            listener.on_high_watermark(self.high_watermark);
        }
    }
}

/// Where the log stands.
fn position(log: &Log) -> LogExtent {
    LogExtent {
        log_start_offset: log.log_start_offset(),
        log_end_offset: log.log_end_offset(),
        last_epoch: log.latest_epoch(),
    }
}

/// A log's epochs, as replication asks for them.
struct History<'a>(&'a Log);

impl replication::EpochHistory for History<'_> {
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        self.0.end_offset_for_epoch(epoch)
    }
}

#[cfg(test)]
mod tests;
