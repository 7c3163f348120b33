//! Repairs of single segments from other replicas.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::records::split_batches;
use storage::disk::Disk as _;
use tokio::time::sleep;

use crate::cluster::SimCluster;
use crate::load::identical_log;
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    replicas_that_are_damaged_in_different_segments_repair_each_other,
    replicas_that_are_damaged_in_the_same_active_segment_repair_each_other,
    a_follower_that_the_isr_cannot_spare_is_repaired,
    a_lost_segment_gets_the_batches_after_a_corrupt_one,
    damaged_followers_stay_in_the_isr,
    an_eligible_replica_that_does_not_open_is_replicated_again,
];

const BATCHES_PER_SEGMENT: usize = 3;

async fn replicas_that_are_damaged_in_different_segments_repair_each_other() -> Result<()> {
    repair("", &[(1, 1), (2, 4), (3, 7)]).await
}

async fn replicas_that_are_damaged_in_the_same_active_segment_repair_each_other() -> Result<()> {
    repair("", &[(1, 9), (2, 10), (3, 11)]).await
}

async fn a_follower_that_the_isr_cannot_spare_is_repaired() -> Result<()> {
    repair("min.insync.replicas=3", &[(2, 1)]).await
}

async fn a_lost_segment_gets_the_batches_after_a_corrupt_one() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "segment.ms=1000").await?;
    for batch_count in [10, 1] {
        orders.produce(batch_count).await?;
        sleep(Duration::from_secs(2)).await;
    }
    cluster.node(1).stop().await;
    let disk = cluster.node(1).disk();
    disk.files.remove(&disk.segment_paths("orders", 0)[0])?;
    for offset in [1, 2, 3, 8] {
        flip_bit(&cluster, 2, offset).context("no such batch")?;
    }
    cluster.node(1).start();
    within("R13", 60, async || {
        let offsets: Vec<_> = (disk.segment_paths("orders", 0).iter())
            .filter_map(|path| disk.files.contents(path))
            .flat_map(|contents| split_batches(contents.into()).flatten())
            .map(|batch| batch.header.base_offset)
            .collect();
        ensure!(offsets == [0, 4, 5, 6, 7, 9, 10], "it has {offsets:?}");
        Ok(())
    })
    .await;
    Ok(())
}

/// If each one relied on the other, both would leave.
async fn damaged_followers_stay_in_the_isr() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    orders.produce(1).await?;
    sleep(Duration::from_secs(2)).await;
    for broker in [2, 3] {
        flip_bit(&cluster, broker, 0).context("no such batch")?;
        let fetched = orders.fetch_from(broker).await;
        check!("R13", fetched.is_err(), "a damaged batch was served");
    }
    for _ in 0..50 {
        orders.produce(1).await?;
        let isr = orders.describe().await?.isr;
        check!("R12", isr.len() == 3, "the ISR has shrunk to {isr:?}");
        sleep(Duration::from_millis(100)).await;
    }
    identical_log(&cluster, "orders", 0).await.map(drop)
}

async fn an_eligible_replica_that_does_not_open_is_replicated_again() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "min.insync.replicas=2").await?;
    orders.produce(2).await?;
    let node = cluster.node(rand::random_range(1..=2));
    node.stop().await;
    let disk = node.disk();
    disk.files
        .overwrite(&disk.segment_paths("orders", 0)[0], b"garbage");
    node.start();
    orders.wait_for_full_isr("R13").await;
    orders.produce(1).await?;
    identical_log(&cluster, "orders", 0).await?;
    orders.check_records("R13").await;
    Ok(())
}

/// Writes four segments, and flips a bit in the batch at each of these offsets, on the broker that is given with it.
async fn repair(configs: &str, damage: &[(i32, i64)]) -> Result<()> {
    let cluster = SimCluster::start("").await;
    let configs = format!("segment.ms=1000 {configs}");
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], &configs).await?;
    for _ in 0..4 {
        sleep(Duration::from_secs(2)).await;
        orders.produce(BATCHES_PER_SEGMENT).await?;
    }
    let intact = identical_log(&cluster, "orders", 0).await?;
    for &(broker, offset) in damage {
        flip_bit(&cluster, broker, offset).context("no such batch")?;
    }
    for &(broker, offset) in damage {
        let request = FetchRequest {
            topics: vec![FetchTopic {
                topic: "orders".into(),
                topic_id: orders.describe_topic().await?.id,
                partitions: vec![FetchPartition {
                    fetch_offset: offset,
                    partition_max_bytes: 1 << 20,
                    ..FetchPartition::default()
                }],
            }],
            ..FetchRequest::default()
        };
        // A broker serves nothing while it hands over, so one fetch may not find the damage.
        for _ in 0..3 {
            orders.admin.raw(Some(broker), &request).await?;
            sleep(Duration::from_millis(200)).await;
        }
    }
    let repaired = identical_log(&cluster, "orders", 0).await?;
    check!("R13", repaired == intact, "the repair has changed the log");
    orders.produce(1).await?;
    orders.check_records("R13").await;
    Ok(())
}

fn flip_bit(cluster: &SimCluster, broker: i32, offset: i64) -> Option<()> {
    let disk = cluster.node(broker).disk();
    for path in disk.segment_paths("orders", 0) {
        let (mut contents, mut end) = (disk.files.contents(&path)?, 0);
        for batch in split_batches(contents.clone().into()).flatten() {
            end += batch.bytes.len();
            if batch.header.base_offset == offset {
                contents[end - 1] ^= 1;
                disk.files.overwrite(&path, &contents);
                disk.files.set_cold(true);
                return Some(());
            }
        }
    }
    None
}
