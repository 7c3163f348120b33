//! Cleans up after [moves between directories](super::future_log), and recovers interrupted ones.
//!
//! The `-moved` folder stays until the metadata name the new directory. Without it, a start that lacks the target disk
//! would create the log again in the source directory, empty, and the replica would still count as complete.
//!
//! | A start finds | It |
//! |---|---|
//! | `-moved` and its `-future` | renames the future log, which is complete |
//! | `-moved` alone | keeps it until [`LogDirs::confirm_directory`] |
//! | `-future` alone | removes it |
//! | `-future`, but not its source directory | leaves it unopened, because it may or may not be complete |
//!
//! If the replica was recreated while a disk was away, a complete copy may hold the only records. It becomes a stray.

use std::path::Path;
use std::sync::Arc;

use types::{DirectoryId, TopicPartition};

use super::LogDirs;
use super::dir::LogDirectory;
use super::load::{LoadDecider, LoadDecision};
use crate::Error;
use crate::disk::DirEntry;
use crate::files::folder_names::{
    FUTURE_SUFFIX, MOVED_SUFFIX, deleted_name, move_name, parse_move_name, unique_stray_name,
};
use crate::log::read_topic_id;

/// An empty file in a future log whose move is to start again after a restart. Opening the log removes it, like
/// every temporary file.
pub(super) const RESUME_MARKER: &str = "resume-move.tmp";

/// The `-moved` folder that a log has left behind.
#[derive(Debug, Clone, Copy)]
pub(super) struct MovedLog {
    target: DirectoryId,
    pub(super) size_bytes: u64,
    /// `None` while the folder is needed.
    disposal: Option<FolderDisposal>,
}

/// What becomes of a `-future` or `-moved` folder.
#[derive(Debug, Clone, Copy)]
pub(super) enum FolderDisposal {
    Delete,
    SetAside,
}

impl MovedLog {
    pub(super) fn new(target: DirectoryId, size_bytes: u64) -> Self {
        Self {
            target,
            size_bytes,
            disposal: None,
        }
    }
}

impl LogDirs {
    /// The directory to which a log has moved from `source`, if the metadata have not confirmed that yet. The log must
    /// not be created in `source` then.
    #[must_use]
    pub fn moved_to(
        &self,
        topic_partition: &TopicPartition,
        source: DirectoryId,
    ) -> Option<DirectoryId> {
        let moved = *self.online_dir(source)?.moved.lock().get(topic_partition)?;
        moved.disposal.is_none().then_some(moved.target)
    }

    /// Call this when the metadata assign an open log to `directory`. If the log is there, housekeeping removes what
    /// its move has left behind. Does not access a disk.
    pub fn confirm_directory(&self, topic_partition: &TopicPartition, directory: DirectoryId) {
        for dir in &self.dirs {
            // On a failed target, the next start may still have to rename the future log.
            if let Some(moved) = dir.moved.lock().get_mut(topic_partition)
                && self.directory_of(topic_partition) == Some(directory)
                && self.online_dir(directory).is_some()
            {
                moved.disposal.get_or_insert(if moved.target == directory {
                    FolderDisposal::Delete
                } else {
                    FolderDisposal::SetAside
                });
            }
        }
    }

    /// Called when a log is deleted or set aside.
    pub(super) fn release_moved(&self, topic_partition: &TopicPartition) {
        for dir in &self.dirs {
            if let Some(moved) = dir.moved.lock().get_mut(topic_partition) {
                moved.disposal.get_or_insert(FolderDisposal::Delete);
            }
        }
    }

    pub(super) fn discard_obsolete_moved(&self, dir: &LogDirectory) {
        let all = dir.moved.lock().clone();
        for (name, moved) in all {
            let Some(disposal) = moved.disposal else {
                continue;
            };
            dir.watch.note_progress();
            let path = dir
                .path()
                .join(move_name(&name, moved.target, MOVED_SUFFIX));
            if self.discard_folder(dir, &name, &path, moved.size_bytes, disposal) {
                dir.moved.lock().remove(&name);
            }
        }
    }

    /// Renames a `-future` or `-moved` folder, and drops its checkpoint lines. Returns whether its name is
    /// durably gone.
    pub(super) fn discard_folder(
        &self,
        dir: &LogDirectory,
        name: &TopicPartition,
        path: &Path,
        size_bytes: u64,
        disposal: FolderDisposal,
    ) -> bool {
        let discard = || {
            if !self.has_folder(dir, name)? {
                match dir.forget_durably(name) {
                    // The next checkpoint drops the lines, once the removal has made room.
                    Err(error) if error.is_disk_full() => {}
                    result => result?,
                }
            }
            if self.exists(path)? {
                let now_ms = self.deps.clock.wall_ms();
                match disposal {
                    FolderDisposal::Delete => {
                        let deleted = dir.path().join(deleted_name(name, now_ms));
                        self.rename_folder(dir, path, &deleted)?;
                        dir.removals.lock().add_sized(0, deleted, size_bytes);
                    }
                    FolderDisposal::SetAside => {
                        let stray = dir.path().join(unique_stray_name(name, now_ms));
                        self.rename_folder(dir, path, &stray)?;
                        tracing::warn!(path = %stray.display(), "set aside the log of an interrupted move");
                    }
                }
            }
            self.sync_names(dir)
        };
        let warn = |error: &Error| tracing::warn!(path = %path.display(), %error, "cannot delete a copy of a log");
        discard().inspect_err(warn).is_ok()
    }

    /// Applies the module's table before logs are opened. Returns the moves to start again, with their targets.
    pub(super) fn recover_moves(
        &self,
        listings: &mut [(&Arc<LogDirectory>, Vec<DirEntry>)],
        decide: LoadDecider<'_>,
    ) -> Vec<(TopicPartition, DirectoryId)> {
        for (dir, entries) in &*listings {
            for entry in entries {
                if let Some((name, target)) = parse_move_name(&entry.name, MOVED_SUFFIX) {
                    let topic_id = read_topic_id(&self.deps.disk, &dir.path().join(&entry.name));
                    let is_obsolete = matches!(topic_id, Ok(Some(id))
                        if matches!(decide(&name, Some(id)), LoadDecision::Stray | LoadDecision::Displaced { .. }));
                    dir.moved.lock().insert(
                        name,
                        MovedLog {
                            target,
                            size_bytes: 0,
                            disposal: is_obsolete.then_some(FolderDisposal::SetAside),
                        },
                    );
                }
            }
        }
        let mut interrupted = Vec::new();
        if self.dirs.iter().any(|dir| !dir.moved.lock().is_empty()) {
            // A killed process may not have synced its last rename.
            for (dir, _) in &*listings {
                if let Err(error) = self.sync_names(dir) {
                    dir.state().go_offline(error.to_string());
                }
            }
        }
        for (dir, entries) in listings {
            let recovered = entries
                .iter_mut()
                .try_for_each(|entry| self.recover_future(dir, entry, &mut interrupted));
            if let Err(error) = recovered {
                dir.state()
                    .go_offline(format!("cannot finish the move of a log: {error}"));
            }
        }
        interrupted
    }

    fn recover_future(
        &self,
        dir: &LogDirectory,
        entry: &mut DirEntry,
        interrupted: &mut Vec<(TopicPartition, DirectoryId)>,
    ) -> Result<(), Error> {
        let Some((name, source)) = parse_move_name(&entry.name, FUTURE_SUFFIX) else {
            return Ok(());
        };
        dir.state().check()?;
        let path = dir.path().join(&entry.name);
        let Some(source) = self.online_dir(source) else {
            tracing::warn!(path = %path.display(), "ignoring a future log whose source directory is not online");
            return Ok(());
        };
        let moved_to = source.moved.lock().get(&name).map(|moved| moved.target);
        if moved_to == Some(dir.directory_id()) {
            // The replica may have been recreated while one of the two disks was away.
            for other in self.dirs.iter().filter(|other| !other.is_offline()) {
                if self.has_folder(other, &name)? {
                    if !self.discard_folder(dir, &name, &path, 0, FolderDisposal::SetAside) {
                        return Err(Error::Invalid(format!(
                            "cannot set {} aside",
                            path.display()
                        )));
                    }
                    return Ok(());
                }
            }
            entry.name = name.to_string();
            self.rename_folder(dir, &path, &dir.path().join(&entry.name))?;
            return self.sync_names(dir);
        }
        // A killed process may have undone the commit without syncing that.
        if self.sync_names(source).is_ok() {
            if self.exists(&path.join(RESUME_MARKER))? {
                interrupted.push((name.clone(), dir.directory_id()));
            }
            self.discard_folder(dir, &name, &path, 0, FolderDisposal::Delete);
        }
        Ok(())
    }
}
