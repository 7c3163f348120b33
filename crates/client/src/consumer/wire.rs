//! Builds Fetch requests and reads their responses.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use protocol::Str;
use protocol::messages::fetch::{
    AbortedTransaction, FetchPartition, FetchRequest, FetchResponse, FetchTopic,
};
use protocol::records::{split_batches, upgrade_set};
use types::{ErrorCode, Offset, PartitionIndex, TopicPartition, Uuid};

use crate::metadata::{Broker, NewLeaderHint, Topic};
use crate::{Address, ConsumerConfig};

/// The first version that identifies topics by id only.
const TOPIC_IDS_SINCE: i16 = 13;
/// How large a compressed message of the formats before Kafka 0.11 may be when it is decompressed for its conversion.
const OLD_MESSAGE_BYTES_MAX: usize = 256 << 20;

/// A partition to fetch.
#[derive(Debug)]
pub(super) struct PartitionToFetch {
    pub(super) topic: Arc<Topic>,
    pub(super) partition: PartitionIndex,
    pub(super) offset: Offset,
    pub(super) leader_epoch: i32,
    pub(super) bytes_max: i32,
}

/// The response for one partition.
#[derive(Debug)]
pub(super) struct PartitionFetchResult {
    /// The topic's id; zeros if the broker identifies topics by name.
    pub(super) topic_id: Uuid,
    pub(super) error_code: i16,
    pub(super) high_watermark: Offset,
    /// -1 if the broker does not tell.
    pub(super) log_start_offset: Offset,
    /// -1 if the broker does not tell.
    pub(super) last_stable_offset: Offset,
    pub(super) preferred_read_replica: i32,
    pub(super) records: Bytes,
    pub(super) aborted: Vec<AbortedTransaction>,
}

impl PartitionFetchResult {
    /// The offset after the last whole batch, and the epoch of the leader that appended it. `None` without a whole
    /// batch.
    pub(super) fn end(&self) -> Option<(Offset, i32)> {
        let whole = split_batches(self.records.clone()).map_while(Result::ok);
        let header = whole.last()?.header;
        Some((header.next_offset(), header.partition_leader_epoch.0))
    }
}

/// The highest version for these topics. Brokers before 2.8 have no topic ids.
pub(super) fn version_cap(to_fetch: &[PartitionToFetch]) -> i16 {
    match to_fetch.iter().any(|w| w.topic.id.is_zero()) {
        true => TOPIC_IDS_SINCE - 1,
        false => i16::MAX,
    }
}

pub(super) fn request(
    to_fetch: &[PartitionToFetch],
    config: &ConsumerConfig,
    version: i16,
) -> FetchRequest {
    let mut topics: Vec<FetchTopic> = Vec::new();
    let mut places: HashMap<&str, usize> = HashMap::new();
    for partition in to_fetch {
        let index = *places.entry(&partition.topic.name).or_insert_with(|| {
            topics.push(fetch_topic(&partition.topic, version));
            topics.len() - 1
        });
        topics[index].partitions.push(FetchPartition {
            partition: partition.partition,
            current_leader_epoch: partition.leader_epoch,
            fetch_offset: partition.offset,
            partition_max_bytes: partition.bytes_max,
            ..FetchPartition::default()
        });
    }
    FetchRequest {
        max_wait_ms: i32::try_from(config.fetch_wait_max.as_millis()).unwrap_or(i32::MAX),
        min_bytes: config.fetch_min_bytes,
        max_bytes: config.fetch_bytes_max,
        isolation_level: config.isolation_level.to_wire(),
        // No fetch session: a consumer with assigned partitions has few of them.
        session_id: 0,
        session_epoch: -1,
        topics,
        rack_id: Str::from(config.rack.as_str()),
        ..FetchRequest::default()
    }
}

fn fetch_topic(topic: &Topic, version: i16) -> FetchTopic {
    let by_id = version >= TOPIC_IDS_SINCE;
    FetchTopic {
        topic: if by_id {
            Str::new()
        } else {
            Str::from(&*topic.name)
        },
        topic_id: if by_id { topic.id } else { Uuid::ZERO },
        partitions: Vec::new(),
    }
}

/// The names of the topics that a response has by id.
pub(super) type TopicNamesById = HashMap<Uuid, Arc<str>>;

/// New leaders that the response names (KIP-951).
pub(super) fn hints(response: &FetchResponse, names: &TopicNamesById) -> Vec<NewLeaderHint> {
    let endpoint = |leader: i32| {
        let endpoints = &response.node_endpoints;
        let found = endpoints.iter().find(|e| e.node_id == leader)?;
        Some(Broker {
            id: leader,
            address: Address::new(&*found.host, u16::try_from(found.port).ok()?),
            rack: found.rack.as_ref().map(ToString::to_string),
        })
    };
    let mut hints = Vec::new();
    for topic in &response.responses {
        let Some(name) = names.get(&topic.topic_id) else {
            continue;
        };
        let elsewhere = topic.partitions.iter();
        let elsewhere = elsewhere.filter(|p| p.error_code != 0 && p.current_leader.leader_id >= 0);
        hints.extend(elsewhere.map(|partition| NewLeaderHint {
            topic: Arc::clone(name),
            partition: partition.partition_index,
            leader: partition.current_leader.leader_id,
            leader_epoch: partition.current_leader.leader_epoch,
            broker: endpoint(partition.current_leader.leader_id),
        }));
    }
    hints
}

/// The response by partition. Topics that are not in the metadata (any more) are left out. Messages in the formats
/// before Kafka 0.11 become batches here, so that no reader has to know them.
pub(super) fn answers(
    response: FetchResponse,
    names: &TopicNamesById,
) -> Vec<(TopicPartition, PartitionFetchResult)> {
    let mut answers = Vec::new();
    for topic in response.responses {
        let name: Arc<str> = match topic.topic_id.is_zero() {
            true => Arc::from(&*topic.topic),
            false => match names.get(&topic.topic_id) {
                Some(name) => Arc::clone(name),
                None => continue,
            },
        };
        for partition in topic.partitions {
            let key = TopicPartition::new(Arc::clone(&name), partition.partition_index);
            let records = partition.records.map(|r| r.to_bytes()).unwrap_or_default();
            let (error_code, records) = match upgrade_set(records, OLD_MESSAGE_BYTES_MAX) {
                Ok(records) => (partition.error_code, records),
                Err(_damaged) => (ErrorCode::CorruptMessage.to_wire(), Bytes::new()),
            };
            let answer = PartitionFetchResult {
                topic_id: topic.topic_id,
                error_code,
                high_watermark: partition.high_watermark,
                log_start_offset: partition.log_start_offset,
                last_stable_offset: partition.last_stable_offset,
                preferred_read_replica: partition.preferred_read_replica,
                records,
                aborted: partition.aborted_transactions.unwrap_or_default(),
            };
            answers.push((key, answer));
        }
    }
    answers
}
