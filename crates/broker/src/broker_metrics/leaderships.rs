//! Counters of changes to the partitions that this broker leads.

use metadata::{MetadataDelta, MetadataImage};
use metrics::Counter;
use types::NodeId;

/// A change counts on the broker that leads the partition afterwards, and so only once in the cluster.
#[derive(Debug, Default)]
pub(crate) struct LeaderChangeMetrics {
    pub(crate) elected: Counter,
    pub(crate) isr_shrinks: Counter,
    pub(crate) isr_expands: Counter,
}

impl LeaderChangeMetrics {
    /// `after` follows `before`, and differs by `delta`.
    pub(crate) fn on_image(
        &self,
        local: NodeId,
        (before, after): (&MetadataImage, &MetadataImage),
        delta: &MetadataDelta,
    ) {
        for (topic_id, index) in delta.partitions() {
            let both = before
                .partition(topic_id, index)
                .zip(after.partition(topic_id, index));
            let Some((before, after)) = both.filter(|(_, it)| it.leader == Some(local)) else {
                continue;
            };
            let has_more =
                |one: &[NodeId], other: &[NodeId]| one.iter().any(|it| !other.contains(it));
            self.elected.add((before.leader != after.leader).into());
            self.isr_shrinks
                .add(has_more(&before.isr, &after.isr).into());
            self.isr_expands
                .add(has_more(&after.isr, &before.isr).into());
        }
    }
}
