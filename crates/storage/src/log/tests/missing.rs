//! Segments whose files are gone: which ones count as missing, and which do not.

#![expect(
    clippy::single_range_in_vec_init,
    reason = "one range of offsets is meant"
)]

use super::super::known_segments::{NAME, PREVIOUS_NAME};
use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};
use crate::files::SMALL_FILE_BYTES_MAX;

/// About eight segments of one batch each.
fn filled(bench: &Bench) -> Log {
    let mut log = bench.create();
    for _ in 0..8 {
        append(&mut log, 20);
    }
    assert!(log.segment_count() >= 4);
    log
}

fn bases(log: &Log) -> Vec<Offset> {
    log.segments.iter().map(|s| s.base_offset()).collect()
}

/// Removes all files of a segment, as a user might.
fn lose(bench: &Bench, base: Offset) -> Vec<(PathBuf, Vec<u8>)> {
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
fn both_ways(bench: &Bench, log: &mut Log, check: impl Fn(&Log)) {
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

/// Removes a closed segment, and cuts the power when only the folder's names are synced.
fn assert_loss_is_reported_after_power_failure(bench: &Bench, log: &Log, index: usize) {
    let bases = bases(log);
    lose(bench, bases[index]);
    // The second failure finds what the first recovery has flushed.
    for _ in 0..2 {
        bench.disk.sync_dir(Path::new(DIR)).unwrap();
        bench.disk.crash(None);
        let mut recovered = bench.open(log.recovery_point(), LastShutdown::PowerLoss);
        assert_eq!(recovered.missing(), [bases[index]..bases[index + 1]]);
        recovered.flush().unwrap();
        assert_eq!(bench.disk.contents(&bench.path(PREVIOUS_NAME)), None);
    }
}

#[test]
fn any_missing_segment_is_reported_after_a_power_failure_even_if_the_log_rolled_during_its_last_flush()
 {
    for (compact, late_batch_count) in [(false, 0), (true, 0), (false, 4), (true, 4)] {
        for index in 0..filled(&Bench::new()).segment_count() - 1 {
            let mut bench = Bench::new();
            bench.config.compact = compact;
            let mut log = filled(&bench);
            log.flush().unwrap();
            append(&mut log, 1);
            let job = log.begin_flush().unwrap().unwrap();
            let result = job.run();
            for _ in 0..late_batch_count {
                append(&mut log, 20);
            }
            log.finish_flush(job, result).unwrap();
            assert_loss_is_reported_after_power_failure(&bench, &log, index);
        }
    }
}

#[test]
fn a_missing_first_segment_is_reported_although_a_power_failure_has_hit_the_segment_list() {
    let changes: [fn(&mut Log); 3] = [
        |_| {},
        |log| {
            log.flush().unwrap();
            log.truncate_to(bases(log)[2] + 1).unwrap();
        },
        |log| {
            log.flush().unwrap();
            log.increment_log_start(bases(log)[1]).unwrap();
            let retired = log.delete_old_segments(Offset::MAX, NOW_MS).unwrap();
            log.remove_retired(retired, NOW_MS).unwrap();
        },
    ];
    for (index, change) in changes.into_iter().enumerate() {
        for seed in 0..32 {
            let bench = Bench::new();
            let mut log = bench.create();
            append(&mut log, 1);
            log.flush().unwrap();
            for _ in 0..8 {
                append(&mut log, 20);
            }
            change(&mut log);
            let bases = bases(&log);
            if seed % 2 == 0 {
                bench.disk.sync_dir(Path::new(DIR)).unwrap();
            }
            bench.disk.crash(Some(seed));
            let second = format!("{:020}.log", bases[1]);
            if !bench.names().contains(&second) {
                continue;
            }
            lose(&bench, bases[0]);
            let options = LogOpenOptions {
                shutdown: LastShutdown::PowerLoss,
                ..log.open_options()
            };
            let mut log = Log::open(options, log.deps.clone()).unwrap().0;
            let expected = (vec![bases[0]..bases[1]], bases[0]);
            let found = (log.missing(), log.log_start_offset());
            assert_eq!(found, expected, "change {index}, seed {seed}");
            log.close().unwrap();
            let log = Log::open(log.open_options(), log.deps.clone()).unwrap().0;
            assert_eq!((log.missing(), log.log_start_offset()), expected);
        }
    }
}

#[test]
fn a_log_that_starts_above_its_checkpoint_for_another_reason_lacks_nothing() {
    for (is_adopted, has_records) in [(false, false), (true, false), (true, true)] {
        let bench = Bench::new();
        let mut log = bench.create();
        log.truncate_fully_and_start_at(100).unwrap();
        if is_adopted {
            // Kafka's checkpoint has no line for a log that starts with its first segment.
            log.on_cut_recorded(log.unrecorded_cut().unwrap());
        }
        if has_records {
            append(&mut log, 1);
            log.flush().unwrap();
        }
        bench.disk.sync_dir(Path::new(DIR)).unwrap();
        bench.disk.crash(None);
        let log = bench.open(0, LastShutdown::PowerLoss);
        assert_eq!((log.missing(), log.log_start_offset()), (vec![], 100));
    }
}

#[test]
fn a_flush_syncs_the_segment_list_that_a_killed_process_has_written() {
    let bench = Bench::new();
    let mut log = bench.kill(filled(&bench));
    log.flush().unwrap();
    assert_loss_is_reported_after_power_failure(&bench, &log, 1);
}

#[test]
fn a_flush_writes_the_segment_list_for_which_the_disk_had_no_space() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let full = DiskFault::Error(std::io::ErrorKind::StorageFull);
    bench.disk.plan(Some(DiskOperation::Write), 0, 1, full);
    let former = bench.disk.contents(&bench.path(NAME));
    log.note_segments();
    // A move to another directory copies only the file with this name.
    assert_eq!(bench.disk.contents(&bench.path(NAME)), former);
    log.flush().unwrap();
    assert_loss_is_reported_after_power_failure(&bench, &log, 1);
}

fn fill_disk(bench: &Bench) {
    let full = DiskFault::Error(std::io::ErrorKind::StorageFull);
    (bench.disk).plan(Some(DiskOperation::Write), 0, u64::MAX, full);
}

#[test]
fn a_full_disk_does_not_make_a_log_forget_its_missing_segments() {
    let changes: [fn(&mut Log); 3] = [
        Log::note_segments,
        |log| drop(log.truncate_to(log.active_segment().base_offset() - 1)),
        |log| {
            let start = bases(log)[1];
            log.increment_log_start(start).unwrap();
            let retired = log.delete_old_segments(start, NOW_MS).unwrap();
            log.note_fewer_segments();
            log.remove_retired(retired, NOW_MS).unwrap();
        },
    ];
    for (index, change) in changes.into_iter().enumerate() {
        let bench = Bench::new();
        let mut log = filled(&bench);
        let bases = bases(&log);
        log.close().unwrap();
        lose(&bench, bases[2]);
        let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
        fill_disk(&bench);
        change(&mut log);
        bench.disk.heal();
        let missing = bench.kill(log).missing();
        assert!(missing.contains(&(bases[2]..bases[3])), "change {index}");
    }
}

#[test]
fn a_segment_that_is_lost_while_the_disk_is_full_is_reported() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.flush().unwrap();
    fill_disk(&bench);
    log.note_segments();
    bench.disk.heal();
    lose(&bench, bases[0]);
    assert_eq!(bench.kill(log).missing(), [bases[0]..bases[1]]);
}

#[test]
fn no_read_error_at_startup_makes_a_log_forget_its_missing_segments() {
    for read_count in 0..8 {
        let bench = Bench::new();
        let mut log = filled(&bench);
        let bases = bases(&log);
        log.close().unwrap();
        lose(&bench, bases[0]);
        let failure = DiskFault::Error(std::io::ErrorKind::Other);
        (bench.disk).plan(Some(DiskOperation::Read), read_count, 1, failure);
        if let Ok((mut log, _)) = bench.try_open(log.recovery_point(), LastShutdown::Clean) {
            drop(log.close());
        }
        bench.disk.heal();
        let missing = bench.kill(log).missing();
        assert_eq!(missing, [bases[0]..bases[1]], "read {read_count}");
    }
}

#[test]
fn an_idle_log_writes_its_segment_list_once_the_disk_has_space() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    log.flush().unwrap();
    fill_disk(&bench);
    let start = delete_two_segments(&mut log);
    log.flush().unwrap();
    bench.disk.heal();
    assert!(log.has_chores());
    log.flush().unwrap();
    lose(&bench, start);
    let missing = bench.kill(log).missing();
    assert_eq!(missing.first().map(|lost| lost.start), Some(start));
}

#[test]
fn deleted_or_truncated_segments_are_not_reported_missing() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.increment_log_start(bases[2]).unwrap();
    let retired = log.delete_old_segments(bases[2], NOW_MS).unwrap();
    assert_eq!(retired.len(), 2);
    // The checkpoint of log start offsets could not be written, because the disk was full.
    log.remove_retired(retired, NOW_MS).unwrap();
    both_ways(&bench, &mut log, |log| {
        assert_eq!((log.missing(), log.log_start_offset()), (vec![], bases[2]));
    });
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    log.truncate_to(bases[3] + 1).unwrap();
    for _ in 0..8 {
        append(&mut log, 17);
    }
    both_ways(&bench, &mut log, |log| assert_eq!(log.missing(), []));
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    log.truncate_fully_and_start_at(10_000).unwrap();
    both_ways(&bench, &mut log, |log| {
        assert_eq!((log.missing(), log.log_start_offset()), (vec![], 10_000));
    });
}

/// Deletes the first two segments of a flushed log without a checkpoint of its start offset, as on a full disk.
fn delete_two_segments(log: &mut Log) -> Offset {
    log.flush().unwrap();
    let start = bases(log)[2];
    log.increment_log_start(start).unwrap();
    let retired = log.delete_old_segments(start, NOW_MS).unwrap();
    log.note_fewer_segments();
    log.remove_retired(retired, NOW_MS).unwrap();
    start
}

#[test]
fn deleted_segments_are_not_reported_missing_after_a_power_failure_before_the_next_flush() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let start = delete_two_segments(&mut log);
    bench.disk.sync_dir(Path::new(DIR)).unwrap();
    bench.disk.crash(None);
    let log = bench.open(log.recovery_point(), LastShutdown::PowerLoss);
    assert_eq!((log.missing(), log.log_start_offset()), (vec![], start));
}

#[test]
fn deleted_segments_are_not_reported_missing_after_a_power_failure_tears_a_later_list() {
    for seed in 0..32 {
        let bench = Bench::new();
        let mut log = filled(&bench);
        let start = delete_two_segments(&mut log);
        log.flush().unwrap();
        for _ in 0..2 {
            append(&mut log, 20);
        }
        bench.disk.crash(Some(seed));
        let log = bench.open(log.recovery_point(), LastShutdown::PowerLoss);
        let found = (log.missing(), log.log_start_offset());
        assert_eq!(found, (vec![], start), "seed {seed}");
    }
}

#[test]
fn a_truncation_keeps_no_list_of_the_segments_that_it_removed() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    log.truncate_to(bases(&log)[2] + 1).unwrap();
    assert_eq!(bench.disk.contents(&bench.path(PREVIOUS_NAME)), None);
}

#[test]
fn a_reported_loss_stays_known_after_a_deletion_and_a_power_failure() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    for _ in 0..4 {
        append(&mut log, 20);
    }
    let bases = bases(&log);
    log.close().unwrap();
    lose(&bench, bases[3]);
    let mut log = bench.create_again(&log);
    delete_two_segments(&mut log);
    bench.disk.sync_dir(Path::new(DIR)).unwrap();
    bench.disk.crash(None);
    let log = bench.open(log.recovery_point(), LastShutdown::PowerLoss);
    assert_eq!(log.missing(), [bases[3]..bases[4]]);
}

#[test]
fn without_a_segment_list_no_segments_are_reported_missing() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let bases = bases(&log);
    log.close().unwrap();
    // As an older version or Kafka leaves it, with a gap from compaction.
    bench.disk.remove(&bench.path(NAME)).unwrap();
    lose(&bench, bases[2]);
    let log = bench.open(log.recovery_point(), LastShutdown::Clean);
    assert_eq!(log.missing(), []);
}

#[test]
fn an_old_or_damaged_segment_list_reports_no_missing_segments() {
    let bench = Bench::new();
    let mut log = filled(&bench);
    let old = bench.disk.contents(&bench.path(NAME)).unwrap();
    // An older version does this without changing the list.
    log.truncate_to(30).unwrap();
    for _ in 0..9 {
        append(&mut log, 13);
    }
    log.close().unwrap();
    let too_long = vec![b'0'; usize::try_from(SMALL_FILE_BYTES_MAX).unwrap() + 1];
    for list in [&old[..], b"", b"0\n9\n1\n", b"\0\0\0", &too_long] {
        bench.disk.replace(&bench.path(NAME), list, true).unwrap();
        let log = bench.open(log.recovery_point(), LastShutdown::Clean);
        assert_eq!(log.missing(), []);
    }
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
    for (expired_end, start) in [(bases[2], bases[1]), (bases[3], bases[3])] {
        let later = NOW_MS + bench.config.retention_ms.unwrap() + 1000;
        let retired = log.delete_old_segments(expired_end, later).unwrap();
        assert_eq!(retired.len(), 1);
        log.remove_retired(retired, later).unwrap();
        assert_eq!(log.log_start_offset(), start);
        log = bench.reopen(log);
        assert_eq!(log.log_start_offset(), start);
        assert_eq!(log.missing().is_empty(), start > bases[1]);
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
    fn create_again(&self, closed: &Log) -> Log {
        self.open(closed.recovery_point(), LastShutdown::Clean)
    }
}
