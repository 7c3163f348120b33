//! Tracks which brokers may not know yet that they have lost a leadership.
//!
//! Until its lease expires, such a broker answers from its own state. It has to stay in the ISR for that long, or the
//! new leader could commit records while it answers from older state.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use metadata::{MetadataImage, MetadataOffset};
use types::{NodeId, PartitionIndex, TopicId};

/// The images of one term on which a broker's lease may still rest.
#[derive(Debug, Default)]
pub(super) struct LeasedImages {
    /// Oldest first. Each comes with the time by which all leases on earlier images have expired.
    images: VecDeque<(Arc<MetadataImage>, Duration)>,
}

impl LeasedImages {
    pub(super) fn on_committed(
        &mut self,
        image: &Arc<MetadataImage>,
        lease: Duration,
        now: Duration,
    ) {
        if (self.images.back()).is_none_or(|(last, _)| last.offset() < image.offset()) {
            self.images.push_back((Arc::clone(image), now + lease));
        }
        while self.images.get(1).is_some_and(|(_, expiry)| *expiry <= now) {
            self.images.pop_front();
        }
    }

    /// Drops the images that all brokers have passed. Each can keep a whole change of many partitions in memory.
    pub(super) fn on_applied_by_all(&mut self, offset: MetadataOffset) {
        while (self.images.get(1)).is_some_and(|(next, _)| next.offset() <= offset) {
            self.images.pop_front();
        }
    }

    /// Whether a broker that has applied the metadata up to `applied` may act as the partition's leader.
    pub(super) fn may_still_lead(
        &self,
        (broker, applied): (NodeId, MetadataOffset),
        (topic_id, index): (TopicId, PartitionIndex),
        now: Duration,
    ) -> bool {
        let images = &self.images;
        let passed =
            images.partition_point(|(image, expiry)| image.offset() <= applied || *expiry <= now);
        // The images of the former term are unknown.
        let Some(mut next) = passed.checked_sub(1) else {
            return true;
        };
        let leadership = |image: &MetadataImage| {
            let partition = image.partition(topic_id, index)?;
            Some((partition.leader_epoch, partition.leader))
        };
        while let Some((image, _)) = images.get(next) {
            let current = leadership(image);
            if current.is_some_and(|(_, leader)| leader == Some(broker)) {
                return true;
            }
            next =
                (next + 1).max(images.partition_point(|(later, _)| leadership(later) <= current));
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing::Cluster;

    #[test]
    fn a_former_leader_is_known_without_the_images_that_all_brokers_have_passed() {
        let (mut cluster, mut leased) = (Cluster::of(2), LeasedImages::default());
        let mut commit = |cluster: &Cluster| {
            let image = Arc::new(cluster.image.clone());
            leased.on_committed(&image, Duration::from_secs(3), Duration::ZERO);
            image.offset()
        };
        commit(&cluster);
        cluster.create("t", &[&[1, 2]]);
        let created = commit(&cluster);
        cluster.fence(1);
        let fenced = commit(&cluster);
        let partition = (cluster.image.topic("t").unwrap().id(), 0);
        let may_lead = |leased: &LeasedImages, applied| {
            leased.may_still_lead((NodeId(1), applied), partition, Duration::ZERO)
        };

        leased.on_applied_by_all(created);
        assert_eq!(leased.images.len(), 2);
        assert!(may_lead(&leased, created) && !may_lead(&leased, fenced));
        leased.on_applied_by_all(fenced);
        assert_eq!(leased.images.len(), 1);
        assert!(!may_lead(&leased, fenced));
        assert!(
            may_lead(&leased, created),
            "what is unknown may be a leadership"
        );
    }
}
