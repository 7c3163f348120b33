//! Creates logs while the node runs.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use types::{DirectoryId, TopicId, TopicPartition};

use super::dir::LogDirectory;
use super::duplicate_logs::no_known_directory;
use super::{LogDirs, OpenLog, SharedLog};
use crate::{Error, LogConfig};

impl LogDirs {
    /// Returns the log of a partition, and creates it if there is none: in `directory`, or in the directory with the
    /// fewest logs if that is `None` or no longer exists. The first write makes the log's folder, which becomes durable
    /// together with its first records. A start before that creates the log again, as empty as it was.
    ///
    /// # Errors
    /// If the directory is offline, or is unknown while a directory is offline; if the disk returns an error; if the
    /// existing log belongs to another topic id.
    pub fn create_log(
        &self,
        topic_partition: &TopicPartition,
        topic_id: TopicId,
        config: LogConfig,
        directory: Option<DirectoryId>,
    ) -> Result<SharedLog, Error> {
        let _changing = self.changing.lock();
        let open = self.logs.read().get(topic_partition).cloned();
        if let Some(OpenLog { log, dir }) = open {
            let found = {
                let mut log = dir.state().lock(&log)?;
                log.set_missing_topic_id(topic_id)?;
                log.topic_id()
            };
            if found.is_some_and(|found| found != topic_id) {
                return Err(Error::Invalid(format!(
                    "{topic_partition} has a log of another topic with the same name"
                )));
            }
            return Ok(log);
        }
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            if dir.is_deleting(topic_partition) {
                // The former log of this name still has the folder.
                self.finish_deletions_or_warn(dir, || ());
            }
        }
        let (dir, has_folder) = self.choose_dir(topic_partition, topic_id, directory)?;
        dir.state().check()?;
        if has_folder || dir.has_recorded(topic_partition, topic_id) {
            self.open_log(&dir, topic_partition, Some(topic_id), config, None)?;
        } else {
            dir.forget_durably(topic_partition)?;
            self.add_in_memory(&dir, topic_partition, topic_id, config);
        }
        let log = self.log(topic_partition);
        log.ok_or_else(|| {
            Error::Invalid(format!(
                "{topic_partition} was deleted while it was being created"
            ))
        })
    }

    /// Sets the directories that [`create_log`](Self::create_log) chooses only if no other one is online.
    pub fn set_cordoned(&self, cordoned: &[DirectoryId]) {
        for dir in &self.dirs {
            dir.is_cordoned
                .store(cordoned.contains(&dir.directory_id()), Ordering::Relaxed);
        }
    }

    /// Whether the partition has a folder. A log without records may have one too, after a first write that failed.
    pub(super) fn has_folder(
        &self,
        dir: &LogDirectory,
        topic_partition: &TopicPartition,
    ) -> Result<bool, Error> {
        self.exists(&dir.path().join(topic_partition.to_string()))
    }

    pub(super) fn exists(&self, path: &Path) -> Result<bool, Error> {
        self.deps.disk.exists(path).map_err(|e| Error::io(path, e))
    }

    /// The directory for the partition's log, and whether that already has its folder. If several directories have the
    /// folder, it must be the requested one. If none has it, it is the requested one, the one that has lost it, or else the one with the fewest
    /// logs. Cordoned and full directories come last.
    fn choose_dir(
        &self,
        topic_partition: &TopicPartition,
        topic_id: TopicId,
        directory: Option<DirectoryId>,
    ) -> Result<(Arc<LogDirectory>, bool), Error> {
        if let Some(directory) = directory {
            // If that directory is offline, the log may be in it. It must not begin again elsewhere, empty or with an
            // outdated copy.
            self.check_directory(directory)?;
        }
        let is_wanted = |dir: &&Arc<LogDirectory>| Some(dir.directory_id()) == directory;
        let mut holders = Vec::new();
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            if self.has_folder(dir, topic_partition)? {
                holders.push(dir);
            }
        }
        let holder = match holders[..] {
            [] => None,
            [dir] => Some(dir),
            _ => {
                let dir = holders.into_iter().find(is_wanted);
                Some(dir.ok_or_else(|| no_known_directory(topic_partition))?)
            }
        };
        if let Some(dir) = holder {
            return Ok((Arc::clone(dir), true));
        }
        let has_lost_folder = |dir: &&Arc<LogDirectory>| {
            !dir.is_offline() && dir.has_recorded(topic_partition, topic_id)
        };
        if let Some(dir) = self
            .dirs
            .iter()
            .find(is_wanted)
            .or_else(|| self.dirs.iter().find(has_lost_folder))
        {
            return Ok((Arc::clone(dir), false));
        }
        let online = self.dirs.iter().filter(|dir| !dir.is_offline());
        let emptiest = online.min_by_key(|dir| {
            let is_cordoned = dir.is_cordoned.load(Ordering::Relaxed);
            (is_cordoned, dir.is_full(), dir.log_count())
        });
        let emptiest = emptiest.cloned().ok_or_else(|| Error::Offline {
            path: PathBuf::new(),
            reason: "no log directory is online".to_owned(),
        })?;
        Ok((emptiest, false))
    }
}
