//! `kcli export` and `kcli apply`.

use serde_json::json;

use crate::kcli::{Kcli, Outcome, run, until_json};
use crate::target::Cluster;

const DRIFT: i32 = 13;

const MANIFEST: &str = "\
brokerConfigs:
  log.cleaner.backoff.ms: 20s
topics:
- name: 010
  partitions: 2
  replicationFactor: 1
  configs:
    retention.ms: 7d
    segment.bytes: 1GiB
    cleanup.policy: compact, delete
    min.cleanable.dirty.ratio: 0.250
- name: no
acls:
- principal: 'User:CN=a, O=b: #ñ'
  kind: topic
  name: 1e3
  pattern: prefixed
  operations: [read, write]
- {principal: 'User:*', kind: cluster, host: 10.1.2.3, permission: deny, operations: [alter]}
quotas:
- {user: default, clientId: app, limits: {producer_byte_rate: 10MiB, request_percentage: 12.5%}}
- {user: default, literal: true, limits: {consumer_byte_rate: 1000001}}
- {ip: 10.1.2.3, limits: {connection_creation_rate: 5}}
";

fn apply(cluster: &Cluster, manifest: &str, options: &str) -> Outcome {
    let words = ["apply", "-f", "-"]
        .into_iter()
        .chain(options.split_whitespace());
    Kcli::new(cluster).args(words).input(manifest).run()
}

/// Pruning would delete the topics of other scenarios, so this one needs a cluster of its own.
pub(crate) fn a_manifest_is_applied_exported_checked_and_pruned(cluster: Cluster) {
    let cluster = &cluster;
    let everything = "--prune topics,configs,acls,quotas";
    let empty = run(cluster, "export").ok();

    apply(cluster, MANIFEST, "--check").fails(DRIFT);
    let plan = apply(cluster, MANIFEST, "--dry-run").ok();
    assert!(plan.contains("604800000"), "{plan}");
    apply(cluster, MANIFEST, "").fails(5);
    assert_eq!(run(cluster, "export").ok(), empty);

    let applied = apply(cluster, MANIFEST, "-y -o json").json();
    assert_eq!(applied[0]["result"], "applied", "{applied}");
    assert_eq!(apply(cluster, MANIFEST, "-o json").json(), json!([]));
    let exported = run(cluster, "export -o json").json();
    assert_eq!(exported["topics"][0]["name"], "010");
    assert_eq!(exported["topics"][0]["configs"]["segment.bytes"], "1GiB");
    assert_eq!(exported["acls"][1]["operations"], json!(["read", "write"]));
    assert_eq!(exported["quotas"].as_array().map(Vec::len), Some(3));
    let exported = run(cluster, "export").ok();
    apply(cluster, &exported, &format!("--check {everything}")).ok();

    // One impossible change prevents all others, and each is named.
    let impossible = "\
brokerConfigs: {listener.name.a.ssl.key.password: s3cret, log.retension.ms: 1d}
topics:
- {name: 010, partitions: 1, replicationFactor: 2}
- {name: no, configs: {retention.ms: soon}}
- {name: possible}
";
    let refused = apply(cluster, impossible, "-y");
    assert!(!refused.stdout.contains("s3cret") && !refused.stderr.contains("s3cret"));
    let errors = refused.fails(1);
    for part in [
        "ssl.key.password is sensitive",
        "did you mean log.retention.ms",
        "topic 010: the partition count cannot be reduced from 2 to 1",
        "topic 010: changing the replication factor from 1 to 2",
        "error: topic no: ",
    ] {
        assert!(errors.contains(part), "{part}: {errors}");
    }
    assert_eq!(run(cluster, "export").ok(), exported);

    run(cluster, "config set topic/010 retention.ms=1h").ok();
    until_json(cluster, "export -o json", |now| {
        now["topics"][0]["configs"]["retention.ms"] == "1h"
    });
    apply(cluster, &exported, "--check").fails(DRIFT);
    apply(cluster, &exported, "-y").ok();

    let smaller = "topics: [{name: 010, partitions: 3}]\nacls: []\nquotas: []";
    apply(cluster, smaller, "-y").ok();
    let grown = exported.replace("partitions: 2", "partitions: 3");
    assert_eq!(run(cluster, "export").ok(), grown);
    apply(cluster, "topics: []", "-y --prune acls").fails(2);
    apply(cluster, smaller, &format!("-y {everything}")).ok();
    let left = run(cluster, "export -o json").json();
    assert_eq!(
        left["topics"],
        json!([{"name": "010", "partitions": 3, "replicationFactor": 1}])
    );
    assert_eq!((&left["acls"], &left["quotas"]), (&json!([]), &json!([])));
    assert_eq!(left["brokerConfigs"]["log.cleaner.backoff.ms"], "20s");
}

pub(crate) fn a_manifest_deletes_nothing_unannounced(mut cluster: Cluster) {
    let ci = super::tokens::user("ci", cluster.ask_for_logins(&["ci"]));
    let cluster = &cluster;
    let old = "\
brokerConfigs: {log.retention.ms: 365d}
topics: [{name: a.ledger, partitions: 2}, {name: a.old}, {name: b, configs: {cleanup.policy: compact}}]
acls:
- {principal: 'User:ci', kind: cluster, operations: [describe, describe-configs]}
- {principal: 'User:ci', kind: topic, name: '*', operations: [describe, describe-configs]}
- {principal: 'User:ci', kind: topic, name: b, permission: deny, operations: [all]}
- {principal: 'User:ci', kind: topic, name: a.*, permission: deny, operations: [all]}
";
    says(&apply(cluster, old, "-y"), "is not a wildcard");
    for (line, part) in [
        (
            "config unset broker/default log.retention.ms",
            "older than 7d from topics a.ledger, a.old\n",
        ),
        (
            "config unset topic/b cleanup.policy",
            "older than 365d from topic b",
        ),
        ("config set topic/b retention.ms=1y", "as in 365d"),
        (
            "config set topic/b errors.deadletterqueue.group.enable=true",
            "is compacted",
        ),
        (
            "config set group/g errors.deadletterqueue.topic.name=b",
            "lacks the prefix",
        ),
        (
            "config set group/g errors.deadletterqueue.topic.name=dlq.b",
            "does not exist",
        ),
        ("acl create user:ci read topic b --deny", "specify User:ci"),
        (
            "partition move a.ledger-1 broker/1",
            "partition 1 of topic a.ledger",
        ),
        (
            "topic trim a.ledger-1 --before end",
            "is written a.ledger/1",
        ),
    ] {
        says(&run(cluster, &format!("{line} --dry-run")), part);
    }

    let new = "brokerConfigs: {log.retention.ms: 3d}\ntopics: [{name: a.ledger, configs: {retention.ms: -1}}]";
    says(&apply(cluster, new, ""), "configs that delete records");
    let plan = apply(cluster, new, "--dry-run -o json");
    says(&plan, "older than 3d from topic a.old\n");
    let plan = plan.json();
    assert_eq!(plan[0]["name"], "a.ledger");
    assert_eq!(plan[0]["effectiveBefore"], "31536000000");
    assert_eq!(
        [&plan[0]["deletesRecords"], &plan[1]["deletesRecords"]],
        [false, true]
    );
    says(
        &apply(cluster, "topics: [{name: x.y}, {name: x_y}]", "--dry-run"),
        "collides",
    );

    let partial = run(cluster, &format!("export {ci}")).ok();
    assert!(partial.starts_with("incomplete:"), "{partial}");
    apply(cluster, &partial, "--prune topics -y").fails(2);
    apply(cluster, &partial, "-y").ok();
    let scoped = run(cluster, &format!("export --prefix a. {ci}")).ok();
    assert_eq!(
        apply(cluster, &scoped, "--prune topics,acls -o json").json(),
        json!([])
    );
    apply(
        cluster,
        "prefixes: [a.]\nexcludePrefixes: [a.l]\ntopics: []",
        "--prune topics -y",
    )
    .ok();
    assert_eq!(run(cluster, "topic list -o name").ok(), "a.ledger\nb\n");
}

#[track_caller]
fn says(outcome: &Outcome, part: &str) {
    assert!(outcome.stderr.contains(part), "{part}: {}", outcome.stderr);
}
