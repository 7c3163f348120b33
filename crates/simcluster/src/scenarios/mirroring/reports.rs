//! `status`, `verify` and `failover` report each loss, and nothing else.

use std::time::Duration;

use anyhow::Result;
use client::admin::ResourceKind;
use client::producer::Record;
use client::{ProducerConfig, TransactionConfig, TransactionalProducer};
use mirror::verify::skipping_groups;
use tokio::time::{Instant, sleep};

use super::steps::{
    COPY, DEFAULTS, FlowOptions, MirrorFixture, SETTLE, TOPIC, check_equal, check_no_skip,
    check_reports,
};
use crate::mirrored_clusters::MirroredClusterLayout::{SingleNode, TwoBrokers};
use crate::topic::{create_topic, set_configs};

scenarios![
    mirror_verify_takes_concurrent_retention_for_no_difference,
    mirror_verify_finds_a_deleted_key_despite_retention,
    mirror_only_warns_of_a_group_that_is_out_of_range_in_both_clusters,
    mirror_reports_no_skip_for_a_group_that_has_read_and_purged_the_copy,
    mirror_failback_reports_the_unread_records_that_the_source_lacks,
    mirror_reports_unread_records_whose_copies_are_deleted,
    mirror_failover_reports_a_selected_topic_without_a_copy,
    mirror_lag_counts_records_behind_an_open_transaction,
    mirror_status_reports_an_offline_copy,
    mirror_status_reports_that_an_emptied_partition_is_copied_again,
];

async fn mirror_verify_takes_concurrent_retention_for_no_difference() -> Result<()> {
    const ROUND_COUNT: u32 = 40;
    let clusters = MirrorFixture::new(DEFAULTS).await?;
    clusters.produce(1..=150).await?;
    clusters.run_mirror().await;
    // All records have expired, and only the rounds below delete them.
    let expired = "retention.ms=1000";
    set_configs(&clusters.source.admin, ResourceKind::Topic, TOPIC, expired).await?;
    let begun = Instant::now();
    clusters.verify().await?;
    let duration = begun.elapsed();
    // Each round deletes a few records of one log, a little later in the comparison than the round before.
    for round in 1..=ROUND_COUNT {
        let retention = async {
            sleep(duration * round / ROUND_COUNT).await;
            let start = i64::from(round) * 3;
            if round % 2 == 0 {
                clusters.source.trim(TOPIC, start).await
            } else {
                clusters.target.trim(COPY, start).await
            }
        };
        let (findings, ()) = tokio::try_join!(Box::pin(clusters.verify()), Box::pin(retention))?;
        check_equal((findings.missing, findings.extra_count), (None, 0));
    }
    Ok(())
}

async fn mirror_verify_finds_a_deleted_key_despite_retention() -> Result<()> {
    let options = FlowOptions {
        topic_configs: "cleanup.policy=compact,delete",
        ..DEFAULTS
    };
    let clusters = MirrorFixture::new(options).await?;
    clusters.produce(1..=4).await?;
    clusters.run_mirror().await;
    clusters.source.trim(TOPIC, 2).await?;
    check_equal(clusters.verify().await?.extra_count, 0);
    let deleted = [(5, "deleted", "v")];
    clusters.target.append(COPY, None, &deleted).await?;
    check_equal(clusters.verify().await?.extra_count, 1);
    Ok(())
}

async fn mirror_only_warns_of_a_group_that_is_out_of_range_in_both_clusters() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, DEFAULTS).await?;
    let _mirror = clusters.start_mirror().await;
    clusters.source.trim(TOPIC, 10).await?;
    clusters.target.trim(COPY, 12).await?;
    // The mirror stores the source's new start with its next periodic check.
    sleep(SETTLE * 3).await;
    check_no_skip(&clusters.status().await?.problems);
    for outcome in [
        clusters.fail_over().await?,
        clusters.fail_over_without_source().await?,
    ] {
        check_equal(outcome.problems, Vec::new());
        check_reports(&outcome.warnings, "group g skips");
    }
    Ok(())
}

async fn mirror_reports_no_skip_for_a_group_that_has_read_and_purged_the_copy() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, DEFAULTS).await?;
    let _mirror = clusters.start_mirror().await;
    clusters.target.commit_with_epoch(COPY, 20, 0).await?;
    clusters.target.trim(COPY, 20).await?;
    check_no_skip(&clusters.status().await?.problems);
    check_equal(clusters.fail_over().await?.problems, Vec::new());
    Ok(())
}

async fn mirror_failback_reports_the_unread_records_that_the_source_lacks() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(10, DEFAULTS).await?;
    let target = &clusters.target;
    clusters.run_mirror().await;
    create_topic(&target.admin, TOPIC, 1, "").await?;
    target.write_foreign(TOPIC, 8).await?;
    target.commit(TOPIC, 8).await?;
    check_equal(clusters.fail_back().await?.problems, Vec::new());

    target.commit(TOPIC, 5).await?;
    target.write_foreign(COPY, 2).await?;
    clusters.source.trim(TOPIC, 14).await?;
    let problems = clusters.fail_back().await?.problems;
    check_reports(&problems, "group g skips 3 unread records of t-0");
    check_reports(&problems, "group g skips 6 unread records of A.t-0");
    Ok(())
}

async fn mirror_reports_unread_records_whose_copies_are_deleted() -> Result<()> {
    for (start, is_restarted) in [(12, false), (12, true), (20, false), (20, true)] {
        let clusters = MirrorFixture::with_group_at(5, DEFAULTS).await?;
        let mut mirror = clusters.start_mirror().await;
        clusters.target.trim(COPY, start).await?;
        if is_restarted {
            mirror.stop().await;
            mirror = clusters.start_mirror().await;
        }
        sleep(SETTLE).await;
        let text = format!("group g skips {} unread records of A.t-0", start - 5);
        let skipping = async || -> Result<_> {
            Ok(Box::pin(skipping_groups(&clusters.connect().await?, |_| true)).await?)
        };
        check_reports(&skipping().await?, &text);
        check_reports(&clusters.status().await?.problems, &text);
        check_reports(&clusters.fail_over().await?.problems, &text);
        check_reports(&clusters.fail_over_without_source().await?.problems, &text);

        // The group would not have read them in the source either.
        clusters.source.trim(TOPIC, start).await?;
        check_equal(skipping().await?, Vec::new());
        check_equal(clusters.fail_over().await?.problems, Vec::new());
        drop(mirror);
    }
    Ok(())
}

async fn mirror_failover_reports_a_selected_topic_without_a_copy() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, DEFAULTS).await?;
    let problems = clusters.fail_over().await?.problems;
    check_reports(&problems, "group g skips 15 unread records of t-0");
    clusters.source.commit(TOPIC, 20).await?;
    check_reports(&clusters.fail_over().await?.problems, "no offset for t-0");
    Ok(())
}

async fn mirror_lag_counts_records_behind_an_open_transaction() -> Result<()> {
    let clusters = MirrorFixture::new(DEFAULTS).await?;
    clusters.produce(1..=5).await?;
    let client = clusters.source.cluster.client().await?;
    let mut config = TransactionConfig::new("open");
    config.timeout = Duration::from_mins(5);
    let mut producer =
        TransactionalProducer::init(client, ProducerConfig::default(), config).await?;
    producer.begin()?;
    let record = Record {
        topic: TOPIC.into(),
        ..Record::default()
    };
    producer.send(&record).await?.wait().await?;
    clusters.produce(7..=20).await?;
    let _mirror = clusters.start_mirror().await;
    check_equal(clusters.status().await?.partitions[0].lag, Some(15));
    check_equal(clusters.verify().await?.lag, 15);
    Ok(())
}

async fn mirror_status_reports_an_offline_copy() -> Result<()> {
    let options = FlowOptions {
        layouts: [SingleNode, TwoBrokers],
        ..DEFAULTS
    };
    let clusters = MirrorFixture::with_group_at(0, options).await?;
    clusters.run_mirror().await;
    // The copy has one replica, like its source.
    let metadata = clusters.target.admin.client().all_topics().await?;
    let leader = metadata.topics[COPY].partitions[0].leader;
    clusters.target.cluster.node(leader).kill();
    sleep(SETTLE * 2).await;
    let status = clusters.status().await?;
    check_reports(&status.problems, "B: A.t-0 has no leader");
    check_equal(status.source_error.map(|error| error.to_string()), None);
    Ok(())
}

async fn mirror_status_reports_that_an_emptied_partition_is_copied_again() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(0, DEFAULTS).await?;
    clusters.run_mirror().await;
    clusters.target.trim(COPY, 20).await?;
    clusters.lose_positions().await?;
    let _mirror = clusters.start_mirror().await;
    sleep(SETTLE * 2).await;
    check_reports(&clusters.status().await?.problems, "copied again");
    Ok(())
}
