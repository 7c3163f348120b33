//! Builds cluster models and carries out steps on them. Broker IDs start at 1.

use balance::model::{
    BrokerModel, ClusterModel, DirectoryModel, PartitionModel, PlacementRole, ReplicaModel,
    TopicModel,
};
use balance::plan::plan;
use balance::steps::{BalanceGoal, BalancePlan, PlanRules, PlannedStep, StepAction};
use types::NodeId;

use super::invariants;

pub(crate) const MB: u64 = 1_000_000;

pub(crate) fn rules(last_goal: BalanceGoal, moves_per_broker: Option<usize>) -> PlanRules {
    PlanRules {
        last_goal,
        disk_percent: 80,
        bytes_per_second: 50 * MB,
        moves_per_broker,
        slot_bytes_min: 0,
        steps_max: usize::MAX,
        moves_between_directories: true,
        active_imbalances: None,
    }
}

pub(crate) fn ids(nodes: &[NodeId]) -> Vec<i32> {
    nodes.iter().map(|id| id.0).collect()
}

pub(crate) fn targets(plan: &BalancePlan) -> Vec<Vec<i32>> {
    plan.steps.iter().map(|step| ids(&step.to)).collect()
}

#[track_caller]
pub(crate) fn assert_blocked(plan: &BalancePlan, text: &str) {
    assert_eq!(plan.steps, []);
    assert!(
        plan.unmet.iter().any(|unmet| unmet.reason.contains(text)),
        "{:?}",
        plan.unmet
    );
}

fn position(number: i32) -> usize {
    number.try_into().expect("not negative")
}

/// The `used_bytes` of these directories are other files only. [`Self::model`] adds the replicas.
#[derive(Clone, Debug)]
pub(crate) struct TestCluster(pub ClusterModel);

impl TestCluster {
    /// One broker for each letter, which is its rack, or `-` for none.
    pub(crate) fn new(racks: &str) -> Self {
        let brokers = racks.chars().zip(1..).map(|(rack, id)| BrokerModel {
            id: NodeId(id),
            rack: (rack != '-').then(|| rack.to_string().into()),
            ..BrokerModel::default()
        });
        Self(ClusterModel {
            brokers: brokers.collect(),
            topics: Vec::new(),
        })
    }

    /// Adds a disk to each of the first brokers.
    pub(crate) fn disks(mut self, megabytes: &[u64]) -> Self {
        for (broker, megabytes) in self.0.brokers.iter_mut().zip(megabytes) {
            broker.directories.push(DirectoryModel {
                path: format!("/data/{}", broker.directories.len()),
                capacity_bytes: megabytes * MB,
                ..DirectoryModel::default()
            });
        }
        self
    }

    /// Adds partitions of one size to the first topic.
    pub(crate) fn with(mut self, megabytes: u64, assignments: &[&[i32]]) -> Self {
        for replicas in assignments {
            self.add(0, megabytes * MB, replicas);
        }
        self
    }

    pub(crate) fn add(&mut self, topic: usize, bytes: u64, brokers: &[i32]) -> &mut PartitionModel {
        for number in self.0.topics.len()..=topic {
            self.0.topics.push(TopicModel {
                name: format!("t{number:05}").into(),
                ..TopicModel::default()
            });
        }
        let replicas = brokers.iter().map(|id| ReplicaModel {
            broker: NodeId(*id),
            directory: self
                .0
                .brokers
                .get(position(id - 1))
                .and_then(|broker| broker.directories.first())
                .map(|_| 0),
            bytes,
            is_in_sync: true,
            ..ReplicaModel::default()
        });
        let partitions = &mut self.0.topics[topic].partitions;
        partitions.push(PartitionModel {
            index: partitions.len().try_into().expect("few partitions"),
            replicas: replicas.collect(),
            leader: Some(NodeId(brokers[0])),
            min_isr: brokers.len().div_ceil(2),
            bytes,
            ..PartitionModel::default()
        });
        partitions.last_mut().expect("just added")
    }

    pub(crate) fn role(mut self, id: i32, role: PlacementRole) -> Self {
        self.broker(id).role = role;
        self
    }

    /// Fences a broker.
    pub(crate) fn down(mut self, id: i32, role: PlacementRole) -> Self {
        self.broker(id).is_down = true;
        for partition in self.partitions_mut() {
            for replica in &mut partition.replicas {
                replica.is_in_sync &= replica.broker.0 != id;
            }
            elect(partition);
        }
        self.role(id, role)
    }

    /// Fails the first disk of a broker, which keeps running.
    pub(crate) fn lose_disk(mut self, id: i32) -> Self {
        if let Some(directory) = self.broker(id).directories.first_mut() {
            directory.is_cordoned = true;
        }
        for partition in self.partitions_mut() {
            for replica in &mut partition.replicas {
                if replica.broker.0 == id && replica.directory.unwrap_or(0) == 0 {
                    (replica.is_lost, replica.is_in_sync) = (true, false);
                    (replica.directory, replica.future_directory) = (None, None);
                }
            }
            elect(partition);
        }
        self
    }

    /// Sets the size of each partition to a share of its peak.
    pub(crate) fn scale(&mut self, percents: &[u64]) {
        for (partition, percent) in self.partitions_mut().zip(percents.iter().cycle()) {
            let peak = partition.bytes + partition.regrowth_bytes;
            partition.bytes = peak * percent / 100;
            partition.regrowth_bytes = peak - partition.bytes;
            for replica in &mut partition.replicas {
                replica.bytes = partition.bytes;
            }
        }
    }

    /// Starts a reassignment of the balancer in the first topic.
    pub(crate) fn moving(mut self, index: usize, to: &[i32]) -> Self {
        let to: Vec<_> = to.iter().copied().map(NodeId).collect();
        reassign(self.partition(index), &to, &[]);
        self
    }

    pub(crate) fn broker(&mut self, id: i32) -> &mut BrokerModel {
        &mut self.0.brokers[position(id - 1)]
    }

    pub(crate) fn partition(&mut self, index: usize) -> &mut PartitionModel {
        &mut self.0.topics[0].partitions[index]
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = &PartitionModel> {
        self.0.topics.iter().flat_map(|topic| &topic.partitions)
    }

    pub(crate) fn partitions_mut(&mut self) -> impl Iterator<Item = &mut PartitionModel> {
        self.0
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
    }

    /// Sums a value over the replicas of each broker. The second argument of `value` is true for the preferred leader.
    pub(crate) fn sums(&self, value: impl Fn(&PartitionModel, bool) -> u64) -> Vec<u64> {
        let mut sums = vec![0; self.0.brokers.len()];
        for partition in self.partitions() {
            for (rank, replica) in partition.replicas.iter().enumerate() {
                sums[position(replica.broker.0 - 1)] += value(partition, rank == 0);
            }
        }
        sums
    }

    pub(crate) fn model(&self) -> ClusterModel {
        let mut model = self.0.clone();
        for replica in self.partitions().flat_map(|partition| &partition.replicas) {
            let Some(own) = replica.directory.map(usize::from) else {
                continue;
            };
            let directories = &mut model.brokers[position(replica.broker.0 - 1)].directories;
            let file_system = directories[own].file_system;
            for (index, directory) in directories.iter_mut().enumerate() {
                if index == own || (file_system.is_some() && directory.file_system == file_system) {
                    directory.used_bytes += replica.bytes;
                }
            }
        }
        model
    }

    /// The complete plan of the goals up to `last_goal`.
    pub(crate) fn plan(&self, last_goal: BalanceGoal) -> BalancePlan {
        self.clone().start(&rules(last_goal, None))
    }

    /// Plans one round, checks the invariants, and starts the steps.
    pub(crate) fn start(&mut self, rules: &PlanRules) -> BalancePlan {
        let before = self.model();
        let plan = plan(&before, rules);
        for step in &plan.steps {
            let partition = self.partition_of(step);
            invariants::check_step(&before, partition, step);
            match &step.action {
                StepAction::Move { directories } => reassign(partition, &step.to, directories),
                StepAction::Reorder | StepAction::Cancel => reassign(partition, &step.to, &[]),
                StepAction::MoveToDirectory { broker, directory } => {
                    let replica = partition
                        .replicas
                        .iter_mut()
                        .find(|replica| replica.broker == *broker);
                    replica.expect("a replica").future_directory = Some(*directory);
                }
            }
        }
        invariants::check_plan(&self.model(), rules, &plan);
        plan
    }

    pub(crate) fn partition_of(&mut self, step: &PlannedStep) -> &mut PartitionModel {
        let topic = self
            .0
            .topics
            .binary_search_by_key(&&step.partition.topic, |topic| &topic.name);
        &mut self.0.topics[topic.expect("a topic")].partitions[position(step.partition.partition)]
    }

    /// Completes every `stride`th of the moves that can complete, and returns the number of changes.
    pub(crate) fn finish(&mut self, stride: usize) -> usize {
        let down: Vec<_> = self
            .0
            .brokers
            .iter()
            .filter(|broker| broker.is_down)
            .map(|broker| broker.id)
            .collect();
        let catches_up = |replica: &ReplicaModel| {
            replica.is_adding && !replica.is_lost && !down.contains(&replica.broker)
        };
        let can_complete = |partition: &PartitionModel| {
            let replicas = || partition.replicas.iter();
            let is_ready = |replica: &&ReplicaModel| replica.is_in_sync || catches_up(replica);
            let has_elr = replicas().filter(is_ready).count() < partition.min_isr;
            let (removed, kept): (Vec<&ReplicaModel>, Vec<_>) = replicas()
                .filter(|replica| is_ready(replica) || (has_elr && replica.is_eligible))
                .partition(|replica| replica.is_removing);
            partition.is_reassigning()
                && partition.leader.is_some()
                && replicas().all(|replica| !replica.is_adding || is_ready(&replica))
                && (kept.len() >= partition.min_isr || removed.is_empty())
        };
        let ongoing = self.partitions_mut().filter(|partition| {
            can_complete(partition)
                || partition
                    .replicas
                    .iter()
                    .any(|replica| replica.future_directory.is_some())
        });
        let mut count = 0;
        for partition in ongoing.step_by(stride) {
            partition.replicas.retain(|replica| !replica.is_removing);
            for replica in &mut partition.replicas {
                replica.is_in_sync |= std::mem::take(&mut replica.is_adding);
                replica.directory = replica.future_directory.take().or(replica.directory);
                replica.bytes = partition.bytes;
            }
            elect(partition);
            count += 1;
        }
        // The targets of a blocked move still catch up.
        for partition in self
            .partitions_mut()
            .filter(|partition| partition.leader.is_some() && !can_complete(partition))
        {
            for replica in &mut partition.replicas {
                if catches_up(replica) && !replica.is_in_sync {
                    replica.is_in_sync = true;
                    count += 1;
                }
            }
        }
        count
    }

    /// Plans until nothing is left, and returns the copied bytes. With a limit on moves, only half of them complete
    /// before the next round.
    pub(crate) fn settle(&mut self, rules: &PlanRules) -> u64 {
        let mut copied = 0;
        for _ in 0..1000 {
            let steps = self.start(rules).steps;
            copied += steps.iter().map(|step| step.bytes).sum::<u64>();
            if self.finish(rules.moves_per_broker.map_or(1, |_| 2)) == 0 && steps.is_empty() {
                return copied;
            }
        }
        panic!("the cluster does not come to rest: {:?}", self.start(rules));
    }
}

fn elect(partition: &mut PartitionModel) {
    partition.leader = partition
        .replicas
        .iter()
        .find(|replica| replica.is_in_sync)
        .map(|replica| replica.broker);
}

fn reassign(partition: &mut PartitionModel, to: &[NodeId], directories: &[(NodeId, u16)]) {
    let before = std::mem::take(&mut partition.replicas);
    for broker in to {
        let directory = directories
            .iter()
            .find(|(id, _)| id == broker)
            .map(|(_, directory)| *directory);
        let new = ReplicaModel {
            broker: *broker,
            directory,
            is_adding: true,
            ..ReplicaModel::default()
        };
        let kept = before.iter().find(|replica| replica.broker == *broker);
        partition.replicas.push(ReplicaModel {
            is_removing: false,
            ..*kept.unwrap_or(&new)
        });
    }
    let removed = before
        .into_iter()
        .filter(|replica| !replica.is_adding && !to.contains(&replica.broker));
    partition
        .replicas
        .extend(removed.map(|replica| ReplicaModel {
            is_removing: true,
            ..replica
        }));
    partition.is_moved_by_balancer = partition.is_reassigning();
    if !partition.is_reassigning() {
        elect(partition);
    }
}
