//! Replaces a segment that has messages in the formats v0 or v1 with one that has the same records as batches of v2.
//!
//! The new file takes the place of the old one by a rename, after the indexes of the old one are gone for good. Batches are
//! larger than tiny messages, so the result may not fit into one segment. Then the later parts get their names first, from
//! the last one on: the old file has their records as well until it is replaced, and is read only up to the next segment.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use types::Offset;

use super::batches::BatchFile;
use super::survey::SegmentSurvey;
use crate::Error;
use crate::disk::{Disk, DiskFile, write_all_at};
use crate::files::names::{self, LogFileKind};

/// Indexes have positions of 31 bits.
pub(super) const SEGMENT_BYTES_MAX: u64 = i32::MAX as u64;
const WRITE_BYTES: usize = 1 << 20;

/// Converts the segment, and gives `progress` the size of each batch that was read. Durable on return.
pub(super) fn rewrite(
    disk: &dyn Disk,
    dir: &Path,
    segment: &SegmentSurvey,
    bytes_max: u64,
    progress: &dyn Fn(u64),
) -> Result<(), Error> {
    let mut bases = Vec::new();
    let written = write_parts(disk, dir, segment, bytes_max, &mut bases, progress);
    if let Err(error) = written {
        // The disk may be full. If they stay, the next try writes over them.
        for base in bases {
            drop(disk.remove(&unfinished(dir, base)));
        }
        return Err(error);
    }
    for base in bases.into_iter().rev() {
        let path = names::path(dir, base, LogFileKind::Log);
        let renamed = disk.rename(&unfinished(dir, base), &path);
        let durable = renamed.and_then(|()| disk.sync_dir(dir));
        durable.map_err(|e| Error::io(&path, e))?;
    }
    Ok(())
}

/// Both Kafka and Raudal remove such a file when they open the log.
fn unfinished(dir: &Path, base: Offset) -> PathBuf {
    dir.join(names::file_name(base, LogFileKind::Log) + names::CLEANED)
}

fn write_parts(
    disk: &dyn Disk,
    dir: &Path,
    segment: &SegmentSurvey,
    bytes_max: u64,
    bases: &mut Vec<Offset>,
    progress: &dyn Fn(u64),
) -> Result<(), Error> {
    let path = names::path(dir, segment.base_offset, LogFileKind::Log);
    let failed = |error| Error::io(&path, error);
    let mut old = BatchFile::open(disk, &path)?;
    old.epoch = segment.epoch_before;
    old.levels = segment.levels;
    let mut begin = |base| {
        bases.push(base);
        Part::begin(disk, &unfinished(dir, base)).map_err(failed)
    };
    let mut part = begin(segment.base_offset)?;
    while old.position() < segment.whole_bytes
        && let Some(found) = old.next_batch()?
    {
        let bytes = &found.batch.bytes;
        if part.size_bytes() > 0 && part.size_bytes() + bytes.len() as u64 > bytes_max {
            part.finish(segment).map_err(failed)?;
            part = begin(found.batch.header.base_offset)?;
        }
        part.append(bytes).map_err(failed)?;
        progress(found.stored_bytes);
    }
    part.finish(segment).map_err(failed)
}

/// A new segment while it is written.
struct Part {
    file: Arc<dyn DiskFile>,
    written_bytes: u64,
    buffer: Vec<u8>,
}

impl Part {
    fn begin(disk: &dyn Disk, path: &Path) -> io::Result<Self> {
        let file = disk.create(path)?;
        file.set_len(0)?;
        Ok(Self {
            file,
            written_bytes: 0,
            buffer: Vec::new(),
        })
    }

    fn size_bytes(&self) -> u64 {
        self.written_bytes + self.buffer.len() as u64
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.buffer.extend_from_slice(bytes);
        match self.buffer.len() >= WRITE_BYTES {
            true => self.write(),
            false => Ok(()),
        }
    }

    fn write(&mut self) -> io::Result<()> {
        let parts = &mut [IoSlice::new(&self.buffer)];
        write_all_at(&*self.file, parts, self.written_bytes)?;
        self.written_bytes = self.size_bytes();
        self.buffer.clear();
        Ok(())
    }

    fn finish(mut self, old: &SegmentSurvey) -> io::Result<()> {
        self.write()?;
        // Messages of v0 have no timestamps, so retention goes by the time of their file.
        self.file.set_modified_ms(old.modified_ms)?;
        self.file.sync()
    }
}
