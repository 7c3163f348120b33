//! Produces and deletes records, and compares the logs with them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use client::consumer::ConsumerRecord;
use client::producer::Record;
use client::{Producer, ProducerConfig, TransactionConfig, TransactionalProducer};
use rand::{random_bool, random_range};
use types::{Clock as _, SystemClock};

use super::OperationsRun;
use super::topics::TopicPhase;
use crate::cluster::RECOVERY_SECONDS_MAX;
use crate::mirrored_clusters::LogContents;
use crate::search::mirroring::history::{KEY_COUNT, RecordSerial, serial_header, serial_of};
use crate::violation::{check, within};

#[derive(Debug)]
pub(super) struct ProducedRecord {
    topic: usize,
    index: i32,
    side: usize,
    key: u8,
    is_tombstone: bool,
    /// Whether it is acknowledged, and nobody has deleted it.
    is_expected: bool,
}

impl OperationsRun<'_> {
    /// Waits until the partition can be read.
    pub(super) async fn log(&self, side: usize, topic: usize, index: i32) -> LogContents {
        let partition = self.partition_in(side, topic, index);
        within("recovery", RECOVERY_SECONDS_MAX, async || {
            Box::pin(self.testbed.clusters[side].read(&partition)).await
        })
        .await
    }

    /// Appends a few records to each partition.
    pub(super) async fn produce(&mut self, topic: usize) -> Result<()> {
        for index in 0..self.topics[topic].partition_count {
            let draw = |_| (random_range(0..KEY_COUNT), random_bool(0.2));
            let keys = Vec::from_iter((0..random_range(1..6)).map(draw));
            self.produce_keys(topic, index, &keys).await?;
        }
        Ok(())
    }

    /// Each key comes with whether its record is a tombstone.
    pub(super) async fn produce_keys(
        &mut self,
        topic: usize,
        index: i32,
        keys: &[(u8, bool)],
    ) -> Result<()> {
        let home = self.topics[topic].home;
        self.log(home, topic, index).await;
        let client = self.testbed.clusters[home].admin.client().clone();
        let (producer, mut deliveries) = (Producer::new(client, producer_config())?, Vec::new());
        for &key in keys {
            let (serial, record) = self.new_record(topic, index, key);
            deliveries.push((serial, producer.send(&record).await?));
        }
        for (serial, delivery) in deliveries {
            let name = self.topics[topic].name;
            let delivered = delivery.wait().await;
            delivered.with_context(|| format!("producing to {name} on side {home}"))?;
            self.records[serial].is_expected = true;
        }
        Ok(())
    }

    pub(super) async fn abort_transaction(&mut self, topic: usize) -> Result<()> {
        let ((_, record), expected) = (
            self.new_record(topic, 0, (u8::MAX, false)),
            &self.topics[topic],
        );
        self.log(expected.home, topic, 0).await;
        let client = self.testbed.clusters[expected.home].admin.client().clone();
        let config = TransactionConfig::new(expected.name);
        let initializing = TransactionalProducer::init(client, producer_config(), config);
        let mut producer = Box::pin(initializing).await?;
        producer.begin()?;
        producer.send(&record).await?.wait().await?;
        Ok(producer.abort().await?)
    }

    fn new_record(
        &mut self,
        topic: usize,
        index: i32,
        (key, is_tombstone): (u8, bool),
    ) -> (RecordSerial, Record) {
        let (serial, expected) = (self.records.len(), &self.topics[topic]);
        self.records.push(ProducedRecord {
            topic,
            index,
            side: expected.home,
            key,
            is_tombstone,
            is_expected: false,
        });
        let record = Record {
            topic: expected.name.into(),
            partition: Some(index),
            key: Some(vec![key].into()),
            value: (!is_tombstone).then(|| serial.to_string().into()),
            headers: vec![serial_header(serial)],
            timestamp_ms: Some(SystemClock::default().wall_ms() - expected.record_age_ms),
        };
        (serial, record)
    }

    /// Deletes all records in the topic's home cluster.
    pub(super) async fn delete_records(&mut self, topic: usize) -> Result<()> {
        let home = self.topics[topic].home;
        for index in 0..self.topics[topic].partition_count {
            let partition = self.partition_in(home, topic, index);
            let cluster = &self.testbed.clusters[home];
            let end = crate::share_group::high_watermark(&cluster.admin, &partition).await?;
            cluster.delete_records(&partition, end).await?;
        }
        self.forget_records(topic);
        Ok(())
    }

    pub(super) fn forget_records(&mut self, topic: usize) {
        let of_topic = self.records.iter_mut().filter(|it| it.topic == topic);
        of_topic.for_each(|record| record.is_expected = false);
    }

    /// Checks that the side has every acknowledged record that compaction keeps.
    pub(super) async fn check_records(&self, side: usize, topic: usize) {
        let expected = &self.topics[topic];
        for index in 0..expected.partition_count {
            // A new leader may not know the high watermark yet, and an aborted transaction may not have its marker.
            within("no-missing-record", 20, async || {
                let log = self.log(side, topic, index).await;
                let found = BTreeSet::from_iter(log.records.iter().map(serial_of));
                let mut later_keys = BTreeSet::new();
                for (serial, record) in self.records.iter().enumerate().rev() {
                    if (record.topic, record.index) != (topic, index) {
                        continue;
                    }
                    let is_obsolete = !later_keys.insert(record.key) || record.is_tombstone;
                    let is_kept = record.is_expected && !(expected.is_compacted && is_obsolete);
                    ensure!(
                        !is_kept || found.contains(&serial),
                        "{}-{index} lacks record {serial} on side {side}",
                        expected.name
                    );
                }
                Ok(())
            })
            .await;
        }
    }

    /// Fails unless a consumer finds the same in the topic and in its copy.
    pub(super) async fn compare_records(&self, topic: usize) -> Result<()> {
        let (expected, preserves_offsets) = (&self.topics[topic], self.plan.preserves_offsets);
        // A translated copy keeps the records of a deleted original, which is harmless only without compaction.
        let is_appended = !preserves_offsets && !expected.is_compacted;
        let is_relevant =
            |record: &&ConsumerRecord| !is_appended || serial_of(record) >= expected.first_serial;
        for index in 0..expected.partition_count {
            let mut contents = Vec::new();
            for side in [0, 1] {
                let partition = self.partition_in(side, topic, index);
                let log = Box::pin(self.testbed.clusters[side].read(&partition)).await?;
                let serials = BTreeSet::from_iter(log.records.iter().map(serial_of));
                check!(
                    "no-duplicate",
                    serials.len() == log.records.len(),
                    "{partition} has a record twice on side {side}"
                );
                let mut records = Vec::from_iter(log.records.iter().filter(is_relevant));
                if expected.is_compacted {
                    let newest = BTreeMap::from_iter(records.iter().map(|it| (&it.key, *it)));
                    records = Vec::from_iter(newest.into_values().filter(|it| it.value.is_some()));
                }
                let identify = |record: &ConsumerRecord| {
                    let offset = preserves_offsets.then_some(record.offset);
                    (serial_of(record), offset)
                };
                contents.push(Vec::from_iter(records.into_iter().map(identify)));
            }
            ensure!(
                contents[0] == contents[1],
                "{}-{index} has these records and offsets in A and B: {contents:?}",
                expected.name
            );
        }
        Ok(())
    }

    /// A producer keeps its ID when it follows a failover, so the other cluster must not have assigned the same one.
    pub(super) async fn check_producer_ids(&self) {
        let mut ids = [BTreeSet::new(), BTreeSet::new()];
        let topics = self.topics.iter().enumerate();
        for (topic, expected) in topics.filter(|(_, it)| it.phase != TopicPhase::Deleted) {
            let home = expected.home;
            let log = self.log(home, topic, 0).await;
            let own = log.records.iter();
            let own = own.filter(|record| self.records[serial_of(record)].side == home);
            ids[home].extend(own.map(|record| record.producer_id).filter(|id| *id >= 0));
        }
        check!(
            "producer-ids",
            ids[0].is_disjoint(&ids[1]),
            "A and B have assigned {ids:?}"
        );
    }
}

fn producer_config() -> ProducerConfig {
    ProducerConfig {
        may_create_topics: false,
        ..ProducerConfig::default()
    }
}
