//! Describes a plan and the state of the balancer for `kcli` and the console.

use std::collections::BTreeMap;

use types::NodeId;

use super::ongoing::progress;
use super::{Balancer, BalancerInput, is_active};
use crate::model::{
    BrokerModel, ClusterModel, DirectoryModel, PartitionMobility, PartitionModel, ReplicaModel,
};
use crate::queries::{
    BalanceStatus, BrokerBalance, DirectoryBalance, LISTED_MAX, OngoingMove, StepDescription,
    StepKind,
};
use crate::settings::{BalanceMode, BalanceSettings};
use crate::steps::{BalanceGoal, BalancePlan, ImbalanceKey, PlannedStep, StepAction};

impl Balancer {
    /// Computes the complete plan, and describes it with the ongoing moves. It visits all partitions.
    #[must_use]
    pub fn status(&self, input: &BalancerInput<'_>) -> BalanceStatus {
        let assessment = self.assess(input);
        let mut model = self.model_of(input, &assessment);
        let plan = self.preview(input, &model, &assessment);
        let mut status = describe_plan(&model, &plan, input.settings);
        // The planner skips partitions that are cooling down, so an empty plan alone does not mean balance.
        if status.step_count == 0 && status.move_count == 0 && end_cooldowns(&mut model) {
            let count = self.preview(input, &model, &assessment).steps.len();
            if count > 0 {
                let cooldown = input.settings.cooldown();
                status.waiting.push(format!("{count} step(s) concern partitions that were changed less than {cooldown:?} ago"));
            }
        }
        // A dead broker that this mode does not heal can block an evacuation that the preview completes.
        if assessment.has_evacuation && input.settings.mode < BalanceMode::Heal {
            self.apply_mode(input, &mut model);
            let rules = self.rules(input, BalanceGoal::Evacuation);
            let mut unmet = crate::plan::plan(&model, &rules).unmet;
            unmet.retain(|goal| !status.unmet.contains(goal));
            status.unmet.extend(unmet);
        }
        status.unmet.extend(assessment.storm);
        status.unmet.extend(self.stalled_move(input));
        status.waiting.splice(0..0, assessment.waiting);
        status.waiting.extend(self.failed_disks.waiting(input));
        let is_young = |key| {
            !is_active(
                key,
                self.imbalanced_since
                    .get(&key)
                    .copied()
                    .unwrap_or(input.now),
                input,
            )
        };
        let young = plan
            .imbalances
            .iter()
            .find(|imbalance| imbalance.is_above_start && is_young(imbalance.key));
        if let Some(imbalance) = young.filter(|_| input.settings.mode != BalanceMode::Off) {
            let (quantity, id) = match imbalance.key {
                ImbalanceKey::LeaderTraffic(id) => ("leader traffic", id),
                ImbalanceKey::BytesIn(id) => ("produce rate", id),
                ImbalanceKey::DiskSpace(id, _) | ImbalanceKey::DiskUsage(id, _) => {
                    ("disk usage", id)
                }
            };
            let delay = input.settings.imbalance_delay();
            status.waiting.push(format!(
                "the {quantity} of broker {id} is above the mean, but not yet for {delay:?}"
            ));
        }
        for ongoing in &mut status.moves {
            self.add_details(input, ongoing);
        }
        status
    }

    fn add_details(&self, input: &BalancerInput<'_>, ongoing: &mut OngoingMove) -> Option<()> {
        let key = (input.image.topic(&ongoing.topic)?.id(), ongoing.partition);
        if ongoing.directory.is_some() {
            let load = input.loads.brokers.get(&NodeId(*ongoing.to.first()?))?;
            ongoing.copied_bytes = load.replicas.get(&key)?.future?.1;
        } else if input.image.partition(key.0, key.1)?.is_moved_by_balancer {
            ongoing.reason.clone_from(&self.recent.get(&key)?.reason);
        }
        Some(())
    }
}

/// Returns whether any partition was cooling down.
fn end_cooldowns(model: &mut ClusterModel) -> bool {
    let mut has_any = false;
    for partition in model
        .topics
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions)
    {
        if partition.mobility == PartitionMobility::CoolingDown {
            (partition.mobility, has_any) = (PartitionMobility::Free, true);
        }
    }
    has_any
}

/// Describes the model and a plan for it.
#[must_use]
pub fn describe_plan(
    model: &ClusterModel,
    plan: &BalancePlan,
    settings: &BalanceSettings,
) -> BalanceStatus {
    let mut status = BalanceStatus {
        mode: settings.mode,
        disk_percent: settings.disk_percent,
        bytes_per_second: settings.bytes_per_second,
        steps: plan
            .steps
            .iter()
            .take(LISTED_MAX)
            .map(|step| describe_step(model, step))
            .collect(),
        step_count: plan.steps.len(),
        step_bytes: plan.steps.iter().map(|step| step.bytes).sum(),
        unmet: plan.unmet.clone(),
        ..BalanceStatus::default()
    };
    let mut brokers: BTreeMap<_, _> = model
        .brokers
        .iter()
        .map(|broker| (broker.id, describe_broker(broker)))
        .collect();
    for topic in &model.topics {
        for partition in &topic.partitions {
            status.pinned_count += usize::from(partition.mobility == PartitionMobility::Pinned);
            for replica in &partition.replicas {
                if let Some(broker) = brokers.get_mut(&replica.broker) {
                    broker.replicas += 1;
                    broker.bytes += replica.bytes;
                }
            }
            if let Some(leader) = partition.leader.and_then(|id| brokers.get_mut(&id)) {
                leader.leaders += 1;
                leader.bytes_in += partition.bytes_in;
                leader.bytes_out += partition.bytes_out;
            }
            for ongoing in moves_of(model, &topic.name, partition) {
                status.move_count += 1;
                if status.moves.len() < LISTED_MAX {
                    status.moves.push(ongoing);
                }
            }
        }
    }
    let lagging = model
        .topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .filter(|partition| {
            partition
                .replicas
                .iter()
                .any(|replica| !replica.is_in_sync && !replica.is_adding)
        })
        .count();
    if lagging > 0 {
        status
            .waiting
            .push(format!("{lagging} partition(s) are under-replicated"));
    }
    status.brokers = brokers.into_values().collect();
    status
}

fn describe_broker(broker: &BrokerModel) -> BrokerBalance {
    let directories = broker.directories.iter().map(|directory| DirectoryBalance {
        path: directory.path.clone(),
        capacity_bytes: directory.capacity_bytes,
        used_bytes: directory.used_bytes,
        is_cordoned: directory.is_cordoned,
    });
    BrokerBalance {
        id: broker.id.0,
        rack: broker.rack.as_deref().map(str::to_owned),
        role: broker.role,
        bytes_out: broker.follower_bytes_out,
        directories: directories.collect(),
        ..BrokerBalance::default()
    }
}

fn describe_step(model: &ClusterModel, step: &PlannedStep) -> StepDescription {
    let [mut from, mut to] = [&step.from, &step.to].map(|ids| ids.iter().map(|id| id.0).collect());
    let (kind, target) = match step.action {
        StepAction::Reorder => (StepKind::Reorder, None),
        StepAction::Move { .. } => (StepKind::Move, None),
        StepAction::Cancel => (StepKind::Cancel, None),
        StepAction::MoveToDirectory {
            broker,
            directory: position,
        } => {
            (from, to) = (vec![broker.0], vec![broker.0]);
            (
                StepKind::MoveToDirectory,
                directory(model, broker, position),
            )
        }
    };
    StepDescription {
        topic: step.partition.topic.to_string(),
        partition: step.partition.partition,
        kind,
        from,
        to,
        directory: target.map(|target| target.path.clone()),
        goal: step.goal,
        reason: step.reason.clone(),
        bytes: step.bytes,
    }
}

fn moves_of(
    model: &ClusterModel,
    topic: &str,
    partition: &PartitionModel,
) -> impl Iterator<Item = OngoingMove> {
    let started = move |reason: &str| OngoingMove {
        topic: topic.to_owned(),
        partition: partition.index,
        reason: reason.to_owned(),
        ..OngoingMove::default()
    };
    let brokers = |is_listed: fn(&&ReplicaModel) -> bool| {
        partition
            .replicas
            .iter()
            .filter(is_listed)
            .map(|replica| replica.broker.0)
            .collect()
    };
    let reassignment = partition.is_reassigning().then(|| {
        let (bytes, copied_bytes) = progress(partition);
        let reason = if partition.is_moved_by_balancer {
            "started by the balancer"
        } else {
            "not started by the balancer"
        };
        OngoingMove {
            from: brokers(|replica| replica.is_removing),
            to: brokers(|replica| replica.is_adding),
            bytes,
            copied_bytes,
            ..started(reason)
        }
    });
    let between_directories = partition.replicas.iter().filter_map(move |replica| {
        let target = directory(model, replica.broker, replica.future_directory?)?;
        Some(OngoingMove {
            from: vec![replica.broker.0],
            to: vec![replica.broker.0],
            directory: Some(target.path.clone()),
            bytes: replica.bytes,
            ..started("a move between log directories")
        })
    });
    reassignment.into_iter().chain(between_directories)
}

pub(super) fn directory(
    model: &ClusterModel,
    broker: NodeId,
    position: u16,
) -> Option<&DirectoryModel> {
    let broker = model.brokers.iter().find(|known| known.id == broker)?;
    broker.directories.get(usize::from(position))
}
