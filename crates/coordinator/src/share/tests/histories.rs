//! Random histories of members, topics, operators, lost responses, failovers and compaction.
//!
//! - A partition is initialized only while it has state, and is assigned only while it is initialized.
//! - The state epoch of a partition never decreases, even across deletions.
//! - A reload changes nothing that a client can see.
//! - In the end every member has a partition and every subscribed partition a member.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use types::{ErrorCode, TopicId};

use super::fixture::{Fixture, alter, assigned, delete_group, topic_id};

const TOPICS: [&str; 2] = ["a", "b"];
const SUBSCRIPTIONS: [&[&str]; 3] = [&["a"], &["b"], &TOPICS];
const MEMBERS: [&str; 4] = ["m", "n", "o", "p"];

#[derive(Clone, Debug)]
enum Event {
    Heartbeat(usize, Option<usize>),
    Leave(usize),
    LeaveAll,
    AddPartition(usize),
    Perform { is_lost: bool },
    Advance(u64),
    Reset(usize),
    DeleteGroup,
    FailOver { compacts: bool },
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        8 => (0..4_usize, prop::option::of(0..3_usize)).prop_map(|(member, topics)| Event::Heartbeat(member, topics)),
        1 => (0..4_usize).prop_map(Event::Leave),
        2 => Just(Event::LeaveAll),
        1 => (0..2_usize).prop_map(Event::AddPartition),
        6 => prop::bool::weighted(0.2).prop_map(|is_lost| Event::Perform { is_lost }),
        4 => (0..25_u64).prop_map(Event::Advance),
        2 => (0..2_usize).prop_map(Event::Reset),
        2 => Just(Event::DeleteGroup),
        2 => any::<bool>().prop_map(|compacts| Event::FailOver { compacts }),
    ]
}

/// The epoch and the subscription of each member, as the member knows them.
type Clients = [(i32, usize); 4];

fn heartbeat(fixture: &mut Fixture, clients: &mut Clients, member: usize) {
    let (epoch, topics) = &mut clients[member];
    let response = fixture.heartbeat(MEMBERS[member], *epoch, SUBSCRIPTIONS[*topics]);
    assert_ne!(response.error_code, ErrorCode::FencedMemberEpoch.to_wire());
    if response.error_code == 0 {
        assert!(response.member_epoch >= (*epoch).max(1));
        let initialized = fixture.initialized();
        assert!(
            assigned(&response)
                .iter()
                .all(|key| initialized.contains(key))
        );
    }
    *epoch = response.member_epoch;
}

fn apply(fixture: &mut Fixture, clients: &mut Clients, event: &Event) {
    match *event {
        Event::Heartbeat(member, topics) => {
            clients[member].1 = topics.unwrap_or(clients[member].1);
            heartbeat(fixture, clients, member);
        }
        Event::Leave(member) => {
            fixture.heartbeat(MEMBERS[member], -1, &[]);
            clients[member].0 = 0;
        }
        Event::LeaveAll => (0..4).for_each(|member| apply(fixture, clients, &Event::Leave(member))),
        Event::AddPartition(topic) => fixture.add_partition(TOPICS[topic]),
        Event::Perform { is_lost: false } => fixture.perform(ErrorCode::None),
        Event::Perform { is_lost: true } => fixture.perform(ErrorCode::CoordinatorNotAvailable),
        Event::Advance(seconds) => fixture.advance(seconds),
        Event::Reset(topic) => drop(fixture.send(&alter(TOPICS[topic], 0, 5))),
        Event::DeleteGroup => drop(fixture.send(&delete_group())),
        Event::FailOver { compacts } => {
            let before = (fixture.describe(), fixture.initialized());
            if compacts {
                fixture.compact_and_fail_over();
            } else {
                fixture.fail_over();
            }
            assert_eq!((fixture.describe(), fixture.initialized()), before);
        }
    }
}

proptest! {
    #[test]
    fn share_groups_keep_their_invariants(events in prop::collection::vec(event(), 1..80)) {
        let (mut fixture, mut clients) = (Fixture::new(), Clients::default());
        fixture.create_topic("a", 9, 1);
        fixture.create_topic("b", 9, 3);
        let mut epochs = BTreeMap::new();
        for event in &events {
            apply(&mut fixture, &mut clients, event);
            prop_assert!(fixture.initialized().iter().all(|key| fixture.stored.contains_key(key)));
            if fixture.describe().error_code != 0 {
                prop_assert!(fixture.stored.is_empty());
            }
            for (key, (epoch, _)) in &fixture.stored {
                prop_assert!(epochs.insert(*key, *epoch).is_none_or(|former| former <= *epoch));
            }
        }
        for _ in 0..8 {
            fixture.perform(ErrorCode::None);
            fixture.advance(1);
            (0..4).for_each(|member| heartbeat(&mut fixture, &mut clients, member));
        }
        let mut held = BTreeSet::new();
        for member in fixture.describe().members {
            prop_assert!(!member.assignment.topic_partitions.is_empty());
            for topic in member.assignment.topic_partitions {
                prop_assert!(member.subscribed_topic_names.contains(&topic.topic_name));
                held.extend(topic.partitions.iter().map(|index| (TopicId(topic.topic_id), *index)));
            }
        }
        for name in clients.iter().flat_map(|(_, topics)| SUBSCRIPTIONS[*topics]) {
            for (index, _) in fixture.image.topic(name).unwrap().partitions() {
                prop_assert!(held.contains(&(topic_id(name), index)));
            }
        }
    }
}
