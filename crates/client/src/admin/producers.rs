//! Producers as the leaders of partitions know them, and transactions that hang there.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::describe_producers::{
    DescribeProducersRequest, DescribeProducersResponse, ProducerState, TopicRequest,
};
use protocol::messages::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};
use types::{Offset, ProducerIdAndEpoch, TimestampMs, TopicPartition};

use super::Admin;
use crate::by_topic::by_topic;
use crate::request::RequestTarget;
use crate::{Error, Result};

/// A producer that a partition remembers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ActiveProducer {
    /// Its id, and the epoch of its last batch or marker.
    pub producer: ProducerIdAndEpoch,
    /// The sequence number of its last record, -1 if there is none in this epoch.
    pub last_sequence: i32,
    /// The timestamp of its last batch or marker, -1 if unknown.
    pub last_timestamp_ms: TimestampMs,
    /// The epoch of the coordinator that wrote its last marker, -1 if there is none.
    pub coordinator_epoch: i32,
    /// The first offset of its open transaction.
    pub transaction_start_offset: Option<Offset>,
}

type Producers = Result<Vec<ActiveProducer>>;

impl Admin {
    /// The producers of partitions by id, as their leaders know them, with a result for each partition.
    ///
    /// # Errors
    /// A topic is unknown, or no answer came within `default.api.timeout.ms`.
    pub async fn describe_producers(
        &self,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Producers>> {
        let asked: Vec<_> = partitions.iter().map(|key| (key.clone(), ())).collect();
        let make = |items: &[(TopicPartition, ())], _| request(items.iter().map(|(key, ())| key));
        let may_mend = |error: &Error, _| error.is_retriable();
        self.by_leader(&asked, "describe producers", make, producers, may_mend)
            .await
    }

    /// As [`Admin::describe_producers`], as the replicas on this broker know them.
    ///
    /// # Errors
    /// The broker did not answer within `default.api.timeout.ms`.
    pub async fn describe_producers_of(
        &self,
        node_id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Producers>> {
        let make = |_version| request(partitions.iter());
        let asked = self
            .client
            .request(RequestTarget::Node(node_id), make, |_| Ok(()));
        let (_version, response) = asked.await?;
        Ok(producers(&response).into_iter().collect())
    }

    /// Writes an abort marker into one partition, without the coordinator. Only for a transaction that hangs: one that
    /// the coordinator still commits would lack this partition's records. [`Admin::fence_producer`] aborts such a one.
    ///
    /// # Errors
    /// The leader refuses an epoch or the user, or did not answer within `default.api.timeout.ms`.
    pub async fn abort_transaction(
        &self,
        partition: &TopicPartition,
        producer: ProducerIdAndEpoch,
        coordinator_epoch: i32,
    ) -> Result<()> {
        let make = |_: &[(TopicPartition, ())], _| WriteTxnMarkersRequest {
            markers: vec![WritableTxnMarker {
                producer_id: producer.id.0,
                producer_epoch: producer.epoch.0,
                transaction_result: false,
                topics: vec![WritableTxnMarkerTopic {
                    name: Str::from(&*partition.topic),
                    partition_indexes: vec![partition.partition],
                }],
                coordinator_epoch,
                // The marker has the epoch of the transaction's records, as below level 2.
                transaction_version: 0,
            }],
        };
        let what = || format!("abort the transaction of producer {producer} in {partition}");
        let read = |response: &WriteTxnMarkersResponse| {
            let topics = response.markers.iter().flat_map(|it| &it.topics);
            let results = topics.flat_map(|it| &it.partitions);
            let result = |code| (partition.clone(), Error::check(code, None, what));
            results.map(|it| result(it.error_code)).collect()
        };
        let may_mend = |error: &Error, _| error.is_retriable();
        let asked = [(partition.clone(), ())];
        let written = self.by_leader(&asked, "abort a transaction", make, read, may_mend);
        written.await?.remove(partition).unwrap_or_else(|| {
            Err(Error::Malformed {
                what: what(),
                reason: "the response does not include the partition".to_owned(),
            })
        })
    }
}

fn request<'a>(partitions: impl Iterator<Item = &'a TopicPartition>) -> DescribeProducersRequest {
    let topic = |(name, partition_indexes): (&str, _)| TopicRequest {
        name: Str::from(name),
        partition_indexes,
    };
    DescribeProducersRequest {
        topics: by_topic(partitions).into_iter().map(topic).collect(),
    }
}

fn producers(response: &DescribeProducersResponse) -> Vec<(TopicPartition, Producers)> {
    let mut results = Vec::new();
    for topic in &response.topics {
        for it in &topic.partitions {
            let key = TopicPartition::new(&*topic.name, it.partition_index);
            let what = || format!("describe the producers of {key}");
            let checked = Error::check(it.error_code, it.error_message.as_deref(), what);
            let mut found: Vec<_> = it.active_producers.iter().map(producer).collect();
            found.sort_by_key(|it| it.producer);
            results.push((key, checked.map(|()| found)));
        }
    }
    results
}

fn producer(state: &ProducerState) -> ActiveProducer {
    let epoch = i16::try_from(state.producer_epoch).unwrap_or(-1);
    ActiveProducer {
        producer: ProducerIdAndEpoch::new(state.producer_id, epoch),
        last_sequence: state.last_sequence,
        last_timestamp_ms: state.last_timestamp,
        coordinator_epoch: state.coordinator_epoch,
        transaction_start_offset: Some(state.current_txn_start_offset).filter(|it| *it >= 0),
    }
}
