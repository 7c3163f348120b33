//! Power cuts after which the last complete replica, or the leader that log recovery elects, is damaged.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use simos::LinkFault;
use storage::disk::{Disk as _, FaultDisk};
use tokio::time::sleep;

use super::steps::{CONTROLLER, check_offline, lose_leader_after_append, start_in_order};
use crate::cluster::{BROKER_PORT, SimCluster, heal_links};
use crate::load::identical_log;
use crate::node::SimulatedNode;
use crate::scenarios::damage::remove_segment;
use crate::topic::TrackedTopic;

scenarios![
    log_recovery_elects_an_intact_replica_if_the_last_one_lacks_a_segment,
    log_recovery_elects_an_intact_replica_if_the_last_log_does_not_open,
    log_recovery_replaces_an_eligible_leader_whose_log_does_not_open,
    a_damaged_leader_that_was_the_last_complete_replica_is_replaced,
    a_damaged_leader_that_was_the_fallback_replica_is_replaced,
    a_damaged_leader_that_had_left_the_isr_is_replaced,
    a_damaged_leader_with_the_longest_log_is_replaced,
    log_recovery_waits_for_the_fallback_replica,
    log_recovery_waits_for_the_fallback_replica_after_a_second_power_cut,
    log_recovery_makes_no_truncated_replica_eligible,
    log_recovery_elects_no_replica_whose_last_offset_was_raised,
    a_follower_whose_last_offset_was_raised_misses_no_record,
];

const SETTINGS: &str =
    "log.flush.interval.messages=1 log.flush.offset.checkpoint.interval.ms=500 log.roll.ms=100";
/// Damage beyond the checkpointed offsets looks like unflushed writes, and the broker truncates its log there.
const WITHOUT_CHECKPOINTS: &str = "log.flush.interval.messages=1 log.roll.ms=100 \
    log.flush.offset.checkpoint.interval.ms=600000 replica.high.watermark.checkpoint.interval.ms=600000";
/// Within this time, the controller holds any election that it can.
const ELECTION_TIME: Duration = Duration::from_secs(5);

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
    let (cluster, orders) = write_segments(SETTINGS, 3).await?;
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
    damage_after_recovery(write_segments(SETTINGS, 3).await?, &[2, 3, 1]).await
}

async fn a_damaged_leader_that_was_the_fallback_replica_is_replaced() -> Result<()> {
    damage_after_recovery(write_segments(SETTINGS, 3).await?, &[1, 3, 2]).await
}

async fn a_damaged_leader_that_had_left_the_isr_is_replaced() -> Result<()> {
    damage_after_recovery(write_segments(SETTINGS, 1).await?, &[1, 2, 3]).await
}

async fn a_damaged_leader_with_the_longest_log_is_replaced() -> Result<()> {
    let (cluster, orders) = write_segments(SETTINGS, 3).await?;
    cluster.node(9).cut_power();
    lose_leader_after_append(&cluster, &orders, 1, "uncommitted").await?;
    damage_after_recovery((cluster, orders), &[2, 3, 1]).await
}

/// Log recovery elects broker 1, whose log is damaged before a follower has joined its ISR.
async fn damage_after_recovery(
    (cluster, orders): (SimCluster, TrackedTopic),
    start_order: &[i32],
) -> Result<()> {
    cut_power_and_replication(&cluster, 1);
    start_in_order(&cluster, start_order).await;
    orders.wait_for_leader(1).await;
    cluster.node(1).kill();
    prevent_opening(cluster.node(1))?;
    check_after_return(&cluster, &orders).await
}

/// Broker 2 has left the ELR, and is down again when broker 1 returns.
async fn log_recovery_waits_for_the_fallback_replica() -> Result<()> {
    let (cluster, orders) = write_segments(WITHOUT_CHECKPOINTS, 3).await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    remove_segment(cluster.node(1), 1)?;
    start_in_order(&cluster, &[2]).await;
    cluster.node(2).stop().await;
    start_in_order(&cluster, &[1]).await;
    check_offline("R3", &orders, "waiting for broker 2").await;
    check_after_return(&cluster, &orders).await
}

/// Broker 1 has the longest log, so the first recovery leaves the ELR empty.
async fn log_recovery_waits_for_the_fallback_replica_after_a_second_power_cut() -> Result<()> {
    let (cluster, orders) = write_segments(WITHOUT_CHECKPOINTS, 3).await?;
    cluster.node(9).cut_power();
    lose_leader_after_append(&cluster, &orders, 1, "uncommitted").await?;
    cut_power_and_replication(&cluster, 1);
    start_in_order(&cluster, &[2, 3, 1]).await;
    orders.wait_for_leader(1).await;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    remove_segment(cluster.node(1), 1)?;
    start_in_order(&cluster, &[1]).await;
    sleep(ELECTION_TIME).await;
    check_after_return(&cluster, &orders).await
}

/// Broker 2 is elected, and is killed before the last complete replica has copied the records that it lacks.
async fn log_recovery_makes_no_truncated_replica_eligible() -> Result<()> {
    let (cluster, orders) = write_segments(WITHOUT_CHECKPOINTS, 3).await?;
    cut_power_and_replication(&cluster, 2);
    remove_segment(cluster.node(1), 1)?;
    start_in_order(&cluster, &[2, 1]).await;
    orders.wait_for_leader(2).await;
    cluster.node(2).kill();
    sleep(ELECTION_TIME).await;
    check_after_return(&cluster, &orders).await
}

async fn log_recovery_elects_no_replica_whose_last_offset_was_raised() -> Result<()> {
    let (cluster, orders) = write_segments(WITHOUT_CHECKPOINTS, 3).await?;
    orders.produce(3).await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    raise_last_offset(cluster.node(3), 1 << 10)?;
    start_in_order(&cluster, &[3, 2, 1]).await;
    check_after_return(&cluster, &orders).await
}

/// The leader has a batch at the raised log end offset, so replication would continue from there.
async fn a_follower_whose_last_offset_was_raised_misses_no_record() -> Result<()> {
    let (cluster, orders) = write_segments(SETTINGS, 3).await?;
    orders.produce(3).await?;
    raise_last_offset(cluster.node(3), 1)?;
    cluster.start_all().await;
    orders.wait_for_full_isr("R13").await;
    orders.transfer_leadership(3).await?;
    orders.check_records("R1").await;
    Ok(())
}

/// Sets these bits in the base offset of the active segment's only batch.
fn raise_last_offset(node: &SimulatedNode, bits: u64) -> Result<()> {
    let disk = node.disk();
    let segment = disk.segment_paths("orders", 0).pop();
    let segment = segment.context("no segment")?;
    let mut contents = disk.files.contents(&segment).context("no file")?;
    ensure!(!contents.is_empty(), "the active segment is empty");
    for (byte, bits) in contents.iter_mut().zip(bits.to_be_bytes()) {
        *byte |= bits;
    }
    disk.files.overwrite(&segment, &contents);
    Ok(())
}

/// All machines lose power, and no follower can join the ISR of this `leader` afterwards.
fn cut_power_and_replication(cluster: &SimCluster, leader: i32) {
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    cluster.break_links(leader, |from, to| {
        LinkFault::BlockedPort(from, to, BROKER_PORT)
    });
}

async fn check_after_return(cluster: &SimCluster, orders: &TrackedTopic) -> Result<()> {
    heal_links();
    cluster.start_all().await;
    orders.check_records("R3").await;
    identical_log(cluster, "orders", 0).await?;
    Ok(())
}

/// The `stopped` broker has all records, but leaves the ISR before any power cut. The other two therefore form the ELR.
async fn write_segments(settings: &str, stopped: i32) -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, settings).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    for _ in 0..3 {
        orders.produce(1).await?;
        sleep(Duration::from_secs(1)).await;
    }
    cluster.node(stopped).stop().await;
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
    cluster.node(3).stop().await;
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
