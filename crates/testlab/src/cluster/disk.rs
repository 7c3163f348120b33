//! Small file systems that a test can fill. Mounting needs root.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, bail, ensure};

/// A tmpfs with the data of nodes. It is unmounted when this is dropped.
#[derive(Debug)]
pub struct SmallDisk {
    path: PathBuf,
    bytes: usize,
}

/// Whether this process may mount.
#[must_use]
pub fn can_mount() -> bool {
    rustix::process::geteuid().is_root()
}

impl SmallDisk {
    /// Mounts a tmpfs of this size at a folder.
    ///
    /// # Errors
    /// The process lacks the rights, or the kernel refuses.
    pub fn mount(path: &Path, bytes: u64) -> Result<Self> {
        std::fs::create_dir_all(path)?;
        let status = Command::new("mount")
            .args(["-t", "tmpfs", "-o", &format!("size={bytes}"), "tmpfs"])
            .arg(path)
            .status()
            .context("mount")?;
        ensure!(status.success(), "mount ended with {status}");
        Ok(Self {
            path: path.to_owned(),
            bytes: usize::try_from(bytes)?,
        })
    }

    /// Fills the disk with a file that is too large for it.
    ///
    /// # Errors
    /// Any error other than a full disk.
    pub fn fill(&self) -> Result<()> {
        let filler = vec![0_u8; self.bytes];
        match std::fs::write(self.filler(), filler) {
            Err(error) if error.kind() == std::io::ErrorKind::StorageFull => Ok(()),
            Ok(()) => bail!("{} bytes fit on the disk", self.bytes),
            Err(error) => Err(error.into()),
        }
    }

    /// Removes that file.
    ///
    /// # Errors
    /// The file cannot be removed.
    pub fn free(&self) -> Result<()> {
        Ok(std::fs::remove_file(self.filler())?)
    }

    fn filler(&self) -> PathBuf {
        self.path.join("filler")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // A lazy unmount, because a process that is ending may still have files open there.
        drop(Command::new("umount").arg("-l").arg(&self.path).status());
    }
}
