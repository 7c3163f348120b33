//! Back-off, the delivery delay and order by key.

use super::*;
use crate::AcknowledgeType::{Accept, Release};

#[test]
fn the_back_off_doubles_up_to_its_maximum() {
    let mut f = Fixture::new(batches(1, 1), |config| {
        (config.backoff, config.max_backoff) = (SECOND, 5 * SECOND);
    });
    for seconds in [1, 2, 4, 5] {
        assert_eq!(f.fetch("a", soft(1)).len(), 1);
        f.ack("a", 0..=0, Release);
        assert_eq!(f.fetch("a", soft(1)), []);
        assert_eq!(f.partition.next_deadline(), Some(f.now + seconds * SECOND));
        f.pass(seconds * SECOND);
    }
}

#[test]
fn a_batch_waits_for_the_delay_and_a_future_timestamp_counts_as_now() {
    let mut f = Fixture::new(batches(4, 1), |config| config.delay = 10 * SECOND);
    for (batch, timestamp) in f.log.iter_mut().zip([0, 4_000, i64::MAX, i64::MAX]) {
        batch.max_timestamp = timestamp;
    }
    f.pass(10 * SECOND);
    assert_eq!(f.fetch("a", soft(500)), [(0, 0, 1)]);
    assert_eq!(f.partition.next_deadline(), Some(14 * SECOND));
    f.ack("a", 0..=0, Release);
    assert_eq!(f.fetch("a", soft(500)), [(0, 0, 2)]);
    f.pass(4 * SECOND);
    assert_eq!(f.fetch("a", soft(500)), [(1, 1, 1)]);
    f.pass(9 * SECOND);
    assert_eq!(f.fetch("a", soft(500)), []);
    f.pass(SECOND);
    assert_eq!(f.fetch("a", soft(500)), [(2, 3, 1)]);
}

#[test]
fn a_successor_is_free_when_the_finish_of_its_predecessor_is_committed() {
    let mut f = Fixture::new(batches(1, 6), |config| config.order_by_key = true);
    f.keys = vec![(0, 7), (1, 7), (2, 8), (5, 7)];
    assert_eq!(f.fetch("a", soft(500)), [(0, 0, 1), (2, 4, 1)]);
    assert_eq!(f.partition.hot_key(), Some((0, 2)));
    f.ack("a", 0..=0, Release);
    f.commit();
    assert_eq!(f.fetch("a", soft(500)), [(0, 0, 2)]);
    f.ack("a", 0..=0, Accept);
    assert_eq!(f.fetch("a", soft(500)), []);
    f.commit();
    assert_eq!(f.fetch("a", soft(500)), [(1, 1, 1)]);
}

#[test]
fn order_by_key_can_be_switched_while_records_are_held() {
    let mut f = Fixture::new(batches(3, 1), |_| ());
    f.keys = vec![(0, 7), (1, 7), (2, 8)];
    f.batches_per_read = 1;
    f.fetch("a", exact(1));
    f.partition.configure(DeliveryConfig {
        order_by_key: true,
        ..DeliveryConfig::default()
    });
    assert_eq!(f.fetch("b", exact(1)), [(2, 2, 1)]);
    f.partition.configure(DeliveryConfig::default());
    assert_eq!(f.fetch("b", exact(1)), [(1, 1, 1)]);
}

#[test]
fn a_hot_key_fills_no_more_than_the_window() {
    let mut f = Fixture::new(batches(10, 10), |config| {
        (config.order_by_key, config.max_locks) = (true, 20);
    });
    f.keys = (0..100).map(|offset| (offset, 7)).collect();
    assert_eq!(f.fetch("a", soft(500)), [(0, 0, 1)]);
    assert_eq!(
        (f.partition.next_offset(), f.partition.hot_key()),
        (None, Some((0, 19)))
    );
}
