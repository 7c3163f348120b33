//! `kcli group` and `kafka-share-groups` with share groups and streams groups.

use std::fs;
use std::path::Path;
use std::time::Duration;

use client::share::{AcknowledgeType, ShareConfig};
use client::{Admin, Client, ConsumerConfig, ShareConsumer};
use protocol::Str;
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, Subtopology, Topology,
};
use serde_json::{Value, json};
use testkit::{eventually, ok_if};
use tokio::runtime::Runtime;
use types::{Clock as _, SystemClock};

use super::fields::of_lines_stay;
use crate::cluster::Cluster;

const POLL_TIMEOUT: Duration = Duration::from_millis(100);

fn json_of(cluster: &Cluster, line: &str) -> Value {
    cluster.kcli(&format!("{line} -o json")).ok().json()
}

/// The values of some fields in each object of a list.
pub(super) fn fields(list: &Value, names: &[&str]) -> Value {
    let objects = list.as_array().expect("a list").iter();
    let of_object =
        |object: &Value| -> Value { names.iter().map(|name| object[name].clone()).collect() };
    objects.map(of_object).collect()
}

#[track_caller]
pub(super) fn wait_for_value(expected: &Value, mut actual: impl FnMut() -> Value) {
    eventually(testkit::TIMEOUT, || {
        let actual = actual();
        ok_if(actual == *expected, format!("{actual}, not {expected}"))
    });
}

pub(super) fn produce(cluster: &Cluster, topic: &str, records: &[Value]) {
    let lines: Vec<_> = records.iter().map(Value::to_string).collect();
    fs::write(cluster.path("records"), lines.join("\n")).expect("written");
    cluster
        .kcli(&format!("produce {topic} records --json-lines"))
        .ok();
}

pub(super) fn records(cluster: &Cluster, topic: &str) -> Value {
    json_of(cluster, &format!("consume {topic} --from-beginning -e"))
}

pub(super) fn connect(cluster: &Cluster, runtime: &Runtime) -> Client {
    let address = format!("127.0.0.1:{}", cluster.base_port());
    let config = client::Config::new(vec![address.parse().expect("an address")]);
    runtime.block_on(Client::connect(config)).expect("connects")
}

fn share_groups_tool(cluster: &Cluster, options: &str) -> Vec<String> {
    let port = cluster.base_port();
    let line =
        format!("compat run kafka-share-groups --bootstrap-server 127.0.0.1:{port} {options}");
    let printed = cluster.kcli(&line).ok().stdout;
    let lines = printed.lines().filter(|line| !line.is_empty());
    let words = lines.map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "));
    words.collect()
}

pub(crate) fn a_share_group_is_reset_inspected_and_deleted(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    cluster.kcli("topic create jobs -p 1").ok();
    let jobs = ["a", "b", "c", "d"].map(|value| json!({ "value": value }));
    produce(&cluster, "jobs", &jobs);
    cluster
        .kcli("group reset workers --share --topics jobs --to 1 --yes")
        .ok();
    let listed = json_of(&cluster, "group list --sort lag");
    assert_eq!(
        fields(&listed, &["group", "type", "totalLag"]),
        json!([["workers", "share", 3]])
    );
    let progress = || {
        let partitions = &json_of(&cluster, "group lag workers")[0]["partitions"];
        fields(partitions, &["committed", "startOffset", "lag"])
    };
    assert_eq!(progress(), json!([[null, 1, 3]]));

    let runtime = Runtime::new().expect("a runtime");
    let client = connect(&cluster, &runtime);
    let mut member = runtime.block_on(async {
        let config = ShareConfig::new("workers", ["jobs"]);
        let member = ShareConsumer::connect(&client, ConsumerConfig::default(), &config).await;
        member.expect("connects")
    });
    let mut acquired = Vec::new();
    wait_for_value(&json!(3), || {
        let polled = runtime.block_on(member.poll(POLL_TIMEOUT));
        acquired.extend(polled.expect("polls").records);
        json!(acquired.len())
    });
    let in_flight = json_of(&cluster, "group inflight workers");
    let names = [
        "topic",
        "firstOffset",
        "lastOffset",
        "state",
        "deliveryCount",
        "memberId",
    ];
    assert_eq!(
        fields(&in_flight, &names),
        json!([["jobs", 1, 3, "acquired", 1, member.member_id()]])
    );
    assert!(in_flight[0]["heldMs"].is_u64() && in_flight[0]["remainingMs"].is_u64());
    let lines = ["group describe workers", "group inflight workers"];
    of_lines_stay(&cluster, "share_group.txt", &lines);
    let members = &json_of(&cluster, "group describe workers")[0]["members"];
    assert_eq!(
        fields(members, &["assignment"]),
        json!([[[{ "topic": "jobs", "partition": 0 }]]])
    );
    let readers = &json_of(&cluster, "topic describe jobs --section groups")[0]["groups"];
    assert_eq!(fields(readers, &["group", "lag"]), json!([["workers", 3]]));
    let refusal = cluster
        .kcli("group reset workers --to start --yes")
        .exits(1);
    assert!(
        refusal.stderr.contains("an active member"),
        "{}",
        refusal.stderr
    );

    // The lag does not count a finished record above the start offset, and a reset to that offset brings it back.
    member.acknowledge(&acquired[2], AcknowledgeType::Accept);
    runtime.block_on(member.commit());
    runtime.block_on(member.close());
    wait_for_value(&json!([[null, 1, 2]]), progress);
    cluster.kcli("group reset workers --to current --yes").ok();
    assert_eq!(progress(), json!([[null, 1, 3]]));

    let tool = |options: &str| share_groups_tool(&cluster, options);
    cluster
        .kcli("group reset plain --topics jobs --to end --yes")
        .ok();
    assert_eq!(tool("--list --state"), ["GROUP STATE", "workers Empty"]);
    tool("--reset-offsets --group workers --all-topics --to-earliest --execute");
    assert_eq!(
        tool("--describe --group workers"),
        [
            "GROUP TOPIC PARTITION START-OFFSET LAG",
            "workers jobs 0 0 4"
        ]
    );
    assert!(tool("--delete --group plain")[1].ends_with("'plain' is not a share group."));
    cluster.kcli("group inflight plain").exits(1);
    cluster
        .kcli("group reset plain --share --to start --yes")
        .exits(1);

    cluster
        .kcli("group delete-offsets workers --topic jobs:0 --yes")
        .exits(2);
    cluster
        .kcli("group delete-offsets workers --topic jobs --yes")
        .ok();
    assert_eq!(progress(), json!([]));
    cluster.kcli("group delete workers --dry-run").ok();
    cluster.kcli("group delete workers --yes").ok();
    assert_eq!(tool("--list"), [""; 0]);
}

pub(crate) fn group_rewind_returns_to_earlier_commits_and_never_moves_forward(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    cluster.kcli("topic create jobs -p 1").ok();
    produce(
        &cluster,
        "jobs",
        &["a", "b", "c", "d"].map(|value| json!({ "value": value })),
    );
    let commit = |group: &str, offset: i64| {
        cluster
            .kcli(&format!(
                "group reset {group} --topics jobs --to {offset} --yes"
            ))
            .ok();
    };
    commit("behind", 1);
    commit("replaying", 4);
    commit("workers --share", 3);
    let time_ms = SystemClock::new().wall_ms();
    commit("behind", 4);
    commit("replaying", 2);
    commit("new", 3);

    let rewind = |options: &str| {
        let rows = json_of(
            &cluster,
            &format!("group rewind --all --to @{time_ms} {options}"),
        );
        fields(&rows, &["group", "before", "after"])
    };
    assert_eq!(
        rewind("--by-record-time --dry-run"),
        json!([
            ["behind", 4, 1],
            ["new", 3, 3],
            ["replaying", 2, 2],
            ["workers", 3, 3]
        ])
    );
    assert_eq!(
        rewind("--yes"),
        json!([
            ["behind", 4, 1],
            ["new", 3, 0],
            ["replaying", 2, 2],
            ["workers", 3, 0]
        ])
    );
    assert_eq!(
        rewind("--yes"),
        json!([
            ["behind", 1, 1],
            ["new", 0, 0],
            ["replaying", 2, 2],
            ["workers", 0, 0]
        ])
    );
}

pub(crate) fn dead_letters_are_redriven_once(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    for line in [
        "topic create jobs -p 1",
        "topic create dlq.jobs -p 1 -c errors.deadletterqueue.group.enable=true",
        "group reset workers --share --topics jobs --to start --yes",
    ] {
        cluster.kcli(line).ok();
    }
    let refusal = cluster.kcli("group redrive workers --yes").exits(1).stderr;
    assert!(refusal.contains("no dead-letter topic"), "{refusal}");
    let job = |name: &str| json!({ "key": name, "value": name, "headers": [{ "key": "trace", "value": name }] });
    produce(&cluster, "jobs", &["lost", "bare", "copied"].map(job));
    let reject = |config: &str, count: usize, total: usize| {
        cluster
            .kcli(&format!(
                "config set group/workers errors.deadletterqueue.{config}"
            ))
            .ok();
        let line = format!("consume jobs --share-group workers -n {count} --acknowledge reject");
        cluster.kcli(&line).ok();
        wait_for_value(&json!(total), || {
            json!(records(&cluster, "dlq.jobs").as_array().map(Vec::len))
        });
    };
    reject("topic.name=dlq.jobs", 2, 2);
    reject("copy.record.enable=true", 1, 3);
    let last_letter = records(&cluster, "dlq.jobs")[2].clone();
    let duplicate = json!({
        "key": last_letter["key"],
        "value": last_letter["value"],
        "headers": last_letter["headers"],
    });
    produce(&cluster, "dlq.jobs", &[duplicate.clone(), job("stray")]);
    cluster.kcli("topic trim jobs --before 1 --yes").ok();

    let redrive = |option: &str, status| {
        let outcome = cluster.kcli(&format!("group redrive workers {option} -o json"));
        let names = ["records", "duplicates", "missingOffsets"];
        fields(&outcome.exits(status).json(), &names)
    };
    let source = || fields(&records(&cluster, "jobs"), &["key", "value", "headers"]);
    let before = source();
    assert_eq!(redrive("--dry-run", 1), json!([[2, 1, [0]]]));
    of_lines_stay(
        &cluster,
        "redrive.txt",
        &["group redrive workers --dry-run"],
    );
    assert_ne!(cluster.kcli("group redrive workers").status, 0);
    assert_eq!(source(), before);
    assert_eq!(redrive("--yes", 1), json!([[2, 1, [0]]]));
    let twice = json!([before[0], before[1], before[0], before[1]]);
    assert_eq!(source(), twice);

    assert_eq!(redrive("--yes", 0), json!([]));
    produce(&cluster, "dlq.jobs", &[duplicate]);
    assert_eq!(redrive("--yes", 0), json!([[0, 1, []]]));
    assert_eq!(source(), twice);

    // After the topic is recreated, the old dead letter of offset 3 does not stand for the new record there, and the new
    // dead letters of offsets 0 and 1 are no duplicates of the old ones.
    reject("copy.record.enable=false", 1, 7);
    cluster.kcli("topic delete jobs --yes").ok();
    cluster.kcli("topic create jobs -p 1").ok();
    produce(&cluster, "jobs", &["a", "b", "c", "d"].map(job));
    cluster
        .kcli("group reset workers --topics jobs --to start --yes")
        .ok();
    reject("copy.record.enable=false", 2, 9);
    assert_eq!(redrive("--yes", 1), json!([[2, 0, [3]]]));
    let values = fields(&records(&cluster, "jobs"), &["value"]);
    assert_eq!(values, json!([["a"], ["b"], ["c"], ["d"], ["a"], ["b"]]));
}

pub(crate) fn a_streams_group_shows_its_tasks(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    cluster.kcli("topic create clicks -p 2").ok();
    cluster.kcli("topic create users -p 1").ok();
    produce(
        &cluster,
        "users",
        &[json!({ "value": "a" }), json!({ "value": "b" })],
    );
    cluster
        .kcli("group reset app --topics users --to 1 --yes")
        .ok();
    let runtime = Runtime::new().expect("a runtime");
    let admin = Admin::new(connect(&cluster, &runtime));
    let heartbeat = |request: &StreamsGroupHeartbeatRequest| {
        let response = runtime.block_on(admin.raw(None, request)).expect("sent");
        assert_eq!(response.error_code, 0, "{:?}", response.error_message);
        response.member_epoch
    };
    let member = StreamsGroupHeartbeatRequest {
        group_id: Str::from("app"),
        member_id: Str::from("thread-1"),
        ..StreamsGroupHeartbeatRequest::default()
    };
    let mut member_epoch = heartbeat(&StreamsGroupHeartbeatRequest {
        rebalance_timeout_ms: 60_000,
        process_id: Some(Str::from("process-1")),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        topology: Some(Topology {
            epoch: 0,
            subtopologies: vec![Subtopology {
                subtopology_id: Str::from("0"),
                source_topics: vec![Str::from("clicks"), Str::from("users")],
                ..Subtopology::default()
            }],
        }),
        ..member.clone()
    });
    let describe = || json_of(&cluster, "group describe app")[0].clone();
    wait_for_value(&json!([["process-1", ["0_0", "0_1"]]]), || {
        member_epoch = heartbeat(&StreamsGroupHeartbeatRequest {
            member_epoch,
            ..member.clone()
        });
        fields(&describe()["members"], &["processId", "activeTasks"])
    });
    of_lines_stay(&cluster, "streams_group.txt", &["group describe app"]);
    assert_eq!(describe()["type"], "streams");
    let progress = || fields(&describe()["partitions"], &["topic", "lag", "memberId"]);
    let unread = json!(["clicks", null, "thread-1"]);
    assert_eq!(
        progress(),
        json!([unread, unread, ["users", 1, "thread-1"]])
    );
    cluster.kcli("group reset app --to start --yes").exits(1);

    heartbeat(&StreamsGroupHeartbeatRequest {
        member_epoch: -1,
        ..member
    });
    cluster.kcli("group reset app --to start --yes").ok();
    assert_eq!(progress(), json!([["users", 2, null]]));
    let stored =
        cluster.kcli("consume __consumer_offsets --from-beginning -e --decode offsets --print-key");
    let stored = stored.ok().stdout;
    assert!(
        stored.contains("StreamsGroupTopology group=app"),
        "{stored}"
    );
    cluster.kcli("group delete app --yes").ok();
}
