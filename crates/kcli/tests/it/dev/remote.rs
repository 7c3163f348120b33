//! `kcli remote`, `kcli audit --remote` and the health of a cluster whose bucket is a folder.

#![expect(
    clippy::disallowed_methods,
    reason = "the tests change the files of servers"
)]

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::Value;
use testkit::{eventually, ok_if};

use super::fields;
use crate::cluster::{Cluster, METRICS_PORT_OFFSET, Outcome};

const SETTINGS: &str = "-c remote.log.manager.task.interval.ms=50 -c raudal.remote.roll.ms=100 \
    -c raudal.remote.delete.delay.ms=0 -c raudal.remote.backup.interval.ms=100 \
    -c remote.log.manager.task.retry.backoff.ms=100 -c remote.log.manager.task.retry.backoff.max.ms=200";

pub(crate) fn start(binary: &Path, count: u16) -> Cluster {
    let cluster = Cluster::new(count);
    let (line, bucket) = (cluster.start_line(binary), cluster.path("bucket"));
    let url = format!("-c raudal.remote.url=file://{}", bucket.display());
    cluster.kcli(&format!("{line} {url} {SETTINGS}")).ok();
    cluster
        .kcli("topic create t -p 1 -r 1 -c remote.storage.enable=true")
        .ok();
    cluster
}

#[track_caller]
pub(crate) fn until(cluster: &Cluster, line: &str, is_done: impl Fn(&Value) -> bool) -> Outcome {
    eventually(Duration::from_mins(1), || {
        let outcome = cluster.kcli(&format!("{line} -o json"));
        ok_if(is_done(&outcome.json()), outcome)
    })
}

#[track_caller]
fn wait_for(cluster: &Cluster, field: &str, offset: i64) -> Value {
    let status = until(cluster, "remote status t", |status| {
        status["partitions"][0][field] == offset
    });
    status.json()["partitions"][0].take()
}

/// Appends ten records, and waits until the bucket ends at `end`.
pub(crate) fn upload(cluster: &Cluster, end: i64) -> Value {
    cluster.kcli("perf produce t -n 10").ok();
    wait_for(cluster, "tieredEndOffset", end)
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

#[track_caller]
pub(crate) fn fails(cluster: &Cluster, line: &str, status: i32, text: &str) {
    let stderr = cluster.kcli(line).exits(status).stderr;
    assert!(stderr.contains(text), "{stderr}");
}

fn metric(cluster: &Cluster, suffix: &str) -> Option<f64> {
    let page = cluster.http_get(METRICS_PORT_OFFSET, "/metrics", "text/plain");
    let mut samples = page.lines().filter_map(|line| line.split_once(' '));
    samples
        .find(|(name, _)| name.ends_with(suffix))?
        .1
        .parse()
        .ok()
}

/// The backups are overwritten, because the broker would replace removed ones at any time.
fn audit_finds_damaged_metadata_backups(cluster: &Cluster) {
    cluster.kcli("topic create late -p 1 -r 1").ok();
    cluster.kcli("remote flush").ok();
    let mut backups = files(&cluster.path("bucket"));
    backups.retain(|path| path.extension().is_some_and(|kind| kind == "backup"));
    let has_topic = |path: &PathBuf| {
        let bytes = fs::read(path).expect("a backup");
        bytes.windows(4).any(|word| word == b"late")
    };
    let (newer, older): (Vec<_>, Vec<_>) = backups.into_iter().partition(has_topic);
    for (damaged, finding) in [
        (newer, "including the topics late"),
        (older, "has no readable backup"),
    ] {
        for path in damaged {
            fs::write(path, "damaged").expect("written");
        }
        fails(cluster, "audit --remote t", 11, finding);
    }
    cluster.kcli("remote flush").ok();
    cluster.kcli("audit --remote t").ok();
}

pub(crate) fn remote_audit_finds_removed_and_changed_objects(binary: &Path) {
    let cluster = start(binary, 1);
    let audit = "audit --remote t";
    fails(&cluster, audit, 10, "nothing was verified");
    upload(&cluster, 10);
    let status = upload(&cluster, 20);
    let report = cluster.kcli("audit --remote -o json").ok().json()["partitions"][0].take();
    assert_eq!(report["bytes"], status["localBytes"]);
    assert_eq!(report["bytes"], status["remoteBytes"]);
    assert_eq!(report["comparedBatches"], report["batches"]);
    fields::of_lines_stay(
        &cluster,
        "remote.txt",
        &[
            audit,
            "remote check",
            "remote flush",
            "remote status",
            "remote status t",
        ],
    );

    let objects = files(&cluster.path("bucket"));
    let log = objects
        .iter()
        .find(|path| path.ends_with(format!("{:020}.log", 0)))
        .expect("a segment");
    let original = fs::read(log).expect("an object");
    let mut flipped = original.clone();
    flipped[100] ^= 1;
    // With its checksum corrected, only the leader's log shows the change.
    let mut forged = flipped.clone();
    let size = protocol::records::BatchHeader::parse(&forged)
        .expect("a batch")
        .size_in_bytes();
    let crc = protocol::records::crc32c(&forged[21..size]);
    forged[17..21].copy_from_slice(&crc.to_be_bytes());
    for (bytes, finding) in [
        (&flipped[..], "has a wrong checksum"),
        (&forged[..], "differs from the leader's log"),
        (&original[..50], "has 50 bytes instead of"),
    ] {
        fs::write(log, bytes).expect("written");
        fails(&cluster, audit, 11, finding);
    }
    fs::write(log, original).expect("written");
    let manifests = log
        .ancestors()
        .nth(2)
        .expect("a partition")
        .join("manifest");
    for (path, finding) in [
        (log, ".log is missing"),
        (&log.with_extension("aux"), ".aux"),
        (&manifests, "/manifest/"),
    ] {
        fs::rename(path, cluster.path("removed")).expect("moved");
        fails(&cluster, audit, 11, finding);
        fs::rename(cluster.path("removed"), path).expect("moved");
    }

    // A restore would try this manifest first, although it is not committed.
    let uncommitted = manifests.join("99-1");
    fs::write(&uncommitted, "damaged").expect("written");
    fails(&cluster, audit, 11, "/manifest/99-1");
    fs::remove_file(uncommitted).expect("written");
    audit_finds_damaged_metadata_backups(&cluster);

    cluster.kcli("config set topic/t local.retention.ms=1").ok();
    assert_eq!(
        wait_for(&cluster, "localStartOffset", 20)["logStartOffset"],
        0
    );
    let report = cluster.kcli("audit --remote t -o json").ok().json();
    assert_eq!(report["partitions"][0]["comparedBatches"], 0);
    for (time, offset) in [
        ("earliest", 0),
        ("earliest-local", 20),
        ("latest-tiered", 19),
        ("earliest-pending-upload", 20),
    ] {
        let port = cluster.base_port();
        let line = format!(
            "compat run kafka-get-offsets --bootstrap-server 127.0.0.1:{port} --topic t --time {time}"
        );
        assert_eq!(cluster.kcli(&line).ok().stdout, format!("t:0:{offset}\n"));
    }

    fs::remove_file(log).expect("removed");
    let mut stuck = cluster
        .command("consume t --from-beginning -n 1")
        .spawn()
        .expect("started");
    let health = until(&cluster, "cluster health", |health| {
        health["reasons"][0]["code"] == "bucketFailing"
    });
    stuck.kill().and_then(|()| stuck.wait()).expect("ended");
    assert!(health.stdout.contains(".log"), "{}", health.stdout);
}

pub(crate) fn remote_status_and_health_report_an_unwritable_bucket(binary: &Path) {
    let cluster = start(binary, 1);
    upload(&cluster, 10);
    until(&cluster, "remote status", |status| {
        status["metadataBackupAt"].is_i64()
    })
    .ok();
    cluster.kcli("cluster health").ok();

    // Unlike permissions, a file in the folder's place also stops root.
    let (bucket, saved) = (cluster.path("bucket"), cluster.path("saved"));
    fs::write(&saved, "").expect("written");
    let exchange = || {
        let (cwd, flags) = (rustix::fs::CWD, rustix::fs::RenameFlags::EXCHANGE);
        rustix::fs::renameat_with(cwd, &bucket, cwd, &saved, flags).expect("exchanged");
    };
    exchange();
    cluster.kcli("perf produce t -n 10").ok();
    fails(&cluster, "remote check", 10, "broker 1: write:");
    let health = until(&cluster, "cluster health", |health| {
        health["reasons"][0]["code"] == "bucketFailing"
    })
    .exits(10);
    assert!(
        health.stderr.contains("a disk of broker 1 is full in"),
        "{}",
        health.stderr
    );
    let status = cluster.kcli("remote status t -o json").exits(10).json();
    let bytes = |field: &str| status["partitions"][0][field].as_f64();
    let lag = bytes("localBytes")
        .zip(bytes("remoteBytes"))
        .map(|(local, remote)| local - remote);
    assert!(lag > Some(0.0));
    assert_eq!(bytes("lagBytes"), lag);
    assert_eq!(metric(&cluster, "remotecopylagbytes{topic=\"t\"}"), lag);
    assert_eq!(
        metric(&cluster, "remotelogsizebytes{topic=\"t\"}"),
        bytes("remoteBytes")
    );
    assert_eq!(metric(&cluster, "raudal_remote_failing"), Some(1.0));
    assert!(metric(&cluster, "remotecopyerrors_total") > Some(0.0));
    cluster.kcli("audit --remote t").exits(10);

    exchange();
    wait_for(&cluster, "tieredEndOffset", 20);
    cluster.kcli("cluster health --wait 60s").ok();
    for kind in ["bucketFailing", "bucketRecovered"] {
        until(&cluster, &format!("events --kind {kind}"), |events| {
            events.to_string().contains(kind)
        });
    }
}

pub(crate) fn remote_check_finds_brokers_that_do_not_share_the_bucket(binary: &Path) {
    let cluster = Cluster::start(binary, 3);
    for line in ["remote check", "remote status", "audit --remote"] {
        fails(&cluster, line, 1, "the cluster has no bucket");
    }
    assert_eq!(metric(&cluster, "raudal_remote_failing"), None);
    let set_bucket = |node: i32, folder: &str| {
        let path = cluster.path(&format!("dev/node-{node}/server.properties"));
        let mut file = fs::File::options().append(true).open(path).expect("a file");
        writeln!(
            file,
            "raudal.remote.url=file://{}",
            cluster.path(folder).display()
        )
        .expect("written");
        cluster.kcli(&format!("dev restart {node}")).ok();
    };
    set_bucket(1, "one");
    set_bucket(2, "other");
    until(&cluster, "cluster health", |health| {
        let reasons = health["reasons"].as_array().expect("a list");
        let is_lockout = |reason: &Value| {
            reason["message"]
                .to_string()
                .contains("correct raudal.remote.url")
        };
        matches!(&reasons[..], [only] if is_lockout(only))
    });
    fails(
        &cluster,
        "remote check",
        10,
        "broker 1: shared: it does not see the objects of broker 2;",
    );
    fails(
        &cluster,
        "remote check",
        10,
        "broker 3: configuration: the broker has no bucket",
    );
    let mut objects = files(&cluster.path("one"));
    objects.retain(|path| path.iter().any(|part| part == "check"));
    assert!(objects.is_empty(), "{objects:?}");
}

pub(crate) fn remote_commands_require_their_acls(binary: &Path) {
    let cluster = Cluster::new(1);
    cluster
        .kcli(&format!("{} --secure --tiered", cluster.start_line(binary)))
        .ok();
    let admin = |line: &str| format!("--command-config dev/admin.properties {line}");
    let ana = |line: &str| format!("--command-config ana.properties {line}");
    fs::write(cluster.path("password"), "a-password-of-ana\n").expect("written");
    let password = fs::File::open(cluster.path("password")).expect("a file");
    let mut create = cluster.command(&admin("user create ana --password-stdin"));
    assert!(
        create
            .stdin(password)
            .output()
            .expect("kcli runs")
            .status
            .success()
    );
    let settings = fs::read_to_string(cluster.path("dev/admin.properties")).expect("a file");
    let login = "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
                 required username=\"ana\" password=\"a-password-of-ana\";";
    fs::write(
        cluster.path("ana.properties"),
        format!("{settings}\n{login}\n"),
    )
    .expect("written");
    for line in [
        "topic create t",
        "topic create hidden",
        "acl create ana describe topic t",
    ] {
        cluster.kcli(&admin(line)).ok();
    }
    cluster.kcli(&ana("remote status")).exits(4);
    cluster.kcli(&admin("acl create ana describe cluster")).ok();
    assert_eq!(
        cluster.kcli(&ana("remote status -o name")).ok().stdout,
        "t\n"
    );
    cluster.kcli(&ana("remote check")).exits(4);
    cluster.kcli(&ana("audit --remote t")).exits(4);
    cluster.kcli(&admin("remote check")).ok();
}

/// Nothing is uploaded by itself here, because the delays are the defaults.
pub(crate) fn remote_flush_brings_the_recovery_point_up_to_now(binary: &Path) {
    let cluster = Cluster::new(2);
    let (line, bucket) = (cluster.start_line(binary), cluster.path("bucket"));
    cluster
        .kcli(&format!(
            "{line} -c raudal.remote.url=file://{}",
            bucket.display()
        ))
        .ok();
    cluster
        .kcli("topic create t -p 2 -r 2 -c remote.storage.enable=true")
        .ok();
    let mut restorable_at = 0;
    for _ in 0..2 {
        cluster.kcli("perf produce t -n 10").ok();
        cluster.kcli("remote flush").ok();
        let status = cluster.kcli("remote status t -o json").json();
        let partitions = status["partitions"].as_array().expect("a list");
        for partition in partitions
            .iter()
            .filter(|partition| partition["logEndOffset"] != 0)
        {
            assert_eq!(partition["tieredEndOffset"], partition["logEndOffset"]);
        }
        let former = std::mem::replace(
            &mut restorable_at,
            status["restorableAt"].as_i64().expect("a time"),
        );
        assert!(former < restorable_at);
    }
}
