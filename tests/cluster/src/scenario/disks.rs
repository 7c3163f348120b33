//! Scenarios with disks that are full or reject a write.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::{AlterOp, Resource, ResourceKind};
use client::producer::{Producer, Record};
use client::{Admin, ProducerConfig};
use lab::cluster::ServerInstallation;
use testlab::clients::connect;
use testlab::cluster::ClusterLayout;
use testlab::history::HistoryPartition;
use tokio::time::sleep;

use crate::admin::{create_topic, delete_topic};
use crate::run::{RESUMES_WITHIN, Run};

const PARTITIONS: i32 = 3;
const BROKER: i32 = 2;
const DISK_BYTES: u64 = 96 << 20;
/// Records leave 1.9 MiB of it free.
const LARGER_DISK_BYTES: u64 = 192 << 20;
const FULL: Duration = Duration::from_secs(4);
const RECORD_BYTES: usize = 500_000;
/// Changes of a topic's configuration, 28 KB each. Together they need more room than the quorum's store has from the
/// start, and less than records leave free.
const CHANGES: usize = 20;
const CHANGE_REPLICAS: usize = 4_000;

/// R11: at worst, a full disk causes refusals. Partitions with other leaders continue. The broker itself may
/// continue, hand its partitions over, or end (Apache Kafka's ends). Once there is space again, all partitions take
/// records, after a restart if the broker has ended.
pub(super) async fn a_full_disk_refuses_and_recovers(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = ClusterLayout {
        small_disks: vec![(BROKER, DISK_BYTES)],
        ..ClusterLayout::default()
    };
    // The controllers are on other nodes, because this is not about the disk of the quorum.
    let layout = layout.with_controllers();
    let run = run.insert(Run::with_load(target, layout, PARTITIONS).await?);
    let others = led_by_others(run).await?;
    run.breaks("full disk");
    run.cluster.disk(BROKER).context("a small disk")?.fill()?;
    sleep(FULL).await;
    run.until_acked_in(&others, RESUMES_WITHIN).await?;
    run.cluster.disk(BROKER).context("a small disk")?.free()?;
    run.heals("full disk");
    if !run.cluster.running().contains(&BROKER) {
        run.cluster.start_node(BROKER)?;
    }
    run.until_acked(RESUMES_WITHIN).await?;
    run.until_in_sync().await
}

/// On a node with both roles, records take no room from the metadata: it goes on as a controller, and comes back as a
/// broker once the records are deleted.
pub(super) async fn a_controller_goes_on_with_a_disk_full_of_records(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = ClusterLayout {
        small_disks: vec![(BROKER, LARGER_DISK_BYTES)],
        ..ClusterLayout::default()
    };
    let layout = layout.with("log.segment.delete.delay.ms", "500");
    let run = run.insert(Run::with_load(target, layout, PARTITIONS).await?);
    let admin = run.admin().await?;
    create_topic(&admin, "large", 1).await?;
    run.breaks("full disk");
    write(run, "large", LARGER_DISK_BYTES).await?;
    for number in 0..CHANGES {
        change_config(&admin, "large", number).await?;
    }
    run.until_acked(RESUMES_WITHIN).await?;
    ensure!(
        run.cluster.running().contains(&BROKER),
        "the node has ended"
    );
    delete_topic(&admin, "large").await?;
    run.heals("full disk");
    run.until_in_sync().await
}

/// The disks of all nodes are full at once, to the last block, and all are controllers and brokers. Deleting a
/// topic is enough, without a restart.
pub(super) async fn nodes_whose_disks_are_all_full_go_on_once_a_topic_is_deleted(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let layout = ClusterLayout {
        small_disks: (1..=3).map(|id| (id, LARGER_DISK_BYTES)).collect(),
        ..ClusterLayout::default()
    };
    let layout = layout.with("log.segment.delete.delay.ms", "500");
    let run = run.insert(Run::with_load(target, layout, PARTITIONS).await?);
    let admin = run.admin().await?;
    create_topic(&admin, "large", 1).await?;
    write(run, "large", LARGER_DISK_BYTES / 2).await?;
    run.breaks("full disks");
    for id in 1..=3 {
        run.cluster.disk(id).context("a small disk")?.fill()?;
    }
    sleep(FULL).await;
    ensure!(run.cluster.running().len() == 3, "a node has ended");
    delete_topic(&admin, "large").await?;
    run.heals("full disks");
    run.until_acked(RESUMES_WITHIN).await?;
    run.until_in_sync().await?;
    ensure!(run.cluster.running().len() == 3, "a node has ended");
    Ok(())
}

/// Sets a key to a long list, which has no effect because there are no such replicas.
async fn change_config(admin: &Admin, topic: &str, number: usize) -> Result<()> {
    let replica = format!("{}:1", 1000 + number);
    let list = vec![replica.as_str(); CHANGE_REPLICAS].join(",");
    let key = "follower.replication.throttled.replicas".to_owned();
    let change = (key, AlterOp::Set(list));
    let topic = Resource {
        kind: ResourceKind::Topic,
        name: topic.to_owned(),
    };
    Ok(admin.alter_configs(&topic, &[change], false).await?)
}

/// Writes records of so many bytes altogether.
async fn write(run: &Run, topic: &str, bytes: u64) -> Result<()> {
    let client = connect(run.cluster.bootstrap(), "writer").await?;
    let producer = Producer::new(client, ProducerConfig::default())?;
    let record = Record {
        topic: topic.into(),
        value: Some(vec![0; RECORD_BYTES].into()),
        ..Record::default()
    };
    let mut last = None;
    for _ in 0..bytes.div_ceil(RECORD_BYTES as u64) {
        last = Some(producer.send(&record).await?);
    }
    last.context("a record")?.wait().await?;
    producer.close().await;
    Ok(())
}

async fn led_by_others(run: &Run) -> Result<Vec<HistoryPartition>> {
    let admin = run.admin().await?;
    let cluster = admin.client().all_topics().await?;
    let topic = cluster.topics.get("t").context("the topic is there")?;
    let others = topic.partitions.iter().filter(|p| p.leader != BROKER);
    Ok(others.map(|p| format!("t-{}", p.index).into()).collect())
}

/// The disk works, so other nodes do not notice that the broker does not serve the partitions that it was elected
/// for. The broker has to report it.
pub(super) async fn a_broker_that_cannot_write_down_its_election_gives_way(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let run = run.insert(Run::with_load(target, ClusterLayout::default(), PARTITIONS).await?);
    run.breaks("epochs");
    let data = run.cluster.data_dir(BROKER).to_owned();
    // These folders have the names of temporary files that the broker must write.
    let folders = (0..PARTITIONS).map(|i| data.join(format!("t-{i}/leader-epoch-checkpoint.tmp")));
    let folders: Vec<_> = folders.collect();
    for folder in &folders {
        std::fs::create_dir_all(folder.join("in the way"))?;
    }
    for other in run.cluster.brokers().filter(|id| *id != BROKER) {
        run.cluster.kill(other).await?;
        run.cluster.start_node(other)?;
        run.until_acked(RESUMES_WITHIN).await?;
    }
    for folder in &folders {
        std::fs::remove_dir_all(folder)?;
    }
    run.heals("epochs");
    run.until_in_sync().await?;
    run.until_acked(RESUMES_WITHIN).await
}
