//! Kills, power cuts and failing disks at every call of a compaction, and changes to the log meanwhile.

use std::io::ErrorKind;

use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};

/// Two segments of records, and what is left of them after compaction.
fn dirty() -> Bench {
    let bench = Bench::new();
    bench.produce("a1 b1 c1");
    bench.produce("a2 b2");
    bench.seal();
    bench.produce_as(7, 0, "c2 d1");
    bench.produce("b-");
    bench.seal();
    bench.produce("e1");
    bench.log.lock().flush().unwrap();
    bench
}

const BEFORE: &str = "a1@0 b1@1 c1@2 a2@3 b2@4 c2@5 d1@6 b-@7 e1@8";
const AFTER: &str = "a2@3 c2@5 d1@6 b-@7 e1@8";

fn no_leftovers(bench: &Bench) {
    let names = bench.names();
    let is_left = |name: &&String| name.ends_with(".cleaned") || name.ends_with(".swap");
    assert_eq!(names.iter().find(is_left), None, "{names:?}");
}

/// Lets call number `at` of a round fail. Returns whether there was such a call.
fn fail_call(bench: &Bench, at: u64, fault: DiskFault) -> bool {
    bench.disk.plan(None, at, u64::MAX, fault);
    let result = bench.try_clean();
    let was_hit = bench.disk.planned_count() > 0 && result.is_err();
    bench.disk.heal();
    was_hit || result.is_err()
}

#[test]
fn a_round_that_is_killed_at_any_call_leaves_the_old_log_or_the_new_one() {
    let mut ends = Vec::new();
    for at in 0.. {
        let mut bench = dirty();
        // Every later call fails too, because the process is gone.
        let was_hit = fail_call(&bench, at, DiskFault::Killed);
        bench.disk.kill();
        bench.reopen(LastShutdown::Unclean);
        let rows = short(&bench.rows());
        assert!(rows == BEFORE || rows == AFTER, "call {at}: {rows}");
        no_leftovers(&bench);
        bench.log.lock().flush().unwrap();
        bench.try_clean().unwrap();
        assert_eq!(short(&bench.rows()), AFTER, "call {at}");
        ends.push(rows == AFTER);
        if !was_hit {
            break;
        }
    }
    assert!(ends.len() > 20 && !ends[0] && ends[ends.len() - 1]);
}

#[test]
fn a_power_cut_at_any_call_leaves_the_old_log_or_the_new_one() {
    for at in 0.. {
        let mut was_hit = false;
        for seed in [None, Some(1), Some(2), Some(3)] {
            let mut bench = dirty();
            was_hit |= fail_call(&bench, at, DiskFault::Killed);
            bench.disk.crash(seed);
            bench.reopen(LastShutdown::PowerLoss);
            let rows = short(&bench.rows());
            assert!(rows == BEFORE || rows == AFTER, "call {at}: {rows}");
            no_leftovers(&bench);
            bench.try_clean().unwrap();
            assert_eq!(short(&bench.rows()), AFTER, "call {at}");
        }
        if !was_hit {
            break;
        }
    }
}

#[test]
fn a_killed_recovery_is_repeated() {
    for at in 0.. {
        let mut bench = dirty();
        // Killed with the new segment in `.swap` and half of the old ones removed.
        bench
            .disk
            .plan(Some(DiskOperation::Names), 10, u64::MAX, DiskFault::Killed);
        assert!(bench.try_clean().is_err());
        bench.disk.kill();
        let point = bench.log.lock().recovery_point();
        bench.disk.plan(None, at, u64::MAX, DiskFault::Killed);
        let (disk, clock, config) = (&bench.disk, &bench.clock, &bench.config);
        let opened = open(disk, clock, config, point, LastShutdown::Unclean);
        let is_done = opened.is_ok();
        bench.disk.kill();
        bench.reopen(LastShutdown::Unclean);
        let rows = short(&bench.rows());
        assert!(rows == BEFORE || rows == AFTER, "call {at}: {rows}");
        no_leftovers(&bench);
        if is_done {
            break;
        }
    }
}

#[test]
fn one_failing_call_is_survived_without_a_restart_or_takes_the_log_offline() {
    for at in 0.. {
        let mut bench = dirty();
        bench
            .disk
            .plan(None, at, 1, DiskFault::Error(ErrorKind::StorageFull));
        let result = bench.try_clean();
        if bench.disk.planned_count() > 0 {
            break;
        }
        if bench.log.lock().is_offline() {
            bench.disk.kill();
            bench.reopen(LastShutdown::Unclean);
        } else if result.is_err() {
            assert_eq!(short(&bench.rows()), BEFORE, "call {at}");
            no_leftovers(&bench);
        }
        assert_eq!(bench.log.lock().uncleanable(), None, "call {at}");
        bench.produce("f1");
        bench.log.lock().flush().unwrap();
        bench.try_clean().unwrap();
        assert_eq!(short(&bench.rows()), format!("{AFTER} f1@9"), "call {at}");
    }
}

#[test]
fn a_full_disk_stops_a_round_until_there_is_room() {
    let bench = dirty();
    bench.disk.set_capacity(Some(40));
    let error = bench.try_clean().unwrap_err();
    assert!(matches!(&error, CleaningAborted::Storage(error) if error.is_disk_full()));
    no_leftovers(&bench);
    assert_eq!(short(&bench.rows()), BEFORE);
    bench.disk.set_capacity(None);
    bench.try_clean().unwrap().unwrap();
    assert_eq!(short(&bench.rows()), AFTER);
}

#[test]
fn compaction_makes_room_where_records_find_none_but_leaves_half_of_that() {
    const CAPACITY_BYTES: u64 = 1_000_000;
    const KEPT_BYTES: u64 = CAPACITY_BYTES / 100;
    let bench = dirty();
    bench.disk.set_capacity(Some(CAPACITY_BYTES));
    bench.disk.leave_free(KEPT_BYTES / 2 + 10);
    let error = bench.try_clean().unwrap_err();
    assert!(matches!(&error, CleaningAborted::Storage(error) if error.is_disk_full()));
    let space = bench.disk.space(Path::new(DIR)).unwrap();
    assert_eq!(space.usable_bytes, KEPT_BYTES / 2 + 10);
    no_leftovers(&bench);
    bench.disk.leave_free(KEPT_BYTES - 10);
    bench.try_clean().unwrap().unwrap();
    assert_eq!(short(&bench.rows()), AFTER);
}

#[test]
fn a_damaged_batch_makes_the_log_uncleanable_until_it_is_repaired() {
    let mut bench = dirty();
    let path = Path::new(DIR).join("00000000000000000005.log");
    let sound = bench.disk.contents(&path).unwrap();
    let mut damaged = sound.clone();
    damaged[70] ^= 1;
    bench.disk.overwrite(&path, &damaged);
    let error = bench.try_clean().unwrap_err();
    assert!(
        matches!(error, CleaningAborted::Storage(Error::Corrupt { .. })),
        "{error}"
    );
    assert!(bench.log.lock().uncleanable().is_some());
    assert!(bench.try_clean().unwrap().is_none());
    no_leftovers(&bench);
    bench.disk.overwrite(&path, &sound);
    bench.reopen_damaged();
    bench.repair_alone();
    bench.try_clean().unwrap().unwrap();
}

#[test]
fn changes_to_the_log_during_compaction_take_precedence() {
    type Change = fn(&mut Log);
    let changes: [(Change, &str); 4] = [
        (|log| log.truncate_to(4).unwrap(), "a1@0 b1@1 c1@2"),
        (|log| log.truncate_fully_and_start_at(20).unwrap(), ""),
        (
            |log| {
                log.increment_log_start(5).unwrap();
                let retired = log.delete_old_segments(9, NOW_MS).unwrap();
                log.flush().unwrap();
                log.remove_retired(retired, NOW_MS).unwrap();
            },
            "c2@5 d1@6 b-@7 e1@8",
        ),
        (|log| log.close().unwrap(), ""),
    ];
    for (change, expected) in changes {
        for op in [
            DiskOperation::Open,
            DiskOperation::Read,
            DiskOperation::Write,
            DiskOperation::Sync,
            DiskOperation::SyncDir,
        ] {
            let mut bench = dirty();
            let other = Arc::clone(&bench.log);
            bench.disk.meanwhile(op, move || {
                change(&mut other.try_lock().expect("the log's lock is free"));
            });
            if let Err(error) = bench.try_clean() {
                assert!(matches!(error, CleaningAborted::Changed), "{op:?}: {error}");
            }
            let is_closed = bench.log.lock().is_offline();
            bench.reopen(LastShutdown::Unclean);
            let rows = short(&bench.rows());
            if is_closed {
                assert!(rows == BEFORE || rows == AFTER, "{op:?}: {rows}");
            } else {
                assert!(
                    rows == expected || rows == kept_of(AFTER, expected),
                    "{op:?}: {rows}"
                );
            }
            no_leftovers(&bench);
        }
    }
}

/// The rows of `rows` that are also in `allowed`.
fn kept_of(rows: &str, allowed: &str) -> String {
    let kept = rows
        .split(' ')
        .filter(|row| allowed.split(' ').any(|a| a == *row));
    kept.collect::<Vec<_>>().join(" ")
}

#[test]
fn compaction_stops_at_once_if_asked_to() {
    for stop_at in 1.. {
        let bench = dirty();
        let mut count = 0;
        let mut spend = |_| {
            count += 1;
            if count < stop_at {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        };
        let options = CleanOptions::default();
        let result = clean(
            &bench.log,
            9,
            NOW_MS,
            &options,
            &mut CleanerThrottler::new(&mut spend),
        );
        no_leftovers(&bench);
        match result {
            Err(CleaningAborted::Asked) => assert_eq!(short(&bench.rows()), BEFORE),
            result => {
                result.unwrap().unwrap();
                break;
            }
        }
    }
}

#[test]
fn truncation_lowers_the_clean_offset() {
    let mut bench = dirty();
    bench.try_clean().unwrap().unwrap();
    assert_eq!(bench.log.lock().clean_offset(), Some(8));
    bench.log.lock().truncate_to(6).unwrap();
    assert_eq!(bench.log.lock().clean_offset(), Some(5));
    bench.produce("x1 x2 x3");
    bench.reopen(LastShutdown::Unclean);
    assert_eq!(bench.log.lock().clean_offset(), Some(5));
}

#[test]
fn compaction_does_not_mark_records_clean_that_follow_a_truncation() {
    let bench = dirty();
    let high_watermark = bench.log.lock().log_end_offset();
    let view = bench.log.lock().begin_cleaning(high_watermark);
    assert!(view.is_some());
    bench.log.lock().truncate_to(5).unwrap();
    bench.produce("a5 b6 c7");
    bench.log.lock().end_cleaning(Some(8));
    assert_eq!(bench.log.lock().clean_offset(), None);
}

#[test]
fn a_truncation_into_a_gap_ends_where_the_last_batch_does() {
    for to in 1..=9 {
        let mut bench = dirty();
        bench.try_clean().unwrap().unwrap();
        let before = bench.rows();
        bench.log.lock().truncate_to(to).unwrap();
        let end = bench.log.lock().log_end_offset();
        assert!(end <= to);
        assert_eq!(bench.headers().last().map_or(0, |h| h.next_offset()), end);
        bench.reopen(LastShutdown::Unclean);
        assert_eq!(bench.log.lock().log_end_offset(), end);
        let kept: Vec<_> = before
            .into_iter()
            .filter(|(offset, ..)| *offset < end)
            .collect();
        assert_eq!(bench.rows(), kept);
        bench.produce("x1");
        assert_eq!(bench.rows().last().unwrap().0, end);
    }
}

#[test]
fn compaction_does_not_hide_a_truncated_segment_and_resumes_after_its_repair() {
    let mut bench = dirty();
    bench.try_clean().unwrap().unwrap();
    let first_bytes = bench.headers()[0].size_in_bytes();
    let path = Path::new(DIR).join("00000000000000000000.log");
    let bytes = bench.disk.contents(&path).unwrap();
    bench.disk.overwrite(&path, &bytes[..first_bytes]);
    bench.reopen_damaged();
    assert!(!matches!(bench.try_clean(), Ok(Some(_))));
    let mut log = bench.log.lock();
    assert!(log.is_damaged());
    log.truncate_to(0).unwrap();
    assert_eq!(log.uncleanable(), None);
}

#[test]
fn gaps_survive_if_a_compacted_segment_becomes_the_active_one() {
    let bench = Bench::new();
    for items in ["a1", "b1", "c1", "b2"] {
        bench.produce(items);
    }
    bench.clean();
    bench.disk.crash(None);
    let active = Path::new(DIR).join("00000000000000000004.log");
    assert!(bench.disk.exists(&active).unwrap());
    bench.disk.remove(&active).unwrap();
    bench.remove_manifest();
    let log = open(
        &bench.disk,
        &bench.clock,
        &bench.config,
        0,
        LastShutdown::PowerLoss,
    );
    assert_eq!(log.unwrap().log_end_offset(), 4);
}
