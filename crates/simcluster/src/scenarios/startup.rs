//! What a starting broker concludes from its disk. Nodes 1 and 2 are brokers, and node 3 is the controller.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use client::admin::NewTopic;
use storage::disk::fault::{DiskFault, DiskOperation};
use tokio::time::sleep;

use crate::cluster::{SimCluster, pairs};
use crate::load::identical_log;
use crate::node::{LOG_DIR, SimulatedNode};
use crate::topic::{TrackedTopic, only_result};
use crate::violation::{check, within};

scenarios![
    a_power_loss_is_remembered_across_a_failed_start,
    a_failed_sync_is_remembered_across_a_restart,
    a_clean_shutdown_counts_until_the_next_registration,
    brokers_start_on_full_disks,
    the_last_in_sync_replica_leads_on_a_disk_that_stays_full,
    a_segment_that_was_emptied_during_a_stop_loses_no_record,
    a_returning_broker_drops_the_log_of_a_recreated_topic,
    the_clean_shutdown_of_an_old_disk_snapshot_does_not_count,
];

const PAUSE: Duration = Duration::from_secs(2);

async fn a_power_loss_is_remembered_across_a_failed_start() -> Result<()> {
    let (cluster, orders) = start_with_records("min.insync.replicas=2").await?;
    cluster.node(1).cut_power();
    cluster.nodes.iter().for_each(SimulatedNode::kill);
    cluster.node(1).start();
    sleep(PAUSE).await;
    check_that_broker_2_is_awaited(&cluster, &orders).await
}

async fn a_failed_sync_is_remembered_across_a_restart() -> Result<()> {
    let (cluster, orders) = start_with_records("min.insync.replicas=2").await?;
    cluster.node(2).kill();
    cluster.node(3).kill();
    let files = cluster.node(1).disk().files;
    for operation in [DiskOperation::Sync, DiskOperation::SyncFileSystem] {
        files.plan(
            Some(operation),
            0,
            u64::MAX,
            DiskFault::Error(ErrorKind::Other),
        );
    }
    sleep(PAUSE).await;
    files.heal();
    check_that_broker_2_is_awaited(&cluster, &orders).await
}

async fn a_clean_shutdown_counts_until_the_next_registration() -> Result<()> {
    let (cluster, orders) = start_with_records("min.insync.replicas=2").await?;
    shut_down_machines(&cluster).await;
    cluster.node(1).start();
    cluster.node(2).start();
    // The first kill comes before the brokers could register, and the second one after.
    for _ in 0..2 {
        sleep(PAUSE).await;
        cluster.nodes.iter().for_each(SimulatedNode::kill);
        cluster.start_all().await;
        orders.check_records("R1").await;
    }
    Ok(())
}

async fn brokers_start_on_full_disks() -> Result<()> {
    let (cluster, orders) = start_with_records("").await?;
    shut_down_machines(&cluster).await;
    for id in [1, 2] {
        let disk = cluster.node(id).disk();
        disk.set_free_bytes(Some(0));
        cluster.node(id).start();
        // Something else takes whatever space the start frees.
        let full = DiskFault::Error(ErrorKind::StorageFull);
        disk.files
            .plan(Some(DiskOperation::Write), 0, u64::MAX, full);
    }
    cluster.node(3).start();
    orders.check_records("R11").await;
    Ok(())
}

/// It cannot write its leader epoch. Only a follower that has fetched its records can relieve it.
async fn the_last_in_sync_replica_leads_on_a_disk_that_stays_full() -> Result<()> {
    let (cluster, orders) = start_with_records("min.insync.replicas=1").await?;
    cluster.node(2).stop().await;
    orders.produce(5).await?;
    cluster.node(1).stop().await;
    let disk = cluster.node(1).disk();
    disk.set_free_bytes(Some(0));
    cluster.node(1).start();
    let full = DiskFault::Error(ErrorKind::StorageFull);
    disk.files
        .plan(Some(DiskOperation::Write), 0, u64::MAX, full);
    orders.check_records("R11").await;
    cluster.node(2).start();
    within("R11", 30, async || orders.produce(5).await).await;
    orders.check_records("R11").await;
    Ok(())
}

async fn a_segment_that_was_emptied_during_a_stop_loses_no_record() -> Result<()> {
    let (cluster, orders) = start_with_records("segment.ms=1000 min.insync.replicas=1").await?;
    for _ in 0..2 {
        sleep(PAUSE).await;
        orders.produce(5).await?;
    }
    cluster.node(1).stop().await;
    let files = cluster.node(1).disk().files;
    let segment = Path::new(LOG_DIR).join("orders-0/00000000000000000005.log");
    ensure!(files.contents(&segment).is_some(), "the log has not rolled");
    files.overwrite(&segment, &[]);
    cluster.start_all().await;
    orders.transfer_leadership(1).await?;
    orders.check_records("R13").await;
    // The replica is repaired, and then serves everything itself.
    identical_log(&cluster, "orders", 0).await?;
    orders.transfer_leadership(1).await?;
    cluster.node(2).stop().await;
    orders.check_records("R13").await;
    Ok(())
}

async fn a_returning_broker_drops_the_log_of_a_recreated_topic() -> Result<()> {
    let (cluster, orders) = start_with_records("").await?;
    cluster.node(2).stop().await;
    only_result(orders.admin.delete_topics(&["orders".into()]).await?)?;
    let topic = NewTopic {
        name: "orders".into(),
        assignment: vec![vec![1, 2]],
        configs: pairs("min.insync.replicas=1").collect(),
        ..NewTopic::default()
    };
    only_result(orders.admin.create_topics(&[topic], false).await?)?;
    orders.acknowledged.take();
    orders.produce(5).await?;
    cluster.start_all().await;
    orders.transfer_leadership(2).await?;
    orders.check_records("R7").await;
    Ok(())
}

async fn the_clean_shutdown_of_an_old_disk_snapshot_does_not_count() -> Result<()> {
    let (cluster, orders) = start_with_records("min.insync.replicas=2").await?;
    cluster.node(1).stop().await;
    let snapshot = cluster.node(1).disk().files.copy();
    cluster.start_all().await;
    orders.produce(5).await?;
    cluster.nodes.iter().for_each(SimulatedNode::kill);
    cluster.node(1).replace_disk(snapshot);
    check_that_broker_2_is_awaited(&cluster, &orders).await
}

async fn start_with_records(configs: &str) -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[3], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], configs).await?;
    orders.produce(5).await?;
    Ok((cluster, orders))
}

async fn shut_down_machines(cluster: &SimCluster) {
    for node in &cluster.nodes {
        node.stop().await;
        node.cut_power();
    }
}

/// Restarts broker 1, which may have lost writes, while broker 2 is down.
async fn check_that_broker_2_is_awaited(cluster: &SimCluster, orders: &TrackedTopic) -> Result<()> {
    cluster.node(1).kill();
    cluster.node(3).start();
    cluster.node(1).start();
    orders
        .wait_until("fencing", |partition| !partition.isr.contains(&2))
        .await;
    sleep(PAUSE).await;
    let partition = orders.describe().await?;
    check!("R9", partition.leader != 1, "{partition:?}");
    cluster.start_all().await;
    orders.check_records("R2").await;
    Ok(())
}
