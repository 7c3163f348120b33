use metadata::PartitionRegistration;
use metadata::v1::Restart;
use protocol::Str;
use protocol::messages::alter_partition_reassignments::{ReassignablePartition, ReassignableTopic};
use types::{BrokerEpoch, LeaderEpoch, NodeId, PartitionEpoch, TopicId, Uuid};

use crate::decide::testing::{Cluster, restarted};
use crate::decide::{
    BrokerHeartbeatError, DamagedReplicas, ProposingBroker, alter_partition,
    alter_partition_reassignments,
};
use rpc::{AlterPartitionError, PartitionUpdate};

/// Partition 0 of topic `t` on brokers 1, 2 and 3, with `min.insync.replicas` 2.
fn cluster() -> Cluster {
    let mut cluster = Cluster::of(4);
    cluster.create_with_configs("t", &[&[1, 2, 3]], &[("min.insync.replicas", "2")]);
    cluster
}

fn partition(cluster: &Cluster) -> PartitionRegistration {
    let topic = cluster.image.topic("t").expect("it exists");
    (**topic.partition(0).expect("it exists")).clone()
}

fn nodes(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// A proposal of the current leader.
fn update(cluster: &Cluster, isr: &[i32]) -> PartitionUpdate {
    cluster.isr_proposal("t", 0, isr)
}

fn propose(
    cluster: &mut Cluster,
    sender: i32,
    update: PartitionUpdate,
) -> Result<PartitionRegistration, AlterPartitionError> {
    let broker = NodeId(sender);
    let epoch = cluster.epoch(broker);
    let decision = alter_partition(
        &cluster.image,
        ProposingBroker { broker, epoch },
        &[update],
        &|_, _| false,
        &DamagedReplicas::default(),
    );
    let mut decision = decision.expect("a registered sender");
    cluster.commit(&decision.records);
    decision.response.pop().expect("one answer")
}

#[test]
fn the_leader_shrinks_and_grows_the_isr() {
    let mut cluster = cluster();
    let smaller = update(&cluster, &[1, 3]);
    let next = propose(&mut cluster, 1, smaller).expect("accepted");
    assert_eq!(next, partition(&cluster));
    assert_eq!(next.isr, nodes(&[1, 3]));
    assert_eq!(
        (next.leader_epoch, next.partition_epoch),
        (LeaderEpoch(0), PartitionEpoch(1))
    );
    assert_eq!(next.elr, []);
    let larger = update(&cluster, &[3, 2, 1]);
    let next = propose(&mut cluster, 1, larger).expect("accepted");
    // The ISR is in the order of the replicas, whatever the order in the proposal.
    assert_eq!(next.isr, nodes(&[1, 2, 3]));
}

#[test]
fn a_replica_that_leaves_a_small_isr_is_eligible_until_that_is_large_enough() {
    let mut cluster = cluster();
    let alone = update(&cluster, &[1]);
    let next = propose(&mut cluster, 1, alone).expect("accepted");
    assert_eq!((next.isr, next.elr), (nodes(&[1]), nodes(&[2, 3])));
    let again = update(&cluster, &[1, 3]);
    let next = propose(&mut cluster, 1, again).expect("accepted");
    assert_eq!((next.isr, next.elr), (nodes(&[1, 3]), nodes(&[])));
}

#[test]
fn a_replica_that_lost_records_is_neither_in_sync_nor_eligible() {
    let mut cluster = cluster();
    let smaller = PartitionUpdate {
        incomplete: nodes(&[2]),
        ..update(&cluster, &[1])
    };
    let next = propose(&mut cluster, 1, smaller).expect("accepted");
    assert_eq!((next.isr, next.elr), (nodes(&[1]), nodes(&[3])));
    // The same for a replica that is already eligible. The ISR does not change.
    let unfit = PartitionUpdate {
        incomplete: nodes(&[3]),
        ..update(&cluster, &[1])
    };
    let next = propose(&mut cluster, 1, unfit).expect("accepted");
    assert_eq!((next.isr, next.elr), (nodes(&[1]), nodes(&[])));
    cluster.fence(1);
    assert_eq!(
        partition(&cluster).leader,
        None,
        "all records are on broker 1 alone"
    );
}

/// The proposal of a leader that cannot open its log, while these other replicas are in sync.
fn giving_up(cluster: &Cluster, isr: &[i32]) -> PartitionUpdate {
    let leader = partition(cluster).leader.expect("there is a leader");
    PartitionUpdate {
        incomplete: vec![leader],
        ..update(cluster, isr)
    }
}

#[test]
fn a_leader_that_gives_up_is_replaced_and_no_longer_counts() {
    let mut cluster = cluster();
    let first = giving_up(&cluster, &[2, 3]);
    let next = propose(&mut cluster, 1, first).expect("accepted");
    assert_eq!(next, partition(&cluster));
    assert_eq!(next.leader, Some(NodeId(2)));
    assert_eq!((next.isr, next.elr), (nodes(&[2, 3]), nodes(&[])));
    assert_eq!(next.leader_epoch, LeaderEpoch(1));
    // The leader that gives up does not become eligible, even if the ISR is too small.
    let second = giving_up(&cluster, &[3]);
    let next = propose(&mut cluster, 2, second).expect("accepted");
    assert_eq!(next.leader, Some(NodeId(3)));
    assert_eq!((next.isr, next.elr), (nodes(&[3]), nodes(&[])));
    cluster.fence(3);
    assert_eq!(partition(&cluster).leader, None, "1 and 2 may lack records");
}

#[test]
fn intact_leaders_that_give_up_stay_in_the_elr_and_take_turns() {
    let give_up = |cluster: &mut Cluster, leader, isr: &[i32]| {
        let intact = PartitionUpdate {
            stays_eligible: true,
            ..giving_up(cluster, isr)
        };
        let next = propose(cluster, leader, intact).expect("accepted");
        (next.isr, next.elr)
    };
    let enough = give_up(&mut cluster(), 1, &[2, 3]);
    assert_eq!(enough, (nodes(&[2, 3]), nodes(&[])));

    let cluster = &mut cluster();
    assert_eq!(give_up(cluster, 1, &[2]), (nodes(&[2]), nodes(&[1, 3])));
    assert_eq!(give_up(cluster, 2, &[]), (nodes(&[3]), nodes(&[1, 2])));
    assert_eq!(give_up(cluster, 3, &[]), (nodes(&[1]), nodes(&[2, 3])));
}

#[test]
fn an_eligible_replica_leads_if_no_other_is_in_sync() {
    let mut cluster = cluster();
    let alone = PartitionUpdate {
        incomplete: nodes(&[2]),
        ..update(&cluster, &[1])
    };
    propose(&mut cluster, 1, alone).expect("accepted");
    let last = giving_up(&cluster, &[]);
    let next = propose(&mut cluster, 1, last).expect("accepted");
    assert_eq!(next.leader, Some(NodeId(3)));
    assert_eq!((next.isr, next.elr), (nodes(&[3]), nodes(&[])));
}

#[test]
fn a_leader_that_no_replica_can_replace_stays_in_sync_and_leads() {
    let mut cluster = cluster();
    cluster.fence(2);
    cluster.fence(3);
    let before = partition(&cluster);
    assert_eq!((&before.isr, &before.elr), (&nodes(&[1]), &nodes(&[3])));
    let last = giving_up(&cluster, &[]);
    assert_eq!(propose(&mut cluster, 1, last), Ok(before.clone()));
    assert_eq!(partition(&cluster), before);
}

#[test]
fn a_leader_that_gives_up_brings_no_replica_into_sync() {
    let mut cluster = cluster();
    let smaller = update(&cluster, &[1, 3]);
    propose(&mut cluster, 1, smaller).expect("accepted");
    for isr in [&[2, 3][..], &[1, 3]] {
        let nonsense = giving_up(&cluster, isr);
        let refused = propose(&mut cluster, 1, nonsense);
        assert_eq!(refused, Err(AlterPartitionError::Invalid), "{isr:?}");
    }
}

#[test]
fn a_proposal_that_changes_nothing_records_nothing() {
    let mut cluster = cluster();
    let same = update(&cluster, &[1, 2, 3]);
    let before = cluster.image.clone();
    let next = propose(&mut cluster, 1, same).expect("accepted");
    assert_eq!(next.partition_epoch, PartitionEpoch(0));
    assert_eq!(
        metadata::content_hash(&before),
        metadata::content_hash(&cluster.image)
    );
}

#[test]
fn proposals_made_on_another_state_are_refused() {
    let mut cluster = cluster();
    let first = update(&cluster, &[1, 2]);
    propose(&mut cluster, 1, first.clone()).expect("accepted");
    assert!(matches!(
        propose(&mut cluster, 1, first.clone()),
        Err(AlterPartitionError::StalePartitionEpoch)
    ));
    let mut ahead = update(&cluster, &[1]);
    ahead.partition_epoch = PartitionEpoch(9);
    assert_eq!(
        propose(&mut cluster, 1, ahead),
        Err(AlterPartitionError::Ahead)
    );
    let mut ahead = update(&cluster, &[1]);
    ahead.leader_epoch = LeaderEpoch(9);
    assert_eq!(
        propose(&mut cluster, 1, ahead),
        Err(AlterPartitionError::Ahead)
    );
    let mut unknown = update(&cluster, &[1]);
    unknown.topic_id = TopicId(Uuid::from_bytes([9; 16]));
    assert!(matches!(
        propose(&mut cluster, 1, unknown),
        Err(AlterPartitionError::UnknownTopicId)
    ));
    let mut unknown = update(&cluster, &[1]);
    unknown.index = 4;
    assert!(matches!(
        propose(&mut cluster, 1, unknown),
        Err(AlterPartitionError::UnknownPartition)
    ));
}

#[test]
fn only_the_leader_of_this_epoch_proposes() {
    let mut cluster = cluster();
    let by_follower = update(&cluster, &[1, 2]);
    assert!(matches!(
        propose(&mut cluster, 2, by_follower),
        Err(AlterPartitionError::NotLeader)
    ));
    // This leader does not know yet that it was fenced and has returned.
    let zombie = update(&cluster, &[1]);
    cluster.fence(1);
    cluster.beat(NodeId(1), |_state| {});
    assert!(matches!(
        propose(&mut cluster, 1, zombie),
        Err(AlterPartitionError::FencedLeaderEpoch)
    ));
    let sender = ProposingBroker {
        broker: NodeId(1),
        epoch: BrokerEpoch(0),
    };
    let stale = alter_partition(
        &cluster.image,
        sender,
        &[],
        &|_, _| false,
        &DamagedReplicas::default(),
    );
    assert!(matches!(
        stale,
        Err(BrokerHeartbeatError::StaleEpoch { .. })
    ));
}

#[test]
fn a_replica_that_came_back_as_another_process_is_not_the_one_that_was_in_sync() {
    let mut cluster = cluster();
    cluster.fence(3);
    let fenced = update(&cluster, &[1, 2, 3]);
    assert_eq!(
        propose(&mut cluster, 1, fenced.clone()),
        Err(AlterPartitionError::Ineligible(NodeId(3)))
    );
    cluster.join(&restarted(3, BrokerEpoch::NONE, Restart::Lossy));
    let mut late = update(&cluster, &[1, 2, 3]);
    late.isr = fenced.isr;
    assert_eq!(
        propose(&mut cluster, 1, late),
        Err(AlterPartitionError::Ineligible(NodeId(3)))
    );
    let fresh = update(&cluster, &[1, 2, 3]);
    assert!(propose(&mut cluster, 1, fresh).is_ok());
}

#[test]
fn a_replica_that_is_about_to_stop_is_not_let_in() {
    let mut cluster = cluster();
    cluster.beat(NodeId(3), |state| state.want_shutdown = true);
    let in_again = update(&cluster, &[1, 2, 3]);
    assert_eq!(
        propose(&mut cluster, 1, in_again),
        Err(AlterPartitionError::Ineligible(NodeId(3)))
    );
}

#[test]
fn invalid_proposals_are_refused() {
    let mut cluster = cluster();
    for isr in [&[2, 3][..], &[], &[1, 4], &[1, 9], &[1, 2, 2]] {
        let nonsense = update(&cluster, isr);
        assert!(
            matches!(
                propose(&mut cluster, 1, nonsense),
                Err(AlterPartitionError::Invalid)
            ),
            "{isr:?}"
        );
    }
}

/// Reassigns partition 0, or cancels its reassignment.
fn reassign(cluster: &mut Cluster, replicas: Option<Vec<i32>>) {
    let topic = ReassignableTopic {
        name: Str::from("t"),
        partitions: vec![ReassignablePartition {
            partition_index: 0,
            replicas,
        }],
    };
    let decision =
        alter_partition_reassignments(&cluster.image, &[topic], true, &DamagedReplicas::default());
    cluster.commit(&decision.records);
}

#[test]
fn a_reassignment_keeps_the_replicas_that_a_repair_may_need() {
    let mut cluster = Cluster::of(5);
    cluster.create("t", &[&[1, 2, 3]]);
    let key = (cluster.image.topic("t").unwrap().id(), 0);
    let report = [(key, rpc::ReplicaDamage::MissingRecords)].into();
    let damaged = DamagedReplicas {
        reported: [(NodeId(1), &report)].into(),
        unheard: vec![NodeId(2)],
    };
    let request = |cluster: &mut Cluster, replicas| {
        let topic = ReassignableTopic {
            name: Str::from("t"),
            partitions: vec![ReassignablePartition {
                partition_index: 0,
                replicas,
            }],
        };
        let decision = alter_partition_reassignments(&cluster.image, &[topic], true, &damaged);
        cluster.commit(&decision.records);
        partition(cluster).replicas.len()
    };
    assert_eq!(request(&mut cluster, Some(vec![1, 2])), 3);
    assert_eq!(
        crate::decide::complete_reassignments(&cluster.image, &damaged),
        []
    );
    assert_eq!(request(&mut cluster, Some(vec![1, 3])), 2);
    reassign(&mut cluster, Some(vec![1]));
    for (isr, replica_count) in [(&[1][..], 1), (&[1, 4], 3)] {
        reassign(&mut cluster, Some(vec![1, 4, 5]));
        let caught_up = update(&cluster, isr);
        propose(&mut cluster, 1, caught_up).unwrap();
        assert_eq!(request(&mut cluster, None), replica_count);
    }
}

#[test]
fn a_replica_outside_the_isr_is_no_substitute_for_a_damaged_one() {
    let mut cluster = cluster();
    reassign(&mut cluster, Some(vec![4, 3]));
    let key = (cluster.image.topic("t").unwrap().id(), 0);
    let report = [(key, rpc::ReplicaDamage::MissingRecords)].into();
    let mut damaged = DamagedReplicas::default();
    damaged.reported.insert(NodeId(4), &report);
    let mut moving = partition(&cluster);
    for (isr, waits) in [([1, 2, 4], true), ([1, 3, 4], false)] {
        moving.isr = nodes(&isr);
        assert_eq!(
            damaged.delay_completion(&cluster.image, key, &moving),
            waits
        );
    }
}

#[test]
fn a_replica_that_leaves_ends_the_leader_epoch() {
    let mut cluster = cluster();
    let epoch = |cluster: &Cluster| {
        let partition = partition(cluster);
        assert_eq!(partition.leader, Some(NodeId(1)));
        partition.leader_epoch.0
    };
    let first = epoch(&cluster);
    reassign(&mut cluster, Some(vec![1, 2]));
    assert_eq!(epoch(&cluster), first + 1, "3 left");
    reassign(&mut cluster, Some(vec![1, 4]));
    assert_eq!(epoch(&cluster), first + 1, "4 came");
    reassign(&mut cluster, None);
    assert_eq!(
        epoch(&cluster),
        first + 2,
        "4 left, the reassignment was cancelled"
    );
    reassign(&mut cluster, Some(vec![1, 4]));
    let update = update(&cluster, &[1, 4]);
    let answer = propose(&mut cluster, 1, update).expect("accepted");
    assert_eq!(answer, partition(&cluster));
    assert_eq!(answer.replicas, nodes(&[1, 4]));
    assert_eq!(epoch(&cluster), first + 3, "2 left with the last step");
}
