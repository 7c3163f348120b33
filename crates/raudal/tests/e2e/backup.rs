//! `raudal backup` and `raudal format --restore` on a node of its own. Clusters are restored in `tests/cluster`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Output;

use protocol::messages::find_coordinator::FindCoordinatorRequest;
use storage::disk::{Disk as _, RealDisk};
use tempfile::TempDir;
use testkit::eventually;

use crate::job_queue::{JobQueue, QUEUE};
use crate::support::{Client, Server, run, write};

const TEXT: &str = "listeners=PLAINTEXT://localhost:0\nlog.dirs=data\n";

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// A folder with a node that has run, its configuration, and a backup of it.
fn node() -> (TempDir, &'static str) {
    let dir = TempDir::new().expect("a folder");
    let file = write(dir.path(), TEXT);
    let server = Server::start(dir.path(), &[file]);
    let output = run(dir.path(), &["backup", "-c", file, "metadata.backup"]);
    assert!(output.status.success(), "{}", said(&output));
    assert_eq!(server.stop(), 0);
    (dir, file)
}

fn restore(dir: &Path, file: &str, backup: &str) -> Output {
    run(dir, &["format", "-c", file, "--restore", backup])
}

#[test]
fn a_backup_is_for_its_owner_alone_and_never_takes_the_place_of_another() {
    let (dir, file) = node();
    let path = dir.path().join("metadata.backup");
    let mode = fs::metadata(&path).expect("is there").permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    let before = fs::read(&path).expect("readable");
    let again = run(dir.path(), &["backup", "-c", file, "metadata.backup"]);
    assert!(!again.status.success());
    assert!(
        said(&again).contains("never overwritten"),
        "{}",
        said(&again)
    );
    assert_eq!(fs::read(&path).expect("readable"), before);
    fs::create_dir(dir.path().join("backups")).expect("made");
    let into_folder = run(dir.path(), &["backup", "-c", file, "backups"]);
    assert!(into_folder.status.success(), "{}", said(&into_folder));
    let names = fs::read_dir(dir.path().join("backups")).expect("a folder");
    let names: Vec<_> = names.map(|it| it.expect("readable").file_name()).collect();
    assert_eq!(names.len(), 1);
    assert!(names[0].to_string_lossy().ends_with(".backup"), "{names:?}");
}

#[test]
fn a_node_that_lost_its_metadata_is_the_same_cluster_after_a_restore() {
    let (dir, file) = node();
    let meta = dir.path().join("data/meta.properties");
    let cluster_id = |text: &str| {
        let mut lines = text.lines().filter(|line| line.starts_with("cluster.id="));
        lines.next().expect("a cluster").replace("cluster.id=", "")
    };
    let before = cluster_id(&fs::read_to_string(&meta).expect("is there"));
    fs::remove_dir_all(dir.path().join("data/quorum")).expect("is there");
    let output = restore(dir.path(), file, "metadata.backup");
    assert!(output.status.success(), "{}", said(&output));
    for _ in 0..2 {
        let server = Server::start(dir.path(), &[file]);
        assert_eq!(server.started["cluster_id"], before.as_str());
        assert_eq!(server.stop(), 0);
    }
}

#[test]
fn records_set_aside_after_an_older_backup_are_back_with_the_newer_one() {
    let (dir, file) = node();
    let server = Server::start(dir.path(), &[file]);
    let client = Client::connect(server.port());
    assert_eq!(client.create_topic("later", 1), 0);
    assert_eq!(client.produce("later", &["kept"]), Ok(0));
    let output = run(dir.path(), &["backup", "-c", file, "newer.backup"]);
    assert!(output.status.success(), "{}", said(&output));
    assert_eq!(server.stop(), 0);
    let restored = |backup| {
        fs::remove_dir_all(dir.path().join("data/quorum")).expect("is there");
        let output = restore(dir.path(), file, backup);
        assert!(output.status.success(), "{}", said(&output));
        Server::start(dir.path(), &[file])
    };
    assert_eq!(restored("metadata.backup").stop(), 0);
    assert!(dir.path().join("data/later-0-stray").is_dir());
    let server = restored("newer.backup");
    let client = Client::connect(server.port());
    // It has a leader once the broker has told what it has.
    let next = eventually(testkit::TIMEOUT, || client.produce("later", &["next"]));
    assert_eq!(next, 1);
    assert_eq!(server.stop(), 0);
}

/// Fills a queue, and restores a backup from before or after the cluster's first share group.
fn restored_queue(dir: &Path, backup: &str) -> Server {
    let quick = "offsets.topic.num.partitions=1\nshare.coordinator.state.topic.num.partitions=1\n\
                 group.share.assignment.interval.ms=0\n";
    let file = write(dir, &format!("{TEXT}{quick}"));
    let back_up = |name| assert!(run(dir, &["backup", "-c", file, name]).status.success());
    let server = Server::start(dir, &[file]);
    let queue = JobQueue::at(server.port()).create();
    // This creates `__consumer_offsets`.
    let find = FindCoordinatorRequest {
        coordinator_keys: vec!["any".into()],
        ..FindCoordinatorRequest::default()
    };
    eventually(testkit::TIMEOUT, || {
        let code = Client::connect(server.port()).ask(&find, 6).coordinators[0].error_code;
        testkit::ok_if(code == 0, code)
    });
    back_up("before");
    queue.begin();
    back_up("after");
    assert_eq!(server.stop(), 0);
    let server = Server::start(dir, &[file]);
    JobQueue::at(server.port()).proceed();
    assert_eq!(server.stop(), 0);
    fs::remove_dir_all(dir.join("data/quorum")).expect("is there");
    let output = restore(dir, file, backup);
    assert!(output.status.success(), "{}", said(&output));
    Server::start(dir, &[file])
}

#[test]
fn a_queue_delivers_only_its_open_jobs_after_a_metadata_restore() {
    let dir = TempDir::new().expect("a folder");
    let server = restored_queue(dir.path(), "after");
    JobQueue::at(server.port()).assert_delivers(QUEUE, &[4, 7], &[7]);
}

#[test]
fn a_queue_whose_state_a_metadata_restore_has_lost_starts_at_the_log_start() {
    let dir = TempDir::new().expect("a folder");
    let mut server = restored_queue(dir.path(), "before");
    let lost = "the state of a share partition was lost";
    while server.log.iter().filter(|line| line.contains(lost)).count() < 2 {
        server.wait_for(lost);
    }
    let all = [0, 1, 2, 3, 4, 5, 6, 7];
    JobQueue::at(server.port()).assert_delivers(QUEUE, &all, &all);
}

#[test]
fn what_must_not_be_restored_is_refused_and_nothing_changes() {
    let (dir, file) = node();
    let here = dir.path();
    let refused = restore(here, file, "metadata.backup");
    assert_eq!(refused.status.code(), Some(5));
    assert!(
        said(&refused).contains("data/quorum has metadata"),
        "{}",
        said(&refused)
    );

    let moved = RealDisk.rename(&here.join("data/quorum"), &here.join("former"));
    moved.expect("is there");
    let whole = fs::read(here.join("metadata.backup")).expect("readable");
    fs::write(here.join("cut"), &whole[..whole.len() - 1]).expect("written");
    let mut newer = whole.clone();
    let level = b"raudal.version=";
    let at = whole
        .windows(level.len())
        .position(|it| it == level)
        .expect("in the head");
    newer[at + level.len()] ^= 1;
    fs::write(here.join("damaged"), newer).expect("written");
    for (backup, why) in [
        ("cut", "it is truncated"),
        ("damaged", "it is damaged"),
        ("server.properties", "it is not a metadata backup"),
        ("missing", "cannot be read"),
    ] {
        let refused = restore(here, file, backup);
        assert!(!refused.status.success());
        assert!(
            said(&refused).contains(&format!("{backup}: {why}")),
            "{}",
            said(&refused)
        );
        let store = here.join("data/quorum").try_exists();
        assert!(!store.expect("can be looked for"));
    }

    let meta = here.join("data/meta.properties");
    let text = fs::read_to_string(&meta).expect("is there");
    fs::write(&meta, text.replace("cluster.id=", "cluster.id=other")).expect("written");
    let refused = restore(here, file, "metadata.backup");
    assert_eq!(refused.status.code(), Some(5));
    assert!(
        said(&refused).contains("belongs to cluster other"),
        "{}",
        said(&refused)
    );
}

#[test]
fn a_backup_from_the_disk_has_the_time_of_the_last_write_and_tells_its_offset() {
    const WRITTEN_MS: i64 = 1_700_000_000_000;
    let (dir, file) = node();
    let store = dir.path().join("data/quorum/voter");
    let snapshots = fs::read_dir(store.join("snapshots")).into_iter().flatten();
    let snapshots = snapshots.map(|entry| entry.expect("readable").path());
    for path in snapshots.chain([store.join("log")]) {
        let opened = RealDisk.open(&path).expect("is there");
        opened.set_modified_ms(WRITTEN_MS).expect("set");
    }
    let output = run(
        dir.path(),
        &["backup", "-c", file, "--from-disk", "old.backup"],
    );
    assert!(output.status.success(), "{}", said(&output));
    let bytes = fs::read(dir.path().join("old.backup")).expect("readable");
    let text = String::from_utf8_lossy(&bytes);
    let value = |key| {
        text.lines()
            .find_map(|line| line.strip_prefix(key))
            .expect("in the head")
    };
    assert_eq!(value("taken.ms="), WRITTEN_MS.to_string());
    let told = String::from_utf8_lossy(&output.stdout);
    let expected = format!(
        "as of 2023-11-14T22:13:20Z; metadata offset: {},",
        value("metadata.offset=")
    );
    assert!(told.contains(&expected), "{told}");
}

#[test]
fn a_node_restored_into_an_empty_folder_does_not_report_another_version() {
    let (dir, file) = node();
    fs::remove_dir_all(dir.path().join("data")).expect("is there");
    let output = restore(dir.path(), file, "metadata.backup");
    assert!(output.status.success(), "{}", said(&output));
    let mut server = Server::start(dir.path(), &[file]);
    server.signal("TERM");
    server.wait_for("stopped");
    let log = server.log.join("\n");
    assert!(!log.contains("version has changed"), "{log}");
}
