//! Callers and metadata records for the tests of all coordinators.

use bytes::Bytes;
use metadata::{MetadataImage, MetadataRecord, v1};
use types::Uuid;

use crate::env::GroupCaller;

/// A caller without a topic filter. `fresh_id` is the number of its UUID.
pub(crate) fn caller(client_id: &str, host: &str, version: i16, fresh_id: u64) -> GroupCaller {
    GroupCaller {
        client_id: client_id.into(),
        client_host: host.into(),
        version,
        fresh_id: Uuid::from_bytes(u128::from(fresh_id).to_be_bytes()),
        topic_filter: None,
    }
}

pub(crate) fn topic_record(name: &str, id: &[u8]) -> MetadataRecord {
    MetadataRecord::from(v1::Topic {
        name: name.to_owned(),
        topic_id: Bytes::copy_from_slice(id),
        ..v1::Topic::default()
    })
}

/// A partition whose only replica is its leader. Without a leader, the replica is on broker 1 and the ISR is empty.
pub(crate) fn partition_record(topic_id: &[u8], index: i32, leader: Option<i32>) -> MetadataRecord {
    MetadataRecord::from(v1::Partition {
        topic_id: Bytes::copy_from_slice(topic_id),
        index,
        replicas: vec![leader.unwrap_or(1)],
        isr: leader.into_iter().collect(),
        leader,
        ..v1::Partition::default()
    })
}

/// The records that create a topic or grow it to `count` partitions, which broker 1 leads.
pub(crate) fn grow_topic(
    image: &MetadataImage,
    name: &str,
    id: &[u8],
    count: i32,
) -> Vec<MetadataRecord> {
    let known = image.topic(name).map(|topic| topic.partition_count());
    let topic = known.is_none().then(|| topic_record(name, id));
    let added = (0..count).skip(known.unwrap_or(0));
    let partitions = added.map(|index| partition_record(id, index, Some(1)));
    topic.into_iter().chain(partitions).collect()
}
