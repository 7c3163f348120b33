//! Goal 2: relieves disks that are above the limit.
//!
//! Each move relieves the disk that is fullest at that point, so that scarce room is shared among all full disks. As a
//! last resort a partition gives up a rack, because a full disk would cost all of its partitions that rack.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::layout::Layout;
use super::obstacles::Obstacle;
use crate::model::PlacementRole;
use crate::steps::BalanceGoal;

const GOAL: BalanceGoal = BalanceGoal::DiskSpace;

/// The progress of one disk.
struct DiskRelief {
    disk: usize,
    reason: String,
    keeps_racks: bool,
    /// The partitions that have not been tried, each preceded by its size.
    candidates: BTreeSet<(i128, usize)>,
    blocked: Vec<(usize, Obstacle)>,
}

pub(super) fn relieve(layout: &mut Layout<'_>) {
    let is_due = |disk: &usize| {
        let disk = &layout.disks[*disk];
        let broker = &layout.brokers[disk.broker];
        disk.needs_relief && disk.used > disk.relieved && (broker.is_open() || broker.is_full())
    };
    let disks: Vec<usize> = (0..layout.disks.len()).filter(is_due).collect();
    if disks.is_empty() {
        return;
    }
    let partitions = layout.partitions_by(layout.disks.len(), |site| layout.disk_of(site));
    let mut reliefs: Vec<_> = disks
        .into_iter()
        .map(|disk| DiskRelief::new(layout, disk, &partitions[disk]))
        .collect();
    relieve_fullest(layout, &mut reliefs);
    for relief in &mut reliefs {
        relief.give_up_racks(layout);
    }
    relieve_fullest(layout, &mut reliefs);
    for relief in reliefs {
        let disk = &layout.disks[relief.disk];
        if disk.used > disk.limit {
            layout.report_all(GOAL, disk.broker, relief.blocked, Obstacle::OtherFiles);
        }
    }
}

fn relieve_fullest(layout: &mut Layout<'_>, reliefs: &mut [DiskRelief]) {
    while let Some(relief) = reliefs
        .iter_mut()
        .filter(|relief| relief.next_candidate(layout).is_some())
        .min_by_key(|relief| Reverse(layout.disks[relief.disk].share_with(0)))
    {
        relief.move_one(layout);
    }
}

impl DiskRelief {
    fn new(layout: &Layout<'_>, disk: usize, partitions: &[usize]) -> Self {
        let broker = layout.disks[disk].broker;
        let sized = partitions
            .iter()
            .map(|partition| (layout.size_on(*partition, broker), *partition));
        Self {
            disk,
            reason: layout.describe_disk(disk),
            keeps_racks: true,
            candidates: sized.filter(|(size, _)| *size > 0).collect(),
            blocked: Vec::new(),
        }
    }

    /// The smallest replica that is enough, or else the largest. Racks are given up only down to the limit.
    fn next_candidate(&self, layout: &Layout<'_>) -> Option<(i128, usize)> {
        let disk = &layout.disks[self.disk];
        let aim = if !self.keeps_racks {
            disk.limit
        } else if layout.brokers[disk.broker].is_full() {
            disk.relieved
        } else {
            disk.relieved + disk.deletion_allowance()
        };
        let excess = disk.used - aim;
        let enough = self.candidates.range((excess, 0)..).next();
        enough
            .or_else(|| self.candidates.last())
            .copied()
            .filter(|_| excess > 0)
    }

    /// Tries candidates until one has moved.
    fn move_one(&mut self, layout: &mut Layout<'_>) {
        // Saves a search of all brokers for each replica when the whole cluster is full.
        let has_target = layout.open.iter().any(|other| {
            let disks = &layout.brokers[*other].disks;
            disks.is_empty()
                || disks
                    .iter()
                    .any(|disk| layout.disks[*disk].used < layout.disks[*disk].limit)
        });
        while let Some((size, partition)) = self.next_candidate(layout) {
            self.candidates.remove(&(size, partition));
            if layout.move_to_directory(partition, self.disk, |_| true, GOAL, &self.reason) {
                return;
            }
            let result = if has_target {
                self.move_away(layout, partition)
            } else {
                Err(Obstacle::NoRoom)
            };
            match result {
                Ok(()) => return,
                Err(obstacle) => self
                    .blocked
                    .push((partition, obstacle.without_broker_count())),
            }
        }
    }

    fn move_away(&self, layout: &mut Layout<'_>, partition: usize) -> Result<(), Obstacle> {
        if layout.partitions[partition].model.is_reassigning() && !layout.can_complete(partition) {
            return Err(Obstacle::Reassigning);
        }
        layout.check_editable(partition, GOAL)?;
        let from = layout.disks[self.disk].broker;
        let keeps_racks = |to| layout.keeps_racks(partition, from, to);
        let site = layout.best_target(partition, Some(from), GOAL, |to| {
            !self.keeps_racks || keeps_racks(to)
        })?;
        let suffix = if keeps_racks(site.broker) {
            ""
        } else {
            "; the replicas will be in fewer racks"
        };
        let previous = layout.relocate(partition, from, site);
        if !layout.can_complete(partition) {
            layout.assign(partition, previous);
            return Err(Obstacle::OutOfSync);
        }
        layout.record(partition, GOAL, format!("{}{suffix}", self.reason));
        Ok(())
    }

    /// Makes the blocked partitions candidates for any rack, unless the disk can wait for room in a suitable one.
    fn give_up_racks(&mut self, layout: &Layout<'_>) {
        let disk = &layout.disks[self.disk];
        let rack = layout.brokers[disk.broker].rack;
        let expects_broker = layout
            .brokers
            .iter()
            .any(|other| other.rack == rack && other.model.role == PlacementRole::Away);
        let expects_space = self.blocked.iter().any(|(_, obstacle)| {
            matches!(
                obstacle,
                Obstacle::SpaceNotReleased | Obstacle::Regrowth | Obstacle::SmallGain
            )
        });
        if disk.is_critical() || !(expects_broker || expects_space) {
            self.keeps_racks = false;
            for (partition, _) in self.blocked.drain(..) {
                self.candidates
                    .insert((layout.size_on(partition, disk.broker), partition));
            }
        }
    }
}
