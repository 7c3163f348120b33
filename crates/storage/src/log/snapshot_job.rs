//! Computes the producer snapshot at any offset of a log, from the nearest snapshot file and the batches after it.

use std::io::ErrorKind;
use std::sync::Arc;

use bytes::Bytes;
use types::Offset;

use super::replay::replay;
use super::truncate::find_cut;
use super::{Log, LogReader};
use crate::files::SMALL_FILE_BYTES_MAX;
use crate::files::names::{self, LogFileKind};
use crate::producers::{ProducerExpiryFilter, ProducerStateManager, snapshot};
use crate::segment::LogSegment;
use crate::{Error, ReadError};

/// Computes a producer snapshot without the log's lock.
#[derive(Debug, Clone)]
#[must_use = "nothing is read until it runs"]
pub struct ProducerSnapshotJob {
    reader: LogReader,
    offset: Offset,
    /// The offsets of the snapshot files at or below `offset`, ascending.
    snapshots: Vec<Offset>,
    filter: ProducerExpiryFilter,
}

impl Log {
    /// Prepares the snapshot of the producers after all batches that end at or below `offset`. Reads no file.
    pub fn producer_snapshot_job(&self, offset: Offset) -> ProducerSnapshotJob {
        ProducerSnapshotJob {
            reader: self.reader(),
            offset,
            snapshots: self.snapshots.range(..=offset).copied().collect(),
            filter: ProducerExpiryFilter::below(self.producer_expiry_offset()),
        }
    }
}

impl ProducerSnapshotJob {
    /// Ignores the snapshot file at the offset itself.
    pub(super) fn recomputing(mut self) -> Self {
        self.snapshots.retain(|offset| *offset < self.offset);
        self
    }

    /// Returns the snapshot in the format of a `.snapshot` file. Blocks for the disk.
    ///
    /// A missing or damaged snapshot file is no error: the replay begins at an earlier one, or at the first segment.
    ///
    /// # Errors
    /// [`ReadError::OffsetOutOfRange`] if the segments do not reach the offset, [`ReadError::Changed`] if one that is
    /// needed was truncated, compacted or deleted meanwhile, or an error of the disk.
    pub fn run(&self) -> Result<Bytes, ReadError> {
        let (offset, segments) = (self.offset, self.reader.segments());
        let segments = &segments[..segments.partition_point(|s| s.base_offset() <= offset)];
        let log_end_offset = self.reader.log_end_offset();
        let Some(first) = segments.first().filter(|_| offset <= log_end_offset) else {
            return Err(ReadError::OffsetOutOfRange {
                offset,
                log_start_offset: self.reader.log_start_offset(),
                log_end_offset,
            });
        };
        let on_error = |error: Error| self.reader.on_error(error.into());
        let (from, mut producers) = self.nearest_snapshot(first).map_err(on_error)?;
        let skipped = segments.partition_point(|s| s.base_offset() <= from);
        let segments = &segments[skipped.saturating_sub(1)..];
        let replayed = self.replay_from(from, segments, &mut producers);
        if segments.iter().any(|segment| segment.is_changed()) {
            return Err(ReadError::Changed);
        }
        replayed.map_err(on_error)?;
        Ok(snapshot::encode(&producers).into())
    }

    fn nearest_snapshot(
        &self,
        first: &LogSegment,
    ) -> Result<(Offset, ProducerStateManager), Error> {
        for offset in self.snapshots.iter().copied().rev() {
            let path = names::path(first.dir(), offset, LogFileKind::Snapshot);
            let bytes = match first.disk().read(&path, SMALL_FILE_BYTES_MAX) {
                Ok(bytes) => bytes,
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                Err(error) => return Err(Error::io(&path, error)),
            };
            if let Ok(mut producers) = snapshot::decode_filtered(&bytes, offset, &self.filter) {
                // The markers of its open transactions may have been deleted since.
                if offset < first.base_offset() {
                    producers.forget_transactions();
                }
                return Ok((offset, producers));
            }
        }
        Ok((first.base_offset(), ProducerStateManager::default()))
    }

    fn replay_from(
        &self,
        from: Offset,
        segments: &[Arc<LogSegment>],
        producers: &mut ProducerStateManager,
    ) -> Result<(), Error> {
        let Some(last) = segments.last().filter(|_| from < self.offset) else {
            return Ok(());
        };
        // `DeleteRecords` can put the offset inside a batch, which is then left out.
        let end = find_cut(last, self.offset)?.end_offset;
        for segment in segments.chunks(1) {
            replay(segment, from..end, producers, &self.filter, |_, _| {})
                .inspect_err(|error| segment[0].damage.mark_if_corrupt(error))?;
            // Frees the ended transactions, which a snapshot does not have.
            producers.on_high_watermark(Offset::MAX);
        }
        Ok(())
    }
}
