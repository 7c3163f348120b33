//! Applies a function of [`derive`](crate::derive) to many partitions.
//!
//! A failover waits for this three times: in the decision, in the quorum and on the broker. Most partitions of a large
//! broker have one of a few registrations, so each of those is derived once, and the partitions share the result.

use std::sync::Arc;

use types::{NodeId, PartitionIndex, TopicId};

use super::Replay;
use crate::derive::DerivationContext;
use crate::image::{Found, MIN_INSYNC_REPLICAS, partitions_of_topic};
use crate::{ConfigResourceType, MetadataImage, PartitionRegistration};

/// The number of results that are remembered. Six brokers have 120 orders of three replicas.
const CACHE_SLOTS: usize = 509;

/// Returns the changed partition, or `None`. Of the topic that it is given, it may use only `min.insync.replicas`.
pub(super) trait PartitionDerivation:
    Fn(DerivationContext<'_>, &str, &PartitionRegistration) -> Option<PartitionRegistration>
{
}

impl<F> PartitionDerivation for F where
    F: Fn(DerivationContext<'_>, &str, &PartitionRegistration) -> Option<PartitionRegistration>
{
}

/// The changed partitions of one topic, in the order of their indexes.
type TopicChanges = (TopicId, Vec<(PartitionIndex, Arc<PartitionRegistration>)>);

/// A topic's own `min.insync.replicas` and a partition.
type CacheKey<'a> = (Option<&'a str>, &'a Arc<PartitionRegistration>);

impl Replay {
    /// Derives the partitions that have this broker among their replicas.
    pub(super) fn derive_for(&mut self, broker: NodeId, next: impl PartitionDerivation) {
        let changes = derive_all(&self.image, self.image.partitions_of(broker), &next);
        self.put_changes(changes);
    }

    /// Derives every partition of the cluster.
    pub(super) fn derive(&mut self, next: impl PartitionDerivation) {
        let changes = derive_all(&self.image, self.image.all_partitions(), &next);
        self.put_changes(changes);
    }

    /// Derives every partition of one topic.
    pub(super) fn derive_topic(&mut self, topic_id: TopicId, next: &impl PartitionDerivation) {
        let topic = self.image.topics.get(&topic_id).into_iter();
        let changes = derive_all(&self.image, topic.flat_map(partitions_of_topic), next);
        self.put_changes(changes);
    }

    fn put_changes(&mut self, changes: Vec<TopicChanges>) {
        for (topic_id, partitions) in changes {
            self.put_partitions(topic_id, partitions);
        }
    }
}

/// Takes the partitions topic by topic.
fn derive_all<'a>(
    image: &'a MetadataImage,
    partitions: impl Iterator<Item = Found<'a>>,
    next: &impl PartitionDerivation,
) -> Vec<TopicChanges> {
    let context = DerivationContext::of(image);
    let mut cache: Vec<Option<(CacheKey<'a>, Option<Arc<_>>)>> = vec![None; CACHE_SLOTS];
    let (mut changes, mut min_isr): (Vec<TopicChanges>, _) = (Vec::new(), None);
    for (topic, index, partition) in partitions {
        if changes.last().is_none_or(|(id, _)| *id != topic.id) {
            changes.push((topic.id, Vec::new()));
            min_isr = image.config(ConfigResourceType::Topic, &topic.name, MIN_INSYNC_REPLICAS);
        }
        let derive = || next(context, &topic.name, partition).map(Arc::new);
        let (key, slot) = ((min_isr, partition), &mut cache[slot_of(partition)]);
        let derived = match slot {
            Some((known, derived)) if *known == key => {
                debug_assert_eq!(*derived, derive(), "the result depends on the topic");
                derived.clone()
            }
            _ => slot.insert((key, derive())).1.clone(),
        };
        if let Some(((_, changed), derived)) = changes.last_mut().zip(derived) {
            changed.push((index, derived));
        }
    }
    changes.retain(|(_, changed)| !changed.is_empty());
    changes
}

/// A hash of the fields in which partitions usually differ.
fn slot_of(partition: &PartitionRegistration) -> usize {
    let nodes = partition.replicas.iter().chain(&partition.isr);
    let hash = nodes.fold(partition.partition_epoch.0, |hash, node| {
        hash.wrapping_mul(31).wrapping_add(node.0)
    });
    hash.unsigned_abs() as usize % CACHE_SLOTS
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cluster, config, fenced, nodes, partition, then, topic, topic_id};

    #[test]
    fn equal_partitions_share_a_result_unless_their_min_insync_replicas_differ() {
        let mut records = Vec::new();
        for (number, name) in [(1, "a"), (2, "b"), (3, "strict"), (4, "c")] {
            records.extend([topic(number, name), partition(number, 0, &[1, 2, 3]).into()]);
        }
        records.push(config("strict", MIN_INSYNC_REPLICAS, Some("3")));
        let image = then(&then(&cluster(3), &records), &[fenced(1, 1, true)]);
        let [a, b, strict, c] = [1, 2, 3, 4].map(|n| image.partition(topic_id(n), 0).unwrap());
        assert!(Arc::ptr_eq(a, b));
        assert_eq!((a.leader, &a.elr), (Some(NodeId(2)), &nodes(&[])));
        assert_eq!(
            (strict.leader, &strict.elr),
            (Some(NodeId(2)), &nodes(&[1]))
        );
        assert_eq!(c, a);
    }

    #[test]
    fn equal_partitions_of_an_entry_are_shared_and_counted_separately_when_imbalanced() {
        let mut records = vec![topic(1, "a")];
        let replicas = [[1, 2, 3], [2, 3, 1], [1, 2, 3]];
        records.extend(
            (0..)
                .zip(replicas)
                .map(|(i, it)| partition(1, i, &it).into()),
        );
        let image = then(&cluster(3), &records);
        let [first, third] = [0, 2].map(|index| image.partition(topic_id(1), index).unwrap());
        assert!(Arc::ptr_eq(first, third));
        assert_eq!(image.imbalanced_count(), 0);
        let image = then(&image, &[fenced(1, 1, true)]);
        let imbalanced = image.imbalanced_partitions().map(|(_, index, _)| index);
        assert_eq!(imbalanced.collect::<Vec<_>>(), [0, 2]);
    }
}
