//! With many logs, the calls to the disk follow what has changed, and nothing is lost by that.

use std::cell::RefCell;

use super::*;

const COUNT: i32 = 300;
const BROKEN: DiskFault = DiskFault::Error(ErrorKind::Other);

/// One directory with many logs, each with two durable records.
fn many(bench: &Bench) -> LogDirs {
    let dirs = one(bench);
    (0..COUNT).for_each(|i| append(&create(&dirs, i), 2));
    dirs.housekeep(NOW_MS + 60_000, &|_| Some(2));
    dirs
}

fn folder_count(bench: &Bench, suffix: &str) -> usize {
    let names = bench.names("/d/a").into_iter();
    names
        .filter(|it| it.starts_with("t-") && it.ends_with(suffix))
        .count()
}

#[test]
fn further_records_of_many_logs_are_durable_with_one_sync() {
    let bench = Bench::new();
    let dirs = many(&bench);
    (0..COUNT).for_each(|i| append(&create(&dirs, i), 1));
    bench.disk.plan(Some(DiskOperation::Sync), 1, 1, BROKEN);
    dirs.housekeep(NOW_MS + 60_001, &no_high_watermark);
    assert_eq!(
        bench.disk.planned_count(),
        1,
        "only the manifest was synced"
    );
    drop(dirs);
    bench.disk.heal();
    bench.disk.crash(None);
    let logs = one(&bench).logs();
    assert!(logs.iter().all(|(_, it)| it.lock().log_end_offset() == 3));
}

#[test]
fn after_a_sync_of_the_file_system_has_failed_the_next_one_vouches_for_nothing() {
    let bench = Bench::new();
    let dirs = many(&bench);
    let full = DiskFault::Error(ErrorKind::StorageFull);
    bench
        .disk
        .plan(Some(DiskOperation::SyncFileSystem), 0, 1, full);
    (0..COUNT).for_each(|i| append(&create(&dirs, i), 1));
    dirs.housekeep(NOW_MS + 60_001, &no_high_watermark);
    bench
        .disk
        .plan(Some(DiskOperation::SyncFileSystem), 0, 1, BROKEN);
    (0..COUNT).for_each(|i| append(&create(&dirs, i), 1));
    let report = dirs.housekeep(NOW_MS + 60_002, &no_high_watermark);
    assert_eq!((report.flushed_logs, bench.disk.planned_count()), (300, 1));
}

#[test]
fn many_logs_are_closed_cleanly_with_few_syncs() {
    let bench = Bench::new();
    let dirs = many(&bench);
    (0..COUNT).for_each(|i| append(&create(&dirs, i), 1));
    for op in [DiskOperation::Sync, DiskOperation::SyncDir] {
        bench.disk.plan(Some(op), 10, 1, BROKEN);
    }
    close(&dirs, 7);
    drop(dirs);
    bench.disk.heal();
    bench.disk.crash(None);
    let dirs = one(&bench);
    assert_eq!(dirs.restart(), RestartKind::Clean { broker_epoch: 7 });
    assert!(
        dirs.logs()
            .iter()
            .all(|(_, it)| it.lock().log_end_offset() == 3)
    );
}

#[test]
fn many_logs_are_deleted_without_the_disk_and_renamed_with_one_sync() {
    let bench = Bench::new();
    let dirs = many(&bench);
    let calls = bench.disk.calls();
    (0..COUNT).for_each(|i| dirs.begin_deletion(&tp(i)).unwrap());
    dirs.finish_few_deletions();
    assert_eq!(bench.disk.calls(), calls);
    // The second sync is for the rewritten manifest.
    bench.disk.plan(Some(DiskOperation::SyncDir), 2, 1, BROKEN);
    dirs.housekeep(NOW_MS + 60_001, &no_high_watermark);
    assert_eq!(bench.disk.planned_count(), 1);
    bench.disk.heal();
    drop(dirs);
    bench.disk.crash(None);
    assert_eq!(folder_count(&bench, "-delete"), 300);
}

#[test]
fn a_log_that_is_created_before_its_namesake_is_renamed_begins_empty() {
    let bench = Bench::new();
    let dirs = many(&bench);
    (0..COUNT).for_each(|i| dirs.begin_deletion(&tp(i)).unwrap());
    let log = dirs
        .create_log(&tp(7), topic_id(8), config(), None)
        .unwrap();
    assert_eq!(log.lock().log_end_offset(), 0);
    append(&log, 1);
    dirs.housekeep(NOW_MS + 60_001, &no_high_watermark);
    drop((dirs, log));
    bench.disk.crash(None);
    let dirs = one(&bench);
    assert_eq!(dirs.logs().len(), 1);
    assert_eq!(dirs.log(&tp(7)).unwrap().lock().log_end_offset(), 1);
    assert_eq!(dirs.recorded_high_watermark(&tp(7)), 0);
}

#[test]
fn a_new_log_writes_no_checkpoint_because_another_one_was_deleted() {
    let bench = Bench::new();
    let dirs = many(&bench);
    dirs.delete_log(&tp(0)).unwrap();
    // The first write is that of the manifest.
    bench.disk.plan(Some(DiskOperation::Write), 1, 1, BROKEN);
    create(&dirs, COUNT);
    assert_eq!(bench.disk.planned_count(), 1);
}

#[test]
fn high_watermarks_are_asked_for_only_until_they_have_reached_the_end() {
    let bench = Bench::new();
    let dirs = many(&bench);
    let round = |number: i64, offset| {
        let asked = RefCell::new(Vec::new());
        dirs.housekeep(NOW_MS + 60_000 + number * 5000, &|tp| {
            asked.borrow_mut().push(tp.partition);
            Some(offset)
        });
        asked.borrow_mut().dedup();
        asked.into_inner()
    };
    assert_eq!(round(1, 2), []);
    append(&create(&dirs, 7), 1);
    assert_eq!([round(2, 2), round(3, 3)], [[7], [7]]);
    assert_eq!(round(4, 3), []);
    assert_eq!(dirs.recorded_high_watermark(&tp(7)), 3);
    assert_eq!(dirs.recorded_high_watermark(&tp(8)), 2);
}

#[test]
fn an_epoch_that_was_not_written_down_is_found_after_any_kind_of_stop() {
    for (is_flushed, is_power_cut) in [(false, false), (true, false), (true, true)] {
        let bench = Bench::new();
        let dirs = one(&bench);
        let log = create(&dirs, 0);
        append(&log, 2);
        // The file has an epoch that never gets a record.
        log.lock().assign_epoch_start(LeaderEpoch(3), 2).unwrap();
        dirs.housekeep(NOW_MS + 60_000, &no_high_watermark);
        let calls = bench.disk.calls();
        let assigned = log.lock().assign_epoch_start_in_memory(LeaderEpoch(5), 2);
        assigned.unwrap();
        assert_eq!(bench.disk.calls(), calls);
        // Over several segments.
        (0..20).for_each(|_| append_in(&log, LeaderEpoch(5)));
        if is_flushed {
            dirs.housekeep(NOW_MS + 120_000, &no_high_watermark);
        }
        drop((dirs, log));
        if is_power_cut {
            bench.disk.crash(None);
        }
        let log = one(&bench).log(&tp(0)).unwrap();
        let epochs = [1, 2, 21].map(|offset| log.lock().epoch_at(offset).0);
        assert_eq!(epochs, [0, 5, 5], "{is_flushed} {is_power_cut}");
    }
}
