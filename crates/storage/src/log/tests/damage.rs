//! Damage in a closed segment is never served or skipped, and counts as missing. Gaps do not.

use parking_lot::Mutex;

use super::*;
use crate::disk::fault::{DiskFault, DiskOperation};

const SECOND: &str = "00000000000000000005.log";
const END: Offset = 15;

/// Three closed segments of five batches. `change` gets the second one's file, and the size of a batch.
fn damaged(change: impl FnOnce(&mut Vec<u8>, usize)) -> Log {
    let bench = Bench::new();
    let mut log = bench.create();
    for end in 1..=END {
        let batch = batch_at(1, NOW_MS + end);
        log.append_as_leader(&[batch], EPOCH).unwrap();
        if end % 5 == 0 {
            log.roll(end).unwrap();
        }
    }
    log.close().unwrap();
    let mut bytes = bench.disk.contents(&bench.path(SECOND)).unwrap();
    let size = bytes.len() / 5;
    change(&mut bytes, size);
    bench.disk.overwrite(&bench.path(SECOND), &bytes);
    bench.open(END, LastShutdown::Clean)
}

/// Reads as for a follower, which must fail before it gets or skips `bad_offset`, and then removes the damage.
fn assert_found(mut log: Log, from: Offset, bad_offset: Offset, max_bytes: usize) {
    let reader = log.reader().checking_epochs();
    let mut offset = from;
    while let Ok(read) = reader.read(offset, max_bytes, END, true) {
        assert!(!read.bytes.is_empty(), "no progress at {offset}");
        for batch in split_batches(read.bytes) {
            assert_eq!(batch.unwrap().header.base_offset, offset);
            offset += 1;
        }
        assert!(offset <= bad_offset);
    }
    assert_eq!(log.missing_ranges(), std::slice::from_ref(&(5..10)));
    assert!(log.take_unreported_damage());
    assert!(!log.take_unreported_damage());
    log.truncate_to(5).unwrap();
    assert_eq!((log.missing_ranges(), log.log_end_offset()), (vec![], 5));
}

#[test]
fn a_flipped_bit_makes_its_segment_missing() {
    // Base offset, length, leader epoch, magic, last offset delta, and a record.
    for byte in [0, 5, 7, 9, 11, 15, 16, 24, 70] {
        for (index, offset) in (5..10).enumerate() {
            for bit in [1, 2, 4, 8] {
                for (from, max_bytes) in [(0, 1), (0, 1000), (offset, 1000)] {
                    let log = damaged(|bytes, size| bytes[index * size + byte] ^= bit);
                    assert_found(log, from, offset, max_bytes);
                }
            }
        }
    }
}

#[test]
fn a_truncated_closed_segment_is_missing() {
    for (index, offset) in (5..10).enumerate() {
        for extra_bytes in [0, 10, 65] {
            for from in [0, offset] {
                let log = damaged(|bytes, size| bytes.truncate(index * size + extra_bytes));
                assert_found(log, from, offset, 1000);
            }
        }
    }
}

#[test]
fn a_timestamp_lookup_marks_the_damage_that_it_finds() {
    // The magic and a record of the batch at offset 9.
    for byte in [16, 70] {
        for wants_largest in [false, true] {
            let log = damaged(|bytes, size| bytes[4 * size + byte] ^= 1);
            let found = if wants_largest {
                log.max_timestamp_offset(10)
            } else {
                log.offset_for_timestamp(NOW_MS + 10, END)
            };
            found.unwrap_err();
            assert_eq!(log.missing_ranges(), std::slice::from_ref(&(5..10)));
        }
    }
}

/// Returns the bytes read.
fn scrub(log: &Mutex<Log>) -> u64 {
    let steps = std::iter::successors(Some((0, 0)), |(offset, _)| scrub_step(log, *offset));
    steps.map(|(_, bytes)| bytes as u64).sum()
}

#[test]
fn scrub_step_finds_unread_damage_and_continues_with_the_next_segment() {
    let log = Mutex::new(damaged(|bytes, _| bytes[70] ^= 1));
    let read_bytes = scrub(&log);
    let log = log.lock();
    assert_eq!(read_bytes, 2 * log.segments[0].size_bytes());
    assert_eq!(log.missing_ranges(), std::slice::from_ref(&(5..10)));
}

#[test]
fn gaps_within_and_between_segments_are_not_damage() {
    let source = damaged(|_, _| {});
    let mut log = Bench::new().create();
    let kept = [0, 2, 3, 7, 9, 14];
    for offset in kept {
        if offset == 7 {
            log.roll(offset).unwrap();
        }
        let read = source.reader().read(offset, 1, END, true).unwrap();
        log.append_as_follower(read.bytes).unwrap();
    }
    for offset in 0..END {
        let read = log.reader().read(offset, 1, END, true).unwrap();
        let expected = kept.into_iter().find(|kept| *kept >= offset);
        assert_eq!(Some(read.first_offset), expected);
    }
    let log = Mutex::new(log);
    scrub(&log);
    assert_eq!(log.lock().missing_ranges(), []);
}

/// A closed segment with one batch in each of these leader epochs. All have the same timestamp.
fn closed_segment(bench: &Bench, epochs: &[i32]) -> Log {
    let mut log = bench.create();
    for epoch in epochs {
        log.append_as_leader(&[batch(1)], LeaderEpoch(*epoch))
            .unwrap();
    }
    log.roll_active().unwrap();
    log
}

#[test]
fn a_segment_that_is_truncated_behind_its_index_entries_is_damaged() {
    for kept_count in [0, 1] {
        let bench = Bench::new();
        closed_segment(&bench, &[0, 0]).close().unwrap();
        let path = bench.path("00000000000000000000.log");
        let bytes = bench.disk.contents(&path).unwrap();
        bench
            .disk
            .overwrite(&path, &bytes[..kept_count * bytes.len() / 2]);
        let log = bench.reopen(bench.open(2, LastShutdown::Clean));
        log.reader().read(1, 1000, 2, true).unwrap_err();
        assert!(log.is_damaged());
    }
}

#[test]
fn a_truncated_segment_serves_its_last_batch_only_at_its_own_offset() {
    for index_interval_bytes in [1, 4096] {
        for (raise, kept_bytes) in [(0, 0), (0, 30), (1, 0), (1, 30)] {
            let mut bench = Bench::new();
            bench.config.index_interval_bytes = index_interval_bytes;
            closed_segment(&bench, &[0; 5]).close().unwrap();
            let path = bench.path("00000000000000000000.log");
            let mut bytes = bench.disk.contents(&path).unwrap();
            let size = bytes.len() / 5;
            bytes[2 * size + 7] += raise;
            bench.disk.overwrite(&path, &bytes[..3 * size + kept_bytes]);
            let log = bench.open(5, LastShutdown::Clean);
            for offset in [3, 2] {
                let is_served = log.reader().read(offset, 1, 5, true).is_ok();
                let case = (index_interval_bytes, raise, kept_bytes, offset);
                assert_eq!(is_served, (raise, offset) == (0, 2), "{case:?}");
            }
        }
    }
}

#[test]
fn a_read_error_in_a_closed_segment_damages_only_that_replica() {
    let bench = Bench::new();
    let mut log = closed_segment(&bench, &[0]);
    bench
        .disk
        .plan(Some(DiskOperation::Read), 0, 1, DiskFault::Errno(5));
    log.reader().read(0, 1000, 1, true).unwrap_err();
    assert!(log.is_damaged());
    append(&mut log, 1);
}

#[test]
fn scrub_step_finds_a_wrong_leader_epoch_that_is_in_order() {
    let bench = Bench::new();
    let log = Mutex::new(closed_segment(&bench, &[0, 0, 2]));
    scrub(&log);
    assert!(!log.lock().is_damaged());
    let path = bench.path("00000000000000000000.log");
    let mut bytes = bench.disk.contents(&path).unwrap();
    let second = bytes.len() / 3;
    bytes[second + 15] ^= 1;
    bench.disk.overwrite(&path, &bytes);
    scrub(&log);
    assert!(log.lock().is_damaged());
}
