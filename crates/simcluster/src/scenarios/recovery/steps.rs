//! What the operator and the clients do and see in the scenarios of this folder.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::Election;
use client::producer::Record;
use client::{Acks, Address, Client, IsolationLevel, OffsetSpec, Producer, ProducerConfig};
use inspect::ClusterSnapshot;
use inspect::data_loss::ClusterDataLoss;
use metadata::{Kind, MetadataRecord};
use rpc::ControllerClient;
use rpc::client::{ClientConfig, ControllerEndpoint, TailEvent};
use rpc::transport::PeerConnector;
use simos::LinkFault;
use storage::disk::Disk as _;
use tokio::time::{sleep, timeout};
use types::{NodeId, Offset};

use crate::cluster::{BROKER_PORT, CONTROLLER_PORT, SimCluster, client_config, heal_links};
use crate::node::LOG_DIR;
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

/// A dedicated controller, so that any number of brokers may be down.
pub(super) const CONTROLLER: &[u8] = &[9];
/// The config of a topic that is not durable.
pub(super) const OPT_OUT: &str = "flush.messages=1000000";
/// Within this time, a broker flushes what it has appended.
pub(super) const FLUSH_TIME: Duration = Duration::from_millis(1500);

/// Starts the controllers, and then these brokers, each when the one before it serves clients.
pub(super) async fn start_in_order(cluster: &SimCluster, brokers: &[i32]) {
    for &id in &cluster.controller_ids {
        cluster.node(id).start();
    }
    for node in brokers.iter().map(|&id| cluster.node(id)) {
        node.start();
        let address = Address::new(node.host.address().to_string(), BROKER_PORT);
        within("startup", 60, async || {
            ensure!(node.process().is_some(), "{:?}", node.exit_error());
            Ok(Client::connect(client_config(vec![address.clone()])).await?)
        })
        .await;
    }
}

/// The leader appends a record that reaches its disk but no follower, and is killed. Returns the record's offset.
pub(super) async fn lose_leader_after_append(
    cluster: &SimCluster,
    topic: &TrackedTopic,
    leader: i32,
    value: &'static str,
) -> Result<Offset> {
    let config = ProducerConfig {
        acks: Acks::Leader,
        is_idempotent: false,
        delivery_timeout: Duration::from_secs(1),
        ..ProducerConfig::default()
    };
    let producer = Producer::new(cluster.client().await?, config)?;
    let record = Record {
        topic: topic.name.as_str().into(),
        value: Some(value.into()),
        ..Record::default()
    };
    cluster.break_links(leader, |leader, other| {
        LinkFault::BlockedPort(leader, other, BROKER_PORT)
    });
    let appended = timeout(Duration::from_secs(1), async {
        producer.send(&record).await?.wait().await
    })
    .await;
    let leader = cluster.node(leader);
    leader.kill();
    leader.disk().files.kill();
    leader
        .disk()
        .files
        .lock(&Path::new(LOG_DIR).join(".lock"))?
        .sync_file_system()?;
    for other in &cluster.nodes {
        leader.host.reset_connections(other.host);
    }
    heal_links();
    Ok(appended??.offset)
}

pub(super) async fn elect_unclean(topic: &TrackedTopic) {
    within("election", 30, async || {
        let elected = topic
            .admin
            .elect_leaders(Election::Unclean, Some(&[topic.partition()]))
            .await?;
        ensure!(topic.describe().await?.leader >= 0, "{elected:?}");
        Ok(())
    })
    .await;
}

pub(super) async fn delete_before(topic: &TrackedTopic, start: Offset) -> Result<()> {
    topic
        .acknowledged
        .borrow_mut()
        .retain(|&offset, _| offset >= start);
    topic.delete_records(start).await
}

/// Waits for a leader that lists the offset.
pub(crate) async fn list_offset(guarantee: &str, topic: &TrackedTopic, spec: OffsetSpec) -> Offset {
    within(guarantee, 30, async || {
        let listed = topic
            .admin
            .list_offsets(
                &[(topic.partition(), spec)],
                IsolationLevel::ReadUncommitted,
            )
            .await?;
        Ok(listed
            .into_values()
            .next()
            .context("the response is empty")??
            .offset)
    })
    .await
}

/// What `kcli cluster health` knows about lost records and offline partitions.
pub(super) async fn data_loss(topic: &TrackedTopic) -> Result<ClusterDataLoss> {
    Ok(Box::pin(ClusterSnapshot::take(&topic.admin))
        .await?
        .data_loss)
}

/// Waits until the partition has a leader, or is reported as offline with one of these phrases. Returns whether it has one.
pub(super) async fn wait_for_recovery(
    guarantee: &str,
    topic: &TrackedTopic,
    phrases: &[&str],
) -> bool {
    within(guarantee, 30, async || {
        let reasons = data_loss(topic).await?.recovery_blockers.join("; ");
        let has_leader = topic.describe().await?.leader >= 0;
        let is_expected = phrases.iter().any(|phrase| reasons.contains(phrase));
        ensure!(
            has_leader || is_expected,
            "{} is offline: {reasons}",
            topic.name
        );
        Ok(has_leader)
    })
    .await
}

/// Checks that the partition is reported as offline with this phrase, and stays so.
pub(super) async fn check_offline(guarantee: &str, topic: &TrackedTopic, phrase: &str) {
    wait_for_recovery(guarantee, topic, &[phrase]).await;
    sleep(Duration::from_secs(1)).await;
    let has_leader = wait_for_recovery(guarantee, topic, &[phrase]).await;
    check!(
        guarantee,
        !has_leader,
        "{} has a leader instead of the report \"{phrase}\"",
        topic.name
    );
}

/// The lowest offset from which a recovery has reported that records may be missing.
///
/// The event store does not run in a simulation, so this reads the metadata records from which it derives its events.
pub(super) async fn reported_loss(cluster: &SimCluster) -> Result<Option<Offset>> {
    let endpoint = |&id| ControllerEndpoint {
        node_id: Some(NodeId(id)),
        connector: PeerConnector::tcp(format!(
            "{}:{CONTROLLER_PORT}",
            cluster.node(id).host.address()
        )),
    };
    let client = ControllerClient::new(
        cluster.controller_ids.iter().map(endpoint).collect(),
        ClientConfig::default(),
    );
    let end = client
        .describe_quorum(Duration::from_secs(10))
        .await?
        .high_watermark;
    let (mut tail, mut offsets) = (client.tail(0, NodeId::NONE), Vec::new());
    loop {
        if let TailEvent::Entry { offset, records } = tail.next().await? {
            offsets.extend(records.iter().filter_map(first_missing_offset));
            if offset + 1 >= end {
                return Ok(offsets.into_iter().min());
            }
        }
    }
}

fn first_missing_offset(record: &MetadataRecord) -> Option<Offset> {
    let Some(Kind::Cause(cause)) = &record.kind else {
        return None;
    };
    let text = cause.reason.strip_suffix(" on may be missing")?;
    text.rsplit(' ').next()?.parse().ok()
}
