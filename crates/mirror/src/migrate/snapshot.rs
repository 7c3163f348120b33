//! The end offsets of the source at one moment, and how much of that is not copied.

use client::{IsolationLevel, OffsetSpec};
use types::{Offset, TopicPartition, Uuid};

use crate::flow_state::FlowState;
use crate::formats::CopyPosition;
use crate::pair::{is_same_topic, partitions_of};
use crate::topics::{self, TopicToCopy};
use crate::{ClusterPair, Result};

/// An offset for each partition, in the order of the partitions.
pub(super) type PartitionOffsets = Vec<(TopicPartition, Offset)>;

/// The chosen topics of the source at one moment.
pub(super) struct SourceSnapshot {
    pub(super) listed: Vec<TopicToCopy>,
    /// The high watermarks.
    pub(super) ends: PartitionOffsets,
    /// The last stable offsets, up to which the flow copies.
    stable_ends: PartitionOffsets,
}

impl SourceSnapshot {
    pub(super) async fn take(pair: &ClusterPair) -> Result<Self> {
        let listed = topics::list(pair).await?;
        let partitions = listed.iter().flat_map(|topic| partitions_of(&topic.source));
        let partitions: Vec<_> = partitions.collect();
        let ends = async |isolation_level| {
            let found = pair
                .source
                .offsets(&partitions, OffsetSpec::Latest, isolation_level);
            let found = found.await?.into_iter().map(|(key, end)| Ok((key, end?)));
            found.collect::<Result<Vec<_>>>()
        };
        Ok(Self {
            stable_ends: ends(IsolationLevel::ReadCommitted).await?,
            ends: ends(IsolationLevel::ReadUncommitted).await?,
            listed,
        })
    }

    /// A partition with an open transaction, or one that was written to while the snapshot was taken.
    pub(super) fn open_transaction(&self) -> Option<&TopicPartition> {
        self.transaction_open_since(self)
    }

    /// A partition whose last stable offset has not reached its high watermark in an earlier snapshot.
    pub(super) fn transaction_open_since(&self, earlier: &Self) -> Option<&TopicPartition> {
        let mut both = self.stable_ends.iter().zip(&earlier.ends);
        both.find_map(|((partition, stable), (same, end))| {
            (partition == same && stable < end).then_some(partition)
        })
    }

    /// The high watermarks of one topic.
    pub(super) fn ends_of(&self, topic: &str) -> &[(TopicPartition, Offset)] {
        let from = self.ends.partition_point(|(key, _)| &*key.topic < topic);
        let to = self.ends.partition_point(|(key, _)| &*key.topic <= topic);
        &self.ends[from..to]
    }

    pub(super) fn has(&self, partition: &TopicPartition) -> bool {
        self.ends
            .binary_search_by(|(known, _)| known.cmp(partition))
            .is_ok()
    }

    pub(super) fn topic(&self, name: &str) -> Option<&TopicToCopy> {
        let index = self
            .listed
            .binary_search_by(|topic| (*topic.source.name).cmp(name));
        self.listed.get(index.ok()?)
    }

    /// Whether the flow has resumed all partitions, in the topics that exist now.
    pub(super) fn is_resumed(&self, flow_state: &FlowState) -> bool {
        let mut partitions = self.ends.iter();
        partitions.all(|(partition, _)| self.copied_end(flow_state, partition).is_some())
    }

    /// The offsets that are not copied. A partition counts as one at least until the flow has resumed it.
    pub(super) fn left_count(&self, flow_state: &FlowState) -> i64 {
        let left = |(partition, end): &(TopicPartition, Offset)| {
            if let Some(copied_end) = self.copied_end(flow_state, partition) {
                return (end - copied_end).max(0);
            }
            let stored = flow_state.track(partition, |copy_state| {
                copy_state.position.as_ref().map(CopyPosition::copied_end)
            });
            (end - stored.unwrap_or(0)).max(1)
        };
        self.stable_ends.iter().map(left).sum()
    }

    fn copied_end(&self, flow_state: &FlowState, partition: &TopicPartition) -> Option<Offset> {
        let topic = self.topic(&partition.topic)?;
        let copy = topic.target.as_ref()?;
        let is_current = flow_state.resumed(partition, |position, _anchors| {
            is_same_topic(&topic.source, position.source_id.as_ref()) != Some(false)
                && is_same_topic(copy, position.target_id.as_ref()) != Some(false)
        })?;
        flow_state.copied_end(partition).filter(|_| is_current)
    }
}

/// The IDs of a topic and of its copy. One of them changes when a topic is recreated.
pub(super) fn ids(topic: &TopicToCopy) -> (Uuid, Option<Uuid>) {
    (topic.source.id, topic.target.as_ref().map(|copy| copy.id))
}
