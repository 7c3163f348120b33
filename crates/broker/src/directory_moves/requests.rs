//! Starts, replaces and cancels moves. An operator's request replaces any move, and the balancer's replaces none.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use replication::PartitionKey;
use storage::FutureLog;
use types::{DirectoryId, ErrorCode, TopicPartition};

use super::DirectoryMoveManager;
use super::cordon::{absolute, cordoned_ids};
use super::mover::{abort, begin, fail};
use super::queue::MoveRequester;
use crate::partition::Partition;

const OPERATOR_REASON: &str = "requested by an operator";
/// How long a request waits for the current step of a move.
const STEP_WAIT_MAX: Duration = Duration::from_secs(10);

/// Moves a replica to the directory `path`. If the replica is already there, its move is cancelled. Blocks for the disk.
///
/// # Errors
/// Kafka's code for this partition of an `AlterReplicaLogDirs` request.
pub(crate) fn start_for_operator(
    state: &DirectoryMoveManager,
    name: &TopicPartition,
    path: &Path,
) -> Result<(), ErrorCode> {
    let image = Arc::clone(&state.core.image());
    let dir = state
        .core
        .log_dirs
        .status()
        .into_iter()
        .find(|dir| absolute(&dir.path) == path);
    let dir = dir.ok_or(ErrorCode::LogDirNotFound)?;
    if dir.offline.is_some() || state.core.log_dirs.is_on_failed_disk(name) {
        return Err(ErrorCode::KafkaStorageError);
    }
    let (target, current) = (dir.directory_id, state.core.log_dirs.directory_of(name));
    if current != Some(target) && cordoned_ids(&state.core, &image).contains(&target) {
        return Err(ErrorCode::InvalidReplicaAssignment);
    }
    if current != Some(target) && !FutureLog::supports_name(name) {
        return Err(ErrorCode::InvalidTopicException);
    }
    let Some(partition) = state
        .core
        .partitions
        .get_by_name(&name.topic, name.partition)
    else {
        let code = match image
            .topic(&name.topic)
            .and_then(|topic| topic.partition(name.partition))
        {
            Some(known) if known.replicas.contains(&state.core.node_id()) => {
                return Err(ErrorCode::KafkaStorageError);
            }
            Some(_) => ErrorCode::ReplicaNotAvailable,
            None => ErrorCode::UnknownTopicOrPartition,
        };
        state.queue.prefer(name, target);
        return Err(code);
    };
    state.queue.take_preference(name);
    replace_move(state, &partition, target)
}

fn replace_move(
    state: &DirectoryMoveManager,
    partition: &Arc<Partition>,
    target: DirectoryId,
) -> Result<(), ErrorCode> {
    loop {
        let queued =
            state
                .queue
                .get_or_add(partition, target, MoveRequester::Operator, OPERATOR_REASON);
        let mut phase = queued
            .phase
            .try_lock_for(STEP_WAIT_MAX)
            .ok_or(ErrorCode::RequestTimedOut)?;
        let is_wanted = queued.target == target && queued.requester == MoveRequester::Operator;
        if is_wanted && Arc::ptr_eq(&queued.partition, partition) {
            // The folder is created before the response, so that a restart resumes a move that was still queued.
            return begin(state, &queued, &mut phase).map_err(|error| {
                fail(state, &queued, &mut phase, &error);
                ErrorCode::KafkaStorageError
            });
        }
        abort(state, &queued, &mut phase);
    }
}

/// Queues a move that an operator requested before a restart, or before the replica was here.
pub(crate) fn resume_for_operator(
    state: &DirectoryMoveManager,
    name: &TopicPartition,
    target: DirectoryId,
) {
    if let Some(partition) = state
        .core
        .partitions
        .get_by_name(&name.topic, name.partition)
        && let Err(code) = replace_move(state, &partition, target)
    {
        tracing::warn!(partition = %name, ?code, "cannot start the requested move to another log directory");
    }
}

/// Queues a move, unless the partition is pinned or already moving, or the target accepts no replicas. Does not block.
pub(crate) fn start_for_balancer(
    state: &Arc<DirectoryMoveManager>,
    (topic_id, index): PartitionKey,
    target: DirectoryId,
    reason: &str,
) {
    let (image, dirs) = (state.core.image(), state.core.log_dirs.status());
    if image
        .partition(topic_id, index)
        .is_some_and(|known| !known.is_pinned)
        && dirs
            .iter()
            .any(|dir| dir.directory_id == target && dir.offline.is_none())
        && !cordoned_ids(&state.core, &image).contains(&target)
        && let Some(partition) = state.core.partitions.get(topic_id, index)
        && state
            .core
            .log_dirs
            .directory_of(partition.topic_partition())
            != Some(target)
    {
        state
            .queue
            .get_or_add(&partition, target, MoveRequester::Balancer, reason);
    }
}

/// All moves, each with its target and the bytes copied so far.
pub(crate) fn ongoing(state: &DirectoryMoveManager) -> Vec<(PartitionKey, DirectoryId, u64)> {
    let moves = state.queue.all();
    moves
        .iter()
        .map(|queued| (queued.partition.key(), queued.target, queued.copied_bytes()))
        .collect()
}
