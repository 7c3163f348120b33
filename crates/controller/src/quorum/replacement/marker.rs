//! Remembers across restarts that this disk has yet to become a voter.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use storage::disk::Disk;
use tokio::task::spawn_blocking;

const FILE: &str = "replacing";

/// Distinguishes an interrupted replacement from a controller that an operator has removed from the voters. Both are
/// observers, and only the first may request a vote.
#[derive(Debug, Clone)]
pub(crate) enum ReplacementMarker {
    /// An empty file in this directory.
    Directory(Arc<dyn Disk>, PathBuf),
    #[cfg(test)]
    Memory(Arc<parking_lot::Mutex<bool>>),
}

impl ReplacementMarker {
    pub(super) async fn is_set(&self) -> io::Result<bool> {
        match self.clone() {
            Self::Directory(disk, dir) => {
                spawn_blocking(move || disk.exists(&dir.join(FILE))).await?
            }
            #[cfg(test)]
            Self::Memory(flag) => Ok(*flag.lock()),
        }
    }

    /// The new value is durable on return.
    pub(super) async fn store(&self, is_set: bool) -> io::Result<()> {
        match self.clone() {
            Self::Directory(disk, dir) => {
                let write = move || {
                    if is_set {
                        disk.replace(&dir.join(FILE), b"", true)
                    } else {
                        disk.remove(&dir.join(FILE))?;
                        disk.sync_dir(&dir)
                    }
                };
                spawn_blocking(write).await?
            }
            #[cfg(test)]
            Self::Memory(flag) => {
                *flag.lock() = is_set;
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_replacement_marker_keeps_its_value_in_its_directory() {
        let dir = tempfile::tempdir().expect("a directory");
        let marker = || {
            ReplacementMarker::Directory(Arc::new(storage::disk::RealDisk), dir.path().to_owned())
        };
        for value in [false, true, true, false] {
            marker().store(value).await.expect("written");
            assert_eq!(marker().is_set().await.expect("read"), value);
        }
    }
}
