//! What a log writes besides its records does not grow with its producers or its segments.

use super::*;
use crate::files::names::{self, LogFileKind};

fn bytes_of(bench: &Bench, suffix: &str) -> u64 {
    let files = bench.disk.list(Path::new(DIR)).unwrap().into_iter();
    let files = files.filter(|file| file.name.ends_with(suffix));
    files.map(|file| file.size_bytes).sum()
}

fn with_many_producers(bench: &Bench) -> Log {
    let mut log = bench.create();
    for id in 0..100 {
        (log.append_as_leader(&[producer_batch(id, 0, 0, 1)], EPOCH)).unwrap();
    }
    log
}

#[test]
fn producer_snapshots_add_at_most_a_twentieth_to_the_records_of_small_segments() {
    for is_tiered in [false, true] {
        let mut bench = Bench::new();
        bench.config.segment_bytes = 20_000;
        bench.config.is_tiered = is_tiered;
        let mut log = with_many_producers(&bench);
        for _ in 0..200 {
            append(&mut log, 100);
        }
        let (snapshots, records) = (bytes_of(&bench, ".snapshot"), bytes_of(&bench, ".log"));
        assert!(
            (1..records / 20).contains(&snapshots),
            "{snapshots} of {records}"
        );
        assert_eq!(bench.kill(log).producer_count(), 100);
    }
}

#[test]
fn retention_keeps_the_sequences_in_segments_that_were_rolled_without_a_snapshot() {
    let mut bench = Bench::new();
    bench.config.retention_bytes = Some(1000);
    let mut log = with_many_producers(&bench);
    (log.append_as_leader(&[producer_batch(0, 0, 1, 1)], EPOCH)).unwrap();
    for _ in 0..50 {
        append(&mut log, 1);
    }
    let retired = log.delete_old_segments(log.log_end_offset(), NOW_MS);
    log.remove_retired(retired.unwrap(), NOW_MS).unwrap();
    assert!(log.log_start_offset() > 100 && log.deleted_bytes() > 0);
    // A follower can lose its last batch, and with it any snapshot at the log end.
    log.truncate_to(log.log_end_offset() - 1).unwrap();
    assert_eq!(log.producer_count(), 100);
    let retry = (bench.kill(log)).append_as_leader(&[producer_batch(0, 0, 1, 1)], EPOCH);
    assert!(retry.unwrap().duplicate);
}

#[test]
fn a_raised_log_start_offset_keeps_the_sequences_in_skipped_snapshots_across_a_crash() {
    for is_tiered in [false, true] {
        let mut bench = Bench::new();
        bench.config.is_tiered = is_tiered;
        let mut log = with_many_producers(&bench);
        (log.append_as_leader(&[producer_batch(0, 0, 1, 1)], EPOCH)).unwrap();
        roll(&mut log);
        let start = log.log_end_offset();
        roll(&mut log);
        log.increment_log_start(start).unwrap();
        let path = names::path(&log.dir, start, LogFileKind::Snapshot);
        assert!(log.disk().exists(&path).unwrap(), "tiered: {is_tiered}");
    }
}

fn roll(log: &mut Log) {
    append(log, 1);
    log.roll_active().unwrap();
}
