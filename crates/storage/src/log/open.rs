//! Opens a log: finds its segments and its end, and reads its caches.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use types::{Offset, TopicId};

use super::cleaning::LogCleaningState;
use super::epochs_load::EpochsSeen;
use super::known_segments::{KnownSegments, MissingRanges};
use super::listing::{ListedSegment, LogFolderListing, check_topic_id, replace_topic_id};
use super::lowered_offsets::LoweredOffsets;
use super::recovery::{self, RecoveryRules, ScanResult};
use super::{
    AbortIndexState, Active, EpochsFile, LastShutdown, Log, LogDeps, LogOpenOptions,
    RecoveryReport, Syncing, Unsynced,
};
use crate::Error;
use crate::dir_state::DirState;
use crate::disk::{Disk, is_short_of_resources};
use crate::epochs::LeaderEpochCache;
use crate::files::names::{self, LogFileKind};
use crate::producer_limit::CountedProducers;
use crate::producers::ProducerStateManager;
use crate::removals::DelayedRemovals;
use crate::segment::LogSegment;

impl Log {
    /// Opens a log. If its folder does not exist, it is created, and becomes durable with the first records. After
    /// anything but [`LastShutdown::Clean`], the log is scanned from the recovery point on; an incomplete end is truncated
    /// and reported.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if data below the recovery point or in a sealed segment is damaged. Nothing is changed then.
    pub fn open(options: LogOpenOptions, deps: LogDeps) -> Result<(Self, RecoveryReport), Error> {
        let dir_state = DirState::new(
            options.dir.parent().unwrap_or(&options.dir),
            None,
            Arc::default(),
        );
        Self::open_in(options, deps, dir_state)
    }

    pub(crate) fn open_in(
        options: LogOpenOptions,
        deps: LogDeps,
        dir_state: DirState,
    ) -> Result<(Self, RecoveryReport), Error> {
        let disk = Arc::clone(&deps.disk);
        let is_new = create_dir(&disk, &options.dir)?;
        let topic_id = check_topic_id(&disk, &options.dir, options.topic_id)?;
        if let Some(topic_id) = topic_id.filter(|_| options.shutdown == LastShutdown::FailedSync) {
            replace_topic_id(&disk, &options.dir, topic_id)?;
        }
        let dir: Arc<Path> = options.dir.as_path().into();
        let (lowered, listing) = if is_new {
            (None, LogFolderListing::default())
        } else {
            let listing = LogFolderListing::read(&disk, &dir)?;
            let lowered = match listing.has_lowered {
                true => LoweredOffsets::read(&disk, &dir)?,
                false => None,
            };
            (lowered, listing)
        };
        let shutdown = options.shutdown;
        let recovery_point_max = lowered.map_or(Offset::MAX, |lowered| lowered.recovery_point);
        let lowered_start = lowered.filter(|lowered| lowered.lowers_log_start);
        let log_start_max = lowered_start.map_or(Offset::MAX, |lowered| lowered.recovery_point);
        let mut log = Self {
            log_start_offset: options.log_start_offset.min(log_start_max).max(0),
            recovery_point: options.recovery_point.min(recovery_point_max).max(0),
            topic_id,
            gap_limit: listing.gap_limit,
            snapshots: listing.snapshots.clone(),
            lowered,
            clean_offset_max: recovery_point_max,
            ..Self::blank(options, deps, dir_state)
        };
        if shutdown != LastShutdown::Clean {
            // The last process may have left file names and epochs in the page cache only.
            log.unsynced.names = !is_new;
            log.unsynced.epochs = listing.has_epochs;
        }
        let mut known = log.read_segment_list(&listing, shutdown)?;
        // A log that was restarted at another offset does not start where its checkpoint says.
        if shutdown.is_lossy() && lowered_start.is_none() {
            log.complete_unsynced_list(&mut known, &listing)?;
        }
        let mut report = RecoveryReport::default();
        let walked = log.open_segments(&listing, known.as_ref(), shutdown, &mut report)?;
        if is_new || shutdown != LastShutdown::Clean || log.log_end_offset == 0 {
            log.unsynced.folder = Some(log.dir_state.note_folder());
        }
        if is_new {
            log.unsynced.names = false;
        }
        log.open_epochs(&listing, &walked, shutdown)?;
        let is_vouched_beyond_end = log.recover_producers(&listing)?;
        log.remove_surplus_snapshots();
        log.find_missing(known)?;
        log.try_to_write_aborts();
        if is_vouched_beyond_end {
            log.vouch_for_aborts(log.log_end_offset)?;
            log.sync_names()?;
        }
        if lowered.is_some() && shutdown != LastShutdown::Clean {
            log.finish_truncation()?;
        }
        // Most logs stay idle. The others open their files again at the first append or read.
        log.close_files();
        if log.has_chores() {
            log.note_chores();
        }
        Ok((log, report))
    }

    /// A log without segments, which cannot be used yet.
    pub(super) fn blank(options: LogOpenOptions, deps: LogDeps, dir_state: DirState) -> Self {
        let created_ms = deps.clock.wall_ms();
        Self {
            dir: options.dir.into(),
            counted_producers: CountedProducers::new(dir_state.producer_limit()),
            has_new_producers: false,
            is_expiry_due: false,
            snapshot_due_bytes: 0,
            dir_state,
            topic_partition: options.topic_partition,
            topic_id: options.topic_id,
            config: options.config,
            segments: Arc::new([]),
            active: Active {
                created_ms,
                ..Active::default()
            },
            log_start_offset: 0,
            log_end_offset: 0,
            recovery_point: 0,
            gap_limit: None,
            epochs: LeaderEpochCache::default(),
            undurable_transaction: None,
            producers: ProducerStateManager::default(),
            markers_known_from: 0,
            aborts: AbortIndexState::default(),
            snapshots: BTreeSet::new(),
            unsynced: Unsynced::default(),
            syncing: Syncing::default(),
            is_noted: false,
            has_new_records: false,
            is_summarized: false,
            is_in_memory: false,
            epochs_file: EpochsFile::Current,
            truncation_count: 0,
            removals: DelayedRemovals::default(),
            lowered: None,
            offline: None,
            needs_reopening: false,
            is_half_truncated: false,
            is_retired: Arc::default(),
            cleaning: LogCleaningState::default(),
            clean_offset_max: Offset::MAX,
            missing: MissingRanges::default(),
            deps,
        }
    }

    /// Writes the topic id if the folder has none and the log is empty. That happens if the machine went down before
    /// the folder was synced.
    pub(crate) fn set_missing_topic_id(&mut self, topic_id: TopicId) -> Result<(), Error> {
        if self.topic_id.is_none() && self.log_end_offset == self.log_start_offset {
            self.topic_id = check_topic_id(&self.deps.disk, &self.dir, Some(topic_id))?;
        }
        Ok(())
    }

    /// A truncation may have been killed before its fsync. It is synced now, so that a power failure does not bring the
    /// truncated records back.
    fn finish_truncation(&mut self) -> Result<(), Error> {
        self.active_segment().sync()?;
        self.sync_names()
    }

    /// Finds the segments and the log's end. Returns the epochs of the batches that were read.
    fn open_segments(
        &mut self,
        listing: &LogFolderListing,
        known: Option<&KnownSegments>,
        shutdown: LastShutdown,
        report: &mut RecoveryReport,
    ) -> Result<EpochsSeen, Error> {
        let mut listed: Vec<_> = listing
            .segments
            .iter()
            .map(|(base, l)| (*base, *l))
            .collect();
        self.drop_below_log_start(&mut listed)?;
        let mut seen = EpochsSeen::default();
        let mut segments = Vec::new();
        for (i, (base, segment)) in listed.iter().enumerate() {
            let next_base = listed.get(i + 1).map(|(next, _)| *next);
            if next_base.is_some_and(|next| self.is_trusted(next, shutdown)) {
                let segment = self.open_trusted(*base, segment, report)?;
                if segment.indexes.read().has_unwritten() {
                    self.unsynced.sealed.push(Arc::clone(&segment));
                }
                segments.push(segment);
                continue;
            }
            // Missing segments explain the gap, and the segments behind it are sound.
            let is_missing = next_base
                .zip(known)
                .is_some_and(|(next, known)| known.has_between(*base, next));
            let rules = RecoveryRules {
                shutdown,
                recovery_point: self.recovery_point,
                interval_bytes: self.config.index_interval_bytes,
                next_base,
                // Segments that Raudal has compacted reach to the next one (see `compact`). So after a power failure a
                // gap shows lost records.
                may_have_gaps: (self.config.compact || is_missing) && !shutdown.is_lossy(),
                gap_limit: self.gap_limit.unwrap_or(Offset::MAX),
                cut_position: None,
            };
            let walked = self.walk(*base, segment, rules, report)?;
            seen.note(&walked);
            self.log_end_offset = walked.next_offset;
            self.active.builder = walked.builder;
            let segment = Arc::new(walked.segment);
            if shutdown != LastShutdown::Clean || segment.indexes.read().is_unsynced() {
                self.unsynced.sealed.push(Arc::clone(&segment));
            }
            segments.push(segment);
            if walked.is_cut {
                if next_base.is_some() && self.gap_limit.is_some() {
                    // The limit must cover a closed segment before that becomes the active one.
                    self.update_gap_limit(self.log_end_offset)?;
                }
                self.remove_after_cut(listed.get(i + 1..).unwrap_or_default(), report)?;
                break;
            }
        }
        self.segments = segments.into();
        let may_be_lost = shutdown.is_lossy() || report.cut_bytes > 0;
        self.finish_segments(known, may_be_lost)?;
        Ok(seen)
    }

    /// Whether a sealed segment that ends at `end` need not be read.
    fn is_trusted(&self, end: Offset, shutdown: LastShutdown) -> bool {
        shutdown == LastShutdown::Clean || end <= self.recovery_point
    }

    /// Removes segments below the log start offset, which were about to be deleted. A log start offset beyond the last
    /// segment's base offset is ignored until the log's end is known.
    fn drop_below_log_start(
        &mut self,
        listed: &mut Vec<(Offset, ListedSegment)>,
    ) -> Result<(), Error> {
        if listed
            .last()
            .is_none_or(|(base, _)| *base < self.log_start_offset)
        {
            return Ok(());
        }
        let first = listed.partition_point(|(base, _)| *base <= self.log_start_offset);
        for (base, _) in listed.drain(..first.saturating_sub(1)) {
            self.remove_segment_files(base)?;
        }
        Ok(())
    }

    fn open_trusted(
        &self,
        base: Offset,
        listed: &ListedSegment,
        report: &mut RecoveryReport,
    ) -> Result<Arc<LogSegment>, Error> {
        let segment = listed.to_segment(self.disk(), &self.dir, base);
        if !listed.has_plausible_indexes() {
            segment.rebuild_indexes(self.config.index_interval_bytes)?;
            report.rebuilt_indexes += 1;
        }
        Ok(Arc::new(segment))
    }

    fn walk(
        &self,
        base: Offset,
        listed: &ListedSegment,
        mut rules: RecoveryRules,
        report: &mut RecoveryReport,
    ) -> Result<ScanResult, Error> {
        let result = recovery::walk(self.disk(), &self.dir, base, listed, &rules, report);
        match result {
            // The clean-shutdown marker was wrong: the log was not closed cleanly.
            Err(Error::Corrupt { reason, .. }) if rules.shutdown == LastShutdown::Clean => {
                tracing::warn!(partition = %self.topic_partition, reason, "not closed cleanly");
                rules.shutdown = LastShutdown::Unclean;
                recovery::walk(self.disk(), &self.dir, base, listed, &rules, report)
            }
            result => result,
        }
    }

    /// Removes the segments behind a truncation, because they no longer continue the log.
    fn remove_after_cut(
        &mut self,
        listed: &[(Offset, ListedSegment)],
        report: &mut RecoveryReport,
    ) -> Result<(), Error> {
        for (base, segment) in listed.iter().rev() {
            tracing::warn!(
                partition = %self.topic_partition,
                base,
                "removing a segment beyond the truncation point"
            );
            self.remove_segment_files(*base)?;
            report.cut_bytes += segment.size_bytes;
        }
        self.sync_names()
    }

    fn finish_segments(
        &mut self,
        known: Option<&KnownSegments>,
        may_be_lost: bool,
    ) -> Result<(), Error> {
        let Some(first) = self.segments.first().map(|segment| segment.base_offset()) else {
            // A truncation that was killed half-way does not get here, because it has lowered the recovery point first.
            if self.recovery_point > self.log_start_offset {
                return Err(self.segments_gone());
            }
            return self.start_empty(self.log_start_offset);
        };
        // Missing first segments were not deleted, so the log still starts where they did: see `missing`.
        let lost = known.and_then(|known| known.first_before(first));
        self.log_start_offset = self.log_start_offset.max(lost.unwrap_or(first));
        let base = self.active_segment().base_offset();
        self.log_end_offset = self.log_end_offset.max(base);
        if self.log_start_offset > self.log_end_offset {
            if !may_be_lost {
                return Err(self.start_beyond_end());
            }
            // The lost records had been deleted already.
            let start = self.log_start_offset;
            for segment in Arc::clone(&self.segments).iter().rev() {
                self.remove_segment_files(segment.base_offset())?;
            }
            self.start_empty(start)?;
            // The recovery point is beyond the old segments now, so a power failure must not bring them back.
            return self.sync_names();
        }
        Ok(())
    }

    fn segments_gone(&self) -> Error {
        Error::Corrupt {
            path: self.dir.to_path_buf(),
            position: 0,
            offset: self.log_start_offset,
            reason: format!(
                "its segments are missing, but the log was durable up to offset {}; restore \
                 them, or remove the directory to replicate the partition again from another \
                 replica",
                self.recovery_point
            ),
        }
    }

    /// All records up to the log start offset existed once. If none were lost, the log start offset is wrong.
    fn start_beyond_end(&self) -> Error {
        let (start, end) = (self.log_start_offset, self.log_end_offset);
        Error::Corrupt {
            path: self.active_segment().path(LogFileKind::Log),
            position: self.active_segment().size_bytes(),
            offset: end,
            reason: format!(
                "the log ends at offset {end}, but its checkpointed start offset is {start}"
            ),
        }
    }

    /// Starts the log with one empty segment.
    pub(super) fn start_empty(&mut self, offset: Offset) -> Result<(), Error> {
        let now_ms = self.now_ms();
        let segment = LogSegment::create(self.disk(), &self.dir, offset, now_ms)?;
        self.segments = Arc::new([Arc::new(segment)]);
        self.log_start_offset = offset;
        self.log_end_offset = offset;
        self.recovery_point = offset;
        self.mark_names();
        self.start_active(offset, now_ms);
        Ok(())
    }

    /// Removes the files of a segment, the log file first.
    pub(super) fn remove_segment_files(&mut self, base: Offset) -> Result<(), Error> {
        for kind in [
            LogFileKind::Log,
            LogFileKind::OffsetIndex,
            LogFileKind::TimeIndex,
            LogFileKind::TransactionIndex,
        ] {
            let path = names::path(&self.dir, base, kind);
            self.disk().remove(&path).map_err(|e| Error::io(&path, e))?;
        }
        self.mark_names();
        Ok(())
    }

    pub(super) fn sync_names(&mut self) -> Result<(), Error> {
        let dir = Arc::clone(&self.dir);
        let Err(error) = self.disk().sync_dir(&dir) else {
            return Ok(());
        };
        if is_short_of_resources(&error) {
            // Nothing was synced, but nothing is lost either: the next flush syncs the directory.
            self.mark_names();
            return Err(Error::io(&dir, error));
        }
        if error.kind() == ErrorKind::NotFound {
            return Err(self.go_offline(format!("its directory {} is missing", dir.display())));
        }
        let reason = format!("fsync of {} failed: {error}", dir.display());
        Err(self.dir_state.fail(reason))
    }
}

/// Creates the folder. Returns whether it is new.
pub(super) fn create_dir(disk: &Arc<dyn Disk>, dir: &Path) -> Result<bool, Error> {
    if disk.exists(dir).map_err(|e| Error::io(dir, e))? {
        return Ok(false);
    }
    disk.create_dir(dir).map_err(|e| Error::io(dir, e))?;
    Ok(true)
}
