//! What a planned promotion compares, syncs and refuses, and whose offsets it and the offset sync replace.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::{Context as _, Result};
use client::admin::{NewOffset, ResourceKind};
use client::group::Selection;
use client::{ConsumerConfig, GroupConfig, GroupConsumer};
use mirror::same_offsets::{PromoteOptions, PromotionOutcome, promote, reverse};
use mirror::settings::FlowConfig;
use tokio::time::sleep;
use types::Offset;

use super::steps::{
    DEFAULTS, FlowOptions, GROUP, MirrorFixture, POSITIONS, SETTLE, TOPIC, check_equal,
    check_reports, partition,
};
use crate::mirrored_clusters::{MIRROR_HOST, MirroredCluster, flows, spawn_mirror};
use crate::topic::{create_topic, set_configs};

scenarios![
    mirror_promotion_refuses_a_copy_that_would_delete_or_misplace_records,
    mirror_promotion_moves_the_last_configs_and_every_group,
    mirror_promotion_waits_for_a_group_whose_other_topic_is_promoted,
    mirror_promotion_leaves_an_idle_source_open,
    mirror_promotion_skips_a_promoted_topic_that_was_deleted,
    mirror_never_replaces_the_offset_of_a_consumer,
    mirror_follows_a_reset_only_with_its_own_offsets,
    mirror_continues_the_offsets_that_it_has_not_recorded,
    mirror_failback_follows_the_reset_of_a_group,
];

const SAME_OFFSETS: FlowOptions = FlowOptions {
    mirror_settings: "preserve.offsets=true B->A.enabled=true",
    ..DEFAULTS
};

fn options(topic: &str) -> PromoteOptions {
    PromoteOptions {
        topics: vec![topic.to_owned()],
        timeout: Duration::from_secs(5),
        is_dry_run: false,
        leaves_open: false,
    }
}

async fn promote_topic(flow: &FlowConfig, topic: &str) -> mirror::Result<PromotionOutcome> {
    Box::pin(promote(flow, &options(topic), &|_progress| {})).await
}

/// Also checks that the source is still open.
async fn check_refusal(clusters: &MirrorFixture, flow: &FlowConfig, text: &str) -> Result<()> {
    check_reports(&[format!("{:?}", promote_topic(flow, TOPIC).await)], text);
    clusters.produce(0..=0).await
}

async fn offset(cluster: &MirroredCluster, group: &str) -> Result<Option<Offset>> {
    let committed = cluster.committed_offset(group, &partition(TOPIC)).await?;
    Ok(committed.map(|had| had.offset))
}

async fn join(cluster: &MirroredCluster, topic: &str) -> Result<GroupConsumer> {
    let group = GroupConfig {
        group_id: GROUP.into(),
        is_auto_commit: false,
        ..GroupConfig::default()
    };
    let (client, topics) = (cluster.cluster.client().await?, Selection::topics([topic]));
    let mut member = GroupConsumer::new(client, ConsumerConfig::default(), group, topics)?;
    while member.assignment().is_empty() {
        member.poll(Duration::from_millis(200)).await?;
    }
    Ok(member)
}

async fn mirror_promotion_refuses_a_copy_that_would_delete_or_misplace_records() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(10, SAME_OFFSETS).await?;
    clusters.run_mirror().await;
    let target = &clusters.target;
    for (configs, filter, key) in [
        (
            "retention.ms=60000",
            "config.properties.exclude=retention.ms",
            "retention.ms",
        ),
        (
            "retention.ms=-1 retention.bytes=9",
            "sync.topic.configs.enabled=false",
            "retention.bytes",
        ),
        (
            "cleanup.policy=compact",
            "config.properties.exclude=cleanup.*",
            "cleanup.policy",
        ),
    ] {
        set_configs(&target.admin, ResourceKind::Topic, TOPIC, configs).await?;
        let [flow, _] = flows(
            [&clusters.source, target],
            &format!("preserve.offsets=true {filter}"),
        )?;
        check_refusal(&clusters, &flow, key).await?;
    }
    target.admin.create_partitions(TOPIC, 2, false).await?;
    sleep(SETTLE).await;
    check_reports(
        &Vec::from_iter(clusters.verify().await?.problem),
        "more partitions",
    );
    check_refusal(
        &clusters,
        &clusters.flow,
        "more partitions than its source: 2",
    )
    .await
}

async fn mirror_promotion_moves_the_last_configs_and_every_group() -> Result<()> {
    let fixture = FlowOptions {
        topic_configs: "retention.bytes=100000",
        ..SAME_OFFSETS
    };
    let clusters = MirrorFixture::with_group_at(10, fixture).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    let offsets = [(partition(TOPIC), NewOffset::from(7))];
    for group in ["connect-sink", "local"] {
        source.admin.alter_offsets(group, &offsets).await?;
    }
    clusters.run_mirror().await;
    check_equal(offset(target, "connect-sink").await?, Some(7));
    source.admin.delete_groups(&[GROUP]).await?;
    set_configs(
        &source.admin,
        ResourceKind::Topic,
        TOPIC,
        "retention.bytes=200000",
    )
    .await?;
    let [flow, _] = flows(
        [source, target],
        "preserve.offsets=true groups.exclude=local",
    )?;
    let outcome = promote_topic(&flow, TOPIC).await?;
    check_reports(&outcome.warnings, "stay in A: local");
    check_equal(outcome.groups, vec!["connect-sink".to_owned()]);
    check_equal(offset(target, GROUP).await?, None);
    let mut described = target
        .admin
        .topic_configs(&[TOPIC.to_owned()], &["retention.bytes"])
        .await?;
    let entry = described.pop().context("no topic")?.1?.pop();
    check_equal(
        entry.and_then(|entry| entry.value).as_deref(),
        Some("200000"),
    );
    Ok(())
}

async fn mirror_promotion_waits_for_a_group_whose_other_topic_is_promoted() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, SAME_OFFSETS).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    create_topic(&source.admin, "first", 1, "").await?;
    let _mirror = clusters.start_mirror().await;
    promote_topic(&clusters.flow, "first").await?;
    let member = Box::pin(join(target, "first")).await?;
    source.commit(TOPIC, 15).await?;
    check_refusal(&clusters, &clusters.flow, "group g has members in B").await?;
    Box::pin(member.close()).await?;
    promote_topic(&clusters.flow, TOPIC).await?;
    check_equal(offset(target, GROUP).await?, Some(15));
    Ok(())
}

async fn mirror_promotion_leaves_an_idle_source_open() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, SAME_OFFSETS).await?;
    let _mirror = clusters.start_mirror().await;
    let options = PromoteOptions {
        leaves_open: true,
        ..options(TOPIC)
    };
    let promote = async || Box::pin(promote(&clusters.flow, &options, &|_progress| {})).await;
    let (refusal, produced) = tokio::join!(promote(), async {
        sleep(SETTLE).await;
        clusters.produce(21..=21).await
    });
    produced?;
    check_reports(&[format!("{refusal:?}")], "stop its producers");
    promote().await?;
    check_equal(promote().await?.topics[TOPIC], true);
    check_equal(clusters.target.log(TOPIC).await.end, 21);
    clusters.target.write_foreign(TOPIC, 1).await?;
    sleep(SETTLE).await;
    check_equal(clusters.status().await?.problems, Vec::new());
    clusters.produce(22..=22).await
}

async fn mirror_never_replaces_the_offset_of_a_consumer() -> Result<()> {
    for (own, leader_epoch) in [(8, -1), (5, 0)] {
        let clusters = MirrorFixture::with_group_at(5, SAME_OFFSETS).await?;
        let (source, target) = (&clusters.source, &clusters.target);
        clusters.run_mirror().await;
        target.commit_with_epoch(TOPIC, own, leader_epoch).await?;
        source.commit(TOPIC, 15).await?;
        let _mirror = clusters.start_mirror().await;
        check_refusal(&clusters, &clusters.flow, "delete its offsets in B").await?;
        check_equal(offset(target, GROUP).await?, Some(own));
        target.commit(TOPIC, 18).await?;
        check_refusal(&clusters, &clusters.flow, "offset 18 of t-0 in B").await?;
        let _member = Box::pin(join(target, TOPIC)).await?;
        let early = RefCell::new(Vec::new());
        let listener = |notice| early.borrow_mut().push(format!("{notice:?}"));
        let outcome = Box::pin(promote(&clusters.flow, &options(TOPIC), &listener)).await?;
        check_reports(&early.take(), "18 instead of 15");
        check_reports(&outcome.warnings, "18 instead of 15");
        check_equal(offset(target, GROUP).await?, Some(18));
    }
    Ok(())
}

async fn mirror_follows_a_reset_only_with_its_own_offsets() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, SAME_OFFSETS).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    let _mirror = clusters.start_mirror().await;
    for committed in [15, 3, 10] {
        source.commit(TOPIC, committed).await?;
        sleep(SETTLE).await;
        check_equal(offset(target, GROUP).await?, Some(committed));
    }
    // The mirror has committed the same offset before.
    target.commit(TOPIC, 15).await?;
    for committed in [2, 18] {
        source.commit(TOPIC, committed).await?;
        sleep(SETTLE).await;
        check_equal(offset(target, GROUP).await?, Some(15));
    }
    Ok(())
}

async fn mirror_promotion_skips_a_promoted_topic_that_was_deleted() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, SAME_OFFSETS).await?;
    create_topic(&clusters.source.admin, "first", 1, "").await?;
    let (_mirror, flow) = (clusters.start_mirror().await, &clusters.flow);
    promote_topic(flow, "first").await?;
    clusters.target.delete_topic("first").await?;
    sleep(SETTLE).await;
    let refusal = promote_topic(flow, "first").await;
    check_reports(&[format!("{refusal:?}")], "first was deleted in B");
    let all = PromoteOptions {
        topics: Vec::new(),
        ..options(TOPIC)
    };
    let outcome = Box::pin(promote(flow, &all, &|_progress| {})).await?;
    check_reports(&outcome.warnings, "first was deleted in B");
    check_equal(outcome.topics, [(TOPIC.to_owned(), false)].into());
    Ok(())
}

/// Version 0.5.0 leaves such offsets behind too.
async fn mirror_continues_the_offsets_that_it_has_not_recorded() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(5, SAME_OFFSETS).await?;
    clusters.run_mirror().await;
    clusters.target.delete_topic(POSITIONS).await?;
    clusters.run_mirror().await;
    clusters.source.commit(TOPIC, 15).await?;
    clusters.run_mirror().await;
    check_equal(offset(&clusters.target, GROUP).await?, Some(15));
    Ok(())
}

async fn mirror_failback_follows_the_reset_of_a_group() -> Result<()> {
    let clusters = MirrorFixture::with_group_at(0, SAME_OFFSETS).await?;
    let (flow, back) = (&clusters.flow, &clusters.back);
    clusters.source.commit_with_epoch(TOPIC, 20, 0).await?;
    let _mirror = spawn_mirror(MIRROR_HOST, &[flow.clone(), back.clone()]);
    sleep(SETTLE).await;
    promote_topic(flow, TOPIC).await?;
    Box::pin(reverse(flow, back, &options(TOPIC), false)).await?;
    clusters.target.commit_with_epoch(TOPIC, 6, 0).await?;
    sleep(SETTLE).await;
    promote_topic(back, TOPIC).await?;
    check_equal(offset(&clusters.source, GROUP).await?, Some(6));
    Ok(())
}
