//! Writes a compacted or repaired segment beside the log, as `.cleaned` files.

use std::io::{self, IoSlice};
use std::sync::Arc;

use protocol::records::BatchHeader;
use types::TimestampMs;

use crate::cleaner_throttler::{CleanerThrottler, CleaningAborted};
use crate::disk::{DiskFile, write_all_at};
use crate::files::names::LogFileKind;
use crate::log::{CleanedFiles, SegmentGroup};
use crate::manifest::SegmentEntry;
use crate::segment::abort_index::encode_aborts;
use crate::segment::{BuiltIndexes, IndexBuilder, LogSegment, SegmentIndexes};
use crate::{AbortedTransaction, Error, LogConfig, free_space};

/// The largest segment, because positions in it are 32 bits.
const SIZE_BYTES_MAX: u64 = i32::MAX as u64;
/// The unchanged beginning of a segment is copied in steps of this size.
const COPY_BYTES: usize = 1 << 20;

/// The compacted segment that replaces a group of segments. If it would equal the group's only segment, nothing is
/// written.
#[derive(Debug)]
pub(crate) struct CleanedSegment {
    /// The group's only segment, as long as all batches so far are the same as in it.
    unchanged: Option<Arc<LogSegment>>,
    files: Option<CleanedFiles>,
    builder: IndexBuilder,
    indexes: BuiltIndexes,
    /// The aborted transactions of the markers written so far.
    pub(crate) aborts: Vec<AbortedTransaction>,
    /// The batches so far.
    pub(crate) entry: SegmentEntry,
    /// How many of their bytes are in the file.
    written_bytes: u64,
    buffer: Vec<u8>,
    buffer_bytes: usize,
}

impl CleanedSegment {
    pub(crate) fn new(group: &SegmentGroup, config: &LogConfig, buffer_bytes: usize) -> Self {
        let unchanged = match &group.segments[..] {
            [only] => Some(Arc::clone(only)),
            _ => None,
        };
        Self {
            unchanged,
            files: None,
            builder: IndexBuilder::new(group.base_offset, config.index_interval_bytes),
            indexes: BuiltIndexes::default(),
            aborts: Vec::new(),
            entry: SegmentEntry::empty(group.base_offset),
            written_bytes: 0,
            buffer: Vec::new(),
            buffer_bytes,
        }
    }

    /// Writes all batches to `files`, even those that the old segment has.
    pub(crate) fn writing_to(mut self, files: CleanedFiles) -> Self {
        (self.unchanged, self.files) = (None, Some(files));
        self
    }

    /// Whether the batches so far are the beginning of the group's only segment, unchanged.
    pub(crate) fn is_unchanged(&self) -> bool {
        self.unchanged.is_some()
    }

    /// The files to write to; `None` as long as nothing has changed.
    pub(crate) fn files(&self) -> Option<&CleanedFiles> {
        self.files.as_ref()
    }

    /// Called before the first batch that differs from the old segment: copies what came before into the new files.
    pub(crate) fn change(
        &mut self,
        files: CleanedFiles,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        if let Some(segment) = self.unchanged.take() {
            self.copy_prefix(&segment, &files, throttler)?;
        }
        self.files = Some(files);
        Ok(())
    }

    fn copy_prefix(
        &mut self,
        segment: &LogSegment,
        to: &CleanedFiles,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        let path = segment.path(LogFileKind::Log);
        let from = segment.file().map_err(|e| Error::io(&path, e))?;
        let mut buffer = vec![0; COPY_BYTES];
        while self.written_bytes < self.entry.size_bytes {
            let rest = self.entry.size_bytes - self.written_bytes;
            let step = usize::try_from(rest).unwrap_or(COPY_BYTES).min(COPY_BYTES);
            let buffer = &mut buffer[..step];
            let read = from.read_at(buffer, self.written_bytes);
            if read.map_err(|e| Error::io(&path, e))? < step {
                return Err(CleaningAborted::Changed);
            }
            write_log(to, buffer, self.written_bytes)?;
            self.written_bytes += step as u64;
            throttler.spend(step)?;
        }
        Ok(())
    }

    /// Appends a batch. A batch that differs from the old segment's needs [`change`](Self::change) first.
    pub(crate) fn put(
        &mut self,
        header: &BatchHeader,
        bytes: &[u8],
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        if let Some(entries) = self.builder.on_batch(self.entry.size_bytes, header) {
            self.indexes.push(entries);
        }
        self.entry.push(header);
        if self.is_unchanged() {
            return Ok(());
        }
        if self.entry.size_bytes > SIZE_BYTES_MAX {
            let reason = "a rewritten segment would be larger than 2 GiB".to_owned();
            return Err(Error::Invalid(reason).into());
        }
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() >= self.buffer_bytes {
            self.flush(throttler)?;
        }
        Ok(())
    }

    fn flush(&mut self, throttler: &mut CleanerThrottler<'_>) -> Result<(), CleaningAborted> {
        let Some(files) = &self.files else {
            return Ok(());
        };
        write_log(files, &self.buffer, self.written_bytes)?;
        self.written_bytes += self.buffer.len() as u64;
        let spent = self.buffer.len();
        self.buffer.clear();
        throttler.spend(spent)
    }

    /// Writes the rest and syncs all files. The inner result is that of the sync.
    ///
    /// `modified_ms` is when the group's newest segment was written. The new file gets that time, because retention
    /// would take its records for newer otherwise.
    pub(crate) fn finish(
        &mut self,
        aborts_file: Option<&Arc<dyn DiskFile>>,
        modified_ms: TimestampMs,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<Result<(), io::Error>, CleaningAborted> {
        self.flush(throttler)?;
        self.indexes.push_time(self.builder.max());
        let Some(files) = &self.files else {
            return Ok(Ok(()));
        };
        let written = files
            .write_indexes(&self.indexes)
            .and_then(|()| match aborts_file {
                Some(file) => write(&**file, &encode_aborts(&self.aborts), 0),
                None => Ok(()),
            })
            .and_then(|()| files.log.set_modified_ms(modified_ms));
        written.map_err(|e| Error::Io {
            path: "an index of a compacted segment".into(),
            source: Arc::new(e),
        })?;
        let all = [Some(&files.log), Some(&files.offsets), Some(&files.times)];
        let all = all.into_iter().chain([aborts_file]);
        Ok(all.flatten().try_for_each(|file| file.sync()))
    }

    /// The segment over the files, once they have their final names. Its age is that of `like`, the group's newest
    /// segment.
    pub(crate) fn into_segment(self, group: &SegmentGroup, like: &LogSegment) -> LogSegment {
        let base = group.base_offset;
        let mut indexes = SegmentIndexes::of_files(like.disk(), like.dir(), base, 0, 0);
        indexes.offsets.trust(&self.indexes.offsets);
        indexes.times.trust(&self.indexes.times);
        let size = self.entry.size_bytes;
        let segment = LogSegment::new(
            like.disk(),
            like.dir(),
            self.entry,
            size,
            like.modified_ms(),
            indexes,
        );
        segment.damage.trust_headers();
        segment.trust_aborts(&self.aborts);
        segment
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        self.entry.size_bytes
    }
}

fn write_log(files: &CleanedFiles, bytes: &[u8], position: u64) -> Result<(), Error> {
    if bytes.is_empty() {
        return Ok(());
    }
    free_space::check_for_compaction(&*files.disk, &files.dir, bytes.len() as u64)?;
    let written = write(&*files.log, bytes, position);
    written.map_err(|e| Error::Io {
        path: "a compacted segment".into(),
        source: Arc::new(e),
    })
}

fn write(file: &dyn DiskFile, bytes: &[u8], position: u64) -> io::Result<()> {
    if bytes.is_empty() {
        return Ok(());
    }
    write_all_at(file, &mut [IoSlice::new(bytes)], position)
}
