//! Verifies the batches of a repair, and writes them beside the log.

use std::ops::{ControlFlow, Range};

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::records::split_batches;
use types::{LeaderEpoch, Offset, TimestampMs};

use super::lost_markers::OpenTransactions;
use crate::cleaner_throttler::{CleanerThrottler, CleaningAborted};
use crate::files::names::{self, LogFileKind};
use crate::log::swap::beside;
use crate::log::tiered::{gap_batch, invalid};
use crate::log::{CleanedSegment, SegmentGroup};
use crate::{Error, Log, free_space};

const BUFFER_BYTES: usize = 1 << 20;
/// A new segment in a gap is closed at this size at the latest, so that the next piece cannot overflow it.
const FULL_BYTES_MAX: u64 = 1 << 30;

/// The replacement of a segment, or a new segment in a gap. Dropping it removes the files that were not installed.
pub(super) struct RebuiltSegment<'a> {
    pub(super) log: &'a Mutex<Log>,
    pub(super) target: SegmentGroup,
    /// Created with the first piece.
    pub(super) writer: Option<CleanedSegment>,
    /// The offsets that the pieces cover.
    pub(super) covered: Vec<Range<Offset>>,
    /// The end of the old segment, if no replica has it and a truncation is waiting to remove it.
    pub(super) abandoned: Option<Range<Offset>>,
    /// The first offset of each epoch in the batches.
    pub(super) epochs: Vec<(LeaderEpoch, Offset)>,
    pub(super) batches_end: Offset,
    fetched_end: Offset,
    last_timestamp: TimestampMs,
    has_files: bool,
    /// After the batches so far. Known only if the target has offsets that may be given up.
    transactions: OpenTransactions,
}

impl<'a> RebuiltSegment<'a> {
    pub(super) fn new(log: &'a Mutex<Log>, target: SegmentGroup) -> Self {
        let may_give_up = log
            .lock()
            .damage
            .accepted
            .overlaps(&(target.base_offset..target.end_offset));
        Self {
            transactions: if may_give_up {
                OpenTransactions::at(log, target.base_offset)
            } else {
                OpenTransactions::default()
            },
            log,
            target,
            writer: None,
            covered: Vec::new(),
            abandoned: None,
            epochs: Vec::new(),
            batches_end: 0,
            fetched_end: 0,
            last_timestamp: -1,
            has_files: false,
        }
    }

    /// Whether the rest of the gap needs another segment.
    pub(super) fn is_full(&self) -> bool {
        let bytes_max = self.log.lock().config.segment_bytes.min(FULL_BYTES_MAX);
        self.target.segments.is_empty()
            && self
                .writer
                .as_ref()
                .is_some_and(|writer| writer.size_bytes() >= bytes_max)
    }

    /// Appends the piece that covers `offsets`.
    pub(super) fn append(
        &mut self,
        mut offsets: Range<Offset>,
        bytes: Bytes,
        is_fetched: bool,
    ) -> Result<(), CleaningAborted> {
        // A log can start within a batch, and so can the readable offsets after damage.
        if let Some(Ok(first)) = split_batches(bytes.clone()).next() {
            offsets.start = offsets.start.min(first.header.base_offset);
        }
        if self.writer.is_none() {
            self.create_files(offsets.start)?;
        }
        self.write(bytes, offsets.end)?;
        if is_fetched {
            self.fetched_end = offsets.end;
        }
        match self.covered.last_mut() {
            Some(last) if last.end == offsets.start => last.end = offsets.end,
            None if self.target.segments.is_empty() => {
                self.covered.push(self.target.base_offset..offsets.end);
            }
            _ => self.covered.push(offsets),
        }
        Ok(())
    }

    /// Covers offsets whose loss was accepted.
    pub(super) fn give_up(&mut self, offsets: Range<Offset>) -> Result<(), CleaningAborted> {
        let partition = self.log.lock().topic_partition.clone();
        tracing::warn!(%partition, ?offsets, "giving up records that no live replica has, because their loss was accepted");
        let aborts = self.intact_aborts();
        let range = (&offsets, self.target.end_offset);
        let markers = self
            .transactions
            .markers(&self.log.lock(), range, aborts.as_deref())?;
        self.append(offsets, markers, true)
    }

    /// Ends the segment with an empty batch if the source has compacted its last one away, as the cleaner would.
    pub(super) fn close_gap(&mut self) -> Result<(), CleaningAborted> {
        let end = self.fetched_end;
        if self.batches_end >= end {
            return Ok(());
        }
        let known = self.log.lock().epoch_at(end - 1);
        let epoch = self
            .epochs
            .last()
            .map_or(known, |(last, _)| known.max(*last));
        self.write(gap_batch(end, epoch, self.last_timestamp)?, end)
    }

    fn create_files(&mut self, first_offset: Offset) -> Result<(), CleaningAborted> {
        if self.target.segments.is_empty() {
            self.target.base_offset = self.target.base_offset.min(first_offset);
        }
        let (mut log, base) = (self.log.lock(), self.target.base_offset);
        let path = beside(&log.dir, base, LogFileKind::Log, names::CLEANED);
        if base < log.first_base_offset()
            && log
                .disk()
                .exists(&path)
                .map_err(|error| Error::io(&path, error))?
        {
            // A backfill is downloading the same segment.
            return Err(CleaningAborted::Changed);
        }
        self.has_files = true;
        self.batches_end = base;
        let files = log.create_cleaned(base)?;
        self.writer =
            Some(CleanedSegment::new(&self.target, &log.config, BUFFER_BYTES).writing_to(files));
        Ok(())
    }

    fn write(&mut self, bytes: Bytes, end: Offset) -> Result<(), CleaningAborted> {
        let writer = self.writer.as_mut().ok_or(CleaningAborted::Changed)?;
        if let Some(files) = writer.files() {
            free_space::check_for_move(&*files.disk, &files.dir, bytes.len() as u64)?;
        }
        let end = end.min(self.target.base_offset.saturating_add(1 << 31));
        for batch in split_batches(bytes) {
            let batch = batch.map_err(invalid)?;
            batch.check_crc().map_err(invalid)?;
            let (header, start) = (&batch.header, self.batches_end);
            let (base, epoch) = (header.base_offset, header.partition_leader_epoch);
            if base < start || header.next_offset() > end {
                return Err(invalid(format!(
                    "the batch at offset {base} does not lie between the offsets {start} and {end}"
                ))
                .into());
            }
            if self.epochs.last().is_none_or(|(last, _)| *last < epoch) {
                self.epochs.push((epoch, base));
            }
            (self.batches_end, self.last_timestamp) = (header.next_offset(), header.max_timestamp);
            self.transactions.on_batch(header);
            writer.put(
                header,
                &batch.bytes,
                &mut CleanerThrottler::new(&mut |_| ControlFlow::Continue(())),
            )?;
        }
        Ok(())
    }
}

impl Drop for RebuiltSegment<'_> {
    fn drop(&mut self) {
        if self.has_files {
            let mut log = self.log.lock();

            log.discard_cleaned(self.target.base_offset);
        }
    }
}
