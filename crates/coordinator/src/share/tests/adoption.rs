//! Share records that Kafka has left in `__consumer_offsets`.

use types::ErrorCode;

use super::fixture::Fixture;
use crate::OFFSETS_TOPIC;

/// A coordinator that has loaded a share group with the member "old" from a topic of that level.
fn adopted(level: i32) -> Fixture {
    let mut fixture = Fixture::new();
    fixture.create_topic("a", 9, 1);
    fixture.join("old", &["a"]);
    fixture.create_topic(OFFSETS_TOPIC, level, 1);
    fixture.fail_over();
    fixture
}

fn members(fixture: &mut Fixture) -> Vec<String> {
    let members = fixture.describe().members.into_iter();
    members.map(|member| member.member_id.to_string()).collect()
}

#[test]
fn records_in_a_topic_of_level_9_count() {
    assert_eq!(members(&mut adopted(9)), ["old"]);
}

#[test]
fn records_in_an_older_topic_never_come_alive() {
    let mut fixture = adopted(8);
    assert_eq!(
        fixture.describe().error_code,
        ErrorCode::GroupIdNotFound.to_wire()
    );
    fixture.heartbeat("first", 0, &["b"]);
    fixture.fail_over();
    fixture.heartbeat("second", 0, &["b"]);
    fixture.compact_and_fail_over();
    assert_eq!(members(&mut fixture), ["first", "second"]);
    assert_eq!(fixture.initialized(), []);
}

#[test]
fn other_records_bring_no_marker() {
    let mut fixture = adopted(8);
    let length = fixture.owner.partition.log.len();
    assert_eq!(super::heartbeats::commit(&mut fixture), 0);
    assert_eq!(fixture.owner.partition.log.len(), length + 1);
}
