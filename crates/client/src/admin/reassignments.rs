//! Moves partitions to other brokers.
//!
//! While a partition moves, both its old and its new replicas are assigned. The old ones are removed once all new
//! ones are in sync.

use std::collections::BTreeMap;

use protocol::Str;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignableTopic,
};
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    ListPartitionReassignmentsTopics,
};
use types::{ErrorCode, TopicPartition};

use super::{Admin, text};
use crate::request::RequestTarget;
use crate::{Error, Result};

/// The first version in which a change of the replication factor can be refused.
const FACTOR_KEPT_SINCE: i16 = 1;

/// The largest number of partitions in one request. The controller refuses requests whose changes do not fit into one
/// metadata entry.
const PARTITIONS_PER_REQUEST: usize = 4000;

/// A partition that is being moved.
#[derive(Debug, Clone, PartialEq, Eq)]
#[doc(alias = "PartitionReassignment")]
pub struct Reassignment {
    /// The partition.
    pub partition: TopicPartition,
    /// All current replicas, the preferred leader first.
    pub replicas: Vec<i32>,
    /// The replicas that are being added.
    pub adding: Vec<i32>,
    /// The replicas that are being removed.
    pub removing: Vec<i32>,
}

impl Reassignment {
    /// The replicas after the move.
    #[must_use]
    pub fn target(&self) -> Vec<i32> {
        let stays = |id: &&i32| !self.removing.contains(id);
        self.replicas.iter().filter(stays).copied().collect()
    }

    /// The replicas before the move, which a cancelled move restores.
    #[must_use]
    pub fn origin(&self) -> Vec<i32> {
        let was_there = |id: &&i32| !self.adding.contains(id);
        self.replicas.iter().filter(was_there).copied().collect()
    }
}

impl Admin {
    /// Starts to move partitions to these replicas, or cancels their moves (`None`). Each partition has its own
    /// result. Some thousand partitions are sent at a time, so the first may be moving already when the last are
    /// refused.
    ///
    /// # Errors
    /// The first request failed. If a later one fails, its partitions and those after them get its error as their
    /// result.
    pub async fn alter_reassignments(
        &self,
        orders: &[(TopicPartition, Option<Vec<i32>>)],
    ) -> Result<Vec<(TopicPartition, Result<()>)>> {
        self.reassign(orders, true).await
    }

    /// As [`Admin::alter_reassignments`], but refuses to change the number of replicas of a partition. Apache Kafka
    /// before 4.1 does not know this condition and ignores it.
    ///
    /// # Errors
    /// As [`Admin::alter_reassignments`].
    pub async fn alter_reassignments_keeping_factor(
        &self,
        orders: &[(TopicPartition, Option<Vec<i32>>)],
    ) -> Result<Vec<(TopicPartition, Result<()>)>> {
        self.reassign(orders, false).await
    }

    async fn reassign(
        &self,
        orders: &[(TopicPartition, Option<Vec<i32>>)],
        may_change_factor: bool,
    ) -> Result<Vec<(TopicPartition, Result<()>)>> {
        let mut groups = orders.chunks(PARTITIONS_PER_REQUEST);
        let Some(first) = groups.next() else {
            return Ok(Vec::new());
        };
        let mut results = self.reassign_group(first, may_change_factor).await?;
        while let Some(group) = groups.next() {
            match self.reassign_group(group, may_change_factor).await {
                Ok(more) => results.extend(more),
                Err(error) => {
                    let rest = group.iter().chain(groups.by_ref().flatten());
                    let failed = rest.map(|(partition, _)| (partition.clone(), Err(error.clone())));
                    results.extend(failed);
                }
            }
        }
        Ok(results)
    }

    async fn reassign_group(
        &self,
        orders: &[(TopicPartition, Option<Vec<i32>>)],
        may_change_factor: bool,
    ) -> Result<Vec<(TopicPartition, Result<()>)>> {
        let mut topics: BTreeMap<&str, Vec<ReassignablePartition>> = BTreeMap::new();
        for (partition, replicas) in orders {
            let partitions = topics.entry(&partition.topic).or_default();
            partitions.push(ReassignablePartition {
                partition_index: partition.partition,
                replicas: replicas.clone(),
            });
        }
        let topics = topics
            .into_iter()
            .map(|(name, partitions)| ReassignableTopic {
                name: Str::from(name),
                partitions,
            });
        let request = AlterPartitionReassignmentsRequest {
            timeout_ms: self.timeout_ms(),
            allow_replication_factor_change: may_change_factor,
            topics: topics.collect(),
        };
        // The older version lacks the field, and setting it to `false` would be an error.
        let make = |version| AlterPartitionReassignmentsRequest {
            allow_replication_factor_change: may_change_factor || version < FACTOR_KEPT_SINCE,
            ..request.clone()
        };
        let check = |response: &AlterPartitionReassignmentsResponse| {
            let message = response.error_message.as_deref();
            Error::check(response.error_code, message, || {
                "reassign partitions".to_owned()
            })
        };
        let asked =
            self.client
                .request_noting_retries(i16::MAX, RequestTarget::Controller, make, check);
        let (_version, answered) = asked.await?;
        check(&answered.response)?;
        let mut results = Vec::new();
        for topic in &answered.response.responses {
            self.client.forget_topic(&topic.name);
            for answer in &topic.partitions {
                let partition = TopicPartition::new(&*topic.name, answer.partition_index);
                let message = text(answer.error_message.as_ref());
                let what = || format!("reassign {partition}");
                // The answer to a repeated cancellation whose first answer was lost.
                let stopped = ErrorCode::NoReassignmentInProgress;
                let code = answered.code(answer.error_code, stopped);
                let checked = Error::check(code, message.as_deref(), what);
                results.push((partition, checked));
            }
        }
        Ok(results)
    }

    /// The partitions that are being moved: among these, or among all.
    ///
    /// # Errors
    /// The request failed.
    pub async fn list_reassignments(
        &self,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Vec<Reassignment>> {
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: self.timeout_ms(),
            topics: partitions.map(by_topic),
        };
        let check = |response: &ListPartitionReassignmentsResponse| {
            let message = response.error_message.as_deref();
            let what = || "list partition reassignments".to_owned();
            Error::check(response.error_code, message, what)
        };
        let response = self.order(request, check).await?.response;
        check(&response)?;
        let all = response.topics.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|ongoing| Reassignment {
                partition: TopicPartition::new(&*topic.name, ongoing.partition_index),
                replicas: ongoing.replicas.clone(),
                adding: ongoing.adding_replicas.clone(),
                removing: ongoing.removing_replicas.clone(),
            })
        });
        let mut all: Vec<_> = all.collect();
        all.sort_by(|a, b| a.partition.cmp(&b.partition));
        Ok(all)
    }
}

fn by_topic(partitions: &[TopicPartition]) -> Vec<ListPartitionReassignmentsTopics> {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for partition in partitions {
        let indexes = topics.entry(&partition.topic).or_default();
        indexes.push(partition.partition);
    }
    let topics = topics.into_iter();
    topics
        .map(
            |(name, partition_indexes)| ListPartitionReassignmentsTopics {
                name: Str::from(name),
                partition_indexes,
            },
        )
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_and_target_are_the_replicas_without_the_new_and_without_the_old_ones() {
        let moving = Reassignment {
            partition: TopicPartition::new("t", 0),
            replicas: vec![4, 2, 1],
            adding: vec![4],
            removing: vec![1],
        };
        assert_eq!(moving.target(), [4, 2]);
        assert_eq!(moving.origin(), [2, 1]);
    }
}
