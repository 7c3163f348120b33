//! One share partition on its leader: the lock around [`SharePartition`], and the work that follows from its changes.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Waker};
use std::time::Duration;

use delivery::{
    AcknowledgeError, AcknowledgementBatch, ReadSizeEstimate, ShareMemberId, SharePartition,
    WriteId,
};
use parking_lot::{Mutex, MutexGuard};
use protocol::messages::write_share_group_state::{PartitionData, StateBatch};
use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot};
use tracing::debug;
use types::{ErrorCode, LeaderEpoch, Offset, SharePartitionKey};

use super::log_chunk::LogChunk;
use super::reports::EventLimiter;
use super::sessions::ShareSession;
use super::settings::CachedSettings;
use super::{SharePartitionManager, dead_letters, load};
use crate::coordinators::share_state::persister;
use crate::executor::purgatory::{DelayedOperation, PurgatoryGuard};
use crate::fetch_session::FetchWait;
use crate::partition::{Partition, PartitionReadView};

/// A share partition that this broker leads.
pub(crate) struct LedSharePartition {
    pub(crate) key: SharePartitionKey,
    pub(crate) partition: Arc<Partition>,
    /// The epoch of the newest view of the log. The state is written with it, so that the stored epoch is at least that of
    /// every record that the state covers.
    leader_epoch: AtomicI32,
    /// The epoch since which this broker has led without a break.
    elected_epoch: LeaderEpoch,
    broker: Weak<SharePartitionManager>,
    /// Runs the work of callers that are outside of a runtime, such as the thread that closes an idle connection.
    runtime: Handle,
    pub(super) phase: Mutex<SharePhase>,
    /// Notified when a verification ends.
    pub(super) verification_ended: Notify,
}

/// The lifecycle of a share partition, and what it needs in all phases.
pub(super) struct SharePhase {
    /// `None` while the state is read, and after the share partition was unloaded.
    pub(super) loaded: Option<Box<LoadedShare>>,
    /// Why it was unloaded. [`ErrorCode::None`] tells a fetch to load it again.
    pub(super) unloaded: Option<ErrorCode>,
    pub(super) waiters: HashMap<ShareMemberId, FetchWaiter>,
    pub(super) session_count: usize,
    /// When the latest read or write began that has shown the state in memory to be current. See [`load::verify`].
    pub(super) verified_at: Duration,
    /// The state has to be verified if this is later than `verified_at`.
    pub(super) verification_wanted_at: Duration,
    pub(super) is_verifying: bool,
}

/// A fetch that is under way.
pub(super) struct FetchWaiter {
    pub(super) wait: Arc<FetchWait>,
    pub(super) session: Arc<ShareSession>,
    /// Whether it waits for a verification, and is not in the queue yet.
    pub(super) is_unverified: bool,
    /// Whether it waits for `MinBytes`.
    pub(super) is_probe: bool,
    /// The offset for which the fetch watches the log. It need not be woken while that is the next one to deliver.
    pub(super) awaited_offset: Option<Offset>,
}

/// The state of a share partition that is being served.
pub(super) struct LoadedShare {
    pub(super) delivery: SharePartition,
    pub(super) settings: CachedSettings,
    pub(super) state_epoch: i32,
    /// The start offset that the share coordinator has committed, or -1.
    pub(super) stored_start_offset: Offset,
    /// The reads that contain the next record to deliver, and the first one beyond the window.
    pub(super) kept: [Option<Arc<LogChunk>>; 2],
    pub(super) estimate: ReadSizeEstimate,
    pub(super) events: EventLimiter,
    /// The last write that was begun, with its monotonic time.
    last_write: Option<(WriteId, Duration)>,
    /// In the order of the writes.
    commit_waits: VecDeque<(WriteId, oneshot::Sender<ErrorCode>)>,
    timer: Option<(Duration, PurgatoryGuard)>,
}

impl LoadedShare {
    pub(super) fn new(
        delivery: SharePartition,
        settings: CachedSettings,
        state_epoch: i32,
        stored_start_offset: Offset,
    ) -> Self {
        Self {
            delivery,
            settings,
            state_epoch,
            stored_start_offset,
            kept: [None, None],
            estimate: ReadSizeEstimate::default(),
            events: EventLimiter::default(),
            last_write: None,
            commit_waits: VecDeque::new(),
            timer: None,
        }
    }

    /// Follows the group's configuration. Returns whether it has changed.
    pub(super) fn refresh(&mut self, state: &SharePartitionManager, group: &str) -> bool {
        let has_changed = self.settings.refresh(state, group);
        if has_changed {
            self.delivery.configure(self.settings.delivery_config());
            self.kept = [None, None];
        }
        has_changed
    }

    /// Waits for a write that begins at `since` or later, usually that of the request's own acknowledgements. A successor
    /// fences all writes before it delivers anything, so none can have had a record accepted by then (Q3).
    pub(super) fn prove_leadership(&mut self, since: Duration) -> PendingCommit {
        let id = match self.last_write {
            Some((id, began)) if began >= since => id,
            _ => self.delivery.request_write(),
        };
        self.wait_for(id)
    }

    fn wait_for(&mut self, id: WriteId) -> PendingCommit {
        if id <= self.delivery.committed() {
            return PendingCommit::NONE;
        }
        let (sender, receiver) = oneshot::channel();
        let index = self.commit_waits.partition_point(|(other, _)| *other <= id);
        self.commit_waits.insert(index, (id, sender));
        PendingCommit(Some(receiver))
    }
}

/// The write that a response waits for, and that may still fail.
#[derive(Debug, Default)]
pub(crate) struct PendingCommit(Option<oneshot::Receiver<ErrorCode>>);

impl PendingCommit {
    /// There is nothing to write.
    pub(crate) const NONE: Self = Self(None);

    /// Waits until the write is committed or has failed.
    pub(crate) async fn outcome(self) -> ErrorCode {
        match self.0 {
            Some(receiver) => receiver.await.unwrap_or(ErrorCode::NotLeaderOrFollower),
            None => ErrorCode::None,
        }
    }
}

/// Keeps a share partition in memory for one session.
pub(super) struct SessionAttachment(Arc<LedSharePartition>);

impl SessionAttachment {
    /// Starts loading the share partition, unless it is in memory.
    pub(super) fn new(
        state: &Arc<SharePartitionManager>,
        key: SharePartitionKey,
        partition: Arc<Partition>,
    ) -> Result<Self, ErrorCode> {
        // In this order, a change of leadership in between fails the next check of `view`.
        let elected_epoch = partition.elected_epoch();
        let view = partition.readable(LeaderEpoch::NONE).ok();
        let (Some(elected_epoch), Some(view)) = (elected_epoch, view) else {
            return Err(ErrorCode::NotLeaderOrFollower);
        };
        let mut partitions = state.in_memory.lock();
        if let Some(share) = partitions.get(&key) {
            let mut phase = share.phase.lock();
            if phase.unloaded.is_none() {
                phase.session_count += 1;
                return Ok(Self(Arc::clone(share)));
            }
        }
        let share = Arc::new(LedSharePartition {
            key: key.clone(),
            partition,
            leader_epoch: AtomicI32::new(view.leader_epoch.0),
            elected_epoch,
            broker: Arc::downgrade(state),
            runtime: Handle::current(),
            verification_ended: Notify::new(),
            phase: Mutex::new(SharePhase {
                loaded: None,
                unloaded: None,
                waiters: HashMap::new(),
                session_count: 1,
                verified_at: state.core.clock.monotonic(),
                verification_wanted_at: Duration::ZERO,
                is_verifying: false,
            }),
        });
        partitions.insert(key, Arc::clone(&share));
        drop(partitions);
        share.spawn(state, load::load(Arc::clone(state), Arc::clone(&share)));
        Ok(Self(share))
    }

    pub(super) const fn share(&self) -> &Arc<LedSharePartition> {
        &self.0
    }
}

impl Drop for SessionAttachment {
    fn drop(&mut self) {
        if let Some(state) = self.0.broker.upgrade() {
            let mut phase = self.0.phase.lock();
            phase.session_count -= 1;
            self.0.settle(&state, phase);
        }
    }
}

impl LedSharePartition {
    /// The log, if this broker has led it ever since the share partition was loaded. Otherwise that is unloaded.
    pub(super) fn view(
        self: &Arc<Self>,
        state: &SharePartitionManager,
    ) -> Option<PartitionReadView> {
        let view = self
            .partition
            .readable(LeaderEpoch::NONE)
            .ok()
            .filter(|view| {
                view.leader_epoch == self.elected_epoch
                    || self.partition.elected_epoch() == Some(self.elected_epoch)
            });
        match &view {
            Some(view) => drop(
                self.leader_epoch
                    .fetch_max(view.leader_epoch.0, Ordering::Relaxed),
            ),
            None => self.unload(state, ErrorCode::None),
        }
        view
    }

    pub(super) fn leader_epoch(&self) -> i32 {
        self.leader_epoch.load(Ordering::Relaxed)
    }

    /// Reads the state, if it is loaded.
    pub(crate) fn inspect<T>(&self, read: impl FnOnce(&SharePartition) -> T) -> Option<T> {
        let phase = self.phase.lock();
        phase.loaded.as_ref().map(|loaded| read(&loaded.delivery))
    }

    /// Applies a member's acknowledgements, and starts their write.
    pub(crate) fn acknowledge(
        self: &Arc<Self>,
        state: &Arc<SharePartitionManager>,
        member: &str,
        batches: &[AcknowledgementBatch<'_>],
        is_renew_ack: bool,
    ) -> Result<PendingCommit, AcknowledgeError> {
        let view = self.view(state);
        let mut phase = self.phase.lock();
        let (Some(view), None) = (view, phase.unloaded) else {
            return Err(AcknowledgeError {
                code: ErrorCode::NotLeaderOrFollower,
                message: "The share partition has changed its leader or its state.",
            });
        };
        let Some(loaded) = &mut phase.loaded else {
            return Err(AcknowledgeError {
                code: ErrorCode::InvalidRecordState,
                message: "The share partition is loading, so the member holds none of its records.",
            });
        };
        loaded.refresh(state, &self.key.group);
        loaded.delivery.advance_log_start(view.log_start_offset);
        let now = state.core.clock.monotonic();
        let outcome = loaded
            .delivery
            .acknowledge(member, batches, is_renew_ack, now);
        let pending = outcome.map(|outcome| {
            let counters = state.counters.acknowledged.iter();
            for (counter, count) in counters
                .zip(outcome.records)
                .filter(|(_, count)| *count > 0)
            {
                counter.add(count.unsigned_abs());
            }
            (outcome.wait_for).map_or(PendingCommit::NONE, |id| loaded.wait_for(id))
        });
        let write = self.take_write(state, loaded);
        self.settle(state, phase);
        if let Some(write) = write {
            // A local coordinator without followers commits at once, which saves a task and two wakeups.
            let mut writing = Box::pin(Arc::clone(self).write(Arc::clone(state), write));
            let mut context = Context::from_waker(Waker::noop());
            if writing.as_mut().poll(&mut context).is_pending() {
                self.spawn(state, writing);
            }
        }
        pending
    }

    /// Reports that a member's session has ended, at its request or with its connection.
    pub(super) fn on_session_closed(self: &Arc<Self>, member: &str, is_requested: bool) {
        if let Some(state) = self.broker.upgrade() {
            self.change(&state, |loaded| {
                if is_requested {
                    loaded.delivery.release_member(member);
                } else {
                    loaded.delivery.on_disconnected(member);
                }
            });
        }
    }

    /// Changes the state, if it is loaded, and starts the work that follows.
    pub(super) fn change(
        self: &Arc<Self>,
        state: &Arc<SharePartitionManager>,
        change: impl FnOnce(&mut LoadedShare),
    ) {
        let mut phase = self.phase.lock();
        if let Some(loaded) = &mut phase.loaded {
            loaded.refresh(state, &self.key.group);
            change(loaded);
        }
        self.settle(state, phase);
    }

    /// Carries out what the state asks for after a change, and releases the lock.
    pub(super) fn settle(
        self: &Arc<Self>,
        state: &Arc<SharePartitionManager>,
        mut guard: MutexGuard<'_, SharePhase>,
    ) {
        let phase = &mut *guard;
        let Some(loaded) = &mut phase.loaded else {
            return;
        };
        self.report(state, loaded);
        let committed = loaded.delivery.committed();
        while let Some((_, sender)) = loaded.commit_waits.pop_front_if(|(id, _)| *id <= committed) {
            // An error says that the connection is gone.
            let _gone = sender.send(ErrorCode::None);
        }
        if phase.session_count == 0 && loaded.delivery.is_idle() {
            return self.unload_locked(state, guard, ErrorCode::None);
        }
        let verifies = phase.verification_wanted_at > phase.verified_at && !phase.is_verifying;
        phase.is_verifying |= verifies;
        if let Some(member) = loaded.delivery.next_in_turn()
            && let Some(offset) = loaded.delivery.next_offset()
            && let Some(waiter) = phase.waiters.get(member)
            && waiter.awaited_offset != Some(offset)
        {
            waiter.wait.wake();
        }
        self.schedule(state, loaded);
        let write = self.take_write(state, loaded);
        let letters = loaded.delivery.take_dead_letters();
        let letters =
            (!letters.is_empty()).then(|| (letters, Arc::clone(&loaded.settings.current)));
        let stored = (loaded.state_epoch, loaded.stored_start_offset);
        drop(guard);

        if verifies {
            self.spawn(
                state,
                load::verify(Arc::clone(state), Arc::clone(self), stored),
            );
        }
        if let Some(write) = write {
            self.spawn(state, Arc::clone(self).write(Arc::clone(state), write));
        }
        if let Some((letters, settings)) = letters {
            self.spawn(
                state,
                dead_letters::write(Arc::clone(state), Arc::clone(self), letters, settings),
            );
        }
    }

    /// Sets the timer, unless it is set for an earlier time. Nearly all locks end before they expire, so a timer that has
    /// become unnecessary is left to fire.
    fn schedule(self: &Arc<Self>, state: &SharePartitionManager, loaded: &mut LoadedShare) {
        let Some(deadline) = loaded.delivery.next_deadline() else {
            return;
        };
        if loaded.timer.as_ref().is_none_or(|(due, _)| deadline < *due) {
            let left = deadline.saturating_sub(state.core.clock.monotonic());
            let timer = Arc::new(ShareTimer(Arc::downgrade(self)));
            loaded.timer = Some((
                deadline,
                PurgatoryGuard::new(&state.core.timers, left, timer),
            ));
        }
    }

    fn take_write(
        &self,
        state: &SharePartitionManager,
        loaded: &mut LoadedShare,
    ) -> Option<PartitionData> {
        let write = loaded.delivery.take_write()?;
        loaded.last_write = Some((write.id, state.core.clock.monotonic()));
        let batches = write.batches.iter().map(|batch| StateBatch {
            first_offset: batch.first_offset,
            last_offset: batch.last_offset,
            delivery_state: batch.state.code(),
            delivery_count: batch.delivery_count,
        });
        Some(PartitionData {
            partition: self.key.partition,
            state_epoch: loaded.state_epoch,
            leader_epoch: self.leader_epoch(),
            start_offset: write.start_offset,
            delivery_complete_count: write.delivery_complete_count,
            state_batches: batches.collect(),
        })
    }

    async fn write(self: Arc<Self>, state: Arc<SharePartitionManager>, write: PartitionData) {
        let (start_offset, began) = (write.start_offset, state.core.clock.monotonic());
        match persister::write(&state.coordinators, &self.key, write).await {
            Ok(()) => {
                let mut phase = self.phase.lock();
                phase.verified_at = phase.verified_at.max(began);
                if let Some(loaded) = &mut phase.loaded {
                    loaded.stored_start_offset = start_offset;
                    loaded.delivery.write_committed();
                }
                self.settle(&state, phase);
            }
            Err(code) => self.fail(&state, code),
        }
    }

    /// Unloads the share partition after an error of the share coordinator.
    pub(super) fn fail(self: &Arc<Self>, state: &SharePartitionManager, code: ErrorCode) {
        debug!(share_partition = %self.key, ?code, "the share state cannot be read or written");
        let for_clients = match code {
            ErrorCode::FencedLeaderEpoch | ErrorCode::FencedStateEpoch => {
                ErrorCode::NotLeaderOrFollower
            }
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
            ErrorCode::UnknownTopicOrPartition | ErrorCode::NotLeaderOrFollower => code,
            _ => ErrorCode::UnknownServerError,
        };
        self.unload(state, for_clients);
    }

    /// Drops the state, fails the acknowledgements that are not committed, and wakes all fetches.
    pub(super) fn unload(self: &Arc<Self>, state: &SharePartitionManager, cause: ErrorCode) {
        self.unload_locked(state, self.phase.lock(), cause);
    }

    fn unload_locked(
        self: &Arc<Self>,
        state: &SharePartitionManager,
        mut phase: MutexGuard<'_, SharePhase>,
        cause: ErrorCode,
    ) {
        // A successor can be loaded as soon as the lock is released.
        if let Some(loaded) = &phase.loaded {
            state
                .lost_locks
                .record(&self.key, loaded, state.core.clock.monotonic());
        }
        phase.unloaded.get_or_insert(cause);
        let (loaded, waiters) = (phase.loaded.take(), std::mem::take(&mut phase.waiters));
        drop(phase);
        state.remove(self);
        self.verification_ended.notify_waiters();
        let code = if cause == ErrorCode::None {
            ErrorCode::NotLeaderOrFollower
        } else {
            cause
        };
        for (_, sender) in loaded.into_iter().flat_map(|loaded| loaded.commit_waits) {
            let _gone = sender.send(code);
        }
        waiters.values().for_each(|waiter| waiter.wait.wake());
    }

    /// Runs work that must not end with the request that has caused it, on the current thread if possible.
    fn spawn(
        &self,
        state: &SharePartitionManager,
        work: impl Future<Output = ()> + Send + 'static,
    ) {
        let runtime = Handle::try_current().unwrap_or_else(|_| self.runtime.clone());
        runtime.spawn(state.stop.clone().run_until_cancelled_owned(work));
    }
}

/// A share partition's entry in the purgatory.
struct ShareTimer(Weak<LedSharePartition>);

impl DelayedOperation for ShareTimer {
    fn expire(&self) {
        if let Some(share) = self.0.upgrade()
            && let Some(state) = share.broker.upgrade()
            && let Some(view) = share.view(&state)
        {
            share.change(&state, |loaded| {
                loaded.timer = None;
                loaded.delivery.advance_log_start(view.log_start_offset);
                loaded.delivery.on_time(state.core.clock.monotonic());
            });
        }
    }
}
