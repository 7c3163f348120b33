//! `kcli mirror` and `kcli migrate` between two lone nodes. `make mirror` has Apache Kafka and MirrorMaker 2 beside them.

#[path = "../../../../raudal/tests/e2e/job_queue.rs"]
mod job_queue;

use std::collections::BTreeSet;
use std::fs;
use std::ops::Range;
use std::path::Path;

use serde_json::{Value, json};
use testkit::{eventually, ok_if};

use self::job_queue::JobQueue;
use super::background::BackgroundKcli;
use super::fields;
use crate::cluster::{Cluster, Outcome};

const QUICK: &str = "-c group.initial.rebalance.delay.ms=0 -c offsets.topic.num.partitions=1 \
                     -c transaction.state.log.num.partitions=1 -c super.users=User:ANONYMOUS \
                     -c share.coordinator.state.topic.num.partitions=1 -c group.share.assignment.interval.ms=0 \
                     -c authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const FLOW: &str = "A->B.enabled = true\nrefresh.topics.interval.seconds = 1\nemit.checkpoints.interval.seconds = 1\n\
                    sync.topic.configs.interval.seconds = 1\n";

pub(crate) fn start(cluster: &Cluster, binary: &Path, more: &str) {
    let line = format!("{} {QUICK} {more}", cluster.start_line(binary));
    cluster.kcli(&line).ok();
}

fn address(cluster: &Cluster) -> String {
    format!("127.0.0.1:{}", cluster.base_port())
}

/// Writes the file of a mirror into the folder of `b`.
pub(crate) fn write_file(a: &Cluster, b: &Cluster, more: &str) {
    let (at_a, at_b) = (address(a), address(b));
    let clusters =
        format!("clusters = A, B\nA.bootstrap.servers = {at_a}\nB.bootstrap.servers = {at_b}\n");
    fs::write(b.path("mm2"), format!("{clusters}{FLOW}{more}")).expect("written");
}

/// Writes the file `down`, whose source is the returned cluster. That is never started.
fn write_file_without_source(b: &Cluster) -> Cluster {
    let nowhere = Cluster::new(1);
    let file = fs::read_to_string(b.path("mm2")).expect("there");
    let file = format!("{file}A.bootstrap.servers = {}\n", address(&nowhere));
    fs::write(b.path("down"), file).expect("written");
    nowhere
}

/// Writes numbers as records, each under its last digit as key.
pub(crate) fn produce(cluster: &Cluster, words: &str, numbers: Range<u32>) -> Outcome {
    let lines: String = numbers.map(|n| format!("{}:{n}\n", n % 10)).collect();
    fs::write(cluster.path("lines"), lines).expect("written");
    cluster.kcli(&format!("produce {words} lines -K :"))
}

/// Partition, key, time and value of each record, in the order of each partition.
fn records(cluster: &Cluster, words: &str) -> Vec<String> {
    let read = cluster.kcli(&format!(
        "consume {words} --from-beginning -e -f %p/%k/%d/%v\\n"
    ));
    let mut lines: Vec<String> = read.stdout.lines().map(str::to_owned).collect();
    lines.sort_by_key(|line| line.as_bytes()[0]);
    lines
}

fn committed(cluster: &Cluster, topic: &str) -> Vec<String> {
    records(
        cluster,
        &format!("{topic} --isolation-level read_committed"),
    )
}

/// The values that a group reads next.
fn read_on(cluster: &Cluster, topic: &str, until: &str) -> Vec<u32> {
    let line =
        format!("consume {topic} -g g --from-beginning --isolation-level read_committed {until}");
    let read = cluster.kcli(&line).ok().stdout;
    read.lines()
        .map(|line| line.parse().expect("a number"))
        .collect()
}

#[track_caller]
pub(crate) fn wait_for(what: &str, mut is_there: impl FnMut() -> bool) {
    eventually(testkit::TIMEOUT, || {
        ok_if(is_there(), format!("waiting for {what}"))
    });
}

/// Waits until the copy has exactly the committed records, also for a consumer that would see aborted ones.
#[track_caller]
fn wait_for_copy(a: &Cluster, b: &Cluster, topic: &str) {
    let originals = committed(a, topic);
    assert!(!originals.is_empty());
    let mut copies = Vec::new();
    wait_for("the copy", || {
        copies = records(b, &format!("A.{topic}"));
        copies.len() >= originals.len()
    });
    assert!(
        copies == originals,
        "{} of {}",
        copies.len(),
        originals.len()
    );
    wait_for("its position", || {
        let status = b.kcli("mirror status mm2 -o json").json();
        let partitions = status[0]["partitions"].as_array().expect("a list");
        partitions
            .iter()
            .all(|it| it["topic"] != topic || it["lag"] == 0)
    });
}

fn queue(cluster: &Cluster) -> JobQueue {
    JobQueue::at(cluster.base_port())
}

/// Begins the queue after an aborted transaction, so that its jobs have other offsets in a copy.
fn begin_queue(cluster: &Cluster) {
    let created = queue(cluster).create();
    produce(cluster, "queue --abort", 0..3);
    created.begin();
}

/// Only the start offsets move to another cluster, so the finished jobs after the open job 4 are repeated.
fn assert_queue_has_moved(cluster: &Cluster, topic: &str) {
    queue(cluster).assert_delivers(topic, &[4, 5, 6, 7], &[7]);
}

pub(crate) fn a_mirror_copies_each_record_once_under_kills_and_a_group_reads_each_once(
    binary: &Path,
) {
    let (a, b) = (Cluster::new(1), Cluster::new(1));
    start(&a, binary, "");
    start(&b, binary, "");
    write_file(&a, &b, "");
    a.kcli("topic create t -p 2 -c retention.ms=999999999").ok();
    a.kcli("acl create ana all topic t").ok();
    produce(&a, "t --commit-every 70", 0..1000).ok();
    produce(&a, "t --abort", 5000..5100);
    assert_eq!(
        b.kcli("mirror plan mm2 -o json").ok().json()[0]["topics"][0]["action"],
        "create"
    );
    b.kcli("mirror status mm2").exits(10);

    begin_queue(&a);
    let mut mirror = BackgroundKcli::start(&b, "mirror run mm2");
    wait_for_copy(&a, &b, "t");
    for (round, struck) in [(1, &a), (2, &b)] {
        produce(&a, "t --commit-every 70", round * 1000..round * 1000 + 1000).ok();
        struck.kcli("dev kill 1").ok();
        struck.kcli("dev restart 1").ok();
    }
    queue(&a).proceed();
    // Before the position of these records is written down.
    wait_for_copy(&a, &b, "t");
    produce(&a, "t", 3000..4000).ok();
    drop(mirror);
    mirror = BackgroundKcli::start(&b, "mirror run mm2");
    a.kcli("topic add-partitions t --to 3").ok();
    a.kcli("config set topic/t retention.ms=888888888").ok();
    produce(&a, "t -p 2", 4000..4100).ok();
    wait_for_copy(&a, &b, "t");
    wait_for("the setting", || {
        b.topic_config("A.t", "retention.ms") == "888888888"
    });
    assert!(b.kcli("acl list").ok().stdout.contains("A.t"));
    let verified = b.kcli("mirror verify mm2 -t t -o json").ok().json();
    let same = verified.as_array().expect("a list").iter();
    assert_eq!(same.filter_map(|it| it["same"].as_u64()).sum::<u64>(), 4100);

    // A group reads in the source, in the copy, in the source again, and after the source's death in the copy.
    let mut read = read_on(&a, "t", "-n 777");
    b.kcli("mirror failover mm2 -g g").ok();
    read.extend(read_on(&b, "A.t", "-n 1111"));
    b.kcli("mirror failover mm2 -g g --from B").ok();
    read.extend(read_on(&a, "t", "-n 555"));
    wait_for("a checkpoint, whose fields are compared", || {
        b.kcli("mirror status mm2 -o json").json()[0]["checkpoints"][0].is_object()
    });
    fields::of_lines_stay(
        &b,
        "mirror.txt",
        &[
            "mirror plan mm2",
            "mirror status mm2",
            "mirror verify mm2",
            "mirror failover mm2 -g g --dry-run",
        ],
    );
    // A file in which the source is where nothing listens shows what the checkpoints say.
    let planned = |file: &str| {
        let rows = b
            .kcli(&format!(
                "mirror failover {file} --all-groups --dry-run -o json"
            ))
            .json();
        let rows = rows.as_array().into_iter().flatten();
        rows.map(|row| row["from"].clone()).collect::<Vec<_>>()
    };
    let _nowhere = write_file_without_source(&b);
    wait_for("the checkpoints", || planned("down") == planned("mm2"));
    a.kcli("dev kill 1").ok();
    let moved = b.kcli("mirror failover mm2 --all-groups -o json").ok();
    assert!(
        moved.stderr.contains("the latest checkpoints are used"),
        "{}",
        moved.stderr
    );
    read.extend(read_on(&b, "A.t", "-e"));
    read.sort_unstable();
    assert_eq!(read, (0..4100).collect::<Vec<_>>());
    assert_queue_has_moved(&b, "A.queue");
    assert!(b.kcli("mirror status mm2 -o json").exits(10).json()[0]["sourceError"].is_string());
    drop(mirror);
}

pub(crate) fn a_broker_mirrors_topics_that_come_change_and_go(binary: &Path) {
    let (a, b) = (Cluster::new(1), Cluster::new(1));
    start(&a, binary, "");
    write_file(
        &a,
        &b,
        "sync.group.offsets.enabled = true\nsync.group.offsets.interval.seconds = 1\n",
    );
    start(
        &b,
        binary,
        &format!("-c raudal.mirror.file={}", b.path("mm2").display()),
    );
    a.kcli("topic create t -p 1").ok();
    a.kcli("topic create c -p 1 -c cleanup.policy=compact").ok();
    produce(&a, "t --commit-every 7", 0..100).ok();
    produce(&a, "c", 0..100).ok();
    wait_for_copy(&a, &b, "t");
    wait_for_copy(&a, &b, "c");
    read_on(&a, "t", "-n 30");
    wait_for("the group's offset", || {
        let lag = b.kcli("group lag g -o json");
        lag.status == 0 && lag.json()[0]["partitions"][0]["lag"] == 70
    });

    a.kcli("topic create jobs -p 2").ok();
    // The share group has not started in partition 1, and partition 2 is added while it has no members.
    a.kcli("config set group/s raudal.share.ordering=key").ok();
    a.kcli("group reset s --share --topics jobs:0 --to start --yes")
        .ok();
    wait_for("the share group", || {
        b.kcli("group describe s").stdout.contains("A.jobs")
    });
    a.kcli("topic add-partitions jobs --to 3").ok();
    produce(&a, "jobs -p 2", 0..1).ok();
    wait_for_copy(&a, &b, "jobs");
    let ordering = b.kcli("config get group/s raudal.share.ordering --no-header");
    assert_eq!(ordering.stdout.split_whitespace().nth(1), Some("key"));
    let fail_over = |from: &str| {
        let rows = b.kcli(&format!("mirror failover mm2 -g s --from {from} -o json"));
        let rows = rows.ok().json();
        [0, 1, 2].map(|index| rows[index]["to"].as_i64().expect("an offset"))
    };
    assert_eq!(fail_over("A"), [0, -1, 0]);
    b.kcli("consume A.jobs --share-group s -n 1").ok();
    assert_eq!(fail_over("B")[2], 1);
    assert_failback_skips_no_job(&a, &b);
    assert_failover_skips_no_job(&a, &b);
    assert_failover_reports_differences(&a, &b);

    b.kcli("topic delete A.t --yes").ok();
    wait_for_copy(&a, &b, "t");
    let old = records(&b, "A.t");
    a.kcli("topic delete t --yes").ok();
    a.kcli("topic create t -p 1").ok();
    produce(&a, "t", 100..110).ok();
    let both = [old, committed(&a, "t")].concat();
    wait_for("the records of the new topic", || {
        records(&b, "A.t") == both
    });

    produce(&b, "A.c", 1003..1004).ok();
    let verified = b.kcli("mirror verify mm2 -t c -o json").exits(11).json();
    assert_eq!(
        verified[0]["missingOffset"], 93,
        "the newest record of key 3"
    );
}

pub(crate) fn a_migration_moves_everything_once_and_can_be_taken_back(binary: &Path) {
    let (a, b) = (Cluster::new(1), Cluster::new(1));
    start(&a, binary, "-c log.retention.hours=-1");
    start(&b, binary, "");
    a.kcli(
        "topic create t -p 2 -c message.timestamp.type=LogAppendTime -c max.message.bytes=99999",
    )
    .ok();
    a.kcli("topic create later -p 1").ok();
    b.kcli("topic create later -p 1").ok();
    produce(&b, "later", 0..1).ok();
    a.kcli("acl create ana write topic t").ok();
    a.kcli("acl create eva write topic later").ok();
    produce(&a, "t --commit-every 70", 0..1000).ok();
    produce(&a, "t --abort", 5000..5100);
    let mut read = read_on(&a, "t", "-n 333");
    let all = format!("--from {}", address(&a));
    let refused = b.kcli(&format!("migrate run {all}")).exits(1);
    assert!(
        refused.stderr.contains("later has records in the target"),
        "{}",
        refused.stderr
    );

    let from = format!("{all} --topics t");
    let copying = BackgroundKcli::start(&b, &format!("migrate run {from}"));
    wait_for("records", || !records(&b, "t").is_empty());
    produce(&a, "t", 1000..2000).ok();
    wait_for("all records", || records(&b, "t").len() == 2000);
    drop(copying);
    // As Kafka Streams does with what it has read: the offset cannot be found from the records before it.
    for partition in a.kcli("group lag g -o json").ok().json()[0]["partitions"]
        .as_array()
        .expect("a list")
    {
        let (index, offset) = (&partition["partition"], &partition["committed"]);
        if offset.is_i64() {
            a.kcli(&format!("topic trim t -p {index} --before {offset} --yes"))
                .ok();
        }
    }
    let originals = committed(&a, "t");
    let cut_over = format!("migrate run {from} --cut-over --quiet-for 1s -o json");
    b.kcli(&cut_over).exits(5);
    let summary = b.kcli(&format!("{cut_over} --yes")).ok().json();
    let expected = json!({"topics": 1, "partitions": 2, "recordsCompared": 1667, "groups": 1, "acls": 1, "quotas": 0, "warnings": []});
    assert_eq!(summary, expected);
    assert!(records(&b, "t") == originals);
    read.extend(read_on(&b, "t", "-e"));
    read.sort_unstable();
    assert_eq!(read, (0..2000).collect::<Vec<_>>());
    let keys = [
        "message.timestamp.type",
        "retention.ms",
        "max.message.bytes",
    ];
    assert_eq!(
        keys.map(|key| b.topic_config("t", key)),
        ["LogAppendTime", "-1", "99999"]
    );
    let users = b.kcli("acl list -o json").ok().json();
    let users = users
        .as_array()
        .expect("a list")
        .iter()
        .map(Value::to_string);
    assert_eq!(
        users.map(|it| it.contains("ana")).collect::<BTreeSet<_>>(),
        [true].into()
    );

    produce(&a, "t", 0..1).exits(1);
    produce(&a, "later", 0..1).ok();
    let again = b
        .kcli(&format!("migrate plan {from} -o json"))
        .exits(1)
        .json();
    assert!(
        again["obstacles"][0].to_string().contains("cut-over of t"),
        "{again}"
    );
    b.kcli("topic delete later --yes").ok();
    b.kcli(&format!("migrate plan {all} --topics later")).ok();
    b.kcli(&format!("migrate reopen {from} --yes")).ok();
    migrate_a_queue(&a, &b);
    assert_eq!(a.topic_config("t", "max.message.bytes"), "99999");
    let ahead = b.kcli(&format!("{cut_over} --yes")).exits(1).stderr;
    assert!(ahead.contains("group g has committed offset"), "{ahead}");
    b.kcli("group delete g --yes").ok();
    b.kcli(&format!("{cut_over} --yes")).ok();
    b.kcli("dev kill 1").ok();
    let alone = b
        .kcli(&format!("migrate reopen {from} --yes -o json"))
        .ok()
        .json();
    assert_eq!(alone, json!({"opened": 1, "withoutLimit": ["t"]}));
    produce(&a, "t", 0..1).ok();
}

fn migrate_a_queue(a: &Cluster, b: &Cluster) {
    begin_queue(a);
    a.kcli("dev restart 1").ok();
    queue(a).proceed();
    a.kcli("group reset workers.redrive --topics dlq.queue --to 1 --yes")
        .ok();
    let from = format!(
        "--from {} --topics .*queue --groups workers,reset",
        address(a)
    );
    b.kcli("group reset workers --topics t --to start --yes")
        .ok();
    let refused = b.kcli(&format!("migrate plan {from}")).exits(1).stderr;
    assert!(refused.contains("workers has another type"), "{refused}");
    b.kcli("group delete workers --yes").ok();
    b.kcli(&format!(
        "migrate run {from} --cut-over --quiet-for 0s --leave-open --yes"
    ))
    .ok();
    let progress = b.kcli("group lag workers.redrive -o json").ok().json();
    assert_eq!(progress[0]["partitions"][0]["committed"], 1);
    assert_queue_has_moved(b, "queue");
}

/// The share group `s` of the topic `jobs` is being synced.
fn assert_failover_reports_differences(a: &Cluster, b: &Cluster) {
    let warnings = |from: &str| {
        let line = format!("mirror failover mm2 -g s --from {from} --dry-run");
        b.kcli(&line).ok().stderr
    };
    b.kcli("config set group/s share.delivery.count.limit=3 --yes")
        .ok();
    // The missing dead-letter topic makes each sync fail in part.
    a.kcli("config set group/s errors.deadletterqueue.topic.name=dlq.late --yes")
        .ok();
    a.kcli("config unset group/s raudal.share.ordering --yes")
        .ok();
    wait_for("the deleted config", || {
        !warnings("A").contains("raudal.share.ordering")
    });
    assert!(warnings("A").contains("share.delivery.count.limit of group s is set only in B"));
    a.kcli("topic create dlq.late -p 1 -c errors.deadletterqueue.group.enable=true")
        .ok();
    wait_for("the retry", || {
        b.kcli("topic describe dlq.late").status == 0
    });
}

/// The share group `s` has finished the only record of `A.jobs`, which is in partition 2.
fn assert_failback_skips_no_job(a: &Cluster, b: &Cluster) {
    let headers = [
        ("topic", "A.jobs"),
        ("partition", "2"),
        ("offset", "0"),
        ("group", "s"),
    ];
    let headers =
        headers.map(|(key, value)| json!({ "key": format!("__dlq.errors.{key}"), "value": value }));
    b.kcli("topic create dlq.s -p 1").ok();
    // The job exceeds the defaults of max.request.size and, unless it is compressed, of max.message.bytes.
    super::group_types::produce(
        b,
        "dlq.s -X max.request.size=2000000 -X compression.type=zstd",
        &[json!({ "value": "redriven".repeat(140_000), "headers": headers })],
    );
    b.kcli("group redrive s --from dlq.s --yes").ok();
    produce(a, "jobs -p 2", 1..2).ok();
    wait_for("the copy", || records(b, "A.jobs").len() == 3);
    // The offset sync must not pass the redriven job. Two updates of another group show that a whole round has run.
    for lag in [69, 68] {
        read_on(a, "t", "-n 1");
        wait_for("the offset sync", || {
            b.kcli("group lag g -o json").ok().json()[0]["partitions"][0]["lag"] == lag
        });
    }
    assert_failover_stops_at(b, 1);
    let fail_back = |option: &str| b.kcli(&format!("mirror failover mm2 -g s --from B{option}"));
    for (option, count) in [(" --dry-run", 2), ("", 3), ("", 3)] {
        fail_back(option).ok();
        assert_eq!(records(a, "jobs").len(), count);
    }
    let open = a
        .kcli("consume jobs --share-group s -n 2 --acknowledge release")
        .ok()
        .stdout;
    assert!(open.contains("redriven"), "{open}");

    wait_for("the copies", || records(b, "A.jobs").len() == 4);
    wait_for_start_offset(b, 2);
    produce(b, "A.jobs -p 2", 0..1).ok();
    let error = fail_back("").exits(1).stderr;
    assert!(error.contains("the first at offset 4"), "{error}");
}

/// Another producer has written offset 4, the last one of `A.jobs-2`.
fn assert_failover_skips_no_job(a: &Cluster, b: &Cluster) {
    // The source has this record too, as if MirrorMaker 2 had copied it.
    let job = [json!({ "value": "both", "partition": 2, "timestamp": 1_790_000_000_000_i64 })];
    super::group_types::produce(b, "A.jobs", &job);
    super::group_types::produce(a, "jobs", &job);
    wait_for("the copy", || records(b, "A.jobs").len() == 7);
    a.kcli("group reset s --topics jobs:2 --to end --yes").ok();
    wait_for_start_offset(b, 4);
    assert_failover_stops_at(b, 4);
    b.kcli("group reset s --topics A.jobs:2 --to 5 --yes").ok();
    wait_for_start_offset(b, 7);
}

/// Fails `s` over with and without its source.
fn assert_failover_stops_at(b: &Cluster, offset: i64) {
    let _nowhere = write_file_without_source(b);
    for file in ["mm2", "down"] {
        let moved = b.kcli(&format!("mirror failover {file} -g s -o json")).ok();
        assert_eq!(moved.json()[2]["to"], offset, "{file}");
        let warning = format!("stops at offset {offset} of A.jobs-2");
        assert!(moved.stderr.contains(&warning), "{}", moved.stderr);
    }
    b.kcli("mirror resume mm2 --yes").ok();
}

#[track_caller]
fn wait_for_start_offset(b: &Cluster, offset: i64) {
    wait_for("the start offset of s in A.jobs-2", || {
        let lag = b.kcli("group lag s -o json").ok().json();
        let mut partitions = lag[0]["partitions"].as_array().expect("a list").iter();
        partitions.any(|it| it["partition"] == 2 && it["startOffset"] == offset)
    });
}
