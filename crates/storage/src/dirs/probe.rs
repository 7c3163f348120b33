//! The small synced write by which the disks of different brokers are compared.

use std::io::{self, IoSlice};
use std::sync::Arc;

use super::LogDirs;
use crate::disk::DiskFile;

/// An unlinked file in a log directory.
#[derive(Debug)]
pub struct DiskProbe(Arc<dyn DiskFile>);

impl LogDirs {
    /// A probe of the directory with this index; `None` if it is offline or no file can be created. Waits for the disk.
    #[must_use]
    pub fn open_probe(&self, directory: usize) -> Option<DiskProbe> {
        let dir = self.dirs.get(directory).filter(|dir| !dir.is_offline())?;
        let (disk, path) = (&self.deps.disk, dir.path().join(".disk-probe"));
        let file = disk.create(&path);
        // This also removes a file that a crash has left.
        disk.remove(&path).ok()?;
        file.ok().map(DiskProbe)
    }
}

impl DiskProbe {
    /// Overwrites one block, and syncs it.
    ///
    /// # Errors
    /// The disk is full or has failed.
    pub fn run(&self) -> io::Result<()> {
        self.0.write_at(&[IoSlice::new(&[1; 512])], 0)?;
        self.0.sync()
    }
}
