//! Committed offsets while a group's coordinator or generation changes.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::group::Selection;
use client::{
    Admin, ConsumerConfig, GroupConfig, GroupConsumer, GroupProtocol, ProducerConfig, Reset,
    TransactionConfig, TransactionalProducer,
};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::offset_fetch::{OffsetFetchRequest, OffsetFetchRequestGroup};
use simos::LinkFault;
use tokio::time::{sleep, timeout};
use types::{ErrorCode, OFFSETS_TOPIC, Offset, TopicPartition};

use crate::cluster::{SimCluster, client_config, heal_links};
use crate::node::{SimulatedNode, empty_disk};
use crate::raw_requests::{commit_at, reassign_at, request_once};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    a_replaced_coordinator_returns_no_old_offset,
    a_resigned_coordinator_returns_no_old_offset,
    a_coordinator_that_misses_its_reassignment_returns_no_old_offset,
    offsets_are_read_without_a_write_below_min_isr,
    a_coordinator_loads_commits_above_its_high_watermark,
    a_commit_of_an_older_generation_is_rejected,
    a_coordinator_that_is_cut_off_keeps_no_client_waiting,
    a_transaction_coordinator_that_is_cut_off_keeps_no_client_waiting,
    an_offsets_topic_created_while_a_broker_is_down_survives_a_lost_disk,
    groups_work_after_the_only_live_broker_has_lost_its_disk,
];

const GROUP: &str = "billing";

async fn a_replaced_coordinator_returns_no_old_offset() -> Result<()> {
    let (cluster, _, former) = replace_coordinator().await?;
    // An isolated broker keeps closing its connections, and only its own metadata still list it.
    let address = cluster.bootstrap().remove(usize::try_from(former - 1)?);
    for _ in 0..2 {
        let client = within("connection", 10, async || {
            Ok(client::Client::connect(client_config(vec![address.clone()])).await?)
        })
        .await;
        let admin = Admin::new(client);
        let offset = fetch_offset(&admin, former).await.ok().flatten();
        check!(
            "G2",
            offset != Some(1),
            "broker {former} returns offset 1 while cut off"
        );
    }
    Ok(())
}

async fn a_resigned_coordinator_returns_no_old_offset() -> Result<()> {
    let (cluster, admin, former) = replace_coordinator().await?;
    heal_links();
    cluster.start_all().await;
    sleep(Duration::from_secs(1)).await;
    let offset = fetch_offset(&admin, former).await.ok().flatten();
    check!(
        "G2",
        offset != Some(1),
        "broker {former} returns offset 1 as a follower"
    );
    Ok(())
}

/// The coordinator leaves the ISR with the record that deposes it, and its lease is still valid.
async fn a_coordinator_that_misses_its_reassignment_returns_no_old_offset() -> Result<()> {
    let (cluster, admin) = start_with_settings("broker.session.timeout.ms=60000").await?;
    commit(&admin, 1).await?;
    let former = coordinator(&admin, GROUP).await?;
    let mut others = cluster.broker_ids.clone();
    others.retain(|id| *id != former);
    cluster.wait_for_recovery().await;
    let (controller, broker) = (cluster.node(4).host, cluster.node(former).host);
    simos::add_link_fault(LinkFault::Cut(controller, broker));
    for index in 0..2 {
        reassign_at(&admin, &TopicPartition::new(OFFSETS_TOPIC, index), &others).await?;
    }
    within("G1", 10, async || {
        let mut codes = Vec::new();
        for &id in &others {
            codes.push(commit_at(&admin, id, GROUP, -1, String::new()).await?);
        }
        ensure!(codes.contains(&0), "{codes:?}");
        Ok(())
    })
    .await;
    let offset = fetch_offset(&admin, former).await.ok().flatten();
    check!(
        "G2",
        offset != Some(1),
        "broker {former} returns offset 1 after the reassignment"
    );
    Ok(())
}

async fn offsets_are_read_without_a_write_below_min_isr() -> Result<()> {
    let (cluster, admin) = start_with_commit().await?;
    let broker = coordinator(&admin, GROUP).await?;
    for &id in cluster.broker_ids.iter().filter(|id| **id != broker) {
        cluster.node(id).stop().await;
    }
    let code = commit_at(&admin, broker, GROUP, -1, String::new()).await?;
    ensure!(code == ErrorCode::CoordinatorNotAvailable.to_wire());
    let offset = fetch_offset(&admin, broker).await;
    check!("G1", matches!(offset, Ok(Some(1))), "{offset:?}");
    Ok(())
}

async fn a_coordinator_loads_commits_above_its_high_watermark() -> Result<()> {
    let (cluster, admin) = start_with_commit().await?;
    commit(&admin, 2).await?;
    cluster.nodes.iter().for_each(SimulatedNode::kill);
    // The load begins before a follower has confirmed the end of the log.
    simos::set_latency(Duration::from_millis(20)..=Duration::from_millis(30));
    cluster.start_all().await;
    check_offset(&admin, 2).await;
    Ok(())
}

async fn a_commit_of_an_older_generation_is_rejected() -> Result<()> {
    let (cluster, admin) = start_with_commit().await?;
    let group = GroupConfig {
        group_id: GROUP.into(),
        protocol: GroupProtocol::Classic,
        is_auto_commit: false,
        ..GroupConfig::default()
    };
    let config = ConsumerConfig {
        reset: Some(Reset::Earliest),
        ..ConsumerConfig::default()
    };
    let mut consumer = GroupConsumer::new(
        cluster.client().await?,
        config,
        group,
        Selection::topics(["orders"]),
    )?;
    while consumer.assignment().is_empty() {
        consumer.poll(Duration::from_millis(200)).await?;
    }
    let described = admin.describe_groups(&[GROUP]).await?.remove(GROUP);
    let member = described.context("the response is empty")??.members.pop();
    let broker = coordinator(&admin, GROUP).await?;
    commit_at(
        &admin,
        broker,
        GROUP,
        0,
        member.context("no member")?.member_id,
    )
    .await?;
    let offset = fetch_offset(&admin, broker).await?;
    check!("G3", offset == Some(1), "the group is at {offset:?}");
    Ok(())
}

/// Each commit would otherwise wait for the write timeout of 5 s, although another broker has taken over.
async fn a_coordinator_that_is_cut_off_keeps_no_client_waiting() -> Result<()> {
    let (cluster, admin) = start_with_commit().await?;
    let former = coordinator(&admin, GROUP).await?;
    cluster.break_links(former, LinkFault::Cut);
    // The first commit also waits until the lease has expired.
    for seconds in [4, 2, 2, 2] {
        check_redirected(seconds, commit_at(&admin, former, GROUP, -1, String::new())).await;
    }
    Ok(())
}

async fn a_transaction_coordinator_that_is_cut_off_keeps_no_client_waiting() -> Result<()> {
    let (cluster, admin) = start_with_commit().await?;
    let (client, config) = (cluster.client().await?, TransactionConfig::new(GROUP));
    TransactionalProducer::init(client, ProducerConfig::default(), config).await?;
    let described = admin.describe_transactions(&[GROUP]).await?.remove(GROUP);
    let transaction = described.context("the response is empty")??;
    cluster.break_links(transaction.coordinator, LinkFault::Cut);
    let abort = EndTxnRequest {
        transactional_id: GROUP.into(),
        producer_id: transaction.producer.id.0,
        producer_epoch: transaction.producer.epoch.0,
        committed: false,
    };
    // In version 5, the abort of an empty transaction is also written to the log.
    let aborting = request_once(&admin, transaction.coordinator, &abort, 5);
    check_redirected(4, async { Ok(aborting.await?.error_code) }).await;
    Ok(())
}

/// With only two replicas, broker 2 would be the last one that is known to be complete.
async fn an_offsets_topic_created_while_a_broker_is_down_survives_a_lost_disk() -> Result<()> {
    let (cluster, admin) = start_without_commit().await?;
    cluster.node(1).stop().await;
    commit(&admin, 1).await?;
    cluster.node(3).stop().await;
    cluster.node(2).replace_disk(empty_disk());
    cluster.start_all().await;
    check_offset(&admin, 1).await;
    Ok(())
}

/// A commit that only broker 2 had would be lost.
async fn groups_work_after_the_only_live_broker_has_lost_its_disk() -> Result<()> {
    let (cluster, admin) = start_without_commit().await?;
    cluster.node(1).stop().await;
    cluster.node(3).stop().await;
    let outcome = timeout(Duration::from_secs(5), commit(&admin, 1)).await;
    check!("G1", outcome.is_err(), "with one broker: {outcome:?}");
    cluster.node(2).replace_disk(empty_disk());
    cluster.start_all().await;
    within("G1", 30, async || commit(&admin, 2).await).await;
    check_offset(&admin, 2).await;
    Ok(())
}

async fn check_offset(admin: &Admin, expected: Offset) {
    let offset = within("G1", 30, async || {
        fetch_offset(admin, coordinator(admin, GROUP).await?).await
    })
    .await;
    check!("G1", offset == Some(expected), "the group is at {offset:?}");
}

/// Checks that a request ends in time, with a closed connection or with an error code that makes clients look for the coordinator.
async fn check_redirected(seconds: u64, request: impl Future<Output = Result<i16>>) {
    let outcome = timeout(Duration::from_secs(seconds), request).await;
    let redirects = [
        ErrorCode::NotCoordinator,
        ErrorCode::CoordinatorNotAvailable,
    ];
    let is_redirected = match &outcome {
        Ok(Ok(code)) => redirects.iter().any(|error| error.to_wire() == *code),
        Ok(Err(error)) => matches!(
            error.downcast_ref(),
            Some(client::Error::Disconnected { .. })
        ),
        Err(_elapsed) => false,
    };
    check!("R12", is_redirected, "within {seconds} s: {outcome:?}");
}

/// Cuts off the coordinator, whose ID it returns, and commits offset 2 at the next one.
async fn replace_coordinator() -> Result<(SimCluster, Admin, i32)> {
    let (cluster, admin) = start_with_commit().await?;
    let former = coordinator(&admin, GROUP).await?;
    cluster.break_links(former, LinkFault::Cut);
    // A commit that reached the former coordinator would hold back its later responses, so wait for the failover.
    sleep(Duration::from_secs(6)).await;
    let mut others = cluster.bootstrap();
    others.remove(usize::try_from(former - 1)?);
    commit(
        &Admin::new(client::Client::connect(client_config(others)).await?),
        2,
    )
    .await?;
    Ok((cluster, admin, former))
}

async fn start_with_commit() -> Result<(SimCluster, Admin)> {
    let (cluster, admin) = start_without_commit().await?;
    commit(&admin, 1).await?;
    Ok((cluster, admin))
}

async fn start_without_commit() -> Result<(SimCluster, Admin)> {
    start_with_settings("").await
}

async fn start_with_settings(settings: &str) -> Result<(SimCluster, Admin)> {
    let cluster = SimCluster::start_with_roles(&[1, 2, 3], &[4], settings).await;
    let admin = TrackedTopic::create(&cluster, "orders", &[1], "")
        .await?
        .admin;
    Ok((cluster, admin))
}

async fn commit(admin: &Admin, offset: Offset) -> Result<()> {
    let offsets = [(TopicPartition::new("orders", 0), offset.into())];
    let mut results = admin.alter_offsets(GROUP, &offsets).await?;
    Ok(results.pop_first().context("the response is empty")?.1?)
}

pub(super) async fn coordinator(admin: &Admin, group: &str) -> Result<i32> {
    let described = admin.describe_groups(&[group]).await?.remove(group);
    described
        .context("the response is empty")??
        .coordinator
        .context("no coordinator")
}

async fn fetch_offset(admin: &Admin, broker: i32) -> Result<Option<Offset>> {
    let group = OffsetFetchRequestGroup {
        group_id: GROUP.into(),
        topics: None,
        ..OffsetFetchRequestGroup::default()
    };
    let request = OffsetFetchRequest {
        groups: vec![group],
        ..OffsetFetchRequest::default()
    };
    let response = timeout(Duration::from_secs(2), admin.raw(Some(broker), &request)).await??;
    let group = response.groups.first().context("the response is empty")?;
    ensure!(group.error_code == 0, "error {}", group.error_code);
    let partition = group
        .topics
        .iter()
        .find_map(|topic| topic.partitions.first());
    Ok(partition.map(|partition| partition.committed_offset))
}
