//! Writes that a failed sync has lost are never relied on afterwards.

use super::*;

const FAILING: DiskFault = DiskFault::Errno(5);

/// A log with one record that is synced, and three whose sync fails.
fn fail_to_sync(bench: &Bench, fault: DiskFault) {
    let dirs = one(bench);
    let log = create(&dirs, 0);
    append(&log, 1);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    append(&log, 3);
    bench.disk.plan(Some(DiskOperation::Sync), 0, 1, fault);
    let report = dirs.housekeep(NOW_MS + 1000, &no_high_watermark);
    assert_eq!(report.newly_offline.len(), 1);
    drop((dirs, log));
    bench.disk.kill();
}

fn log_end(dirs: &LogDirs) -> Offset {
    dirs.log(&tp(0)).unwrap().lock().log_end_offset()
}

#[test]
fn a_failed_sync_is_not_forgotten_by_a_restart() {
    for fault in [FAILING, DiskFault::Error(ErrorKind::StorageFull)] {
        let bench = Bench::new();
        fail_to_sync(&bench, fault);
        let dirs = one(&bench);
        assert_eq!(dirs.restart(), RestartKind::MachineCrash);
        assert_eq!(log_end(&dirs), 1);
        drop(dirs);
        bench.disk.kill();
        assert_eq!(one(&bench).restart(), RestartKind::ProcessCrash);
    }
}

#[test]
fn records_still_in_memory_after_a_failed_sync_are_written_again() {
    let bench = Bench::new();
    bench.disk.set_keeps_lost(true);
    fail_to_sync(&bench, FAILING);
    let dirs = one(&bench);
    assert_eq!(dirs.restart(), RestartKind::MachineCrash);
    assert_eq!(log_end(&dirs), 4);
    append(&dirs.log(&tp(0)).unwrap(), 20);
    close(&dirs, 1);
    drop(dirs);
    bench.disk.crash(None);
    let dirs = one(&bench);
    let log = dirs.log(&tp(0)).unwrap();
    let log = log.lock();
    assert_eq!(log.log_end_offset(), 24);
    for offset in 0..24 {
        let read = log.reader().read(offset, 1, Offset::MAX, true).unwrap();
        assert_eq!(read.first_offset, offset);
    }
    assert_eq!(log.topic_id(), Some(topic_id(9)));
}

#[test]
fn a_failed_sync_during_truncation_takes_the_directory_offline() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 3);
    // The first sync is that of the manifest.
    let full = DiskFault::Error(ErrorKind::StorageFull);
    bench.disk.plan(Some(DiskOperation::Sync), 1, 1, full);
    assert!(log.lock().truncate_to(2).unwrap_err().is_offline());
    assert!(dirs.status()[0].offline.is_some());
    drop((dirs, log));
    bench.disk.kill();
    assert_eq!(one(&bench).restart(), RestartKind::MachineCrash);
}

#[test]
fn a_failed_read_is_not_a_lost_write() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 3);
    bench.disk.plan(Some(DiskOperation::Read), 0, 1, FAILING);
    let reader = log.lock().reader();
    reader.read(0, 1, Offset::MAX, true).unwrap_err();
    assert!(dirs.status()[0].offline.is_some());
    drop((dirs, log, reader));
    bench.disk.kill();
    let dirs = one(&bench);
    assert_eq!(dirs.restart(), RestartKind::ProcessCrash);
    assert_eq!(log_end(&dirs), 3);
}
