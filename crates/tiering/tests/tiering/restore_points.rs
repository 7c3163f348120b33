//! What a restore may conclude from the brokers' restore points.

use tiering::{BrokerRestorePoints, ClusterRestorePoints, RestorePoint, RestorePointTracker};
use types::{TopicId, Uuid};

use crate::leader::TestLeader;

const KEY: (TopicId, i32) = (TopicId(Uuid::from_bytes(*b"0123456789abcdef")), 3);

const fn point(time_ms: i64, offset: i64) -> RestorePoint {
    RestorePoint { time_ms, offset }
}

#[test]
fn a_point_counts_only_if_the_restore_reaches_its_offset_and_the_metadata_are_as_new() {
    let former_leader = BrokerRestorePoints {
        metadata: Some(point(900, 7)),
        partitions: vec![(KEY, point(200, 10))],
    };
    let leader = BrokerRestorePoints {
        metadata: None,
        partitions: vec![(KEY, point(500, 20))],
    };
    let stored = [former_leader, leader].map(|points| points.encode());
    let complete_until = |backup_offset, end_offset| {
        let decode = |bytes: &bytes::Bytes| BrokerRestorePoints::decode(bytes).expect("intact");
        ClusterRestorePoints::new(stored.iter().map(decode).collect(), backup_offset, 300)
            .complete_until(KEY, end_offset)
    };
    assert_eq!(complete_until(7, 20), Some(500));
    assert_eq!(complete_until(7, 19), Some(200));
    assert_eq!(complete_until(7, 9), None);
    assert_eq!(complete_until(6, 20), Some(300), "an older backup");
}

#[test]
fn a_point_stays_before_records_that_an_open_transaction_keeps_from_the_bucket() {
    let mut leader = TestLeader::settled(&[10, 10]);
    let mut tracker = RestorePointTracker::default();
    let mut observe = |leader: &TestLeader| {
        tracker.observe(leader.state.as_ref(), &leader.log, leader.now_ms);
        tracker.point()
    };
    let idle = Some(point(leader.now_ms, 20));
    assert_eq!(observe(&leader), idle);
    leader.now_ms += 1_000;
    leader.add_segments(&[10]);
    leader.log.stable_offset = 25;
    leader.run();
    assert_eq!(observe(&leader), idle);
    leader.log.stable_offset = 30;
    leader.run();
    assert_eq!(observe(&leader), Some(point(leader.now_ms, 30)));
}
