//! Puts a rebuilt segment into its log. What a start needs in order to use it is durable before the swap.

use std::ops::ControlFlow;
use std::sync::Arc;

use types::{LeaderEpoch, Offset};

use super::rebuilt_segment::RebuiltSegment;
use crate::cleaner_throttler::{CleanerThrottler, CleaningAborted};
use crate::epochs::LeaderEpochCache;
use crate::files::SMALL_FILE_BYTES_MAX;
use crate::files::names::LogFileKind;
use crate::log::SegmentGroup;
use crate::segment::LogSegment;
use crate::segment::abort_index::AbortIndexDigest;
use crate::{AbortedTransaction, Log, decode_aborts};

impl RebuiltSegment<'_> {
    /// Syncs the files and swaps them in. Holds the log's lock for a sync of the manifest, and one of its folder.
    pub(super) fn install(mut self) -> Result<(), CleaningAborted> {
        self.close_gap()?;
        let mut writer = self.writer.take().ok_or(CleaningAborted::Changed)?;
        let (target, base) = (&self.target, self.target.base_offset);
        let kept_aborts = self.unchanged_aborts();
        let keeps_aborts = kept_aborts.is_some();
        writer.aborts = kept_aborts.unwrap_or_default();

        let mut log = self.log.lock();
        log.check_repair_target(target)?;
        // The old segment, or the one after the gap, determines the age.
        let like = log
            .segments
            .iter()
            .find(|segment| segment.base_offset() >= base);
        let like = Arc::clone(like.ok_or(CleaningAborted::Changed)?);
        let create_aborts = || log.create_cleaned_file(base, LogFileKind::TransactionIndex);
        let aborts_file = log.aborts.is_kept.then(create_aborts).transpose()?;
        log.add_epochs(&self.epochs)?;
        self.abandoned
            .iter()
            .for_each(|offsets| log.damage.lost.insert(offsets.clone()));
        // Recovery must never scan a segment that was swapped in.
        let flush = log.begin_flush()?;
        drop(log);
        if let Some(job) = flush {
            let result = job.run();
            self.log.lock().finish_flush(job, result)?;
        }
        let synced = writer.finish(
            aborts_file.as_ref(),
            like.modified_ms(),
            &mut CleanerThrottler::new(&mut |_| ControlFlow::Continue(())),
        )?;

        let mut log = self.log.lock();
        synced.map_err(|error| {
            log.dir_state
                .fail(format!("fsync of a repaired segment failed: {error}"))
        })?;
        log.check_repair_target(target)?;

        if log.may_be_compacted() {
            // The source may have removed markers.
            log.remove_snapshots_up_to(target.end_offset - 1)?;
        }
        if !keeps_aborts {
            let end = log.log_end_offset;
            log.doubt_aborts_below(end);
        }
        log.announce_swap(target, writer.entry)?.sync_manifest()?;
        log.swap_repaired(
            target,
            writer.into_segment(target, &like),
            aborts_file.is_some(),
        )?;
        for offsets in &self.covered {
            log.damage.lost.remove(offsets.clone());
            log.damage.accepted.remove(offsets.clone());
        }
        log.record();
        tracing::info!(partition = %log.topic_partition, offsets = ?self.covered, "repaired a segment");
        // Otherwise a start would take the offsets for missing again, when their source may be gone.
        let dir_state = log.dir_state.clone();
        drop(log);
        Ok(dir_state.sync_manifest()?)
    }

    /// The old segment's aborted transactions, if its index is intact and the new segment has the same batches. Otherwise
    /// the first read that needs the index scans the whole log.
    fn unchanged_aborts(&self) -> Option<Vec<AbortedTransaction>> {
        let old = self.target.segments.first()?;
        let log = self.log.lock();
        let has_gap = log
            .lost()
            .overlaps(&(old.base_offset()..self.target.end_offset));
        // A scan that is due may complete the old index before the swap.
        let is_doubted = log.aborts.doubted_below > old.base_offset();
        if has_gap || is_doubted || log.may_be_compacted() || self.abandoned.is_some() {
            return None;
        }
        drop(log);
        self.intact_aborts()
    }

    /// The old segment's aborted transactions, if its index is intact.
    pub(super) fn intact_aborts(&self) -> Option<Vec<AbortedTransaction>> {
        let old = self.target.segments.first()?;
        let bytes = old.disk().read(
            &old.path(LogFileKind::TransactionIndex),
            SMALL_FILE_BYTES_MAX,
        );
        let (entries, _) = decode_aborts(&bytes.unwrap_or_default());
        (AbortIndexDigest::of(&entries) == old.tally_of_aborts()).then_some(entries)
    }
}

impl Log {
    fn check_repair_target(&self, target: &SegmentGroup) -> Result<(), CleaningAborted> {
        let is_outdated = self.is_offline()
            || self.is_cleaning_outdated()
            || target.end_offset <= self.log_start_offset;
        if is_outdated {
            Err(CleaningAborted::Changed)
        } else {
            Ok(())
        }
    }

    /// Adds the epochs that began in a gap.
    fn add_epochs(&mut self, found: &[(LeaderEpoch, Offset)]) -> Result<(), CleaningAborted> {
        let mut entries = [self.epochs.entries(), found].concat();
        entries.sort_unstable();
        let mut epochs = LeaderEpochCache::default();
        for (epoch, start) in entries.into_iter().filter(|(epoch, _)| epoch.is_known()) {
            epochs.assign(epoch, start);
        }
        epochs.truncate_start(self.log_start_offset);
        if epochs != self.epochs {
            self.set_epochs(epochs)?;
        }
        Ok(())
    }

    fn swap_repaired(
        &mut self,
        target: &SegmentGroup,
        segment: LogSegment,
        has_aborts_file: bool,
    ) -> Result<(), CleaningAborted> {
        if !self.commit_cleaned(target, has_aborts_file)? {
            return Err(CleaningAborted::Changed);
        }
        self.sync_names()?;
        // Scans and copies of the log that are under way have missed the new batches.
        self.truncation_count += 1;
        self.aborts.failed_scan = None;
        let is_swapped = self.finish_swap(target, segment, self.now_ms())?;
        is_swapped.then_some(()).ok_or(CleaningAborted::Changed)
    }
}
