//! What a restore adds for a cluster with a bucket, whose brokers may have lost their disks as well.

use std::collections::BTreeSet;
use std::sync::Arc;

use types::{BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, PartitionIndex, TimestampMs, Uuid};

use crate::topic::placement_of;
use crate::{
    BrokerRegistration, MetadataImage, PartitionRegistration, RestoredEnd, TopicImage, v1,
};

impl From<&RestoredEnd> for v1::RestoredEnd {
    fn from(end: &RestoredEnd) -> Self {
        Self {
            restored_ms: end.restored_ms,
            leader_epoch: end.leader_epoch.0,
            end_offset: end.end_offset,
        }
    }
}

impl From<&v1::RestoredEnd> for RestoredEnd {
    fn from(end: &v1::RestoredEnd) -> Self {
        Self {
            restored_ms: end.restored_ms,
            leader_epoch: LeaderEpoch(end.leader_epoch),
            end_offset: end.end_offset,
        }
    }
}

impl MetadataImage {
    /// When the cluster was last restored with its bucket, if it ever was.
    #[must_use]
    pub fn restored_ms(&self) -> Option<TimestampMs> {
        let generation = self.remote_generation()?;
        (!generation.ancestors.is_empty()).then_some(generation.current)
    }
}

/// The backup as it is [restored](super::restored) onto exactly these brokers, of which there must be at least one.
///
/// The replicas of other brokers are spread over them. No registration keeps its addresses, because the original cluster
/// may still be running there.
#[must_use]
pub fn relocated(backup: &MetadataImage, brokers: &BTreeSet<NodeId>) -> MetadataImage {
    let mut image = backup.clone();
    let registrations = brokers.iter().map(|id| (*id, awaited_broker(backup, *id)));
    image.brokers = registrations.collect();
    let mut substitutes = brokers.iter().copied().cycle();
    for (topic_id, topic) in &backup.topics {
        let mut placement = 0_u64;
        let relocate = |(index, before): (PartitionIndex, &Arc<PartitionRegistration>)| {
            let mut after = on_brokers(before, brokers, &mut substitutes);
            // The pointer may come from a later leader than the backup knows.
            let state = backup.tiered_state(*topic_id, index);
            if let Some(manifest) = state.and_then(|state| state.manifest) {
                after.leader_epoch = after.leader_epoch.max(manifest.leader_epoch);
            }
            (image.index).on_change((*topic_id, index), Some(before), Some(&after));
            placement = placement.wrapping_add(placement_of(index, &after.replicas));
            Arc::new(after)
        };
        let partitions = topic.partitions().map(relocate).collect();
        let topic = TopicImage {
            partitions,
            placement,
            ..topic.clone()
        };
        image.topics.insert(*topic_id, topic);
    }
    image
}

/// Log recovery waits for every registered broker, so one that the backup does not know is registered too.
fn awaited_broker(backup: &MetadataImage, id: NodeId) -> Arc<BrokerRegistration> {
    let known = backup.broker(id);
    let model = known.or_else(|| backup.brokers().next());
    Arc::new(BrokerRegistration {
        id,
        incarnation: Uuid::ZERO,
        epoch: BrokerEpoch(backup.offset),
        listeners: Vec::new(),
        rack: known.and_then(|known| known.rack.clone()),
        features: (model.map(|model| model.features.clone())).unwrap_or_default(),
        log_dirs: Vec::new(),
        cordoned_log_dirs: Vec::new(),
        fenced: true,
        in_controlled_shutdown: true,
        demotion: None,
    })
}

fn on_brokers(
    partition: &PartitionRegistration,
    brokers: &BTreeSet<NodeId>,
    substitutes: &mut impl Iterator<Item = NodeId>,
) -> PartitionRegistration {
    let mut replicas = partition.replicas.clone();
    replicas.retain(|id| brokers.contains(id));
    if replicas == partition.replicas {
        return partition.clone();
    }
    let factor = partition.replication_factor().min(brokers.len());
    replicas.truncate(factor);
    // Each partition begins one broker further, which also spreads the preferred leaders.
    let first = substitutes.next().unwrap_or_default();
    for id in brokers.range(first..).chain(brokers) {
        if replicas.len() < factor && !replicas.contains(id) {
            replicas.push(*id);
        }
    }
    PartitionRegistration {
        directories: vec![DirectoryId::ZERO; replicas.len()],
        replicas,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        restored_ends: partition.restored_ends.clone(),
        ..PartitionRegistration::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cluster, partition, then, topic};
    use crate::{replay, restored, snapshot};

    #[test]
    fn a_relocated_backup_has_only_the_given_brokers_and_none_of_the_former_addresses() {
        let records = [
            topic(1, "t"),
            partition(1, 0, &[1, 2, 3]).into(),
            partition(1, 1, &[2, 3]).into(),
        ];
        let backup = then(&cluster(3), &records);
        let replicas_on = |ids: &[i32]| -> Vec<Vec<i32>> {
            let image = relocated(&backup, &ids.iter().copied().map(NodeId).collect());
            let image = restored(&image, NodeId(9), 1_800_000_000_000).expect("there is room");
            assert!(image.brokers().map(|broker| &broker.id.0).eq(ids));
            assert!(image.brokers().all(|broker| broker.listeners.is_empty()));
            let replayed = replay(&MetadataImage::empty(), image.offset(), &snapshot(&image));
            assert_eq!(replayed.expect("valid").0, image);
            let partitions = image.topic("t").expect("it exists").partitions();
            partitions
                .map(|(_, partition)| partition.replicas.iter().map(|id| id.0).collect())
                .collect()
        };
        assert_eq!(replicas_on(&[1, 2, 3]), [vec![1, 2, 3], vec![2, 3]]);
        assert_eq!(replicas_on(&[1]), [[1], [1]]);
        assert_eq!(replicas_on(&[7, 8]), [[7, 8], [8, 7]]);
        assert_eq!(replicas_on(&[1, 2, 7]), [vec![1, 2, 7], vec![2, 7]]);
    }
}
