//! Truncates a log to an offset.
//!
//! Order: the lowered recovery point is durable before anything is truncated, so that after a crash the missing records
//! do not count as damage. Whole segments are removed from the end backwards. So at every moment the log on disk is a
//! prefix of what it was.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use types::Offset;

use super::Log;
use super::lowered_offsets::{self, LoweredOffsets};
use crate::Error;
use crate::files::names::LogFileKind;
use crate::segment::index::{OffsetEntry, TimeEntry};
use crate::segment::{IndexBuilder, LogSegment, SegmentIndexes};

/// Where to truncate a segment.
pub(super) struct CutPosition {
    pub(super) position: u64,
    /// The end offset of the last batch that is kept. Exclusive.
    pub(super) end_offset: Offset,
}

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
        self.lower_recovery_point(cut.end_offset, cut.end_offset < self.log_start_offset)
            .map_err(|error| self.dir_state.on_error(error))?;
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
        cut: &CutPosition,
    ) -> Result<(), Error> {
        if index + 1 < self.segments.len() {
            // The limit must cover a closed segment before that becomes the active one.
            self.update_gap_limit(self.segments[index + 1].base_offset())?;
        }
        self.remove_segment_files_from(index + 1)?;
        self.change_segments(|segments| segments.truncate(index + 1));
        self.cut_segment(segment, cut)?;
        self.log_end_offset = cut.end_offset;
        self.log_start_offset = self.log_start_offset.min(cut.end_offset);
        // A limit beyond the log would hide a raised offset in its last batch.
        self.update_gap_limit(0)?;
        let mut epochs = self.epochs.clone();
        epochs.truncate_end(cut.end_offset);
        self.set_epochs(epochs)?;
        self.load_producers()?;
        self.vouch_for_aborts(cut.end_offset)?;
        self.flush()?;
        self.cut_missing(cut.end_offset);
        Ok(())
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
    fn cut_segment(&mut self, old: &Arc<LogSegment>, cut: &CutPosition) -> Result<(), Error> {
        let path = old.path(LogFileKind::Log);
        let (offsets, times) = kept_entries(old, cut)?;
        old.mark_changed();
        let file = old.file().map_err(|e| Error::io(&path, e))?;
        file.set_len(cut.position)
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
        let segment = LogSegment::new(self.disk(), old.dir(), base, cut.position, now_ms, indexes);
        let is_complete = segment.inherit_aborts(old, cut.end_offset);
        self.aborts.doubted_below = match is_complete {
            true => self.aborts.doubted_below.min(cut.end_offset),
            false => cut.end_offset,
        };
        if old.damage.is_found() && cut.position > 0 {
            segment.damage.mark_found();
        }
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

/// The recovery point and the log start offset, until the checkpoints have them.
impl Log {
    /// Writes the new limit durably before a truncation. The directory's checkpoints still have the old recovery point
    /// and log start offset, and if this process is killed before the truncation is synced, the next one has to sync
    /// it. `lowers_log_start` is set if the log is truncated to below its start.
    pub(super) fn lower_recovery_point(
        &mut self,
        offset: Offset,
        lowers_log_start: bool,
    ) -> Result<(), Error> {
        self.truncation_count += 1;
        self.lower_clean_offset(offset);
        // Records appended since an earlier truncation may not be durable.
        let recovery_point = self.recovery_point.min(offset);
        // The checkpoint may still have a log start offset from before an earlier truncation.
        let earlier = self.lowered.filter(|earlier| earlier.lowers_log_start);
        self.write_lowered(LoweredOffsets {
            recovery_point: earlier
                .map_or(recovery_point, |it| it.recovery_point.min(recovery_point)),
            lowers_log_start: lowers_log_start || earlier.is_some(),
        })?;
        self.recovery_point = recovery_point;
        Ok(())
    }

    fn write_lowered(&mut self, lowered: LoweredOffsets) -> Result<(), Error> {
        lowered.write(self.disk(), &self.dir)?;
        self.lowered = Some(lowered);
        Ok(())
    }

    /// The number of the last truncation, if the checkpoints do not have its offsets yet.
    pub(crate) fn unrecorded_cut(&self) -> Option<u64> {
        self.lowered.map(|_| self.truncation_count)
    }

    /// The same, if that truncation concerns the log start offset.
    pub(crate) fn unrecorded_cut_of_start(&self) -> Option<u64> {
        let lowered = self.lowered.filter(|lowered| lowered.lowers_log_start);
        lowered.map(|_| self.truncation_count)
    }

    /// Called after the checkpoint of log start offsets was written with this truncation. From now on the checkpoint
    /// counts, because records may be deleted after it, and must not come back.
    ///
    /// # Errors
    /// If the disk returns an error.
    pub(crate) fn on_log_start_recorded(&mut self, cut: u64) -> Result<(), Error> {
        let Some(lowered) = self.lowered_by(cut) else {
            return Ok(());
        };
        let written = self.write_lowered(LoweredOffsets {
            lowers_log_start: false,
            ..lowered
        });
        written.map_err(|error| self.dir_state.on_error(error))
    }

    /// Called after all checkpoints were written with this truncation. Removes the file.
    pub(crate) fn on_cut_recorded(&mut self, cut: u64) {
        if self.lowered_by(cut).is_none() {
            return;
        }
        let path = self.dir.join(lowered_offsets::NAME);
        // If the file stays, the next recovery only reads more than necessary.
        match self.disk().remove(&path) {
            Ok(()) => self.lowered = None,
            Err(error) => {
                tracing::warn!(
                    path = %path.display(),
                    %error,
                    "cannot remove a file after truncation"
                );
            }
        }
    }

    /// The limit of this truncation. `None` if there was another truncation since, or if the log was deleted: another
    /// log may have a file of the same name by now.
    fn lowered_by(&self, cut: u64) -> Option<LoweredOffsets> {
        let is_current = cut == self.truncation_count && !self.is_retired.load(Ordering::Acquire);
        self.lowered.filter(|_| is_current)
    }
}

/// Finds the first batch that reaches `offset`. The log then ends where the batch before it ends, even if compaction
/// has left a gap after that: recovery finds the same end, and replicas can copy it.
pub(super) fn find_cut(segment: &LogSegment, offset: Offset) -> Result<CutPosition, Error> {
    if segment.damage.is_found() && offset <= segment.base_offset() {
        // Even the first header may be unreadable.
        return Ok(CutPosition {
            position: 0,
            end_offset: segment.base_offset(),
        });
    }
    let mut scan = segment.scan_near(offset.saturating_sub(1))?;
    let mut end_offset = segment.base_offset();
    loop {
        match scan.next().map_err(|stop| segment.corrupt(stop))? {
            Some(scanned) if scanned.header.next_offset() <= offset => {
                end_offset = scanned.header.next_offset();
            }
            Some(scanned) => {
                return Ok(CutPosition {
                    position: scanned.position,
                    end_offset,
                });
            }
            None => {
                return Ok(CutPosition {
                    position: segment.size_bytes(),
                    end_offset,
                });
            }
        }
    }
}

/// The index entries of the batches that are kept.
fn kept_entries(
    segment: &LogSegment,
    cut: &CutPosition,
) -> Result<(Vec<OffsetEntry>, Vec<TimeEntry>), Error> {
    let path = segment.path(LogFileKind::OffsetIndex);
    let indexes = segment.indexes.read();
    let mut offsets = indexes.offsets.load().map_err(|e| Error::io(&path, e))?;
    let mut times = indexes.times.load().map_err(|e| Error::io(&path, e))?;
    offsets.retain(|entry| u64::try_from(entry.position).is_ok_and(|p| p < cut.position));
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
    while let Some(scanned) = scan.next().map_err(|stop| segment.corrupt(stop))? {
        // The entries exist already, or would come a little later. An index may have fewer entries.
        let _entries = builder.on_batch(scanned.position, &scanned.header);
    }
    Ok(builder)
}
