//! Partitions with logs in two directories, after the disk of one of them had failed for a while.

use super::*;

/// A log of 3 records on the first disk, which fails, and a log of 9 records on the second. Returns the directories'
/// ids.
fn begin_anew_elsewhere(bench: &Bench) -> [DirectoryId; 2] {
    let dirs = bench.open_and_load();
    let ids = [0, 1].map(|i: usize| dirs.status()[i].directory_id);
    let create = |directory| dirs.create_log(&tp(0), topic_id(9), config(), directory);
    let log = create(Some(ids[0])).unwrap();
    append(&log, 3);
    bench
        .disk
        .plan(Some(DiskOperation::Read), 0, 1, DiskFault::Errno(5));
    log.lock()
        .reader()
        .read(0, 1, Offset::MAX, true)
        .unwrap_err();
    dirs.delete_log(&tp(0)).unwrap_err();
    let again = create(None).unwrap();
    append(&again, 9);
    drop((dirs, log, again));
    bench.disk.kill();
    ids
}

fn open_in(directory: DirectoryId) -> impl Fn(&TopicPartition, Option<TopicId>) -> LoadDecision {
    move |_, _| LoadDecision::OpenIn(directory, config())
}

#[test]
fn of_two_logs_the_one_from_a_failed_disk_is_not_the_replica() {
    for (replica, end) in [(1, 9), (0, 3)] {
        let bench = Bench::new();
        let ids = begin_anew_elsewhere(&bench);
        let dirs = bench.open();
        let report = dirs.load(&open_in(ids[replica]));
        assert!(report.failed.is_empty(), "{report:?}");
        assert_eq!(report.strays.len(), 1);
        assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), end);
        assert_eq!(dirs.directory_of(&tp(0)), Some(ids[replica]));
    }
}

#[test]
fn of_two_logs_none_is_opened_while_the_replica_is_unknown() {
    let bench = Bench::new();
    let ids = begin_anew_elsewhere(&bench);
    let elsewhere = DirectoryId(Uuid::from_bytes([77; 16]));
    let dirs = bench.open();
    let report = dirs.load(&open_in(elsewhere));
    assert_eq!((report.failed.len(), report.strays.len()), (2, 0));
    let told = report.failed[0].1.to_string();
    assert!(told.contains("in several directories"), "{told}");
    for directory in [None, Some(elsewhere)] {
        let created = dirs.create_log(&tp(0), topic_id(9), config(), directory);
        assert!(matches!(created, Err(Error::Invalid(_))), "{created:?}");
    }
    // The metadata may still learn where the replica is.
    let log = dirs.create_log(&tp(0), topic_id(9), config(), Some(ids[1]));
    assert_eq!(log.unwrap().lock().log_end_offset(), 9);
}

#[test]
fn a_log_of_an_earlier_topic_is_no_duplicate() {
    let bench = Bench::new();
    begin_anew_elsewhere(&bench);
    let id = Path::new("/d/a/t-0/partition.metadata");
    let text = String::from_utf8(bench.disk.contents(id).unwrap()).unwrap();
    let former = text.replace(&topic_id(9).to_string(), &topic_id(8).to_string());
    assert_ne!(former, text);
    bench.disk.overwrite(id, former.as_bytes());
    let dirs = bench.open();
    let report = dirs.load(&|_, id| match id == Some(topic_id(9)) {
        true => LoadDecision::Open(config()),
        false => LoadDecision::Stray,
    });
    assert_eq!(report.strays, [PathBuf::from("/d/a/t-0-stray")]);
    assert_eq!(dirs.log(&tp(0)).unwrap().lock().log_end_offset(), 9);
}

#[test]
fn an_older_duplicate_does_not_replace_a_log_on_a_failed_disk() {
    let bench = Bench::new();
    let ids = begin_anew_elsewhere(&bench);
    let path = Path::new("/d/b/recovery-point-offset-checkpoint");
    bench.disk.remove(Path::new("/d/b/manifest")).unwrap();
    bench.disk.overwrite(path, b"garbage");
    let dirs = bench.open();
    assert!(dirs.status()[1].offline.is_some());
    let report = dirs.load(&open_in(ids[1]));
    assert_eq!(report.failed.len(), 1, "{report:?}");
    let created = dirs.create_log(&tp(0), topic_id(9), config(), Some(ids[1]));
    assert!(created.unwrap_err().is_offline());
}

#[test]
fn a_log_in_a_directory_that_is_offline_is_deleted_without_a_call_to_its_disk() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let (a, _b) = (create(&dirs, 0), create(&dirs, 1));
    append(&a, 1);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    append(&a, 1);
    bench
        .disk
        .plan(Some(DiskOperation::Sync), 0, 1, DiskFault::Errno(5));
    dirs.housekeep(NOW_MS, &no_high_watermark);
    let calls = bench.disk.calls();
    // Another thread holds its lock, and waits for the disk.
    let _held = a.lock();
    assert!(dirs.is_on_failed_disk(&tp(0)) && !dirs.is_on_failed_disk(&tp(1)));
    assert_eq!(dirs.sizes()[0].partitions, []);
    assert!(dirs.delete_log(&tp(0)).unwrap_err().is_offline());
    assert_eq!(bench.disk.calls(), calls);
    assert!(dirs.log(&tp(0)).is_none());
}
