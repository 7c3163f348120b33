//! `CreatePartitions`: adds partitions to topics. Their number never decreases.

use std::collections::BTreeMap;

use config::topic_policy::TopicPolicyViolation;
use metadata::{MetadataImage, MetadataRecord, TopicImage, v1};
use protocol::Str;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use types::{NodeId, OFFSETS_TOPIC, PartitionIndex, TimestampMs, is_internal_topic};

use super::placement::{self, ReplicaAssignmentError};
use super::{ControllerResult, ControllerSettings, ResultsByTopic, topic_policy};

/// Why no partitions are added to a topic.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CreatePartitionsError {
    /// The request has the topic more than once.
    #[error("Duplicate topic name.")]
    Duplicate,
    /// The topic does not exist.
    #[error("The topic '{0}' does not exist.")]
    UnknownTopic(Str),
    /// The topic already has this number of partitions.
    #[error("Topic already has {0} partition(s).")]
    SameCount(usize),
    /// The topic has more partitions. Fewer would lose records.
    #[error(
        "The topic {name} currently has {current} partition(s); {asked} would not be an increase."
    )]
    FewerThanNow {
        /// The topic.
        name: Str,
        /// The current number of partitions.
        current: usize,
        /// The requested number of partitions.
        asked: i32,
    },
    /// Brokers find the partition of a group by the number of partitions, so it cannot change.
    #[error(
        "The partition count of {0} cannot be changed: brokers would no longer find the state \
         stored in this internal topic."
    )]
    Internal(Str),
    /// A group may still have an offset for a partition that the backup lacks. Its coordinator deletes that when it is
    /// elected, but only if the partition does not exist.
    #[error(
        "Partitions cannot be added until all partitions of __consumer_offsets have had a leader since the restore."
    )]
    OffsetsNotRecovered,
    /// The request would create too many partitions.
    #[error("Excessively large number of partitions per request.")]
    TooManyPartitions,
    /// The number of assignments differs from that of the new partitions.
    #[error(
        "Attempted to add {added} additional partition(s), but only {assigned} assignment(s) were \
         specified."
    )]
    AssignmentCount {
        /// The number of new partitions.
        added: usize,
        /// The number of assignments.
        assigned: usize,
    },
    /// The replicas cannot be placed automatically.
    #[error(transparent)]
    Placement(ReplicaAssignmentError),
    /// The requested assignment is invalid.
    #[error(transparent)]
    Assignment(ReplicaAssignmentError),
    /// The topic would violate the topic policy.
    #[error(transparent)]
    Policy(#[from] TopicPolicyViolation),
}

/// Decides a `CreatePartitions` request, with one result for each distinct topic, in the order of the request. A
/// refused topic does not affect the others, unless all together would be too many partitions. With `validate_only`,
/// everything is checked and nothing is recorded.
#[must_use]
pub fn create_partitions(
    image: &MetadataImage,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    request: &CreatePartitionsRequest,
    now_ms: TimestampMs,
) -> ControllerResult<ResultsByTopic<(), CreatePartitionsError>> {
    let mut decision = ControllerResult::only(Vec::with_capacity(request.topics.len().min(1024)));
    let mut copies: BTreeMap<&str, usize> = BTreeMap::new();
    for topic in &request.topics {
        *copies.entry(&topic.name).or_insert(0) += 1;
    }
    let mut budget = settings.partitions_per_request_max;
    for topic in &request.topics {
        // The name is removed, so that its second copy is not answered again.
        let result = match copies.remove(&*topic.name) {
            None => continue,
            Some(1) => grow(image, random, topic, &mut budget, now_ms),
            Some(_) => Err(CreatePartitionsError::Duplicate),
        };
        let result = result.map(|records| {
            if !request.validate_only {
                decision.records.extend(records);
            }
        });
        decision.response.push((topic.name.clone(), result));
    }
    let results = &mut decision.response;
    if results
        .iter()
        .any(|(_, it)| *it == Err(CreatePartitionsError::TooManyPartitions))
    {
        decision.records.clear();
        for (_, result) in results {
            *result = Err(CreatePartitionsError::TooManyPartitions);
        }
    }
    decision
}

fn grow(
    image: &MetadataImage,
    random: &mut dyn rand::Rng,
    request: &CreatePartitionsTopic,
    budget: &mut usize,
    now_ms: TimestampMs,
) -> Result<Vec<MetadataRecord>, CreatePartitionsError> {
    let topic = image.topic(&request.name);
    let topic = topic.ok_or_else(|| CreatePartitionsError::UnknownTopic(request.name.clone()))?;
    let added = added_count(topic, request)?;
    if is_internal_topic(topic.name()) {
        return Err(CreatePartitionsError::Internal(request.name.clone()));
    }
    let offsets = image.topic(OFFSETS_TOPIC).into_iter();
    if (offsets.flat_map(TopicImage::partitions)).any(|(_, partition)| partition.awaits_logs()) {
        return Err(CreatePartitionsError::OffsetsNotRecovered);
    }
    *budget = budget
        .checked_sub(added)
        .ok_or(CreatePartitionsError::TooManyPartitions)?;
    let assignment = match &request.assignments {
        None => placement::place_replicas(
            image,
            Some(topic),
            added,
            topic.replication_factor(),
            random,
        )
        .map_err(CreatePartitionsError::Placement)?,
        Some(assignments) => {
            if assignments.len() != added {
                let assigned = assignments.len();
                return Err(CreatePartitionsError::AssignmentCount { added, assigned });
            }
            let lists = assignments.iter().map(|assignment| &*assignment.broker_ids);
            manual(image, topic, lists).map_err(CreatePartitionsError::Assignment)?
        }
    };
    let (count, factor) = (topic.partition_count(), topic.replication_factor());
    topic_policy::check_counts(
        image,
        &request.name,
        (count, factor),
        (count + added, factor),
    )?;
    let first = PartitionIndex::try_from(topic.partition_count()).unwrap_or(PartitionIndex::MAX);
    // A broker may still have the log of a partition with this index, which a restore has removed. Restored epochs
    // exceed all of that log's, so replication truncates it instead of continuing it.
    let epochs = topic
        .partitions()
        .map(|(_, partition)| partition.leader_epoch.0);
    let leader_epoch = epochs.min().unwrap_or_default();
    let is_pinned = request.assignments.is_some();
    let min_isr = image.min_insync_replicas(&request.name, factor);
    let may_be_restored = topic
        .partitions()
        .any(|(_, partition)| partition.may_be_restored());
    (first..)
        .zip(&assignment)
        .map(|(index, replicas)| {
            let partition = placement::new_partition(image, topic.id(), index, replicas, min_isr);
            let mut partition = partition.map_err(CreatePartitionsError::Assignment)?;
            partition.leader_epoch = leader_epoch;
            partition.pinned = is_pinned;
            if may_be_restored {
                // A replica that is down must not lead before such a log has been truncated.
                partition.elr.clear();
                // A coordinator may not have deleted the offsets of the removed partition yet.
                partition.restored_ends.push(v1::RestoredEnd {
                    restored_ms: image.last_restore_ms().min(now_ms),
                    leader_epoch,
                    end_offset: 0,
                });
            }
            Ok(partition.into())
        })
        .collect()
}

fn added_count(
    topic: &TopicImage,
    request: &CreatePartitionsTopic,
) -> Result<usize, CreatePartitionsError> {
    let current = topic.partition_count();
    match usize::try_from(request.count) {
        Ok(asked) if asked > current => Ok(asked - current),
        Ok(asked) if asked == current => Err(CreatePartitionsError::SameCount(current)),
        Ok(_) | Err(_) => Err(CreatePartitionsError::FewerThanNow {
            name: request.name.clone(),
            current,
            asked: request.count,
        }),
    }
}

fn manual<'a>(
    image: &MetadataImage,
    topic: &TopicImage,
    lists: impl Iterator<Item = &'a [i32]>,
) -> Result<Vec<Vec<NodeId>>, ReplicaAssignmentError> {
    let factor = Some(topic.replication_factor());
    lists
        .map(|list| placement::check_manual(image, list, factor, &[]))
        .collect()
}

#[cfg(test)]
mod tests {
    use types::LeaderEpoch;

    use crate::decide::testing::{CONTROLLER, Cluster, registration};

    fn add_partition(cluster: &mut Cluster) -> LeaderEpoch {
        cluster.add_partition("t", None).unwrap().leader_epoch
    }

    #[test]
    fn a_partition_that_is_added_again_after_a_restore_shares_no_epoch_with_the_former_one() {
        let mut cluster = Cluster::of(1);
        cluster.create("t", &[&[1]]);
        let backup = cluster.image.clone();
        assert_eq!(add_partition(&mut cluster), LeaderEpoch::ZERO);
        cluster.fence(1);
        let former = cluster.partition("t", 1).leader_epoch;
        let restored = metadata::restored(&backup, CONTROLLER, 1_800_000_000_000);
        cluster.image = restored.expect("there is room");
        cluster.join(&registration(1));
        assert!(add_partition(&mut cluster) > former);
    }
}
