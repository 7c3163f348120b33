//! Scenario: a running cluster is upgraded node by node, as `docs/upgrade.md` promises.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::producer::Record;
use client::transaction::{TransactionConfig, TransactionalProducer};
use client::{Client, Config, ProducerConfig};
use lab::cluster::Target;
use lab::load::{LoadSpec, stable};
use tokio::time::{Instant, sleep};
use types::ErrorCode;

use super::groups::{begin, until_committed};
use super::kills::kill_and_restart;
use super::topics::until_moved;
use crate::admin::{
    active_controller, commit, committed, create_topic, elect_preferred, finalize, leader, reassign,
};
use crate::load::group::{Program, Protocol};
use crate::run::{RESUMES_WITHIN, Run};

/// The feature that switches on what a version brings.
const LEVEL: &str = "raudal.version";
const WITHIN: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// While versions are mixed, each version is the active controller once. To get there, the only node with a different
/// version than the others is killed, so that it is not the active controller.
pub(super) async fn a_cluster_is_upgraded_node_by_node_and_loses_nothing(
    run: &mut Option<Run>,
    target: &Target,
) -> Result<()> {
    let former = Target::former().map_err(anyhow::Error::msg)?;
    let protocols = [Protocol::Cooperative, Protocol::Consumer];
    let run = begin(run, &former, [Program::Own; 2], &protocols).await?;
    let admin = run.admin().await?;
    for (offset, group) in (1..).zip(groups_at_rest()) {
        commit(&admin, &group, offset).await?;
    }
    run.add_load(LoadSpec::new("steady", 3)).await?;

    upgrade(run, 1, target).await?;
    kill_mixed_version_node(run, 1).await?;
    administrate(run, "decided-by-the-former").await?;

    upgrade(run, 2, target).await?;
    kill_mixed_version_node(run, 3).await?;
    administrate(run, "decided-by-the-new").await?;

    upgrade(run, 3, target).await?;
    let refusal = transactional_producer(run).await.err();
    ensure!(
        refusal.as_ref().and_then(client::Error::code)
            == Some(ErrorCode::TransactionalIdAuthorizationFailed),
        "below the level that has transactions, a transactional producer got {refusal:?}"
    );
    switch(run).await?;
    transact(run).await
}

async fn transactional_producer(run: &Run) -> client::Result<TransactionalProducer> {
    let config = Config {
        api_timeout: WITHIN,
        ..Config::new(run.cluster.bootstrap())
    };
    let (client, id) = (
        Client::connect(config).await?,
        TransactionConfig::new("first"),
    );
    TransactionalProducer::init(client, ProducerConfig::default(), id).await
}

/// Commits the cluster's first transaction. Its record and its marker become stable.
async fn transact(run: &Run) -> Result<()> {
    let (admin, topic) = (run.admin().await?, "transacted");
    create_topic(&admin, topic, 1).await?;
    let mut producer = transactional_producer(run).await?;
    producer.begin()?;
    let record = Record {
        topic: topic.into(),
        ..Record::default()
    };
    producer.send(&record).await?;
    producer.commit().await?;
    let stable = stable::settle(&admin, topic, Instant::now() + WITHIN, &run.recorder).await?;
    ensure!(stable.values().eq(&[2]), "stable below {stable:?}");
    Ok(())
}

/// Their ids are spread over all partitions of `__consumer_offsets`, and half of them move to another one.
fn groups_at_rest() -> Vec<String> {
    (0..24).map(|n| format!("{n}-at-rest")).collect()
}

/// The cluster begins to work as the new version does. While groups move, two brokers die one after the other.
async fn switch(run: &mut Run) -> Result<()> {
    let admin = run.admin().await?;
    let supported = admin.api_versions(None).await?.supported_features;
    let (_, newest) = supported.get(LEVEL).context("no level of our own")?;
    finalize(&admin, LEVEL, *newest).await?;
    for id in [2, 3] {
        kill_and_restart(run, id).await?;
    }
    until_well(run).await?;
    for (offset, group) in (1..).zip(groups_at_rest()) {
        let found = committed(&admin, &group).await?;
        ensure!(
            found == Some(offset),
            "group {group} was at {offset} and is at {found:?}"
        );
        commit(&admin, &group, offset + 100).await?;
    }
    kill_and_restart(run, 1).await?;
    until_well(run).await?;
    for (offset, group) in (101..).zip(groups_at_rest()) {
        let found = committed(&admin, &group).await?;
        ensure!(
            found == Some(offset),
            "group {group} was at {offset} and is at {found:?}"
        );
    }
    Ok(())
}

/// Upgrades one node, as an operator does it: the next one follows when the cluster has recovered.
async fn upgrade(run: &mut Run, id: i32, target: &Target) -> Result<()> {
    run.breaks("upgrade");
    run.cluster.stop(id).await?;
    run.until_acked(RESUMES_WITHIN).await?;
    run.cluster.install(id, target)?;
    run.cluster.start_node(id)?;
    run.heals("upgrade");
    until_well(run).await
}

async fn until_well(run: &mut Run) -> Result<()> {
    run.until_in_sync().await?;
    let places = ["__consumer_offsets"];
    run.cluster.wait_for(&places, WITHIN).await?;
    run.until_acked(RESUMES_WITHIN).await?;
    until_committed(run).await
}

/// Kills and restarts the node, until it is not the active controller.
async fn kill_mixed_version_node(run: &mut Run, id: i32) -> Result<()> {
    loop {
        kill_and_restart(run, id).await?;
        until_well(run).await?;
        if active_controller(&run.admin().await?).await? != id {
            return Ok(());
        }
    }
}

/// Creates a topic and starts load on it. Each broker loses a replica, gets it back and leads it.
async fn administrate(run: &mut Run, new_topic: &str) -> Result<()> {
    let light = LoadSpec {
        producer_count: 1,
        reader_count: 1,
        rate: 100,
        ..LoadSpec::new(new_topic, 3)
    };
    run.add_load(light).await?;
    let admin = run.admin().await?;
    for id in run.cluster.brokers() {
        let index = id - 1;
        let others: Vec<i32> = run.cluster.brokers().filter(|other| *other != id).collect();
        reassign(&admin, "t", index, &others).await?;
        until_moved(run, index, &others).await?;
        let all = [&[id], &*others].concat();
        reassign(&admin, "t", index, &all).await?;
        until_moved(run, index, &all).await?;
        run.until_in_sync().await?;
        until_led(run, index, id).await?;
    }
    until_well(run).await
}

/// Makes the first replica of a partition of `t` its leader.
async fn until_led(run: &Run, index: i32, id: i32) -> Result<()> {
    let admin = run.admin().await?;
    let deadline = Instant::now() + WITHIN;
    loop {
        elect_preferred(&admin, "t", index).await?;
        let leads = leader(&admin, "t", usize::try_from(index)?).await?;
        if leads == id {
            return Ok(());
        }
        ensure!(
            Instant::now() < deadline,
            "broker {leads} still leads t-{index}, not {id}"
        );
        sleep(LOOK_EVERY).await;
    }
}
