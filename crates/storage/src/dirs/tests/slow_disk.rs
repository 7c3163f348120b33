//! The periodic sync on a disk that is too slow for all logs at once.

use std::sync::mpsc::sync_channel;
use std::time::Duration;

use super::*;

const EIO: i32 = 5;

/// Logs that have been synced once, and have another record each.
fn logs_with_new_records(bench: &Bench, dirs: &LogDirs, count: i32) -> Vec<SharedLog> {
    let logs: Vec<_> = (0..count).map(|i| create(dirs, i)).collect();
    logs.iter().for_each(|log| append(log, 1));
    dirs.housekeep(NOW_MS, &no_high_watermark);
    // A round without writes makes the next one measure the disk.
    dirs.housekeep(NOW_MS, &no_high_watermark);
    bench.clock.advance(Duration::from_secs(1));
    logs.iter().for_each(|log| append(log, 1));
    logs
}

fn append_mebibytes(log: &SharedLog, count: usize) {
    let mut builder = BatchBuilder::new(Compression::None);
    let value = Bytes::from(vec![0; 1 << 20]);
    builder.append(NOW_MS, None, Some(&value), &[]).unwrap();
    let batches = vec![ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap(); count];
    let appended = log.lock().append_as_leader(&batches, LeaderEpoch(0));
    appended.unwrap();
}

fn logs_with_mebibytes(dirs: &LogDirs, counts: [usize; 2]) -> [SharedLog; 2] {
    [(0, counts[0]), (1, counts[1])].map(|(partition, count)| {
        let log = dirs.create_log(&tp(partition), topic_id(9), LogConfig::default(), None);
        let log = log.unwrap();
        append_mebibytes(&log, count);
        log
    })
}

/// The next writeback takes 2 s, and then calls `action`.
fn delay_writeback(bench: &Bench, action: impl FnOnce() + Send + 'static) {
    let clock = Arc::clone(&bench.clock);
    bench.disk.meanwhile(DiskOperation::Writeback, move || {
        clock.advance(Duration::from_secs(2));
        action();
    });
}

/// Runs a round, and returns how many logs it has flushed, and whether it has synced the whole file system.
fn round(bench: &Bench, dirs: &LogDirs) -> (usize, bool) {
    let unsupported = DiskFault::Error(ErrorKind::Unsupported);
    (bench.disk).plan(Some(DiskOperation::SyncFileSystem), 0, 1, unsupported);
    let report = dirs.housekeep(NOW_MS, &no_high_watermark);
    (report.flushed_logs, bench.disk.planned_count() == 0)
}

#[test]
fn a_slow_disk_syncs_every_log_in_steps_and_reports_its_lag() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let logs = logs_with_new_records(&bench, &dirs, 100);
    delay_writeback(&bench, || ());
    assert_eq!(round(&bench, &dirs), (100, false));
    assert!(logs.iter().all(|log| log.lock().recovery_point() == 2));
    assert_eq!(dirs.sync_lag().duration, Duration::from_secs(3));
    drop((logs, dirs));
    bench.disk.crash(None);
    let dirs = one(&bench);
    assert!((0..100).all(|i| dirs.log(&tp(i)).unwrap().lock().log_end_offset() == 2));
}

#[test]
fn a_fast_disk_is_measured_with_the_first_logs_and_synced_at_once() {
    let bench = Bench::new();
    let dirs = one(&bench);
    logs_with_new_records(&bench, &dirs, 1100);
    let beyond_the_probe = DiskFault::Errno(EIO);
    (bench.disk).plan(
        Some(DiskOperation::Writeback),
        2 * 1024,
        1,
        beyond_the_probe,
    );
    // The first sync is that of the manifest.
    (bench.disk).plan(Some(DiskOperation::Sync), 1, 1, DiskFault::Errno(EIO));
    assert_eq!(
        dirs.housekeep(NOW_MS, &no_high_watermark).flushed_logs,
        1100
    );
    assert_eq!(bench.disk.planned_count(), 2);
}

#[test]
fn many_new_logs_share_one_sync_on_a_slow_disk_too() {
    let bench = Bench::new();
    let dirs = one(&bench);
    (0..100).for_each(|i| append(&create(&dirs, i), 1));
    delay_writeback(&bench, || ());
    assert_eq!(round(&bench, &dirs), (100, true));
}

#[test]
fn a_failed_writeback_takes_the_directory_offline_although_a_sync_would_succeed() {
    // The first 32 calls start the writes, and the next ones wait for them.
    for skipped_calls in [0, 31, 32, 63] {
        let bench = Bench::new();
        let dirs = one(&bench);
        let logs = logs_with_new_records(&bench, &dirs, 100);
        let full = DiskFault::Error(ErrorKind::StorageFull);
        (bench.disk).plan(Some(DiskOperation::Writeback), skipped_calls, 1, full);
        assert_eq!(dirs.housekeep(NOW_MS, &no_high_watermark).flushed_logs, 0);
        assert!(dirs.status()[0].offline.is_some());
        assert!(logs.iter().all(|log| log.lock().recovery_point() == 1));
    }
}

#[test]
fn a_backlog_lasts_while_a_slow_disk_has_much_left_to_write() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let logs = logs_with_mebibytes(&dirs, [3, 68]);
    let (sender, receiver) = sync_channel(1);
    let (disk, log) = (bench.disk.clone(), Arc::clone(&logs[1]));
    delay_writeback(&bench, move || {
        let report = move || sender.send(log.lock().has_sync_backlog()).unwrap();
        disk.meanwhile(DiskOperation::Sync, report);
    });
    assert_eq!(round(&bench, &dirs), (2, false));
    assert_eq!(receiver.try_recv(), Ok(true));
    assert!(!logs[1].lock().has_sync_backlog());
}

#[test]
fn a_log_that_grows_before_its_turn_is_written_in_steps_and_pauses_copies() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let [_, growing] = logs_with_mebibytes(&dirs, [3, 1]);
    let (sender, receiver) = sync_channel(1);
    let disk = bench.disk.clone();
    delay_writeback(&bench, move || {
        append_mebibytes(&growing, 30);
        let report = move || sender.send(growing.lock().has_sync_backlog()).unwrap();
        disk.meanwhile(DiskOperation::Sync, report);
        // 34 MiB take 17 steps of at least two calls each. An I/O error would make the disk list each lost byte.
        disk.plan(Some(DiskOperation::Writeback), 30, 1, DiskFault::Killed);
    });
    dirs.housekeep(NOW_MS, &no_high_watermark);
    assert_eq!(bench.disk.planned_count(), 0);
    assert_eq!(receiver.try_recv(), Ok(true));
}

#[test]
fn what_a_sync_of_the_file_system_has_covered_is_not_written_back_again() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let logs = logs_with_new_records(&bench, &dirs, 100);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    // This round is known to be quick, and has no steps.
    logs.iter().for_each(|log| append(log, 1));
    dirs.housekeep(NOW_MS, &no_high_watermark);
    let mut log = logs[0].lock();
    let batch = one_record(None);
    let size_before = log.size_bytes();
    log.append_as_leader(&[batch], LeaderEpoch(0)).unwrap();
    let job = log.begin_flush().unwrap().unwrap();
    let dirty = writeback::DirtyData::of(&job);
    assert_eq!(dirty.bytes, log.size_bytes() - size_before);
}

#[test]
fn only_logs_with_new_records_count_as_recently_written_and_only_for_two_intervals() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let logs = [0, 1].map(|partition| create(&dirs, partition));
    logs.iter().for_each(|log| append(log, 1));
    drop((logs, dirs));
    let dirs = one(&bench);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    append(&dirs.log(&tp(1)).unwrap(), 1);
    let counts = [1, 6, 12].map(|second| {
        dirs.housekeep(NOW_MS + 1000 * second, &no_high_watermark);
        assert!(!dirs.recently_written().contains(&tp(0)));
        dirs.recently_written().len()
    });
    assert_eq!(counts, [1, 1, 0]);
}
