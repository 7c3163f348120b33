//! What a flush leaves behind after an error.

use std::io::ErrorKind;

use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};

const EMFILE: DiskFault = DiskFault::Errno(24);
const ENFILE: DiskFault = DiskFault::Errno(23);
const ENOMEM: DiskFault = DiskFault::Error(ErrorKind::OutOfMemory);

/// Several segments, all of them closed.
fn filled(bench: &Bench) -> Log {
    let mut log = bench.create();
    for _ in 0..20 {
        append(&mut log, 1);
    }
    assert!(log.segment_count() > 1);
    log.close_files();
    log
}

#[test]
fn a_flush_without_a_free_file_descriptor_is_repeated_in_full() {
    for fault in [EMFILE, ENFILE, ENOMEM] {
        for k in 0.. {
            let bench = Bench::new();
            let mut log = filled(&bench);
            bench.disk.plan(Some(DiskOperation::Open), k, 1, fault);
            let result = log.flush();
            let is_hit = bench.disk.planned_count() == 0;
            if let Err(error) = result {
                assert!(!error.is_offline(), "{fault:?} {k}: {error}");
                assert_eq!(log.recovery_point(), 0);
                log.flush().unwrap();
            }
            assert_eq!(log.recovery_point(), 20);
            let expected = offsets(&log);
            drop(log);
            bench.disk.crash(None);
            let log = bench.open(20, LastShutdown::PowerLoss);
            assert_eq!(offsets(&log), expected, "{fault:?} {k}");
            if !is_hit {
                assert!(k > 5, "segments, indexes, epochs and folder: {k}");
                break;
            }
        }
    }
}

#[test]
fn a_failed_fsync_is_never_tried_again_whatever_its_error() {
    for op in [DiskOperation::Sync, DiskOperation::SyncDir] {
        for fault in [DiskFault::Error(ErrorKind::Other), EMFILE, ENFILE, ENOMEM] {
            let bench = Bench::new();
            let mut log = filled(&bench);
            bench.disk.plan(Some(op), 0, 1, fault);
            assert!(log.flush().unwrap_err().is_offline(), "{op:?} {fault:?}");
            assert!(log.flush().unwrap_err().is_offline());
            assert_eq!(log.recovery_point(), 0);
        }
    }
}

#[test]
fn a_sync_does_not_count_if_a_concurrent_one_failed() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 1);
    let job = log.begin_flush().unwrap().unwrap();
    let directory = log.dir_state.clone();
    bench.disk.meanwhile(DiskOperation::Sync, move || {
        directory.fail("another log's sync has failed".to_owned());
    });
    let result = job.run();
    assert!(log.finish_flush(job, result).unwrap_err().is_offline());
    assert_eq!(log.recovery_point(), 0);
}

#[test]
fn a_lost_write_is_reported_to_every_sync_of_the_segment() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 1);
    bench
        .disk
        .plan(Some(DiskOperation::Sync), 0, 1, DiskFault::Errno(5));
    for _ in 0..3 {
        let error = log.active_segment().sync().unwrap_err();
        assert!(error.is_failed_sync(), "{error}");
    }
}

#[test]
fn a_segment_deleted_just_before_it_is_opened_is_not_reported_missing() {
    let mut bench = Bench::new();
    bench.config.retention_ms = None;
    let mut log = filled(&bench);
    log.increment_log_start(20).unwrap();
    let job = log.begin_flush().unwrap().unwrap();
    log.close_files();
    bench.disk.meanwhile(DiskOperation::Open, move || {
        let retired = log.delete_old_segments(20, NOW_MS).unwrap();
        assert!(!retired.is_empty());
        log.remove_retired(retired, NOW_MS).unwrap();
    });
    job.run().unwrap();
}

#[test]
fn a_flush_also_syncs_what_a_concurrent_flush_has_not_synced_yet() {
    let bench = Bench::new();
    let mut log = bench.create();
    log.flush().unwrap();
    for _ in 0..20 {
        append(&mut log, 1);
    }
    assert!(log.segment_count() > 1);
    let slow = log.begin_flush().unwrap().unwrap();
    append(&mut log, 1);
    let quick = log.begin_flush().unwrap().unwrap();
    let result = quick.run();
    log.finish_flush(quick, result).unwrap();
    assert_eq!(log.recovery_point(), 21);
    let expected = offsets(&log);
    bench.disk.crash(None);
    drop((log, slow));
    let log = bench.open(21, LastShutdown::PowerLoss);
    assert_eq!(offsets(&log), expected);
}

#[test]
fn bytes_synced_by_concurrent_flushes_are_not_synced_again() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let first = log.begin_flush().unwrap().unwrap();
    let second = log.begin_flush().unwrap().unwrap();
    for job in [first, second] {
        let result = job.run();
        log.finish_flush(job, result).unwrap();
    }
    assert!(log.begin_flush().unwrap().is_none());
    append(&mut log, 1);
    bench.disk.plan(
        Some(DiskOperation::SyncDir),
        0,
        1,
        DiskFault::Error(ErrorKind::Other),
    );
    log.flush().unwrap();
    assert_eq!(
        bench.disk.planned_count(),
        1,
        "the folder was synced before"
    );
}
