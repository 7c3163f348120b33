//! A cluster's folder among the temporary files.

use std::io;
use std::path::{Path, PathBuf};

/// A cluster's folder, which is deleted on drop unless `is_kept` is set.
#[derive(Debug)]
pub(super) struct ClusterFolder {
    path: PathBuf,
    is_kept: bool,
}

impl ClusterFolder {
    /// Makes a folder that no other program uses.
    pub(super) fn make() -> io::Result<Self> {
        let name = format!("raudal-cluster-{:016x}", rand::random::<u64>());
        let path = std::env::temp_dir().join(name);
        std::fs::create_dir(&path)?;
        Ok(Self {
            path,
            is_kept: false,
        })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn keep(&mut self) {
        self.is_kept = true;
    }
}

impl Drop for ClusterFolder {
    fn drop(&mut self) {
        if !self.is_kept {
            // What cannot be deleted stays among the temporary files.
            drop(std::fs::remove_dir_all(&self.path));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_goes_with_its_owner_unless_it_is_kept() {
        let folder = ClusterFolder::make().expect("made");
        let path = folder.path().to_owned();
        std::fs::write(path.join("file"), "text").expect("written");
        drop(folder);
        assert!(!path.try_exists().expect("known"));
        let mut folder = ClusterFolder::make().expect("made");
        folder.keep();
        let path = folder.path().to_owned();
        drop(folder);
        std::fs::remove_dir(path).expect("it was kept");
    }
}
