//! Leaders that die, lose power, are cut off, or have a sick disk.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use protocol::messages::api_versions::ApiVersionsRequest;
use simos::LinkFault;
use tokio::time::sleep;

use crate::cluster::{BROKER_PORT, SimCluster, heal_links};
use crate::disk::DiskLatency;
use crate::node::SimulatedNode;
use crate::raw_requests::request_once;
use crate::topic::{TrackedTopic, create_topic, only_result};
use crate::violation::{check, within};

scenarios![
    records_survive_each_kind_of_restart,
    durable_records_survive_a_power_loss_of_all_nodes,
    a_leader_that_cannot_reach_its_followers_is_replaced,
    a_leader_accepts_clients_if_its_follower_dies_long_after_the_quorum,
    a_leader_whose_syncs_hang_is_replaced,
    a_controller_whose_syncs_hang_during_a_commit_is_replaced,
    a_controller_stays_active_while_all_disks_stall,
    a_full_broker_hands_over_despite_an_unreplicated_topic,
    a_full_leader_stays_eligible_when_its_successor_has_lost_power,
    clients_continue_after_a_deletion_while_syncs_hang,
    clients_continue_after_a_recreation_while_syncs_hang,
    clients_continue_after_a_reassignment_while_syncs_hang,
    clients_continue_after_a_creation_while_a_checkpoint_hangs,
    clients_continue_after_an_election_and_new_configs_while_syncs_hang,
    a_replica_that_returns_before_its_slow_deletion_loses_no_records,
];

async fn records_survive_each_kind_of_restart() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    for fault in [
        SimulatedNode::kill,
        SimulatedNode::cut_power,
        SimulatedNode::terminate,
    ] {
        orders.produce(5).await?;
        let leader = cluster.node(orders.describe().await?.leader);
        fault(leader);
        within("R1", 30, async || orders.produce(5).await).await;
        leader.stop().await;
        cluster.start_all().await;
        orders.wait_for_full_isr("R1").await;
    }
    orders.check_records("R1").await;
    Ok(())
}

async fn durable_records_survive_a_power_loss_of_all_nodes() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "flush.messages=1").await?;
    for node in &cluster.nodes {
        node.disk().set_latency(DiskLatency {
            sync: Duration::from_millis(20),
            ..DiskLatency::HEALTHY
        });
    }
    orders.produce(10).await?;
    for node in &cluster.nodes {
        node.host.power_off();
        node.disk().files.crash(None);
    }
    cluster.start_all().await;
    orders.check_records("R3").await;
    Ok(())
}

async fn a_leader_that_cannot_reach_its_followers_is_replaced() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    orders.produce(5).await?;
    cluster.break_links(1, |leader, follower| {
        LinkFault::BlockedPort(leader, follower, BROKER_PORT)
    });
    within("R12", 10, async || orders.produce(5).await).await;
    heal_links();
    orders.check_records("R1").await;
    Ok(())
}

async fn a_leader_whose_syncs_hang_is_replaced() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    orders.set_configs("flush.messages=1").await?;
    orders.produce(5).await?;
    cluster
        .node(1)
        .disk()
        .set_latency(DiskLatency::HANGING_SYNCS);
    within("R12", 10, async || orders.produce(5).await).await;
    orders.check_records("R1").await;
    Ok(())
}

async fn a_controller_whose_syncs_hang_during_a_commit_is_replaced() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "flush.messages=1").await?;
    orders.produce(5).await?;
    let active = orders.admin.describe_quorum().await?.leader_id;
    cluster
        .node(active)
        .disk()
        .set_latency(DiskLatency::HANGING_SYNCS);
    // The commit begins before the broker's disk counts as hanging.
    commit_after(&cluster, rand::random_range(2500..3500)).await?;
    within("R12", 10, async || orders.produce(5).await).await;
    orders.check_records("R1").await;
    Ok(())
}

/// Only the active controller's node has a durable topic, so it notices the stall before the others do.
async fn a_controller_stays_active_while_all_disks_stall() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let before = cluster.admin().await?.describe_quorum().await?;
    let orders =
        TrackedTopic::create(&cluster, "orders", &[before.leader_id], "flush.messages=1").await?;
    orders.produce(1).await?;
    sleep(Duration::from_millis(rand::random_range(2000..4000))).await;
    commit_after(&cluster, rand::random_range(0..3500)).await?;
    let stall = async {
        for sync in [Duration::MAX, DiskLatency::HEALTHY.sync] {
            for node in &cluster.nodes {
                node.disk().set_latency(DiskLatency {
                    sync,
                    ..DiskLatency::HEALTHY
                });
            }
            sleep(Duration::from_secs(5)).await;
        }
    };
    tokio::join!(stall, orders.produce(1)).1?;
    let after = orders.admin.describe_quorum().await?;
    check!(
        "no-election",
        after.leader_epoch == before.leader_epoch,
        "{after:?}"
    );
    Ok(())
}

/// Causes a write to the metadata log in the background.
async fn commit_after(cluster: &SimCluster, delay_ms: u64) -> Result<()> {
    let admin = cluster.admin().await?;
    tokio::spawn(async move {
        sleep(Duration::from_millis(delay_ms)).await;
        create_topic(&admin, "unrelated", 1, "").await
    });
    Ok(())
}

async fn a_full_broker_hands_over_despite_an_unreplicated_topic() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    TrackedTopic::create(&cluster, "unreplicated", &[1], "").await?;
    orders.produce(5).await?;
    cluster.node(1).disk().set_free_bytes(Some(0));
    within("R12", 10, async || orders.produce(5).await).await;
    orders
        .wait_until("R12", |partition| partition.leader > 1)
        .await;
    orders.check_records("R11").await;
    Ok(())
}

/// Broker 3 is demoted, so broker 1 counts on it and hands over to broker 2, whose session has not expired yet.
async fn a_full_leader_stays_eligible_when_its_successor_has_lost_power() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[9], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    let unreplicated = TrackedTopic::create(&cluster, "unreplicated", &[1], "").await?;
    unreplicated.produce(1).await?;
    cluster.break_links(3, |blocked, other| {
        LinkFault::BlockedPort(other, blocked, BROKER_PORT)
    });
    orders.produce(5).await?;
    sleep(Duration::from_secs(5)).await;

    cluster.node(2).cut_power();
    cluster.node(1).disk().set_free_bytes(Some(0));
    tokio::select! {
        written = unreplicated.produce(1) => bail!("a write to a full disk has ended: {written:?}"),
        () = sleep(Duration::from_secs(5)) => {}
    }
    cluster.node(1).disk().set_free_bytes(None);
    heal_links();
    cluster.start_all().await;
    orders.check_records("R2").await;
    orders.produce(1).await
}

async fn clients_continue_after_a_deletion_while_syncs_hang() -> Result<()> {
    change_while_syncs_hang(async |_, topic| delete(&topic).await.map(|()| None)).await
}

async fn clients_continue_after_a_recreation_while_syncs_hang() -> Result<()> {
    change_while_syncs_hang(async |cluster, topic| {
        delete(&topic).await?;
        let recreated = TrackedTopic::create(cluster, &topic.name, &[2, 3], "").await?;
        recreated.produce(2).await?;
        recreated.start_reassignment(&[2, 3, 1]).await?;
        Ok(Some(recreated))
    })
    .await
}

async fn clients_continue_after_a_reassignment_while_syncs_hang() -> Result<()> {
    change_while_syncs_hang(async |_, topic| {
        topic.reassign(&[2, 3]).await?;
        topic.start_reassignment(&[2, 3, 1]).await?;
        Ok(Some(topic))
    })
    .await
}

async fn clients_continue_after_a_creation_while_a_checkpoint_hangs() -> Result<()> {
    change_while_syncs_hang(async |cluster, topic| {
        let (admin, starts) = (cluster.admin().await?, [(topic.partition(), 1)]);
        tokio::spawn(async move { admin.delete_records(&starts).await });
        sleep(Duration::from_millis(200)).await;
        TrackedTopic::create(cluster, "created", &[1, 2, 3], "")
            .await
            .map(Some)
    })
    .await
}

async fn clients_continue_after_an_election_and_new_configs_while_syncs_hang() -> Result<()> {
    change_while_syncs_hang(async |_, topic| {
        topic.transfer_leadership(1).await?;
        topic.set_configs("flush.messages=1 segment.ms=1").await?;
        Ok(Some(topic))
    })
    .await
}

/// One change adds a replica to broker 1, which waits for a checkpoint, and then deletes another one.
async fn a_replica_that_returns_before_its_slow_deletion_loses_no_records() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], "").await;
    let trimmed = TrackedTopic::create(&cluster, "trimmed", &[2, 3, 1], "").await?;
    let added = TrackedTopic::create(&cluster, "orders", &[2, 3], "").await?;
    let returning = added.add_partition().await?;
    returning.reassign(&[2, 3, 1]).await?;
    returning.transfer_leadership(2).await?;
    returning.produce(3).await?;
    trimmed.produce(3).await?;
    sleep(Duration::from_secs(5)).await;
    let disk = cluster.node(1).disk();
    disk.set_latency(DiskLatency::HANGING_SYNCS);
    let (admin, starts) = (cluster.admin().await?, [(trimmed.partition(), 1)]);
    tokio::spawn(async move { admin.delete_records(&starts).await });
    sleep(Duration::from_millis(200)).await;
    let moves = [
        (added.partition(), Some(vec![2, 3, 1])),
        (returning.partition(), Some(vec![2, 3])),
    ];
    for (_, result) in added.admin.alter_reassignments(&moves).await? {
        result?;
    }
    returning.start_reassignment(&[1]).await?;
    sleep(Duration::from_millis(1500)).await;
    disk.set_latency(DiskLatency::HEALTHY);
    returning.wait_for_leader(1).await;
    returning.check_records("R1").await;
    Ok(())
}

async fn delete(topic: &TrackedTopic) -> Result<()> {
    let names = std::slice::from_ref(&topic.name);
    only_result(topic.admin.delete_topics(names).await?)
}

/// Broker 1 leads a partition, coordinates transactions, and follows the topic that `change` gets. After the fault, it
/// must be able to serve the topic that `change` returns.
async fn change_while_syncs_hang(
    change: impl AsyncFnOnce(&SimCluster, TrackedTopic) -> Result<Option<TrackedTopic>>,
) -> Result<()> {
    let cluster =
        SimCluster::start_with_roles(&[1, 2, 3], &[4], "transaction.state.log.num.partitions=3")
            .await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    let topic = TrackedTopic::create(&cluster, "changed", &[2, 3, 1], "").await?;
    orders.produce(2).await?;
    topic.produce(3).await?;
    let mut producers = Vec::new();
    for transactional_id in ["a", "b", "c"] {
        producers.push(orders.begin_transaction(transactional_id, "key").await?.0);
    }
    let disk = cluster.node(1).disk();
    disk.set_latency(DiskLatency::HANGING_SYNCS);
    let changed = change(&cluster, topic).await?;
    within("R12", 8, async || {
        let view = orders.admin.client().all_topics_from(1).await?;
        let mut partitions = view.topics.values().flat_map(|topic| &topic.partitions);
        ensure!(
            partitions.all(|partition| partition.leader > 1),
            "broker 1 still names itself as a leader"
        );
        Ok(())
    })
    .await;
    // Broker 1 cannot truncate its log, and stays in the ISR until its lease has expired.
    within("R12", 5, async || orders.produce(2).await).await;
    for producer in &mut producers {
        within("R12", 2, async || Ok(producer.commit().await?)).await;
    }
    orders.check_records("R1").await;
    disk.set_latency(DiskLatency::HEALTHY);
    for topic in changed.iter().chain([&orders]) {
        topic.transfer_leadership(1).await?;
        topic.check_records("R1").await;
    }
    Ok(())
}

async fn a_leader_accepts_clients_if_its_follower_dies_long_after_the_quorum() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2], &[3], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2], "").await?;
    orders.produce(1).await?;
    cluster.node(3).kill();
    sleep(Duration::from_secs(10)).await;
    cluster.node(2).kill();
    let handshake = ApiVersionsRequest {
        client_software_name: "librdkafka".into(),
        client_software_version: "2.0".into(),
        ..ApiVersionsRequest::default()
    };
    for _ in 0..10 {
        sleep(Duration::from_secs(1)).await;
        let response = request_once(&orders.admin, 1, &handshake, 3).await;
        check!("M6", response.is_ok(), "the handshake failed: {response:?}");
    }
    Ok(())
}
