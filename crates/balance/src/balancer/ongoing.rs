//! Follows the balancer's ongoing reassignments: their inflow, their progress, and whether they are still wanted.

use metadata::PartitionRegistration;

use super::{BalanceProposal, BalanceRound, Balancer, BalancerInput, RecentChange};
use crate::load::LoadKey;
use crate::model::{ClusterModel, PartitionModel};
use crate::settings::BalanceMode;
use crate::steps::{BalanceGoal, UnmetGoal};

impl Balancer {
    pub(super) fn watch_moves(
        &mut self,
        input: &BalancerInput<'_>,
        model: &ClusterModel,
        round: &mut BalanceRound,
    ) {
        for (topic, index, partition) in input.image.reassigning_partitions() {
            let found = model
                .topics
                .binary_search_by(|known| known.name.cmp(topic.name()))
                .ok();
            let sized = found.and_then(|at| {
                model.topics[at]
                    .partitions
                    .get(usize::try_from(index).ok()?)
            });
            let Some(sized) = sized.filter(|_| partition.is_moved_by_balancer) else {
                continue;
            };
            let key = (topic.id(), index);
            for target in &partition.adding_replicas {
                for broker in partition.leader.iter().chain([target]) {
                    let inflow = &mut round.instructions.entry(*broker).or_default().inflow;
                    *inflow = inflow.saturating_add(sized.bytes_in);
                }
            }
            let change = self
                .recent
                .entry(key)
                .or_insert_with(|| inherited(input, partition));
            let (total, copied) = progress(sized);
            (change.at, change.replica_bytes) = (input.now, sized.bytes);
            if total - copied < change.least_remaining.0 {
                change.least_remaining = (total - copied, input.now);
            }
            round
                .proposals
                .extend(cancellation(input, key, partition, change.goal));
        }
        round.unmet.extend(self.stalled_move(input));
    }

    /// The most urgent of the balancer's reassignments that gain no ground.
    pub(super) fn stalled_move(&self, input: &BalancerInput<'_>) -> Option<UnmetGoal> {
        let period = input.settings.half_life() + input.settings.report_lifetime();
        let stalled =
            input
                .image
                .reassigning_partitions()
                .filter_map(|(topic, index, partition)| {
                    let change = self.recent.get(&(topic.id(), index))?;
                    let is_stalled = partition.is_moved_by_balancer
                        && partition.is_online()
                        && change.at >= change.least_remaining.1 + period;
                    is_stalled.then_some((change.goal, topic.name(), index, partition))
                });
        let (goal, topic, index, partition) = stalled.min_by_key(|(goal, ..)| *goal)?;
        let lagging = partition
            .adding_replicas
            .iter()
            .chain(&partition.replicas)
            .find(|id| !partition.isr.contains(id))?;
        let reason = format!(
            "the reassignment of {topic}-{index} has made no progress for {period:?}; it waits for broker {lagging} to join the ISR"
        );
        Some(UnmetGoal {
            goal,
            broker: Some(lagging.0),
            reason,
        })
    }
}

/// The bytes that a reassignment copies in total, and those that it has copied.
pub(super) fn progress(partition: &PartitionModel) -> (u64, u64) {
    let adding = partition
        .replicas
        .iter()
        .filter(|replica| replica.is_adding);
    adding.fold((0, 0), |(total, copied), replica| {
        (
            total.saturating_add(partition.bytes),
            copied.saturating_add(replica.bytes.min(partition.bytes)),
        )
    })
}

/// A reassignment that a former controller started. Its goal is not stored, so it is inferred.
fn inherited(input: &BalancerInput<'_>, partition: &PartitionRegistration) -> RecentChange {
    let goal = if evacuates(input, partition) {
        BalanceGoal::Evacuation
    } else if input.settings.mode < BalanceMode::Auto {
        BalanceGoal::DiskSpace
    } else {
        BalanceGoal::DiskUsage
    };
    RecentChange {
        at: input.now,
        goal,
        reason: "started by the balancer of a former controller".to_owned(),
        replica_bytes: 0,
        least_remaining: (u64::MAX, input.now),
    }
}

fn evacuates(input: &BalancerInput<'_>, partition: &PartitionRegistration) -> bool {
    partition
        .removing_replicas
        .iter()
        .any(|id| input.image.is_leaving(*id) || !input.image.is_replica_live(partition, *id))
}

fn cancellation(
    input: &BalancerInput<'_>,
    key: LoadKey,
    partition: &PartitionRegistration,
    goal: BalanceGoal,
) -> Option<BalanceProposal> {
    let mode = input.settings.mode;
    let has_caught_up = partition
        .adding_replicas
        .iter()
        .any(|id| partition.isr.contains(id) || partition.elr.contains(id));
    let has_lost_disk = partition
        .adding_replicas
        .iter()
        .any(|id| input.image.is_live(*id) && !input.image.is_replica_live(partition, *id));
    if has_caught_up
        || partition.leader.is_none()
        || (evacuates(input, partition) && !has_lost_disk)
    {
        return None;
    }
    let reason = if has_lost_disk {
        "the target's log directory is offline".to_owned()
    } else if goal == BalanceGoal::Evacuation {
        "the source broker is back in service".to_owned()
    } else if goal > mode.last_goal() {
        format!("raudal.balance.mode is {}", mode.name())
    } else {
        return None;
    };
    Some(BalanceProposal {
        partition: key,
        partition_epoch: partition.partition_epoch,
        replicas: None,
        directories: Vec::new(),
        goal,
        reason,
        bytes: 0,
    })
}
