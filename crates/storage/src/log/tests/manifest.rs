//! What the manifest knows of a log after power failures and full disks.

#![expect(
    clippy::single_range_in_vec_init,
    reason = "one range of offsets is meant"
)]

use std::ops::Range;

use super::missing::{bases, both_ways, filled, lose};
use super::*;
use crate::IntegrityState;
use crate::disk::fault::{DiskFault, DiskOperation};

/// Removes a closed segment, and cuts the power when only the folder's names are synced.
fn assert_loss_is_reported_after_power_failure(bench: &Bench, log: &Log, index: usize) {
    let bases = bases(log);
    lose(bench, bases[index]);
    // The second failure finds what the first recovery has flushed.
    for _ in 0..2 {
        bench.disk.sync_dir(Path::new(DIR)).unwrap();
        bench.disk.crash(None);
        let mut recovered = bench.open(log.recovery_point(), LastShutdown::PowerLoss);
        assert_eq!(recovered.missing_ranges(), [bases[index]..bases[index + 1]]);
        recovered.flush().unwrap();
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
            log.write_fence(&log.describe()).unwrap();
            assert_loss_is_reported_after_power_failure(&bench, &log, index);
        }
    }
}

#[test]
fn a_missing_first_segment_is_reported_after_a_power_failure() {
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
            log.flush().unwrap();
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
            let (bases, synced_end) = (bases(&log), log.recovery_point());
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
            let expected = (vec![bases[0]..bases[1].min(synced_end)], bases[0]);
            let found = (log.missing_ranges(), log.log_start_offset());
            assert_eq!(found, expected, "change {index}, seed {seed}");
            log.close().unwrap();
            let log = Log::open(log.open_options(), log.deps.clone()).unwrap().0;
            assert_eq!((log.missing_ranges(), log.log_start_offset()), expected);
        }
    }
}

#[test]
fn a_log_that_starts_above_its_checkpoint_for_another_reason_lacks_nothing() {
    for (is_adopted, has_records) in [(false, false), (true, false), (true, true)] {
        let bench = Bench::new();
        let mut log = bench.create();
        log.truncate_fully_and_start_at(100).unwrap();
        if has_records {
            append(&mut log, 1);
            log.flush().unwrap();
        }
        bench.disk.sync_dir(Path::new(DIR)).unwrap();
        bench.disk.crash(None);
        if is_adopted {
            // Kafka's checkpoint has no line for a log that starts with its first segment.
            bench.remove_manifest();
        }
        let log = bench.open(0, LastShutdown::PowerLoss);
        assert_eq!(
            (log.missing_ranges(), log.log_start_offset()),
            (vec![], 100)
        );
    }
}

#[test]
fn a_flush_records_the_segments_that_a_killed_process_has_written() {
    let bench = Bench::new();
    let mut log = bench.kill(filled(&bench));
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
        |log| drop(log.flush()),
        |log| drop(log.truncate_to(log.active_segment().base_offset() - 1)),
        |log| {
            let start = bases(log)[1];
            log.increment_log_start(start).unwrap();
            let retired = log.delete_old_segments(start, NOW_MS).unwrap();
            drop(log.flush());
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
        let missing = bench.kill(log).missing_ranges();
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
    drop(log.flush());
    bench.disk.heal();
    lose(&bench, bases[0]);
    assert_eq!(bench.kill(log).missing_ranges(), [bases[0]..bases[1]]);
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
        let missing = bench.kill(log).missing_ranges();
        assert_eq!(missing, [bases[0]..bases[1]], "read {read_count}");
    }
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
        assert_eq!(
            (log.missing_ranges(), log.log_start_offset()),
            (vec![], bases[2])
        );
    });
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    log.truncate_to(bases[3] + 1).unwrap();
    for _ in 0..8 {
        append(&mut log, 17);
    }
    both_ways(&bench, &mut log, |log| assert_eq!(log.missing_ranges(), []));
    let mut log = bench.open(log.recovery_point(), LastShutdown::Clean);
    log.truncate_fully_and_start_at(10_000).unwrap();
    both_ways(&bench, &mut log, |log| {
        assert_eq!(
            (log.missing_ranges(), log.log_start_offset()),
            (vec![], 10_000)
        );
    });
}

/// Deletes the first two segments of a flushed log and stores its start offset.
fn delete_two_segments(log: &mut Log) -> Offset {
    log.flush().unwrap();
    let start = bases(log)[2];
    log.increment_log_start(start).unwrap();
    let retired = log.delete_old_segments(start, NOW_MS).unwrap();
    log.flush().unwrap();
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
    assert_eq!(
        (log.missing_ranges(), log.log_start_offset()),
        (vec![], start)
    );
}

#[test]
fn deleted_segments_are_not_reported_missing_after_a_power_failure_during_later_appends() {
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
        let found = (log.missing_ranges(), log.log_start_offset());
        assert_eq!(found, (vec![], start), "seed {seed}");
    }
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
    assert_eq!(log.missing_ranges(), [bases[3]..bases[4]]);
}

#[test]
fn invalid_bytes_beyond_the_synced_end_get_their_verdict() {
    use IntegrityState::{Complete, EndUnknown, ProducersUnknown};
    use LastShutdown::{Clean, FailedSync, Killed, PowerLoss, Unclean};
    let (closed, last) = ("00000000000000000000.log", "00000000000000000002.log");
    let shorten: fn(&mut Vec<u8>) = |bytes| bytes.truncate(bytes.len() - 1);
    let raise: fn(&mut Vec<u8>) = |bytes| bytes[7] += 1;
    for (name, change, shutdowns, expected) in [
        (
            closed,
            shorten,
            &[Clean, Killed, Unclean][..],
            (ProducersUnknown, 3, false),
        ),
        (
            closed,
            shorten,
            &[PowerLoss, FailedSync],
            (Complete, 1, false),
        ),
        (
            last,
            shorten,
            &[Clean, Killed, Unclean, PowerLoss, FailedSync],
            (Complete, 2, false),
        ),
        (last, raise, &[Clean, Killed], (EndUnknown, 2, true)),
        (
            last,
            raise,
            &[Unclean, PowerLoss, FailedSync],
            (Complete, 2, false),
        ),
    ] {
        for &shutdown in shutdowns {
            let bench = Bench::new();
            let mut log = bench.create();
            append(&mut log, 1);
            append(&mut log, 1);
            log.roll(2).unwrap();
            append(&mut log, 1);
            bench
                .disk
                .remove(&bench.path("00000000000000000002.snapshot"))
                .unwrap();
            let mut bytes = bench.disk.contents(&bench.path(name)).unwrap();
            change(&mut bytes);
            bench.disk.overwrite(&bench.path(name), &bytes);
            // The second start finds the files that the first has changed.
            for _ in 0..2 {
                let log = bench.open(0, shutdown);
                let folders = bench.disk.list(Path::new("/data")).unwrap();
                let has_stray = folders.iter().any(|it| it.name.ends_with("-stray"));
                let found = (log.integrity().state, log.log_end_offset(), has_stray);
                assert_eq!(found, expected, "{name} {shutdown:?}");
            }
        }
    }
}

#[test]
fn a_follower_copies_the_epochs_that_begin_in_a_gap() {
    for is_damaged in [false, true] {
        let bench = Bench::new();
        let mut log = bench.create();
        append(&mut log, 1);
        let epochs =
            [(0, 0), (2, 3), (4, 6), (5, 30)].map(|(epoch, start)| (LeaderEpoch(epoch), start));
        log.set_leader_epochs(epochs[1..].to_vec());
        if is_damaged {
            log.skip_damaged(9).unwrap();
        }
        let mut bytes = power_loss::copied(9).to_vec();
        bytes[15] = 4;
        log.append_as_follower(bytes.into()).unwrap();
        assert_eq!(log.epochs(), &epochs[..3]);
        let log = bench.open(0, LastShutdown::Killed);
        assert_eq!((log.epochs(), log.log_end_offset()), (&epochs[..3], 10));
    }
}

/// Crashes at each call of `change`, which must never look like damage.
fn assert_no_false_damage(change: fn(&mut Log) -> Result<(), Error>, expected: &[Range<Offset>]) {
    let original = Bench::new();
    filled(&original).close().unwrap();
    for call in 0.. {
        let mut is_done = false;
        for seed in 0..8 {
            let bench = original.fork();
            let mut log = bench.open(0, LastShutdown::Clean);
            bench.disk.plan(None, call, u64::MAX, DiskFault::Killed);
            is_done = change(&mut log).is_ok();
            bench.disk.heal();
            let mut shutdown = LastShutdown::Killed;
            if seed > 0 {
                bench.disk.crash(Some(seed));
                shutdown = LastShutdown::PowerLoss;
            }
            let log = bench.open(0, shutdown);
            let (missing, state) = (log.missing_ranges(), log.integrity().state);
            let is_unchanged = !is_done && log.log_end_offset() == 160 && missing.is_empty();
            assert!(
                missing == expected || is_unchanged,
                "call {call}, seed {seed}: {missing:?}"
            );
            assert!(
                state == IntegrityState::Complete || !missing.is_empty(),
                "call {call}, seed {seed}"
            );
        }
        if is_done {
            return;
        }
    }
}

#[test]
fn an_interrupted_truncation_is_no_damage() {
    assert_no_false_damage(|log| log.truncate_to(65), &[]);
}

#[test]
fn an_interrupted_restart_is_no_damage() {
    assert_no_false_damage(|log| log.truncate_fully_and_start_at(500), &[]);
    assert_no_false_damage(|log| log.start_at_with_producers(70, &[]), &[]);
}

#[test]
fn an_interrupted_skip_of_damage_leaves_no_ordinary_gap() {
    assert_no_false_damage(|log| log.skip_damaged(200), &[160..200]);
}
