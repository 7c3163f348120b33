//! Turns the edited partitions into steps, and selects those that may start now.

use std::collections::{BTreeMap, BTreeSet};

use types::NodeId;

use super::disks::is_empty;
use super::layout::{EditCause, Layout};
use crate::model::{PartitionModel, ReplicaModel};
use crate::steps::{BalanceGoal, PlannedStep, StepAction, TargetDiskUsage};

pub(super) fn steps(layout: &Layout<'_>) -> Vec<PlannedStep> {
    let partitions = layout.partitions.iter().enumerate();
    let mut edited: Vec<_> = partitions
        .filter_map(|(partition, planned)| Some((partition, planned.cause.as_deref()?)))
        .collect();
    edited.sort_by_cached_key(|(partition, cause)| {
        let model = layout.partitions[*partition].model;
        let urgency = match cause.goal {
            BalanceGoal::Evacuation if model.is_reassigning() => (0, 0),
            BalanceGoal::Evacuation => (
                brokers(model, |replica| replica.is_in_sync).len(),
                model.bytes,
            ),
            BalanceGoal::RackSpread | BalanceGoal::LeaderRacks => (0, model.bytes),
            // The other goals choose each edit in view of the ones before it.
            _ => (0, 0),
        };
        (
            cause.goal.min(BalanceGoal::LeaderTraffic),
            urgency,
            cause.sequence,
        )
    });
    let mut slots = layout
        .rules
        .moves_per_broker
        .map(|limit| MoveSlots::new(layout, limit));
    let mut steps = Vec::new();
    let mut postponed = PostponedLoad::default();
    for group in edited.chunk_by(|left, right| left.1.sequence == right.1.sequence) {
        let mut group: Vec<_> = group
            .iter()
            .filter_map(|(partition, cause)| Some((*partition, step(layout, *partition, cause)?)))
            .collect();
        if steps.len() + group.len() > layout.rules.steps_max {
            break;
        }
        if !group.iter().any(|(_, step)| postponed.is_assumed_by(step))
            && slots
                .as_mut()
                .is_none_or(|slots| slots.admit(layout, &mut group))
        {
            steps.extend(group.into_iter().map(|(_, step)| step));
        } else {
            group.iter().for_each(|(_, step)| postponed.add(step));
        }
    }
    steps
}

pub(super) fn fullest_target(layout: &Layout<'_>) -> Option<TargetDiskUsage> {
    let partitions = layout.partitions.iter().enumerate();
    let disk = partitions
        .filter(|(_, planned)| planned.cause.is_some())
        .flat_map(|(partition, planned)| {
            let sites = planned.sites.iter();
            sites.filter(move |site| layout.is_new(partition, **site))
        })
        .filter_map(|site| Some(&layout.disks[layout.disk_of(*site)?]))
        .max_by_key(|disk| disk.peak_percent())?;
    Some(TargetDiskUsage {
        percent: disk.peak_percent()?,
        broker: layout.brokers[disk.broker].id,
        path: disk.model.path.clone(),
    })
}

fn brokers(model: &PartitionModel, is_selected: impl Fn(&ReplicaModel) -> bool) -> Vec<NodeId> {
    model
        .replicas
        .iter()
        .filter(|replica| is_selected(replica))
        .map(|replica| replica.broker)
        .collect()
}

/// The difference between the model and the layout, or `None` if the edits cancel out.
fn step(layout: &Layout<'_>, partition: usize, cause: &EditCause) -> Option<PlannedStep> {
    let planned = &layout.partitions[partition];
    let from = brokers(planned.model, |replica| !replica.is_adding);
    let to: Vec<NodeId> = planned
        .brokers()
        .map(|broker| layout.brokers[broker].id)
        .collect();
    let copies = || {
        planned
            .sites
            .iter()
            .filter(|site| layout.is_new(partition, **site))
    };
    let mut directories =
        copies().filter_map(|site| Some((layout.brokers[site.broker].id, site.directory?)));
    let action = if from.len() != to.len() || to.iter().any(|id| !from.contains(id)) {
        StepAction::Move {
            directories: directories.collect(),
        }
    } else if planned.model.is_reassigning() {
        StepAction::Cancel
    } else if let Some((broker, directory)) = directories.next() {
        StepAction::MoveToDirectory { broker, directory }
    } else if from.first() != to.first() {
        StepAction::Reorder
    } else {
        return None;
    };
    let bytes = planned.model.bytes.saturating_mul(copies().count() as u64);
    Some(PlannedStep {
        partition: layout.name(partition),
        from,
        to,
        action,
        goal: cause.goal,
        reason: cause.reason.clone(),
        bytes,
    })
}

/// The brokers whose load differs from the layout's because steps were postponed.
#[derive(Default)]
struct PostponedLoad {
    lighter: BTreeSet<NodeId>,
    heavier: BTreeSet<NodeId>,
}

impl PostponedLoad {
    fn add(&mut self, step: &PlannedStep) {
        self.lighter.extend(gainers(step, &step.from, &step.to));
        self.heavier.extend(gainers(step, &step.to, &step.from));
    }

    /// Whether a levelling step may be an improvement only after the postponed ones. The next round could undo it.
    fn is_assumed_by(&self, step: &PlannedStep) -> bool {
        step.goal > BalanceGoal::LeaderRacks
            && (gainers(step, &step.from, &step.to).any(|id| self.heavier.contains(&id))
                || gainers(step, &step.to, &step.from).any(|id| self.lighter.contains(&id)))
    }
}

/// The brokers that gain the leadership, or a replica on one of their disks, between two assignments of a step.
fn gainers(
    step: &PlannedStep,
    before: &[NodeId],
    after: &[NodeId],
) -> impl Iterator<Item = NodeId> {
    after.iter().copied().filter(|id| match step.action {
        StepAction::MoveToDirectory { broker, .. } => broker == *id,
        _ => !before.contains(id) || (after[0] == *id && before[0] != *id),
    })
}

/// The limits on concurrent steps.
struct MoveSlots {
    limit: usize,
    used: BTreeMap<NodeId, usize>,
    /// Whether a partition of an internal topic is about to change its leader, which reloads a coordinator.
    is_coordinator_moving: bool,
}

impl MoveSlots {
    /// Counts the ongoing moves that are copying data. A blocked move holds no slot, because it may never complete.
    fn new(layout: &Layout<'_>, limit: usize) -> Self {
        let mut slots = Self {
            limit,
            used: BTreeMap::new(),
            is_coordinator_moving: false,
        };
        for (partition, planned) in layout
            .partitions
            .iter()
            .enumerate()
            .filter(|(_, planned)| planned.is_busy)
        {
            let model = planned.model;
            let mut involved = brokers(model, |replica| replica.future_directory.is_some());
            let copying = brokers(model, |replica| {
                let broker = layout.broker(replica.broker);
                replica.is_adding
                    && !replica.is_in_sync
                    && !broker.model.is_down
                    && !broker.is_full()
            });
            if let Some(leader) = model.leader
                && !copying.is_empty()
                && planned.cause.is_none()
            {
                let removed = brokers(model, |replica| replica.is_removing);
                let changes_leader =
                    removed.contains(&leader) || copying.contains(&model.replicas[0].broker);
                slots.is_coordinator_moving |= changes_leader
                    && layout.topic_of(partition).model.is_internal
                    && layout.can_complete(partition);
                involved.extend(participants(layout, model, copying, removed));
            }
            if takes_slot(layout, model) {
                slots.take(involved);
            }
        }
        slots
    }

    fn take(&mut self, brokers: Vec<NodeId>) {
        for broker in brokers {
            *self.used.entry(broker).or_default() += 1;
        }
    }

    /// Takes the slots for one step or for both halves of a swap, if they are free.
    fn admit(&mut self, layout: &Layout<'_>, group: &mut [(usize, PlannedStep)]) -> bool {
        let mut involved = Vec::new();
        let mut is_coordinator_moving = self.is_coordinator_moving;
        for (partition, step) in group {
            let model = layout.partitions[*partition].model;
            if let Some(leader) = model.leader
                && layout.topic_of(*partition).model.is_internal
                && changes_leader(step, leader)
            {
                if is_coordinator_moving {
                    if step.goal > BalanceGoal::RackSpread || !step.to.contains(&leader) {
                        return false;
                    }
                    // A repair need not wait if it keeps the leader.
                    step.to.sort_by_key(|id| *id != leader);
                }
                is_coordinator_moving = true;
            }
            let without = |all: &[NodeId], others: &[NodeId]| {
                all.iter()
                    .copied()
                    .filter(|id| !others.contains(id))
                    .collect()
            };
            match step.action {
                _ if !takes_slot(layout, model) => {}
                StepAction::Move { .. } => involved.extend(participants(
                    layout,
                    model,
                    without(&step.to, &step.from),
                    without(&step.from, &step.to),
                )),
                StepAction::MoveToDirectory { broker, .. } => involved.push(broker),
                StepAction::Reorder | StepAction::Cancel => {}
            }
        }
        let is_free = involved.iter().all(|broker| {
            let needed = involved.iter().filter(|other| *other == broker).count();
            // An idle broker accepts a swap even if the limit is 1.
            self.used
                .get(broker)
                .map_or(self.limit > 0, |used| used + needed <= self.limit)
        });
        if is_free {
            self.take(involved);
            self.is_coordinator_moving = is_coordinator_moving;
        }
        is_free
    }
}

fn takes_slot(layout: &Layout<'_>, model: &PartitionModel) -> bool {
    !is_empty(model) && model.bytes >= layout.rules.slot_bytes_min
}

fn changes_leader(step: &PlannedStep, leader: NodeId) -> bool {
    let first = step.to.first();
    !step.to.contains(&leader) || (first != step.from.first() && first != Some(&leader))
}

/// The brokers whose slots a reassignment takes. The leader stands in for a source that is down, so that the slots of one
/// dead broker do not limit the healing of the whole cluster.
fn participants(
    layout: &Layout<'_>,
    model: &PartitionModel,
    mut added: Vec<NodeId>,
    removed: Vec<NodeId>,
) -> Vec<NodeId> {
    let source = |id: NodeId| {
        if layout.broker(id).model.is_down {
            model.leader
        } else {
            Some(id)
        }
    };
    added.extend(removed.into_iter().filter_map(source));
    added.sort_unstable();
    added.dedup();
    added
}
