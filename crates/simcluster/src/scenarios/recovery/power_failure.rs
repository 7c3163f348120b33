//! A power failure of all machines, with default settings and with topics that opt out of durability.

use anyhow::Result;
use rand::seq::SliceRandom as _;
use tokio::time::{Duration, sleep};

use super::steps::{CONTROLLER, FLUSH_TIME, OPT_OUT, check_offline, start_in_order};
use crate::cluster::SimCluster;
use crate::node::SimulatedNode;
use crate::topic::TrackedTopic;

scenarios![
    a_power_failure_needs_only_two_of_three_machines,
    a_power_failure_during_a_restart_needs_only_two_of_three_machines,
    a_power_failure_waits_for_a_replica_that_may_have_committed_alone,
    a_power_failure_is_judged_by_the_config_before_it,
    a_topic_that_stops_opting_out_survives_a_power_failure,
];

/// The seed draws the layout, the machine that stays off, and whether the journal is in use yet.
async fn a_power_failure_needs_only_two_of_three_machines() -> Result<()> {
    let controllers = if rand::random() {
        CONTROLLER
    } else {
        &[1, 2, 3]
    };
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], controllers, "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    let mut ids = [1, 2, 3];
    for _ in 0..2 {
        orders.produce(3).await?;
        sleep(Duration::from_millis(rand::random_range(0..3000))).await;
        orders.produce(3).await?;
        ids.shuffle(&mut rand::rng());
        cluster.nodes.iter().for_each(SimulatedNode::cut_power);
        for node in &cluster.nodes {
            if !std::ptr::eq(node, cluster.node(ids[0])) {
                node.start();
                sleep(Duration::from_millis(rand::random_range(0..8000))).await;
            }
        }
        orders.check_records("R3").await;
        orders.produce(3).await?;
        cluster.start_all().await;
        orders.wait_for_full_isr("R3").await;
    }
    orders.check_records("R3").await;
    Ok(())
}

async fn a_power_failure_during_a_restart_needs_only_two_of_three_machines() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    let strict =
        TrackedTopic::create(&cluster, "strict", &[1, 2, 3], "min.insync.replicas=3").await?;
    orders.produce(3).await?;
    strict.produce(3).await?;
    cluster.node(3).stop().await;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    start_in_order(&cluster, &[2, 3]).await;
    orders.check_records("R3").await;
    strict.wait_for_leader(3).await;
    Ok(())
}

async fn a_power_failure_waits_for_a_replica_that_may_have_committed_alone() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, "").await;
    let orders =
        TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "min.insync.replicas=1").await?;
    orders.produce(3).await?;
    [2, 3].iter().for_each(|&id| cluster.node(id).cut_power());
    orders.produce(3).await?;
    cluster.node(1).cut_power();
    start_in_order(&cluster, &[2, 3]).await;
    sleep(Duration::from_secs(20)).await;
    cluster.start_all().await;
    orders.check_records("R3").await;
    Ok(())
}

async fn a_power_failure_is_judged_by_the_config_before_it() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], CONTROLLER, "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    orders.produce(3).await?;
    orders.set_configs(OPT_OUT).await?;
    sleep(FLUSH_TIME).await;
    orders.produce(3).await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    start_in_order(&cluster, &[1]).await;
    orders.set_configs("flush.messages=1").await?;
    cluster.start_all().await;
    sleep(2 * FLUSH_TIME).await;
    // The logs have been open under the new config, which must not count after another start either.
    cluster.nodes.iter().for_each(SimulatedNode::kill);
    cluster.start_all().await;
    check_offline("R4", &orders, "unflushed records").await;
    Ok(())
}

async fn a_topic_that_stops_opting_out_survives_a_power_failure() -> Result<()> {
    let cluster = SimCluster::start("").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], OPT_OUT).await?;
    orders.produce(3).await?;
    orders.set_configs("flush.messages=1").await?;
    sleep(2 * FLUSH_TIME).await;
    orders.produce(3).await?;
    cluster.nodes.iter().for_each(SimulatedNode::cut_power);
    cluster.start_all().await;
    orders.check_records("R3").await;
    Ok(())
}
