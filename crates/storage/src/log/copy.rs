//! Copies the files of a log that is in use to a folder on another disk.
//!
//! The published bytes of a [`LogSegment`] never change: truncation and compaction replace the segment, and retention
//! removes it. So a copy is valid for as long as its segment is in the log.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, HashSet};
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use types::{LeaderEpoch, Offset};

use super::{EPOCHS_FILE, LogReader, producer_expiry};
use crate::Error;
use crate::dir_state::DirState;
use crate::disk::{Disk, DiskFile, write_all_at};
use crate::files::names::{self, LogFileKind};
use crate::files::{SMALL_FILE_BYTES_MAX, checkpoint, partition_metadata};
use crate::segment::LogSegment;

/// The size of one read and write.
const CHUNK_BYTES: u64 = 1 << 20;
/// A larger backlog of unsynced bytes would delay the syncs of the target's other logs.
const UNSYNCED_BYTES_MAX: u64 = 16 << 20;
/// The copied files that have no offset in their name. The leader epochs are written from memory.
const NAMED_FILES: [&str; 2] = [partition_metadata::NAME, producer_expiry::NAME];

/// The progress of one segment.
#[derive(Debug, Clone)]
struct SegmentCopy {
    segment: Arc<LogSegment>,
    copied_bytes: u64,
    synced_bytes: u64,
    /// Open from a write until its sync, so that the sync reports a lost write.
    file: Option<Arc<dyn DiskFile>>,
    /// The sizes of the copied indexes and producer snapshot. Set once the segment is sealed and its copy is durable.
    auxiliary_sizes: Option<BTreeMap<LogFileKind, u64>>,
}

/// The folder that is being filled. A failing disk takes only its own directory offline.
#[derive(Debug, Clone)]
struct CopyFolder {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    source: DirState,
    target: DirState,
}

/// A copy of a log in progress. After an error it must be discarded.
#[derive(Debug, Clone)]
pub(crate) struct LogCopy {
    folder: CopyFolder,
    segments: BTreeMap<Offset, SegmentCopy>,
    written_bytes: u64,
}

impl LogCopy {
    /// Starts a copy into the existing folder `path` of the directory `target`.
    pub(crate) fn new(
        disk: Arc<dyn Disk>,
        path: PathBuf,
        source: DirState,
        target: DirState,
    ) -> Self {
        Self {
            folder: CopyFolder {
                disk,
                path,
                source,
                target,
            },
            segments: BTreeMap::new(),
            written_bytes: 0,
        }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.folder.path
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        self.segments.values().map(|copy| copy.copied_bytes).sum()
    }

    /// All segment bytes written so far, including those that became outdated.
    pub(crate) fn written_bytes(&self) -> u64 {
        self.written_bytes
    }

    /// Copies up to `bytes_max` of the segments. Returns whether the copy has caught up with `reader`.
    pub(crate) fn advance(&mut self, reader: &LogReader, bytes_max: u64) -> Result<bool, Error> {
        let segments = reader.segments();
        self.folder.target.check()?;
        self.remove_outdated(segments)?;
        let folder = &self.folder;
        let limit = self.written_bytes.saturating_add(bytes_max);
        for (index, segment) in segments.iter().enumerate() {
            let copy = match self.segments.entry(segment.base_offset()) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(folder.create_segment(segment)?),
            };
            let end = segment.size_bytes();
            while copy.copied_bytes < end {
                let length = (end - copy.copied_bytes)
                    .min(limit - self.written_bytes)
                    .min(CHUNK_BYTES);
                if length == 0 || !folder.copy_chunk(copy, length)? {
                    return Ok(false);
                }
                self.written_bytes += length;
            }
            if index + 1 < segments.len() && copy.auxiliary_sizes.is_none() {
                folder.seal(copy)?;
            }
        }
        Ok(true)
    }

    fn remove_outdated(&mut self, segments: &[Arc<LogSegment>]) -> Result<(), Error> {
        let is_outdated = |base: &Offset, copy: &mut SegmentCopy| {
            let found = segments.binary_search_by_key(base, |segment| segment.base_offset());
            !found.is_ok_and(|index| Arc::ptr_eq(&segments[index], &copy.segment))
        };
        for (base, _) in self.segments.extract_if(.., is_outdated) {
            for kind in LogFileKind::ALL {
                self.folder.remove(&names::file_name(base, kind))?;
            }
        }
        Ok(())
    }

    /// Makes the copied bytes durable.
    pub(crate) fn sync(&mut self) -> Result<(), Error> {
        self.segments
            .values_mut()
            .try_for_each(|copy| self.folder.sync(copy))
    }

    /// Makes the folder a complete and durable copy of the log in `dir`, which must be locked.
    /// Returns `false` if more than `bytes_max` of its segments were left to copy.
    pub(crate) fn complete(
        &mut self,
        reader: &LogReader,
        dir: &Path,
        epochs: &[(LeaderEpoch, Offset)],
        bytes_max: u64,
    ) -> Result<bool, Error> {
        if !self.advance(reader, bytes_max)? {
            return Ok(false);
        }
        self.sync()?;
        let folder = &self.folder;
        let listed = folder.disk.list(dir);
        let mut wanted = HashSet::new();
        for entry in listed.map_err(|error| folder.read_error(dir, error))? {
            let is_copied = match names::parse(&entry.name) {
                Some((_, LogFileKind::Log)) => continue,
                Some((base, kind)) => self.auxiliary_size(base, kind) == Some(entry.size_bytes),
                None if NAMED_FILES.contains(&entry.name.as_str()) => false,

                None => continue,
            };
            if !is_copied {
                folder.copy_file(dir, &entry.name)?;
            }
            wanted.insert(entry.name);
        }
        wanted.extend(
            self.segments
                .keys()
                .map(|base| names::file_name(*base, LogFileKind::Log)),
        );
        for entry in folder
            .disk
            .list(&folder.path)
            .map_err(|error| folder.write_error(error))?
        {
            if names::parse(&entry.name).is_some() && !wanted.contains(&entry.name) {
                folder.remove(&entry.name)?;
            }
        }
        folder.write_file(EPOCHS_FILE, &checkpoint::format_epochs(epochs))?;
        folder
            .disk
            .sync_dir(&folder.path)
            .map_err(|error| folder.write_error(error))?;
        folder.target.check()?;
        Ok(true)
    }

    /// Has the indexes and snapshots copied again, because [`complete`](Self::complete) has outlasted the log's lock.
    pub(crate) fn discard_auxiliary_files(&mut self) {
        for copy in self.segments.values_mut() {
            copy.auxiliary_sizes = None;
        }
    }

    fn auxiliary_size(&self, base: Offset, kind: LogFileKind) -> Option<u64> {
        self.segments
            .get(&base)?
            .auxiliary_sizes
            .as_ref()?
            .get(&kind)
            .copied()
    }
}

impl CopyFolder {
    fn create_segment(&self, segment: &Arc<LogSegment>) -> Result<SegmentCopy, Error> {
        let created = self.disk.create(&self.segment_path(segment));
        Ok(SegmentCopy {
            segment: Arc::clone(segment),
            copied_bytes: 0,
            synced_bytes: 0,
            file: Some(created.map_err(|error| self.write_error(error))?),
            auxiliary_sizes: None,
        })
    }

    fn segment_path(&self, segment: &LogSegment) -> PathBuf {
        names::path(&self.path, segment.base_offset(), LogFileKind::Log)
    }

    /// Returns `false` if the segment has left the log.
    fn copy_chunk(&self, copy: &mut SegmentCopy, length: u64) -> Result<bool, Error> {
        let (segment, position) = (&copy.segment, copy.copied_bytes);
        let mut buffer = vec![0; usize::try_from(length).expect("at most CHUNK_BYTES")];
        let read = segment.file().and_then(|file| {
            if file.read_at(&mut buffer, position)? < buffer.len() {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            Ok(())
        });
        if segment.is_changed() {
            return Ok(false);
        }
        read.map_err(|error| self.read_error(&segment.path(LogFileKind::Log), error))?;
        let file = copy
            .file
            .take()
            .map_or_else(|| self.disk.open(&self.segment_path(segment)), Ok);
        let file = copy
            .file
            .insert(file.map_err(|error| self.write_error(error))?);
        write_all_at(&**file, &mut [IoSlice::new(&buffer)], position)
            .map_err(|error| self.write_error(error))?;
        copy.copied_bytes += length;
        if copy.copied_bytes - copy.synced_bytes >= UNSYNCED_BYTES_MAX {
            self.sync(copy)?;
        }
        Ok(true)
    }

    fn sync(&self, copy: &mut SegmentCopy) -> Result<(), Error> {
        if let Some(file) = copy.file.take() {
            // Retention uses the modification time of segments without usable timestamps.
            file.set_modified_ms(copy.segment.modified_ms())
                .and_then(|()| file.sync())
                .map_err(|error| self.write_error(error))?;
            copy.synced_bytes = copy.copied_bytes;
        }
        Ok(())
    }

    fn seal(&self, copy: &mut SegmentCopy) -> Result<(), Error> {
        self.sync(copy)?;
        copy.segment.close();
        let mut sizes = BTreeMap::new();
        for kind in LogFileKind::ALL
            .into_iter()
            .filter(|kind| *kind != LogFileKind::Log)
        {
            let name = names::file_name(copy.segment.base_offset(), kind);
            sizes.extend(
                self.copy_file(copy.segment.dir(), &name)?
                    .map(|size| (kind, size)),
            );
        }
        copy.auxiliary_sizes = Some(sizes);
        Ok(())
    }

    /// Returns the file's size, or `None` if it does not exist.
    fn copy_file(&self, from: &Path, name: &str) -> Result<Option<u64>, Error> {
        let path = from.join(name);
        match self.disk.read(&path, SMALL_FILE_BYTES_MAX) {
            Ok(bytes) => self
                .write_file(name, &bytes)
                .map(|()| Some(bytes.len() as u64)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(self.read_error(&path, error)),
        }
    }

    fn write_file(&self, name: &str, bytes: &[u8]) -> Result<(), Error> {
        let written = self.disk.create(&self.path.join(name)).and_then(|file| {
            write_all_at(&*file, &mut [IoSlice::new(bytes)], 0)?;
            file.set_len(bytes.len() as u64)?;
            file.sync()
        });
        written.map_err(|error| self.write_error(error))
    }

    fn remove(&self, name: &str) -> Result<(), Error> {
        self.disk
            .remove(&self.path.join(name))
            .map_err(|error| self.write_error(error))
    }

    fn read_error(&self, path: &Path, error: io::Error) -> Error {
        self.source.on_read_error(Error::io(path, error))
    }

    fn write_error(&self, error: io::Error) -> Error {
        self.target.on_error(Error::io(&self.path, error))
    }
}
