//! The translated offset of a consumer group passes no unread record.

use std::time::Duration;

use anyhow::Result;
use client::admin::ResourceKind;
use mirror::failover::{FailoverRequest, fail_over, is_stopped, resume};
use mirror::settings::NameFilter;
use simos::LinkFault;
use tokio::time::{Instant, sleep, timeout};

use super::steps::{
    COMPACTED, COPY, DEFAULTS, FlowOptions, GROUP, MirrorFixture, NO_OFFSET_SYNC, POSITIONS,
    SETTLE, TOPIC, check_equal, check_reports,
};
use crate::cluster::heal_links;
use crate::mirrored_clusters::MIRROR_HOST;
use crate::mirrored_clusters::MirroredClusterLayout::{SingleNode, TwoBrokers};
use crate::topic::{create_topic, set_configs};
use crate::violation::check;

scenarios![
    mirror_ignores_a_source_that_returns_after_a_failover_until_it_is_resumed,
    mirror_is_stopped_only_by_a_real_failover_without_the_source,
    mirror_gives_up_a_source_that_responds_in_part_only_for_all_groups,
    mirror_syncs_a_group_that_lags_behind_the_start_of_the_copy,
    mirror_translates_exactly_after_retention_in_both_logs,
    mirror_does_not_translate_too_late_among_equal_records,
    mirror_moves_no_group_past_records_of_applications_in_the_copy,
    mirror_passes_older_records_of_the_copy_only_if_mirror_maker_wrote_them,
    mirror_failover_skips_no_record_of_a_topic_that_is_recreated_meanwhile,
    mirror_keeps_a_checkpoint_while_a_compacted_partition_is_copied_again,
    mirror_applies_no_checkpoint_of_a_former_copy,
    mirror_fails_over_although_a_recreated_topic_has_fewer_partitions,
    mirror_moves_a_group_to_the_records_that_replace_those_of_its_leader_epoch,
];

const UNSYNCED: FlowOptions = FlowOptions {
    mirror_settings: NO_OFFSET_SYNC,
    ..DEFAULTS
};
const REPLICATED_SOURCE: FlowOptions = FlowOptions {
    layouts: [TwoBrokers, SingleNode],
    ..DEFAULTS
};

async fn mirror_ignores_a_source_that_returns_after_a_failover_until_it_is_resumed() -> Result<()> {
    for is_restarted in [false, true] {
        let clusters = MirrorFixture::with_group_at(10, DEFAULTS).await?;
        let mut mirror = clusters.start_mirror().await;
        let source = clusters.source.cluster.node(1).host;
        simos::add_link_fault(LinkFault::Cut(source, MIRROR_HOST));
        clusters.produce(21..=21).await?;
        clusters.source.commit(TOPIC, 15).await?;
        let outcome = clusters.fail_over_without_source().await?;
        check_reports(&outcome.warnings, "is stopped");
        sleep(Duration::from_secs(2)).await;
        heal_links();
        if is_restarted {
            mirror.stop().await;
            mirror = clusters.start_mirror().await;
        }
        sleep(SETTLE).await;
        check_equal(clusters.copied().await.len(), 20);
        check_equal(clusters.offset_in_copy().await?, 10);
        check_reports(&clusters.status().await?.problems, "kcli mirror resume");

        resume(&clusters.flow).await?;
        sleep(SETTLE).await;
        check_equal(clusters.copied().await.len(), 21);
        check_equal(clusters.offset_in_copy().await?, 15);
        drop(mirror);
    }
    Ok(())
}

async fn mirror_is_stopped_only_by_a_real_failover_without_the_source() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(10, DEFAULTS).await?;
    let _mirror = clusters.start_mirror().await;
    clusters.fail_over().await?;
    clusters.source.kill();
    for (groups, is_dry_run) in [(None, true), (only_group("typo"), false)] {
        let request = FailoverRequest {
            groups,
            is_dry_run,
            ..clusters.request()
        };
        Box::pin(fail_over(&request)).await?;
    }
    check_equal(is_stopped(&clusters.flow).await?, false);
    clusters.fail_over_without_source().await?;
    check_reports(&clusters.fail_back().await?.warnings, "A->B is stopped");
    check_reports(&clusters.fail_over().await?.warnings, "A->B is stopped");
    Ok(())
}

/// Either the topic or the group's coordinator is offline.
async fn mirror_gives_up_a_source_that_responds_in_part_only_for_all_groups() -> Result<()> {
    for offline in [TOPIC, types::OFFSETS_TOPIC] {
        let clusters = MirrorFixture::with_group_at(10, REPLICATED_SOURCE).await?;
        clusters.run_mirror().await;
        clusters.source.kill_second_broker().await;
        clusters.source.swap_brokers().await;
        clusters.source.elect_unclean(|name| name != offline).await;
        for groups in [only_group(GROUP), None] {
            let is_for_all = groups.is_none();
            let request = FailoverRequest {
                groups,
                ..clusters.request()
            };
            let outcome = Box::pin(fail_over(&request)).await?;
            check!(
                "X1",
                outcome.source_error.is_some(),
                "{offline}: {outcome:?}"
            );
            check_equal(is_stopped(&clusters.flow).await?, is_for_all);
        }
    }
    Ok(())
}

fn only_group(name: &str) -> Option<NameFilter> {
    NameFilter::of_names(&[name.to_owned()]).ok()
}

async fn mirror_syncs_a_group_that_lags_behind_the_start_of_the_copy() -> Result<()> {
    let clusters = MirrorFixture::new(DEFAULTS).await?;
    clusters.produce(1..=20).await?;
    clusters.run_mirror().await;
    clusters.target.trim(COPY, 10).await?;
    let _mirror = clusters.start_mirror().await;
    for offset in [2, 7, 10, 13, 16] {
        clusters.source.commit(TOPIC, offset).await?;
        sleep(SETTLE).await;
        check_equal(clusters.offset_in_copy().await?, offset.max(10));
    }
    Ok(())
}

async fn mirror_translates_exactly_after_retention_in_both_logs() -> Result<()> {
    for (source_start, copy_start) in [(6, 10), (10, 6), (0, 10), (10, 10)] {
        let clusters = MirrorFixture::new(DEFAULTS).await?;
        clusters.produce(1..=20).await?;
        clusters.run_mirror().await;
        clusters.source.trim(TOPIC, source_start).await?;
        clusters.target.trim(COPY, copy_start).await?;
        clusters.source.commit(TOPIC, 15).await?;
        clusters.fail_over().await?;
        check_equal(clusters.offset_in_copy().await?, 15);
    }
    Ok(())
}

/// The target replaces the timestamps, so only the second record differs from the others.
async fn mirror_does_not_translate_too_late_among_equal_records() -> Result<()> {
    let options = FlowOptions {
        target_settings: "log.message.timestamp.type=LogAppendTime",
        ..UNSYNCED
    };
    let clusters = MirrorFixture::new(options).await?;
    let records = (1..=20).map(|serial| (serial, if serial == 2 { "b" } else { "a" }, ""));
    let records = Vec::from_iter(records);
    clusters.source.append(TOPIC, None, &records).await?;
    clusters.run_mirror().await;
    clusters.target.trim(COPY, 10).await?;
    for offset in [5, 15] {
        clusters.source.commit(TOPIC, offset).await?;
        clusters.fail_over().await?;
        let translated = clusters.offset_in_copy().await?;
        check!(
            "X1",
            translated <= offset.max(10),
            "{offset} became {translated}"
        );
    }
    Ok(())
}

async fn mirror_moves_no_group_past_records_of_applications_in_the_copy() -> Result<()> {
    for read_in_source in [20, 21] {
        let clusters = MirrorFixture::with_group_at(20, DEFAULTS).await?;
        let _mirror = clusters.start_mirror().await;
        clusters.target.write_foreign(COPY, 10).await?;
        clusters.target.commit(COPY, 23).await?;
        clusters.produce(21..=21).await?;
        clusters.source.commit(TOPIC, read_in_source).await?;
        sleep(SETTLE).await;
        check_equal(clusters.offset_in_copy().await?, 23);
        check_reports(&clusters.fail_over().await?.warnings, "stops at offset 23");
        clusters.fail_over_without_source().await?;
        check_equal(clusters.offset_in_copy().await?, 23);
    }

    // Here the copy has no other records before them.
    let clusters = MirrorFixture::new(DEFAULTS).await?;
    clusters.run_mirror().await;
    clusters.target.write_foreign(COPY, 10).await?;
    clusters.produce(1..=1).await?;
    clusters.source.commit(TOPIC, 1).await?;
    clusters.run_mirror().await;
    check_reports(&clusters.fail_over().await?.warnings, "stops at offset 0");
    check_equal(clusters.offset_in_copy().await?, 0);
    Ok(())
}

async fn mirror_passes_older_records_of_the_copy_only_if_mirror_maker_wrote_them() -> Result<()> {
    for (is_takeover, expected) in [(true, 21 + 10), (false, 20)] {
        let clusters = MirrorFixture::with_group_at(0, DEFAULTS).await?;
        let target = &clusters.target;
        create_topic(&target.admin, COPY, 1, "").await?;
        for serial in 1..=20 {
            let copy = (serial, &*serial.to_string(), "v");
            target.append(COPY, None, &[copy]).await?;
        }
        target.write_foreign(COPY, 10).await?;
        if is_takeover {
            create_topic(&target.admin, POSITIONS, 1, COMPACTED).await?;
            let key = r#"["MirrorSourceConnector",{"cluster":"A","partition":0,"topic":"t"}]"#;
            let position = (1, key, r#"{"offset":19}"#);
            target.append(POSITIONS, None, &[position]).await?;
        }
        clusters.run_mirror().await;
        clusters.produce(21..=22).await?;
        clusters.source.commit(TOPIC, 21).await?;
        clusters.run_mirror().await;
        check_equal(clusters.offset_in_copy().await?, expected);
    }
    Ok(())
}

async fn mirror_failover_skips_no_record_of_a_topic_that_is_recreated_meanwhile() -> Result<()> {
    const STEP_COUNT: u32 = 6;
    for step in 0..STEP_COUNT {
        let clusters = MirrorFixture::with_group_at(6, UNSYNCED).await?;
        clusters.run_mirror().await;
        let mut request = clusters.request();
        request.is_dry_run = true;
        let begun = Instant::now();
        Box::pin(fail_over(&request)).await?;
        let share = (f64::from(step) + rand::random::<f64>()) / f64::from(STEP_COUNT);
        // The failover is suspended until the new topic is copied.
        let mut failover = Box::pin(clusters.fail_over());
        let Err(_elapsed) = timeout(begun.elapsed().mul_f64(share), &mut failover).await else {
            continue;
        };
        clusters.source.delete_topic(TOPIC).await?;
        create_topic(&clusters.source.admin, TOPIC, 1, "").await?;
        clusters.produce(21..=30).await?;
        clusters.run_mirror().await;
        let groups = failover.await.map(|outcome| outcome.groups);
        for moved in groups.unwrap_or_default().values().flatten().flatten() {
            check!("X1", moved.to <= 20, "{moved:?}");
        }
    }
    Ok(())
}

async fn mirror_keeps_a_checkpoint_while_a_compacted_partition_is_copied_again() -> Result<()> {
    for loses_positions in [false, true] {
        let options = FlowOptions {
            topic_configs: COMPACTED,
            mirror_settings: "sync.group.offsets.enabled=false config.properties.exclude=max.message.bytes",
            ..DEFAULTS
        };
        let clusters = MirrorFixture::with_group_at(10, options).await?;
        let large = (21, "21", &*"v".repeat(2000));
        clusters.source.append(TOPIC, None, &[large]).await?;
        clusters.run_mirror().await;
        clusters.append_as_other_mirror((1, "1", "old")).await?;
        if loses_positions {
            clusters.lose_positions().await?;
        }
        // Copying stalls at the large record. The second start finds the unfinished work only in the position.
        let limit = "max.message.bytes=1000";
        set_configs(&clusters.target.admin, ResourceKind::Topic, COPY, limit).await?;
        clusters.run_mirror().await;
        clusters.run_mirror().await;
        check_equal(clusters.copied().await.last(), Some(&20));
        clusters.fail_over_without_source().await?;
        check_equal(clusters.offset_in_copy().await?, 10);
    }
    Ok(())
}

async fn mirror_applies_no_checkpoint_of_a_former_copy() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(10, DEFAULTS).await?;
    clusters.run_mirror().await;
    clusters.source.trim(TOPIC, 8).await?;
    clusters.target.delete_topic(COPY).await?;
    clusters.source.admin.delete_groups(&[GROUP]).await?;
    clusters.run_mirror().await;
    let outcome = clusters.fail_over_without_source().await?;
    check_reports(&outcome.warnings, "was recreated");
    check_equal(clusters.offset_in_copy().await?, 0);

    // MirrorMaker 2 writes the same record without the header that has the topic ID.
    let (target, topic) = (&clusters.target, "A.checkpoints.internal");
    let stored = target.log(topic).await.records.remove(0);
    let [key, value] = [stored.key, stored.value].map(Option::unwrap_or_default);
    let record = (1, str::from_utf8(&key)?, str::from_utf8(&value)?);
    target.append(topic, None, &[record]).await?;
    let outcome = clusters.fail_over_without_source().await?;
    check_reports(&outcome.warnings, "for A.t have no topic ID");
    // The group was at 10, and the new copy begins with record 8.
    check_equal(clusters.offset_in_copy().await?, 2);
    Ok(())
}

async fn mirror_fails_over_although_a_recreated_topic_has_fewer_partitions() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(10, DEFAULTS).await?;
    let (source, second) = (&clusters.source, types::TopicPartition::new(TOPIC, 1));
    source.admin.create_partitions(TOPIC, 2, false).await?;
    sleep(SETTLE).await;
    source
        .admin
        .alter_offsets(GROUP, &[(second, 0.into())])
        .await?;
    clusters.run_mirror().await;
    source.delete_topic(TOPIC).await?;
    clusters.target.delete_topic(COPY).await?;
    create_topic(&source.admin, TOPIC, 1, "").await?;
    clusters.run_mirror().await;
    let outcome = clusters.fail_over_without_source().await?;
    check_reports(&outcome.warnings, "gets no offset for A.t-1");
    check_equal(clusters.offset_in_copy().await?, 0);
    Ok(())
}

async fn mirror_moves_a_group_to_the_records_that_replace_those_of_its_leader_epoch() -> Result<()>
{
    let clusters = MirrorFixture::new(REPLICATED_SOURCE).await?;
    let source = &clusters.source;
    clusters.produce(1..=12).await?;
    source.commit(TOPIC, 0).await?;
    let _mirror = clusters.start_mirror().await;
    source.kill_second_broker().await;
    clusters.produce(13..=20).await?;
    let epoch = source.log(TOPIC).await.records[19].leader_epoch;
    source.commit_with_epoch(TOPIC, 20, epoch).await?;
    sleep(SETTLE).await;
    source.lose_latest_records(TOPIC).await;
    clusters.produce(21..=35).await?;
    sleep(SETTLE * 2).await;
    check_equal(clusters.copied().await.len(), 35);
    check_equal(clusters.offset_in_copy().await?, 20);
    clusters.fail_over().await?.groups[GROUP].clone()?;
    check_equal(clusters.offset_in_copy().await?, 20);
    Ok(())
}
