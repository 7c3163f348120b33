//! Partitions with logs in several directories, only one of which is the replica.
//!
//! ```text
//!   disk a fails ─▶ the replica begins anew on disk b ─▶ a restart finds both logs: a's is older, and may be longer
//! ```
//!
//! The metadata knows the replica's directory. If it names none of them, no log is opened: the wrong one could become
//! the leader with long outdated records.

use std::collections::HashMap;
use std::sync::Arc;

use types::{DirectoryId, TopicPartition};

use super::LogDirs;
use super::dir::LogDirectory;
use super::load::{LoadDecider, LoadDecision};
use crate::Error;

/// The partitions that have several logs, with the directories of these logs.
pub(super) type DuplicateLogs = HashMap<TopicPartition, Vec<DirectoryId>>;

/// The error for a partition with several logs, if the metadata names none of their directories.
pub(super) fn no_known_directory(topic_partition: &TopicPartition) -> Error {
    Error::Invalid(format!(
        "{topic_partition} has logs in several directories, and the metadata assign it to none \
         of them; remove all but the correct one"
    ))
}

impl LogDirs {
    /// Finds the partitions with several logs that could each be the replica. That includes logs that cannot be read.
    pub(super) fn find_duplicates(
        &self,
        found: &[(&Arc<LogDirectory>, Vec<TopicPartition>)],
        decide: LoadDecider<'_>,
    ) -> DuplicateLogs {
        let mut duplicates = DuplicateLogs::new();
        if found.len() < 2 {
            return duplicates;
        }
        let mut holders: HashMap<&TopicPartition, Vec<&Arc<LogDirectory>>> = HashMap::new();
        for (dir, names) in found {
            for name in names {
                holders.entry(name).or_default().push(dir);
            }
        }
        for (name, mut dirs) in holders.into_iter().filter(|(_, dirs)| dirs.len() > 1) {
            dirs.retain(|dir| {
                let decision = self.decide_on(dir, name, decide);
                !matches!(
                    decision,
                    Ok((_, LoadDecision::Stray | LoadDecision::Displaced { .. }))
                )
            });
            if dirs.len() > 1 {
                let directories = dirs.iter().map(|dir| dir.directory_id());
                duplicates.insert(name.clone(), directories.collect());
            }
        }
        duplicates
    }

    /// Whether the log in `dir` is the replica. `directory` is where the metadata has the replica. If the partition has
    /// only one log, that is the replica, even if an operator has moved it to another disk; unless there may be another
    /// log on a disk that has failed.
    pub(super) fn is_replica(
        &self,
        dir: &LogDirectory,
        topic_partition: &TopicPartition,
        directory: Option<DirectoryId>,
        duplicates: &DuplicateLogs,
    ) -> Result<bool, Error> {
        let duplicates = duplicates.get(topic_partition);
        if let Some(directory) = directory {
            if directory == dir.directory_id() {
                return Ok(true);
            }
            if duplicates.is_some_and(|duplicates| duplicates.contains(&directory)) {
                return Ok(false);
            }
            self.check_directory(directory)?;
        }
        match duplicates {
            Some(_) => Err(no_known_directory(topic_partition)),
            None => Ok(true),
        }
    }

    /// # Errors
    /// If the directory is offline, or if it is unknown while some directory is offline.
    pub(super) fn check_directory(&self, directory: DirectoryId) -> Result<(), Error> {
        let mut dirs = self.dirs.iter();
        match dirs.clone().find(|dir| dir.directory_id() == directory) {
            Some(dir) => dir.state().check(),
            None => dirs.try_for_each(|dir| dir.state().check()),
        }
    }
}
