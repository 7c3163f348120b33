//! What a standby keeps and drops: a source that returns, revoked ACLs, and records that a group has yet to read.

use std::path::Path;

use super::background::BackgroundKcli;
use super::mirror::{produce, start, wait_for, write_file};
use crate::cluster::Cluster;

const SETTINGS: &str = "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n\
                        emit.heartbeats.enabled = false\nsync.topic.acls.interval.seconds = 1\n";

pub(crate) fn a_standby_reports_skipped_records_and_ignores_a_source_that_returns(binary: &Path) {
    let (source, target) = (Cluster::new(1), Cluster::new(1));
    start(&source, binary, "-c log.retention.hours=720");
    start(&target, binary, "");
    let with_defaults = format!("{SETTINGS}use.defaults.from = target\n");
    write_file(&source, &target, &with_defaults);
    source.kcli("topic create orders salaries -p 1").ok();
    produce(&source, "orders", 0..10).ok();
    source
        .kcli("group reset g --topics orders --to 2 --yes")
        .ok();
    let warning = target.kcli("mirror plan mm2").ok().stderr;
    assert!(
        warning.contains("B keeps orders and 1 more topics for a shorter time"),
        "{warning}"
    );
    write_file(&source, &target, SETTINGS);
    let warning = target.kcli("mirror plan mm2").ok().stderr;
    assert!(!warning.contains("shorter time"), "{warning}");
    // Unlike `orders`, this copy exists before the mirror starts.
    target.kcli("topic create salaries -p 1").ok();

    let _mirror = BackgroundKcli::start(&target, "mirror run mm2");
    assert_acls_follow_the_source(&source, &target);
    wait_for("a checkpoint", || {
        target.kcli("mirror status mm2 -o json").json()[0]["checkpoints"][0].is_object()
    });
    for topic in ["orders", "salaries"] {
        wait_for("the source's retention", || {
            let line = format!("config get topic/{topic} retention.ms -o json");
            target.kcli(&line).ok().stdout.contains("2592000000")
        });
    }
    target.kcli("topic trim orders -p 0 --before 5 --yes").ok();
    for (line, status) in [
        ("status mm2", 10),
        ("verify mm2", 11),
        ("failover mm2 -g g", 1),
    ] {
        let outcome = target.kcli(&format!("mirror {line}")).exits(status);
        let text = outcome.stdout + &outcome.stderr;
        assert!(
            text.contains("group g skips 3 unread records of orders-0"),
            "{text}"
        );
    }
    target
        .kcli("group reset g --topics orders --to 10 --yes")
        .ok();

    source.kcli("dev kill 1").ok();
    target.kcli("mirror failover mm2 --all-groups").ok();
    source.kcli("dev restart 1").ok();
    produce(&source, "orders", 10..11).ok();
    let status = target.kcli("mirror status mm2").exits(10).stdout;
    assert!(status.contains("kcli mirror resume"), "{status}");
    let warning = target.kcli("mirror failover mm2 -g g --from B").ok().stderr;
    assert!(warning.contains("A->B is stopped"), "{warning}");
    let copied_count = || {
        target
            .kcli("consume orders --from-beginning -e")
            .ok()
            .stdout
            .lines()
            .count()
    };
    target.kcli("mirror resume mm2").exits(5);
    target.kcli("mirror resume mm2 --dry-run").ok();
    assert_eq!(copied_count(), 5);
    let resumed = target.kcli("mirror resume mm2 --yes -o json").ok().json();
    assert_eq!(resumed[0]["result"], "resumed");
    wait_for("the late record", || copied_count() == 6);
}

fn assert_acls_follow_the_source(source: &Cluster, target: &Cluster) {
    let has = |principal: &str| target.kcli("acl list").ok().stdout.contains(principal);
    // The operator's ACL stays, although the source has the same one for a while.
    target.kcli("acl create own read topic orders").ok();
    for acl in [
        "Group:interns all topic salaries --deny",
        "eva read topic salaries",
        "own read topic orders",
        "ana read topic orders",
        "ivo read topic orders --deny",
    ] {
        source.kcli(&format!("acl create {acl}")).ok();
    }
    wait_for("the ACLs", || has("ana") && has("ivo"));
    let plan = target.kcli("mirror plan mm2").exits(1).stdout;
    assert!(plan.contains("groups.claim.name") && !has("eva"), "{plan}");

    for principal in ["own", "ana", "ivo", "Group:interns"] {
        source.kcli(&format!("acl delete {principal} --yes")).ok();
    }
    wait_for("the revocations", || {
        has("eva") && !has("ana") && !has("ivo") && !has("interns")
    });
    assert!(has("own"));
}
