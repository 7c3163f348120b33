//! A promotion and its reversal remove no record, and bring back no topic or ACL, without telling the operator.

use anyhow::Result;
use client::admin::{AlterOp, Resource};
use mirror::same_offsets::{
    DEFAULT_GAP, ReversedTopic, forced_losses, promote, promote_by_force, reverse,
};
use mirror::settings::FlowConfig;
use security::acl::{Acl, Operation, PatternKind};
use tokio::time::sleep;

use super::identity::{SCHEMAS, all_topics, allow, register};
use super::steps::{COMPACTED, MirrorFixture, SETTLE, TOPIC, check_equal, check_reports};
use crate::mirrored_clusters::MirroredClusterLayout::SingleNode;
use crate::mirrored_clusters::{MIRROR_HOST, MirroredCluster, flows, spawn_mirror};
use crate::topic::create_topic;

scenarios![
    mirror_reversal_keeps_the_records_that_a_shorter_retention_removes,
    mirror_reversal_recreates_a_deleted_topic_only_on_request,
    mirror_reversal_names_the_acls_that_return,
    mirror_promotes_nothing_beside_schemas_that_it_cannot_compare,
];

const SYNCED_ACLS: &str = "sync.topic.acls.enabled=true sync.topic.acls.interval.seconds=1";

/// Both flows preserve offsets, and only `A->B` has copied the 20 records. No mirror runs.
async fn copied(mirror_settings: &str, acls: &[Acl]) -> Result<MirrorFixture> {
    let node = (
        SingleNode,
        "log.retention.ms=-1 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
         allow.everyone.if.no.acl.found=true",
    );
    let [source, target] = MirroredCluster::start_pair(node, node).await?;
    create_topic(&source.admin, TOPIC, 1, "").await?;
    if !acls.is_empty() {
        source.admin.create_acls(acls).await?;
    }
    let settings = format!("preserve.offsets=true B->A.enabled=true {mirror_settings}");
    let [flow, back] = flows([&source, &target], &settings)?;
    let clusters = MirrorFixture {
        source,
        target,
        flow,
        back,
    };
    clusters.produce(1..=20).await?;
    clusters.run_mirror().await;
    Ok(clusters)
}

/// Returns the warnings.
async fn force(flow: &FlowConfig) -> Result<Vec<String>> {
    let losses = Box::pin(forced_losses(flow, &all_topics())).await?;
    Box::pin(promote_by_force(flow, &all_topics(), DEFAULT_GAP)).await?;
    Ok(losses)
}

async fn reversed(clusters: &MirrorFixture, may_recreate: bool) -> Result<ReversedTopic> {
    let (flow, back) = (&clusters.flow, &clusters.back);
    let mut topics = Box::pin(reverse(flow, back, &all_topics(), may_recreate)).await?;
    Ok(topics.remove(0))
}

#[track_caller]
fn check_refused<T>(result: Result<T>, text: &str) {
    check_reports(&Vec::from_iter(result.err().map(|it| it.to_string())), text);
}

async fn mirror_reversal_keeps_the_records_that_a_shorter_retention_removes() -> Result<()> {
    let clusters = copied("", &[]).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    let limit = [(
        "retention.bytes".to_owned(),
        AlterOp::Set("1000000".to_owned()),
    )];
    let topic = Resource::topic(TOPIC);
    target.admin.alter_configs(&topic, &limit, false).await?;
    sleep(SETTLE).await;
    check_reports(
        &force(&clusters.flow).await?,
        "t loses records with retention.bytes=1000000",
    );

    check_refused(reversed(&clusters, false).await, "will remove records");
    target.trim(TOPIC, 10).await?;
    check_refused(reversed(&clusters, false).await, "has removed records");
    let _mirror = spawn_mirror(MIRROR_HOST, std::slice::from_ref(&clusters.back));
    sleep(SETTLE * 12).await;
    check_equal(source.log(TOPIC).await.records.len(), 20);

    source.admin.alter_configs(&topic, &limit, false).await?;
    sleep(SETTLE).await;
    check_equal(reversed(&clusters, false).await?.recopy_reason, None);
    Ok(())
}

async fn mirror_reversal_recreates_a_deleted_topic_only_on_request() -> Result<()> {
    let clusters = copied("", &[]).await?;
    clusters.source.delete_topic(TOPIC).await?;
    check_reports(&force(&clusters.flow).await?, "t was deleted in A");
    check_refused(reversed(&clusters, false).await, "delete it in B too");
    check_equal(
        reversed(&clusters, true).await?.recopy_reason.is_some(),
        true,
    );

    let _mirror = spawn_mirror(MIRROR_HOST, std::slice::from_ref(&clusters.back));
    sleep(SETTLE).await;
    check_equal(clusters.source.log(TOPIC).await.records.len(), 20);
    check_reports(
        &reversed(&clusters, false).await?.warnings,
        "was deleted in A",
    );
    Ok(())
}

async fn mirror_reversal_names_the_acls_that_return() -> Result<()> {
    use PatternKind::{Literal, Prefixed};
    let of_mirror = Acl {
        operation: Operation::All,
        ..allow("ANONYMOUS", Literal, TOPIC)
    };
    let (literal, pattern) = (allow("luis", Literal, TOPIC), allow("ana", Prefixed, TOPIC));
    let clusters = copied(SYNCED_ACLS, &[of_mirror, literal.clone(), pattern.clone()]).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    source.admin.delete_acls(&[literal]).await?;
    force(&clusters.flow).await?;
    let _mirror = spawn_mirror(MIRROR_HOST, &[clusters.flow.clone(), clusters.back.clone()]);
    sleep(SETTLE).await;
    let warnings = reversed(&clusters, false).await?.warnings;
    check_equal(warnings.len(), 1);
    check_reports(&warnings, "User:luis");

    let problems = async || -> Result<Vec<String>> {
        sleep(SETTLE * 4).await;
        Ok(Box::pin(mirror::status::status(&clusters.back))
            .await?
            .problems)
    };
    target
        .admin
        .delete_acls(&[allow("ana", Literal, TOPIC)])
        .await?;
    check_reports(&problems().await?, "still has its effect in A");
    source.admin.delete_acls(&[pattern]).await?;
    check_equal(problems().await?, Vec::new());
    Ok(())
}

async fn mirror_promotes_nothing_beside_schemas_that_it_cannot_compare() -> Result<()> {
    let hiding = allow("registry", PatternKind::Literal, SCHEMAS);
    let clusters = copied("sync.schemas.enabled=true", &[hiding]).await?;
    let (flow, target) = (&clusters.flow, &clusters.target);
    let _mirror = clusters.start_mirror().await;
    let status = clusters.status().await?;
    check_equal(status.problems, Vec::new());
    check_reports(&status.warnings, "may not describe _schemas");
    let mut options = all_topics();
    options.is_dry_run = true;
    let promoted = async || anyhow::Ok(Box::pin(promote(flow, &options, &|_progress| {})).await?);
    check_reports(&promoted().await?.warnings, "may not describe _schemas");

    create_topic(&target.admin, SCHEMAS, 1, COMPACTED).await?;
    register(target, "own-value", "long").await?;
    check_refused(promoted().await, "sync.schemas.enabled = false");
    Ok(())
}
