//! The cluster's generation in the bucket, and the deleted topics that still have objects there.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::{LeaderEpoch, PartitionIndex, TimestampMs, TopicId, is_internal_topic};

use crate::snapshot::id_bytes;
use crate::{MetadataImage, ResourceConfigs, TieredState, TieringMode, v1};

/// Separates the objects of a restored cluster from those of the clusters that it descends from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RemoteGeneration {
    /// The generation under which this cluster writes: the time of its creation, in milliseconds since 1970.
    pub current: i64,
    /// The earlier generations, whose objects this cluster may still read.
    pub ancestors: Vec<i64>,
    /// Whether this cluster may delete the objects of its ancestors (`kcli remote take-over`).
    pub owns_ancestors: bool,
}

/// How far the purge of a deleted topic has advanced. It never goes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PurgeStage {
    /// No object has been deleted.
    Retained,
    /// Objects are being deleted, so the topic cannot be restored any more.
    Purging,
    /// The remaining objects belong to ancestors, which this cluster did not own at the time.
    AwaitingTakeOver,
}

/// A deleted topic that still has objects in the bucket. It is either restored or purged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeletedRemoteTopic {
    /// The name, which other topics may have as well.
    pub name: Arc<str>,
    /// The ID that the topic had.
    pub id: TopicId,
    /// The time of the deletion, by the controller's clock.
    pub deleted_ms: TimestampMs,
    /// The configs that were set on the topic.
    pub configs: ResourceConfigs,
    /// The number of replicas of the first partition, without those that a reassignment was removing.
    pub replication_factor: i32,
    /// The number of partitions, including those without a pointer.
    pub partition_count: i32,
    /// The greatest leader epoch of all partitions.
    pub leader_epoch: LeaderEpoch,
    /// The last pointer of each partition that had one.
    pub pointers: BTreeMap<PartitionIndex, Arc<TieredState>>,
    /// How far the purge has advanced.
    pub stage: PurgeStage,
}

impl DeletedRemoteTopic {
    /// Whether the topic can be restored. Internal topics cannot, because their coordinators recreate them.
    #[must_use]
    pub fn is_restorable(&self) -> bool {
        let mut pointers = self.pointers.values();
        self.stage == PurgeStage::Retained
            && !is_internal_topic(&self.name)
            && pointers.any(|state| state.mode != TieringMode::Disabled)
    }

    /// The folders with the topic's objects. A topic that was restored before can have several.
    #[must_use]
    pub fn folders(&self) -> BTreeSet<TopicId> {
        self.pointers.values().map(|state| state.folder).collect()
    }
}

/// Tiered storage.
impl MetadataImage {
    /// A partition's pointer into the bucket.
    #[must_use]
    pub fn tiered_state(
        &self,
        topic_id: TopicId,
        index: PartitionIndex,
    ) -> Option<&Arc<TieredState>> {
        self.tiered.get(&(topic_id, index))
    }

    /// The pointers of all partitions, ordered by topic ID and index.
    pub fn tiered_states(
        &self,
    ) -> impl Iterator<Item = (TopicId, PartitionIndex, &Arc<TieredState>)> {
        let states = self.tiered.iter();
        states.map(|((topic_id, index), state)| (*topic_id, *index, state))
    }

    /// The pointers of one topic, ordered by index.
    pub fn tiered_states_of(
        &self,
        topic_id: TopicId,
    ) -> impl Iterator<Item = (PartitionIndex, &Arc<TieredState>)> {
        let keys = (topic_id, 0)..=(topic_id, PartitionIndex::MAX);
        self.tiered
            .range(keys)
            .map(|((_, index), state)| (*index, state))
    }

    /// The cluster's generation; `None` until a broker with a bucket has asked for one.
    #[must_use]
    pub fn remote_generation(&self) -> Option<&RemoteGeneration> {
        self.remote_generation.as_deref()
    }

    /// The deleted topics that still have objects in the bucket, ordered by ID.
    pub fn deleted_remote_topics(&self) -> impl Iterator<Item = &Arc<DeletedRemoteTopic>> {
        self.deleted_remote_topics.values()
    }

    /// The deleted topic with this ID, if it still has objects in the bucket.
    #[must_use]
    pub fn deleted_remote_topic(&self, id: TopicId) -> Option<&Arc<DeletedRemoteTopic>> {
        self.deleted_remote_topics.get(&id)
    }
}

impl v1::TieredPartition {
    /// The record that sets a partition's pointer. Replay accepts any sequence number.
    #[must_use]
    pub fn new(topic_id: TopicId, index: PartitionIndex, state: &TieredState) -> Self {
        let mode = match state.mode {
            TieringMode::Disabled => v1::TieringMode::Disabled,
            TieringMode::Copied => v1::TieringMode::Copied,
            TieringMode::Tiered => v1::TieringMode::Tiered,
        };
        Self {
            topic_id: id_bytes(topic_id.0),
            index,
            sequence: state.sequence,
            mode: mode.into(),
            folder: id_bytes(state.folder.0),
            manifest: state.manifest.map(|id| v1::RemoteObjectId {
                generation: id.generation,
                leader_epoch: id.leader_epoch.0,
                number: id.number,
            }),
            start_offset: state.start_offset,
            end_offset: state.end_offset,
            start_epoch: state.start_epoch.0,
            last_epoch: state.last_epoch.0,
            bytes: state.bytes,
            segment_count: state.segment_count,
            oldest_bytes: state.oldest_bytes,
            oldest_ms: state.oldest_ms,
            newest_ms: state.newest_ms,
            needs_cleanup: state.needs_cleanup,
        }
    }
}

impl From<&RemoteGeneration> for v1::RemoteGeneration {
    fn from(generation: &RemoteGeneration) -> Self {
        Self {
            current: generation.current,
            ancestors: generation.ancestors.clone(),
            owns_ancestors: generation.owns_ancestors,
        }
    }
}

impl v1::RemoteTopicChange {
    /// The record that sets the stage of a deleted topic; `None` removes the deleted topic.
    #[must_use]
    pub fn new(topic_id: TopicId, stage: Option<PurgeStage>) -> Self {
        Self {
            topic_id: id_bytes(topic_id.0),
            stage: stage.map(stage_field),
        }
    }
}

impl From<&DeletedRemoteTopic> for v1::DeletedRemoteTopic {
    fn from(topic: &DeletedRemoteTopic) -> Self {
        let configs = topic.configs.iter();
        let configs = configs.map(|(key, value)| v1::deleted_remote_topic::Override {
            key: key.to_string(),
            value: value.to_string(),
        });
        let pointers = topic.pointers.iter();
        let pointers =
            pointers.map(|(index, state)| v1::TieredPartition::new(topic.id, *index, state));
        Self {
            name: topic.name.to_string(),
            topic_id: id_bytes(topic.id.0),
            deleted_ms: topic.deleted_ms,
            configs: configs.collect(),
            replication_factor: topic.replication_factor,
            partition_count: topic.partition_count,
            leader_epoch: topic.leader_epoch.0,
            pointers: pointers.collect(),
            stage: stage_field(topic.stage),
        }
    }
}

fn stage_field(stage: PurgeStage) -> i32 {
    i32::from(match stage {
        PurgeStage::Retained => v1::PurgeStage::Retained,
        PurgeStage::Purging => v1::PurgeStage::Purging,
        PurgeStage::AwaitingTakeOver => v1::PurgeStage::AwaitingTakeOver,
    })
}
