//! Copies of a cluster's disk, and a replaced cluster, beside the owner of the bucket.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;
use tiering::queries::RemoteBrokerStatus;
use tiering::restore_queries::BucketTakeOverQuery;
use tokio::runtime::Runtime;

use super::deleted_topics::{anonymous, delete};
use super::{SETTINGS, assert_has, new_dir, restore, url};
use crate::share_delivery::member::eventually;
use crate::tiered::{EARLIEST_LOCAL, TIERED, TieredServer, files_below};

fn copy_of(dir: &Path) -> TempDir {
    let copy = new_dir();
    let mut command = Command::new("cp");
    let copied = command
        .arg("-R")
        .arg(dir.join("."))
        .arg(copy.path())
        .status();
    assert!(copied.expect("it runs").success());
    copy
}

impl TieredServer {
    /// Sends a request without fields.
    pub(super) fn ask(&self, subject: &str) -> Result<Value, String> {
        let response = async { anonymous(self).await.ask(1, subject, &()).await };
        let result = Runtime::new().expect("a runtime").block_on(response);
        result.map_err(|error| error.to_string())
    }

    fn remote_status(&self) -> RemoteBrokerStatus {
        let status = self.ask(RemoteBrokerStatus::SUBJECT).expect("a response");
        serde_json::from_value(status).expect("a status")
    }

    #[track_caller]
    pub(in crate::tiered) fn await_lockout(&self, reason: &str) {
        eventually(|| {
            self.remote_status()
                .error
                .filter(|error| error.contains(reason))
        });
    }

    pub(super) fn take_over(&self, force: bool) -> Result<(), String> {
        let generation = self.remote_status().generation.expect("a generation");
        let query = BucketTakeOverQuery { generation, force };
        let taken = async {
            anonymous(self)
                .await
                .ask(1, BucketTakeOverQuery::SUBJECT, &query)
                .await
        };
        let result = Runtime::new().expect("a runtime").block_on(taken);
        result.map_err(|error| error.to_string())
    }

    /// Starts another server on the same bucket, which this one keeps.
    fn start_beside(&self, dir: TempDir, overrides: &[&str]) -> Self {
        let bucket = format!("raudal.remote.url={}", url(&self.bucket));
        Self::start_in(
            dir,
            new_dir(),
            &[&SETTINGS[..], &[&bucket], overrides].concat(),
        )
    }

    fn all_objects(&self) -> Vec<PathBuf> {
        let mut files = files_below(self.bucket.path());
        files.sort_unstable();
        files
    }
}

/// A server with one record in the bucket, and a snapshot of its disk.
fn server_and_snapshot() -> (TieredServer, TempDir) {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.await_bucket(&["jobs"]);
    node.server.kill();
    let snapshot = copy_of(node.dir.path());
    (
        TieredServer::start_in(node.dir, node.bucket, &SETTINGS),
        snapshot,
    )
}

#[test]
fn a_started_snapshot_leaves_the_bucket_alone_until_it_is_forced_to_take_over() {
    let (live, snapshot) = server_and_snapshot();
    live.fill("jobs", &["b"]);
    let segments = live.objects("log");
    let copy = live.start_beside(snapshot, &["raudal.remote.purge.delay.ms=0"]);
    copy.await_lockout("another copy of this cluster");
    copy.create_topic("new", &TIERED);
    eventually(|| copy.client.produce("new", &["x"]).ok());
    let runtime = Runtime::new().expect("a runtime");
    runtime.block_on(async { delete(&anonymous(&copy).await, "jobs").await });
    // The segment has been due for an upload since it was closed.
    eventually(|| (copy.remote_status().lag_bytes > 0).then_some(()));
    assert_has(&copy.take_over(false).expect_err("refused"), "--force");
    assert_eq!(live.objects("log"), segments);
    assert_eq!(copy.list_offset("new", EARLIEST_LOCAL).offset, 0);
    live.fill("jobs", &["c"]);
    assert_eq!(live.consume("jobs", 0), ["a", "b", "c"]);

    copy.take_over(true).expect("taken over");
    copy.await_offset("new", EARLIEST_LOCAL, 1);
    assert_eq!(copy.consume("new", 0), ["x"]);
    eventually(|| live.client.produce("jobs", &["d"]).ok());
    live.await_lockout("has taken over the bucket");
}

#[test]
fn a_cluster_at_other_addresses_writes_nothing_until_it_takes_over() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.server.kill();
    let moved = [&SETTINGS[..], &["listeners=PLAINTEXT://127.0.0.1:0"]].concat();
    let node = TieredServer::start_in(node.dir, node.bucket, &moved);
    node.await_lockout("may be a copy of the one at localhost");
    let objects = node.all_objects();
    eventually(|| node.client.produce("jobs", &["b"]).ok());
    eventually(|| (node.remote_status().lag_bytes > 0).then_some(()));
    assert_eq!(node.all_objects(), objects);

    node.take_over(false).expect("taken over");
    node.await_offset("jobs", EARLIEST_LOCAL, 2);
    node.await_bucket(&["jobs"]);
    let (node, _) = node.lose_and_restore(&[]);
    assert_eq!(node.restored_values("jobs"), ["a", "b"]);
}

#[test]
fn a_take_over_is_refused_if_the_original_has_written_since_the_restore() {
    let original = TieredServer::start(&SETTINGS);
    original.create_topic("jobs", &TIERED);
    original.fill("jobs", &["a"]);
    original.await_bucket(&["jobs"]);
    let dir = new_dir();
    restore(&dir, &original.bucket, &[&url(&original.bucket)]).expect("restored");
    let markers = original.objects("owner");
    original.fill("jobs", &["b"]);
    original.fill("jobs", &["c"]);
    eventually(|| {
        original
            .objects("owner")
            .iter()
            .all(|marker| !markers.contains(marker))
            .then_some(())
    });
    let restored = TieredServer::start_restored(dir, new_dir(), &[]);
    eventually(|| (!restored.remote_status().is_locked_out).then_some(()));
    assert_has(
        &restored.take_over(false).expect_err("refused"),
        "since the restore",
    );
    original.fill("jobs", &["d"]);

    restored.take_over(true).expect("taken over");
    let original = original.restart(&SETTINGS);
    original.await_lockout("has taken over the bucket");
}

#[test]
fn lost_markers_and_metadata_backups_are_written_again() {
    let node = TieredServer::start(&SETTINGS);
    node.create_topic("jobs", &TIERED);
    node.fill("jobs", &["a"]);
    node.await_bucket(&["jobs"]);
    for object in [node.objects("backup"), node.objects("owner")].concat() {
        // The broker also deletes old markers.
        drop(fs::remove_file(object));
    }
    node.fill("jobs", &["b"]);
    node.await_bucket(&["jobs"]);
    let (node, _) = node.lose_and_restore(&[]);
    assert_eq!(node.restored_values("jobs"), ["a", "b"]);
}
