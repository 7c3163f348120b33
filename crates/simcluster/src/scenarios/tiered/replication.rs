//! Replication through the bucket. Broker 1 leads, broker 4 is in its rack, and the controller is dedicated.

use std::time::Duration;

use anyhow::{Result, ensure};
use balance::usage::{BrokerUsage, BrokerUsageQuery, ZoneBytes};
use simos::LinkFault;
use tiering::queries::RemoteBrokerStatus;
use tokio::time::{Instant, sleep};

use crate::bucket::{BucketFault, SimulatedBucket};
use crate::cluster::SimCluster;
use crate::disk::DiskLatency;
use crate::load::identical_log;
use crate::search::choose;
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    bucket_replication_sends_no_records_across_zones_and_delays_no_other_topic,
    bucket_replication_is_direct_below_its_minimum_rate,
    bucket_replication_is_direct_and_reported_while_the_bucket_fails,
    bucket_replication_is_direct_and_reported_while_its_objects_cannot_be_listed,
    bucket_replication_lets_a_follower_rejoin_the_isr_under_load,
    bucket_replication_is_direct_to_a_demoted_follower,
    bucket_replication_keeps_records_of_acks_one_when_the_leader_changes,
    bucket_replication_does_not_hide_a_leaders_broken_links,
    bucket_replication_leaves_no_object_of_a_leader_that_never_returns,
];

const ENABLED: &str = "raudal.remote.replication.enable=true";
const AT_ANY_RATE: &str = "raudal.remote.replication.min.bytes.per.second=0";
const USUAL_LATENCY: BucketFault = BucketFault::Late(Duration::from_millis(100));

/// The delays are also those of a slow bucket, whose requests succeed just within their timeout.
async fn bucket_replication_sends_no_records_across_zones_and_delays_no_other_topic() -> Result<()>
{
    let (cluster, bucket, topic) = start(AT_ANY_RATE, &[1, 2, 3, 4]).await?;
    let other = TrackedTopic::create(&cluster, "other", &[2, 1, 3], "").await?;
    other.produce(1).await?;
    let (metadata_offset, before) = (metadata_offset(&topic).await?, direct_bytes(&topic).await?);
    for delay_ms in [100, 650] {
        // A listing that precedes a write would count against the same timeout.
        let late = BucketFault::Late(Duration::from_millis(delay_ms));
        bucket.set_faults(move |_, name| (!name.is_empty()).then_some(late));
        let (_, other_max) = tokio::try_join!(produce_for(&topic, 5), produce_for(&other, 5))?;
        check!(
            "B6",
            other_max < Duration::from_millis(50),
            "another topic waited for {other_max:?}"
        );
    }
    let bytes = direct_bytes(&topic).await?;
    check!(
        "B6",
        bytes.other == before.other && bytes.same > before.same,
        "{bytes:?} after {before:?}"
    );
    check_no_change_since(&topic, metadata_offset).await?;

    topic
        .set_configs("raudal.remote.replication.enable=false")
        .await?;
    sleep(Duration::from_secs(1)).await;
    let longest = produce_for(&topic, 1).await?;
    check!(
        "B6",
        longest < Duration::from_millis(50),
        "{longest:?} after the switch-off"
    );
    identical_log(&cluster, &topic.name, 0).await.map(drop)
}

async fn bucket_replication_is_direct_below_its_minimum_rate() -> Result<()> {
    let (_cluster, bucket, topic) = start("", &[1, 2, 3]).await?;
    let longest = produce_for(&topic, 2).await?;
    let objects = bucket.objects().of_replication();
    check!(
        "B6",
        longest < Duration::from_millis(50) && objects.is_empty(),
        "{longest:?}, {objects:?}"
    );
    topic.produce_sized(6, 1_000_000).await?;
    check!(
        "B6",
        !bucket.objects().of_replication().is_empty(),
        "a high rate is sent directly"
    );
    Ok(())
}

async fn bucket_replication_is_direct_and_reported_while_the_bucket_fails() -> Result<()> {
    let (cluster, bucket, topic) = start(AT_ANY_RATE, &[1, 2, 3]).await?;
    let metadata_offset = metadata_offset(&topic).await?;
    let late = BucketFault::Late(Duration::from_secs(3));
    let faults = [
        BucketFault::Hang,
        BucketFault::Unavailable,
        BucketFault::LostResponse,
        late,
    ];
    for (fault, id) in [
        (choose(&faults), 1),
        (choose(&faults), 2),
        (BucketFault::CorruptReplication, 3),
    ] {
        let host = cluster.node(id).host;
        bucket.set_faults(move |sender, _| (sender == host).then_some(fault));
        let longest = produce_for(&topic, 5).await?;
        check!(
            "B6",
            longest < Duration::from_millis(1100),
            "{fault:?} at {id} delayed a write by {longest:?}"
        );
        check!(
            "B6",
            replication_error(&topic).await?.is_some(),
            "{fault:?} at {id} is not reported"
        );
        bucket.heal();
        within("B6", 60, async || {
            let error = replication_error(&topic).await?;
            ensure!(error.is_none(), "{error:?}");
            Ok(())
        })
        .await;
        let before = direct_bytes(&topic).await?;
        topic.produce(2).await?;
        check!(
            "B6",
            direct_bytes(&topic).await? == before,
            "the bucket is not used again"
        );
    }
    check_no_change_since(&topic, metadata_offset).await?;
    topic.check_records("R1").await;
    identical_log(&cluster, &topic.name, 0).await?;
    bucket.wait_for_sweep().await;
    Ok(())
}

async fn bucket_replication_is_direct_and_reported_while_its_objects_cannot_be_listed() -> Result<()>
{
    let (_cluster, bucket, topic) = start(AT_ANY_RATE, &[1, 2, 3]).await?;
    bucket.fail_all(BucketFault::UnlistedReplication);
    produce_for(&topic, 25).await?;
    let objects = bucket.objects().of_replication();
    topic.produce(3).await?;
    let error = replication_error(&topic).await?;
    check!(
        "B6",
        error.is_some() && bucket.objects().of_replication() == objects,
        "objects pile up, or that is not reported: {error:?}"
    );
    bucket.heal();
    bucket.wait_for_sweep().await;
    let error = replication_error(&topic).await?;
    check!("B6", error.is_none(), "{error:?} after the sweep");
    Ok(())
}

/// The high watermark follows the leader's rack closely, and is always ahead of what comes through the bucket.
async fn bucket_replication_lets_a_follower_rejoin_the_isr_under_load() -> Result<()> {
    let (cluster, _bucket, topic) = start(AT_ANY_RATE, &[1, 4, 2]).await?;
    cluster.node(2).stop().await;
    cluster.node(2).start();
    tokio::select! {
        produced = produce_for(&topic, 60) => produced.map(drop)?,
        () = topic.wait_for_full_isr_within("R11", 15) => {}
    }
    let before = direct_bytes(&topic).await?;
    topic.produce(3).await?;
    check!(
        "B6",
        direct_bytes(&topic).await?.other == before.other,
        "the follower is still sent the bytes"
    );
    Ok(())
}

/// The topic is not durable, so the follower keeps up although its syncs hang.
async fn bucket_replication_is_direct_to_a_demoted_follower() -> Result<()> {
    let (cluster, _bucket, topic) = start(AT_ANY_RATE, &[1, 2, 3]).await?;
    let probe = TrackedTopic::create(&cluster, "probe", &[2, 1, 3], "").await?;
    cluster
        .node(2)
        .disk()
        .set_latency(DiskLatency::HANGING_SYNCS);
    tokio::select! {
        produced = produce_for(&topic, 60) => produced.map(drop)?,
        () = probe.wait_for_leader(1) => {}
    }
    topic.produce(1).await?;
    let (offset, before) = (metadata_offset(&topic).await?, direct_bytes(&topic).await?);
    produce_for(&topic, 3).await?;
    check!(
        "R12",
        direct_bytes(&topic).await?.other > before.other,
        "the demoted follower still waits for the bucket"
    );
    check_no_change_since(&topic, offset).await
}

async fn bucket_replication_keeps_records_of_acks_one_when_the_leader_changes() -> Result<()> {
    let (cluster, _bucket, mut topic) = start(AT_ANY_RATE, &[1, 2, 3]).await?;
    topic.use_acks_one()?;
    tokio::try_join!(produce_for(&topic, 5), topic.transfer_leadership(2))?;
    topic.produce(3).await?;
    cluster.node(2).cut_power();
    topic.check_records("R1").await;

    topic.set_configs("min.insync.replicas=2").await?;
    cluster.node(3).stop().await;
    topic.wait_for_leader(1).await;
    topic.produce(1).await?;
    let longest = produce_for(&topic, 1).await?;
    check!(
        "B6",
        longest < Duration::from_millis(50),
        "acks=1 took {longest:?} below min.insync.replicas"
    );
    Ok(())
}

async fn bucket_replication_does_not_hide_a_leaders_broken_links() -> Result<()> {
    let (cluster, _bucket, topic) = start(AT_ANY_RATE, &[1, 2, 3]).await?;
    for follower in [2, 3] {
        simos::add_link_fault(LinkFault::Cut(
            cluster.node(1).host,
            cluster.node(follower).host,
        ));
    }
    let longest = produce_for(&topic, 1).await?;
    check!(
        "R12",
        longest < Duration::from_secs(7),
        "a write took {longest:?}"
    );
    Ok(())
}

async fn bucket_replication_leaves_no_object_of_a_leader_that_never_returns() -> Result<()> {
    let (cluster, bucket, topic) = start(AT_ANY_RATE, &[2, 1, 3]).await?;
    // After this time, no sweep is left over from the start.
    sleep(Duration::from_secs(25)).await;
    topic.produce(3).await?;
    cluster.node(2).cut_power();
    ensure!(!bucket.objects().of_replication().is_empty());
    bucket.wait_for_sweep().await;
    topic.check_records("R1").await;
    Ok(())
}

async fn start(
    settings: &str,
    replicas: &[i32],
) -> Result<(SimCluster, SimulatedBucket, TrackedTopic)> {
    let bucket = SimulatedBucket::start();
    let settings = format!("{} {settings}", SimulatedBucket::server_settings());
    let cluster = SimCluster::new(&[1, 2, 3, 4], &[11], 0, &settings);
    cluster.assign_racks();
    cluster.start_all().await;
    let topic = TrackedTopic::create(&cluster, "events", replicas, ENABLED).await?;
    // The brokers confirm that the bucket is theirs.
    sleep(Duration::from_secs(3)).await;
    bucket.fail_all(USUAL_LATENCY);
    topic.produce(1).await?;
    Ok((cluster, bucket, topic))
}

/// Produces one record after the other, and returns the longest time that one has taken.
async fn produce_for(topic: &TrackedTopic, seconds: u64) -> Result<Duration> {
    let (end, mut longest) = (
        Instant::now() + Duration::from_secs(seconds),
        Duration::ZERO,
    );
    while Instant::now() < end {
        let began = Instant::now();
        topic.produce(1).await?;
        longest = longest.max(began.elapsed());
        sleep(Duration::from_millis(50)).await;
    }
    Ok(longest)
}

/// What broker 1 has sent to followers since its start.
async fn direct_bytes(topic: &TrackedTopic) -> Result<ZoneBytes> {
    let query = BrokerUsageQuery {
        window_seconds: u64::MAX,
    };
    let usage: BrokerUsage = topic
        .admin
        .ask(1, BrokerUsageQuery::SUBJECT, &query)
        .await?;
    Ok(usage.counters.replication)
}

async fn replication_error(topic: &TrackedTopic) -> Result<Option<String>> {
    let status: RemoteBrokerStatus = topic.admin.ask(1, RemoteBrokerStatus::SUBJECT, &()).await?;
    Ok(status.replication_error)
}

async fn metadata_offset(topic: &TrackedTopic) -> Result<i64> {
    Ok(topic.admin.describe_quorum().await?.high_watermark)
}

/// A demotion or a change of the ISR would be a metadata record.
async fn check_no_change_since(topic: &TrackedTopic, offset: i64) -> Result<()> {
    let current = metadata_offset(topic).await?;
    check!(
        "B6",
        current == offset,
        "the metadata log has grown from {offset} to {current}"
    );
    Ok(())
}
