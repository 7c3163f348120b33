//! One partition's log: segments, indexes, epochs and producers.
//!
//! ```text
//!  log start            high watermark (not ours)    log end
//!      ▼                       ▼                        ▼
//!  [ sealed segment ][ sealed segment ][ active segment ]
//!                       ▲                               ▲
//!                recovery point: synced below        appends
//! ```
//!
//! `log_start_offset ≤ recovery_point ≤ log_end_offset`, except that the recovery point may lag behind a log start
//! offset that was moved. Only the last segment, the active one, grows. Batches are stored as they came, except for the
//! base offset and the leader epoch.
//!
//! A log knows nothing of replicas, the high watermark or requests. One thread at a time uses it, while [`LogReader`]s
//! read beside it. It has no thread and no timer of its own.

mod aborts;
mod append;
mod backfill;
mod cleaned_segment;
mod cleaning;
mod copy;
mod damage;

mod description;
mod durability;
mod file_check;
mod first_write;
mod flush;
mod import;
mod invariants;
mod journaling;
mod stray_copy;

mod listing;
mod lookup;

mod mirrored;

mod model;
mod open;
mod producer_expiry;
mod producers_load;
mod reader;
mod recovery;
mod relocation;
mod reopen;
mod repair;
mod replay;
mod reserve;
mod restart;
mod retention;
mod roll;
mod scrub;
mod snapshot_job;
mod summary;
mod swap;
mod swap_recovery;
mod tiered;
mod transactions;
mod truncate;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use types::{LeaderEpoch, Offset, TimestampMs, TopicId, TopicPartition};

use crate::dir_state::DirState;
use crate::disk::Disk;
use crate::epochs::LeaderEpochCache;
use crate::files::checkpoint;
use crate::producer_limit::CountedProducers;
use crate::producers::{ProducerDescription, ProducerStateManager};
use crate::removals::DelayedRemovals;
use crate::segment::{IndexBuilder, LogSegment};
use crate::{Error, LogConfig};

use self::damage::LogDamageState;
use crate::manifest::SegmentEntry;
pub use crate::segment::timestamps::TimestampOffset;
use aborts::AbortIndexState;
pub(crate) use aborts::aborted_for_cleaning;
pub use backfill::BackfillSegment;
pub(crate) use cleaned_segment::CleanedSegment;
use cleaning::LogCleaningState;
pub use cleaning::{CleanableBytes, CompactionProgress};
pub(crate) use cleaning::{CleaningReservation, CleaningView};
pub(crate) use copy::LogCopy;
pub use file_check::find_lost_files;
pub(crate) use file_check::find_returned_files;
pub(crate) use flush::CloseMode;
pub use flush::FlushJob;
pub(crate) use import::{import_lost_folder, write_known_segments};
pub(crate) use journaling::{CommitPlan, JournalCommit};
pub(crate) use listing::{is_folder_of, read_topic_id};
pub use model::{
    AppendInfo, LastShutdown, LogDeps, LogOpenOptions, ReadResult, RecoveryReport, ValidatedBatch,
};
pub use reader::LogReader;
pub(crate) use relocation::RelocationOffsets;
pub use repair::{RepairContext, RepairPiece, RepairRequest, read_for_repair, repair};
use reserve::BlockReservation;
pub use retention::{RetentionTime, RetiredSegment, SegmentTimes};
pub use scrub::scrub_step;
pub use snapshot_job::ProducerSnapshotJob;
pub(crate) use summary::{LogStateSummary, fingerprint};
pub(crate) use swap::{CleanedFiles, SegmentGroup};
pub use tiered::SegmentSummary;
pub(crate) use tiered::prepare_trim;

/// Kafka's file of leader epochs.
pub(crate) const EPOCHS_FILE: &str = "leader-epoch-checkpoint";

/// The log of one partition. One thread at a time uses it (in a broker: the one that holds the partition's lock);
/// [`LogReader`]s read without that lock.
#[derive(Debug)]
#[doc(alias = "UnifiedLog")]
pub struct Log {
    deps: LogDeps,
    dir: Arc<Path>,
    dir_state: DirState,
    topic_partition: TopicPartition,
    topic_id: Option<TopicId>,
    config: LogConfig,
    /// By base offset, never empty; the last one is active. Shared with readers.
    segments: Arc<[Arc<LogSegment>]>,
    active: Active,
    log_start_offset: Offset,
    log_end_offset: Offset,
    recovery_point: Offset,
    /// The part of a segment that ends at the recovery point, as it was when that was synced.
    synced: SegmentEntry,
    /// The same for the end of the last entry in the journal.
    journaled: Option<SegmentEntry>,
    /// See [`LogStateEntry::journal_epoch`](crate::manifest::LogStateEntry::journal_epoch).
    journal_epoch: u64,
    /// See [`Log::is_durable`].
    is_durable: bool,
    /// While the log is becoming durable: the records below this offset were acknowledged without a sync.
    durable_from: Option<Offset>,
    /// The entries of the manifest that have to be durable with the records.
    manifest_count: u64,
    /// No unsynced batch that follows a gap ends beyond this offset.
    gaps_end: Offset,
    /// For the manifest. It exceeds the log end offset if a power failure has lost committed records.
    high_watermark: Offset,
    /// Whether the manifest has to be written before the next records, because a start could not verify them.
    is_manifest_behind: bool,
    /// The files of version 0.5.0 that were imported, and are removed once the manifest is durable.
    side_files: Vec<String>,
    /// The epochs that the leader has beyond this log's end.
    leader_epochs: Vec<(LeaderEpoch, Offset)>,
    /// First offset of the oldest transaction whose marker may lie beyond the recovery point.
    undurable_transaction: Option<Offset>,
    epochs: LeaderEpochCache,
    producers: ProducerStateManager,
    counted_producers: CountedProducers,
    /// Whether producers were added since the file `producer-expiry` was written.
    has_new_producers: bool,
    /// Whether that file has to be written.
    is_expiry_due: bool,
    /// The producers know of the transactions whose markers lie from here on. A snapshot has only open ones.
    markers_known_from: Offset,
    aborts: AbortIndexState,
    /// Offsets of the producer snapshots on disk.
    snapshots: BTreeSet<Offset>,
    /// No snapshot is worth its size until this many bytes follow the last one. Saves computing that size at each flush.
    snapshot_due_bytes: u64,
    unsynced: Unsynced,
    syncing: Syncing,
    /// Whether housekeeping was told to visit this log: see [`Log::has_chores`].
    is_noted: bool,
    /// Whether records were appended since housekeeping last asked.
    has_new_records: bool,
    /// Whether nothing has changed since [`Log::summarize`].
    is_summarized: bool,
    /// Whether the log exists only in memory, because nothing was written to it yet.
    is_in_memory: bool,
    epochs_file: EpochsFile,
    /// Counts truncations, backfills and repairs. A flush that began before one does not move the recovery point.
    truncation_count: u64,
    /// Files of deleted segments.
    removals: DelayedRemovals,
    /// Why this log is offline although its directory is not: it was closed or deleted, or an operation failed
    /// half-way.
    offline: Option<String>,
    needs_reopening: bool,
    /// Whether a truncation failed half-way. The log may then end anywhere between its old and its new end.
    is_half_truncated: bool,
    /// Whether the log was deleted or set aside. Stored (Release) before the folder is renamed, and loaded (Acquire) by
    /// flushes that are under way.
    is_retired: Arc<AtomicBool>,
    cleaning: LogCleaningState,
    damage: LogDamageState,
}

/// The state of the file `leader-epoch-checkpoint`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EpochsFile {
    /// The file has the current epochs.
    Current,
    /// The file does not exist yet, and is written by the first flush. See [`first_write`].
    Due,
    /// The file is outdated, because the disk was full. The next flush tries again.
    Behind,
    /// The file differs in epochs that have no records, such as a new leader's, and is written before the next records.
    Deferred,
}

/// State that only the active segment has.
#[derive(Debug, Default)]
struct Active {
    builder: IndexBuilder,
    /// Largest timestamp of the first batch, from which `segment.ms` is counted. Read when it is first needed.
    first_timestamp: Option<TimestampMs>,
    created_ms: TimestampMs,
    reservation: BlockReservation,
    /// Whether a failed write has left bytes behind the end of the segment.
    is_torn: bool,
    /// Where the log ended when its files were completed for closing it.
    completed_at: Option<Offset>,
}

/// What the next flush must sync besides the records.
#[derive(Clone, Debug, Default)]
struct Unsynced {
    /// Whether files were created or removed.
    names: bool,
    epochs: bool,
    /// Sealed segments whose index files were written.
    sealed: Vec<Arc<LogSegment>>,
    /// Other files that were written: aborted transactions, and the producer snapshots of a tiered log.
    files: BTreeSet<PathBuf>,
    /// Set while the partition's folder and its first files are not durable. It is the number from
    /// [`DirState::note_folder`]. An empty log is not synced because of it: the next start can create it again.
    folder: Option<u64>,
}

/// What the flushes that are under way have to sync. A flush beside them must sync it too, or it would count as
/// complete without it.
#[derive(Debug, Default)]
struct Syncing {
    unsynced: Unsynced,
    flush_count: usize,
}

impl Unsynced {
    /// Whether nothing has to be synced, apart from the folder, which is synced with the first records.
    fn is_empty(&self) -> bool {
        !self.names && !self.epochs && self.sealed.is_empty() && self.files.is_empty()
    }
}

impl Log {
    /// The partition.
    #[must_use]
    pub fn topic_partition(&self) -> &TopicPartition {
        &self.topic_partition
    }

    /// The topic's id; `None` if the folder is older than topic ids.
    #[must_use]
    pub fn topic_id(&self) -> Option<TopicId> {
        self.topic_id
    }

    /// The partition's folder.
    #[must_use]
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// First offset of the log.
    #[must_use]
    pub fn log_start_offset(&self) -> Offset {
        self.log_start_offset
    }

    /// The offset of the next record, which is the exclusive end of the log.
    #[must_use]
    pub fn log_end_offset(&self) -> Offset {
        self.log_end_offset
    }

    /// The segments have the records below this offset durably.
    #[must_use]
    pub fn recovery_point(&self) -> Offset {
        self.recovery_point
    }

    /// Bytes of all segments together.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        self.segments
            .iter()
            .map(|segment| segment.size_bytes())
            .sum()
    }

    /// The number of segments, including the active one.
    #[must_use]
    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// The producers whose sequence numbers the log keeps.
    #[must_use]
    pub fn producers(&self) -> Vec<ProducerDescription> {
        self.producers.describe()
    }

    /// The number of producers whose sequence numbers the log keeps.
    #[must_use]
    pub fn producer_count(&self) -> usize {
        self.producers.len()
    }

    /// The current settings.
    #[must_use]
    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Replaces the settings. They apply from the next append, roll or retention check on.
    pub fn set_config(&mut self, config: LogConfig) {
        self.active
            .builder
            .set_interval_bytes(config.index_interval_bytes);
        self.config = config;
    }

    /// The latest leader epoch; `NONE` if the log has none.
    #[must_use]
    pub fn latest_epoch(&self) -> LeaderEpoch {
        self.epochs.latest()
    }

    /// The leader epochs, each with its start offset, in ascending order. The last one may have no records.
    #[must_use]
    pub fn epochs(&self) -> &[(LeaderEpoch, Offset)] {
        self.epochs.entries()
    }

    /// The epoch of the batch with this offset; `NONE` if unknown.
    #[must_use]
    pub fn epoch_at(&self, offset: Offset) -> LeaderEpoch {
        self.epochs.at(offset)
    }

    /// The largest known epoch up to `epoch`, with its end offset (exclusive), for `OffsetForLeaderEpoch`. `(NONE, -1)`
    /// if `epoch` is newer than all known epochs.
    #[must_use]
    pub fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        self.epochs.end_offset_for(epoch, self.log_end_offset)
    }

    /// Stores that `epoch` starts at `offset`. A new leader calls this with the end of its log. On return the epoch is
    /// in `leader-epoch-checkpoint`; the next flush makes it durable.
    ///
    /// # Errors
    /// If the checkpoint cannot be written. The epoch is not stored then.
    pub fn assign_epoch_start(&mut self, epoch: LeaderEpoch, offset: Offset) -> Result<(), Error> {
        self.check_online()?;
        let mut epochs = self.epochs.clone();
        if epochs.assign(epoch, offset) {
            self.set_epochs(epochs)?;
        }
        Ok(())
    }

    /// As [`assign_epoch_start`](Self::assign_epoch_start), without waiting for the disk: the next append writes the
    /// file first. A start forgets an epoch without records anyway.
    ///
    /// # Errors
    /// If the log is offline.
    pub fn assign_epoch_start_in_memory(
        &mut self,
        epoch: LeaderEpoch,
        offset: Offset,
    ) -> Result<(), Error> {
        self.check_online()?;
        if self.epochs.assign(epoch, offset) {
            self.defer_epochs_file();
        }
        Ok(())
    }

    /// Takes the epochs that the leader has beyond this log's end, for the records that will be copied. Their batches may not show where
    /// an epoch began, because compaction has removed its first ones.
    pub fn set_leader_epochs(&mut self, epochs: Vec<(LeaderEpoch, Offset)>) {
        self.leader_epochs = epochs;
    }

    /// Adds the leader's epochs up to `epoch_max` that begin below `end`.
    fn copy_leader_epochs(
        &self,
        epochs: &mut LeaderEpochCache,
        epoch_max: LeaderEpoch,
        end: Offset,
    ) {
        for &(epoch, start) in &self.leader_epochs {
            if epoch > epochs.latest() && epoch <= epoch_max && start < end {
                epochs.assign(epoch, start.max(self.log_end_offset));
            }
        }
    }

    fn defer_epochs_file(&mut self) {
        self.is_manifest_behind = true;
        if !self.is_in_memory && self.epochs_file != EpochsFile::Due {
            self.epochs_file = EpochsFile::Deferred;
        }
    }

    /// Writes the epochs to their file before they take effect.
    fn set_epochs(&mut self, epochs: LeaderEpochCache) -> Result<(), Error> {
        self.is_manifest_behind = true;
        if self.is_in_memory {
            self.epochs = epochs;
            return Ok(());
        }
        self.write_epochs(&epochs)
            .map_err(|error| self.dir_state.on_error(error))?;
        self.epochs = epochs;
        self.epochs_file = EpochsFile::Current;
        if self.unsynced.folder.is_none() || self.log_end_offset > 0 {
            self.unsynced.epochs = true;
            self.mark_names();
        }
        Ok(())
    }

    /// Like [`set_epochs`](Self::set_epochs), but on a full disk the file is written later. The next start corrects an
    /// outdated file by the log.
    fn set_epochs_or_wait(&mut self, epochs: LeaderEpochCache) -> Result<(), Error> {
        match self.set_epochs(epochs.clone()) {
            Err(error) if error.is_disk_full() => {
                tracing::warn!(
                    partition = %self.topic_partition,
                    %error,
                    "cannot write the leader epoch checkpoint yet"
                );
                self.epochs = epochs;
                if self.epochs_file == EpochsFile::Current {
                    self.epochs_file = EpochsFile::Behind;
                }
                self.mark_names();
                Ok(())
            }
            result => result,
        }
    }

    fn write_epochs(&self, epochs: &LeaderEpochCache) -> Result<(), Error> {
        let path = self.dir.join(EPOCHS_FILE);
        let text = checkpoint::format_epochs(epochs.entries());
        let written = self.disk().replace(&path, &text, false);
        written.map_err(|e| Error::io(&path, e))
    }

    pub(crate) fn disk(&self) -> &Arc<dyn Disk> {
        &self.deps.disk
    }

    pub(crate) fn dir_state(&self) -> &DirState {
        &self.dir_state
    }

    fn now_ms(&self) -> TimestampMs {
        self.deps.clock.wall_ms()
    }

    /// Where the first segment begins, which may be below the log start offset.
    fn first_base_offset(&self) -> Offset {
        self.segments.first().map_or(0, |it| it.base_offset())
    }

    pub(crate) fn active_segment(&self) -> &Arc<LogSegment> {
        self.segments
            .last()
            .expect("a log has at least one segment")
    }

    /// The active segment, with its reserved blocks.
    fn reserved(&mut self) -> (&LogSegment, &mut BlockReservation) {
        let segment = self.segments.last();
        let segment = segment.expect("a log has at least one segment");
        (segment, &mut self.active.reservation)
    }

    fn close_files(&self) {
        self.segments.iter().for_each(|segment| segment.close());
    }

    /// Replaces the list of segments. Readers keep the old list.
    fn change_segments(&mut self, change: impl FnOnce(&mut Vec<Arc<LogSegment>>)) {
        let mut segments = self.segments.to_vec();
        change(&mut segments);
        self.segments = segments.into();
        self.list_aborting_segments();
    }

    /// Whether the log refuses all writes: its disk has failed, or it has to be opened again because its state is
    /// unknown.
    #[must_use]
    pub fn is_offline(&self) -> bool {
        self.check_online().is_err()
    }

    fn check_online(&self) -> Result<(), Error> {
        self.dir_state.check()?;
        match &self.offline {
            None => Ok(()),
            Some(reason) => Err(self.offline_error(reason.clone())),
        }
    }

    fn offline_error(&self, reason: String) -> Error {
        Error::Offline {
            path: PathBuf::from(&*self.dir),
            reason,
        }
    }

    /// Closes a log that is deleted or set aside. It refuses appends and flushes from now on, and its readers get
    /// [`ReadError::Changed`](crate::ReadError::Changed), because another log may soon have files of the same names.
    pub(crate) fn retire(&mut self, reason: &str) {
        self.segments
            .iter()
            .for_each(|segment| segment.mark_changed());
        self.is_retired.store(true, Ordering::Release);
        self.offline = Some(reason.to_owned());
    }
}
