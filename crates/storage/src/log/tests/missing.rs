//! Segments whose files are gone: which ones count as missing, and which do not.

#![expect(
    clippy::single_range_in_vec_init,
    reason = "one range of offsets is meant"
)]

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
        assert_eq!(log.missing_ranges(), std::slice::from_ref(&expected));
    });
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    for _ in 0..8 {
        append(&mut log, 20);
    }
    assert_eq!(log.missing_ranges(), [expected]);
    log.close().unwrap();
    put_back(&bench, files);
    both_ways(&bench, &mut bench.create_again(&log), |log| {
        assert_eq!(log.missing_ranges(), []);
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
        assert_eq!(log.missing_ranges(), [0..bases[2]]);
        // Followers delete what their leader has deleted, so this must not look like a deletion.
        assert_eq!(log.log_start_offset(), 0);
        let read = log.reader().read(5, 1, Offset::MAX, true).unwrap();
        assert_eq!(read.first_offset, bases[2]);
    });
    // Only half of the files are back.
    put_back(&bench, files.split_off(files.len() / 2));
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    assert_eq!(log.missing_ranges(), [0..bases[1]]);
    // By now retention would have deleted the records.
    log.increment_log_start(bases[1]).unwrap();
    assert_eq!(log.missing_ranges(), []);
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
        if log.missing_ranges().is_empty() {
            assert_eq!(log.log_end_offset(), bases[2], "{kept_ops}");
        } else {
            assert!(result.is_err(), "{kept_ops}");
            assert_eq!(log.missing_ranges()[0].start, bases[2], "{kept_ops}");
            assert!(log.log_end_offset() <= end);
        }
        if result.is_ok() {
            assert!(log.missing_ranges().is_empty());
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
            let is_reported = log.missing_ranges() == std::slice::from_ref(&gap);
            assert_eq!(is_reported, log.log_end_offset() > gap.start);
        }
    }
}

#[test]
fn only_retention_by_size_passes_missing_segments() {
    for (retention_bytes, start_index) in [(None, 0), (Some(0), 3)] {
        let mut bench = Bench::new();
        bench.config.retention_bytes = retention_bytes;
        let mut log = filled(&bench);
        let bases = bases(&log);
        log.close().unwrap();
        lose(&bench, bases[1]);
        let mut log = bench.create_again(&log);
        let later = NOW_MS + bench.config.retention_ms.unwrap() + 1000;
        let retired = log.delete_old_segments(bases[3], later).unwrap();
        log.remove_retired(retired, later).unwrap();
        let log = bench.reopen(log);
        assert_eq!(log.log_start_offset(), bases[start_index]);
        assert_eq!(log.missing_ranges().is_empty(), start_index > 1);
    }
}

#[test]
fn a_deleted_gap_is_forgotten() {
    for restarts in [false, true] {
        let bench = Bench::new();
        let mut log = filled(&bench);
        let bases = bases(&log);
        log.close().unwrap();
        lose(&bench, bases[0]);
        let mut log = bench.create_again(&log);
        if restarts {
            log.truncate_fully_and_start_at(bases[2]).unwrap();
        } else {
            log.increment_log_start(bases[2]).unwrap();
            let retired = log.delete_old_segments(0, NOW_MS).unwrap();
            log.remove_retired(retired, NOW_MS).unwrap();
        }
        log.close().unwrap();
        let log = bench.create_again(&log);
        assert_eq!(
            (log.log_start_offset(), log.lost().as_slice().to_vec()),
            (bases[2], vec![])
        );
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
    log.skip_damaged(5).unwrap();
    assert_eq!(log.missing_ranges(), []);
    log.skip_damaged(30).unwrap();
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
    assert_eq!(log.missing_ranges(), [10..30]);
    both_ways(&bench, &mut log, |log| {
        assert_eq!(log.missing_ranges(), [10..30]);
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
    log.append_as_follower(first.bytes).unwrap();
    log.skip_damaged(30).unwrap();
    log.append_as_follower(behind.bytes).unwrap();
    assert_eq!(
        (log.log_start_offset(), log.missing_ranges()),
        (5, vec![10..30])
    );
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
    assert_eq!(log.lock().missing_ranges(), missing);
    find_lost_files(&log);
    let mut log = log.into_inner();
    let read = log.reader().read(0, 1, Offset::MAX, true).unwrap();
    assert_eq!(read.first_offset, bases[1]);
    append(&mut log, 20);
    both_ways(&bench, &mut log, |log| {
        assert_eq!(log.missing_ranges(), missing);
    });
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
fn a_segment_before_a_missing_one_keeps_its_known_end() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    lose(&bench, bases[2]);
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

#[test]
fn a_transaction_whose_marker_may_be_lost_is_not_read_as_committed() {
    let (bench, original) = (Bench::new(), backfill::original());
    let mut log = bench.create();
    for offsets in [0..10, 10..15, 15..20] {
        log.append_as_follower(backfill::batches(&original, offsets))
            .unwrap();
        log.roll_active().unwrap();
    }
    log.flush().unwrap();
    log.close_files();
    lose(&bench, 10);
    let log = parking_lot::Mutex::new(log);
    find_lost_files(&log);
    let aborted_count = |from, end| {
        let reader = log.lock().reader();
        let read = reader.read(from, 1 << 20, end, true).unwrap();
        reader
            .aborted_in(&read, &log)
            .map(|aborted| aborted.len())
            .ok()
    };
    assert_eq!(
        [
            aborted_count(0, 4),
            aborted_count(4, 8),
            aborted_count(8, 10)
        ],
        [Some(1), Some(0), None]
    );
}

struct NoOtherReplica;

impl RepairContext for NoOtherReplica {
    fn fetch(&mut self, _request: RepairRequest) -> RepairPiece {
        RepairPiece::NOTHING
    }

    fn is_stopped(&self) -> bool {
        false
    }
}

#[test]
fn an_accepted_loss_keeps_a_transaction_aborted_whose_marker_it_includes() {
    for is_removed in [true, false] {
        let (bench, original) = (Bench::new(), backfill::original());
        let mut log = bench.create();
        for offsets in [0..10, 10..15, 15..20] {
            log.append_as_follower(backfill::batches(&original, offsets))
                .unwrap();
            log.roll_active().unwrap();
        }
        log.flush().unwrap();
        log.close_files();
        if is_removed {
            lose(&bench, 10);
        } else {
            let path = log.segments[log.segment_of(12)].path(crate::files::names::LogFileKind::Log);
            let mut bytes = bench.disk.contents(&path).unwrap();
            bytes[backfill::batches(&original, 10..13).len() - 2] ^= 1;
            bench.disk.overwrite(&path, &bytes);
            log.reader().read(12, 1, 20, true).unwrap_err();
        }
        let log = parking_lot::Mutex::new(log);
        find_lost_files(&log);
        log.lock().accept_loss(LeaderEpoch(9));
        repair(&log, &mut NoOtherReplica).unwrap();
        let mut copy = Bench::new().create();
        while copy.log_end_offset() < 20 {
            let read = log
                .lock()
                .reader()
                .read(copy.log_end_offset(), 1 << 20, 20, true);
            copy.append_as_follower(read.unwrap().bytes).unwrap();
        }
        assert_eq!(copy.first_open_transaction(), None);
        assert_eq!(
            [log.into_inner(), copy].map(backfill::aborted),
            [[2, 8], [2, 8]]
        );
    }
}
