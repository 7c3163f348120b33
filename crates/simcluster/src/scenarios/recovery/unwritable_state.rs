//! Brokers that cannot write the file `recovery-state`, and then restart.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, ensure};
use storage::disk::Disk as _;
use tokio::time::sleep;

use super::steps::{CONTROLLER, OPT_OUT, check_offline, start_in_order};
use crate::cluster::SimCluster;
use crate::node::{LOG_DIR, SimulatedNode};
use crate::topic::TrackedTopic;
use crate::violation::within;

scenarios![
    a_full_disk_before_a_power_cut_is_no_lost_disk,
    a_full_disk_does_not_hide_the_loss_of_unflushed_records,
    a_restore_does_not_trust_the_peers_in_an_outdated_state,
];

async fn a_full_disk_before_a_power_cut_is_no_lost_disk() -> Result<()> {
    let (cluster, orders) = start("flush.messages=1").await?;
    add_broker_while_full(&cluster).await;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    cluster.node(1).disk().set_free_bytes(None);
    start_in_order(&cluster, &[2, 3, 1]).await;
    orders.check_records("R3").await;
    Ok(())
}

/// The second start of broker 1 follows a kill, so only the file can show the power cut.
async fn a_full_disk_does_not_hide_the_loss_of_unflushed_records() -> Result<()> {
    let (cluster, orders) = start(OPT_OUT).await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    start_in_order(&cluster, &[2, 1]).await;
    add_broker_while_full(&cluster).await;
    cluster.node(1).kill();
    cluster.node(1).disk().set_free_bytes(None);
    cluster.start_all().await;
    sleep(Duration::from_secs(2)).await;
    check_offline("R4", &orders, "unflushed records").await;
    Ok(())
}

async fn a_restore_does_not_trust_the_peers_in_an_outdated_state() -> Result<()> {
    let (cluster, orders) = start("flush.messages=1").await?;
    let backup = cluster.backup().await?;
    add_broker_while_full(&cluster).await;
    cluster.node(1).kill();
    cluster.node(1).disk().set_free_bytes(None);
    cluster.restore_backup(&backup, "").await?;
    start_in_order(&cluster, &[1, 2]).await;
    check_offline("M9", &orders, "unknown whether all brokers are back").await;
    Ok(())
}

/// Broker 1 is the only complete replica, and broker 3 has never started.
async fn start(configs: &str) -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::new(&[1, 2, 3], CONTROLLER, 0, "");
    start_in_order(&cluster, &[1, 2]).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], configs).await?;
    orders.produce(3).await?;
    cluster.node(2).stop().await;
    Ok((cluster, orders))
}

/// Broker 1 fails to store the ID of broker 3.
async fn add_broker_while_full(cluster: &SimCluster) {
    let disk = cluster.node(1).disk();
    disk.set_free_bytes(Some(0));
    // No deleted file frees enough space.
    disk.files.set_capacity(Some(0));
    start_in_order(cluster, &[3]).await;
    let path = Path::new(LOG_DIR).join("recovery-state");
    within("M9", 10, async || {
        ensure!(!disk.files.exists(&path)?, "the outdated state is in place");
        Ok(())
    })
    .await;
}
