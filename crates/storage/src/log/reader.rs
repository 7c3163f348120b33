//! Reads a log while it is being written.

use std::sync::Arc;

use bytes::Bytes;
use protocol::records::BatchHeader;
use types::{LeaderEpoch, Offset};

use super::{Log, ReadResult};
use crate::OffsetRanges;
use crate::dir_state::DirState;
use crate::epochs::LeaderEpochCache;
use crate::files::names::LogFileKind;
use crate::segment::{LogSegment, ReadRequest, SegmentReadMode};
use crate::{Error, ReadError, RegionRead};

/// [`LogReader::read_verified`] reads in steps of this size.
const VERIFIED_BYTES: usize = 1024 * 1024;

/// A snapshot of a log. Reads need no lock of the log, and cloning is cheap. If a segment was deleted or truncated
/// since, reads return [`ReadError::Changed`].
#[derive(Debug, Clone)]
pub struct LogReader {
    segments: Arc<[Arc<LogSegment>]>,
    dir_state: DirState,
    log_start_offset: Offset,
    log_end_offset: Offset,
    verifies_crc: bool,
    is_direct: bool,
    epochs: LeaderEpochCache,
    /// See [`ReadRequest::epoch_max`].
    epoch_max: Option<LeaderEpoch>,
    index_interval_bytes: u64,
    /// See [`AbortIndexState`](super::aborts::AbortIndexState).
    pub(super) aborting_segments: Option<Arc<[Arc<LogSegment>]>>,
    pub(super) aborts_doubted_below: Offset,
    /// The offsets without a file, which may have had abort markers.
    pub(super) lost: OffsetRanges,
}

impl Log {
    /// A snapshot to read from without the log's lock. Cheap.
    #[must_use]
    pub fn reader(&self) -> LogReader {
        LogReader {
            segments: Arc::clone(&self.segments),
            dir_state: self.dir_state.clone(),
            log_start_offset: self.log_start_offset,
            log_end_offset: self.log_end_offset,
            verifies_crc: self.config.verify_reads,
            is_direct: false,
            epochs: self.epochs.clone(),
            epoch_max: None,

            index_interval_bytes: self.config.index_interval_bytes,
            aborting_segments: self.aborts.segments.clone(),
            aborts_doubted_below: self.aborts.doubted_below,
            lost: self.lost(),
        }
    }
}

impl LogReader {
    /// The log start offset at the time of the snapshot.
    #[must_use]
    pub fn log_start_offset(&self) -> Offset {
        self.log_start_offset
    }

    /// The end of the log at the time of the snapshot, exclusive.
    #[must_use]
    pub fn log_end_offset(&self) -> Offset {
        self.log_end_offset
    }

    /// Whether reads verify the checksums of batches that may have come from the disk.
    #[must_use]
    pub fn verifies_crc(&self) -> bool {
        self.verifies_crc
    }

    /// The same reader without checksums: damaged batches are returned, and the caller has to check them. Lengths and
    /// offsets are still checked.
    #[must_use]
    pub fn without_crc(mut self) -> Self {
        self.verifies_crc = false;
        self
    }

    /// The same reader for replication: leader epochs that are out of order count as damage, because a follower could not
    /// continue after them.
    #[must_use]
    pub fn checking_epochs(mut self) -> Self {
        self.epoch_max = Some(self.epochs.latest()).filter(|epoch| epoch.is_known());
        self
    }

    /// Reads some batches of one segment from `offset` on with all checks, whatever the log's configuration says. Returns
    /// the next offset and the batches, which end before any damage. Waits for the disk.
    pub(super) fn read_verified(&self, offset: Offset) -> Result<(Offset, Bytes), ReadError> {
        let mut reader = self.clone().checking_epochs();
        reader.is_direct = true;
        let first = reader.segments_from(offset).next();
        let (segment, end) = first.ok_or(ReadError::Changed)?;
        let read = reader.read(offset, VERIFIED_BYTES, end, true)?;
        if read.bytes.is_empty() || read.next_offset >= end {
            segment.close();
            return Ok((end, read.bytes));
        }
        Ok((read.next_offset, read.bytes))
    }

    /// The same reader with the deleted records that are still in the first segment, and with checksums.
    pub(super) fn for_repair(mut self) -> Self {
        self.log_start_offset = 0;
        self.verifies_crc = true;
        self
    }

    /// The same reader without the records below `offset`.
    #[must_use]
    pub fn starting_at(mut self, offset: Offset) -> Self {
        self.log_start_offset = self.log_start_offset.max(offset);
        self
    }

    pub(super) fn segments(&self) -> &[Arc<LogSegment>] {
        &self.segments
    }

    pub(super) fn index_interval_bytes(&self) -> u64 {
        self.index_interval_bytes
    }

    /// Reads complete batches from one segment, beginning with the batch that contains `offset`. Returns at most
    /// `max_bytes`, and only batches that end at or below `max_offset_exclusive`. With `min_one_batch` the first batch
    /// is returned even if it is larger than `max_bytes`. May block for the disk. Allocates `max_bytes`, or less if the
    /// log has less.
    ///
    /// # Errors
    /// [`ReadError::OffsetOutOfRange`], [`ReadError::Changed`], or an error of the disk or its data.
    pub fn read(
        &self,
        offset: Offset,
        max_bytes: usize,
        max_offset_exclusive: Offset,
        min_one_batch: bool,
    ) -> Result<ReadResult, ReadError> {
        self.read_in(
            SegmentReadMode::Blocking,
            offset,
            max_bytes,
            max_offset_exclusive,
            min_one_batch,
        )
    }

    /// Like [`read`](Self::read), but never waits for the disk.
    ///
    /// # Errors
    /// [`ReadError::WouldBlock`] if the bytes are not in the page cache, or are many and were lately read from the
    /// disk; else as [`read`](Self::read).
    pub fn try_read_cached(
        &self,
        offset: Offset,
        max_bytes: usize,
        max_offset_exclusive: Offset,
        min_one_batch: bool,
    ) -> Result<ReadResult, ReadError> {
        self.read_in(
            SegmentReadMode::Cached,
            offset,
            max_bytes,
            max_offset_exclusive,
            min_one_batch,
        )
    }

    /// Like [`try_read_cached`](Self::try_read_cached), but leaves the batches in the page cache. `None` if they have to
    /// be read instead, which is also how errors are found.
    #[must_use]
    pub fn try_find_region(
        &self,
        offset: Offset,
        max_bytes: usize,
        max_offset_exclusive: Offset,
    ) -> Option<RegionRead> {
        let mode = SegmentReadMode::Cached;
        let wanted = self.request(mode, offset, max_bytes, max_offset_exclusive, false);
        let (segment, segment_end_offset) = self.segments_from(offset).next()?;
        let wanted = wanted.ok().filter(|_| segment.base_offset() <= offset)?;
        segment.find_region(&ReadRequest {
            segment_end_offset,
            ..wanted
        })
    }

    /// The segment that contains `offset`, and all later ones, each with the offset at which it ends at the latest.
    pub(super) fn segments_from(
        &self,
        offset: Offset,
    ) -> impl Iterator<Item = (&Arc<LogSegment>, Offset)> {
        let first = self.segments.partition_point(|s| s.base_offset() <= offset);
        let segments = self.segments.iter().enumerate();
        segments
            .skip(first.saturating_sub(1))
            .map(move |(i, segment)| {
                let next = self.segments.get(i + 1);
                (
                    segment,
                    next.map_or(self.log_end_offset, |next| next.base_offset()),
                )
            })
    }

    fn request(
        &self,
        mode: SegmentReadMode,
        offset: Offset,
        max_bytes: usize,
        max_offset_exclusive: Offset,
        min_one_batch: bool,
    ) -> Result<ReadRequest, ReadError> {
        if !(self.log_start_offset..=self.log_end_offset).contains(&offset) {
            return Err(ReadError::OffsetOutOfRange {
                offset,
                log_start_offset: self.log_start_offset,
                log_end_offset: self.log_end_offset,
            });
        }
        Ok(ReadRequest {
            offset,
            max_bytes,
            max_offset_exclusive: max_offset_exclusive.min(self.log_end_offset),
            min_one_batch,
            mode,
            verifies_crc: self.verifies_crc,
            is_direct: self.is_direct,
            index_interval_bytes: self.index_interval_bytes,
            segment_end_offset: self.log_end_offset,
            epoch_max: self.epoch_max,
        })
    }

    fn read_in(
        &self,
        mode: SegmentReadMode,
        offset: Offset,
        max_bytes: usize,
        max_offset_exclusive: Offset,
        min_one_batch: bool,
    ) -> Result<ReadResult, ReadError> {
        let mut wanted =
            self.request(mode, offset, max_bytes, max_offset_exclusive, min_one_batch)?;

        for (segment, end) in self.segments_from(offset) {
            if segment.base_offset() >= wanted.max_offset_exclusive {
                break;
            }
            wanted.segment_end_offset = end;
            let found = segment
                .read(&wanted)
                .map_err(|error| self.on_segment_error(segment, error))?;
            if let Some(found) = found {
                let is_doubted = found.is_from_disk || segment.damage.is_found();
                let read = ReadResult {
                    bytes: found.bytes,
                    first_offset: found.first_offset,
                    next_offset: found.next_offset,
                    may_have_empty_batch: found.may_have_empty_batch,
                };
                return if is_doubted {
                    self.check_epochs(segment, read)
                } else {
                    Ok(read)
                };
            }
        }
        Ok(ReadResult {
            bytes: Bytes::new(),
            first_offset: offset,
            next_offset: offset,
            may_have_empty_batch: false,
        })
    }

    /// Cuts the result before the first batch with a wrong leader epoch. That epoch is damaged, or the file is from before a truncation.
    fn check_epochs(
        &self,
        segment: &LogSegment,
        mut read: ReadResult,
    ) -> Result<ReadResult, ReadError> {
        let (mut length, mut next_offset) = (0, read.first_offset);
        while let Some(Ok(header)) = read.bytes.get(length..).map(BatchHeader::parse) {
            if self.epochs.contradicts(&header) {
                segment.damage.mark_found();
                if length == 0 {
                    return Err(ReadError::Storage(Error::Corrupt {
                        path: segment.path(LogFileKind::Log),
                        position: 0,
                        offset: header.base_offset,
                        reason: format!(
                            "the batch has the wrong leader epoch {}",
                            header.partition_leader_epoch
                        ),
                    }));
                }
                read.bytes.truncate(length);
                return Ok(ReadResult {
                    next_offset,
                    ..read
                });
            }
            (length, next_offset) = (length + header.size_in_bytes(), header.next_offset());
        }
        Ok(read)
    }

    /// A bad sector in a closed segment damages only this replica. If the whole disk is failing, the next write shows it.
    fn on_segment_error(&self, segment: &LogSegment, error: ReadError) -> ReadError {
        let active_base = self.segments.last().map(|active| active.base_offset());
        let is_closed = active_base != Some(segment.base_offset());
        if is_closed && matches!(&error, ReadError::Storage(cause) if cause.is_media_error()) {
            segment.damage.mark_found();
            return error;
        }
        self.on_error(error)
    }

    /// A disk that fails to read takes its directory offline, like one that fails to write.
    pub(super) fn on_error(&self, error: ReadError) -> ReadError {
        match error {
            ReadError::Storage(error) => self.dir_state.on_read_error(error).into(),
            error => error,
        }
    }
}
