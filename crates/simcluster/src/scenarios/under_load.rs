//! One kind of fault at a time, while clients produce and consume. Their history and all replicas are checked afterwards.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::Admin;
use client::admin::NewTopic;
use simos::{LinkFault, SimulatedHost};
use tokio::time::sleep;

use crate::cluster::{BROKER_PORT, CONTROLLER_PORT, SimCluster, heal_links};
use crate::load::{CheckedLoad, light_load};
use crate::node::{SimulatedNode, empty_disk};
use crate::topic::{create_topic, only_result};
use crate::violation::within;

scenarios![
    a_leader_cut_off_from_its_followers_loses_nothing,
    a_leader_cut_off_from_the_controllers_loses_nothing,
    a_link_that_is_cut_one_way_loses_nothing,
    a_paused_leader_does_not_lead_when_it_resumes,
    a_killed_leader_that_is_active_controller_loses_nothing,
    nodes_that_are_killed_in_quick_succession_lose_nothing,
    a_broker_with_an_empty_disk_gets_everything_back,
    nodes_whose_disks_are_reverted_catch_up,
    a_partition_moves_while_its_leader_dies,
    failover_with_many_idle_partitions_loses_nothing,
];

const TOPIC: &str = "orders";
const PARTITION_COUNT: i32 = 3;
const NODES: &[u8] = &[1, 2, 3];
const DEDICATED_CONTROLLERS: &[u8] = &[11, 12, 13];
/// Longer than a broker's session and than `SHORT_LAG`.
const CUT_DURATION: Duration = Duration::from_secs(5);
const SHORT_LAG: &str = "replica.lag.time.max.ms=3000";

/// The leader keeps its session, so it is not fenced.
async fn a_leader_cut_off_from_its_followers_loses_nothing() -> Result<()> {
    cut_off_a_leader(&[
        |leader, other| LinkFault::BlockedPort(leader, other, BROKER_PORT),
        |leader, other| LinkFault::BlockedPort(other, leader, BROKER_PORT),
    ])
    .await
}

/// The leader is replaced while it still reaches its followers.
async fn a_leader_cut_off_from_the_controllers_loses_nothing() -> Result<()> {
    cut_off_a_leader(&[|leader, other| LinkFault::BlockedPort(leader, other, CONTROLLER_PORT)])
        .await
}

/// The leader's messages arrive, but the responses do not.
async fn a_link_that_is_cut_one_way_loses_nothing() -> Result<()> {
    cut_off_a_leader(&[|leader, other| LinkFault::OneWayCut(other, leader)]).await
}

async fn cut_off_a_leader(faults: &[fn(SimulatedHost, SimulatedHost) -> LinkFault]) -> Result<()> {
    let run = LoadedCluster::start(NODES, DEDICATED_CONTROLLERS, SHORT_LAG).await?;
    let leader = run.leader().await?;
    for fault in faults {
        run.cluster.break_links(leader.id, fault);
    }
    sleep(CUT_DURATION).await;
    heal_links();
    run.wait_for_acks().await;
    run.finish().await
}

async fn a_paused_leader_does_not_lead_when_it_resumes() -> Result<()> {
    let run = LoadedCluster::start(NODES, NODES, "").await?;
    let leader = run
        .leader()
        .await?
        .process()
        .context("the leader is down")?;
    leader.pause();
    run.wait_for_acks().await;
    sleep(Duration::from_secs(2)).await;
    leader.resume();
    run.finish().await
}

async fn a_killed_leader_that_is_active_controller_loses_nothing() -> Result<()> {
    let run = LoadedCluster::start(NODES, NODES, "").await?;
    run.cluster
        .node(run.admin.describe_quorum().await?.leader_id)
        .kill();
    run.wait_for_acks().await;
    sleep(Duration::from_secs(1)).await;
    run.finish().await
}

/// At times two nodes are unavailable, and replicas are killed while they catch up.
async fn nodes_that_are_killed_in_quick_succession_lose_nothing() -> Result<()> {
    let run = LoadedCluster::start(NODES, NODES, "").await?;
    for node in run.cluster.nodes.iter().cycle().take(6) {
        let pause = Duration::from_millis(rand::random_range(20..900));
        node.kill();
        sleep(pause / 3).await;
        node.start();
        sleep(pause).await;
    }
    run.finish().await
}

async fn a_broker_with_an_empty_disk_gets_everything_back() -> Result<()> {
    let run = LoadedCluster::start(NODES, DEDICATED_CONTROLLERS, "").await?;
    run.cluster.node(2).replace_disk(empty_disk());
    run.wait_for_acks().await;
    run.finish().await
}

/// Each node in turn forgets records and metadata that it has acknowledged.
async fn nodes_whose_disks_are_reverted_catch_up() -> Result<()> {
    let run = LoadedCluster::start(NODES, NODES, "").await?;
    for node in &run.cluster.nodes {
        node.stop().await;
        let snapshot = node.disk().files.copy();
        run.recover().await;
        create_topic(&run.admin, &format!("after-{}", node.id), 1, "").await?;
        run.wait_for_acks().await;
        node.stop().await;
        node.replace_disk(snapshot);
        run.recover().await;
    }
    run.finish().await
}

/// A blocked port keeps the move from completing before the kill.
async fn a_partition_moves_while_its_leader_dies() -> Result<()> {
    let run = LoadedCluster::start(&[1, 2, 3, 4], NODES, "").await?;
    let (leader, origin) = (run.leader().await?, run.replicas().await?);
    let mut target = run.cluster.broker_ids.clone();
    target.retain(|&id| id != leader.id);
    target.sort_by_key(|id| origin.contains(id));
    simos::add_link_fault(LinkFault::BlockedPort(
        leader.host,
        run.cluster.node(target[0]).host,
        BROKER_PORT,
    ));
    let order = (run.load.spec.partition(0), Some(target.clone()));
    only_result(run.admin.alter_reassignments(&[order]).await?)?;
    leader.kill();
    heal_links();
    run.wait_for_acks().await;
    leader.start();
    within("reassignment", 60, async || {
        let replicas = run.replicas().await?;
        ensure!(replicas == target, "the partition is on {replicas:?}");
        Ok(())
    })
    .await;
    run.finish().await
}

/// The active partitions change their roles first, and each replication stream opens the idle ones in several turns.
async fn failover_with_many_idle_partitions_loses_nothing() -> Result<()> {
    let run = LoadedCluster::start(NODES, NODES, "").await?;
    let leader = run.leader().await?;
    let idle = NewTopic {
        name: "idle".to_owned(),
        assignment: vec![run.replicas().await?; 600],
        ..NewTopic::default()
    };
    only_result(run.admin.create_topics(&[idle], false).await?)?;
    // New logs may count as active until housekeeping has seen them.
    sleep(Duration::from_secs(2)).await;
    leader.kill();
    run.wait_for_acks().await;
    run.finish().await
}

struct LoadedCluster {
    cluster: SimCluster,
    admin: Admin,
    load: CheckedLoad,
}

impl LoadedCluster {
    async fn start(brokers: &[u8], controllers: &[u8], settings: &str) -> Result<Self> {
        let settings = format!("default.replication.factor=3 {settings}");
        let cluster = SimCluster::start_with_roles(brokers, controllers, &settings).await;
        let admin = cluster.admin().await?;
        create_topic(&admin, TOPIC, PARTITION_COUNT, "").await?;
        let load = CheckedLoad::start(&cluster, light_load(TOPIC, PARTITION_COUNT));
        let run = Self {
            cluster,
            admin,
            load,
        };
        run.wait_for_acks().await;
        Ok(run)
    }

    /// The leader of partition 0.
    async fn leader(&self) -> Result<&SimulatedNode> {
        let topic = self.admin.client().fresh_topic(TOPIC).await?;
        Ok(self.cluster.node(topic.partitions[0].leader))
    }

    /// The replicas of partition 0.
    async fn replicas(&self) -> Result<Vec<i32>> {
        let topic = self.admin.client().fresh_topic(TOPIC).await?;
        Ok(topic.partitions[0].replicas.clone())
    }

    /// Waits until every partition has acknowledged another record, beyond the responses that are already on their way.
    async fn wait_for_acks(&self) {
        sleep(Duration::from_millis(10)).await;
        let recorder = &self.load.recorder;
        let since = Some(recorder.now_ns());
        within("R1", 40, async || {
            for partition in self.load.spec.tps() {
                ensure!(
                    recorder.last_acked_ns(&partition) > since,
                    "{partition} acknowledges nothing"
                );
            }
            Ok(())
        })
        .await;
    }

    async fn recover(&self) {
        self.cluster.start_all().await;
        self.cluster.wait_for_recovery().await;
    }

    async fn finish(&self) -> Result<()> {
        self.recover().await;
        self.wait_for_acks().await;
        self.load.finish(&self.cluster).await
    }
}
