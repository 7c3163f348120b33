//! `kcli dev start` with options that differ from those of the existing cluster.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::Path;

use lab::ports::ReservedPort;

use crate::cluster::{Cluster, Outcome};

/// The first broker's schema registry is this far above the base port, and its REST proxy follows.
const REGISTRY_ABOVE: u16 = 350;

pub(crate) fn new_options_are_applied_to_a_running_cluster_and_bad_ones_leave_it_intact(
    binary: &Path,
) {
    let cluster = Cluster::new(1);
    let start = cluster.start_line(binary);
    // The server accepts this key, and then cannot bind the port.
    let port = ReservedPort::reserve();
    let _occupied = TcpListener::bind(port.address()).expect("a reserved port");
    let unusable = format!("-c http.listeners=HTTP://{}", port.address());
    cluster.kcli(&format!("{start} {unusable}")).exits(1);
    cluster
        .kcli(&format!("{start} -c num.partitions=x"))
        .exits(1);
    cluster.kcli(&format!("{start} -c num.partitions=5")).ok();
    cluster.kcli("topic create kept").ok();
    fs::write(cluster.path("input"), "verde\n").expect("written");
    cluster.kcli("produce kept input").ok();

    let registry = ("127.0.0.1", cluster.base_port() + REGISTRY_ABOVE);
    let first = nodes(&cluster);
    let taken = TcpListener::bind(registry).expect("a reserved port");
    let rejected = cluster.kcli("dev start --registry").exits(1);
    says(&rejected, &format!("port {} for the schema", registry.1));
    drop(taken);
    cluster.kcli("dev start --registry --dry-run").ok();
    let rejected = cluster.kcli("dev start -c num.partitions=x").exits(1);
    says(&rejected, "num.partitions");
    let rejected = cluster.kcli("dev start -c min.insync.replicas=2").exits(1);
    says(&rejected, "kcli config set broker/default");
    cluster.kcli("dev start -c num.partitions=5").ok();
    assert_eq!(nodes(&cluster), first, "no node was restarted");

    cluster.kcli("dev start --registry").ok();
    let changed = cluster.kcli("dev start --rest-proxy -c log.retention.hours=7 -c no.such.key=1");
    says(&changed.ok(), "no.such.key");
    let file = || fs::read_to_string(cluster.path("dev/node-1/server.properties"));
    let working = file().expect("the node's file");
    let undone = cluster.kcli(&format!("dev start {unusable}")).exits(1);
    says(&undone, "runs with its previous options");
    assert_eq!(file().expect("the node's file"), working);

    let last = nodes(&cluster);
    assert!(last[0]["httpUrl"].is_string(), "{last}");
    cluster.kcli("dev start").ok();
    cluster.kcli("dev start --registry --rest-proxy").ok();
    assert_eq!(nodes(&cluster), last, "no node was restarted");
    TcpStream::connect(registry).expect("the registry listens");
    TcpStream::connect((registry.0, registry.1 + 1)).expect("the REST proxy listens");
    for (key, value) in [("num.partitions", "5"), ("log.retention.hours", "7")] {
        let config = cluster.kcli(&format!("config get broker/1 {key}")).ok();
        let words: Vec<&str> = config.stdout.split_whitespace().collect();
        assert!(
            words.ends_with(&[key, value, "STATIC_BROKER_CONFIG"]),
            "{words:?}"
        );
    }
    let records = cluster.kcli("consume kept --from-beginning -e").ok();
    assert_eq!(records.stdout, "verde\n");
}

pub(crate) fn tiered_storage_is_added_and_wiped_with_the_cluster(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    let create = "topic create archive -c remote.storage.enable=true";
    says(
        &cluster.kcli(create).exits(1),
        "Tiered Storage functionality is disabled",
    );
    assert_retention_keys_are_explained(&cluster);
    let enabled = cluster.kcli("dev start --tiered -c raudal.remote.roll.ms=100");
    says(&enabled.ok(), create);
    let first = nodes(&cluster);
    cluster.kcli("dev start --tiered").ok();
    assert_eq!(nodes(&cluster), first, "the value of -c is kept");
    cluster.kcli(create).ok();
    cluster.kcli("remote check").ok();
    for line in [
        "config set topic/archive local.retention.ms=1h",
        "config set broker/default raudal.remote.topic.default.enable=true",
        "topic create by-default -c local.retention.ms=1h",
    ] {
        let errors = cluster.kcli(line).ok().stderr;
        assert!(!errors.contains("not tiered"), "{line}: {errors}");
    }

    let foreign = cluster.path("dev/bucket/notes");
    fs::write(&foreign, "").expect("the bucket's folder exists");
    cluster.kcli("dev wipe --yes").ok();
    let left = fs::read_dir(cluster.path("dev/bucket")).expect("kept");
    let left: Vec<_> = left.flatten().map(|entry| entry.path()).collect();
    assert_eq!(left, [foreign]);
}

/// On a cluster without tiered storage, every way to set a topic's config leads to `retention.ms`.
fn assert_retention_keys_are_explained(cluster: &Cluster) {
    cluster.kcli("topic create plain").ok();
    for (key, status, text) in [
        ("log.retention.hours", 1, "retention.ms, in milliseconds?"),
        ("local.retention.ms", 0, "retention.ms limits its retention"),
    ] {
        for topic in ["plain", "new"] {
            let file = format!("topics:\n- name: {topic}\n  configs:\n    {key}: 7\n");
            fs::write(cluster.path(&format!("{topic}.yaml")), file).expect("written");
        }
        for line in [
            format!("config set topic/plain {key}=7"),
            format!("topic create new -c {key}=7"),
            "apply -f plain.yaml".to_owned(),
            "apply -f new.yaml".to_owned(),
        ] {
            let outcome = cluster.kcli(&format!("{line} --dry-run"));
            says(&outcome.exits(status), text);
        }
    }
}

pub(crate) fn options_that_cannot_change_are_named_with_commands_that_work(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    let first = nodes(&cluster);
    for (options, difference) in [
        ("--brokers 3", "its number of brokers is 1, not 3"),
        ("--controllers 1", "dedicated controllers is 0, not 1"),
        ("--racks 1", "its number of racks is 0, not 1"),
        ("-c log.dirs=elsewhere", "log.dirs is fixed"),
    ] {
        let rejected = cluster.kcli(&format!("dev start {options}")).exits(1);
        says(&rejected, difference);
    }
    assert_eq!(nodes(&cluster), first, "no node was restarted");

    let spare = Cluster::new(1);
    let moved = format!("dev start --base-port {}", spare.base_port());
    let beside = printed_commands(&cluster.kcli(&moved).exits(1), "a second cluster: ");
    let second = cluster.kcli(&format!("{} -o json", beside[0])).ok().json();
    let dir = second["dir"].as_str().expect("a folder");
    cluster.kcli(&format!("dev wipe --yes --dir {dir}")).ok();
    assert_eq!(second["nodes"][0]["port"], spare.base_port());
    assert_eq!(nodes(&cluster), first, "the first cluster still runs");

    let rejected = cluster.kcli("dev start --secure").exits(1);
    says(&rejected, "options: it was created without --secure\n");
    for command in printed_commands(&rejected, "replace it: ") {
        cluster.kcli(&format!("{command} --yes")).ok();
    }
    let secure = cluster.kcli("dev start --registry -o json").ok().json();
    assert!(secure["admin"].is_string(), "{secure}");
    assert_eq!(secure["nodes"][0]["port"], cluster.base_port());
    let rejected = cluster.kcli("dev start -c super.users=User:x").exits(1);
    says(&rejected, "--secure sets this key");
}

/// The state, process id and ports of each node. All nodes must be up.
fn nodes(cluster: &Cluster) -> serde_json::Value {
    cluster.kcli("dev status -o json").ok().json()["nodes"].take()
}

#[track_caller]
fn says(outcome: &Outcome, text: &str) {
    assert!(outcome.stderr.contains(text), "{}", outcome.stderr);
}

/// The arguments of the kcli commands that follow this text in a hint.
#[track_caller]
fn printed_commands(outcome: &Outcome, after: &str) -> Vec<String> {
    let hint = outcome
        .stderr
        .lines()
        .find_map(|line| line.split_once(after));
    let (_, commands) = hint.unwrap_or_else(|| panic!("{}", outcome.stderr));
    let commands = commands.split(" && ");
    let arguments = commands.map(|command| command.strip_prefix("kcli ").expect("a kcli command"));
    arguments.map(str::to_owned).collect()
}
