//! Fetches the high watermarks or log start offsets of partitions from their leaders.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use futures_util::future::join_all;
use protocol::messages::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};
use tokio::time::timeout;
use types::{ErrorCode, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId};

use crate::coordinators::BrokerCoordinators;

const VERSION: i16 = 6;
/// The timestamp that asks for the end of a partition.
const LATEST: i64 = -1;
/// The timestamp that asks for its start.
const EARLIEST: i64 = -2;
/// How long a leader may take to respond.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The high watermarks of the partitions whose leaders respond with one.
pub(super) async fn fetch(
    state: &BrokerCoordinators,
    partitions: impl Iterator<Item = (TopicId, PartitionIndex)>,
) -> HashMap<(TopicId, PartitionIndex), Offset> {
    fetch_at(state, partitions, LATEST).await
}

/// The log start offsets of the partitions whose leaders respond with one.
pub(super) async fn fetch_starts(
    state: &BrokerCoordinators,
    partitions: impl Iterator<Item = (TopicId, PartitionIndex)>,
) -> HashMap<(TopicId, PartitionIndex), Offset> {
    fetch_at(state, partitions, EARLIEST).await
}

async fn fetch_at(
    state: &BrokerCoordinators,
    partitions: impl Iterator<Item = (TopicId, PartitionIndex)>,
    timestamp: i64,
) -> HashMap<(TopicId, PartitionIndex), Offset> {
    let image = arc_swap::Guard::into_inner(state.core.image());
    let mut by_leader = BTreeMap::<NodeId, BTreeMap<&str, Vec<ListOffsetsPartition>>>::new();
    for (topic_id, partition_index) in partitions {
        if let Some(topic) = image.topic_by_id(topic_id)
            && let Some(leader) = topic
                .partition(partition_index)
                .and_then(|partition| partition.leader)
        {
            let topics = by_leader.entry(leader).or_default();
            topics
                .entry(topic.name())
                .or_default()
                .push(ListOffsetsPartition {
                    partition_index,
                    timestamp,
                    ..ListOffsetsPartition::default()
                });
        }
    }
    let mut calls = Vec::new();
    for (leader, topics) in by_leader {
        let topics = topics
            .into_iter()
            .map(|(name, partitions)| ListOffsetsTopic {
                name: name.into(),
                partitions,
            });
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: topics.collect(),
            ..ListOffsetsRequest::default()
        };
        calls.push(call(state, leader, request));
    }
    let responses = join_all(calls).await;
    let mut offsets = HashMap::new();
    for topic in responses
        .iter()
        .flatten()
        .flat_map(|response| &response.topics)
    {
        let Some(known) = image.topic(&topic.name) else {
            continue;
        };
        let found = (topic.partitions.iter())
            .filter(|partition| partition.error_code == ErrorCode::None.to_wire());
        offsets.extend(
            found.map(|partition| ((known.id(), partition.partition_index), partition.offset)),
        );
    }
    offsets
}

async fn call(
    state: &BrokerCoordinators,
    leader: NodeId,
    request: ListOffsetsRequest,
) -> Option<ListOffsetsResponse> {
    if leader == state.core.node_id() {
        return Some(serve_list_offsets(state, &request));
    }
    let response = state
        .core
        .peers
        .call(state.core.broker_epoch(), leader, &request, VERSION);
    timeout(TIMEOUT, response).await.ok()?
}

/// Serves another broker's `ListOffsets`, which may ask only for high watermarks and log start offsets.
pub(crate) fn serve_list_offsets(
    state: &BrokerCoordinators,
    request: &ListOffsetsRequest,
) -> ListOffsetsResponse {
    let image = state.core.image();
    let find = |topic: &str, wanted: &ListOffsetsPartition| {
        if ![EARLIEST, LATEST].contains(&wanted.timestamp) {
            return Err(ErrorCode::InvalidRequest);
        }
        let topic = image
            .topic(topic)
            .ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let partition = state
            .core
            .partitions
            .get(topic.id(), wanted.partition_index);
        let readable = partition.and_then(|partition| partition.readable(LeaderEpoch::NONE).ok());
        let readable = readable.ok_or(ErrorCode::NotLeaderOrFollower)?;
        if wanted.timestamp == EARLIEST {
            return Ok(readable.log_start_offset);
        }
        (readable.is_latest_known.then_some(readable.high_watermark))
            .ok_or(ErrorCode::OffsetNotAvailable)
    };
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|wanted| {
            let offset = find(&topic.name, wanted);
            ListOffsetsPartitionResponse {
                partition_index: wanted.partition_index,
                error_code: offset.err().unwrap_or_default().to_wire(),
                offset: offset.unwrap_or(-1),
                ..ListOffsetsPartitionResponse::default()
            }
        });
        ListOffsetsTopicResponse {
            name: topic.name.clone(),
            partitions: partitions.collect(),
        }
    });
    ListOffsetsResponse {
        topics: topics.collect(),
        ..ListOffsetsResponse::default()
    }
}
