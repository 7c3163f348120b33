//! Looks up offsets by timestamp.

use std::cmp::Reverse;
use std::sync::Arc;

use types::{Offset, TimestampMs};

use super::{Log, LogReader, TimestampOffset};
use crate::segment::LogSegment;
use crate::segment::timestamps::{MaxBatch, TimestampSearchRange};
use crate::{Error, ReadError};

impl Log {
    /// The first record below `up_to` (exclusive) with a timestamp of `timestamp` or later. The result is exact,
    /// because batches are searched. Reads files; [`LogReader`] does the same without the log's lock.
    ///
    /// # Errors
    /// If the files cannot be read.
    pub fn offset_for_timestamp(
        &self,
        timestamp: TimestampMs,
        up_to: Offset,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        self.reader().offset_for_timestamp(timestamp, up_to)
    }

    /// The record with the largest timestamp below `up_to` (exclusive); the first one if there are several.
    ///
    /// # Errors
    /// If the files cannot be read.
    pub fn max_timestamp_offset(
        &self,
        up_to: Offset,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        self.reader().max_timestamp_offset(up_to)
    }
}

impl LogReader {
    /// The first record below `up_to` (exclusive) with a timestamp of `timestamp` or later. The result is exact,
    /// because batches are searched. Blocks for the disk.
    ///
    /// # Errors
    /// If the files cannot be read.
    pub fn offset_for_timestamp(
        &self,
        timestamp: TimestampMs,
        up_to: Offset,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let range = self.range(up_to);
        for (index, segment) in self.in_range(range) {
            if self.is_sealed(index) && is_older(segment, timestamp)? {
                continue;
            }
            let found =
                self.with_sound_index(segment, || segment.first_at_or_after(timestamp, range))?;
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// The record with the largest timestamp below `up_to` (exclusive); the first one if there are several. Blocks for
    /// the disk.
    ///
    /// # Errors
    /// If the files cannot be read.
    pub fn max_timestamp_offset(
        &self,
        up_to: Offset,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let range = self.range(up_to);
        // If all of a segment is in range, the manifest has its largest timestamp. So only the best
        // one of these segments has to be searched.
        let mut covered: Option<(usize, &Arc<LogSegment>, TimestampMs)> = None;
        let mut best: Option<(usize, &Arc<LogSegment>, MaxBatch)> = None;
        for (index, segment) in self.in_range(range) {
            if !self.is_covered(index, segment, range) {
                self.take_larger(&mut best, index, segment, range, false)?;
            } else if let Some(max) = segment.max_timestamp()?
                && covered.is_none_or(|(_, _, best)| max > best)
            {
                covered = Some((index, segment, max));
            }
        }
        if let Some((index, segment, timestamp)) = covered
            && best.is_none_or(|(_, _, best)| timestamp >= best.timestamp)
        {
            self.take_larger(&mut best, index, segment, range, true)?;
        }
        match best {
            Some((_, segment, best)) if best.timestamp >= 0 => segment
                .max_record(&best, range)
                .inspect_err(|error| self.confirm_damage(error)),
            _ => Ok(None),
        }
    }

    /// The largest timestamp of the first batch with records from `offset` on, or from the log's start if that is later.
    /// Decompresses nothing. Blocks for the disk.
    ///
    /// # Errors
    /// If the files cannot be read.
    pub fn batch_timestamp(&self, offset: Offset) -> Result<Option<TimestampMs>, ReadError> {
        let (offset, segments) = (offset.max(self.log_start_offset()), self.segments());
        let first = segments.partition_point(|it| it.base_offset() <= offset);
        for segment in segments.iter().skip(first.saturating_sub(1)) {
            let found = self.with_sound_index(segment, || segment.batch_timestamp(offset))?;
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// Searches the segment for a larger timestamp than `best`, or for the same one at an earlier offset.
    fn take_larger<'a>(
        &self,
        best: &mut Option<(usize, &'a Arc<LogSegment>, MaxBatch)>,
        index: usize,
        segment: &'a Arc<LogSegment>,
        range: TimestampSearchRange,
        is_covered: bool,
    ) -> Result<(), ReadError> {
        let found = self.with_sound_index(segment, || segment.max_batch(range, is_covered))?;
        if let Some(found) = found
            && best.is_none_or(|(place, _, best)| {
                (found.timestamp, Reverse(index)) > (best.timestamp, Reverse(place))
            })
        {
            *best = Some((index, segment, found));
        }
        Ok(())
    }

    /// Whether all of the segment is in range, and its time index is complete.
    fn is_covered(&self, index: usize, segment: &LogSegment, range: TimestampSearchRange) -> bool {
        let next = self.segments().get(index + 1);
        range.from <= segment.base_offset() && next.is_some_and(|s| s.base_offset() <= range.up_to)
    }

    fn range(&self, up_to: Offset) -> TimestampSearchRange {
        TimestampSearchRange {
            from: self.log_start_offset(),
            up_to: up_to.min(self.log_end_offset()),
        }
    }

    fn in_range(
        &self,
        range: TimestampSearchRange,
    ) -> impl Iterator<Item = (usize, &Arc<LogSegment>)> {
        let segments = self.segments().iter().enumerate();
        segments.take_while(move |(_, segment)| segment.base_offset() < range.up_to)
    }

    fn is_sealed(&self, index: usize) -> bool {
        index + 1 < self.segments().len()
    }

    /// Runs a search. If the log looks damaged, rebuilds the indexes and searches once more.
    fn with_sound_index<T>(
        &self,
        segment: &LogSegment,
        search: impl Fn() -> Result<T, ReadError>,
    ) -> Result<T, ReadError> {
        let mut result = search();
        let is_corrupt = matches!(result, Err(ReadError::Storage(Error::Corrupt { .. })));
        // The indexes of a truncated file are the only evidence of its lost records.
        if is_corrupt
            && let Some((_, end)) = self.segments_from(segment.base_offset()).next()
            && segment.check_end(end).is_ok()
            && segment.may_rebuild_indexes()
        {
            let rebuilt = segment.rebuild_indexes(self.index_interval_bytes());
            result = rebuilt.map_err(ReadError::from).and_then(|()| search());
        }
        if segment.is_changed() {
            return Err(ReadError::Changed);
        }
        result.inspect_err(|error| self.confirm_damage(error))
    }

    /// Verifies the batch at which a search has failed, which marks its segment if it is damaged. The failure alone
    /// proves nothing: a batch with a valid checksum may have undecodable records on all replicas.
    fn confirm_damage(&self, error: &ReadError) {
        if let ReadError::Storage(Error::Corrupt { offset, .. }) = error {
            let offset = self.log_start_offset().max(*offset);

            drop(self.read_verified(offset));
        }
    }
}

/// Whether all records of a sealed segment are older than `timestamp`.
fn is_older(segment: &LogSegment, timestamp: TimestampMs) -> Result<bool, ReadError> {
    Ok(segment.max_timestamp()?.is_some_and(|max| max < timestamp))
}
