//! Deletes logs, or sets them aside, while the node runs.
//!
//! ```text
//!  begin_deletion   the log is closed ─▶ its folder is renamed, many with one sync ─▶ its lines leave the checkpoints
//!                                                                                  ─▶ its files go after their delay
//! ```
//!
//! A start that finds the folder under its former name decides about it as about any other.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use types::{Offset, TopicPartition};

use super::dir::LogDirectory;
use super::journal::fence;
use super::{LogDirs, OpenLog};
use crate::Error;
use crate::files::folder_names::{deleted_name, stray_name, unique_stray_name};
use crate::files::partition_metadata;
use crate::log::write_known_segments;
use crate::manifest::DiscardedRecords;

/// So many folders are renamed for one sync of their directory: about 20 ms, for which the next deletion waits.
const RENAMES_PER_SYNC: usize = 500;
/// See [`LogDirs::finish_few_deletions`].
const FEW_MAX: usize = 100;

/// A log that was closed and has a folder.
struct Retired {
    dir: Arc<LogDirectory>,
    log: DeletedLog,
}

/// A deleted log whose folder is not renamed yet.
#[derive(Debug, Clone, Copy)]
pub(super) struct DeletedLog {
    file_delete_delay_ms: i64,
    pub(super) size_bytes: u64,
}

impl LogDirs {
    /// Deletes a log: renames its folder to `topic-0.<unique>-delete`, durable on return;
    /// [`housekeep`](Self::housekeep) removes the files later. Readers get
    /// [`ReadError::Changed`](crate::ReadError::Changed).
    ///
    /// # Errors
    /// If the disk returns an error, or the directory is offline. The log is closed nevertheless, and the next start
    /// that finds its folder decides about it.
    pub fn delete_log(&self, topic_partition: &TopicPartition) -> Result<(), Error> {
        self.begin_deletion(topic_partition)?;
        let mut holders = self
            .dirs
            .iter()
            .filter(|it| it.is_deleting(topic_partition));
        holders.try_for_each(|dir| self.finish_deletions(dir, || ()))
    }

    /// As [`delete_log`](Self::delete_log), but the folder is renamed later: by housekeeping, or before a log of the
    /// same name is created.
    ///
    /// # Errors
    /// If the directory is offline.
    pub fn begin_deletion(&self, topic_partition: &TopicPartition) -> Result<(), Error> {
        let _changing = self.changing.lock();
        if let Some(retired) = self.retire(topic_partition, "the log was deleted")? {
            let mut deleting = retired.dir.deleting.lock();
            deleting.insert(topic_partition.clone(), retired.log);
        }
        Ok(())
    }

    /// Renames the folders of deleted logs now where that takes only milliseconds. If the process ended before
    /// housekeeping came, they would be set aside instead of removed.
    pub fn finish_few_deletions(&self) {
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            if dir.deleting.lock().len() <= FEW_MAX {
                self.finish_deletions_or_warn(dir, || ());
            }
        }
    }

    pub(super) fn finish_deletions_or_warn(&self, dir: &LogDirectory, on_sync: impl Fn()) {
        if let Err(error) = self.finish_deletions(dir, on_sync) {
            tracing::warn!(path = %dir.path().display(), %error, "cannot delete a log");
        }
    }

    /// Renames all folders that wait for it. Returns the first error; those folders keep their names. `on_sync` is
    /// called each time the disk has answered.
    fn finish_deletions(&self, dir: &LogDirectory, on_sync: impl Fn()) -> Result<(), Error> {
        let mut result = Ok(());
        while !dir.deleting.lock().is_empty() {
            let _renaming = dir.state().lock(&dir.reopening)?;
            let next: Vec<_> = {
                let deleting = dir.deleting.lock();
                let next = deleting.iter().take(RENAMES_PER_SYNC);
                next.map(|(tp, log)| (tp.clone(), *log)).collect()
            };
            result = result.and(self.rename_deleted(dir, &next));
            on_sync();
            // Only now: until the checkpoints have forgotten a log, its missing folder would pass for a lost one.
            let mut deleting = dir.deleting.lock();
            for (topic_partition, _) in &next {
                deleting.remove(topic_partition);
            }
        }
        result
    }

    /// Lines are removed from the checkpoints only after the sync: as long as a folder exists, it needs them.
    fn rename_deleted(
        &self,
        dir: &LogDirectory,
        logs: &[(TopicPartition, DeletedLog)],
    ) -> Result<(), Error> {
        let now_ms = self.deps.clock.wall_ms();
        fence(dir, logs.iter().map(|(name, _)| name))?;
        let (mut renamed, mut result) = (Vec::new(), Ok(()));
        for (tp, log) in logs {
            match self.rename(dir, tp, &deleted_name(tp, now_ms)) {
                Ok(path) => renamed.push((tp, path, log)),
                // The folder was removed from outside.
                Err(error) if error.is_not_found() => dir.forget(tp),
                Err(error) => result = result.and(Err(error)),
            }
        }
        if !renamed.is_empty() {
            self.sync_names(dir)?;
        }
        for (topic_partition, path, log) in renamed {
            dir.forget(topic_partition);
            let due_ms = now_ms.saturating_add(log.file_delete_delay_ms);
            dir.removals.lock().add_sized(due_ms, path, log.size_bytes);
        }
        result
    }

    /// Sets aside a log that the metadata does not know: renames its folder to `…-stray`.
    /// Notes its records as [discarded](crate::DiscardedRecords), and returns their offsets.
    ///
    /// # Errors
    /// As [`delete_log`](Self::delete_log).
    pub fn set_aside_stray(
        &self,
        topic_partition: &TopicPartition,
    ) -> Result<Range<Offset>, Error> {
        let _changing = self.changing.lock();
        let open = self.logs.read().get(topic_partition).cloned();
        let (offsets, note) = match open {
            Some(open) => {
                let log = open.dir.state().lock(&open.log)?;
                (
                    log.log_start_offset()..log.log_end_offset(),
                    log.set_aside_note(true),
                )
            }
            None => (0..0, None),
        };
        if let Some(retired) = self.retire(topic_partition, "the log was set aside")? {
            self.rename_stray(&retired.dir, topic_partition, note)?;
        }
        Ok(offsets)
    }

    /// Renames the folder of a log that does not open because the file or folder `corrupt` is damaged, so that
    /// [`create_log`](Self::create_log) starts an empty one. The folder may have the last copy of some records, so it
    /// is [kept](Self::keep_stray). Durable on return. Does nothing if the log is open.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub fn set_aside_corrupt(&self, name: &TopicPartition, corrupt: &Path) -> Result<(), Error> {
        let _changing = self.changing.lock();
        let mut dirs = self.dirs.iter();
        let holder = dirs.find(|dir| corrupt.starts_with(dir.path().join(name.to_string())));
        if let Some(dir) = holder.filter(|_| self.log(name).is_none()) {
            let path = self.rename_stray(dir, name, None)?;
            dir.note_opened_log(name);
            tracing::warn!(
                partition = %name,
                path = %path.display(),
                "set a corrupt log aside; remove it when the replica is back in the ISR and lacks no records"
            );
            if corrupt.ends_with(partition_metadata::NAME) {
                // One unreadable topic id would keep a restore from reopening any stray.
                let file = path.join(partition_metadata::NAME);
                let renamed = self
                    .deps
                    .disk
                    .rename(&file, &file.with_extension("corrupt"));
                let synced = renamed.and_then(|()| self.deps.disk.sync_dir(&path));
                synced.map_err(|error| Error::io(&file, error))?;
            }
            // A full disk must not keep the replica offline. Without the mark, a leader has to confirm the records.
            if let Err(error) = self.keep_stray(&path) {
                tracing::warn!(%error, "cannot mark a stray log");
            }
        }
        Ok(())
    }

    /// Sets a log aside, with what the directory knows of it. The `note` is durable first.
    pub(super) fn rename_stray(
        &self,
        dir: &LogDirectory,
        topic_partition: &TopicPartition,
        note: Option<DiscardedRecords>,
    ) -> Result<PathBuf, Error> {
        let path = self.rename_to_stray(dir, topic_partition, note)?;
        self.keep_log_start(dir, topic_partition, &path);
        if let Some(log) = dir.state().manifest().log(topic_partition)
            && let Err(error) = write_known_segments(&*self.deps.disk, &path, &log)
        {
            tracing::warn!(path = %path.display(), %error, "cannot store which offsets a stray log lacks");
        }
        dir.forget(topic_partition);
        Ok(path)
    }

    pub(super) fn rename_to_stray(
        &self,
        dir: &LogDirectory,
        topic_partition: &TopicPartition,
        note: Option<DiscardedRecords>,
    ) -> Result<PathBuf, Error> {
        self.sync_and_fence(dir, topic_partition)?;
        let name = match stray_name(topic_partition) {
            Some(name) if !self.exists(&dir.path().join(&name))? => name,
            _ => unique_stray_name(topic_partition, self.deps.clock.wall_ms()),
        };
        dir.state()
            .manifest()
            .remove_notes(|earlier| earlier.stray == name);
        if let Some(note) = note {
            dir.state().manifest().record_note(&DiscardedRecords {
                stray: name.clone(),
                ..note
            });
            if let Err(error) = dir.state().sync_manifest() {
                tracing::error!(partition = %topic_partition, %error, "cannot record that records were discarded");
            }
        }
        let path = self.rename(dir, topic_partition, &name)?;
        self.sync_names(dir)?;
        Ok(path)
    }

    /// Removes a log from the map, but not while it is being switched to another directory.
    fn take_open(&self, tp: &TopicPartition) -> Option<OpenLog> {
        loop {
            let dir = Arc::clone(&self.logs.read().get(tp)?.dir);
            let _reopening = dir.state().lock(&dir.reopening).ok();
            let mut logs = self.logs.write();
            if Arc::ptr_eq(&logs.get(tp)?.dir, &dir) {
                return logs.remove(tp);
            }
        }
    }

    /// Closes a log and takes it out of the map of logs. `None` if it has no folder.
    fn retire(&self, tp: &TopicPartition, reason: &str) -> Result<Option<Retired>, Error> {
        let Some(open) = self.take_open(tp) else {
            return Ok(None);
        };
        let dir = open.dir;
        dir.log_count.fetch_sub(1, Ordering::Relaxed);
        self.release_moved(tp);
        let (log, is_in_memory) = {
            // A reopening that is under way would bring the log back. The next one does not find it in the map.
            let _reopening = dir.state().lock(&dir.reopening)?;
            let mut log = dir.state().lock(&open.log)?;
            log.retire(reason);
            let deleted = DeletedLog {
                file_delete_delay_ms: log.config().file_delete_delay_ms,
                size_bytes: log.size_bytes(),
            };
            (deleted, log.is_in_memory())
        };
        let has_folder = !is_in_memory || self.has_folder(&dir, tp)?;
        Ok(has_folder.then_some(Retired { dir, log }))
    }

    fn rename(
        &self,
        dir: &LogDirectory,
        tp: &TopicPartition,
        name: &str,
    ) -> Result<PathBuf, Error> {
        let (from, to) = (dir.path().join(tp.to_string()), dir.path().join(name));
        self.rename_folder(dir, &from, &to)?;
        Ok(to)
    }

    pub(super) fn sync_names(&self, dir: &LogDirectory) -> Result<(), Error> {
        let synced = self.deps.disk.sync_dir(dir.path());
        synced.map_err(|e| dir.state().on_error(Error::io(dir.path(), e)))
    }
}
