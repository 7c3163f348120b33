//! Disks that are full or failing, missing file descriptors, and logs whose name belongs to another log.

use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};

/// `EIO`, `EMFILE` and `ENOSPC` on Linux.
const FAILING: i32 = 5;
const NO_DESCRIPTORS: i32 = 24;
const FULL: i32 = 28;

fn append_error(log: &mut Log) -> Error {
    match log.append_as_leader(&[batch(1)], EPOCH) {
        Err(AppendError::Storage(error)) => error,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_disk_that_fails_to_write_goes_offline_as_a_whole() {
    for op in [DiskOperation::Write, DiskOperation::Names] {
        let bench = Bench::new();
        let mut log = bench.create();
        append(&mut log, 3);
        let other = LogDeps {
            disk: Arc::new(bench.disk.clone()),
            clock: Arc::clone(&bench.clock) as _,
        };
        let mut options = bench.options(0, LastShutdown::Clean);
        options.dir = PathBuf::from("/data/t-1");
        let (mut other, _) = Log::open_in(options, other, log.dir_state.clone()).unwrap();
        append(&mut other, 1);
        bench.disk.plan(Some(op), 0, 1, DiskFault::Errno(FAILING));
        // The second kind of failure needs a new segment.
        let error = (0..60)
            .find_map(|_| log.append_as_leader(&[batch(1)], EPOCH).err())
            .unwrap();
        assert!(
            matches!(error, AppendError::Storage(Error::Offline { .. })),
            "{error}"
        );
        assert!(append_error(&mut other).is_offline());
        assert!(log.truncate_to(1).unwrap_err().is_offline());
        let log = bench.kill(log);
        assert!(log.log_end_offset() >= 3, "{}", log.log_end_offset());
    }
}

#[test]
fn a_disk_that_fails_to_read_goes_offline_as_a_whole() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 3);
    bench
        .disk
        .plan(Some(DiskOperation::Read), 0, 1, DiskFault::Errno(FAILING));
    let read = log.reader().read(0, 1000, Offset::MAX, true);
    let Err(ReadError::Storage(error)) = read else {
        panic!("{read:?}");
    };
    assert!(error.is_offline());
    assert!(append_error(&mut log).is_offline());
}

#[test]
fn a_full_disk_is_a_refusal() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 1);
    bench
        .disk
        .plan(Some(DiskOperation::Write), 0, 1, DiskFault::Errno(FULL));
    let error = append_error(&mut log);
    assert!(error.is_disk_full() && !error.is_offline(), "{error}");
    assert_eq!(append(&mut log, 1).base_offset, 1);
}

#[test]
fn a_lack_of_file_descriptors_only_refuses_the_append() {
    for times in 1..9 {
        let bench = Bench::new();
        let mut log = bench.create();
        append(&mut log, 1);
        log.close_files();
        let no_descriptors = DiskFault::Errno(NO_DESCRIPTORS);
        bench
            .disk
            .plan(Some(DiskOperation::Open), 0, times, no_descriptors);
        let error = append_error(&mut log);
        assert!(!error.is_offline(), "{error}");
        bench.disk.heal();
        assert_eq!(append(&mut log, 1).base_offset, 1);
    }
}

#[test]
fn a_failed_write_is_undone_before_the_next_one_at_the_latest() {
    for next in 0..4 {
        let bench = Bench::new();
        let mut log = bench.create();
        append(&mut log, 1);
        // A part of the batch is written before the disk is full, and truncating it fails too.
        bench
            .disk
            .plan(Some(DiskOperation::Write), 0, 1, DiskFault::Short(70));
        bench
            .disk
            .plan(Some(DiskOperation::Write), 0, 1, DiskFault::Errno(FULL));
        bench
            .disk
            .plan(Some(DiskOperation::SetLen), 0, 2, DiskFault::Errno(FULL));
        assert!(append_error(&mut log).is_disk_full());
        assert!(append_error(&mut log).is_disk_full());
        assert_eq!(bench.disk.planned_count(), 0);
        let log = match next {
            0 => bench.reopen(log),
            1 => bench.kill(log),
            2 => {
                assert!(log.maybe_roll(i64::MAX / 2).unwrap());
                bench.kill(log)
            }
            _ => log,
        };
        let mut log = log;
        assert_eq!(append(&mut log, 1).base_offset, 1);
        assert_eq!(offsets(&log), [(0, 0), (1, 1)]);
        let log = bench.reopen(log);
        assert_eq!(offsets(&log), [(0, 0), (1, 1)]);
    }
}

#[test]
fn a_disk_that_fails_to_undo_a_write_goes_offline_as_a_whole() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 1);
    bench
        .disk
        .plan(Some(DiskOperation::Write), 0, 1, DiskFault::Errno(FULL));
    let failing = DiskFault::Errno(FAILING);
    bench.disk.plan(Some(DiskOperation::SetLen), 0, 1, failing);
    assert!(append_error(&mut log).is_offline());
    assert!(log.dir_state.check().is_err(), "others have to lead");
}

#[test]
fn a_lack_of_file_descriptors_never_takes_a_directory_offline() {
    for k in 0..200 {
        let bench = Bench::new();
        let mut log = bench.create();
        for _ in 0..30 {
            append(&mut log, 1);
        }
        log.flush().unwrap();
        let no_descriptors = DiskFault::Errno(NO_DESCRIPTORS);
        bench
            .disk
            .plan(Some(DiskOperation::Open), k, 1, no_descriptors);
        let result = log.truncate_to(13);
        assert!(log.dir_state.check().is_ok(), "call {k}");
        if bench.disk.planned_count() > 0 {
            result.unwrap();
            return;
        }
        bench.disk.heal();
        if log.check_online().is_ok() {
            log.truncate_to(13).unwrap();
        }
        let (log, _) = {
            drop(log);
            bench.try_open(30, LastShutdown::Unclean).unwrap()
        };
        let end = log.log_end_offset();
        assert!((13..=30).contains(&end), "call {k}: {end}");
    }
    panic!("a truncation opens no end of files");
}

#[test]
fn a_truncation_that_cannot_begin_changes_nothing() {
    let bench = Bench::new();
    let mut log = bench.create();
    for _ in 0..5 {
        append(&mut log, 1);
    }
    let (log_end, before) = (log.log_end_offset(), offsets(&log));
    bench.disk.plan(
        Some(DiskOperation::Read),
        0,
        1,
        DiskFault::Errno(NO_DESCRIPTORS),
    );
    log.truncate_to(3).unwrap_err();
    assert_eq!((log.log_end_offset(), offsets(&log)), (log_end, before));
    log.truncate_to(3).unwrap();
    assert_eq!(log.log_end_offset(), 3);
}

#[test]
fn a_truncation_that_finds_the_disk_full_may_be_tried_again() {
    let bench = Bench::new();
    let mut log = bench.create();
    for _ in 0..5 {
        append(&mut log, 1);
    }
    log.flush().unwrap();
    let full = |op| bench.disk.plan(Some(op), 0, 1, DiskFault::Errno(FULL));
    full(DiskOperation::Write);
    let error = log.truncate_to(3).unwrap_err();
    assert!(error.is_disk_full() && !error.is_offline(), "{error}");
    full(DiskOperation::Write);
    let error = log.truncate_fully_and_start_at(9).unwrap_err();
    assert!(error.is_disk_full() && !error.is_offline(), "{error}");
    assert_eq!(offsets(&log).len(), 5);
    log.truncate_to(3).unwrap();
    assert_eq!(log.log_end_offset(), 3);
    log.truncate_fully_and_start_at(9).unwrap();
    assert_eq!(log.log_end_offset(), 9);
}
