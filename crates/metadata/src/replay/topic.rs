//! Topics and partitions come, change and go.

use std::sync::Arc;

use types::{LeaderEpoch, NodeId, PartitionEpoch, PartitionIndex, TopicId};

use super::{Replay, ReplayErrorKind, convert};
use crate::image::collision_key;
use crate::topic::placement_of;
use crate::{
    ChangeKind, ConfigResource, ConfigResourceType, PartitionRegistration, TopicImage, v1,
};

impl Replay {
    pub(super) fn on_topic(&mut self, body: &v1::Topic) -> Result<(), ReplayErrorKind> {
        let id = convert::topic_id(&body.topic_id)?;
        if body.name.is_empty() {
            return Err(convert::illegal("name", &"\"\""));
        }
        if body.created_at_level < 0 {
            return Err(convert::illegal("created_at_level", &body.created_at_level));
        }
        let name: Arc<str> = body.name.as_str().into();
        if self.image.topic_ids.contains_key(&name) || self.image.topics.contains_key(&id) {
            let name = body.name.clone();
            return Err(ReplayErrorKind::TopicExists { name, id });
        }
        if let Some(key) = collision_key(&name) {
            self.image.topic_collisions.insert(key, Arc::clone(&name));
        }
        self.image.topic_ids.insert(Arc::clone(&name), id);
        self.delta.on_topic(id, &name, ChangeKind::Created);
        self.image
            .topics
            .insert(id, TopicImage::new(id, name, body.created_at_level));
        Ok(())
    }

    pub(super) fn on_partition(&mut self, body: &v1::Partition) -> Result<(), ReplayErrorKind> {
        let topic_id = convert::topic_id(&body.topic_id)?;
        let partition = new_partition(body)?;
        check(topic_id, body.index, &partition)?;
        let partition = self.shared(partition);
        let topic = self.image.topics.get_mut(&topic_id);
        let topic = topic.ok_or(ReplayErrorKind::UnknownTopicId(topic_id))?;
        if usize::try_from(body.index) != Ok(topic.partitions.len()) {
            return Err(ReplayErrorKind::PartitionIndex {
                index: body.index,
                next: topic.partitions.len(),
            });
        }
        let placement = placement_of(body.index, &partition.replicas);
        topic.placement = topic.placement.wrapping_add(placement);
        let key = (topic_id, body.index);
        self.image.index.on_change(key, None, Some(&partition));
        topic.partitions.push(partition);
        let name = Arc::clone(&topic.name);
        self.image.partition_count += 1;
        self.delta.on_partitions(topic_id, &name, [body.index]);
        Ok(())
    }

    pub(super) fn on_partition_change(
        &mut self,
        body: &v1::PartitionChange,
    ) -> Result<(), ReplayErrorKind> {
        let topic_id = convert::topic_id(&body.topic_id)?;
        let index = body.index;
        let topic = self.image.topics.get(&topic_id);
        let topic = topic.ok_or(ReplayErrorKind::UnknownTopicId(topic_id))?;
        let partition = topic.partition(index);
        let partition = partition.ok_or(ReplayErrorKind::UnknownPartition { topic_id, index })?;
        let mut next = changed_partition(partition, body)?;
        check(topic_id, index, &next)?;
        // The high watermark must stay where it is, and the replica must keep its log.
        next.fallback_replica = next.fallback_replica.filter(|node| {
            let min_isr = (self.image).min_insync_replicas(&topic.name, next.replication_factor());
            next.isr.len() < min_isr
                && (body.fallback_replica.is_some() || next.isr.len() <= partition.isr.len())
                && next.replicas.contains(node)
                && next.directory_of(*node) == partition.directory_of(*node)
        });
        let next = self.shared(next);
        self.put_partitions(topic_id, vec![(index, next)]);
        Ok(())
    }

    /// Equal partitions of an entry share their memory, so a failover of all of them stays in the processor's cache.
    fn shared(&mut self, partition: PartitionRegistration) -> Arc<PartitionRegistration> {
        self.registrations
            .get(&partition)
            .cloned()
            .unwrap_or_else(|| {
                let partition = Arc::new(partition);
                self.registrations.insert(Arc::clone(&partition));
                partition
            })
    }

    /// Replaces partitions that exist.
    pub(super) fn put_partitions(
        &mut self,
        topic_id: TopicId,
        partitions: Vec<(PartitionIndex, Arc<PartitionRegistration>)>,
    ) {
        let Some(topic) = self.image.topics.get_mut(&topic_id) else {
            return;
        };
        let indexes = partitions.iter().map(|(index, _)| *index);
        self.delta.on_partitions(topic_id, &topic.name, indexes);
        for (index, next) in partitions {
            debug_assert_eq!(next.validate(), Ok(()));
            let slot = usize::try_from(index).ok();
            let Some(slot) = slot.and_then(|slot| topic.partitions.get_mut(slot)) else {
                continue;
            };
            if slot.replicas != next.replicas {
                let [old, new] = [&slot.replicas, &next.replicas].map(|it| placement_of(index, it));
                topic.placement = topic.placement.wrapping_sub(old).wrapping_add(new);
            }
            (self.image.index).on_change((topic_id, index), Some(slot), Some(&next));
            *slot = next;
        }
    }

    pub(super) fn on_remove_topic(
        &mut self,
        body: &v1::RemoveTopic,
    ) -> Result<(), ReplayErrorKind> {
        let id = convert::topic_id(&body.topic_id)?;
        let topic = self.image.topics.remove(&id);
        let topic = topic.ok_or(ReplayErrorKind::UnknownTopicId(id))?;
        self.image.topic_ids.remove(&topic.name);
        if let Some(key) = collision_key(&topic.name)
            && self.image.topic_collisions.get(&key) == Some(&topic.name)
        {
            self.image.topic_collisions.remove(&key);
        }
        self.image.partition_count -= topic.partitions.len();
        for (index, partition) in topic.partitions() {
            self.image
                .index
                .on_change((id, index), Some(partition), None);
        }
        self.remove_tiered_states(id);
        self.remove_configs(ConfigResourceType::Topic, &topic.name);
        self.delta.on_topic(id, &topic.name, ChangeKind::Removed);
        Ok(())
    }

    fn remove_configs(&mut self, kind: ConfigResourceType, name: &Arc<str>) {
        let Some(resources) = self.image.configs.get_mut(&kind) else {
            return;
        };
        let removed = resources.remove(name);
        if resources.is_empty() {
            self.image.configs.remove(&kind);
        }
        for (key, _) in removed.iter().flat_map(crate::ResourceConfigs::iter) {
            let resource = ConfigResource::new(kind, Arc::clone(name));
            self.delta.on_config(resource, Arc::clone(key));
        }
    }
}

fn new_partition(body: &v1::Partition) -> Result<PartitionRegistration, ReplayErrorKind> {
    let leader = body.leader.map(|leader| convert::node_id("leader", leader));
    Ok(PartitionRegistration {
        replicas: convert::node_ids("replicas", &body.replicas)?,
        directories: convert::directories(&body.directories)?,
        isr: convert::node_ids("isr", &body.isr)?,
        elr: convert::node_ids("elr", &body.elr)?,
        last_known_elr: convert::node_ids("last_known_elr", &body.last_known_elr)?,
        adding_replicas: convert::node_ids("adding_replicas", &body.adding_replicas)?,
        removing_replicas: convert::node_ids("removing_replicas", &body.removing_replicas)?,
        leader: leader.transpose()?,
        leader_epoch: LeaderEpoch(body.leader_epoch),
        partition_epoch: PartitionEpoch(body.partition_epoch),
        fallback_replica: body
            .fallback_replica
            .map(|id| convert::node_id("fallback_replica", id))
            .transpose()?,
        restored_ends: body.restored_ends.iter().map(Into::into).collect(),
        accepted_loss_epoch: body.accepted_loss_epoch.map(LeaderEpoch),
        is_pinned: body.pinned,
        is_moved_by_balancer: body.moved_by_balancer,
    })
}

fn changed_partition(
    before: &PartitionRegistration,
    body: &v1::PartitionChange,
) -> Result<PartitionRegistration, ReplayErrorKind> {
    let given = PartitionEpoch(body.partition_epoch);
    let current = before.partition_epoch;
    if given <= current || given != current.next() {
        return Err(ReplayErrorKind::PartitionEpoch { current, given });
    }
    let mut next = before.clone();
    next.partition_epoch = given;
    next.is_pinned = body.pinned.unwrap_or(before.is_pinned);
    next.is_moved_by_balancer = body
        .moved_by_balancer
        .unwrap_or(before.is_moved_by_balancer);
    (next.restored_ends).extend(body.restored_ends.iter().map(crate::RestoredEnd::from));
    if let Some(list) = &body.directories {
        next.directories = convert::directories(&list.directories)?;
    }
    replace(&mut next.replicas, "replicas", body.replicas.as_ref())?;
    replace(&mut next.isr, "isr", body.isr.as_ref())?;
    replace(&mut next.elr, "elr", body.elr.as_ref())?;
    let last_known_elr = body.last_known_elr.as_ref();
    replace(&mut next.last_known_elr, "last_known_elr", last_known_elr)?;
    let adding = body.adding_replicas.as_ref();
    replace(&mut next.adding_replicas, "adding_replicas", adding)?;
    let removing = body.removing_replicas.as_ref();
    replace(&mut next.removing_replicas, "removing_replicas", removing)?;
    if let Some(id) = body.fallback_replica {
        next.fallback_replica = Some(convert::node_id("fallback_replica", id)?);
    }
    if let Some(leader) = body.leader {
        next.leader = (leader != NodeId::NONE.0)
            .then(|| convert::node_id("leader", leader))
            .transpose()?;
        next.leader_epoch = before.leader_epoch.next();
        if body.accepts_loss {
            next.accepted_loss_epoch = Some(next.leader_epoch);
        }
    }
    Ok(next)
}

fn replace(
    nodes: &mut Vec<NodeId>,
    field: &'static str,
    list: Option<&v1::NodeList>,
) -> Result<(), ReplayErrorKind> {
    if let Some(list) = list {
        *nodes = convert::node_ids(field, &list.nodes)?;
    }
    Ok(())
}

fn check(
    topic_id: TopicId,
    index: PartitionIndex,
    partition: &PartitionRegistration,
) -> Result<(), ReplayErrorKind> {
    partition
        .validate()
        .map_err(|reason| ReplayErrorKind::InvalidPartition {
            topic_id,
            index,
            reason,
        })
}
