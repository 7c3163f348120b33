//! The placement after all ongoing and planned moves, with running totals. Brokers, racks, disks, topics and partitions
//! are identified by their positions.

use std::collections::BTreeMap;
use std::ops::Range;

use types::{NodeId, TopicPartition};

use super::disks::{PlannedDisk, needed_bytes};
use super::obstacles::UnmetEntries;
use crate::model::{
    BrokerModel, ClusterModel, PartitionModel, PlacementRole, ReplicaModel, TopicModel,
};
use crate::steps::{BalanceGoal, ImbalanceKey, PlanRules};

/// Stands for a broker that has replicas but is not listed in the model.
static UNLISTED: BrokerModel = BrokerModel {
    id: NodeId::NONE,
    rack: None,
    role: PlacementRole::Leaving,
    is_down: true,
    directories: Vec::new(),
    follower_bytes_out: 0,
};

pub(super) struct Layout<'a> {
    pub rules: &'a PlanRules,
    pub brokers: Vec<PlannedBroker<'a>>,
    pub broker_positions: BTreeMap<NodeId, usize>,
    /// The brokers that accept new replicas.
    pub open: Vec<usize>,
    pub disks: Vec<PlannedDisk<'a>>,
    pub topics: Vec<PlannedTopic<'a>>,
    pub partitions: Vec<PlannedPartition<'a>>,
    /// The stop threshold of leader traffic, which later goals respect.
    pub traffic_limit: i128,
    /// The number of recorded edits.
    pub edits: usize,
    pub unmet: UnmetEntries,
}

pub(super) struct PlannedBroker<'a> {
    pub id: NodeId,
    pub model: &'a BrokerModel,
    /// Brokers without `broker.rack` share one rack.
    pub rack: usize,
    /// The disk of each log directory.
    pub disks: Vec<usize>,
    pub totals: BrokerTotals,
}

#[derive(Default)]
pub(super) struct BrokerTotals {
    pub replicas: i32,
    pub leaders: i32,
    pub bytes: i128,
    /// What `bytes` would be if each replica had the mean size of its topic.
    pub typical_bytes: i128,
    pub bytes_in: i128,
    pub traffic: i128,
}

pub(super) struct PlannedTopic<'a> {
    pub model: &'a TopicModel,
    pub partitions: Range<usize>,
    pub mean_bytes: i128,
    /// The number of replicas by broker, sorted. It is sparse because most topics are on few brokers.
    counts: Vec<(usize, i32)>,
}

pub(super) struct PlannedPartition<'a> {
    pub model: &'a PartitionModel,
    pub topic: usize,
    /// The preferred leader comes first. Changed only through [`Layout::assign`], which maintains the totals.
    pub sites: Vec<ReplicaSite>,
    /// Whether an ongoing move, or a step that cannot be combined with others, prevents further edits.
    pub is_busy: bool,
    pub cause: Option<Box<EditCause>>,
}

/// Where a replica is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct ReplicaSite {
    pub broker: usize,
    pub directory: Option<u16>,
}

/// Why a partition was edited.
pub(super) struct EditCause {
    pub goal: BalanceGoal,
    pub reason: String,
    /// The position among all edits. The two halves of a swap share it.
    pub sequence: usize,
    /// Whether the edit copies data.
    pub is_move: bool,
}

impl PlannedBroker<'_> {
    pub(super) fn is_open(&self) -> bool {
        self.model.role == PlacementRole::Open && !self.model.is_down
    }

    pub(super) fn is_full(&self) -> bool {
        self.model.role == PlacementRole::Full
    }

    pub(super) const fn must_be_emptied(&self) -> bool {
        matches!(
            self.model.role,
            PlacementRole::Leaving | PlacementRole::Dead
        )
    }
}

impl PlannedTopic<'_> {
    pub(super) fn count(&self, broker: usize) -> i32 {
        let found = self.counts.binary_search_by_key(&broker, |entry| entry.0);
        found.map_or(0, |position| self.counts[position].1)
    }

    fn add(&mut self, broker: usize, change: i32) {
        match self.counts.binary_search_by_key(&broker, |entry| entry.0) {
            Ok(position) => self.counts[position].1 += change,
            Err(position) => self.counts.insert(position, (broker, change)),
        }
    }
}

impl PlannedPartition<'_> {
    pub(super) fn brokers(&self) -> impl DoubleEndedIterator<Item = usize> + Clone {
        self.sites.iter().map(|site| site.broker)
    }

    pub(super) fn site_on(&self, broker: usize) -> Option<ReplicaSite> {
        self.sites
            .iter()
            .copied()
            .find(|site| site.broker == broker)
    }

    pub(super) fn is_on(&self, broker: usize) -> bool {
        self.site_on(broker).is_some()
    }

    pub(super) fn preferred_leader(&self) -> Option<usize> {
        self.brokers().next()
    }

    /// The traffic that follows the leader.
    pub(super) fn traffic(&self) -> i128 {
        i128::from(self.model.bytes_in) + i128::from(self.model.bytes_out)
    }
}

impl<'a> Layout<'a> {
    pub(super) fn new(model: &'a ClusterModel, rules: &'a PlanRules) -> Self {
        let mut layout = Self {
            rules,
            brokers: Vec::new(),
            broker_positions: BTreeMap::new(),
            open: Vec::new(),
            disks: Vec::new(),
            topics: Vec::with_capacity(model.topics.len()),
            partitions: Vec::new(),
            traffic_limit: 0,
            edits: 0,
            unmet: UnmetEntries::new(),
        };
        for broker in &model.brokers {
            layout.add_broker(broker.id, broker);
        }
        for topic in &model.topics {
            layout.add_topic(topic);
        }
        for disk in &mut layout.disks {
            let broker = &layout.brokers[disk.broker];
            let key = ImbalanceKey::DiskSpace(broker.id, disk.model.id);
            let is_active = rules
                .active_imbalances
                .as_ref()
                .is_some_and(|active| active.contains(&key));
            disk.needs_relief = is_active || broker.is_full() || disk.used > disk.limit;
        }
        layout
    }

    fn add_broker(&mut self, id: NodeId, model: &'a BrokerModel) -> usize {
        let position = self.brokers.len();
        let mut disks: Vec<usize> = Vec::new();
        for directory in &model.directories {
            let disk = PlannedDisk::new(position, directory, self.rules);
            let is_shared = |other: &usize| {
                directory.file_system.is_some()
                    && self.disks[*other].model.file_system == directory.file_system
            };
            if let Some(shared) = disks.iter().copied().find(is_shared) {
                self.disks[shared].merge(&disk);
                disks.push(shared);
            } else {
                disks.push(self.disks.len());
                self.disks.push(disk);
            }
        }
        let rack = self
            .brokers
            .iter()
            .position(|other| other.model.rack == model.rack)
            .unwrap_or(position);
        let totals = BrokerTotals {
            traffic: model.follower_bytes_out.into(),
            ..BrokerTotals::default()
        };
        let broker = PlannedBroker {
            id,
            model,
            rack,
            disks,
            totals,
        };
        if broker.is_open() {
            self.open.push(position);
        }
        self.brokers.push(broker);
        self.broker_positions.insert(id, position);
        position
    }

    fn add_topic(&mut self, model: &'a TopicModel) {
        let (topic, first, count) = (
            self.topics.len(),
            self.partitions.len(),
            model.partitions.len(),
        );
        let bytes: i128 = model
            .partitions
            .iter()
            .map(|partition| i128::from(partition.bytes))
            .sum();
        self.topics.push(PlannedTopic {
            model,
            partitions: first..first + count,
            mean_bytes: bytes / count.max(1) as i128,
            counts: Vec::new(),
        });
        for model in &model.partitions {
            let sites = model
                .replicas
                .iter()
                .filter_map(|replica| self.add_replica(model, replica))
                .collect();
            let is_busy = model.is_reassigning()
                || model
                    .replicas
                    .iter()
                    .any(|replica| replica.future_directory.is_some());
            self.partitions.push(PlannedPartition {
                model,
                topic,
                sites,
                is_busy,
                cause: None,
            });
            self.count(self.partitions.len() - 1, 1);
        }
    }

    /// Reserves the space that a replica has yet to fill, and returns its site unless it is being removed.
    fn add_replica(
        &mut self,
        partition: &PartitionModel,
        replica: &ReplicaModel,
    ) -> Option<ReplicaSite> {
        let known = self.broker_positions.get(&replica.broker).copied();
        let broker = known.unwrap_or_else(|| self.add_broker(replica.broker, &UNLISTED));
        let missing = (needed_bytes(partition, self.rules) - i128::from(replica.bytes)).max(0);
        if let Some(disk) = self.disk_of(ReplicaSite {
            broker,
            directory: replica.directory,
        }) {
            // `count` adds the replica again at its final site.
            self.disks[disk].used -= i128::from(replica.bytes);
            if replica.is_adding || !replica.is_in_sync {
                self.disks[disk].peak += missing;
            }
        } else if replica.is_adding {
            // The broker may choose any of its directories.
            for disk in self.disks.iter_mut().filter(|disk| disk.broker == broker) {
                disk.peak += missing;
            }
        }
        if let Some(disk) = self.disk_of(ReplicaSite {
            broker,
            directory: replica.future_directory,
        }) {
            self.disks[disk].peak += needed_bytes(partition, self.rules);
        }
        (!replica.is_removing).then(|| self.site_of(broker, replica))
    }

    /// The site of an existing replica after its ongoing move.
    pub(super) fn site_of(&self, broker: usize, replica: &ReplicaModel) -> ReplicaSite {
        let only = (replica.is_adding && self.brokers[broker].disks.len() == 1).then_some(0);
        ReplicaSite {
            broker,
            directory: replica.future_directory.or(replica.directory).or(only),
        }
    }

    pub(super) fn disk_of(&self, site: ReplicaSite) -> Option<usize> {
        self.brokers[site.broker]
            .disks
            .get(usize::from(site.directory?))
            .copied()
    }

    pub(super) fn broker(&self, id: NodeId) -> &PlannedBroker<'a> {
        &self.brokers[self.broker_positions[&id]]
    }

    pub(super) fn topic_of(&self, partition: usize) -> &PlannedTopic<'a> {
        &self.topics[self.partitions[partition].topic]
    }

    pub(super) fn name(&self, partition: usize) -> TopicPartition {
        TopicPartition {
            topic: self.topic_of(partition).model.name.clone(),
            partition: self.partitions[partition].model.index,
        }
    }

    /// The replica that the broker has before this plan.
    pub(super) fn existing(&self, partition: usize, broker: usize) -> Option<&'a ReplicaModel> {
        let id = self.brokers[broker].id;
        self.partitions[partition]
            .model
            .replicas
            .iter()
            .find(|replica| replica.broker == id)
    }

    /// Whether this plan has to copy the partition to the site.
    pub(super) fn is_new(&self, partition: usize, site: ReplicaSite) -> bool {
        self.existing(partition, site.broker)
            .is_none_or(|replica| self.site_of(site.broker, replica) != site)
    }

    /// The size of the broker's replica once it has caught up.
    pub(super) fn size_on(&self, partition: usize, broker: usize) -> i128 {
        let complete = self.partitions[partition].model.bytes;
        i128::from(match self.existing(partition, broker) {
            Some(replica) if replica.is_in_sync && !replica.is_adding => replica.bytes,
            Some(replica) => replica.bytes.max(complete),
            None => complete,
        })
    }

    /// The size of the broker's replica at the partition's recent peak.
    pub(super) fn regrown_size_on(&self, partition: usize, broker: usize) -> i128 {
        self.size_on(partition, broker)
            + i128::from(self.partitions[partition].model.regrowth_bytes)
    }

    /// Adds a partition to the totals, or subtracts it if `sign` is -1.
    fn count(&mut self, partition: usize, sign: i32) {
        let planned = &self.partitions[partition];
        let factor = i128::from(sign);
        for (position, site) in planned.sites.iter().enumerate() {
            if let Some(disk) = self.disk_of(*site) {
                self.disks[disk].used += factor * self.size_on(partition, site.broker);
                self.disks[disk].regrowth += factor * i128::from(planned.model.regrowth_bytes);
                if self.is_new(partition, *site) {
                    self.disks[disk].peak += factor * needed_bytes(planned.model, self.rules);
                }
            }
            let topic = &mut self.topics[planned.topic];
            topic.add(site.broker, sign);
            let totals = &mut self.brokers[site.broker].totals;
            totals.replicas += sign;
            totals.bytes += factor * i128::from(planned.model.bytes);
            totals.typical_bytes += factor * topic.mean_bytes;
            totals.bytes_in += factor * i128::from(planned.model.bytes_in);
            if position == 0 {
                totals.leaders += sign;
                totals.traffic += factor * planned.traffic();
            }
        }
    }

    /// Sets the sites of a partition and returns the previous ones. The caller either restores those or calls
    /// [`Self::record`].
    pub(super) fn assign(&mut self, partition: usize, sites: Vec<ReplicaSite>) -> Vec<ReplicaSite> {
        self.count(partition, -1);
        let previous = std::mem::replace(&mut self.partitions[partition].sites, sites);
        self.count(partition, 1);
        previous
    }

    /// Moves one replica, which keeps its position in the assignment. Returns the previous sites.
    pub(super) fn relocate(
        &mut self,
        partition: usize,
        from: usize,
        to: ReplicaSite,
    ) -> Vec<ReplicaSite> {
        let sites = self.partitions[partition].sites.iter();
        let sites = sites
            .map(|site| if site.broker == from { to } else { *site })
            .collect();
        self.assign(partition, sites)
    }

    pub(super) fn put_first(&mut self, partition: usize, broker: usize) {
        let mut sites = self.partitions[partition].sites.clone();
        sites.sort_by_key(|site| site.broker != broker);
        self.assign(partition, sites);
    }

    /// Confirms an edit. A step that combines several edits is explained by an evacuation, or else by the first edit that
    /// copies data.
    pub(super) fn record(&mut self, partition: usize, goal: BalanceGoal, reason: String) {
        self.edits += 1;
        let planned = &self.partitions[partition];
        let is_move = planned
            .sites
            .iter()
            .any(|site| self.is_new(partition, *site));
        if planned
            .cause
            .as_ref()
            .is_none_or(|cause| cause.is_move != is_move || goal == BalanceGoal::Evacuation)
        {
            self.partitions[partition].cause = Some(Box::new(EditCause {
                goal,
                reason,
                sequence: self.edits,
                is_move,
            }));
        }
    }

    /// Lists the partitions in each of `count` groups of sites, such as disks or brokers.
    pub(super) fn partitions_by(
        &self,
        count: usize,
        group: impl Fn(ReplicaSite) -> Option<usize>,
    ) -> Vec<Vec<usize>> {
        let mut groups = vec![Vec::new(); count];
        for (partition, planned) in self.partitions.iter().enumerate() {
            for group in planned.sites.iter().filter_map(|site| group(*site)) {
                groups[group].push(partition);
            }
        }
        groups
    }

    pub(super) fn describe_disk(&self, disk: usize) -> String {
        let disk = &self.disks[disk];
        format!(
            "{} of broker {} is at {} %",
            disk.model.path,
            self.brokers[disk.broker].id,
            (disk.share_with(0) + 5000) / 10_000
        )
    }
}
