//! Selecting the acquired records of a response.

use protocol::records::{BatchBuilder, Compression};

use super::*;

/// A batch of `count` records from offset `base` on.
fn batch(base: Offset, count: i64) -> Vec<u8> {
    let mut builder = BatchBuilder::with_capacity(Compression::None, 1024);
    for offset in base..base + count {
        let value = offset.to_string();
        builder
            .append(0, None, Some(value.as_bytes()), &[])
            .unwrap();
    }
    let mut bytes = builder.build().unwrap().bytes.to_vec();
    // The checksum does not cover the base offset.
    bytes[..8].copy_from_slice(&base.to_be_bytes());
    bytes
}

fn acquire(batches: &[Vec<u8>], ranges: &[(Offset, Offset, i16)]) -> Acquisition {
    let origin = RecordOrigin {
        node_id: 1,
        session_number: 1,
        topic_id: Uuid::ZERO,
        requested_at: Instant::now(),
        lock_timeout: Duration::ZERO,
    };
    let range = |&(first_offset, last_offset, delivery_count)| AcquiredRecords {
        first_offset,
        last_offset,
        delivery_count,
    };
    let ranges = ranges.iter().map(range).collect();
    let partition = TopicPartition::new("t", 0);
    decode(
        &partition,
        origin,
        batches.concat().into(),
        ranges,
        &ConsumerConfig::default(),
    )
}

fn delivered(acquisition: &Acquisition) -> Vec<(Offset, i16)> {
    let records = acquisition.records.iter();
    records
        .map(|acquired| (acquired.record.offset, acquired.delivery_count))
        .collect()
}

fn released(first: Offset, last: Offset) -> AcknowledgedRange {
    AcknowledgedRange::of(first, last, AcknowledgeType::Release)
}

#[test]
fn only_acquired_records_are_returned_with_their_delivery_counts() {
    let found = acquire(
        &[batch(0, 1000), batch(1000, 5)],
        &[(999, 1000, 1), (7, 7, 3)],
    );
    assert_eq!(delivered(&found), [(7, 3), (999, 1), (1000, 1)]);
    assert_eq!(found.records[0].record.value.as_deref(), Some(&b"7"[..]));
    assert_eq!(found.unseen, []);
}

#[test]
fn acquired_offsets_without_a_record_are_gaps() {
    let found = acquire(&[batch(2, 1), batch(1 << 40, 1)], &[(0, 1 << 40, 1)]);
    assert_eq!(delivered(&found), [(2, 1), (1 << 40, 1)]);
    let gaps = [
        AcknowledgedRange::gap(0, 1),
        AcknowledgedRange::gap(3, (1 << 40) - 1),
    ];
    assert_eq!(found.unseen, gaps);
}

#[test]
fn offsets_whose_batch_was_cut_off_are_released_and_never_reported_as_gaps() {
    let mut cut = batch(2, 3);
    cut.pop();
    let found = acquire(&[batch(0, 2), cut], &[(0, Offset::MAX, 1)]);
    assert_eq!(delivered(&found), [(0, 1), (1, 1)]);
    assert_eq!(found.unseen, [released(2, Offset::MAX)]);
    assert!(found.failure.is_none());
}

#[test]
fn a_damaged_batch_is_an_error_only_if_it_has_acquired_records() {
    let mut broken = batch(2, 2);
    *broken.last_mut().unwrap() ^= 1;
    let batches = [batch(0, 2), broken, batch(4, 1)];
    let found = acquire(&batches, &[(1, 4, 1)]);
    assert_eq!(delivered(&found), [(1, 1)]);
    assert_eq!(found.unseen, [released(2, 4)]);
    assert!(matches!(found.failure, Some(Error::Malformed { .. })));

    let found = acquire(&batches, &[(4, 4, 2)]);
    assert_eq!(delivered(&found), [(4, 2)]);
    assert!(found.failure.is_none());
}
