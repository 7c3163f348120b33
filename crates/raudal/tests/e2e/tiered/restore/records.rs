//! Which records a restore brings back.

use std::fs;
use std::process::Stdio;
use std::thread::park_timeout;
use std::time::Duration;

use protocol::messages::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use protocol::records::{BatchBuilder, Compression};
use types::{Clock as _, SystemClock};

use super::{SETTINGS, STOP_UPLOADS, assert_has, format_command, new_dir, restore, url};
use crate::share_delivery::member::{append, eventually};
use crate::tiered::{TIERED, TieredServer};

pub(super) const COPIED: [(&str, &str); 2] = [
    ("remote.storage.enable", "true"),
    ("cleanup.policy", "compact"),
];

/// Appends a record to `jobs`, and waits until the bucket has it.
pub(super) fn put(node: &TieredServer, key: &str, value: Option<&str>) {
    let mut batch = BatchBuilder::new(Compression::None);
    let now_ms = SystemClock::new().wall_ms();
    let appended = batch.append(now_ms, Some(key.as_bytes()), value.map(str::as_bytes), &[]);
    appended.expect("it fits");
    assert_eq!(append(&node.client, batch, None), 0);
    node.await_bucket(&["jobs"]);
}

#[test]
fn after_the_loss_of_every_disk_partitions_come_online_with_the_records_of_the_bucket() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.create_topic("local", &[]);
    node.fill("jobs", &["deleted", "a"]);
    node.fill("jobs", &["b"]);
    let deletion = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: "jobs".into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: 0,
                offset: 1,
            }],
        }],
        timeout_ms: 30_000,
    };
    assert_eq!(
        node.client.ask(&deletion, 2).topics[0].partitions[0].error_code,
        0
    );
    node.configure("jobs", &STOP_UPLOADS);
    node.await_bucket(&[]);
    assert_eq!(node.client.produce("jobs", &["lost"]), Ok(3));
    assert_eq!(node.client.produce("local", &["lost"]), Ok(0));

    let (node, report) = node.lose_and_restore(&[]);
    assert_has(&report, "jobs-0 tiered 1 3 ");
    assert_has(&report, "have survived: local Next steps");
    assert_eq!(node.restored_values("jobs"), ["a", "b"]);
    assert_eq!(node.restored_values("local"), [""; 0]);
    assert_eq!(node.client.produce("jobs", &["c"]), Ok(3));
}

#[test]
fn a_key_whose_tombstone_was_compacted_away_stays_deleted() {
    let node = TieredServer::start(&[&SETTINGS[..], &["log.cleaner.backoff.ms=50"]].concat());
    let eager = [
        ("delete.retention.ms", "0"),
        ("min.cleanable.dirty.ratio", "0"),
    ];
    node.create_topic("jobs", &[COPIED, eager].concat());
    put(&node, "kept", Some("kept"));
    put(&node, "gone", Some("gone"));
    put(&node, "gone", None);
    eventually(|| {
        put(&node, "last", Some("last"));
        (node.consume("jobs", 0)[1] == "last").then_some(())
    });
    put(&node, "last", Some("last"));

    let (node, report) = node.lose_and_restore(&[]);
    assert_has(&report, "jobs-0 copied 0 ");
    let mut values = node.restored_values("jobs");
    values.dedup();
    // The copy may be less compacted than the log was, but never has the record without its tombstone.
    let allowed = [
        &["kept", "last"][..],
        &["kept", "", "last"],
        &["kept", "gone", "", "last"],
    ];
    assert!(
        allowed.iter().any(|allowed| values == *allowed),
        "{values:?}"
    );
}

#[test]
fn a_restore_completes_after_kills_during_the_format_and_during_the_download() {
    let node = TieredServer::start(&[&SETTINGS[..], &["log.cleaner.enable=false"]].concat());
    node.create_topic("jobs", &COPIED);
    for key in ["a", "b", "c"] {
        put(&node, key, Some(key));
    }
    let last_segment = node.objects("log").pop().expect("uploaded");
    node.server.kill();
    let (dir, bucket) = (new_dir(), node.bucket);

    // Each attempt gets further, on whatever the ones before it have left.
    let mut lifetime = Duration::from_millis(5);
    loop {
        let mut command = format_command(&dir, &bucket, &[&url(&bucket)]);
        let mut child = command.stdout(Stdio::null()).spawn().expect("it runs");
        park_timeout(lifetime);
        child.kill().expect("killed");
        if child.wait().expect("it ends").code().is_some() {
            break;
        }
        lifetime += lifetime / 10;
    }
    let again = restore(&dir, &bucket, &[&url(&bucket)]);
    assert_has(&again.expect_err("restored already"), "has metadata");

    // With a corrupt last segment, the download stops halfway.
    let contents = fs::read(&last_segment).expect("uploaded");
    fs::write(&last_segment, vec![0; contents.len()]).expect("written");
    let node = TieredServer::start_restored(dir, bucket, &[]);
    eventually(|| {
        node.local_segments()
            .find(|file| file.metadata().is_ok_and(|found| found.len() > 0))
    });
    assert_ne!(node.fetch("jobs", 0).error_code, 0);
    node.server.kill();
    fs::write(last_segment, contents).expect("written");
    let node = TieredServer::start_restored(node.dir, node.bucket, &[]);
    assert_eq!(node.restored_values("jobs"), ["a", "b", "c"]);
}

#[test]
fn a_file_from_before_a_topic_was_tiered_restores_it_from_the_bucket_and_the_surviving_disk() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &[]);
    node.await_bucket(&[]);
    node.back_up("old.backup");
    node.configure("jobs", &TIERED);
    node.fill("jobs", &["remote"]);
    node.configure("jobs", &STOP_UPLOADS);
    let generation = node.await_bucket(&[]);
    assert_eq!(node.client.produce("jobs", &["local"]), Ok(1));
    node.server.kill();
    fs::remove_dir_all(node.dir.path().join("data/quorum")).expect("it exists");

    let without = ["old.backup", "--override", "raudal.remote.url="];
    let refusal = restore(&node.dir, &node.bucket, &without);
    assert_has(&refusal.expect_err("no bucket"), "set raudal.remote.url");
    let refusal = restore(&node.dir, &node.bucket, &["old.backup"]);
    assert_has(
        &refusal.expect_err("outdated"),
        "the bucket has newer metadata",
    );
    let confirmed = ["old.backup", "--generation", &generation];
    let report = restore(&node.dir, &node.bucket, &confirmed).expect("restored");
    assert_has(&report, "cleanup.policy of: jobs");
    let node = TieredServer::start_restored(node.dir, node.bucket, &[]);
    node.await_bucket(&["jobs"]);
    assert_eq!(node.restored_values("jobs"), ["remote", "local"]);
    let again = restore(
        &new_dir(),
        &node.bucket,
        &[&node.dir.path().join("old.backup").to_string_lossy()],
    );
    assert_has(&again.expect_err("a later generation"), "--generation");
}

#[test]
fn a_file_in_which_tiering_is_disabled_restores_only_what_was_uploaded_after_it() {
    let node =
        TieredServer::start(&[&SETTINGS[..], &["raudal.remote.delete.delay.ms=600000"]].concat());
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["deleted"]);
    node.configure(
        "jobs",
        &[
            ("remote.storage.enable", "false"),
            ("remote.log.delete.on.disable", "true"),
        ],
    );
    node.await_offset("jobs", crate::tiered::EARLIEST, 1);
    node.back_up("old.backup");
    let file = node.dir.path().join("old.backup");
    let args = [
        &*file.to_string_lossy(),
        "--generation",
        &node.await_bucket(&[]),
    ];
    let report = || restore(&new_dir(), &node.bucket, &args).expect("restored");
    assert_has(&report(), "have survived: jobs Next steps");
    node.configure("jobs", &TIERED);
    node.fill("jobs", &["kept"]);
    assert_has(&report(), "jobs-0 tiered 1 2 ");
}
