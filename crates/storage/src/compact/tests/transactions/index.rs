//! The index of aborted transactions: what it costs, and what happens when its files are not what they should be.

use super::*;
use crate::disk::fault::DiskOperation;

/// A log with one large segment at a time.
fn roomy() -> Bench {
    Bench::with(LogConfig::default())
}

/// Two sealed segments and the active one, with aborts in each. One transaction reaches over all three.
fn with_aborts() -> Bench {
    let bench = roomy();
    bench.transact(9, "x1");
    for round in 0..3 {
        bench.abort(1, "a1");
        bench.commit(1, "b1");
        bench.abort(2, "c1");
        if round < 2 {
            bench.seal();
        }
    }
    bench.end(9, Outcome::Abort);
    bench
}

const COMMITTED: &str = "b1@3 b1@9 b1@15";
const MARKERS: [Offset; 7] = [2, 6, 8, 12, 14, 18, 19];

#[test]
fn a_fetch_names_the_aborted_transactions_that_overlap_it_and_no_others() {
    let bench = with_aborts();
    let named = |offset, end| {
        let aborted = fetch(&bench.log, offset, end, 1 << 20).1.into_iter();
        let aborted = aborted.map(|it| (it.producer_id.0, it.first_offset));
        aborted.collect::<Vec<_>>()
    };
    assert_eq!(named(0, 1), [(9, 0)]);
    assert_eq!(named(2, 5), [(1, 1), (9, 0)]);
    assert_eq!(named(9, 12), [(2, 11), (9, 0)]);
    assert_eq!(named(20, 20), []);
}

#[test]
fn a_log_without_transactions_has_none_of_these_files_and_is_never_scanned() {
    let mut bench = roomy();
    bench.produce_as(1, 0, "a1");
    bench.seal();
    bench.reopen(LastShutdown::Clean);
    let reader = bench.log.lock().reader();
    let read = reader.read(0, 1000, 1, true).unwrap();
    assert_eq!(reader.try_aborted_cached(&read).unwrap(), []);
    assert!(bench.paths(".txnindex").is_empty());
}

#[test]
fn an_abort_makes_no_more_calls_to_the_disk_than_a_commit() {
    let bench = roomy();
    bench.commit(1, "a1");
    let calls_of = |end: fn(&Bench, i64, &str)| {
        let before = bench.disk.calls();
        (0..100).for_each(|_| end(&bench, 1, "a1"));
        bench.disk.calls() - before
    };
    assert!(calls_of(Bench::abort) <= calls_of(Bench::commit));
}

#[test]
fn a_sound_index_is_believed_after_any_kind_of_stop() {
    for shutdown in [
        LastShutdown::Clean,
        LastShutdown::Killed,
        LastShutdown::PowerLoss,
    ] {
        let mut bench = with_aborts();
        if shutdown == LastShutdown::PowerLoss {
            bench.log.lock().flush().unwrap();
            bench.disk.crash(None);
        }
        bench.reopen(shutdown);
        assert_eq!(bench.indexed(), MARKERS, "{shutdown:?}");
        let reader = bench.log.lock().reader();
        let read = reader.read(0, 1 << 20, 20, true).unwrap();
        assert_eq!(reader.try_aborted_cached(&read).unwrap().len(), 3);
    }
}

#[test]
fn files_that_are_lost_short_or_damaged_are_made_anew() {
    type Harm = fn(&mut Vec<u8>);
    let harms: [Option<Harm>; 5] = [
        None,
        Some(Vec::clear),
        Some(|bytes| bytes.truncate(bytes.len() - 34)),
        Some(|bytes| bytes.truncate(bytes.len() - 1)),
        Some(|bytes| bytes[9] ^= 1),
    ];
    for (i, harm) in harms.into_iter().enumerate() {
        for file in 0..3 {
            let mut bench = with_aborts();
            bench.log.lock().close().unwrap();
            let path = &bench.paths(".txnindex")[file];
            let mut bytes = bench.disk.contents(path).unwrap();
            match harm {
                None => bench.disk.remove(path).unwrap(),
                Some(harm) => {
                    harm(&mut bytes);
                    bench.disk.overwrite(path, &bytes);
                }
            }
            // The doubt outlives a start in which nothing is read.
            bench.reopen(LastShutdown::Killed);
            bench.produce("d1");
            bench.reopen(LastShutdown::Clean);
            let expected = format!("{COMMITTED} d1@20");
            assert_eq!(bench.committed(), expected, "{i} {file}");
            assert_eq!(bench.indexed(), MARKERS, "{i} {file}");
        }
    }
}

#[test]
fn markers_that_were_copied_without_an_index_are_found_even_after_their_producers_expired() {
    for is_compacted in [false, true] {
        let mut bench = with_aborts();
        bench.expire_producers();
        bench.log.lock().close().unwrap();
        bench.remove_manifest();
        for path in bench.paths(".txnindex") {
            bench.disk.remove(&path).unwrap();
        }
        bench.config.compact = true;
        bench.reopen(LastShutdown::Killed);
        // A new transaction does not make the old records trusted.
        bench.abort(3, "e1");
        bench.reopen(LastShutdown::Clean);
        if is_compacted {
            bench.clean();
        }
        let expected = if is_compacted { "b1@15" } else { COMMITTED };
        assert_eq!(bench.committed(), expected);
    }
}

#[test]
fn entries_wait_in_memory_while_the_disk_is_full() {
    let mut bench = with_aborts();
    let full = DiskFault::Error(std::io::ErrorKind::StorageFull);
    bench
        .disk
        .plan(Some(DiskOperation::Write), 0, u64::MAX, full);
    bench.log.lock().flush().unwrap_err();
    assert_eq!(bench.indexed(), MARKERS[..4]);
    assert_eq!(bench.committed(), COMMITTED);
    bench.reopen(LastShutdown::Killed);
    assert_eq!(bench.committed(), COMMITTED);
    bench.disk.heal();
    bench.reopen(LastShutdown::Clean);
    assert_eq!(bench.committed(), COMMITTED);
    assert_eq!(bench.indexed(), MARKERS);
}

/// 2000 aborts, which fill several blocks, within one transaction that is aborted last.
fn with_many_aborts() -> Bench {
    let bench = roomy();
    bench.transact(9, "x1");
    (0..2000).for_each(|_| bench.abort(1, "a1"));
    bench.commit(1, "b1");
    bench.end(9, Outcome::Abort);
    bench
}

#[test]
fn a_search_reads_only_the_blocks_that_overlap_it() {
    let bench = with_many_aborts();
    let reader = bench.log.lock().reader();
    let read = reader.read(3990, 1 << 20, 4004, true).unwrap();
    assert_eq!(reader.try_aborted_cached(&read).unwrap().len(), 7);
    let read = reader.read(1001, 1, 4004, true).unwrap();
    let cached = reader.try_aborted_cached(&read);
    assert!(matches!(cached, Err(ReadError::WouldBlock)));
    let calls = bench.disk.calls();
    let aborted = reader.aborted_in(&read, &bench.log).unwrap();
    assert!(bench.disk.calls() - calls <= 2, "one open, one read");
    let markers: Vec<_> = aborted.iter().map(|it| it.last_offset).collect();
    assert_eq!(markers, [1002, 4003]);
}

#[test]
fn a_file_that_is_removed_while_the_log_is_in_use_is_made_anew() {
    let bench = with_many_aborts();
    bench.disk.remove(&bench.paths(".txnindex")[0]).unwrap();
    assert_eq!(short(&consume(&bench.log, 0, 4004, 50_000)), "b1@4001");
    assert_eq!(bench.indexed().len(), 2001);
}

#[test]
fn a_truncation_cuts_the_index_and_opens_transactions_again() {
    for (end, is_lost) in [(4003, false), (1025, false), (1001, false), (1001, true)] {
        let mut bench = with_many_aborts();
        if is_lost {
            bench.disk.remove(&bench.paths(".txnindex")[0]).unwrap();
        }
        bench.log.lock().truncate_to(end).unwrap();
        assert_eq!(bench.log.lock().last_stable_offset(end), 0);
        bench.end(9, Outcome::Commit);
        let expected = if end > 4001 { "x1@0 b1@4001" } else { "x1@0" };
        for _ in 0..2 {
            assert_eq!(short(&consume(&bench.log, 0, end, 50_000)), expected);
            let count = usize::try_from(end / 2).unwrap().min(2000);
            assert_eq!(bench.indexed().len(), count, "{end}");
            bench.reopen(LastShutdown::Clean);
        }
    }
}

#[test]
fn a_marker_between_the_high_watermark_and_the_snapshot_still_holds_consumers_back() {
    let mut bench = roomy();
    bench.produce("a1");
    bench.transact(1, "b1");
    bench.seal();
    bench.produce("c1");
    bench.end(1, Outcome::Commit);
    bench.reopen(LastShutdown::Clean);
    let mut log = bench.log.lock();
    log.recall_markers(3);
    assert_eq!([3, 4].map(|it| log.last_stable_offset(it)), [1, 4]);
}

#[test]
fn deleting_records_ends_no_transaction_and_keeps_the_aborts_of_those_that_stay() {
    let mut bench = roomy();
    bench.transact(1, "a1");
    bench.abort(2, "b1");
    bench.seal();
    bench.transact(1, "a2 a3");
    bench.produce("c1");
    {
        let mut log = bench.log.lock();
        log.increment_log_start(4).unwrap();
        let retired = log.delete_old_segments(6, NOW_MS).unwrap();
        log.remove_retired(retired, NOW_MS).unwrap();
        assert_eq!(log.last_stable_offset(6), 4);
    }
    bench.end(1, Outcome::Abort);
    assert_eq!(bench.committed(), "c1@5");
    bench.reopen(LastShutdown::Clean);
    assert_eq!(
        (bench.committed(), bench.indexed()),
        ("c1@5".into(), vec![6])
    );
}

#[test]
fn new_transactions_behind_old_plain_records_need_no_scan() {
    let mut bench = roomy();
    bench.produce("a1");
    bench.reopen(LastShutdown::Clean);
    bench.abort(1, "b1");
    let reader = bench.log.lock().reader();
    let read = reader.read(0, 1000, 3, true).unwrap();
    assert_eq!(reader.try_aborted_cached(&read).unwrap().len(), 1);
}

#[test]
fn a_stop_on_a_full_disk_casts_no_doubt_on_what_was_vouched_for() {
    for free_bytes in [0, 30, 60, 100, 200, 400] {
        let mut bench = with_aborts();
        bench.disk.set_capacity(Some(1 << 40));
        bench.disk.leave_free(free_bytes);
        bench.reopen(LastShutdown::Clean);
        let reader = bench.log.lock().reader();
        let read = reader.read(0, 1 << 20, 20, true).unwrap();
        assert_eq!(reader.try_aborted_cached(&read).unwrap().len(), 3);
    }
}

#[test]
fn nothing_is_compacted_while_a_segment_is_missing_that_may_have_an_abort() {
    let mut bench = Bench::new();
    bench.produce("k1");
    bench.transact(1, "k2");
    bench.seal();
    bench.end(1, Outcome::Abort);
    bench.seal();
    let path = &bench.paths("00000000000000000002.log")[0];
    let bytes = bench.disk.contents(path).unwrap();
    bench.disk.remove(path).unwrap();
    crate::find_lost_files(&bench.log);
    assert_eq!(bench.try_clean().unwrap(), None);
    bench.disk.replace(path, &bytes, true).unwrap();
    bench.reopen(LastShutdown::Killed);
    bench.clean();
    assert_eq!(bench.committed(), "k1@0");
}

#[test]
fn a_damaged_marker_is_reported_instead_of_replayed() {
    let bench = roomy();
    bench.abort(1, "a1");
    let marker_end = bench.log.lock().size_bytes();
    // Far enough behind the marker that recovery checks no sum there.
    (0..200).for_each(|_| bench.commit(2, "b1"));
    bench.log.lock().flush().unwrap();
    let path = &bench.paths(".log")[0];
    let mut bytes = bench.disk.contents(path).unwrap();
    // The low byte of the key's type: behind it are the value's length, six bytes of value, and the count of headers.
    bytes[usize::try_from(marker_end).unwrap() - 9] ^= 1;
    bench.disk.overwrite(path, &bytes);
    let end = bench.log.lock().recovery_point();
    let (disk, clock, config) = (&bench.disk, &bench.clock, &bench.config);
    let log = open_with_gaps(disk, clock, config, end, LastShutdown::Killed).unwrap();
    assert_eq!(
        log.integrity().state,
        crate::IntegrityState::ProducersUnknown
    );
}

#[test]
fn an_abort_without_a_coordinator_epoch_is_found_after_a_kill() {
    let mut bench = roomy();
    bench.transact(1, "a1");
    let marker = EndTxnMarker {
        outcome: Outcome::Abort,
        coordinator_epoch: -1,
    };
    let batch = marker.to_batch(ProducerId(1), ProducerEpoch(0), NOW_MS);
    let batch = ValidatedBatch::new(&batch.unwrap().bytes).unwrap();
    bench.log.lock().append_as_leader(&[batch], EPOCH).unwrap();
    bench.reopen(LastShutdown::Killed);
    assert_eq!(bench.committed(), "");
}

#[test]
fn a_segment_that_swallowed_another_without_its_index_is_doubted() {
    let mut bench = roomy();
    for _ in 0..2 {
        bench.abort(1, "a1");
        bench.seal();
    }
    bench.log.lock().close().unwrap();
    let logs = bench.paths(".log");
    let merged = [&logs[0], &logs[1]].map(|it| bench.disk.contents(it).unwrap());
    bench.disk.overwrite(&logs[0], &merged.concat());
    for path in [bench.paths("2.log"), bench.paths("2.txnindex")].concat() {
        bench.disk.remove(&path).unwrap();
    }
    // As after a rollback to a version that has compacted the log.
    let state = bench.log.lock().dir_state().clone();
    let mut recorded = bench.log.lock().describe();
    recorded.state.is_outdated = true;
    state
        .manifest()
        .record(&TopicPartition::new("t", 0), &recorded);
    state.sync_manifest().unwrap();
    bench.reopen(LastShutdown::Killed);
    assert_eq!(bench.committed(), "");
}

#[test]
fn a_scan_that_has_failed_is_not_repeated_for_a_minute() {
    let mut bench = with_aborts();
    bench.log.lock().close().unwrap();
    bench.remove_manifest();
    let path = &bench.paths(".log")[1];
    let sound = bench.disk.contents(path).unwrap();
    bench.reopen(LastShutdown::Killed);
    let mut damaged = sound.clone();
    damaged[16] = 9;
    bench.disk.overwrite(path, &damaged);
    let reader = bench.log.lock().reader();
    let read = reader.read(0, 1, 1, true).unwrap();
    let fails = || {
        matches!(
            reader.aborted_in(&read, &bench.log),
            Err(ReadError::Storage(_))
        )
    };
    assert!(fails());
    bench.disk.overwrite(path, &sound);
    let calls = bench.disk.calls();
    assert!(fails());
    assert_eq!(bench.disk.calls(), calls);
    bench.advance_ms(60_000);
    assert_eq!(bench.committed(), COMMITTED);
}
