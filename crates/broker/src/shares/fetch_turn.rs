//! One fetch at one share partition: it waits for its turn, reads the log without the lock, and then acquires.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use delivery::{AcquireRequest, AcquiredRange, DeliveryTime, ShareFetchPlan, ShareMemberId};
use types::{ErrorCode, Offset};

use super::SharePartitionManager;
use super::chunk_read::ChunkRead;
use super::led_partition::{FetchWaiter, LedSharePartition, PendingCommit};
use super::log_chunk::LogChunk;
use super::sessions::ShareSession;
use crate::fetch_session::FetchWait;
use crate::partition::PartitionReadView;
use crate::remote::read::RemoteCacheMiss;

/// A larger read is not kept for the next fetch.
const KEPT_BYTES_MAX: usize = 256 * 1024;

/// What a fetch may still take.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FetchAllowance {
    pub(crate) request: AcquireRequest,
    pub(crate) max_bytes: usize,
    /// The response has no records yet, so one batch is returned whatever its size.
    pub(crate) is_first: bool,
    /// Only measure what could be acquired, for `MinBytes`.
    pub(crate) is_probe: bool,
    /// When the request arrived, on the monotonic clock.
    pub(crate) received_at: Duration,
}

/// Acquired records, and the batches that contain them.
#[derive(Debug, Default)]
pub(crate) struct AcquiredBatches {
    pub(crate) ranges: Vec<AcquiredRange>,
    pub(crate) slices: Vec<Bytes>,
    /// The records may be sent only if this write is committed.
    pub(crate) proof: PendingCommit,
}

/// The result of [`FetchTurn::attempt`].
#[derive(Debug)]
pub(crate) enum TurnOutcome {
    Acquired(AcquiredBatches),
    /// The result of a probe: this many bytes are available, or `usize::MAX` if there are more than a fetch takes.
    Available(usize),
    /// Nothing can be acquired now.
    Empty,
    /// Nothing was acquired, but the state has moved on, for example past aborted records.
    Retry,
    /// The read has to run on a worker. Its result goes to [`FetchTurn::supply`].
    NeedsWorker(Box<ChunkRead>),
    /// The share partition was unloaded. With [`ErrorCode::None`] the fetch should load it again.
    Unloaded(ErrorCode),
    /// The log cannot be read.
    Failed(ErrorCode),
}

/// A fetch's place in the queue of a share partition. Dropping it passes the turn on.
pub(crate) struct FetchTurn {
    state: Arc<SharePartitionManager>,
    session: Arc<ShareSession>,
    share: Arc<LedSharePartition>,
    /// The fetch joins the queue only if the share partition was verified since then.
    verified_since: Duration,
    /// The log end offset at the first attempt. Later records did not exist when the request was sent, so no other leader
    /// can have had them accepted by then.
    first_log_end: Option<Offset>,
    is_queued: bool,
    /// The wait that is registered with the share partition.
    wait: Option<Arc<FetchWait>>,
    /// Set if it is this fetch's turn, and only the log has nothing: the view of the attempt, and the isolation level.
    log_end: Option<(PartitionReadView, bool)>,
    is_watching: bool,
    /// What a worker or the latest probe has read.
    supplied: Vec<Arc<LogChunk>>,
    /// Whether `supplied` is from a worker.
    is_from_worker: bool,
    /// Keeps the download queued that the latest attempt needs.
    awaited_download: Option<RemoteCacheMiss>,
}

impl FetchTurn {
    pub(super) const fn new(
        state: Arc<SharePartitionManager>,
        session: Arc<ShareSession>,
        share: Arc<LedSharePartition>,
        verified_since: Duration,
    ) -> Self {
        Self {
            state,
            session,
            share,
            verified_since,
            first_log_end: None,
            is_queued: false,
            wait: None,
            log_end: None,
            is_watching: false,
            supplied: Vec::new(),
            is_from_worker: false,
            awaited_download: None,
        }
    }

    /// Hands over what a worker has read, for the next attempt.
    pub(crate) fn supply(&mut self, chunks: Vec<Arc<LogChunk>>) {
        (self.supplied, self.is_from_worker) = (chunks, true);
    }

    /// Tries to acquire records without blocking. From now on `wait` is woken when the share partition may have
    /// something for this fetch.
    pub(crate) fn attempt(
        &mut self,
        wait: &Arc<FetchWait>,
        allowance: FetchAllowance,
    ) -> TurnOutcome {
        self.unwatch();
        (self.log_end, self.awaited_download) = (None, None);
        let (state, share, member) = (&self.state, &self.share, &self.session.key.member);
        let view = share.view(state);
        let mut guard = share.phase.lock();
        let phase = &mut *guard;
        let (Some(view), None) = (view, phase.unloaded) else {
            return TurnOutcome::Unloaded(phase.unloaded.unwrap_or(ErrorCode::None));
        };
        self.first_log_end.get_or_insert(view.log_end_offset);
        let mut waiter = FetchWaiter {
            wait: Arc::clone(wait),
            session: Arc::clone(&self.session),
            is_unverified: phase.verified_at < self.verified_since,
            is_probe: allowance.is_probe,
            awaited_offset: None,
        };
        self.wait = Some(Arc::clone(wait));
        let Some(loaded) = phase.loaded.as_mut().filter(|_| !waiter.is_unverified) else {
            phase.verification_wanted_at = phase.verification_wanted_at.max(self.verified_since);
            register(&mut phase.waiters, waiter);
            share.settle(state, guard);
            return TurnOutcome::Empty;
        };
        let mut has_changed = loaded.refresh(state, &share.key.group);
        let position = (
            loaded.delivery.start_offset(),
            loaded.delivery.next_offset(),
        );
        loaded.delivery.advance_log_start(view.log_start_offset);
        has_changed |= position
            != (
                loaded.delivery.start_offset(),
                loaded.delivery.next_offset(),
            );
        if !std::mem::replace(&mut self.is_queued, true) {
            loaded.delivery.enqueue(member);
            // A further member shrinks the others' shares of the locks, which can pass the turn on.
            has_changed |= loaded.delivery.next_in_turn() != Some(member);
        }
        let is_read_committed = loaded.settings.current.is_read_committed;
        let visible_end = if is_read_committed {
            view.last_stable_offset
        } else {
            view.high_watermark
        };
        let plan = loaded.delivery.plan_fetch(member, visible_end);
        if loaded.delivery.next_in_turn() == Some(member) {
            waiter.awaited_offset = loaded.delivery.next_offset();
        }
        if waiter.awaited_offset.is_some() {
            self.log_end = Some((view.clone(), is_read_committed));
        } else {
            share.report_hot_key(state, loaded);
        }
        let mut is_in_the_way = false;
        if allowance.is_probe && plan.is_some() {
            // It keeps available records from the others, so it has to notice a fetch that does not wait for `MinBytes`.
            waiter.awaited_offset = None;
            is_in_the_way = phase
                .waiters
                .values()
                .any(|other| !other.is_probe && !other.is_unverified);
        }
        let planned = plan.map(|plan| {
            let (max_records, wall_ms) =
                (allowance.request.max_records, state.core.clock.wall_ms());
            let cursor =
                (loaded.delivery).read_cursor(member, plan, max_records, visible_end, wall_ms);
            (plan, cursor, loaded.estimate, loaded.kept.clone())
        });
        register(&mut phase.waiters, waiter);
        if has_changed {
            share.settle(state, guard);
        } else {
            drop(guard);
        }
        let Some((plan, cursor, estimate, kept)) = planned else {
            return TurnOutcome::Empty;
        };

        if view.gaps.check(plan.offset, plan.offset).is_err() {
            // The fetch waits, because members repeat a failed one without a pause.
            self.log_end = None;
            return TurnOutcome::Empty;
        }
        if is_in_the_way {
            return TurnOutcome::Available(usize::MAX);
        }
        if !allowance.is_first && estimate.batch_bytes() > allowance.max_bytes {
            return TurnOutcome::Empty;
        }

        let mut read = ChunkRead {
            partition: Arc::clone(&share.partition),
            view,
            keys_from: plan
                .keys_from
                .filter(|from| Some(*from) < cursor.end_offset()),
            cursor,
            estimate,
            visible_end,
            is_read_committed,
            max_bytes: allowance.max_bytes,
            parts: Vec::new(),
            is_suspended: false,
        };
        let mut at_hand = std::mem::take(&mut self.supplied);
        at_hand.extend(kept.into_iter().flatten());
        // The plan can grow during every read of a worker, and a response that has records does not wait for one.
        let is_urgent = std::mem::take(&mut self.is_from_worker) || !allowance.is_first;
        if let Err(miss) = read.run_cached(state, at_hand) {
            if state.remote.manager.is_none() {
                return TurnOutcome::Failed(ErrorCode::KafkaStorageError);
            }
            // A failed download gives an empty response too, because members repeat a failed fetch without a pause.
            miss.wake_after_download(wait);
            (self.log_end, self.awaited_download) = (None, Some(miss));
            return TurnOutcome::Empty;
        }
        if read.wants_worker() && !(is_urgent && read.is_usable()) {
            return TurnOutcome::NeedsWorker(Box::new(read));
        }
        self.acquire(read, plan, allowance)
    }

    fn acquire(
        &mut self,
        read: ChunkRead,
        plan: ShareFetchPlan,
        allowance: FetchAllowance,
    ) -> TurnOutcome {
        let size = read.cursor.read_bytes();
        if allowance.is_probe {
            let available = if read.is_exhausted() {
                size
            } else {
                usize::MAX
            };
            self.supplied = read.into_chunks();
            return TurnOutcome::Available(available);
        }
        if size > allowance.max_bytes && !allowance.is_first {
            return TurnOutcome::Empty;
        }
        let results = read.results(plan.keys_from);
        let (state, share, member) = (&self.state, &self.share, &self.session.key.member);
        let now = DeliveryTime {
            monotonic: state.core.clock.monotonic(),
            wall_ms: state.core.clock.wall_ms(),
        };

        let mut guard = share.phase.lock();
        let phase = &mut *guard;

        let Some(loaded) = phase.loaded.as_mut().filter(|_| !self.session.is_closed()) else {
            return TurnOutcome::Retry;
        };
        let ranges = loaded
            .delivery
            .acquire(member, allowance.request, &results, now);
        let has_moved = loaded.delivery.plan_fetch(member, read.visible_end) != Some(plan);
        let upcoming = [
            loaded.delivery.next_offset(),
            Some(loaded.delivery.end_offset()),
        ];
        loaded.kept = upcoming.map(|offset| {
            let (offset, chunks) = (offset?, read.parts.iter().map(|part| &part.chunk));
            chunks
                .chain(loaded.kept.iter().flatten())
                .find(|chunk| {
                    chunk.offsets.contains(&offset) && chunk.bytes.len() <= KEPT_BYTES_MAX
                })
                .cloned()
        });
        let slices: Vec<_> = read
            .parts
            .iter()
            .flat_map(|part| part.chunk.slices(&part.window, &ranges))
            .collect();
        let delivered_bytes = slices.iter().map(Bytes::len).sum();
        loaded.estimate = read.estimate;
        loaded.estimate.delivered_bytes = delivered_bytes;
        let is_old = |range: &AcquiredRange| Some(range.first_offset) < self.first_log_end;
        let proof = if ranges.iter().any(is_old) {
            loaded.prove_leadership(allowance.received_at)
        } else {
            PendingCommit::NONE
        };
        if !ranges.is_empty() {
            // The fetch is about to respond, so the next member need not wait for that.
            loaded.delivery.dequeue(member);
            phase.waiters.remove(member);
            (self.is_queued, self.wait) = (false, None);
        }
        share.settle(state, guard);

        if ranges.is_empty() {
            return if has_moved {
                TurnOutcome::Retry
            } else {
                TurnOutcome::Empty
            };
        }
        let count: i64 = ranges.iter().map(AcquiredRange::count).sum();
        state.counters.acquired.add(count.unsigned_abs());
        share.partition.on_fetched(delivered_bytes);
        TurnOutcome::Acquired(AcquiredBatches {
            ranges,
            slices,
            proof,
        })
    }

    /// Has the log wake the fetch when it has grown since the latest attempt. Only the fetch whose turn it is watches, so
    /// that an append does not wake every member.
    pub(crate) fn watch_log(&mut self) {
        let (Some((view, is_read_committed)), Some(wait)) = (self.log_end.take(), &self.wait)
        else {
            return;
        };
        let partition = &self.share.partition;
        self.is_watching = if is_read_committed {
            partition.watch_stable(wait, view.leader_epoch, view.last_stable_offset)
        } else {
            partition.watch(wait, view.leader_epoch, view.high_watermark)
        };
        if !self.is_watching {
            wait.wake();
        }
    }

    fn unwatch(&mut self) {
        if let (true, Some(wait)) = (std::mem::take(&mut self.is_watching), &self.wait) {
            self.share.partition.unwatch(wait);
        }
    }
}

/// Replaces the member's waiter. A fetch of an earlier session is woken, so that it leaves the queue.
fn register(waiters: &mut HashMap<ShareMemberId, FetchWaiter>, waiter: FetchWaiter) {
    let displaced = waiters.insert(Arc::clone(&waiter.session.key.member), waiter);
    if let Some(displaced) = displaced.filter(|displaced| displaced.session.is_closed()) {
        displaced.wait.wake();
    }
}

impl Drop for FetchTurn {
    fn drop(&mut self) {
        self.unwatch();
        let Some(wait) = &self.wait else {
            return;
        };
        let member = &self.session.key.member;
        let mut phase = self.share.phase.lock();
        // A fetch of the member's next session may have taken the entry.
        if (phase.waiters.get(member)).is_some_and(|waiter| Arc::ptr_eq(&waiter.wait, wait)) {
            phase.waiters.remove(member);
        }
        if let (true, Some(loaded)) = (self.is_queued, &mut phase.loaded) {
            loaded.delivery.dequeue(member);
        }
        self.share.settle(&self.state, phase);
    }
}
