//! Leader changes of tiered partitions, and switching tiering off.

use std::time::Duration;

use anyhow::{Context as _, Result};
use client::producer::SealedBatch;
use protocol::records::{BatchBuilder, Compression};
use simos::LinkFault;
use tokio::time::sleep;
use types::{Clock as _, ProducerId, SystemClock};

use super::{ARCHIVE_CYCLE, start};
use crate::bucket::BucketFault;
use crate::cluster::heal_links;
use crate::tiered_topic::{BACKED_UP, DOWNLOAD, OFFLOADED, SWITCH_OFF};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    no_election_deletes_records_after_tiering_is_switched_off,
    a_switch_off_waits_for_the_download_of_every_replica,
    a_switch_off_waits_for_delayed_messages_with_the_former_start_offset,
    a_deposed_leader_cannot_commit_its_upload,
    a_new_replica_recognizes_the_retry_of_an_offloaded_batch,
    an_unclean_leader_continues_after_the_uploaded_records,
    the_bucket_wins_against_a_diverged_unclean_leader,
    an_unclean_leader_takes_the_outcomes_of_transactions_from_the_bucket,
    retention_counts_a_partly_uploaded_segment_once,
];

const UNCLEAN: &str = "unclean.leader.election.enable=true min.insync.replicas=1";

async fn no_election_deletes_records_after_tiering_is_switched_off() -> Result<()> {
    let (cluster, _bucket) =
        start(&[1, 2], 1, "follower.fetch.last.tiered.offset.enable=true").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], BACKED_UP).await?;
    archive.produce(5).await?;
    archive.wait_for_upload().await;
    archive.reassign(&[1, 2]).await?;
    archive.set_configs(SWITCH_OFF).await?;
    for leader in [1, 2, 1] {
        archive.transfer_leadership(leader).await?;
        archive.produce(1).await?;
        sleep(Duration::from_secs(2)).await;
    }
    archive.check_records("R1").await;
    Ok(())
}

async fn a_switch_off_waits_for_the_download_of_every_replica() -> Result<()> {
    let (cluster, bucket) = start(&[1, 2], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2], OFFLOADED).await?;
    archive.produce(5).await?;
    archive.wait_for_offload().await;
    bucket.reject(cluster.node(2).host);
    let outage = async {
        sleep(ARCHIVE_CYCLE).await;
        bucket.heal();
    };
    tokio::join!(archive.check_switch_off(), outage).0
}

async fn a_switch_off_waits_for_delayed_messages_with_the_former_start_offset() -> Result<()> {
    let settings = "remote.log.manager.task.interval.ms=100";
    let (cluster, _bucket) = start(&[1, 2], 9, settings).await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2], OFFLOADED).await?;
    archive.produce(5).await?;
    archive.wait_for_offload().await;
    // The append arrives after both replicas have downloaded the records below its start offset.
    let (leader, follower) = (cluster.node(1).host, cluster.node(2).host);
    simos::add_link_fault(LinkFault::Delay(
        leader,
        follower,
        Duration::from_millis(800),
    ));
    let configs = format!("{SWITCH_OFF} {DOWNLOAD}");
    let switching = async {
        sleep(Duration::from_millis(100)).await;
        archive.set_configs(&configs).await
    };
    tokio::try_join!(archive.produce(1), switching)?;
    heal_links();
    archive.check_switch_off().await
}

async fn a_deposed_leader_cannot_commit_its_upload() -> Result<()> {
    let (cluster, bucket) = start(&[1, 2], 2, "min.insync.replicas=1").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2], OFFLOADED).await?;
    archive.produce(5).await?;
    archive.wait_for_upload().await;
    sleep(ARCHIVE_CYCLE).await;
    let (deposed, successor) = (cluster.node(1).host, cluster.node(2).host);
    bucket.reject(successor);
    archive.produce(5).await?;
    simos::add_link_fault(LinkFault::Delay(deposed, successor, ARCHIVE_CYCLE));
    sleep(ARCHIVE_CYCLE * 2).await;
    heal_links();
    archive
        .wait_until("R12", |partition| partition.leader == 2)
        .await;
    let status = archive.remote_status().await?;
    check!("fencing", status.tiered_end_offset == Some(5), "{status:?}");
    bucket.heal();
    archive.wait_for_offload().await;
    archive.check_records("B1").await;
    Ok(())
}

async fn a_new_replica_recognizes_the_retry_of_an_offloaded_batch() -> Result<()> {
    let (cluster, _bucket) = start(&[1, 2], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], OFFLOADED).await?;
    let mut builder = BatchBuilder::new(Compression::None);
    builder.set_producer(ProducerId(7), types::ProducerEpoch(0), 0);
    builder.append(SystemClock::default().wall_ms(), None, None, &[])?;
    let (batch, client) = (builder.build()?, cluster.client().await?);
    let send_to = async |leader| {
        let topic = client.topic("archive").await?;
        let sealed = SealedBatch {
            topic,
            partition: 0,
            records: batch.bytes.clone().into(),
        };
        let mut offsets = client.appender(leader).await?.append(vec![sealed]).await;
        Ok(offsets.pop().context("the response is empty")??)
    };
    within("I1", 10, async || send_to(1).await).await;
    archive.wait_for_offload().await;
    archive.reassign(&[2]).await?;
    let offset = within("I1", 10, async || send_to(2).await).await;
    check!("I1", offset == 0, "the retry got offset {offset}");
    Ok(())
}

async fn an_unclean_leader_continues_after_the_uploaded_records() -> Result<()> {
    let (cluster, _bucket) = start(&[1, 2, 3], 3, UNCLEAN).await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2], BACKED_UP).await?;
    cluster.node(2).kill();
    archive.produce(5).await?;
    archive.wait_for_upload().await;
    cluster.node(1).kill();
    cluster.node(2).start();
    within("R1", 30, async || archive.produce(5).await).await;
    archive.check_records("R1").await;
    Ok(())
}

async fn the_bucket_wins_against_a_diverged_unclean_leader() -> Result<()> {
    let (cluster, bucket) = start(&[1, 2, 3], 3, UNCLEAN).await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2], BACKED_UP).await?;
    archive.produce(1).await?;
    archive.wait_for_upload().await;
    bucket.reject(cluster.node(1).host);
    cluster.node(2).kill();
    archive.produce(10).await?;
    cluster.node(1).kill();
    // The unclean election loses what is not uploaded.
    archive
        .acknowledged
        .borrow_mut()
        .retain(|&offset, _| offset == 0);
    cluster.node(2).start();
    within("R1", 30, async || archive.produce(5).await).await;
    archive.wait_for_upload().await;
    cluster.node(2).kill();
    bucket.heal();
    cluster.node(1).start();
    archive.check_records("R1").await;
    Ok(())
}

async fn an_unclean_leader_takes_the_outcomes_of_transactions_from_the_bucket() -> Result<()> {
    let (cluster, bucket) = start(&[1, 2, 3], 3, UNCLEAN).await;
    // An upload merges segments only up to a tenth of this limit, so the markers get an object of their own.
    let configs = format!("{BACKED_UP} retention.bytes=2000");
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2], &configs).await?;
    let (mut committed, _) = archive.begin_transaction("committed", "committed").await?;
    let (mut aborted, _) = archive.begin_transaction("aborted", "aborted").await?;
    sleep(Duration::from_secs(2)).await;
    // The markers begin at offset 2, and reach neither the follower nor the bucket.
    cluster.node(2).kill();
    bucket.set_faults(|_, name| name.contains("02.log").then_some(BucketFault::Unavailable));
    committed.commit().await?;
    aborted.abort().await?;
    archive
        .wait_for_remote("upload", |status| status.tiered_end_offset == Some(2))
        .await;
    cluster.node(1).kill();
    cluster.node(2).start();
    within("R1", 30, async || archive.produce(1).await).await;
    let records = within("T3", 10, async || Ok(archive.read_committed(0).await?)).await;
    let keys: Vec<_> = records
        .into_iter()
        .filter_map(|record| record.key)
        .collect();
    check!("T3", keys == ["committed"], "read {keys:?}");
    Ok(())
}

async fn retention_counts_a_partly_uploaded_segment_once() -> Result<()> {
    let (cluster, bucket) = start(&[1, 2], 1, "").await;
    let configs = format!("{BACKED_UP} retention.bytes=13000");
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2], &configs).await?;
    // Only the leader closes its segments for the uploads.
    for _ in 0..2 {
        archive.produce_sized(1, 5000).await?;
        archive.wait_for_upload().await;
    }
    bucket.reject(cluster.node(1).host);
    archive.produce(1).await?;
    archive.transfer_leadership(2).await?;
    archive.wait_for_upload().await;
    archive.check_records("retention").await;
    Ok(())
}
