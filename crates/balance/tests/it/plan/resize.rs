//! Changes of the replication factor.

use balance::model::PlacementRole::{Away, Leaving};
use balance::plan::resize;
use balance::steps::{BalanceGoal, BalancePlan};
use types::TopicPartition;

use super::cluster::{TestCluster, assert_blocked, rules, targets};

/// Resizes the first partition, which has this ISR.
fn resized(cluster: &TestCluster, isr: &[i32], factor: usize) -> BalancePlan {
    let mut model = cluster.model();
    for replica in &mut model.topics[0].partitions[0].replicas {
        replica.is_in_sync = isr.contains(&replica.broker.0);
    }
    let selected = [TopicPartition::new("t00000", 0)].into();
    resize(
        &model,
        &selected,
        factor.try_into().expect("not 0"),
        &rules(BalanceGoal::Evacuation, None),
    )
}

#[test]
fn resize_adds_replicas_in_other_racks_and_then_on_the_emptiest_broker() {
    let cluster = TestCluster::new("aabb").with(0, &[&[1], &[3]]);
    assert_eq!(resized(&cluster, &[1], 1), BalancePlan::default());
    assert_eq!(targets(&resized(&cluster, &[1], 2)), [[1, 4]]);
    assert_blocked(
        &resized(&cluster.role(4, Away), &[1], 4),
        "cannot have 4 replicas: the number of available brokers is 3",
    );
}

#[test]
fn resize_keeps_the_isr_and_then_the_preferred_leader_and_the_racks() {
    let cluster = TestCluster::new("aab").with(0, &[&[1, 2, 3]]);
    assert_eq!(targets(&resized(&cluster, &[1, 2, 3], 2)), [[1, 3]]);
    assert_eq!(targets(&resized(&cluster, &[1, 2, 3], 1)), [[1]]);
    assert_eq!(targets(&resized(&cluster, &[1, 2], 2)), [[1, 2]]);
    assert_eq!(targets(&resized(&cluster, &[2], 1)), [[2]]);
}

#[test]
fn resize_removes_a_draining_preferred_leader_unless_only_it_is_in_sync() {
    let cluster = TestCluster::new("--").with(0, &[&[1, 2]]).role(1, Away);
    assert_eq!(targets(&resized(&cluster, &[1, 2], 1)), [[2]]);
    assert_eq!(targets(&resized(&cluster, &[1], 1)), [[1]]);
}

#[test]
fn resize_leaves_no_replica_on_a_leaving_broker() {
    let cluster = TestCluster::new("---").with(0, &[&[1, 2]]).role(1, Leaving);
    assert_eq!(targets(&resized(&cluster, &[1, 2], 1)), [[2]]);
    assert_eq!(targets(&resized(&cluster, &[1, 2], 2)), [[3, 2]]);
    assert_blocked(&resized(&cluster, &[1, 2], 3), "cannot have 3 replicas");
}

#[test]
fn resize_needs_room_and_a_leader_and_no_ongoing_reassignment() {
    let cluster = || TestCluster::new("--").with(9, &[&[1]]);
    assert_blocked(&resized(&cluster().disks(&[10, 10]), &[1], 2), "no room");
    assert_blocked(&resized(&cluster().down(1, Away), &[], 2), "no leader");
    assert_blocked(&resized(&cluster().moving(0, &[2]), &[1], 2), "in progress");
}
