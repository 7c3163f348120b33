//! Membership, epochs and errors.

use std::time::Duration;

use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::list_groups::ListGroupsRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use types::ErrorCode;

use super::fixture::{Fixture, GROUP, assigned, topic_id};
use crate::{GroupRequest, GroupResponse};

#[test]
fn a_new_topic_takes_as_many_epochs_as_in_kafka() {
    for (interval, expected) in [(Duration::from_secs(1), 3), (Duration::ZERO, 4)] {
        let mut fixture = Fixture::new();
        fixture.settings.share.assignment_interval.default = interval;
        let joined = fixture.heartbeat("m", 0, &["a"]);
        assert_eq!((joined.member_epoch, assigned(&joined)), (2, vec![]));
        fixture.create_topic("a", 9, 1);
        fixture.advance(2);
        assert_eq!(fixture.heartbeat("m", 2, &[]).assignment, None);
        fixture.perform(ErrorCode::None);
        let response = fixture.heartbeat("m", 2, &[]);
        assert_eq!(
            (response.member_epoch, assigned(&response)),
            (expected, vec![(topic_id("a"), 0)])
        );
    }
}

#[test]
fn the_first_assignment_waits_for_no_interval() {
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 2);
    let joined = fixture.heartbeat("m", 0, &["a"]);
    assert_eq!(
        (joined.heartbeat_interval_ms, assigned(&joined)),
        (100, vec![])
    );
    fixture.perform(ErrorCode::None);
    let response = fixture.heartbeat("m", joined.member_epoch, &[]);
    assert_eq!(
        (response.heartbeat_interval_ms, assigned(&response).len()),
        (5_000, 2)
    );

    // The response is repeated for a member that has missed it, and nothing is written.
    let length = fixture.owner.partition.log.len();
    assert_eq!(fixture.heartbeat("m", joined.member_epoch, &[]), response);
    assert_eq!(
        fixture
            .heartbeat("m", response.member_epoch, &[])
            .assignment,
        None
    );
    assert_eq!(fixture.owner.partition.log.len(), length);
}

#[test]
fn a_deleted_topic_is_withdrawn_before_the_next_target() {
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 1);
    fixture.create_topic("b", 9, 1);
    let epoch = fixture.join("m", &["a", "b"]).member_epoch;
    fixture.delete_topic("a");
    let response = fixture.heartbeat("m", epoch, &[]);
    assert_eq!(
        (response.member_epoch, assigned(&response)),
        (epoch, vec![(topic_id("b"), 0)])
    );
    assert_eq!(fixture.initialized(), [(topic_id("b"), 0)]);
    fixture.advance(1);
    assert_eq!(fixture.heartbeat("m", epoch, &[]).member_epoch, epoch + 1);
}

#[test]
fn rejected_heartbeats_write_nothing() {
    let mut fixture = Fixture::new();
    fixture.settings.share.max_size = 1;
    assert_eq!(
        fixture.heartbeat("m", 1, &[]).error_code,
        ErrorCode::GroupIdNotFound.to_wire()
    );
    fixture.heartbeat("m", 0, &["a"]);
    let length = fixture.owner.partition.log.len();
    for (member, epoch, topics, code) in [
        ("", 0, &["a"][..], ErrorCode::InvalidRequest),
        ("m", 0, &[], ErrorCode::InvalidRequest),
        ("m", -2, &[], ErrorCode::InvalidRequest),
        ("m", 1, &[], ErrorCode::FencedMemberEpoch),
        ("m", 3, &["b"], ErrorCode::FencedMemberEpoch),
        ("n", 2, &[], ErrorCode::UnknownMemberId),
        ("n", -1, &[], ErrorCode::UnknownMemberId),
        ("n", 0, &["a"], ErrorCode::GroupMaxSizeReached),
    ] {
        assert_eq!(
            fixture.heartbeat(member, epoch, topics).error_code,
            code.to_wire(),
            "{member} {epoch}"
        );
    }
    assert_eq!(fixture.owner.partition.log.len(), length);
}

#[test]
fn sessions_expire_after_a_failover_but_the_empty_group_does_not() {
    let mut fixture = Fixture::new();
    fixture.heartbeat("m", 0, &["a"]);
    fixture.advance(40);
    fixture.fail_over();
    fixture.advance(44);
    assert_eq!(&*fixture.describe().group_state, "Stable");
    fixture.advance(1);
    fixture.advance(30 * 24 * 3600);
    let filters = ListGroupsRequest {
        types_filter: vec!["Share".into()],
        ..ListGroupsRequest::default()
    };
    let listed = fixture.owner.runtime.active_shard().unwrap().list(&filters);
    assert_eq!(
        (&*listed[0].group_state, &*listed[0].protocol_type),
        ("Empty", "share")
    );
}

pub(super) fn commit(fixture: &mut Fixture) -> i16 {
    let request = GroupRequest::OffsetCommit(OffsetCommitRequest {
        group_id: GROUP.into(),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "a".into(),
            partitions: vec![OffsetCommitRequestPartition::default()],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    });
    match fixture.send(&request) {
        Some(GroupResponse::OffsetCommit(response)) => response.topics[0].partitions[0].error_code,
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_id_has_one_type_of_group() {
    let not_found = ErrorCode::GroupIdNotFound.to_wire();
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 1);
    assert_eq!(commit(&mut fixture), 0);
    assert_eq!(fixture.heartbeat("m", 0, &["a"]).error_code, not_found);

    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 1);
    fixture.heartbeat("m", 0, &["a"]);
    fixture.heartbeat("m", -1, &[]);
    assert_eq!(commit(&mut fixture), not_found);
    let join = GroupRequest::Join(JoinGroupRequest {
        group_id: GROUP.into(),
        session_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol::default()],
        ..JoinGroupRequest::default()
    });
    assert_eq!(
        fixture.send(&join),
        Some(join.refused(ErrorCode::InconsistentGroupProtocol))
    );
}
