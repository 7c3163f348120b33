//! Clients that write while nodes change, and read everything afterwards.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::admin::NewTopic;
use client::producer::Record;
use client::{Address, Admin, Client, Config, Consumer, ConsumerConfig, Producer, ProducerConfig};
use testkit::{eventually_async, ok_if};
use tokio::time::sleep;
use types::TopicPartition;

use super::node::Node;
use crate::support::TIMEOUT;

const TOPIC: &str = "colores";
/// The last record.
const END: &str = "end";

pub(super) async fn connect(nodes: &[Node]) -> Client {
    let addresses = nodes.iter().map(|node| {
        let address = node.for_clients.address();
        Address::new(address.ip().to_string(), address.port())
    });
    let client = Client::connect(Config::new(addresses.collect())).await;
    client.expect("connected")
}

/// Creates the topic, with a replica on each node.
pub(super) async fn create_topic(nodes: &[Node]) -> Admin {
    let admin = Admin::new(connect(nodes).await);
    let topic = NewTopic {
        name: TOPIC.to_owned(),
        partition_count: Some(1),
        replication_factor: Some(3),
        ..NewTopic::default()
    };
    let created = admin.create_topics(&[topic], false).await;
    let created = created.expect("answered");
    assert!(created.iter().all(|(_, it)| it.is_ok()), "{created:?}");
    until_in_sync(&admin).await;
    admin
}

/// Writes one numbered record after the other until it is told to stop, and then [`END`]. Returns those that were
/// acknowledged.
pub(super) async fn write_on(client: Client, stop: Arc<AtomicBool>) -> Vec<String> {
    let producer = Producer::new(client, ProducerConfig::default()).expect("valid");
    let mut acknowledged = Vec::new();
    for number in 0_u64.. {
        let is_last = stop.load(Ordering::Relaxed);
        let value = match is_last {
            true => END.to_owned(),
            false => number.to_string(),
        };
        let record = Record {
            topic: TOPIC.into(),
            value: Some(value.clone().into()),
            ..Record::default()
        };
        let delivery = producer.send(&record).await.expect("taken");
        if delivery.wait().await.is_ok() {
            acknowledged.push(value);
        }
        if is_last {
            break;
        }
        sleep(Duration::from_millis(2)).await;
    }
    acknowledged
}

/// Waits until every partition has all its replicas in sync.
pub(super) async fn until_in_sync(admin: &Admin) {
    eventually_async(TIMEOUT, async || {
        let cluster = admin.client().all_topics().await.ok();
        let topic = cluster
            .as_ref()
            .and_then(|cluster| cluster.topics.get(TOPIC));
        let partitions = topic.into_iter().flat_map(|topic| topic.partitions.iter());
        let smallest_isr = partitions.map(|partition| partition.isr.len()).min();
        ok_if(smallest_isr == Some(3), smallest_isr)
    })
    .await;
}

/// Reads everything up to [`END`].
pub(super) async fn read_all(client: Client) -> HashSet<String> {
    let mut consumer = Consumer::new(client, ConsumerConfig::default());
    consumer.assign(TopicPartition::new(TOPIC, 0), 0);
    let mut read = HashSet::new();
    eventually_async(testkit::TIMEOUT, async || {
        let records = consumer.poll(Duration::from_secs(1)).await.expect("read");
        let values = records.into_iter().filter_map(|record| record.value);
        read.extend(values.map(|value| String::from_utf8_lossy(&value).into_owned()));
        ok_if(read.contains(END), read.len())
    })
    .await;
    read
}
