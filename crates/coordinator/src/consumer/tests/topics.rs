//! Topics come, grow and go; expressions match them.

use protocol::Str;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;

use super::room::{Room, beat, join, owning};

fn matching(member: &str, regex: &str) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: None,
        subscribed_topic_regex: Some(Str::from(regex)),
        ..join(member, &[])
    }
}

#[test]
fn partitions_that_are_added_are_assigned() {
    let mut room = Room::with(&[("t", 1)]);
    room.tell(&join("a", &["t"]));
    room.pass(5_000);
    room.create("t", 3);
    room.pass(0);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 3 t:0,1,2");
}

#[test]
fn a_topic_may_be_subscribed_before_it_exists() {
    let mut room = Room::with(&[]);
    assert_eq!(room.tell(&join("a", &["t"])), "epoch 2 nothing");
    room.pass(5_000);
    room.create("t", 2);
    room.pass(0);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 3 t:0,1");
}

#[test]
fn a_deleted_topic_is_taken_away() {
    let mut room = Room::with(&[("t", 1), ("u", 1)]);
    assert_eq!(room.tell(&join("a", &["t", "u"])), "epoch 2 t:0 u:0");
    room.pass(5_000);
    room.delete("t");
    room.pass(0);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 2 u:0");
    assert_eq!(room.tell(&owning("a", 2, &[("u", &[0])])), "epoch 3");
}

#[test]
fn topics_that_nobody_reads_change_nothing() {
    let mut room = Room::with(&[("t", 1)]);
    room.tell(&join("a", &["t"]));
    room.create("u", 1);
    room.pass(5_000);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 2");
}

#[test]
fn an_expression_matches_the_topics_there_are_and_those_that_come() {
    let mut room = Room::with(&[("foo1", 1), ("bar", 1)]);
    assert_eq!(room.tell(&matching("a", "foo.*")), "epoch 2 foo1:0");
    assert!(room.slot.is_subscribed("foo1"));
    assert!(!room.slot.is_subscribed("bar"));
    room.pass(1_000);
    room.create("foo2", 1);
    room.pass(1_000);
    assert_eq!(
        room.tell(&beat("a", 2)),
        "epoch 2",
        "at most every ten seconds"
    );
    room.pass(8_000);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 3 foo1:0 foo2:0");
    let back = ConsumerGroupHeartbeatRequest {
        subscribed_topic_regex: Some(Str::new()),
        subscribed_topic_names: Some(vec![Str::from("bar")]),
        ..owning("a", 3, &[])
    };
    room.pass(1_000);
    assert_eq!(room.tell(&back), "epoch 4 bar:0");
    assert!(
        room.group().matched.is_empty(),
        "nobody asks for it any more"
    );
}

#[test]
fn an_expression_is_matched_again_after_a_while_in_any_case() {
    let mut room = Room::with(&[("foo1", 1)]);
    room.settings.consumer_regex_refresh_interval = std::time::Duration::from_secs(40);
    room.tell(&matching("a", "foo.*"));
    let slot = std::mem::take(&mut room.slot);
    room.create("foo2", 1);
    room.slot = slot;
    room.pass(39_000);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 2");
    room.pass(1_000);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 3 foo1:0 foo2:0");
    room.pass(1);
    let owned = owning("a", 3, &[("foo1", &[0]), ("foo2", &[0])]);
    room.tell(&owned);
    let slot = std::mem::take(&mut room.slot);
    room.create("foo3", 1);
    room.slot = slot;
    room.pass(40_000);
    assert_eq!(room.tell(&beat("a", 3)), "epoch 4 foo1:0 foo2:0 foo3:0");
}

#[test]
fn an_expression_that_matches_nothing_yet_changes_nothing() {
    let mut room = Room::with(&[("bar", 1)]);
    assert_eq!(room.tell(&matching("a", "foo.*")), "epoch 1 nothing");
    room.fail_over();
    assert_eq!(room.tell(&beat("a", 1)), "epoch 1");
    room.create("foo1", 1);
    room.pass(10_000);
    assert_eq!(room.tell(&beat("a", 1)), "epoch 2 foo1:0");
    let same_topics = ConsumerGroupHeartbeatRequest {
        subscribed_topic_regex: Some(Str::from("foo1")),
        ..beat("a", 2)
    };
    assert_eq!(room.tell(&same_topics), "epoch 2");
    assert_eq!(room.group().epoch, 2);
}

#[test]
fn a_pattern_leaves_out_topics_that_its_subscriber_may_not_describe() {
    #[derive(Debug)]
    struct NoSecrets;
    impl crate::DescribableTopics for NoSecrets {
        fn may_describe(&self, _image: &metadata::MetadataImage, topic: &str) -> bool {
            !topic.contains("secret")
        }
    }
    let mut room = Room::with(&[("foo1", 1), ("foosecret", 1)]);
    room.settings.has_authorizer = true;
    room.topic_filter = Some(std::sync::Arc::new(NoSecrets));
    assert_eq!(room.tell(&matching("a", "foo.*")), "epoch 2 foo1:0");
    room.fail_over();
    room.create("foo2", 1);
    room.pass(11_000);
    assert_eq!(
        room.tell(&beat("a", 2)),
        "epoch 2",
        "the new coordinator has no filter yet"
    );
    room.pass(11_000);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 3 foo1:0 foo2:0");
}

#[test]
fn names_and_expressions_add_up() {
    let mut room = Room::with(&[("foo1", 1), ("bar", 1)]);
    let both = ConsumerGroupHeartbeatRequest {
        subscribed_topic_names: Some(vec![Str::from("bar")]),
        ..matching("a", "foo.*")
    };
    assert_eq!(room.tell(&both), "epoch 2 bar:0 foo1:0");
}

#[test]
fn unicode_classes_are_accepted_and_costly_expressions_are_rejected() {
    let mut room = Room::with(&[("foo", 1), ("foo1", 1)]);
    assert_eq!(room.tell(&matching("a", r"\p{L}+")), "epoch 2 foo:0");
    assert_eq!(room.tell(&matching("b", r"(\pL{900}){900}")), "error 128");
}

/// Has the topic `t`, and topics for which `.*a.{230}x` needs a new, wide DFA state at nearly every letter.
fn room_with_costly_names() -> Room {
    let name = |seed: u32| -> String {
        let letter =
            |index: u32| ['a', 'b'][((seed * 999 + index).pow(2).count_ones() % 2) as usize];
        format!("{seed:02}{}", (0..240).map(letter).collect::<String>())
    };
    let mut room = Room::with(&[("t", 1)]);
    (0..60).for_each(|seed| room.create(&name(seed), 1));
    room
}

#[test]
fn a_new_topic_does_not_postpone_the_next_slice() {
    let mut room = room_with_costly_names();
    room.tell(&matching("a", "t"));
    room.tell(&matching("b", "t|.*a.{230}x"));
    assert_eq!(room.group().matched.len(), 1);
    room.create("u", 1);
    room.pass(1_000);
    assert_eq!(room.group().matched.len(), 2);
}

#[test]
fn an_expression_that_is_costly_to_match_is_resolved_in_slices() {
    let mut room = room_with_costly_names();
    assert_eq!(room.tell(&join("a", &["t"])), "epoch 2 t:0");
    room.tell(&matching("b", "t|.*a.{230}x"));
    assert!(room.group().matched.is_empty());
    let epoch = room.group().epoch;
    room.pass(1_000);
    let matched = room.group().matched.values().next().unwrap();
    assert_eq!(matched.topics, ["t".into()].into());
    assert_eq!(room.group().epoch, epoch + 1, "b needs a new assignment");
}

#[test]
fn a_costly_expression_does_not_starve_the_expressions_after_it() {
    let mut room = room_with_costly_names();
    room.tell(&matching("a", "u"));
    room.create("u", 1);
    room.tell(&matching("b", "t|.*a.{230}x|.*b.{230}y|.*a.{230}z"));
    room.pass(100);
    let matched = &room.group().matched;
    assert_eq!(matched.len(), 1, "the costly expression needs more slices");
    assert_eq!(matched["u"].topics, ["u".into()].into());
}

#[test]
fn a_bad_expression_is_refused_and_changes_nothing() {
    let mut room = Room::with(&[("t", 1)]);
    assert_eq!(room.tell(&matching("a", "[")), "error 128");
    assert!(room.log.is_empty());
    room.tell(&join("a", &["t"]));
    let change = ConsumerGroupHeartbeatRequest {
        subscribed_topic_regex: Some(Str::from("(")),
        ..beat("a", 2)
    };
    assert_eq!(room.tell(&change), "error 128");
    assert_eq!(room.tell(&beat("a", 2)), "epoch 2");
}

#[test]
fn what_topics_did_while_nobody_coordinated_is_noticed() {
    let mut room = Room::with(&[("t", 1), ("foo1", 1)]);
    room.tell(&matching("a", "foo.*"));
    room.pass(1_000);
    room.tell(&join("b", &["t"]));
    room.pass(20_000);
    // The group is not told.
    let slot = std::mem::take(&mut room.slot);
    room.create("foo2", 1);
    room.create("t", 2);
    room.slot = slot;
    room.fail_over();
    room.pass(10_000);
    assert_eq!(room.tell(&beat("a", 2)), "epoch 5 foo1:0 foo2:0");
    assert_eq!(room.tell(&beat("b", 3)), "epoch 5 t:0,1");
}
