//! The balancer's proposals, and the pins with which operators override it.

use std::collections::VecDeque;

use balance::balancer::BalanceProposal;
use balance::queries::UnpinRequest;
use balance::steps::BalanceGoal;
use metadata::{BROKER_DRAIN, BROKER_LEAVING};
use proptest::prelude::*;
use rpc::DirectoryAssignment;
use types::{DirectoryId, NodeId, Uuid};

use crate::decide::testing::{Cluster, nodes, registration};
use crate::decide::{
    BalanceProposalError as Dropped, DamagedReplicas, ProposingBroker, assign_directories,
    balance_partition, unpin,
};

/// Five brokers. The only partition of `t` is on 1, 2 and 3, and is not pinned.
fn cluster() -> Cluster {
    let mut cluster = Cluster::of(5);
    cluster.create("t", &[&[1, 2, 3]]);
    assert_eq!(unpin_all(&mut cluster, false), [0]);
    cluster
}

fn unpin_all(cluster: &mut Cluster, validate_only: bool) -> Vec<i32> {
    let request = UnpinRequest {
        topic: "t".to_owned(),
        partitions: None,
        validate_only,
    };
    let decision = unpin(&cluster.image, &request).unwrap();
    cluster.commit(&decision.records);
    decision.response
}

fn proposal(cluster: &Cluster, replicas: Option<&[i32]>) -> BalanceProposal {
    BalanceProposal {
        partition: (cluster.image.topic("t").unwrap().id(), 0),
        partition_epoch: cluster.partition("t", 0).partition_epoch,
        replicas: replicas.map(nodes),
        directories: Vec::new(),
        goal: BalanceGoal::ReplicaCounts,
        reason: String::new(),
        bytes: 0,
    }
}

fn commit(cluster: &mut Cluster, proposal: &BalanceProposal) -> Result<(), Dropped> {
    let record = balance_partition(&cluster.image, proposal, &DamagedReplicas::default())?;
    cluster.commit(&[record]);
    cluster.check_snapshot();
    Ok(())
}

fn propose(cluster: &mut Cluster, replicas: Option<&[i32]>) -> Result<(), Dropped> {
    commit(cluster, &proposal(cluster, replicas))
}

#[test]
fn a_balancer_move_hands_the_leadership_over_first_and_ends_with_its_preferred_leader() {
    let mut cluster = cluster();
    propose(&mut cluster, Some(&[4, 2, 3])).unwrap();
    let moving = cluster.partition("t", 0);
    assert_eq!(
        (moving.leader, moving.isr),
        (Some(NodeId(2)), nodes(&[2, 3, 1]))
    );
    assert!(moving.is_moved_by_balancer);
    cluster.set_isr("t", 0, &[1, 2, 3, 4]);
    let moved = cluster.partition("t", 0);
    assert_eq!(
        (moved.leader, moved.replicas),
        (Some(NodeId(4)), nodes(&[4, 2, 3]))
    );
    assert!(!moved.is_moved_by_balancer && !moved.is_pinned);
}

#[test]
fn a_balancer_move_keeps_the_leader_if_the_other_replicas_lag_or_drain() {
    let mut cluster = cluster();
    cluster.set_isr("t", 0, &[1, 2]);
    cluster.configure_broker("2", BROKER_DRAIN, "true").unwrap();
    propose(&mut cluster, Some(&[4, 2, 3])).unwrap();
    assert_eq!(cluster.partition("t", 0).leader, Some(NodeId(1)));
}

#[test]
fn only_draining_can_be_set_before_a_broker_registers() {
    let mut cluster = cluster();
    cluster.configure_broker("6", BROKER_DRAIN, "true").unwrap();
    assert!(cluster.image.is_draining(NodeId(6)));
    for (name, key) in [("6", BROKER_LEAVING), ("-1", BROKER_DRAIN)] {
        cluster.configure_broker(name, key, "true").unwrap_err();
    }
}

#[test]
fn a_reordering_elects_at_once() {
    let mut cluster = cluster();
    propose(&mut cluster, Some(&[3, 1, 2])).unwrap();
    let reordered = cluster.partition("t", 0);
    assert_eq!(reordered.leader, Some(NodeId(3)));
    assert!(!reordered.is_moved_by_balancer);
}

#[test]
fn a_proposal_that_is_invalid_stale_or_for_an_offline_partition_is_dropped() {
    let mut cluster = cluster();
    for replicas in [&[1, 2][..], &[1, 2, 2], &[1, 2, 3]] {
        assert_eq!(propose(&mut cluster, Some(replicas)), Err(Dropped::Invalid));
    }
    let planned = proposal(&cluster, Some(&[1, 2, 4]));
    cluster.fence(1);
    assert_eq!(commit(&mut cluster, &planned), Err(Dropped::Stale));
    cluster.fence(2);
    cluster.fence(3);
    assert_eq!(
        propose(&mut cluster, Some(&[1, 2, 4])),
        Err(Dropped::Offline)
    );
}

#[test]
fn a_proposal_is_dropped_if_its_target_has_become_unavailable() {
    let changes: [fn(&mut Cluster); 4] = [
        |cluster| cluster.fence(4),
        |cluster| cluster.cordon(4, &registration(4).log_dirs),
        |cluster| cluster.configure_broker("4", BROKER_DRAIN, "true").unwrap(),
        |cluster| {
            cluster
                .configure_broker("4", BROKER_LEAVING, "true")
                .unwrap();
        },
    ];
    for change in changes {
        let mut cluster = cluster();
        change(&mut cluster);
        assert_eq!(
            propose(&mut cluster, Some(&[1, 2, 4])),
            Err(Dropped::UnavailableTarget(NodeId(4)))
        );
    }
}

#[test]
fn a_new_replica_gets_its_planned_directory_unless_that_is_cordoned_or_offline() {
    let [usable, cordoned, offline] =
        [7, 8, 9].map(|byte| DirectoryId(Uuid::from_bytes([byte; 16])));
    let (mut cluster, mut broker) = (cluster(), registration(6));
    broker.log_dirs = vec![usable, cordoned];
    cluster.join(&broker);
    cluster.cordon(6, &[cordoned]);
    let mut planned = proposal(&cluster, Some(&[1, 2, 6]));
    for directory in [cordoned, offline, usable] {
        planned.directories = vec![(NodeId(6), directory)];
        assert_eq!(commit(&mut cluster, &planned).is_ok(), directory == usable);
    }
    assert_eq!(cluster.partition("t", 0).directory_of(NodeId(6)), usable);
}

#[test]
fn the_balancer_redirects_and_cancels_its_own_move() {
    let mut cluster = cluster();
    propose(&mut cluster, Some(&[1, 2, 4])).unwrap();
    propose(&mut cluster, Some(&[1, 2, 5])).unwrap();
    assert_eq!(cluster.partition("t", 0).replicas, nodes(&[1, 2, 5, 3]));
    propose(&mut cluster, None).unwrap();
    let cancelled = cluster.partition("t", 0);
    assert_eq!(cancelled.replicas, nodes(&[1, 2, 3]));
    assert!(!cancelled.is_moved_by_balancer && !cancelled.is_pinned);
}

#[test]
fn the_balancer_does_not_abandon_a_needed_member_of_the_isr_or_elr() {
    let mut cluster = cluster();
    cluster.set_min_isr("t", "2");
    propose(&mut cluster, Some(&[1, 5, 4])).unwrap();
    cluster.set_isr("t", 0, &[1, 4]);
    assert_eq!(
        propose(&mut cluster, None),
        Err(Dropped::RemovesCompleteReplica)
    );
    cluster.fence(4);
    assert_eq!(cluster.partition("t", 0).elr, nodes(&[4]));
    assert_eq!(
        propose(&mut cluster, Some(&[1, 2, 5])),
        Err(Dropped::RemovesCompleteReplica)
    );
    cluster.set_isr("t", 0, &[1, 3]);
    assert_eq!(propose(&mut cluster, None), Ok(()));
}

#[test]
fn an_operator_who_changes_repeats_or_cancels_a_balancer_move_takes_the_partition_over() {
    for targets in [Some(&[1, 2, 5][..]), Some(&[1, 2, 4]), None] {
        let mut cluster = cluster();
        propose(&mut cluster, Some(&[1, 2, 4])).unwrap();
        cluster.reassign("t", targets).unwrap();
        let partition = cluster.partition("t", 0);
        assert!(partition.is_pinned && !partition.is_moved_by_balancer);
    }
}

#[test]
fn an_operators_reassignment_remains_the_operators_after_unpin() {
    let mut cluster = cluster();
    cluster.reassign("t", Some(&[1, 2, 4])).unwrap();
    assert_eq!(unpin_all(&mut cluster, true), [0]);
    assert_eq!(unpin_all(&mut cluster, false), [0]);
    assert_eq!(
        propose(&mut cluster, None),
        Err(Dropped::AssignedByOperator)
    );
    cluster.set_isr("t", 0, &[1, 2, 3, 4]);
    assert!(unpin_all(&mut cluster, true).is_empty());
}

#[test]
fn only_an_evacuation_moves_a_partition_that_an_unchanged_assignment_has_pinned() {
    let mut cluster = cluster();
    cluster.reassign("t", Some(&[1, 2, 3])).unwrap();
    let mut planned = proposal(&cluster, Some(&[1, 2, 4]));
    assert_eq!(
        commit(&mut cluster, &planned),
        Err(Dropped::AssignedByOperator)
    );
    planned.goal = BalanceGoal::Evacuation;
    commit(&mut cluster, &planned).unwrap();
    cluster.set_isr("t", 0, &[1, 2, 3, 4]);
    assert!(cluster.partition("t", 0).is_pinned);
}

#[test]
fn create_partitions_during_a_move_keeps_the_replication_factor_and_pins_only_manual_assignments() {
    let mut cluster = cluster();
    propose(&mut cluster, Some(&[1, 2, 4])).unwrap();
    let automatic = cluster.add_partition("t", None).unwrap();
    assert_eq!((automatic.replicas.len(), automatic.is_pinned), (3, false));
    assert!(
        cluster
            .add_partition("t", Some(&[3, 4, 5]))
            .unwrap()
            .is_pinned
    );
}

fn assign_directory(cluster: &mut Cluster, pins: bool) {
    let assignment = DirectoryAssignment {
        topic_id: cluster.image.topic("t").unwrap().id(),
        index: 0,
        directory: registration(1).log_dirs[0],
        pins,
    };
    let sender = ProposingBroker {
        broker: NodeId(1),
        epoch: cluster.epoch(NodeId(1)),
    };
    let decision = assign_directories(&cluster.image, sender, &[assignment]);
    cluster.commit(&decision.unwrap().records);
}

#[test]
fn assign_directories_pins_on_request_and_never_unpins() {
    let mut cluster = cluster();
    for (pins, is_pinned) in [(false, false), (true, true), (false, true)] {
        assign_directory(&mut cluster, pins);
        assert_eq!(cluster.partition("t", 0).is_pinned, is_pinned);
    }
}

#[test]
fn the_balancer_cannot_be_configured_for_a_single_broker() {
    let (mut cluster, key) = (cluster(), balance::settings::MODE_KEY);
    let error = cluster.configure_broker("1", key, "auto").unwrap_err();
    assert!(error.to_string().contains("for all brokers"), "{error}");
    assert_eq!(cluster.configure_broker("", key, "auto"), Ok(()));
}

/// What may happen between the planning of a step and its decision.
#[derive(Clone, Debug)]
enum BalancerEvent {
    /// The balancer plans an evacuation to these replicas, or a cancellation.
    Plan(Option<Vec<i32>>),
    /// The controller decides the oldest proposal.
    Decide,
    Reassign(Option<Vec<i32>>),
    Fence(i32),
    /// The broker is unfenced, and joins the ISR if it has a replica.
    CatchUp(i32),
}

fn any_event() -> impl Strategy<Value = BalancerEvent> {
    let replicas = || {
        let brokers = proptest::sample::subsequence(vec![1, 2, 3, 4, 5], 3);
        proptest::option::weighted(0.8, brokers.prop_shuffle())
    };
    prop_oneof![
        3 => replicas().prop_map(BalancerEvent::Plan),
        4 => Just(BalancerEvent::Decide),
        1 => replicas().prop_map(BalancerEvent::Reassign),
        1 => (1..=5).prop_map(BalancerEvent::Fence),
        4 => (1..=5).prop_map(BalancerEvent::CatchUp),
    ]
}

fn catch_up(cluster: &mut Cluster, broker: NodeId) {
    cluster.beat(broker, |_state| {});
    let partition = cluster.partition("t", 0);
    if partition.is_online()
        && partition.replicas.contains(&broker)
        && !partition.isr.contains(&broker)
    {
        let isr: Vec<_> = partition
            .isr
            .iter()
            .chain([&broker])
            .map(|id| id.0)
            .collect();
        cluster.set_isr("t", 0, &isr);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn a_delayed_proposal_is_accepted_only_if_its_partition_is_unchanged_and_stays_safe(
        events in proptest::collection::vec(any_event(), 1..40),
    ) {
        let (mut cluster, mut pending) = (cluster(), VecDeque::new());
        cluster.set_min_isr("t", "2");
        for event in events {
            let old = cluster.partition("t", 0);
            match event {
                BalancerEvent::Plan(replicas) => {
                    let mut planned = proposal(&cluster, replicas.as_deref());
                    planned.goal = BalanceGoal::Evacuation;
                    pending.push_back((planned, old));
                }
                BalancerEvent::Decide => {
                    let Some((planned, seen)) = pending.pop_front() else { continue };
                    if commit(&mut cluster, &planned).is_err() {
                        continue;
                    }
                    let new = cluster.partition("t", 0);
                    prop_assert_eq!(&old, &seen, "a stale proposal is accepted");
                    prop_assert!(old.is_moved_by_balancer || !old.is_reassigning(), "{old:?} is an operator's");
                    prop_assert_eq!(old.is_pinned, new.is_pinned);
                    let former = old.isr.iter().filter(|id| !old.adding_replicas.contains(id));
                    prop_assert!(new.isr.len() >= former.count(), "the ISR shrinks from {old:?} to {new:?}");
                    let keeps_complete = old.isr.iter().chain(&old.elr).all(|id| new.replicas.contains(id));
                    prop_assert!(keeps_complete || new.isr.len() + new.elr.len() >= 2, "from {old:?} to {new:?}");
                }
                BalancerEvent::Reassign(replicas) => drop(cluster.reassign("t", replicas.as_deref())),
                BalancerEvent::Fence(broker) => cluster.fence(broker),
                BalancerEvent::CatchUp(broker) => catch_up(&mut cluster, NodeId(broker)),
            }
        }
    }
}
