//! Recovery after a power cut of all machines, as `kcli` shows it.

use std::fs;
use std::path::Path;

use testkit::{eventually, ok_if};

use crate::cluster::Cluster;

pub(super) fn elect_unclean_gives_up_the_offsets_that_an_only_replica_has_lost(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    cluster
        .kcli("topic create t -p 1 -r 1 -c segment.ms=1")
        .ok();
    for _ in 0..3 {
        cluster.kcli("perf produce t -n 1 --size 10").ok();
    }
    let intact = cluster
        .kcli("partition elect-unclean t --dry-run -o json")
        .ok();
    assert_eq!(intact.json(), serde_json::json!([]));
    cluster.kcli("dev stop --timeout 60s").ok();
    fs::remove_file(cluster.path("dev/node-1/data/t-0/00000000000000000001.log")).expect("removed");
    cluster.kcli("dev restart 1 --timeout 120s").ok();
    let health = cluster.kcli("cluster health").exits(10).stderr;
    assert!(health.contains("kcli partition elect-unclean"), "{health}");
    let preview = cluster.kcli("partition elect-unclean t").exits(5).stderr;
    assert!(
        preview.contains("offsets 1-1 would be given up"),
        "{preview}"
    );
    let accepted = cluster.kcli("partition elect-unclean t --yes -o json").ok();
    assert_eq!(accepted.json()[0]["result"], "loss accepted");
    cluster.kcli("cluster health --wait 60s").ok();
    cluster.kcli("perf produce t -n 1 --size 10").ok();
    let records = cluster
        .kcli("consume t --from-beginning -n 3 -o jsonl")
        .ok()
        .stdout;
    let offset =
        |line| serde_json::from_str::<serde_json::Value>(line).expect("a record")["offset"].clone();
    assert_eq!(records.lines().map(offset).collect::<Vec<_>>(), [0, 2, 3]);
    let repeated = cluster
        .kcli("partition elect-unclean t --dry-run -o json")
        .ok();
    assert_eq!(repeated.json(), serde_json::json!([]));
}

pub(super) fn elect_unclean_ends_the_report_of_discarded_records(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster
        .kcli("topic create t --replica-assignment 1:2 -c min.insync.replicas=1")
        .ok();
    cluster.kcli("perf produce t -n 1 --size 10").ok();
    cluster.kcli("dev stop 2 --timeout 60s").ok();
    cluster.kcli("perf produce t -n 2 --size 10").ok();
    cluster.kcli("dev stop 1 --timeout 60s").ok();
    cluster.kcli("dev restart 2 --timeout 120s").ok();
    eventually(testkit::TIMEOUT, || {
        let election = cluster.kcli("partition elect-unclean t --yes");
        ok_if(election.stdout.contains("elected"), election)
    });
    cluster.kcli("dev restart 1 --no-wait").ok();
    eventually(testkit::TIMEOUT, || {
        let preview = cluster.kcli("partition elect-unclean t --dry-run").stderr;
        ok_if(
            preview.contains("offsets 1-2 that broker 1 has discarded"),
            preview,
        )
    });
    // The broker reports to the controller with its next heartbeat.
    eventually(testkit::TIMEOUT, || {
        let election = cluster.kcli("partition elect-unclean t --yes");
        ok_if(election.stdout.contains("loss accepted"), election)
    });
    cluster.kcli("cluster health --wait 60s").ok();
}

pub(super) fn durable_topics_return_from_a_power_cut_and_health_says_why_others_do_not(
    binary: &Path,
) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create durable -p 1 -r 3").ok();
    cluster
        .kcli("topic create plain -p 1 -r 3 -c flush.messages=1000000")
        .ok();
    for topic in ["durable", "plain"] {
        cluster
            .kcli(&format!("perf produce {topic} -n 10 --size 10"))
            .ok();
    }
    for node in 1..=3 {
        cluster.kcli(&format!("dev kill {node}")).ok();
        let boot_id = cluster.path(&format!("dev/node-{node}/data/boot-id"));
        fs::write(boot_id, "another boot").expect("written");
    }
    // A checkpoint beyond the log's end is the proof of a loss, so it has to outlast a further restart.
    let checkpoint = cluster.path("dev/node-1/data/replication-offset-checkpoint");
    fs::write(&checkpoint, "0\n1\nplain 0 99\n").expect("written");
    start_until_blocked(&cluster, binary);
    cluster.kcli("dev stop 1").ok();
    let stored = fs::read_to_string(&checkpoint).expect("read");
    assert!(stored.contains("plain 0 99"), "{stored}");
    start_until_blocked(&cluster, binary);

    cluster.kcli("partition elect-unclean plain --yes").ok();
    cluster
        .kcli("cluster health --wait 120s --min-brokers 3")
        .ok();
    cluster.kcli("cluster health --min-brokers 4").exits(10);
    for topic in ["durable", "plain"] {
        let records = cluster.kcli(&format!("consume {topic} --from-beginning -e -o jsonl"));
        assert_eq!(records.ok().stdout.lines().count(), 10, "{topic}");
    }
}

/// Starts all nodes, and waits until only `plain` lacks a leader.
fn start_until_blocked(cluster: &Cluster, binary: &Path) {
    // The nodes keep running when the wait for `plain` times out.
    let started = cluster.kcli(&cluster.start_line(binary).replace("120s", "1s"));
    assert!(started.stderr.contains("not ready"), "{}", started.stderr);
    eventually(testkit::TIMEOUT, || {
        let health = cluster.kcli("cluster health").stderr;
        let names_plain = health.contains("cannot recover plain-0: all in-sync");
        ok_if(names_plain && !health.contains("durable"), health)
    });
}
