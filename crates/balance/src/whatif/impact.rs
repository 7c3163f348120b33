//! Classifies partitions by what clients can still do with them.

use std::collections::BTreeSet;

use metadata::{ConfigResourceType, MetadataImage, PartitionRegistration};
use types::{NodeId, TopicPartition, is_internal_topic};

use super::response::{PartitionImpact, PartitionSample};
use super::targets::FailureScope;

const UNCLEAN_ELECTION_KEY: &str = "unclean.leader.election.enable";

/// The complete sets of impaired partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImpairedPartitions {
    /// See [`PartitionImpact::lost`].
    pub lost: BTreeSet<TopicPartition>,
    /// See [`PartitionImpact::offline`].
    pub offline: BTreeSet<TopicPartition>,
    /// See [`PartitionImpact::unclean_election`].
    pub unclean_election: BTreeSet<TopicPartition>,
    /// See [`PartitionImpact::read_only`].
    pub read_only: BTreeSet<TopicPartition>,
    /// See [`PartitionImpact::single_replica`].
    pub single_replica: BTreeSet<TopicPartition>,
}

/// The sets that one partition belongs to.
#[derive(Debug, Default)]
pub(super) struct PartitionConditions {
    lost: bool,
    offline: bool,
    unclean_election: bool,
    read_only: bool,
    single_replica: bool,
}

impl ImpairedPartitions {
    /// The partitions that are impaired in this image.
    #[must_use]
    pub fn of(image: &MetadataImage) -> Self {
        Self::during(image, &FailureScope::default(), true)
    }

    pub(super) fn during(image: &MetadataImage, scope: &FailureScope, has_quorum: bool) -> Self {
        let mut impaired = Self::default();
        for topic in image.topics() {
            for (index, partition) in topic.partitions() {
                let name = TopicPartition::new(topic.name().clone(), index);
                let current = conditions(image, scope, has_quorum, topic.name(), partition);
                impaired.insert(&name, &current, &PartitionConditions::default());
            }
        }
        impaired
    }

    /// Lists the partition under each of its `current` conditions that is not a `former` one.
    pub(super) fn insert(
        &mut self,
        name: &TopicPartition,
        current: &PartitionConditions,
        former: &PartitionConditions,
    ) {
        for (set, is_new) in [
            (&mut self.lost, current.lost && !former.lost),
            (&mut self.offline, current.offline && !former.offline),
            (
                &mut self.unclean_election,
                current.unclean_election && !former.unclean_election,
            ),
            (&mut self.read_only, current.read_only && !former.read_only),
            (
                &mut self.single_replica,
                current.single_replica && !former.single_replica,
            ),
        ] {
            if is_new {
                set.insert(name.clone());
            }
        }
    }

    pub(super) fn sample(&self) -> PartitionImpact {
        PartitionImpact {
            lost: PartitionSample::of(&self.lost),
            offline: PartitionSample::of(&self.offline),
            unclean_election: PartitionSample::of(&self.unclean_election),
            read_only: PartitionSample::of(&self.read_only),
            single_replica: PartitionSample::of(&self.single_replica),
        }
    }
}

/// The conditions of one partition. The replicas in `scope` count as down even if no quorum has recorded that in `image`.
pub(super) fn conditions(
    image: &MetadataImage,
    scope: &FailureScope,
    has_quorum: bool,
    topic: &str,
    partition: &PartitionRegistration,
) -> PartitionConditions {
    let is_live = |broker: &NodeId| {
        image.is_replica_live(partition, *broker) && !scope.stops(partition, *broker)
    };
    let keeps_data = |broker: &NodeId| {
        let directory = partition.directory_of(*broker);
        !scope.destroys(partition, *broker)
            && image
                .broker(*broker)
                .is_some_and(|broker| broker.has_online(directory))
    };
    let has_leader = partition.leader.as_ref().is_some_and(is_live);
    let unclean_election = !has_leader
        && has_quorum
        && allows_unclean_election(image, topic)
        && partition.replicas.iter().any(is_live);
    let is_online = has_leader || unclean_election;
    let in_sync = partition
        .isr
        .iter()
        .filter(|broker| is_live(broker))
        .count()
        + usize::from(unclean_election);
    let min_isr = image.min_insync_replicas(topic, partition.replication_factor());
    let is_isr_stuck = !has_quorum && in_sync < partition.isr.len();
    PartitionConditions {
        lost: !partition.isr.iter().chain(&partition.elr).any(keeps_data),
        offline: !is_online,
        unclean_election,
        read_only: is_online && (in_sync < min_isr || is_isr_stuck),
        single_replica: is_online && in_sync == 1,
    }
}

fn allows_unclean_election(image: &MetadataImage, topic: &str) -> bool {
    let value = image
        .config(ConfigResourceType::Topic, topic, UNCLEAN_ELECTION_KEY)
        .or_else(|| image.config(ConfigResourceType::Broker, "", UNCLEAN_ELECTION_KEY));
    !is_internal_topic(topic)
        && value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}
