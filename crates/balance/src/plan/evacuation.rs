//! Goal 1: replaces the replicas of leaving brokers, dead brokers and failed disks, and repairs the balancer's blocked moves.
//!
//! A move may remove a member of the ISR or ELR, because the controller waits until enough others hold its records. A
//! cancellation or a new target drops an added replica at once, so that must be in neither the ISR nor the ELR.

use std::cmp::Reverse;

use super::layout::{Layout, PlannedBroker, ReplicaSite};
use super::obstacles::Obstacle;
use crate::model::{PlacementRole, ReplicaModel};
use crate::steps::BalanceGoal;

const GOAL: BalanceGoal = BalanceGoal::Evacuation;
/// The most replicas for which other packings are searched when the first choices leave one without room.
const SEARCH_REPLICAS_MAX: usize = 64;
/// The most placements that this search tries.
const SEARCH_TRIES_MAX: usize = 20_000;

/// The replicas of one partition that must be replaced.
struct PartitionEvacuation {
    partition: usize,
    /// Those that are out of sync come first.
    sources: Vec<usize>,
    previous: Vec<ReplicaSite>,
    result: Result<(), Obstacle>,
}

fn is_unusable(broker: &PlannedBroker<'_>) -> bool {
    broker.model.is_down || broker.is_full() || broker.must_be_emptied()
}

const fn is_droppable(replica: &ReplicaModel) -> bool {
    !replica.is_in_sync && !replica.is_eligible
}

fn describe(broker: &PlannedBroker<'_>) -> String {
    let state = match broker.model.role {
        PlacementRole::Leaving => "is leaving",
        PlacementRole::Dead => "is dead",
        PlacementRole::Full => "has a full disk",
        _ if !broker.model.is_down => "has a failed log directory",
        PlacementRole::Open | PlacementRole::Away => "is down",
    };
    format!("broker {} {state}", broker.id)
}

pub(super) fn cancel_failed_moves(layout: &mut Layout<'_>) {
    for partition in 0..layout.partitions.len() {
        let model = layout.partitions[partition].model;
        let added = || model.replicas.iter().filter(|replica| replica.is_adding);
        if !model.is_moved_by_balancer || model.leader.is_none() || !added().all(is_droppable) {
            continue;
        }
        if let Some(target) = added()
            .map(|replica| layout.broker(replica.broker))
            .find(|broker| is_unusable(broker))
        {
            let reason = format!("the target {}", describe(target));
            let original = model.replicas.iter().filter(|replica| !replica.is_adding);
            let sites = original
                .map(|replica| layout.site_of(layout.broker_positions[&replica.broker], replica));
            layout.assign(partition, sites.collect());
            layout.record(partition, GOAL, reason);
        }
    }
}

pub(super) fn evacuate(layout: &mut Layout<'_>) {
    let mut pending: Vec<_> = (0..layout.partitions.len())
        .filter_map(|partition| prepare(layout, partition))
        .collect();
    // Scarce space goes to the partitions with the fewest in-sync replicas. Large ones are the hardest to fit.
    pending.sort_by_cached_key(|evacuation| {
        let model = layout.partitions[evacuation.partition].model;
        (
            model
                .replicas
                .iter()
                .filter(|replica| replica.is_in_sync)
                .count(),
            Reverse(model.bytes),
        )
    });
    for evacuation in &mut pending {
        let partition = evacuation.partition;
        evacuation.result = evacuation.sources.iter().try_for_each(|from| {
            let site = layout.best_target(partition, Some(*from), GOAL, |_| true)?;
            layout.relocate(partition, *from, site);
            Ok(())
        });
        // The replacement of a lagging replica adds redundancy even while the move cannot complete.
        if layout.will_be_in_sync(partition, evacuation.sources[0])
            && !layout.can_complete(partition)
        {
            evacuation.result = Err(Obstacle::OutOfSync);
            layout.assign(partition, evacuation.previous.clone());
        }
    }
    repack(layout, &mut pending);
    for PartitionEvacuation {
        partition,
        sources,
        previous,
        result,
    } in pending
    {
        if layout.partitions[partition].sites != previous {
            layout.record(partition, GOAL, describe(&layout.brokers[sources[0]]));
        }
        if let Err(obstacle) = result {
            report(layout, partition, &sources, obstacle);
        }
    }
}

/// Finds the replicas to replace, and reports a partition that cannot move even if there is room.
fn prepare(layout: &mut Layout<'_>, partition: usize) -> Option<PartitionEvacuation> {
    let planned = &layout.partitions[partition];
    let model = planned.model;
    let is_reassigning = planned.is_busy && model.is_reassigning();
    let is_lagging = |broker: &usize| !layout.will_be_in_sync(partition, *broker);
    // A replica on a full broker cannot catch up, so it goes too if the move depends on it.
    let is_blocking = |broker: &usize| {
        let isr = model.replicas.iter().filter(|replica| replica.is_in_sync);
        layout.brokers[*broker].is_full()
            && is_lagging(broker)
            && if is_reassigning {
                !layout.can_complete(partition)
            } else {
                isr.count() < model.min_isr
            }
    };
    let affected: Vec<usize> = if is_reassigning {
        let brokers = model.replicas.iter().filter_map(|replica| {
            let broker = layout.broker_positions[&replica.broker];
            let is_stuck =
                is_blocking(&broker) || (replica.is_adding && is_unusable(&layout.brokers[broker]));
            (layout.must_be_replaced(partition, broker) || (model.is_moved_by_balancer && is_stuck))
                .then_some(broker)
        });
        brokers.collect()
    } else {
        planned
            .brokers()
            .filter(|broker| layout.must_be_replaced(partition, *broker))
            .collect()
    };
    if affected.is_empty() || (planned.is_busy && planned.cause.is_some()) {
        return None;
    }
    let must_go = |broker: &usize| match layout.existing(partition, *broker) {
        Some(replica) if replica.is_adding => affected.contains(broker) && is_droppable(replica),
        _ if is_lagging(broker) => affected.contains(broker) || is_blocking(broker),
        _ => affected.contains(broker) && !is_reassigning,
    };
    let mut sources: Vec<usize> = planned.brokers().filter(must_go).collect();
    sources.sort_by_key(|broker| {
        (
            !is_lagging(broker),
            !layout.must_be_replaced(partition, *broker),
        )
    });
    let is_foreign = is_reassigning && !model.is_moved_by_balancer;
    let obstacle = if model.leader.is_none() {
        Obstacle::NoLeader
    } else if is_foreign
        && (!sources.is_empty() || affected.iter().any(|broker| planned.is_on(*broker)))
    {
        Obstacle::Reassigning
    } else if sources.is_empty() && !layout.can_complete(partition) {
        Obstacle::OutOfSync
    } else {
        let previous = planned.sites.clone();
        return (!sources.is_empty()).then_some(PartitionEvacuation {
            partition,
            sources,
            previous,
            result: Ok(()),
        });
    };
    report(layout, partition, &affected, obstacle);
    None
}

/// Reports the brokers that keep their replica, including those that wait for an ongoing move to remove it.
fn report(layout: &mut Layout<'_>, partition: usize, sources: &[usize], obstacle: Obstacle) {
    for replica in &layout.partitions[partition].model.replicas {
        let broker = layout.broker_positions[&replica.broker];
        let stays = replica.is_removing || layout.partitions[partition].is_on(broker);
        if stays && layout.brokers[broker].must_be_emptied() {
            layout.report(GOAL, Some(broker), Some(partition), obstacle);
        } else if stays && (sources.contains(&broker) || replica.is_lost) {
            layout.report(
                GOAL,
                Some(broker),
                Some(partition),
                obstacle.without_broker_count(),
            );
        }
    }
}

/// Searches for a packing in which all replicas fit, and keeps the present one if it finds none.
fn repack(layout: &mut Layout<'_>, pending: &mut [PartitionEvacuation]) {
    let mut packed: Vec<_> = pending
        .iter_mut()
        .filter(|evacuation| {
            matches!(
                evacuation.result,
                Ok(()) | Err(Obstacle::NoRoom | Obstacle::SpaceNotReleased)
            )
        })
        .collect();
    let mut replicas: Vec<_> = packed
        .iter()
        .flat_map(|evacuation| {
            evacuation
                .sources
                .iter()
                .map(|from| (evacuation.partition, *from))
        })
        .collect();
    if replicas.len() > SEARCH_REPLICAS_MAX
        || packed.iter().all(|evacuation| evacuation.result.is_ok())
    {
        return;
    }
    replicas.sort_by_key(|(partition, _)| Reverse(layout.partitions[*partition].model.bytes));
    let first_choices: Vec<_> = packed
        .iter()
        .map(|evacuation| layout.assign(evacuation.partition, evacuation.previous.clone()))
        .collect();
    let is_found = search(layout, &replicas, &mut 0);
    for (evacuation, sites) in packed.iter_mut().zip(first_choices) {
        if is_found {
            evacuation.result = Ok(());
        } else {
            layout.assign(evacuation.partition, sites);
        }
    }
}

/// Places all replicas by backtracking, or changes nothing and returns `false`.
fn search(layout: &mut Layout<'_>, replicas: &[(usize, usize)], tries: &mut usize) -> bool {
    let Some((&(partition, from), rest)) = replicas.split_first() else {
        return true;
    };
    let sites = layout
        .spare_brokers(partition)
        .flat_map(|broker| layout.target_sites(partition, broker));
    let mut sites: Vec<_> = sites
        .filter(|site| layout.check_room(partition, None, *site, GOAL).is_ok())
        .collect();
    sites.sort_by_cached_key(|site| layout.target_rank(partition, Some(from), *site));
    for site in sites {
        *tries += 1;
        if *tries > SEARCH_TRIES_MAX {
            break;
        }
        let previous = layout.relocate(partition, from, site);
        if search(layout, rest, tries) {
            return true;
        }
        layout.assign(partition, previous);
    }
    false
}
