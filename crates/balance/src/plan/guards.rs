//! The checks that keep an edit safe and protect earlier goals, and the choice of a target that passes them.

use super::disks::{PlannedDisk, is_empty, needed_bytes};
use super::layout::{Layout, ReplicaSite};
use super::obstacles::Obstacle;
use crate::model::PartitionMobility;
use crate::steps::BalanceGoal;

/// A longer partition name leaves no room for the suffix of a future log's folder.
const MOVABLE_NAME_BYTES_MAX: usize = 215;

impl Layout<'_> {
    /// Whether the broker's replica is in sync, or is new and will be.
    pub(super) fn will_be_in_sync(&self, partition: usize, broker: usize) -> bool {
        !self.brokers[broker].model.is_down
            && self
                .existing(partition, broker)
                .is_none_or(|replica| replica.is_in_sync || (replica.is_adding && !replica.is_lost))
    }

    /// Whether the controller will complete the reassignment even if no lagging replica returns. All added replicas must
    /// catch up, and a member of the ISR or ELR is removed only if `min.insync.replicas` others remain.
    pub(super) fn can_complete(&self, partition: usize) -> bool {
        let planned = &self.partitions[partition];
        let (mut lagging, mut eligible) = (0, 0);
        let (mut removed_in_sync, mut removes_eligible) = (0, false);
        for replica in &planned.model.replicas {
            let broker = self.broker_positions[&replica.broker];
            if !planned.is_on(broker) {
                removed_in_sync += usize::from(replica.is_in_sync);
                removes_eligible |= replica.is_eligible;
            } else if !self.will_be_in_sync(partition, broker) {
                if replica.is_adding {
                    return false;
                }
                lagging += 1;
                eligible += usize::from(replica.is_eligible);
            }
        }
        let in_sync = planned.sites.len() - lagging;
        let min_isr = planned.model.min_isr.min(planned.sites.len());
        // An ISR that reaches the minimum empties the ELR.
        if in_sync + removed_in_sync >= min_isr {
            return in_sync >= min_isr;
        }
        in_sync + eligible >= min_isr || (removed_in_sync == 0 && !removes_eligible)
    }

    /// Whether the replica has to be recreated on another broker.
    pub(super) fn must_be_replaced(&self, partition: usize, broker: usize) -> bool {
        self.brokers[broker].must_be_emptied()
            || self
                .existing(partition, broker)
                .is_some_and(|replica| replica.is_lost)
    }

    /// Checks that a goal other than evacuation may edit the partition.
    pub(super) fn check_editable(
        &self,
        partition: usize,
        goal: BalanceGoal,
    ) -> Result<(), Obstacle> {
        let planned = &self.partitions[partition];
        // A limited plan may postpone any edit, so it does not combine levelling with another one.
        let is_taken = planned.cause.is_some()
            && goal > BalanceGoal::LeaderRacks
            && self.rules.moves_per_broker.is_some();
        match planned.model.mobility {
            _ if planned.is_busy || is_taken => Err(Obstacle::Busy),
            PartitionMobility::Pinned => Err(Obstacle::Pinned),
            PartitionMobility::CoolingDown if goal > BalanceGoal::LeaderRacks => {
                Err(Obstacle::Busy)
            }
            _ if planned.model.leader.is_none() => Err(Obstacle::NoLeader),
            _ => Ok(()),
        }
    }

    /// Checks that a goal that can wait for lagging replicas may reassign the partition.
    pub(super) fn check_movable(
        &self,
        partition: usize,
        goal: BalanceGoal,
    ) -> Result<(), Obstacle> {
        self.check_editable(partition, goal)?;
        self.partitions[partition]
            .brokers()
            .all(|broker| self.will_be_in_sync(partition, broker))
            .then_some(())
            .ok_or(Obstacle::Busy)
    }

    /// Whether a replica other than the one on `ignored` stays in the rack of `broker`.
    pub(super) fn shares_rack(
        &self,
        partition: usize,
        broker: usize,
        ignored: Option<usize>,
    ) -> bool {
        let others = self.partitions[partition]
            .brokers()
            .filter(|other| Some(*other) != ignored);
        others
            .filter(|other| self.brokers[*other].rack == self.brokers[broker].rack)
            .any(|other| !self.must_be_replaced(partition, other))
    }

    /// Whether the partition is in at least as many racks after a move.
    pub(super) fn keeps_racks(&self, partition: usize, from: usize, to: usize) -> bool {
        let is_used = |broker: usize| {
            let mut brokers = self.partitions[partition].brokers();
            brokers
                .any(|other| other != from && self.brokers[other].rack == self.brokers[broker].rack)
        };
        !is_used(to) || is_used(from)
    }

    pub(super) fn is_in_leader_racks(&self, partition: usize, broker: usize) -> bool {
        let racks = &self.topic_of(partition).model.leader_racks;
        racks.is_empty()
            || self.brokers[broker]
                .model
                .rack
                .as_ref()
                .is_some_and(|rack| racks.contains(rack))
    }

    pub(super) fn keeps_leader_racks(&self, partition: usize, from: usize, to: usize) -> bool {
        self.is_in_leader_racks(partition, to) || !self.is_in_leader_racks(partition, from)
    }

    /// Whether a new preferred leader makes neither leader racks nor leader traffic worse.
    pub(super) fn keeps_leader_goals(&self, partition: usize, from: usize, to: usize) -> bool {
        let traffic = self.partitions[partition].traffic();
        let limit = self.traffic_limit.max(self.brokers[from].totals.traffic);
        let fits =
            traffic <= self.traffic_limit && self.brokers[to].totals.traffic + traffic <= limit;
        (traffic == 0 || fits) && self.keeps_leader_racks(partition, from, to)
    }

    pub(super) fn can_lead(&self, partition: usize, broker: usize) -> bool {
        self.brokers[broker].is_open() && self.will_be_in_sync(partition, broker)
    }

    /// Checks a move that only evens out the load, except for the space that it needs.
    pub(super) fn check_levelling(
        &self,
        partition: usize,
        from: usize,
        to: usize,
    ) -> Result<(), Obstacle> {
        let planned = &self.partitions[partition];
        let is_allowed = planned.is_on(from)
            && !planned.is_on(to)
            && self.will_be_in_sync(partition, to)
            && self.keeps_racks(partition, from, to)
            && (planned.preferred_leader() != Some(from)
                || self.keeps_leader_goals(partition, from, to));
        if !is_allowed {
            return Err(Obstacle::EarlierGoal);
        }
        self.check_movable(partition, BalanceGoal::ReplicaCounts)
    }

    /// Checks that a site accepts the partition and stays within the disk limit. Only relief needs the source `from`.
    pub(super) fn check_room(
        &self,
        partition: usize,
        from: Option<usize>,
        site: ReplicaSite,
        goal: BalanceGoal,
    ) -> Result<(), Obstacle> {
        let (Some(directory), Some(disk)) = (site.directory, self.disk_of(site)) else {
            return Ok(());
        };
        // Keeping a replica that a blocked move was going to remove needs no room, and lets that move complete.
        if goal == BalanceGoal::Evacuation && !self.is_new(partition, site) {
            return Ok(());
        }
        if self.brokers[site.broker].model.directories[usize::from(directory)].is_cordoned {
            return Err(Obstacle::Cordoned);
        }
        let (disk, model) = (&self.disks[disk], self.partitions[partition].model);
        let source = from
            .filter(|_| goal == BalanceGoal::DiskSpace)
            .and_then(|from| self.replica_disk(partition, from));
        let is_fenced = from.is_some_and(|from| self.brokers[from].is_full());
        // Without this margin, a little growth would make the target give its new replicas back.
        let keeps_margin = match goal {
            BalanceGoal::Evacuation => false,
            _ if source.is_some_and(|source| source.used > source.limit) => false,
            _ if disk.needs_relief => true,
            BalanceGoal::DiskSpace => !is_fenced,
            _ => !is_empty(model),
        };
        let limit = if keeps_margin {
            disk.relieved
        } else {
            disk.limit
        };
        let ignores_peaks =
            goal == BalanceGoal::Evacuation || source.is_some_and(PlannedDisk::is_critical);
        let needed = needed_bytes(model, self.rules);
        let regrown = disk.used + disk.regrowth + self.regrown_size_on(partition, site.broker);
        let added = needed.max(self.size_on(partition, site.broker));
        if disk.used + added > limit {
            Err(Obstacle::NoRoom)
        } else if !is_fenced && source.is_some_and(|source| source.gains_too_little(disk, added)) {
            Err(Obstacle::SmallGain)
        } else if regrown > limit && !ignores_peaks {
            Err(Obstacle::Regrowth)
        } else if disk.peak + needed > disk.limit && self.is_new(partition, site) {
            Err(Obstacle::SpaceNotReleased)
        } else {
            Ok(())
        }
    }

    /// The disk of the broker's replica, if it is known.
    fn replica_disk(&self, partition: usize, broker: usize) -> Option<&PlannedDisk<'_>> {
        let site = self.partitions[partition].site_on(broker)?;
        Some(&self.disks[self.disk_of(site)?])
    }

    /// One site for each log directory, or a single one if the directories are unknown.
    pub(super) fn sites_of(&self, broker: usize) -> impl Iterator<Item = ReplicaSite> + use<> {
        let count = self.brokers[broker].disks.len();
        let directories = (0..=u16::MAX).take(count.max(1));
        directories.map(move |directory| ReplicaSite {
            broker,
            directory: (count > 0).then_some(directory),
        })
    }

    /// The sites that a reassignment can choose. A replica that was going to be removed can only stay where it is.
    pub(super) fn target_sites(
        &self,
        partition: usize,
        broker: usize,
    ) -> impl Iterator<Item = ReplicaSite> + use<> {
        let existing = self
            .existing(partition, broker)
            .map(|replica| self.site_of(broker, replica));
        self.sites_of(broker)
            .filter(move |_| existing.is_none())
            .chain(existing)
    }

    /// The emptiest of these sites that has room.
    pub(super) fn emptiest_site(
        &self,
        partition: usize,
        from: Option<usize>,
        sites: impl Iterator<Item = ReplicaSite>,
        goal: BalanceGoal,
    ) -> Result<ReplicaSite, Obstacle> {
        let bytes = self.partitions[partition].model.bytes;
        let share = |site: &ReplicaSite| {
            self.disk_of(*site)
                .map(|disk| self.disks[disk].share_with(bytes))
        };
        let mut obstacle = Obstacle::EarlierGoal;
        let roomy = sites.filter(|site| {
            self.check_room(partition, from, *site, goal)
                .inspect_err(|found| obstacle = obstacle.max(*found))
                .is_ok()
        });
        roomy
            .min_by(|left, right| share(left).cmp(&share(right)))
            .ok_or(obstacle)
    }

    /// The open brokers that could get a replica of the partition.
    pub(super) fn spare_brokers(&self, partition: usize) -> impl Iterator<Item = usize> {
        let open = self.open.iter().copied();
        open.filter(move |broker| {
            !self.partitions[partition].is_on(*broker) && self.will_be_in_sync(partition, *broker)
        })
    }

    /// Orders targets so that later goals have little to correct. The best one is the least.
    pub(super) fn target_rank(
        &self,
        partition: usize,
        from: Option<usize>,
        site: ReplicaSite,
    ) -> impl Ord + use<> {
        let planned = &self.partitions[partition];
        let disk = self.disk_of(site).map(|disk| &self.disks[disk]);
        let totals = &self.brokers[site.broker].totals;
        (
            self.shares_rack(partition, site.broker, from),
            disk.is_some_and(|disk| disk.used + i128::from(planned.model.bytes) > disk.relieved),
            planned.preferred_leader() == from && !self.is_in_leader_racks(partition, site.broker),
            self.topic_of(partition).count(site.broker),
            totals.replicas,
            totals.bytes,
        )
    }

    /// The best site for the replica on `from`, or for an additional one, among the brokers in suitable racks.
    pub(super) fn best_target(
        &self,
        partition: usize,
        from: Option<usize>,
        goal: BalanceGoal,
        is_rack_suitable: impl Fn(usize) -> bool,
    ) -> Result<ReplicaSite, Obstacle> {
        let mut obstacle = self.too_few_brokers(partition, self.partitions[partition].sites.len());
        let sites = self.spare_brokers(partition).filter_map(|broker| {
            let site = if is_rack_suitable(broker) {
                self.emptiest_site(partition, from, self.target_sites(partition, broker), goal)
            } else {
                Err(Obstacle::RackSpread)
            };
            site.inspect_err(|found| obstacle = obstacle.max(*found))
                .ok()
        });
        sites
            .min_by_key(|site| self.target_rank(partition, from, *site))
            .ok_or(obstacle)
    }

    pub(super) fn too_few_brokers(&self, partition: usize, replicas: usize) -> Obstacle {
        let brokers = self.partitions[partition]
            .brokers()
            .map(|broker| &self.brokers[broker]);
        let away = brokers.filter(|broker| !broker.is_open() && !broker.must_be_emptied());
        Obstacle::TooFewBrokers {
            replicas,
            brokers: self.open.len() + away.count(),
        }
    }

    /// Moves a replica from `disk` to another disk of its broker, if possible. Returns whether it did.
    pub(super) fn move_to_directory(
        &mut self,
        partition: usize,
        disk: usize,
        is_target: impl Fn(usize) -> bool,
        goal: BalanceGoal,
        reason: &str,
    ) -> bool {
        let broker = self.disks[disk].broker;
        let is_allowed = match self.check_editable(partition, goal) {
            // The copy is local and needs no leader. The partition may be offline only because this disk is full.
            Err(Obstacle::NoLeader) => self.brokers[broker].is_full(),
            result => result.is_ok(),
        };
        if !is_allowed
            || self.name(partition).to_string().len() > MOVABLE_NAME_BYTES_MAX
            || !self.rules.moves_between_directories
            || self.partitions[partition].cause.is_some()
        {
            return false;
        }
        let sites = self.sites_of(broker).filter(|site| {
            self.disk_of(*site)
                .is_some_and(|other| other != disk && is_target(other))
        });
        let Ok(site) = self.emptiest_site(partition, Some(broker), sites, goal) else {
            return false;
        };
        self.relocate(partition, broker, site);
        self.record(partition, goal, reason.to_owned());
        self.partitions[partition].is_busy = true;
        true
    }
}
