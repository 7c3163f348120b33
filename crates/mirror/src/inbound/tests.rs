use client::admin::{GroupType, ListedGroup};
use types::Uuid;

use super::*;
use crate::flow_state::FLOW_SUBJECT;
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

/// The position of a flow with preserved offsets that has copied 10 of 15 offsets.
fn preserved(topic: &str, index: i32, change: impl FnOnce(&mut CopyPosition)) -> MirrorStateRecord {
    let mut position = CopyPosition {
        offset: 9,
        source_end: Some(15),
        preserves_offsets: true,
        ..CopyPosition::default()
    };
    change(&mut position);
    position.encode("A", &TopicPartition::new(topic, index))
}

fn stall(position: &mut CopyPosition) {
    position.trouble = Some("rejected".to_owned());
}

fn healthy_status() -> MirrorStateRecord {
    formats::status_record("A", Some(&BTreeMap::new()))
}

fn store<'r>(records: impl IntoIterator<Item = &'r MirrorStateRecord>) -> StoredFlowState {
    let mut stored = StoredFlowState::default();
    for (key, value) in records {
        stored.apply(key, value, &[], 0).unwrap();
    }
    stored
}

fn replay(records: &[&MirrorStateRecord], membership: FlowMembership, age_ms: i64) -> InboundFlow {
    store(records.iter().copied()).into_flow(
        "A",
        "positions",
        membership,
        &CopyLinks::new(),
        age_ms,
    )
}

#[test]
fn an_inbound_flow_is_running_only_with_a_member_and_a_recent_report_without_problems() {
    use InboundFlowHealth::{Failing, Running, Stopped, Unknown, Unresponsive};
    let problems = BTreeMap::from([("topics".to_owned(), "denied".to_owned())]);
    let healthy = healthy_status();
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
fn stored_flow_state_ignores_the_other_flows_of_a_shared_topic() {
    let mut stored = StoredFlowState::new(Some("A"));
    for (key, value) in [
        position("A", 0, 9, None),
        healthy_status(),
        position("C", 0, 1, Some("rejected")),
        formats::status_record("C", None),
    ] {
        stored.apply(&key, &value, &[], 0).unwrap();
    }
    let flow = stored.into_flow("A", "positions", RAUDAL, &CopyLinks::new(), 0);
    assert_eq!(flow.health, InboundFlowHealth::Running);
    assert_eq!(flow.partitions[0].copied_end, 10);
}

#[test]
fn stored_flow_state_rejects_an_oversized_record_and_an_oversized_topic() {
    let value = vec![0; 1024 * 1024];
    assert!(
        StoredFlowState::default()
            .apply(b"k", &value, &[], 0)
            .is_err()
    );
    let mut stored = StoredFlowState::default();
    let accepted = (0..100).take_while(|_| stored.apply(b"", &value, &[], 0).is_ok());
    assert_eq!(accepted.count(), 63);
}

#[test]
fn flow_membership_is_empty_only_if_the_group_would_have_been_listed() {
    let mut listing = GroupListing {
        groups: Vec::new(),
        failed: Vec::new(),
    };
    let is_empty = |listing: &GroupListing, may_list| {
        membership(Some(listing), "A-mm2", may_list, false) == FlowMembership::Empty
    };
    assert!(is_empty(&listing, true));
    assert!(!is_empty(&listing, false));
    let error = client::Error::refused(-1, None, "list groups".to_owned());
    listing.failed.push((2, error));
    assert!(!is_empty(&listing, true));
}

#[test]
fn the_newest_status_record_names_the_group() {
    let (key, value) = healthy_status();
    let mut stored = StoredFlowState::default();
    for (headers, named) in [
        (formats::status_headers("dr"), Some("dr")),
        (Vec::new(), None),
    ] {
        stored.apply(&key, &value, &headers, 0).unwrap();
        assert_eq!(stored.group(), named);
        assert_eq!(stored.has_recent_status_without_group(0), named.is_none());
    }
    stored
        .apply(&key, &value, &formats::status_headers("dr"), 0)
        .unwrap();
    assert_eq!(
        stored
            .into_flow("A", "positions", RAUDAL, &CopyLinks::new(), 0)
            .group,
        "dr"
    );
}

#[test]
fn an_older_mirror_that_reports_without_the_default_group_runs_in_another_group() {
    let stored = store([&healthy_status()]);
    assert!(!stored.has_recent_status_without_group(120_000));
    let withdrawn = store([&formats::status_record("A", None)]);
    assert!(!withdrawn.has_recent_status_without_group(0));

    let mut listing = GroupListing {
        groups: Vec::new(),
        failed: Vec::new(),
    };
    assert_eq!(membership(Some(&listing), "A-mm2", true, true), RAUDAL);
    // A mirror that was killed leaves a recent record and an empty group.
    listing.groups.push(ListedGroup {
        group_id: "A-mm2".to_owned(),
        protocol_type: "consumer".to_owned(),
        state: "Empty".to_owned(),
        group_type: GroupType::Classic,
        coordinator: 1,
    });
    assert_eq!(
        membership(Some(&listing), "A-mm2", true, true),
        FlowMembership::Empty
    );
}

#[test]
fn a_topic_is_copying_only_while_its_flow_is_running() {
    use InboundTopicState::{Copying, Stopped, Unknown};
    let failing = |task: &str| {
        let problems = BTreeMap::from([(task.to_owned(), "denied".to_owned())]);
        formats::status_record("A", Some(&problems))
    };
    for (status, membership, age_ms, expected) in [
        (healthy_status(), RAUDAL, 0, Copying),
        (failing("ACLs"), RAUDAL, 0, Copying),
        (failing(FLOW_SUBJECT), RAUDAL, 0, Stopped),
        (healthy_status(), FlowMembership::Empty, 0, Stopped),
        (healthy_status(), RAUDAL, 120_000, Unknown),
        (healthy_status(), FlowMembership::Unknown, 0, Unknown),
        (formats::status_record("A", None), RAUDAL, 0, Unknown),
    ] {
        let flow = replay(&[&position("A", 0, 9, None), &status], membership, age_ms);
        assert_eq!(
            flow.topics[0].state, expected,
            "{status:?} {membership:?} {age_ms}"
        );
    }
}

#[test]
fn promoted_and_dropped_topics_have_no_lag_and_do_not_fail_their_flow() {
    use InboundTopicState::{Copying, Dropped, Frozen, Promoted, Stalled};
    let links = CopyLinks::from([
        ("copying".to_owned(), Some(MirrorLink::parse("id"))),
        ("frozen".to_owned(), Some(MirrorLink::parse("id/frozen"))),
        ("promoted".to_owned(), None),
    ]);
    let mut records = vec![
        healthy_status(),
        preserved("copying", 0, |_| {}),
        preserved("dropped", 0, |position| {
            stall(position);
            position.is_dropped = true;
        }),
        preserved("frozen", 0, |_| {}),
        preserved("promoted", 0, stall),
    ];
    let flow = store(&records).into_flow("A", "positions", RAUDAL, &links, 0);
    let states = Vec::from_iter(
        flow.topics
            .iter()
            .map(|topic| (topic.state, topic.lag.known)),
    );
    assert_eq!(
        states,
        [
            (Copying, Some(5)),
            (Dropped, None),
            (Frozen, Some(5)),
            (Promoted, None)
        ]
    );
    assert_eq!(flow.health, InboundFlowHealth::Running);
    assert_eq!((flow.lag.known, flow.lag.unknown_count), (Some(10), 0));

    records.push(preserved("stalled", 0, stall));
    let flow = store(&records).into_flow("A", "positions", RAUDAL, &links, 0);
    assert_eq!(flow.health, InboundFlowHealth::Failing);
    assert_eq!(flow.topics[0].state, Stalled);
    assert_eq!(flow.topics[0].trouble.as_deref(), Some("rejected"));
}

#[test]
fn lag_is_unknown_without_the_end_of_the_source_and_never_negative() {
    let ending = |index, end| preserved("orders", index, |position| position.source_end = end);
    let ends = [None, Some(15), Some(Offset::MIN), Some(Offset::MAX)];
    let records = Vec::from_iter((0..).zip(ends).map(|(index, end)| ending(index, end)));
    let flow = store(&records).into_flow("A", "positions", RAUDAL, &CopyLinks::new(), 0);
    let lags = Vec::from_iter(flow.partitions.iter().map(|partition| partition.lag));
    assert_eq!(lags, [None, Some(5), Some(0), Some(Offset::MAX - 10)]);
    assert_eq!(flow.topics[0].lag.unknown_count, 1);
    assert_eq!(replay(&[&records[0]], RAUDAL, 0).lag.known, None);
    let huge = [&records[3], &ending(4, Some(Offset::MAX))];
    assert_eq!(replay(&huge, RAUDAL, 0).lag.known, Some(Offset::MAX));
}

#[test]
fn only_existing_copies_with_preserved_offsets_are_described_and_at_most_1000() {
    let [id, former_id] = [1, 2].map(|byte| Uuid::from_bytes([byte; 16]));
    let stored = store(&[
        preserved("copy", 0, |position| {
            position.target_id = Some(id.to_string());
        }),
        preserved("deleted", 0, |_| {}),
        preserved("recreated", 0, |position| {
            position.target_id = Some(former_id.to_string());
        }),
        preserved("translated", 0, |position| {
            position.preserves_offsets = false;
        }),
    ]);
    assert_eq!(
        stored.preserved_copies(|name| (name != "deleted").then_some(id)),
        ["copy"]
    );

    let mut records = Vec::from_iter((0..1500).map(|n| preserved(&format!("t{n}"), 0, |_| {})));
    records.push(preserved("z", 0, stall));
    let stored = store(&records);
    let copies = stored.preserved_copies(|_| Some(id));
    assert_eq!((copies.len(), &*copies[0]), (1000, "z"));
    let flow = stored.into_flow("A", "positions", RAUDAL, &CopyLinks::new(), 0);
    assert_eq!((flow.topics.len(), flow.topic_count), (1000, 1501));
}
