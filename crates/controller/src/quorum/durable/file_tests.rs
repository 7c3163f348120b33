//! The store on disk: what comes back, and what is refused.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::channel;

use storage::disk::{FaultDisk, RealDisk};
use types::clock::ManualClock;

use super::*;
use crate::quorum::testing::{directory_id, entry, identity, log_id, snapshot};

fn formatted() -> tempfile::TempDir {
    let parent = tempfile::tempdir().expect("a folder");
    FileStore::format(&RealDisk, &dir(&parent), &identity(1)).expect("an empty folder");
    parent
}

fn dir(parent: &tempfile::TempDir) -> std::path::PathBuf {
    parent.path().join("quorum")
}

fn open(dir: &Path) -> (FileStore, RecoveredStore) {
    FileStore::open(Arc::new(RealDisk), dir, &identity(1)).expect("an intact store")
}

/// Submits and waits until it is durable.
pub(super) fn submit(store: &FileStore, operation: StoreOperation) -> io::Result<()> {
    let (done, finished) = channel();
    store.submit(
        operation,
        Box::new(move |result| done.send(result).expect("a waiter")),
    );
    finished.recv().expect("an answer")
}

fn append(store: &FileStore, term: u64, indexes: std::ops::Range<u64>) {
    let entries = indexes.map(|index| entry(term, index, 300)).collect();
    submit(store, StoreOperation::Append(entries)).expect("a healthy disk");
}

fn indexes(recovered: &RecoveredStore) -> Vec<u64> {
    recovered.entries.iter().map(|e| e.log_id.index).collect()
}

#[test]
fn everything_that_was_submitted_comes_back() {
    let parent = formatted();
    let (store, empty) = open(&dir(&parent));
    assert!(empty.vote.is_none() && empty.last_log_id().is_none());
    submit(&store, StoreOperation::SaveVote(Vote::new(3, 1))).expect("a healthy disk");
    append(&store, 1, 0..10);
    let truncate = StoreOperation::Truncate {
        from: 8,
        last_log_id: Some(log_id(1, 7)),
    };
    submit(&store, truncate).expect("a healthy disk");
    append(&store, 3, 8..9);
    store
        .save_snapshot(&snapshot(1, 4, b"records"))
        .expect("a healthy disk");
    submit(&store, StoreOperation::PurgeUpTo(log_id(1, 3))).expect("a healthy disk");
    submit(&store, StoreOperation::SaveCommitted(Some(log_id(1, 6)))).expect("a healthy disk");
    drop(store);

    let (_store, recovered) = open(&dir(&parent));
    assert_eq!(recovered.vote, Some(Vote::new(3, 1)));
    assert_eq!(recovered.committed, Some(log_id(1, 6)));
    assert_eq!(recovered.purged, Some(log_id(1, 3)));
    assert_eq!(indexes(&recovered), [4, 5, 6, 7, 8]);
    assert_eq!(recovered.last_log_id(), Some(log_id(3, 8)));
    assert_eq!(recovered.snapshot, Some(snapshot(1, 4, b"records")));
}

#[test]
fn a_store_that_was_made_is_never_made_again() {
    let parent = formatted();
    let dir = dir(&parent);
    append(&open(&dir).0, 1, 0..3);
    assert!(FileStore::format(&RealDisk, &dir, &identity(1)).is_err());
    assert_eq!(indexes(&open(&dir).1), [0, 1, 2]);
}

#[test]
fn a_store_whose_making_was_interrupted_is_made_anew() {
    let parent = tempfile::tempdir().expect("a folder");
    let dir = dir(&parent);
    let half = parent.path().join("quorum.tmp");
    std::fs::create_dir_all(&half).expect("a folder");
    std::fs::write(half.join("log"), b"half").expect("written");
    assert_eq!(
        FileStore::find(&RealDisk, &dir).expect("nothing there"),
        None
    );
    FileStore::format(&RealDisk, &dir, &identity(1)).expect("nothing there");
    assert_eq!(
        FileStore::find(&RealDisk, &dir).expect("readable"),
        Some(identity(1))
    );
    assert_eq!(
        std::fs::read_dir(parent.path()).expect("a folder").count(),
        1
    );
}

#[test]
fn each_missing_part_is_a_lost_store_and_not_a_new_one() {
    for part in ["identity.properties", "vote", "log", "snapshots"] {
        let parent = formatted();
        let dir = dir(&parent);
        append(&open(&dir).0, 1, 0..3);
        let path = dir.join(part);
        let removed = match path.is_dir() {
            true => std::fs::remove_dir_all(&path),
            false => std::fs::remove_file(&path),
        };
        removed.expect("removed");
        let opened = FileStore::open(Arc::new(RealDisk), &dir, &identity(1));
        let error = opened.map(|_| ()).expect_err(part);
        let is_refusal = matches!(error, OpenStoreError::Missing(_) | OpenStoreError::Io(_));
        assert!(is_refusal, "{part}: {error:?}");
    }
}

#[test]
fn the_store_of_another_node_or_disk_is_refused() {
    let parent = formatted();
    let other_node = FileStore::open(Arc::new(RealDisk), &dir(&parent), &identity(2));
    assert!(matches!(
        other_node.map(|_| ()),
        Err(OpenStoreError::Foreign {
            field: "node.id",
            ..
        })
    ));
    let other_disk = VoterIdentity {
        directory_id: directory_id(9),
        ..identity(1)
    };
    let other_disk = FileStore::open(Arc::new(RealDisk), &dir(&parent), &other_disk);
    assert!(matches!(
        other_disk.map(|_| ()),
        Err(OpenStoreError::Foreign {
            field: "directory.id",
            ..
        })
    ));
}

#[test]
fn a_store_in_use_is_locked() {
    let parent = formatted();
    let (_store, _) = open(&dir(&parent));
    let second = FileStore::open(Arc::new(RealDisk), &dir(&parent), &identity(1));
    assert!(matches!(second.map(|_| ()), Err(OpenStoreError::Locked)));
}

#[test]
fn entries_that_no_snapshot_covers_and_the_log_lacks_are_a_loss() {
    let parent = formatted();
    let dir = dir(&parent);
    let (store, _) = open(&dir);
    append(&store, 1, 0..10);
    submit(&store, StoreOperation::PurgeUpTo(log_id(1, 5))).expect("a healthy disk");
    drop(store);
    let opened = FileStore::open(Arc::new(RealDisk), &dir, &identity(1));
    assert!(matches!(opened.map(|_| ()), Err(OpenStoreError::Lost(_))));
}

#[test]
fn on_a_full_disk_the_reserve_takes_what_is_written_and_the_rest_waits_for_room() {
    let disk = FaultDisk::new(Arc::new(ManualClock::default()));
    let dir = Path::new("quorum");
    FileStore::format(&disk, dir, &identity(1)).expect("an empty disk");
    let (store, _) = FileStore::open(Arc::new(disk.clone()), dir, &identity(1)).expect("intact");
    disk.set_capacity(Some(1000));
    let (done, finished) = channel();
    let append = |indexes: std::ops::Range<u64>| {
        let done = done.clone();
        let entries = indexes.map(|index| entry(1, index, 300)).collect();
        let reply = move |result: io::Result<()>| done.send(result.is_ok()).expect("a waiter");
        store.submit(StoreOperation::Append(entries), Box::new(reply));
    };
    append(0..2);
    assert_eq!(finished.recv(), Ok(true));
    append(2..9);
    let pause = std::time::Duration::from_millis(500);
    assert!(finished.recv_timeout(pause).is_err(), "there is no room");
    disk.set_capacity(None);
    assert_eq!(finished.recv(), Ok(true));
    // One that stops does not wait.
    disk.set_capacity(Some(0));
    append(9..10);
    store.close();
    assert_eq!(finished.recv(), Ok(false));
    drop(store);
    disk.crash(None);
    let (_store, recovered) = FileStore::open(Arc::new(disk), dir, &identity(1)).expect("intact");
    assert_eq!(indexes(&recovered), (0..9).collect::<Vec<_>>());
}

#[test]
fn operations_handed_over_together_take_effect_in_order() {
    let parent = formatted();
    let dir = dir(&parent);
    let (store, _) = open(&dir);
    let (done, finished) = channel();
    let submit_all = |operation| {
        let done = done.clone();
        store.submit(
            operation,
            Box::new(move |result| done.send(result).expect("a waiter")),
        );
    };
    for round in 0..20_u64 {
        let first = round * 2;
        submit_all(StoreOperation::Append(
            (first..first + 4).map(|i| entry(round, i, 10)).collect(),
        ));
        submit_all(StoreOperation::Truncate {
            from: first + 2,
            last_log_id: Some(log_id(round, first + 1)),
        });
        submit_all(StoreOperation::SaveVote(Vote::new(round + 1, 1)));
    }
    for _ in 0..60 {
        finished.recv().expect("an answer").expect("a healthy disk");
    }
    drop(store);
    let (_store, recovered) = open(&dir);
    assert_eq!(indexes(&recovered), (0..40).collect::<Vec<_>>());
    assert_eq!(recovered.vote, Some(Vote::new(20, 1)));
}

#[test]
fn the_log_keeps_its_size_however_many_entries_went_through_it() {
    /// With 5,000,000, what a busy cluster writes in months, it takes minutes and comes to the same.
    const ENTRIES: u64 = 50_000;
    const TOGETHER: u64 = 100;
    const BETWEEN_SNAPSHOTS: u64 = 5000;
    const KEPT: u64 = 1000;
    let parent = formatted();
    let dir = dir(&parent);
    let (store, _) = open(&dir);
    let size = |name: &str| std::fs::metadata(dir.join(name)).map_or(0, |file| file.len());
    let mut largest = 0;
    for first in (0..ENTRIES).step_by(usize::try_from(TOGETHER).expect("small")) {
        append(&store, 1, first..first + TOGETHER);
        let end = first + TOGETHER;
        if end.is_multiple_of(BETWEEN_SNAPSHOTS) {
            largest = largest.max(size("log"));
            store
                .save_snapshot(&snapshot(1, end - 1, b"records"))
                .expect("a healthy disk");
            let purge = StoreOperation::PurgeUpTo(log_id(1, end - KEPT));
            submit(&store, purge).expect("a healthy disk");
        }
    }
    drop(store);
    assert!(largest < 16 << 20, "the log had {largest} bytes");
    let (_store, recovered) = open(&dir);
    assert_eq!(recovered.entries.len() as u64, KEPT - 1);
}
