//! An index of partitions by replica, so that replaying a broker's change visits only the affected
//! partitions.

use imbl::{OrdMap, OrdSet};
use types::{NodeId, PartitionIndex, TopicId};

use crate::PartitionRegistration;

/// Identifies a partition in the index.
pub(crate) type ReplicaIndexKey = (TopicId, PartitionIndex);

/// The partitions of each broker, and the offline partitions. Equal partitions give equal indexes,
/// whatever records led to them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReplicaIndex {
    /// Contains no empty set.
    by_replica: OrdMap<NodeId, OrdSet<ReplicaIndexKey>>,
    offline: OrdSet<ReplicaIndexKey>,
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

    /// A partition has changed. Without `before` it is new, and without `after` it is gone.
    pub(crate) fn on_change(
        &mut self,
        key: ReplicaIndexKey,
        before: Option<&PartitionRegistration>,
        after: Option<&PartitionRegistration>,
    ) {
        let [was_offline, is_offline] =
            [before, after].map(|it| it.is_some_and(|it| !it.is_online()));
        if is_offline && !was_offline {
            self.offline.insert(key);
        } else if was_offline && !is_offline {
            self.offline.remove(&key);
        }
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
