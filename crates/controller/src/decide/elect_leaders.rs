//! `ElectLeaders`: elects preferred replicas, or unclean leaders.

use std::collections::BTreeSet;

use metadata::feature::RaudalVersion;
use metadata::recovery::{AcceptedLoss, RecoveryBlocker};
use metadata::{MetadataImage, MetadataRecord, PartitionRegistration, TopicImage};
use protocol::Str;
use protocol::messages::elect_leaders::TopicPartitions;
use types::PartitionIndex;

use super::DamagedReplicas;
use super::partition_change::with_accepted_loss;
use super::partition_change::{change, unclean_change};
use super::{ControllerResult, LogReports};

/// The type of the election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderElectionType {
    /// The first assigned replica, if it is in sync.
    Preferred,
    /// Any live replica of a partition that has no leader, even if records are lost. For a partition that is named, and
    /// whose leader lacks records, it accepts that loss.
    Unclean,
}

/// Why no leader was elected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ElectLeaderError {
    /// The topic does not exist.
    #[error("No such topic as {0}")]
    UnknownTopic(Str),
    /// The partition does not exist.
    #[error("No such partition as {topic}-{index}")]
    UnknownPartition {
        /// The topic.
        topic: Str,
        /// The partition.
        index: PartitionIndex,
    },
    /// The partition already has the leader that the election would choose.
    #[error("Leader election not needed for topic partition.")]
    NotNeeded,
    /// The preferred replica is not live, not in sync, or on a draining broker.
    #[error("The preferred leader was not available.")]
    PreferredNotAvailable,
    /// No replica is live.
    #[error("Failed to elect leader for the partition: none of its replicas is live.")]
    NoneAvailable,
    /// Even an unclean election has to wait for reports after a restore.
    #[error("Failed to elect leader for the partition: {0}.")]
    Blocked(RecoveryBlocker),
    /// The leader lacks records, and the metadata cannot store that this is accepted.
    #[error(
        "The leader lacks records. Accepting their loss needs level 15 of raudal.version: run `kcli cluster upgrade`."
    )]
    NeedsUpgrade,
}

/// The result for one partition.
pub(super) type ElectLeaderResult = (PartitionIndex, Result<(), ElectLeaderError>);

/// Decides an `ElectLeaders` request. `None` means all partitions; those that need no election are then left out of
/// the response.
#[must_use]
pub fn elect_leaders(
    image: &MetadataImage,
    (reports, damaged): (&LogReports, &DamagedReplicas<'_>),
    election: LeaderElectionType,
    topics: Option<&[TopicPartitions]>,
) -> ControllerResult<Vec<(Str, Vec<ElectLeaderResult>)>> {
    let mut decision = ControllerResult::only(Vec::new());
    let mut elected = BTreeSet::new();
    let Some(topics) = topics else {
        for topic in image.topics() {
            let elect = |(index, partition): (_, &std::sync::Arc<_>)| {
                (
                    index,
                    elect(image, reports, election, topic, index, partition),
                )
            };
            let results = topic.partitions().map(elect);
            let needed: Vec<_> = results
                .filter(|(_, result)| *result != Err(ElectLeaderError::NotNeeded))
                .collect();
            if !needed.is_empty() {
                let name = Str::from(&**topic.name());
                answer(&mut decision, &mut elected, name, needed);
            }
        }
        return decision;
    };
    for asked in topics {
        let results = asked.partitions.iter().map(|index| {
            (
                *index,
                find_and_elect(image, (reports, damaged), election, &asked.topic, *index),
            )
        });
        let name = asked.topic.clone();
        answer(&mut decision, &mut elected, name, results.collect());
    }
    decision
}

type Elected = Result<Option<MetadataRecord>, ElectLeaderError>;

fn answer(
    decision: &mut ControllerResult<Vec<(Str, Vec<ElectLeaderResult>)>>,
    elected: &mut BTreeSet<(Str, PartitionIndex)>,
    topic: Str,
    results: Vec<(PartitionIndex, Elected)>,
) {
    let mut answers = Vec::with_capacity(results.len());
    for (index, result) in results {
        let result = result.map(|record| {
            // A partition that is named twice is elected once, because the records would be the same.
            let record = record.filter(|_| elected.insert((topic.clone(), index)));
            decision.records.extend(record);
        });
        answers.push((index, result));
    }
    decision.response.push((topic, answers));
}

fn find_and_elect(
    image: &MetadataImage,
    (reports, damaged): (&LogReports, &DamagedReplicas<'_>),
    election: LeaderElectionType,
    name: &Str,
    index: PartitionIndex,
) -> Elected {
    let topic = image.topic(name);
    let topic = topic.ok_or_else(|| ElectLeaderError::UnknownTopic(name.clone()))?;
    let Some(partition) = topic.partition(index) else {
        let topic = name.clone();
        return Err(ElectLeaderError::UnknownPartition { topic, index });
    };
    if election == LeaderElectionType::Unclean && damaged.has_loss((topic.id(), index), partition) {
        if !RaudalVersion::of(image).protects_replicas() {
            return Err(ElectLeaderError::NeedsUpgrade);
        }
        let next = with_accepted_loss(image, (**partition).clone());
        return Ok(change(topic.id(), index, partition, &next));
    }
    elect(image, reports, election, topic, index, partition)
}

fn elect(
    image: &MetadataImage,
    reports: &LogReports,
    election: LeaderElectionType,
    topic: &TopicImage,
    index: PartitionIndex,
    partition: &PartitionRegistration,
) -> Elected {
    match election {
        LeaderElectionType::Preferred => {
            let next = preferred(image, partition)?;
            Ok(change(topic.id(), index, partition, &next))
        }
        LeaderElectionType::Unclean => {
            let next =
                with_accepted_loss(image, unclean(image, reports, (topic, index), partition)?);
            Ok(unclean_change(topic.id(), index, partition, &next))
        }
    }
}

/// The partition with its preferred replica as the leader.
pub(super) fn preferred(
    image: &MetadataImage,
    partition: &PartitionRegistration,
) -> Result<PartitionRegistration, ElectLeaderError> {
    let first = partition.replicas.first().copied();
    if first == partition.leader {
        return Err(ElectLeaderError::NotNeeded);
    }
    let is_electable = |node: &types::NodeId| {
        partition.isr.contains(node)
            && image.is_replica_live(partition, *node)
            && !image.avoids_leadership(*node)
    };
    let leader = first.filter(is_electable);
    let leader = leader.ok_or(ElectLeaderError::PreferredNotAvailable)?;
    let mut next = partition.clone();
    next.leader = Some(leader);
    Ok(next)
}

/// The partition with the live replica as its leader that has the most records, as far as brokers have reported, or else is
/// likely to have them.
pub(super) fn unclean(
    image: &MetadataImage,
    reports: &LogReports,
    (topic, index): (&TopicImage, PartitionIndex),
    partition: &PartitionRegistration,
) -> Result<PartitionRegistration, ElectLeaderError> {
    if partition.leader.is_some() {
        return Err(ElectLeaderError::NotNeeded);
    }
    if image.needs_log_reports(partition) {
        let found = (topic, index, partition);
        let brokers = reports.brokers(image);
        match reports.decide(image, found, &brokers, AcceptedLoss::Anything) {
            Ok(election) => return Ok(election.partition),
            // After a restore, the order of the replicas says nothing about their records.
            Err(blocker) if partition.awaits_logs() => {
                return Err(ElectLeaderError::Blocked(blocker));
            }
            // The operator accepts a loss, so a missing report does not prevent the election.
            Err(_) => {}
        }
    }
    // Ordered by how many records they are likely to have. A live member of ISR or ELR would already be the leader.
    let candidates = [
        &partition.isr,
        &partition.elr,
        &partition.last_known_elr,
        &partition.replicas,
    ];
    let mut candidates = candidates.into_iter().flatten();
    let leader = candidates
        .find(|node| image.is_replica_live(partition, **node) && partition.replicas.contains(node))
        .ok_or(ElectLeaderError::NoneAvailable)?;
    let mut next = partition.clone();
    next.leader = Some(*leader);
    next.isr = vec![*leader];
    // The new leader's log counts from now on. No other log is known to match it.
    next.elr.clear();
    next.last_known_elr.clear();
    next.fallback_replica = None;
    Ok(next)
}
