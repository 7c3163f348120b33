//! Plans from the responses of brokers. The planner's own tests are in the `balance` crate.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use balance::model::PlacementRole::{Away, Open};
use balance::steps::BalanceGoal;
use client::admin::{LogDir, Reassignment, ReplicaSize};
use types::TopicPartition;

use super::BrokerInventory;
use super::placement::PlacementSnapshot;
use super::plan::{LocalPlan, assume_recovery, check_broker_count};
use crate::testing;

const GIB: i64 = 1 << 30;

/// Three brokers with disks of 100 GiB, and a topic whose partitions have 2 GiB each.
struct Fixture {
    now: PlacementSnapshot,
    inventory: BrokerInventory,
}

fn name(index: i32) -> TopicPartition {
    TopicPartition::new("t", index)
}

impl Fixture {
    fn new(used_gib: [i64; 3], replicas: &[&[i32]], down: &[i32], leaving: &[i32]) -> Self {
        let live = |ids: &&[i32]| {
            ids.iter()
                .copied()
                .filter(|id| !down.contains(id))
                .collect()
        };
        let isrs: Vec<Vec<i32>> = replicas.iter().map(live).collect();
        let partitions: Vec<_> = replicas
            .iter()
            .copied()
            .zip(isrs.iter().map(Vec::as_slice))
            .collect();
        let snapshot = testing::snapshot(down, vec![testing::topic("t", &partitions)]);
        let mut inventory = BrokerInventory::default();
        for (broker, used) in snapshot.cluster.brokers.iter().zip(used_gib) {
            let id = broker.broker.id;
            let logs = (0..).zip(replicas).filter(|(_, ids)| ids.contains(&id));
            let logs = logs.map(|(index, _)| ReplicaSize {
                partition: name(index),
                size_bytes: 2 * GIB,
                offset_lag: 0,
                is_future: false,
            });
            let dir = (!down.contains(&id)).then(|| LogDir {
                path: "/data".to_owned(),
                error: None,
                total_bytes: Some(100 * GIB),
                usable_bytes: Some((100 - used) * GIB),
                is_cordoned: false,
                replicas: logs.collect(),
            });
            inventory.add(broker, &[], dir.as_slice(), leaving.contains(&id));
        }
        let now = PlacementSnapshot {
            cluster: snapshot.topics,
            moving: BTreeMap::new(),
        };
        Self { now, inventory }
    }

    fn plan(&self, last_goal: BalanceGoal) -> LocalPlan {
        LocalPlan::new(
            &self.inventory.model(&self.now, |_| true),
            &self.inventory.settings,
            last_goal,
        )
    }

    fn resize(&self, factor: usize) -> Result<LocalPlan, String> {
        self.now.resize(
            [&name(0)],
            &self.inventory,
            NonZeroUsize::new(factor).expect("positive"),
        )
    }
}

fn targets(plan: &LocalPlan) -> Vec<Vec<i32>> {
    let mut targets: Vec<_> = plan
        .changes
        .iter()
        .map(|change| change.to.clone())
        .collect();
    targets.sort();
    targets
}

#[test]
fn a_broker_that_does_not_respond_gets_no_replicas_unless_none_responds() {
    let brokers = testing::snapshot(&[], Vec::new()).cluster.brokers;
    let dir = LogDir {
        path: "/data".to_owned(),
        error: None,
        total_bytes: None,
        usable_bytes: None,
        is_cordoned: false,
        replicas: Vec::new(),
    };
    for (dirs, second) in [(vec![dir], Away), (Vec::new(), Open)] {
        let responses = [(Vec::new(), dirs), (Vec::new(), Vec::new())];
        let inventory = BrokerInventory::of(&brokers, &responses, &[]);
        let roles: Vec<_> = inventory.brokers.iter().map(|broker| broker.role).collect();
        assert_eq!(roles, [Open, second]);
    }
}

#[test]
fn a_local_plan_avoids_a_disk_that_would_pass_the_limit() {
    let plan = Fixture::new([10, 79, 10], &[&[1], &[3]], &[], &[1]).plan(BalanceGoal::Evacuation);
    assert_eq!(targets(&plan), [[3]]);
    assert_eq!(plan.steps[&name(0)].bytes, 2 << 30);
    assert_eq!(plan.ignored_disk_percent, None);
}

#[test]
fn a_local_plan_balances_and_resizes_when_all_disks_are_above_the_limit() {
    let fixture = Fixture::new([93; 3], &[&[1], &[1], &[1]], &[], &[]);
    let plan = fixture.plan(BalanceGoal::DiskUsage);
    assert_eq!(targets(&plan), [[2], [3]]);
    assert_eq!(plan.ignored_disk_percent, Some(70));
    let near_limit = Fixture::new([75; 3], &[&[1], &[1], &[1]], &[], &[]);
    assert_eq!(
        targets(&near_limit.plan(BalanceGoal::DiskUsage)),
        [[2], [3]]
    );
    assert_eq!(fixture.resize(3).expect("a plan").changes[0].to.len(), 3);
}

#[test]
fn an_evacuation_may_pass_the_disk_limit_but_not_the_capacity() {
    let plan =
        |used| Fixture::new([10, 10, used], &[&[1, 2]], &[], &[2]).plan(BalanceGoal::Evacuation);
    assert_eq!(targets(&plan(90)), [[1, 3]]);
    assert_eq!(plan(99).changes, []);
    assert!(plan(99).evacuation_obstacle().is_some());
    assert!(Fixture::new([99; 3], &[&[1]], &[], &[]).resize(2).is_err());
}

#[test]
fn a_local_plan_balances_the_other_brokers_while_one_is_down() {
    let fixture = Fixture::new([10; 3], &[&[1, 3], &[1]], &[3], &[]);
    let plan = fixture.plan(BalanceGoal::DiskUsage);
    assert_eq!(targets(&plan), [[2]]);
    let caveats = plan.caveats(&fixture.inventory.brokers).join("; ");
    assert!(
        caveats.contains("broker 3 is down") && caveats.ends_with("as they are: 1"),
        "{caveats}"
    );
    assert_eq!(targets(&fixture.resize(3).expect("a plan")), [[1, 3, 2]]);
    assert_eq!(targets(&fixture.resize(1).expect("a plan")), [[1]]);
}

#[test]
fn resize_adds_replicas_to_an_offline_partition() {
    let plan = Fixture::new([10, 90, 10], &[&[3]], &[3], &[]).resize(2);
    assert_eq!(targets(&plan.expect("a plan")), [[3, 1]]);
}

#[test]
fn resize_replaces_a_replica_on_a_leaving_broker() {
    let plan = Fixture::new([10; 3], &[&[1, 2]], &[], &[2]).resize(2);
    assert_eq!(targets(&plan.expect("a plan")), [[1, 3]]);
}

#[test]
fn check_broker_count_counts_neither_leaving_brokers_nor_new_ones_that_are_down() {
    let Fixture { now, inventory } = Fixture::new([10; 3], &[&[1, 2]], &[3], &[2]);
    let error = check_broker_count(&inventory.model(&now, |_| true)).expect_err("one broker");
    assert_eq!((error.replica_count, error.broker_count), (2, 1));
}

#[test]
fn a_local_plan_leaves_an_ongoing_reassignment_alone() {
    let mut fixture = Fixture::new([10; 3], &[&[2, 1]], &[], &[1]);
    let moving = Reassignment {
        partition: name(0),
        replicas: vec![2, 1],
        adding: vec![2],
        removing: vec![1],
    };
    fixture.now.moving.insert(name(0), moving);
    assert_eq!(fixture.plan(BalanceGoal::Evacuation).changes, []);
}

#[test]
fn assume_recovery_evacuates_offline_and_under_replicated_partitions() {
    let Fixture { now, inventory } = Fixture::new([10; 3], &[&[1], &[1, 3]], &[1, 3], &[1]);
    let mut model = inventory.model(&now, |_| true);
    assume_recovery(&mut model);
    let plan = LocalPlan::new(&model, &inventory.settings, BalanceGoal::Evacuation);
    assert_eq!(targets(&plan), [vec![2], vec![2, 3]]);
}

#[test]
fn a_plan_for_topics_does_not_relieve_a_disk_that_other_topics_fill() {
    let Fixture { now, inventory } = Fixture::new([85, 10, 10], &[&[1], &[2], &[3]], &[], &[]);
    let plan = LocalPlan::for_topics(&inventory.model(&now, |_| true), &inventory.settings);
    assert_eq!(plan.changes, []);
}

#[test]
fn each_kind_of_plan_reports_a_violation_of_the_disk_limit() {
    for (used, is_violated) in [(78, false), (79, true), (99, true)] {
        let fixture = Fixture::new([90, 10, used], &[&[1, 2]], &[], &[2]);
        let Fixture { now, inventory } = &fixture;
        let plans = [
            fixture.plan(BalanceGoal::Evacuation),
            LocalPlan::for_topics(&inventory.model(now, |_| true), &inventory.settings),
        ];
        for plan in plans.into_iter().chain(fixture.resize(2)) {
            let violation = plan.disk_limit_violation(&inventory.settings);
            assert_eq!(violation.is_some(), is_violated, "{used}: {violation:?}");
        }
    }
}
