//! The long poll of a share fetch. Kafka: `DelayedShareFetch`.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use delivery::{AcquireRequest, AcquiredRange, SessionPartition};
use futures_util::future::join_all;
use tokio::time::{Instant, timeout};
use types::{ErrorCode, LeaderEpoch};

use crate::api::lookup::{self, TopicRef};
use crate::broker_metrics::requests::RequestTimer;
use crate::executor::purgatory::PurgatoryGuard;
use crate::fetch_session::FetchWait;
use crate::shares::{
    AcquiredBatches, ChunkRead, FetchAllowance, FetchTurn, ShareSession, TurnOutcome,
};
use crate::state::BrokerState;

/// A fetch whose time is up still gets this many passes to finish what it has begun, such as a read from the disk.
const OVERDUE_PASSES_MAX: usize = 4;

/// How long a session that has paused waits for all its partitions to be verified, even beyond `MaxWaitMs`. Otherwise a
/// slow member would always be served by the partition that is verified first.
const VERIFICATION_WAIT_MAX: Duration = Duration::from_millis(500);

/// A share fetch in progress.
pub(super) struct DelayedShareFetch {
    pub(super) state: Arc<BrokerState>,
    pub(super) session: Arc<ShareSession>,
    pub(super) partitions: Vec<FetchedPartition>,
    pub(super) request: AcquireRequest,
    pub(super) min_bytes: usize,
    pub(super) max_bytes: usize,
    /// On the monotonic clock, and no later than the write of the request's acknowledgements.
    pub(super) received_at: Duration,
    pub(super) due: Instant,
}

/// One partition of a fetch.
pub(super) struct FetchedPartition {
    pub(super) id: SessionPartition,
    pub(super) error: Option<ErrorCode>,
    pub(super) acquired: AcquiredBatches,
    turn: Option<FetchTurn>,
    /// The share coordinator is not available. Clients treat its error codes as fatal in a fetch, so the partition has no
    /// records until the next request.
    is_skipped: bool,
}

impl FetchedPartition {
    pub(super) fn new(id: SessionPartition, error: Option<ErrorCode>) -> Self {
        Self {
            id,
            error,
            acquired: AcquiredBatches::default(),
            turn: None,
            is_skipped: false,
        }
    }

    /// Drops the acquired records unless the share coordinator confirms that this broker still leads.
    async fn confirm(&mut self) {
        let code = std::mem::take(&mut self.acquired.proof).outcome().await;
        if code != ErrorCode::None {
            self.acquired = AcquiredBatches::default();
            self.error = (code != ErrorCode::CoordinatorNotAvailable).then_some(code);
        }
    }
}

/// The result of one pass over the partitions.
#[derive(Default)]
struct SharePass {
    /// The bytes that were acquired, or that are available if the pass is a probe.
    bytes: usize,
    has_records: bool,
    should_repeat: bool,
    /// A read for a worker, and the index of its partition.
    cold_read: Option<(usize, Box<ChunkRead>)>,
}

impl DelayedShareFetch {
    /// Acquires records, waiting for them until the fetch is due.
    pub(super) async fn run(mut self, timer: &mut RequestTimer) -> Vec<FetchedPartition> {
        if self.partitions.is_empty() {
            return self.partitions;
        }
        let verifications = self.session.resume(&self.state.shares);
        if !verifications.is_empty() {
            let _elapsed = timeout(VERIFICATION_WAIT_MAX, join_all(verifications)).await;
        }
        let mut overdue_passes = 0;
        while !self.session.is_closed() && overdue_passes < OVERDUE_PASSES_MAX {
            let left = self.due.saturating_duration_since(Instant::now());
            overdue_passes += usize::from(left.is_zero());
            let (wait, woken) = FetchWait::new(1);
            let is_probe = self.min_bytes > 1 && !left.is_zero();
            let pass = self.pass(&wait, is_probe);
            if pass.has_records {
                break;
            }
            if is_probe && pass.bytes >= self.min_bytes {
                self.min_bytes = 0;
            } else if let Some((index, read)) = pass.cold_read {
                self.read_on_worker(index, read).await;
            } else if pass.should_repeat {
                tokio::task::yield_now().await;
            } else if left.is_zero() || self.has_urgent_error() {
                break;
            } else {
                let turns = self
                    .partitions
                    .iter_mut()
                    .filter_map(|partition| partition.turn.as_mut());
                turns.for_each(FetchTurn::watch_log);
                let _deadline = PurgatoryGuard::new(&self.state.core.timers, left, wait);
                // The purgatory keeps the sender.
                let _never_closed = woken.await;
                timer.on_woken();
            }
        }
        for partition in &mut self.partitions {
            partition.turn = None;
        }
        self.session
            .on_fetch_ended(self.state.core.clock.monotonic());
        for partition in &mut self.partitions {
            partition.confirm().await;
        }
        self.partitions
    }

    /// As in Kafka, a lasting error of one partition does not end the wait for the others, or the client would spin.
    fn has_urgent_error(&self) -> bool {
        let mut errors = self.partitions.iter().map(|partition| partition.error);
        errors.clone().all(|error| error.is_some())
            || errors.any(|error| error == Some(ErrorCode::NotLeaderOrFollower))
    }

    fn pass(&mut self, wait: &Arc<FetchWait>, is_probe: bool) -> SharePass {
        let (state, session) = (&self.state, &self.session);
        let budget_bytes = state.response_budget.allowed_bytes();
        let mut allowance = FetchAllowance {
            request: self.request,
            max_bytes: self.max_bytes.min(budget_bytes),
            is_first: true,
            is_probe,
            received_at: self.received_at,
        };
        let mut pass = SharePass::default();
        for (index, partition) in self.partitions.iter_mut().enumerate() {
            if partition.error.is_some() || partition.is_skipped {
                continue;
            }
            let outcome = match turn_of(state, session, partition) {
                Ok(turn) => turn.attempt(wait, allowance),
                Err(code) => TurnOutcome::Failed(code),
            };
            match outcome {
                TurnOutcome::Acquired(acquired) => {
                    let bytes = acquired.slices.iter().map(Bytes::len).sum();
                    allowance.request.max_records -= acquired
                        .ranges
                        .iter()
                        .map(AcquiredRange::count)
                        .sum::<i64>();
                    allowance.max_bytes = allowance.max_bytes.saturating_sub(bytes);
                    allowance.is_first = false;
                    pass.has_records = true;
                    partition.acquired = acquired;
                    if allowance.request.max_records <= 0 || allowance.max_bytes == 0 {
                        break;
                    }
                }
                TurnOutcome::Available(bytes) => {
                    pass.bytes = pass.bytes.saturating_add(bytes);
                    if pass.bytes >= self.min_bytes {
                        break;
                    }
                }
                TurnOutcome::Empty => {}
                TurnOutcome::Retry => pass.should_repeat = true,
                TurnOutcome::NeedsWorker(read) => {
                    // Partitions that are in the page cache must not starve this one.
                    pass.cold_read = Some((index, read));
                    if !pass.has_records {
                        break;
                    }
                }
                TurnOutcome::Unloaded(cause) => {
                    partition.turn = None;
                    session.detach(partition.id);
                    match cause {
                        ErrorCode::None => pass.should_repeat = true,
                        ErrorCode::CoordinatorNotAvailable => partition.is_skipped = true,
                        code => partition.error = Some(code),
                    }
                }
                TurnOutcome::Failed(code) => (partition.turn, partition.error) = (None, Some(code)),
            }
        }
        pass
    }

    async fn read_on_worker(&mut self, index: usize, read: Box<ChunkRead>) {
        let state = Arc::clone(&self.state);
        let reading = self
            .state
            .core
            .client_workers
            .run_if_wanted(move |_| read.run_blocking(&state.shares));
        let result = async { reading.ok()?.await.ok() }.await;
        let partition = &mut self.partitions[index];
        match (result, &mut partition.turn) {
            (Some(Ok(Some(chunk))), Some(turn)) => turn.supply(chunk),
            (Some(Ok(_)), _) => {}
            (Some(Err(code)), _) => (partition.turn, partition.error) = (None, Some(code)),
            (None, _) => (partition.turn, partition.is_skipped) = (None, true),
        }
    }
}

fn turn_of<'a>(
    state: &Arc<BrokerState>,
    session: &Arc<ShareSession>,
    partition: &'a mut FetchedPartition,
) -> Result<&'a mut FetchTurn, ErrorCode> {
    let (topic_id, index) = partition.id;
    // The mirror sets the start offsets of share groups, which acknowledgements must not move.
    let replica = state.core.partitions.get(topic_id, index);
    if replica.is_some_and(|replica| replica.is_mirrored()) {
        return Err(ErrorCode::InvalidTopicException);
    }
    match &mut partition.turn {
        Some(turn) => Ok(turn),
        vacant => {
            let turn = session.begin_turn(&state.shares, (topic_id, index), || {
                let replica =
                    lookup::find(state, &state.core.image(), TopicRef::Id(topic_id), index)?;
                replica
                    .readable(LeaderEpoch::NONE)
                    .map_err(lookup::code_of)?;
                Ok(replica)
            })?;
            Ok(vacant.insert(turn))
        }
    }
}
