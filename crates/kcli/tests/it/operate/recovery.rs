//! Recovery after a power cut of all machines, as `kcli` shows it.

use std::fs;
use std::path::Path;

use testkit::{eventually, ok_if};

use crate::cluster::Cluster;

pub(super) fn durable_topics_return_from_a_power_cut_and_health_says_why_others_do_not(
    binary: &Path,
) {
    let cluster = Cluster::start(binary, 3);
    cluster
        .kcli("topic create durable -p 1 -r 3 -c flush.messages=1")
        .ok();
    cluster.kcli("topic create plain -p 1 -r 3").ok();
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
