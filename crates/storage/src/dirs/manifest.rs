//! Keeps each directory's [manifest](crate::manifest) in step with its logs, and decides when they are imported again (ADR 40).

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use types::{DirectoryId, LeaderEpoch, PartitionIndex, TopicId, TopicPartition};

use super::dir::LogDirectory;
use super::load::LoadDecider;
use super::{LoadDecision, LogDirs, SharedLog};
use crate::disk::DirEntry;
use crate::error::Error;
use crate::files::folder_names::{FUTURE_SUFFIX, MOVED_SUFFIX, parse_move_name};
use crate::log::{import_lost_folder, write_known_segments};
use crate::manifest::DiscardedRecords;

/// An empty folder that Kafka and version 0.5.0 take for a deleted log, and remove when they start.
pub(super) const ROLLBACK_MARKER: &str = "__manifest-0.00000000000000000000000000000000-delete";

/// Version 0.5.0 has an empty file here for each note: `TOPIC_ID.PARTITION.START.END.EPOCH`.
const NOTES_FOLDER: &str = "discarded";

/// The files of version 0.5.0 whose contents are in the manifest now.
const REPLACED_FILES: [&str; 2] = ["log-summaries", "scrubber-checkpoint"];

impl LogDirs {
    /// Says whether version 0.5.0 may run on these directories again. If not, they get a journal.
    /// Call it before [`load`](Self::load), and when it changes.
    pub fn set_rollback_possible(&self, is_possible: bool) {
        self.is_rollback_possible
            .store(is_possible, Ordering::Relaxed);
        if !is_possible {
            self.dirs
                .iter()
                .for_each(|dir| dir.state().journal().enable());
        }
    }

    /// How many entries the manifest of each online directory has durably. A count never falls, unless the disk is reverted or the
    /// manifest is lost. Never waits for a disk.
    #[must_use]
    pub fn manifest_counts(&self) -> Vec<(DirectoryId, u64)> {
        self.online()
            .map(|dir| (dir.directory_id(), dir.state().manifest().synced_count()))
            .collect()
    }

    /// The counts that the manifests have before [`load`](Self::load).
    #[must_use]
    pub fn manifest_counts_at_start(&self) -> Vec<(DirectoryId, u64)> {
        self.online()
            .map(|dir| (dir.directory_id(), dir.state().manifest().count()))
            .collect()
    }

    /// Call it before [`load`](Self::load) for a directory that is known to have had this higher count. Its logs are imported again.
    pub fn on_outdated(&self, directory: DirectoryId, count: u64) {
        if let Some(dir) = self.online_dir(directory) {
            tracing::error!(path = %dir.path().display(), "the log directory is older than it was, or has lost its manifest");
            dir.has_lost_manifest.store(true, Ordering::Relaxed);
            // The higher count must not become durable without the marks for the import.
            dir.state().manifest().distrust_file();
            dir.state().manifest().raise_count(count);
        }
    }

    /// Prepares the manifest for opening the logs in these folders. Durable on return, unless the disk is full.
    pub(super) fn begin_manifest(
        &self,
        dir: &LogDirectory,
        folders: &[DirEntry],
    ) -> Result<(), Error> {
        let manifest = dir.state().manifest();
        let has_folder = |name: &str| {
            folders
                .binary_search_by(|folder| folder.name.as_str().cmp(name))
                .is_ok()
        };
        let (is_first, had_marker) =
            manifest.read(|contents| (contents.count == 0, contents.directory.has_rollback_marker));
        let is_lost = dir.has_lost_manifest.load(Ordering::Relaxed);
        if is_first || is_lost || (had_marker && !has_folder(ROLLBACK_MARKER)) {
            manifest.distrust_file();
            manifest.record_directory(|directory| directory.is_replacement |= is_lost);
            for (name, mut log) in manifest.read(|contents| contents.logs.clone()) {
                log.state.is_outdated = true;
                manifest.record(&name, &log);
            }
            for (name, (start, end)) in dir.checkpointed_extents() {
                if !has_folder(&name.to_string()) && manifest.log(&name).is_none() {
                    manifest.record(&name, &import_lost_folder(start, end));
                }
            }
            self.import_notes(dir)?;
        }
        // Each start has an entry, so that a snapshot from before it has a lower count.
        manifest.raise_count(0);
        match dir
            .state()
            .sync_manifest()
            .and_then(|()| self.update_rollback_marker(dir))
        {
            Err(error) if error.is_disk_full() && !error.is_failed_sync() => Ok(()),
            result => result,
        }
    }

    fn import_notes(&self, dir: &LogDirectory) -> Result<(), Error> {
        let folder = dir.path().join(NOTES_FOLDER);
        if !self.exists(&folder)? {
            return Ok(());
        }
        let files = self
            .deps
            .disk
            .list(&folder)
            .map_err(|error| Error::io(&folder, error))?;
        for note in files.iter().filter_map(|file| parse_note(&file.name)) {
            dir.state().manifest().record_note(&note);
        }
        Ok(())
    }

    /// Creates or removes the folder that reveals a run of version 0.5.0. The manifest expects it only while it exists.
    pub(super) fn update_rollback_marker(&self, dir: &LogDirectory) -> Result<(), Error> {
        let (disk, path, manifest) = (
            &self.deps.disk,
            dir.path().join(ROLLBACK_MARKER),
            dir.state().manifest(),
        );
        let is_wanted = self.is_rollback_possible.load(Ordering::Relaxed);
        if is_wanted && !self.exists(&path)? {
            disk.create_dir(&path)
                .map_err(|error| Error::io(&path, error))?;
            self.sync_names(dir)?;
        }
        if manifest.read(|contents| contents.directory.has_rollback_marker) != is_wanted {
            manifest.record_directory(|directory| directory.has_rollback_marker = is_wanted);
            dir.state().sync_manifest()?;
            if !is_wanted {
                disk.remove_dir(&path)
                    .map_err(|error| Error::io(&path, error))?;
            }
        }
        Ok(())
    }

    /// Forgets the logs that have no folder, unless they are this node's replicas and have lost it. [`create_log`](Self::create_log)
    /// opens those as damaged.
    pub(super) fn forget_obsolete_logs(
        &self,
        listings: &[(&Arc<LogDirectory>, Vec<DirEntry>)],
        decide: LoadDecider<'_>,
    ) {
        let names_in = |folders: &[DirEntry]| -> HashSet<_> {
            folders
                .iter()
                .filter_map(|folder| TopicPartition::from_dir_name(&folder.name))
                .collect()
        };
        let found: Vec<_> = listings
            .iter()
            .map(|(_, folders)| names_in(folders))
            .collect();
        for ((dir, folders), own) in listings.iter().zip(&found) {
            let moving = |folder: &DirEntry| {
                parse_move_name(&folder.name, FUTURE_SUFFIX)
                    .or_else(|| parse_move_name(&folder.name, MOVED_SUFFIX))
            };
            let moving: HashSet<_> = folders
                .iter()
                .filter_map(moving)
                .map(|(name, _)| name)
                .collect();
            let without_folder: Vec<_> = dir.state().manifest().read(|contents| {
                let logs = contents
                    .logs
                    .iter()
                    .filter(|(name, _)| !own.contains(name) && !moving.contains(name));
                logs.map(|(name, log)| (name.clone(), log.topic_id))
                    .collect()
            });
            for (name, topic_id) in without_folder {
                if found.iter().any(|other| other.contains(&name))
                    || !decide(&name, topic_id).is_replica()
                {
                    dir.forget(&name);
                }
            }
        }
    }

    /// Makes the state of the opened logs durable, and then removes the files that the manifest has replaced.
    pub(super) fn finish_manifest(&self, dir: &Arc<LogDirectory>) -> Result<(), Error> {
        if !dir.has_failed_logs() {
            dir.state()
                .manifest()
                .record_directory(|directory| directory.is_replacement = false);
        }
        dir.state().sync_manifest()?;
        for (name, log) in self.logs_in(dir) {
            log.lock().remove_side_files();
            self.prepare_rollback(dir, &name, &log);
        }
        let (disk, path) = (&self.deps.disk, dir.path());
        let removed = REPLACED_FILES
            .iter()
            .try_for_each(|name| disk.remove(&path.join(name)));
        removed
            .and_then(|()| disk.remove_dir(&path.join(NOTES_FOLDER)))
            .map_err(|error| Error::io(path, error))
    }

    /// Lets version 0.5.0 know the offsets that a log has lost. Otherwise its consumers would skip them after a rollback.
    pub(super) fn prepare_rollback(
        &self,
        dir: &LogDirectory,
        name: &TopicPartition,
        log: &SharedLog,
    ) {
        if !self.is_rollback_possible.load(Ordering::Relaxed) {
            return;
        }
        let description = Some(log.lock())
            .filter(|log| !log.lost().is_empty() && !log.is_offline())
            .map(|log| log.describe());
        let written = description.map(|log| {
            write_known_segments(&*self.deps.disk, &dir.path().join(name.to_string()), &log)
        });
        if let Some(Err(error)) = written {
            tracing::warn!(partition = %name, %error, "cannot write the list of segments for a rollback");
        }
    }

    /// The notes about discarded records in all online directories.
    ///
    /// # Errors
    /// It is unknown whether a note's stray still exists.
    pub fn discarded(&self) -> Result<Vec<DiscardedRecords>, Error> {
        let mut notes = Vec::new();
        for dir in self.online() {
            for note in dir
                .state()
                .manifest()
                .read(|contents| contents.notes.clone())
            {
                if self.exists(&dir.path().join(&note.stray))? {
                    notes.push(note);
                }
            }
        }
        Ok(notes)
    }

    /// Removes the notes about a partition's discarded records, because their loss was accepted. The strays stay.
    pub fn remove_discarded(&self, topic_id: TopicId, partition: PartitionIndex) {
        for dir in self.online() {
            dir.state()
                .manifest()
                .remove_notes(|note| (note.topic_id, note.partition) == (topic_id, partition));
        }
    }

    /// Removes the notes whose strays are gone, before another stray gets such a name.
    pub(super) fn remove_obsolete_notes(&self, dir: &LogDirectory) {
        let is_gone = |note: &DiscardedRecords| {
            matches!(self.exists(&dir.path().join(&note.stray)), Ok(false))
        };
        dir.state().manifest().remove_notes(is_gone);
    }
}

impl LoadDecision {
    pub(super) const fn is_replica(&self) -> bool {
        matches!(self, Self::Open(_) | Self::OpenIn(..))
    }
}

fn parse_note(name: &str) -> Option<DiscardedRecords> {
    let [topic_id, partition, start, end, epoch] = name.split('.').collect::<Vec<_>>()[..] else {
        return None;
    };
    Some(DiscardedRecords {
        topic_id: TopicId(topic_id.parse().ok()?),
        partition: partition.parse().ok()?,
        offsets: start.parse().ok()?..end.parse().ok()?,
        last_epoch: LeaderEpoch(epoch.parse().ok()?),
        stray: String::new(),
    })
}
