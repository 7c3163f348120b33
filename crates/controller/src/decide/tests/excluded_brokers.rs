//! Brokers that should get no new replicas, because they are cordoned, leaving or down.

use balance::settings::{LEAVING_KEY, LEAVING_RATE_KEY};
use metadata::ConfigResourceType;
use protocol::messages::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use types::{NodeId, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC};

use crate::decide::placement::place_replicas;
use crate::decide::testing::{Cluster, nodes, registration};
use crate::decide::{
    CreatePartitionsError, ReassignmentError, ReplicaAssignmentError, create_topics,
    grow_internal_topics, unregister_broker,
};

fn place(cluster: &mut Cluster, factor: usize) -> Result<Vec<Vec<NodeId>>, ReplicaAssignmentError> {
    place_replicas(&cluster.image, None, 12, factor, &mut cluster.random)
}

#[test]
fn a_cordoned_broker_keeps_its_replicas_and_gets_no_new_ones() {
    let mut cluster = Cluster::of(3);
    cluster.create("with", &[&[1, 3]]);
    cluster.create("without", &[&[1, 2]]);
    cluster.cordon(3, &registration(3).log_dirs);
    cluster.check_snapshot();
    assert!(
        !place(&mut cluster, 2)
            .unwrap()
            .concat()
            .contains(&NodeId(3))
    );
    assert_eq!(
        place(&mut cluster, 3),
        Err(ReplicaAssignmentError::TooFewUncordoned {
            wanted: 3,
            usable: 2
        })
    );
    let error = ReplicaAssignmentError::Cordoned(3);
    assert_eq!(
        cluster.add_partition("with", Some(&[1, 3])),
        Err(CreatePartitionsError::Assignment(error.clone()))
    );
    assert_eq!(
        cluster.reassign("without", Some(&[1, 3])),
        Err(ReassignmentError::Assignment(error))
    );
    assert_eq!(cluster.reassign("with", Some(&[2, 3])), Ok(()));
    cluster.cordon(3, &[]);
    assert_eq!(cluster.reassign("without", Some(&[1, 3])), Ok(()));
}

#[test]
fn a_leaving_broker_gets_replicas_only_if_the_others_are_too_few() {
    let mut cluster = Cluster::of(3);
    cluster.configure_broker("3", LEAVING_KEY, "true").unwrap();
    assert!(
        !place(&mut cluster, 2)
            .unwrap()
            .concat()
            .contains(&NodeId(3))
    );
    let partitions = place(&mut cluster, 3).unwrap();
    assert!(partitions.iter().all(|replicas| replicas[2] == NodeId(3)));
}

#[test]
fn unregister_broker_deletes_the_configs_of_a_leaving_broker() {
    let mut cluster = Cluster::of(2);
    cluster.configure_broker("2", LEAVING_KEY, "true").unwrap();
    cluster
        .configure_broker("2", LEAVING_RATE_KEY, "9")
        .unwrap();
    cluster.commit(
        &unregister_broker(&cluster.image, NodeId(2))
            .unwrap()
            .records,
    );
    assert_eq!(
        cluster.image.configs_of(ConfigResourceType::Broker, "2"),
        None
    );
}

/// The replication factors that the coordinators' topics would get, or `None` where the creation is rejected.
fn internal_factors(cluster: &mut Cluster) -> Vec<Option<usize>> {
    let topics =
        [OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC].map(|name| CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: -1,
            ..CreatableTopic::default()
        });
    let request = CreateTopicsRequest {
        topics: topics.into(),
        ..CreateTopicsRequest::default()
    };
    let decision = create_topics(
        &cluster.image,
        &cluster.settings,
        &mut cluster.random,
        &request,
    );
    let results = decision.response.into_iter();
    results
        .map(|(_, result)| Some(result.ok()?.replication_factor))
        .collect()
}

#[test]
fn a_new_internal_topic_counts_fenced_brokers_and_needs_its_min_isr() {
    for (count, fenced, factor) in [
        (1, 0, Some(1)),
        (2, 1, Some(2)),
        (3, 1, Some(3)),
        (3, 2, None),
        (6, 4, Some(3)),
        (6, 5, None),
    ] {
        let mut cluster = Cluster::of(count);
        (1..=fenced).for_each(|id| cluster.fence(id));
        assert_eq!(
            internal_factors(&mut cluster),
            [factor; 3],
            "{fenced} of {count} are fenced"
        );
    }
}

#[test]
fn a_new_internal_topic_counts_no_cordoned_or_leaving_broker() {
    let mut cluster = Cluster::of(4);
    cluster.cordon(3, &registration(3).log_dirs);
    cluster.configure_broker("4", LEAVING_KEY, "true").unwrap();
    assert_eq!(internal_factors(&mut cluster), [Some(2); 3]);
}

#[test]
fn fenced_replicas_of_a_new_partition_are_eligible_only_below_the_min_isr() {
    for (fenced, min_isr, elr) in [
        (1, None, &[][..]),
        (2, None, &[1, 2]),
        (2, Some("1"), &[]),
        (1, Some("3"), &[1]),
    ] {
        let mut cluster = Cluster::of(3);
        (1..=fenced).for_each(|id| cluster.fence(id));
        let config = min_isr.map(|value| CreatableTopicConfig {
            name: "min.insync.replicas".into(),
            value: Some(value.into()),
        });
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: "t".into(),
                num_partitions: 1,
                replication_factor: 3,
                configs: config.into_iter().collect(),
                ..CreatableTopic::default()
            }],
            ..CreateTopicsRequest::default()
        };
        let random = &mut cluster.random;
        let decision = create_topics(&cluster.image, &cluster.settings, random, &request);
        cluster.commit(&decision.records);
        cluster.add_partition("t", None).unwrap();
        for index in 0..2 {
            let mut found = cluster.partition("t", index).elr;
            found.sort_unstable();
            assert_eq!(found, nodes(elr), "{fenced} fenced, min ISR {min_isr:?}");
        }
    }
}

/// Runs the upkeep, and returns the replicas of the offsets topic.
fn grow(cluster: &mut Cluster) -> Vec<NodeId> {
    let records = grow_internal_topics(&cluster.image, &mut cluster.random);
    cluster.commit(&records);
    cluster.partition(OFFSETS_TOPIC, 0).replicas
}

#[test]
fn an_internal_topic_grows_onto_another_broker_if_its_target_is_down_or_leaving() {
    let changes: [fn(&mut Cluster); 2] = [
        |cluster| cluster.fence(3),
        |cluster| cluster.configure_broker("3", LEAVING_KEY, "true").unwrap(),
    ];
    for change in changes {
        let mut cluster = Cluster::of(3);
        cluster.create(OFFSETS_TOPIC, &[&[1]]);
        let growing = grow(&mut cluster);
        cluster.join(&registration(4));
        change(&mut cluster);
        assert_eq!(grow(&mut cluster), growing, "broker 2 is still copying");
        cluster.set_isr(OFFSETS_TOPIC, 0, &[1, 2]);
        assert_eq!(grow(&mut cluster), nodes(&[1, 2]));
        assert_eq!(grow(&mut cluster), nodes(&[1, 2, 4]));
    }
}

#[test]
fn the_growth_of_an_internal_topic_ends_although_an_original_replica_is_down() {
    let mut cluster = Cluster::of(3);
    cluster.create(OFFSETS_TOPIC, &[&[1, 2]]);
    cluster.fence(2);
    grow(&mut cluster);
    cluster.set_isr(OFFSETS_TOPIC, 0, &[1, 3]);
    assert_eq!(grow(&mut cluster), nodes(&[1, 2, 3]));
    assert!(!cluster.partition(OFFSETS_TOPIC, 0).is_reassigning());
}

#[test]
fn an_operators_growth_of_an_internal_topic_waits_for_its_target() {
    let mut cluster = Cluster::of(3);
    cluster.create(OFFSETS_TOPIC, &[&[1]]);
    cluster.reassign(OFFSETS_TOPIC, Some(&[1, 2])).unwrap();
    cluster.fence(2);
    assert_eq!(grow(&mut cluster), nodes(&[1, 2]));
}
