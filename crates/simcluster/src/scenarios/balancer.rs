//! The balancer reaches its goals, while a [`BalancerWatcher`] checks each of its steps.

use std::time::Duration;

use anyhow::{Context as _, Result};
use client::admin::ResourceKind;
use inspect::reassignments::unpin;
use metadata::MetadataImage;
use tokio::time::sleep;
use types::NodeId;

use crate::cluster::SimCluster;
use crate::topic::{TrackedTopic, set_configs};
use crate::workloads::balancer_watcher::BalancerWatcher;

scenarios![
    balancer_decommissions_a_broker_within_its_move_slots,
    balancer_heals_a_dead_broker_but_no_wide_outage,
    balancer_spreads_racks_but_keeps_an_operators_reassignment,
];

/// The first move's target dies, so that move has to be cancelled.
async fn balancer_decommissions_a_broker_within_its_move_slots() -> Result<()> {
    let settings = "raudal.balance.moves.per.broker=1 raudal.balance.bytes.per.second=40000";
    let (cluster, mut topics) = (start(4, settings).await, Vec::new());
    for name in ["a", "b", "c"] {
        let topic = TrackedTopic::create(&cluster, name, &[1, 2], "").await?;
        topic.produce_sized(7, 10_000).await?;
        topics.push(topic);
    }
    let watcher = BalancerWatcher::start(&cluster, &topics);
    // The throttle adds the produce rate, which has to decay first.
    sleep(Duration::from_secs(2)).await;
    let leaving = "raudal.broker.leaving=true";
    set_configs(&topics[0].admin, ResourceKind::Broker, "2", leaving).await?;

    let target = |image: &MetadataImage| {
        let (_, _, partition) = image.reassigning_partitions().next()?;
        partition.adding_replicas.first().copied()
    };
    let image = watcher
        .wait_until("a move starts", |image| target(image).is_some())
        .await;
    cluster.node(target(&image).context("no move")?.0).kill();
    watcher
        .wait_until("broker 2 is empty", |image| is_empty(image, 2))
        .await;
    for topic in &topics {
        topic.check_records("R1").await;
    }
    Ok(())
}

async fn balancer_heals_a_dead_broker_but_no_wide_outage() -> Result<()> {
    let cluster = start(
        5,
        "raudal.balance.mode=heal raudal.balance.dead.broker.ms=2000",
    )
    .await;
    let watcher = BalancerWatcher::start(&cluster, &[]);
    let orders = TrackedTopic::create(&cluster, "orders", &[3, 4, 5], "").await?;
    orders.produce(1).await?;

    // More than a third of the brokers are down, but no whole rack.
    cluster.node(4).kill();
    cluster.node(5).kill();
    sleep(Duration::from_secs(4)).await;
    cluster.node(5).start();
    watcher
        .wait_until("broker 4 is empty", |image| is_empty(image, 4))
        .await;
    orders.wait_for_full_isr("balancer").await;

    // It is the only broker of its rack.
    cluster.node(3).kill();
    sleep(Duration::from_secs(4)).await;
    orders.check_records("R1").await;
    Ok(())
}

/// Brokers 1 and 4 share a rack, so the balancer would like to change all three partitions.
async fn balancer_spreads_racks_but_keeps_an_operators_reassignment() -> Result<()> {
    let cluster = start(4, "raudal.balance.mode=auto").await;
    let watcher = BalancerWatcher::start(&cluster, &[]);
    TrackedTopic::create(&cluster, "pinned", &[1, 4], "").await?;
    let free = TrackedTopic::create(&cluster, "free", &[1, 4], "").await?;
    let throttled = "follower.replication.throttled.replicas=*";
    let moved = TrackedTopic::create(&cluster, "moved", &[1, 2], throttled).await?;
    moved.produce_sized(3, 10_000).await?;
    let set_rate = async |rate: u32| {
        let config = format!("follower.replication.throttled.rate={rate}");
        set_configs(&moved.admin, ResourceKind::Broker, "", &config).await
    };
    set_rate(1).await?;
    moved.start_reassignment(&[1, 4]).await?;
    let partitions = [free.partition(), moved.partition()].into();
    unpin(&moved.admin, &partitions, false).await?;

    watcher
        .wait_until("free spans two racks", |image| spans_racks(image, "free"))
        .await;
    sleep(Duration::from_secs(2)).await;
    moved
        .wait_until("throttle", |partition| partition.replicas == [1, 4, 2])
        .await;
    // Once the reassignment is complete, the partition is the balancer's.
    set_rate(1_000_000).await?;
    watcher
        .wait_until("moved spans two racks", |image| spans_racks(image, "moved"))
        .await;
    moved.check_records("R1").await;
    Ok(())
}

async fn start(broker_count: u8, settings: &str) -> SimCluster {
    let brokers: Vec<_> = (1..=broker_count).collect();
    let settings = format!("raudal.balance.interval.ms=200 {settings}");
    let cluster = SimCluster::new(&brokers, &[9], 0, &settings);
    cluster.assign_racks();
    cluster.start_all().await;
    cluster
}

fn is_empty(image: &MetadataImage, broker: i32) -> bool {
    image.partitions_of(NodeId(broker)).next().is_none()
}

/// Whether the topic's only partition has exactly two replicas, in different racks.
fn spans_racks(image: &MetadataImage, topic: &str) -> bool {
    let rack = |id: NodeId| image.broker(id).map(|broker| &broker.rack);
    let partition = image.topic(topic).and_then(|topic| topic.partition(0));
    partition.is_some_and(
        |partition| matches!(partition.replicas[..], [first, second] if rack(first) != rack(second)),
    )
}
