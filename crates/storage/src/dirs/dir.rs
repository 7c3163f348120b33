//! One log directory: its lock, its checkpoints, and how the last run on it ended.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use parking_lot::Mutex;
use types::TopicId;
use types::{DirectoryId, Offset, TopicPartition};

use super::delete::DeletedLog;
use super::hang::DiskWatchdog;
use super::housekeeping::HousekeepingSchedule;
use super::model::{DirStatus, RestartKind, SharedLog};
use super::moved_logs::MovedLog;
use crate::dir_state::DirState;
use crate::disk::{Disk, DiskLock};
use crate::files::{SMALL_FILE_BYTES_MAX, boot_id, checkpoint, clean_shutdown};
use crate::manifest::{self, Manifest, ManifestCondition};
use crate::removals::DelayedRemovals;
use crate::{Error, LastShutdown, LogDeps, MetaProperties};

pub(super) const LOCK: &str = ".lock";

/// Offsets by partition, as in a checkpoint file.
pub(super) type CheckpointOffsets = HashMap<TopicPartition, Offset>;

/// Kafka's four checkpoint files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CheckpointKind {
    RecoveryPoint,
    LogStart,
    HighWatermark,
    /// The cleaner's checkpoint. If it is lost, all logs are compacted again from their start.
    Clean,
}

impl CheckpointKind {
    const ALL: [Self; 4] = [
        Self::RecoveryPoint,
        Self::LogStart,
        Self::HighWatermark,
        Self::Clean,
    ];

    const fn file_name(self) -> &'static str {
        match self {
            Self::RecoveryPoint => "recovery-point-offset-checkpoint",
            Self::LogStart => "log-start-offset-checkpoint",
            Self::HighWatermark => "replication-offset-checkpoint",
            Self::Clean => "cleaner-offset-checkpoint",
        }
    }

    /// Whether a checkpoint file has this name.
    pub(super) fn is_file(name: &str) -> bool {
        Self::ALL.iter().any(|which| which.file_name() == name)
    }
}

/// The lines of a checkpoint file. Lines of logs that are not open are kept.
#[derive(Debug, Default)]
struct Lines {
    offsets: CheckpointOffsets,
    /// Partitions that were deleted, and still have their line in the file.
    stale: HashSet<TopicPartition>,
}

#[derive(Debug, Default)]
struct Checkpoints {
    lines: [Lines; 4],
}

impl Checkpoints {
    fn of(&mut self, which: CheckpointKind) -> &mut Lines {
        match (which, &mut self.lines) {
            (CheckpointKind::RecoveryPoint, [lines, ..])
            | (CheckpointKind::LogStart, [_, lines, ..])
            | (CheckpointKind::HighWatermark, [_, _, lines, _])
            | (CheckpointKind::Clean, [.., lines]) => lines,
        }
    }
}

/// The file `boot-id` at the start of this run.
#[derive(Debug, Default)]
struct Boot {
    stored: Option<Vec<u8>>,
    /// Whether the directory needs the file to be recognised: without it the next start would take the directory for
    /// new.
    is_needed: bool,
    /// Whether the id of the current boot has to be stored: after a clean shutdown once the cluster knows of that,
    /// otherwise once the logs were opened.
    is_due: AtomicBool,
}

/// One log directory.
///
/// Lock order: `checkpoints`, then the map of logs in [`LogDirs`](super::LogDirs), then a log. `checkpoints` is held
/// while offsets are collected and their file is written, mostly by the housekeeping thread. That way older offsets
/// never overwrite newer ones, and a deleted log leaves no offsets behind. It is never taken while one of the other two
/// is held. [`LogDirs`](super::LogDirs) has the order of the other locks.
#[derive(Debug)]
pub(super) struct LogDirectory {
    directory_id: DirectoryId,
    state: DirState,
    pub(super) disk: Option<Arc<dyn Disk>>,
    /// Locks the directory against other processes until it is dropped.
    pub(super) lock: Option<Box<dyn DiskLock>>,
    restart: RestartKind,
    shutdown: LastShutdown,
    checkpoints: Mutex<Checkpoints>,
    /// Whether a successful sync of the file system proves that all logs are durable. It does not
    /// after a failed sync, whose error is reported only once and may belong to any log, or if a
    /// log is on another file system.
    pub(super) trusts_sync_all: AtomicBool,
    /// How many logs are open in it.
    pub(super) log_count: AtomicUsize,
    /// Deleted logs whose folders are not renamed yet.
    pub(super) deleting: Mutex<BTreeMap<TopicPartition, DeletedLog>>,
    /// The folders of logs that have moved to another directory.
    pub(super) moved: Mutex<BTreeMap<TopicPartition, MovedLog>>,
    /// Held for a round of housekeeping, which relies on its logs staying in this directory.
    pub(super) housekeeping: Mutex<()>,
    pub(super) is_cordoned: AtomicBool,
    pub(super) is_full: AtomicBool,
    /// Logs whose high watermark may differ from their line in its checkpoint, now or later without a write.
    pub(super) unsettled: Mutex<HashSet<TopicPartition>>,
    /// Logs with new records since the last checkpoint of the high watermarks, and in the interval before it.
    pub(super) recently_written: Mutex<[HashSet<TopicPartition>; 2]>,
    /// Deleted folders.
    pub(super) removals: Mutex<DelayedRemovals>,
    /// Whether the marker of the last clean shutdown is still there.
    has_marker: AtomicBool,
    /// Logs in this directory that could not be opened. As long as there are any, no shutdown counts as clean, and the
    /// boot id of the last run stays, so that the next start still assumes lost writes.
    failed_logs: Mutex<HashSet<TopicPartition>>,
    /// Strays that were brought back and are not open yet. They may have been set aside unread after a power cut.
    pub(super) returned_strays: Mutex<HashSet<TopicPartition>>,
    /// The names of the folders that may be [strays](super::strays).
    pub(super) strays: Mutex<BTreeSet<String>>,
    boot: Boot,
    is_reported_offline: AtomicBool,
    /// Held while a log is reopened or moved, so that it is not deleted meanwhile, and while deleted logs are renamed.
    pub(super) reopening: Mutex<()>,
    /// Whether the last check found the clock behind, and has logged that.
    pub(super) is_clock_behind: AtomicBool,
    pub(super) rounds: Mutex<HousekeepingSchedule>,
    /// The logs whose summaries are yet to be made.
    pub(super) summarizing: Mutex<Vec<(TopicPartition, SharedLog)>>,
    /// Whether the manifest was found damaged, or is known to be older than it once was.
    pub(super) has_lost_manifest: AtomicBool,
    /// Until the journal is replayed: the count with which the manifest was found. `None` after a clean shutdown, which empties it.
    pub(super) unreplayed_count: Mutex<Option<u64>>,
    pub(super) watch: DiskWatchdog,
}

impl LogDirectory {
    /// Locks the directory and reads what the last run left. Changes nothing, so that a start that fails before the
    /// cluster knows of it does not use up a clean shutdown.
    pub(super) fn open(
        path: &Path,
        identity: &MetaProperties,
        deps: &LogDeps,
        producer_limit: &Arc<crate::ProducerIdLimit>,
    ) -> Result<Self, Error> {
        let disk = &deps.disk;
        let lock = take_lock(path, disk)?;
        let last_boot = read(disk, &path.join(boot_id::NAME))?;
        let marker = read(disk, &path.join(clean_shutdown::NAME))?;
        let manifest_path = path.join(manifest::NAME);
        let (manifest, condition) = Manifest::open(disk, manifest_path.clone())
            .map_err(|error| Error::io(&manifest_path, error))?;
        let mut checkpoints = Checkpoints::default();
        let mut has_checkpoint = false;
        for which in CheckpointKind::ALL {
            let file = path.join(which.file_name());
            let Some(text) = read(disk, &file)? else {
                continue;
            };
            has_checkpoint = true;
            match parse(&file, &text) {
                Ok(offsets) => checkpoints.of(which).offsets = offsets,
                Err(error) if which == CheckpointKind::Clean => {
                    tracing::warn!(
                        %error,
                        "cannot read the cleaner offset checkpoint; all logs will be compacted \
                         again"
                    );
                }
                // This file is not synced, so a power failure may damage it. A partition without a line has the high
                // watermark 0.
                Err(error) if which == CheckpointKind::HighWatermark => {
                    tracing::warn!(
                        %error,
                        "cannot read the high watermark checkpoint; ignoring it"
                    );
                }
                Err(error) if condition != ManifestCondition::Absent => {
                    tracing::warn!(%error, "cannot read a checkpoint; using the manifest");
                }
                Err(error) => return Err(error),
            }
        }
        let has_marker = marker.is_some();
        let is_new =
            last_boot.is_none() && !has_checkpoint && condition == ManifestCondition::Absent;
        let (mut restart, shutdown) = match marker {
            Some(text) => {
                let broker_epoch = clean_shutdown::parse(&text).unwrap_or(-1);
                (RestartKind::Clean { broker_epoch }, LastShutdown::Clean)
            }
            None if is_new => (RestartKind::Clean { broker_epoch: -1 }, LastShutdown::Clean),
            None => after_crash(last_boot.as_deref(), disk.boot_id()),
        };
        let is_manifest_damaged = match condition {
            ManifestCondition::Absent | ManifestCondition::Intact => false,
            ManifestCondition::Torn => shutdown == LastShutdown::Clean,
            ManifestCondition::Damaged => !shutdown.is_lossy() || manifest.count() == 0,
        };
        if is_manifest_damaged {
            tracing::error!(path = %manifest_path.display(), "the manifest is damaged; the logs in this directory may lack records");
            restart = RestartKind::MachineCrash;
        }
        if is_manifest_damaged || shutdown == LastShutdown::FailedSync {
            manifest.distrust_file();
        }
        if shutdown == LastShutdown::FailedSync {
            // The error that ended the last run waits for the next sync of the file system, and must not end this one.
            drop(lock.sync_file_system());
        }
        let has_journal = shutdown != LastShutdown::Clean
            || manifest.read(|contents| !contents.directory.journal.is_empty());
        Ok(Self {
            unreplayed_count: Mutex::new(has_journal.then(|| manifest.count())),
            directory_id: identity.directory_id,
            state: DirState::new(
                path,
                Some(Arc::clone(disk)),
                manifest,
                Arc::clone(producer_limit),
            ),
            disk: Some(Arc::clone(disk)),
            lock: Some(lock),
            restart,
            shutdown,
            checkpoints: Mutex::new(checkpoints),
            trusts_sync_all: AtomicBool::new(true),
            log_count: AtomicUsize::new(0),
            deleting: Mutex::default(),
            moved: Mutex::default(),
            housekeeping: Mutex::default(),
            is_cordoned: AtomicBool::new(false),
            is_full: AtomicBool::new(false),
            unsettled: Mutex::default(),
            recently_written: Mutex::default(),
            removals: Mutex::default(),
            has_marker: AtomicBool::new(has_marker),
            failed_logs: Mutex::default(),
            returned_strays: Mutex::default(),
            strays: Mutex::default(),
            boot: Boot {
                stored: last_boot,
                is_needed: is_new,
                is_due: AtomicBool::new(false),
            },
            is_reported_offline: AtomicBool::new(false),
            reopening: Mutex::default(),
            is_clock_behind: AtomicBool::new(false),
            rounds: Mutex::new(HousekeepingSchedule::new(deps.clock.wall_ms())),
            has_lost_manifest: AtomicBool::new(is_manifest_damaged),
            summarizing: Mutex::default(),
            watch: DiskWatchdog::default(),
        })
    }

    /// A directory that could not be opened.
    pub(super) fn offline(path: &Path, directory_id: DirectoryId, error: &Error) -> Self {
        let state = DirState::new(path, None, Manifest::unavailable(), Arc::default());
        state.go_offline(error.to_string());
        Self {
            directory_id,
            state,
            disk: None,
            lock: None,
            restart: RestartKind::MachineCrash,
            shutdown: LastShutdown::Unclean,
            checkpoints: Mutex::default(),
            trusts_sync_all: AtomicBool::new(true),
            log_count: AtomicUsize::new(0),
            deleting: Mutex::default(),
            moved: Mutex::default(),
            housekeeping: Mutex::default(),
            is_cordoned: AtomicBool::new(false),
            is_full: AtomicBool::new(false),
            unsettled: Mutex::default(),
            recently_written: Mutex::default(),
            removals: Mutex::default(),
            has_marker: AtomicBool::new(false),
            failed_logs: Mutex::default(),
            returned_strays: Mutex::default(),
            strays: Mutex::default(),
            boot: Boot::default(),
            is_reported_offline: AtomicBool::new(false),
            reopening: Mutex::default(),
            is_clock_behind: AtomicBool::new(false),
            rounds: Mutex::new(HousekeepingSchedule::new(0)),
            has_lost_manifest: AtomicBool::new(false),
            unreplayed_count: Mutex::default(),
            summarizing: Mutex::default(),
            watch: DiskWatchdog::default(),
        }
    }

    /// Called once the cluster knows that the last run ended cleanly, and before logs are opened. Removes the
    /// clean-shutdown marker, and stores the boot id. After an unclean end the old boot id stays for now: see
    /// [`LogDirectory::on_recovered`].
    pub(super) fn on_registered(&self) -> Result<(), Error> {
        let Some(disk) = &self.disk else {
            return Ok(());
        };
        if !self.has_marker.swap(false, Ordering::Relaxed) {
            return Ok(());
        }
        let path = self.path();
        let removed = disk
            .remove(&path.join(clean_shutdown::NAME))
            .and_then(|()| disk.sync_dir(path));
        removed.map_err(|e| Error::io(path, e))?;
        self.on_recovered();
        Ok(())
    }

    /// Called once the cluster knows how the last run ended, and the logs are recovered. If the boot id were stored
    /// earlier and this start were killed, the next start would take a power failure for a crash of the process, and
    /// would vouch for records that are lost.
    pub(super) fn on_recovered(&self) {
        self.boot.is_due.store(true, Ordering::Relaxed);
        self.store_due_boot_id();
    }

    /// Stores the boot id if that is due and all logs were recovered. Until then, the next start assumes more losses
    /// than there were.
    pub(super) fn store_due_boot_id(&self) {
        let Some(disk) = &self.disk else { return };
        if !self.boot.is_due.load(Ordering::Relaxed) || self.has_failed_logs() {
            return;
        }
        let boot_id = disk.boot_id().unwrap_or_default();
        let is_stored = self.boot.stored.as_deref() == Some(boot_id.as_bytes());
        if !is_stored && let Err(error) = self.state.store_boot_id(disk, &boot_id) {
            if self.boot.is_needed {
                let reason = format!("the boot id cannot be stored: {error}");
                self.state.go_offline(reason);
            } else if !self.state.on_error(error.clone()).is_offline() {
                let path = self.path().display();
                tracing::warn!(%path, %error, "cannot store the boot id; will retry");
            }
            return;
        }
        self.boot.is_due.store(false, Ordering::Relaxed);
    }

    pub(super) fn path(&self) -> &Path {
        self.state.path()
    }

    pub(super) fn directory_id(&self) -> DirectoryId {
        self.directory_id
    }

    pub(super) fn state(&self) -> &DirState {
        &self.state
    }

    pub(super) fn restart(&self) -> RestartKind {
        self.restart
    }

    /// How the last run left the logs in this directory.
    pub(super) fn shutdown(&self) -> LastShutdown {
        self.shutdown
    }

    pub(super) fn is_offline(&self) -> bool {
        self.state.check().is_err()
    }

    /// Whether the directory is offline and that was not reported yet. Returns `true` once.
    pub(super) fn is_newly_offline(&self) -> bool {
        self.is_offline() && !self.is_reported_offline.swap(true, Ordering::Relaxed)
    }

    pub(super) fn log_count(&self) -> usize {
        self.log_count.load(Ordering::Relaxed)
    }

    /// Whether a deleted log of that name still has its folder, or its lines in the checkpoints.
    pub(super) fn is_deleting(&self, tp: &TopicPartition) -> bool {
        self.deleting.lock().contains_key(tp)
    }

    /// Whether the manifest has a log of this partition that has not moved away.
    pub(super) fn has_recorded(&self, name: &TopicPartition, topic_id: TopicId) -> bool {
        let recorded_id = self
            .state
            .manifest()
            .read(|contents| Some(contents.logs.get(name)?.topic_id));
        recorded_id.is_some_and(|id| id.is_none_or(|id| id == topic_id))
            && !self.moved.lock().contains_key(name)
    }

    pub(super) fn note_failed_log(&self, tp: TopicPartition) {
        self.failed_logs.lock().insert(tp);
    }

    pub(super) fn note_opened_log(&self, tp: &TopicPartition) {
        self.failed_logs.lock().remove(tp);
        self.returned_strays.lock().remove(tp);
    }

    pub(super) fn failed_logs(&self) -> Vec<TopicPartition> {
        self.failed_logs.lock().iter().cloned().collect()
    }

    pub(super) fn has_failed_logs(&self) -> bool {
        !self.failed_logs.lock().is_empty()
    }

    pub(super) fn status(&self) -> DirStatus {
        DirStatus {
            path: self.path().to_owned(),
            directory_id: self.directory_id,
            offline: self.state.offline_reason(),
        }
    }

    pub(super) fn offset(&self, which: CheckpointKind, tp: &TopicPartition) -> Option<Offset> {
        self.checkpoints.lock().of(which).offsets.get(tp).copied()
    }

    /// The partitions whose checkpoints have records, with the log start offset and the highest known end of each.
    pub(super) fn checkpointed_extents(&self) -> HashMap<TopicPartition, (Offset, Offset)> {
        let [recovery_points, starts, high_watermarks, _] = &self.checkpoints.lock().lines;
        let mut extents = HashMap::new();
        for (name, end) in recovery_points
            .offsets
            .iter()
            .chain(&high_watermarks.offsets)
            .filter(|(_, end)| **end > 0)
        {
            let start = starts.offsets.get(name).copied().unwrap_or(0);
            let (_, known_end) = extents.entry(name.clone()).or_insert((start, 0));
            *known_end = (*known_end).max(*end);
        }
        extents
    }

    pub(super) fn high_watermark(&self, tp: &TopicPartition) -> Option<Offset> {
        self.offset(CheckpointKind::HighWatermark, tp)
    }

    /// Writes a checkpoint with the offsets of open logs, if they changed. Durable on return, except for high
    /// watermarks, which need not be exact. `open` is called while the checkpoints are locked, and must read the
    /// current logs.
    pub(super) fn write(
        &self,
        which: CheckpointKind,
        open: impl FnOnce() -> CheckpointOffsets,
    ) -> Result<(), Error> {
        self.state.check()?;
        let mut checkpoints = self.checkpoints.lock();
        let lines = checkpoints.of(which);
        let open = open();
        let is_same =
            |(tp, offset): (&TopicPartition, &Offset)| lines.offsets.get(tp) == Some(offset);
        if lines.stale.is_empty() && open.iter().all(is_same) {
            return Ok(());
        }
        let mut offsets = lines.offsets.clone();
        offsets.extend(open);
        self.write_file(which, &offsets, !lines.stale.is_empty())?;
        *lines = Lines {
            offsets,
            stale: HashSet::new(),
        };
        Ok(())
    }

    /// Removes a partition from the manifest and the checkpoints after its log was removed from the map of logs. The next [`write`](Self::write)
    /// updates the files.
    pub(super) fn forget(&self, tp: &TopicPartition) {
        self.state.manifest().record_removal(tp);
        let mut checkpoints = self.checkpoints.lock();
        for which in CheckpointKind::ALL {
            let lines = checkpoints.of(which);
            let removed = lines.offsets.remove_entry(tp);
            lines.stale.extend(removed.map(|(tp, _)| tp));
        }
    }

    /// Removes a partition's lines from all checkpoints, durably. A new log with the same name must not inherit old
    /// offsets.
    pub(super) fn forget_durably(&self, tp: &TopicPartition) -> Result<(), Error> {
        self.forget(tp);
        if self.state.manifest().has_unsynced_removal() {
            self.state.sync_manifest()?;
        }
        let mut checkpoints = self.checkpoints.lock();
        for which in CheckpointKind::ALL {
            let lines = checkpoints.of(which);
            if lines.stale.contains(tp) {
                self.write_file(which, &lines.offsets, true)?;
                lines.stale = HashSet::new();
            }
        }
        Ok(())
    }

    /// Writes the checkpoints that still have lines which [`forget`](Self::forget) has removed.
    pub(super) fn write_forgotten(&self) -> Result<(), Error> {
        let mut all = CheckpointKind::ALL.into_iter();
        all.try_for_each(|which| self.write(which, CheckpointOffsets::new))
    }

    /// `removes_lines` makes even high watermarks durable: a power cut would hand a removed line to the next log of that name.
    fn write_file(
        &self,
        which: CheckpointKind,
        offsets: &CheckpointOffsets,
        removes_lines: bool,
    ) -> Result<(), Error> {
        let Some(disk) = &self.disk else {
            return self.state.check();
        };
        let path = self.path().join(which.file_name());
        let mut sorted: Vec<_> = offsets.iter().collect();
        sorted.sort_unstable();
        let entries = sorted.iter().map(|(tp, offset)| (*tp, **offset));
        let text = checkpoint::format_offsets(entries);
        let is_durable = which != CheckpointKind::HighWatermark || removes_lines;
        disk.replace(&path, &text, is_durable)
            .map_err(|e| self.state.on_error(Error::io(&path, e)))
    }

    /// Writes the clean-shutdown marker, which says that every log in the directory was closed. Durable on return.
    pub(super) fn mark_clean(&self, broker_epoch: i64) -> Result<(), Error> {
        let Some(disk) = &self.disk else {
            return self.state.check();
        };
        let path = self.path().join(clean_shutdown::NAME);
        let text = clean_shutdown::format(broker_epoch);
        disk.replace(&path, &text, true)
            .map_err(|e| Error::io(&path, e))
    }
}

fn after_crash(last_boot: Option<&[u8]>, boot: Option<String>) -> (RestartKind, LastShutdown) {
    match (last_boot, boot) {
        (Some(last), _) if last == boot_id::WRITES_LOST.as_bytes() => {
            (RestartKind::MachineCrash, LastShutdown::FailedSync)
        }
        (Some(last), Some(now)) if !last.is_empty() => {
            if last == now.as_bytes() {
                (RestartKind::ProcessCrash, LastShutdown::Killed)
            } else {
                (RestartKind::MachineCrash, LastShutdown::PowerLoss)
            }
        }
        // It is unknown whether writes were lost. So damage is not truncated, and what may be lost is reported as lost.
        _ => (RestartKind::MachineCrash, LastShutdown::Unclean),
    }
}

fn take_lock(path: &Path, disk: &Arc<dyn Disk>) -> Result<Box<dyn DiskLock>, Error> {
    match disk.lock(&path.join(LOCK)) {
        Ok(lock) => Ok(lock),
        Err(error) if error.kind() == ErrorKind::WouldBlock => Err(Error::Refused {
            path: path.to_owned(),
            reason: "it is in use by another process (raudal or Kafka)".to_owned(),
        }),
        Err(error) => Err(Error::io(path, error)),
    }
}

fn read(disk: &Arc<dyn Disk>, path: &Path) -> Result<Option<Vec<u8>>, Error> {
    match disk.read(path, SMALL_FILE_BYTES_MAX) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::io(path, error)),
    }
}

fn parse(path: &Path, text: &[u8]) -> Result<CheckpointOffsets, Error> {
    let entries = checkpoint::parse_offsets(text).map_err(|error| Error::Corrupt {
        path: path.to_owned(),
        position: 0,
        offset: -1,
        reason: error.to_string(),
    })?;
    Ok(entries.into_iter().collect())
}
