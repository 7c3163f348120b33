//! Nodes that stop, return with a new disk, or advertise another node's address.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::QuorumReplica;
use client::{Admin, Client};
use storage::disk::Disk as _;
use tokio::time::sleep;

use crate::cluster::{CONTROLLER_PORT, SimCluster, client_config};
use crate::node::{LOG_DIR, SimulatedNode, empty_disk};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    safe_shutdown_stops_two_nodes_one_after_the_other,
    a_new_disk_serves_as_a_broker_and_observer_until_it_may_vote,
    a_controller_that_is_formatted_to_join_founds_no_second_quorum,
    the_client_rejects_another_broker_at_an_advertised_address,
];

/// The timeout outlasts the scenario, so a node stops only with a permit.
async fn safe_shutdown_stops_two_nodes_one_after_the_other() -> Result<()> {
    let cluster = SimCluster::start("raudal.safe.shutdown.timeout.ms=3600000").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[3, 1, 2], "").await?;
    cluster.nodes[..2].iter().for_each(SimulatedNode::terminate);
    let stopped = || cluster.nodes.iter().filter(|node| node.process().is_none());
    for _ in 0..2 {
        let node = within("shutdown", 60, async || {
            stopped().next().context("no node has stopped")
        })
        .await;
        ensure!(node.exit_error().is_none(), "{:?}", node.exit_error());
        let isr = orders.describe().await?.isr;
        check!("shutdown", isr.len() == 2, "the ISR is {isr:?}");
        // These need a majority of the voters and two in-sync replicas.
        orders.set_configs("retention.ms=-1").await?;
        orders.produce(1).await?;
        sleep(Duration::from_secs(2)).await;
        check!(
            "shutdown",
            stopped().count() == 1,
            "two nodes are down at once"
        );
        node.start();
    }
    Ok(())
}

async fn a_new_disk_serves_as_a_broker_and_observer_until_it_may_vote() -> Result<()> {
    let settings =
        "raudal.quorum.auto.replace.enable=true raudal.quorum.auto.replace.delay.ms=3600000";
    let cluster = SimCluster::start(settings).await;
    let (node, admin) = (cluster.node(3), cluster.admin().await?);
    let former = directory_id(node)?;
    let lists = |replicas: &[QuorumReplica], id: &str| {
        replicas
            .iter()
            .any(|replica| replica.directory_id.to_string() == id)
    };
    within("M4", 60, async || {
        ensure!(lists(&admin.describe_quorum().await?.voters, &former));
        Ok(())
    })
    .await;
    node.properties
        .borrow_mut()
        .set("raudal.auto.create.cluster.enable", "false");
    node.replace_disk(empty_disk());
    cluster.start_all().await;
    within("M4", 60, async || {
        let quorum = admin.describe_quorum_through(Some(node.id)).await?;
        ensure!(
            lists(&quorum.voters, &former) && lists(&quorum.observers, &directory_id(node)?),
            "{quorum:?}"
        );
        Ok(())
    })
    .await;
    Ok(())
}

/// The configuration of a cluster's first controller often names only that one, long after others were added.
async fn a_controller_that_is_formatted_to_join_founds_no_second_quorum() -> Result<()> {
    let cluster = SimCluster::start("").await;
    TrackedTopic::create(&cluster, "orders", &[2, 3], "").await?;
    let (node, directory) = (cluster.node(1), Path::new(LOG_DIR));
    let identity = node
        .disk()
        .files
        .contents(&directory.join("meta.properties"));
    let identity = String::from_utf8(identity.context("the disk is not formatted")?)?;
    let identity = identity.replace(&directory_id(node)?, "bmV3LWRpcmVjdG9yeS1pZA");
    // `raudal format --no-initial-controllers` writes these files.
    let files = empty_disk();
    files.create_dir(directory)?;
    for (name, text) in [
        ("meta.properties", &*identity),
        ("quorum.new", ""),
        ("quorum.voters", ""),
    ] {
        files.replace(&directory.join(name), text.as_bytes(), true)?;
    }
    node.replace_disk(files);
    let voters = format!("1@{}:{CONTROLLER_PORT}", node.host.address());
    node.properties
        .borrow_mut()
        .set("controller.quorum.voters", voters);
    node.start();
    sleep(Duration::from_secs(5)).await;
    ensure!(node.exit_error().is_none(), "{:?}", node.exit_error());
    let config = client::Config {
        api_timeout: Duration::from_secs(3),
        ..client_config(cluster.bootstrap()[..1].to_vec())
    };
    if let Ok(client) = Client::connect(config).await {
        let topics = client.all_topics_from(node.id).await?.topics.clone();
        check!(
            "M2",
            topics.contains_key("orders"),
            "node 1 serves an empty cluster"
        );
    }
    Ok(())
}

fn directory_id(node: &SimulatedNode) -> Result<String> {
    let contents = node
        .disk()
        .files
        .contents(&Path::new(LOG_DIR).join("meta.properties"));
    let text = String::from_utf8(contents.context("the disk is not formatted")?)?;
    let id = text
        .lines()
        .find_map(|line| line.strip_prefix("directory.id="));
    Ok(id.context("the directory has no ID")?.to_owned())
}

/// This happens when DNS has cached the former address of a pod.
async fn the_client_rejects_another_broker_at_an_advertised_address() -> Result<()> {
    let theirs = SimCluster::start_with_roles(&[1], &[1], "").await;
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", theirs.bootstrap()[0]);
    let ours = SimCluster::new(&[1], &[1], 100, &advertised);
    ours.start_all().await;
    let config = client::Config {
        api_timeout: Duration::from_secs(3),
        ..client_config(ours.bootstrap())
    };
    let response = Admin::new(Client::connect(config).await?)
        .describe_loggers(1)
        .await;
    ensure!(
        format!("{response:?}").contains("another node ID or cluster ID"),
        "{response:?}"
    );
    Ok(())
}
