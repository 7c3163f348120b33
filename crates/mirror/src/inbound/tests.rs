use std::collections::BTreeMap;

use super::*;
use crate::formats::{self, CopyPosition, MirrorStateRecord};

const RAUDAL: FlowMembership = FlowMembership::Member(FlowRunner::Raudal);

fn position(alias: &str, index: i32, offset: Offset, trouble: Option<&str>) -> MirrorStateRecord {
    let position = CopyPosition {
        offset,
        trouble: trouble.map(str::to_owned),
        ..CopyPosition::default()
    };
    position.encode(alias, &TopicPartition::new("orders", index))
}

fn replay(records: &[&MirrorStateRecord], membership: FlowMembership, age_ms: i64) -> InboundFlow {
    let mut stored = StoredFlowState::default();
    for (key, value) in records {
        stored.apply(key, value, 0).unwrap();
    }
    stored.into_flow("A", membership, age_ms)
}

#[test]
fn an_inbound_flow_is_running_only_with_a_member_and_a_recent_report_without_problems() {
    use InboundFlowHealth::{Failing, Running, Stopped, Unknown, Unresponsive};
    let problems = BTreeMap::from([("topics".to_owned(), "denied".to_owned())]);
    let healthy = formats::status_record("A", Some(&BTreeMap::new()));
    let failing = formats::status_record("A", Some(&problems));
    let withdrawn = formats::status_record("A", None);
    let stalled = position("A", 0, 9, Some("rejected"));
    let mirror_maker = FlowMembership::Member(FlowRunner::MirrorMaker);
    for (newest, membership, age_ms, expected) in [
        (&healthy, RAUDAL, 0, Running),
        (&healthy, RAUDAL, 120_000, Unresponsive),
        (&healthy, FlowMembership::Empty, 0, Stopped),
        (&healthy, FlowMembership::Unknown, 0, Unknown),
        (&healthy, FlowMembership::Unknown, 120_000, Unresponsive),
        (&failing, RAUDAL, 0, Failing),
        (&failing, mirror_maker, 0, Unknown),
        (&stalled, RAUDAL, 0, Failing),
        (&withdrawn, RAUDAL, 0, Unknown),
    ] {
        let health = replay(&[&healthy, newest], membership, age_ms).health;
        assert_eq!(health, expected, "{newest:?} {membership:?} {age_ms}");
    }
}

#[test]
fn an_inbound_flow_has_the_newest_positions_of_its_newest_alias_with_stalled_ones_first() {
    let mut records = vec![position("former", 5000, 1, Some("obsolete"))];
    records.extend((0..1500).map(|index| position("east", index, 1, None)));
    records.push(position("east", 0, 41, None));
    records.push(position("east", 1499, 1, Some(&"ñ".repeat(1000))));
    let flow = replay(&records.iter().collect::<Vec<_>>(), RAUDAL, 0);
    assert_eq!((&*flow.source, &*flow.group), ("east", "A-mm2"));
    assert_eq!((flow.topic_count, flow.partition_count), (1, 1500));
    assert_eq!(flow.partitions.len(), 1000);
    let clipped = format!("{}…", "ñ".repeat(250));
    assert_eq!(flow.partitions[0].trouble, Some(clipped));
    assert_eq!(flow.partitions[1].copied_end, 42);
}

#[test]
fn stored_flow_state_rejects_an_oversized_record_and_an_oversized_topic() {
    let value = vec![0; 1024 * 1024];
    assert!(StoredFlowState::default().apply(b"k", &value, 0).is_err());
    let mut stored = StoredFlowState::default();
    let accepted = (0..100).take_while(|_| stored.apply(b"", &value, 0).is_ok());
    assert_eq!(accepted.count(), 63);
}

#[test]
fn flow_membership_is_empty_only_if_the_group_would_have_been_listed() {
    let mut listing = GroupListing {
        groups: Vec::new(),
        failed: Vec::new(),
    };
    let is_empty = |listing: &GroupListing, may_list| {
        membership(Some(listing), "A-mm2", may_list) == FlowMembership::Empty
    };
    assert!(is_empty(&listing, true));
    assert!(!is_empty(&listing, false));
    let error = client::Error::refused(-1, None, "list groups".to_owned());
    listing.failed.push((2, error));
    assert!(!is_empty(&listing, true));
}
