//! What is expected of `kcli cluster roll`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use super::load::Traffic;
use super::running::Running;
use crate::cluster::Cluster;

/// The process of each node.
fn processes(cluster: &Cluster) -> BTreeMap<i64, i64> {
    let status = cluster.kcli("dev status -o json").json();
    let nodes = status["nodes"].as_array().expect("nodes");
    let pid = |node: &serde_json::Value| Some((node["id"].as_i64()?, node["pid"].as_i64()?));
    nodes.iter().filter_map(pid).collect()
}

/// Each node with what became of it, in the order in which that happened.
fn results(json: &serde_json::Value) -> Vec<(i64, String)> {
    let items = json.as_array().expect("a list").iter();
    let result = |item: &serde_json::Value| {
        let name = item["name"].as_str().and_then(|name| name.parse().ok());
        (
            name.expect("an id"),
            item["result"].as_str().unwrap_or_default().to_owned(),
        )
    };
    items.map(result).collect()
}

pub(super) fn a_cluster_is_rolled_under_load_and_nothing_is_lost_or_doubled(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    let traffic = Traffic::start(&cluster);
    cluster.kcli("cluster roll").exits(5);
    let before = processes(&cluster);
    let active = cluster.kcli("quorum status -o json").json()["leader"].as_i64();
    let rolled = cluster.kcli("cluster roll --yes -o json").ok();
    let after = processes(&cluster);
    assert!(
        before.iter().all(|(id, pid)| after[id] != *pid),
        "{after:?}"
    );
    let results = results(&rolled.json());
    assert!(
        results.iter().all(|(_, result)| result == "restarted"),
        "{results:?}"
    );
    assert_eq!(results.last().map(|(id, _)| *id), active, "{results:?}");
    // Each leads again what it led.
    let health = cluster.kcli("cluster doctor --all -o json").ok();
    assert!(health.stdout.contains("preferred"), "{}", health.stdout);
    let partitions = cluster.kcli("partition list -o json").json();
    for partition in partitions.as_array().expect("partitions") {
        assert_eq!(partition["leader"], partition["replicas"][0], "{partition}");
    }
    traffic.ends_with_all_there();
}

pub(super) fn a_roll_whose_kcli_is_killed_goes_on_and_restarts_no_node_twice(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create t -p 3 -r 3").ok();
    let first = match cluster.kcli("quorum status -o json").json()["leader"].as_i64() {
        Some(1) => 2,
        _ => 1,
    };
    // One that was drained before stays so.
    let drained = if first == 1 { 2 } else { 3 };
    cluster.kcli(&format!("broker drain {drained}")).ok();
    for step in ["drained", "stopped", "started"] {
        let mut roll = Running::start(&cluster, "cluster roll --yes");
        roll.says(&format!("node {first}: {step}"));
        roll.kill();
    }
    let mut roll = Running::start(&cluster, "cluster roll --yes");
    roll.says(&format!("node {first}: in sync again"));
    roll.says(": drained");
    roll.kill();
    let done = processes(&cluster)[&first];
    let rest = cluster.kcli("cluster roll --yes -o json").ok();
    assert_eq!(results(&rest.json())[0], (first, "done before".to_owned()));
    assert_eq!(processes(&cluster)[&first], done, "it was restarted twice");
    let brokers = cluster.kcli("broker list -o json").json();
    for broker in brokers.as_array().expect("brokers") {
        assert_eq!(broker["isDraining"], broker["id"] == drained, "{broker}");
    }
    // The next roll is a new one.
    let again = cluster.kcli("cluster roll --yes -o json --only 1").ok();
    assert_eq!(results(&again.json()), [(1, "restarted".to_owned())]);
    let left = cluster.kcli("config describe broker/ -o json").ok();
    assert_eq!(left.json(), serde_json::json!([]));
}

pub(super) fn a_new_version_that_does_not_start_stops_the_roll_at_the_first_node(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    let traffic = Traffic::start(&cluster);
    let bad = cluster.path("bad");
    fs::write(&bad, "#!/bin/sh\necho cannot read the store >&2\nexit 1\n").expect("written");
    fs::set_permissions(&bad, fs::Permissions::from_mode(0o755)).expect("executable");
    let before = processes(&cluster);
    let line = format!("cluster roll --yes -o json --raudal {}", bad.display());
    let stopped = cluster.kcli(&line).exits(1);
    let results = results(&stopped.json());
    let (broken, _) = results[0].clone();
    let expected = ["failed", "not touched", "not touched"];
    assert!(results.iter().map(|it| &*it.1).eq(expected), "{results:?}");
    assert!(
        stopped.stderr.contains("resume with: kcli cluster roll"),
        "{}",
        stopped.stderr
    );
    let after = processes(&cluster);
    let is_same = |(id, pid): (&i64, &i64)| *id == broken || after.get(id) == Some(pid);
    assert!(before.iter().all(is_same), "{before:?} {after:?}");
    // With one that works it begins where the cluster is weak.
    let line = format!("cluster roll --yes -o json --raudal {}", binary.display());
    let rolled = cluster.kcli(&line).ok();
    let first = rolled.json()[0].clone();
    assert_eq!(first["name"], broken.to_string());
    assert_eq!(first["result"], "upgraded");
    cluster.kcli("cluster health").ok();
    traffic.ends_with_all_there();
}

pub(super) fn a_replica_that_does_not_get_in_sync_stops_the_roll(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create t -p 1 -r 3").ok();
    cluster.kcli("perf produce t -n 10 --size 10").ok();
    // A running broker would fail to sync the replaced file, and exit.
    cluster.kcli("dev stop 2").ok();
    // Its process starts, and cannot open this log. A corrupt one would be rebuilt.
    let log = cluster.path("dev/node-2/data/t-0/partition.metadata");
    let text = fs::read_to_string(&log).expect("there");
    fs::remove_file(&log).expect("removed");
    fs::create_dir(&log).expect("created");
    let line = "cluster roll --yes --only 2 --wait 10s";
    let stopped = cluster.kcli(line).exits(10);
    let why = "after 10 s: broker 2 cannot use the logs of t-0";
    assert!(stopped.stderr.contains(why), "{}", stopped.stderr);
    // A running broker keeps trying to open the log, and could find the file missing or empty.
    cluster.kcli("dev stop 2").ok();
    fs::remove_dir(&log).expect("removed");
    fs::write(&log, text).expect("written");
    cluster.kcli("dev restart 2").ok();
    // It was restarted since, so there is nothing left to do but to see that it is well.
    cluster.kcli(line).ok();
}

pub(super) fn a_roll_ends_after_the_node_that_it_is_at_if_asked_and_if_another_one_dies(
    binary: &Path,
) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create t -p 3 -r 3").ok();
    // While one person works on a node, another one does not stop the next.
    let mut by_hand = Running::start(&cluster, "cluster roll --yes --method manual");
    by_hand.says("press Enter");
    let refused = cluster.kcli("cluster roll --yes").exits(1);
    assert!(
        refused.stderr.contains("another kcli is"),
        "{}",
        refused.stderr
    );
    by_hand.kill();
    let mut roll = Running::start(&cluster, "cluster roll --yes -o json");
    roll.says(": stopped");
    roll.interrupt();
    let ended = roll.ends().exits(130);
    let first = results(&ended.json());
    let expected = ["restarted", "not touched", "not touched"];
    assert!(first.iter().map(|it| &*it.1).eq(expected), "{first:?}");
    assert!(
        ended.stderr.contains("resume with: kcli cluster roll"),
        "{}",
        ended.stderr
    );
    cluster.kcli("cluster health --wait 60s").ok();
    let next = first[1].0;
    cluster.kcli(&format!("dev kill {next}")).ok();
    let other = first[2].0;
    let refused = cluster
        .kcli(&format!("cluster roll --yes --only {other}"))
        .exits(10);
    let whys = ["broker", "voter"].map(|role| format!("was not stopped: {role} {next} "));
    let is_told = whys.iter().any(|why| refused.stderr.contains(why));
    assert!(is_told, "{}", refused.stderr);
}

/// On machines that are reached by ssh: here a script that knows one answer.
pub(super) fn a_broker_that_cannot_be_stopped_leads_again(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create t -p 6 -r 3").ok();
    let ssh = cluster.path("ssh");
    let script = "#!/bin/sh\ncase \"$*\" in\n*LoadState*) echo loaded ;;\n*ActiveState*) echo ActiveState=active ;;\n\
        *) echo no right to do that >&2; exit 1 ;;\nesac\n";
    fs::write(&ssh, script).expect("written");
    fs::set_permissions(&ssh, fs::Permissions::from_mode(0o755)).expect("executable");
    let programs = std::env::var("PATH").expect("programs");
    let programs = format!("{}:{programs}", ssh.parent().expect("a folder").display());
    let line = "cluster roll --yes --only 2 --method ssh --service raudal-{id}";
    let refused = cluster.kcli_with(line, &[("PATH", &programs)]).exits(1);
    let why = "no right to do that";
    assert!(refused.stderr.contains(why), "{}", refused.stderr);
    let brokers = cluster.kcli("broker list -o json").json();
    for broker in brokers.as_array().expect("brokers") {
        assert_eq!(broker["isDraining"], false, "{broker}");
    }
}

pub(super) fn a_roll_reboots_each_machine_once_and_starts_a_node_whose_machine_refuses(
    binary: &Path,
) {
    let cluster = Cluster::start(binary, 3);
    let person = super::person::Person::new(&cluster, binary);
    let programs = format!(
        "{}:{}",
        person.folder("bin"),
        std::env::var("PATH").expect("programs")
    );
    let variables = [("PATH", &*programs), ("HERE", &*person.folder("."))];
    let roll = |options: &str| {
        cluster.kcli_with(
            &format!("cluster roll --yes --reboot {options}"),
            &variables,
        )
    };
    let boot_count = |id| {
        let boots = fs::read_to_string(cluster.path(&format!("boots-{id}")));
        boots.expect("written").lines().count()
    };
    roll("--method dev").exits(2);
    let shared = roll("--method ssh --service raudal-{id}").exits(2);
    assert!(
        shared.stderr.contains("would also stop"),
        "{}",
        shared.stderr
    );
    cluster.kcli("drill kill --yes --mode reset").exits(2);

    let ssh = "--method ssh --host k{id}";
    let own_boot_id = fs::read("/proc/sys/kernel/random/boot_id").expect("Linux");
    fs::write(cluster.path("boots-3"), own_boot_id).expect("written");
    let own = roll(ssh).exits(2);
    assert!(
        own.stderr.contains("kcli runs on the machine of node 3"),
        "{}",
        own.stderr
    );
    fs::remove_file(cluster.path("boots-3")).expect("removed");

    fs::write(cluster.path("inhibited"), "").expect("written");
    let refused = roll(ssh).exits(1);
    assert!(
        refused.stderr.contains("a user is logged in"),
        "{}",
        refused.stderr
    );
    let status = cluster.kcli("dev status -o json").stdout;
    assert_eq!(status.matches("\"up\"").count(), 3, "{status}");
    fs::remove_file(cluster.path("inhibited")).expect("removed");
    roll(ssh).ok();
    assert_eq!([1, 2, 3].map(boot_count), [2, 2, 2]);
    cluster
        .kcli("cluster health --wait 60s --min-brokers 3")
        .ok();
}
