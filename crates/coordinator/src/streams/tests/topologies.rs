//! Topologies are checked, and configured against the cluster's topics.

use protocol::messages::streams_group_heartbeat::{CopartitionGroup, Subtopology};

use super::fixture::{Fixture, beat, join, stateful, subtopology};

/// Joins `left`, repartitioned as `rep`, with `right`, and repartitions the result as `out`.
fn joining() -> Vec<Subtopology> {
    let mut joined = subtopology("1", &["right"], &["rep"], &["out"], &["log"]);
    joined.copartition_groups = vec![CopartitionGroup {
        source_topics: vec![0],
        repartition_source_topics: vec![0],
        ..CopartitionGroup::default()
    }];
    vec![
        subtopology("2", &[], &["out"], &[], &[]),
        joined,
        subtopology("0", &["left"], &[], &["rep"], &[]),
    ]
}

#[test]
fn nothing_is_assigned_until_all_topics_fit() {
    let mut fixture = Fixture::with(&[("left", 1)]);
    let status = fixture
        .heartbeat(&join("a", joining()))
        .response
        .status
        .unwrap();
    assert_eq!(status[0].status_detail, "Source topics right are missing.");
    assert_eq!(fixture.describe().group_state, "NotReady");

    fixture.grow("right", 2);
    assert_eq!(fixture.send(&beat("a", 2)), "epoch 3 status 3");
    let missing = fixture.heartbeat(&beat("a", 3)).missing_topics;
    let counts: Vec<_> = missing
        .iter()
        .map(|it| (&*it.name, it.num_partitions))
        .collect();
    assert_eq!(counts, [("log", 2), ("out", 2), ("rep", 2)]);
    for (name, count) in counts {
        fixture.grow(name, count);
    }
    assert_eq!(fixture.send(&beat("a", 3)), "epoch 4 [0_0 1_0 1_1 2_0 2_1]");

    fixture.grow("right", 3);
    assert_eq!(fixture.send(&beat("a", 4)), "epoch 4 [] status 2");
}

#[test]
fn a_fixed_count_must_match_the_copartitioned_source_topic() {
    let mut fixture = Fixture::with(&[("left", 1), ("right", 2)]);
    let mut topology = joining();
    topology[1].repartition_source_topics[0].partitions = 3;
    assert_eq!(fixture.send(&join("a", topology)), "epoch 2 [] status 2");
}

#[test]
fn a_huge_partition_count_is_reported_and_nothing_is_created() {
    let mut fixture = Fixture::with(&[("left", 1), ("right", 2)]);
    let mut topology = joining();
    topology[0].repartition_source_topics[0].partitions = i32::MAX;
    let result = fixture.heartbeat(&join("a", topology));
    assert_eq!(result.response.status.unwrap()[0].status_code, 2);
    assert!(result.missing_topics.is_empty());
}

#[test]
fn a_cycle_is_valid_if_a_source_topic_feeds_it() {
    let mut fixture = Fixture::with(&[("in", 2), ("x", 2), ("y", 2)]);
    let cycle = vec![
        subtopology("0", &[], &["y"], &["x"], &[]),
        subtopology("1", &["in"], &["x"], &["y"], &[]),
    ];
    assert_eq!(fixture.send(&join("a", cycle)), "epoch 2 [0_0 0_1 1_0 1_1]");
}

#[test]
fn invalid_topologies_are_refused_and_write_nothing() {
    let mut out_of_range = joining();
    out_of_range[1].copartition_groups[0].source_topics = vec![-1];
    let mut sized_changelog = stateful();
    sized_changelog[0].state_changelog_topics[0].partitions = 1;
    let reading = |id: &str, topic: &str| subtopology(id, &[topic], &[], &[], &[]);
    let mut fixture = Fixture::with(&[("in", 2)]);
    for topology in [
        vec![
            subtopology("0", &[], &["y"], &["x"], &[]),
            subtopology("1", &[], &["x"], &["y"], &[]),
        ],
        vec![subtopology("0", &["in"], &["unwritten"], &[], &[])],
        vec![subtopology("0", &[], &[], &[], &[])],
        vec![reading("0", "in"), reading("0", "other")],
        vec![reading("0", "in"), reading("1", "in")],
        (0..1_001)
            .map(|id| id.to_string())
            .map(|id| reading(&id, &id))
            .collect(),
        out_of_range,
        sized_changelog,
    ] {
        assert_eq!(fixture.send(&join("a", topology)), "StreamsInvalidTopology");
    }
    assert!(fixture.runtime.partition.log.is_empty());
}

#[test]
fn the_topology_of_a_group_cannot_change() {
    let mut fixture = Fixture::with(&[("in", 1), ("log", 1)]);
    let mut newer = join("a", stateful());
    newer.topology.as_mut().unwrap().epoch = 1;
    fixture.send(&newer);
    fixture.fail_over();
    assert_eq!(fixture.send(&newer), "epoch 2 [0_0]");
    newer.topology.as_mut().unwrap().subtopologies = joining();
    assert_eq!(fixture.send(&newer), "InvalidRequest");
    assert_eq!(fixture.send(&join("b", joining())), "epoch 3 [] status 0");
}
