//! A former leader returns with an uncommitted record, after the record that replaced it has left the leader's log.

use std::time::Duration;

use anyhow::{Result, ensure};
use storage::disk::Disk as _;
use tokio::time::sleep;

use super::steps::{CONTROLLER, lose_leader_after_append, start_in_order};
use crate::cluster::SimCluster;
use crate::load::identical_log;
use crate::node::{SimulatedNode, empty_disk};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    a_follower_truncates_where_an_epoch_began_in_a_missing_segment,
    a_follower_truncates_where_an_epoch_began_in_a_compacted_batch,
];

const UNCOMMITTED: &str = "uncommitted";
/// Longer than `segment.ms`.
const ROLL_TIME: Duration = Duration::from_secs(1);

async fn a_follower_truncates_where_an_epoch_began_in_a_missing_segment() -> Result<()> {
    let (cluster, orders) = diverge().await?;
    sleep(ROLL_TIME).await;
    orders.produce(1).await?;
    cluster.node(3).stop().await;
    cluster.node(2).kill();
    let disk = cluster.node(2).disk();
    disk.files.remove(&disk.segment_paths("orders", 0)[1])?;
    start_in_order(&cluster, &[2, 1]).await;
    sleep(Duration::from_secs(3)).await;
    cluster.start_all().await;
    orders.check_records("R1").await;
    identical_log(&cluster, "orders", 0).await?;
    Ok(())
}

/// Broker 3 copies the compacted log, and so knows only the epochs of its batches.
async fn a_follower_truncates_where_an_epoch_began_in_a_compacted_batch() -> Result<()> {
    let (cluster, orders) = diverge().await?;
    orders.produce(1).await?;
    let replacement = orders.acknowledged.borrow()[&1].clone();
    // The records have no keys, so compaction removes them.
    orders.set_configs("cleanup.policy=compact").await?;
    within("compaction", 20, async || {
        ensure!(!has_value(cluster.node(2), &replacement), "no compaction");
        Ok(())
    })
    .await;
    orders.set_configs("cleanup.policy=delete").await?;
    cluster.node(3).replace_disk(empty_disk());
    start_in_order(&cluster, &[3]).await;
    orders.transfer_leadership(3).await?;
    cluster.start_all().await;
    orders.wait_for_full_isr("R1").await;
    let has_diverged = has_value(cluster.node(1), UNCOMMITTED.as_bytes());
    check!("R5", !has_diverged, "broker 1 has kept its own record");
    Ok(())
}

/// Broker 1 is down. At offset 1, which begins the second segment, it has another record than brokers 2 and 3.
async fn diverge() -> Result<(SimCluster, TrackedTopic)> {
    let settings = "log.cleaner.backoff.ms=500 log.cleaner.min.cleanable.ratio=0";
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, settings).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "segment.ms=500").await?;
    orders.produce(1).await?;
    sleep(ROLL_TIME).await;
    lose_leader_after_append(&cluster, &orders, 1, UNCOMMITTED).await?;
    orders.wait_for_leader(2).await;
    orders.produce(1).await?;
    Ok((cluster, orders))
}

fn has_value(node: &SimulatedNode, value: &[u8]) -> bool {
    let disk = node.disk();
    let paths = disk.segment_paths("orders", 0);
    let mut segments = paths.iter().filter_map(|path| disk.files.contents(path));
    segments.any(|bytes| bytes.windows(value.len()).any(|window| window == value))
}
