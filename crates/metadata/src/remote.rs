//! Looks up the state of tiered storage in an image, and converts it to records.

use std::sync::Arc;

use types::{PartitionIndex, TopicId};

use crate::snapshot::id_bytes;
use crate::{
    DeletedRemoteTopic, MetadataImage, PurgeStage, RemoteGeneration, TieredState, TieringMode, v1,
};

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
            accepts_data_loss: generation.accepts_data_loss,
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
