//! The client of the share coordinator, like Kafka's `Persister`.
//!
//! Each function finds the coordinator of its key, creates the coordinator's topic if it is missing, and repeats the request
//! while the coordinator moves or loads. After [`RETRY_TIMEOUT`] it fails with `COORDINATOR_NOT_AVAILABLE`. A request that has
//! failed, or whose future was dropped, may still take effect.
//!
//! A coordinator on this broker is called directly. If its append commits at once, the future is ready at its first poll.

use std::sync::Arc;
use std::time::Duration;

use coordinator::share_state::{
    LeaderEpochHistory, ShareStateRequest, ShareStateResponse, ShareStateTruncation, may_be_kafkas,
};
use metadata::feature::RaudalVersion;
use protocol::messages::{
    read_share_group_state, read_share_group_state_summary, write_share_group_state,
};
use tokio::time::{Instant, sleep, timeout};
use types::{
    ErrorCode, ExponentialBackoff, LeaderEpoch, NodeId, Offset, SHARE_STATE_TOPIC,
    SharePartitionKey,
};

use super::{remote, service};
use crate::coordinators::BrokerCoordinators;
use crate::coordinators::runtime::AnyCoordinator as _;
use crate::local_events;
use crate::partition::Partition;

/// Longer than a failover, and shorter than the default request timeout of clients.
const RETRY_TIMEOUT: Duration = Duration::from_secs(20);
const BACKOFF_MIN: Duration = Duration::from_millis(5);
const BACKOFF_MAX: Duration = Duration::from_millis(200);

/// Reads the state for the partition's leader, which is this broker, and fences the leaders of earlier epochs. What the state
/// says about records that an unclean election has removed is discarded first.
///
/// # Errors
/// `FENCED_LEADER_EPOCH` or `FENCED_STATE_EPOCH`, `NOT_LEADER_OR_FOLLOWER` if this broker does not lead in that epoch, or
/// `INVALID_REQUEST` if the state is not initialized.
pub(crate) async fn read(
    state: &Arc<BrokerCoordinators>,
    key: &SharePartitionKey,
    leader_epoch: i32,
) -> Result<read_share_group_state::PartitionResult, ErrorCode> {
    let summary = call(state, key, ShareStateRequest::ReadSummary).await?;
    let mut truncated = None;
    if summary.leader_epoch < leader_epoch {
        let partition = state.core.partitions.get(key.topic_id, key.partition);
        let partition = partition.ok_or(ErrorCode::NotLeaderOrFollower)?;
        let mut covered_epoch = summary.leader_epoch;
        if covered_epoch >= 0 && may_be_kafkas(&state.core.image(), &summary) {
            // It is only certain that Kafka has delivered none of the records that this leader has appended.
            let elected = partition.elected_epoch();
            covered_epoch = covered_epoch.max(elected.ok_or(ErrorCode::NotLeaderOrFollower)?.0 - 1);
        }
        // `epoch_end` then fails if this broker has not led all the while.
        let history = match RaudalVersion::of(&state.core.image()).protects_replicas() {
            true => LeaderEpochHistory::new(partition.log().lock().epochs()),
            false => LeaderEpochHistory::default(),
        };
        let end_offset = epoch_end(&partition, leader_epoch, covered_epoch)?;
        let truncation = ShareStateTruncation {
            state_epoch: summary.state_epoch,
            previous_leader_epoch: summary.leader_epoch,
            leader_epoch,
            end_offset: end_offset.min(restored_end(state, key, summary.leader_epoch)),
            history,
        };
        call(state, key, ShareStateRequest::Truncate(truncation)).await?;
        truncated = Some(partition);
    }
    let stored = call(state, key, ShareStateRequest::Read { leader_epoch }).await?;
    let (before, after) = (summary.start_offset, stored.start_offset);
    if let Some(partition) = truncated.filter(|_| after < before) {
        let name = partition.topic_partition();
        let event = local_events::share_start_offset_lowered(name, &key.group, before, after);
        state.core.events.record(event);
    }
    Ok(service::read_result(key.partition, &stored))
}

/// Where the records end that a leader of `stored_epoch` can have delivered, in this leader's log.
fn epoch_end(
    partition: &Partition,
    leader_epoch: i32,
    stored_epoch: i32,
) -> Result<Offset, ErrorCode> {
    // A state that no leader has read yet may refer to any record of the log.
    let asked = if stored_epoch < 0 {
        leader_epoch
    } else {
        stored_epoch
    };
    let end = partition.epoch_end(LeaderEpoch(leader_epoch), LeaderEpoch(asked));
    let end = end.map_err(|_denied| ErrorCode::NotLeaderOrFollower)?;
    // A log that does not know the epoch gives no reason to discard anything.
    Ok(if end.end_offset < 0 {
        Offset::MAX
    } else {
        end.end_offset
    })
}

/// Where the restores since `stored_epoch` have cut the partition. The local log may start later, and so not show that.
fn restored_end(state: &BrokerCoordinators, key: &SharePartitionKey, stored_epoch: i32) -> Offset {
    let image = state.core.metadata_cache.coming();
    let partition = image.partition(key.topic_id, key.partition);
    (partition.iter().flat_map(|found| &found.restored_ends))
        .filter(|end| (0..end.leader_epoch.0).contains(&stored_epoch))
        .fold(Offset::MAX, |offset, end| offset.min(end.end_offset))
}

/// Merges a start offset and state batches into the state.
///
/// # Errors
/// `FENCED_LEADER_EPOCH` or `FENCED_STATE_EPOCH`, or `INVALID_REQUEST` if the state has been deleted.
pub(crate) async fn write(
    state: &Arc<BrokerCoordinators>,
    key: &SharePartitionKey,
    data: write_share_group_state::PartitionData,
) -> Result<(), ErrorCode> {
    (call(state, key, ShareStateRequest::Write(data)).await).map(drop)
}

/// Creates the state, or resets it if `state_epoch` is higher than the stored one.
///
/// # Errors
/// `FENCED_STATE_EPOCH` if the stored epoch is higher, or `UNKNOWN_TOPIC_OR_PARTITION`.
pub(crate) async fn initialize(
    state: &Arc<BrokerCoordinators>,
    key: &SharePartitionKey,
    state_epoch: i32,
    start_offset: Offset,
) -> Result<(), ErrorCode> {
    let request = ShareStateRequest::Initialize {
        state_epoch,
        start_offset,
    };
    call(state, key, request).await.map(drop)
}

/// Deletes the state, if there is any.
pub(crate) async fn delete(
    state: &Arc<BrokerCoordinators>,
    key: &SharePartitionKey,
) -> Result<(), ErrorCode> {
    call(state, key, ShareStateRequest::Delete).await.map(drop)
}

/// Reads the state without its batches. The start offset is -1 if there is no state.
pub(crate) async fn read_summary(
    state: &Arc<BrokerCoordinators>,
    key: &SharePartitionKey,
) -> Result<read_share_group_state_summary::PartitionResult, ErrorCode> {
    let stored = call(state, key, ShareStateRequest::ReadSummary).await?;
    Ok(service::summary_result(key.partition, &stored))
}

async fn call(
    state: &Arc<BrokerCoordinators>,
    key: &SharePartitionKey,
    request: ShareStateRequest,
) -> ShareStateResponse {
    let name = key.to_string();
    let deadline = Instant::now() + RETRY_TIMEOUT;
    let mut backoff = BACKOFF_MIN;
    loop {
        let response = match coordinator_of(state, &name) {
            Some(node) if node == state.core.node_id() => {
                state.share_state.handle(&name, key, &request).await
            }
            Some(node) => {
                let mut sent = Box::pin(remote::call(state, node, key, &request));
                // A broker that hangs does not close its stream, so the call is given up when the broker is replaced.
                loop {
                    if let Ok(response) = timeout(BACKOFF_MAX, &mut sent).await {
                        break response;
                    }
                    if Instant::now() >= deadline || coordinator_of(state, &name) != Some(node) {
                        break Err(ErrorCode::NotCoordinator);
                    }
                }
            }
            None => {
                create_topic_if_missing(state)?;
                Err(ErrorCode::CoordinatorNotAvailable)
            }
        };
        if !(response.as_ref()).is_err_and(|code| is_retriable(state, key, *code)) {
            return response;
        }
        if Instant::now() >= deadline {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        sleep(backoff).await;
        backoff = ExponentialBackoff::new(BACKOFF_MIN, BACKOFF_MAX).after(backoff);
    }
}

fn coordinator_of(state: &BrokerCoordinators, name: &str) -> Option<NodeId> {
    let (topic, image) = (state.share_state.runtime.topic(), state.core.image());
    topic.leader_for(&image, name)
}

fn create_topic_if_missing(state: &Arc<BrokerCoordinators>) -> Result<(), ErrorCode> {
    let (topic, image) = (state.share_state.runtime.topic(), state.core.image());
    if image.topic(SHARE_STATE_TOPIC).is_none() {
        topic.start_creation(&state.auto_create);
    }
    Ok(())
}

fn is_retriable(state: &BrokerCoordinators, key: &SharePartitionKey, code: ErrorCode) -> bool {
    match code {
        ErrorCode::NotCoordinator
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::CoordinatorLoadInProgress => true,
        // The coordinator may not have heard of a new partition yet.
        ErrorCode::UnknownTopicOrPartition => {
            let image = state.core.metadata_cache.coming();
            image.partition(key.topic_id, key.partition).is_some()
        }
        _ => false,
    }
}
