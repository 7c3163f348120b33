//! The committed offsets of a shard's groups.
//!
//! ```text
//!  commit ──▶ record ──▶ log ──▶ replay ──▶ group ▸ topic ▸ partition ▸ Committed ──▶ fetch
//!  commit in a transaction ──▶ … ──▶ replay ──▶ pending ──▶ marker: committed, or dropped
//!  delete, sweep ──▶ tombstone ──▶ … ──▶ replay: forgotten
//! ```
//!
//! Offsets change by replay alone, so that what is shown is what the log says. Who may commit is the
//! group's affair, and is asked of it; whether a topic exists was asked of the image before.
//!
//! Invariants:
//!
//! - An offset belongs to one creation of its topic: another topic of the same name does not inherit it.
//! - The [`sweep`] deletes it if its topic is gone or it has expired, but never while members read the topic.
//! - Without `offsets.retention.minutes`, it expires only below the log start offset, or by an eviction that is reported.

mod commit;
mod committed;
mod delete;
mod expiry;
mod fetch;
mod pending;
mod sweep;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::MetadataImage;
use protocol::Str;
use protocol::data::offset_commit::OffsetCommitValue;
use protocol::messages::describe_groups::DescribedGroup;
use protocol::messages::list_groups::ListedGroup;
use protocol::records::Outcome;
use types::{Offset, PartitionIndex, ProducerId, TimestampMs, TopicId};

pub(crate) use self::committed::OffsetAndMetadata;
pub use self::expiry::LogStartOffsets;
use self::pending::PendingTxnOffsets;
use self::sweep::SweepProgress;
pub(crate) use self::sweep::timer as sweep_timer;
use crate::record::{GroupId, GroupRecord};

/// One committed offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupOffsetPosition {
    /// The topic's name.
    pub topic: Arc<str>,
    /// The topic's id.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
    /// The next record to read.
    pub offset: Offset,
}

/// The offsets of one topic.
type Partitions = BTreeMap<PartitionIndex, OffsetAndMetadata>;

/// The offsets of one group.
type Topics = BTreeMap<Arc<str>, Partitions>;

/// Offsets by group, topic and partition. Changed by replay alone.
#[derive(Debug, Default)]
pub struct OffsetMetadataManager {
    /// Without empty maps inside.
    groups: BTreeMap<GroupId, Topics>,
    pending: PendingTxnOffsets,
    sweep: SweepProgress,
    /// For the next periodic sweep. Not stored.
    pub(crate) log_starts: LogStartOffsets,
    /// When the next periodic sweep is due. An earlier one, after a topic was deleted, leaves empty groups alone.
    pub(crate) periodic_sweep_at: std::time::Duration,
}

impl OffsetMetadataManager {
    /// Whether any offset is kept for the group, be it of an open transaction.
    #[must_use]
    pub fn has_any(&self, group: &str) -> bool {
        self.groups.contains_key(group) || self.pending.has_any(group)
    }

    /// The ids for which offsets are kept, in order.
    pub(crate) fn group_ids(&self) -> impl Iterator<Item = &GroupId> {
        self.groups.keys()
    }

    /// What was committed, whatever became of the topic.
    pub(crate) fn get(
        &self,
        group: &str,
        topic: &str,
        partition: PartitionIndex,
    ) -> Option<&OffsetAndMetadata> {
        self.groups.get(group)?.get(topic)?.get(&partition)
    }

    pub(crate) fn has_any_in_topic(&self, group: &str, topic: &str) -> bool {
        (self.groups.get(group)).is_some_and(|topics| topics.contains_key(topic))
    }

    pub(crate) fn last_commit_ms(&self, group: &str) -> Option<TimestampMs> {
        let offsets = self.groups.get(group)?.values().flat_map(BTreeMap::values);
        offsets.map(|it| it.commit_timestamp).max()
    }

    /// See [`GroupSummary::positions`](crate::GroupSummary::positions).
    pub(crate) fn positions<'a>(
        &'a self,
        group: &str,
        image: &'a MetadataImage,
    ) -> impl Iterator<Item = GroupOffsetPosition> + use<'a> {
        let topics = self.groups.get(group).into_iter().flatten();
        let topics = topics.filter_map(|(name, partitions)| Some((image.topic(name)?, partitions)));
        topics.flat_map(|(topic, partitions)| {
            let partitions = partitions.iter();
            let known = partitions.filter(|(_, it)| it.offset >= 0 && it.belongs_to(topic.id()));
            known.map(|(partition, committed)| GroupOffsetPosition {
                topic: Arc::clone(topic.name()),
                topic_id: topic.id(),
                partition: *partition,
                offset: (topic.partition(*partition))
                    .map_or(committed.offset, |known| committed.resume_offset(known)),
            })
        })
    }

    /// The log says what was committed, `None` that it is no more.
    pub(crate) fn replay(
        &mut self,
        group: &GroupId,
        topic: &Arc<str>,
        partition: PartitionIndex,
        value: Option<&OffsetCommitValue>,
    ) {
        self.pending
            .on_later(group, topic, partition, value.is_none());
        match value {
            Some(value) => self.insert(group, topic, partition, OffsetAndMetadata::from(value)),
            None => self.forget(group, topic, partition),
        }
    }

    /// The log says what a producer has committed in its transaction.
    pub(crate) fn replay_pending(&mut self, producer: ProducerId, record: &GroupRecord) {
        if let GroupRecord::OffsetCommit {
            group,
            topic,
            partition,
            value: Some(value),
        } = record
        {
            let place = (Arc::clone(topic), *partition);
            self.pending
                .insert(producer, group, place, OffsetAndMetadata::from(value));
        }
    }

    /// The log says how the producer's transaction has ended. Returns the groups that had offsets in it.
    pub(crate) fn replay_marker(&mut self, producer: ProducerId, outcome: Outcome) -> Vec<GroupId> {
        let mut groups = Vec::new();
        for (group, (topic, partition), offset) in self.pending.end(producer, outcome) {
            if let Some(offset) = offset {
                self.insert(&group, &topic, partition, offset);
            }
            groups.push(group);
        }
        groups.dedup();
        groups
    }

    fn insert(
        &mut self,
        group: &GroupId,
        topic: &Arc<str>,
        partition: PartitionIndex,
        offset: OffsetAndMetadata,
    ) {
        let topics = self.groups.entry(Arc::clone(group)).or_default();
        let partitions = topics.entry(Arc::clone(topic)).or_default();
        partitions.insert(partition, offset);
    }

    fn forget(&mut self, group: &GroupId, topic: &str, partition: PartitionIndex) {
        let Some(topics) = self.groups.get_mut(group) else {
            return;
        };
        let Some(partitions) = topics.get_mut(topic) else {
            return;
        };
        partitions.remove(&partition);
        if partitions.is_empty() {
            topics.remove(topic);
        }
        if topics.is_empty() {
            self.groups.remove(group);
        }
    }
}

/// How `ListGroups` shows an id that has offsets and no group: consumers that assign themselves.
pub(crate) fn list_without_group(id: &GroupId) -> ListedGroup {
    ListedGroup {
        group_id: Str::from(&**id),
        protocol_type: Str::new(),
        group_state: Str::from_static(EMPTY),
        group_type: Str::from_static("classic"),
    }
}

/// The same for `DescribeGroups`.
pub(crate) fn describe_without_group(id: &GroupId) -> DescribedGroup {
    DescribedGroup {
        group_id: Str::from(&**id),
        group_state: Str::from_static(EMPTY),
        ..DescribedGroup::default()
    }
}

/// The state of a group without members, as Kafka's tools print it.
pub(crate) const EMPTY: &str = "Empty";

/// What the image knows of the topic that an offset was committed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Topic {
    /// It is there.
    Same,
    /// No topic has its name.
    Gone,
    /// A later topic has its name, or its partition was lost in a restore.
    Recreated,
}

impl Topic {
    fn of(committed: &OffsetAndMetadata, name: &str, image: &MetadataImage) -> Self {
        match image.topic(name) {
            None => Self::Gone,
            Some(topic) if committed.belongs_to(topic.id()) && !committed.is_orphaned => Self::Same,
            Some(_) => Self::Recreated,
        }
    }
}
