//! Damaged segments that meet other faults.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::ResourceKind;
use client::{ConsumerConfig, IsolationLevel, OffsetSpec, ShareConfig, ShareConsumer};
use simos::LinkFault;
use storage::disk::Disk as _;
use tokio::time::{sleep, timeout};

use crate::cluster::SimCluster;
use crate::disk::DiskLatency;
use crate::load::identical_log;
use crate::node::{SimulatedNode, empty_disk};
use crate::share_group::{EARLIEST, GROUP, configure_group};
use crate::topic::{TrackedTopic, set_configs, wait_for_reassignments};
use crate::violation::{check, within};

scenarios![
    a_damaged_follower_is_repaired_although_its_metadata_lags,
    a_damaged_follower_joins_the_isr_in_place_of_a_sick_one,
    a_damaged_leader_does_not_hand_over_to_a_sick_follower,
    log_recovery_keeps_no_batch_whose_offset_was_raised,
    a_removed_segment_is_replicated_again_after_a_power_failure,
    a_removed_segment_is_repaired_within_the_replication_quota,
    a_follower_serves_no_gap_where_its_leader_has_records,
    a_leader_serves_no_gap_where_an_in_sync_replica_has_records,
    a_leader_serves_no_gap_where_an_offline_replica_has_records,
    a_share_group_skips_no_gap_where_an_offline_replica_has_records,
    a_leader_serves_a_gap_that_all_replicas_share,
    the_only_replica_serves_its_gap_also_during_a_reassignment,
    replicas_with_overlapping_gaps_keep_only_the_gap_that_they_share,
    a_reassignment_copies_no_gap_where_an_offline_replica_has_records,
    an_empty_follower_copies_no_gap_where_an_offline_replica_has_records,
    a_copied_gap_is_repaired_once_the_leader_has_its_files_back,
    a_reassignment_waits_for_the_repair_of_the_remaining_replica,
    a_reassignment_waits_for_a_repair_although_the_isr_is_too_small,
    a_reassignment_waits_for_the_repair_of_an_in_sync_replica,
    a_reassignment_waits_for_the_intact_replica_until_that_is_unregistered,
    a_reassignment_waits_for_a_replica_whose_directory_is_gone,
    a_reassignment_copies_no_gap_that_only_the_live_replicas_share,
];

/// The internal topics can then be created while only one broker is up.
const COORDINATORS_ON_ANY_BROKER: &str = "min.insync.replicas=1";

/// Long enough for a broker to start, and for a follower to copy all that its leader sends.
const REPLICATION_TIME: Duration = Duration::from_secs(15);

async fn a_damaged_follower_is_repaired_although_its_metadata_lags() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[3], "").await;
    let configs = "segment.ms=500 min.insync.replicas=1";
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], configs).await?;
    for _ in 0..2 {
        orders.produce(1).await?;
        sleep(Duration::from_secs(2)).await;
    }
    let (follower, delay) = (cluster.node(2), Duration::from_millis(100));
    simos::add_link_fault(LinkFault::Delay(cluster.node(3).host, follower.host, delay));
    corrupt_first_segment(follower)?;
    let fetched = orders.fetch_from(2).await;
    check!("R13", fetched.is_err(), "a damaged batch was served");
    within("R13", 10, async || orders.fetch_from(2).await).await;
    orders.wait_for_full_isr("R13").await;
    identical_log(&cluster, "orders", 0).await?;
    Ok(())
}

/// A quota delays both its repair and its catching up.
async fn a_damaged_follower_joins_the_isr_in_place_of_a_sick_one() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2, 3]).await?;
    orders
        .set_configs("flush.messages=1 leader.replication.throttled.replicas=*")
        .await?;
    set_repair_rate(&orders, 1).await?;
    cluster.node(2).stop().await;
    remove_segment(cluster.node(2), 0)?;
    cluster.node(2).start();
    orders.produce(5).await?;
    sleep(REPLICATION_TIME).await;
    let isr = orders.describe().await?.isr;
    check!("R13", isr == [1, 3], "the ISR is {isr:?} during the repair");
    cluster
        .node(3)
        .disk()
        .set_latency(DiskLatency::HANGING_SYNCS);
    within("R12", 10, async || orders.produce(1).await).await;
    Ok(())
}

/// Without writes, the demoted follower stays in the ISR.
async fn a_damaged_leader_does_not_hand_over_to_a_sick_follower() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2]).await?;
    orders.set_configs("flush.messages=1").await?;
    cluster
        .node(2)
        .disk()
        .set_latency(DiskLatency::HANGING_SYNCS);
    sleep(Duration::from_secs(10)).await;
    corrupt_first_segment(cluster.node(1))?;
    let fetched = orders.fetch_from(1).await;
    check!("R13", fetched.is_err(), "a damaged batch was served");
    sleep(Duration::from_secs(1)).await;
    within("R12", 3, async || orders.produce(1).await).await;
    orders.check_records("R13").await;
    Ok(())
}

/// The contradiction shows only at the next batch, or at the next segment.
async fn log_recovery_keeps_no_batch_whose_offset_was_raised() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(
        &cluster,
        "orders",
        &[1, 2, 3],
        "segment.ms=500 flush.messages=1",
    )
    .await?;
    orders.produce(3).await?;
    sleep(Duration::from_secs(1)).await;
    orders.produce(3).await?;
    for (node, batch_index) in [(cluster.node(2), 0), (cluster.node(3), 2)] {
        node.cut_power();
        let (files, segment) = (
            node.disk().files,
            node.disk().segment_paths("orders", 0).remove(0),
        );
        let mut contents = files.contents(&segment).context("no segment")?;
        let lowest_offset_byte = contents.len() / 3 * batch_index + 7;
        contents[lowest_offset_byte] |= 1;
        files.overwrite(&segment, &contents);
        cluster.start_all().await;
        identical_log(&cluster, "orders", 0).await?;
    }
    Ok(())
}

/// Each topic loses another one of its four segments. Node 1 is their leader, and node 2 a follower.
async fn a_removed_segment_is_replicated_again_after_a_power_failure() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let mut topics = Vec::new();
    for name in ["first", "middle", "last-closed", "active"] {
        topics.push(TrackedTopic::create(&cluster, name, &[1, 2, 3], "segment.ms=100").await?);
    }
    for _ in 0..4 {
        for topic in &topics {
            topic.produce(1).await?;
        }
        sleep(Duration::from_millis(150)).await;
    }
    let node = cluster.node(rand::random_range(1..=2));
    node.stop().await;
    let disk = node.disk();
    for (index, topic) in topics.iter().enumerate() {
        let segment = disk.segment_paths(&topic.name, 0).remove(index);
        disk.files.remove(&segment)?;
        disk.files
            .sync_dir(segment.parent().context("no folder")?)?;
    }
    node.cut_power();
    cluster.start_all().await;
    for topic in &topics {
        identical_log(&cluster, &topic.name, 0).await?;
        topic.check_records("R1").await;
    }
    Ok(())
}

async fn a_removed_segment_is_repaired_within_the_replication_quota() -> Result<()> {
    let (cluster, orders) = rejoin_isr_without_first_segment().await?;
    sleep(REPLICATION_TIME).await;
    let fetched = orders.fetch_from(2).await;
    check!("R13", fetched.is_err(), "the repair has ignored the quota");
    let kept = cluster.node(2).disk().segment_paths("orders", 0);
    check!("R13", kept.len() >= 3, "only {kept:?} are left");
    set_repair_rate(&orders, 1_000_000).await?;
    within("R13", 10, async || orders.fetch_from(2).await).await;
    cluster.start_all().await;
    identical_log(&cluster, "orders", 0).await?;
    orders.check_records("R1").await;
    Ok(())
}

async fn a_follower_serves_no_gap_where_its_leader_has_records() -> Result<()> {
    let (_cluster, orders) = rejoin_isr_without_first_segment().await?;
    orders.fetch_from(1).await?;
    let fetched = orders.fetch_from(2).await;
    check!("R1", fetched.is_err(), "the follower skipped offset 0");
    Ok(())
}

async fn a_leader_serves_no_gap_where_an_in_sync_replica_has_records() -> Result<()> {
    let (_cluster, orders) = rejoin_isr_without_first_segment().await?;
    orders.transfer_leadership(2).await?;
    orders.check_records("R1").await;
    orders.produce(1).await
}

async fn a_leader_serves_no_gap_where_an_offline_replica_has_records() -> Result<()> {
    let (cluster, orders) = rejoin_isr_without_first_segment().await?;
    cluster.node(1).stop().await;
    orders.wait_for_leader(2).await;
    let fetched = orders.fetch_from(2).await;
    check!("R1", fetched.is_err(), "the leader skipped offset 0");
    let first = [(orders.partition(), OffsetSpec::Timestamp(0))];
    let listing = orders
        .admin
        .list_offsets(&first, IsolationLevel::ReadUncommitted);
    let listed = timeout(Duration::from_secs(2), listing).await;
    let has_offset = matches!(&listed, Ok(Ok(offsets)) if offsets.values().any(Result::is_ok));
    check!(
        "R1",
        !has_offset,
        "a timestamp lookup skipped offset 0: {listed:?}"
    );
    cluster.node(1).start();
    orders.check_records("R1").await;
    Ok(())
}

async fn a_share_group_skips_no_gap_where_an_offline_replica_has_records() -> Result<()> {
    let (cluster, orders) = rejoin_isr_without_first_segment().await?;
    configure_group(&orders.admin, &[EARLIEST]).await?;
    cluster.node(1).stop().await;
    orders.wait_for_leader(2).await;
    let share = ShareConfig::new(GROUP, ["orders"]);
    let client = orders.admin.client();
    let mut worker = ShareConsumer::connect(client, ConsumerConfig::default(), &share).await?;
    let mut assigned_poll_count = 0;
    within("Q1", 60, async || {
        let records = worker.poll(Duration::from_secs(1)).await?.records;
        check!("Q1", records.is_empty(), "the group skipped offset 0");
        assigned_poll_count += u32::from(worker.has_assignment());
        ensure!(
            assigned_poll_count == 5,
            "the group has not reached the gap"
        );
        Ok(())
    })
    .await;
    cluster.node(1).start();
    let first_offset = within("Q1", 60, async || {
        let records = worker.poll(Duration::from_secs(1)).await?.records;
        Ok(records.first().context("no record")?.record.offset)
    })
    .await;
    check!("Q1", first_offset == 0, "the group began at {first_offset}");
    Ok(())
}

async fn a_leader_serves_a_gap_that_all_replicas_share() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2, 3]).await?;
    for id in 1..=3 {
        cluster.node(id).stop().await;
        remove_segment(cluster.node(id), 0)?;
    }
    cluster.start_all().await;
    orders.accept_loss().await;
    orders.acknowledged.borrow_mut().remove(&0);
    orders.check_records("R13").await;
    orders.wait_for_full_isr("R13").await;
    let settled = orders.describe().await?;
    sleep(Duration::from_secs(70)).await;
    let later = orders.describe().await?;
    let is_stable = later.leader_epoch == settled.leader_epoch;
    check!("R13", is_stable, "{settled:?} became {later:?}");
    Ok(())
}

async fn the_only_replica_serves_its_gap_also_during_a_reassignment() -> Result<()> {
    let (cluster, orders) = write_segments(&[1]).await?;
    cluster.node(1).stop().await;
    remove_segment(cluster.node(1), 0)?;
    orders.acknowledged.borrow_mut().remove(&0);
    cluster.node(2).stop().await;
    orders.start_reassignment(&[2]).await?;
    cluster.node(1).start();
    orders.accept_loss().await;
    orders.check_records("R13").await;
    Ok(())
}

/// Replica 1 lacks offsets 0 and 1, and replica 2 offsets 1 and 2.
async fn replicas_with_overlapping_gaps_keep_only_the_gap_that_they_share() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2]).await?;
    orders.set_configs("min.insync.replicas=1").await?;
    for (node, index) in [(cluster.node(1), 0), (cluster.node(2), 1)] {
        node.stop().await;
        remove_segment(node, index)?;
        remove_segment(node, index)?;
    }
    orders.acknowledged.borrow_mut().remove(&1);
    cluster.start_all().await;
    sleep(Duration::from_secs(10)).await;
    orders.accept_loss().await;
    identical_log(&cluster, "orders", 0).await?;
    orders.check_records("R13").await;
    Ok(())
}

/// The reassignment deletes the only replica that has offset 1.
async fn a_reassignment_copies_no_gap_where_an_offline_replica_has_records() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2]).await?;
    cluster.node(2).stop().await;
    cluster.node(1).stop().await;
    remove_segment(cluster.node(1), 1)?;
    cluster.node(1).start();
    orders.start_reassignment(&[3]).await?;
    sleep(REPLICATION_TIME).await;
    cluster.node(2).start();
    wait_for_reassignments(&orders.admin, &[orders.partition()]).await;
    orders.check_records("R13").await;
    Ok(())
}

async fn an_empty_follower_copies_no_gap_where_an_offline_replica_has_records() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2, 3]).await?;
    orders.set_configs("flush.messages=1").await?;
    for id in [2, 3, 1] {
        cluster.node(id).stop().await;
    }
    remove_segment(cluster.node(1), 1)?;
    cluster.node(2).replace_disk(empty_disk());
    cluster.node(1).start();
    cluster.node(2).start();
    sleep(REPLICATION_TIME).await;
    cluster.node(3).start();
    orders.wait_for_full_isr("R13").await;
    orders.check_records("R13").await;
    identical_log(&cluster, "orders", 0).await?;
    Ok(())
}

/// Both followers are empty, so they copy the gap. The topic is durable, because its positions acknowledge nothing.
async fn a_copied_gap_is_repaired_once_the_leader_has_its_files_back() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2, 3]).await?;
    orders
        .set_configs("flush.messages=1 min.insync.replicas=1")
        .await?;
    for id in [2, 3, 1] {
        cluster.node(id).stop().await;
    }
    let disk = cluster.node(1).disk();
    let segment = disk.segment_paths("orders", 0).remove(1);
    let contents = disk.files.contents(&segment).context("no segment")?;
    disk.files.remove(&segment)?;
    for id in [2, 3] {
        cluster.node(id).replace_disk(empty_disk());
    }
    cluster.start_all().await;
    orders.wait_for_full_isr("R13").await;
    orders.transfer_leadership(2).await?;
    cluster.node(1).stop().await;
    disk.files.replace(&segment, &contents, true)?;
    cluster.node(1).start();
    orders.transfer_leadership(1).await?;
    identical_log(&cluster, "orders", 0).await?;
    orders.check_records("R13").await;
    Ok(())
}

async fn a_reassignment_waits_for_the_repair_of_the_remaining_replica() -> Result<()> {
    shrink_during_repair("min.insync.replicas=1").await
}

async fn a_reassignment_waits_for_a_repair_although_the_isr_is_too_small() -> Result<()> {
    shrink_during_repair("min.insync.replicas=2").await
}

/// Removes the only intact replica while a quota delays the repair of the other one, and then sets `configs`.
async fn shrink_during_repair(configs: &str) -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2]).await?;
    orders
        .set_configs("leader.replication.throttled.replicas=*")
        .await?;
    set_repair_rate(&orders, 1).await?;
    cluster.node(2).stop().await;
    remove_segment(cluster.node(2), 0)?;
    orders.start_reassignment(&[2]).await?;
    cluster.node(2).start();
    sleep(REPLICATION_TIME).await;
    orders.set_configs(configs).await?;
    sleep(REPLICATION_TIME).await;
    set_repair_rate(&orders, 1_000_000).await?;
    wait_for_reassignments(&orders.admin, &[orders.partition()]).await;
    orders.check_records("R13").await;
    Ok(())
}

async fn a_reassignment_waits_for_the_repair_of_an_in_sync_replica() -> Result<()> {
    let (_cluster, orders) = rejoin_isr_without_first_segment().await?;
    orders.start_reassignment(&[2]).await?;
    sleep(REPLICATION_TIME).await;
    set_repair_rate(&orders, 1_000_000).await?;
    wait_for_reassignments(&orders.admin, &[orders.partition()]).await;
    orders.check_records("R13").await;
    Ok(())
}

async fn a_reassignment_waits_for_the_intact_replica_until_that_is_unregistered() -> Result<()> {
    let (cluster, orders) = write_segments(&[1, 2]).await?;
    for id in [2, 1] {
        cluster.node(id).stop().await;
    }
    remove_segment(cluster.node(1), 1)?;
    orders.start_reassignment(&[1]).await?;
    cluster.node(1).start();
    sleep(REPLICATION_TIME).await;
    let replicas = orders.describe().await?.replicas;
    check!("R13", replicas == [1, 2], "the intact replica was removed");
    orders.admin.unregister_broker(2).await?;
    wait_for_reassignments(&orders.admin, &[orders.partition()]).await;
    Ok(())
}

async fn a_reassignment_waits_for_a_replica_whose_directory_is_gone() -> Result<()> {
    for is_running in [false, true] {
        let (cluster, orders) = write_segments(&[1, 2]).await?;
        cluster.node(2).stop().await;
        if !is_running {
            cluster.node(1).stop().await;
        }
        let disk = cluster.node(1).disk();
        let segment = disk.segment_paths("orders", 0).remove(0);
        disk.files
            .remove_dir(segment.parent().context("no directory")?)?;
        cluster.node(1).start();
        // Housekeeping checks the directories of open logs.
        sleep(Duration::from_secs(if is_running { 70 } else { 5 })).await;
        orders.start_reassignment(&[1]).await?;
        sleep(Duration::from_secs(3)).await;
        let replicas = orders.describe().await?.replicas;
        check!("R13", replicas == [1, 2], "the intact replica was removed");
        cluster.nodes.iter().for_each(SimulatedNode::kill);
    }
    Ok(())
}

async fn a_reassignment_copies_no_gap_that_only_the_live_replicas_share() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3, 4], &[5], "").await;
    let orders = create_with_segments(&cluster, &[1, 2, 3]).await?;
    for id in [3, 2, 1] {
        cluster.node(id).stop().await;
    }
    for id in [1, 2] {
        remove_segment(cluster.node(id), 1)?;
        cluster.node(id).start();
    }
    sleep(REPLICATION_TIME).await;
    orders.start_reassignment(&[1, 2, 4]).await?;
    sleep(REPLICATION_TIME).await;
    cluster.node(3).start();
    wait_for_reassignments(&orders.admin, &[orders.partition()]).await;
    identical_log(&cluster, "orders", 0).await?;
    orders.check_records("R13").await;
    Ok(())
}

/// Broker 3 is down, and follower 2 rejoins the ISR with a gap. A quota delays its repair by more than a minute.
async fn rejoin_isr_without_first_segment() -> Result<(SimCluster, TrackedTopic)> {
    let (cluster, orders) = write_segments(&[1, 2, 3]).await?;
    orders
        .set_configs("leader.replication.throttled.replicas=*")
        .await?;
    set_repair_rate(&orders, 1).await?;
    let follower = cluster.node(2);
    cluster.node(3).stop().await;
    follower.stop().await;
    remove_segment(follower, 0)?;
    follower.start();
    orders
        .wait_until("R1", |partition| partition.isr.contains(&2))
        .await;
    orders.produce(1).await?;
    Ok((cluster, orders))
}

async fn set_repair_rate(topic: &TrackedTopic, bytes_per_second: u64) -> Result<()> {
    let rate = format!("leader.replication.throttled.rate={bytes_per_second}");
    set_configs(&topic.admin, ResourceKind::Broker, "1", &rate).await
}

/// Each of the four segments has one record.
async fn write_segments(replicas: &[i32]) -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], COORDINATORS_ON_ANY_BROKER).await;
    let orders = create_with_segments(&cluster, replicas).await?;
    Ok((cluster, orders))
}

async fn create_with_segments(cluster: &SimCluster, replicas: &[i32]) -> Result<TrackedTopic> {
    let min_isr = replicas.len().div_ceil(2);
    let configs = format!("segment.ms=100 min.insync.replicas={min_isr}");
    let orders = TrackedTopic::create(cluster, "orders", replicas, &configs).await?;
    for _ in 0..4 {
        orders.produce(1).await?;
        sleep(Duration::from_millis(150)).await;
    }
    Ok(orders)
}

pub(super) fn remove_segment(node: &SimulatedNode, index: usize) -> Result<()> {
    let disk = node.disk();
    Ok(disk.files.remove(&disk.segment_paths("orders", 0)[index])?)
}

fn corrupt_first_segment(node: &SimulatedNode) -> Result<()> {
    let disk = node.disk();
    let segment = disk.segment_paths("orders", 0).remove(0);
    let mut contents = disk.files.contents(&segment).context("no segment")?;
    *contents.last_mut().context("no records")? ^= 1;
    disk.files.overwrite(&segment, &contents);
    disk.files.set_cold(true);
    Ok(())
}
