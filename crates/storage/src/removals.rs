//! Renamed files and folders that wait for their removal, for `file.delete.delay.ms`.

use std::path::PathBuf;

use types::TimestampMs;

/// Paths, and when each is to be removed.
#[derive(Debug, Default)]
pub(crate) struct DelayedRemovals(Vec<(TimestampMs, PathBuf)>);

impl DelayedRemovals {
    pub(crate) fn add(&mut self, due_ms: TimestampMs, paths: impl IntoIterator<Item = PathBuf>) {
        self.0.extend(paths.into_iter().map(|path| (due_ms, path)));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes out what is to be removed now.
    pub(crate) fn take_due(&mut self, now_ms: TimestampMs) -> Vec<PathBuf> {
        let due = self.0.extract_if(.., |(due_ms, _)| *due_ms <= now_ms);
        due.map(|(_, path)| path).collect()
    }
}
