//! Opens a log: finds its segments and its end, and reads its caches.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use types::{Offset, TopicId};

use super::cleaning::LogCleaningState;
use super::damage::LogDamageState;
use super::listing::{LogFolderListing, check_topic_id, read_topic_id, replace_topic_id};
use super::recovery::RecoveryInputs;
use super::{
    AbortIndexState, Active, EpochsFile, LastShutdown, Log, LogDeps, LogOpenOptions,
    RecoveryReport, Syncing, Unsynced,
};
use crate::Error;
use crate::dir_state::DirState;
use crate::disk::{Disk, is_short_of_resources};
use crate::epochs::LeaderEpochCache;
use crate::files::names::{self, LogFileKind};
use crate::manifest::{self, Manifest, SegmentEntry};
use crate::producer_limit::CountedProducers;
use crate::producers::ProducerStateManager;
use crate::removals::DelayedRemovals;
use crate::segment::LogSegment;

impl Log {
    /// Opens a log outside a log directory, with a manifest of its own beside its folder. If that does not exist, it is created, and
    /// becomes durable with the first records. Without a manifest, the files are imported with the offsets of `options`.
    ///
    /// # Errors
    /// If the disk returns an error. Damage is none: see [`Log::integrity`].
    pub fn open(options: LogOpenOptions, deps: LogDeps) -> Result<(Self, RecoveryReport), Error> {
        let path = options.dir.with_added_extension(manifest::NAME);
        let (manifest, _) =
            Manifest::open(&deps.disk, path.clone()).map_err(|error| Error::io(&path, error))?;
        if options.shutdown == LastShutdown::FailedSync {
            manifest.distrust_file();
        }
        let dir_state = DirState::new(
            options.dir.parent().unwrap_or(&options.dir),
            None,
            manifest,
            Arc::default(),
        );
        let (mut log, report) = Self::open_in(options, deps, dir_state)?;
        match log.dir_state.sync_manifest() {
            Err(error) if error.is_disk_full() => {}
            synced => synced.map(|()| log.remove_side_files())?,
        }
        Ok((log, report))
    }

    /// Opens a log, and records it in the directory's manifest, which the caller has to sync.
    pub(crate) fn open_in(
        options: LogOpenOptions,
        deps: LogDeps,
        dir_state: DirState,
    ) -> Result<(Self, RecoveryReport), Error> {
        let disk = Arc::clone(&deps.disk);
        let recorded = dir_state.manifest().log(&options.topic_partition);
        let recorded = recorded.filter(|log| {
            log.topic_id
                .zip(options.topic_id)
                .is_none_or(|(own, wanted)| own == wanted)
        });
        let is_new = create_dir(&disk, &options.dir)?;
        let shutdown = options.shutdown;
        let topic_id = match recorded.as_ref().and_then(|log| log.topic_id) {
            Some(id) => {
                if shutdown == LastShutdown::FailedSync
                    || !read_topic_id(&disk, &options.dir).is_ok_and(|found| found == Some(id))
                {
                    replace_topic_id(&disk, &options.dir, id)?;
                }
                Some(id)
            }
            None => check_topic_id(&disk, &options.dir, options.topic_id)?,
        };
        let mut log = Self {
            topic_id,
            ..Self::blank(options.clone(), deps, dir_state)
        };
        let mut listing = if is_new {
            LogFolderListing::default()
        } else {
            LogFolderListing::read(&disk, &log.dir)?
        };
        if shutdown != LastShutdown::Clean {
            // The last process may have left file names and epochs in the page cache only.
            log.unsynced.names = !is_new;
            log.unsynced.epochs = listing.has_epochs;
        }
        // Without an entry or a checkpoint, nothing of the log was ever synced, so a durable replica has acknowledged nothing.
        let is_unwritten = recorded.is_none() && options.recovery_point == 0;
        let (manifest, is_import) = match recorded {
            Some(recorded) if !recorded.state.is_outdated => (recorded, false),
            Some(mut recorded) if listing.segments.is_empty() => {
                recorded.state.is_end_unknown = true;
                (recorded, false)
            }
            former => (log.import(&options, &listing, former)?, true),
        };
        if manifest.state.is_restarting {
            log.finish_restart(&mut listing, manifest.state.log_start_offset)?;
        }
        log.restore_state(&manifest);
        log.is_durable |= is_unwritten && log.config.is_durable;
        log.epochs = LeaderEpochCache::from_entries(manifest.epochs.clone()).unwrap_or_default();
        let mut report = RecoveryReport::default();
        let seen = log.recover_segments(
            &RecoveryInputs {
                manifest: &manifest,
                listing: &listing,
                shutdown,
                is_import,
            },
            &mut report,
        )?;
        if is_new || shutdown != LastShutdown::Clean || log.log_end_offset == 0 {
            log.unsynced.folder = Some(log.dir_state.note_folder());
        }
        if is_new && log.log_end_offset == 0 {
            log.unsynced.names = false;
        }
        if is_import {
            log.finish_import(&listing, &seen, shutdown)?;
        } else if log.epochs.entries().is_empty() && log.recovery_point < log.log_end_offset {
            // A power failure has kept the first records, but not the entry with their epoch.
            log.import_epochs(&listing, &seen)?;
        }
        log.restore_epochs(&listing, shutdown)?;
        log.snapshots = listing.snapshots.clone();
        log.recover_producers(&listing)?;
        log.remove_surplus_snapshots();
        log.try_to_write_aborts();
        log.side_files = listing.side_files;
        if log.log_end_offset < manifest.state.journal_end {
            tracing::error!(partition = %log.topic_partition, end = manifest.state.journal_end, "the log lacks records that its journal had made durable");
            log.damage.is_end_unknown = true;
            log.leave_journal()?;
        }
        if !is_import && manifest.state.gaps_end > log.log_end_offset {
            // A truncation may have been interrupted, and a power failure must not bring back what it has removed.
            log.flush_and_record()?;
        }
        log.record();
        // Most logs stay idle. The others open their files again at the first append or read.
        log.close_files();
        if log.has_chores() {
            log.note_chores();
        }
        Ok((log, report))
    }

    /// Removes the epochs without records, and writes Kafka's checkpoint unless it has the others.
    fn restore_epochs(
        &mut self,
        listing: &LogFolderListing,
        shutdown: LastShutdown,
    ) -> Result<(), Error> {
        self.epochs.truncate_end(self.log_end_offset);
        self.epochs.truncate_start(self.log_start_offset);
        let is_current = match self.read_epochs(listing)? {
            Some(stored) => stored == self.epochs,
            None => !listing.has_epochs && self.epochs.entries().is_empty(),
        };
        if is_current && shutdown != LastShutdown::FailedSync {
            return Ok(());
        }
        self.set_epochs_or_wait(self.epochs.clone())
    }

    /// A log without segments, which cannot be used yet.
    pub(super) fn blank(options: LogOpenOptions, deps: LogDeps, dir_state: DirState) -> Self {
        let created_ms = deps.clock.wall_ms();
        let is_durable = options.config.is_durable;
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
            synced: SegmentEntry::empty(0),
            journaled: None,
            journal_epoch: 0,
            is_durable,
            durable_from: None,
            manifest_count: 0,
            gaps_end: 0,
            high_watermark: 0,
            is_manifest_behind: true,
            side_files: Vec::new(),
            leader_epochs: Vec::new(),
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

            offline: None,
            needs_reopening: false,
            is_half_truncated: false,
            is_retired: Arc::default(),
            cleaning: LogCleaningState::default(),
            damage: LogDamageState::default(),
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

    /// Starts the log with one empty segment.
    pub(super) fn start_empty(&mut self, offset: Offset) -> Result<(), Error> {
        let now_ms = self.now_ms();
        let segment = LogSegment::create(self.disk(), &self.dir, offset, now_ms)?;
        self.segments = Arc::new([Arc::new(segment)]);
        self.log_start_offset = offset;
        self.log_end_offset = offset;
        self.recovery_point = offset;
        self.synced = SegmentEntry::empty(offset);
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
