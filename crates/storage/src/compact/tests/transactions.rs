//! What `read_committed` consumers get from a log with transactions, before and after compaction.

mod copies;
mod history;
mod index;
mod repair;

use std::collections::HashSet;

use protocol::records::{ControlRecord, EndTxnMarker, Outcome};

use super::*;
use crate::disk::fault::DiskFault;
use crate::{AbortedTransaction, AppendOrigin, ReadError, ReadResult, TxnVerification};

impl Bench {
    /// Appends a batch of this producer's transaction.
    fn transact(&self, id: i64, items: &str) {
        let batch = transactional(id, items);
        self.log.lock().append_as_leader(&[batch], EPOCH).unwrap();
    }

    fn end(&self, id: i64, outcome: Outcome) {
        let batch = marker(id, outcome);
        self.log.lock().append_as_leader(&[batch], EPOCH).unwrap();
    }

    fn abort(&self, id: i64, items: &str) {
        self.transact(id, items);
        self.end(id, Outcome::Abort);
    }

    fn commit(&self, id: i64, items: &str) {
        self.transact(id, items);
        self.end(id, Outcome::Commit);
    }

    /// What a `read_committed` consumer gets of the whole log.
    fn committed(&self) -> String {
        let (start, end) = {
            let log = self.log.lock();
            let end = log.last_stable_offset(log.log_end_offset());
            (log.log_start_offset(), end)
        };
        short(&consume(&self.log, start, end, 200))
    }

    fn markers(&self) -> Vec<Offset> {
        let markers = self.headers().into_iter().filter(BatchHeader::is_control);
        markers.map(|header| header.base_offset).collect()
    }

    fn paths(&self, suffix: &str) -> Vec<PathBuf> {
        let names = self.names().into_iter();
        let names = names.filter(|name| name.ends_with(suffix));
        names.map(|name| Path::new(DIR).join(name)).collect()
    }

    /// The markers that the `.txnindex` files name.
    fn indexed(&self) -> Vec<Offset> {
        let files = self.paths(".txnindex").into_iter();
        let entries = files.flat_map(|path| {
            let (entries, rest_bytes) = crate::decode_aborts(&self.disk.contents(&path).unwrap());
            assert_eq!(rest_bytes, 0);
            entries
        });
        entries.map(|entry| entry.last_offset).collect()
    }

    /// Compacts once more, with a record that makes the log dirty.
    fn clean_again(&self) {
        self.produce("z1");
        self.clean();
    }

    fn expire_producers(&self) {
        let mut log = self.log.lock();
        let end = log.log_end_offset();
        log.expire_producers(i64::MAX, end);
    }
}

/// Written as the group coordinator does, so that no test has to count sequences.
fn transactional(id: i64, items: &str) -> ValidatedBatch {
    let batch = batch(items, |builder| {
        builder
            .set_producer(ProducerId(id), ProducerEpoch(0), 0)
            .set_transactional(true);
    });
    batch.with_origin(AppendOrigin::Groups(TxnVerification::Unchecked))
}

fn marker(id: i64, outcome: Outcome) -> ValidatedBatch {
    let marker = EndTxnMarker {
        outcome,
        coordinator_epoch: 0,
    };
    let batch = marker.to_batch(ProducerId(id), ProducerEpoch(0), NOW_MS);
    ValidatedBatch::new(&batch.unwrap().bytes).unwrap()
}

/// One fetch. As a broker does, it looks again after the log was scanned.
fn fetch(
    log: &Mutex<Log>,
    offset: Offset,
    end: Offset,
    max_bytes: usize,
) -> (ReadResult, Vec<AbortedTransaction>) {
    let look = || {
        let reader = log.lock().reader();
        let read = reader.read(offset, max_bytes, end, true)?;
        let aborted = reader.aborted_in(&read, log)?;
        Ok((read, aborted))
    };
    match look() {
        Err(ReadError::Changed) => look().unwrap(),
        found => found.unwrap(),
    }
}

/// Reads as Kafka's consumer does: a producer's batches are left out from the first offset of an aborted transaction
/// to its next abort marker, and each fetch begins without memory of the one before.
fn consume(log: &Mutex<Log>, from: Offset, end: Offset, max_bytes: usize) -> Vec<Row> {
    let (mut offset, mut rows) = (from, Vec::new());
    while offset < end {
        let (read, mut aborted) = fetch(log, offset, end, max_bytes);
        if read.bytes.is_empty() {
            break;
        }
        let mut hidden = HashSet::new();
        for batch in split_batches(read.bytes).map(Result::unwrap) {
            let header = &batch.header;
            let begun = aborted.extract_if(.., |it| it.first_offset <= header.last_offset());
            hidden.extend(begun.map(|it| it.producer_id));
            if let Some(ControlRecord::EndTxn(marker)) = batch.control_record().unwrap() {
                if marker.outcome == Outcome::Abort {
                    hidden.remove(&header.producer_id);
                }
            } else if !(header.is_transactional() && hidden.contains(&header.producer_id)) {
                rows.extend(rows_of(&batch).into_iter().filter(|row| row.0 >= from));
            }
        }
        offset = read.next_offset;
    }
    rows
}

#[test]
fn aborted_records_go_and_win_no_key_while_committed_ones_do() {
    let bench = Bench::new();
    bench.produce("a1 b1 c1");
    bench.abort(1, "a2 b-");
    bench.commit(1, "c2");
    bench.abort(2, "c3");
    assert_eq!(bench.committed(), "a1@0 b1@1 c1@2 c2@6");
    assert_eq!(bench.clean().dropped_count, 4);
    assert_eq!(bench.committed(), "a1@0 b1@1 c2@6");
    assert_eq!(bench.markers(), [5, 7, 9]);
    assert_eq!(bench.indexed(), [5, 9]);
}

#[test]
fn a_marker_goes_a_delete_horizon_after_its_records_were_compacted() {
    let bench = Bench::new();
    bench.abort(1, "a1");
    bench.commit(1, "b1");
    bench.commit(1, "b2");
    bench.clean();
    assert_eq!((bench.markers(), bench.indexed()), (vec![1, 3, 5], vec![1]));
    // However long ago the records went, the horizon is counted from the round that finds them gone.
    bench.advance_ms(10_000);
    bench.clean_again();
    assert_eq!((bench.markers(), bench.indexed()), (vec![1, 3, 5], vec![]));
    bench.advance_ms(999);
    bench.clean_again();
    assert_eq!(bench.markers(), [1, 3, 5]);
    bench.advance_ms(1);
    bench.clean_again();
    assert_eq!(bench.markers(), []);
    assert_eq!(bench.committed(), "b2@4 z1@8");
}

#[test]
fn a_tombstone_of_a_committed_transaction_goes_like_any_other() {
    let bench = Bench::new();
    bench.produce("a1");
    bench.commit(1, "a- b1");
    bench.clean();
    assert_eq!(bench.committed(), "a-@1 b1@2");
    bench.advance_ms(1000);
    bench.clean_again();
    assert_eq!(bench.committed(), "b1@2 z1@4");
}

#[test]
fn the_last_batch_of_a_producer_stays_empty_with_its_marker_until_the_producer_expires() {
    let bench = Bench::new();
    bench.abort(1, "a1");
    let rounds = || {
        for _ in 0..3 {
            bench.clean_again();
            bench.advance_ms(1000);
        }
    };
    rounds();
    assert_eq!(bench.headers()[0].record_count, 0);
    assert_eq!((bench.markers(), bench.indexed()), (vec![1], vec![1]));
    bench.expire_producers();
    rounds();
    assert_eq!((bench.markers(), bench.indexed()), (vec![], vec![]));
}

#[test]
fn the_marker_that_holds_a_producers_epoch_stays() {
    let bench = Bench::new();
    bench.end(1, Outcome::Abort);
    for _ in 0..3 {
        bench.clean_again();
        bench.advance_ms(1000);
    }
    assert_eq!(bench.markers(), [0]);
}

#[test]
fn nothing_is_cleaned_beyond_an_open_transaction_or_by_a_marker_that_may_be_lost() {
    let bench = Bench::new();
    bench.produce("a1 a2");
    bench.seal();
    bench.transact(1, "a3");
    assert_eq!(bench.clean().clean_offset, 2);
    assert_eq!(short(&bench.rows()), "a2@1 a3@2");
    bench.end(1, Outcome::Commit);
    assert_eq!(bench.try_clean().unwrap(), None, "it is not durable");
    bench.log.lock().flush().unwrap();
    let options = CleanOptions::default();
    assert_eq!(bench.clean_up_to(3, &options).unwrap(), None, "nor copied");
    bench.try_clean().unwrap().unwrap();
    assert_eq!(bench.committed(), "a3@2");
}

#[test]
fn a_snapshot_never_keeps_a_transaction_open_whose_marker_was_removed() {
    let mut bench = Bench::new();
    // Too large to be merged, so that the snapshot between the segments stays.
    bench.produce(&format!("a{}", "1".repeat(330)));
    bench.transact(1, "b1");
    bench.seal();
    bench.end(1, Outcome::Abort);
    bench.produce(&format!("c{}", "1".repeat(330)));
    bench.expire_producers();
    bench.log.lock().set_config(LogConfig {
        segment_bytes: 100,
        ..bench.config.clone()
    });
    bench.clean();
    for _ in 0..3 {
        bench.advance_ms(1000);
        bench.clean_again();
    }
    let newer = bench.paths(".snapshot").into_iter();
    for path in newer.filter(|path| !path.ends_with("00000000000000000002.snapshot")) {
        bench.disk.remove(&path).unwrap();
    }
    bench.reopen(LastShutdown::Killed);
    let log = bench.log.lock();
    let end = log.log_end_offset();
    assert_eq!(log.last_stable_offset(end), end);
}

/// A log in which the next round drops aborted records, an entry of the index and a marker, and merges segments.
fn in_every_stage() -> Bench {
    let bench = Bench::new();
    bench.abort(1, "a1");
    bench.commit(1, "a2");
    bench.clean();
    bench.abort(1, "a3");
    bench.commit(1, "b1");
    bench.clean();
    bench.advance_ms(1000);
    bench.transact(2, "a4");
    bench.seal();
    bench.commit(1, "c1");
    bench.end(2, Outcome::Abort);
    bench.commit(2, "d1");
    bench.seal();
    bench
}

#[test]
fn a_crash_at_any_call_of_a_round_shows_no_aborted_record_and_hides_no_committed_one() {
    const COMMITTED: &str = "a2@2 b1@6 c1@9 d1@12";
    for at in 0.. {
        let mut is_done = false;
        for crash in [None, Some(Some(at))] {
            let mut bench = in_every_stage();
            let calls = bench.disk.calls();
            bench.disk.plan(None, at, u64::MAX, DiskFault::Killed);
            let result = bench.try_clean();
            is_done = result.is_ok() && bench.disk.calls() - calls <= at;
            bench.disk.heal();
            match crash {
                None => bench.disk.kill(),
                Some(seed) => bench.disk.crash(seed),
            }
            bench.reopen(crash.map_or(LastShutdown::Killed, |_| LastShutdown::PowerLoss));
            assert_eq!(bench.committed(), COMMITTED, "call {at}, {crash:?}");
            for _ in 0..4 {
                bench.clean_again();
                bench.advance_ms(1000);
            }
            let expected = format!("{COMMITTED} z1@17");
            assert_eq!(bench.committed(), expected, "call {at}, {crash:?}");
            // The marker at 11 stays as long as its emptied batch is the last one of a segment.
            let mut markers = bench.markers();
            markers.retain(|offset| *offset != 11);
            assert_eq!(markers, [], "call {at}, {crash:?}");
        }
        if is_done {
            assert!(at > 30, "{at}");
            break;
        }
    }
}
