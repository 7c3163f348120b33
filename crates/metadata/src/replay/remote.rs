//! Replays the records of tiered storage.

use std::collections::BTreeMap;
use std::sync::Arc;

use types::{LeaderEpoch, PartitionIndex, TopicId};

use super::{Replay, ReplayErrorKind, convert};
use crate::{
    ConfigResourceType, DeletedRemoteTopic, PurgeStage, RemoteGeneration, RemoteObjectId,
    ResourceConfigs, TieredState, TieringMode, v1,
};

impl Replay {
    pub(super) fn on_tiered_partition(
        &mut self,
        body: &v1::TieredPartition,
    ) -> Result<(), ReplayErrorKind> {
        let (topic_id, index, state) = body.parse()?;
        if self.image.partition(topic_id, index).is_none() {
            return Err(ReplayErrorKind::UnknownPartition { topic_id, index });
        }
        self.put_tiered_state((topic_id, index), state);
        Ok(())
    }

    fn put_tiered_state(&mut self, key: (TopicId, PartitionIndex), state: TieredState) {
        self.image.tiered.insert(key, Arc::new(state));
        self.delta.tiered.insert(key);
    }

    pub(super) fn remove_tiered_states(&mut self, topic_id: TopicId) {
        let states = self.image.tiered_states_of(topic_id);
        let keys: Vec<_> = states.map(|(index, _)| (topic_id, index)).collect();
        for key in keys {
            self.image.tiered.remove(&key);
            self.delta.tiered.insert(key);
        }
    }

    pub(super) fn on_remote_generation(
        &mut self,
        body: &v1::RemoteGeneration,
    ) -> Result<(), ReplayErrorKind> {
        let former = self.image.remote_generation();
        let current = former.map_or(0, |former| former.current);
        if body.current < current {
            return Err(ReplayErrorKind::Backwards {
                counter: "the generation in the bucket",
                current,
                given: body.current,
            });
        }
        if body.owns_ancestors && former.is_some_and(|former| !former.owns_ancestors) {
            // The flag outlasts a failover, so even an idle partition deletes the garbage of its ancestors.
            for (key, state) in self.image.tiered.clone() {
                let marked = TieredState {
                    sequence: state.sequence.saturating_add(1),
                    needs_cleanup: true,
                    ..*state
                };
                self.put_tiered_state(key, marked);
            }
        }
        self.image.remote_generation = Some(Arc::new(RemoteGeneration {
            current: body.current,
            ancestors: body.ancestors.clone(),
            owns_ancestors: body.owns_ancestors,
            accepts_data_loss: body.accepts_data_loss,
        }));
        self.delta.remote = true;
        Ok(())
    }

    pub(super) fn on_retain_remote_topic(
        &mut self,
        body: &v1::RetainRemoteTopic,
    ) -> Result<(), ReplayErrorKind> {
        let id = convert::topic_id(&body.topic_id)?;
        let topic = self.image.topic_by_id(id);
        let topic = topic.ok_or(ReplayErrorKind::UnknownTopicId(id))?;
        let configs = self
            .image
            .configs_of(ConfigResourceType::Topic, &topic.name);
        let replica_count = topic.replication_factor();
        let epochs = topic
            .partitions()
            .map(|(_, partition)| partition.leader_epoch);
        let pointers = self.image.tiered_states_of(id);
        let deleted = DeletedRemoteTopic {
            name: Arc::clone(&topic.name),
            id,
            deleted_ms: body.deleted_ms,
            configs: configs.cloned().unwrap_or_default(),
            replication_factor: i32::try_from(replica_count).unwrap_or(i32::MAX),
            partition_count: i32::try_from(topic.partition_count()).unwrap_or(i32::MAX),
            leader_epoch: epochs.max().unwrap_or_default(),
            pointers: pointers
                .map(|(index, state)| (index, Arc::clone(state)))
                .collect(),
            stage: PurgeStage::Retained,
        };
        self.put_deleted_topic(deleted);
        Ok(())
    }

    pub(super) fn on_deleted_remote_topic(
        &mut self,
        body: &v1::DeletedRemoteTopic,
    ) -> Result<(), ReplayErrorKind> {
        let mut configs = ResourceConfigs::default();
        for config in &body.configs {
            configs.set(
                config.key.as_str().into(),
                Some(config.value.as_str().into()),
            );
        }
        let mut pointers = BTreeMap::new();
        for pointer in &body.pointers {
            let (topic_id, index, state) = pointer.parse()?;
            if !(0..body.partition_count).contains(&index) {
                return Err(ReplayErrorKind::UnknownPartition { topic_id, index });
            }
            pointers.insert(index, Arc::new(state));
        }
        self.put_deleted_topic(DeletedRemoteTopic {
            name: body.name.as_str().into(),
            id: convert::topic_id(&body.topic_id)?,
            deleted_ms: body.deleted_ms,
            configs,
            replication_factor: body.replication_factor,
            partition_count: body.partition_count,
            leader_epoch: LeaderEpoch(body.leader_epoch),
            pointers,
            stage: purge_stage(body.stage)?,
        });
        Ok(())
    }

    pub(super) fn on_remote_topic_change(
        &mut self,
        body: &v1::RemoteTopicChange,
    ) -> Result<(), ReplayErrorKind> {
        let (id, stage) = body.parse()?;
        let topic = self.image.deleted_remote_topics.remove(&id);
        let topic = topic.ok_or(ReplayErrorKind::UnknownTopicId(id))?;
        self.delta.remote = true;
        if let Some(stage) = stage {
            self.put_deleted_topic(DeletedRemoteTopic {
                stage,
                ..Arc::unwrap_or_clone(topic)
            });
        }
        Ok(())
    }

    fn put_deleted_topic(&mut self, topic: DeletedRemoteTopic) {
        self.image
            .deleted_remote_topics
            .insert(topic.id, Arc::new(topic));
        self.delta.remote = true;
    }
}

impl v1::TieredPartition {
    /// The partition and its pointer.
    ///
    /// # Errors
    /// An ID is malformed, or the mode is unknown.
    pub fn parse(&self) -> Result<(TopicId, PartitionIndex, TieredState), ReplayErrorKind> {
        let mode = match v1::TieringMode::try_from(self.mode) {
            Ok(v1::TieringMode::Disabled) => TieringMode::Disabled,
            Ok(v1::TieringMode::Copied) => TieringMode::Copied,
            Ok(v1::TieringMode::Tiered) => TieringMode::Tiered,
            Err(_) => return Err(convert::illegal("mode", &self.mode)),
        };
        let state = TieredState {
            sequence: self.sequence,
            mode,
            folder: TopicId(convert::uuid("folder", &self.folder)?),
            manifest: self.manifest.map(|id| RemoteObjectId {
                generation: id.generation,
                leader_epoch: LeaderEpoch(id.leader_epoch),
                number: id.number,
            }),
            start_offset: self.start_offset,
            end_offset: self.end_offset,
            start_epoch: LeaderEpoch(self.start_epoch),
            last_epoch: LeaderEpoch(self.last_epoch),
            bytes: self.bytes,
            segment_count: self.segment_count,
            oldest_bytes: self.oldest_bytes,
            oldest_ms: self.oldest_ms,
            newest_ms: self.newest_ms,
            needs_cleanup: self.needs_cleanup,
        };
        Ok((convert::topic_id(&self.topic_id)?, self.index, state))
    }
}

impl v1::RemoteTopicChange {
    /// The deleted topic and its stage; `None` if it is removed.
    ///
    /// # Errors
    /// The ID is malformed, or the stage is unknown.
    pub fn parse(&self) -> Result<(TopicId, Option<PurgeStage>), ReplayErrorKind> {
        let stage = self.stage.map(purge_stage).transpose()?;
        Ok((convert::topic_id(&self.topic_id)?, stage))
    }
}

fn purge_stage(stage: i32) -> Result<PurgeStage, ReplayErrorKind> {
    match v1::PurgeStage::try_from(stage) {
        Ok(v1::PurgeStage::Retained) => Ok(PurgeStage::Retained),
        Ok(v1::PurgeStage::Purging) => Ok(PurgeStage::Purging),
        Ok(v1::PurgeStage::AwaitingTakeOver) => Ok(PurgeStage::AwaitingTakeOver),
        Err(_) => Err(convert::illegal("stage", &stage)),
    }
}
