//! Segments whose files are gone: which ones count as missing, and which do not.

#![expect(
    clippy::single_range_in_vec_init,
    reason = "one range of offsets is meant"
)]

use super::super::known_segments::NAME;
use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};

/// About eight segments of one batch each.
pub(super) fn filled(bench: &Bench) -> Log {
    let mut log = bench.create();
    for _ in 0..8 {
        append(&mut log, 20);
    }
    assert!(log.segment_count() >= 4);
    log
}

pub(super) fn bases(log: &Log) -> Vec<Offset> {
    log.segments.iter().map(|s| s.base_offset()).collect()
}

/// Removes all files of a segment, as a user might.
pub(super) fn lose(bench: &Bench, base: Offset) -> Vec<(PathBuf, Vec<u8>)> {
    let prefix = format!("{base:020}.");
    let lost = bench.names().into_iter().filter(|n| n.starts_with(&prefix));
    let lost = lost.map(|name| {
        let path = bench.path(&name);
        let bytes = bench.disk.contents(&path).unwrap();
        bench.disk.remove(&path).unwrap();
        (path, bytes)
    });
    lost.collect()
}

fn put_back(bench: &Bench, files: Vec<(PathBuf, Vec<u8>)>) {
    for (path, bytes) in files {
        bench.disk.replace(&path, &bytes, true).unwrap();
    }
}

/// Opens the log as after a clean shutdown, and as after `kill -9`.
pub(super) fn both_ways(bench: &Bench, log: &mut Log, check: impl Fn(&Log)) {
    log.close().unwrap();
    for shutdown in [LastShutdown::Clean, LastShutdown::Killed] {
        for recovery_point in [log.recovery_point(), 0] {
            check(&bench.open(recovery_point, shutdown));
        }
    }
}

#[test]
fn a_missing_segment_in_the_middle_is_reported_until_it_is_back() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    let files = lose(&bench, bases[2]);
    let expected = bases[2]..bases[3];
    // Also at later starts, and after more appends.
    both_ways(&bench, &mut bench.create_again(&log), |log| {
        assert_eq!(log.missing(), std::slice::from_ref(&expected));
    });
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    for _ in 0..8 {
        append(&mut log, 20);
    }
    assert_eq!(log.missing(), [expected]);
    log.close().unwrap();
    put_back(&bench, files);
    both_ways(&bench, &mut bench.create_again(&log), |log| {
        assert_eq!(log.missing(), []);
    });
}

#[test]
fn leader_epochs_that_begin_in_a_missing_segment_keep_their_start() {
    for index in 0..4 {
        let bench = Bench::new();
        let mut log = bench.create();
        for epoch in (0..30).map(|number| LeaderEpoch(number / 3)) {
            log.append_as_leader(&[batch(8)], epoch).unwrap();
        }
        log.close().unwrap();
        lose(&bench, bases(&log)[index]);
        both_ways(&bench, &mut bench.create_again(&log), |opened| {
            assert_eq!(opened.epochs(), log.epochs(), "segment {index}");
        });
    }
}

#[test]
fn missing_first_segments_are_reported_and_do_not_move_the_log_start() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    let mut files = lose(&bench, bases[0]);
    files.extend(lose(&bench, bases[1]));
    both_ways(&bench, &mut bench.create_again(&log), |log| {
        assert_eq!(log.missing(), [0..bases[2]]);
        // Followers delete what their leader has deleted, so this must not look like a deletion.
        assert_eq!(log.log_start_offset(), 0);
        let read = log.reader().read(5, 1, Offset::MAX, true).unwrap();
        assert_eq!(read.first_offset, bases[2]);
    });
    // Only half of the files are back.
    put_back(&bench, files.split_off(files.len() / 2));
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    assert_eq!(log.missing(), [0..bases[1]]);
    // By now retention would have deleted the records.
    log.increment_log_start(bases[1]).unwrap();
    assert_eq!(log.missing(), []);
}

#[test]
fn truncation_below_lost_segments_ends_the_loss_whenever_the_process_is_killed() {
    for kept_ops in 0..60 {
        let bench = Bench::new();
        let mut log = filled(&bench);
        let bases = bases(&log);
        let end = log.log_end_offset();
        log.close().unwrap();
        lose(&bench, bases[2]);
        let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
        let recovery_point = log.recovery_point();
        bench
            .disk
            .plan(None, kept_ops, 1_000_000, DiskFault::Killed);
        let result = log.truncate_to(bases[2]);
        drop(log);
        bench.disk.heal();
        let log = bench.open(recovery_point, LastShutdown::Killed);
        if log.missing().is_empty() {
            assert_eq!(log.log_end_offset(), bases[2], "{kept_ops}");
        } else {
            assert!(result.is_err(), "{kept_ops}");
            assert_eq!(log.missing()[0].start, bases[2], "{kept_ops}");
            assert!(log.log_end_offset() <= end);
        }
        if result.is_ok() {
            assert!(log.missing().is_empty());
            return;
        }
    }
    panic!("never done");
}

#[test]
fn truncation_never_turns_missing_records_into_deleted_ones() {
    for (lost, start) in [(0..1, 0), (0..2, 0), (0..2, 7), (1..3, 0)] {
        for offset in (start..160).step_by(10) {
            let bench = Bench::new();
            let mut log = filled(&bench);
            let bases = bases(&log);
            log.close().unwrap();
            for base in &bases[lost.clone()] {
                lose(&bench, *base);
            }
            let mut log = bench.create_again(&log);
            log.increment_log_start(start).unwrap();
            log.truncate_to(offset).unwrap();
            assert_eq!(log.log_start_offset(), start, "{lost:?}, offset {offset}");
            let gap = bases[lost.start].max(start)..bases[lost.end];
            let is_reported = log.missing() == std::slice::from_ref(&gap);
            assert_eq!(is_reported, log.log_end_offset() > gap.start);
        }
    }
}

#[test]
fn retention_deletes_missing_segments_only_with_the_segment_after_them() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    lose(&bench, bases[1]);
    let mut log = bench.create_again(&log);
    for (expired_end, retired_count, start) in [(bases[2], 0, bases[0]), (bases[3], 2, bases[3])] {
        let later = NOW_MS + bench.config.retention_ms.unwrap() + 1000;
        let retired = log.delete_old_segments(expired_end, later).unwrap();
        assert_eq!(retired.len(), retired_count);
        log.remove_retired(retired, later).unwrap();
        assert_eq!(log.log_start_offset(), start);
        log = bench.reopen(log);
        assert_eq!(log.log_start_offset(), start);
        assert_eq!(log.missing().is_empty(), start > bases[1]);
    }
}

#[test]
fn a_deleted_gap_is_not_listed_for_its_cancelled_repair() {
    for restarts in [false, true] {
        let bench = Bench::new();
        let mut log = filled(&bench);
        let bases = bases(&log);
        log.missing.restoring = Some(bases[0]..bases[1]);
        if restarts {
            log.truncate_fully_and_start_at(bases[2]).unwrap();
        } else {
            log.increment_log_start(bases[2]).unwrap();
            let retired = log.delete_old_segments(0, NOW_MS).unwrap();
            log.remove_retired(retired, NOW_MS).unwrap();
        }
        log.note_segments();
        log.close().unwrap();
        let log = bench.create_again(&log);
        assert_eq!((log.log_start_offset(), log.lost()), (bases[2], vec![]));
    }
}

#[test]
fn a_log_gets_no_summary_until_its_producers_are_corrected() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    log.close().unwrap();
    let mut log = bench.create_again(&log);
    log.topic_id = Some(TopicId::default());
    let mut files = log.disk().list(&log.dir).unwrap();
    files.push(crate::disk::DirEntry {
        name: "partition.metadata".to_owned(),
        ..files[0].clone()
    });
    for (unreplayed_from, has_summary) in [(Some(0), false), (None, true)] {
        (log.missing.unreplayed_from, log.is_summarized) = (unreplayed_from, false);
        assert_eq!(log.summarize(&files).is_some(), has_summary);
    }
}

#[test]
fn a_retry_is_not_acknowledged_while_its_first_attempt_is_missing() {
    let bench = Bench::new();
    let mut log = bench.create();
    let send = |log: &mut Log, id| log.append_as_leader(&[producer_batch(id, 0, 0, 20)], EPOCH);
    let sent: Vec<_> = (0..8).map(|id| send(&mut log, id).unwrap()).collect();
    let bases = bases(&log);
    log.close().unwrap();
    let files = lose(&bench, bases[1]);
    let mut log = bench.create_again(&log);
    for (id, first) in (0..).zip(&sent) {
        let retried = send(&mut log, id).map(|info| info.base_offset).ok();
        let is_present = !(bases[1]..bases[2]).contains(&first.base_offset);
        assert_eq!(retried, is_present.then_some(first.base_offset));
    }
    log.close().unwrap();
    put_back(&bench, files);
    let mut log = bench.create_again(&log);
    assert!((0..8).all(|id| send(&mut log, id).unwrap().duplicate));
}

#[test]
fn records_missing_at_the_leader_are_reported_once_passed_and_after_a_restart() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 10);
    log.note_missing_at_leader(&[2..5, 10..30]);
    assert_eq!(log.missing(), []);
    let behind = {
        let other = Bench::new();
        let mut leader = other.create();
        leader.truncate_fully_and_start_at(30).unwrap();
        append(&mut leader, 5);
        leader
            .reader()
            .read(30, 1, Offset::MAX, true)
            .unwrap()
            .bytes
    };
    log.append_as_follower(behind).unwrap();
    assert_eq!(log.missing(), [10..30]);
    both_ways(&bench, &mut log, |log| {
        assert_eq!(log.missing(), [10..30]);
    });
}

#[test]
fn records_missing_at_the_leader_stay_known_if_the_first_batch_begins_before_the_log_start() {
    let bench = Bench::new();
    let mut leader = Bench::new().create();
    append(&mut leader, 10);
    let first = leader.reader().read(0, 1, Offset::MAX, true).unwrap();
    leader.truncate_fully_and_start_at(30).unwrap();
    append(&mut leader, 5);
    let behind = leader.reader().read(30, 1, Offset::MAX, true).unwrap();
    let mut log = bench.create();
    log.truncate_fully_and_start_at(5).unwrap();
    log.note_missing_at_leader(&[10..30]);
    log.append_as_follower(first.bytes).unwrap();
    log.append_as_follower(behind.bytes).unwrap();
    assert_eq!((log.log_start_offset(), log.missing()), (5, vec![10..30]));
}

#[test]
fn files_that_return_after_a_truncation_do_not_take_the_log_offline() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    let files = lose(&bench, bases[2]);
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    let missing = log.missing_files().unwrap();
    put_back(&bench, files);
    assert!(missing.are_back());
    log.truncate_to(bases[1]).unwrap();
    log.on_returned_files(&missing);
    assert!(!log.is_offline());
}

#[test]
fn files_removed_while_the_log_is_in_use_are_noticed_by_find_lost_files() {
    let bench = Bench::new();
    let log = filled(&bench);
    let bases = bases(&log);
    log.close_files();
    let log = parking_lot::Mutex::new(log);
    find_lost_files(&log);
    for lost in [0, 2] {
        lose(&bench, bases[lost]);
        find_lost_files(&log);
    }
    let missing = [0..bases[1], bases[2]..bases[3]];
    assert_eq!(log.lock().missing(), missing);
    find_lost_files(&log);
    let mut log = log.into_inner();
    let read = log.reader().read(0, 1, Offset::MAX, true).unwrap();
    assert_eq!(read.first_offset, bases[1]);
    append(&mut log, 20);
    both_ways(&bench, &mut log, |log| assert_eq!(log.missing(), missing));
}

#[test]
fn a_log_without_its_last_file_does_not_change_while_it_is_in_use() {
    let bench = Bench::new();
    let log = filled(&bench);
    let bases = bases(&log);
    lose(&bench, bases[1]);
    lose(&bench, *bases.last().unwrap());
    let log = parking_lot::Mutex::new(log);
    find_lost_files(&log);
    assert_eq!(self::bases(&log.lock()), bases);
}

#[test]
fn read_for_repair_passes_on_no_unexplained_gap() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    // A former version lists no segments.
    bench.disk.remove(&bench.path(NAME)).unwrap();
    lose(&bench, bases[2]);
    let log = bench.open(log.recovery_point(), LastShutdown::Clean);
    assert_eq!(log.missing(), []);
    let request = RepairRequest {
        offset: bases[2],
        end_offset: bases[3],
        epoch: EPOCH,
    };
    let piece = read_for_repair(&parking_lot::Mutex::new(log), request);
    assert_eq!(piece, Some(RepairPiece::Unavailable { until: bases[3] }));
}

#[test]
fn a_segment_before_a_missing_one_keeps_its_known_end() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    lose(&bench, bases[2]);
    // The first opening rewrites the list.
    for _ in 0..2 {
        log = bench.create_again(&log);
        assert_eq!(log.segments[1].known_end(), Some(bases[2]));
        log.close().unwrap();
    }
}

#[test]
fn a_transient_read_error_does_not_mean_that_a_source_lacks_the_records() {
    let bench = Bench::new();
    let log = filled(&bench);
    let request = RepairRequest {
        offset: 0,
        end_offset: bases(&log)[1],
        epoch: EPOCH,
    };
    let log = parking_lot::Mutex::new(log);
    let no_memory = DiskFault::Errno(rustix::io::Errno::NOMEM.raw_os_error());
    bench
        .disk
        .plan(Some(DiskOperation::Read), 0, u64::MAX, no_memory);
    assert_eq!(read_for_repair(&log, request), None);
    bench.disk.heal();
    let piece = read_for_repair(&log, request);
    assert!(matches!(piece, Some(RepairPiece::Batches { .. })));
}

impl Bench {
    /// Opens the log again after it was closed.
    pub(super) fn create_again(&self, closed: &Log) -> Log {
        self.open(closed.recovery_point(), LastShutdown::Clean)
    }
}
