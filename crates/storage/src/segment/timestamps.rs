//! Finds records by timestamp within one segment, also inside batches.

use protocol::records::NO_TIMESTAMP;
use protocol::records::{Batch, BatchError, TimestampType};
use types::{LeaderEpoch, Offset, TimestampMs};

use super::LogSegment;
use super::index::TimeEntry;
use super::or_no_entry;
use super::scan::{ScanStopReason, ScannedBatch, SegmentScan};
use crate::files::names::LogFileKind;
use crate::{Error, ReadError};

/// Compressed records are read in constant memory; this limits the time it takes.
const DECOMPRESSED_BYTES_MAX: usize = 1 << 30;

/// The result of a lookup by timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimestampOffset {
    /// The record's timestamp.
    pub timestamp: TimestampMs,
    /// The record's offset.
    pub offset: Offset,
    /// Leader epoch of its batch.
    pub leader_epoch: LeaderEpoch,
}

/// The offsets that a search may return.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TimestampSearchRange {
    /// Inclusive.
    pub(crate) from: Offset,
    /// Exclusive.
    pub(crate) up_to: Offset,
}

impl TimestampSearchRange {
    fn contains(&self, offset: Offset) -> bool {
        (self.from..self.up_to).contains(&offset)
    }
}

/// The batch with the largest timestamp that a search has found.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MaxBatch {
    pub(crate) timestamp: TimestampMs,
    scanned: ScannedBatch,
}

impl LogSegment {
    /// The largest timestamp of the records; `None` if none has one. Only the first call for an imported segment reads its files.
    pub(crate) fn max_timestamp(&self) -> Result<Option<TimestampMs>, Error> {
        let entry = self.entry();
        let max = match entry.max_timestamp {
            Some(max) => max,
            None => self.find_max_timestamp()?,
        };
        let mut current = self.entry.lock();
        if current.size_bytes == entry.size_bytes {
            current.max_timestamp = Some(max);
        }
        Ok((max >= 0).then_some(max))
    }

    /// The time index has no checksum, so the batches from its last entry on are read too.
    fn find_max_timestamp(&self) -> Result<TimestampMs, Error> {
        let last = or_no_entry(self.indexes.read().times.last());
        let last =
            self.confirm(last.map_err(|e| Error::io(&self.path(LogFileKind::TimeIndex), e))?)?;
        let mut scan = self.scan_near(last.map_or(0, |entry| self.absolute(&entry)))?;
        let mut max = NO_TIMESTAMP;
        while let Some(scanned) = scan
            .next()
            .map_err(|stop| self.corrupt(stop))
            .inspect_err(|error| self.damage.mark_if_corrupt(error))?
        {
            if scanned.header.record_count > 0 {
                max = max.max(scanned.header.max_timestamp);
            }
        }
        Ok(max)
    }

    /// The entry of the time index, if the batch at its offset has its timestamp.
    fn confirm(&self, entry: Option<TimeEntry>) -> Result<Option<TimeEntry>, Error> {
        let Some(entry) = entry else { return Ok(None) };
        let offset = self.absolute(&entry);
        let mut scan = self.scan_near(offset)?;
        while let Some(ScannedBatch { header, .. }) =
            scan.next().map_err(|stop| self.corrupt(stop))?
        {
            if header.last_offset() >= offset {
                return Ok((header.max_timestamp == entry.timestamp).then_some(entry));
            }
        }
        Ok(None)
    }

    /// The first record in `range` with a timestamp of `target` or later.
    pub(crate) fn first_at_or_after(
        &self,
        target: TimestampMs,
        range: TimestampSearchRange,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let below = {
            let indexes = self.indexes.read();
            let entry = or_no_entry(indexes.times.floor(target));
            entry.map_err(|e| Error::io(indexes.times.path(), e))?
        };
        let from = self
            .confirm(below)?
            .map_or(self.base_offset(), |entry| self.absolute(&entry));
        let mut scan = self.scan_near(from.max(range.from))?;
        while let Some(scanned) = scan.next().map_err(|stop| self.corrupt(stop))? {
            let header = &scanned.header;
            if header.base_offset >= range.up_to {
                break;
            }
            let may_match = header.max_timestamp >= target && header.last_offset() >= range.from;
            if may_match && let Some(found) = self.find_in(&scan, &scanned, target, range)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// The largest timestamp of the first batch with records that reaches `offset`. Looks at headers only.
    pub(crate) fn batch_timestamp(&self, offset: Offset) -> Result<Option<TimestampMs>, ReadError> {
        let mut scan = self.scan_near(offset.max(self.base_offset()))?;
        while let Some(scanned) = scan.next().map_err(|stop| self.corrupt(stop))? {
            if scanned.header.last_offset() >= offset && scanned.header.record_count > 0 {
                return Ok(Some(scanned.header.max_timestamp));
            }
        }
        Ok(None)
    }

    /// The batch in `range` with the largest timestamp; the first one if there are several. `is_covered` says that the
    /// whole segment is in range, and that its time index is complete.
    pub(crate) fn max_batch(
        &self,
        range: TimestampSearchRange,
        is_covered: bool,
    ) -> Result<Option<MaxBatch>, ReadError> {
        let usable = self.confirm(self.last_entry_in(range)?)?;
        let from = usable.map_or(range.from, |entry| self.absolute(&entry));
        let mut scan = self.scan_near(from)?;
        let mut best: Option<MaxBatch> = None;
        while let Some(scanned) = scan.next().map_err(|stop| self.corrupt(stop))? {
            if scanned.header.base_offset >= range.up_to {
                break;
            }
            let Some(timestamp) = self.max_timestamp_in(&scan, &scanned, range)? else {
                continue;
            };
            if best.is_none_or(|best| timestamp > best.timestamp) {
                best = Some(MaxBatch { timestamp, scanned });
            }
            if is_covered && usable.is_some_and(|entry| timestamp == entry.timestamp) {
                break;
            }
        }
        Ok(best)
    }

    /// The last entry of the time index whose batch is in `range`. It has the largest timestamp of all batches up to
    /// there.
    fn last_entry_in(&self, range: TimestampSearchRange) -> Result<Option<TimeEntry>, ReadError> {
        if range.from > self.base_offset() {
            return Ok(None);
        }
        let indexes = self.indexes.read();
        let entries = or_no_entry(indexes.times.load());
        let entries = entries.map_err(|e| Error::io(indexes.times.path(), e))?;
        let mut newest_first = entries.into_iter().rev();
        Ok(newest_first.find(|entry| self.absolute(entry) < range.up_to))
    }

    /// The first record of the batch in `range` with the largest timestamp.
    pub(crate) fn max_record(
        &self,
        best: &MaxBatch,
        range: TimestampSearchRange,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let scan = self.scan(best.scanned.position, best.scanned.header.base_offset);
        let scan = scan.map_err(|e| self.corrupt(ScanStopReason::Io(e)))?;
        self.find_in(&scan, &best.scanned, best.timestamp, range)
    }

    /// The largest timestamp of the batch's records in `range`. If all of them are, the header has it.
    fn max_timestamp_in(
        &self,
        scan: &SegmentScan,
        scanned: &ScannedBatch,
        range: TimestampSearchRange,
    ) -> Result<Option<TimestampMs>, ReadError> {
        let header = &scanned.header;
        if header.last_offset() < range.from || header.record_count == 0 {
            return Ok(None);
        }
        if header.base_offset >= range.from && header.next_offset() <= range.up_to {
            return Ok(Some(header.max_timestamp));
        }
        self.look_into(scan, scanned, |batch| max_in(batch, range))
    }

    fn absolute(&self, entry: &TimeEntry) -> Offset {
        self.base_offset() + i64::from(entry.relative_offset)
    }

    fn find_in(
        &self,
        scan: &SegmentScan,
        scanned: &ScannedBatch,
        target: TimestampMs,
        range: TimestampSearchRange,
    ) -> Result<Option<TimestampOffset>, ReadError> {
        let found = self.look_into(scan, scanned, |batch| first_in(batch, target, range))?;
        Ok(found.map(|(offset, timestamp)| TimestampOffset {
            timestamp,
            offset,
            leader_epoch: scanned.header.partition_leader_epoch,
        }))
    }

    /// Reads the whole batch and searches its records.
    fn look_into<T>(
        &self,
        scan: &SegmentScan,
        scanned: &ScannedBatch,
        look: impl Fn(&Batch) -> Result<T, BatchError>,
    ) -> Result<T, ReadError> {
        let bytes = scan.read_batch(scanned);
        let bytes = bytes.map_err(|e| self.corrupt(ScanStopReason::Io(e)))?;
        let result = Batch::parse(&bytes).and_then(|batch| {
            batch.check_crc()?;
            look(&batch)
        });
        let bad = |error: BatchError| {
            self.corrupt(ScanStopReason::Bad {
                position: scanned.position,
                offset: scanned.header.base_offset,
                reason: error.to_string(),
            })
        };
        Ok(result.map_err(bad)?)
    }
}

fn first_in(
    batch: &Batch,
    target: TimestampMs,
    range: TimestampSearchRange,
) -> Result<Option<(Offset, TimestampMs)>, BatchError> {
    for record in timestamps(batch)? {
        let (offset, timestamp) = record?;
        if timestamp >= target && range.contains(offset) {
            return Ok(Some((offset, timestamp)));
        }
    }
    Ok(None)
}

fn max_in(batch: &Batch, range: TimestampSearchRange) -> Result<Option<TimestampMs>, BatchError> {
    let mut max = None;
    for record in timestamps(batch)? {
        let (offset, timestamp) = record?;
        if range.contains(offset) {
            max = max.max(Some(timestamp));
        }
    }
    Ok(max)
}

/// The offset and timestamp of each record.
fn timestamps(
    batch: &Batch,
) -> Result<impl Iterator<Item = Result<(Offset, TimestampMs), BatchError>>, BatchError> {
    let header = &batch.header;
    let walk = batch.walk(DECOMPRESSED_BYTES_MAX)?;
    Ok(walk.map(|shape| {
        let shape = shape?;
        let delta = i64::from(shape.offset_delta);
        let timestamp = match header.timestamp_type() {
            TimestampType::CreateTime => {
                header.base_timestamp.saturating_add(shape.timestamp_delta)
            }
            TimestampType::LogAppendTime => header.max_timestamp,
        };
        Ok((header.base_offset.saturating_add(delta), timestamp))
    }))
}
