//! When housekeeping syncs logs, and which ones.

use super::*;

fn recovery_point(log: &SharedLog) -> Offset {
    log.lock().recovery_point()
}

#[test]
fn the_next_round_repeats_a_failed_flush() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 1);
    log.lock().close_unused_files();
    log.lock().close_unused_files();
    bench
        .disk
        .plan(Some(DiskOperation::Open), 0, 1, DiskFault::Errno(24));
    assert_eq!(dirs.housekeep(NOW_MS, &no_high_watermark).flushed_logs, 0);
    assert_eq!(bench.disk.planned_count(), 0);
    let report = dirs.housekeep(NOW_MS + 1, &no_high_watermark);
    assert_eq!(report.flushed_logs, 1);
    assert_eq!(recovery_point(&log), 1);
}

#[test]
fn housekeeping_visits_exactly_the_logs_that_have_changed() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    create(&dirs, 1);
    let has_come = |log: &SharedLog| !log.lock().has_chores();
    let round = |ms: i64| dirs.housekeep(NOW_MS + ms, &no_high_watermark);
    append(&log, 30);
    round(1);
    assert!(has_come(&log));
    log.lock().assign_epoch_start(LeaderEpoch(3), 30).unwrap();
    round(2);
    assert!(has_come(&log), "epochs");
    log.lock().truncate_to(25).unwrap();
    round(3);
    assert!(has_come(&log), "truncation");
    let retired = {
        let mut log = log.lock();
        log.increment_log_start(20).unwrap();
        log.delete_old_segments(25, NOW_MS).unwrap()
    };
    assert!(!retired.is_empty());
    log.lock().remove_retired(retired, NOW_MS).unwrap();
    round(4);
    assert!(log.lock().has_chores(), "files wait for their removal");
    round(50_000);
    assert!(log.lock().has_chores());
    assert_eq!(dirs.dirs[0].state().take_noted(), [tp(0)]);
}

/// Many logs with their first records, and optionally a fault in the sync of the file system. Runs one round of
/// housekeeping, and returns how many logs it has flushed.
fn first_round(bench: &Bench, dirs: &LogDirs, count: i32, fault: Option<DiskFault>) -> usize {
    (0..count).for_each(|i| append(&create(dirs, i), 2));
    if let Some(fault) = fault {
        bench
            .disk
            .plan(Some(DiskOperation::SyncFileSystem), 0, 1, fault);
    }
    let report = dirs.housekeep(NOW_MS, &no_high_watermark);
    assert_eq!(bench.disk.planned_count(), 0, "the fault was met");
    report.flushed_logs
}

#[test]
fn many_logs_with_their_first_records_are_durable_with_one_sync() {
    for seed in [None, Some(1), Some(2)] {
        let bench = Bench::new();
        let dirs = one(&bench);
        let failing = DiskFault::Error(ErrorKind::Other);
        (0..100).for_each(|i| append(&create(&dirs, i), 2));
        bench.disk.plan(Some(DiskOperation::Sync), 1, 1, failing);
        bench.disk.plan(Some(DiskOperation::SyncDir), 1, 1, failing);
        let report = dirs.housekeep(NOW_MS, &no_high_watermark);
        assert_eq!(report.flushed_logs, 100);
        assert_eq!(
            bench.disk.planned_count(),
            2,
            "one sync of a directory, and one of the manifest"
        );
        assert_eq!(recovery_point(&dirs.log(&tp(99)).unwrap()), 2);
        drop(dirs);
        bench.disk.heal();
        bench.disk.crash(seed);
        let dirs = one(&bench);
        for i in 0..100 {
            let log = dirs.log(&tp(i)).expect("found by its folder");
            assert_eq!(log.lock().log_end_offset(), 2);
            assert_eq!(log.lock().topic_id(), Some(topic_id(9)));
        }
    }
}

#[test]
fn logs_are_synced_one_by_one_if_syncfs_is_unreliable_or_failed() {
    for kind in [ErrorKind::Unsupported, ErrorKind::StorageFull] {
        let bench = Bench::new();
        let dirs = one(&bench);
        assert_eq!(
            first_round(&bench, &dirs, 100, Some(DiskFault::Error(kind))),
            100
        );
        drop(dirs);
        bench.disk.crash(None);
        let dirs = one(&bench);
        for i in 0..100 {
            let log = dirs.log(&tp(i)).expect("found by its folder");
            assert_eq!(log.lock().log_end_offset(), 2, "{kind}");
        }
    }
}

#[test]
fn a_device_that_fails_in_a_sync_of_the_file_system_takes_the_directory_offline() {
    const EIO: i32 = 5;
    let bench = Bench::new();
    let dirs = one(&bench);
    assert_eq!(
        first_round(&bench, &dirs, 100, Some(DiskFault::Errno(EIO))),
        0
    );
    assert!(dirs.status()[0].offline.is_some());
    assert_eq!(recovery_point(&dirs.log(&tp(0)).unwrap()), 0);
    let again = dirs.housekeep(NOW_MS + 1000, &no_high_watermark);
    assert_eq!(again.flushed_logs, 0);
}

#[test]
fn few_logs_with_new_records_are_synced_one_by_one() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let failing = DiskFault::Errno(5);
    bench
        .disk
        .plan(Some(DiskOperation::SyncFileSystem), 0, 1, failing);
    (0..10).for_each(|i| append(&create(&dirs, i), 2));
    assert_eq!(dirs.housekeep(NOW_MS, &no_high_watermark).flushed_logs, 10);
    bench.disk.heal();
    first_round(&bench, &dirs, 100, None);
    bench
        .disk
        .plan(Some(DiskOperation::SyncFileSystem), 0, 1, failing);
    (0..63).for_each(|i| append(&create(&dirs, i), 2));
    let report = dirs.housekeep(NOW_MS + 1000, &no_high_watermark);
    assert_eq!(report.flushed_logs, 63);
    assert_eq!(bench.disk.planned_count(), 1);
}

#[test]
fn a_log_that_was_created_again_elsewhere_is_not_synced_by_its_former_directory() {
    let bench = Bench::new();
    let dirs = bench.open_and_load();
    let ids: Vec<_> = dirs.status().iter().map(|dir| dir.directory_id).collect();
    for partition in 0..65 {
        let log = dirs.create_log(&tp(partition), topic_id(9), config(), Some(ids[0]));
        append(&log.unwrap(), 1);
    }
    dirs.delete_log(&tp(0)).unwrap();
    let log = dirs.create_log(&tp(0), topic_id(8), config(), Some(ids[1]));
    let log = log.unwrap();
    append(&log, 1);
    let fault = DiskFault::Error(ErrorKind::Other);
    // The first sync is that of the manifest.
    bench.disk.plan(Some(DiskOperation::Sync), 1, 1, fault);
    dirs.housekeep_directory(0, HousekeepingRound::at(NOW_MS), &no_high_watermark);
    assert_eq!(bench.disk.planned_count(), 1);
    assert_eq!(log.lock().recovery_point(), 0, "its own disk was not asked");
}

#[test]
fn the_index_of_a_slow_log_is_written_with_the_checkpoints_and_that_of_a_busy_one_at_once() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = dirs
        .create_log(&tp(0), topic_id(9), LogConfig::default(), None)
        .unwrap();
    let path = dirs.dirs[0].path().join("t-0/00000000000000000000.index");
    let index_bytes_after = |count, elapsed_ms| {
        append(&log, count);
        dirs.housekeep(NOW_MS + elapsed_ms, &no_high_watermark);
        let log_end_offset = log.lock().log_end_offset();
        assert_eq!(recovery_point(&log), log_end_offset);
        bench.disk.contents(&path).unwrap().len()
    };
    let first = index_bytes_after(100, 0);
    assert_eq!(index_bytes_after(200, 1), first);
    let checkpointed = index_bytes_after(0, 60_000);
    assert!(checkpointed > first);
    assert!(index_bytes_after(4000, 60_001) > checkpointed);
}
