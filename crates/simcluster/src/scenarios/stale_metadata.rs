//! Clients that get their metadata from a broker that hangs, or is cut off from the other nodes.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::producer::Record;
use client::{
    Admin, Client, Consumer, ConsumerConfig, GroupProtocol, Producer, ProducerConfig, ShareConfig,
    ShareConsumer,
};
use simos::{LinkFault, SimulatedHost};
use tokio::time::sleep;
use types::TopicPartition;

use super::coordinators::coordinator;
use crate::cluster::{SimCluster, client_config};
use crate::librdkafka::consume_once;
use crate::share_group::{EARLIEST, GROUP, JOBS, SERVER_SETTINGS, configure_group, high_watermark};
use crate::topic::{TrackedTopic, only_result, wait_for_reassignments};
use crate::violation::within;

scenarios![
    clients_find_a_new_leader_that_their_bootstrap_broker_does_not_know,
    groups_find_a_new_topic_that_their_bootstrap_broker_does_not_know,
    clients_avoid_a_broker_after_a_disconnect,
    consumers_find_a_new_leader_while_their_other_fetches_wait,
    lookups_leave_a_paused_bootstrap_broker_with_the_producer,
    lookups_leave_another_paused_broker_with_the_producer,
];

const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// The former leader is dead, so no response names its successor.
async fn clients_find_a_new_leader_that_their_bootstrap_broker_does_not_know() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3, 4], &[1], SERVER_SETTINGS).await;
    let jobs = TrackedTopic::create(&cluster, JOBS, &[3, 2, 1], "").await?;
    configure_group(&jobs.admin, &[EARLIEST]).await?;
    let connect = || Client::connect(client_config(cluster.bootstrap().split_off(3)));
    let producer = Producer::new(connect().await?, ProducerConfig::default())?;
    let mut consumer = Consumer::new(connect().await?, ConsumerConfig::default());
    consumer.assign(jobs.partition(), 0);
    let admin = Admin::new(connect().await?);
    let share = ShareConfig::new(GROUP, [JOBS]);
    let mut worker =
        ShareConsumer::connect(admin.client(), ConsumerConfig::default(), &share).await?;
    let record = Record {
        topic: JOBS.into(),
        ..Record::default()
    };
    let mut pass_record = async || {
        let offset = within("R12", 10, async || {
            Ok(producer.send(&record).await?.wait().await?.offset)
        })
        .await;
        within("R12", 10, async || {
            let records = consumer.poll(POLL_TIMEOUT).await?;
            ensure!(records.iter().any(|it| it.offset == offset), "not consumed");
            Ok(())
        })
        .await;
        within("R12", 10, async || {
            let records = worker.poll(POLL_TIMEOUT).await?.records;
            let is_acquired = records.iter().any(|it| it.record.offset == offset);
            ensure!(is_acquired, "not acquired");
            Ok(())
        })
        .await;
        within("R12", 10, async || {
            high_watermark(&admin, &jobs.partition()).await
        })
        .await;
    };
    pass_record().await;
    // The coordinators have to survive both faults.
    let shards = ["__consumer_offsets", "__share_group_state"]
        .map(|topic| [0, 1].map(|index| TopicPartition::new(topic, index)))
        .concat();
    let moves = Vec::from_iter(shards.iter().map(|it| (it.clone(), Some(vec![1, 2, 3]))));
    jobs.admin.alter_reassignments(&moves).await?;
    wait_for_reassignments(&jobs.admin, &shards).await;
    cluster.break_links(4, LinkFault::Cut);
    cluster.node(3).kill();
    pass_record().await;
    Ok(())
}

async fn groups_find_a_new_topic_that_their_bootstrap_broker_does_not_know() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3, 4], &[1], "").await;
    // Broker 4 is down while the offsets topic is created, so that it has no reason to close its connections.
    cluster.node(4).stop().await;
    let old = TrackedTopic::create(&cluster, "old", &[1, 2, 3], "").await?;
    old.produce(1).await?;
    consume_once(&old.admin, "billing", GroupProtocol::Classic, "old").await?;
    cluster.start_all().await;
    cluster.break_links(4, LinkFault::Cut);
    let config = client_config(cluster.bootstrap().split_off(3));
    let admin = Admin::new(Client::connect(config).await?);
    // Once broker 4 is fenced, the request that creates the topic cannot be sent to it.
    for id in 1..=3 {
        within("fencing", 30, async || {
            let view = old.admin.client().all_topics_from(id).await?;
            ensure!(!view.brokers.contains_key(&4), "broker {id} lists broker 4");
            Ok(())
        })
        .await;
    }
    let new = TrackedTopic::create(&cluster, "new", &[1, 2, 3], "").await?;
    for protocol in [GroupProtocol::Classic, GroupProtocol::Consumer] {
        new.produce(1).await?;
        within("R12", 10, async || {
            consume_once(&admin, "billing", protocol, "new").await
        })
        .await;
    }
    Ok(())
}

/// The broker that is cut off would be the first choice of both clients. One is connected to no other broker. The other
/// suspects both healthy brokers, because their produce responses wait for the follower that is cut off.
async fn clients_avoid_a_broker_after_a_disconnect() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[1, 2, 3], "").await?;
    let commit = async |admin: &Admin| {
        let offsets = [(orders.partition(), 0.into())];
        let results = admin.alter_offsets(GROUP, &offsets).await?;
        only_result(results.into_iter().collect())
    };
    commit(&orders.admin).await?;
    let former = coordinator(&orders.admin, GROUP).await?;
    orders.transfer_leadership(former).await?;
    let address = cluster.bootstrap().remove(usize::try_from(former - 1)?);
    let connect = || Client::connect(client_config(vec![address.clone()]));
    let admin = Admin::new(connect().await?);
    let waiting_producer = Producer::new(admin.client().clone(), ProducerConfig::default())?;
    let mut waiting_records = Vec::new();
    for leader in (1..=3).filter(|&id| id != former) {
        let name = format!("led-by-{leader}");
        TrackedTopic::create(&cluster, &name, &[leader, former, 6 - leader - former], "").await?;
        let record = Record {
            topic: name.into(),
            ..Record::default()
        };
        waiting_producer.send(&record).await?.wait().await?;
        waiting_records.push(record);
    }
    commit(&admin).await?;
    let producer = Producer::new(connect().await?, ProducerConfig::default())?;
    let record = Record {
        topic: orders.name.as_str().into(),
        ..Record::default()
    };
    let produce = async || anyhow::Ok(producer.send(&record).await?.wait().await?);
    produce().await?;

    cluster.break_links(former, LinkFault::Cut);
    for record in &waiting_records {
        waiting_producer.send(record).await?;
    }
    // The broker is replaced by then, and has begun to close its clients' connections.
    sleep(Duration::from_secs(5)).await;
    within("R12", 1, async || commit(&admin).await).await;
    within("R12", 1, async || produce().await).await;
    Ok(())
}

/// Both healthy brokers hold a fetch of the consumer for an idle topic, so a request on the same connection would wait.
async fn consumers_find_a_new_leader_while_their_other_fetches_wait() -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], "").await;
    let orders = TrackedTopic::create(&cluster, "orders", &[3, 1, 2], "").await?;
    let client = Client::connect(client_config(cluster.bootstrap().split_off(2))).await?;
    let config = ConsumerConfig {
        fetch_wait_max: Duration::from_secs(4),
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client, config);
    consumer.assign(orders.partition(), 0);
    // The other fetches begin later, so that they are pending whenever this one ends.
    consumer.poll(POLL_TIMEOUT * 2).await?;
    for leader in [1, 2] {
        let idle = TrackedTopic::create(&cluster, &format!("idle-{leader}"), &[leader], "").await?;
        consumer.assign(idle.partition(), 0);
    }
    consumer.poll(POLL_TIMEOUT).await?;

    cluster.break_links(3, LinkFault::Cut);
    let consuming = within("R12", 10, async || {
        let records = consumer.poll(POLL_TIMEOUT).await?;
        ensure!(!records.is_empty(), "not consumed");
        Ok(())
    });
    tokio::join!(orders.produce(1), consuming).0
}

async fn lookups_leave_a_paused_bootstrap_broker_with_the_producer() -> Result<()> {
    pause_metadata_source(3).await
}

async fn lookups_leave_another_paused_broker_with_the_producer() -> Result<()> {
    pause_metadata_source(1).await
}

/// The client bootstraps from broker 3, is connected only to `leader`, and has the default request timeout of 30 s.
async fn pause_metadata_source(leader: i32) -> Result<()> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], "").await;
    TrackedTopic::create(&cluster, "orders", &[leader, 2, 4 - leader], "").await?;
    let config = client::Config::new(cluster.bootstrap().split_off(2));
    let admin = Admin::new(Client::connect(config).await?);
    let producer = Producer::new(admin.client().clone(), ProducerConfig::default())?;
    let record = Record {
        topic: "orders".into(),
        ..Record::default()
    };
    producer.send(&record).await?.wait().await?;
    if leader != 3 {
        cluster.node(3).host.reset_connections(SimulatedHost(0));
    }
    admin.describe_cluster().await?;

    let process = cluster.node(leader).process();
    process.context("the leader is down")?.pause();
    producer.send(&record).await?;
    within("R12", 10, async || Ok(admin.describe_cluster().await?)).await;
    Ok(())
}
