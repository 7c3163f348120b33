//! Power cuts after which the last complete replica, or the leader that log recovery elects, is damaged.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use simos::LinkFault;
use storage::disk::{Disk as _, FaultDisk};
use tokio::time::sleep;

use super::steps::{CONTROLLER, lose_leader_after_append, start_in_order};
use crate::cluster::{BROKER_PORT, SimCluster, heal_links};
use crate::load::identical_log;
use crate::node::SimulatedNode;
use crate::topic::TrackedTopic;

scenarios![
    log_recovery_elects_an_intact_replica_if_the_last_one_lacks_a_segment,
    log_recovery_elects_an_intact_replica_if_the_last_log_does_not_open,
    log_recovery_replaces_an_eligible_leader_whose_log_does_not_open,
    a_damaged_leader_that_was_the_last_complete_replica_is_replaced,
    a_damaged_leader_that_was_the_fallback_replica_is_replaced,
    a_damaged_leader_that_returned_first_is_replaced,
];

const SETTINGS: &str =
    "log.flush.interval.messages=1 log.flush.offset.checkpoint.interval.ms=500 log.roll.ms=100";

async fn log_recovery_elects_an_intact_replica_if_the_last_one_lacks_a_segment() -> Result<()> {
    recover_after(|files, segment| Ok(files.remove(segment)?)).await
}

async fn log_recovery_elects_an_intact_replica_if_the_last_log_does_not_open() -> Result<()> {
    recover_after(|files, segment| {
        let contents = files.contents(segment).context("no segment")?;
        files.overwrite(segment, &vec![0xff; contents.len()]);
        Ok(files.remove(&segment.with_extension("index"))?)
    })
    .await
}

/// Broker 1 has stopped cleanly before the power cut, so it stays in the ELR and is elected.
async fn log_recovery_replaces_an_eligible_leader_whose_log_does_not_open() -> Result<()> {
    let (cluster, orders) = write_segments().await?;
    cluster.node(3).stop().await;
    cluster.node(1).stop().await;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    prevent_opening(cluster.node(1))?;
    start_in_order(&cluster, &[2, 3, 1]).await;
    orders.start_reassignment(&[3, 2, 1]).await?;
    orders.check_records("R3").await;
    identical_log(&cluster, "orders", 0).await?;
    Ok(())
}

async fn a_damaged_leader_that_was_the_last_complete_replica_is_replaced() -> Result<()> {
    damage_after_recovery(&[2, 3, 1]).await
}

async fn a_damaged_leader_that_was_the_fallback_replica_is_replaced() -> Result<()> {
    damage_after_recovery(&[2, 1, 3]).await
}

async fn a_damaged_leader_that_returned_first_is_replaced() -> Result<()> {
    damage_after_recovery(&[1, 2, 3]).await
}

/// Log recovery elects broker 1, whose log is damaged before a follower has joined its ISR.
async fn damage_after_recovery(start_order: &[i32]) -> Result<()> {
    let (cluster, orders) = write_segments().await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    cluster.break_links(1, |from, to| LinkFault::BlockedPort(from, to, BROKER_PORT));
    start_in_order(&cluster, start_order).await;
    orders.wait_for_leader(1).await;
    cluster.node(1).kill();
    prevent_opening(cluster.node(1))?;
    heal_links();
    cluster.start_all().await;
    orders.check_records("R3").await;
    identical_log(&cluster, "orders", 0).await?;
    Ok(())
}

async fn write_segments() -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, SETTINGS).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    for _ in 0..3 {
        orders.produce(1).await?;
        sleep(Duration::from_secs(1)).await;
    }
    Ok((cluster, orders))
}

fn prevent_opening(node: &SimulatedNode) -> Result<()> {
    let disk = node.disk();
    let segment = disk.segment_paths("orders", 0).remove(1);
    disk.files.overwrite(&segment, &[0xff; 100]);
    // Without this file, opening the log reads the first header of each segment.
    let epochs = segment.with_file_name("leader-epoch-checkpoint");
    Ok(disk.files.remove(&epochs)?)
}

/// Broker 1 returns last, with a damaged segment in both topics. In `longer`, it alone has an uncommitted record.
async fn recover_after(damage: fn(&FaultDisk, &Path) -> Result<()>) -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, SETTINGS).await;
    let equal = TrackedTopic::create(&cluster, "equal", &[1, 2, 3], "").await?;
    let longer = TrackedTopic::create(&cluster, "longer", &[1, 2, 3], "").await?;
    for _ in 0..3 {
        tokio::try_join!(equal.produce(1), longer.produce(1))?;
        sleep(Duration::from_secs(1)).await;
    }
    cluster.node(9).cut_power();
    lose_leader_after_append(&cluster, &longer, 1, "uncommitted").await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    let disk = cluster.node(1).disk();
    for topic in [&equal, &longer] {
        damage(&disk.files, &disk.segment_paths(&topic.name, 0)[1])?;
    }
    start_in_order(&cluster, &[2, 3, 1]).await;
    for topic in [&equal, &longer] {
        topic.check_records("R3").await;
        identical_log(&cluster, &topic.name, 0).await?;
    }
    Ok(())
}
