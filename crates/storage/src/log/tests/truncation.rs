//! Truncating a log.

use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};

fn filled(bench: &Bench) -> Log {
    let mut log = bench.create();
    for sequence in 0..40 {
        let batch = producer_batch(1, 0, sequence, 1);
        log.append_as_leader(&[batch], LeaderEpoch(sequence / 10))
            .unwrap();
    }
    log
}

#[test]
fn truncation_removes_records_epochs_and_producers() {
    for flush in [false, true] {
        for offset in 0..=40 {
            let bench = Bench::new();
            let mut log = filled(&bench);
            if flush {
                log.flush().unwrap();
            }
            log.truncate_to(offset).unwrap();
            assert_eq!(log.log_end_offset(), offset);
            assert_eq!(
                offsets(&log),
                (0..offset).map(|o| (o, o)).collect::<Vec<_>>()
            );
            let latest = if offset == 0 { -1 } else { (offset - 1) / 10 };
            assert_eq!(i64::from(log.latest_epoch().0), latest);
            let next = i32::try_from(offset).unwrap();
            let send = |log: &mut Log, sequence| {
                log.append_as_leader(&[producer_batch(1, 0, sequence, 1)], LeaderEpoch(9))
            };
            if offset > 0 {
                assert!(send(&mut log, next - 1).unwrap().duplicate);
                send(&mut log, next + 1).unwrap_err();
            }
            assert_eq!(send(&mut log, next).unwrap().base_offset, offset);
            let log = bench.kill(log);
            assert_eq!(log.log_end_offset(), offset + 1, "flush {flush}");
            assert_eq!(log.end_offset_for_epoch(LeaderEpoch(9)).1, offset + 1);
        }
    }
}

#[test]
fn truncation_within_a_batch_removes_the_whole_batch() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 5);
    append(&mut log, 5);
    log.truncate_to(7).unwrap();
    assert_eq!(log.log_end_offset(), 5);
    assert_eq!(offsets(&log), [(0, 4)]);
}

#[test]
fn truncation_removes_epochs_without_records() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 2);
    log.assign_epoch_start(LeaderEpoch(3), 2).unwrap();
    log.truncate_to(2).unwrap();
    assert_eq!(log.latest_epoch(), EPOCH);
}

#[test]
fn truncation_is_durable_and_an_old_recovery_point_does_not_make_it_damage() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    log.flush().unwrap();
    let stale = log.recovery_point();
    log.truncate_to(13).unwrap();
    drop(log);
    bench.disk.crash(None);
    let (log, report) = bench.try_open(stale, LastShutdown::PowerLoss).unwrap();
    assert_eq!((log.log_end_offset(), report.cut_bytes), (13, 0));
}

#[test]
fn records_removed_by_a_killed_truncation_stay_removed_after_a_power_cut() {
    for fail_at in 0..20 {
        for recovery_point in [0, 13, 40] {
            let bench = Bench::new();
            let mut log = filled(&bench);
            log.flush().unwrap();
            drop(log);
            // The disk may have more than the checkpoint says.
            let mut log = bench
                .try_open(recovery_point, LastShutdown::Unclean)
                .unwrap()
                .0;
            bench.disk.plan(None, fail_at, u64::MAX, DiskFault::Killed);
            let result = log.truncate_to(13);
            bench.disk.heal();
            drop(log);
            let log = bench
                .try_open(recovery_point, LastShutdown::Unclean)
                .unwrap()
                .0;
            let end = log.log_end_offset();
            drop(log);
            bench.disk.crash(None);
            let log = bench
                .try_open(recovery_point, LastShutdown::PowerLoss)
                .unwrap()
                .0;
            assert_eq!(
                log.log_end_offset(),
                end,
                "{fail_at} {recovery_point} {result:?}"
            );
        }
    }
}

#[test]
fn a_second_truncation_does_not_mark_records_durable_that_follow_the_first() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    log.flush().unwrap();
    let checkpointed = log.recovery_point();
    log.truncate_to(2).unwrap();
    for _ in 0..5 {
        append(&mut log, 1);
    }
    // The power is cut as soon as the file about the second truncation is on the disk.
    bench
        .disk
        .plan(Some(DiskOperation::SetLen), 0, 1, DiskFault::Killed);
    log.truncate_to(5).unwrap_err();
    drop(log);
    bench.disk.crash(None);
    let log = bench.open(checkpointed, LastShutdown::PowerLoss);
    assert_eq!(log.log_end_offset(), 2);
}

#[test]
fn a_crash_at_any_call_of_a_truncation_leaves_a_log_between_old_and_new() {
    let calls = |fail_at: Option<u64>| {
        let bench = Bench::new();
        let mut log = filled(&bench);
        log.flush().unwrap();
        let before = bench.disk.calls();
        if let Some(k) = fail_at {
            bench.disk.plan(None, k, u64::MAX, DiskFault::Killed);
        }
        let result = log.truncate_to(13);
        let calls = bench.disk.calls() - before;
        (bench, log, result, calls)
    };
    let (_, _, result, total) = calls(None);
    result.unwrap();
    for k in 0..total {
        for power_loss in [false, true] {
            let (bench, log, _, _) = calls(Some(k));
            let stale = 40;
            drop(log);
            let shutdown = if power_loss {
                bench.disk.crash(None);
                LastShutdown::PowerLoss
            } else {
                bench.disk.kill();
                LastShutdown::Unclean
            };
            let (log, _) = bench.try_open(stale, shutdown).unwrap();
            let end = log.log_end_offset();
            assert!((13..=40).contains(&end), "call {k}: {end}");
            assert_eq!(offsets(&log), (0..end).map(|o| (o, o)).collect::<Vec<_>>());
        }
    }
}

#[test]
fn readers_of_a_truncated_log_are_told_and_never_see_other_bytes() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let reader = log.reader();
    log.truncate_to(13).unwrap();
    for _ in 0..40 {
        log.append_as_leader(&[batch(1)], LeaderEpoch(9)).unwrap();
    }
    let expected = batch(1).bytes().len();
    for offset in 0..40 {
        match reader.read(offset, 1, Offset::MAX, true) {
            Ok(read) => {
                let header = split_batches(read.bytes).next().unwrap().unwrap().header;
                assert!(
                    header.partition_leader_epoch < LeaderEpoch(9),
                    "offset {offset}"
                );
                assert!(offset < 13);
            }
            Err(error) => assert!(matches!(error, ReadError::Changed), "{error}"),
        }
    }
    let read = log.reader().read(39, 1, Offset::MAX, true).unwrap();
    assert_eq!(read.bytes.len(), expected);
}

#[test]
fn a_log_may_start_again_at_another_offset() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let reader = log.reader();
    log.truncate_fully_and_start_at(1000).unwrap();
    assert_eq!((log.log_start_offset(), log.log_end_offset()), (1000, 1000));
    assert!(matches!(
        reader.read(5, 1, Offset::MAX, true),
        Err(ReadError::Changed)
    ));
    log.append_as_leader(&[producer_batch(1, 0, 77, 2)], LeaderEpoch(0))
        .unwrap();
    let log = bench.kill(log);
    assert_eq!(log.log_start_offset(), 1000);
    assert_eq!(offsets(&log), [(1000, 1001)]);
}

#[test]
fn a_flush_begun_before_a_truncation_does_not_count() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let job = log.begin_flush().unwrap().unwrap();
    log.truncate_to(13).unwrap();
    for _ in 0..27 {
        append_at(&mut log);
    }
    let result = job.run();
    log.finish_flush(job, result).unwrap();
    assert_eq!(log.recovery_point(), 13);
}

fn append_at(log: &mut Log) {
    log.append_as_leader(&[batch(1)], LeaderEpoch(9)).unwrap();
}

#[test]
fn a_crash_at_any_call_of_the_first_start_is_not_reported_as_damage() {
    for target in [0, 13, 1000] {
        for k in 0.. {
            let bench = Bench::new();
            let mut log = filled(&bench);
            log.flush().unwrap();
            let before = bench.disk.calls();
            bench.disk.plan(None, k, u64::MAX, DiskFault::Killed);
            let is_done = log.truncate_fully_and_start_at(target).is_ok();
            let calls = bench.disk.calls() - before;
            drop(log);
            bench.disk.crash((k % 2 == 0).then_some(k));
            let (log, _) = bench.try_open(40, LastShutdown::PowerLoss).unwrap();
            let found = offsets(&log);
            if is_done {
                assert_eq!((log.log_end_offset(), found.len()), (target, 0));
                break;
            }
            assert!(k <= calls, "it ends");
            let end = log.log_end_offset();
            assert!((0..=40).contains(&end) || end == target, "call {k}: {end}");
        }
    }
}

#[test]
fn a_log_keeps_a_segment_if_the_disk_fills_at_any_call_of_a_full_truncation() {
    let truncations: [fn(&mut Log) -> bool; 2] = [
        |log| log.truncate_fully_and_start_at(1000).is_ok(),
        |log| log.start_at_with_producers(1000, &[]).is_ok(),
    ];
    for truncate in truncations {
        for call in 0.. {
            let bench = Bench::new();
            let mut log = filled(&bench);
            let full = DiskFault::Error(std::io::ErrorKind::StorageFull);
            bench.disk.plan(None, call, u64::MAX, full);
            let is_done = truncate(&mut log);
            assert!(!log.segments.is_empty(), "call {call}");
            if is_done {
                break;
            }
        }
    }
}
