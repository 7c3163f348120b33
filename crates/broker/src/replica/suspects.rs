//! What the metadata tells this broker's leaders about their followers (ADR 32).

use std::collections::BTreeMap;
use std::time::Duration;

use metadata::{BROKER_MAINTENANCE, MetadataDelta, MetadataImage};
use parking_lot::Mutex;
use types::NodeId;

use super::ReplicationState;

/// By default, a broker that hangs for this long is fenced.
const SUSPICION_TIME: Duration = Duration::from_secs(3);
/// Without a pause, the removals that a suspicion causes would renew it.
const SUSPICION_INTERVAL: Duration = Duration::from_secs(30);

/// When live brokers left an ISR. A transaction writes to several partitions in turn, and should wait for the same
/// follower only once.
#[derive(Debug, Default)]
pub(super) struct SuspectFollowers(Mutex<BTreeMap<NodeId, Duration>>);

impl SuspectFollowers {
    fn add(&self, broker: NodeId, now: Duration) {
        let mut suspects = self.0.lock();
        let since = suspects.entry(broker).or_insert(now);
        if now >= *since + SUSPICION_INTERVAL {
            *since = now;
        }
    }

    pub(super) fn current(&self, now: Duration) -> Vec<NodeId> {
        let suspects = self.0.lock();
        let recent = (suspects.iter()).filter(|(_, since)| now < **since + SUSPICION_TIME);
        recent.map(|(broker, _)| *broker).collect()
    }
}

impl ReplicationState {
    /// Notes the followers that have left an ISR, and checks the ISRs of a broker whose maintenance begins.
    pub(crate) fn review_followers(&self, before: &MetadataImage, delta: &MetadataDelta) {
        let (image, now) = (self.core.image(), self.core.clock.monotonic());
        for (topic_id, index) in delta.partitions() {
            if let Some(former) = before.partition(topic_id, index)
                && let Some(current) = image.partition(topic_id, index)
            {
                let removed = former.isr.iter().filter(|node| {
                    !current.isr.contains(node)
                        && current.replicas.contains(node)
                        && image.is_replica_live(current, **node)
                });
                removed.for_each(|node| self.suspects.add(*node, now));
            }
        }
        if (delta.configs.values()).any(|keys| keys.contains(BROKER_MAINTENANCE)) {
            for (topic, index, known) in image.partitions_of(self.core.node_id()) {
                if known.leader == Some(self.core.node_id()) {
                    self.isr.watch.add((topic.id(), index));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn further_removals_do_not_prolong_a_suspicion() {
        let suspects = SuspectFollowers::default();
        let suspected = (0..40).filter(|second| {
            let now = Duration::from_secs(*second);
            suspects.add(NodeId(2), now);
            suspects.current(now) == [NodeId(2)]
        });
        assert_eq!(suspected.collect::<Vec<_>>(), [0, 1, 2, 30, 31, 32]);
    }
}
