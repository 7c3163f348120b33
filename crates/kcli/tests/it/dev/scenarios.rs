//! What is expected of dev clusters, drills and audits.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use protocol::records::{BatchHeader, crc32c};
use serde_json::{Value, json};

use super::{events, fields};
use crate::cluster::Cluster;

pub(super) fn ports_that_are_taken_are_named_before_anything_starts(binary: &Path) {
    let cluster = Cluster::new(3);
    let second = cluster.base_port() + 1;
    let taken = TcpListener::bind(("127.0.0.1", second)).expect("free");
    let refused = cluster.kcli(&cluster.start_line(binary)).exits(1);
    assert!(
        refused.stderr.contains(&format!("port {second} is in use")),
        "{}",
        refused.stderr
    );
    assert!(refused.stderr.contains("--base-port"), "{}", refused.stderr);
    drop(taken);
    cluster.kcli("dev status").exits(1);
}

pub(super) fn nodes_die_and_come_back_one_by_one(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    let again = cluster.kcli("dev start").ok();
    assert!(again.stderr.contains("already running"), "{}", again.stderr);
    cluster.kcli("dev start --brokers 5").exits(1);
    cluster.kcli("dev kill 9").exits(2);
    cluster.kcli("dev pause 2").ok();
    let paused = cluster.kcli("dev status -o json").exits(10);
    assert_eq!(paused.json()["nodes"][1]["state"], "paused");
    cluster.kcli("dev resume 2").ok();
    cluster.kcli("dev kill 2").ok();
    let killed = cluster.kcli("dev status -o json").exits(10);
    assert_eq!(killed.json()["nodes"][1]["state"], "down");
    cluster.kcli("dev kill 2").exits(1);
    bundle(&cluster);
    cluster.kcli("dev restart 2 --timeout 120s").ok();
    a_process_that_is_not_ours_is_left_alone(&cluster);
    cluster.kcli("dev wipe").exits(5);
    cluster.kcli("dev stop --timeout 60s").ok();
    cluster.kcli("dev wipe --yes").ok();
    cluster.kcli("dev status").exits(1);
    assert!(!cluster.path("dev").exists_now(), "the folder is gone");
}

/// A node is down: the others answer, and its log is there.
fn bundle(cluster: &Cluster) {
    let listed = cluster.kcli("debug bundle bundle.zip -o json").ok().json();
    let items = listed.as_array().expect("a list");
    for name in [
        "cluster/health.json",
        "cluster/partitions.json",
        "cluster/broker-1/config.json",
        "dev/node-2/server.properties",
        "dev/node-2/server.log",
    ] {
        let item = items.iter().find(|item| item["file"] == name);
        let size = item.and_then(|item| item["bytes"].as_u64());
        assert!(size.is_some_and(|size| size > 2), "{name}: {listed}");
    }
}

/// Its first build is gone, as after a clean-up.
pub(super) fn a_cluster_goes_on_with_the_server_that_is_named(binary: &Path) {
    let cluster = Cluster::new(1);
    let former = cluster.path("former");
    std::os::unix::fs::symlink(binary, &former).expect("a link");
    cluster.kcli(&cluster.start_line(&former)).ok();
    cluster.kcli("dev stop --timeout 60s").ok();
    fs::remove_file(&former).expect("deleted");
    cluster.kcli("dev start").exits(1);
    let named = format!("dev start --raudal {}", binary.display());
    cluster.kcli(&named).ok();
    cluster.kcli("dev restart 1 --timeout 120s").ok();
}

/// Its number is in the file, but it was started at another time.
fn a_process_that_is_not_ours_is_left_alone(cluster: &Cluster) {
    let file = cluster.path("dev/cluster.json");
    let text = fs::read_to_string(&file).expect("the state");
    let mut state: Value = serde_json::from_str(&text).expect("JSON");
    let process = &mut state["nodes"][2]["process"];
    let pid = process["pid"].as_u64().expect("a number");
    process["started"] = "1@long-ago".into();
    fs::write(&file, state.to_string()).expect("written");
    let refused = cluster.kcli("dev kill 3").exits(1);
    assert!(
        refused.stderr.contains("already down"),
        "{}",
        refused.stderr
    );
    assert!(Path::new(&format!("/proc/{pid}")).exists_now(), "it lives");
    fs::write(&file, text).expect("written");
}

pub(super) fn a_killed_leader_loses_nothing_and_the_report_can_be_verified(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create t -p 3 -r 3").ok();
    let line = "drill kill --topic t --duration 8s --before 2s --rate 200 --restore --yes -o json \
                --report r.json --report r.html";
    let drill = cluster.kcli(line).ok();
    let report = drill.json();
    fields::of_drill_stay(&report);
    let proof = &report["verification"];
    for count in ["lost", "duplicated", "outOfOrder", "moved", "vanished"] {
        assert_eq!(proof[count], 0, "{count}: {report:#}");
    }
    assert!(proof["acknowledged"].as_u64() > Some(500), "{proof}");
    let kinds: Vec<_> = report["timeline"]
        .as_array()
        .expect("events")
        .iter()
        .map(|event| event["kind"].as_str().unwrap_or_default())
        .collect();
    for kind in [
        "struck", "fenced", "leader", "firstAck", "restored", "isrFull",
    ] {
        assert!(kinds.contains(&kind), "{kind}: {kinds:?}");
    }
    events::show_the_failover(&cluster, &report["strikes"][0]["node"]);
    let page = fs::read_to_string(cluster.path("r.html")).expect("a page");
    assert!(page.contains("<svg") && page.ends_with("</html>\n"));
    cluster.kcli("drill verify r.json").ok();
    // One more is claimed than there ever was.
    let file = cluster.path("r.json");
    let mut claimed: Value =
        serde_json::from_str(&fs::read_to_string(&file).expect("a report")).expect("JSON");
    let ranges = &mut claimed["partitions"][0]["acknowledged"];
    let last = ranges
        .as_array_mut()
        .expect("ranges")
        .last_mut()
        .expect("one");
    last[1] = (last[1].as_u64().expect("a number") + 1).into();
    fs::write(&file, claimed.to_string()).expect("written");
    let lost = cluster.kcli("drill verify r.json").exits(11);
    assert!(lost.stderr.contains("is lost"), "{}", lost.stderr);
}

pub(super) fn a_drill_asks_first_and_respects_protection(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    cluster.kcli("topic create t -p 1 -r 1").ok();
    let line = "drill kill --topic t --duration 2s";
    let plan = cluster.kcli(&format!("{line} --dry-run -o json")).ok();
    assert_eq!(
        plan.json()["expected"]["weight"],
        "stops",
        "{}",
        plan.stdout
    );
    let asked = cluster.kcli(line).exits(5);
    assert!(
        asked.stderr.contains("t-0 has one replica"),
        "{}",
        asked.stderr
    );
    cluster
        .kcli_with(&format!("{line} --yes"), &[("KCLI_PROTECTED", "true")])
        .exits(5);
    cluster.kcli(&format!("{line} --method gcloud")).exits(2);
    cluster.kcli(&format!("{line} --report r.txt")).exits(2);
    cluster.kcli("dev status").ok();
}

/// The signal goes to a process that has nothing to do with the cluster.
pub(super) fn a_drill_that_met_another_process_does_not_pass_and_leaves_no_topic(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    let mut other = Command::new("sleep").arg("600").spawn().expect("sleeps");
    let line = format!(
        "drill kill --method signal --pid {} --duration 2s --before 500ms --yes -o json",
        other.id()
    );
    let report = cluster.kcli(&line).exits(12).json();
    other.wait().expect("the signal met it");
    assert_eq!(report["notStruck"], json!([1]), "{report:#}");
    assert_eq!(report["strikes"], json!([]), "{report:#}");
    assert_eq!(report["isTopicDeleted"], true, "{report:#}");
    let topics = cluster.kcli("topic list -o json").ok();
    assert_eq!(topics.json(), json!([]));
}

/// Clients log in, nodes have certificates, and the drill finds the administrator's file by itself.
pub(super) fn a_secure_cluster_is_drilled_and_audited_by_its_administrator_alone(binary: &Path) {
    let cluster = Cluster::new(3);
    let start = format!("{} --secure", cluster.start_line(binary));
    let refused = cluster.kcli(&format!("{start} -c super.users=User:ANONYMOUS"));
    assert!(refused.exits(2).stderr.contains("super.users"));
    cluster.kcli(&start).ok();
    let admin = "--command-config dev/admin.properties";
    cluster
        .kcli(&format!("{admin} topic create t -p 1 -r 3"))
        .ok();
    let drill = "drill kill --topic t --duration 3s --before 1s --rate 100 --restore --yes -o json";
    let report = cluster.kcli(drill).ok().json();
    assert_eq!(report["verification"]["lost"], 0, "{report:#}");
    assert_ne!(report["verification"]["found"], 0, "{report:#}");
    let audit = cluster.kcli(&format!("{admin} audit t -o json")).ok();
    let compared = &audit.json()["partitions"][0]["compared"];
    let ways = [0, 1, 2].map(|n| compared[n]["by"].clone());
    assert_eq!(ways, ["audit"; 3], "{}", audit.stdout);
    let outside = cluster.kcli("audit t").exits(3);
    assert!(
        outside.stderr.contains("KCLI_COMMAND_CONFIG="),
        "{}",
        outside.stderr
    );
    // Started again, it is as secure as before.
    let again = cluster.kcli("dev start").ok();
    assert!(again.stderr.contains("already running"), "{}", again.stderr);
    cluster.kcli("dev wipe --yes").ok();
    assert!(!cluster.path("dev").exists_now(), "the folder is gone");
}

pub(super) fn an_audit_finds_the_batch_that_was_changed_on_one_replica(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    cluster.kcli("topic create t -p 1 -r 3").ok();
    // A drill writes many small batches, and leaves everything as it found it.
    let line =
        "drill kill --topic t --duration 3s --before 1s --rate 100 --target follower --restore";
    let drill = cluster.kcli(&format!("{line} --yes")).ok();
    fields::columns_of_drill_stay(&drill.stdout);
    for how in ["", "--deep", "--fetch"] {
        let same = cluster.kcli(&format!("audit t -o json {how}")).ok();
        assert_eq!(same.json()["partitions"][0]["result"], "same", "{how}");
    }
    cluster.kcli("dev stop 3 --timeout 60s").ok();
    let missing = cluster.kcli("audit t").exits(10);
    assert!(
        missing.stderr.contains("broker 3 was not compared"),
        "{}",
        missing.stderr
    );
    let log = cluster.path("dev/node-3/data/t-0/00000000000000000000.log");
    let changed = change_third_batch(&log);
    cluster.kcli("dev restart 3 --timeout 120s").ok();
    cluster.kcli("cluster health --wait 60s").ok();
    for how in ["", "--fetch"] {
        let found = cluster.kcli(&format!("audit t -o json {how}")).exits(11);
        let difference = &found.json()["partitions"][0]["firstDifference"];
        assert_eq!(difference["offset"], changed, "{}", found.stdout);
        assert_eq!(difference["differs"][0], "checksum", "{}", found.stdout);
        assert_eq!(
            difference["versions"][1]["brokers"][0], 3,
            "{}",
            found.stdout
        );
    }
}

pub(super) fn audit_makes_brokers_repair_the_corrupt_segments_that_it_finds(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    let line = "topic create t --replica-assignment 1:2:3 -c segment.bytes=1048576";
    cluster.kcli(line).ok();
    // The damage is in two chunks of offsets.
    cluster.kcli("perf produce t -n 40000 --size 100").ok();
    cluster.kcli("dev stop 3 --timeout 60s").ok();
    let files = fs::read_dir(cluster.path("dev/node-3/data/t-0")).expect("a log");
    let mut segments: Vec<_> = files.map(|file| file.expect("listed").path()).collect();
    segments.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
    segments.sort();
    let damaged = [&segments[0], &segments[segments.len() - 2]].map(|path| {
        let intact = fs::read(path).expect("a segment");
        let mut bytes = intact.clone();
        bytes[100] ^= 1;
        fs::write(path, bytes).expect("written");
        (path, intact)
    });
    cluster.kcli("dev restart 3 --timeout 120s").ok();
    cluster.kcli("audit t --deep").exits(11);
    for (path, intact) in damaged {
        testkit::eventually(testkit::TIMEOUT, || {
            testkit::ok_if(fs::read(path).is_ok_and(|bytes| bytes == intact), path)
        });
    }
}

pub(super) fn audit_compares_the_records_of_replicas_that_compact_independently(binary: &Path) {
    let cluster = Cluster::new(3);
    let start = cluster.start_line(binary);
    cluster
        .kcli(&format!("{start} -c log.cleaner.backoff.ms=100"))
        .ok();
    cluster.kcli("dev stop 3 --timeout 60s").ok();
    let file = cluster.path("dev/node-3/server.properties");
    let text = fs::read_to_string(&file).expect("written by kcli");
    fs::write(&file, text.replace("backoff.ms=100", "backoff.ms=86400000")).expect("written");
    cluster.kcli("dev restart 3 --timeout 120s").ok();
    let line = "topic create t --replica-assignment 1:2:3 -c cleanup.policy=compact \
                -c segment.ms=1 -c min.cleanable.dirty.ratio=0";
    cluster.kcli(line).ok();
    fs::write(cluster.path("value.txt"), "v\n").expect("written");
    for key in ["a", "a", "a", "b", "c"] {
        cluster
            .kcli(&format!("produce t --key {key} value.txt"))
            .ok();
    }
    let first_segment = |node| cluster.path(&format!("dev/node-{node}/data/t-0/{:020}.log", 0));
    testkit::eventually(testkit::TIMEOUT, || {
        let [compacted, original] = [1, 3].map(|node| fs::read(first_segment(node)).ok());
        testkit::ok_if(compacted != original, "not compacted")
    });
    for how in ["", "--deep", "--fetch"] {
        let same = cluster.kcli(&format!("audit t -o json {how}")).ok();
        assert_eq!(same.json()["partitions"][0]["result"], "same", "{how}");
    }

    // Only broker 3 has the first record. With another key, no later record replaces it.
    cluster.kcli("dev stop 3 --timeout 60s").ok();
    let mut bytes = fs::read(first_segment(3)).expect("a segment");
    let end = BatchHeader::parse(&bytes).expect("a batch").size_in_bytes();
    assert_eq!(bytes[end - 4], b'a');
    bytes[end - 4] = b'z';
    let crc = crc32c(&bytes[21..end]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    fs::write(first_segment(3), bytes).expect("written");
    cluster.kcli("dev restart 3 --timeout 120s").ok();
    let found = cluster.kcli("audit t -o json").exits(11).json();
    let difference = &found["partitions"][0]["firstDifference"];
    assert_eq!(difference["offset"], 0, "{found}");
    assert_eq!(
        difference["differs"][0],
        "record missing without compaction"
    );
}

/// No other replica can lead, so the partition keeps its leader and a full ISR.
pub(super) fn health_reports_the_only_replica_while_its_log_is_damaged(binary: &Path) {
    let cluster = Cluster::start(binary, 1);
    let reports_missing_records = || {
        let health = cluster.kcli("cluster health -o json").exits(10).json();
        let reason = &health["reasons"][0];
        assert_eq!(reason["code"], "recordsMissing", "{health}");
        assert!(
            reason["message"]
                .to_string()
                .contains("t-0 lacks offsets 0-9"),
            "{health}"
        );
    };
    cluster.kcli("topic create t -p 1 -r 1").ok();
    cluster.kcli("perf produce t -n 10 --size 10").ok();
    cluster.kcli("dev stop --timeout 60s").ok();
    let segment = cluster.path("dev/node-1/data/t-0/00000000000000000000.log");
    let intact = fs::read(&segment).expect("a segment");
    fs::write(&segment, &intact[..intact.len() - 1]).expect("written");
    cluster.kcli("dev restart 1 --timeout 120s").ok();
    reports_missing_records();
    fs::write(&segment, intact).expect("written");
    cluster.kcli("cluster health --wait 120s").ok();
}

/// One replica loses the first half of its log: it gets it back if it knows of that, else an audit tells.
pub(super) fn an_audit_tells_lost_records_from_those_that_retention_deletes(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    let line = "topic create t --replica-assignment 1:2:3 -c segment.bytes=1048576";
    cluster.kcli(line).ok();
    cluster.kcli("perf produce t -n 6000 --size 1000").ok();
    cluster.kcli("audit t").ok();
    let partition = cluster.path("dev/node-3/data/t-0");
    cluster.kcli("dev stop 3 --timeout 60s").ok();
    remove_first_half(&partition);
    cluster.kcli("dev restart 3 --timeout 120s").ok();
    cluster.kcli("cluster health --wait 60s").ok();
    cluster.kcli("audit t").ok();
    cluster.kcli("dev stop 3 --timeout 60s").ok();
    remove_first_half(&partition);
    // Without the manifest, the broker believes a checkpoint that hides the loss.
    fs::remove_file(partition.with_file_name("manifest")).expect("removed");
    let names = fs::read_dir(&partition)
        .expect("listed")
        .flatten()
        .map(|file| file.file_name());
    let bases = names.filter_map(|name| name.to_str()?.strip_suffix(".log")?.parse::<i64>().ok());
    let checkpoint = format!("0\n1\nt 0 {}\n", bases.min().expect("a segment"));
    fs::write(
        partition.with_file_name("log-start-offset-checkpoint"),
        checkpoint,
    )
    .expect("written");
    cluster.kcli("dev restart 3 --timeout 120s").ok();
    cluster.kcli("cluster health --wait 60s").ok();
    let lost = cluster.kcli("audit t").exits(10);
    let why = "the missing records are not due for deletion by retention";
    assert!(lost.stderr.contains(why), "{}", lost.stderr);
    // As soon as the leader may delete the same, by size or by age, nothing is wrong.
    for (key, value) in [("retention.bytes", "1000000"), ("retention.ms", "1")] {
        let line = format!("config set topic/t {key}={value}");
        cluster.kcli(&line).ok();
        let explained = cluster.kcli("audit t -o json").ok();
        let partition = &explained.json()["partitions"][0];
        assert_eq!(partition["notCompared"], json!([]), "{partition}");
        assert_eq!(partition["notes"][0]["broker"], 3, "{partition}");
        cluster.kcli(&format!("config unset topic/t {key}")).ok();
        cluster.kcli("audit t").exits(10);
    }
}

pub(super) fn events_are_trimmed_once_a_follower_that_hangs_has_deleted_them_too(binary: &Path) {
    let cluster = Cluster::new(3);
    // So that the follower is not fenced while it hangs.
    let patient = "-c broker.session.timeout.ms=600000";
    let start = format!("{} {patient}", cluster.start_line(binary));
    cluster.kcli(&start).ok();
    let line = "topic create t --replica-assignment 1:2:3";
    cluster.kcli(line).ok();
    cluster.kcli("perf produce t -n 10 --size 10").ok();
    cluster.kcli("dev pause 3").ok();
    let to_leader = format!("-b 127.0.0.1:{}", cluster.base_port());
    let trim = format!("topic trim t --before 5 --yes {to_leader}");
    let late = cluster.kcli(&format!("{trim} --timeout 4s")).exits(3);
    let plain = "deleted on the leader, but not yet confirmed by all replicas";
    assert!(late.stderr.contains(plain), "{}", late.stderr);
    // Nothing is left to delete there, and it is as uncertain as before.
    let late = cluster.kcli(&format!("{trim} --timeout 4s")).exits(3);
    assert!(late.stderr.contains(plain), "{}", late.stderr);
    cluster.kcli("dev resume 3").ok();
    let certain = cluster.kcli(&format!("{trim} --timeout 60s")).ok();
    assert!(
        certain.stdout.contains("nothing to trim"),
        "{}",
        certain.stdout
    );
}

fn remove_first_half(partition: &Path) {
    let files = fs::read_dir(partition).expect("a partition");
    let files = files.map(|file| file.expect("a file").path());
    let base = |file: &Path| file.file_stem()?.to_str()?.parse::<i64>().ok();
    let mut files: Vec<_> = files.filter_map(|it| Some((base(&it)?, it))).collect();
    files.sort();
    let (middle, _) = files[files.len() / 2];
    for (_, file) in files.iter().filter(|(base, _)| *base < middle) {
        fs::remove_file(file).expect("removed");
    }
}

/// Changes a byte of a record and makes the checksum fit. Returns the batch's offset.
fn change_third_batch(log: &Path) -> i64 {
    let mut bytes = fs::read(log).expect("a segment");
    let mut start = 0;
    for _ in 0..2 {
        start += BatchHeader::parse(&bytes[start..])
            .expect("a batch")
            .size_in_bytes();
    }
    let header = BatchHeader::parse(&bytes[start..]).expect("a batch");
    let end = start + header.size_in_bytes();
    bytes[end - 5] ^= 1;
    let crc = crc32c(&bytes[start + 21..end]);
    bytes[start + 17..start + 21].copy_from_slice(&crc.to_be_bytes());
    fs::write(log, bytes).expect("written");
    header.base_offset
}

trait ExistsNow {
    fn exists_now(&self) -> bool;
}

impl<T: AsRef<Path>> ExistsNow for T {
    /// Errors of looking count as a failed test.
    fn exists_now(&self) -> bool {
        self.as_ref().try_exists().expect("can be looked at")
    }
}
