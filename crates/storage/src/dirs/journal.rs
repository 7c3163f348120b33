//! Replays each directory's [journal](crate::dir_state::journal) at a start, and fences the logs whose folders are about to be renamed.

use std::io;

use types::TopicPartition;

use super::LogDirs;
use super::dir::LogDirectory;
use crate::dir_state::journal::{JournalCondition, replay};
use crate::files::names::{self, LogFileKind};
use crate::manifest::LogManifest;
use crate::{Error, LastShutdown};

impl LogDirs {
    /// Whether a log is recorded as [durable](crate::Log::is_durable), even if it does not open. `None` if no manifest lists it.
    #[must_use]
    pub fn is_recorded_as_durable(&self, name: &TopicPartition) -> Option<bool> {
        let recorded = |dir: &LogDirectory| {
            dir.state()
                .manifest()
                .read(|contents| Some(contents.logs.get(name)?.state.is_durable))
        };
        self.online().filter_map(recorded).min()
    }

    /// Call it before a folder is read or renamed. Later calls do nothing.
    pub(super) fn replay_journals(&self) {
        for dir in self.online() {
            let Some(manifest_count) = dir.unreplayed_count.lock().take() else {
                continue;
            };
            let may_be_lost = !matches!(dir.shutdown(), LastShutdown::Clean | LastShutdown::Killed);
            let manifest = dir.state().manifest();
            match replay(dir.state(), &*self.deps.disk, manifest_count, may_be_lost) {
                Ok(JournalCondition::Intact) => continue,
                Ok(JournalCondition::Damaged) => {}
                Ok(JournalCondition::AheadOfManifest(count)) => {
                    self.on_outdated(dir.directory_id(), count);
                }
                Err(error) => {
                    dir.state()
                        .go_offline(format!("cannot replay the journal: {error}"));
                    continue;
                }
            }
            if may_be_lost {
                tracing::error!(path = %dir.path().display(), "the journal cannot be replayed in full; any log in this directory may lack its last records");
                for name in manifest.read(|contents| Vec::from_iter(contents.logs.keys().cloned()))
                {
                    manifest.change_state(&name, |state| state.is_end_unknown = true);
                }
            }
        }
    }

    /// Makes the journal's entries of a log needless, and then voids them. Nothing may be appended to the log any more.
    pub(super) fn sync_and_fence(
        &self,
        dir: &LogDirectory,
        name: &TopicPartition,
    ) -> Result<(), Error> {
        if let Some(log) = dir
            .state()
            .manifest()
            .log(name)
            .filter(|log| log.state.journal_epoch != 0)
        {
            let folder = dir.path().join(name.to_string());
            match self.sync_unsynced_segments(&folder, &log) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                synced => {
                    synced.map_err(|error| dir.state().on_error(Error::io(&folder, error)))?;
                }
            }
            self.sync_names(dir)?;
        }
        fence(dir, [name])
    }

    fn sync_unsynced_segments(
        &self,
        folder: &std::path::Path,
        log: &LogManifest,
    ) -> io::Result<()> {
        let (disk, first) = (
            &self.deps.disk,
            log.segments.last().map_or(0, |last| last.base_offset),
        );
        for file in disk.list(folder)? {
            let is_unsynced =
                matches!(names::parse(&file.name), Some((base, LogFileKind::Log)) if base >= first);
            if is_unsynced || file.name == crate::files::partition_metadata::NAME {
                disk.open(&folder.join(&file.name))?.sync()?;
            }
        }
        disk.sync_dir(folder)
    }
}

/// Voids the journal's entries of closed logs, so that no replay creates their folders again. Durable on return, unless the disk is full:
/// a deletion must continue then, and a replay leaves at worst a stray.
pub(super) fn fence<'a>(
    dir: &LogDirectory,
    names: impl IntoIterator<Item = &'a TopicPartition>,
) -> Result<(), Error> {
    let mut had_entries = false;
    for name in names {
        dir.state().manifest().change_state(name, |state| {
            had_entries |= std::mem::take(&mut state.journal_epoch) != 0;
        });
    }
    match had_entries.then(|| dir.state().sync_manifest()) {
        Some(Err(error)) if !error.is_disk_full() || error.is_failed_sync() => Err(error),
        _ => Ok(()),
    }
}
