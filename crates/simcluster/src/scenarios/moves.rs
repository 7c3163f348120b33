//! Throttled reassignments, of an operator and of the balancer.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use client::admin::ResourceKind;
use inspect::{balancer, reassignments};
use simos::LinkFault;
use tokio::time::sleep;

use crate::cluster::{SimCluster, heal_links};
use crate::topic::{TrackedTopic, set_configs};
use crate::violation::{check, within};

scenarios![
    replication_throttle_keeps_no_partition_under_min_isr,
    a_throttled_move_delays_no_in_sync_replica,
    the_next_controller_finishes_the_moves_of_the_balancer,
];

/// Broker 3 is behind and throttled. That holds until the partition needs it for writes.
async fn replication_throttle_keeps_no_partition_under_min_isr() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], "").await;
    let configs = "min.insync.replicas=2 leader.replication.throttled.replicas=* follower.replication.throttled.replicas=*";
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], configs).await?;
    let rates = "leader.replication.throttled.rate=1 follower.replication.throttled.rate=1";
    set_configs(&orders.admin, ResourceKind::Broker, "", rates).await?;
    cluster.node(3).stop().await;
    orders.produce_sized(5, 5000).await?;
    cluster.start_all().await;
    sleep(Duration::from_secs(3)).await;
    let isr = orders.describe().await?.isr;
    check!(
        "throttle",
        !isr.contains(&3),
        "broker 3 has ignored the throttle"
    );
    cluster.node(2).kill();
    within("R12", 5, async || orders.produce(1).await).await;
    orders.check_records("R1").await;
    Ok(())
}

/// A record that is lost in flight and missing from the page cache is sent again on the stream of the throttled move.
async fn a_throttled_move_delays_no_in_sync_replica() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[3], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "min.insync.replicas=2").await?;
    let moved = TrackedTopic::create(
        &cluster,
        "moved",
        &[1],
        "follower.replication.throttled.replicas=*",
    )
    .await?;
    moved.produce_sized(3, 50_000).await?;
    let unlisted = TrackedTopic::create(&cluster, "unlisted", &[1], "").await?;
    unlisted.produce(1).await?;
    set_configs(
        &moved.admin,
        ResourceKind::Broker,
        "",
        "follower.replication.throttled.rate=1000",
    )
    .await?;
    moved.start_reassignment(&[2]).await?;
    orders.produce(1).await?;
    sleep(Duration::from_secs(1)).await;

    let (leader, follower) = (cluster.node(1), cluster.node(2));
    leader.disk().files.set_cold(true);
    // After each reconnection, either partition may come first on the stream.
    for _ in 0..4 {
        simos::add_link_fault(LinkFault::Cut(leader.host, follower.host));
        tokio::join!(
            within("throttle", 3, async || orders.produce(2).await),
            async {
                sleep(Duration::from_millis(100)).await;
                leader.host.reset_connections(follower.host);
                heal_links();
            }
        );
        sleep(Duration::from_secs(1)).await;
    }
    within("throttle", 3, async || unlisted.reassign(&[2]).await).await;
    check!(
        "throttle",
        moved.describe().await?.isr == [1],
        "the move ignored its throttle"
    );

    set_configs(
        &moved.admin,
        ResourceKind::Broker,
        "",
        "follower.replication.throttled.rate=1000000",
    )
    .await?;
    moved
        .wait_until("reassignment", |partition| partition.replicas == [2])
        .await;
    moved.check_records("R1").await;
    Ok(())
}

async fn the_next_controller_finishes_the_moves_of_the_balancer() -> Result<()> {
    let settings = "raudal.balance.mode=auto raudal.balance.interval.ms=100 raudal.balance.bytes.per.second=1000";
    let cluster = SimCluster::start_with_roles(&[1, 2, 3, 4], &[11, 12, 13], settings).await;
    let (admin, mut topics) = (cluster.admin().await?, Vec::new());
    for name in ["a", "b", "c", "d"] {
        let topic = TrackedTopic::create(&cluster, name, &[1, 2, 3], "").await?;
        topic.produce_sized(5, 10_000).await?;
        topics.push(topic);
    }
    // The throttle adds the produce rate, which has to decay first.
    sleep(Duration::from_secs(2)).await;
    let partitions: BTreeSet<_> = topics.iter().map(TrackedTopic::partition).collect();
    reassignments::unpin(&admin, &partitions, false).await?;
    let is_partly_copied = async || {
        let moves = balancer::status(&admin).await?.moves;
        ensure!(
            moves
                .iter()
                .any(|ongoing| (1..ongoing.bytes).contains(&ongoing.copied_bytes)),
            "{moves:?}"
        );
        Ok(())
    };
    within("balancer", 30, is_partly_copied).await;
    cluster
        .node(admin.describe_quorum().await?.leader_id)
        .kill();
    within("balancer", 30, is_partly_copied).await;
    set_configs(
        &admin,
        ResourceKind::Broker,
        "",
        "raudal.balance.bytes.per.second=8000000",
    )
    .await?;
    within("balancer", 60, async || {
        let status = balancer::status(&admin).await?;
        let is_even = status.brokers.iter().all(|broker| broker.replicas == 3);
        ensure!(
            is_even && status.move_count + status.step_count == 0,
            "{status:?}"
        );
        Ok(())
    })
    .await;
    for topic in &topics {
        topic.check_records("R1").await;
    }
    Ok(())
}
