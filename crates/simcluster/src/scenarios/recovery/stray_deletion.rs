//! Stray logs are deleted when their records are replicated or deleted, and are otherwise kept and reported.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use inspect::{ClusterHealth, ClusterSnapshot};
use storage::disk::Disk as _;
use tokio::time::sleep;

use super::steps::{CONTROLLER, delete_before, elect_unclean};
use crate::cluster::SimCluster;
use crate::node::LOG_DIR;
use crate::topic::{TrackedTopic, only_result};
use crate::violation::{check, within};

scenarios![
    a_stray_log_is_deleted_once_its_partition_is_fully_replicated,
    a_stray_log_is_deleted_if_its_topic_was_deleted_while_the_broker_was_down,
    a_stray_log_with_records_that_an_unclean_election_has_lost_is_kept,
    a_stray_log_of_a_topic_that_a_restore_has_lost_is_kept,
];

const DELAY: &str = "raudal.stray.delete.delay.ms=4000";
const SEVERAL_DELAYS: Duration = Duration::from_secs(12);

fn has_stray(cluster: &SimCluster, broker: i32) -> Result<bool> {
    let entries = cluster.node(broker).disk().files.list(Path::new(LOG_DIR))?;
    Ok(entries.iter().any(|entry| entry.name.contains("stray")))
}

async fn wait_for_deletion(cluster: &SimCluster, broker: i32) {
    within("strays", 30, async || {
        ensure!(!has_stray(cluster, broker)?, "the stray log is still there");
        Ok(())
    })
    .await;
}

async fn check_kept(cluster: &SimCluster, broker: i32, phrase: &str) -> Result<()> {
    sleep(SEVERAL_DELAYS).await;
    check!(
        "strays",
        has_stray(cluster, broker)?,
        "the stray log is gone"
    );
    let snapshot = Box::pin(ClusterSnapshot::take(&cluster.admin().await?)).await?;
    let condition = snapshot.conditions.get(&broker).context("no condition")?;
    let usage = condition.stray_logs.as_ref().context("no report")?;
    let kept = usage.largest_kept.first();
    let is_reported = kept.is_some_and(|it| it.bytes > 0 && it.reason.contains(phrase));
    check!("strays", is_reported, "the broker reports {usage:?}");
    Ok(())
}

async fn a_stray_log_is_deleted_once_its_partition_is_fully_replicated() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, DELAY).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 3], "").await?;
    orders.produce(5).await?;
    cluster.node(3).stop().await;
    orders.reassign(&[1]).await?;
    cluster.node(3).start();
    check_kept(&cluster, 3, "a single replica").await?;
    cluster.node(3).stop().await;
    orders.reassign(&[1, 2]).await?;
    cluster.node(2).stop().await;
    cluster.node(3).start();
    check_kept(&cluster, 3, "not fully replicated").await?;
    cluster.node(2).start();
    wait_for_deletion(&cluster, 3).await;
    orders.check_records("R1").await;
    Ok(())
}

async fn a_stray_log_is_deleted_if_its_topic_was_deleted_while_the_broker_was_down() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], CONTROLLER, DELAY).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[2], "").await?;
    orders.produce(5).await?;
    cluster.node(2).stop().await;
    let names = [orders.name.clone()];
    only_result(orders.admin.delete_topics(&names).await?)?;
    cluster.start_all().await;
    check!("strays", has_stray(&cluster, 2)?, "there was no delay");
    wait_for_deletion(&cluster, 2).await;
    Ok(())
}

async fn a_stray_log_with_records_that_an_unclean_election_has_lost_is_kept() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, DELAY).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "").await?;
    orders.produce(2).await?;
    cluster.node(2).stop().await;
    orders.produce(2).await?;
    cluster.node(1).stop().await;
    cluster.node(2).start();
    elect_unclean(&orders).await;
    orders.reassign(&[2, 3]).await?;
    orders.acknowledged.borrow_mut().clear();
    orders.produce(5).await?;
    cluster.node(1).start();
    check_kept(&cluster, 1, "the leader lacks").await?;
    // From now on, the leader's log no longer shows the difference.
    delete_before(&orders, 6).await?;
    orders.set_configs("retention.ms=1000").await?;
    check_kept(&cluster, 1, "the leader lacks").await
}

async fn a_stray_log_of_a_topic_that_a_restore_has_lost_is_kept() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1], &[1], DELAY).await;
    let backup = cluster.backup().await?;
    let orders = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    orders.produce(5).await?;
    cluster.restore_backup(&backup, "").await?;
    cluster.start_all().await;
    // Nor does the deletion of another topic with that name prove anything.
    let other = TrackedTopic::create(&cluster, "orders", &[1], "").await?;
    let names = [other.name.clone()];
    only_result(other.admin.delete_topics(&names).await?)?;
    check_kept(&cluster, 1, "does not know").await?;
    let snapshot = Box::pin(ClusterSnapshot::take(&other.admin)).await?;
    let warnings = ClusterHealth::of(&snapshot, 0).warnings;
    let is_named = (warnings.iter()).any(|warning| warning.message.ends_with("lack: orders"));
    check!("M9", is_named, "the warnings are {warnings:?}");
    Ok(())
}
