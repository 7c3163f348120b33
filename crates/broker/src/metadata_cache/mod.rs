//! The broker's view of the cluster metadata, and what is derived from it. Kafka: `MetadataCache`.

pub(crate) mod cluster_clock;
pub(crate) mod configs;
pub(crate) mod leader_transfers;
pub(crate) mod lease;
pub(crate) mod read_barrier;
pub(crate) mod recently_lost;
pub(crate) mod topic_listings;

use std::sync::Arc;
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use metadata::{MetadataImage, MetadataOffset};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::timeout;

/// The newest metadata image. Shared by all parts of the broker.
#[derive(Debug)]
pub(crate) struct MetadataCache {
    /// The last image that was published. Locked while `image` or `read_ahead` is replaced.
    applied: Mutex<Arc<MetadataImage>>,
    /// `applied`, with the ACLs, credentials and quotas of `read_ahead`.
    image: ArcSwap<MetadataImage>,
    /// The next image, while it is being applied to the partitions.
    coming: ArcSwapOption<MetadataImage>,
    /// `coming`, once its active partitions have their new roles.
    routed: ArcSwapOption<MetadataImage>,
    /// The last image that was read, while an earlier change waits for the disk.
    read_ahead: ArcSwapOption<MetadataImage>,
    /// The offset of `image`.
    offset: watch::Sender<MetadataOffset>,
    /// Raised after the SCRAM credentials, the delegation tokens or a listener's PLAIN users have changed.
    credential_version: watch::Sender<u64>,
}

impl Default for MetadataCache {
    fn default() -> Self {
        let empty = Arc::new(MetadataImage::empty());
        Self {
            offset: watch::Sender::new(empty.offset()),
            credential_version: watch::Sender::new(0),
            applied: Mutex::new(Arc::clone(&empty)),
            image: ArcSwap::new(empty),
            read_ahead: ArcSwapOption::empty(),
            coming: ArcSwapOption::empty(),
            routed: ArcSwapOption::empty(),
        }
    }
}

impl MetadataCache {
    /// The newest image. Take it once per request: two calls may see two images.
    ///
    /// While a change waits for the disk, the image's ACLs, credentials and quotas are ahead of its offset.
    pub(crate) fn newest(&self) -> Guard<Arc<MetadataImage>> {
        self.image.load()
    }

    /// The exact state at the offset of the newest image, for hashes and backups.
    pub(crate) fn applied(&self) -> Arc<MetadataImage> {
        Arc::clone(&self.applied.lock())
    }

    /// An image at least as new as any that a partition has applied. Responses that redirect a client need it, because a
    /// partition learns of a new leader before the image is published.
    pub(crate) fn coming(&self) -> Arc<MetadataImage> {
        self.read_ahead
            .load_full()
            .or_else(|| self.coming.load_full())
            .unwrap_or_else(|| self.image.load_full())
    }

    /// The image that is described to clients, and that configures the listeners. It stays current while the disk hangs.
    pub(crate) fn routing(&self) -> Arc<MetadataImage> {
        self.read_ahead
            .load_full()
            .or_else(|| self.routed.load_full())
            .unwrap_or_else(|| self.image.load_full())
    }

    /// The image must be at least as new as any that is announced or published until the next call.
    pub(crate) fn set_read_ahead(&self, image: Option<Arc<MetadataImage>>) {
        let applied = self.applied.lock();
        self.read_ahead.store(image);
        self.publish_with_newest_access(&applied);
    }

    /// Called before an image is applied to the partitions.
    pub(crate) fn announce(&self, image: Arc<MetadataImage>) {
        self.coming.store(Some(image));
    }

    /// Describes the announced image to clients before it is published.
    pub(crate) fn route_by_announced(&self) {
        self.routed.store(self.coming.load_full());
        self.wake_watchers();
    }

    /// Makes an image visible to requests.
    pub(crate) fn publish(&self, image: Arc<MetadataImage>) {
        let offset = image.offset();
        let mut applied = self.applied.lock();
        *applied = image;
        self.publish_with_newest_access(&applied);
        self.routed.store(None);
        self.coming.store(None);
        self.offset.send_replace(offset);
    }

    fn publish_with_newest_access(&self, applied: &Arc<MetadataImage>) {
        let image = match &*self.read_ahead.load() {
            Some(newer) => Arc::new(applied.with_access_of(newer)),
            None => Arc::clone(applied),
        };
        let former = self.image.swap(Arc::clone(&image));
        if !former.shares_credentials_with(&image) {
            self.raise_credential_version();
        }
    }

    /// Makes the listeners and the HTTP sessions check their credentials again.
    pub(crate) fn raise_credential_version(&self) {
        self.credential_version.send_modify(|version| *version += 1);
    }

    pub(crate) fn credential_versions(&self) -> watch::Receiver<u64> {
        self.credential_version.subscribe()
    }

    /// Wakes the receivers of [`offsets`](Self::offsets), although the offset is the same.
    pub(crate) fn wake_watchers(&self) {
        self.offset.send_modify(|_| {});
    }

    /// The offset of the newest image, as it changes.
    pub(crate) fn offsets(&self) -> watch::Receiver<MetadataOffset> {
        self.offset.subscribe()
    }

    /// Waits until the newest image has reached that offset. Returns whether it did in time.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn wait_for(&self, offset: MetadataOffset, deadline: Duration) -> bool {
        let mut offsets = self.offsets();
        let reached = offsets.wait_for(|known| *known >= offset);
        matches!(timeout(deadline, reached).await, Ok(Ok(_)))
    }
}

#[cfg(test)]
mod tests {
    use metadata::{replay, v1};
    use security::sasl::Hash;
    use security::sasl::scram::StoredScramCredential;

    use super::*;

    #[test]
    fn publishing_a_slow_change_keeps_newer_credentials_but_not_in_the_applied_image() {
        let credential = StoredScramCredential::decoy(Hash::Sha256, "alice", &[0; 32]);
        let record = v1::ScramCredential::new("alice", Hash::Sha256, &credential);
        let (slow, _) = replay(&MetadataImage::empty(), 0, &[]).expect("replays");
        let (newer, _) = replay(&slow, 1, &[record.into()]).expect("replays");
        let cache = MetadataCache::default();

        cache.set_read_ahead(Some(Arc::new(newer)));
        cache.publish(Arc::new(slow.clone()));

        assert_eq!(cache.newest().offset(), 0);
        assert_eq!(cache.newest().scram_credentials().count(), 1);
        assert_eq!(*cache.applied(), slow);
        assert_eq!(*cache.credential_versions().borrow(), 1);
    }
}
