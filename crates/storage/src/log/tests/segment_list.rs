//! The list of segments after power failures, full disks and older versions.

#![expect(
    clippy::single_range_in_vec_init,
    reason = "one range of offsets is meant"
)]

use super::super::known_segments::{NAME, PREVIOUS_NAME};
use super::missing::{bases, both_ways, filled, lose};
use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};
use crate::files::SMALL_FILE_BYTES_MAX;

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
