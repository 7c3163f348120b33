//! Finds the stray logs, and deletes those that the caller has shown to be obsolete. Reading one changes nothing in it.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use types::{DirectoryId, LeaderEpoch, Offset, TimestampMs, TopicId, TopicPartition};

use super::LogDirs;
use super::dir::LogDirectory;
use crate::Error;
use crate::adoption::UnopenedLog;
use crate::disk::{DirEntry, Disk};
use crate::files::folder_names::KEEP_FILE;
use crate::files::folder_names::{
    FUTURE_SUFFIX, MOVED_SUFFIX, deleted_name, parse_move_name, parse_stray_name,
};
use crate::files::names::{self, LogFileKind};
use crate::log::{fingerprint, read_topic_id};
use crate::segment::scan::{ChecksumPolicy, SegmentScan};

/// A folder with a log that no replica uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StrayLog {
    /// The folder.
    pub path: PathBuf,
    /// The partition in the folder's name. A long topic name is cut.
    pub partition: TopicPartition,
    /// `None` if the folder has no readable topic id.
    pub topic_id: Option<TopicId>,
    /// The size of all its files.
    pub size_bytes: u64,
    /// What it holds.
    pub contents: StrayContents,
    directory: DirectoryId,
    /// Of the names, sizes and modification times of its files.
    fingerprint: u64,
}

/// What a [`StrayLog`] holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StrayContents {
    /// No records.
    Empty {
        /// The offset at which the log would continue.
        end_offset: Offset,
    },
    /// Records that can be compared with another log, by the last one's epoch and offset.
    Records {
        /// Exclusive.
        end_offset: Offset,
        /// The leader epoch of the last record.
        last_epoch: LeaderEpoch,
        /// The later of the last write and the last batch's timestamp.
        newest_ms: TimestampMs,
    },
    /// The log was corrupt, or was [found](LogDirs::keep_stray) to have records that its leader lacks.
    Unique,
    /// The end of the log cannot be read, or has no leader epoch.
    Unreadable,
    /// The copy of a move whose other directory is not online. It is used again when that directory returns.
    InterruptedMove,
}

impl LogDirectory {
    /// Notes the folder if it may be a stray.
    pub(super) fn note_if_stray(&self, name: &str) {
        if parse_stray_name(name).is_some() || parse_move(name).is_some() {
            self.strays.lock().insert(name.to_owned());
        }
    }
}

fn parse_move(name: &str) -> Option<(TopicPartition, DirectoryId)> {
    parse_move_name(name, FUTURE_SUFFIX).or_else(|| parse_move_name(name, MOVED_SUFFIX))
}

impl LogDirs {
    /// Whether [`strays`](Self::strays) has any folder to read. Does not access a disk.
    #[must_use]
    pub fn may_have_strays(&self) -> bool {
        self.online().any(|dir| !dir.strays.lock().is_empty())
    }

    /// The stray logs of the online directories. `earlier` returns the result of the last call for a path, so that an
    /// unchanged folder is only listed. Folders that were added from outside appear after the next retention check.
    /// Blocks for the disk.
    pub fn strays<'a>(&self, earlier: &dyn Fn(&Path) -> Option<&'a StrayLog>) -> Vec<StrayLog> {
        let mut strays = Vec::new();
        for dir in self.online() {
            let names = std::mem::take(&mut *dir.strays.lock());
            for name in names {
                if let Some(stray) = self.read_stray(dir, &name, earlier) {
                    dir.strays.lock().insert(name);
                    strays.push(stray);
                }
            }
        }
        strays
    }

    /// `None` if the folder is gone, or belongs to a move that can continue.
    fn read_stray<'a>(
        &self,
        dir: &LogDirectory,
        name: &str,
        earlier: &dyn Fn(&Path) -> Option<&'a StrayLog>,
    ) -> Option<StrayLog> {
        let (disk, path) = (&self.deps.disk, dir.path().join(name));
        let moving = parse_move(name);
        let partition = match &moving {
            Some((_, other)) if self.online_dir(*other).is_some() => return None,
            Some((partition, _)) => partition.clone(),
            None => UnopenedLog::set_aside_partition(name)?,
        };
        let files = match disk.list(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return None,
            files => files.ok(),
        };
        let fingerprint = files.as_deref().map_or(0, fingerprint);
        // An error may have been temporary.
        let is_current = |stray: &&StrayLog| {
            stray.fingerprint == fingerprint
                && stray.topic_id.is_some()
                && stray.contents != StrayContents::Unreadable
        };
        if let Some(stray) = earlier(&path).filter(is_current) {
            return Some(stray.clone());
        }
        let contents = match &files {
            _ if moving.is_some() => Some(StrayContents::InterruptedMove),
            Some(files) => read_contents(&**disk, &path, files),
            None => None,
        };
        Some(StrayLog {
            partition,
            topic_id: read_topic_id(disk, &path).ok().flatten(),
            size_bytes: files.iter().flatten().map(|file| file.size_bytes).sum(),
            contents: contents.unwrap_or(StrayContents::Unreadable),
            directory: dir.directory_id(),
            fingerprint,
            path,
        })
    }

    /// Marks the stray log in this folder as [`StrayContents::Unique`]. Durable on return.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub fn keep_stray(&self, folder: &Path) -> Result<(), Error> {
        let path = folder.join(KEEP_FILE);
        let written = self.deps.disk.replace(&path, &[], true);
        written.map_err(|error| Error::io(&path, error))
    }

    /// Deletes a stray log with the [note](crate::DiscardedRecords) about its records. Housekeeping removes the files. Returns
    /// `false`, and does nothing, if the folder has changed since it was read.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub fn delete_stray(&self, stray: &StrayLog) -> Result<bool, Error> {
        let Some(dir) = self.online_dir(stray.directory) else {
            return Ok(false);
        };
        let disk = &self.deps.disk;
        let files = disk.list(&stray.path);
        if fingerprint(&files.map_err(|e| Error::io(&stray.path, e))?) != stray.fingerprint {
            return Ok(false);
        }
        // A start forgets the checkpoints of a deleted partition, so the name must be that of none.
        let name = TopicPartition::new("__stray", stray.partition.partition);
        let deleted = dir
            .path()
            .join(deleted_name(&name, self.deps.clock.wall_ms()));
        self.rename_folder(dir, &stray.path, &deleted)?;
        // Otherwise a crash could leave the stray with a part of its files.
        self.sync_names(dir)?;
        dir.removals.lock().add_sized(0, deleted, stray.size_bytes);
        dir.state()
            .manifest()
            .remove_notes(|note| stray.path.ends_with(&note.stray) && !note.stray.is_empty());
        Ok(true)
    }
}

/// `None` if the folder cannot be read, or has something unknown that may hold records.
fn read_contents(disk: &dyn Disk, folder: &Path, files: &[DirEntry]) -> Option<StrayContents> {
    let (mut last_base, mut last_filled) = (0, None);
    for file in files {
        match names::parse(&file.name) {
            Some((base, LogFileKind::Log)) => {
                last_base = last_base.max(base);
                let filled = (file.size_bytes > 0).then_some((base, file.size_bytes));
                last_filled = last_filled.max(filled);
            }
            _ if file.name == KEEP_FILE => return Some(StrayContents::Unique),
            _ if file.name.ends_with(names::DELETED) || file.name.ends_with(names::CLEANED) => {}
            _ if file.is_dir || file.name.contains(".log") => return None,
            _ => {}
        }
    }
    let Some((base, size_bytes)) = last_filled else {
        let end_offset = last_base;
        return Some(StrayContents::Empty { end_offset });
    };
    let path = names::path(folder, base, LogFileKind::Log);
    let file = disk.open_to_read(&path).ok()?;
    let indexed = last_indexed_position(disk, folder, base).ok();
    let position = indexed.filter(|it| *it < size_bytes).unwrap_or(0);
    let mut scan = SegmentScan::headers(file, base, position, size_bytes, base);
    scan.verify(ChecksumPolicy::Last);
    let mut last = scan.next().ok()??.header;
    while let Some(scanned) = scan.next().ok()? {
        last = scanned.header;
    }
    let segments = files.iter().filter(|file| file.name.ends_with(".log"));
    let modified_ms = segments.map(|file| file.modified_ms).max()?;
    let last_epoch = last.partition_leader_epoch;
    last_epoch.is_known().then(|| StrayContents::Records {
        end_offset: last.next_offset(),
        last_epoch,
        newest_ms: modified_ms.max(last.max_timestamp),
    })
}

/// The position with which the segment's offset index ends.
fn last_indexed_position(disk: &dyn Disk, folder: &Path, base: Offset) -> io::Result<u64> {
    let index = disk.open_to_read(&names::path(folder, base, LogFileKind::OffsetIndex))?;
    let mut position = [0; 4];
    index.read_at(&mut position, (index.len()? / 8 * 8).saturating_sub(4))?;
    Ok(u32::from_be_bytes(position).into())
}
