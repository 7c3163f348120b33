//! Goal 2: relieves disks that are above the limit.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::layout::Layout;
use super::obstacles::Obstacle;
use crate::steps::BalanceGoal;

const GOAL: BalanceGoal = BalanceGoal::DiskSpace;

pub(super) fn relieve(layout: &mut Layout<'_>) {
    let is_due = |disk: &usize| {
        let disk = &layout.disks[*disk];
        let broker = &layout.brokers[disk.broker];
        disk.needs_relief && disk.used > disk.relieved && (broker.is_open() || broker.is_full())
    };
    let mut disks: Vec<usize> = (0..layout.disks.len()).filter(is_due).collect();
    if disks.is_empty() {
        return;
    }
    disks.sort_by_key(|disk| Reverse(layout.disks[*disk].share_with(0)));
    let partitions = layout.partitions_by(layout.disks.len(), |site| layout.disk_of(site));
    for disk in disks {
        relieve_disk(layout, disk, &partitions[disk]);
    }
}

fn relieve_disk(layout: &mut Layout<'_>, disk: usize, partitions: &[usize]) {
    let broker = layout.disks[disk].broker;
    let reason = layout.describe_disk(disk);
    let present = partitions
        .iter()
        .filter(|partition| layout.partitions[**partition].is_on(broker));
    let sized = present.map(|partition| (layout.size_on(*partition, broker), *partition));
    let mut candidates: BTreeSet<_> = sized.filter(|(size, _)| *size > 0).collect();
    // Saves a search of all brokers for each replica when the whole cluster is full.
    let has_target = layout.open.iter().any(|other| {
        let disks = &layout.brokers[*other].disks;
        disks.is_empty()
            || disks
                .iter()
                .any(|disk| layout.disks[*disk].used < layout.disks[*disk].limit)
    });
    let mut blocked = Vec::new();
    loop {
        let excess = layout.disks[disk].used - layout.disks[disk].relieved;
        // The smallest replica that is enough, or else the largest.
        let next = candidates
            .range((excess, 0)..)
            .next()
            .or_else(|| candidates.last());
        let Some(&(size, partition)) = next.filter(|_| excess > 0) else {
            break;
        };
        candidates.remove(&(size, partition));
        if layout.move_to_directory(partition, disk, |_| true, GOAL, &reason) {
            continue;
        }
        let result = if has_target {
            move_away(layout, partition, broker)
        } else {
            Err(Obstacle::NoRoom)
        };
        match result {
            Ok(()) => layout.record(partition, GOAL, reason.clone()),
            Err(obstacle) => blocked.push((partition, obstacle)),
        }
    }
    if layout.disks[disk].used > layout.disks[disk].limit {
        layout.report_all(GOAL, broker, blocked, Obstacle::OtherFiles);
    }
}

/// Moves a replica to another broker, together with those that cannot catch up because their brokers are full too.
fn move_away(layout: &mut Layout<'_>, partition: usize, broker: usize) -> Result<(), Obstacle> {
    let planned = &layout.partitions[partition];
    if planned.model.is_reassigning() && !layout.can_complete(partition) {
        return Err(Obstacle::Reassigning);
    }
    layout.check_editable(partition, GOAL)?;
    let sources: Vec<usize> = planned
        .brokers()
        .filter(|other| *other == broker || !layout.will_be_in_sync(partition, *other))
        .collect();
    if sources
        .iter()
        .any(|other| *other != broker && !layout.brokers[*other].is_full())
    {
        return Err(Obstacle::OutOfSync);
    }
    let previous = planned.sites.clone();
    for from in sources {
        match layout.best_target(partition, Some(from), GOAL, |to| {
            layout.keeps_racks(partition, from, to)
        }) {
            Ok(site) => layout.relocate(partition, from, site),
            Err(obstacle) => {
                layout.assign(partition, previous);
                let has_no_spare = matches!(obstacle, Obstacle::TooFewBrokers { .. });
                return Err(if has_no_spare {
                    Obstacle::NoRoom
                } else {
                    obstacle
                });
            }
        };
    }
    Ok(())
}
