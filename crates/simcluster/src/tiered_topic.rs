//! What scenarios and the search do with a [`TrackedTopic`] that uses the bucket.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::consumer::ConsumerRecord;
use client::producer::Record;
use client::{
    Consumer, ConsumerConfig, IsolationLevel, ProducerConfig, TransactionConfig,
    TransactionalProducer,
};
use tiering::queries::{RemotePartitionPage, RemotePartitionQuery, RemotePartitionStatus};
use types::Offset;

use crate::bucket::{BucketFault, SimulatedBucket};
use crate::cluster::SimCluster;
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

/// The configs of a topic whose records stay on the disks after their upload.
pub(crate) const BACKED_UP: &str = "remote.storage.enable=true retention.ms=-1";
/// The configs of a topic whose records leave the disks as soon as they are uploaded.
pub(crate) const OFFLOADED: &str =
    "remote.storage.enable=true retention.ms=-1 local.retention.ms=1";
pub(crate) const SWITCH_OFF: &str = "remote.storage.enable=false remote.log.delete.on.disable=true";
pub(crate) const DOWNLOAD: &str = "raudal.remote.download.on.disable=true";

impl TrackedTopic {
    /// The leader's view of the partition, in which no offset may be missing from both the disk and the bucket.
    pub(crate) async fn remote_status(&self) -> Result<RemotePartitionStatus> {
        let query = RemotePartitionQuery {
            topic: Some(self.name.clone()),
            ..RemotePartitionQuery::default()
        };
        let leader = self.describe().await?.leader;
        let mut page: RemotePartitionPage = self
            .admin
            .ask(leader, RemotePartitionQuery::SUBJECT, &query)
            .await?;
        let status = page.partitions.pop().context("the leader has changed")?;
        let is_contiguous =
            status.local_start_offset <= status.tiered_end_offset.max(status.log_start_offset);
        check!(
            "B1",
            is_contiguous,
            "records have left the disk before their upload: {status:?}"
        );
        Ok(status)
    }

    pub(crate) async fn wait_for_remote(
        &self,
        guarantee: &str,
        holds: impl Fn(&RemotePartitionStatus) -> bool,
    ) {
        within(guarantee, 60, async || {
            let status = self.remote_status().await?;
            ensure!(
                status.log_end_offset.is_some() && holds(&status),
                "{status:?}"
            );
            Ok(())
        })
        .await;
    }

    /// Waits until the bucket has all records.
    pub(crate) async fn wait_for_upload(&self) {
        self.wait_for_remote("upload", |status| {
            status.tiered_end_offset == status.log_end_offset
        })
        .await;
    }

    /// Waits until only the bucket has records.
    pub(crate) async fn wait_for_offload(&self) {
        self.wait_for_remote("upload", |status| {
            status.local_start_offset == status.log_end_offset
        })
        .await;
    }

    /// Switches tiering off with a download, and checks that each replica then serves all records.
    pub(crate) async fn check_switch_off(&self) -> Result<()> {
        self.set_configs(&format!("{SWITCH_OFF} {DOWNLOAD}"))
            .await?;
        self.wait_for_remote("B5", |status| {
            status.mode.as_deref() == Some(RemotePartitionStatus::LOCAL)
        })
        .await;
        for replica in self.describe().await?.replicas {
            self.transfer_leadership(replica).await?;
            self.check_records("B5").await;
        }
        Ok(())
    }

    /// Fills a follower's disk during an outage of the bucket, and checks that it frees the space afterwards.
    pub(crate) async fn check_full_follower(
        &self,
        cluster: &SimCluster,
        bucket: &SimulatedBucket,
        rejoin_seconds_max: u64,
    ) -> Result<()> {
        bucket.fail_all(BucketFault::Unavailable);
        let partition = self.describe().await?;
        let follower = *partition
            .replicas
            .iter()
            .rfind(|&&id| id != partition.leader)
            .context("no follower")?;
        // A full disk needs 4 MiB of free space to be used again.
        cluster
            .node(follower)
            .disk()
            .set_free_bytes(Some(5_500_000));
        self.produce_sized(7, 1_000_000).await?;
        self.wait_until("R12", |partition| !partition.isr.contains(&follower))
            .await;
        bucket.heal();
        self.wait_for_full_isr_within("R11", rejoin_seconds_max)
            .await;
        cluster.node(follower).disk().set_free_bytes(None);
        Ok(())
    }

    /// Reads with `read_committed` from `from` up to the last acknowledged record. An offset out of range is an error.
    pub(crate) async fn read_committed(&self, from: Offset) -> client::Result<Vec<ConsumerRecord>> {
        let last = self.acknowledged.borrow().keys().next_back().copied();
        let config = ConsumerConfig {
            isolation_level: IsolationLevel::ReadCommitted,
            reset: None,
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(self.admin.client().clone(), config);
        consumer.assign(self.partition(), from);
        let mut records = Vec::new();
        while consumer.position(&self.partition()) <= last {
            records.extend(consumer.poll(Duration::from_secs(1)).await?);
        }
        Ok(records)
    }

    /// Returns a new producer whose open transaction has one record, and that record's offset.
    pub(crate) async fn begin_transaction(
        &self,
        transactional_id: &str,
        key: &'static str,
    ) -> Result<(TransactionalProducer, Offset)> {
        let (client, config) = (
            self.admin.client().connect_again().await?,
            TransactionConfig::new(transactional_id),
        );
        let mut producer =
            TransactionalProducer::init(client, ProducerConfig::default(), config).await?;
        producer.begin()?;
        let delivery = producer.send(&self.record_with_key(key)).await?;
        Ok((producer, delivery.wait().await?.offset))
    }

    /// A record for another producer, which is not tracked.
    pub(crate) fn record_with_key(&self, key: &'static str) -> Record {
        Record {
            topic: self.name.as_str().into(),
            key: Some(key.into()),
            value: Some(key.into()),
            ..Record::default()
        }
    }
}
