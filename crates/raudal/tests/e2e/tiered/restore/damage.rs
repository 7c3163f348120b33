//! A restore from a bucket in which objects are missing or damaged.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use tempfile::TempDir;
use tiering::queries::RemoteBrokerStatus;
use tiering::restore_queries::WRITE_RESTORE_POINTS_SUBJECT;

use super::clients::begin;
use client::admin::Election;
use tokio::runtime::Runtime;
use types::TopicPartition;

use super::deleted_topics::anonymous;
use super::records::{COPIED, put};
use super::{SETTINGS, assert_has, new_dir, restore, url};
use crate::share_delivery::member::eventually;
use crate::tiered::{TIERED, TieredServer, files_below};

const ACCEPT: &str = "--accept-data-loss";
const REPAIR_FAILED: &str = "a step of tiered storage failed and will be retried";

fn settings() -> Vec<&'static str> {
    [&SETTINGS[..], &["log.cleaner.enable=false"]].concat()
}

/// The log line, which may precede the end of the server's start.
fn await_failed_repair(node: &mut TieredServer) -> String {
    let earlier = node
        .server
        .log
        .iter()
        .find(|line| line.contains(REPAIR_FAILED))
        .cloned();
    earlier.unwrap_or_else(|| node.server.wait_for(REPAIR_FAILED).to_string())
}

#[test]
fn a_copied_partition_loses_only_its_damaged_segments_and_exposes_no_aborted_record() {
    let node = TieredServer::start(&settings());
    // The size limit keeps segments from being merged in the bucket.
    let unmerged = [
        ("cleanup.policy", "compact,delete"),
        ("retention.bytes", "1000"),
    ];
    node.create_topic("jobs", &[COPIED[0], unmerged[0], unmerged[1]]);
    for (value, marker) in [("aborted", 1), ("committed", 3)] {
        let mut end = begin(&node, value);
        end.committed = value == "committed";
        let segment = node
            .dir
            .path()
            .join(format!("data/jobs-0/{marker:020}.log"));
        eventually(|| segment.is_file().then_some(()));
        assert_eq!(node.client.ask(&end, 5).error_code, 0);
        node.await_offset("jobs", -1, marker + 1);
        node.await_bucket(&["jobs"]);
    }
    // The last segment has a leader epoch of its own.
    let node = node.restart(&settings());
    node.await_offset("jobs", -1, 4);
    put(&node, "last", Some("lost"));
    fs::remove_file(&node.objects("aux")[4]).expect("uploaded");
    fs::write(&node.objects("log")[1], "cut").expect("written");

    let refusal = restore(&new_dir(), &node.bucket, &[&url(&node.bucket)]).expect_err("damaged");
    for part in [
        "jobs-0: offsets 1 to 1",
        "1.log has 3 bytes",
        "jobs-0: offsets 4 to 4",
        "4.aux is missing",
        ACCEPT,
    ] {
        assert_has(&refusal, part);
    }
    let (node, report) = node.lose_and_restore(&[ACCEPT]);
    assert_has(&report, "jobs-0: offsets 1 to 1");
    assert_eq!(node.restored_values("jobs"), ["committed"]);
    assert_eq!(node.fetch("jobs", 0).last_stable_offset, 5);
}

#[test]
fn a_tiered_partition_comes_online_without_its_last_index() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.fill("jobs", &["lost"]);
    node.await_bucket(&[]);
    fs::remove_file(&node.objects("aux")[1]).expect("uploaded");

    let (node, _) = node.lose_and_restore(&[ACCEPT]);
    assert_eq!(eventually(|| node.client.produce("jobs", &["b"]).ok()), 2);
    assert_eq!(node.consume("jobs", 2), ["b"]);
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "the bucket is not a log directory"
)]
fn an_unmounted_bucket_is_not_taken_for_missing_objects() {
    let node = TieredServer::start(&settings());
    node.create_topic("jobs", &COPIED);
    put(&node, "a", Some("a"));
    node.server.kill();
    let (dir, bucket, away) = (new_dir(), node.bucket, new_dir());
    restore(&dir, &bucket, &[&url(&bucket), ACCEPT]).expect("restored");
    let first_folder = |path| {
        fs::read_dir(path)
            .expect("a folder")
            .flatten()
            .next()
            .expect("a folder")
            .path()
    };
    let generation = first_folder(first_folder(bucket.path().to_owned()));
    fs::rename(&generation, away.path().join("generation")).expect("moved");

    let mut node = TieredServer::start_restored(dir, bucket, &[]);
    await_failed_repair(&mut node);
    fs::rename(away.path().join("generation"), generation).expect("moved");
    assert_eq!(node.restored_values("jobs"), ["a"]);
}

#[test]
fn a_replica_keeps_the_records_that_a_damaged_copy_lacks() {
    let node = TieredServer::start(&settings());
    node.create_topic("jobs", &COPIED);
    put(&node, "a", Some("a"));
    assert_eq!(node.server.stop(), 0);
    let older = new_dir();
    let mut copy = Command::new("cp");
    copy.arg("-r")
        .arg(node.dir.path().join("data"))
        .arg(older.path());
    assert!(copy.status().expect("it runs").success());
    fs::remove_dir_all(older.path().join("data/quorum")).expect("it exists");
    let node = TieredServer::start_in(node.dir, node.bucket, &settings());
    node.await_offset("jobs", -1, 1);
    put(&node, "b", Some("b"));
    let first = node.objects("log").remove(0);
    node.server.kill();
    let contents = fs::read(&first).expect("uploaded");
    fs::remove_file(&first).expect("uploaded");

    restore(&older, &node.bucket, &[&url(&node.bucket), ACCEPT]).expect("restored");
    let mut node = TieredServer::start_restored(older, node.bucket, &[]);
    assert_has(
        &await_failed_repair(&mut node),
        "only this replica has records",
    );
    fs::write(first, contents).expect("written");
    assert_eq!(node.restored_values("jobs"), ["a", "b"]);
}

/// A stopped server with two segments of a copied topic, and the name and contents of the first, which is removed.
fn without_first_segment() -> (TempDir, TempDir, PathBuf, Vec<u8>) {
    let node = TieredServer::start(&settings());
    node.create_topic("jobs", &COPIED);
    put(&node, "a", Some("a"));
    put(&node, "b", Some("b"));
    let first = node.objects("log").remove(0);
    node.server.kill();
    let contents = fs::read(&first).expect("uploaded");
    fs::remove_file(&first).expect("uploaded");
    (node.dir, node.bucket, first, contents)
}

#[test]
fn a_segment_that_is_lost_after_the_format_is_not_skipped_unless_that_was_accepted() {
    let (_, bucket, first, contents) = without_first_segment();
    let dir = new_dir();
    fs::write(&first, &contents).expect("written");
    restore(&dir, &bucket, &[&url(&bucket)]).expect("restored");
    fs::remove_file(&first).expect("written");

    let mut node = TieredServer::start_restored(dir, bucket, &[]);
    assert_has(&await_failed_repair(&mut node), "0.log");
    fs::write(first, contents).expect("written");
    assert_eq!(node.restored_values("jobs"), ["a", "b"]);
}

#[test]
fn a_take_over_does_not_accept_the_loss_of_a_segment() {
    let (dir, bucket, first, contents) = without_first_segment();
    fs::remove_dir_all(dir.path().join("data/jobs-0")).expect("it exists");
    let moved = [&settings()[..], &["listeners=PLAINTEXT://127.0.0.1:0"]].concat();
    let mut node = TieredServer::start_in(dir, bucket, &moved);
    await_failed_repair(&mut node);
    node.await_lockout("may be a copy");

    node.take_over(true).expect("taken over");
    // The new generation repeats the repair.
    node.server
        .wait_for("restoring the log from the bucket before leading");
    node.await_lockout("0.log");
    fs::write(first, contents).expect("written");
    // The killed broker may have had records beyond those of the bucket, which only an operator can give up.
    let (runtime, jobs) = (
        Runtime::new().expect("a runtime"),
        [TopicPartition::new("jobs", 0)],
    );
    let admin = runtime.block_on(anonymous(&node));
    eventually(|| {
        let mut elected = runtime
            .block_on(admin.elect_leaders(Election::Unclean, Some(&jobs)))
            .ok()?;
        elected.pop()?.1.ok()
    });
    assert_eq!(node.restored_values("jobs"), ["a", "b"]);
}

#[test]
fn a_restore_reports_a_lost_manifest_and_a_flush_replaces_it() {
    let overrides = [&settings()[..], &["raudal.remote.delete.delay.ms=600000"]].concat();
    let node = TieredServer::start(&overrides);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.await_bucket(&["jobs"]);
    let manifests = node.objects("log")[0].with_file_name("../manifest");
    let older = files_below(&manifests);
    node.fill("jobs", &["b"]);
    node.ask(WRITE_RESTORE_POINTS_SUBJECT).expect("written");
    for newer in files_below(&manifests)
        .iter()
        .filter(|path| !older.contains(path))
    {
        fs::remove_file(newer).expect("uploaded");
    }
    let report = || restore(&new_dir(), &node.bucket, &[&url(&node.bucket)]);
    assert_has(
        &report().expect_err("refused"),
        "offsets 1 to 1: they were uploaded",
    );

    node.ask(RemoteBrokerStatus::FLUSH_SUBJECT)
        .expect("started");
    assert_has(&eventually(|| report().ok()), "jobs-0 tiered 0 2 ");
}
