//! Records, as `poll` returns them.

use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{BatchHeader, Record, RecordHeader, TimestampType};
use types::{Offset, PartitionIndex, TimestampMs, TopicPartition};

/// A record as read.
#[derive(Debug, Clone)]
pub struct ConsumerRecord {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition.
    pub partition: PartitionIndex,
    /// The offset.
    pub offset: Offset,
    /// Epoch of the leader that appended the record, -1 if unknown.
    pub leader_epoch: i32,
    /// Milliseconds since 1970, -1 if there is none.
    pub timestamp_ms: TimestampMs,
    /// Whether the broker has set the timestamp, not the producer.
    pub is_log_append_time: bool,
    /// Whether it was written in a transaction.
    pub is_transactional: bool,
    /// The key.
    pub key: Option<Bytes>,
    /// The value.
    pub value: Option<Bytes>,
    /// Headers, in the producer's order.
    pub headers: Vec<RecordHeader>,
    /// Id of the idempotent producer, or -1.
    pub producer_id: i64,
    /// The producer's epoch, or -1.
    pub producer_epoch: i16,
}

impl ConsumerRecord {
    /// A record of the batch with this header.
    pub(crate) fn of(partition: &TopicPartition, header: &BatchHeader, record: Record) -> Self {
        Self {
            topic: partition.topic.clone(),
            partition: partition.partition,
            offset: header.offset_at(record.offset_delta),
            leader_epoch: header.partition_leader_epoch.0,
            timestamp_ms: header.timestamp_at(record.timestamp_delta),
            is_log_append_time: header.timestamp_type() == TimestampType::LogAppendTime,
            is_transactional: header.is_transactional(),
            key: record.key,
            value: record.value,
            headers: record.headers,
            producer_id: header.producer_id.0,
            producer_epoch: header.producer_epoch.0,
        }
    }
}
