//! Where the replicas of all partitions are, and which partitions are being moved. Plans are made from it, and are
//! compared with it before and after they are carried out.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::Admin;
use client::admin::Reassignment;
use client::metadata::Cluster;
use types::TopicPartition;

use super::list::text;
use super::plan::{PartitionPlacement, PlannedReassignment};
use crate::failure::{CommandFailure, Result};

/// A snapshot of all partitions.
#[derive(Debug)]
pub(crate) struct PlacementSnapshot {
    cluster: Arc<Cluster>,
    moving: BTreeMap<TopicPartition, Reassignment>,
}

impl PlacementSnapshot {
    /// Takes the snapshot.
    ///
    /// # Errors
    /// No broker answers, or the controller does not.
    pub(crate) async fn snapshot(admin: &Admin) -> Result<Self> {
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
    pub(crate) fn replicas(&self, partition: &TopicPartition) -> Option<&[i32]> {
        replicas(&self.cluster, partition)
    }

    /// Whether a partition has no leader, so that its replicas cannot be copied.
    pub(crate) fn is_leaderless(&self, partition: &TopicPartition) -> bool {
        let topic = self.cluster.topics.get(&partition.topic);
        let found = topic.and_then(|topic| topic.partition(partition.partition));
        found.is_some_and(|partition| !partition.has_leader())
    }

    /// The move of a partition, if it is being moved.
    pub(crate) fn moving(&self, partition: &TopicPartition) -> Option<&Reassignment> {
        self.moving.get(partition)
    }

    /// All partitions with a replica on this broker, in order.
    pub(crate) fn on(&self, broker: i32) -> Vec<PartitionPlacement> {
        let topics = self.cluster.topics.values();
        let all = topics.flat_map(|topic| topic.partitions.iter().map(move |p| (topic, p)));
        let own = all.filter(|(_, partition)| partition.replicas.contains(&broker));
        let own = own.map(|(topic, partition)| PartitionPlacement {
            partition: TopicPartition::new(Arc::clone(&topic.name), partition.index),
            replicas: partition.replicas.clone(),
        });
        let mut own: Vec<_> = own.collect();
        own.sort_by(|a, b| a.partition.cmp(&b.partition));
        own
    }

    /// Checks that a partition is still where the plan found it.
    ///
    /// # Errors
    /// It is not; the message says where it is.
    pub(crate) fn check(&self, change: &PlannedReassignment) -> Result {
        let partition = &change.partition;
        still_planned(change, self.replicas(partition), self.moving(partition))
    }
}

/// The replicas of a partition in a broker's metadata.
pub(super) fn replicas<'a>(cluster: &'a Cluster, partition: &TopicPartition) -> Option<&'a [i32]> {
    let topic = cluster.topics.get(&partition.topic)?;
    Some(&topic.partition(partition.partition)?.replicas)
}

fn still_planned(
    change: &PlannedReassignment,
    now: Option<&[i32]>,
    moving: Option<&Reassignment>,
) -> Result {
    let name = text(&change.partition);
    let trouble = match (now, moving) {
        // The same move is already under way.
        (Some(_), Some(moving)) if moving.target() == change.to => return Ok(()),
        (Some(now), None) if now == change.from => return Ok(()),
        (None, _) => return Err(gone(&name)),
        (Some(_), Some(moving)) => format!("it is being reassigned to {}", ids(&moving.target())),
        (Some(now), None) => format!("it is on {} now", ids(now)),
    };
    let from = ids(&change.from);
    Err(CommandFailure::failed(format!(
        "{name} was skipped: it was on {from} when the plan was made, but {trouble}"
    ))
    .hint("run the command again to make a new plan"))
}

/// Checks that a partition has arrived where it was sent.
///
/// # Errors
/// It is elsewhere, or deleted.
pub(super) fn arrived(change: &PlannedReassignment, now: Option<&[i32]>) -> Result {
    let name = text(&change.partition);
    match now {
        Some(now) if now == change.to => Ok(()),
        None => Err(gone(&name)),
        Some(now) => Err(CommandFailure::failed(format!(
            "{name} is on {}, not on {}: its reassignment was cancelled or replaced in the \
             meantime",
            ids(now),
            ids(&change.to)
        ))),
    }
}

fn gone(name: &str) -> CommandFailure {
    CommandFailure::failed(format!("{name} no longer exists"))
}

/// Broker ids, separated by commas.
pub(super) fn ids(ids: &[i32]) -> String {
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
            assert!(failure.message.contains("cancelled or replaced"));
        }
        assert!(arrived(&change(), None).is_err());
    }

    #[test]
    fn a_plan_holds_only_while_its_partition_is_where_it_was() {
        let check = |now: &[i32], moving: Option<&Reassignment>| {
            still_planned(&change(), Some(now), moving).map_err(|failure| failure.message)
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
