//! What the directories hold for the recovery of a cluster: stray logs, and the broker's recovery state.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use types::{Offset, PartitionIndex, TopicId, TopicPartition};

use super::LogDirs;
use super::dir::{CheckpointKind, LogDirectory};
use crate::Error;
use crate::disk::Disk;
use crate::files::folder_names::parse_stray_name;
use crate::log::read_topic_id;

const STATE_FILE: &str = "recovery-state";
/// The name of a copy that could not be replaced.
const OUTDATED_STATE_FILE: &str = "recovery-state.outdated";
/// In a stray folder: the log start offset, which the directory's checkpoint forgets.
const LOG_START_FILE: &str = "stray-log-start-offset";
const STATE_BYTES_MAX: u64 = 1 << 20;
const OFFLINE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A stray folder that is to be opened again.
struct StrayFolder<'a> {
    dir: &'a LogDirectory,
    path: PathBuf,
    topic_id: TopicId,
    /// Greater for a folder that was set aside later.
    unique: String,
}

impl LogDirs {
    pub(super) fn online(&self) -> impl Iterator<Item = &LogDirectory> {
        self.dirs
            .iter()
            .map(AsRef::as_ref)
            .filter(|dir| !dir.is_offline())
    }

    /// The readable copies of the file `recovery-state`.
    #[must_use]
    pub fn read_recovery_state(&self) -> Vec<String> {
        self.read_copies(STATE_FILE)
    }

    /// The copies that [`LogDirs::write_recovery_state`] could not replace, and has kept.
    #[must_use]
    pub fn read_outdated_recovery_state(&self) -> Vec<String> {
        self.read_copies(OUTDATED_STATE_FILE)
    }

    fn read_copies(&self, name: &str) -> Vec<String> {
        let read = |dir: &LogDirectory| {
            let bytes = self.deps.disk.read(&dir.path().join(name), STATE_BYTES_MAX);
            String::from_utf8(bytes.ok()?).ok()
        };
        self.online().filter_map(read).collect()
    }

    /// Writes the file `recovery-state` to each online directory, durably. Returns whether all have it now. A copy that
    /// cannot be replaced would be believed, so it is renamed if `keeps_outdated`, and otherwise removed.
    pub fn write_recovery_state(&self, text: &str, keeps_outdated: bool) -> bool {
        let write = |dir: &LogDirectory| {
            let (disk, text) = (Arc::clone(&self.deps.disk), text.to_owned());
            let folder = dir.path().to_owned();
            let (sender, result) = mpsc::channel();
            // A disk that hangs must not hold up the caller once its directory is offline.
            thread::Builder::new().spawn(move || {
                drop(sender.send(replace_state(&*disk, &folder, &text, keeps_outdated)));
            })?;
            loop {
                match result.recv_timeout(OFFLINE_CHECK_INTERVAL) {
                    Ok(written) => return written,
                    Err(RecvTimeoutError::Timeout) if !dir.is_offline() => {}
                    Err(error) => return Err(std::io::Error::other(error)),
                }
            }
        };
        let mut is_stored = true;
        for dir in self.online() {
            if let Err(error) = write(dir) {
                let error = dir.state().on_error(Error::io(dir.path(), error));
                tracing::warn!(%error, "cannot store the recovery state");
                is_stored = false;
            }
        }
        is_stored
    }

    /// Renames stray folders to the name that `wanted` returns for their topic id and partition, so that
    /// [`LogDirs::load`] finds them. A log of another topic with that name is set aside; a log of the same topic is
    /// newer than the stray, and stays. Their recovery points are gone, so these logs are read in full.
    ///
    /// # Errors
    /// The disk returned an error. Some strays may have been renamed.
    pub fn bring_back_strays(
        &self,
        wanted: &dyn Fn(TopicId, PartitionIndex) -> Option<TopicPartition>,
    ) -> Result<(), Error> {
        self.replay_journals();
        let mut returning = Vec::new();
        for (name, stray) in self.newest_strays(wanted)? {
            if self.free_name(&name, stray.topic_id)? {
                returning.push((name, stray));
            }
        }
        for (name, stray) in returning {
            // The log must not inherit the offsets of the one that had its name.
            self.online()
                .try_for_each(|dir| dir.forget_durably(&name))?;
            if let Some(start) = self.kept_log_start(&stray.path) {
                let line = || [(name.clone(), start)].into();
                stray.dir.write(CheckpointKind::LogStart, line)?;
            }
            let path = stray.dir.path().join(name.to_string());
            let renamed = self.deps.disk.rename(&stray.path, &path);
            renamed.map_err(|error| Error::io(&stray.path, error))?;
            stray.dir.returned_strays.lock().insert(name.clone());
            self.sync_names(stray.dir)?;
            tracing::info!(partition = %name, "reopening a log that was set aside");
        }
        Ok(())
    }

    /// Stores the log start offset in a folder that was just set aside, so that deleted records stay deleted if it is
    /// opened again. A failure is logged.
    pub(super) fn keep_log_start(&self, dir: &LogDirectory, name: &TopicPartition, folder: &Path) {
        let recorded = dir
            .state()
            .manifest()
            .log(name)
            .filter(|log| !log.state.is_outdated)
            .map(|log| log.state.log_start_offset);
        let start = recorded
            .or_else(|| dir.offset(CheckpointKind::LogStart, name))
            .unwrap_or(0);
        if self.kept_log_start(folder).unwrap_or(0) == start {
            return;
        }
        let (disk, path) = (&self.deps.disk, folder.join(LOG_START_FILE));
        if let Err(error) = disk.replace(&path, start.to_string().as_bytes(), true) {
            tracing::warn!(path = %path.display(), %error, "cannot store the log start offset");
            // The offset from an earlier time may be too high.
            drop(disk.remove(&path));
        }
    }

    fn kept_log_start(&self, folder: &Path) -> Option<Offset> {
        let bytes = self
            .deps
            .disk
            .read(&folder.join(LOG_START_FILE), STATE_BYTES_MAX);
        String::from_utf8(bytes.ok()?).ok()?.parse().ok()
    }

    fn newest_strays(
        &self,
        wanted: &dyn Fn(TopicId, PartitionIndex) -> Option<TopicPartition>,
    ) -> Result<BTreeMap<TopicPartition, StrayFolder<'_>>, Error> {
        let mut newest: BTreeMap<TopicPartition, StrayFolder<'_>> = BTreeMap::new();
        for dir in self.online() {
            let entries = self.deps.disk.list(dir.path());
            for entry in entries.map_err(|error| Error::io(dir.path(), error))? {
                let Some((index, unique)) = parse_stray_name(&entry.name).filter(|_| entry.is_dir)
                else {
                    continue;
                };
                let path = dir.path().join(&entry.name);
                let Some(topic_id) = read_topic_id(&self.deps.disk, &path)? else {
                    continue;
                };
                let is_newest =
                    |name: &_| newest.get(name).is_none_or(|other| *other.unique < *unique);
                if let Some(name) = wanted(topic_id, index).filter(is_newest) {
                    let unique = unique.to_owned();
                    newest.insert(
                        name,
                        StrayFolder {
                            dir,
                            path,
                            topic_id,
                            unique,
                        },
                    );
                }
            }
        }
        Ok(newest)
    }

    /// Sets the logs of other topics with that name aside. Returns whether no folder has the name now.
    fn free_name(&self, name: &TopicPartition, topic_id: TopicId) -> Result<bool, Error> {
        let mut is_free = true;
        for dir in self.online() {
            if !self.has_folder(dir, name)? {
                continue;
            }
            let found = read_topic_id(&self.deps.disk, &dir.path().join(name.to_string()))?;
            if found.is_some_and(|found| found != topic_id) {
                let path = self.rename_stray(dir, name, None)?;
                tracing::warn!(path = %path.display(), "the log of another topic with this name was set aside");
            } else {
                is_free = false;
            }
        }
        Ok(is_free)
    }
}

fn replace_state(
    disk: &dyn Disk,
    folder: &Path,
    text: &str,
    keeps_outdated: bool,
) -> std::io::Result<()> {
    let [path, outdated] = [STATE_FILE, OUTDATED_STATE_FILE].map(|name| folder.join(name));
    let written = disk.replace(&path, text.as_bytes(), true);
    if written.is_err() && keeps_outdated {
        drop(disk.rename(&path, &outdated));
    } else {
        drop(disk.remove(&outdated));
    }
    if written.is_err() {
        // Unlike a rename, a removal never needs space in the directory.
        drop(disk.remove(&path).and_then(|()| disk.sync_dir(folder)));
    }
    written
}
