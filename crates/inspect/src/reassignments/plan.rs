//! Runs the planner of [`balance::plan`] on the client, and turns its steps into reassignments.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::num::NonZeroUsize;
use std::sync::Arc;

use balance::model::{BrokerModel, ClusterModel, DirectoryModel, PartitionModel, PlacementRole};
use balance::settings::BalanceSettings;
use balance::steps::{
    BalanceGoal, BalancePlan, PlanRules, PlannedStep, TargetDiskUsage, UnmetGoal,
};
use types::{NodeId, TopicPartition};

/// A partition and its replicas, preferred leader first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionPlacement {
    /// The partition.
    pub partition: TopicPartition,
    /// Its replicas.
    pub replicas: Vec<i32>,
}

/// A partition whose replicas change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlannedReassignment {
    /// The partition.
    pub partition: TopicPartition,
    /// Its replicas before.
    pub from: Vec<i32>,
    /// Its replicas after.
    pub to: Vec<i32>,
}

impl PlannedReassignment {
    /// Brokers that get a new replica.
    pub fn adding(&self) -> Vec<i32> {
        let new = self.to.iter().filter(|id| !self.from.contains(id));
        new.copied().collect()
    }

    /// Brokers that lose their replica.
    pub fn removing(&self) -> Vec<i32> {
        let old = self.from.iter().filter(|id| !self.to.contains(id));
        old.copied().collect()
    }
}

/// A partition with more replicas than there would be brokers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TooFewBrokersError {
    /// The partition.
    pub partition: TopicPartition,
    /// The number of its replicas.
    pub replica_count: usize,
    /// The number of brokers that could have them.
    pub broker_count: usize,
}

impl fmt::Display for TooFewBrokersError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            partition,
            replica_count,
            broker_count,
        } = self;
        write!(
            f,
            "{}/{} cannot have {replica_count} replicas: the number of available brokers is \
             {broker_count}",
            partition.topic, partition.partition
        )
    }
}

/// A plan that the client carries out with `AlterPartitionReassignments`.
#[derive(Debug, Default)]
pub struct LocalPlan {
    /// The reassignments, ordered by partition.
    pub changes: Vec<PlannedReassignment>,
    /// The goal, reason and size of each change.
    pub steps: BTreeMap<TopicPartition, PlannedStep>,
    /// The goals that the changes do not reach.
    pub unmet: Vec<UnmetGoal>,
    /// The disk limit in percent, if the plan had to ignore it. The replicas still fit into the free space.
    pub ignored_disk_percent: Option<u8>,
    /// The number of under-replicated partitions, which are not moved to even out the load.
    skipped_count: usize,
    fullest_target: Option<TargetDiskUsage>,
}

impl LocalPlan {
    /// Plans the goals up to `last_goal`.
    #[must_use]
    pub fn new(model: &ClusterModel, settings: &BalanceSettings, last_goal: BalanceGoal) -> Self {
        let planner = |rules: &PlanRules| balance::plan::plan(model, rules);
        let shortfall = |plan: &Self| {
            let is_stranded = |(name, partition): &(_, &_)| {
                plan.target(name, partition)
                    .iter()
                    .any(|id| is_leaving(model, *id))
            };
            partitions(model).filter(is_stranded).count()
        };
        let mut plan =
            Self::with_disk_fallback(model, settings.rules(last_goal), planner, shortfall);
        if last_goal >= BalanceGoal::ReplicaCounts {
            let unchanged = partitions(model).filter(|(name, _)| !plan.steps.contains_key(name));
            plan.skipped_count = unchanged
                .filter(|(_, partition)| {
                    partition.replicas.iter().any(|replica| !replica.is_in_sync)
                })
                .count();
        }
        plan
    }

    /// Balances a model that has only some topics. They cannot relieve a disk that other topics fill, so the plan
    /// checks only that their replicas fit into the free space.
    #[must_use]
    pub fn for_topics(model: &ClusterModel, settings: &BalanceSettings) -> Self {
        let settings = BalanceSettings {
            disk_percent: 100,
            ..*settings
        };
        Self::new(model, &settings, BalanceGoal::ReplicaCounts)
    }

    /// Gives each selected partition `factor` replicas, none of them on a leaving broker.
    pub(super) fn resize(
        model: &ClusterModel,
        settings: &BalanceSettings,
        selected: &BTreeSet<TopicPartition>,
        factor: NonZeroUsize,
    ) -> Result<Self, String> {
        let chosen = || partitions(model).filter(|(name, _)| selected.contains(name));
        for (name, partition) in chosen() {
            check_partition(model, name, partition, factor.get())
                .map_err(|error| error.to_string())?;
        }
        let planner = |rules: &PlanRules| balance::plan::resize(model, selected, factor, rules);
        let shortfall = |plan: &Self| {
            let targets = chosen().map(|(name, partition)| plan.target(&name, partition));
            targets
                .filter(|ids| {
                    ids.len() != factor.get() || ids.iter().any(|id| is_leaving(model, *id))
                })
                .count()
        };
        let plan = Self::with_disk_fallback(
            model,
            settings.rules(BalanceGoal::Evacuation),
            planner,
            shortfall,
        );
        if shortfall(&plan) > 0 {
            let reasons: Vec<_> = plan
                .unmet
                .iter()
                .map(|unmet| unmet.reason.as_str())
                .collect();
            return Err(format!(
                "cannot set the replication factor to {factor}: {}",
                reasons.join("; ")
            ));
        }
        Ok(plan)
    }

    /// An operator's command must work on a cluster whose disks are all above the limit, such as one on a laptop. So
    /// the limit is lifted in that case, and if it prevents required changes, which `shortfall` counts.
    fn with_disk_fallback(
        model: &ClusterModel,
        mut rules: PlanRules,
        planner: impl Fn(&PlanRules) -> BalancePlan,
        shortfall: impl Fn(&Self) -> usize,
    ) -> Self {
        rules.moves_between_directories = false;
        let limit = rules.disk_percent;
        let strict = Self::from(planner(&rules));
        let is_levelling = rules.last_goal >= BalanceGoal::ReplicaCounts;
        let ceiling = if is_levelling {
            balance::plan::relieved_percent(limit)
        } else {
            limit
        };
        let is_full = |dir: &DirectoryModel| {
            dir.capacity_bytes > 0
                && u128::from(dir.used_bytes) * 100
                    >= u128::from(dir.capacity_bytes) * u128::from(ceiling)
        };
        let mut open = model
            .brokers
            .iter()
            .filter(|broker| broker.role == PlacementRole::Open);
        let has_room = open
            .any(|broker| broker.directories.is_empty() || !broker.directories.iter().all(is_full));
        let missing = shortfall(&strict);
        if has_room && missing == 0 {
            return strict;
        }
        rules.disk_percent = 100;
        let relaxed = Self::from(planner(&rules));
        if shortfall(&relaxed) < missing || (!has_room && relaxed.changes != strict.changes) {
            return Self {
                ignored_disk_percent: Some(if has_room { limit } else { ceiling }),
                ..relaxed
            };
        }
        strict
    }

    /// The replicas of a partition after this plan and the ongoing reassignments.
    fn target(&self, name: &TopicPartition, partition: &PartitionModel) -> Vec<NodeId> {
        let staying = partition
            .replicas
            .iter()
            .filter(|replica| !replica.is_removing);
        self.steps.get(name).map_or_else(
            || staying.map(|replica| replica.broker).collect(),
            |step| step.to.clone(),
        )
    }

    /// What this plan for these brokers could not check, or had to ignore.
    #[must_use]
    pub fn caveats(&self, brokers: &[BrokerModel]) -> Vec<String> {
        let of_brokers = brokers.iter().filter_map(|broker| {
            let is_unmeasured = broker.directories.iter().all(|dir| dir.capacity_bytes == 0);
            let caveat = match broker.role {
                PlacementRole::Away => {
                    "is down, draining or not responding: it receives no new replicas"
                }
                PlacementRole::Open if is_unmeasured => {
                    "did not report its disks: its free space was not checked"
                }
                _ => return None,
            };
            Some(format!("broker {} {caveat}", broker.id))
        });
        let of_limit = self.ignored_disk_percent.map(|percent| {
            format!("too few disks are below {percent} %, so the plan uses all free space")
        });
        let skipped = self.skipped_count;
        let of_partitions = (skipped > 0)
            .then(|| format!("under-replicated partitions that were left as they are: {skipped}"));
        of_brokers.chain(of_limit).chain(of_partitions).collect()
    }

    /// Why the requested change does not fit below the disk limit, if it does not.
    #[must_use]
    pub fn disk_limit_violation(&self, settings: &BalanceSettings) -> Option<String> {
        let limit = settings.disk_percent;
        if let Some(TargetDiskUsage {
            percent,
            broker,
            path,
        }) = &self.fullest_target
            && *percent > limit
        {
            return Some(format!(
                "the plan fills {path} of broker {broker} to {percent} %, above the disk limit of {limit} %"
            ));
        }
        let mut unmet = self.unmet.iter();
        let stranded =
            unmet.find(|unmet| unmet.goal == BalanceGoal::Evacuation && unmet.lacks_room());
        stranded.map(|unmet| unmet.reason.clone())
    }

    /// Why a replica stays on a leaving broker, if one does.
    #[must_use]
    pub fn evacuation_obstacle(&self) -> Option<&str> {
        let unmet = self
            .unmet
            .iter()
            .find(|unmet| unmet.goal == BalanceGoal::Evacuation);
        unmet.map(|unmet| unmet.reason.as_str())
    }
}

impl From<BalancePlan> for LocalPlan {
    fn from(plan: BalancePlan) -> Self {
        let steps: BTreeMap<_, _> = plan
            .steps
            .into_iter()
            .map(|step| (step.partition.clone(), step))
            .collect();
        let ids = |brokers: &[NodeId]| brokers.iter().map(|id| id.0).collect();
        let changes = steps.values().map(|step| PlannedReassignment {
            partition: step.partition.clone(),
            from: ids(&step.from),
            to: ids(&step.to),
        });
        Self {
            changes: changes.collect(),
            steps,
            unmet: plan.unmet,
            fullest_target: plan.fullest_target,
            ..Self::default()
        }
    }
}

/// Makes the planner move offline and under-replicated partitions off leaving brokers too. Their reassignments wait
/// until the replicas are in sync.
pub fn assume_recovery(model: &mut ClusterModel) {
    let mut topics = std::mem::take(&mut model.topics);
    for partition in topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
        if let Some(leaving) = partition
            .replicas
            .iter()
            .find(|replica| is_leaving(model, replica.broker))
        {
            partition.leader.get_or_insert(leaving.broker);
            for replica in &mut partition.replicas {
                replica.is_in_sync = true;
            }
        }
    }
    model.topics = topics;
    // Their roles still keep new replicas off brokers that are down.
    for broker in &mut model.brokers {
        broker.is_down = false;
    }
}

/// Checks that every partition can keep its replication factor without the leaving brokers.
///
/// # Errors
/// A partition has more replicas than there are brokers for it.
pub fn check_broker_count(model: &ClusterModel) -> Result<(), TooFewBrokersError> {
    let mut settled = partitions(model).filter(|(_, partition)| !partition.is_reassigning());
    settled.try_for_each(|(name, partition)| {
        check_partition(model, name, partition, partition.replicas.len())
    })
}

fn check_partition(
    model: &ClusterModel,
    name: TopicPartition,
    partition: &PartitionModel,
    replica_count: usize,
) -> Result<(), TooFewBrokersError> {
    let has_replica = |id| {
        partition
            .replicas
            .iter()
            .any(|replica| replica.broker == id)
    };
    let usable = model.brokers.iter().filter(|broker| {
        broker.role == PlacementRole::Open
            || (broker.role == PlacementRole::Away && has_replica(broker.id))
    });
    let broker_count = usable.count();
    if broker_count < replica_count {
        return Err(TooFewBrokersError {
            partition: name,
            replica_count,
            broker_count,
        });
    }
    Ok(())
}

fn is_leaving(model: &ClusterModel, id: NodeId) -> bool {
    let broker = model.brokers.iter().find(|broker| broker.id == id);
    broker.is_none_or(|broker| broker.role == PlacementRole::Leaving)
}

fn partitions(model: &ClusterModel) -> impl Iterator<Item = (TopicPartition, &PartitionModel)> {
    model.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| {
            (
                TopicPartition::new(Arc::clone(&topic.name), partition.index),
                partition,
            )
        })
    })
}
