//! Lists a partition's folder, after removing what earlier runs left unfinished.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IoSlice;
use std::path::Path;
use std::sync::Arc;

use types::{Offset, TimestampMs, TopicId};

use super::import::is_side_file;
use super::swap_recovery::finish_swaps;
use crate::Error;
use crate::disk::{DirEntry, Disk, write_all_at};
use crate::files::names::{self, LogFileKind};
use crate::files::{SMALL_FILE_BYTES_MAX, partition_metadata};
use crate::manifest::{LogManifest, SegmentEntry};
use crate::segment::{LogSegment, SegmentIndexes};

/// The files of a log at rest, beside those with an offset in their name.
const USUAL_FILES: [&str; 3] = [
    partition_metadata::NAME,
    super::EPOCHS_FILE,
    super::producer_expiry::NAME,
];

/// A segment according to the directory listing.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ListedSegment {
    pub(super) size_bytes: u64,
    pub(super) modified_ms: TimestampMs,
    pub(super) offset_index_bytes: Option<u64>,
    pub(super) time_index_bytes: Option<u64>,
    pub(super) has_aborts: bool,
}

impl ListedSegment {
    /// How many entries the files of the offset index and the time index have.
    pub(super) fn entry_counts(&self) -> (u64, u64) {
        let offsets = self.offset_index_bytes.unwrap_or(0) / 8;
        (offsets, self.time_index_bytes.unwrap_or(0) / 12)
    }

    /// The segment, whose index files are trusted. Bytes beyond the size of `entry` are no part of it.
    pub(super) fn to_segment(
        self,
        disk: &Arc<dyn Disk>,
        dir: &Arc<Path>,
        entry: SegmentEntry,
    ) -> LogSegment {
        let (offsets, times) = self.entry_counts();
        let indexes = SegmentIndexes::of_files(disk, dir, entry.base_offset, offsets, times);
        let segment = LogSegment::new(
            disk,
            dir,
            entry,
            self.size_bytes.min(entry.size_bytes),
            self.modified_ms,
            indexes,
        );
        if self.size_bytes != entry.size_bytes {
            segment.damage.mark_found();
        }
        segment
    }

    /// Whether the index files, judged by their sizes, may belong to a sealed segment, whose time index has at least
    /// one entry.
    pub(super) fn has_plausible_indexes(&self) -> bool {
        let is_multiple =
            |bytes: Option<u64>, entry: u64| bytes.is_some_and(|bytes| bytes.is_multiple_of(entry));
        is_multiple(self.offset_index_bytes, 8)
            && is_multiple(self.time_index_bytes, 12)
            && (self.size_bytes == 0 || self.time_index_bytes != Some(0))
    }
}

#[derive(Debug, Default)]
pub(super) struct LogFolderListing {
    pub(super) segments: BTreeMap<Offset, ListedSegment>,
    pub(super) snapshots: BTreeSet<Offset>,
    /// The names of the files that only an import reads.
    pub(super) side_files: Vec<String>,
    pub(super) has_epochs: bool,

    pub(super) has_producer_expiry: bool,
}

impl LogFolderListing {
    /// Lists the folder. Finishes compactions that were interrupted, and removes files that were deleted or never
    /// finished.
    pub(super) fn read(disk: &Arc<dyn Disk>, dir: &Arc<Path>) -> Result<Self, Error> {
        let list = || disk.list(dir).map_err(|e| Error::io(dir, e));
        let mut entries = list()?;
        if finish_swaps(disk, dir, &entries)? {
            entries = list()?;
        }
        let mut listing = Self::default();
        for entry in entries.iter().filter(|entry| !entry.is_dir) {
            if is_leftover(&entry.name) {
                remove(disk, dir, &entry.name)?;
            } else {
                listing.note(entry);
            }
        }
        for entry in &entries {
            if !listing.note_index(entry) {
                remove(disk, dir, &entry.name)?;
            }
        }
        Ok(listing)
    }

    /// `None` unless the files are those of a log without transactions in which nothing is unfinished.
    pub(super) fn of_settled(entries: &[DirEntry]) -> Option<Self> {
        let is_usual = |entry: &DirEntry| match names::parse(&entry.name) {
            Some((_, kind)) => kind != LogFileKind::TransactionIndex,
            None => USUAL_FILES.contains(&entry.name.as_str()),
        };
        let mut listing = Self::default();
        entries.iter().for_each(|entry| listing.note(entry));
        let is_settled = entries
            .iter()
            .all(|it| is_usual(it) && listing.note_index(it))
            && entries.iter().any(|it| it.name == partition_metadata::NAME)
            && !listing.segments.is_empty()
            && (listing.segments.values().rev().skip(1)).all(ListedSegment::has_plausible_indexes);
        is_settled.then_some(listing)
    }

    /// Notes the size of an index file. Returns `false` for one without a segment.
    fn note_index(&mut self, entry: &DirEntry) -> bool {
        let Some((offset, kind)) = names::parse(&entry.name) else {
            return true;
        };
        let segment = self.segments.get_mut(&offset);
        match (kind, segment) {
            (LogFileKind::Log | LogFileKind::Snapshot, _) => {}
            (LogFileKind::TransactionIndex, Some(segment)) => segment.has_aborts = true,
            (LogFileKind::OffsetIndex, Some(segment)) => {
                segment.offset_index_bytes = Some(entry.size_bytes);
            }
            (LogFileKind::TimeIndex, Some(segment)) => {
                segment.time_index_bytes = Some(entry.size_bytes);
            }
            (_, None) => return false,
        }
        true
    }

    fn note(&mut self, entry: &DirEntry) {
        if entry.name == super::EPOCHS_FILE {
            self.has_epochs = true;
        }
        self.has_producer_expiry |= entry.name == super::producer_expiry::NAME;
        if is_side_file(&entry.name) {
            self.side_files.push(entry.name.clone());
        }
        let Some((offset, kind)) = names::parse(&entry.name) else {
            return;
        };
        match kind {
            LogFileKind::Log => {
                let segment = self.segments.entry(offset).or_default();
                segment.size_bytes = entry.size_bytes;
                segment.modified_ms = entry.modified_ms;
            }
            LogFileKind::Snapshot => {
                self.snapshots.insert(offset);
            }
            LogFileKind::OffsetIndex | LogFileKind::TimeIndex | LogFileKind::TransactionIndex => {}
        }
    }
}

fn is_leftover(name: &str) -> bool {
    [names::DELETED, names::CLEANED, names::TEMPORARY]
        .iter()
        .any(|suffix| name.ends_with(suffix))
        && !is_side_file(name)
}

fn remove(disk: &Arc<dyn Disk>, dir: &Path, name: &str) -> Result<(), Error> {
    let path = dir.join(name);
    disk.remove(&path).map_err(|e| Error::io(&path, e))
}

/// Reads the folder's topic id, or writes it if there is none. It becomes durable with the log's first records.
pub(super) fn check_topic_id(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    topic_id: Option<TopicId>,
) -> Result<Option<TopicId>, Error> {
    let found = read_topic_id(disk, dir)?;
    match (found, topic_id) {
        (None, Some(wanted)) => {
            replace_topic_id(disk, dir, wanted)?;
            Ok(Some(wanted))
        }
        (Some(found), Some(wanted)) if found != wanted => Err(Error::Refused {
            path: dir.to_owned(),
            reason: format!("it belongs to topic id {found}, not to {wanted}"),
        }),
        (found, _) => Ok(found),
    }
}

/// Writes the folder's topic id, whatever is there. It becomes durable with the log's first records.
pub(super) fn replace_topic_id(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    topic_id: TopicId,
) -> Result<(), Error> {
    let path = dir.join(partition_metadata::NAME);
    let text = partition_metadata::format(topic_id);
    let replaced = disk.replace(&path, &text, false);
    replaced.map_err(|e| Error::io(&path, e))
}

/// Writes the topic id of a new folder. It becomes durable with the log's first records. A crash may leave no file, an
/// empty one or a complete one; an error leaves none.
pub(super) fn write_topic_id(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    topic_id: TopicId,
) -> Result<(), Error> {
    let path = dir.join(partition_metadata::NAME);
    let text = partition_metadata::format(topic_id);
    let file = disk.create(&path).map_err(|e| Error::io(&path, e))?;
    write_all_at(&*file, &mut [IoSlice::new(&text)], 0).map_err(|error| {
        if let Err(error) = disk.remove(&path) {
            tracing::warn!(
                path = %path.display(),
                %error,
                "cannot remove a partially written file"
            );
        }
        Error::io(&path, error)
    })
}

/// Whether the last segment that the manifest lists, and that has a file, ends with the batch that it names. That tells a damaged
/// topic id from the folder of another topic.
pub(crate) fn is_folder_of(
    disk: &Arc<dyn Disk>,
    dir: &Path,
    manifest: &LogManifest,
) -> Result<bool, Error> {
    let dir = Arc::from(dir);
    for entry in manifest
        .segments
        .iter()
        .rev()
        .filter(|entry| entry.size_bytes > 0)
    {
        let segment = ListedSegment::default().to_segment(disk, &dir, *entry);
        match segment.scan_entry(entry.size_bytes, |_| true) {
            Ok(found) => return Ok(entry.matches(&found)),
            Err(error) if error.is_not_found() || matches!(error, Error::Corrupt { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(false)
}

/// The topic id in a partition's folder. `None` if there is none: the folder is older than topic ids, or the machine
/// went down before the file was synced. In that case no record of the log was synced either.
pub(crate) fn read_topic_id(disk: &Arc<dyn Disk>, dir: &Path) -> Result<Option<TopicId>, Error> {
    let path = dir.join(partition_metadata::NAME);
    let text = match disk.read(&path, SMALL_FILE_BYTES_MAX) {
        // A power failure may leave an empty file, or one that is full of zeros.
        Ok(text) if text.iter().all(|byte| *byte == 0) => return Ok(None),
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(Error::io(&path, error)),
    };
    let id = partition_metadata::parse(&text).map_err(|e| Error::Corrupt {
        path,
        position: 0,
        offset: -1,
        reason: e.to_string(),
    })?;
    Ok(Some(id).filter(|id| *id != TopicId::ZERO))
}
