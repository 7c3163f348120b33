//! Logs that start with the producers of records that they do not have.

use parking_lot::Mutex;

use super::*;
use crate::disk::fault::DiskFault;
use crate::producers::{describe_snapshot, snapshot};
use crate::{AppendOrigin, TxnVerification};

fn tiered() -> Bench {
    let mut bench = Bench::new();
    bench.config.is_tiered = true;
    bench
}

fn write_in_transaction(log: &mut Log, id: i64, sequence: i32) {
    let mut builder = builder(2, NOW_MS);
    builder.set_producer(ProducerId(id), ProducerEpoch(0), sequence);
    builder.set_transactional(true);
    let batch = ValidatedBatch::new(&builder.build().unwrap().bytes).unwrap();
    let batch = batch.with_origin(AppendOrigin::Producer(TxnVerification::Unchecked));
    log.append_as_leader(&[batch], EPOCH).unwrap();
}

/// Producer 1 writes at offset 0, producer 7 opens a transaction at 2, and batches of two records follow up to 60.
fn filled(bench: &Bench) -> Log {
    let mut log = bench.create();
    assert!(!is_duplicate(&mut log));
    write_in_transaction(&mut log, 7, 0);
    for index in 0..28 {
        log.append_as_leader(&[producer_batch(2, 0, 2 * index, 2)], EPOCH)
            .unwrap();
    }
    log
}

fn is_duplicate(log: &mut Log) -> bool {
    log.append_as_leader(&[producer_batch(1, 0, 0, 2)], EPOCH)
        .unwrap()
        .duplicate
}

fn snapshot_at(log: &Log, offset: Offset) -> Bytes {
    log.producer_snapshot_job(offset).run().unwrap()
}

#[test]
fn the_snapshot_at_any_offset_needs_no_snapshot_file() {
    let bench = tiered();
    let mut log = bench.create();
    let mut expected = Vec::new();
    for index in 0..30 {
        // The second one is for the offset inside the batch.
        expected.extend([
            snapshot::encode(&log.producers),
            snapshot::encode(&log.producers),
        ]);
        write_in_transaction(&mut log, i64::from(index % 3), 2 * (index / 3));
    }
    expected.push(snapshot::encode(&log.producers));
    let all = || Vec::from_iter((0..=60).map(|offset| snapshot_at(&log, offset)));
    assert_eq!(all(), expected);
    let mut files = bench.names();
    files.retain(|name| name.ends_with(".snapshot"));
    bench.disk.remove(&bench.path(&files[0])).unwrap();
    bench.disk.overwrite(&bench.path(&files[1]), b"damaged");
    assert_eq!(all(), expected);

    let beyond = log.producer_snapshot_job(61).run();
    assert!(matches!(beyond, Err(ReadError::OffsetOutOfRange { .. })));
    let job = log.producer_snapshot_job(50);
    log.truncate_to(10).unwrap();
    assert!(matches!(job.run(), Err(ReadError::Changed)));
}

#[test]
fn no_crash_leaves_a_log_at_its_new_start_without_the_producers() {
    let snapshot = snapshot_at(&filled(&tiered()), 40);
    // The old log lies below the new start, begins there, is empty there, or lies above it.
    for (start, batch_count) in [(0, 25), (40, 25), (40, 0), (50, 25)] {
        for step in 0.. {
            let mut is_done = false;
            for crash in [None, Some(None), Some(Some(1)), Some(Some(step))] {
                let bench = tiered();
                let mut log = bench.create();
                log.start_at_with_producers(start, &[]).unwrap();
                if start == 40 {
                    log.start_at_with_producers(start, &snapshot).unwrap();
                }
                for _ in 0..batch_count {
                    append(&mut log, 1);
                }
                log.flush().unwrap();
                let mut options = bench.options(log.recovery_point(), LastShutdown::Killed);
                options.log_start_offset = start;
                bench.disk.plan(None, step, u64::MAX, DiskFault::Killed);
                is_done = log.start_at_with_producers(40, &snapshot).is_ok();
                bench.disk.heal();
                if let Some(seed) = crash {
                    bench.disk.crash(seed);
                    options.shutdown = LastShutdown::PowerLoss;
                }
                let (mut log, _) = Log::open(options, log.deps.clone()).unwrap();
                let case = format!("start {start}, step {step}, crash {crash:?}");
                assert_eq!(log.missing_ranges(), [], "{case}");
                if is_done || log.log_end_offset() == 40 {
                    assert_eq!(
                        (log.log_start_offset(), log.log_end_offset()),
                        (40, 40),
                        "{case}"
                    );
                    assert_eq!(log.first_open_transaction(), Some(2), "{case}");
                    assert!(is_duplicate(&mut log), "{case}");
                }
            }
            if is_done {
                break;
            }
        }
    }
}

#[test]
fn a_malformed_snapshot_changes_nothing() {
    let mut log = filled(&tiered());
    let snapshot = snapshot_at(&log, 40);
    assert_eq!(describe_snapshot(&snapshot, 40).unwrap().len(), 3);
    for (offset, bytes) in [(40, &snapshot[..20]), (30, &snapshot[..])] {
        let started = log.start_at_with_producers(offset, bytes);
        assert!(matches!(started, Err(Error::Invalid(_))));
        assert_eq!(offsets(&log).len(), 30);
    }
}

#[test]
fn a_start_inside_a_batch_keeps_the_producers() {
    let (leader, bench) = (filled(&tiered()), tiered());
    let mut log = bench.create();
    log.start_at_with_producers(59, &snapshot_at(&leader, 59))
        .unwrap();
    log.append_as_follower(leader.reader().read(59, 1, 60, true).unwrap().bytes)
        .unwrap();
    assert_eq!(log.log_start_offset(), 59);
    assert_eq!(
        snapshot::encode(&bench.kill(log).producers),
        snapshot_at(&leader, 60)
    );
}

#[test]
fn an_abort_that_began_below_the_start_is_indexed_with_its_first_offset() {
    let bench = tiered();
    let mut log = bench.create();
    log.start_at_with_producers(40, &snapshot_at(&filled(&tiered()), 40))
        .unwrap();
    write_in_transaction(&mut log, 7, 2);
    assert_eq!(log.last_stable_offset(42), 40);
    log.end_transactions_below(40, EPOCH, &|_| true).unwrap();
    assert_eq!(
        (log.last_stable_offset(42), log.last_stable_offset(43)),
        (40, 43)
    );
    let check = |log: Log| {
        let log = Mutex::new(log);
        let found = aborted_ranges(&log);
        assert_eq!(found, [(2, 42)]);
        log.into_inner()
    };
    let mut log = check(bench.kill(check(log)));
    log.close().unwrap();
    bench
        .disk
        .remove(&bench.path("00000000000000000040.txnindex"))
        .unwrap();
    check(bench.open(43, LastShutdown::Clean));
}

/// The first and last offset of each aborted transaction. The first search may only rebuild the index.
fn aborted_ranges(log: &Mutex<Log>) -> Vec<(Offset, Offset)> {
    let search = || {
        let reader = log.lock().reader();
        let read = reader.read(reader.log_start_offset(), 1000, Offset::MAX, true)?;
        reader.aborted_in(&read, log)
    };
    let found = search().or_else(|_| search()).unwrap();
    Vec::from_iter(
        found
            .iter()
            .map(|entry| (entry.first_offset, entry.last_offset)),
    )
}

#[test]
fn only_transactions_below_the_offset_are_ended_and_their_producers_continue() {
    let mut log = tiered().create();
    for id in [7, 8, 9] {
        write_in_transaction(&mut log, id, 0);
    }
    log.end_transactions_below(4, EPOCH, &|id| id == ProducerId(8))
        .unwrap();
    assert_eq!(
        (log.first_open_transaction(), log.log_end_offset()),
        (Some(4), 8)
    );
    write_in_transaction(&mut log, 8, 2);
    assert_eq!(aborted_ranges(&Mutex::new(log)), [(2, 7)]);
}

#[test]
fn a_skipped_gap_survives_a_power_cut_and_is_replicated() {
    for end in [100, 1 << 40] {
        let bench = Bench::new();
        let mut log = bench.create();
        append(&mut log, 2);
        log.skip_to(end).unwrap();
        log.skip_to(50).unwrap();
        bench.disk.crash(None);
        let log = bench.open(0, LastShutdown::PowerLoss);
        assert_eq!(offsets(&log), [(0, 1), (end - 1, end - 1)]);
        let mut follower = Bench::new().create();
        while follower.log_end_offset() < end {
            let read = log
                .reader()
                .read(follower.log_end_offset(), 1000, end, true);
            follower.append_as_follower(read.unwrap().bytes).unwrap();
        }
    }
}

#[test]
fn summaries_read_each_time_index_once() {
    let bench = tiered();
    let mut log = filled(&bench);
    log.roll_active().unwrap();
    let expected = log.segment_summaries().unwrap();
    assert_eq!(expected[0].times.largest_timestamp, Some(NOW_MS + 1));
    assert_eq!(
        expected
            .last()
            .map(|active| (active.base_offset, active.bytes)),
        Some((60, 0))
    );
    let log = bench.reopen(log);
    assert_eq!(log.segment_summaries().unwrap(), expected);
    let calls = bench.disk.calls();
    assert_eq!(log.segment_summaries().unwrap(), expected);
    assert_eq!(bench.disk.calls(), calls);
}

#[test]
fn producers_survive_trimming_and_a_power_cut() {
    for has_snapshots in [true, false] {
        // The segments were written before tiering was switched on, so their snapshots are not synced.
        let bench = Bench::new();
        let mut log = filled(&bench);
        if !has_snapshots {
            log.remove_snapshots_up_to(60).unwrap();
        }
        log.set_config(tiered().config);
        log.increment_log_start(30).unwrap();
        let log = Mutex::new(log);
        prepare_trim(&log).unwrap();
        let mut log = log.into_inner();
        log.flush().unwrap();
        let retired = log.delete_old_segments(60, NOW_MS).unwrap();
        log.remove_retired(retired, NOW_MS).unwrap();
        log.flush().unwrap();
        bench.disk.crash(None);
        let mut log = bench.open(60, LastShutdown::PowerLoss);
        assert!(log.log_start_offset() > 4);
        assert_eq!(log.first_open_transaction(), Some(2));
        assert!(is_duplicate(&mut log));
    }
}
