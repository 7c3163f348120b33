//! `AlterPartitionReassignments`: moves replicas between brokers. The number of copies never falls below the former
//! one while they move.
//!
//! ```text
//! replicas 1 2 3  ──asked for 2 4 5──▶  2 4 5 1 3   adding 4 5   removing 1 3
//!                                           │ isr ⊇ 4 5
//!                                           ▼
//!                                       2 4 5       leader moves to a target if it was 1 or 3
//! ```

use std::collections::BTreeSet;

use config::topic_policy::TopicPolicyViolation;
use metadata::{MetadataImage, MetadataRecord, PartitionRegistration, TopicImage};
use protocol::Str;
use protocol::messages::alter_partition_reassignments::ReassignableTopic;
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsTopics;
use types::{DirectoryId, NodeId, PartitionIndex};

use super::damage::DamagedReplicas;
use super::elect_leaders::preferred;
use super::partition_change::change;
use super::placement::{self, ReplicaAssignmentError};
use super::{ControllerResult, topic_policy};

/// Why a partition is not reassigned.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReassignmentError {
    /// The topic does not exist.
    #[error("Unable to find a topic named {0}.")]
    UnknownTopic(Str),
    /// The partition does not exist.
    #[error("Unable to find partition {topic}:{index}.")]
    UnknownPartition {
        /// The topic.
        topic: Str,
        /// The partition.
        index: PartitionIndex,
    },
    /// The request cancels a reassignment that does not exist.
    #[error("No partition reassignment is in progress for {topic}-{index}.")]
    NotInProgress {
        /// The topic.
        topic: Str,
        /// The partition.
        index: PartitionIndex,
    },
    /// The requested replicas are invalid.
    #[error(transparent)]
    Assignment(ReplicaAssignmentError),
    /// The partition would violate the topic policy.
    #[error(transparent)]
    Policy(#[from] TopicPolicyViolation),
    /// The number of replicas would change, which the request does not allow.
    #[error("The replication factor is changed from {current} to {asked}")]
    FactorChange {
        /// The current number of replicas.
        current: usize,
        /// The requested number of replicas.
        asked: usize,
    },
    /// The remaining replicas are not in sync, so going back to them would lose records.
    #[error(
        "The reassignment of {topic}-{index} cannot be reverted: none of the replicas that would \
         remain is in sync."
    )]
    Unclean {
        /// The topic.
        topic: Str,
        /// The partition.
        index: PartitionIndex,
    },
    /// The request would delete a replica that counts towards `min.insync.replicas`.
    #[error(
        "The replica on broker {0} is needed for min.insync.replicas. Keep it among the targets, or wait until more replicas are in sync."
    )]
    NeededForMinIsr(NodeId),
    /// The request would delete a replica from which the others may still be repaired.
    #[error(
        "The replica on broker {0} may have records that the remaining replicas lack. Wait for their repair."
    )]
    NeededForRepair(NodeId),
}

/// The result for one partition.
pub type ReassignmentResult = (PartitionIndex, Result<(), ReassignmentError>);

/// Decides an `AlterPartitionReassignments` request, with a result for each partition. A refused partition does not
/// affect the others. Each accepted partition is pinned, so that the balancer does not undo the request.
#[must_use]
pub fn alter_partition_reassignments(
    image: &MetadataImage,
    topics: &[ReassignableTopic],
    allow_replication_factor_change: bool,
    damaged: &DamagedReplicas<'_>,
) -> ControllerResult<Vec<(Str, Vec<ReassignmentResult>)>> {
    let mut decision = ControllerResult::only(Vec::with_capacity(topics.len().min(1024)));
    // A second entry for the same partition would be decided on the same image, and its record would not fit.
    let mut decided = BTreeSet::new();
    for topic in topics {
        let mut answers = Vec::with_capacity(topic.partitions.len().min(1024));
        for asked in &topic.partitions {
            let index = asked.partition_index;
            let targets = asked.replicas.as_deref();
            let factor_may_change = allow_replication_factor_change;
            let result = reassign(
                image,
                &topic.name,
                index,
                targets,
                factor_may_change,
                damaged,
            );
            let result = result.map(|record| {
                let record = record.filter(|_| decided.insert((&*topic.name, index)));
                decision.records.extend(record);
            });
            answers.push((index, result));
        }
        decision.response.push((topic.name.clone(), answers));
    }
    decision
}

fn reassign(
    image: &MetadataImage,
    name: &Str,
    index: PartitionIndex,
    targets: Option<&[i32]>,
    factor_may_change: bool,
    damaged: &DamagedReplicas<'_>,
) -> Result<Option<MetadataRecord>, ReassignmentError> {
    let topic = image.topic(name);
    let topic = topic.ok_or_else(|| ReassignmentError::UnknownTopic(name.clone()))?;
    let Some(partition) = topic.partition(index) else {
        let topic = name.clone();
        return Err(ReassignmentError::UnknownPartition { topic, index });
    };
    let original = original_replicas(partition);
    let next = if let Some(targets) = targets {
        let targets = placement::check_manual(image, targets, None, &partition.replicas)
            .map_err(ReassignmentError::Assignment)?;
        if !factor_may_change && targets.len() != original.len() {
            return Err(ReassignmentError::FactorChange {
                current: original.len(),
                asked: targets.len(),
            });
        }
        start(image, partition, &original, &targets)
    } else {
        if !partition.is_reassigning() {
            let topic = name.clone();
            return Err(ReassignmentError::NotInProgress { topic, index });
        }
        with_replicas(image, partition, &original)
    };
    let mut next = completed(image, (topic, index), next, damaged);
    next.is_pinned = true;
    let had_any = !partition.isr.is_empty() || !partition.elr.is_empty();
    let loses_isr = next.isr.is_empty() && !partition.isr.is_empty();
    // If no replica is in sync, only those in the ELR are known to be complete.
    if loses_isr || (had_any && next.isr.is_empty() && next.elr.is_empty()) {
        let topic = name.clone();
        return Err(ReassignmentError::Unclean { topic, index });
    }
    let min_isr = image.min_insync_replicas(name, next.replication_factor());
    if let Some(needed) = dropped_below_min_isr(partition, &next, min_isr) {
        return Err(ReassignmentError::NeededForMinIsr(needed));
    }
    if let Some(source) = damaged.dropped_source((topic.id(), index), partition, &next) {
        return Err(ReassignmentError::NeededForRepair(source));
    }
    let [before, after] =
        [partition, &next].map(|state| (topic.partition_count(), state.replication_factor()));
    topic_policy::check_counts(image, name, before, after)?;
    Ok(change(topic.id(), index, partition, &next))
}

/// A replica that `next` deletes, although it is one of the `min_isr` that hold all acknowledged records. The others may
/// just have lost theirs, without the controller knowing it yet.
fn dropped_below_min_isr(
    before: &PartitionRegistration,
    next: &PartitionRegistration,
    min_isr: usize,
) -> Option<NodeId> {
    let mut complete = before.isr.iter().chain(&before.elr).copied();
    let dropped = complete.find(|node| !next.replicas.contains(node));
    dropped.filter(|_| next.isr.len() + next.elr.len() < min_isr)
}

/// The replicas before the current reassignment, or the current ones if there is none.
pub(super) fn original_replicas(partition: &PartitionRegistration) -> Vec<NodeId> {
    without(&partition.replicas, &partition.adding_replicas)
}

fn without(nodes: &[NodeId], dropped: &[NodeId]) -> Vec<NodeId> {
    let kept = nodes.iter().filter(|node| !dropped.contains(node));
    kept.copied().collect()
}

/// The partition with a reassignment from the `original` replicas to `targets`, which replaces an ongoing one.
pub(super) fn start(
    image: &MetadataImage,
    partition: &PartitionRegistration,
    original: &[NodeId],
    targets: &[NodeId],
) -> PartitionRegistration {
    let removing = without(original, targets);
    let mut replicas = targets.to_vec();
    replicas.extend(&removing);
    let mut next = with_replicas(image, partition, &replicas);
    next.adding_replicas = without(targets, original);
    next.removing_replicas = removing;
    next
}

/// The partition with a reassignment that adds these replicas. It is not pinned, which distinguishes the
/// reassignment from an operator's.
pub(super) fn grown(
    image: &MetadataImage,
    partition: &PartitionRegistration,
    more: &[NodeId],
) -> PartitionRegistration {
    let mut targets = partition.replicas.clone();
    targets.extend(more);
    PartitionRegistration {
        is_pinned: false,
        ..start(image, partition, &partition.replicas, &targets)
    }
}

/// The partition with these replicas and without a reassignment. ISR, ELR and leader are adapted.
pub(super) fn with_replicas(
    image: &MetadataImage,
    partition: &PartitionRegistration,
    replicas: &[NodeId],
) -> PartitionRegistration {
    let directories = replicas.iter().map(|node| {
        if partition.replicas.contains(node) {
            partition.directory_of(*node)
        } else {
            placement::directory_on(image, *node)
        }
    });
    let directories: Vec<DirectoryId> = directories.collect();
    let kept = |nodes: &[NodeId]| -> Vec<NodeId> {
        let kept = replicas.iter().filter(|node| nodes.contains(node));
        kept.copied().collect()
    };
    let isr = kept(&partition.isr);
    let leader = partition.leader.filter(|leader| isr.contains(leader));
    let successor = || {
        let live = isr.iter().copied().filter(|node| image.is_live(*node));
        live.min_by_key(|node| image.avoids_leadership(*node))
    };
    PartitionRegistration {
        leader: leader.or_else(successor),
        elr: kept(&partition.elr),
        last_known_elr: kept(&partition.last_known_elr),
        directories,
        isr,
        replicas: replicas.to_vec(),
        adding_replicas: Vec::new(),
        removing_replicas: Vec::new(),
        is_moved_by_balancer: false,
        ..partition.clone()
    }
}

/// The partition with a settled ELR, and without its reassignment if that can complete.
pub(super) fn completed(
    image: &MetadataImage,
    (topic, index): (&TopicImage, PartitionIndex),
    mut partition: PartitionRegistration,
    damaged: &DamagedReplicas<'_>,
) -> PartitionRegistration {
    let (key, topic) = ((topic.id(), index), topic.name());
    settle_elr(image, topic, &mut partition);
    let targets = without(&partition.replicas, &partition.removing_replicas);
    let min_isr = || image.min_insync_replicas(topic, targets.len());
    if !partition.is_reassigning()
        || !can_complete(&partition, &targets, min_isr())
        || damaged.delay_completion(image, key, &partition)
    {
        return partition;
    }
    let next = with_replicas(image, &partition, &targets);
    // The balancer has planned with the preferred leader, and the periodic election may be minutes away.
    if partition.is_moved_by_balancer {
        return preferred(image, &next).unwrap_or(next);
    }
    next
}

/// As in Kafka, the added replicas must be in sync, and all `targets` if the replication factor decreases.
///
/// In addition, the completion must not be the reason why fewer than `min_isr` replicas hold all acknowledged records.
/// The planner predicts this rule in `balance::plan`.
fn can_complete(partition: &PartitionRegistration, targets: &[NodeId], min_isr: usize) -> bool {
    let (adding, removing) = (&partition.adding_replicas, &partition.removing_replicas);
    let is_in_sync = |id: &NodeId| partition.isr.contains(id);
    if adding.len() < removing.len() {
        return targets.iter().all(is_in_sync);
    }
    let is_complete = |id: &NodeId| is_in_sync(id) || partition.elr.contains(id);
    let keeps_min_isr = targets.iter().filter(|id| is_complete(id)).count() >= min_isr;
    // A higher replication factor can raise the minimum.
    let is_harmless = adding.len() == removing.len() && !removing.iter().any(is_complete);
    adding.iter().all(is_in_sync) && (keeps_min_isr || is_harmless)
}

/// Clears the ELR if the ISR is large enough. How large it must be depends on the number of replicas, which a
/// reassignment may change. With an ISR that is large enough, the leader may move its high watermark past what the
/// ELR holds.
pub(super) fn settle_elr(image: &MetadataImage, topic: &str, next: &mut PartitionRegistration) {
    if next.isr.len() >= image.min_insync_replicas(topic, next.replication_factor()) {
        next.elr.clear();
        next.last_known_elr.clear();
    }
}

/// A reassignment that is in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OngoingReassignment {
    /// The partition.
    pub index: PartitionIndex,
    /// The partition's registration.
    pub partition: std::sync::Arc<PartitionRegistration>,
}

/// The reassignments in progress, of all partitions or of the requested ones. Topics without any are left out.
#[must_use]
pub fn list_partition_reassignments(
    image: &MetadataImage,
    topics: Option<&[ListPartitionReassignmentsTopics]>,
) -> Vec<(Str, Vec<OngoingReassignment>)> {
    let mut found = Vec::new();
    let mut add = |name: &str, of_topic: Vec<OngoingReassignment>| {
        if !of_topic.is_empty() {
            found.push((Str::from(name), of_topic));
        }
    };
    let ongoing = |(index, partition): (PartitionIndex, &std::sync::Arc<PartitionRegistration>)| {
        let partition = std::sync::Arc::clone(partition);
        partition
            .is_reassigning()
            .then_some(OngoingReassignment { index, partition })
    };
    let Some(topics) = topics else {
        for topic in image.topics() {
            add(
                topic.name(),
                topic.partitions().filter_map(ongoing).collect(),
            );
        }
        return found;
    };
    for asked in topics {
        let Some(topic) = image.topic(&asked.name) else {
            continue;
        };
        let partitions = asked
            .partition_indexes
            .iter()
            .filter_map(|index| Some((*index, topic.partition(*index)?)));
        add(topic.name(), partitions.filter_map(ongoing).collect());
    }
    found
}
