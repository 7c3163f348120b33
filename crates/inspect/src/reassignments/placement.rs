//! Where the replicas of all partitions are, and which partitions are being moved. Plans are made from it, and are
//! compared with it before and after they are carried out.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::Arc;

use balance::model::{PlacementRole, ReplicaModel};
use client::admin::Reassignment;
use client::metadata::{Cluster, Partition};
use client::{Admin, Result};
use types::TopicPartition;

use super::BrokerInventory;
use super::plan::{LocalPlan, PartitionPlacement, PlannedReassignment};

/// A snapshot of all partitions.
#[derive(Debug)]
pub struct PlacementSnapshot {
    pub(super) cluster: Arc<Cluster>,
    pub(super) moving: BTreeMap<TopicPartition, Reassignment>,
}

impl PlacementSnapshot {
    /// Takes the snapshot.
    ///
    /// # Errors
    /// No broker answers, or the controller does not.
    pub async fn snapshot(admin: &Admin) -> Result<Self> {
        // A moving partition shows its old and its new replicas together. Moves are listed before and after the
        // metadata is read, so that a partition whose move begins or ends in between counts as moving. Otherwise all
        // of these replicas would pass for its regular ones.
        let mut moving = admin.list_reassignments(None).await?;
        let cluster = admin.client().all_topics().await?;
        moving.extend(admin.list_reassignments(None).await?);
        let moving = moving.into_iter().map(|it| (it.partition.clone(), it));
        Ok(Self {
            cluster,
            moving: moving.collect(),
        })
    }

    /// The replicas of a partition, old and new ones while it is being moved; `None` if it does not exist.
    pub fn replicas(&self, partition: &TopicPartition) -> Option<&[i32]> {
        replicas(&self.cluster, partition)
    }

    /// Whether a partition has no leader, so that its replicas cannot be copied.
    pub fn is_leaderless(&self, partition: &TopicPartition) -> bool {
        find(&self.cluster, partition).is_some_and(|partition| !partition.has_leader())
    }

    /// The move of a partition, if it is being moved.
    pub fn moving(&self, partition: &TopicPartition) -> Option<&Reassignment> {
        self.moving.get(partition)
    }

    /// All partitions with a replica on this broker, in order.
    pub fn on(&self, broker: i32) -> Vec<PartitionPlacement> {
        let topics = self.cluster.topics.values();
        let all = topics.flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)));
        let wanted = all.filter(|(_, partition)| partition.replicas.contains(&broker));
        let wanted = wanted.map(|(topic, partition)| PartitionPlacement {
            partition: TopicPartition::new(Arc::clone(&topic.name), partition.index),
            replicas: partition.replicas.clone(),
        });
        let mut wanted: Vec<_> = wanted.collect();
        wanted.sort_by(|a, b| a.partition.cmp(&b.partition));
        wanted
    }

    /// Plans `factor` replicas for each of these partitions, as [`balance::plan::resize`] does.
    ///
    /// # Errors
    /// A partition is missing or is being reassigned, or too few brokers have room. The message says which.
    pub fn resize<'a>(
        &self,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
        brokers: &BrokerInventory,
        factor: NonZeroUsize,
    ) -> Result<LocalPlan, String> {
        let mut selected = BTreeSet::new();
        for partition in partitions {
            find(&self.cluster, partition).ok_or_else(|| gone(partition))?;
            if self.moving(partition).is_some() {
                return Err(format!(
                    "{} is already being reassigned; wait for the reassignment, or cancel it",
                    name(partition)
                ));
            }
            selected.insert(partition.clone());
        }
        let mut model = brokers.model(self, |_| true);
        // The planner skips offline partitions. Adding replicas to one is safe: the reassignment waits for a leader.
        let keeps = |replica: &ReplicaModel| {
            brokers
                .brokers
                .iter()
                .any(|broker| broker.id == replica.broker && broker.role != PlacementRole::Leaving)
        };
        for partition in model
            .topics
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
        {
            let replicas = &partition.replicas;
            if partition.leader.is_none()
                && replicas.len() < factor.get()
                && replicas.iter().all(keeps)
            {
                partition.leader = replicas.first().map(|replica| replica.broker);
            }
        }
        LocalPlan::resize(&model, &brokers.settings, &selected, factor)
    }

    /// Checks that a partition is still where the plan found it.
    ///
    /// # Errors
    /// It is not; the message says where it is.
    pub fn check(&self, change: &PlannedReassignment) -> Result<(), String> {
        let partition = &change.partition;
        still_planned(change, self.replicas(partition), self.moving(partition))
    }
}

fn find<'a>(cluster: &'a Cluster, partition: &TopicPartition) -> Option<&'a Partition> {
    let topic = cluster.topics.get(&partition.topic)?;
    topic.partition(partition.partition)
}

/// The replicas of a partition in a broker's metadata.
pub fn replicas<'a>(cluster: &'a Cluster, partition: &TopicPartition) -> Option<&'a [i32]> {
    Some(&find(cluster, partition)?.replicas)
}

fn still_planned(
    change: &PlannedReassignment,
    now: Option<&[i32]>,
    moving: Option<&Reassignment>,
) -> Result<(), String> {
    let trouble = match (now, moving) {
        // The same move is already under way.
        (Some(_), Some(moving)) if moving.target() == change.to => return Ok(()),
        (Some(now), None) if now == change.from => return Ok(()),
        (None, _) => return Err(gone(&change.partition)),
        (Some(_), Some(moving)) => format!("it is being reassigned to {}", ids(&moving.target())),
        (Some(now), None) => format!("it is on {} now", ids(now)),
    };
    Err(format!(
        "{} was skipped: it was on {} when the plan was made, but {trouble}",
        name(&change.partition),
        ids(&change.from)
    ))
}

/// Checks that a partition has arrived where it was sent.
///
/// # Errors
/// It is elsewhere, or deleted.
pub fn arrived(change: &PlannedReassignment, now: Option<&[i32]>) -> Result<(), String> {
    match now {
        Some(now) if now == change.to => Ok(()),
        None => Err(gone(&change.partition)),
        Some(now) => Err(format!(
            "{} is on {}, not on {}: its reassignment was cancelled or replaced in the meantime",
            name(&change.partition),
            ids(now),
            ids(&change.to)
        )),
    }
}

fn gone(partition: &TopicPartition) -> String {
    format!("{} no longer exists", name(partition))
}

fn name(partition: &TopicPartition) -> String {
    format!("{}/{}", partition.topic, partition.partition)
}

/// Broker ids, separated by commas.
pub fn ids(ids: &[i32]) -> String {
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change() -> PlannedReassignment {
        PlannedReassignment {
            partition: TopicPartition::new("t", 0),
            from: vec![1, 4],
            to: vec![1, 3],
        }
    }

    fn moving(to: i32) -> Reassignment {
        Reassignment {
            partition: TopicPartition::new("t", 0),
            replicas: vec![1, to, 4],
            adding: vec![to],
            removing: vec![4],
        }
    }

    #[test]
    fn a_move_that_was_cancelled_or_replaced_has_not_arrived() {
        assert!(arrived(&change(), Some(&[1, 3])).is_ok());
        for elsewhere in [&[1, 4][..], &[1, 2]] {
            let failure = arrived(&change(), Some(elsewhere)).expect_err("elsewhere");
            assert!(failure.contains("cancelled or replaced"));
        }
        assert!(arrived(&change(), None).is_err());
    }

    #[test]
    fn a_plan_holds_only_while_its_partition_is_where_it_was() {
        let check = |now: &[i32], moving: Option<&Reassignment>| {
            still_planned(&change(), Some(now), moving)
        };
        assert_eq!(check(&[1, 4], None), Ok(()));
        assert_eq!(check(&[1, 3, 4], Some(&moving(3))), Ok(()));
        let elsewhere = check(&[1, 2], None).expect_err("it was moved");
        assert!(elsewhere.contains("it is on 1,2 now"), "{elsewhere}");
        let taken = check(&[1, 2, 4], Some(&moving(2))).expect_err("it is being moved");
        assert!(taken.contains("it is being reassigned to 1,2"), "{taken}");
        assert!(still_planned(&change(), None, None).is_err());
    }
}
