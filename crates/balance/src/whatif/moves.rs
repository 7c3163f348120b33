//! Plans the moves that follow a change, and completes them in a copy of the model.

use std::collections::{BTreeMap, BTreeSet};

use types::{NodeId, TopicPartition};

use super::ForecastInput;
use super::projection::{self, add, is_measured, resize_replica};
use super::response::{MoveForecast, PartitionSample, ScenarioForecast};
use super::targets::FailureScope;
use crate::model::{BrokerModel, ClusterModel, PartitionModel, PlacementRole, ReplicaModel};
use crate::plan::plan;
use crate::steps::{BalanceGoal, BalancePlan, PlanRules, PlannedStep, StepAction, UnmetGoal};

/// The maximum number of steps that one scenario plans.
const STEPS_MAX: usize = 100_000;
const OBSTACLES_MAX: usize = 10;

/// Why replicas move.
#[derive(Clone, Copy, Debug)]
pub(super) enum MovePurpose<'a> {
    Healing(&'a FailureScope),
    Decommissioning(&'a BTreeSet<NodeId>),
    /// This goal and all earlier ones.
    Goals(BalanceGoal),
}

/// A scenario with the moves that follow the change from the input's model to `after`.
pub(super) fn scenario(
    input: &ForecastInput<'_>,
    after: &ClusterModel,
    purpose: MovePurpose<'_>,
) -> ScenarioForecast {
    let (last_goal, evacuated, failure) = match purpose {
        MovePurpose::Healing(scope) => (BalanceGoal::Evacuation, Some(&scope.nodes), Some(scope)),
        MovePurpose::Decommissioning(brokers) => (BalanceGoal::Evacuation, Some(brokers), None),
        MovePurpose::Goals(last_goal) => (last_goal, None, None),
    };
    let plan = plan(
        after,
        &PlanRules {
            steps_max: STEPS_MAX,
            ..input.settings.rules(last_goal)
        },
    );
    let mut settled = after.clone();
    let mut moves = complete_plan(input, &mut settled, &plan, failure);
    moves.obstacles = match evacuated {
        Some(brokers) => evacuation_obstacles(&settled, &plan, brokers),
        None => plan.unmet.iter().map(describe_unmet).collect(),
    };
    let omitted = moves.obstacles.len().saturating_sub(OBSTACLES_MAX);
    if omitted > 0 {
        moves.obstacles.truncate(OBSTACLES_MAX);
        moves
            .obstacles
            .push(format!("further obstacles: {omitted}"));
    }
    ScenarioForecast {
        moves: Some(moves),
        ..projection::scenario(input, after, &settled)
    }
}

fn describe_unmet(unmet: &UnmetGoal) -> String {
    let (goal, reason) = (unmet.goal.name(), &unmet.reason);
    match unmet.broker {
        Some(broker) => format!("{goal} on broker {broker}: {reason}"),
        None => format!("{goal}: {reason}"),
    }
}

/// Completes the planned steps and the ongoing reassignments, and counts what they copy.
fn complete_plan(
    input: &ForecastInput<'_>,
    model: &mut ClusterModel,
    plan: &BalancePlan,
    failure: Option<&FailureScope>,
) -> MoveForecast {
    let steps: BTreeMap<_, _> = plan
        .steps
        .iter()
        .map(|step| ((&*step.partition.topic, step.partition.partition), step))
        .collect();
    let (mut replicas, mut bytes) = (0, Some(0));
    let (mut sent, mut received) = (BTreeMap::new(), BTreeMap::new());
    for (topic, current) in model.topics.iter_mut().zip(&input.model.topics) {
        let registered = input.image.topic(&topic.name);
        for (partition, measured) in topic.partitions.iter_mut().zip(&current.partitions) {
            let Some(source) = partition.leader else {
                continue;
            };
            let step = steps.get(&(&*current.name, partition.index)).copied();
            let mut targets = complete_step(&mut model.brokers, partition, step);
            // The replicas of a failed disk that no other broker can take are copied to its replacement.
            let state = registered.and_then(|topic| topic.partition(partition.index));
            if let Some((scope, state)) = failure.zip(state) {
                let brokers = partition.replicas.iter().map(|replica| replica.broker);
                targets.extend(
                    brokers.filter(|id| !scope.nodes.contains(id) && scope.destroys(state, *id)),
                );
            }
            for target in targets {
                let size = is_measured(input.model, measured).then_some(partition.bytes);
                replicas += 1;
                add(&mut bytes, size);
                add(received.entry(target).or_insert(Some(0)), size);
                if !step
                    .is_some_and(|step| matches!(step.action, StepAction::MoveToDirectory { .. }))
                {
                    add(sent.entry(source).or_insert(Some(0)), size);
                }
            }
        }
    }
    let busiest = sent
        .into_values()
        .chain(received.into_values())
        .flatten()
        .max()
        .unwrap_or(0);
    let bytes_per_second = input.settings.bytes_per_second;
    MoveForecast {
        replicas,
        bytes,
        seconds: bytes.and(Some(busiest.div_ceil(bytes_per_second.max(1)))),
        bytes_per_second,
        is_truncated: plan.steps.len() >= STEPS_MAX,
        obstacles: Vec::new(),
    }
}

/// Completes the step, or else the ongoing reassignment. Returns the brokers that receive a copy.
fn complete_step(
    brokers: &mut [BrokerModel],
    partition: &mut PartitionModel,
    step: Option<&PlannedStep>,
) -> BTreeSet<NodeId> {
    let mut targets = BTreeSet::new();
    let assignment = match step {
        Some(PlannedStep {
            action: StepAction::MoveToDirectory { broker, directory },
            ..
        }) => {
            for replica in partition
                .replicas
                .iter_mut()
                .filter(|replica| replica.broker == *broker)
            {
                resize_replica(brokers, replica, 0);
                replica.directory = Some(*directory);
                resize_replica(brokers, replica, partition.bytes);
            }
            return BTreeSet::from([*broker]);
        }
        Some(step) => step.to.clone(),
        None if partition.is_reassigning() => {
            let staying = partition
                .replicas
                .iter()
                .filter(|replica| !replica.is_removing);
            staying.map(|replica| replica.broker).collect()
        }
        None => return targets,
    };
    let directories = match step.map(|step| &step.action) {
        Some(StepAction::Move { directories }) => directories.as_slice(),
        _ => &[],
    };
    for &broker in &assignment {
        if partition
            .replicas
            .iter()
            .all(|replica| replica.broker != broker)
        {
            let directory = directories
                .iter()
                .find(|(id, _)| *id == broker)
                .map(|(_, position)| *position);
            partition.replicas.push(ReplicaModel {
                broker,
                directory,
                is_adding: true,
                ..ReplicaModel::default()
            });
        }
    }
    for replica in &mut partition.replicas {
        if !assignment.contains(&replica.broker) {
            resize_replica(brokers, replica, 0);
        } else if replica.is_adding && !replica.is_in_sync {
            resize_replica(brokers, replica, partition.bytes);
            targets.insert(replica.broker);
        }
    }
    partition
        .replicas
        .retain(|replica| assignment.contains(&replica.broker));
    let is_up = |id: &NodeId| {
        brokers
            .iter()
            .any(|broker| broker.id == *id && !broker.is_down)
    };
    partition.leader = assignment.into_iter().find(is_up);
    targets
}

/// Why replicas remain on the `evacuated` brokers. Empty if none do.
fn evacuation_obstacles(
    settled: &ClusterModel,
    plan: &BalancePlan,
    evacuated: &BTreeSet<NodeId>,
) -> Vec<String> {
    let remaining = settled
        .brokers
        .iter()
        .filter(|broker| !matches!(broker.role, PlacementRole::Leaving | PlacementRole::Dead))
        .count();
    let mut wide_topics: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    let mut stranded = BTreeSet::new();
    for topic in &settled.topics {
        let (too_wide, others): (Vec<_>, Vec<_>) = topic
            .partitions
            .iter()
            .filter(|partition| {
                partition
                    .replicas
                    .iter()
                    .any(|replica| evacuated.contains(&replica.broker))
            })
            .partition(|partition| partition.replicas.len() > remaining);
        if let Some(factor) = too_wide
            .iter()
            .map(|partition| partition.replicas.len())
            .max()
        {
            wide_topics
                .entry(factor)
                .or_default()
                .push(topic.name.to_string());
        }
        stranded.extend(
            others
                .iter()
                .map(|partition| TopicPartition::new(topic.name.clone(), partition.index)),
        );
    }
    let mut obstacles = Vec::new();
    for (factor, mut names) in wide_topics {
        names.sort_by_key(|name| name.starts_with('_'));
        let count = names.len();
        let (noun, verb) = if count == 1 {
            ("topic", "has")
        } else {
            ("topics", "have")
        };
        let examples = PartitionSample { count, names }.examples();
        let plural = if remaining == 1 { "" } else { "s" };
        obstacles.push(format!(
            "{noun} {examples} {verb} replication factor {factor}, but {remaining} broker{plural} would remain"
        ));
    }
    if !stranded.is_empty() {
        if plan.steps.len() < STEPS_MAX {
            obstacles.push(format!(
                "{} cannot be reassigned",
                PartitionSample::of(&stranded).examples()
            ));
        }
        let unmet = plan.unmet.iter().filter(|unmet| {
            unmet
                .broker
                .is_none_or(|id| evacuated.contains(&NodeId(id)))
        });
        obstacles.extend(unmet.map(|unmet| unmet.reason.clone()));
    }
    obstacles
}
