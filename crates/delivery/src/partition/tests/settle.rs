//! Acknowledgements, expiry and closed sessions.

use types::ErrorCode;

use super::*;
use crate::AcknowledgeType::{Accept, Gap, Reject, Release, Renew};
use crate::{InFlightRange, InFlightState, validate_acknowledgements};

#[test]
fn each_offset_can_have_its_own_type() {
    let mut f = Fixture::new(batches(1, 6), |_| ());
    f.fetch("a", soft(6));
    let outcome = f
        .try_ack("a", 0..=5, &[Accept, Gap, Release, Release, Renew, Reject])
        .unwrap();
    assert_eq!(outcome.records, [1, 1, 2, 1, 1]);
    let write = f.commit();
    assert_eq!((write.start_offset, write.delivery_complete_count), (2, 1));
    let expected = [
        stored(2..=3, RecordState::Available, 1),
        stored(5..=5, RecordState::Archived, 1),
    ];
    assert_eq!(write.batches, expected);
}

#[test]
fn an_error_leaves_all_records_as_they_were() {
    let mut f = Fixture::new(batches(2, 5), |config| config.renew = false);
    let code = |f: &mut Fixture, offsets, kind| f.try_ack("a", offsets, &[kind]).unwrap_err().code;
    assert_eq!(code(&mut f, 0..=0, Accept), ErrorCode::InvalidRecordState);
    f.fetch("a", soft(5));
    f.fetch("b", soft(5));
    assert_eq!(code(&mut f, 0..=5, Accept), ErrorCode::InvalidRecordState);
    assert_eq!(code(&mut f, 0..=10, Accept), ErrorCode::InvalidRequest);
    assert_eq!(code(&mut f, 0..=0, Renew), ErrorCode::InvalidRecordState);
    assert_eq!(
        (f.partition.acquired(), f.partition.take_write()),
        (10, None)
    );
}

#[test]
fn malformed_batches_are_invalid_requests() {
    let batch = |first_offset, last_offset, types| AcknowledgementBatch {
        first_offset,
        last_offset,
        types,
    };
    let cases: [&[AcknowledgementBatch<'_>]; 8] = [
        &[batch(1, 0, &[1])],
        &[batch(Offset::MIN, 0, &[1])],
        &[batch(0, Offset::MAX, &[1])],
        &[batch(0, 1, &[1]), batch(1, 2, &[1])],
        &[batch(0, 0, &[])],
        &[batch(0, 2, &[1, 1])],
        &[batch(0, 0, &[5])],
        &[batch(0, 0, &[4])],
    ];
    for batches in cases {
        let result = validate_acknowledgements(batches, false);
        assert_eq!(
            result.unwrap_err().code,
            ErrorCode::InvalidRequest,
            "{batches:?}"
        );
    }
}

#[test]
fn a_lock_expires_unless_it_is_renewed() {
    let mut f = Fixture::new(batches(1, 4), |_| ());
    f.fetch("a", soft(4));
    f.pass(20 * SECOND);
    assert_eq!(f.ack("a", 3..=3, Renew).wait_for, None);
    assert_eq!(f.partition.next_deadline(), Some(30 * SECOND));
    f.pass(10 * SECOND);
    assert_eq!(f.partition.take_counters().expired, 3);
    assert_eq!(
        f.commit().batches,
        [stored(0..=2, RecordState::Available, 1)]
    );
    assert_eq!(
        f.try_ack("a", 0..=0, &[Accept]).unwrap_err().code,
        ErrorCode::InvalidRecordState
    );
    let state = InFlightState::Acquired {
        member: "a".into(),
        since: Duration::ZERO,
        until: 50 * SECOND,
    };
    let renewed = InFlightRange {
        first_offset: 3,
        last_offset: 3,
        delivery_count: 1,
        state,
    };
    assert_eq!(f.partition.in_flight().last(), Some(renewed));
}

#[test]
fn a_closed_session_releases_its_own_records_without_back_off() {
    let mut f = Fixture::new(batches(3, 2), |config| config.backoff = SECOND);
    for member in ["a", "b", "a"] {
        f.fetch(member, soft(1));
    }
    assert!(f.partition.release_member("a").is_some());
    assert_eq!(f.partition.release_member("a"), None);
    assert_eq!(f.fetch("c", soft(500)), [(0, 1, 2), (4, 5, 2)]);
}

#[test]
fn records_below_the_log_start_can_still_be_acknowledged() {
    let mut f = Fixture::new(batches(4, 5), |_| ());
    f.fetch("a", soft(10));
    f.ack("a", 2..=2, Accept);
    f.partition.advance_log_start(7);
    f.ack("a", 0..=7, Release);
    assert_eq!(f.fetch("b", exact(1)), [(7, 7, 2)]);
    f.partition.advance_log_start(17);
    f.ack("a", 8..=9, Accept);
    assert_eq!(f.partition.take_counters().removed_by_retention, 16);
    assert_eq!(f.fetch("b", soft(500)), [(17, 19, 1)]);
}
