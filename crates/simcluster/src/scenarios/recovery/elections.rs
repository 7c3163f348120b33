//! Which log leads after a restore or a power cut, and when none may.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use client::OffsetSpec;
use storage::disk::Disk as _;
use tokio::time::{sleep, timeout};

use super::steps::{
    CONTROLLER, FLUSH_TIME, OPT_OUT, check_offline, data_loss, delete_before, elect_unclean,
    list_offset, lose_leader_after_append, reported_loss, start_in_order, wait_for_recovery,
};
use crate::cluster::SimCluster;
use crate::node::{LOG_DIR, SimulatedNode, empty_disk};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    a_restore_prefers_an_emptied_log_to_a_stale_one,
    a_restore_does_not_elect_an_uncommitted_later_epoch,
    a_power_cut_does_not_elect_an_uncommitted_later_epoch,
    a_power_cut_during_a_registration_keeps_no_partition_offline,
    a_restore_waits_for_a_broker_that_the_backup_lacks,
    a_late_broker_reports_the_records_that_it_sets_aside,
    a_restore_notices_that_one_of_two_disks_was_replaced,
    a_second_restore_notices_a_disk_that_was_lost_before_the_first,
    a_restore_does_not_rely_on_the_min_isr_of_its_backup,
    an_eligible_replica_serves_no_records_whose_deletion_was_acknowledged,
    unflushed_records_are_given_up_only_by_the_operator,
    an_automatic_recovery_reports_the_first_lost_offset,
];

async fn a_restore_prefers_an_emptied_log_to_a_stale_one() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "").await?;
    let backup = cluster.backup().await?;
    orders.produce(3).await?;
    cluster.node(2).stop().await;
    orders.produce(3).await?;
    delete_before(&orders, 6).await?;
    cluster.restore_backup(&backup, "").await?;
    cluster.start_all().await;
    let end = list_offset("M9", &orders, OffsetSpec::Latest).await;
    check!("M9", end == 6, "the log ends at {end}");
    Ok(())
}

/// Brokers 1 and 3 commit a record. Broker 2 is down, and has a record of a later epoch at that offset.
async fn commit_under_a_later_epoch() -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "flush.messages=1").await?;
    cluster.node(3).stop().await;
    orders.produce(2).await?;
    let offset = lose_leader_after_append(&cluster, &orders, 1, "earlier").await?;
    orders.wait_for_leader(2).await;
    lose_leader_after_append(&cluster, &orders, 2, "later").await?;
    start_in_order(&cluster, &[1, 3]).await;
    orders
        .acknowledged
        .borrow_mut()
        .insert(offset, "earlier".into());
    orders.check_records("R5").await;
    Ok((cluster, orders))
}

async fn a_restore_does_not_elect_an_uncommitted_later_epoch() -> Result<()> {
    let (cluster, orders) = commit_under_a_later_epoch().await?;
    cluster.restore_backup(&cluster.backup().await?, "").await?;
    cluster.start_all().await;
    check_offline("M9", &orders, "the logs diverge").await;
    Ok(())
}

async fn a_power_cut_does_not_elect_an_uncommitted_later_epoch() -> Result<()> {
    let (cluster, orders) = commit_under_a_later_epoch().await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    start_in_order(&cluster, &[2, 1, 3]).await;
    orders.check_records("R3").await;
    Ok(())
}

/// The copy is the disk of broker 1 before it removes its clean-shutdown marker. The controller assumes a loss, because
/// the marker names an earlier registration.
async fn a_power_cut_during_a_registration_keeps_no_partition_offline() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "flush.messages=1").await?;
    let empty = TrackedTopic::create(&cluster, "empty", &[1, 2, 3], "flush.messages=1").await?;
    orders.produce(3).await?;
    cluster.node(3).stop().await;
    cluster.node(1).stop().await;
    let with_marker = cluster.node(1).disk().files.copy();
    start_in_order(&cluster, &[1]).await;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    cluster.node(1).replace_disk(with_marker);
    start_in_order(&cluster, &[2, 3, 1]).await;
    orders.check_records("R3").await;
    empty.wait_for_full_isr("R3").await;
    Ok(())
}

/// Broker 2 joins after the backup, and alone has the records from offset 3 on. After the restore, only broker 1 is back.
async fn restore_without_the_new_broker() -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::new(&[1, 2], CONTROLLER, 0, "");
    start_in_order(&cluster, &[1]).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    let backup = cluster.backup().await?;
    cluster.start_all().await;
    orders.reassign(&[1, 2]).await?;
    orders.produce(3).await?;
    cluster.node(1).stop().await;
    orders.produce(3).await?;
    cluster.restore_backup(&backup, "").await?;
    start_in_order(&cluster, &[1]).await;
    Ok((cluster, orders))
}

async fn a_restore_waits_for_a_broker_that_the_backup_lacks() -> Result<()> {
    let (cluster, orders) = restore_without_the_new_broker().await?;
    check_offline("M9", &orders, "waiting for broker 2").await;
    cluster.start_all().await;
    orders.check_records("M9").await;
    Ok(())
}

async fn a_late_broker_reports_the_records_that_it_sets_aside() -> Result<()> {
    let (cluster, orders) = restore_without_the_new_broker().await?;
    elect_unclean(&orders).await;
    cluster.start_all().await;
    within("R4", 10, async || {
        let discarded = data_loss(&orders).await?.discarded;
        let is_reported = discarded
            .iter()
            .any(|records| records.from_offset <= 3 && records.end_offset == 6);
        ensure!(is_reported, "the discarded records are {discarded:?}");
        Ok(())
    })
    .await;
    Ok(())
}

async fn a_restore_notices_that_one_of_two_disks_was_replaced() -> Result<()> {
    let directories = [LOG_DIR.to_owned(), format!("{LOG_DIR}2")];
    let settings = format!("log.dirs={}", directories.join(","));
    let cluster = SimCluster::start_with_roles(&[1, 2], CONTROLLER, &settings).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    let backup = cluster.backup().await?;
    orders.reassign(&[2]).await?;
    orders.produce(3).await?;
    cluster.restore_backup(&backup, "").await?;
    let files = cluster.node(2).disk().files;
    for directory in directories.iter().map(Path::new) {
        if files.exists(&directory.join("orders-0"))? {
            files.remove_dir(directory)?;
        }
    }
    cluster.start_all().await;
    check_offline("M9", &orders, "broker 2 may have had the only copy").await;
    Ok(())
}

async fn a_second_restore_notices_a_disk_that_was_lost_before_the_first() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1], CONTROLLER, "").await;
    let older = cluster.backup().await?;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    let newer = cluster.backup().await?;
    orders.produce(3).await?;
    cluster.restore_backup(&older, "").await?;
    cluster.node(1).replace_disk(empty_disk());
    cluster.start_all().await;
    cluster.restore_backup(&newer, "").await?;
    cluster.start_all().await;
    check_offline("M9", &orders, "broker 1 may have had the only copy").await;
    Ok(())
}

async fn a_restore_does_not_rely_on_the_min_isr_of_its_backup() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], CONTROLLER, "").await;
    let configs = format!("min.insync.replicas=2 {OPT_OUT}");
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], &configs).await?;
    let backup = cluster.backup().await?;
    orders.set_configs("min.insync.replicas=1").await?;
    cluster.node(2).stop().await;
    orders.produce(3).await?;
    cluster.node(1).cut_power();
    cluster.restore_backup(&backup, "").await?;
    cluster.start_all().await;
    check_offline("M9", &orders, "unflushed records").await;
    Ok(())
}

async fn an_eligible_replica_serves_no_records_whose_deletion_was_acknowledged() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    orders.produce(3).await?;
    cluster.node(3).stop().await;
    cluster.node(2).stop().await;
    let deletion = timeout(Duration::from_secs(5), delete_before(&orders, 2)).await;
    let is_acknowledged = deletion.is_ok_and(|result| result.is_ok());
    cluster.node(1).stop().await;
    start_in_order(&cluster, &[2]).await;
    let start = list_offset("election", &orders, OffsetSpec::Earliest).await;
    check!(
        "deletion",
        start == 2 || !is_acknowledged,
        "the log starts at {start}"
    );
    cluster.start_all().await;
    within("deletion", 30, async || delete_before(&orders, 2).await).await;
    Ok(())
}

async fn unflushed_records_are_given_up_only_by_the_operator() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], OPT_OUT).await?;
    orders.produce(3).await?;
    sleep(FLUSH_TIME).await;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    cluster.start_all().await;
    check_offline("R4", &orders, "unflushed records").await;
    elect_unclean(&orders).await;
    orders.check_records("R4").await;
    Ok(())
}

async fn an_automatic_recovery_reports_the_first_lost_offset() -> Result<()> {
    let cluster =
        SimCluster::start_with_roles(&[1, 2], CONTROLLER, "raudal.auto.recovery.enable=true").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], OPT_OUT).await?;
    orders.produce(3).await?;
    sleep(FLUSH_TIME).await;
    lose_leader_after_append(&cluster, &orders, 1, "uncommitted").await?;
    // Broker 2 acknowledges another record at that offset, and loses it.
    orders.produce(1).await?;
    cluster.node(2).disk().files.crash(None);
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    cluster.start_all().await;
    wait_for_recovery("R4", &orders, &[]).await;
    let reported = reported_loss(&cluster).await?;
    check!(
        "R4",
        reported >= Some(3),
        "the loss is reported from {reported:?}"
    );
    orders
        .acknowledged
        .borrow_mut()
        .retain(|&offset, _| Some(offset) < reported);
    orders.check_records("R4").await;
    Ok(())
}
