//! Properties of plans for generated clusters with unequal racks, unequal disks and skewed load.

use balance::model::{PartitionMobility, PlacementRole};
use balance::steps::BalanceGoal::{DiskUsage, Evacuation};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};

use super::cluster::{MB, TestCluster, rules};
use super::invariants::rack_count;

fn assignment(brokers: usize) -> impl Strategy<Value = Vec<i32>> {
    subsequence((1..).take(brokers).collect::<Vec<i32>>(), 1..=3).prop_shuffle()
}

/// Healthy clusters with one disk for each broker, whose size is between `megabytes` and three times that.
fn clusters(megabytes: u64) -> impl Strategy<Value = TestCluster> {
    "[aabc]{4,7}".prop_flat_map(move |racks| {
        let partition = (0..3_usize, 0..10_u64, 0..10_u64, assignment(racks.len()));
        (
            vec(partition, 1..40),
            vec(megabytes..megabytes * 3, racks.len()),
            any::<bool>(),
        )
            .prop_map(move |(partitions, disks, names_racks)| {
                let mut cluster = TestCluster::new(&racks).disks(&disks);
                for (topic, size, heat, replicas) in partitions {
                    let partition = cluster.add(topic, size * size * MB, &replicas);
                    partition.bytes_in = heat.pow(3) * 4000;
                    partition.bytes_out = partition.bytes_in * (size % 3);
                }
                cluster.0.topics[0]
                    .leader_racks
                    .extend(names_racks.then(|| "a".into()));
                cluster
            })
    })
}

/// Clusters with tight disks, in which brokers fail while moves are ongoing.
fn troubled_clusters() -> impl Strategy<Value = TestCluster> {
    let role = select(
        &[
            PlacementRole::Away,
            PlacementRole::Full,
            PlacementRole::Leaving,
            PlacementRole::Dead,
        ][..],
    );
    let faults = vec((1..=4, role, any::<bool>()), 0..3);
    (
        clusters(250),
        vec(100..600_u64, 0..4),
        vec(0..16, 40),
        faults,
        0..3_usize,
        proptest::option::of(1..=4),
    )
        .prop_map(
            |(cluster, second_disks, dice, faults, slots, failed_disk)| {
                let mut cluster = cluster.disks(&second_disks);
                cluster.0.topics[0].is_internal = dice[0] < 6;
                for (broker, die) in cluster.0.brokers.iter_mut().zip(dice.iter().rev()) {
                    match die {
                        0 => broker.directories[0].is_cordoned = true,
                        1 => broker.directories[0].deleted_bytes = 100 * MB,
                        2..5 => {
                            broker.directories[0].file_system = Some(1);
                            broker.directories.push(broker.directories[0].clone());
                        }
                        _ => {}
                    }
                }
                cluster.start(&rules(DiskUsage, Some(slots)));
                for (partition, die) in cluster.partitions_mut().zip(dice) {
                    match (die, partition.replicas.get_mut(1)) {
                        (0, _) => partition.mobility = PartitionMobility::Pinned,
                        (1, _) => partition.mobility = PartitionMobility::CoolingDown,
                        (2, _) => partition.is_moved_by_balancer = false,
                        (5 | 6, _) => {
                            partition.min_isr = partition
                                .replicas
                                .iter()
                                .filter(|replica| !replica.is_adding)
                                .count();
                        }
                        (3 | 4, Some(replica)) => {
                            (replica.is_in_sync, replica.is_eligible) = (false, die == 4);
                        }
                        _ => {}
                    }
                }
                if let Some(id) = failed_disk {
                    cluster = cluster.lose_disk(id);
                }
                for (id, role, is_down) in faults {
                    cluster = if is_down || role == PlacementRole::Dead {
                        cluster.down(id, role)
                    } else {
                        cluster.role(id, role)
                    };
                }
                cluster
            },
        )
}

/// Tries every assignment of the replicas of broker 4 to the free space of the other three.
fn can_evacuate(partitions: &[(u64, Vec<i32>)], free: &[u64]) -> bool {
    let Some(((size, replicas), rest)) = partitions.split_first() else {
        return true;
    };
    (1..=3).enumerate().any(|(position, id)| {
        let mut free = free.to_vec();
        if replicas.contains(&id) || free[position] < *size {
            return false;
        }
        free[position] -= size;
        can_evacuate(rest, &free)
    })
}

proptest! {
    #[test]
    fn plan_keeps_the_invariants_and_comes_to_rest_after_faults(
        mut cluster in troubled_clusters(),
        slots in proptest::option::of(1..4_usize),
    ) {
        cluster.settle(&rules(DiskUsage, slots));
        let unmet = cluster.plan(Evacuation).unmet;
        for (broker, replicas) in cluster.0.brokers.iter().zip(cluster.sums(|_, _| 1)) {
            if matches!(broker.role, PlacementRole::Leaving | PlacementRole::Dead) {
                let is_reported = unmet.iter().any(|unmet| unmet.broker == Some(broker.id.0));
                prop_assert_eq!(replicas > 0, is_reported);
            }
        }
    }

    #[test]
    fn plan_heals_each_online_partition_despite_a_second_fault(
        partitions in vec(assignment(5), 1..20),
        second in select(&[None, Some(PlacementRole::Away), Some(PlacementRole::Dead)][..]),
        slots in proptest::option::of(1..4_usize),
    ) {
        let mut cluster = TestCluster::new("aabbc").disks(&[1000; 5]);
        for replicas in partitions {
            cluster.add(0, MB, &replicas);
        }
        let cluster = cluster.down(1, PlacementRole::Dead);
        let mut cluster = match second {
            Some(role) => cluster.down(2, role),
            None => cluster.lose_disk(2),
        };
        cluster.settle(&rules(Evacuation, slots));
        let online = cluster.partitions().filter(|partition| partition.leader.is_some());
        for replica in online.flat_map(|partition| &partition.replicas) {
            let may_return = replica.broker.0 == 2 && second == Some(PlacementRole::Away);
            prop_assert!(replica.is_in_sync || may_return);
        }
    }

    #[test]
    fn plan_comes_to_rest_while_sizes_rise_and_fall(
        mut cluster in clusters(250),
        phases in vec(vec(30..=100_u64, 1..5), 2..5),
        slots in proptest::option::of(1..4_usize),
    ) {
        let is_at_rest = (0..20).any(|_| {
            let (mut copied, mut is_critical) = (0, false);
            for percents in &phases {
                cluster.scale(percents);
                let mut disks = cluster.model().brokers.into_iter().flat_map(|broker| broker.directories);
                is_critical |= disks.any(|disk| disk.used_bytes * 10 > disk.capacity_bytes * 9);
                copied += cluster.settle(&rules(DiskUsage, slots));
            }
            // A disk that is about to fill takes any room, so such a cluster is too small to rest.
            if is_critical && copied > 0 {
                for broker in &mut cluster.0.brokers {
                    broker.directories[0].capacity_bytes += 30 * MB;
                }
            }
            copied == 0
        });
        prop_assert!(is_at_rest);
    }

    #[test]
    fn plan_comes_to_rest_with_few_slots(mut cluster in clusters(800), slots in 1..4_usize) {
        cluster.settle(&rules(DiskUsage, Some(slots)));
        prop_assert_eq!(cluster.plan(DiskUsage).steps, []);
    }

    #[test]
    fn a_complete_plan_spreads_racks_and_leaves_nothing_for_the_next(
        cluster in clusters(3000),
        role in select(&[PlacementRole::Open, PlacementRole::Leaving][..]),
    ) {
        let mut cluster = cluster.role(1, role);
        cluster.start(&rules(DiskUsage, None));
        prop_assert_eq!(cluster.plan(DiskUsage).steps, [], "while the moves are ongoing");
        cluster.finish(1);
        prop_assert_eq!(cluster.plan(DiskUsage).steps, []);
        let open = cluster.0.brokers.iter().filter(|broker| broker.role == PlacementRole::Open);
        let open: Vec<_> = open.map(|broker| broker.id).collect();
        for partition in cluster.partitions() {
            let brokers: Vec<_> = partition.replicas.iter().map(|replica| replica.broker).collect();
            prop_assert!(brokers.iter().all(|id| open.contains(id)));
            let possible = rack_count(&cluster.0, &open).min(brokers.len());
            prop_assert_eq!(rack_count(&cluster.0, &brokers), possible);
        }
    }

    #[test]
    fn plan_evens_out_replicas_and_leaders_of_unknown_size(
        partitions in vec((0..4_usize, subsequence(vec![1, 2, 3, 4, 5], 3)), 1..50),
    ) {
        let mut cluster = TestCluster::new("------");
        for (topic, replicas) in partitions {
            cluster.add(topic, 0, &replicas);
        }
        cluster.start(&rules(DiskUsage, None));
        cluster.finish(1);
        let is_even = |sums: Vec<u64>| sums.iter().all(|a| sums.iter().all(|b| *a <= b + 1));
        prop_assert!(is_even(cluster.sums(|_, _| 1)));
        prop_assert!(is_even(cluster.sums(|_, is_leader| is_leader.into())));
        for topic in cluster.0.topics.clone() {
            cluster.0.topics = vec![topic];
            prop_assert!(is_even(cluster.sums(|_, _| 1)));
        }
    }

    #[test]
    fn plan_reports_no_room_exactly_if_an_exhaustive_search_finds_none(
        racks in "[abc]{4}",
        partitions in vec((1..30_u64, subsequence(vec![1, 2, 3], 0..=2)), 8),
        slack in vec(0..12_u64, 3),
    ) {
        let total: u64 = partitions.iter().map(|(size, _)| size).sum();
        let free: Vec<u64> = slack.iter().map(|slack| total / 3 + slack).collect();
        let mut cluster = TestCluster::new(&racks).disks(&[1000; 4]).role(4, PlacementRole::Leaving);
        for (size, others) in &partitions {
            cluster.add(0, size * MB, &[&others[..], &[4]].concat());
        }
        for ((id, free), used) in (1..).zip(&free).zip(cluster.sums(|partition, _| partition.bytes)) {
            cluster.broker(id).directories[0].used_bytes = (800 - free) * MB - used;
        }
        let plan = cluster.plan(Evacuation);
        let is_possible = can_evacuate(&partitions, &free);
        prop_assert_eq!((plan.unmet.is_empty(), plan.steps.len() == 8), (is_possible, is_possible));
    }
}
