//! The start offset of a share group passes no unfinished job. Each letter is a job, and all have the same timestamp.

use std::time::Duration;

use anyhow::{Context as _, Result};
use mirror::dead_letters::REDRIVE_PRODUCER_IDS;
use mirror::failover::{FailoverOutcome, fail_over};
use tokio::time::{Instant, sleep, timeout};
use types::Offset;

use super::steps::{
    COPY, DEFAULTS, FlowOptions, GROUP, MirrorFixture, NO_OFFSET_SYNC, SETTLE, TOPIC, check_equal,
    partition,
};
use crate::mirrored_clusters::MirroredCluster;
use crate::topic::{create_topic, only_result};

scenarios![
    mirror_failback_loses_none_of_several_identical_jobs,
    mirror_failback_resumes_after_the_offset_sync_has_passed_the_carried_jobs,
    mirror_offset_sync_counts_identical_jobs_beyond_the_checkpoint,
    mirror_offset_sync_passes_identical_jobs_once_the_source_has_finished_all,
    mirror_offset_sync_passes_the_finished_jobs_that_mirror_maker_has_copied,
    mirror_failover_leaves_no_start_offset_of_a_former_copy,
];

/// The cluster gives no producer an ID as high as this.
const FIRST_PRODUCER_ID: i64 = 1 << 40;

/// An earlier failback has carried some of the redriven jobs to the source, and was interrupted.
async fn mirror_failback_loses_none_of_several_identical_jobs() -> Result<()> {
    for (redriven, carried, finished, stop) in [
        ("xxxx", "xxx", 1, 0),
        ("xxxx", "xx", 3, 0),
        ("xyxy", "xyx", 1, 1),
        ("xyzx", "xy", 3, 0),
        ("xxyz", "xx", 3, 2),
    ] {
        let queues = MirrorFixture::new(DEFAULTS).await?;
        let _mirror = queues.start_mirror().await;
        queues.redrive(redriven).await?;
        queues.submit("a").await?;
        queues.submit(carried).await?;
        check_equal(queues.finish_before(finished).await?, stop);
        check_equal(new_start(queues.fail_over().await?)?, stop);

        new_start(queues.fail_back().await?)?;
        sleep(SETTLE).await;
        check_equal(queues.source.log(TOPIC).await.end, 5);
        check_equal(queues.start_in_copy().await?, 4 + finished);
    }
    Ok(())
}

async fn mirror_failback_resumes_after_the_offset_sync_has_passed_the_carried_jobs() -> Result<()> {
    let queues = MirrorFixture::new(DEFAULTS).await?;
    let _mirror = queues.start_mirror().await;
    queues.redrive("xy").await?;
    queues.submit("x").await?;
    check_equal(queues.finish_before(0).await?, 1);
    check_equal(new_start(queues.fail_back().await?)?, 0);
    check_equal(queues.source.log(TOPIC).await.end, 2);
    Ok(())
}

async fn mirror_offset_sync_counts_identical_jobs_beyond_the_checkpoint() -> Result<()> {
    let queues = MirrorFixture::new(DEFAULTS).await?;
    let _mirror = queues.start_mirror().await;
    queues.redrive("x").await?;
    queues.submit("ab").await?;
    queues.redrive("x").await?;
    queues.submit("x").await?;
    check_equal(queues.finish_before(1).await?, 0);
    Ok(())
}

async fn mirror_offset_sync_passes_identical_jobs_once_the_source_has_finished_all() -> Result<()> {
    let queues = MirrorFixture::new(DEFAULTS).await?;
    let _mirror = queues.start_mirror().await;
    append_jobs(&queues.target, COPY, FIRST_PRODUCER_ID, "xx").await?;
    queues.submit("axx").await?;
    check_equal(queues.finish_before(2).await?, 0);
    check_equal(queues.finish_before(3).await?, 5);
    Ok(())
}

async fn mirror_offset_sync_passes_the_finished_jobs_that_mirror_maker_has_copied() -> Result<()> {
    for (redriven, stop) in [("x", 4), ("xx", 0)] {
        let queues = MirrorFixture::new(DEFAULTS).await?;
        create_topic(&queues.target.admin, COPY, 1, "").await?;
        queues.redrive(redriven).await?;
        queues.submit("aaxb").await?;
        append_jobs(&queues.target, COPY, FIRST_PRODUCER_ID, "aaxyb").await?;
        let _mirror = queues.start_mirror().await;
        check_equal(queues.finish_before(4).await?, stop);
    }
    Ok(())
}

/// `AlterShareGroupOffsets` has no topic IDs, so the broker accepts the offset for the new topic.
async fn mirror_failover_leaves_no_start_offset_of_a_former_copy() -> Result<()> {
    const STEP_COUNT: u32 = 8;
    for step in STEP_COUNT / 2..STEP_COUNT {
        let options = FlowOptions {
            mirror_settings: NO_OFFSET_SYNC,
            ..DEFAULTS
        };
        let queues = MirrorFixture::new(options).await?;
        queues.submit("abcd").await?;
        queues.set_start_in_source(2).await?;
        queues.run_mirror().await;
        // The first failover also creates the internal topics of the target.
        new_start(queues.fail_over().await?)?;
        queues.set_start_in_source(3).await?;
        let mut request = queues.request();
        request.is_dry_run = true;
        let begun = Instant::now();
        Box::pin(fail_over(&request)).await?;
        let share = (f64::from(step) + rand::random::<f64>()) / f64::from(STEP_COUNT);
        // The failover is suspended until the new topic has enough records for the offset.
        let mut failover = Box::pin(queues.fail_over());
        let Err(_elapsed) = timeout(begun.elapsed().mul_f64(share), &mut failover).await else {
            continue;
        };
        queues.target.delete_topic(COPY).await?;
        create_topic(&queues.target.admin, COPY, 1, "").await?;
        queues.target.write_foreign(COPY, 4).await?;
        drop(failover.await);
        let copy = partition(COPY);
        let start = queues.target.share_start_offset(GROUP, &copy).await?;
        check_equal(start.unwrap_or(0), 0);
    }
    Ok(())
}

impl MirrorFixture {
    async fn submit(&self, jobs: &str) -> Result<()> {
        append_jobs(&self.source, TOPIC, FIRST_PRODUCER_ID, jobs).await
    }

    async fn redrive(&self, jobs: &str) -> Result<()> {
        append_jobs(&self.target, COPY, REDRIVE_PRODUCER_IDS.start, jobs).await
    }

    async fn set_start_in_source(&self, offset: Offset) -> Result<()> {
        let offsets = [(partition(TOPIC), offset)];
        let results = self.source.admin.alter_share_offsets(GROUP, &offsets);
        only_result(Vec::from_iter(results.await?))
    }

    /// Sets the start offset in the source, and returns the one to which the mirror syncs it.
    async fn finish_before(&self, offset: Offset) -> Result<Offset> {
        self.set_start_in_source(offset).await?;
        sleep(SETTLE).await;
        self.start_in_copy().await
    }

    async fn start_in_copy(&self) -> Result<Offset> {
        let copy = partition(COPY);
        let start = self.target.share_start_offset(GROUP, &copy).await?;
        start.context("the group has no start offset")
    }
}

/// Appends one batch with a new producer ID, and gives a mirror the time to copy it.
async fn append_jobs(
    cluster: &MirroredCluster,
    topic: &str,
    first_producer_id: i64,
    jobs: &str,
) -> Result<()> {
    let producer = Some((first_producer_id + cluster.log(topic).await.end, 0));
    let records = Vec::from_iter(jobs.split_inclusive(|_| true).map(|job| (1, job, job)));
    cluster.append(topic, producer, &records).await?;
    sleep(Duration::from_secs(2)).await;
    Ok(())
}

fn new_start(mut outcome: FailoverOutcome) -> Result<Offset> {
    let moved = outcome.groups.remove(GROUP).context("no group")??;
    Ok(moved.first().context("no offset")?.to)
}
