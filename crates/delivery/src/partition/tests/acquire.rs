//! What a fetch gets.

use types::ProducerId;

use super::*;
use crate::AcknowledgeType::{Accept, Release};

#[test]
fn max_records_is_soft_or_exact_by_mode() {
    let mut f = Fixture::new(batches(5, 10), |_| ());
    assert_eq!(f.fetch("a", soft(11)), [(0, 19, 1)]);
    assert_eq!(f.fetch("a", exact(3)), [(20, 22, 1)]);
    assert_eq!(f.fetch("a", soft(1)), [(23, 29, 1)]);
    assert_eq!(f.fetch("a", exact(100)), [(30, 49, 1)]);
    assert_eq!(f.fetch("a", soft(100)), []);
}

#[test]
fn batch_size_splits_ranges_between_batches_unless_the_limit_is_exact() {
    let mut f = Fixture::new(batches(10, 4), |_| ());
    let request = AcquireRequest {
        batch_size: 5,
        ..soft(20)
    };
    assert_eq!(f.fetch("a", request), [(0, 7, 1), (8, 15, 1), (16, 19, 1)]);
    assert_eq!(
        f.fetch(
            "a",
            AcquireRequest {
                batch_size: 5,
                ..exact(20)
            }
        ),
        [(20, 39, 1)]
    );
}

#[test]
fn records_that_were_acquired_during_the_read_are_left_out() {
    let mut f = Fixture::new(batches(1, 10), |_| ());
    let plan = ShareFetchPlan {
        offset: 0,
        keys_from: None,
    };
    assert_eq!(f.acquire("a", exact(4), plan), [(0, 3, 1)]);
    f.ack("a", 0..=1, Accept);
    assert_eq!(f.acquire("b", exact(4), plan), [(4, 7, 1)]);
}

#[test]
fn the_limit_counts_unfinished_records_and_the_window_stays_small() {
    let mut f = Fixture::new(batches(501, 10), |config| config.max_locks = 100);
    assert_eq!(f.fetch("slow", exact(1)), [(0, 0, 1)]);
    while let [(first, last, _)] = f.fetch("fast", soft(10))[..] {
        let kind = if first % 20 == 0 {
            Accept
        } else {
            AcknowledgeType::Gap
        };
        f.ack("fast", first..=last, kind);
    }
    assert_eq!(f.partition.end_offset(), 5_010);
    let write = f.commit();
    assert_eq!(write.batches, [stored(1..=5_009, RecordState::Archived, 1)]);
    assert_eq!(
        (write.start_offset, write.delivery_complete_count),
        (0, 5_009)
    );
}

#[test]
fn at_the_limit_released_records_go_out_without_new_ones() {
    let mut f = Fixture::new(batches(1, 30), |config| config.max_locks = 10);
    assert_eq!(f.fetch("a", exact(500)), [(0, 9, 1)]);
    assert_eq!(f.partition.next_offset(), None);
    f.ack("a", 8..=9, Release);
    assert_eq!(f.fetch("a", soft(500)), [(8, 9, 2)]);
    f.ack("a", 5..=5, Accept);
    assert_eq!(f.fetch("a", exact(500)), [(10, 10, 1)]);
}

#[test]
fn the_start_offset_passes_batches_that_compaction_has_removed() {
    let mut f = Fixture::new(batches(4, 5), |_| ());
    assert_eq!(f.fetch("a", soft(5)), [(0, 4, 1)]);
    f.ack("a", 0..=4, Release);
    f.log = vec![of_kind(5..=9, LogBatchKind::Empty), plain(12..=14)];
    assert_eq!(f.fetch("a", soft(500)), [(12, 14, 1)]);
    assert_eq!(f.partition.start_offset(), 12);
    f.ack("a", 12..=14, Accept);
    assert_eq!(f.partition.start_offset(), 20);
}

#[test]
fn nothing_aborted_or_unstable_is_acquired() {
    let (one, other) = (ProducerId(1), ProducerId(2));
    let log = vec![
        of_kind(0..=1, LogBatchKind::Transactional(one)),
        of_kind(2..=3, LogBatchKind::Transactional(other)),
        of_kind(4..=4, LogBatchKind::Transactional(one)),
        of_kind(5..=5, LogBatchKind::Control(one)),
        of_kind(6..=7, LogBatchKind::Transactional(one)),
        of_kind(8..=8, LogBatchKind::Control(one)),
        of_kind(9..=9, LogBatchKind::Control(other)),
        of_kind(10..=11, LogBatchKind::Transactional(other)),
    ];
    let mut f = Fixture::new(log, |_| ());
    f.aborted = vec![AbortedRange {
        producer_id: one,
        first_offset: 0,
    }];
    f.visible_end = 10;
    assert_eq!(f.fetch("a", soft(500)), [(2, 3, 1), (6, 7, 1)]);
    f.ack("a", 2..=3, Accept);
    f.ack("a", 6..=7, Accept);
    assert_eq!(
        (f.partition.start_offset(), f.partition.end_offset()),
        (10, 10)
    );
}

#[test]
fn deliveries_are_halved_from_half_of_the_limit_on() {
    let mut f = Fixture::new(batches(2, 256), |config| config.delivery_limit = 10);
    let mut sizes = Vec::new();
    while let [(first, last, _)] = f.fetch("a", soft(512))[..] {
        sizes.push(last - first + 1);
        f.ack("a", first..=last, Release);
    }
    assert_eq!(sizes[..10], [512, 512, 512, 512, 512, 256, 128, 64, 32, 1]);
    assert_eq!(sizes[40..43], [1, 32, 1]);
    assert_eq!(sizes.iter().sum::<i64>(), 512 * 10);
    assert_eq!(f.partition.take_counters().exhausted, 512);
}

#[test]
fn a_limit_of_two_halves_nothing() {
    let mut f = Fixture::new(batches(1, 8), |config| config.delivery_limit = 2);
    f.fetch("a", soft(8));
    f.ack("a", 0..=7, Release);
    assert_eq!(f.fetch("a", soft(8)), [(0, 7, 2)]);
}

#[test]
fn a_last_delivery_goes_out_alone() {
    let mut f = Fixture::new(batches(3, 1), |_| ());
    f.restore(0, vec![stored(1..=1, RecordState::Available, 4)]);
    assert_eq!(f.fetch("a", soft(500)), [(0, 0, 1)]);
    assert_eq!(f.fetch("a", soft(500)), [(1, 1, 5)]);
    assert_eq!(f.fetch("a", soft(500)), [(2, 2, 1)]);
}

#[test]
fn waiting_members_are_served_in_turn_and_share_the_locks() {
    let mut f = Fixture::new(batches(100, 1), |config| config.max_locks = 12);
    assert_eq!(f.fetch("a", soft(500)), [(0, 11, 1)]);
    for member in ["a", "b", "c"] {
        f.partition.enqueue(&member.into());
    }
    assert_eq!(f.partition.next_in_turn(), None);
    f.ack("a", 0..=7, Accept);
    // The first in the queue still holds its third.
    assert_eq!(f.partition.plan_fetch("a", 100), None);
    assert_eq!(f.partition.plan_fetch("c", 100), None);
    for (member, expected) in [("b", (12, 15, 1)), ("c", (16, 19, 1))] {
        assert_eq!(f.partition.next_in_turn(), Some(&member.into()));
        let plan = f.partition.plan_fetch(member, 100).unwrap();
        assert_eq!(f.acquire(member, soft(500), plan), [expected]);
        f.partition.dequeue(member);
    }
}

#[test]
fn a_member_keeps_its_place_until_it_is_served() {
    let mut f = Fixture::new(batches(10, 1), |_| ());
    f.partition.enqueue(&"a".into());
    f.partition.enqueue(&"b".into());
    // The fetch of "a" expires, and its next one still comes first.
    f.partition.dequeue("a");
    assert_eq!(f.fetch("a", soft(1)), [(0, 0, 1)]);
    assert_eq!(f.fetch("a", soft(1)), []);
    f.partition.dequeue("b");
    f.partition.release_member("b");
    f.partition.enqueue(&"b".into());
    assert_eq!(f.fetch("a", soft(1)), [(1, 1, 1)]);
}

#[test]
fn a_very_large_batch_is_acquired_in_parts() {
    for max_locks in [2_000, 50_000] {
        let mut f = Fixture::new(batches(1, 60_000), |config| config.max_locks = max_locks);
        assert_eq!(f.fetch("a", soft(500)), [(0, 19_999, 1)]);
        assert_eq!(f.partition.next_offset(), None);
        f.ack("a", 0..=19_999, Release);
        assert_eq!(f.fetch("a", soft(500)), [(0, 19_999, 2)]);
        f.ack("a", 1..=19_999, Accept);
        assert_eq!(f.fetch("a", soft(500)), [(20_000, 39_998, 1)]);
    }
}
