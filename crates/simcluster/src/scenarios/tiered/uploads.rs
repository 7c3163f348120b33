//! Uploads, reads and deletions while the bucket or the controller fails.

use std::time::Duration;

use anyhow::{Result, ensure};
use client::producer::Record;
use client::{Producer, ProducerConfig};
use inspect::ClusterSnapshot;
use storage::disk::Disk as _;
use tokio::time::{sleep, timeout};

use super::{ARCHIVE_CYCLE, start};
use crate::bucket::{BUCKET_URL, BucketFault, SimulatedBucket};
use crate::cluster::SimCluster;
use crate::node::empty_disk;
use crate::tiered_topic::{BACKED_UP, DOWNLOAD, OFFLOADED, SWITCH_OFF};
use crate::topic::TrackedTopic;
use crate::violation::{check, within};

scenarios![
    local_records_stay_readable_while_the_bucket_fails,
    a_follower_frees_its_full_disk_after_a_bucket_outage,
    a_follower_without_a_free_byte_frees_its_active_segment,
    a_manifest_stays_until_its_successor_is_committed,
    the_objects_of_failed_uploads_are_deleted,
    remote_reads_skip_a_transaction_that_was_aborted_late,
    a_restored_copy_lacks_a_key_that_was_deleted_during_an_outage,
    a_segment_that_a_restart_deleted_is_not_missing_after_its_download,
    a_lost_segment_is_not_missing_after_its_download,
    tiering_stays_on_while_only_the_bucket_has_a_lost_segment,
    a_lost_object_is_uploaded_again_or_reported,
];

async fn local_records_stay_readable_while_the_bucket_fails() -> Result<()> {
    let (cluster, bucket) = start(&[1], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], OFFLOADED).await?;
    archive.produce(5).await?;
    archive.wait_for_offload().await;
    for fault in [BucketFault::Unavailable, BucketFault::Hang] {
        bucket.fail_all(fault);
        archive.produce(5).await?;
        let remote = timeout(ARCHIVE_CYCLE, archive.read_committed(0)).await;
        let status = archive.remote_status().await?;
        check!("B1", status.log_start_offset == Some(0), "{status:?}");
        check!("B2", remote.is_err(), "a remote read has ended: {remote:?}");
        within("B2", 1, async || Ok(archive.read_committed(5).await?)).await;
    }
    bucket.heal();
    archive.wait_for_offload().await;
    archive.check_records("B1").await;
    Ok(())
}

async fn a_follower_frees_its_full_disk_after_a_bucket_outage() -> Result<()> {
    let (cluster, bucket) = start(&[1, 2, 3], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2, 3], OFFLOADED).await?;
    archive.check_full_follower(&cluster, &bucket, 60).await?;
    archive.check_records("R11").await;
    Ok(())
}

async fn a_follower_without_a_free_byte_frees_its_active_segment() -> Result<()> {
    let (cluster, bucket) = start(&[1, 2, 3], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1, 2, 3], OFFLOADED).await?;
    bucket.fail_all(BucketFault::Unavailable);
    archive.produce_sized(5, 1_000_000).await?;
    sleep(ARCHIVE_CYCLE).await;
    cluster.node(3).disk().set_free_bytes(Some(0));
    while archive.describe().await?.isr.contains(&3) {
        archive.produce_sized(1, 500_000).await?;
    }
    sleep(ARCHIVE_CYCLE).await;
    // Another program takes whatever the broker has freed so far.
    cluster.node(3).disk().set_free_bytes(Some(0));
    bucket.heal();
    archive.wait_for_full_isr("R11").await;
    archive.check_records("R11").await;
    Ok(())
}

async fn a_manifest_stays_until_its_successor_is_committed() -> Result<()> {
    let (cluster, _bucket) = start(&[1], 2, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], OFFLOADED).await?;
    archive.produce(5).await?;
    archive.wait_for_offload().await;
    sleep(ARCHIVE_CYCLE).await;
    cluster.node(2).kill();
    archive.produce(5).await?;
    sleep(ARCHIVE_CYCLE).await;
    archive.check_records("B1").await;
    Ok(())
}

async fn the_objects_of_failed_uploads_are_deleted() -> Result<()> {
    let (cluster, bucket) = start(&[1], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], OFFLOADED).await?;
    archive.produce(5).await?;
    sleep(ARCHIVE_CYCLE).await;
    bucket.set_faults(|_, name| name.contains(".log").then_some(BucketFault::LostResponse));
    archive.produce(5).await?;
    archive
        .wait_for_remote("upload", |status| status.error.is_some())
        .await;
    bucket.heal();
    within("no-garbage", 10, async || {
        let garbage = bucket.objects().garbage();
        ensure!(garbage.is_empty(), "{garbage:?}");
        Ok(())
    })
    .await;
    archive.check_records("B1").await;
    Ok(())
}

async fn remote_reads_skip_a_transaction_that_was_aborted_late() -> Result<()> {
    let (cluster, _bucket) = start(&[1], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], OFFLOADED).await?;
    let (mut producer, _) = archive.begin_transaction("late", "aborted").await?;
    sleep(ARCHIVE_CYCLE).await;
    producer.abort().await?;
    archive.produce(1).await?;
    archive.wait_for_offload().await;
    let records = within("B1", 10, async || Ok(archive.read_committed(0).await?)).await;
    check!("T2", records.len() == 1, "read {records:?}");
    Ok(())
}

async fn a_restored_copy_lacks_a_key_that_was_deleted_during_an_outage() -> Result<()> {
    let (cluster, bucket) = start(&[1], 1, "log.cleaner.backoff.ms=500").await;
    let configs = "remote.storage.enable=true cleanup.policy=compact delete.retention.ms=1 min.cleanable.dirty.ratio=0";
    let table = TrackedTopic::create(&cluster, "table", &[1], configs).await?;
    let producer = Producer::new(cluster.client().await?, ProducerConfig::default())?;
    let put = async |record: Record| producer.send(&record).await?.wait().await;
    // A log that shrinks by a quarter would be uploaded again anyway.
    put(Record {
        value: Some(vec![0; 2000].into()),
        ..table.record_with_key("large")
    })
    .await?;
    put(table.record_with_key("deleted")).await?;
    table.wait_for_upload().await;
    bucket.fail_all(BucketFault::Unavailable);
    put(Record {
        value: None,
        ..table.record_with_key("deleted")
    })
    .await?;
    for key in ["second", "third"] {
        let offset = put(table.record_with_key(key)).await?.offset;
        table.acknowledged.borrow_mut().insert(offset, key.into());
        sleep(ARCHIVE_CYCLE).await;
    }
    bucket.heal();
    table.wait_for_upload().await;
    cluster.node(1).replace_disk(empty_disk());
    cluster.restore(BUCKET_URL, "").await?;
    cluster.start_all().await;
    let records = within("B3", 20, async || Ok(table.read_committed(0).await?)).await;
    let keys: Vec<_> = records
        .into_iter()
        .filter_map(|record| record.key)
        .collect();
    check!(
        "B3",
        keys == ["large", "second", "third"],
        "restored {keys:?}"
    );
    Ok(())
}

/// The broker stops after local retention has raised the start offset, but before it has deleted the segments.
async fn a_segment_that_a_restart_deleted_is_not_missing_after_its_download() -> Result<()> {
    let (cluster, _bucket) = start(&[1], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], OFFLOADED).await?;
    archive.produce(5).await?;
    while archive.remote_status().await?.local_start_offset < Some(5) {
        sleep(Duration::from_millis(10)).await;
    }
    cluster.node(1).stop().await;
    cluster.start_all().await;
    download_and_upload_again(&archive).await
}

async fn a_lost_segment_is_not_missing_after_its_download() -> Result<()> {
    let (_cluster, _bucket, archive) = lose_uploaded_segment().await?;
    download_and_upload_again(&archive).await
}

async fn tiering_stays_on_while_only_the_bucket_has_a_lost_segment() -> Result<()> {
    let (_cluster, _bucket, archive) = lose_uploaded_segment().await?;
    (archive.set_configs(&format!("{SWITCH_OFF} {DOWNLOAD}"))).await?;
    archive
        .wait_for_remote("B5", |status| {
            (status.error.as_ref()).is_some_and(|error| error.contains("lacks the offsets"))
        })
        .await;
    download_and_upload_again(&archive).await
}

async fn lose_uploaded_segment() -> Result<(SimCluster, SimulatedBucket, TrackedTopic)> {
    let (cluster, bucket) = start(&[1], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], BACKED_UP).await?;
    for _ in 0..3 {
        archive.produce(2).await?;
        archive.wait_for_upload().await;
    }
    cluster.node(1).stop().await;
    let disk = cluster.node(1).disk();
    disk.files.remove(
        &disk
            .segment_paths("archive", 0)
            .remove(rand::random_range(0..2)),
    )?;
    cluster.start_all().await;
    Ok((cluster, bucket, archive))
}

async fn download_and_upload_again(archive: &TrackedTopic) -> Result<()> {
    archive.set_configs(OFFLOADED).await?;
    archive.wait_for_offload().await;
    sleep(ARCHIVE_CYCLE).await;
    archive.check_switch_off().await?;
    archive.set_configs(OFFLOADED).await?;
    sleep(ARCHIVE_CYCLE).await;
    let status = archive.remote_status().await?;
    check!("upload", status.error.is_none(), "{status:?}");
    archive.wait_for_offload().await;
    archive.check_records("B1").await;
    Ok(())
}

async fn a_lost_object_is_uploaded_again_or_reported() -> Result<()> {
    const DAY_MS: i64 = 86_400_000;
    let (cluster, bucket) = start(&[1], 1, "").await;
    let archive = TrackedTopic::create(&cluster, "archive", &[1], BACKED_UP).await?;
    archive.produce(1).await?;
    archive.wait_for_upload().await;
    sleep(ARCHIVE_CYCLE).await;
    bucket.objects().lose_segments();
    cluster.node(1).host.set_clock_offset_ms(DAY_MS);
    sleep(ARCHIVE_CYCLE).await;
    archive.set_configs(OFFLOADED).await?;
    archive.wait_for_offload().await;
    within("B1", 10, async || Ok(archive.read_committed(0).await?)).await;
    archive.check_records("B1").await;

    bucket.objects().lose_segments();
    cluster.node(1).host.set_clock_offset_ms(2 * DAY_MS);
    let failures = async || {
        let snapshot = Box::pin(ClusterSnapshot::take(&archive.admin)).await?;
        anyhow::Ok(snapshot.remote.failing())
    };
    within("R4", 120, async || {
        let failures = failures().await?;
        let is_named = |text: &str| text.contains("archive-0") && text.contains("lost objects");
        let is_reported = failures.iter().any(|reason| is_named(&reason.message));
        ensure!(is_reported, "{failures:?}");
        Ok(())
    })
    .await;
    archive.delete_records(1).await?;
    within("R4", 30, async || {
        let failures = failures().await?;
        ensure!(failures.is_empty(), "{failures:?}");
        Ok(())
    })
    .await;
    Ok(())
}
