//! A topic whose partitions have different sizes, and steady reads of some of them.

use std::time::Duration;

use anyhow::{Context as _, Result};
use client::producer::{Producer, Record};
use client::{Admin, ProducerConfig};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};

use crate::admin::create_topic;

pub(super) const BULK: &str = "bulk";
const PARTITION_COUNT: i32 = 32;
const RECORD_BYTES: usize = 250_000;
/// Each hot partition serves 1 MB/s.
const READ_INTERVAL: Duration = Duration::from_millis(250);

/// The size of a partition's values, from 0.5 to 1.5 MB.
pub(super) const fn bulk_bytes(index: i32) -> usize {
    (index.unsigned_abs() as usize % 5 + 2) * RECORD_BYTES
}

pub(super) async fn write_bulk(admin: &Admin) -> Result<()> {
    create_topic(admin, BULK, PARTITION_COUNT).await?;
    let producer = Producer::new(admin.client().clone(), ProducerConfig::default())?;
    for index in 0..PARTITION_COUNT {
        let record = Record {
            topic: BULK.into(),
            partition: Some(index),
            value: Some(vec![0; RECORD_BYTES].into()),
            ..Record::default()
        };
        // Waiting gives each record a batch of its own.
        for _ in 0..bulk_bytes(index) / RECORD_BYTES {
            producer.send(&record).await?.wait().await?;
        }
    }
    producer.close().await;
    Ok(())
}

/// Fetches the first batch of these partitions from their current leaders. Returns only with an error.
pub(super) async fn read_bulk_forever(admin: &Admin, indexes: &[i32]) -> Result<()> {
    let mut ticks = tokio::time::interval(READ_INTERVAL);
    loop {
        ticks.tick().await;
        let cluster = admin.client().all_topics().await?;
        let topic = cluster.topics.get(BULK).context("the topic is gone")?;
        for partition in indexes.iter().filter_map(|index| topic.partition(*index)) {
            let first_batch = FetchPartition {
                partition: partition.index,
                partition_max_bytes: 1,
                ..FetchPartition::default()
            };
            let request = FetchRequest {
                topics: vec![FetchTopic {
                    topic: BULK.into(),
                    topic_id: topic.id,
                    partitions: vec![first_batch],
                }],
                ..FetchRequest::default()
            };
            admin.raw(Some(partition.leader), &request).await?;
        }
    }
}
