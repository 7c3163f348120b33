//! Marks log directories as full. The caller decides when one is full, and when it has enough space again.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

use types::TopicPartition;

use super::LogDirs;
use super::dir::LogDirectory;

impl LogDirectory {
    pub(super) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Relaxed)
    }
}

impl LogDirs {
    /// Sets whether the directory that contains `path` is full, and returns whether that is a change. New logs avoid
    /// full directories. The mark is kept only in memory.
    #[must_use]
    pub fn set_full(&self, path: &Path, is_full: bool) -> bool {
        let containing = self.dirs.iter().filter(|dir| path.starts_with(dir.path()));
        let innermost = containing.max_by_key(|dir| dir.path().components().count());
        innermost.is_some_and(|dir| dir.is_full.swap(is_full, Ordering::Relaxed) != is_full)
    }

    /// The directories that are marked as full. Takes no lock.
    #[must_use]
    pub fn full_directories(&self) -> Vec<PathBuf> {
        let full = self.dirs.iter().filter(|dir| dir.is_full());
        full.map(|dir| dir.path().to_owned()).collect()
    }

    /// Whether a directory is marked as full. Takes no lock.
    #[must_use]
    pub fn is_any_full(&self) -> bool {
        self.dirs.iter().any(|dir| dir.is_full())
    }

    /// Whether a directory is marked as full, and so is every other one that is online. Takes no lock.
    #[must_use]
    pub fn are_all_full(&self) -> bool {
        let mut online = self.dirs.iter().filter(|dir| !dir.is_offline());
        self.is_any_full() && online.all(|dir| dir.is_full())
    }

    /// Whether a partition's log is in a directory that is marked as full. Takes no lock while none is.
    #[must_use]
    pub fn is_in_full_directory(&self, topic_partition: &TopicPartition) -> bool {
        if !self.is_any_full() {
            return false;
        }
        let logs = self.logs.read();
        let open = logs.get(topic_partition);
        open.is_some_and(|open| open.dir.is_full())
    }
}
