//! What `kcli cluster health`, `cluster doctor` and `events` show of a degraded or misconfigured cluster.

use std::fs;
use std::path::Path;

use client::{Address, Admin, Client, Config};
use inspect::ClusterSnapshot;
use serde_json::Value;
use testkit::{eventually, ok_if};

use crate::cluster::Cluster;

/// The default of `offsets.topic.num.partitions`.
const OFFSETS_PARTITIONS: usize = 50;
const DOCTOR: &str = "cluster doctor -o json";
/// An authorizer that allows everything until there are ACLs.
const AUTHORIZER: &str = "-c authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer \
                          -c allow.everyone.if.no.acl.found=true";

/// A report that cannot be parsed counts as that of an older broker, so only this test would notice it.
pub(super) fn cluster_snapshot_has_the_condition_of_a_real_broker(binary: &Path) {
    let cluster = Cluster::new(1);
    cluster.kcli(&cluster.start_line(binary)).ok();
    let config = Config::new(vec![Address::new("127.0.0.1", cluster.base_port())]);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime");
    let admin = Admin::new(runtime.block_on(Client::connect(config)).expect("connects"));
    let snapshot = runtime.block_on(ClusterSnapshot::take(&admin));
    assert!(snapshot.expect("a snapshot").conditions.contains_key(&1));
}

pub(super) fn a_node_that_ran_alone_is_unhealthy_with_a_file_of_three_voters(binary: &Path) {
    let cluster = Cluster::new(1);
    cluster
        .kcli(&format!("{} {AUTHORIZER}", cluster.start_line(binary)))
        .ok();
    assert_eq!(
        configured_voters(&cluster.kcli(DOCTOR).json())["verdict"],
        "ok"
    );
    cluster.kcli("dev stop").ok();
    let file = cluster.path("dev/node-1/server.properties");
    // The test has reserved this port, and nothing listens on it.
    let unused = format!("127.0.0.1:{}", cluster.base_port() + 1);
    let key = "controller.quorum.voters=";
    let text = fs::read_to_string(&file).expect("written by kcli");
    let text = text.replace(key, &format!("{key}2@{unused},3@{unused},"));
    fs::write(&file, text).expect("written");
    cluster.kcli("dev restart 1").ok();

    let health = cluster.kcli("cluster health").exits(10);
    assert_eq!(health.stdout, "unhealthy\n");
    for part in [
        "error: broker 1: controller.quorum.voters lists 1,2,3",
        "add-voter",
        "empty",
    ] {
        assert!(health.stderr.contains(part), "{part}: {}", health.stderr);
    }
    let findings = cluster.kcli(DOCTOR).exits(10).json();
    assert_eq!(configured_voters(&findings)["verdict"], "bad");

    // A user who may describe the cluster, but not its configs.
    cluster.kcli("acl create ANONYMOUS all cluster").ok();
    cluster
        .kcli("acl create ANONYMOUS describe-configs cluster --deny")
        .ok();
    let health = cluster.kcli("cluster health").exits(10);
    assert!(health.stderr.contains("add-voter"), "{}", health.stderr);
    let log = fs::read_to_string(cluster.path("dev/node-1/server.log")).expect("a log");
    assert!(!log.contains("api=DescribeConfigs"), "{log}");
}

pub(super) fn health_needs_only_describe_and_names_the_reports_that_it_lacks(binary: &Path) {
    let cluster = Cluster::new(1);
    cluster
        .kcli(&format!("{} {AUTHORIZER}", cluster.start_line(binary)))
        .ok();
    cluster.kcli("topic create t -p 1 -r 1").ok();
    for line in ["alter cluster", "describe-configs cluster --deny"] {
        cluster.kcli(&format!("acl create ANONYMOUS {line}")).ok();
    }
    let health = cluster.kcli("cluster health --wait 60s").ok();
    assert_eq!(health.stderr, "");

    cluster
        .kcli("acl create ANONYMOUS describe cluster --deny")
        .ok();
    let health = cluster.kcli("cluster health -o json").exits(10).json();
    let reasons = health["reasons"].as_array().expect("reasons").iter();
    let unavailable = reasons.filter(|reason| reason["code"] == "reportUnavailable");
    let messages: Vec<_> = unavailable
        .filter_map(|reason| reason["message"].as_str())
        .collect();
    assert_eq!(messages.len(), 2, "{health}");
    for message in messages {
        assert!(message.starts_with("cannot check broker 1"), "{message}");
        // The console recognizes a denial by this name.
        assert!(message.contains("AUTHORIZATION_FAILED"), "{message}");
    }
}

pub(super) fn a_removed_voter_is_a_warning_and_a_stopped_broker_shows_the_users_topics_first(
    binary: &Path,
) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create cities -p 3 -r 3").ok();
    cluster.kcli("perf produce cities -n 1 --size 10").ok();
    cluster
        .kcli("consume cities -g g --from-beginning -n 1")
        .ok();
    cluster.kcli("quorum remove-voter 3 --yes").ok();
    let health = cluster.kcli("cluster health --wait 60s").ok();
    let warning = "warning: brokers 1, 2, 3: controller.quorum.voters lists 1,2,3";
    assert!(health.stderr.starts_with(warning), "{}", health.stderr);
    let findings = cluster.kcli(DOCTOR).json();
    assert_eq!(configured_voters(&findings)["verdict"], "warn");

    cluster.kcli("dev stop 3").ok();
    // The broker that responds may not have replayed the controller's decision yet.
    let health = eventually(testkit::TIMEOUT, || {
        let health = cluster.kcli("cluster health").stderr;
        ok_if(health.contains("broker 3 is fenced"), health)
    });
    let lines = health.lines();
    let topics = lines.filter_map(|line| line.strip_prefix("error: topic ")?.split(':').next());
    assert!(topics.eq(["cities", "__consumer_offsets"]), "{health}");

    let rows = |options: &str| {
        let line = format!("events --kind isrShrunk --no-header {options}");
        let text = cluster.kcli(&line).ok().stdout;
        text.matches("__consumer_offsets").count()
    };
    // Brokers record events asynchronously.
    eventually(testkit::TIMEOUT, || {
        let count = rows("-o jsonl");
        ok_if(count >= OFFSETS_PARTITIONS, count)
    });
    let folded = rows("");
    assert!(
        (1..OFFSETS_PARTITIONS / 2).contains(&folded),
        "{folded} rows"
    );
    assert!(rows("--about topic/__consumer_offsets") >= OFFSETS_PARTITIONS);
}

fn configured_voters(findings: &Value) -> &Value {
    let mut findings = findings.as_array().expect("findings").iter();
    let found = findings.find(|finding| finding["check"] == "configured voters");
    found.expect("doctor has this check")
}
