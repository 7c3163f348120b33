//! Rewrites one group of segments without the records and markers that go, and puts the result into the log.

use std::io;

use protocol::records::{Batch, BatchHeader, ControlRecord, empty_batch, header_for_producer};
use types::{LeaderEpoch, Offset, ProducerIdAndEpoch, TimestampMs};

use super::MarkerFate;
use super::batches::SegmentBatches;
use super::round::{CleanerWorker, bad};
use super::rules::CleaningRound;
use crate::Error;
use crate::cleaner_throttler::{CleanerThrottler, CleaningAborted};
use crate::disk::is_short_of_resources;
use crate::files::names::LogFileKind;
use crate::log::{CleanedSegment, SegmentGroup};
use crate::producers::LastBatches;
use crate::segment::LogSegment;

impl CleanerWorker<'_> {
    pub(super) fn clean_group(
        &mut self,
        group: &SegmentGroup,
        round: &CleaningRound,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        let result = self.try_group(group, round, throttler);
        if result.is_err() {
            self.log.lock().discard_cleaned(group.base_offset);
        }
        result
    }

    fn try_group(
        &mut self,
        group: &SegmentGroup,
        round: &CleaningRound,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        let mut task = Task {
            last_dropped_marker: None,
            last_batches: self.log.lock().last_batches_of_producers(),
            cleaned: CleanedSegment::new(group, &self.view.config, self.io_buffer_bytes),
            group,
            round,
        };
        if !task.cleaned.is_unchanged() {
            self.change(&mut task, throttler)?;
        }
        let last = group.segments.iter().rposition(|s| !s.is_empty());
        let epoch_before = self.log.lock().epoch_at(group.base_offset - 1);
        // No other epoch ends where epoch 0 begins.
        let mut epoch = epoch_before.max(LeaderEpoch(0));
        for (i, segment) in group.segments.iter().enumerate() {
            let base = segment.base_offset();
            let mut batches = SegmentBatches::new(segment, 0, base, self.io_buffer_bytes)?;
            while let Some(batch) = batches.next(throttler)? {
                self.report.read_bytes += batch.bytes.len() as u64;
                let is_last = Some(i) == last && batches.position() >= segment.size_bytes();
                let begins_epoch = batch.header.partition_leader_epoch > epoch;
                epoch = epoch.max(batch.header.partition_leader_epoch);
                let must_stay =
                    is_last || begins_epoch || task.last_batches.contains(&batch.header);
                match batch.header.is_control() {
                    true => self.clean_marker(&mut task, &batches, &batch, must_stay, throttler)?,
                    false => self.clean_batch(&mut task, &batches, &batch, must_stay, throttler)?,
                }
            }
        }
        let before: u64 = group.segments.iter().map(|s| s.size_bytes()).sum();
        self.report.before_bytes += before;
        self.report.after_bytes += task.cleaned.size_bytes();
        if task.cleaned.is_unchanged() {
            return Ok(());
        }
        self.swap(task, throttler)
    }

    /// `must_stay`: the batch is the last one of its group or of its producer, or the first one of its leader epoch.
    fn clean_batch(
        &mut self,
        task: &mut Task<'_>,
        batches: &SegmentBatches,
        batch: &Batch,
        must_stay: bool,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        let (header, round) = (&batch.header, task.round);
        if header.base_offset >= round.end_offset {
            return task.cleaned.put(header, &batch.bytes, throttler);
        }
        if self.outcomes.is_aborted(header)? && header.record_count > 0 {
            self.report.dropped_count += u64::try_from(header.record_count).unwrap_or(0);
            return self.drop_records(task, header, must_stay, throttler);
        }
        let (mut keyless_count, mut has_waiting) = (0, false);
        let selected = self.filter.select(batch, |record| {
            let keeps = round.keeps(header, &record);
            has_waiting |= keeps && round.waits(&record);
            keyless_count += u64::from(!keeps && record.key.is_none());
            keeps
        });
        let selected = selected.map_err(|e| bad(batches, batch, &e.to_string()))?;
        self.report.dropped_count += u64::from(selected.dropped_count);
        self.report.keyless_count += keyless_count;
        let horizon = round.new_horizon(header).filter(|_| has_waiting);
        // A batch without records opens no transaction on a replica that copies it.
        let committed = (header.is_transactional() && selected.kept_count > 0)
            .then(|| without_transaction(batch));
        if committed.is_some() {
            self.change(task, throttler)?;
        }
        let batch = committed.as_ref().unwrap_or(batch);
        if selected.dropped_count == 0
            && horizon.is_none()
            && (selected.kept_count > 0 || must_stay)
        {
            return task.cleaned.put(&batch.header, &batch.bytes, throttler);
        }
        if selected.kept_count == 0 {
            return self.drop_records(task, header, must_stay, throttler);
        }
        self.put_selected(task, batches, batch, horizon, throttler)
    }

    /// Writes the batch with the records that the filter has selected.
    fn put_selected(
        &mut self,
        task: &mut Task<'_>,
        batches: &SegmentBatches,
        batch: &Batch,
        horizon: Option<TimestampMs>,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        self.change(task, throttler)?;
        let rewritten = self.filter.rewrite(batch, horizon);
        let (header, bytes) = rewritten.map_err(|e| bad(batches, batch, &e.to_string()))?;
        task.cleaned.put(&header, bytes, throttler)
    }

    fn drop_records(
        &self,
        task: &mut Task<'_>,
        header: &BatchHeader,
        must_stay: bool,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        self.change(task, throttler)?;
        if !must_stay {
            return Ok(());
        }
        let (header, bytes) = empty_batch(header);
        task.cleaned.put(&header, &bytes, throttler)
    }

    /// A marker that must stay keeps its record, which has the coordinator's epoch. Kafka leaves an empty batch.
    fn clean_marker(
        &mut self,
        task: &mut Task<'_>,
        batches: &SegmentBatches,
        batch: &Batch,
        must_stay: bool,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        let (header, round) = (&batch.header, task.round);
        // Kafka and version 0.5.0 leave committed batches transactional, so a replica that they have compacted needs a
        // further round before its clean offset says anything about markers.
        let is_needed_elsewhere = header.base_offset >= round.common_clean_offset
            || round.common_clean_offset < self.view.first_dirty_offset;
        let is_kept = header.base_offset >= round.end_offset || is_needed_elsewhere;
        let fate = match batch.control_record() {
            Ok(Some(ControlRecord::EndTxn(_))) if !is_kept => {
                self.outcomes.on_marker(header, round.now_ms)
            }
            Ok(None) if !is_kept => MarkerFate::Expired,
            _ => MarkerFate::Needed,
        };
        match (fate, round.new_horizon(header)) {
            (MarkerFate::Needed, _) => {
                let aborted = self.outcomes.aborted_by(header)?;
                task.cleaned.aborts.extend(aborted);
            }
            (MarkerFate::Spent, Some(horizon)) => {
                let selected = self.filter.select(batch, |_| true);
                selected.map_err(|e| bad(batches, batch, &e.to_string()))?;
                return self.put_selected(task, batches, batch, Some(horizon), throttler);
            }
            (MarkerFate::Expired, _) if !must_stay => {
                task.last_dropped_marker = Some(header.last_offset());
                return self.change(task, throttler);
            }
            (MarkerFate::Spent | MarkerFate::Expired, _) => {}
        }
        task.cleaned.put(header, &batch.bytes, throttler)
    }

    /// Called before the first change to the group: creates the files of the new segment.
    fn change(
        &self,
        task: &mut Task<'_>,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        if task.cleaned.files().is_some() {
            return Ok(());
        }
        let base = task.group.base_offset;
        let files = self.log.lock().create_cleaned(base);
        task.cleaned
            .change(files.map_err(gone_if_offline)?, throttler)
    }

    fn swap(
        &self,
        mut task: Task<'_>,
        throttler: &mut CleanerThrottler<'_>,
    ) -> Result<(), CleaningAborted> {
        let group = task.group;
        let Some(newest) = group.segments.last() else {
            return Ok(());
        };
        // An empty file replaces the old one too, also in a swap that the next start has to finish.
        let has_transactions = group.segments.iter().any(|it| it.has_abort_index());
        let create = || {
            let log = self.log.lock();
            log.create_cleaned_file(group.base_offset, LogFileKind::TransactionIndex)
        };
        let aborts_file = has_transactions.then(create).transpose();
        let aborts_file = aborts_file.map_err(gone_if_offline)?;
        let synced =
            (task.cleaned).finish(aborts_file.as_ref(), newest.modified_ms(), throttler)?;
        synced.map_err(|e| self.on_failed_sync(newest, e))?;
        if let Some(offset) = task.last_dropped_marker {
            let removed = self.log.lock().remove_snapshots_up_to(offset);
            removed.map_err(gone_if_offline)?;
        }
        let announced = self.log.lock().announce_swap(group, task.cleaned.entry);
        announced
            .and_then(|dir_state| dir_state.sync_manifest())
            .map_err(gone_if_offline)?;
        let committed = self.log.lock().commit_cleaned(group, has_transactions);
        if !committed.map_err(gone_if_offline)? {
            return Err(CleaningAborted::Changed);
        }
        let synced = newest.disk().sync_dir(newest.dir());
        synced.map_err(|e| self.on_failed_sync(newest, e))?;
        let segment = task.cleaned.into_segment(group, newest);
        let mut log = self.log.lock();
        let is_swapped = log.finish_swap(group, segment, task.round.now_ms);
        let is_swapped = is_swapped.map_err(gone_if_offline)?;
        is_swapped.then_some(()).ok_or(CleaningAborted::Changed)
    }

    /// A failed fsync is never repeated: it takes the directory offline, unless the file could not even be opened.
    fn on_failed_sync(&self, segment: &LogSegment, error: io::Error) -> CleaningAborted {
        let log = self.log.lock();
        if log.is_offline() {
            return CleaningAborted::Changed;
        }
        if is_short_of_resources(&error) {
            return Error::io(segment.dir(), error).into();
        }
        let reason = format!("fsync of a compacted segment failed: {error}");
        log.dir_state().fail(reason).into()
    }
}

/// The state of a group while it is rewritten.
struct Task<'a> {
    group: &'a SegmentGroup,
    round: &'a CleaningRound,
    last_dropped_marker: Option<Offset>,
    last_batches: LastBatches,
    cleaned: CleanedSegment,
}

/// The batch of a committed transaction as an ordinary one, which needs no marker.
fn without_transaction(batch: &Batch) -> Batch {
    let mut header = batch.header;
    let producer = ProducerIdAndEpoch {
        id: header.producer_id,
        epoch: header.producer_epoch,
    };
    header.set_transactional(false);
    header.crc = header_for_producer(batch, producer, header.base_sequence).crc;
    let bytes = [&header.encode()[..], &batch.payload()].concat().into();
    Batch { header, bytes }
}

/// If the log was closed or deleted, or went offline and reported that itself, this round just ends.
fn gone_if_offline(error: Error) -> CleaningAborted {
    if error.is_offline() {
        return CleaningAborted::Changed;
    }
    error.into()
}
