//! The planner. It is deterministic, and reads nothing but its arguments.
//!
//! Each goal edits a `Layout`, the placement after all ongoing and planned moves. The goals run in the order of their
//! priority until none changes anything. `schedule` then turns the difference from the model into one step for each
//! partition, and keeps the steps that have a free move slot.
//!
//! An edit improves its goal, and `guards` rejects it if it makes an earlier goal worse, so goals cannot undo each other.
//! `disks` describes how that also holds while sizes rise and fall.

mod disk_space;
mod disks;
mod evacuation;
mod guards;
mod layout;
mod leaders;
mod obstacles;
mod racks;
mod replica_counts;
mod replication_factor;
mod schedule;
mod thresholds;
mod usage;

use std::collections::BTreeSet;
use std::num::NonZeroUsize;

use types::TopicPartition;

pub use self::disks::relieved_percent;
use self::layout::Layout;
use crate::model::ClusterModel;
use crate::steps::{BalanceGoal, BalancePlan, PlanRules};

/// Limits the planning time. A plan that is cut short is safe, and the next one continues it.
const PASSES_MAX: usize = 32;

/// Plans the goals up to [`PlanRules::last_goal`].
///
/// Any subset of the steps is safe to run. A complete plan can leave work for the next one in three cases: its moves
/// release space that others need, it cancels or retargets a reassignment, or a partition needs a move between log
/// directories as well as another change.
#[must_use]
pub fn plan(model: &ClusterModel, rules: &PlanRules) -> BalancePlan {
    let mut layout = Layout::new(model, rules);
    let imbalances = thresholds::imbalances(&layout);
    evacuation::cancel_failed_moves(&mut layout);
    for _ in 0..PASSES_MAX {
        let edits = layout.edits;
        layout.unmet.clear();
        pursue_goals(&mut layout);
        if layout.edits == edits {
            break;
        }
    }
    BalancePlan {
        steps: schedule::steps(&layout),
        unmet: obstacles::unmet_goals(&layout),
        fullest_target: schedule::fullest_target(&layout),
        imbalances,
    }
}

fn pursue_goals(layout: &mut Layout<'_>) {
    let rules = layout.rules;
    // Only some steps of a limited plan start, so it must not fine-tune a layout that may never exist.
    let may_refine = |layout: &Layout<'_>| rules.moves_per_broker.is_none() || layout.edits == 0;
    for goal in BalanceGoal::ALL
        .into_iter()
        .filter(|goal| *goal <= rules.last_goal)
    {
        match goal {
            BalanceGoal::Evacuation => evacuation::evacuate(layout),
            BalanceGoal::DiskSpace => disk_space::relieve(layout),
            BalanceGoal::RackSpread => racks::spread_replicas(layout),
            BalanceGoal::LeaderRacks => racks::place_leaders(layout),
            BalanceGoal::LeaderTraffic => leaders::level_traffic(layout),
            BalanceGoal::ReplicaCounts => {
                replica_counts::level(layout);
                if may_refine(layout) {
                    leaders::level_counts(layout);
                }
            }
            BalanceGoal::DiskUsage if may_refine(layout) => usage::level(layout),
            BalanceGoal::DiskUsage => {}
        }
    }
}

/// Gives the `selected` partitions `factor` replicas each, none of them on a leaving or dead broker. This is an operator's
/// request, so it also changes pinned partitions. The other partitions count towards the load of their brokers.
///
/// A partition that cannot be resized has no step and is reported in [`BalancePlan::unmet`]. Steps and unmet entries have
/// the goal [`BalanceGoal::Evacuation`].
#[must_use]
pub fn resize(
    model: &ClusterModel,
    selected: &BTreeSet<TopicPartition>,
    factor: NonZeroUsize,
    rules: &PlanRules,
) -> BalancePlan {
    let mut layout = Layout::new(model, rules);
    for partition in 0..layout.partitions.len() {
        if selected.contains(&layout.name(partition)) {
            replication_factor::resize(&mut layout, partition, factor.get());
        }
    }
    BalancePlan {
        steps: schedule::steps(&layout),
        unmet: obstacles::unmet_goals(&layout),
        fullest_target: schedule::fullest_target(&layout),
        imbalances: Vec::new(),
    }
}
