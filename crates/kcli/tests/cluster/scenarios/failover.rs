//! Brokers that die, and what goes on meanwhile.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, Stdio};
use std::time::Duration;

use serde_json::json;
use testkit::{eventually, ok_if};

use crate::kcli::{Kcli, consume, ended, produce, run, timed};
use crate::target::{Cluster, ServerSoftware, pause};

/// Events of one run, and how many a second.
const EVENTS: usize = 6000;
const RATE: usize = 1000;

pub(crate) fn a_killed_broker_shows_until_it_is_back(cluster: &mut Cluster) {
    run(
        cluster,
        "topic create shows -p 3 -r 3 -c min.insync.replicas=2",
    )
    .ok();
    cluster.kill(3);
    cluster.wait_until_fenced(3);
    let (status, health) = eventually(Duration::from_secs(30), || {
        let health = run(cluster, "cluster health -o json");
        let json: serde_json::Value = serde_json::from_str(&health.stdout).unwrap_or_default();
        ok_if(json["brokersFenced"] == json!([3]), (health.status, json))
    });
    assert_eq!(status, 10);
    let reasons = health["reasons"].as_array().expect("reasons");
    let has = |code: &str| reasons.iter().any(|reason| reason["code"] == code);
    assert!(
        has("brokerFenced") && has("partitionUnderReplicated"),
        "{health}"
    );
    assert_eq!(health["offlinePartitions"], 0, "{health}");
    let shown = run(cluster, "topic describe shows --under-replicated -o json").json();
    let partitions = shown[0]["partitions"].as_array().expect("partitions");
    assert_eq!(partitions.len(), 3, "{shown}");
    for partition in partitions {
        assert_eq!(partition["offlineReplicas"], json!([3]), "{shown}");
        assert_eq!(partition["state"], "atMinIsr");
        assert_ne!(partition["leader"], 3);
    }
    let at_min = run(
        cluster,
        "topic describe shows --at-min-isr-partitions -o csv",
    )
    .ok();
    assert_eq!(at_min.lines().count(), 4, "{at_min}");
    assert_eq!(
        run(cluster, "topic describe --unavailable -o json").json(),
        json!([])
    );
    let refused = run(cluster, "topic create too-many -p 1 -r 4").fails(1);
    assert!(
        refused.contains(
            "the replication factor is 4, and 2 brokers are alive (1 is fenced: broker 3)"
        ),
        "{refused}"
    );
    cluster.restart(3);
    run(cluster, "cluster health --wait 60s").ok();
}

pub(crate) fn writing_and_reading_go_on_through_a_killed_leader(cluster: &mut Cluster) {
    run(
        cluster,
        "topic create goes-on --replica-assignment 2:1:3 -c min.insync.replicas=2",
    )
    .ok();
    let reader = start_reader(cluster, "goes-on");
    let (took, (writer, lines)) = timed(|| {
        let (writer, lines) = start_writer(cluster, "goes-on");
        (0..15).for_each(|_| pause());
        cluster.kill(2);
        (finish(writer), lines)
    });
    assert!(
        writer.contains(&format!("{EVENTS} records written")),
        "{writer}"
    );
    // What it takes to write them all, and what it takes until the broker is missed.
    let allowed = match cluster.kind {
        ServerSoftware::ApacheKafka => Duration::from_secs(25),
        ServerSoftware::Raudal => Duration::from_secs(12),
    };
    assert!(took < allowed, "{took:?}");
    let output = reader.wait_with_output().expect("the reader ends");
    assert_eq!(output.status.code(), Some(0));
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        lines,
        "read while it happened"
    );
    assert_eq!(consume(cluster, "goes-on"), lines, "read afterwards");
}

/// It keeps its connections and says nothing any more.
pub(crate) fn a_stopped_leader_is_left_for_the_next_one(cluster: &mut Cluster) {
    run(
        cluster,
        "topic create hangs --replica-assignment 3:1:2 -c min.insync.replicas=2",
    )
    .ok();
    let reader = start_reader(cluster, "hangs");
    let (writer, lines) = start_writer(cluster, "hangs");
    (0..15).for_each(|_| pause());
    cluster.pause(3);
    let told = finish(writer);
    let output = reader.wait_with_output().expect("the reader ends");
    cluster.resume(3);
    assert!(
        told.contains(&format!("{EVENTS} records written")),
        "{told}"
    );
    assert_eq!(
        String::from_utf8_lossy(&output.stdout),
        lines,
        "read while it happened"
    );
    run(cluster, "cluster health --wait 60s").ok();
    assert_eq!(consume(cluster, "hangs"), lines, "read afterwards");
}

pub(crate) fn an_offline_partition_is_named_and_read_when_it_returns(cluster: &mut Cluster) {
    run(cluster, "topic create partial --replica-assignment 1,2,3").ok();
    for partition in 0..3 {
        produce(cluster, &format!("partial -p {partition}"), "old\n");
    }
    // The group has no offsets for `partial`, and its coordinator stays alive.
    run(cluster, "topic create partial-other -p 1 -r 3").ok();
    run(
        cluster,
        "group reset partial --topics partial-other --to start -y",
    )
    .ok();
    let described = run(cluster, "group describe partial -o json").json();
    let coordinator = described[0]["coordinator"].as_i64().expect("a broker");
    let victim = if coordinator == 3 { 2 } else { 3 };
    let lost = victim - 1;
    cluster.kill(victim);
    cluster.wait_until_fenced(victim);
    let offline = run(cluster, "topic describe partial --unavailable -o json").json();
    assert_eq!(offline[0]["partitions"][0]["partition"], lost, "{offline}");

    let named = format!("cannot read partial-{lost} (offline, no leader)");
    for options in [
        "--offset :end",
        "--offset @0",
        "--from-beginning -e -g partial",
    ] {
        let line = format!("consume partial {options} --timeout 2s -o json");
        let outcome = run(cluster, &line);
        let records: serde_json::Value = serde_json::from_str(&outcome.stdout).expect("one value");
        assert_eq!(records.as_array().map(Vec::len), Some(2), "{outcome:?}");
        let stderr = outcome.fails(3);
        assert!(
            stderr.contains(&format!("error: the output is incomplete: {named}")),
            "{stderr}"
        );
        assert!(!stderr.contains("--timeout"), "{stderr}");
    }
    // Each record fills a batch, so the producer changes the partition every time.
    produce(cluster, "partial -X batch.size=1", &"new\n".repeat(20));

    let words = "consume partial --from-beginning -n 23 --timeout 90s".split(' ');
    let mut command = Kcli::new(cluster).args(words).into_command();
    let mut reader = command.spawn().expect("starts");
    let mut notes = BufReader::new(reader.stderr.take().expect("piped")).lines();
    let mut next_note = || notes.next().expect("a line").expect("text");
    assert_eq!(next_note(), format!("warning: {named}; still trying"));
    cluster.restart(victim);
    let returned = format!("available again: partial-{lost}");
    while next_note() != returned {}
    let output = reader.wait_with_output().expect("ends");
    let read = String::from_utf8_lossy(&output.stdout);
    assert_eq!(
        (output.status.code(), read.matches("old").count()),
        (Some(0), 3)
    );
    run(cluster, "cluster health --wait 60s").ok();
    // The group did not commit for the partition that it could not read.
    assert_eq!(
        consume(cluster, "partial -g partial")
            .matches("old")
            .count(),
        1
    );
    // The offsets have one replica, so they would go offline in the next test that kills a broker.
    let topics = "partial partial-other __consumer_offsets";
    run(cluster, &format!("topic delete {topics} -y")).ok();
}

fn start_reader(cluster: &Cluster, topic: &str) -> Child {
    let (count, words) = (
        EVENTS.to_string(),
        ["consume", topic, "--from-beginning", "-q", "-n"],
    );
    let call = Kcli::new(cluster)
        .args(words)
        .args([count.as_str(), "--timeout", "40s"]);
    call.into_command()
        .stdin(Stdio::null())
        .spawn()
        .expect("starts")
}

fn start_writer(cluster: &Cluster, topic: &str) -> (Child, String) {
    let lines: String = (0..EVENTS).map(|i| format!("{i}\n")).collect();
    let rate = RATE.to_string();
    let words = ["produce", topic, "--rate", &rate, "-X", "batch.size=500"];
    let mut command = Kcli::new(cluster).args(words).into_command();
    let mut child = command.stdin(Stdio::piped()).spawn().expect("starts");
    let mut stdin = child.stdin.take().expect("piped");
    stdin.write_all(lines.as_bytes()).expect("writes");
    (child, lines)
}

/// What it says at its end, which is a good one.
fn finish(writer: Child) -> String {
    let (status, stderr) = ended(writer);
    assert_eq!(status, Some(0), "{stderr}");
    stderr
}
