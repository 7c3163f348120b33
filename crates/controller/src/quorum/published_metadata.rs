//! Publishes the committed metadata that this node has applied.

use std::sync::Arc;

use arc_swap::ArcSwap;
use bytes::Bytes;
use metadata::{MetadataImage, MetadataOffset};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::durable::StoredSnapshot;
use super::log_store::SharedRaftLog;

/// The newest snapshot. The lock is held for a copy of a few words.
pub(crate) type CurrentSnapshot = Arc<Mutex<Option<StoredSnapshot>>>;

/// The image and the log behind it. Written by the state machine alone; cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct PublishedMetadata {
    image: Arc<ArcSwap<MetadataImage>>,
    offset: watch::Sender<MetadataOffset>,
    log: SharedRaftLog,
    snapshot: CurrentSnapshot,
}

/// The next piece of the metadata log for a reader.
#[derive(Debug)]
pub(crate) enum TailPiece {
    /// What consecutive entries bring into effect, from the offset asked for. Never empty.
    Entries(Vec<Bytes>),
    /// The log does not reach back so far: start from the snapshot that ends at this offset. All readers share its bytes.
    Snapshot(MetadataOffset, Bytes),
    /// The reader has everything.
    Nothing,
}

impl PublishedMetadata {
    pub(crate) fn new(
        image: Arc<MetadataImage>,
        log: SharedRaftLog,
        snapshot: CurrentSnapshot,
    ) -> Self {
        let (offset, _) = watch::channel(image.offset());
        Self {
            image: Arc::new(ArcSwap::new(image)),
            offset,
            log,
            snapshot,
        }
    }

    /// The newest image.
    pub(crate) fn image(&self) -> Arc<MetadataImage> {
        self.image.load_full()
    }

    /// Wakes when a newer image is there.
    pub(crate) fn offset(&self) -> watch::Receiver<MetadataOffset> {
        self.offset.subscribe()
    }

    /// First the image, then the word of it: who is woken finds at least that image.
    pub(super) fn publish(&self, image: Arc<MetadataImage>) {
        let offset = image.offset();
        self.image.store(image);
        self.offset.send_replace(offset);
    }

    /// What a reader needs next that has everything before `from`.
    pub(crate) fn tail(&self, from: MetadataOffset, bytes_max: usize) -> TailPiece {
        let image = self.image();
        if from > image.offset() {
            return TailPiece::Nothing;
        }
        // Entries up to the image's offset are applied, so they are committed and stay.
        let (first, last) = (to_index(from), to_index(image.offset()));
        let effects = self.log.read().effects(first, last, bytes_max);
        if let Some(effects) = effects.filter(|it| !it.is_empty()) {
            return TailPiece::Entries(effects);
        }
        // The log is purged only up to a snapshot. One that is being installed comes with the next image.
        let snapshot = self.snapshot.lock().clone();
        let piece = snapshot.and_then(|it| {
            let offset = MetadataOffset::try_from(it.meta.last_log_id?.index).ok()?;
            let fits = (from..=image.offset()).contains(&offset);
            fits.then_some(TailPiece::Snapshot(offset, it.data))
        });
        piece.unwrap_or(TailPiece::Nothing)
    }
}

fn to_index(offset: MetadataOffset) -> u64 {
    u64::try_from(offset).unwrap_or(0)
}

/// Which cluster this is, as far as this node knows: from its own formatting, or from the log.
#[derive(Debug, Clone)]
pub(crate) struct KnownClusterId {
    pub(crate) formatted: Option<String>,
    pub(crate) published: PublishedMetadata,
}

impl KnownClusterId {
    /// The id, `None` before the first active controller has chosen it.
    pub(crate) fn get(&self) -> Option<String> {
        let from_log = || self.published.image().cluster_id().map(str::to_owned);
        self.formatted.clone().or_else(from_log)
    }
}
