//! Checks that brokers hold the same metadata as the controller. All nodes replay the same records into the same
//! image; the log must show if one does not.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metadata::{MetadataImage, MetadataOffset, content_hash};
use rpc::ImageHash;
use types::NodeId;

/// How many images are kept for comparison. A broker that is further behind is compared later.
const RECENT_MAX: usize = 64;
/// The images kept have at most this many partitions together. They share most memory, but of a million partitions each
/// fenced broker leaves 20 MB that only the image before it holds.
const RECENT_PARTITIONS_MAX: usize = 4_000_000;
/// A broker is compared at most once in this time.
const PAUSE: Duration = Duration::from_secs(1);
/// Hashing takes a microsecond for each partition. This pause after it keeps that at 1 % of a processor.
const PAUSE_PER_PARTITION: Duration = Duration::from_micros(100);

/// The newest committed images. Owned by the deciding task.
#[derive(Debug, Default)]
pub(super) struct ImageCheck {
    recent: VecDeque<Arc<MetadataImage>>,
    compared_at: BTreeMap<NodeId, Duration>,
    /// The offset of the image that was hashed last, and its hash. Brokers at that offset cost nothing.
    hashed: Option<(MetadataOffset, Arc<OnceLock<u64>>)>,
    hashed_at: Duration,
}

impl ImageCheck {
    /// Adds the newest committed image.
    pub(super) fn on_image(&mut self, image: &Arc<MetadataImage>) {
        if self
            .recent
            .back()
            .is_some_and(|last| last.offset() >= image.offset())
        {
            return;
        }
        let kept = RECENT_PARTITIONS_MAX / image.partition_count().max(1);
        while self.recent.len() >= kept.clamp(2, RECENT_MAX) {
            self.recent.pop_front();
        }
        self.recent.push_back(Arc::clone(image));
    }

    /// The comparison of a broker's hash with that of the image at the same offset, if it is due.
    pub(super) fn begin(
        &mut self,
        broker: NodeId,
        theirs: ImageHash,
        now: Duration,
    ) -> Option<ImageComparison> {
        let image = self.at(theirs.offset)?;
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let pause = PAUSE_PER_PARTITION.saturating_mul(count(image.partition_count()));
        // A broker that was compared leaves the next turns to the others.
        let round = pause.saturating_mul(count(image.brokers().count()));
        let is_soon = |last: &Duration| now.saturating_sub(*last) < round.max(PAUSE);
        if self.compared_at.get(&broker).is_some_and(is_soon) {
            return None;
        }
        let ours = match &self.hashed {
            Some((offset, hash)) if *offset == theirs.offset => Arc::clone(hash),
            Some(_) if now.saturating_sub(self.hashed_at) < pause => return None,
            _ => {
                self.hashed_at = now;
                Arc::clone(&self.hashed.insert((theirs.offset, Arc::default())).1)
            }
        };
        self.compared_at.insert(broker, now);
        Some(ImageComparison {
            broker,
            theirs,
            image,
            ours,
        })
    }

    fn at(&self, offset: MetadataOffset) -> Option<Arc<MetadataImage>> {
        let found = self
            .recent
            .iter()
            .rev()
            .find(|image| image.offset() == offset);
        found.map(Arc::clone)
    }
}

/// Compares a broker's metadata with the controller's.
#[derive(Debug)]
pub struct ImageComparison {
    broker: NodeId,
    theirs: ImageHash,
    image: Arc<MetadataImage>,
    ours: Arc<OnceLock<u64>>,
}

impl ImageComparison {
    /// Hashes the controller's image, which may take long, and logs what came out.
    pub fn run(self) {
        let (broker, ours) = (
            self.broker,
            *self.ours.get_or_init(|| content_hash(&self.image)),
        );
        let (offset, theirs) = (self.theirs.offset, self.theirs.hash);
        if ours == theirs {
            tracing::debug!(%broker, offset, "a broker's metadata image matches the controller's");
        } else {
            tracing::error!(
                %broker, offset, ours, theirs,
                "a broker's metadata differ from the controller's: it may follow different \
                 leaders than the rest of the cluster; restart it, and report this as a bug"
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::testing::Cluster;

    #[test]
    fn only_the_newest_images_are_kept() {
        let mut check = ImageCheck::default();
        let mut cluster = Cluster::of(1);
        let first = cluster.image.offset();
        for _ in 0..RECENT_MAX + 5 {
            check.on_image(&Arc::new(cluster.image.clone()));
            check.on_image(&Arc::new(cluster.image.clone()));
            cluster.commit(&[]);
        }
        assert!(check.at(first).is_none());
        let last = cluster.image.offset() - 1;
        assert_eq!(check.at(last).map(|image| image.offset()), Some(last));
        assert_eq!(check.recent.len(), RECENT_MAX);
    }

    #[test]
    fn brokers_at_one_offset_share_a_hash_and_the_next_one_waits_for_its_turn() {
        let mut check = ImageCheck::default();
        let mut cluster = Cluster::of(3);
        cluster.create("t", &[[1].as_slice(); 1000]);
        let offsets = [(); 2].map(|()| {
            cluster.commit(&[]);
            check.on_image(&Arc::new(cluster.image.clone()));
            cluster.image.offset()
        });
        let mut begin = |broker, offset, now_ms| {
            let theirs = ImageHash { offset, hash: 0 };
            check.begin(NodeId(broker), theirs, Duration::from_millis(now_ms))
        };
        let [first, second] = [1, 2].map(|broker| begin(broker, offsets[0], 0).expect("due"));
        assert!(Arc::ptr_eq(&first.ours, &second.ours));
        assert!(begin(3, offsets[1], 99).is_none());
        assert!(begin(3, offsets[1], 100).is_some());
    }
}
