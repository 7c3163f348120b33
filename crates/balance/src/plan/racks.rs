//! Goals 3 and 4: spreads replicas over racks, and keeps preferred leaders in the racks that their topic names.

use super::layout::Layout;
use super::obstacles::Obstacle;
use crate::steps::BalanceGoal;

/// One open broker of each rack.
pub(super) fn open_racks(layout: &Layout<'_>) -> Vec<usize> {
    let mut brokers = layout.open.clone();
    brokers.sort_by_key(|broker| layout.brokers[*broker].rack);
    brokers.dedup_by_key(|broker| layout.brokers[*broker].rack);
    brokers
}

pub(super) fn spread_replicas(layout: &mut Layout<'_>) {
    let racks = open_racks(layout);
    for partition in 0..layout.partitions.len() {
        if let Err(obstacle) = spread(layout, partition, &racks) {
            layout.report(BalanceGoal::RackSpread, None, Some(partition), obstacle);
        }
    }
}

fn spread(layout: &mut Layout<'_>, partition: usize, racks: &[usize]) -> Result<(), Obstacle> {
    let goal = BalanceGoal::RackSpread;
    while racks
        .iter()
        .any(|broker| !layout.shares_rack(partition, *broker, None))
        && let Some(from) = most_dispensable(layout, partition)
        && layout.shares_rack(partition, from, Some(from))
    {
        layout.check_movable(partition, goal)?;
        let site = layout.best_target(partition, Some(from), goal, |to| {
            !layout.shares_rack(partition, to, None)
        })?;
        layout.relocate(partition, from, site);
        let reason = format!(
            "broker {} shares its rack with another replica",
            layout.brokers[from].id
        );
        layout.record(partition, goal, reason);
    }
    Ok(())
}

/// The replica to give up for one in another rack. Among equals it is the last one, so that the leader stays.
fn most_dispensable(layout: &Layout<'_>, partition: usize) -> Option<usize> {
    let open = layout.partitions[partition]
        .brokers()
        .filter(|broker| layout.brokers[*broker].is_open());
    open.max_by_key(|broker| {
        (
            layout.shares_rack(partition, *broker, Some(*broker)),
            layout.topic_of(partition).count(*broker),
            layout.brokers[*broker].totals.replicas,
        )
    })
}

pub(super) fn place_leaders(layout: &mut Layout<'_>) {
    let goal = BalanceGoal::LeaderRacks;
    let racks = open_racks(layout);
    for partition in 0..layout.partitions.len() {
        let leader = layout.partitions[partition].preferred_leader();
        let Some(leader) = leader.filter(|leader| !layout.is_in_leader_racks(partition, *leader))
        else {
            continue;
        };
        match provide_leader(layout, partition, &racks) {
            Ok(broker) => {
                layout.put_first(partition, broker);
                let named = layout.topic_of(partition).model.leader_racks.join(",");
                let reason = format!(
                    "broker {} is outside raudal.leader.racks={named}",
                    layout.brokers[leader].id
                );
                layout.record(partition, goal, reason);
            }
            Err(obstacle) => layout.report(goal, None, Some(partition), obstacle),
        }
    }
}

/// Returns a replica in the topic's leader racks, and moves one there if there is none.
fn provide_leader(
    layout: &mut Layout<'_>,
    partition: usize,
    racks: &[usize],
) -> Result<usize, Obstacle> {
    let goal = BalanceGoal::LeaderRacks;
    let is_named = |broker: &usize| layout.is_in_leader_racks(partition, *broker);
    if !racks.iter().any(is_named) {
        return Err(Obstacle::NoBrokerInRacks);
    }
    layout.check_editable(partition, goal)?;
    let mut named = layout.partitions[partition]
        .brokers()
        .filter(is_named)
        .peekable();
    if named.peek().is_some() {
        let ready = named.filter(|broker| layout.can_lead(partition, *broker));
        return ready
            .min_by_key(|broker| layout.brokers[*broker].totals.leaders)
            .ok_or(Obstacle::Busy);
    }
    drop(named);
    layout.check_movable(partition, goal)?;
    let from = most_dispensable(layout, partition).ok_or(Obstacle::Busy)?;
    let site = layout.best_target(partition, Some(from), goal, |to| is_named(&to))?;
    layout.relocate(partition, from, site);
    Ok(site.broker)
}
