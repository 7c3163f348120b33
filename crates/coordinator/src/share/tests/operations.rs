//! Initializing, resetting and deleting state.

use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequestTopic,
};
use types::ErrorCode;

use super::fixture::{Fixture, GROUP, alter, assigned, delete_group, heartbeat, topic_id};
use crate::{GroupRequest, GroupResponse};

/// An empty group that has consumed the topic "a" of one partition.
fn consumed() -> Fixture {
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 1);
    fixture.join("m", &["a"]);
    fixture.heartbeat("m", -1, &[]);
    fixture
}

#[test]
fn an_operation_starts_only_when_its_record_is_committed() {
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 1);
    fixture.commits = false;
    assert_eq!(fixture.send(&heartbeat("m", 0, &["a"])), None);
    assert!(fixture.operations.borrow().is_empty());
    fixture.run(|_, log, _| log.high_watermark = log.end());
    assert_eq!(fixture.operations.borrow().len(), 1);
}

#[test]
fn the_result_of_a_discarded_shard_is_ignored() {
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 1);
    fixture.heartbeat("m", 0, &["a"]);
    let stale = fixture.operations.take();
    let (shard, end) = (
        fixture.owner.replayed(0, &fixture.image),
        fixture.owner.partition.end(),
    );
    fixture.run(|runtime, log, cx| {
        runtime.discard();
        runtime.on_loaded(log, cx, shard, end);
    });
    fixture.advance(0);
    let resumed = fixture.operations.replace(stale);
    fixture.perform(ErrorCode::None);
    assert_eq!(fixture.initialized(), []);
    fixture.operations.replace(resumed);
    fixture.perform(ErrorCode::None);
    assert_eq!(fixture.initialized().len(), 1);
}

#[test]
fn an_added_partition_starts_at_offset_zero() {
    let mut fixture = consumed();
    fixture.add_partition("a");
    assert_eq!(assigned(&fixture.join("m", &["a"])).len(), 2);
    assert_eq!(
        Vec::from_iter(fixture.stored.values().map(|state| state.1)),
        [-1, 0]
    );
}

#[test]
fn resetting_one_partition_leaves_the_others_to_the_reset_policy() {
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 3);
    fixture.complete(&alter("a", 0, 5));
    assert_eq!(assigned(&fixture.join("m", &["a"])).len(), 3);
    assert_eq!(
        Vec::from_iter(fixture.stored.values().map(|state| state.1)),
        [5, -1, -1]
    );
}

#[test]
fn state_epochs_rise_across_resets_and_deletions() {
    let (mut fixture, key) = (consumed(), (topic_id("a"), 0));
    let mut epochs = vec![fixture.stored[&key].0];
    for offset in [7, 3] {
        fixture.complete(&alter("a", 0, offset));
        assert_eq!(fixture.stored[&key].1, offset);
        epochs.push(fixture.stored[&key].0);
    }
    assert_eq!(
        fixture.complete(&delete_group()),
        GroupResponse::Delete(ErrorCode::None)
    );
    assert!(fixture.stored.is_empty());
    fixture.compact_and_fail_over();
    assert_eq!(
        fixture.describe().error_code,
        ErrorCode::GroupIdNotFound.to_wire()
    );
    fixture.join("m", &["a"]);
    epochs.push(fixture.stored[&key].0);
    assert!(epochs.is_sorted_by(|a, b| a < b), "{epochs:?}");
}

#[test]
fn a_deletion_needs_an_empty_group_and_keeps_it_empty() {
    let mut fixture = consumed();
    fixture.heartbeat("m", 0, &["a"]);
    assert_eq!(
        fixture.send(&delete_group()),
        Some(GroupResponse::Delete(ErrorCode::NonEmptyGroup))
    );
    fixture.heartbeat("m", -1, &[]);
    assert_eq!(fixture.send(&delete_group()), None);
    assert_eq!(
        fixture.heartbeat("m", 0, &["a"]).error_code,
        ErrorCode::CoordinatorLoadInProgress.to_wire()
    );
}

#[test]
fn a_new_coordinator_finishes_a_deletion() {
    let mut fixture = consumed();
    fixture.send(&delete_group());
    fixture.fail_over();
    fixture.advance(0);
    fixture.perform(ErrorCode::None);
    assert!(fixture.stored.is_empty());
}

#[test]
fn a_group_with_members_recreates_lost_state_at_the_log_start() {
    let mut fixture = consumed();
    let epoch = fixture.join("m", &["a"]).member_epoch;
    fixture.stored.clear();
    fixture.advance(30);
    fixture.heartbeat("m", epoch, &[]);
    fixture.perform(ErrorCode::None);
    assert_eq!(fixture.stored[&(topic_id("a"), 0)].1, 0);
}

#[test]
fn a_new_coordinator_verifies_an_empty_group_until_that_succeeds() {
    let mut fixture = consumed();
    fixture.fail_over();
    for code in [ErrorCode::CoordinatorNotAvailable, ErrorCode::None] {
        fixture.stored.clear();
        fixture.advance(1);
        fixture.perform(code);
        assert_eq!(fixture.stored[&(topic_id("a"), 0)].1, 0);
    }
    fixture.advance(60);
    assert!(fixture.operations.borrow().is_empty());
}

#[test]
fn a_result_that_cannot_be_written_fails_the_request() {
    let mut fixture = consumed();
    fixture.send(&delete_group());
    fixture.owner.partition.writable = Err(ErrorCode::CoordinatorNotAvailable);
    fixture.perform(ErrorCode::None);
    assert_eq!(
        fixture.last_response(),
        Some(GroupResponse::Delete(ErrorCode::CoordinatorNotAvailable))
    );
    fixture.owner.partition.writable = Ok(());
    assert_eq!(
        fixture.complete(&delete_group()),
        GroupResponse::Delete(ErrorCode::None)
    );
}

#[test]
fn offsets_are_deleted_by_topic() {
    let mut fixture = consumed();
    fixture.create_topic("b", 9, 1);
    fixture.create_topic("c", 9, 1);
    fixture.complete(&alter("b", 0, 5));
    let topics = ["a", "c", "d"].map(|name| DeleteShareGroupOffsetsRequestTopic {
        topic_name: name.into(),
    });
    let request = GroupRequest::DeleteShareOffsets(DeleteShareGroupOffsetsRequest {
        group_id: GROUP.into(),
        topics: topics.to_vec(),
    });
    let GroupResponse::DeleteShareOffsets(response) = fixture.complete(&request) else {
        panic!("a response of another type");
    };
    let unknown = ErrorCode::UnknownTopicOrPartition.to_wire();
    assert_eq!(
        Vec::from_iter(response.responses.iter().map(|topic| topic.error_code)),
        [0, unknown, unknown]
    );
    assert_eq!(fixture.initialized(), [(topic_id("b"), 0)]);
    assert_eq!(fixture.stored.len(), 1);
}
