//! Carries out moves in small steps, within their rate limits.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use balance::settings::BalanceSettings;
use config::ConfigValue;
use events::EventCode;
use storage::FutureLog;
use tracing::{info, warn};
use types::DirectoryId;

use super::DirectoryMoveManager;
use super::cordon::absolute;
use super::queue::{LocalReplicaMove, MovePhase, MoveRequester};
use crate::executor::throttler::IoThrottler;
use crate::local_events;

const OPERATOR_RATE_KEY: &str = "replica.alter.log.dirs.io.max.bytes.per.second";
/// How often a waiting move checks its rate limit and the metadata again.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A step copies a tenth of a second's worth of bytes, up to the maximum. A cancellation waits for one step.
const STEPS_PER_SECOND: u64 = 10;
const STEP_BYTES_MAX: u64 = 8 << 20;

/// Copies replicas. The mover threads of all directories share it, and with it the rate limits.
#[derive(Debug)]
pub(crate) struct ReplicaMover {
    state: Arc<DirectoryMoveManager>,
    throttlers: [(MoveRequester, IoThrottler); 2],
}

impl ReplicaMover {
    pub(crate) fn new(state: &Arc<DirectoryMoveManager>) -> Self {
        let requesters = [MoveRequester::Operator, MoveRequester::Balancer];
        Self {
            state: Arc::clone(state),
            throttlers: requesters
                .map(|requester| (requester, IoThrottler::new(Arc::clone(&state.core.clock)))),
        }
    }

    /// Advances each requester's oldest move into `target`. Returns the time until the next step. Blocks for the disks.
    pub(crate) fn step(&self, target: DirectoryId) -> Duration {
        let pauses = self.throttlers.iter().filter_map(|(requester, throttler)| {
            let queued = self.state.queue.oldest(target, *requester)?;
            let mut phase = queued.phase.lock();
            Some(
                self.advance(&queued, &mut phase, throttler)
                    .unwrap_or_else(|error| {
                        fail(&self.state, &queued, &mut phase, &error);
                        Duration::ZERO
                    }),
            )
        });
        pauses.fold(POLL_INTERVAL, Duration::min)
    }

    #[expect(clippy::cast_precision_loss, reason = "a rate")]
    fn advance(
        &self,
        queued: &LocalReplicaMove,
        phase: &mut MovePhase,
        throttler: &IoThrottler,
    ) -> Result<Duration, storage::Error> {
        let state = &*self.state;
        begin(state, queued, phase)?;
        let MovePhase::Copying(future) = phase else {
            return Ok(Duration::ZERO);
        };
        let rate = self.rate(queued.requester);
        let pause = throttler.pause_for(0, rate as f64);
        if !pause.is_zero() {
            return Ok(pause);
        }
        let before = future.written_bytes();
        let has_caught_up = future.advance((rate / STEPS_PER_SECOND).clamp(1, STEP_BYTES_MAX))?;
        let is_finished = has_caught_up
            && is_source_assigned(state, queued, future)
            && state.core.log_dirs.finish_move(future)?;
        queued
            .copied_bytes
            .store(future.size_bytes(), Ordering::Relaxed);
        let after = future.written_bytes();
        let throttled_end = match queued.requester {
            MoveRequester::Operator => after,
            // Records that arrive during the move are exempt, or a partition that grows faster than the rate never moves.
            MoveRequester::Balancer => after.min(queued.initial_bytes.load(Ordering::Relaxed)),
        };
        let throttled = usize::try_from(throttled_end.saturating_sub(before)).unwrap_or(usize::MAX);
        let pause = throttler.pause_for(throttled, rate as f64);
        if is_finished {
            on_moved(state, queued, future);
            state.queue.end(queued, phase);
        } else if has_caught_up || after == before {
            state.queue.on_stalled(queued);
            return Ok(POLL_INTERVAL);
        }
        Ok(pause)
    }

    fn rate(&self, requester: MoveRequester) -> u64 {
        let (state, image) = (&self.state, self.state.core.image());
        if requester == MoveRequester::Balancer {
            return BalanceSettings::of(&image, |key| state.core.config.properties.get(key))
                .bytes_per_second;
        }
        match state
            .core
            .with_broker_layers(&image, |layers| layers.broker_value(OPERATOR_RATE_KEY))
        {
            Some(ConfigValue::Whole(rate)) => rate.unsigned_abs(),
            _ => u64::MAX,
        }
    }
}

/// Creates the future log of a queued move. Ends a move that is no longer needed.
pub(super) fn begin(
    state: &DirectoryMoveManager,
    queued: &LocalReplicaMove,
    phase: &mut MovePhase,
) -> Result<(), storage::Error> {
    let (name, (topic_id, index)) = (queued.partition.topic_partition(), queued.partition.key());
    let is_by_operator = queued.requester == MoveRequester::Operator;
    let is_pinned = state
        .core
        .image()
        .partition(topic_id, index)
        .is_some_and(|known| known.is_pinned);
    if is_removed(state, queued) || (is_pinned && !is_by_operator) {
        abort(state, queued, phase);
    }
    if !matches!(phase, MovePhase::Queued) {
        return Ok(());
    }
    if state.core.log_dirs.directory_of(name) == Some(queued.target) {
        report_directory(state, queued);
        state.queue.end(queued, phase);
        return Ok(());
    }
    *phase = MovePhase::Copying(Box::new(state.core.log_dirs.begin_move(
        name,
        queued.target,
        is_by_operator,
    )?));
    queued.initial_bytes.store(
        queued.partition.log().lock().size_bytes(),
        Ordering::Relaxed,
    );
    info!(partition = %name, to = path_of(state, queued.target), reason = queued.reason, "moving the replica to another log directory");
    Ok(())
}

/// Ends a move and discards its copy.
pub(super) fn abort(
    state: &DirectoryMoveManager,
    queued: &LocalReplicaMove,
    phase: &mut MovePhase,
) {
    if let MovePhase::Copying(future) = phase {
        state.core.log_dirs.abort_move(future);
        info!(partition = %queued.partition.topic_partition(), "cancelled the move to another log directory");
    }
    state.queue.end(queued, phase);
}

/// Reports why a move has failed, and aborts it.
pub(super) fn fail(
    state: &DirectoryMoveManager,
    queued: &LocalReplicaMove,
    phase: &mut MovePhase,
    error: &storage::Error,
) {
    if !is_removed(state, queued) {
        let (name, to) = (
            queued.partition.topic_partition(),
            path_of(state, queued.target),
        );
        warn!(partition = %name, to, %error, event = %EventCode::LogMoveFailed, "cannot move the replica to another log directory");
        state.core.events.record(local_events::log_move_failed(
            name,
            &to,
            &queued.reason,
            error,
        ));
    }
    abort(state, queued, phase);
}

fn is_removed(state: &DirectoryMoveManager, queued: &LocalReplicaMove) -> bool {
    let (topic_id, index) = queued.partition.key();
    state
        .core
        .partitions
        .get(topic_id, index)
        .is_none_or(|current| !Arc::ptr_eq(&current, &queued.partition))
}

/// A start looks for the traces of a move in the directory that the metadata name.
fn is_source_assigned(
    state: &DirectoryMoveManager,
    queued: &LocalReplicaMove,
    future: &FutureLog,
) -> bool {
    let (topic_id, index) = queued.partition.key();
    state
        .core
        .image()
        .partition(topic_id, index)
        .is_some_and(|known| known.directory_of(state.core.node_id()) == future.source())
}

fn on_moved(state: &DirectoryMoveManager, queued: &LocalReplicaMove, future: &FutureLog) {
    if let Some(sync_queue) = state.core.sync_queues.of(Some(queued.target)) {
        queued.partition.set_sync_queue(sync_queue);
    }
    report_directory(state, queued);
    let (name, bytes) = (queued.partition.topic_partition(), future.size_bytes());
    let (from, to) = (
        path_of(state, future.source()),
        path_of(state, queued.target),
    );
    info!(partition = %name, from, to, bytes, event = %EventCode::LogMoved, "moved the replica to another log directory");
    state.core.events.record(local_events::log_moved(
        name,
        &from,
        &to,
        bytes,
        &queued.reason,
    ));
}

fn report_directory(state: &DirectoryMoveManager, queued: &LocalReplicaMove) {
    let pins = queued.requester == MoveRequester::Operator;
    state
        .assignments
        .add(queued.partition.key(), queued.target, pins);
}

fn path_of(state: &DirectoryMoveManager, directory: DirectoryId) -> String {
    let found = state
        .core
        .log_dirs
        .status()
        .into_iter()
        .find(|dir| dir.directory_id == directory);
    found.map_or_else(
        || directory.to_string(),
        |dir| absolute(&dir.path).display().to_string(),
    )
}
