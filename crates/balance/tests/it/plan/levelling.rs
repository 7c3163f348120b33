//! Goals 5 to 7.

use balance::model::{PartitionMobility, PlacementRole};
use balance::steps::BalanceGoal::{DiskUsage, LeaderTraffic};
use balance::steps::{BalancePlan, PlanRules};

use super::cluster::{MB, TestCluster, assert_blocked, rules};

/// Two brokers whose leaders serve these rates, in tenths of a megabyte per second.
fn serving(first: &[u64], second: &[u64]) -> TestCluster {
    let mut cluster = TestCluster::new("--");
    for (rates, replicas) in [(first, [1, 2]), (second, [2, 1])] {
        for rate in rates {
            cluster.add(0, MB, &replicas).bytes_out = rate * MB / 10;
        }
    }
    cluster
}

#[test]
fn plan_leaves_an_even_cluster_alone() {
    let cluster = TestCluster::new("---").with(0, &[&[1, 2], &[2, 3], &[3, 1]]);
    assert_eq!(cluster.plan(DiskUsage), BalancePlan::default());
    assert_eq!(
        cluster.role(2, PlacementRole::Away).plan(DiskUsage),
        BalancePlan::default()
    );
    assert_eq!(TestCluster::new("").plan(DiskUsage), BalancePlan::default());
    let racks = TestCluster::new("abb")
        .disks(&[100; 3])
        .with(30, &[&[1, 2], &[3, 1]]);
    assert_eq!(racks.plan(DiskUsage), BalancePlan::default());
}

#[test]
fn a_new_broker_gets_its_share_with_the_fewest_moves() {
    let mut cluster = TestCluster::new("---").with(0, &[&[1, 2][..], &[2, 1]].repeat(3));
    let steps = cluster.start(&rules(DiskUsage, None)).steps;
    let added = steps
        .iter()
        .flat_map(|step| step.to.iter().filter(|id| !step.from.contains(id)));
    assert_eq!(added.count(), 4);
    cluster.finish(1);
    assert_eq!(cluster.sums(|_, _| 1), [4; 3]);
    assert_eq!(cluster.sums(|_, is_leader| is_leader.into()), [2; 3]);
}

#[test]
fn a_broker_that_is_away_keeps_its_replicas_and_gets_no_leaders() {
    let mut cluster = TestCluster::new("---")
        .with(0, &[&[1, 2][..]; 4])
        .role(2, PlacementRole::Away);
    cluster.settle(&rules(DiskUsage, None));
    assert_eq!(cluster.sums(|_, _| 1), [2, 4, 2]);
    assert_eq!(cluster.sums(|_, is_leader| is_leader.into()), [2, 0, 2]);
}

#[test]
fn leader_counts_are_levelled_without_moving_data_unless_traffic_would_suffer() {
    let mut cluster = TestCluster::new("---").with(1, &[&[1, 2, 3][..]; 3]);
    assert_eq!(cluster.settle(&rules(DiskUsage, None)), 0);
    assert_eq!(cluster.sums(|_, is_leader| is_leader.into()), [1; 3]);
    assert_eq!(serving(&[40], &[10; 4]).plan(DiskUsage).steps, []);
}

#[test]
fn leader_traffic_is_levelled_between_its_thresholds_and_above_its_floor() {
    let steps = |cluster: TestCluster| cluster.plan(LeaderTraffic).steps.len();
    assert_eq!(steps(serving(&[10; 13], &[10; 7])), 2);
    assert_eq!(steps(serving(&[1; 9], &[])), 0);
    let mut cluster = serving(&[10; 12], &[10; 8]);
    let plan = cluster.plan(LeaderTraffic);
    assert_eq!(plan.steps, []);
    let active = PlanRules {
        active_imbalances: Some([plan.imbalances[0].key].into()),
        ..rules(LeaderTraffic, None)
    };
    assert_eq!(cluster.start(&active).steps.len(), 1);
    assert_eq!(serving(&[], &[10; 8]).start(&active).steps, []);
}

#[test]
fn leader_traffic_moves_neither_a_hot_partition_nor_a_coordinator() {
    assert_blocked(
        &serving(&[100], &[10]).plan(DiskUsage),
        "t00000/0 cannot move: the partition alone exceeds",
    );
    let mut cluster = serving(&[10; 4], &[]);
    cluster.0.topics[0].is_internal = true;
    assert_blocked(&cluster.plan(LeaderTraffic), "no step reduces");
}

#[test]
fn disk_usage_and_produce_rates_are_levelled_by_swaps_that_keep_the_counts() {
    for slots in [None, Some(1)] {
        let mut cluster = TestCluster::new("--")
            .disks(&[200; 2])
            .with(20, &[&[1][..]; 4])
            .with(1, &[&[2][..]; 4]);
        assert_eq!(cluster.settle(&rules(DiskUsage, slots)), 42 * MB);
        assert_eq!(cluster.sums(|partition, _| partition.bytes / MB), [42, 42]);
        for partition in cluster
            .partitions_mut()
            .filter(|partition| partition.replicas[0].broker.0 == 1)
        {
            partition.bytes_in = MB;
        }
        cluster.settle(&rules(DiskUsage, slots));
        assert_eq!(cluster.sums(|partition, _| partition.bytes_in / MB), [2, 2]);
        assert_eq!(cluster.sums(|partition, _| partition.bytes / MB), [42, 42]);
    }
}

#[test]
fn an_added_disk_is_filled_unless_usage_is_below_the_floor() {
    for (capacity, moved) in [(100, 30), (600, 0)] {
        let mut cluster = TestCluster::new("-")
            .disks(&[capacity])
            .disks(&[capacity])
            .with(10, &[&[1][..]; 6]);
        assert_eq!(cluster.settle(&rules(DiskUsage, None)), moved * MB);
    }
}

#[test]
fn levelling_reports_pinned_partitions_and_waits_for_those_that_cool_down() {
    let plan = |mobility| {
        let mut cluster = TestCluster::new("--").with(1, &[&[1][..]; 4]);
        cluster
            .partitions_mut()
            .for_each(|partition| partition.mobility = mobility);
        cluster.plan(DiskUsage)
    };
    assert_blocked(&plan(PartitionMobility::Pinned), "pinned");
    assert_eq!(plan(PartitionMobility::CoolingDown), BalancePlan::default());
}
