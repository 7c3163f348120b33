//! The producers and the groups. They start again after any error.

use std::convert::Infallible;
use std::time::Duration;

use anyhow::Result;
use client::admin::NewOffset;
use client::share::AcknowledgeType;
use client::{
    Consumer, ConsumerConfig, IsolationLevel, Producer, ProducerConfig, Reset, ShareConfig,
    ShareConsumer, TransactionConfig, TransactionalProducer,
};
use futures_util::future::join_all;
use rand::{random_bool, random_range};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::debug;
use types::TopicPartition;

use super::MirrorSearch;
use super::history::{WriteOutcome, serial_of};
use super::plan::{PLAIN_TOPIC, TopicCleanup, TopicPlan};
use crate::search::choose;
use crate::share_group::GROUP as SHARE_GROUP;
use crate::workloads::client_process::sleep_ms;

pub(super) const CONSUMER_GROUP: &str = "readers";
const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(4);
const POLL_TIMEOUT: Duration = Duration::from_millis(500);

impl MirrorSearch<'_> {
    /// Runs producers and groups in the active cluster until `work` is done.
    pub(super) async fn with_applications<T>(&self, work: impl Future<Output = T>) -> T {
        let side = self.active.get();
        Box::pin(self.with_groups(side, Box::pin(self.with_producers(side, Box::pin(work))))).await
    }

    /// The producers vanish when `work` is done, and leave their transactions open.
    pub(super) async fn with_producers<T>(&self, side: usize, work: impl Future<Output = T>) -> T {
        let of_topic = async |topic| {
            tokio::join!(
                repeat(async || self.produce(side, topic).await),
                repeat(async || self.produce_transactions(side, topic).await),
                repeat(async || self.delete_records(side, topic).await),
            )
        };
        tokio::select! {
            outcome = Box::pin(work) => outcome,
            _ = join_all(self.plan.topics.iter().map(of_topic)) => unreachable!("there are topics"),
        }
    }

    pub(super) async fn with_groups<T>(&self, side: usize, work: impl Future<Output = T>) -> T {
        let stop = CancellationToken::new();
        let working = async {
            let outcome = Box::pin(work).await;
            stop.cancel();
            outcome
        };
        let consuming = Box::pin(repeat(async || self.consume(side).await));
        let sharing = async {
            while self.plan.has_share_group && !stop.is_cancelled() {
                if let Err(error) = Box::pin(self.consume_shared(side, &stop)).await {
                    debug!("the share consumer has failed: {error:#}");
                    sleep_ms(200..500).await;
                }
            }
        };
        tokio::join!(working, stop.run_until_cancelled(consuming), sharing).0
    }

    async fn produce(&self, side: usize, topic: &TopicPlan) -> Result<Infallible> {
        let producer = Producer::new(
            self.testbed.clusters[side].cluster.client().await?,
            producer_config(),
        )?;
        let origin = (side, side != self.active.get());
        loop {
            let mut deliveries = Vec::new();
            for _ in 0..random_range(1..4) {
                let outcome = WriteOutcome::Unknown;
                let (serial, record) = self.history.borrow_mut().draw(topic, origin, outcome);
                deliveries.push((serial, producer.send(&record).await?));
            }
            for (serial, delivery) in deliveries {
                let offset = delivery.wait().await?.offset;
                let mut history = self.history.borrow_mut();
                history.locate(serial, offset);
                history.records[serial].outcome = WriteOutcome::Committed;
            }
            sleep_ms(100..900).await;
        }
    }

    async fn produce_transactions(&self, side: usize, topic: &TopicPlan) -> Result<Infallible> {
        if !topic.has_transactions {
            return std::future::pending().await;
        }
        let mut config = TransactionConfig::new(topic.name);
        config.timeout = TRANSACTION_TIMEOUT;
        let client = self.testbed.clusters[side].cluster.client().await?;
        let mut producer = TransactionalProducer::init(client, producer_config(), config).await?;
        let origin = (side, side != self.active.get());
        loop {
            producer.begin()?;
            let mut serials = Vec::new();
            for _ in 0..random_range(1..4) {
                let outcome = WriteOutcome::Uncommitted;
                let (serial, record) = self.history.borrow_mut().draw(topic, origin, outcome);
                let offset = producer.send(&record).await?.wait().await?.offset;
                self.history.borrow_mut().locate(serial, offset);
                serials.push(serial);
                sleep_ms(0..choose(&[10, 300, 1000])).await;
            }
            let set_outcome = |outcome| {
                let records = &mut self.history.borrow_mut().records;
                serials
                    .iter()
                    .for_each(|&serial| records[serial].outcome = outcome);
            };
            if random_bool(0.6) {
                set_outcome(WriteOutcome::Unknown);
                producer.commit().await?;
                set_outcome(WriteOutcome::Committed);
            } else {
                producer.abort().await?;
            }
            sleep_ms(100..900).await;
        }
    }

    /// Deletes all or some of the records, whether or not they are copied and read.
    async fn delete_records(&self, side: usize, topic: &TopicPlan) -> Result<Infallible> {
        if topic.cleanup != TopicCleanup::DeleteRecords || side != self.active.get() {
            return std::future::pending().await;
        }
        loop {
            sleep_ms(500..4000).await;
            let partition = TopicPartition::new(topic.name, random_range(0..topic.partition_count));
            let log = self.testbed.clusters[side].read(&partition).await?;
            let offsets = log.records.iter().map(|record| record.offset);
            let start = choose(&Vec::from_iter(offsets.chain([log.end])));
            let count = self.history.borrow().records.len();
            let deletion = (partition.clone(), start, count);
            self.history.borrow_mut().deletions.push(deletion);
            self.testbed.clusters[side]
                .delete_records(&partition, start)
                .await?;
        }
    }

    /// Reads from the group's offsets, sometimes more slowly than records arrive, and commits with leader epochs.
    async fn consume(&self, side: usize) -> Result<Infallible> {
        let cluster = &self.testbed.clusters[side];
        let config = ConsumerConfig {
            isolation_level: IsolationLevel::ReadCommitted,
            reset: Some(Reset::Earliest),
            poll_records_max: choose(&[2, 5, 100]),
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(cluster.cluster.client().await?, config);
        for (_, partition) in self.plan.partitions() {
            match cluster.committed_offset(CONSUMER_GROUP, &partition).await? {
                Some(at) => consumer.assign_after(partition, at.offset, at.leader_epoch),
                None => consumer.assign(partition, 0),
            }
        }
        loop {
            let mut offsets = std::collections::BTreeMap::new();
            for record in consumer.poll(POLL_TIMEOUT).await? {
                let received = (CONSUMER_GROUP, serial_of(&record));
                self.history.borrow_mut().received.insert(received);
                let next = NewOffset {
                    leader_epoch: record.leader_epoch,
                    ..(record.offset + 1).into()
                };
                offsets.insert(TopicPartition::new(record.topic, record.partition), next);
            }
            if !offsets.is_empty() {
                let offsets = Vec::from_iter(offsets);
                cluster
                    .admin
                    .alter_offsets(CONSUMER_GROUP, &offsets)
                    .await?;
            }
            sleep_ms(100..900).await;
        }
    }

    /// A share group cannot follow a truncation, so it stays away from the topic with unclean elections.
    async fn consume_shared(&self, side: usize, stop: &CancellationToken) -> Result<()> {
        let names = self.plan.topics.iter().map(|topic| topic.name);
        let share = ShareConfig::new(SHARE_GROUP, names.filter(|&name| name != PLAIN_TOPIC));
        let config = ConsumerConfig {
            poll_records_max: choose(&[2, 100]),
            ..ConsumerConfig::default()
        };
        let client = self.testbed.clusters[side].admin.client();
        let connecting = Box::pin(ShareConsumer::connect(client, config, &share));
        let Some(mut consumer) = stop.run_until_cancelled(connecting).await.transpose()? else {
            return Ok(());
        };
        while let Some(polled) = stop.run_until_cancelled(consumer.poll(POLL_TIMEOUT)).await {
            for acquired in polled?.records {
                let received = (SHARE_GROUP, serial_of(&acquired.record));
                self.history.borrow_mut().received.insert(received);
                consumer.acknowledge(&acquired, AcknowledgeType::Accept);
            }
            stop.run_until_cancelled(sleep_ms(100..900)).await;
        }
        timeout(Duration::from_secs(2), consumer.close()).await?;
        Ok(())
    }
}

fn producer_config() -> ProducerConfig {
    ProducerConfig {
        compression: choose(&[
            client::producer::Compression::None,
            client::producer::Compression::Lz4,
        ]),
        ..ProducerConfig::default()
    }
}

async fn repeat(application: impl AsyncFn() -> Result<Infallible>) -> Infallible {
    loop {
        let Err(error) = Box::pin(application()).await;
        debug!("an application has failed: {error:#}");
        sleep_ms(200..500).await;
    }
}
