//! Builds Produce requests and reads their responses.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use protocol::messages::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceData, TopicProduceResponse,
};
use protocol::{RecordSet, Str};
use tokio::time::Instant;
use types::{PartitionIndex, Uuid};

use super::batch::ProducerBatch;
use super::record::{BatchOutcome, WrittenBatch};
use crate::metadata::{Broker, NewLeaderHint, Topic};
use crate::transaction::TransactionProtocol;
use crate::{Address, Error, Result};

/// The first version that identifies topics by id only.
const TOPIC_IDS_SINCE: i16 = 13;
/// The last version of the first protocol of transactions. From the next one on the leader adds the partition.
const FIRST_PROTOCOL_MAX: i16 = 11;

/// A batch that is sent to the leader of its partition.
#[derive(Debug)]
pub(super) struct DrainedBatch {
    pub(super) topic: Arc<Topic>,
    pub(super) partition: PartitionIndex,
    pub(super) batch: ProducerBatch,
    pub(super) bytes: Bytes,
}

/// The highest version for these topics. Brokers before 2.8 have no topic ids.
pub(super) fn version_cap(
    drained_batches: &[DrainedBatch],
    protocol: Option<TransactionProtocol>,
) -> i16 {
    if protocol == Some(TransactionProtocol::V1) {
        return FIRST_PROTOCOL_MAX;
    }
    cap_for(
        drained_batches
            .iter()
            .map(|drained_batch| &*drained_batch.topic),
    )
}

/// The highest version for these topics outside of transactions.
pub(super) fn cap_for<'a>(mut topics: impl Iterator<Item = &'a Topic>) -> i16 {
    match topics.any(|topic| topic.id.is_zero()) {
        true => TOPIC_IDS_SINCE - 1,
        false => i16::MAX,
    }
}

pub(super) fn request(
    drained_batches: &[DrainedBatch],
    transactional_id: Option<Str>,
    acks: i16,
    timeout_ms: i32,
    version: i16,
) -> ProduceRequest {
    let batches = drained_batches.iter();
    let batches = batches.map(|it| (&*it.topic, it.partition, RecordSet::from(it.bytes.clone())));
    ProduceRequest {
        transactional_id,
        acks,
        timeout_ms,
        topic_data: by_topic(batches, version),
    }
}

/// Batches as a request has them.
pub(super) fn by_topic<'a>(
    batches: impl Iterator<Item = (&'a Topic, PartitionIndex, RecordSet)>,
    version: i16,
) -> Vec<TopicProduceData> {
    let mut topics: Vec<TopicProduceData> = Vec::new();
    let mut places: HashMap<&str, usize> = HashMap::new();
    for (topic, index, records) in batches {
        let place = *places.entry(&topic.name).or_insert_with(|| {
            topics.push(topic_data(topic, version));
            topics.len() - 1
        });
        let records = Some(records);
        let batch = PartitionProduceData { index, records };
        topics[place].partition_data.push(batch);
    }
    topics
}

fn topic_data(topic: &Topic, version: i16) -> TopicProduceData {
    let by_id = version >= TOPIC_IDS_SINCE;
    TopicProduceData {
        name: if by_id {
            Str::new()
        } else {
            Str::from(&*topic.name)
        },
        topic_id: if by_id { topic.id } else { Uuid::ZERO },
        partition_data: Vec::new(),
    }
}

/// New leaders that the response names (KIP-951).
pub(super) fn hints(
    drained_batches: &[DrainedBatch],
    response: &ProduceResponse,
) -> Vec<NewLeaderHint> {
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
        let is_asked = |drained_batch: &&DrainedBatch| match topic.topic_id.is_zero() {
            true => *drained_batch.topic.name == *topic.name,
            false => drained_batch.topic.id == topic.topic_id,
        };
        let Some(drained_batch) = drained_batches.iter().find(is_asked) else {
            continue;
        };
        let elsewhere = topic.partition_responses.iter();
        let elsewhere = elsewhere.filter(|p| p.error_code != 0 && p.current_leader.leader_id >= 0);
        hints.extend(elsewhere.map(|partition| NewLeaderHint {
            topic: Arc::clone(&drained_batch.topic.name),
            partition: partition.index,
            leader: partition.current_leader.leader_id,
            leader_epoch: partition.current_leader.leader_epoch,
            broker: endpoint(partition.current_leader.leader_id),
        }));
    }
    hints
}

/// Each batch with its result from the response.
pub(super) fn results(
    drained_batches: Vec<DrainedBatch>,
    answer: Result<ProduceResponse>,
    now: Instant,
) -> Vec<(DrainedBatch, Result<BatchOutcome>)> {
    let response = match answer {
        Ok(response) => response,
        Err(error) => {
            let failed = drained_batches
                .into_iter()
                .map(|drained_batch| (drained_batch, Err(error.clone())));
            return failed.collect();
        }
    };
    let answers = ProduceResults::of(&response);
    let result_of = |drained_batch: &DrainedBatch| {
        let answer = answers.accepted(&drained_batch.topic, drained_batch.partition)?;
        Ok(BatchOutcome::Written(WrittenBatch {
            base_offset: answer.base_offset,
            append_time_ms: answer.log_append_time_ms,
            at: now,
        }))
    };
    let judged = drained_batches.into_iter().map(|drained_batch| {
        let result = result_of(&drained_batch);
        (drained_batch, result)
    });
    judged.collect()
}

/// A response for requests with `acks=0`, to which brokers send none.
pub(super) fn unanswered(drained_batches: &[DrainedBatch]) -> ProduceResponse {
    let responses = drained_batches
        .iter()
        .map(|drained_batch| TopicProduceResponse {
            name: Str::from(&*drained_batch.topic.name),
            partition_responses: vec![PartitionProduceResponse {
                index: drained_batch.partition,
                base_offset: -1,
                log_append_time_ms: -1,
                ..PartitionProduceResponse::default()
            }],
            ..TopicProduceResponse::default()
        });
    ProduceResponse {
        responses: responses.collect(),
        ..ProduceResponse::default()
    }
}

/// The partitions of a response, which names topics by id or by name.
#[derive(Debug, Default)]
pub(super) struct ProduceResults<'a> {
    by_id: HashMap<(Uuid, i32), &'a PartitionProduceResponse>,
    by_name: HashMap<(&'a str, i32), &'a PartitionProduceResponse>,
}

impl<'a> ProduceResults<'a> {
    pub(super) fn of(response: &'a ProduceResponse) -> Self {
        let mut answers = Self::default();
        for topic in &response.responses {
            for partition in &topic.partition_responses {
                let index = partition.index;
                match topic.topic_id.is_zero() {
                    true => answers.by_name.insert((&topic.name, index), partition),
                    false => answers.by_id.insert((topic.topic_id, index), partition),
                };
            }
        }
        answers
    }

    /// The answer for a partition, unless it is an error.
    pub(super) fn accepted(
        &self,
        topic: &'a Topic,
        index: PartitionIndex,
    ) -> Result<&'a PartitionProduceResponse> {
        let found = self.by_id.get(&(topic.id, index));
        let Some(answer) = found.or_else(|| self.by_name.get(&(&*topic.name, index))) else {
            return Err(Error::Malformed {
                what: "response to Produce".to_owned(),
                reason: format!("{}-{index} is missing", topic.name),
            });
        };
        let record_error = answer.record_errors.iter().find_map(|record| {
            let text = record.batch_index_error_message.as_deref()?;
            Some(format!(
                "record {} of the batch: {text}",
                record.batch_index
            ))
        });
        let message = record_error.as_deref().or(answer.error_message.as_deref());
        Error::check(answer.error_code, message, || {
            format!("produce to {}-{index}", topic.name)
        })?;
        Ok(answer)
    }
}
