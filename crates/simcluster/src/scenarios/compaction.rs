//! Compaction with replicas that lag by more than `delete.retention.ms`, and with wrong timestamps.

use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, ensure};
use client::admin::ResourceKind;
use client::producer::Record;
use client::{Producer, ProducerConfig};
use protocol::records::{BatchHeader, split_batches};
use simos::LinkFault;
use tokio::time::sleep;
use types::TopicPartition;

use crate::cluster::{SimCluster, heal_links};
use crate::consumer_fetches::{FETCH_VERSION, KAFKA_GO_VERSION, batches_of, check_log};
use crate::disk::{DiskLatency, SimulatedDisk};
use crate::topic::{TrackedTopic, set_configs};
use crate::violation::{check, within};

scenarios![
    an_offline_replica_misses_no_tombstone,
    an_offline_replica_misses_no_abort_marker,
    an_offline_replica_misses_no_commit_marker,
    a_follower_with_stale_metadata_keeps_tombstones,
    a_replica_that_loses_power_misses_no_tombstone,
    a_copy_from_two_leaders_misses_no_tombstone,
    a_copy_from_two_leaders_misses_no_commit_marker,
    tombstones_expire_once_a_lost_replica_is_reassigned,
    markers_expire_on_all_replicas,
    an_unreachable_replica_does_not_delay_each_log,
    a_timestamp_in_the_future_does_not_stop_compaction,
    consumers_get_no_empty_batches_after_leader_changes,
];

const CONTROLLER: u8 = 4;
const SETTINGS: &str = "log.cleaner.backoff.ms=500 auto.leader.rebalance.enable=false";
const CONFIGS: &str = "cleanup.policy=compact segment.ms=500 min.cleanable.dirty.ratio=0 \
                       delete.retention.ms=1000 min.insync.replicas=1";
const SHORT_PRODUCER_EXPIRY: &str =
    "producer.id.expiration.ms=2000 producer.id.expiration.check.interval.ms=500";

async fn consumers_get_no_empty_batches_after_leader_changes() -> Result<()> {
    let (cluster, table) = start().await?;
    for leader in [2, 3, 1] {
        table.topic.transfer_leadership(leader).await?;
        table.put(table.topic.record_with_key("key")).await?;
    }
    table.compact().await?;
    let stored = table.topic.fetch_from(1).await?;
    let empty = batches_of(&stored).filter(|batch| batch.header.is_empty());
    ensure!(empty.count() >= 2, "the log has too few empty batches");
    let (admin, partition) = (&table.topic.admin, TopicPartition::new("table", 0));
    for version in [FETCH_VERSION, KAFKA_GO_VERSION] {
        check_log(&cluster, admin, 1, &partition, version).await?;
    }
    Ok(())
}

async fn an_offline_replica_misses_no_tombstone() -> Result<()> {
    let (cluster, table) = start().await?;
    table.delete_without_broker_3(&cluster).await?;
    // What the leader knows about the offline replica must survive a restart.
    cluster.node(1).stop().await;
    cluster.node(1).start();
    table.topic.transfer_leadership(1).await?;
    table.compact().await?;
    table.elect_broker_3(&cluster).await?;
    table.wait_for_removal().await;
    Ok(())
}

async fn an_offline_replica_misses_no_abort_marker() -> Result<()> {
    let (cluster, table) = start().await?;
    let (mut producer, _) = table.topic.begin_transaction("billing", "key").await?;
    cluster.node(3).stop().await;
    producer.abort().await?;
    // Without the abort marker, the marker of this transaction would commit both.
    producer.begin()?;
    producer.send(&table.topic.record_with_key("next")).await?;
    producer.commit().await?;
    table.compact().await?;
    table.elect_broker_3(&cluster).await?;
    let count = table.count_records_of_key().await;
    check!("R15", count == 0, "an aborted record was read");
    Ok(())
}

async fn an_offline_replica_misses_no_commit_marker() -> Result<()> {
    let (cluster, table) = start_with(SHORT_PRODUCER_EXPIRY).await?;
    let (mut producer, _) = table.topic.begin_transaction("billing", "key").await?;
    cluster.node(3).stop().await;
    producer.commit().await?;
    table.put(table.topic.record_with_key("key")).await?;
    // The first rounds keep the last batch of the producer, which has yet to expire.
    table.compact().await?;
    table.compact().await?;
    table.elect_broker_3(&cluster).await?;
    let stable = table.topic.fetch_from(3).await?.last_stable_offset;
    check!("R15", stable > 0, "the transaction is still open");
    Ok(())
}

async fn a_follower_with_stale_metadata_keeps_tombstones() -> Result<()> {
    let (cluster, table) = start_with("broker.session.timeout.ms=60000").await?;
    // Broker 2 keeps replicating, but does not learn that broker 3 leaves the ISR.
    let (follower, controller) = (cluster.node(2).host, cluster.node(CONTROLLER.into()).host);
    simos::add_link_fault(LinkFault::Cut(controller, follower));
    table.delete_without_broker_3(&cluster).await?;
    table.compact().await?;
    heal_links();
    table.topic.transfer_leadership(2).await?;
    table.elect_broker_3(&cluster).await?;
    table.wait_for_removal().await;
    Ok(())
}

async fn a_replica_that_loses_power_misses_no_tombstone() -> Result<()> {
    let settings = "raudal.demotion.enable=false log.flush.interval.messages=1000000";
    let (cluster, table) = start_with(settings).await?;
    table.put(table.topic.record_with_key("key")).await?;
    table.compact().await?;
    let disk = cluster.node(3).disk();
    disk.set_latency(DiskLatency::HANGING_SYNCS);
    table.delete().await?;
    table.compact().await?;
    cluster.node(3).host.power_off();
    disk.files.crash(None);
    disk.set_latency(DiskLatency::HEALTHY);
    table.elect_broker_3(&cluster).await?;
    table.wait_for_removal().await;
    Ok(())
}

async fn a_copy_from_two_leaders_misses_no_tombstone() -> Result<()> {
    let (cluster, table) = start().await?;
    table.topic.reassign(&[1, 2]).await?;
    configure_broker_1(&cluster, "log.cleaner.threads=0").await?;
    table.put(table.topic.record_with_key("key")).await?;
    table.pad().await?;
    table.delete().await?;
    table.compact().await?;
    table.copy_from_two_leaders(&cluster).await?;
    table.wait_for_removal().await;
    Ok(())
}

async fn a_copy_from_two_leaders_misses_no_commit_marker() -> Result<()> {
    let (cluster, table) = start_with(SHORT_PRODUCER_EXPIRY).await?;
    table.topic.reassign(&[1, 2]).await?;
    let (mut producer, _) = table.topic.begin_transaction("billing", "key").await?;
    table.pad().await?;
    producer.commit().await?;
    // Broker 1 compacts beyond the marker, but not as far as the record that replaces the transaction's.
    table.compact().await?;
    configure_broker_1(&cluster, "log.cleaner.threads=0").await?;
    table.put(table.topic.record_with_key("key")).await?;
    table.compact().await?;
    table.copy_from_two_leaders(&cluster).await?;
    let stable = table.topic.fetch_from(3).await?.last_stable_offset;
    check!("R15", stable > 0, "the transaction is still open");
    Ok(())
}

async fn tombstones_expire_once_a_lost_replica_is_reassigned() -> Result<()> {
    let (cluster, table) = start().await?;
    table.delete_without_broker_3(&cluster).await?;
    table.compact().await?;
    // The value is removed, and only the tombstone waits.
    let count = table.count_records_of_key().await;
    check!("R15", count == 1, "the key has {count} records");
    table.topic.reassign(&[1, 2]).await?;
    table.wait_for_removal().await;
    Ok(())
}

async fn markers_expire_on_all_replicas() -> Result<()> {
    let (cluster, table) = start_with(SHORT_PRODUCER_EXPIRY).await?;
    let (mut producer, _) = table.topic.begin_transaction("billing", "key").await?;
    producer.abort().await?;
    within("R15", 40, async || {
        table.compact().await?;
        for id in 1..=3 {
            let headers = stored_headers(&cluster.node(id).disk(), "table");
            let has_marker = headers.iter().any(BatchHeader::is_control);
            ensure!(!has_marker, "broker {id} still has the marker");
        }
        Ok(())
    })
    .await;
    Ok(())
}

async fn an_unreachable_replica_does_not_delay_each_log() -> Result<()> {
    let (cluster, _table) = start_with("raudal.demotion.enable=false").await?;
    let producer = Producer::new(cluster.client().await?, ProducerConfig::default())?;
    let mut topics = Vec::new();
    for index in 0..10 {
        topics
            .push(TrackedTopic::create(&cluster, &format!("t{index}"), &[1, 2, 3], CONFIGS).await?);
    }
    // Both followers stay in the ISR.
    simos::add_link_fault(LinkFault::Cut(cluster.node(2).host, cluster.node(3).host));
    for _ in 0..2 {
        for topic in &topics {
            producer
                .send(&topic.record_with_key("key"))
                .await?
                .wait()
                .await?;
        }
        sleep(Duration::from_secs(8)).await;
    }
    for topic in &topics {
        let headers = stored_headers(&cluster.node(2).disk(), &topic.name);
        let count: i32 = headers.iter().map(|header| header.record_count).sum();
        check!(
            "compaction",
            count == 1,
            "{} has {count} records",
            topic.name
        );
    }
    Ok(())
}

async fn a_timestamp_in_the_future_does_not_stop_compaction() -> Result<()> {
    let (_cluster, table) = start_with(
        "log.message.timestamp.after.max.ms=999999999 log.cleaner.min.compaction.lag.ms=500",
    )
    .await?;
    let tomorrow = UNIX_EPOCH.elapsed()? + Duration::from_hours(24);
    let record = Record {
        timestamp_ms: Some(tomorrow.as_millis().try_into()?),
        ..table.topic.record_with_key("key")
    };
    table.put(record).await?;
    table.delete().await?;
    table.wait_for_removal().await;
    Ok(())
}

fn stored_headers(disk: &SimulatedDisk, topic: &str) -> Vec<BatchHeader> {
    let paths = disk.segment_paths(topic, 0);
    let segments = paths.iter().filter_map(|path| disk.files.contents(path));
    let batches = segments.flat_map(|bytes| split_batches(bytes.into()).map_while(Result::ok));
    batches.map(|batch| batch.header).collect()
}

async fn configure_broker_1(cluster: &SimCluster, configs: &str) -> Result<()> {
    set_configs(&cluster.admin().await?, ResourceKind::Broker, "1", configs).await
}

async fn start() -> Result<(SimCluster, CompactedTopic)> {
    start_with("").await
}

async fn start_with(settings: &str) -> Result<(SimCluster, CompactedTopic)> {
    let settings = format!("{SETTINGS} {settings}");
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[CONTROLLER], &settings).await;
    let topic = TrackedTopic::create(&cluster, "table", &[1, 2, 3], CONFIGS).await?;
    let producer = Producer::new(cluster.client().await?, ProducerConfig::default())?;
    Ok((cluster, CompactedTopic { topic, producer }))
}

/// A topic in which the scenarios follow the key `key`.
struct CompactedTopic {
    topic: TrackedTopic,
    producer: Producer,
}

impl CompactedTopic {
    async fn put(&self, record: Record) -> Result<()> {
        let offset = self.producer.send(&record).await?.wait().await?.offset;
        let value = record.value.unwrap_or_default();
        self.topic.acknowledged.borrow_mut().insert(offset, value);
        Ok(())
    }

    /// Broker 3 gets the value, and stops before the tombstone.
    async fn delete_without_broker_3(&self, cluster: &SimCluster) -> Result<()> {
        self.put(self.topic.record_with_key("key")).await?;
        cluster.node(3).stop().await;
        self.delete().await
    }

    async fn delete(&self) -> Result<()> {
        self.put(Record {
            value: None,
            ..self.topic.record_with_key("key")
        })
        .await
    }

    /// Writes more than a throttled leader sends at once.
    async fn pad(&self) -> Result<()> {
        for key in ["a", "b", "c"] {
            let value = Some(vec![0; 400_000].into());
            self.put(Record {
                value,
                ..self.topic.record_with_key(key)
            })
            .await?;
        }
        Ok(())
    }

    /// Broker 3 copies the records before the padding from broker 1 and the rest from broker 2, and becomes the leader.
    async fn copy_from_two_leaders(&self, cluster: &SimCluster) -> Result<()> {
        configure_broker_1(cluster, "leader.replication.throttled.rate=1000").await?;
        self.topic
            .set_configs("leader.replication.throttled.replicas=*")
            .await?;
        self.topic.start_reassignment(&[1, 2, 3]).await?;
        sleep(Duration::from_secs(3)).await;
        ensure!(
            self.topic.describe().await?.isr.len() == 2,
            "the copy is complete"
        );
        cluster.node(1).stop().await;
        self.elect_broker_3(cluster).await?;
        configure_broker_1(cluster, "log.cleaner.threads=1").await
    }

    /// Gives the cleaners work for several times `delete.retention.ms`.
    async fn compact(&self) -> Result<()> {
        for _ in 0..8 {
            self.put(self.topic.record_with_key("filler")).await?;
            sleep(Duration::from_secs(1)).await;
        }
        Ok(())
    }

    async fn elect_broker_3(&self, cluster: &SimCluster) -> Result<()> {
        cluster.start_all().await;
        self.topic.transfer_leadership(3).await?;
        self.put(self.topic.record_with_key("filler")).await
    }

    /// The values and tombstones that a `read_committed` consumer gets.
    async fn count_records_of_key(&self) -> usize {
        let records = within("R15", 20, async || Ok(self.topic.read_committed(0).await?)).await;
        let keys = records.into_iter().filter_map(|record| record.key);
        keys.filter(|key| key == "key").count()
    }

    /// Waits until the leader has neither a value nor a tombstone.
    async fn wait_for_removal(&self) {
        within("R15", 40, async || {
            self.compact().await?;
            let count = self.count_records_of_key().await;
            ensure!(count == 0, "the deleted key still has {count} records");
            Ok(())
        })
        .await;
    }
}
