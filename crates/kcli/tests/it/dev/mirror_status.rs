//! What `kcli mirror status` and a broker's metrics report about a mirror, and how schemas reach the second cluster.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::background::BackgroundKcli;
use super::mirror::{produce, start, wait_for, write_file};
use crate::cluster::{Cluster, METRICS_PORT_OFFSET, REST_PORT_OFFSET};

/// Waits until the metrics `raudal_mirror_NAME` of the flow `A->B` have these values.
#[track_caller]
fn wait_for_metrics(cluster: &Cluster, expected: &[(&str, u32)]) {
    wait_for(&format!("the metrics {expected:?}"), || {
        let page = cluster.http_get(METRICS_PORT_OFFSET, "/metrics", "text/plain");
        expected.iter().all(|(name, value)| {
            page.contains(&format!("raudal_mirror_{name}{{flow=\"A->B\"}} {value}\n"))
        })
    });
}

/// Waits until the console's API shows the flow from `A` in this state, and returns the flow.
#[track_caller]
fn wait_for_console_state(cluster: &Cluster, state: &str) -> Value {
    let flow = || {
        let path = "/api/v1/mirrors";
        let body = cluster.http_get(METRICS_PORT_OFFSET, path, "application/json");
        serde_json::from_str::<Value>(&body).expect("JSON")["mirrors"][0].clone()
    };
    wait_for(&format!("the state {state}"), || flow()["state"] == state);
    flow()
}

/// Waits until `status` fails, and each of the texts is part of a problem of the flow `A->B`.
#[track_caller]
fn wait_for_problems(cluster: &Cluster, texts: &[&str]) {
    wait_for(&format!("the problems {texts:?}"), || {
        let status = cluster.kcli("mirror status mm2 --from A -o json");
        let problems = status.json()[0]["problems"].to_string();
        status.status == 10 && texts.iter().all(|text| problems.contains(text))
    });
}

#[track_caller]
fn wait_until_healthy(cluster: &Cluster) {
    wait_for("a healthy status", || {
        cluster.kcli("mirror status mm2").status == 0
    });
}

pub(crate) fn status_and_metrics_report_what_is_not_copied_until_it_is(binary: &Path) {
    let (source, target) = (Cluster::new(1), Cluster::new(1));
    start(&source, binary, "");
    let keys = "emit.heartbeats.enabled = false\ncheckpoints.topic.replication.factor = 2\n\
                sync.topic.acls.interval.seconds = 1\nconfig.properties.exclude = max.*\n";
    write_file(&source, &target, keys);
    let options = format!(
        "-c group.initial.rebalance.delay.ms=0 -c offsets.topic.num.partitions=1 -c raudal.mirror.file={}",
        target.path("mm2").display()
    );
    let line = format!("{} {options}", target.start_line(binary));
    target.kcli(&line).ok();

    // Five faults at once. The target has no authorizer and only one broker, and the name `A.blocked` collides with
    // `A_blocked`. No batch fits into `A.stalled`, and its maximum compaction lag is below the source's minimum.
    target.kcli("topic create A_blocked -p 1").ok();
    let line = "topic create A.stalled -p 1 -c max.message.bytes=10 -c max.compaction.lag.ms=1000";
    target.kcli(line).ok();
    for topic in ["blocked", "copied", "stalled"] {
        source.kcli(&format!("topic create {topic} -p 1")).ok();
        produce(&source, topic, 0..10).ok();
    }
    let line = "config set topic/stalled min.compaction.lag.ms=5000";
    source.kcli(line).ok();
    source.kcli("acl create ana read topic copied").ok();
    wait_for_problems(
        &target,
        &[
            "ACLs: B has no authorizer",
            "checkpoints: B: ",
            "configs of A.stalled: min.compaction.lag.ms: B: ",
            "topics: B: ",
            "blocked-0 and 1 more partitions are not being copied: A.blocked-0 does not exist in B",
        ],
    );
    let failing = [
        ("active", 1),
        ("problems", 4),
        ("stalled_partitions", 1),
        ("records_total", 10),
        ("lag_records", 20),
    ];
    wait_for_metrics(&target, &failing);
    let problems = wait_for_console_state(&target, "failing")["problems"].to_string();
    assert!(problems.contains("ACLs: B has no authorizer"), "{problems}");

    target.kcli("topic delete A_blocked --yes").ok();
    let line = "config unset topic/A.stalled max.message.bytes";
    target.kcli(line).ok();
    target.kcli("topic create A.checkpoints.internal -p 1").ok();
    let line = "config unset topic/stalled min.compaction.lag.ms --yes";
    source.kcli(line).ok();
    source.kcli("acl delete ana --yes").ok();
    wait_until_healthy(&target);
    let healthy = [
        ("problems", 0),
        ("stalled_partitions", 0),
        ("records_total", 30),
        ("lag_records", 0),
    ];
    wait_for_metrics(&target, &healthy);
    let flow = wait_for_console_state(&target, "running");
    assert_eq!(flow["source"], "A");
    assert_eq!(flow["partitions"][1]["topic"], "copied");
    assert_eq!(flow["partitions"][1]["copiedEnd"], 10);

    let log = fs::read_to_string(target.path("dev/node-1/server.log")).expect("a log");
    assert!(!log.contains("standing by"));
    let standby = BackgroundKcli::start(&target, "mirror run mm2");
    standby.await_line("another mirror runs this flow");
}

pub(crate) fn mirror_status_without_a_quorum_shows_what_the_live_broker_knows(binary: &Path) {
    let (source, target) = (Cluster::new(1), Cluster::new(2));
    start(&source, binary, "");
    start(&target, binary, "--controllers 1");
    source.kcli("topic create t -p 2").ok();
    produce(&source, "t -p 0", 0..10).ok();
    for line in [
        "topic create A.t --replica-assignment 1,2",
        "topic create lost --replica-assignment 2",
        "dev kill 101",
        "dev kill 2",
    ] {
        target.kcli(line).ok();
    }
    let status = |keys: &str| {
        write_file(&source, &target, keys);
        let status = target.kcli("mirror status mm2 --timeout 2s -o json");
        assert!(status.stderr.contains("B: broker 2 does not"), "{status:?}");
        status.exits(10).json()[0].clone()
    };
    let flow = status("");
    let (live, dead) = (&flow["partitions"][0], &flow["partitions"][1]);
    assert_eq!(flow["runBy"], "unknown");
    assert_eq!((&live["lag"], &live["trouble"]), (&json!(10), &Value::Null));
    let trouble = "B: broker 2, the leader of A.t-1, does not respond";
    assert_eq!(dead["trouble"], trouble);

    let flow = status("B.offset.storage.topic = lost\n");
    let live = &flow["partitions"][0];
    assert_eq!(
        (&live["lag"], &live["sourceEnd"]),
        (&Value::Null, &json!(10))
    );
    assert_eq!(flow["checkpoints"], Value::Null);
    let problems = flow["problems"].to_string();
    assert!(
        problems.contains("cannot read the position topic"),
        "{flow}"
    );
}

/// Registers an Avro record with one string field.
fn register(cluster: &Cluster, subject: &str, field: &str) {
    let fields = [json!({"name": field, "type": "string"})];
    let schema = json!({"type": "record", "name": "R", "fields": fields});
    fs::write(cluster.path("schema.avsc"), schema.to_string()).expect("written");
    let line = format!("registry schema register {subject} schema.avsc");
    cluster.kcli(&line).ok();
}

fn has_schema(cluster: &Cluster, id: u32, field: &str) -> bool {
    let schema = cluster.kcli(&format!("registry schema get --id {id}"));
    schema.stdout.contains(field)
}

pub(crate) fn schemas_keep_their_ids_and_never_replace_those_of_the_target(binary: &Path) {
    let (source, target) = (Cluster::new(1), Cluster::new(1));
    start(&source, binary, "--registry");
    start(&target, binary, "--registry --rest-proxy");
    let keys = "B->A.enabled = true\nB.offset.storage.topic = positions\n";
    write_file(&source, &target, keys);
    register(&source, "rivers-value", "river");
    register(&source, "cities-value", "city");
    register(&target, "own-value", "local");
    let line = "topic create cities -p 1 -c confluent.value.schema.validation=true";
    source.kcli(line).ok();
    // The magic byte, schema ID 2, and the string "Sevilla".
    let record = json!({"value": "AAAAAAIOU2V2aWxsYQ==", "valueEncoding": "base64"});
    fs::write(source.path("record"), record.to_string()).expect("written");
    source.kcli("produce cities record --json-lines").ok();

    let conflict = "ID 1 is a different schema in the target (version 1 of own-value)";
    let plan = target.kcli("mirror plan mm2 --from A -o json").exits(1);
    let conflicts = [json!({"subject": "rivers-value", "reason": conflict})];
    let expected = json!({"versions": 2, "missing": 2, "conflicts": conflicts});
    assert_eq!(plan.json()[0]["schemas"], expected);
    wait_for_problems(&target, &["no process runs the flow", conflict]);

    let _mirror = BackgroundKcli::start(&target, "mirror run mm2");
    wait_for("the schema without a conflict", || {
        has_schema(&target, 2, "city")
    });
    wait_for_problems(&target, &[conflict]);
    assert!(has_schema(&target, 1, "local") && has_schema(&source, 1, "river"));

    let delete = "registry subject delete own-value --yes";
    target.kcli(delete).ok();
    target.kcli(&format!("{delete} --permanent")).ok();
    wait_until_healthy(&target);
    let flow = wait_for_console_state(&target, "running");
    assert_eq!(flow["positionTopic"], "positions");
    assert!(has_schema(&target, 1, "river"));
    register(&target, "lakes-value", "lake");
    wait_for("the schema of the reverse flow", || {
        has_schema(&source, 3, "lake")
    });

    wait_for("the record", || {
        let read = target.kcli("consume A.cities --from-beginning -e -f %o");
        read.stdout.starts_with('0')
    });
    source.kcli("dev kill 1").ok();
    let path = "/topics/A.cities/partitions/0/records?offset=0";
    let avro = "application/vnd.kafka.avro.v2+json";
    let mut records = Value::Null;
    wait_for("a response with the record", || {
        let body = target.http_get(REST_PORT_OFFSET, path, avro);
        records = serde_json::from_str(&body).expect("JSON");
        records != json!([])
    });
    assert_eq!(records[0]["value"], json!({"city": "Sevilla"}), "{records}");
}
