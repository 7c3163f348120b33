//! Offsets of streams groups: who may commit them, when they expire, and that they outlast a change of protocol.

use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::offset_fetch::OffsetFetchRequestGroup;
use types::{ErrorCode, ProducerEpoch, ProducerId, ProducerIdAndEpoch};

use super::fixture::{Fixture, beat, join, owning, stateful};
use crate::request::{GroupRequest, GroupResponse};

fn commit_request(member_id: &str, epoch: i32, partition_index: i32) -> OffsetCommitRequest {
    OffsetCommitRequest {
        group_id: "g".into(),
        member_id: member_id.into(),
        generation_id_or_member_epoch: epoch,
        topics: vec![OffsetCommitRequestTopic {
            name: "in".into(),
            partitions: vec![OffsetCommitRequestPartition {
                partition_index,
                committed_offset: 5,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    }
}

impl Fixture {
    fn commit_code(&mut self, request: &GroupRequest) -> ErrorCode {
        let GroupResponse::OffsetCommit(response) = self.request(9, request) else {
            panic!("not the response to a commit");
        };
        ErrorCode::from_wire(response.topics[0].partitions[0].error_code).unwrap()
    }

    fn commit(&mut self, member_id: &str, epoch: i32, partition: i32) -> ErrorCode {
        self.commit_code(&GroupRequest::OffsetCommit(commit_request(
            member_id, epoch, partition,
        )))
    }

    fn commit_in_transaction(&mut self, member_id: &str, epoch: i32, partition: i32) -> ErrorCode {
        self.commit_code(&GroupRequest::TxnOffsetCommit {
            producer: ProducerIdAndEpoch {
                id: ProducerId(1),
                epoch: ProducerEpoch(0),
            },
            commit: commit_request(member_id, epoch, partition),
        })
    }

    fn has_offsets(&mut self) -> bool {
        let group = OffsetFetchRequestGroup {
            group_id: "g".into(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        };
        match self.request(
            9,
            &GroupRequest::OffsetFetch {
                group,
                require_stable: false,
                is_metadata_current: true,
            },
        ) {
            GroupResponse::OffsetFetch(group) => !group.topics.is_empty(),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn an_older_epoch_commits_only_for_tasks_that_the_member_has_had_since() {
    let mut fixture = Fixture::with(&[("in", 2), ("log", 2)]);
    fixture.send(&join("a", stateful()));
    fixture.send(&join("b", stateful()));
    fixture.send(&owning("a", 2, "0_0"));
    fixture.send(&beat("b", -1));
    assert_eq!(fixture.send(&beat("a", 3)), "epoch 4 [0_0 0_1]");
    fixture.fail_over();
    for commit in [Fixture::commit, Fixture::commit_in_transaction] {
        assert_eq!(commit(&mut fixture, "a", 2, 0), ErrorCode::None);
        assert_eq!(commit(&mut fixture, "a", 4, 1), ErrorCode::None);
        assert_ne!(commit(&mut fixture, "a", 3, 1), ErrorCode::None);
        assert_ne!(commit(&mut fixture, "a", 5, 0), ErrorCode::None);
        assert_eq!(commit(&mut fixture, "b", 3, 1), ErrorCode::UnknownMemberId);
    }
    assert_eq!(fixture.commit("", -1, 0), ErrorCode::UnknownMemberId);
}

#[test]
fn offsets_expire_only_without_members_and_the_group_with_them() {
    let mut fixture = Fixture::with(&[("in", 1), ("log", 1)]);
    fixture.settings.offsets_retention = std::time::Duration::from_mins(1);
    fixture.send(&join("a", stateful()));
    fixture.commit("a", 2, 0);
    for _ in 0..50 {
        fixture.pass(30_000);
        fixture.send(&beat("a", 2));
    }
    assert!(fixture.has_offsets());
    fixture.pass(1_500_000);
    assert!(!fixture.has_offsets());
    assert_eq!(
        fixture.describe().error_code,
        ErrorCode::GroupIdNotFound.to_wire()
    );
}

#[test]
fn an_empty_group_changes_its_protocol_and_keeps_its_offsets() {
    let classic_join = |fixture: &mut Fixture| {
        let request = JoinGroupRequest {
            group_id: "g".into(),
            session_timeout_ms: 30_000,
            rebalance_timeout_ms: 30_000,
            protocol_type: "consumer".into(),
            protocols: vec![JoinGroupRequestProtocol {
                name: "stream".into(),
                ..JoinGroupRequestProtocol::default()
            }],
            ..JoinGroupRequest::default()
        };
        match fixture.request(3, &GroupRequest::Join(request)) {
            GroupResponse::Join(response) => response,
            other => panic!("{other:?}"),
        }
    };
    let mut fixture = Fixture::with(&[("in", 1), ("log", 1)]);
    fixture.send(&join("a", stateful()));
    fixture.commit("a", 2, 0);
    assert_eq!(
        classic_join(&mut fixture).error_code,
        ErrorCode::InconsistentGroupProtocol.to_wire()
    );
    fixture.send(&beat("a", -1));

    let joined = classic_join(&mut fixture);
    assert_eq!(joined.error_code, 0);
    assert_eq!(fixture.send(&join("a", stateful())), "GroupIdNotFound");
    let refused = fixture.heartbeat(&join("a", stateful())).response;
    assert!(refused.error_message.unwrap().contains("wait until"));
    let leave = LeaveGroupRequest {
        group_id: "g".into(),
        members: vec![MemberIdentity {
            member_id: joined.member_id,
            ..MemberIdentity::default()
        }],
        ..LeaveGroupRequest::default()
    };
    fixture.request(4, &GroupRequest::Leave(leave));

    assert_eq!(fixture.send(&join("a", stateful())), "epoch 2 [0_0]");
    fixture.fail_over();
    assert_eq!(fixture.send(&beat("a", 2)), "epoch 2");
    assert!(fixture.has_offsets());
}
