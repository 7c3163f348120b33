//! Changes the replication factor of a partition.

use super::layout::Layout;
use super::obstacles::Obstacle;
use crate::steps::BalanceGoal;

const GOAL: BalanceGoal = BalanceGoal::Evacuation;

pub(super) fn resize(layout: &mut Layout<'_>, partition: usize, factor: usize) {
    let model = layout.partitions[partition].model;
    let previous = layout.partitions[partition].sites.clone();
    shrink(layout, partition, factor);
    let obstacle = match fill(layout, partition, factor) {
        Err(Obstacle::TooFewBrokers { .. }) => layout.too_few_brokers(partition, factor),
        Err(obstacle) => obstacle,
        Ok(()) if layout.partitions[partition].sites == previous => return,
        Ok(()) if model.is_reassigning() => Obstacle::Reassigning,
        Ok(()) if model.leader.is_none() => Obstacle::NoLeader,
        Ok(()) => {
            return layout.record(
                partition,
                GOAL,
                format!("the requested replication factor is {factor}"),
            );
        }
    };
    layout.assign(partition, previous);
    layout.report(GOAL, None, Some(partition), obstacle);
}

/// Removes the least useful replicas. Those outside the ISR go before those in it, because a decrease completes only
/// when all remaining replicas are in sync.
fn shrink(layout: &mut Layout<'_>, partition: usize, factor: usize) {
    let leader = layout.partitions[partition].preferred_leader();
    while layout.partitions[partition].sites.len() > factor {
        let worst = layout.partitions[partition]
            .brokers()
            .max_by_key(|position| {
                let broker = &layout.brokers[*position];
                (
                    broker.must_be_emptied(),
                    layout
                        .existing(partition, *position)
                        .map(|replica| (!replica.is_in_sync, !replica.is_eligible)),
                    !broker.is_open(),
                    leader != Some(*position),
                    layout.shares_rack(partition, *position, Some(*position)),
                    broker.totals.replicas,
                )
            });
        let mut sites = layout.partitions[partition].sites.clone();
        sites.retain(|site| Some(site.broker) != worst);
        layout.assign(partition, sites);
    }
}

/// Replaces the replicas that may not stay, and adds new ones.
fn fill(layout: &mut Layout<'_>, partition: usize, factor: usize) -> Result<(), Obstacle> {
    for position in 0..factor {
        let from = layout.partitions[partition].brokers().nth(position);
        if from.is_some_and(|broker| !layout.brokers[broker].must_be_emptied()) {
            continue;
        }
        let site = layout.best_target(partition, from, GOAL, |_| true)?;
        match from {
            Some(from) => layout.relocate(partition, from, site),
            None => layout.assign(
                partition,
                [&layout.partitions[partition].sites[..], &[site]].concat(),
            ),
        };
    }
    Ok(())
}
