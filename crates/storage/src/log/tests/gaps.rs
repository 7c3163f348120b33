//! Recovery distinguishes a corrupt, raised offset from a real gap.

use super::power_loss::copied;
use super::*;
use crate::disk::fault::DiskFault;

const SEGMENT: &str = "00000000000000000000.log";
const CRASHES: [LastShutdown; 4] = [
    LastShutdown::Killed,
    LastShutdown::Unclean,
    LastShutdown::PowerLoss,
    LastShutdown::FailedSync,
];

/// Raises the base offset of the batch at `position`, and truncates the file to `size_bytes`.
fn raise_offset(bench: &Bench, position: usize, raise: i64, size_bytes: usize) {
    let mut bytes = bench.disk.contents(&bench.path(SEGMENT)).unwrap();
    let field = &mut bytes[position..][..8];
    let offset = i64::from_be_bytes(field.try_into().unwrap());
    field.copy_from_slice(&(offset + raise).to_be_bytes());
    bytes.truncate(size_bytes);
    bench.disk.overwrite(&bench.path(SEGMENT), &bytes);
}

/// Some counts give the last batch an index entry, at which a scan begins.
#[test]
fn recovery_rejects_a_raised_offset_in_the_last_durable_batch() {
    let size = batch(2).bytes().len();
    for count in 1..=6 {
        for raise in [1, 2, 1 << 30] {
            for shutdown in CRASHES.into_iter().chain([LastShutdown::Clean]) {
                let bench = Bench::new();
                let mut log = bench.create();
                for _ in 0..count {
                    append(&mut log, 2);
                }
                log.close().unwrap();
                raise_offset(&bench, (count - 1) * size, raise, usize::MAX);
                let end = log.log_end_offset();
                let log = bench.open(end, shutdown);
                assert!(
                    log.is_damaged() && log.log_end_offset() == end,
                    "{count} batches, +{raise}, {shutdown:?}"
                );
            }
        }
    }
}

#[test]
fn recovery_truncates_a_raised_offset_beyond_the_recovery_point() {
    let size = copied(0).len();
    for bases in [[0, 1, 2, 3], [0, 10, 11, 12], [0, 1, 10, 11], [3, 5, 7, 8]] {
        // The raised batch is the last one, or precedes an incomplete write.
        for size_bytes in [3 * size, 3 * size + 20] {
            for shutdown in CRASHES {
                let bench = Bench::new();
                let mut log = bench.create();
                for base in bases {
                    log.append_as_follower(copied(base)).unwrap();
                }
                raise_offset(&bench, 2 * size, 1, size_bytes);
                let (log, report) = bench.try_open(0, shutdown).unwrap();
                let (ends, end) = ((log.log_end_offset(), report.cut_at_offset), bases[1] + 1);
                assert_eq!(ends, (end, Some(end)), "{bases:?} {shutdown:?}");
            }
        }
    }
}

#[test]
fn flushed_batches_after_gaps_survive_a_power_failure_at_any_call() {
    for skip in 0.. {
        let mut is_complete = false;
        for seed in 0..8 {
            let bench = Bench::new();
            let mut log = bench.create();
            bench.disk.plan(None, skip, u64::MAX, DiskFault::Killed);
            let bases = [0, 5, 6, 9, 20].into_iter();
            let flushed = bases.take_while(|base| {
                log.append_as_follower(copied(*base)).is_ok() && log.flush().is_ok()
            });
            let flushed: Vec<_> = flushed.map(|base| (base, base)).collect();
            is_complete = flushed.len() == 5;
            bench.disk.crash(Some(seed));
            bench.disk.heal();
            let found = offsets(&bench.open(0, LastShutdown::PowerLoss));
            assert!(found.starts_with(&flushed), "call {skip}: {found:?}");
        }
        if is_complete {
            break;
        }
    }
}

#[test]
fn gaps_that_another_version_has_copied_survive_and_later_batches_are_checked() {
    let bench = Bench::new();
    let mut log = bench.create();
    append(&mut log, 1);
    log.close().unwrap();
    bench.remove_manifest();
    let mut bytes = bench.disk.contents(&bench.path(SEGMENT)).unwrap();
    bytes.extend(copied(10));
    bench.disk.overwrite(&bench.path(SEGMENT), &bytes);

    let mut log = bench.open(0, LastShutdown::PowerLoss);
    assert_eq!(offsets(&log), [(0, 0), (10, 10)]);
    append(&mut log, 1);
    raise_offset(&bench, bytes.len(), 1, usize::MAX);
    let log = bench.open(0, LastShutdown::PowerLoss);
    assert_eq!(offsets(&log), [(0, 0), (10, 10)]);
}

#[test]
fn a_corrupt_index_entry_does_not_look_like_a_gap() {
    let bench = Bench::new();
    let mut log = bench.create();
    for _ in 0..5 {
        append(&mut log, 2);
    }
    log.close().unwrap();
    let path = bench.path("00000000000000000000.index");
    let mut entries = bench.disk.contents(&path).unwrap();
    let lowest_offset_byte = entries.len() - 5;
    entries[lowest_offset_byte] -= 1;
    bench.disk.overwrite(&path, &entries);
    assert_eq!(offsets(&bench.open(10, LastShutdown::Clean)).len(), 5);
}

#[test]
fn a_gap_that_is_gone_hides_no_raised_offset() {
    let size = copied(0).len();
    let removals: [fn(&Bench, Log) -> Log; 2] = [
        |_, mut log| {
            log.truncate_to(2).unwrap();
            log
        },
        |bench, _| {
            raise_offset(bench, 0, 0, copied(0).len());
            let mut log = bench.open(0, LastShutdown::PowerLoss);
            append(&mut log, 1);
            log
        },
    ];
    for (remove_gap, expected) in removals.into_iter().zip([(2, true), (1, false)]) {
        let bench = Bench::new();
        let mut log = bench.create();
        for base in [0, 1, 5000] {
            log.append_as_follower(copied(base)).unwrap();
        }
        assert_eq!(remove_gap(&bench, log).log_end_offset(), 2);
        raise_offset(&bench, size, 1024, usize::MAX);
        let log = bench.open(0, LastShutdown::PowerLoss);
        // A truncation syncs the batch, so that it is damaged instead of torn.
        assert_eq!((log.log_end_offset(), log.is_damaged()), expected);
    }
}

#[test]
fn gaps_are_kept_if_a_truncation_behind_them_is_killed() {
    for skip in 0.. {
        let bench = Bench::new();
        let mut log = bench.create();
        for base in [0, 3, 4, 7] {
            log.append_as_follower(copied(base)).unwrap();
        }
        log.roll(8).unwrap();
        append(&mut log, 1);
        log.flush().unwrap();
        bench.disk.plan(None, skip, u64::MAX, DiskFault::Killed);
        let is_complete = log.truncate_to(5).is_ok();
        bench.disk.heal();
        let log = bench.open(0, LastShutdown::Killed);
        assert_eq!(offsets(&log)[..3], [(0, 0), (3, 3), (4, 4)], "call {skip}");
        assert_eq!(log.integrity().state, crate::IntegrityState::Complete);
        if is_complete {
            break;
        }
    }
}
