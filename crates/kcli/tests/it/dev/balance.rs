//! `kcli balance`, pinned partitions, decommissioning by the controller, and moves between log directories.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use serde_json::json;
use testkit::{eventually, ok_if};

use super::fields;
use super::remote::until;
use crate::cluster::Cluster;

/// Three brokers whose balancer reacts quickly, and does not depend on how full the host's disk is.
fn start(binary: &Path) -> Cluster {
    let cluster = Cluster::new(3);
    let configs = "-c raudal.balance.interval.ms=100 -c raudal.balance.disk.percent=100";
    cluster
        .kcli(&format!("{} {configs}", cluster.start_line(binary)))
        .ok();
    cluster
}

#[track_caller]
fn fails(cluster: &Cluster, line: &str, status: i32, message: &str) {
    let outcome = cluster.kcli(line).exits(status);
    assert!(outcome.stderr.contains(message), "{}", outcome.stderr);
}

fn pinned(cluster: &Cluster) -> String {
    cluster
        .kcli("partition unpin --all --dry-run -o name")
        .ok()
        .stdout
}

#[track_caller]
fn wait_for_replicas(cluster: &Cluster, topic: &str, replicas: &[i32]) {
    until(cluster, &format!("partition list {topic}"), |list| {
        list[0]["replicas"] == json!(replicas)
    });
}

pub(crate) fn balance_only_manual_assignments_stay_pinned(binary: &Path) {
    let cluster = start(binary);
    cluster
        .kcli("topic create t --replica-assignment 1,1,1")
        .ok();
    assert_eq!(pinned(&cluster), "t/0\nt/1\nt/2\n");
    cluster.kcli("partition unpin --all").exits(5);
    cluster.kcli("partition unpin t/1 t/2").ok();
    until(&cluster, "balance plan", |plan| plan["stepCount"] == 2);
    let lines = [
        "balance plan",
        "balance status",
        "broker decommission 1 --dry-run",
        "partition rebalance --plan",
        "partition unpin t --dry-run",
    ];
    fields::of_lines_stay(&cluster, "balance.txt", &lines);

    cluster.kcli("partition rebalance -y").ok();
    until(&cluster, "balance status", |status| {
        status["state"] == "balanced"
    });
    cluster
        .kcli("partition set-replication-factor t --to 2")
        .ok();
    assert_eq!(pinned(&cluster), "t/0\n");
    cluster.kcli("partition move t/2 1,2,3").ok();
    assert_eq!(pinned(&cluster), "t/0\nt/2\n");
    cluster.kcli("partition move t/1 1,2").ok();
    cluster.kcli("partition unpin t").ok();
    cluster.kcli("partition rebalance t/1 --exclude 1 -y").ok();
    assert_eq!(pinned(&cluster), "t/1\n");
}

pub(crate) fn balance_decommissioning_outlives_the_command(binary: &Path) {
    let cluster = start(binary);
    cluster.kcli("topic create t --replica-assignment 1:3").ok();
    cluster.kcli("perf produce t -n 8000 --size 1000").ok();
    // The balancer adds the produce rate to its throttle. A restart resets that rate.
    cluster.kcli("dev stop").ok();
    cluster.kcli(&cluster.start_line(binary)).ok();
    let decommission = "broker decommission 3 -y --keep-registered";
    let interrupt = || {
        let mut command = cluster
            .command(&format!("{decommission} --throttle 1k -q"))
            .spawn()
            .expect("kcli runs");
        until(&cluster, "balance status", |status| {
            status["moveCount"] == 1
        });
        command.kill().expect("kcli is watching");
        command.wait().expect("kcli ends");
    };
    interrupt();
    until(&cluster, "partition list t", |list| {
        list[0]["replicas"] == json!([1, 2, 3]) && list[0]["state"] == "ok"
    });
    let topics = cluster.kcli("topic list -o json").json();
    assert_eq!(topics[0]["replicationFactor"], 2);
    assert_eq!(topics[0]["underReplicated"], 0);
    assert_eq!(
        cluster.kcli("partition unthrottle -o json").json(),
        json!([])
    );
    cluster.kcli("broker resume 3").ok();
    wait_for_replicas(&cluster, "t", &[1, 3]);

    interrupt();
    let done = cluster
        .kcli(&format!(
            "{decommission} --throttle 1GB/s --timeout 60s -o json"
        ))
        .ok();
    assert_eq!(done.json()[0]["result"], "empty");
    wait_for_replicas(&cluster, "t", &[1, 2]);
}

pub(crate) fn balance_several_brokers_are_decommissioned_together_or_not_at_all(binary: &Path) {
    let cluster = start(binary);
    let assert_not_drained = |id: i32| {
        let resumed = cluster.kcli(&format!("broker resume {id} -o json")).ok();
        assert_eq!(resumed.json()[0]["result"], "was not draining");
    };
    cluster.kcli("topic create t --replica-assignment 2,3").ok();
    cluster
        .kcli("topic create wide --replica-assignment 2:3")
        .ok();
    let both = "broker decommission 2 3 -y --keep-registered --timeout 60s";
    fails(
        &cluster,
        both,
        1,
        "has 2 replicas, and only 1 broker is left",
    );
    fails(
        &cluster,
        "broker decommission 2 9 -y",
        1,
        "there is no broker 9",
    );
    assert_not_drained(2);
    assert_not_drained(3);

    cluster.kcli("topic delete wide -y").ok();
    cluster.kcli(both).ok();
    wait_for_replicas(&cluster, "t", &[1]);
    cluster.kcli("dev stop 3").ok();
    let unregister = "broker decommission 3 --if-exists -y";
    cluster.kcli(unregister).ok();
    until(&cluster, unregister, |brokers| {
        brokers[0]["result"] == "not registered"
    });
    cluster.kcli("dev restart 3").ok();
    assert_not_drained(3);
}

pub(crate) fn balance_a_dead_broker_is_healed_and_decommissioned(binary: &Path) {
    let cluster = start(binary);
    cluster.kcli("topic create t --replica-assignment 1:3").ok();
    cluster
        .kcli("topic create lost --replica-assignment 3")
        .ok();
    fails(&cluster, "balance heal 3 -y", 1, "broker 3 is running");
    fails(&cluster, "balance heal 9 -y", 1, "there is no broker 9");
    cluster.kcli("dev kill 3").ok();
    until(&cluster, "balance heal --dry-run", |brokers| {
        brokers[0]["name"] == "3"
    });
    fails(
        &cluster,
        "balance heal",
        5,
        "recreate the replicas of broker 3",
    );
    cluster.kcli("balance heal -y").ok();
    wait_for_replicas(&cluster, "t", &[1, 2]);

    let watching = cluster
        .command("broker decommission 3 -y --timeout 60s")
        .stderr(Stdio::piped())
        .spawn()
        .expect("kcli runs");
    until(&cluster, "balance status", |status| {
        status["brokers"][2]["role"] == "leaving"
    });
    cluster.kcli("broker resume 3").ok();
    let output = watching.wait_with_output().expect("kcli ends");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{stderr}");
    assert!(
        stderr.contains("lost/0 cannot move") && stderr.contains("was cancelled"),
        "{stderr}"
    );
    cluster.kcli("topic delete lost -y").ok();
    let done = cluster
        .kcli("broker decommission 3 -y --timeout 60s -o json")
        .ok();
    assert_eq!(done.json()[0]["result"], "decommissioned");
}

pub(crate) fn balance_a_reassignment_file_moves_a_replica_between_log_dirs(binary: &Path) {
    let cluster = Cluster::new(1);
    let [first, second, missing] =
        ["a", "b", "c"].map(|name| cluster.path(name).display().to_string());
    cluster
        .kcli(&format!(
            "{} -c log.dirs={first},{second}",
            cluster.start_line(binary)
        ))
        .ok();
    cluster.kcli("topic create t -p 1").ok();
    cluster.kcli("perf produce t -n 4000 --size 1000").ok();
    let has_replica = |dir: &str| Path::new(dir).join("t-0").try_exists().expect("readable");
    let (source, target) = if has_replica(&first) {
        (first, second)
    } else {
        (second, first)
    };
    let tool = |dir: &str, action: &str| {
        let plan = json!({"partitions": [{"topic": "t", "partition": 0, "replicas": [1], "log_dirs": [dir]}]});
        fs::write(cluster.path("plan.json"), plan.to_string()).expect("written");
        cluster.kcli(&format!(
            "compat run kafka-reassign-partitions --bootstrap-server 127.0.0.1:{} --reassignment-json-file plan.json {action}",
            cluster.base_port()
        ))
    };
    let wait_for = |dir: &str, state: &str| {
        eventually(testkit::TIMEOUT, || {
            let output = tool(dir, "--verify").ok().stdout;
            ok_if(output.contains(state), output)
        });
    };
    let rejected = tool(&missing, "--execute").exits(1).stdout;
    assert!(
        rejected.contains(&format!("{missing} on broker 1: the broker has no such")),
        "{rejected}"
    );

    tool(&target, "--execute --replica-alter-log-dirs-throttle 1000").ok();
    wait_for(&target, "t-0-1 is still in progress");
    tool(&target, "--cancel").ok();
    wait_for(&source, "t-0-1 completed successfully");
    tool(&target, "--execute").ok();
    wait_for(&target, "t-0-1 completed successfully");
    assert!(has_replica(&target));
}
