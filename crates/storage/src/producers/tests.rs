//! Transactions and snapshots. The log's tests cover sequence numbers.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use protocol::records::{BatchBuilder, Compression, Outcome, TxnMarkerEntry};
use types::{LeaderEpoch, ProducerIdAndEpoch};

use super::*;

const COMMIT: EndTxnMarker = EndTxnMarker {
    outcome: Outcome::Commit,
    coordinator_epoch: 4,
};
const ABORT: EndTxnMarker = EndTxnMarker {
    outcome: Outcome::Abort,
    coordinator_epoch: 4,
};

/// The header of one record of producer `id` at `offset`.
fn header(id: i64, sequence: i32, offset: Offset, is_transactional: bool) -> BatchHeader {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(1000 + offset, None, None, &[]).unwrap();
    builder
        .set_producer(ProducerId(id), ProducerEpoch(0), sequence)
        .set_base_offset(offset)
        .set_leader_epoch(LeaderEpoch(0))
        .set_transactional(is_transactional);
    builder.build().unwrap().header
}

fn marker(id: i64, offset: Offset) -> BatchHeader {
    let mut header = header(id, -1, offset, true);
    header.set_control(true);
    header
}

#[test]
fn a_batch_that_compaction_has_emptied_opens_no_transaction() {
    let mut producers = ProducerStateManager::default();
    let (emptied, _bytes) = protocol::records::empty_batch(&header(1, 0, 10, true));
    producers.on_batch(&emptied, 0);
    assert_eq!(producers.on_marker(&marker(1, 11), ABORT, 0), None);
}

#[test]
fn readers_of_committed_records_stop_at_the_oldest_open_transaction() {
    let mut producers = ProducerStateManager::default();
    producers.on_batch(&header(1, 0, 10, true), 0);
    producers.on_batch(&header(2, 0, 11, true), 0);
    producers.on_batch(&header(1, 1, 12, true), 0);
    assert_eq!(producers.first_unstable_offset(13), Some(10));
    assert_eq!(producers.on_marker(&marker(1, 13), COMMIT, 0), None);
    // A marker that is not replicated yet decides nothing.
    assert_eq!(producers.first_unstable_offset(13), Some(10));
    assert_eq!(producers.first_unstable_offset(14), Some(11));
    let aborted = producers.on_marker(&marker(2, 14), ABORT, 0).unwrap();
    assert_eq!((aborted.first_offset, aborted.last_offset), (11, 14));
    assert_eq!(aborted.last_stable_offset, 15);
    assert_eq!(producers.first_unstable_offset(14), Some(11));
    assert_eq!(producers.first_unstable_offset(15), None);
    producers.on_high_watermark(15);
    assert_eq!(producers.unstable.ended_count(), 0);
    assert_eq!(producers.on_marker(&marker(2, 15), ABORT, 0), None);
}

#[test]
fn a_producer_with_an_open_transaction_never_expires() {
    let mut producers = ProducerStateManager::default();
    producers.on_batch(&header(1, 0, 10, true), 0);
    producers.on_batch(&header(2, 0, 11, false), 0);
    producers.expire(1_000_000, 10);
    assert!(producers.get(ProducerId(1)).is_some());
    assert!(producers.get(ProducerId(2)).is_none());
}

#[test]
fn a_snapshot_keeps_the_window_and_the_open_transaction() {
    let mut producers = ProducerStateManager::default();
    for i in 0..9 {
        producers.on_batch(&header(1, i, i64::from(i), false), 0);
    }
    producers.on_batch(&header(2, 0, 9, true), 0);
    producers.on_batch(&header(2, 1, 10, true), 0);
    producers.on_batch(&header(3, 0, 11, true), 0);
    producers.on_marker(&marker(3, 12), COMMIT, 0);
    let bytes = snapshot::encode(&producers);
    assert_eq!(bytes.len(), 10 + 46 * (5 + 2 + 1));
    let again = snapshot::decode(&bytes, 13).unwrap();
    for id in [1, 2, 3].map(ProducerId) {
        let (old, new) = (producers.get(id).unwrap(), again.get(id).unwrap());
        assert_eq!(new.transaction_start, old.transaction_start);
        assert_eq!(new.coordinator_epoch, old.coordinator_epoch);
        assert_eq!(new.last_sequence(), old.last_sequence());
        assert_eq!(new.batches().len(), old.batches().len());
    }
    assert_eq!(again.first_unstable_offset(13), Some(9));
    assert_eq!(snapshot::encode(&again), bytes);
}

#[test]
fn implausible_snapshots_are_refused() {
    let mut producers = ProducerStateManager::default();
    producers.on_batch(&header(1, 0, 10, false), 0);
    let bytes = snapshot::encode(&producers);
    let error = |bytes: &[u8], offset| snapshot::decode(bytes, offset).unwrap_err();
    assert_eq!(error(&bytes, 10), snapshot::SnapshotError::Entry(0));
    assert_eq!(error(&bytes[..9], 11), snapshot::SnapshotError::Length(9));
    for at in 2..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[at] ^= 4;
        assert_eq!(error(&damaged, 11), snapshot::SnapshotError::Crc);
    }
    let mut other = bytes;
    other[1] = 2;
    assert_eq!(error(&other, 11), snapshot::SnapshotError::Version(2));
}

#[derive(Debug, Clone, Copy)]
enum Step {
    Write,
    End,
    /// A copy of the producer's last marker arrives, or of one that is this many transactions older.
    RepeatMarker(i16),
    /// All producers have been silent for longer than `producer.id.expiration.ms`.
    Expire,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        3 => Just(Step::Write),
        2 => Just(Step::End),
        2 => (0..2_i16).prop_map(Step::RepeatMarker),
        1 => Just(Step::Expire),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::with_cases(64) })]

    /// In transaction protocol v2, a marker has the epoch of the next transaction. A coordinator repeats it until it
    /// gets a response, so the copy must be accepted unless that transaction has begun (KAFKA-19999).
    #[test]
    fn transactions_end_at_their_own_marker_despite_retries_and_producer_expiry(
        steps in prop::collection::vec((0..3_i64, step()), 1..60),
    ) {
        let mut producers = ProducerStateManager::default();
        // Each producer's epoch, and the first offset of its open transaction.
        let mut model = HashMap::<i64, (i16, Option<Offset>)>::new();
        for (offset, (id, step)) in (0..).zip(steps) {
            let (epoch, first_offset) = model.entry(id).or_insert((2, None));
            let mut append_marker = |epoch| {
                let producer = ProducerIdAndEpoch::new(id, epoch);
                let checked = producers.check_marker(TxnMarkerEntry { producer, end: ABORT, bumps_epoch: true });
                let mut header = marker(id, offset);
                header.producer_epoch = producer.epoch;
                let aborted = checked.ok().map(|()| producers.on_marker(&header, ABORT, 0));
                aborted.map(|aborted| aborted.map(|aborted| aborted.first_offset))
            };
            match step {
                Step::Write => {
                    let mut header = header(id, 0, offset, true);
                    header.producer_epoch = ProducerEpoch(*epoch);
                    producers.on_batch(&header, 0);
                    first_offset.get_or_insert(offset);
                }
                Step::End => {
                    *epoch += 1;
                    prop_assert_eq!(append_marker(*epoch), Some(first_offset.take()));
                }
                Step::RepeatMarker(0) if first_offset.is_none() => {
                    prop_assert_eq!(append_marker(*epoch), Some(None), "a retry is rejected");
                }
                Step::RepeatMarker(age) => prop_assert_eq!(append_marker(*epoch - age).flatten(), None),
                Step::Expire => producers.expire(1_000_000, 10),
            }
            let oldest = model.values().filter_map(|(_, first_offset)| *first_offset).min();
            prop_assert_eq!(producers.first_unstable_offset(offset + 1), oldest);
        }
    }
}
