//! An index of partitions by replica, so that replaying a broker's change visits only the affected
//! partitions.

use imbl::{OrdMap, OrdSet};
use types::{NodeId, PartitionIndex, TopicId};

use crate::PartitionRegistration;

/// Identifies a partition in the index.
pub(crate) type ReplicaIndexKey = (TopicId, PartitionIndex);

/// The partitions of each broker, and those that need the controller's attention. Equal partitions
/// give equal indexes, whatever records led to them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReplicaIndex {
    /// Contains no empty set.
    by_replica: OrdMap<NodeId, OrdSet<ReplicaIndexKey>>,
    offline: OrdSet<ReplicaIndexKey>,
    reassigning: OrdSet<ReplicaIndexKey>,
    /// Only counted, because a failover would have to insert every partition that it moves.
    imbalanced_count: usize,
}

impl ReplicaIndex {
    /// The partitions that have this broker among their replicas.
    pub(crate) fn of_replica(&self, broker: NodeId) -> impl Iterator<Item = ReplicaIndexKey> {
        self.by_replica.get(&broker).into_iter().flatten().copied()
    }

    /// The partitions without a leader.
    pub(crate) fn offline(&self) -> &OrdSet<ReplicaIndexKey> {
        &self.offline
    }

    /// The partitions with an ongoing reassignment.
    pub(crate) fn reassigning(&self) -> &OrdSet<ReplicaIndexKey> {
        &self.reassigning
    }

    /// The number of partitions that another replica than the preferred one leads.
    pub(crate) fn imbalanced_count(&self) -> usize {
        self.imbalanced_count
    }

    /// A partition has changed. Without `before` it is new, and without `after` it is gone.
    pub(crate) fn on_change(
        &mut self,
        key: ReplicaIndexKey,
        before: Option<&PartitionRegistration>,
        after: Option<&PartitionRegistration>,
    ) {
        let update = |set: &mut OrdSet<_>, belongs: fn(&PartitionRegistration) -> bool| {
            let (was_member, is_member) = (before.is_some_and(belongs), after.is_some_and(belongs));
            if is_member && !was_member {
                set.insert(key);
            } else if was_member && !is_member {
                set.remove(&key);
            }
        };
        update(&mut self.offline, |partition| !partition.is_online());
        update(&mut self.reassigning, PartitionRegistration::is_reassigning);
        self.imbalanced_count +=
            usize::from(after.is_some_and(PartitionRegistration::is_imbalanced));
        self.imbalanced_count -=
            usize::from(before.is_some_and(PartitionRegistration::is_imbalanced));
        let [old, new] = [before, after].map(|it| it.map_or(&[][..], |it| &it.replicas));
        for added in new.iter().filter(|node| !old.contains(node)) {
            self.by_replica.entry(*added).or_default().insert(key);
        }
        for removed in old.iter().filter(|node| !new.contains(node)) {
            let is_empty = self.by_replica.get_mut(removed).is_some_and(|keys| {
                keys.remove(&key);
                keys.is_empty()
            });
            if is_empty {
                self.by_replica.remove(removed);
            }
        }
    }
}
