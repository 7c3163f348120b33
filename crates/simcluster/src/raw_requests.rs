//! Requests to one chosen broker, for what a client would not send by itself.

use anyhow::{Context as _, Result, ensure};
use client::Admin;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::records::{BatchBuilder, Compression};
use protocol::{Request, frame};
use types::{Clock as _, ProducerIdAndEpoch, SystemClock, TopicPartition};

use crate::topic::TrackedTopic;

/// The last version of `Produce` that belongs to transaction protocol v1.
pub(crate) const PRODUCE_VERSION: i16 = 11;

/// Sends a request in the given version, and does not retry it.
pub(crate) async fn request_once<R: Request>(
    admin: &Admin,
    broker: i32,
    request: &R,
    version: i16,
) -> Result<R::Response> {
    let frame = admin.raw_bytes(Some(broker), request, version).await?;
    Ok(frame::decode_response::<R>(frame, version)?.1)
}

/// Sends one commit of offset 0 in the topic `orders` to the broker, and returns the error code.
pub(crate) async fn commit_at(
    admin: &Admin,
    broker: i32,
    group: &str,
    generation: i32,
    member_id: String,
) -> Result<i16> {
    let request = OffsetCommitRequest {
        group_id: group.into(),
        generation_id_or_member_epoch: generation,
        member_id: member_id.into(),
        topics: vec![OffsetCommitRequestTopic {
            name: "orders".into(),
            partitions: vec![OffsetCommitRequestPartition::default()],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    // Later versions need the topic's ID.
    let topics = request_once(admin, broker, &request, 9).await?.topics;
    let partition = topics.iter().find_map(|topic| topic.partitions.first());
    Ok(partition.context("the response is empty")?.error_code)
}

/// Starts a reassignment through the first of the new replicas, which responds once it knows of it.
pub(crate) async fn reassign_at(
    admin: &Admin,
    partition: &TopicPartition,
    replicas: &[i32],
) -> Result<()> {
    let request = AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: (&*partition.topic).into(),
            partitions: vec![ReassignablePartition {
                partition_index: partition.partition,
                replicas: Some(replicas.to_vec()),
            }],
        }],
        ..AlterPartitionReassignmentsRequest::default()
    };
    let response = admin.raw(replicas.first().copied(), &request).await?;
    let result = (response.responses.iter()).find_map(|topic| topic.partitions.first());
    ensure!(
        result.is_some_and(|result| result.error_code == 0),
        "{response:?}"
    );
    Ok(())
}

/// Adds one empty record to the batch, and returns a request for it with `acks=all`.
pub(crate) fn produce_request(
    topic: &str,
    index: i32,
    mut batch: BatchBuilder,
) -> Result<ProduceRequest> {
    batch.append(SystemClock::default().wall_ms(), None, None, &[])?;
    let records = Some(batch.build()?.bytes.into());
    Ok(ProduceRequest {
        transactional_id: None,
        acks: -1,
        timeout_ms: 30_000,
        topic_data: vec![TopicProduceData {
            name: topic.into(),
            partition_data: vec![PartitionProduceData { index, records }],
            ..TopicProduceData::default()
        }],
    })
}

impl TrackedTopic {
    /// Sends the producer's first batch, of one record, with `acks=1`. The response's error code is ignored.
    pub(crate) async fn send_first_batch(
        &self,
        broker: i32,
        producer: ProducerIdAndEpoch,
        transactional_id: Option<&str>,
    ) -> Result<()> {
        let mut batch = BatchBuilder::new(Compression::None);
        batch
            .set_producer(producer.id, producer.epoch, 0)
            .set_transactional(transactional_id.is_some());
        let request = ProduceRequest {
            transactional_id: transactional_id.map(Into::into),
            acks: 1,
            ..produce_request(&self.name, 0, batch)?
        };
        self.admin
            .raw_bytes(Some(broker), &request, PRODUCE_VERSION)
            .await?;
        Ok(())
    }

    /// Fetches from offset 0 as a consumer, from a leader or a follower.
    pub(crate) async fn fetch_from(&self, broker: i32) -> Result<PartitionData> {
        let request = FetchRequest {
            topics: vec![FetchTopic {
                topic: self.name.as_str().into(),
                topic_id: self.describe_topic().await?.id,
                partitions: vec![FetchPartition {
                    partition_max_bytes: 1 << 20,
                    ..FetchPartition::default()
                }],
            }],
            ..FetchRequest::default()
        };
        let topic = self
            .admin
            .raw(Some(broker), &request)
            .await?
            .responses
            .pop();
        let partition = topic.and_then(|mut topic| topic.partitions.pop());
        partition
            .filter(|partition| partition.error_code == 0)
            .context("the fetch failed")
    }
}
