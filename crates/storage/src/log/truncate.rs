//! Truncates a log to an offset.
//!
//! Order: a fence lowers the synced end before anything is truncated, so that after a crash the missing records
//! do not count as damage. Whole segments are removed from the end backwards. So at every moment the log on disk is a
//! prefix of what it was.

use std::ops::Range;
use std::sync::Arc;

use types::Offset;

use super::Log;
use crate::Error;
use crate::files::names::LogFileKind;
use crate::manifest::SegmentEntry;
use crate::segment::index::{OffsetEntry, TimeEntry};
use crate::segment::or_no_entry;
use crate::segment::scan::ScanStopReason;
use crate::segment::{IndexBuilder, LogSegment, SegmentIndexes};

impl Log {
    /// Removes every batch that reaches `offset` or beyond, with its epochs and producers. Durable on return. The log
    /// may end below `offset`, if that lies within a batch, a missing segment or a gap that compaction has left.
    ///
    /// # Errors
    /// If the disk returns an error. Unless nothing was changed yet, the log is then offline; if the disk is failing,
    /// the whole directory is.
    pub fn truncate_to(&mut self, offset: Offset) -> Result<(), Error> {
        self.check_online()?;
        if offset >= self.log_end_offset {
            return self.truncate_epochs(offset);
        }
        let first = self.first_base_offset();
        if offset < first {
            self.note_cut_of_missing(self.log_start_offset..offset);
            // If the first segments are missing, a later start would count their records as deleted.
            return self.truncate_fully_and_start_at(offset.min(self.log_start_offset));
        }
        let index = self.segment_of(offset);
        let segment = Arc::clone(&self.segments[index]);
        // If one of these fails, nothing has changed yet.
        self.cancel_swap_from(offset)?;
        let cut = self
            .find_intact_cut(&segment, offset)
            .map_err(|error| self.dir_state.on_read_error(error))?;
        self.leave_journal()?;
        self.note_cut_of_missing(cut.end_offset..offset);
        self.fence_truncation(cut)?;
        let result = self.cut_at(index, &segment, &cut);
        result.map_err(|error| self.on_failed_truncation(error))
    }

    /// After half a truncation, only opening the log again can show its state.
    pub(super) fn on_failed_truncation(&mut self, error: Error) -> Error {
        let error = self.dir_state.on_error(error);
        self.is_half_truncated = true;
        let offline = self.go_offline(format!("truncation failed: {error}"));
        if error.is_offline() { error } else { offline }
    }

    /// Removes epochs without records that start at or after `offset`. Elections without a write leave them at the end
    /// of the log (KAFKA-10706).
    pub(super) fn truncate_epochs(&mut self, offset: Offset) -> Result<(), Error> {
        let mut epochs = self.epochs.clone();
        if epochs.truncate_end(offset) {
            self.set_epochs(epochs)?;
        }
        Ok(())
    }

    /// The index of the segment that contains the offset.
    pub(super) fn segment_of(&self, offset: Offset) -> usize {
        self.segments
            .partition_point(|s| s.base_offset() <= offset)
            .saturating_sub(1)
    }

    fn cut_at(
        &mut self,
        index: usize,
        segment: &Arc<LogSegment>,
        cut: &SegmentEntry,
    ) -> Result<(), Error> {
        let end = cut.end_offset;
        self.remove_segment_files_from(index + 1)?;
        self.change_segments(|segments| segments.truncate(index + 1));
        self.cut_segment(segment, cut)?;
        self.log_end_offset = end;
        self.log_start_offset = self.log_start_offset.min(end);
        self.gaps_end = self.gaps_end.min(end);
        self.damage.truncate(end);
        let mut epochs = self.epochs.clone();
        epochs.truncate_end(end);
        self.set_epochs(epochs)?;
        self.load_producers()?;
        self.vouch_for_aborts(end);
        self.flush()
    }

    /// Removes the files of whole segments, the last one first. The segments stay in the log, marked as changed, so that it
    /// has an active segment even if the caller fails to replace them.
    pub(super) fn remove_segment_files_from(&mut self, index: usize) -> Result<(), Error> {
        let dropped: Vec<_> = self.segments.iter().skip(index).cloned().collect();
        for segment in dropped.iter().rev() {
            segment.mark_changed();
            self.remove_segment_files(segment.base_offset())?;
        }
        if dropped.is_empty() {
            return Ok(());
        }
        self.sync_names()
    }

    /// Truncates the segment's file, and replaces the segment by one over the shorter file.
    fn cut_segment(&mut self, old: &Arc<LogSegment>, cut: &SegmentEntry) -> Result<(), Error> {
        let path = old.path(LogFileKind::Log);
        let (offsets, times) = kept_entries(old, cut)?;
        old.mark_changed();
        let file = old.file().map_err(|e| Error::io(&path, e))?;
        file.set_len(cut.size_bytes)
            .map_err(|e| Error::io(&path, e))?;
        let base = old.base_offset();
        let mut indexes = SegmentIndexes::of_files(self.disk(), old.dir(), base, 0, 0);
        indexes
            .times
            .replace(&times)
            .map_err(|e| Error::io(&path, e))?;
        indexes
            .offsets
            .replace(&offsets)
            .map_err(|e| Error::io(&path, e))?;
        let now_ms = self.now_ms();
        let segment = LogSegment::new(
            self.disk(),
            old.dir(),
            *cut,
            cut.size_bytes,
            now_ms,
            indexes,
        );
        let is_complete = segment.inherit_aborts(old, cut.end_offset);
        self.aborts.doubted_below = match is_complete {
            true => self.aborts.doubted_below.min(cut.end_offset),
            false => cut.end_offset,
        };

        let segment = Arc::new(segment);
        segment.sync()?;
        self.start_active(base, now_ms);
        self.active.builder = resume(&segment, &offsets, &times, self.config.index_interval_bytes)?;
        self.change_segments(|segments| {
            segments.pop();
            segments.push(segment);
        });
        if old.has_abort_index() {
            self.on_aborts_changed();
        }
        Ok(())
    }
}

impl Log {
    /// The truncation removes these offsets although they are to be kept. If the log lacks them, it forgets that they exist.
    fn note_cut_of_missing(&mut self, offsets: Range<Offset>) {
        if self.missing().overlaps(&offsets) {
            self.mark_end_unknown();
        }
    }

    /// Makes durable that only the `kept` part of a segment, and the segments before it, have to exist.
    fn fence_truncation(&mut self, kept: SegmentEntry) -> Result<(), Error> {
        self.on_truncation(kept.end_offset);
        if (kept.base_offset, kept.size_bytes) <= (self.synced.base_offset, self.synced.size_bytes)
        {
            (self.synced, self.recovery_point) = (kept, kept.end_offset);
        }
        // After a kill, the rest counts as unsynced, and may have gaps. A start that finds a shorter log syncs it.
        self.gaps_end = self.log_end_offset;
        let mut description = self.describe();
        if kept.end_offset < self.log_start_offset {
            // The log began within the first batch that is removed, and now begins with it.
            description.state.log_start_offset = kept.end_offset;
            if let Some((_, start)) = description.epochs.first_mut() {
                *start = kept.end_offset;
            }
        }
        self.write_fence(&description)
    }

    /// Outdates the flushes and compactions that are under way, and the offsets beyond `end`.
    pub(super) fn on_truncation(&mut self, end: Offset) {
        self.truncation_count += 1;
        self.high_watermark = self.high_watermark.min(end);
        self.leader_epochs.clear();
        self.lower_clean_offset(end);
        // Kafka's checkpoints must not stay beyond the log, or Kafka and version 0.5.0 would take it for corrupt.
        self.dir_state.request_checkpoint();
        self.note_chores();
    }
}

/// Describes what remains of a segment without the batches that reach `offset`. The log then ends where the batch before it ends, even if compaction
/// has left a gap after that: recovery finds the same end, and replicas can copy it.
pub(super) fn find_cut(segment: &LogSegment, offset: Offset) -> Result<SegmentEntry, Error> {
    let (entry, base) = (segment.entry(), segment.base_offset());
    let mut kept = SegmentEntry::empty(base);
    // Even the first header may be unreadable.
    if offset <= base {
        return Ok(kept);
    }
    let mut scan = segment.scan_near(offset - 1)?;
    // A scan that ends at the offset never reads the header there, which may be damaged.
    while scan.next_offset() < offset
        && let Some(scanned) = scan.next().map_err(|stop| segment.corrupt(stop))?
        && scanned.header.next_offset() <= offset
    {
        kept = SegmentEntry {
            end_offset: scanned.header.next_offset(),
            size_bytes: scanned.end(),
            max_timestamp: None,
            last_crc: Some(scanned.header.crc),
            ..entry
        };
    }
    if kept.has_gaps() {
        kept = SegmentEntry {
            is_damaged: entry.is_damaged,
            ..segment.scan_entry(kept.size_bytes, |_| true)?
        };
    }
    Ok(kept)
}

/// The index entries of the batches that are kept.
fn kept_entries(
    segment: &LogSegment,
    cut: &SegmentEntry,
) -> Result<(Vec<OffsetEntry>, Vec<TimeEntry>), Error> {
    let path = segment.path(LogFileKind::OffsetIndex);
    let indexes = segment.indexes.read();
    let mut offsets = or_no_entry(indexes.offsets.load()).map_err(|e| Error::io(&path, e))?;
    let mut times = or_no_entry(indexes.times.load()).map_err(|e| Error::io(&path, e))?;
    offsets.retain(|entry| u64::try_from(entry.position).is_ok_and(|p| p < cut.size_bytes));
    if let Some(last) = offsets.last()
        && !segment.points_to_batch(last)?
    {
        offsets.clear();
    }
    // Later timestamps are found again by scanning from the last offset entry on.
    let last = offsets.last().map_or(-1, |entry| entry.relative_offset);
    times.retain(|entry| entry.relative_offset <= last);
    Ok((offsets, times))
}

/// An index builder that has processed the whole segment.
fn resume(
    segment: &LogSegment,
    offsets: &[OffsetEntry],
    times: &[TimeEntry],
    interval_bytes: u64,
) -> Result<IndexBuilder, Error> {
    let builder = IndexBuilder::new(segment.base_offset(), interval_bytes);
    let mut builder = builder.resume(times.last().copied());
    let position = offsets
        .last()
        .map_or(0, |entry| u64::try_from(entry.position).unwrap_or(0));
    let scan = segment.scan(position, segment.base_offset());
    let mut scan = scan.map_err(|e| segment.corrupt(e.into()))?;
    loop {
        match scan.next() {
            // The entries exist already, or would come a little later. An index may have fewer entries.
            Ok(Some(scanned)) => _ = builder.on_batch(scanned.position, &scanned.header),
            Ok(None) => return Ok(builder),
            Err(ScanStopReason::Bad { .. }) => {
                segment.damage.mark_found();
                return Ok(builder);
            }
            Err(stop) => return Err(segment.corrupt(stop)),
        }
    }
}
