//! Topics and partitions that a restored backup lacks, and that come back later.

use std::path::Path;

use anyhow::{Context as _, Result};
use client::OffsetSpec;
use simos::LinkFault;
use tokio::time::sleep;
use types::Offset;

use super::steps::{
    CONTROLLER, FLUSH_TIME, delete_before, elect_unclean, list_offset, start_in_order,
};
use crate::cluster::{SimCluster, heal_links};
use crate::node::LOG_DIR;
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    a_newer_backup_brings_back_a_topic_whose_name_was_reused,
    a_stray_log_with_a_torn_write_is_truncated_when_it_returns,
    a_partition_that_is_added_again_inherits_no_records,
    a_partition_that_is_added_again_has_no_former_log_in_its_elr,
    a_partition_that_is_added_again_inherits_no_offsets,
    a_partition_that_is_added_before_its_offsets_are_deleted_is_read_from_the_start,
];

async fn a_newer_backup_brings_back_a_topic_whose_name_was_reused() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1], &[1], "").await;
    let older = cluster.backup().await?;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    let newer = cluster.backup().await?;
    orders.produce(5).await?;
    delete_before(&orders, 2).await?;
    cluster.restore_backup(&older, "").await?;
    cluster.start_all().await;
    TrackedTopic::create(&cluster, "orders", &[1], "")
        .await?
        .produce(1)
        .await?;
    cluster.restore_backup(&newer, "").await?;
    cluster.start_all().await;
    orders.check_records("M9").await;
    let start = list_offset("M9", &orders, OffsetSpec::Earliest).await;
    check!("deletion", start == 2, "the log starts at {start}");
    Ok(())
}

async fn a_stray_log_with_a_torn_write_is_truncated_when_it_returns() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1], &[1], "").await;
    let older = cluster.backup().await?;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], super::steps::OPT_OUT).await?;
    let newer = cluster.backup().await?;
    orders.produce(2).await?;
    sleep(FLUSH_TIME).await;
    orders.produce(2).await?;
    // The power cut keeps the last record, but not the value of the one before it.
    let (files, path) = (
        cluster.node(1).disk().files,
        Path::new(LOG_DIR).join("orders-0/00000000000000000000.log"),
    );
    let mut segment = files.contents(&path).context("no segment")?;
    let torn = &orders.acknowledged.borrow_mut().split_off(&2)[&2];
    let position = segment.windows(torn.len()).position(|bytes| bytes == torn);
    segment[position.context("no such value")?..][..torn.len()].fill(0);
    cluster.node(1).cut_power();
    files.overwrite(&path, &segment);
    for backup in [older, newer] {
        cluster.restore_backup(&backup, "").await?;
        cluster.start_all().await;
    }
    let orders = orders.in_cluster(&cluster).await?;
    orders.produce(1).await?;
    orders.check_records("M9").await;
    Ok(())
}

/// Broker 2 is down, and still has the log of the partition that the restore has removed.
async fn add_partition_again(configs: &str) -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::start_with_roles(&[1, 2], CONTROLLER, "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], configs).await?;
    let backup = cluster.backup().await?;
    orders.add_partition().await?.produce(3).await?;
    cluster.restore_backup(&backup, "").await?;
    start_in_order(&cluster, &[1]).await;
    elect_unclean(&orders).await;
    let added = orders.add_partition().await?;
    Ok((cluster, added))
}

async fn a_partition_that_is_added_again_inherits_no_records() -> Result<()> {
    let (cluster, added) = add_partition_again("").await?;
    added.produce(5).await?;
    cluster.start_all().await;
    added.transfer_leadership(2).await?;
    added.check_records("R7").await;
    Ok(())
}

async fn a_partition_that_is_added_again_has_no_former_log_in_its_elr() -> Result<()> {
    let (_cluster, added) = add_partition_again("min.insync.replicas=2").await?;
    let partition = added.describe().await?;
    check!("R9", partition.elr == Some(Vec::new()), "{partition:?}");
    Ok(())
}

async fn a_partition_that_is_added_again_inherits_no_offsets() -> Result<()> {
    let cluster =
        SimCluster::start_with_roles(&[1, 2], CONTROLLER, "offsets.topic.replication.factor=2")
            .await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    commit(&orders, 5).await?;
    let backup = cluster.backup().await?;
    commit(&orders.add_partition().await?, 7).await?;
    cluster.restore_backup(&backup, "").await?;
    start_in_order(&cluster, &[1]).await;
    let is_added = orders.add_partition().await.is_ok();
    cluster.start_all().await;
    within("M9", 30, async || committed_offsets(&orders).await).await;
    if !is_added {
        orders.add_partition().await?;
    }
    let offsets = committed_offsets(&orders).await?;
    check!(
        "M9",
        offsets == [5],
        "the group has the offsets {offsets:?}"
    );
    Ok(())
}

async fn a_partition_that_is_added_before_its_offsets_are_deleted_is_read_from_the_start()
-> Result<()> {
    let settings = "offsets.topic.replication.factor=2 min.insync.replicas=2";
    let cluster = SimCluster::start_with_roles(&[1, 2], CONTROLLER, settings).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    commit(&orders, 5).await?;
    let backup = cluster.backup().await?;
    commit(&orders.add_partition().await?, 7).await?;
    cluster.restore_backup(&backup, "").await?;
    // The coordinator stays below min ISR, and so cannot delete offsets.
    simos::add_link_fault(LinkFault::Cut(cluster.node(1).host, cluster.node(2).host));
    cluster.start_all().await;
    let added = within("M9", 30, async || orders.add_partition().await).await;
    for id in [1, 2] {
        cluster.node(id).kill();
    }
    heal_links();
    cluster.start_all().await;
    let offsets = within("M9", 30, async || committed_offsets(&orders).await).await;
    check!("M9", offsets == [5, 0], "the group has {offsets:?}");
    within("M9", 30, async || commit(&added, 3).await).await;
    let offsets = committed_offsets(&orders).await?;
    check!("G2", offsets == [5, 3], "the group has {offsets:?}");
    Ok(())
}

async fn commit(topic: &TrackedTopic, offset: Offset) -> Result<()> {
    let results = topic
        .admin
        .alter_offsets("readers", &[(topic.partition(), offset.into())])
        .await?;
    Ok(results.into_values().collect::<client::Result<()>>()?)
}

async fn committed_offsets(topic: &TrackedTopic) -> Result<Vec<Offset>> {
    let mut groups = topic.admin.committed_offsets(&[("readers", None)]).await?;
    let partitions = groups
        .remove("readers")
        .context("the response is empty")??;
    partitions
        .into_values()
        .map(|committed| Ok(committed?.offset))
        .collect()
}
