//! Makes appended records durable while appends continue.
//!
//! ```text
//!   begin_flush (under the lock) ─▶ FlushJob::run (no lock: fsync) ─▶ finish_flush (under the lock)
//! ```
//!
//! Order: first the segments' bytes, then the indexes of sealed segments, then the directory (with the first records
//! also the folder itself and its topic id), and only then does the recovery point move. Flushes of one log may
//! overlap: housekeeping flushes every second, and a durable topic after large appends. So each flush syncs
//! everything that the others have not finished yet. A failed fsync takes the whole directory offline and is never
//! repeated. If a file could not even be opened because descriptors or memory are lacking, nothing is lost, and the
//! next flush repeats everything.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use types::Offset;

use super::{EPOCHS_FILE, Log, Unsynced};
use crate::Error;
use crate::dir_state::DirState;
use crate::disk::Disk;
use crate::files::names::LogFileKind;
use crate::files::partition_metadata;
use crate::manifest::SegmentEntry;
use crate::producers::snapshot;
use crate::segment::LogSegment;

/// A new producer snapshot is written every 64 MiB, unless it is too large. Recovery reads the log from the last one on.
const SNAPSHOT_INTERVAL_BYTES: u64 = 64 << 20;

/// Snapshots add at most 4 % to the writes of a log.
const RECORD_BYTES_PER_SNAPSHOT_BYTE: u64 = 25;

/// A snapshot of one page costs no more than the other files of a roll, so each segment gets it, as in Kafka.
const SMALL_SNAPSHOT_BYTES_MAX: u64 = 4 << 10;

/// A start reads this much of a log for its producers as fast as their snapshot.
const SNAPSHOT_SAVES_BYTES_MIN: u64 = 64 << 10;

/// A flush leaves index entries in memory while they cover less of the log than this, which recovery may have to scan.
/// Otherwise each flush of a slow log would write to three files instead of one.
const UNINDEXED_BYTES_MAX: u64 = 256 << 10;

/// Which auxiliary files are written when a log is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CloseMode {
    /// Both indexes and a snapshot of the producers.
    AsKafka,
    /// Only those that make the next start faster. Creating three files for each of 100,000 logs takes 20 s.
    WhatSavesTime,
}

/// What a flush has to sync. It runs without the log's lock.
#[derive(Debug)]
#[must_use = "nothing is durable until it has run"]
pub struct FlushJob {
    disk: Arc<dyn Disk>,
    dir: Arc<Path>,
    dir_state: DirState,
    segments: Vec<Arc<LogSegment>>,
    unsynced: Unsynced,
    manifest_count: u64,
    /// The active segment when the flush began.
    up_to: SegmentEntry,
    /// First offset of the oldest transaction that is open there.
    open_transaction: Option<Offset>,
    truncation_count: u64,
    is_retired: Arc<AtomicBool>,
}

impl FlushJob {
    /// Whether a file is known to be gone. A sync of the whole file system would not report that.
    pub(crate) fn has_lost_file(&self) -> bool {
        self.segments.iter().any(|segment| segment.is_lost())
    }

    /// Whether this is the log's first flush, which also covers its folder.
    pub(crate) fn is_first(&self) -> bool {
        self.unsynced.folder.is_some()
    }

    /// The segments whose bytes are to be synced.
    pub(crate) fn segments(&self) -> impl Iterator<Item = &Arc<LogSegment>> {
        self.segments.iter().filter(|segment| !segment.is_changed())
    }

    /// Syncs the files and blocks for the disk. Pass the result to [`Log::finish_flush`]. Periodic syncs yield to this one.
    ///
    /// # Errors
    /// [`Error::Offline`]: the directory is offline from now on. [`Error::Io`]: descriptors or memory were lacking, and
    /// the next flush may succeed; or files of the log are gone.
    pub fn run(&self) -> Result<(), Error> {
        (self.dir_state.sync_pacer()).prioritize(|| self.run_in_background())
    }

    /// Like [`run`](Self::run), for a sync that nobody waits for.
    pub(crate) fn run_in_background(&self) -> Result<(), Error> {
        self.dir_state.check()?;
        match self.sync() {
            // The log was deleted or set aside meanwhile, so its folder has another name, and its records are no longer
            // needed.
            Err(error) if error.is_not_found() && self.is_retired.load(Ordering::Acquire) => Ok(()),
            // The folder or a file in it was removed from outside. That affects only this log, not its disk.
            Err(error) if error.is_not_found() => Err(error),
            // Only a write of the manifest fails for lack of space, and loses nothing.
            Err(error)
                if error.is_short_of_resources()
                    || (error.is_disk_full() && !error.is_failed_sync()) =>
            {
                Err(error)
            }
            Err(error) => Err(self.dir_state.fail(format!("fsync failed: {error}"))),
            // Another sync may have failed meanwhile.
            Ok(()) => self.dir_state.check(),
        }
    }

    fn sync(&self) -> Result<(), Error> {
        for segment in self.segments() {
            match self.dir_state.sync_pacer().sync_segment(segment) {
                // The segment was truncated or deleted meanwhile. It is marked as changed before its file is removed.
                Err(error) if error.is_not_found() && segment.is_changed() => {}
                result => result?,
            }
        }
        for segment in self.unsynced.sealed.iter().filter(|s| !s.is_changed()) {
            self.sync_file(&segment.path(LogFileKind::OffsetIndex))?;
            self.sync_file(&segment.path(LogFileKind::TimeIndex))?;
        }
        for path in &self.unsynced.files {
            self.sync_file(path)?;
        }
        let folder = self.unsynced.folder;
        if folder.is_some() {
            self.sync_file(&self.dir.join(partition_metadata::NAME))?;
        }
        if self.unsynced.epochs || folder.is_some() {
            self.sync_file(&self.dir.join(EPOCHS_FILE))?;
        }
        if self.unsynced.names || folder.is_some() {
            let result = self.disk.sync_dir(&self.dir);
            result.map_err(|e| Error::io(&self.dir, e))?;
        }
        folder.map_or(Ok(()), |number| {
            self.dir_state.sync_folder(&self.disk, number)
        })?;
        let manifest = self.dir_state.manifest();
        let synced = manifest.sync_up_to(self.manifest_count);
        synced.map_err(|error| Error::io(manifest.path(), error))
    }

    fn sync_file(&self, path: &Path) -> Result<(), Error> {
        match self.disk.open(path).and_then(|file| file.sync()) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
            result => result.map_err(|e| Error::io(path, e)),
        }
    }
}

impl Unsynced {
    fn add(&mut self, other: Self) {
        self.names |= other.names;
        self.epochs |= other.epochs;
        self.sealed.extend(other.sealed);
        self.files.extend(other.files);
        self.folder = self.folder.max(other.folder);
    }
}

impl Log {
    /// Makes everything appended so far durable, moves the recovery point, and stores that in the manifest. Blocks for the disk.
    ///
    /// # Errors
    /// A failed fsync takes the whole log directory offline. After [`Error::Io`] nothing is lost: call it again.
    pub fn flush(&mut self) -> Result<(), Error> {
        self.flush_and_record()?;
        self.dir_state.sync_manifest()
    }

    pub(super) fn flush_and_record(&mut self) -> Result<(), Error> {
        if let Some(job) = self.begin_flush()? {
            let result = job.run();
            self.finish_flush(job, result)?;
        }
        self.record();
        Ok(())
    }

    /// What has to be synced to make everything appended so far durable; `None` if it is durable already. Run the job
    /// without the log's lock, then call [`finish_flush`](Self::finish_flush), also after an error.
    ///
    /// # Errors
    /// If the log is offline.
    pub fn begin_flush(&mut self) -> Result<Option<FlushJob>, Error> {
        self.check_online()?;

        if self.recovery_point >= self.log_end_offset && self.unsynced.is_empty() {
            return Ok(None);
        }
        if let Err(error) = self.write_caches() {
            // Recovery will only have to read a little more.
            tracing::warn!(
                partition = %self.topic_partition,
                %error,
                "cannot write an index or producer snapshot"
            );
        }
        let first = self
            .segments
            .partition_point(|s| s.base_offset() <= self.recovery_point);
        let unsynced = std::mem::take(&mut self.unsynced);
        self.syncing.flush_count += 1;
        self.active.reservation.on_flush();
        self.syncing.unsynced.add(unsynced);
        Ok(Some(FlushJob {
            disk: Arc::clone(self.disk()),
            dir: Arc::clone(&self.dir),
            dir_state: self.dir_state.clone(),
            segments: self
                .segments
                .iter()
                .skip(first.saturating_sub(1))
                .cloned()
                .collect(),
            unsynced: self.syncing.unsynced.clone(),
            manifest_count: self.manifest_count,
            up_to: self.active_segment().entry(),
            open_transaction: self.producers.first_open_offset(),
            truncation_count: self.truncation_count,
            is_retired: Arc::clone(&self.is_retired),
        }))
    }

    /// Moves the recovery point after `job` has succeeded, unless the log was truncated meanwhile.
    ///
    /// # Errors
    /// The error of `run`. The next flush then syncs what this one should have synced.
    pub fn finish_flush(&mut self, job: FlushJob, run: Result<(), Error>) -> Result<(), Error> {
        self.syncing.flush_count = self.syncing.flush_count.saturating_sub(1);
        if self.syncing.flush_count == 0 {
            self.syncing.unsynced = Unsynced::default();
        }
        if run.is_err() {
            // A move to another directory has synced everything.
            if job.dir == self.dir {
                self.unsynced.add(job.unsynced);
            }
            self.note_chores();
        } else if job.truncation_count == self.truncation_count {
            let place = |entry: SegmentEntry| (entry.base_offset, entry.size_bytes);
            if place(job.up_to) >= place(self.synced) {
                (self.synced, self.recovery_point) = (job.up_to, job.up_to.end_offset);
                self.undurable_transaction = job.open_transaction;
            }
        }
        run
    }

    /// Does to the segments the worst that a power failure could. The log must not be used afterwards.
    pub(crate) fn discard_unsynced(&self) -> Result<(), Error> {
        if self.is_offline() || self.is_in_memory {
            return Ok(());
        }
        for segment in self
            .segments
            .iter()
            .filter(|segment| segment.base_offset() >= self.synced.base_offset)
        {
            let kept_bytes = if segment.base_offset() == self.synced.base_offset {
                self.synced.size_bytes
            } else {
                0
            };
            segment.mark_changed();
            let truncated = segment
                .open_file()
                .and_then(|file| file.set_len(kept_bytes));
            truncated.map_err(|error| Error::io(&segment.path(LogFileKind::Log), error))?;
        }
        Ok(())
    }

    /// Whether the disk is so far behind that appends which can wait, such as those of a new replica, should pause.
    #[must_use]
    pub fn has_sync_backlog(&self) -> bool {
        self.dir_state.sync_pacer().has_backlog()
    }

    /// Whether housekeeping has work to do for this log: a flush, or files to remove.
    pub(crate) fn has_chores(&self) -> bool {
        let is_behind = self.recovery_point < self.log_end_offset || !self.unsynced.is_empty();
        !self.is_offline()
            && (is_behind || self.durable_from.is_some() || !self.removals.is_empty())
    }

    /// Tells housekeeping that it has work to do for this log.
    pub(super) fn note_chores(&mut self) {
        self.is_summarized = false;
        if !std::mem::replace(&mut self.is_noted, true) {
            self.dir_state.note_log(&self.topic_partition);
        }
    }

    /// Called when housekeeping begins with this log. [`note_remaining_chores`](Self::note_remaining_chores) ends it.
    pub(crate) fn begin_chores(&mut self) {
        self.is_noted = false;
    }

    /// Whether records were appended since the last call.
    pub(crate) fn take_has_new_records(&mut self) -> bool {
        std::mem::take(&mut self.has_new_records)
    }

    /// Called when housekeeping has finished with this log. If there is more work, it comes again.
    pub(crate) fn note_remaining_chores(&mut self) {
        if self.has_chores() {
            self.note_chores();
        }
    }

    /// Called after files were created or removed.
    pub(super) fn mark_names(&mut self) {
        self.unsynced.names = true;
        self.note_chores();
    }

    /// Writes the first epochs, the index entries that are due and, every 64 MiB, the producers, so that recovery begins near the
    /// recovery point.
    pub(super) fn write_caches(&mut self) -> Result<(), Error> {
        self.try_to_write_aborts();
        self.write_due_epochs()?;
        // The indexes of sealed segments were written when they were sealed, unless the disk was full.
        for segment in &self.unsynced.sealed {
            if segment.indexes.read().has_unwritten() {
                let result = segment.indexes.write().seal_unless_disk_full();
                result.map_err(|e| Error::io(&segment.path(LogFileKind::OffsetIndex), e))?;
            }
        }
        let segment = self.active_segment();
        let last_written = segment.indexes.read().offsets.last_written();
        let indexed_bytes = last_written.and_then(|entry| u64::try_from(entry.position).ok());
        if indexed_bytes.is_none_or(|bytes| segment.size_bytes() >= bytes + UNINDEXED_BYTES_MAX) {
            self.write_active_indexes()?;
        }
        if self.bytes_since_snapshot() >= SNAPSHOT_INTERVAL_BYTES && self.is_snapshot_worthwhile() {
            self.write_producer_snapshot(self.log_end_offset)?;
            self.remove_surplus_snapshots();
        }
        Ok(())
    }

    /// Also writes the entries that flushes have left in memory. A summary of the log needs them in the files.
    pub(crate) fn write_active_indexes(&self) -> Result<(), Error> {
        self.check_online()?;
        let segment = self.active_segment();
        let result = segment.indexes.write().write();
        result.map_err(|e| Error::io(&segment.path(LogFileKind::OffsetIndex), e))
    }

    /// Writes the active segment's indexes and the newest producer snapshot for a shutdown.
    fn complete_caches(&mut self, completion: CloseMode) -> Result<(), Error> {
        let wants_all = completion == CloseMode::AsKafka;
        let has_entries = self.active_segment().indexes.read().offsets.len() > 0;
        let wants_snapshot = wants_all
            || self.producers.has_transactions()
            || self.bytes_since_snapshot() >= SNAPSHOT_SAVES_BYTES_MIN;
        if (wants_all || has_entries) && self.seal_active_indexes()? {
            self.is_summarized = false;
            let active = Arc::clone(self.active_segment());
            self.unsynced.sealed.push(active);
        }
        if wants_snapshot && self.snapshots.last() != Some(&self.log_end_offset) {
            self.write_producer_snapshot(self.log_end_offset)?;
        }
        Ok(())
    }

    /// Whether the records since the last snapshot justify the size of a new one.
    pub(super) fn is_snapshot_worthwhile(&mut self) -> bool {
        let since_bytes = self.bytes_since_snapshot();
        if since_bytes < self.snapshot_due_bytes {
            return false;
        }
        let size_bytes = (snapshot::size_bytes(&self.producers)) as u64;
        let due_bytes = size_bytes * RECORD_BYTES_PER_SNAPSHOT_BYTE;
        let is_due = size_bytes <= SMALL_SNAPSHOT_BYTES_MAX || since_bytes >= due_bytes;
        // The margin lets the records catch up with a snapshot that keeps growing.
        self.snapshot_due_bytes = if is_due { 0 } else { due_bytes + due_bytes / 8 };
        is_due
    }

    /// Whether a snapshot adds at most 1 % to the active segment. Without one at its end, its deletion has to read it.
    pub(super) fn is_segment_worth_a_snapshot(&self) -> bool {
        let size_bytes = self.active_segment().size_bytes();
        // The first test avoids a pass over all producers. Each takes more than 40 bytes.
        size_bytes >= self.producers.len() as u64 * 4000
            && size_bytes >= snapshot::size_bytes(&self.producers) as u64 * 100
    }

    /// About how many bytes of the log recovery would have to read for the producers.
    fn bytes_since_snapshot(&self) -> u64 {
        let last = self
            .snapshots
            .last()
            .copied()
            .unwrap_or(self.log_start_offset);
        let segment = self.active_segment();
        if last <= segment.base_offset() {
            let sealed = self.segments.iter().rev().skip(1);
            let sealed = sealed.take_while(|it| it.base_offset() >= last);
            return segment.size_bytes() + sealed.map(|it| it.size_bytes()).sum::<u64>();
        }
        let indexes = segment.indexes.read();
        let entry = indexes.offsets.floor_in_memory(segment.relative(last));
        let from = entry.map_or(0, |entry| u64::try_from(entry.position).unwrap_or(0));
        segment.size_bytes().saturating_sub(from)
    }

    /// Flushes, writes indexes and a producer snapshot as Kafka does, and closes the log. Open it again to use it.
    ///
    /// # Errors
    /// As [`Log::flush`]. The log then does not count as cleanly closed.
    pub fn close(&mut self) -> Result<(), Error> {
        self.close_in_directory()?;
        self.dir_state.sync_manifest()
    }

    /// As [`close`](Self::close), but the caller syncs the manifest.
    pub(crate) fn close_in_directory(&mut self) -> Result<(), Error> {
        self.complete_files(CloseMode::AsKafka)?;
        self.flush_and_record()?;
        self.close_files();
        self.offline = Some("the log was closed".to_owned());
        Ok(())
    }

    /// Writes all that [`close`](Self::close) does, and syncs nothing. If a flush follows, closing waits for no disk.
    pub(crate) fn complete_files(&mut self, completion: CloseMode) -> Result<(), Error> {
        self.check_online()?;
        if self.active.completed_at == Some(self.log_end_offset) {
            return Ok(());
        }
        self.cancel_swap()?;
        self.undo_write()?;
        // A log without records stays as it is, and waits for no disk.
        let is_young =
            self.is_in_memory || (self.unsynced.folder.is_some() && self.log_end_offset == 0);
        if !is_young && let Err(error) = self.complete_caches(completion) {
            if !error.is_disk_full() {
                return Err(error);
            }
            // The next start will only have to read a little more. The records are already in their file and can be
            // flushed.
            tracing::warn!(
                partition = %self.topic_partition,
                %error,
                "cannot write an index or producer snapshot"
            );
        }
        self.store_producer_expiry();
        self.remove_surplus_snapshots();
        let (segment, reservation) = self.reserved();
        reservation.give_back(segment);
        self.active.completed_at = Some(self.log_end_offset);
        Ok(())
    }
}
