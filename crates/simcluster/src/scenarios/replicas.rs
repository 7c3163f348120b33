//! Writes that are not committed, and processes that have been replaced.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::NewTopic;
use rustix::io::Errno;
use simos::{LinkFault, SimulatedHost};
use storage::disk::fault::{DiskFault, DiskOperation};
use tokio::time::{sleep, timeout};
use types::{ProducerEpoch, ProducerId, ProducerIdAndEpoch};

use crate::cluster::{BROKER_PORT, SimCluster, heal_links};
use crate::disk::DiskLatency;
use crate::node::{SimulatedNode, empty_disk};
use crate::topic::{TrackedTopic, create_topic, only_result};
use crate::violation::{check, within};

scenarios![
    a_follower_serves_no_uncommitted_record,
    the_retry_of_a_truncated_batch_is_written,
    a_replaced_process_exits_when_it_resumes,
    a_controller_without_a_majority_acknowledges_nothing,
    a_durable_write_waits_for_the_sync_of_a_follower_that_reconnects,
    partitions_created_below_the_min_isr_survive_a_power_loss,
    partitions_created_below_the_min_isr_survive_a_lost_disk,
    a_follower_catches_up_after_a_failed_write_of_several_epochs,
];

const PRODUCER: ProducerIdAndEpoch = ProducerIdAndEpoch {
    id: ProducerId(1 << 40),
    epoch: ProducerEpoch(0),
};

async fn a_follower_serves_no_uncommitted_record() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[1], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    orders.produce(1).await?;
    cluster.break_links(3, LinkFault::Cut);
    orders.send_first_batch(1, PRODUCER, None).await?;
    sleep(Duration::from_millis(500)).await;
    let records = orders.fetch_from(2).await?.records.unwrap_or_default();
    let committed = orders.fetch_from(1).await?.records.unwrap_or_default();
    check!(
        "R5",
        records.len() <= committed.len(),
        "the follower serves {records:?}, and the leader {committed:?}"
    );
    Ok(())
}

async fn the_retry_of_a_truncated_batch_is_written() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[2], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "min.insync.replicas=1").await?;
    orders.produce(1).await?;
    cluster.break_links(1, LinkFault::Cut);
    orders.send_first_batch(1, PRODUCER, None).await?;
    cluster.node(1).kill();
    orders
        .wait_until("R1", |partition| partition.leader == 2)
        .await;
    orders.produce(1).await?;
    heal_links();
    cluster.start_all().await;
    orders.transfer_leadership(1).await?;
    within("I1", 5, async || {
        orders.send_first_batch(1, PRODUCER, None).await?;
        let count = orders.fetch_from(1).await?.high_watermark;
        ensure!(count == 3, "the log has {count} of 3 records");
        Ok(())
    })
    .await;
    Ok(())
}

async fn a_replaced_process_exits_when_it_resumes() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[2], "").await;
    let former = cluster.node(1).process().context("broker 1 runs")?;
    former.pause();
    let (host, mut properties) = (
        SimulatedHost(9),
        cluster.node(1).properties.borrow().clone(),
    );
    properties.set(
        "listeners".to_owned(),
        format!("PLAINTEXT://{}:{BROKER_PORT}", host.address()),
    );
    let replacement = SimulatedNode::new(1, host, properties);
    replacement.start();
    // The former session expires.
    sleep(Duration::from_secs(12)).await;
    former.resume();
    within("M7", 10, async || {
        cluster
            .node(1)
            .exit_error()
            .context("the former process runs")
    })
    .await;
    check!(
        "M7",
        replacement.process().is_some(),
        "{:?}",
        replacement.exit_error()
    );
    Ok(())
}

async fn a_controller_without_a_majority_acknowledges_nothing() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[4], &[1, 2, 3], "").await;
    let admin = cluster.admin().await?;
    let active = cluster.node(admin.describe_quorum().await?.leader_id);
    cluster.break_links(active.id, LinkFault::Cut);
    simos::remove_link_faults(|fault| *fault == LinkFault::Cut(active.host, cluster.node(4).host));
    let topic = NewTopic {
        name: "orders".into(),
        assignment: vec![vec![4]],
        ..NewTopic::default()
    };
    within("M6", 30, async || {
        only_result(
            admin
                .create_topics(std::slice::from_ref(&topic), false)
                .await?,
        )
    })
    .await;
    active.kill();
    within("M1", 10, async || {
        only_result(admin.describe_topics(&["orders".into()]).await?)
    })
    .await;
    Ok(())
}

async fn a_durable_write_waits_for_the_sync_of_a_follower_that_reconnects() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[1], "").await;
    let orders = TrackedTopic::create(
        &cluster,
        "orders",
        &[1, 2],
        "flush.messages=1 min.insync.replicas=2",
    )
    .await?;
    orders.produce(1).await?;
    cluster
        .node(2)
        .disk()
        .set_latency(DiskLatency::HANGING_SYNCS);
    let reconnecting = async {
        sleep(Duration::from_millis(100)).await;
        cluster.node(1).host.reset_connections(cluster.node(2).host);
    };
    let (produced, ()) = tokio::join!(
        timeout(Duration::from_secs(2), orders.produce(1)),
        reconnecting
    );
    check!(
        "R3",
        !matches!(produced, Ok(Ok(()))),
        "the record was acknowledged before broker 2 had synced it"
    );
    Ok(())
}

async fn partitions_created_below_the_min_isr_survive_a_power_loss() -> Result<()> {
    create_partitions_on_one_broker(SimulatedNode::cut_power).await
}

async fn partitions_created_below_the_min_isr_survive_a_lost_disk() -> Result<()> {
    create_partitions_on_one_broker(|node| node.replace_disk(empty_disk())).await
}

/// Broker 3 is the only in-sync replica of a new topic and of an added partition when it has the fault.
async fn create_partitions_on_one_broker(fault: fn(&SimulatedNode)) -> Result<()> {
    let settings = "default.replication.factor=3";
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], settings).await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    cluster.node(1).stop().await;
    cluster.node(2).stop().await;
    create_topic(&orders.admin, "new", 1, "").await?;
    let added = orders.add_partition().await?;
    fault(cluster.node(3));
    cluster.start_all().await;
    cluster.wait_for_recovery().await;
    added.produce(1).await?;
    added.check_records("R2").await;
    Ok(())
}

/// Each of the new replica's first writes fails in turn, so that one of them is that of the records.
async fn a_follower_catches_up_after_a_failed_write_of_several_epochs() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[1], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "").await?;
    orders.produce(1).await?;
    orders.transfer_leadership(2).await?;
    orders.produce(1).await?;
    let files = cluster.node(3).disk().files;
    for skipped in 0..3 {
        let full = DiskFault::Errno(Errno::NOSPC.raw_os_error());
        files.plan(Some(DiskOperation::Write), skipped, 1, full);
        orders.reassign(&[2, 1, 3]).await?;
        files.heal();
        orders.reassign(&[2, 1]).await?;
    }
    Ok(())
}
