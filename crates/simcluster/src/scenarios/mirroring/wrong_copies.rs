//! A copy that differs from its source is reported, and compaction and pauses repeat no record.

use std::time::Duration;

use anyhow::{Result, ensure};
use bytes::Bytes;
use client::admin::ResourceKind;
use client::producer::Record;
use client::{Producer, ProducerConfig};
use mirror::same_offsets::{PromoteOptions, promote};
use tokio::time::sleep;

use super::steps::{
    COMPACTED, COPY, DEFAULTS, FlowOptions, MirrorFixture, POSITIONS, SETTLE, TOPIC, check_equal,
    check_reports,
};
use crate::mirrored_clusters::MirroredCluster;
use crate::topic::{create_topic, set_configs};
use crate::violation::within;

scenarios![
    mirror_reports_a_missed_tombstone_until_the_copy_is_replaced,
    mirror_reports_a_missed_tombstone_after_compaction_is_turned_off,
    mirror_reports_records_that_were_deleted_before_their_copy,
    mirror_stops_a_compacted_partition_that_was_recreated_without_compaction,
    mirror_stops_a_compacted_partition_whose_source_was_recreated,
    mirror_reports_a_copy_that_has_deleted_what_its_source_keeps,
    mirror_repeats_no_record_after_either_log_was_compacted,
    mirror_sends_no_batch_that_it_fetched_before_a_pause,
];

const EAGER: &str = "segment.ms=500 delete.retention.ms=1000 min.cleanable.dirty.ratio=0";
/// The settings of each mode, and the name of its copy.
const MODES: [(&str, &str); 2] = [("", COPY), ("preserve.offsets=true", TOPIC)];

async fn send(
    cluster: &MirroredCluster,
    key: &'static str,
    value: Option<&'static str>,
) -> Result<()> {
    let producer = Producer::new(cluster.admin.client().clone(), ProducerConfig::default())?;
    let record = Record {
        topic: TOPIC.into(),
        key: Some(Bytes::from(key)),
        value: value.map(Bytes::from),
        ..Record::default()
    };
    producer.send(&record).await?.wait().await?;
    Ok(())
}

/// Writes to the source until its cleaner has removed all records before this offset but the first.
async fn compact_source(clusters: &MirrorFixture, end: i64) -> Result<()> {
    let source = &clusters.source;
    set_configs(&source.admin, ResourceKind::Topic, TOPIC, EAGER).await?;
    within("compaction", 120, async || {
        sleep(Duration::from_secs(2)).await;
        send(source, "filler", Some("v")).await?;
        let records = source.log(TOPIC).await.records;
        ensure!(records[1].offset >= end, "{records:?}");
        Ok(())
    })
    .await;
    Ok(())
}

async fn mirror_reports_a_missed_tombstone_until_the_copy_is_replaced() -> Result<()> {
    for (mirror_settings, copy) in MODES {
        for is_paused in [false, true] {
            let options = FlowOptions {
                topic_configs: "cleanup.policy=compact delete.retention.ms=1000",
                mirror_settings,
                ..DEFAULTS
            };
            let clusters = MirrorFixture::new(options).await?;
            send(&clusters.source, "kept", Some("v")).await?;
            send(&clusters.source, "deleted", Some("v")).await?;
            let mut mirror = clusters.start_mirror().await;
            check_equal(clusters.status().await?.problems, Vec::new());
            if is_paused {
                mirror.process.pause();
                sleep(SETTLE).await;
            } else {
                mirror.stop().await;
            }
            send(&clusters.source, "deleted", None).await?;
            compact_source(&clusters, 3).await?;
            if is_paused {
                mirror.process.resume();
            } else {
                mirror = clusters.start_mirror().await;
            }
            sleep(SETTLE * 3).await;
            check_reports(
                &clusters.status().await?.problems,
                "differs from its source in 1 key",
            );
            check_equal(clusters.verify().await?.wrong_key_count, 1);
            mirror.stop().await;
            check_reports(
                &clusters.status().await?.problems,
                "differs from its source in 1 key",
            );

            clusters.target.delete_topic(copy).await?;
            let _mirror = clusters.start_mirror().await;
            check_equal(clusters.status().await?.problems, Vec::new());
        }
    }
    Ok(())
}

async fn mirror_reports_a_missed_tombstone_after_compaction_is_turned_off() -> Result<()> {
    for (mirror_settings, copy) in MODES {
        let options = FlowOptions {
            topic_configs: COMPACTED,
            mirror_settings,
            ..DEFAULTS
        };
        let clusters = MirrorFixture::new(options).await?;
        let source = &clusters.source;
        send(source, "kept", Some("v")).await?;
        send(source, "deleted", Some("v")).await?;
        clusters.run_mirror().await;
        send(source, "deleted", None).await?;
        compact_source(&clusters, 3).await?;
        set_configs(
            &source.admin,
            ResourceKind::Topic,
            TOPIC,
            "cleanup.policy=delete",
        )
        .await?;
        clusters.run_mirror().await;
        let mirror = clusters.start_mirror().await;
        check_reports(
            &clusters.status().await?.problems,
            "differs from its source in 1 key",
        );
        check_equal(clusters.verify().await?.wrong_key_count, 1);
        if copy == TOPIC {
            let options = PromoteOptions {
                topics: Vec::new(),
                timeout: SETTLE,
                is_dry_run: true,
                leaves_open: false,
            };
            let refusal = Box::pin(promote(&clusters.flow, &options, &|_progress| {})).await;
            check_reports(&[format!("{refusal:?}")], "records that the source lacks");
            mirror.stop().await;
            clusters.target.delete_topic(POSITIONS).await?;
            clusters.run_mirror().await;
            check_equal(clusters.verify().await?.wrong_record_count, 1);
        }
    }
    Ok(())
}

async fn mirror_stops_a_compacted_partition_that_was_recreated_without_compaction() -> Result<()> {
    let options = FlowOptions {
        topic_configs: COMPACTED,
        ..DEFAULTS
    };
    let clusters = MirrorFixture::new(options).await?;
    clusters.produce(1..=2).await?;
    clusters.run_mirror().await;
    clusters.source.delete_topic(TOPIC).await?;
    create_topic(&clusters.source.admin, TOPIC, 1, "").await?;
    clusters.produce(3..=3).await?;
    let _mirror = clusters.start_mirror().await;
    check_reports(&clusters.status().await?.problems, "delete A.t in B");
    check_equal(clusters.copied().await, vec![1, 2]);
    Ok(())
}

async fn mirror_reports_records_that_were_deleted_before_their_copy() -> Result<()> {
    for (mirror_settings, _copy) in MODES {
        for copied_count in [0, 3] {
            let options = FlowOptions {
                mirror_settings,
                ..DEFAULTS
            };
            let clusters = MirrorFixture::new(options).await?;
            clusters.produce(1..=copied_count).await?;
            clusters.run_mirror().await;
            clusters.produce(copied_count + 1..=10).await?;
            clusters.source.trim(TOPIC, 7).await?;
            clusters.run_mirror().await;
            let _successor = clusters.start_mirror().await;
            let text = format!("t-0: the source has deleted offsets {copied_count} to 6");
            check_reports(&clusters.status().await?.problems, &text);
            check_equal(clusters.verify().await?.problem.is_some(), true);
        }
    }
    Ok(())
}

async fn mirror_stops_a_compacted_partition_whose_source_was_recreated() -> Result<()> {
    let options = FlowOptions {
        topic_configs: COMPACTED,
        ..DEFAULTS
    };
    let clusters = MirrorFixture::new(options).await?;
    clusters.produce(1..=2).await?;
    let _mirror = clusters.start_mirror().await;
    clusters.source.delete_topic(TOPIC).await?;
    create_topic(&clusters.source.admin, TOPIC, 1, COMPACTED).await?;
    sleep(SETTLE * 3).await;
    check_equal(clusters.verify().await?.wrong_key_count, 2);
    clusters.produce(3..=3).await?;
    check_reports(&clusters.status().await?.problems, "delete A.t in B");
    check_equal(clusters.copied().await, vec![1, 2]);

    clusters.target.delete_topic(COPY).await?;
    sleep(SETTLE * 2).await;
    check_equal(clusters.copied().await, vec![3]);
    check_equal(clusters.status().await?.problems, Vec::new());
    Ok(())
}

async fn mirror_reports_a_copy_that_has_deleted_what_its_source_keeps() -> Result<()> {
    for topic_configs in ["", "cleanup.policy=compact,delete"] {
        let options = FlowOptions {
            topic_configs,
            ..DEFAULTS
        };
        let clusters = MirrorFixture::new(options).await?;
        clusters.produce(1..=20).await?;
        let _mirror = clusters.start_mirror().await;
        clusters.source.trim(TOPIC, 5).await?;
        for (start, missing) in [(5, None), (6, Some(5)), (20, Some(5))] {
            clusters.target.trim(COPY, start).await?;
            check_equal(clusters.verify().await?.missing, missing);
            let problems = clusters.status().await?.problems;
            if missing.is_none() {
                check_equal(problems, Vec::new());
            } else if topic_configs.is_empty() || start == 20 {
                check_reports(&problems, "B has deleted the copy of offset 5");
            }
        }
    }
    Ok(())
}

/// A mirror was killed after it had copied the records 2 to 4, and before it stored its position.
async fn mirror_repeats_no_record_after_either_log_was_compacted() -> Result<()> {
    for is_source_compacted in [true, false] {
        let options = FlowOptions {
            topic_configs: COMPACTED,
            mirror_settings: "config.properties.exclude=segment.ms",
            ..DEFAULTS
        };
        let clusters = MirrorFixture::new(options).await?;
        let (source, target) = (&clusters.source, &clusters.target);
        clusters.produce(1..=1).await?;
        clusters.run_mirror().await;
        if !is_source_compacted {
            set_configs(&target.admin, ResourceKind::Topic, COPY, EAGER).await?;
        }
        for record in [(2000, "a", "old"), (3000, "a", "new"), (4000, "b", "v")] {
            sleep(Duration::from_secs(1)).await;
            source.append(TOPIC, None, &[record]).await?;
            clusters.append_as_other_mirror(record).await?;
        }
        if is_source_compacted {
            compact_source(&clusters, 2).await?;
        } else {
            within("compaction", 60, async || {
                ensure!(clusters.copied().await == [1, 3000, 4000]);
                Ok(())
            })
            .await;
        }
        let _mirror = clusters.start_mirror().await;
        let mut copies = target.log(COPY).await.records;
        copies.retain(|record| record.timestamp_ms == 4000);
        check_equal(Vec::from_iter(copies.iter().map(|it| it.offset)), vec![3]);
        check_equal(clusters.status().await?.problems, Vec::new());
        let findings = clusters.verify().await?;
        check_equal((findings.wrong_key_count, findings.lag), (0, 0));
    }
    Ok(())
}

/// A broker that has forgotten a producer accepts any sequence.
async fn mirror_sends_no_batch_that_it_fetched_before_a_pause() -> Result<()> {
    let options = FlowOptions {
        mirror_settings: "request.timeout.ms=120000 default.api.timeout.ms=120000",
        target_settings: "producer.id.expiration.ms=2000 producer.id.expiration.check.interval.ms=1000",
        ..DEFAULTS
    };
    let clusters = MirrorFixture::new(options).await?;
    clusters.produce(1..=1).await?;
    let paused = clusters.start_mirror().await;
    paused.process.pause();
    clusters.produce(2..=3).await?;
    let _successor = clusters.start_mirror().await;
    sleep(SETTLE * 6).await;
    check_equal(clusters.copied().await, vec![1, 2, 3]);
    paused.process.resume();
    sleep(SETTLE).await;
    check_equal(clusters.copied().await, vec![1, 2, 3]);
    Ok(())
}
