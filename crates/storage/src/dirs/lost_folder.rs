//! Partition folders that disappeared without being deleted by the broker.
//!
//! ```text
//!   while the node runs   open files keep existing, but what is written to them is lost when the process ends:
//!                         so the log goes offline, and another replica leads
//!   at a start            the log begins anew and copies the records, once another replica leads
//! ```

use types::{Offset, TopicPartition};

use super::dir::{CheckpointKind, LogDirectory};
use super::{LogDirs, SharedLog};

impl LogDirectory {
    /// The end of the partition's records according to the checkpoints; 0 if they have none.
    fn known_end(&self, topic_partition: &TopicPartition) -> Offset {
        let known = [CheckpointKind::RecoveryPoint, CheckpointKind::HighWatermark];
        let known = known.map(|which| self.offset(which, topic_partition));
        known.into_iter().flatten().max().unwrap_or(0)
    }

    /// Logs an error if the checkpoints know records of a partition that has no folder. Call it before the checkpoints
    /// forget the partition.
    pub(super) fn log_lost_folder(&self, topic_partition: &TopicPartition) {
        let end = self.known_end(topic_partition);
        if end > 0 {
            tracing::error!(
                partition = %topic_partition,
                path = %self.path().display(),
                end,
                "the partition's directory is missing, with its records up to that offset; \
                 recreating it empty"
            );
        }
    }
}

impl LogDirs {
    /// Whether the partition has no folder any more, although the checkpoints know records of it. Its log would begin
    /// empty, and if this replica led the partition, its followers would truncate their logs to nothing.
    #[must_use]
    pub fn has_lost_folder(&self, topic_partition: &TopicPartition) -> bool {
        // An open log has its folder. At a start that covers nearly all partitions without asking the disk.
        if self.log(topic_partition).is_some() {
            return false;
        }
        let mut online = self.dirs.iter().filter(|dir| !dir.is_offline());
        if online.clone().any(|dir| dir.is_deleting(topic_partition)) {
            return false;
        }
        let is_known = online.clone().any(|dir| dir.known_end(topic_partition) > 0);
        is_known && !online.any(|dir| !matches!(self.has_folder(dir, topic_partition), Ok(false)))
    }

    /// Takes a log offline if its folder is gone.
    pub(super) fn check_folder(
        &self,
        dir: &LogDirectory,
        topic_partition: &TopicPartition,
        log: &SharedLog,
    ) {
        // The disk is asked without the log's lock. When a log is deleted, it is closed before its folder is renamed,
        // so it does not count as lost.
        let is_lost = !log.lock().is_in_memory()
            && matches!(self.has_folder(dir, topic_partition), Ok(false));
        if is_lost {
            log.lock().on_lost_files();
        }
    }
}
