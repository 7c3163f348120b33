//! Decides when the replicas in a failed log directory of a running broker count as lost.
//!
//! They wait as long as those of a dead broker, because a disk that was only not mounted returns with its data.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use types::{DirectoryId, NodeId};

use super::BalancerInput;

/// The offline log directories that have replicas.
#[derive(Clone, Debug, Default)]
pub(super) struct FailedDisks {
    /// When this controller first saw each of them.
    since: BTreeMap<(NodeId, DirectoryId), Duration>,
    /// The brokers whose directories an operator has declared lost.
    requested: BTreeSet<NodeId>,
}

impl FailedDisks {
    /// Visits all partitions, because a registration lists only the directories that are online.
    pub(super) fn observe(&mut self, input: &BalancerInput<'_>) {
        let (image, former) = (input.image, std::mem::take(&mut self.since));
        for (_, partition) in image.topics().flat_map(|topic| topic.partitions()) {
            for &id in partition
                .replicas
                .iter()
                .filter(|id| !partition.isr.contains(id))
            {
                let key = (id, partition.directory_of(id));
                if image
                    .broker(id)
                    .is_some_and(|broker| !broker.has_online(key.1))
                {
                    self.since
                        .insert(key, former.get(&key).copied().unwrap_or(input.now));
                }
            }
        }
        self.requested = &self.requested & &self.brokers();
    }

    pub(super) fn brokers(&self) -> BTreeSet<NodeId> {
        self.since.keys().map(|(id, _)| *id).collect()
    }

    pub(super) fn request_healing(&mut self, brokers: Vec<NodeId>) {
        self.requested.extend(brokers);
    }

    pub(super) fn is_healing_requested(&self, id: NodeId) -> bool {
        self.requested.contains(&id)
    }

    pub(super) fn is_lost(
        &self,
        input: &BalancerInput<'_>,
        id: NodeId,
        directory: DirectoryId,
    ) -> bool {
        let is_due = self.since.get(&(id, directory)).is_some_and(|since| {
            self.is_healing_requested(id)
                || input.now.saturating_sub(*since) >= input.settings.dead_after
        });
        is_due && is_offline(input, id, directory)
    }

    /// Why replicas are not recreated yet, for each broker that this applies to.
    pub(super) fn waiting(&self, input: &BalancerInput<'_>) -> BTreeSet<String> {
        self.since
            .keys()
            .filter(|(id, directory)| is_offline(input, *id, *directory) && !self.is_lost(input, *id, *directory))
            .map(|(id, _)| format!("broker {id} has a failed log directory, but not yet for raudal.balance.dead.broker.ms"))
            .collect()
    }
}

/// Whether the broker runs without the directory.
fn is_offline(input: &BalancerInput<'_>, id: NodeId, directory: DirectoryId) -> bool {
    let broker = input.image.broker(id);
    broker.is_some_and(|broker| broker.is_live() && !broker.has_online(directory))
}
