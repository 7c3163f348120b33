//! The safety rules that every plan in these tests is checked against.

use std::collections::BTreeSet;

use balance::model::{BrokerModel, ClusterModel, PartitionMobility, PartitionModel, PlacementRole};
use balance::steps::{BalanceGoal, BalancePlan, PlanRules, PlannedStep, StepAction};
use types::NodeId;

fn broker(model: &ClusterModel, id: NodeId) -> &BrokerModel {
    model
        .brokers
        .iter()
        .find(|broker| broker.id == id)
        .expect("a listed broker")
}

pub(crate) fn rack_count(model: &ClusterModel, brokers: &[NodeId]) -> usize {
    brokers
        .iter()
        .map(|id| &broker(model, *id).rack)
        .collect::<BTreeSet<_>>()
        .len()
}

/// Checks a step against the partition before it.
pub(crate) fn check_step(model: &ClusterModel, partition: &PartitionModel, step: &PlannedStep) {
    assert_eq!(
        step.to.iter().collect::<BTreeSet<_>>().len(),
        step.from.len(),
        "{step:?}"
    );
    assert!(
        !partition.is_reassigning() || partition.is_moved_by_balancer,
        "{step:?}"
    );
    let last_goal = match partition.mobility {
        PartitionMobility::Free => BalanceGoal::DiskUsage,
        PartitionMobility::CoolingDown => BalanceGoal::LeaderRacks,
        PartitionMobility::Pinned => BalanceGoal::Evacuation,
    };
    assert!(step.goal <= last_goal, "{step:?}");
    if let StepAction::MoveToDirectory { broker: id, .. } = step.action {
        assert_eq!(step.from, step.to);
        assert!(partition.leader.is_some() || broker(model, id).role == PlacementRole::Full);
        return;
    }
    assert!(partition.leader.is_some(), "{step:?}");
    if step.goal > BalanceGoal::DiskSpace {
        assert!(
            rack_count(model, &step.to) >= rack_count(model, &step.from),
            "{step:?}"
        );
    }
    for replica in partition
        .replicas
        .iter()
        .filter(|replica| !step.to.contains(&replica.broker))
    {
        if replica.is_adding {
            assert!(!replica.is_in_sync && !replica.is_eligible, "{step:?}");
        } else if !replica.is_removing && !replica.is_lost {
            let source = model
                .brokers
                .iter()
                .find(|broker| broker.id == replica.broker);
            assert!(
                source.is_none_or(|source| source.role != PlacementRole::Away),
                "{step:?}"
            );
        }
    }
    let must_be_in_sync = match step.action {
        StepAction::Cancel => &[],
        StepAction::Reorder => &step.to[..1],
        _ => &step.to[..],
    };
    for id in must_be_in_sync {
        match partition
            .replicas
            .iter()
            .find(|replica| replica.broker == *id)
        {
            Some(_) if step.goal <= BalanceGoal::DiskSpace => {}
            Some(replica) => assert!(replica.is_in_sync || replica.is_adding, "{step:?}"),
            None => assert_eq!(broker(model, *id).role, PlacementRole::Open, "{step:?}"),
        }
    }
}

/// Checks the disks of a cluster in which all steps have started and nothing has been deleted.
pub(crate) fn check_plan(started: &ClusterModel, rules: &PlanRules, plan: &BalancePlan) {
    let partitions: BTreeSet<_> = plan.steps.iter().map(|step| &step.partition).collect();
    assert_eq!(partitions.len(), plan.steps.len());
    let targets = plan.steps.iter().flat_map(|step| match &step.action {
        StepAction::Move { directories } => directories.clone(),
        StepAction::MoveToDirectory { broker, directory } => vec![(*broker, *directory)],
        StepAction::Reorder | StepAction::Cancel => Vec::new(),
    });
    for (id, position) in targets.collect::<BTreeSet<_>>() {
        let directories = &broker(started, id).directories;
        let target = &directories[usize::from(position)];
        let is_shared = |other: u16| {
            other == position
                || (target.file_system.is_some()
                    && directories[usize::from(other)].file_system == target.file_system)
        };
        let mut peak = target.used_bytes + target.deleted_bytes;
        for partition in started.topics.iter().flat_map(|topic| &topic.partitions) {
            for replica in partition
                .replicas
                .iter()
                .filter(|replica| replica.broker == id)
            {
                if replica
                    .future_directory
                    .or(replica.directory.filter(|_| replica.is_adding))
                    .is_some_and(is_shared)
                {
                    peak += partition.bytes
                        + partition.bytes_in * partition.bytes / rules.bytes_per_second;
                }
            }
        }
        assert!(!target.is_cordoned);
        assert!(
            peak * 100 <= target.capacity_bytes * u64::from(rules.disk_percent),
            "broker {id} reaches {peak}: {target:?}"
        );
    }
}
