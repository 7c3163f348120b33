//! Finishes interrupted compactions while a log is being opened. See [`swap`](super::swap) for the steps.
//!
//! | found | meaning | action |
//! |---|---|---|
//! | `.log.swap` | it replaces the segments up to its end offset | those are removed, and it takes their place |
//! | only indexes as `.swap`, and `.log.cleaned` | killed in step 2 | they are removed |
//! | only indexes as `.swap` | Kafka was killed in its last step | aborted transactions are kept, the other indexes are rebuilt |
//!
//! The log file is renamed last, so that all this can be repeated if it is interrupted too. Kafka leaves the same
//! files, and understands Raudal's.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use types::Offset;

use super::swap::beside;
use crate::Error;
use crate::disk::{DirEntry, Disk};
use crate::files::names::{self, LogFileKind};
use crate::manifest::SegmentEntry;
use crate::segment::{LogSegment, SegmentIndexes};

/// The kinds of files that a segment has besides its log file.
const INDEXES: [LogFileKind; 3] = [
    LogFileKind::OffsetIndex,
    LogFileKind::TimeIndex,
    LogFileKind::TransactionIndex,
];

/// Finishes or removes every `.swap` file. Returns whether there were any; in that case the changes are durable.
pub(super) fn finish_swaps(
    disk: &Arc<dyn Disk>,
    dir: &Arc<Path>,
    entries: &[DirEntry],
) -> Result<bool, Error> {
    let swaps = with_suffix(entries, names::SWAP);
    if swaps.is_empty() {
        return Ok(false);
    }
    let cleaned = with_suffix(entries, names::CLEANED);
    let recovery = Recovery { disk, dir };
    let bases: BTreeSet<_> = swaps.iter().map(|(offset, _)| *offset).collect();
    for base in bases {
        if swaps.contains(&(base, LogFileKind::Log)) {
            recovery.finish(base, entries)?;
        } else {
            recovery.drop_indexes(base, cleaned.contains(&(base, LogFileKind::Log)))?;
        }
    }
    disk.sync_dir(dir).map_err(|e| Error::io(dir, e))?;
    Ok(true)
}

/// The segment files whose names end with this suffix.
fn with_suffix(entries: &[DirEntry], suffix: &str) -> BTreeSet<(Offset, LogFileKind)> {
    let names = entries.iter().filter(|entry| !entry.is_dir);
    names
        .filter_map(|entry| names::parse(entry.name.strip_suffix(suffix)?))
        .collect()
}

struct Recovery<'a> {
    disk: &'a Arc<dyn Disk>,
    dir: &'a Arc<Path>,
}

impl Recovery<'_> {
    fn finish(&self, base: Offset, entries: &[DirEntry]) -> Result<(), Error> {
        let end = self.end_of_swap(base, entries)?;
        let names = entries.iter().filter(|entry| !entry.is_dir);
        for (offset, kind) in names.filter_map(|entry| names::parse(&entry.name)) {
            // Producer snapshots stay valid, whichever segment has the records.
            if offset > base && offset < end && kind != LogFileKind::Snapshot {
                self.remove(&names::path(self.dir, offset, kind))?;
            }
        }
        for kind in [LogFileKind::OffsetIndex, LogFileKind::TimeIndex] {
            self.remove(&names::path(self.dir, base, kind))?;
            self.remove(&beside(self.dir, base, kind, names::SWAP))?;
        }
        self.rename(base, LogFileKind::TransactionIndex)?;
        self.rename(base, LogFileKind::Log)?;
        tracing::info!(dir = %self.dir.display(), base, end, "completed an interrupted compaction");
        Ok(())
    }

    /// It is unknown whether the indexes belong to the old or the new segment. They can be rebuilt, except for the
    /// aborted transactions.
    fn drop_indexes(&self, base: Offset, is_uncommitted: bool) -> Result<(), Error> {
        if !is_uncommitted {
            self.rename(base, LogFileKind::TransactionIndex)?;
        }
        for kind in INDEXES {
            let is_aborted = kind == LogFileKind::TransactionIndex;
            if !is_aborted {
                self.remove(&names::path(self.dir, base, kind))?;
            }
            self.remove(&beside(self.dir, base, kind, names::SWAP))?;
        }
        Ok(())
    }

    /// The end offset of the compacted segment, exclusive.
    fn end_of_swap(&self, base: Offset, entries: &[DirEntry]) -> Result<Offset, Error> {
        let path = beside(self.dir, base, LogFileKind::Log, names::SWAP);
        let name = path.file_name().and_then(|name| name.to_str());
        let entry = entries.iter().find(|entry| Some(&*entry.name) == name);
        let size = entry.map_or(0, |entry| entry.size_bytes);
        let file = self.disk.open(&path).map_err(|e| Error::io(&path, e))?;
        let indexes = SegmentIndexes::of_files(self.disk, self.dir, base, 0, 0);
        let segment = LogSegment::new(
            self.disk,
            self.dir,
            SegmentEntry::imported(base, size),
            size,
            0,
            indexes,
        );
        let mut scan = segment.scan_of(file, 0, base);
        while let Some(_batch) = scan
            .next()
            .map_err(|stop| segment.corrupt_at(&path, stop))?
        {}
        Ok(scan.next_offset())
    }

    /// Removes the suffix `.swap` from the file's name, if the file exists.
    fn rename(&self, base: Offset, kind: LogFileKind) -> Result<(), Error> {
        let from = beside(self.dir, base, kind, names::SWAP);
        match self.disk.rename(&from, &names::path(self.dir, base, kind)) {
            Err(error)
                if error.kind() == std::io::ErrorKind::NotFound && kind != LogFileKind::Log =>
            {
                Ok(())
            }
            result => result.map_err(|e| Error::io(&from, e)),
        }
    }

    fn remove(&self, path: &Path) -> Result<(), Error> {
        self.disk.remove(path).map_err(|e| Error::io(path, e))
    }
}
