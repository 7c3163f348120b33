//! What the metadata say about the logs that a broker finds on its disks.

use std::sync::Arc;

use types::{DirectoryId, NodeId, PartitionIndex, TopicId, TopicPartition};

use crate::{MetadataImage, TopicImage};

/// The role of a log that a broker has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogPlacement {
    /// The broker is a replica. The metadata have it in this directory, which is zero if unknown.
    Replica(DirectoryId),
    /// Restored metadata assign the partition to other brokers, but it may have been reassigned to this one after the
    /// backup. The log stays open and is reported until the partition has a leader.
    Candidate,
    /// The partition is assigned to other brokers.
    Unassigned,
    /// The topic has no such partition: it was added after the backup that the metadata were restored from.
    UnknownPartition,
}

impl LogPlacement {
    /// The topic of a log on broker `local`, and the log's role. `None` if the metadata do not have the topic. A log
    /// without a topic id belongs to the topic of its name.
    #[must_use]
    pub fn of<'a>(
        image: &'a MetadataImage,
        local: NodeId,
        name: &TopicPartition,
        topic_id: Option<TopicId>,
    ) -> Option<(&'a TopicImage, Self)> {
        let topic = image.topic(&name.topic);
        let topic = topic.filter(|topic| topic_id.is_none_or(|id| id == topic.id()))?;
        let placement = match topic.partition(name.partition) {
            None => Self::UnknownPartition,
            Some(partition) if partition.replicas.contains(&local) => {
                Self::Replica(partition.directory_of(local))
            }
            Some(partition) if partition.awaits_logs() => Self::Candidate,
            Some(_) => Self::Unassigned,
        };
        Some((topic, placement))
    }
}

/// The name under which a stray log is opened again, if its partition waits for reports after a restore. An earlier
/// restore, from a backup that did not know the log, may have set the only copy aside.
#[must_use]
pub fn wanted_stray(
    image: &MetadataImage,
    topic_id: TopicId,
    index: PartitionIndex,
) -> Option<TopicPartition> {
    let topic = image.topic_by_id(topic_id)?;
    let is_wanted = topic.partition(index)?.awaits_logs();
    is_wanted.then(|| TopicPartition::new(Arc::clone(topic.name()), index))
}
