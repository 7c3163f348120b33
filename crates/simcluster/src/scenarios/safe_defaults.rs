//! What happens to a user who sets nothing.

use std::cell::Cell;
use std::time::Duration;

use anyhow::Result;
use client::admin::{AlterOp, Resource, ResourceKind};
use metadata::{BROKER_DRAIN, RESTORE_SUSPENDS_CLEANUP};
use simos::LinkFault;
use tokio::time::{Instant, sleep};

use super::recovery::steps::list_offset;
use crate::cluster::SimCluster;
use crate::topic::{TrackedTopic, create_topic, set_configs};
use crate::violation::{check, within};

scenarios![
    planned_leader_changes_keep_records_of_acks_one,
    a_drain_waits_for_a_new_leader_that_is_far_behind,
    a_shutdown_waits_for_a_new_leader_that_is_far_behind,
    a_leader_change_does_not_wait_long_for_a_new_leader_that_hangs,
    a_topic_gets_a_replica_on_each_of_two_brokers,
    a_topic_gets_three_replicas_among_four_brokers,
    an_explicit_replication_factor_of_one_holds,
    a_restore_deletes_nothing_until_its_configs_are_confirmed,
];

/// The followers lag by a random delay, so the leader always has acknowledged records that they lack.
async fn planned_leader_changes_keep_records_of_acks_one() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3, 4], &[5], "").await;
    let configs = ["", "flush.messages=1000"][rand::random_range(0..2)];
    let mut clicks = TrackedTopic::create(&cluster, "clicks", &[1, 2, 3], configs).await?;
    clicks.use_acks_one()?;
    for (from, to) in (1..=4).flat_map(|from| (1..=4).map(move |to| (from, to))) {
        // As in Kafka, a replica that always trails the high watermark cannot join the ISR, so broker 4 is the nearest.
        let delays_ms = if from == 4 || to == 4 { 3..10 } else { 10..40 };
        let delay = Duration::from_millis(rand::random_range(delays_ms));
        if from != to {
            simos::add_link_fault(LinkFault::Delay(
                cluster.node(from).host,
                cluster.node(to).host,
                delay,
            ));
        }
    }
    let is_done = Cell::new(false);
    let produce = async {
        while !is_done.get() {
            clicks.produce(1).await?;
            sleep(Duration::from_millis(2)).await;
        }
        Ok(())
    };
    let change = async {
        clicks.transfer_leadership(2).await?;
        clicks.transfer_leadership(3).await?;
        let drain = format!("{BROKER_DRAIN}=true");
        set_configs(&clicks.admin, ResourceKind::Broker, "3", &drain).await?;
        let leader = clicks
            .wait_until("R16", |partition| partition.leader != 3)
            .await
            .leader;
        cluster.node(leader).stop().await;
        clicks.reassign(&[4]).await?;
        clicks.produce(1).await?;
        is_done.set(true);
        anyhow::Ok(())
    };
    tokio::try_join!(produce, change)?;
    clicks.check_records("R16").await;
    Ok(())
}

/// Broker 2 needs many seconds for the records of one burst, because few bytes may be in flight on its long link.
async fn burst_with_a_slow_follower() -> Result<(SimCluster, TrackedTopic)> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[3], "raudal.demotion.enable=false").await;
    let mut clicks = TrackedTopic::create(&cluster, "clicks", &[1, 2], "").await?;
    clicks.use_acks_one()?;
    let delay = Duration::from_millis(300);
    simos::add_link_fault(LinkFault::Delay(
        cluster.node(1).host,
        cluster.node(2).host,
        delay,
    ));
    clicks.produce_sized(60, 500_000).await?;
    Ok((cluster, clicks))
}

async fn a_drain_waits_for_a_new_leader_that_is_far_behind() -> Result<()> {
    let (_cluster, clicks) = burst_with_a_slow_follower().await?;
    let drain = format!("{BROKER_DRAIN}=true");
    set_configs(&clicks.admin, ResourceKind::Broker, "1", &drain).await?;
    clicks.wait_for_leader(2).await;
    clicks.check_records("R16").await;
    Ok(())
}

async fn a_shutdown_waits_for_a_new_leader_that_is_far_behind() -> Result<()> {
    let (cluster, clicks) = burst_with_a_slow_follower().await?;
    cluster.node(1).stop().await;
    clicks.check_records("R16").await;
    Ok(())
}

async fn a_leader_change_does_not_wait_long_for_a_new_leader_that_hangs() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], "").await;
    let mut clicks = TrackedTopic::create(&cluster, "clicks", &[1, 2, 3], "").await?;
    let other = TrackedTopic::create(&cluster, "other", &[1], "").await?;
    clicks.use_acks_one()?;
    clicks.produce(1).await?;
    other.produce(1).await?;
    cluster.node(2).process().inspect(|process| process.pause());
    clicks.produce(1).await?;
    let drain = format!("{BROKER_DRAIN}=true");
    let began = Instant::now();
    let keep_producing = async {
        while began.elapsed() < Duration::from_secs(5) {
            let sent = Instant::now();
            other.produce(1).await?;
            let took = sent.elapsed();
            check!(
                "R16",
                took < Duration::from_millis(100),
                "another partition paused for {took:?}"
            );
            sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    };

    tokio::try_join!(
        keep_producing,
        set_configs(&clicks.admin, ResourceKind::Broker, "1", &drain)
    )?;
    clicks.produce(1).await?;
    clicks.check_records("R16").await;
    Ok(())
}

async fn a_topic_gets_a_replica_on_each_of_two_brokers() -> Result<()> {
    check_replica_count(&[1, 2], "", 2).await
}

async fn a_topic_gets_three_replicas_among_four_brokers() -> Result<()> {
    check_replica_count(&[1, 2, 3, 4], "", 3).await
}

async fn an_explicit_replication_factor_of_one_holds() -> Result<()> {
    check_replica_count(&[1, 2, 3], "default.replication.factor=1", 1).await
}

async fn check_replica_count(brokers: &[u8], settings: &str, expected: usize) -> Result<()> {
    let cluster = SimCluster::start_with_roles(brokers, &[1], settings).await;
    let admin = cluster.admin().await?;
    create_topic(&admin, "orders", 1, "").await?;
    let topic = admin.client().fresh_topic("orders").await?;
    let replicas = &topic.partitions[0].replicas;
    check!(
        "R2",
        replicas.len() == expected,
        "{replicas:?} among {brokers:?}"
    );
    Ok(())
}

async fn a_restore_deletes_nothing_until_its_configs_are_confirmed() -> Result<()> {
    let cluster = SimCluster::start("log.retention.check.interval.ms=500").await;
    let ledger = TrackedTopic::create(&cluster, "ledger", &[1, 2], "retention.ms=1000").await?;
    let backup = cluster.backup().await?;
    ledger.set_configs("retention.ms=-1").await?;
    ledger.produce(3).await?;
    cluster.restore_backup(&backup, "").await?;
    cluster.start_all().await;
    ledger.wait_for_full_isr("M9").await;
    let later = TrackedTopic::create(&cluster, "later", &[1, 2], "retention.ms=1000").await?;
    later.produce(3).await?;
    await_expiry(&later).await;
    sleep(Duration::from_secs(2)).await;
    ledger.check_records("M9").await;

    let defaults = Resource {
        kind: ResourceKind::Broker,
        name: String::new(),
    };
    let confirmation = [(RESTORE_SUSPENDS_CLEANUP.to_owned(), AlterOp::Delete)];
    ledger
        .admin
        .alter_configs(&defaults, &confirmation, false)
        .await?;
    await_expiry(&ledger).await;
    Ok(())
}

async fn await_expiry(topic: &TrackedTopic) {
    within("retention", 60, async || {
        let start = list_offset("retention", topic, client::OffsetSpec::Earliest).await;
        anyhow::ensure!(start == 3, "{} starts at {start}", topic.name);
        Ok(())
    })
    .await;
}
