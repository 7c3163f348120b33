//! Tracks whether the broker's disks are full.
//!
//! ```text
//!  a write fails for want of space ─► full: asks to be fenced, so that others lead; refuses to follow
//!  space is there again            ─► not full: comes back, and catches up
//! ```
//!
//! A disk rejects records when less than 1 % of it is free. `storage` reserves the rest for the work that frees space.
//!
//! Nothing is lost by a full disk, and nothing has to be repaired afterwards. The last replica of a
//! partition goes on serving what it has, and comes back for it if it had left that to others.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use events::{EventCode, EventRecorder};
use metadata::MetadataImage;
use storage::DirStatus;
use storage::disk::FileSystemSpace;
use tokio::sync::Notify;
use tracing::{info, warn};
use types::NodeId;

use crate::local_events;

/// The bounds of the free space at which a full disk is usable again. It is more than the reserve on any disk.
const FREE_SPACE_BYTES_MIN: u64 = 4 << 20;
const FREE_SPACE_BYTES_MAX: u64 = 1 << 30;
/// Share of a disk that has to be free before it counts as usable again.
const FREE_SPACE_SHARE: u64 = 20;

/// Whether the broker's disks take writes. Shared; a flag, no lock.
#[derive(Debug, Default)]
pub(crate) struct DiskSpace {
    /// Stored and loaded alone: it orders nothing else.
    is_full: AtomicBool,
    news: Notify,
    /// This broker's id, and the recorder for its events.
    event_sink: Option<(NodeId, Arc<EventRecorder>)>,
}

impl DiskSpace {
    pub(crate) fn new(broker: NodeId, events: Arc<EventRecorder>) -> Self {
        Self {
            event_sink: Some((broker, events)),
            ..Self::default()
        }
    }

    /// A write failed.
    pub(crate) fn on_failed_write(&self, error: &storage::Error) {
        if error.is_disk_full() && !self.is_full.swap(true, Ordering::Relaxed) {
            warn!(
                %error,
                event = %EventCode::DiskFull,
                "no room left on the disk; not accepting records until space is freed; delete \
                 topics, lower their retention, or enlarge the disk"
            );
            self.tell();
        }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }

    /// Checks whether there is enough free space again. Call it while the disk is full.
    pub(crate) fn look(&self, spaces: &[(DirStatus, Option<FileSystemSpace>)]) {
        // Where it is not known, the next write will tell.
        if spaces
            .iter()
            .filter_map(|(_, space)| *space)
            .all(has_free_space)
        {
            self.is_full.store(false, Ordering::Relaxed);
            info!(event = %EventCode::DiskUsable, "the disk has free space again");
            self.tell();
        }
    }

    fn tell(&self) {
        self.news.notify_one();
        if let Some((broker, events)) = &self.event_sink {
            events.record(local_events::disk(*broker, self.is_full()));
        }
    }

    /// Resolves when the disk became full, or usable again.
    ///
    /// # Cancel safety
    /// Cancel-safe.
    pub(crate) async fn changed(&self) {
        self.news.notified().await;
    }

    /// Whether others should do this broker's work: it cannot write, and the cluster does without it.
    pub(crate) fn wants_fencing(&self, image: &MetadataImage, local: NodeId) -> bool {
        self.is_full() && image.can_spare(local)
    }
}

fn has_free_space(space: FileSystemSpace) -> bool {
    space.usable_bytes
        >= (space.total_bytes / FREE_SPACE_SHARE).clamp(FREE_SPACE_BYTES_MIN, FREE_SPACE_BYTES_MAX)
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::path::PathBuf;

    use types::{DirectoryId, Uuid};

    use super::*;

    fn failure(kind: io::ErrorKind) -> storage::Error {
        storage::Error::Io {
            path: PathBuf::from("/data"),
            source: Arc::new(kind.into()),
        }
    }

    fn size(usable_bytes: u64) -> (DirStatus, Option<FileSystemSpace>) {
        let status = DirStatus {
            path: PathBuf::from("/data"),
            directory_id: DirectoryId(Uuid::ONE),
            offline: None,
        };
        let space = FileSystemSpace {
            total_bytes: 1000 << 20,
            usable_bytes,
        };
        (status, Some(space))
    }

    #[test]
    fn a_full_disk_is_full_until_there_is_more_than_a_little_room() {
        let room = DiskSpace::default();
        room.on_failed_write(&failure(io::ErrorKind::PermissionDenied));
        assert!(!room.is_full());
        room.on_failed_write(&failure(io::ErrorKind::StorageFull));
        assert!(room.is_full());
        room.look(&[size(60 << 20), size(10 << 20)]);
        assert!(room.is_full());
        room.look(&[size(60 << 20), size(50 << 20)]);
        assert!(!room.is_full());
    }

    #[test]
    fn a_disk_on_which_records_found_no_room_is_still_full() {
        for total_bytes in [30 << 20, 96 << 20, 1 << 30, 100 << 30, 16 << 40] {
            let kept_bytes = FileSystemSpace {
                total_bytes,
                usable_bytes: 0,
            }
            .kept_bytes();
            assert!(kept_bytes > 0);
            // Some room is needed for the next records.
            let space = FileSystemSpace {
                total_bytes,
                usable_bytes: kept_bytes * 2,
            };
            assert!(!has_free_space(space), "{total_bytes}");
        }
    }
}
