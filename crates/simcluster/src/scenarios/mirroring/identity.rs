//! ACLs, topic names and schema IDs keep their meaning through failovers and resyncs.

use std::time::Duration;

use anyhow::Result;
use client::admin::{AclFilter, AlterOp, Resource};
use config::MIRROR_SOURCE_CONFIG;
use mirror::same_offsets::{PromoteOptions, forced_losses, promote, resync, reverse};
use mirror::settings::FlowConfig;
use security::Principal;
use security::acl::{Acl, Host, Operation, PatternKind, Permission, ResourceKind};
use simos::LinkFault;
use tokio::time::sleep;

use super::steps::{
    COMPACTED, DEFAULTS, FlowOptions, MirrorFixture, POSITIONS, SETTLE, TOPIC, check_equal,
    check_reports,
};
use crate::mirrored_clusters::MirroredClusterLayout::SingleNode;
use crate::mirrored_clusters::{MIRROR_HOST, MirroredCluster, flows, spawn_mirror};
use crate::topic::create_topic;
use crate::violation::within;

scenarios![
    mirror_failback_keeps_revocations_and_leaves_no_copy_of_a_pattern,
    mirror_creates_no_acl_that_is_revoked_during_a_slow_round,
    mirror_resync_keeps_the_name_from_clients_that_create_topics,
    mirror_leaves_a_promoted_topic_deleted,
    mirror_holds_up_the_records_of_a_conflicting_subject,
    mirror_copies_no_record_before_it_has_compared_its_schema,
    mirror_names_what_a_forced_promotion_gives_up,
];

const SAME_OFFSETS: FlowOptions = FlowOptions {
    mirror_settings: "preserve.offsets=true",
    ..DEFAULTS
};
const WITH_SCHEMAS: FlowOptions = FlowOptions {
    mirror_settings: "preserve.offsets=true sync.schemas.enabled=true",
    ..DEFAULTS
};
pub(super) const SCHEMAS: &str = "_schemas";

pub(super) const fn all_topics() -> PromoteOptions {
    PromoteOptions {
        topics: Vec::new(),
        timeout: Duration::from_secs(30),
        is_dry_run: false,
        leaves_open: false,
    }
}

async fn promote_all(flow: &FlowConfig) -> Result<()> {
    Box::pin(promote(flow, &all_topics(), &|_progress| {})).await?;
    sleep(SETTLE).await;
    Ok(())
}

async fn reverse_all(flow: &FlowConfig, back: &FlowConfig) -> Result<()> {
    Box::pin(reverse(flow, back, &all_topics(), false)).await?;
    sleep(SETTLE).await;
    Ok(())
}

pub(super) fn allow(user: &str, pattern: PatternKind, name: &str) -> Acl {
    Acl {
        resource: ResourceKind::Topic,
        pattern,
        name: name.into(),
        principal: Principal::user(user),
        host: Host::any(),
        operation: Operation::Write,
        permission: Permission::Allow,
    }
}

async fn acls(side: &MirroredCluster) -> Result<Vec<Acl>> {
    Ok(side.admin.describe_acls(&AclFilter::default()).await?.acls)
}

async fn has_topic(side: &MirroredCluster, name: &str) -> Result<bool> {
    let cluster = side.admin.client().all_topics().await?;
    Ok(cluster.topics.contains_key(name))
}

/// Two clusters with authorizers, of which A has the topic, and the flows between them.
async fn secured_clusters() -> Result<([MirroredCluster; 2], [FlowConfig; 2])> {
    let secured = (
        SingleNode,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS",
    );
    let [a, b] = MirroredCluster::start_pair(secured, secured).await?;
    create_topic(&a.admin, TOPIC, 1, "").await?;
    let settings = "preserve.offsets=true B->A.enabled=true sync.topic.acls.enabled=true sync.topic.acls.interval.seconds=1";
    let both = flows([&a, &b], settings)?;
    Ok(([a, b], both))
}

async fn mirror_failback_keeps_revocations_and_leaves_no_copy_of_a_pattern() -> Result<()> {
    use PatternKind::{Literal, Prefixed};
    let ([a, b], both) = secured_clusters().await?;
    let literal = allow("luis", Literal, TOPIC);
    let patterns = [
        allow("ana", Prefixed, TOPIC),
        allow("eva", Literal, "*"),
        Acl {
            permission: Permission::Deny,
            ..allow("juan", Prefixed, TOPIC)
        },
    ];
    a.admin.create_acls(&patterns).await?;
    a.admin.create_acls(std::slice::from_ref(&literal)).await?;
    let _mirror = spawn_mirror(MIRROR_HOST, &both);
    let [flow, back] = &both;
    sleep(SETTLE).await;
    check_equal(acls(&b).await?.len(), 4);

    promote_all(flow).await?;
    let revoked = [literal, allow("eva", Literal, TOPIC)];
    b.admin.delete_acls(&revoked).await?;
    sleep(SETTLE).await;
    reverse_all(flow, back).await?;
    let status = Box::pin(mirror::status::status(back)).await?;
    check_reports(&status.problems, "still has its effect in A");
    a.admin.delete_acls(&[allow("eva", Literal, "*")]).await?;
    sleep(SETTLE).await;
    let status = Box::pin(mirror::status::status(back)).await?;
    check_equal(status.problems, Vec::new());
    promote_all(back).await?;
    reverse_all(back, flow).await?;
    a.admin.delete_acls(&patterns).await?;
    sleep(SETTLE).await;
    check_equal([acls(&a).await?, acls(&b).await?].concat(), Vec::new());
    Ok(())
}

async fn mirror_creates_no_acl_that_is_revoked_during_a_slow_round() -> Result<()> {
    let ([a, b], both) = secured_clusters().await?;
    let _mirror = spawn_mirror(MIRROR_HOST, &both[..1]);
    sleep(SETTLE).await;
    let (target, delay) = (b.cluster.node(1).host, Duration::from_millis(500));
    simos::add_link_fault(LinkFault::Delay(target, MIRROR_HOST, delay));
    let acl = [allow("luis", PatternKind::Literal, TOPIC)];
    a.admin.create_acls(&acl).await?;
    // The round lists the ACL in the position topic before it creates it.
    within("round", 30, async || {
        let records = b.log(POSITIONS).await.records;
        let mut keys = records.iter().filter_map(|record| record.key.as_deref());
        let is_listed = keys.any(|key| String::from_utf8_lossy(key).contains("luis"));
        anyhow::ensure!(is_listed, "the ACL is not listed");
        Ok(())
    })
    .await;
    a.admin.delete_acls(&acl).await?;
    for _ in 0..10 {
        sleep(delay).await;
        check_equal(acls(&b).await?, Vec::new());
    }
    Ok(())
}

async fn mirror_resync_keeps_the_name_from_clients_that_create_topics() -> Result<()> {
    let options = FlowOptions {
        target_settings: "auto.create.topics.enable=true",
        ..SAME_OFFSETS
    };
    let clusters = MirrorFixture::new(options).await?;
    clusters.produce(1..=20).await?;
    clusters.run_mirror().await;
    let target = &clusters.target;
    let request_creation = async || -> Result<bool> {
        let client = target.admin.client().connect_again().await?;
        Ok(client.topic_or_create(TOPIC, true).await.is_ok())
    };

    Box::pin(resync(&clusters.flow, &[TOPIC.to_owned()], false)).await?;
    sleep(Duration::from_mins(2)).await;
    request_creation().await?;
    check_equal(target.log(TOPIC).await.end, 0);
    clusters.run_mirror().await;
    check_equal(target.log(TOPIC).await.end, 20);

    target.delete_topic(TOPIC).await?;
    check_equal(request_creation().await?, false);
    sleep(Duration::from_mins(1)).await;
    check_equal(request_creation().await?, true);
    Ok(())
}

async fn mirror_leaves_a_promoted_topic_deleted() -> Result<()> {
    let clusters = MirrorFixture::new(SAME_OFFSETS).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    clusters.produce(1..=20).await?;
    let _mirror = clusters.start_mirror().await;
    promote_all(&clusters.flow).await?;
    // This is how a promotion leaves a topic of Apache Kafka.
    let closing = [
        (MIRROR_SOURCE_CONFIG.to_owned(), AlterOp::Delete),
        ("max.message.bytes".to_owned(), AlterOp::Set("0".to_owned())),
    ];
    let resource = Resource::topic(TOPIC);
    let altered = source.admin.alter_configs(&resource, &closing, false);
    altered.await?;
    target.delete_topic(TOPIC).await?;
    create_topic(&source.admin, "archive", 1, "max.message.bytes=0").await?;
    sleep(SETTLE).await;
    check_equal(has_topic(target, TOPIC).await?, false);
    check_equal(has_topic(target, "archive").await?, true);

    source.delete_topic(TOPIC).await?;
    create_topic(&source.admin, TOPIC, 1, "").await?;
    sleep(SETTLE).await;
    check_equal(has_topic(target, TOPIC).await?, true);
    Ok(())
}

/// Stores version 1 of a subject, with ID 1.
pub(super) async fn register(side: &MirroredCluster, subject: &str, schema: &str) -> Result<()> {
    let key = format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":1,"magic":1}}"#);
    let value = format!(r#"{{"subject":"{subject}","version":1,"id":1,"schema":"\"{schema}\""}}"#);
    side.append(SCHEMAS, None, &[(1, &key, &value)]).await
}

async fn mirror_holds_up_the_records_of_a_conflicting_subject() -> Result<()> {
    let clusters = MirrorFixture::new(WITH_SCHEMAS).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    for (side, subject, schema) in [(source, "t-value", "int"), (target, "own-value", "long")] {
        create_topic(&side.admin, SCHEMAS, 1, COMPACTED).await?;
        register(side, subject, schema).await?;
    }
    create_topic(&source.admin, "other", 1, "").await?;
    source.write_foreign("other", 3).await?;
    clusters.produce(1..=20).await?;
    let mirror = clusters.start_mirror().await;
    sleep(SETTLE * 2).await;
    check_equal(target.log("other").await.end, 3);
    check_equal(target.log(TOPIC).await.end, 0);

    mirror.stop().await;
    source.kill();
    let losses = Box::pin(forced_losses(&clusters.flow, &all_topics())).await?;
    check_reports(&losses, "ID 1 is a different schema");
    source.cluster.start_all().await;

    let _mirror = clusters.start_mirror().await;
    check_equal(target.log(TOPIC).await.end, 0);
    target.delete_topic(SCHEMAS).await?;
    sleep(SETTLE * 3).await;
    check_equal(target.log(TOPIC).await.end, 20);
    check_equal(clusters.status().await?.problems, Vec::new());
    Ok(())
}

async fn mirror_copies_no_record_before_it_has_compared_its_schema() -> Result<()> {
    let clusters = MirrorFixture::new(WITH_SCHEMAS).await?;
    let (source, target) = (&clusters.source, &clusters.target);
    create_topic(&target.admin, SCHEMAS, 1, COMPACTED).await?;
    register(target, "own-value", "long").await?;
    clusters.produce(1..=20).await?;
    let _mirror = clusters.start_mirror().await;
    create_topic(&source.admin, SCHEMAS, 1, COMPACTED).await?;
    register(source, "t-value", "int").await?;
    clusters.produce(21..=25).await?;
    sleep(SETTLE).await;
    check_equal(target.log(TOPIC).await.end, 20);
    Ok(())
}

async fn mirror_names_what_a_forced_promotion_gives_up() -> Result<()> {
    let clusters = MirrorFixture::new(SAME_OFFSETS).await?;
    let losses = async || Box::pin(forced_losses(&clusters.flow, &all_topics())).await;
    clusters.produce(1..=20).await?;
    let mirror = clusters.start_mirror().await;
    check_equal(losses().await?, Vec::new());
    mirror.stop().await;
    clusters.produce(21..=25).await?;
    check_reports(&losses().await?, "5 uncopied offsets of t");

    let source = &clusters.source;
    source.delete_topic(TOPIC).await?;
    create_topic(&source.admin, TOPIC, 1, "").await?;
    check_reports(&losses().await?, "t was recreated in A");
    let _mirror = clusters.start_mirror().await;
    source.kill();
    sleep(Duration::from_mins(1)).await;
    let losses = losses().await?;
    check_reports(&losses, "t was recreated in A");
    check_reports(&losses, "their number is unknown");
    Ok(())
}
