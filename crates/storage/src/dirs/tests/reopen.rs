//! Logs that are offline while their directory is online, and are reopened without a restart.

use super::*;
use crate::Log;

const FULL: DiskFault = DiskFault::Error(ErrorKind::StorageFull);

/// A log whose truncation failed before it changed anything.
fn offline_alone(bench: &Bench) -> (LogDirs, SharedLog) {
    let dirs = one(bench);
    let log = create(&dirs, 0);
    append(&log, 9);
    log.lock().increment_log_start(1).unwrap();
    bench.disk.plan(Some(DiskOperation::SetLen), 0, 1, FULL);
    let error = log.lock().truncate_to(8).unwrap_err();
    assert!(error.is_offline() && dirs.status()[0].offline.is_none());
    (dirs, log)
}

#[test]
fn a_log_that_is_offline_alone_is_opened_again_by_housekeeping() {
    let bench = Bench::new();
    let (dirs, log) = offline_alone(&bench);
    let reader = log.lock().reader();
    let flush = |ms: i64| dirs.housekeep(NOW_MS + ms, &no_high_watermark).flushed_logs;
    // At first there are no file descriptors.
    bench
        .disk
        .plan(Some(DiskOperation::Open), 0, 1, DiskFault::Errno(24));
    flush(1);
    assert!(log.lock().is_offline());
    flush(2);
    append(&log, 1);
    assert_eq!(flush(3), 1);
    {
        let log = log.lock();
        let ends = (log.log_start_offset(), log.log_end_offset());
        assert_eq!((ends, log.recovery_point()), ((1, 10), 10));
        log.reader().read(8, 1, Offset::MAX, true).unwrap();
    }
    let error = reader.read(8, 1, Offset::MAX, true).unwrap_err();
    assert!(matches!(error, crate::ReadError::Changed), "{error}");
    log.lock().truncate_to(8).unwrap();
    assert_eq!(log.lock().log_end_offset(), 8);
}

#[test]
fn a_log_that_stays_offline_is_named_until_it_is_opened() {
    let bench = Bench::new();
    let (dirs, _log) = offline_alone(&bench);
    bench
        .disk
        .plan(Some(DiskOperation::Open), 0, 1, DiskFault::Errno(24));
    let offline = |ms: i64| {
        let report = dirs.housekeep(NOW_MS + ms, &no_high_watermark);
        report.offline_logs
    };
    assert_eq!(offline(1), [tp(0)]);
    assert_eq!(offline(2), []);
}

#[test]
fn a_probe_finds_out_whether_the_log_can_be_written() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 1);
    for op in [DiskOperation::Names, DiskOperation::Write] {
        bench.disk.plan(Some(op), 0, 1, DiskFault::Errno(122));
        log.lock().probe().unwrap_err();
        log.lock().probe().unwrap();
    }
    append(&log, 1);
    assert_eq!(log.lock().log_end_offset(), 2);
}

#[test]
fn a_log_that_was_deleted_or_closed_is_not_opened_again() {
    let bench = Bench::new();
    let (dirs, log) = offline_alone(&bench);
    dirs.delete_log(&tp(0)).unwrap();
    dirs.housekeep(NOW_MS + 1, &no_high_watermark);
    assert!(log.lock().is_offline() && !bench.names("/d/a").contains(&"t-0".to_owned()));
    let other = create(&dirs, 1);
    append(&other, 1);
    close(&dirs, 1);
    dirs.housekeep(NOW_MS + 2, &no_high_watermark);
    assert!(other.lock().is_offline());
}

#[test]
fn a_flush_that_began_before_the_log_was_reopened_does_not_count() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 3);
    let job = log.lock().begin_flush().unwrap().unwrap();
    let _error = log.lock().go_offline("a swap failed".to_owned());
    let _options = log.lock().begin_reopening().unwrap();
    let result = job.run();
    log.lock().finish_flush(job, result).unwrap();
    let claimed = log.lock().recovery_point();
    bench.disk.crash(None);
    let segment = Path::new("/d/a/t-0/00000000000000000000.log");
    let bytes = bench.disk.contents(segment).unwrap_or_default();
    assert!(claimed == 0 || !bytes.is_empty());
}

#[test]
fn a_leader_whose_log_is_opened_again_still_knows_its_epoch() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 3);
    log.lock().assign_epoch_start(LeaderEpoch(7), 3).unwrap();
    dirs.housekeep(NOW_MS, &no_high_watermark);
    let _error = log.lock().go_offline("a swap failed".to_owned());
    dirs.housekeep(NOW_MS + 1, &no_high_watermark);
    assert!(!log.lock().is_offline());
    let end = log.lock().end_offset_for_epoch(LeaderEpoch(6));
    assert_eq!(end, (LeaderEpoch(0), 3));
    // From the next flush on, the file has the epoch too.
    dirs.housekeep(NOW_MS + 2, &no_high_watermark);
    assert!(
        bench
            .text("/d/a/t-0/leader-epoch-checkpoint")
            .contains("7 3")
    );
}

#[test]
fn a_log_that_is_opened_again_keeps_its_configuration_and_its_running_flushes() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    let compacted = LogConfig {
        compact: true,
        ..config()
    };
    log.lock().set_config(compacted.clone());
    append(&log, 3);
    let first = log.lock().begin_flush().unwrap().unwrap();
    assert!(log.lock().begin_cleaning(3).is_some());
    let _error = log.lock().go_offline("a swap failed".to_owned());
    let options = log.lock().begin_reopening().unwrap();
    let later = LogConfig {
        segment_bytes: 500,
        ..compacted
    };
    log.lock().set_config(later);
    let state = log.lock().dir_state().clone();
    let (reopened, _) = Log::open_in(options, bench.deps(), state).unwrap();
    let mut log = log.lock();
    assert!(log.replace_reopened(reopened));
    assert_eq!(log.config().segment_bytes, 500);
    assert!(log.begin_cleaning(3).is_none(), "one compaction at a time");
    // The first flush must not end the second one: a third one has to sync what the second one does.
    let second = log.begin_flush().unwrap().unwrap();
    log.finish_flush(first, Ok(())).unwrap();
    assert_eq!(log.recovery_point(), 0);
    let third = log.begin_flush().unwrap().unwrap();
    bench
        .disk
        .plan(Some(DiskOperation::SyncDir), 0, 1, DiskFault::Errno(5));
    third.run().unwrap_err();
    drop(second);
}

#[test]
fn a_follower_whose_truncation_failed_is_reopened_without_a_restart() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 3);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    bench
        .disk
        .plan(Some(DiskOperation::Names), 3, 1, DiskFault::Errno(24));
    assert!(log.lock().truncate_to(2).unwrap_err().is_offline());
    for ms in 1..4 {
        dirs.housekeep(NOW_MS + ms, &no_high_watermark);
    }
    assert!(!log.lock().is_offline());
}

#[test]
fn a_reopened_log_reports_the_records_that_it_lost_without_a_truncation() {
    let bench = Bench::new();
    let dirs = one(&bench);
    let log = create(&dirs, 0);
    append(&log, 3);
    let _error = log.lock().go_offline("a write failed".to_owned());
    let segment = Path::new("/d/a/t-0/00000000000000000000.log");
    let bytes = bench.disk.contents(segment).unwrap();
    bench.disk.overwrite(segment, &bytes[..bytes.len() - 1]);
    dirs.housekeep(NOW_MS, &no_high_watermark);
    let log = log.lock();
    assert_eq!(
        (log.missing_ranges().pop(), log.log_end_offset()),
        (Some(2..3), 3)
    );
}
