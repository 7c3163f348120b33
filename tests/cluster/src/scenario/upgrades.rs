//! Scenario: a running cluster is upgraded node by node, rolled back and upgraded again, as `docs/upgrade.md` promises.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use client::admin::{AlterOp, Resource, ResourceKind};
use client::producer::Record;
use client::share::AcknowledgeType;
use client::transaction::{TransactionConfig, TransactionalProducer};
use client::{
    Client, Config, ConsumerConfig, Producer, ProducerConfig, ShareConfig, ShareConsumer,
};
use lab::cluster::ServerInstallation;
use testlab::cluster::find_released_server;
use testlab::load::{LoadSpec, stable};
use tokio::time::{Instant, sleep};
use types::Offset;

use super::groups::{begin, until_committed};
use super::kills::kill_and_restart;
use super::topics::until_moved;
use crate::admin::{
    active_controller, commit, committed, create_topic, elect_preferred, finalize, leader, reassign,
};
use crate::load::group::{Program, Protocol};
use crate::run::{RESUMES_WITHIN, Run};

/// The feature that enables what a version adds.
const RAUDAL_VERSION: &str = "raudal.version";
/// The features that `kcli cluster upgrade` raises to their highest level.
const RAISED_FEATURES: [&str; 2] = ["metadata.version", RAUDAL_VERSION];
/// The topic that is written in a transaction after the upgrade, and then read by a share group.
const TRANSACTED: &str = "transacted";
/// The topic of the share group that is carried through all stages.
const QUEUED: &str = "queued";
const WITHIN: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The finalized level of each feature.
type FeatureLevels = BTreeMap<String, i16>;

/// While versions are mixed, each version is the active controller once. To get there, the only node with a different
/// version than the others is killed, so that it is not the active controller.
///
/// The new version may have the same level or a higher one.
pub(super) async fn a_cluster_is_upgraded_node_by_node_and_loses_nothing(
    run: &mut Option<Run>,
    target: &ServerInstallation,
) -> Result<()> {
    let former = find_released_server().map_err(anyhow::Error::msg)?;
    let protocols = [Protocol::Cooperative, Protocol::Consumer];
    let run = begin(run, &former, [Program::Own; 2], &protocols).await?;
    let admin = run.admin().await?;
    let levels = admin.api_versions(None).await?.finalized_features;
    commit_idle_groups(run, 0).await?;
    add_light_load(run, "steady").await?;
    run.add_transactions(Protocol::Consumer).await?;
    let mut queue = SharedQueue::create(run).await?;
    queue.advance(run).await?;
    // With frequent snapshots, each version has to load metadata snapshots that the other one wrote.
    run.cluster
        .reconfigure("metadata.log.max.record.bytes.between.snapshots", "2048")?;

    install(run, 1, target).await?;
    kill_mixed_version_node(run, 1).await?;
    administrate(run, "decided-by-the-former").await?;

    install(run, 2, target).await?;
    kill_mixed_version_node(run, 3).await?;
    administrate(run, "decided-by-the-new").await?;
    queue.advance(run).await?;

    install(run, 3, target).await?;
    check_idle_groups(run, 0).await?;
    commit_idle_groups(run, 100).await?;
    queue.advance(run).await?;
    roll_back(run, &former).await?;
    check_idle_groups(run, 100).await?;
    queue.advance(run).await?;
    for id in run.cluster.brokers() {
        install(run, id, target).await?;
    }
    raise_levels(run, &levels).await?;
    restart_on_new_levels(run).await?;
    queue.advance(run).await?;
    start_at_earliest(run, TRANSACTED).await?;
    transact(run).await?;
    consume_in_share_group(run, TRANSACTED, &[0], None).await
}

/// A share group whose state each version has to take over from the other one.
struct SharedQueue {
    /// The end offset of [`QUEUED`].
    end_offset: Offset,
}

impl SharedQueue {
    async fn create(run: &Run) -> Result<Self> {
        start_at_earliest(run, QUEUED).await?;
        create_topic(&run.admin().await?, QUEUED, 1).await?;
        Ok(Self { end_offset: 0 })
    }

    /// Appends two records, releases the first and accepts the second. The group must get these two and the record that
    /// the previous call has released, but none that it has accepted.
    async fn advance(&mut self, run: &Run) -> Result<()> {
        let first = self.end_offset;
        enqueue(run, 2).await?;
        self.end_offset = first + 2;
        let mut expected = vec![first - 2, first, first + 1];
        expected.retain(|offset| *offset >= 0);
        consume_in_share_group(run, QUEUED, &expected, Some(first)).await
    }
}

async fn enqueue(run: &Run, count: usize) -> Result<()> {
    let client = Client::connect(Config::new(run.cluster.bootstrap())).await?;
    let producer = Producer::new(client, ProducerConfig::default())?;
    let record = Record {
        topic: QUEUED.into(),
        ..Record::default()
    };
    for _ in 0..count {
        producer.send(&record).await?.wait().await?;
    }
    Ok(())
}

/// A member of the share group that is named after `topic`.
async fn share_consumer(run: &Run, topic: &str) -> Result<ShareConsumer> {
    let client = Client::connect(Config::new(run.cluster.bootstrap())).await?;
    let share = ShareConfig::new(topic, [topic]);
    Ok(ShareConsumer::connect(&client, ConsumerConfig::default(), &share).await?)
}

async fn start_at_earliest(run: &Run, share_group: &str) -> Result<()> {
    let group = Resource {
        kind: ResourceKind::Group,
        name: share_group.to_owned(),
    };
    let earliest = AlterOp::Set("earliest".to_owned());
    let changes = [("share.auto.offset.reset".to_owned(), earliest)];
    let admin = run.admin().await?;
    Ok(admin.alter_configs(&group, &changes, false).await?)
}

/// The share group of `topic` gets exactly the `expected` offsets. It accepts all except `released`, and its
/// acknowledgements are committed.
async fn consume_in_share_group(
    run: &Run,
    topic: &str,
    expected: &[Offset],
    released: Option<Offset>,
) -> Result<()> {
    let mut consumer = share_consumer(run, topic).await?;
    let mut records = Vec::new();
    while records.len() < expected.len() {
        let polled = consumer.poll(WITHIN).await?.records;
        if polled.is_empty() {
            break;
        }
        records.extend(polled);
    }
    let offsets = Vec::from_iter(records.iter().map(|acquired| acquired.record.offset));
    ensure!(
        offsets == expected,
        "share group {topic} got {offsets:?} instead of {expected:?}"
    );
    for acquired in &records {
        let decision = if released == Some(acquired.record.offset) {
            AcknowledgeType::Release
        } else {
            AcknowledgeType::Accept
        };
        consumer.acknowledge(acquired, decision);
    }
    let results = consumer.close().await;
    ensure!(
        matches!(&results[..], [only] if only.result.is_ok()),
        "the acknowledgement ended with {results:?}"
    );
    Ok(())
}

/// Returns all nodes to the former version. One of them is killed instead of stopped, because a crash is a common
/// reason for a rollback, and the former version then has to recover the new one's logs.
async fn roll_back(run: &mut Run, former: &ServerInstallation) -> Result<()> {
    run.cluster.install(3, former)?;
    kill_and_restart(run, 3).await?;
    until_well(run).await?;
    for id in [2, 1] {
        install(run, id, former).await?;
    }
    add_light_load(run, "created-after-the-rollback").await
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

/// Commits a transaction in a new topic. Its record and its marker become stable.
async fn transact(run: &Run) -> Result<()> {
    let (admin, topic) = (run.admin().await?, TRANSACTED);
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

/// Groups without members, each with its own offset from `base` on. Their ids are spread over all partitions of
/// `__consumer_offsets`.
fn idle_groups(base: i64) -> impl Iterator<Item = (String, i64)> {
    (0..24).map(move |number| (format!("{number}-at-rest"), base + number + 1))
}

async fn commit_idle_groups(run: &Run, base: i64) -> Result<()> {
    let admin = run.admin().await?;
    for (group, offset) in idle_groups(base) {
        commit(&admin, &group, offset).await?;
    }
    Ok(())
}

async fn check_idle_groups(run: &Run, base: i64) -> Result<()> {
    let admin = run.admin().await?;
    for (group, offset) in idle_groups(base) {
        let found = committed(&admin, &group).await?;
        ensure!(
            found == Some(offset),
            "group {group} was at {offset} and is at {found:?}"
        );
    }
    Ok(())
}

/// Does what `kcli cluster upgrade` does, which is nothing if both versions have the same levels.
async fn raise_levels(run: &Run, former_levels: &FeatureLevels) -> Result<()> {
    let admin = run.admin().await?;
    let versions = admin.api_versions(None).await?;
    let levels = versions.finalized_features;
    ensure!(
        levels == *former_levels,
        "the feature levels changed from {former_levels:?} to {levels:?} without a request"
    );
    for feature in RAISED_FEATURES {
        let (_, highest) = versions.supported_features.get(feature).context(feature)?;
        if levels.get(feature) < Some(highest) {
            finalize(&admin, feature, *highest).await?;
        }
    }
    Ok(())
}

/// Kills two brokers while any new levels take effect, and the third one afterwards.
async fn restart_on_new_levels(run: &mut Run) -> Result<()> {
    for id in [2, 3] {
        kill_and_restart(run, id).await?;
    }
    until_well(run).await?;
    check_idle_groups(run, 100).await?;
    commit_idle_groups(run, 200).await?;
    kill_and_restart(run, 1).await?;
    until_well(run).await?;
    check_idle_groups(run, 200).await
}

/// Restarts one node with another version, as an operator does it, and waits until the cluster has recovered.
async fn install(run: &mut Run, id: i32, version: &ServerInstallation) -> Result<()> {
    run.breaks("upgrade");
    run.cluster.stop(id).await?;
    run.until_acked(RESUMES_WITHIN).await?;
    run.cluster.install(id, version)?;
    run.cluster.start_node(id)?;
    run.heals("upgrade");
    until_well(run).await
}

async fn until_well(run: &mut Run) -> Result<()> {
    run.until_in_sync().await?;
    let places = ["__consumer_offsets"];
    run.cluster.wait_for(&places, WITHIN).await?;
    run.until_acked(RESUMES_WITHIN).await?;
    if run.has_transactions() {
        run.transactions()?.until_committed(RESUMES_WITHIN).await?;
    }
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

/// The scenario is long and has many loads, so a higher rate would make it the most expensive of all tests.
async fn add_light_load(run: &mut Run, new_topic: &str) -> Result<()> {
    let light = LoadSpec {
        producer_count: 1,
        reader_count: 1,
        rate: 30,
        ..LoadSpec::new(new_topic, 3)
    };
    run.add_load(light).await
}

/// Creates a topic and starts load on it. Each broker loses a replica, gets it back and leads it.
async fn administrate(run: &mut Run, new_topic: &str) -> Result<()> {
    add_light_load(run, new_topic).await?;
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
