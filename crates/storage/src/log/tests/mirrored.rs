//! Appends at a source's offsets.

use protocol::records::{Batch, BatchHeader, empty_batch};

use super::*;

const FAR: Offset = 5_000_000_000;
const WIDEST: Offset = i32::MAX as Offset;

fn records_at(base_offset: Offset, timestamp: i64) -> Batch {
    let mut builder = builder(2, timestamp);
    builder.set_base_offset(base_offset);
    builder.build().unwrap()
}

fn widest_gap_at(base_offset: Offset) -> Batch {
    let (header, bytes) = empty_batch(&BatchHeader {
        last_offset_delta: i32::MAX - 1,
        max_timestamp: -1,
        ..records_at(base_offset, NOW_MS).header
    });
    let bytes = Bytes::copy_from_slice(&bytes);
    Batch { header, bytes }
}

fn all_bytes(log: &Log) -> Bytes {
    let (mut all, mut offset) = (Vec::new(), log.log_start_offset());
    while offset < log.log_end_offset() {
        let read = log
            .reader()
            .read(offset, 1 << 20, Offset::MAX, true)
            .unwrap();
        assert!(read.next_offset > offset, "no progress at {offset}");
        all.extend_from_slice(&read.bytes);
        offset = read.next_offset;
    }
    all.into()
}

#[test]
fn gaps_of_any_width_survive_replication_and_recovery() {
    for width in [0, 1, 7, WIDEST - 1, WIDEST, WIDEST + 1, WIDEST + 2, FAR] {
        let (second, third) = (2 * width + 2, 3 * width + 2 + WIDEST);
        let batches = vec![
            records_at(width, NOW_MS),
            widest_gap_at(second),
            records_at(third, NOW_MS + 10),
        ];
        let benches = [Bench::new(), Bench::new()];
        let (mut leader, mut follower) = (benches[0].create(), benches[1].create());
        leader.append_mirrored(batches, EPOCH).unwrap();
        let expected = all_bytes(&leader);
        follower.append_as_follower(expected.clone()).unwrap();
        for (bench, log) in benches.iter().zip([leader, follower]) {
            let log = bench.reopen(bench.kill(log));
            assert_eq!(log.log_end_offset(), third + 2, "{width}");
            assert_eq!(all_bytes(&log), expected, "{width}");
            assert_eq!(log.missing_ranges(), []);
            let found = |timestamp| log.offset_for_timestamp(timestamp, Offset::MAX).unwrap();
            assert_eq!(found(0).unwrap().offset, width);
            assert_eq!(found(NOW_MS + 5).unwrap().offset, third);
            let newest = log.max_timestamp_offset(Offset::MAX).unwrap();
            assert_eq!(newest.unwrap().offset, third + 1);
            assert_eq!(log.reader().batch_timestamp(0).unwrap(), Some(NOW_MS + 1));
        }
    }
}

#[test]
fn a_follower_knows_that_an_epoch_begins_at_the_previous_log_end() {
    for base_offset in [100, FAR] {
        let (mut leader, bench) = (Bench::new().create(), Bench::new());
        append(&mut leader, 3);
        let batches = vec![records_at(base_offset, NOW_MS)];
        leader.append_mirrored(batches, LeaderEpoch(1)).unwrap();
        let mut follower = bench.create();
        follower.append_as_follower(all_bytes(&leader)).unwrap();
        let mut follower = bench.kill(follower);
        assert_eq!(follower.end_offset_for_epoch(EPOCH), (EPOCH, 3));
        follower.truncate_to(3).unwrap();
        assert_eq!(offsets(&bench.kill(follower)), [(0, 2)]);
    }
}

#[test]
fn overlapping_batches_and_stale_epochs_change_nothing() {
    let mut log = Bench::new().create();
    log.append_as_leader(&[batch(3)], LeaderEpoch(1)).unwrap();
    for (second, epoch) in [(11, LeaderEpoch(1)), (12, EPOCH)] {
        let batches = vec![records_at(10, NOW_MS), records_at(second, NOW_MS)];
        log.append_mirrored(batches, epoch).unwrap_err();
        assert_eq!(log.log_end_offset(), 3);
    }
}

#[test]
fn a_segment_that_begins_with_a_gap_is_not_rolled_early() {
    let mut log = Bench::new().create();
    log.append_mirrored(vec![records_at(5, NOW_MS)], EPOCH)
        .unwrap();
    assert!(!log.maybe_roll(NOW_MS + HOUR_MS).unwrap());
    assert!(log.maybe_roll(NOW_MS + 200 * HOUR_MS).unwrap());
}

#[test]
fn a_segment_before_a_wide_gap_is_downloaded() {
    let mut original = Bench::new().create();
    let first = vec![records_at(0, NOW_MS)];
    original.append_mirrored(first, EPOCH).unwrap();
    let bench = Bench::new();
    let mut log = bench.create();
    log.truncate_fully_and_start_at(FAR).unwrap();
    log.append_mirrored(vec![records_at(FAR, NOW_MS)], EPOCH)
        .unwrap();
    let mut segment = log.begin_backfill(0..FAR, NOW_MS, 0).unwrap();
    segment.write(&all_bytes(&original)).unwrap();
    segment
        .write(&records_at(WIDEST, NOW_MS).bytes)
        .unwrap_err();
    segment.finish().unwrap();
    assert!(log.prepend(&segment).unwrap());
    log.lower_log_start(0, &[(EPOCH, 0)]).unwrap();
    assert_eq!(offsets(&log), [(0, 1), (FAR, FAR + 1)]);
    log.flush().unwrap();
    assert_eq!(offsets(&bench.kill(log)), [(0, 1), (FAR, FAR + 1)]);
}
