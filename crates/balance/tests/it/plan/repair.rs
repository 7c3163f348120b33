//! Goals 1 to 4, ongoing moves and move slots.

use balance::model::PartitionMobility;
use balance::model::PlacementRole::{Away, Dead, Full, Leaving};
use balance::steps::BalanceGoal::{DiskSpace, DiskUsage, Evacuation, LeaderRacks, RackSpread};
use balance::steps::{PlanRules, StepAction};
use types::NodeId;

use super::cluster::{MB, TestCluster, assert_blocked, rules, targets};

#[test]
fn evacuation_keeps_the_position_and_prefers_an_unused_rack() {
    let cluster = TestCluster::new("abba").with(0, &[&[1, 2], &[2, 3], &[3, 4]]);
    assert_eq!(
        targets(&cluster.role(2, Leaving).plan(Evacuation)),
        [[1, 3], [1, 3]]
    );
    let cluster = TestCluster::new("abba")
        .with(0, &[&[1, 2]])
        .role(1, Leaving);
    assert_eq!(targets(&cluster.role(2, Away).plan(Evacuation)), [[4, 2]]);
}

#[test]
fn evacuation_gives_up_a_rack_only_if_it_has_no_room() {
    for (capacity, target) in [(25, 4), (24, 3)] {
        let cluster = TestCluster::new("abab")
            .disks(&[100, 100, 100, capacity])
            .with(20, &[&[1, 2]]);
        assert_eq!(
            targets(&cluster.role(2, Leaving).plan(Evacuation)),
            [[1, target]]
        );
    }
}

#[test]
fn evacuation_replaces_unlisted_brokers_and_summarizes_what_does_not_fit() {
    let cluster = TestCluster::new("--")
        .with(0, &[&[1, 9]])
        .with(0, &[&[1, 2, 9][..]; 50]);
    let plan = cluster.plan(Evacuation);
    assert_eq!(targets(&plan), [[1, 2]]);
    assert_eq!((plan.unmet.len(), plan.unmet[0].broker), (1, Some(9)));
    assert_eq!(
        plan.unmet[0].reason,
        "t00000/1 and 49 more cannot have 3 replicas: the number of available brokers is 2"
    );
}

#[test]
fn evacuation_replaces_all_dead_replicas_at_once_and_starts_with_the_smallest_isr() {
    let mut cluster = TestCluster::new("-----")
        .with(1, &[&[1, 2, 4]])
        .with(9, &[&[1, 2, 3]])
        .down(2, Dead)
        .down(3, Dead);
    cluster.partition(1).replicas[2].is_eligible = true;
    assert_eq!(
        targets(&cluster.start(&rules(Evacuation, Some(1)))),
        [[1, 5, 4]]
    );
    assert!(cluster.partition(1).is_reassigning());
}

#[test]
fn evacuation_replaces_a_dead_replica_while_another_is_absent() {
    let cluster = TestCluster::new("----")
        .with(1, &[&[1, 2, 3]])
        .down(2, Dead);
    for role in [Away, Dead] {
        let plan = cluster.clone().down(3, role).plan(Evacuation);
        assert_eq!(targets(&plan), [[1, 4, 3]]);
        assert_eq!(plan.unmet.len(), usize::from(role == Dead));
    }
    assert_blocked(
        &cluster.clone().down(1, Away).down(3, Away).plan(Evacuation),
        "no leader",
    );
    assert_eq!(
        targets(&cluster.role(1, Leaving).plan(Evacuation)),
        [[1, 4, 3]]
    );
}

#[test]
fn evacuation_removes_an_in_sync_replica_only_if_min_isr_remains() {
    let cluster = TestCluster::new("----")
        .with(1, &[&[1, 2, 3]])
        .role(1, Leaving)
        .down(2, Away);
    assert_eq!(targets(&cluster.plan(Evacuation)), [[4, 2, 3]]);
    assert_blocked(&cluster.down(3, Away).plan(Evacuation), "out of sync");
}

#[test]
fn evacuation_recreates_the_replica_of_a_failed_disk_in_its_rack() {
    let plan = |racks| {
        TestCluster::new(racks)
            .with(1, &[&[1, 2]])
            .lose_disk(2)
            .plan(Evacuation)
    };
    assert_eq!(targets(&plan("abab")), [[1, 4]]);
    assert_blocked(&plan("ab"), "already has a replica");
}

#[test]
fn plan_cancels_its_own_move_to_a_failed_target() {
    let moving = || {
        TestCluster::new("----")
            .with(1, &[&[1, 2]])
            .moving(0, &[1, 3])
    };
    for mut cluster in [
        moving().down(3, Away),
        moving().role(3, Leaving),
        moving().role(3, Full),
    ] {
        let plan = cluster.plan(Evacuation);
        assert_eq!(targets(&plan), [[1, 2]]);
        assert_eq!(plan.steps[0].action, StepAction::Cancel);
        let mut by_operator = cluster.clone();
        by_operator.partition(0).is_moved_by_balancer = false;
        assert_eq!(by_operator.plan(DiskUsage).steps, []);
        cluster.partition(0).replicas[1].is_eligible = true;
        assert_eq!(cluster.plan(DiskUsage).steps, []);
    }
    assert_eq!(moving().role(3, Away).plan(DiskUsage).steps, []);
}

#[test]
fn plan_retargets_a_move_that_has_an_in_sync_target_or_a_dead_remaining_replica() {
    let cluster = TestCluster::new("-----")
        .with(1, &[&[1, 2]])
        .role(1, Leaving);
    let mut both = cluster
        .clone()
        .role(2, Leaving)
        .moving(0, &[3, 4])
        .down(4, Away);
    both.partition(0).replicas[0].is_in_sync = true;
    assert_eq!(targets(&both.plan(Evacuation)), [[3, 5]]);
    assert_eq!(
        targets(&cluster.moving(0, &[3, 2]).down(2, Dead).plan(Evacuation)),
        [[3, 4]]
    );
}

#[test]
fn a_move_that_a_dead_replica_blocks_keeps_its_source_if_no_broker_has_room() {
    let mut cluster = TestCluster::new("---")
        .disks(&[100])
        .with(90, &[&[1, 2]])
        .moving(0, &[3, 2])
        .down(2, Dead);
    cluster.partition(0).replicas[0].is_in_sync = true;
    assert_eq!(targets(&cluster.plan(Evacuation)), [[3, 1]]);
}

#[test]
fn move_slots_count_neither_empty_partitions_nor_blocked_moves() {
    let limited = rules(Evacuation, Some(2));
    let mut cluster = TestCluster::new("---")
        .with(1, &[&[1][..]; 5])
        .role(1, Leaving)
        .moving(0, &[3])
        .down(3, Away);
    cluster.partition(0).is_moved_by_balancer = false;
    assert_eq!(cluster.start(&limited).steps.len(), 2);
    assert_eq!(cluster.start(&limited).steps, []);
    cluster.add(0, 65_535, &[1]);
    assert_eq!(cluster.start(&limited).steps.len(), 1);
    let one = PlanRules {
        steps_max: 1,
        ..rules(Evacuation, None)
    };
    assert_eq!(cluster.start(&one).steps.len(), 1);
}

#[test]
fn internal_topics_change_one_leader_at_a_time_without_delaying_healing() {
    let limited = rules(Evacuation, Some(5));
    let mut cluster = TestCluster::new("---")
        .with(0, &[&[1, 2][..]; 3])
        .role(1, Leaving);
    cluster.0.topics[0].is_internal = true;
    assert_eq!(
        targets(&cluster.clone().down(1, Dead).start(&limited)),
        [[3, 2], [2, 3], [2, 3]]
    );
    assert_eq!(cluster.start(&limited).steps.len(), 1);
    assert_eq!(cluster.start(&limited).steps, []);
}

#[test]
fn a_pinned_partition_moves_only_for_evacuation() {
    let mut cluster = TestCluster::new("aab")
        .disks(&[100, 900, 900])
        .with(90, &[&[1, 2]]);
    cluster.partition(0).mobility = PartitionMobility::Pinned;
    let plan = cluster.plan(RackSpread);
    assert_blocked(&plan, "t00000/0 cannot move: pinned");
    assert_eq!(
        plan.unmet
            .iter()
            .map(|unmet| unmet.goal)
            .collect::<Vec<_>>(),
        [DiskSpace, RackSpread]
    );
    assert_eq!(targets(&cluster.role(1, Leaving).plan(DiskUsage)), [[3, 2]]);
}

#[test]
fn disk_relief_starts_above_80_percent_and_stops_at_70() {
    let cluster = TestCluster::new("--")
        .disks(&[100, 100])
        .with(5, &[&[1][..]; 16]);
    let plan = cluster.plan(DiskSpace);
    assert_eq!(plan.steps, []);
    assert!(!plan.imbalances[0].is_above_start);
    let active = PlanRules {
        active_imbalances: Some([plan.imbalances[0].key].into()),
        ..rules(DiskSpace, None)
    };
    assert_eq!(cluster.clone().settle(&active), 10 * MB);
    let steps = cluster.with(4, &[&[1]]).plan(DiskSpace).steps;
    assert_eq!(
        steps.iter().map(|step| step.bytes / MB).collect::<Vec<_>>(),
        [5, 5, 4]
    );
    assert_eq!(steps[0].reason, "/data/0 of broker 1 is at 84 %");
}

#[test]
fn disk_relief_prefers_another_file_system_of_the_same_broker() {
    let mut cluster = TestCluster::new("--")
        .disks(&[100, 100])
        .disks(&[100])
        .with(30, &[&[1][..]; 3]);
    assert_eq!(
        cluster.plan(DiskSpace).steps[0].action,
        StepAction::MoveToDirectory {
            broker: NodeId(1),
            directory: 1
        }
    );
    let remote = PlanRules {
        moves_between_directories: false,
        ..rules(DiskSpace, None)
    };
    assert_eq!(targets(&cluster.clone().start(&remote)), [[2]]);
    for directory in &mut cluster.broker(1).directories {
        directory.file_system = Some(7);
    }
    assert_eq!(targets(&cluster.plan(DiskSpace)), [[2]]);
}

#[test]
fn one_new_broker_relieves_all_full_ones() {
    for racks in ["----", "abca"] {
        let mut cluster = TestCluster::new(racks)
            .disks(&[100; 4])
            .with(5, &[&[1, 2, 3][..]; 20])
            .role(1, Full)
            .down(2, Full)
            .down(3, Full);
        cluster.settle(&rules(DiskSpace, Some(2)));
        let used = cluster.sums(|partition, _| partition.bytes / MB);
        assert!(used[1..].iter().all(|used| *used <= 80), "{used:?}");
        assert!(
            !cluster
                .partitions()
                .any(|partition| partition.is_reassigning())
        );
    }
}

#[test]
fn disk_relief_shares_scarce_room() {
    let mut cluster = TestCluster::new("-----").disks(&[100; 5]);
    for id in 1..=4 {
        cluster = cluster.with(5, &[&[id][..]; 20]).role(id, Full);
    }
    cluster.settle(&rules(DiskSpace, None));
    assert_eq!(cluster.sums(|partition, _| partition.bytes / MB), [80; 5]);
}

#[test]
fn disk_relief_gives_up_a_rack_only_as_a_last_resort() {
    let cluster = |racks| {
        TestCluster::new(racks)
            .disks(&[100, 900, 900, 900])
            .with(5, &[&[1, 2][..]; 17])
    };
    assert_eq!(targets(&cluster("abba").plan(DiskSpace)), [[4, 2]; 3]);
    assert_blocked(
        &cluster("abba").down(4, Away).plan(DiskSpace),
        "fewer racks",
    );
    let plan = cluster("abb").plan(RackSpread);
    assert_eq!(targets(&plan), [[3, 2]]);
    assert!(plan.steps[0].reason.ends_with("fewer racks"));
}

#[test]
fn rack_repair_leaves_room_for_growth_and_for_recent_peaks() {
    for (percent, obstacle) in [(100, "only to 70 %"), (50, "recent peak")] {
        let mut cluster = TestCluster::new("aab")
            .disks(&[900, 900, 100])
            .with(10, &[&[1, 2][..]; 10]);
        cluster.scale(&[percent]);
        cluster.settle(&rules(RackSpread, None));
        assert_eq!(cluster.sums(|_, _| 1)[2], 7);
        assert_blocked(&cluster.plan(RackSpread), obstacle);
    }
}

/// Runs a retention cycle, and returns the copied bytes. At the peak, each disk briefly holds a deleted segment too.
fn retention_cycle(cluster: &mut TestCluster) -> u64 {
    let rules = rules(RackSpread, None);
    cluster.scale(&[75]);
    let mut copied = cluster.settle(&rules);
    cluster.scale(&[100]);
    for broker in 0..cluster.0.brokers.len() {
        cluster.0.brokers[broker].directories[0].used_bytes = MB;
        copied += cluster.settle(&rules);
        cluster.0.brokers[broker].directories[0].used_bytes = 0;
    }
    copied
}

#[test]
fn rack_repair_and_disk_relief_come_to_rest_despite_deleted_segments() {
    let mut cluster = TestCluster::new("aab")
        .disks(&[900, 900, 100])
        .with(4, &[&[1, 2][..]; 25]);
    assert!(retention_cycle(&mut cluster) > 0);
    assert_eq!(retention_cycle(&mut cluster), 0);
}

#[test]
fn relief_just_after_retention_moves_no_replica_that_would_return() {
    for (count, percent) in [(21, 75), (22, 75), (21, 90), (21, 60)] {
        let mut cluster = TestCluster::new("ab")
            .disks(&[100, 900])
            .with(4, &vec![&[1][..]; count]);
        cluster.0.topics[0].leader_racks = vec!["a".into()];
        let rules = rules(LeaderRacks, None);
        cluster.scale(&[percent]);
        let deleted = cluster.sums(|partition, _| partition.regrowth_bytes)[0];
        cluster.0.brokers[0].directories[0].used_bytes = deleted;
        assert!(cluster.settle(&rules) > 0);
        assert!(cluster.sums(|partition, _| partition.bytes)[0] + deleted <= 75 * MB);
        cluster.0.brokers[0].directories[0].used_bytes = 0;
        assert_eq!(cluster.settle(&rules), 0, "{count} at {percent} %");
    }
}

#[test]
fn a_fenced_broker_is_fully_relieved_just_after_retention() {
    let mut cluster = TestCluster::new("--")
        .disks(&[100, 900])
        .with(4, &[&[1][..]; 25])
        .role(1, Full);
    cluster.scale(&[75]);
    cluster.settle(&rules(DiskSpace, None));
    assert_eq!(cluster.sums(|partition, _| partition.bytes / MB), [69, 6]);
}

#[test]
fn two_nearly_full_disks_do_not_relieve_each_other_in_turns() {
    let mut cluster = TestCluster::new("--")
        .disks(&[100; 2])
        .with(2, &[&[1][..]; 40])
        .with(2, &[&[2][..]; 35]);
    assert!(retention_cycle(&mut cluster) > 0);
    assert_eq!(retention_cycle(&mut cluster), 0);
}

#[test]
fn disks_within_one_partition_of_the_limit_do_not_trade_a_replica() {
    for (megabytes, count) in [(1, 80), (2, 40), (8, 10)] {
        let mut cluster = TestCluster::new("--")
            .disks(&[100; 2])
            .with(megabytes, &vec![&[1][..]; count])
            .with(megabytes, &vec![&[2][..]; count - 1]);
        assert_eq!(retention_cycle(&mut cluster), 0, "{megabytes} MB");
    }
}

#[test]
fn relief_that_gains_too_little_waits_for_growth_and_keeps_the_racks() {
    let mut cluster = TestCluster::new("aabb")
        .disks(&[100, 100, 900, 900])
        .with(2, &[&[1, 3][..]; 40])
        .with(2, &[&[2, 3][..]; 39]);
    cluster.0.brokers[0].directories[0].used_bytes = MB;
    assert_blocked(&cluster.plan(DiskSpace), "almost as full");
    let fenced = cluster.clone().role(1, Full);
    assert_eq!(targets(&fenced.plan(DiskSpace)), [[2, 3]]);
    cluster.0.brokers[0].directories[0].used_bytes = 2 * MB;
    assert_eq!(targets(&cluster.plan(DiskSpace)), [[2, 3]]);
}

#[test]
fn a_disk_whose_relief_has_stalled_takes_replicas_from_one_above_the_limit() {
    let mut cluster = TestCluster::new("--")
        .disks(&[100; 2])
        .with(2, &[&[1][..]; 37])
        .with(2, &[&[2][..]; 42]);
    let mut rules = rules(DiskSpace, None);
    let imbalances = cluster.plan(DiskSpace).imbalances;
    rules.active_imbalances = Some(imbalances.iter().map(|found| found.key).collect());
    cluster.settle(&rules);
    assert_eq!(cluster.sums(|partition, _| partition.bytes / MB), [78, 80]);
}

#[test]
fn a_broker_that_is_fenced_below_the_limit_may_use_the_margin_of_a_target() {
    let mut cluster = TestCluster::new("--")
        .disks(&[100; 2])
        .with(2, &[&[1][..]; 38])
        .with(2, &[&[2][..]; 36])
        .role(1, Full);
    cluster.settle(&rules(DiskSpace, None));
    assert_eq!(cluster.sums(|partition, _| partition.bytes / MB), [70, 78]);
}

#[test]
fn only_the_source_disk_justifies_using_the_margin_of_a_target() {
    let mut cluster = TestCluster::new("---")
        .disks(&[100; 3])
        .with(2, &[&[1, 3][..]; 41])
        .with(2, &[&[2][..]; 35])
        .role(3, Away);
    cluster.settle(&rules(DiskSpace, None));
    let megabytes = cluster.sums(|partition, _| partition.bytes / MB);
    assert_eq!(megabytes, [80, 72, 82]);
}

#[test]
fn a_move_needs_room_for_growth_and_cannot_use_space_that_is_not_yet_released() {
    let cluster = TestCluster::new("---")
        .disks(&[100; 3])
        .with(50, &[&[1]])
        .role(1, Leaving)
        .role(3, Away);
    let mut growing = cluster.clone();
    growing.partition(0).bytes_in = 31 * MB;
    assert_blocked(&growing.plan(Evacuation), "no room");
    let mut cluster = cluster.with(50, &[&[2]]).moving(1, &[3]);
    assert_blocked(&cluster.plan(Evacuation), "release disk space");
    cluster.finish(1);
    assert_eq!(targets(&cluster.plan(Evacuation)), [[2]]);
}

#[test]
fn rack_repair_moves_a_follower() {
    let cluster = TestCluster::new("aab").with(0, &[&[1, 2]]);
    assert_eq!(targets(&cluster.plan(DiskUsage)), [[1, 3]]);
}

#[test]
fn leader_racks_reorder_if_possible_and_win_over_leader_counts() {
    let mut cluster = TestCluster::new("abc").with(1, &[&[1, 3], &[1, 2]]);
    cluster.0.topics[0].leader_racks = vec!["d".into()];
    assert_blocked(&cluster.plan(LeaderRacks), "raudal.leader.racks");
    cluster.0.topics[0].leader_racks = vec!["c".into()];
    assert_eq!(cluster.settle(&rules(DiskUsage, None)), MB);
    assert_eq!(cluster.sums(|_, is_leader| is_leader.into()), [0, 0, 2]);
}
