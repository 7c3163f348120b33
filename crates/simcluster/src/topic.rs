//! A topic with one partition, which remembers its acknowledged records. Scripted scenarios work with it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use client::admin::{
    AlterOp, Election, NewTopic, PartitionDetail, Resource, ResourceKind, TopicDetail,
};
use client::producer::Record;
use client::{Acks, Admin, Consumer, ConsumerConfig, Producer, ProducerConfig, Reset};
use types::{Offset, PartitionIndex, TopicPartition};

use crate::cluster::{SimCluster, pairs};
use crate::violation::{check, within};

#[derive(Debug)]
pub(crate) struct TrackedTopic {
    pub(crate) name: String,
    pub(crate) admin: Admin,
    pub(crate) acknowledged: RefCell<BTreeMap<Offset, Bytes>>,
    index: PartitionIndex,
    producer: Producer,
}

impl TrackedTopic {
    /// The first replica leads. `configs` are `key=value` pairs, separated by white space.
    pub(crate) async fn create(
        cluster: &SimCluster,
        name: &str,
        replicas: &[i32],
        configs: &str,
    ) -> Result<Self> {
        let admin = cluster.admin().await?;
        let name = name.to_owned();
        let topic = NewTopic {
            name: name.clone(),
            assignment: vec![replicas.to_vec()],
            configs: pairs(configs).collect(),
            ..NewTopic::default()
        };
        only_result(admin.create_topics(&[topic], false).await?)?;
        let producer = Producer::new(cluster.client().await?, ProducerConfig::default())?;
        let topic = Self {
            name,
            admin,
            acknowledged: RefCell::default(),
            index: 0,
            producer,
        };
        topic.wait_for_full_isr("M3").await;
        Ok(topic)
    }

    /// The same topic in a restored or copied cluster, which is expected to have the same records.
    pub(crate) async fn in_cluster(&self, cluster: &SimCluster) -> Result<Self> {
        Ok(Self {
            name: self.name.clone(),
            admin: cluster.admin().await?,
            acknowledged: self.acknowledged.clone(),
            index: self.index,
            producer: Producer::new(cluster.client().await?, ProducerConfig::default())?,
        })
    }

    /// Produces with `acks=1` from now on, and still expects every acknowledged record.
    pub(crate) fn use_acks_one(&mut self) -> Result<()> {
        let config = ProducerConfig {
            acks: Acks::Leader,
            is_idempotent: false,
            ..ProducerConfig::default()
        };
        self.producer = Producer::new(self.admin.client().clone(), config)?;
        Ok(())
    }

    /// Adds the next partition to the topic, and tracks it separately.
    pub(crate) async fn add_partition(&self) -> Result<Self> {
        let (admin, index) = (self.admin.clone(), self.index + 1);
        admin
            .create_partitions(&self.name, index + 1, false)
            .await?;
        let producer = Producer::new(admin.client().clone(), ProducerConfig::default())?;
        Ok(Self {
            name: self.name.clone(),
            admin,
            acknowledged: RefCell::default(),
            index,
            producer,
        })
    }

    pub(crate) fn partition(&self) -> TopicPartition {
        TopicPartition::new(self.name.as_str(), self.index)
    }

    /// Produces small records with `acks=all`, each in a batch of its own.
    pub(crate) async fn produce(&self, count: usize) -> Result<()> {
        self.produce_sized(count, 16).await
    }

    pub(crate) async fn produce_sized(&self, count: usize, value_bytes: usize) -> Result<()> {
        for _ in 0..count {
            let value = Bytes::from(rand::random::<[u8; 8]>().repeat(value_bytes.div_ceil(8)));
            let record = Record {
                value: Some(value.clone()),
                topic: self.name.as_str().into(),
                partition: Some(self.index),
                ..Record::default()
            };
            let offset = self.producer.send(&record).await?.wait().await?.offset;
            let former = self.acknowledged.borrow_mut().insert(offset, value);
            check!(
                "R1",
                former.is_none(),
                "{} acknowledged offset {offset} twice",
                self.name
            );
        }
        Ok(())
    }

    /// Checks that a new consumer gets every acknowledged record at its offset.
    pub(crate) async fn check_records(&self, guarantee: &str) {
        let mut missing = self.acknowledged.borrow().clone();
        let config = ConsumerConfig {
            reset: Some(Reset::Earliest),
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(self.admin.client().clone(), config);
        consumer.assign(self.partition(), 0);
        within(guarantee, 40, async || {
            for record in consumer.poll(Duration::from_secs(1)).await? {
                let is_same = missing
                    .remove(&record.offset)
                    .is_none_or(|value| Some(value) == record.value);
                check!(
                    guarantee,
                    is_same,
                    "{} has another record at {}",
                    self.name,
                    record.offset
                );
            }
            ensure!(
                missing.is_empty(),
                "{} lacks {} records, from {:?}",
                self.name,
                missing.len(),
                missing.keys().next()
            );
            Ok(())
        })
        .await;
    }

    /// Sends `DeleteRecords`. The caller decides which of the acknowledged records it still expects.
    pub(crate) async fn delete_records(&self, start: Offset) -> Result<()> {
        let results = self
            .admin
            .delete_records(&[(self.partition(), start)])
            .await?;
        only_result(results.into_iter().collect()).map(drop)
    }

    pub(crate) async fn describe_topic(&self) -> Result<TopicDetail> {
        let names = std::slice::from_ref(&self.name);
        only_result(self.admin.describe_topics(names).await?)
    }

    pub(crate) async fn describe(&self) -> Result<PartitionDetail> {
        self.describe_topic()
            .await?
            .partitions
            .into_iter()
            .find(|partition| partition.index == self.index)
            .context("no partition")
    }

    /// Waits for a state of the partition, for at most a minute.
    pub(crate) async fn wait_until(
        &self,
        guarantee: &str,
        holds: impl Fn(&PartitionDetail) -> bool,
    ) -> PartitionDetail {
        self.wait_within(guarantee, 60, holds).await
    }

    async fn wait_within(
        &self,
        guarantee: &str,
        seconds: u64,
        holds: impl Fn(&PartitionDetail) -> bool,
    ) -> PartitionDetail {
        within(guarantee, seconds, async || {
            let partition = self.describe().await?;
            ensure!(holds(&partition), "{}: {partition:?}", self.name);
            Ok(partition)
        })
        .await
    }

    pub(crate) async fn wait_for_leader(&self, leader: i32) {
        self.wait_until("election", |partition| partition.leader == leader)
            .await;
    }

    pub(crate) async fn wait_for_full_isr(&self, guarantee: &str) {
        self.wait_for_full_isr_within(guarantee, 60).await;
    }

    pub(crate) async fn wait_for_full_isr_within(&self, guarantee: &str, seconds: u64) {
        self.wait_within(guarantee, seconds, |partition| {
            partition.isr.len() == partition.replicas.len()
        })
        .await;
    }

    /// Starts a reassignment, and does not wait for it.
    pub(crate) async fn start_reassignment(&self, replicas: &[i32]) -> Result<()> {
        let order = (self.partition(), Some(replicas.to_vec()));
        only_result(self.admin.alter_reassignments(&[order]).await?)
    }

    /// Reassigns the partition, and waits until that is complete. A leader that remains a replica keeps leading.
    pub(crate) async fn reassign(&self, replicas: &[i32]) -> Result<()> {
        self.start_reassignment(replicas).await?;
        wait_for_reassignments(&self.admin, &[self.partition()]).await;
        self.wait_until("reassignment", |partition| partition.replicas == replicas)
            .await;
        Ok(())
    }

    /// Accepts the loss of records, as soon as the controller knows of one.
    pub(crate) async fn accept_loss(&self) {
        within("acceptance", 30, async || {
            let partitions = [self.partition()];
            let elected = self
                .admin
                .elect_leaders(Election::Unclean, Some(&partitions))
                .await?;
            ensure!(
                elected.iter().all(|(_, result)| result.is_ok()),
                "{elected:?}"
            );
            Ok(())
        })
        .await;
    }

    /// Makes one of the replicas the preferred leader, and elects it as soon as it is in sync.
    pub(crate) async fn transfer_leadership(&self, leader: i32) -> Result<()> {
        let mut replicas = self.describe().await?.replicas;
        replicas.sort_by_key(|&id| id != leader);
        self.reassign(&replicas).await?;
        within("election", 60, async || {
            let elected = self
                .admin
                .elect_leaders(Election::Preferred, Some(&[self.partition()]))
                .await?;
            ensure!(self.describe().await?.leader == leader, "{elected:?}");
            Ok(())
        })
        .await;
        Ok(())
    }

    pub(crate) async fn set_configs(&self, configs: &str) -> Result<()> {
        set_configs(&self.admin, ResourceKind::Topic, &self.name, configs).await
    }
}

/// Creates a topic with the default replication factor. `configs` are `key=value` pairs, separated by white space.
pub(crate) async fn create_topic(
    admin: &Admin,
    name: &str,
    partition_count: i32,
    configs: &str,
) -> Result<()> {
    create_replicated_topic(admin, name, partition_count, None, configs).await
}

pub(crate) async fn create_replicated_topic(
    admin: &Admin,
    name: &str,
    partition_count: i32,
    replication_factor: Option<i16>,
    configs: &str,
) -> Result<()> {
    let topic = NewTopic {
        name: name.to_owned(),
        partition_count: Some(partition_count),
        replication_factor,
        configs: pairs(configs).collect(),
        ..NewTopic::default()
    };
    tracing::info!("creating {topic:?}");
    only_result(admin.create_topics(&[topic], false).await?).map(drop)
}

/// Waits until none of the partitions is being reassigned, for at most a minute.
pub(crate) async fn wait_for_reassignments(admin: &Admin, partitions: &[TopicPartition]) {
    within("reassignment", 60, async || {
        let ongoing = admin.list_reassignments(Some(partitions)).await?;
        ensure!(ongoing.is_empty(), "{ongoing:?}");
        Ok(())
    })
    .await;
}

/// Sets `key=value` pairs. A broker with an empty name stands for all brokers.
pub(crate) async fn set_configs(
    admin: &Admin,
    kind: ResourceKind,
    name: &str,
    configs: &str,
) -> Result<()> {
    let changes: Vec<_> = pairs(configs)
        .map(|(key, value)| (key, AlterOp::Set(value)))
        .collect();
    let name = name.to_owned();
    Ok(admin
        .alter_configs(&Resource { kind, name }, &changes, false)
        .await?)
}

/// The result of an admin request about one resource.
pub(crate) fn only_result<K, T>(mut results: Vec<(K, client::Result<T>)>) -> Result<T> {
    Ok(results.pop().context("the response is empty")?.1?)
}
