//! Moves a log to another directory while it is in use.
//!
//! ```text
//!                                source                    target
//!  1  copy, without a lock       t-0                       t-0.<source id>-future
//!  2  write the checkpoints                                lines for t-0
//!  3  lock, copy the rest, sync                            an entry in the manifest
//!  4  rename, sync: the commit   t-0.<target id>-moved
//!  5  rename, sync, unlock                                 t-0
//!  6  the metadata name it       removed
//! ```
//!
//! At most one folder has the partition's name at any time, so no start can open an outdated copy, whichever disks it
//! finds. [`moved_logs`](super::moved_logs) has step 6, and the recovery of interrupted moves.
//!
//! Requests wait for the log's lock on threads that serve other partitions too. Steps 3 and 5 therefore access the
//! target on [another thread](TargetTask), and the log is unlocked if that takes long.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use parking_lot::MutexGuard;
use types::{DirectoryId, TopicPartition};

use super::dir::{CheckpointKind, LogDirectory};
use super::flush::flush;
use super::moved_logs::{FolderDisposal, MovedLog, RESUME_MARKER};
use super::{LogDirs, OpenLog, SharedLog};
use crate::disk::{Disk, NAME_BYTES_MAX};
use crate::files::folder_names::{FUTURE_SUFFIX, MOVED_SUFFIX, move_name};
use crate::free_space::check_for_move;
use crate::log::{LogCopy, RelocationOffsets};
use crate::{Error, Log};

/// The limit for catching up with the appends that arrived during step 2.
const CATCH_UP_BYTES_MAX: u64 = 256 << 20;
/// The limit for what is copied while appends wait.
const LOCKED_BYTES_MAX: u64 = 16 << 20;
/// A target disk that does not respond for this long goes offline.
const TARGET_WAIT_MAX: Duration = Duration::from_secs(45);
/// How long the log stays locked for the first attempt of step 3. Each late attempt doubles it, so a slow disk succeeds.
const FIRST_LOCKED_WAIT: Duration = Duration::from_millis(250);
/// With this limit, all waits of one attempt end before the source's watchdog fires.
const LOCKED_WAIT_MAX: Duration = Duration::from_secs(16);
/// How long the log stays locked for step 5, which cannot be abandoned. After this time the log is offline until the target responds.
const COMMITTED_LOCKED_WAIT: Duration = Duration::from_secs(2);
/// How often, and at which interval, the sync of a rename is retried while descriptors or memory are lacking.
const SYNC_RETRIES_MAX: usize = 200;
const SYNC_RETRY_PAUSE: Duration = Duration::from_millis(10);

/// The copy that will replace a log. Pass it to [`LogDirs::abort_move`] after any error.
#[derive(Debug)]
pub struct FutureLog {
    topic_partition: TopicPartition,
    log: SharedLog,
    source: Arc<LogDirectory>,
    target: Arc<LogDirectory>,
    copy: LogCopy,
    cleaning_pause: Arc<()>,
    /// Whether step 4 may be durable. The copy must then be kept.
    is_committed: bool,
    /// How long the log may stay locked for the next attempt of step 3.
    locked_wait: Duration,
}

/// Work for the target disk on a thread of its own, so that a disk that hangs does not block the mover.
struct TargetTask<T>(mpsc::Receiver<T>);

impl<T: Send + 'static> TargetTask<T> {
    fn spawn(path: &Path, work: impl FnOnce() -> T + Send + 'static) -> Result<Self, Error> {
        let (sender, receiver) = mpsc::channel();
        let thread = thread::Builder::new().name("mover-sync".to_owned());
        let spawned = thread.spawn(move || drop(sender.send(work())));
        spawned.map_err(|error| Error::io(path, error))?;
        Ok(Self(receiver))
    }

    fn result_within(&self, timeout: Duration) -> Option<T> {
        self.0.recv_timeout(timeout).ok()
    }

    /// Takes the target offline if it does not respond.
    fn join(self, target: &LogDirectory) -> Result<T, Error> {
        self.result_within(TARGET_WAIT_MAX).ok_or_else(|| {
            let reason = "its disk has not responded during the move of a log";
            target.state().go_offline(reason.to_owned())
        })
    }
}

/// The result of a [`LogCopy`]'s method, and the copy after it.
type CopyStep = (Result<bool, Error>, LogCopy);

impl FutureLog {
    /// Whether the partition's name leaves room for the suffix of a future log's folder.
    #[must_use]
    pub fn supports_name(topic_partition: &TopicPartition) -> bool {
        move_name(topic_partition, DirectoryId::ZERO, FUTURE_SUFFIX).len() <= NAME_BYTES_MAX
    }

    /// The directory that the log is leaving.
    #[must_use]
    pub fn source(&self) -> DirectoryId {
        self.source.directory_id()
    }

    /// The size of the copied segments.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        self.copy.size_bytes()
    }

    /// All segment bytes written so far, including those that truncation or retention have since removed.
    #[must_use]
    pub fn written_bytes(&self) -> u64 {
        self.copy.written_bytes()
    }

    /// Copies up to `bytes_max` without holding the log's lock, and returns whether the copy has caught up. Pauses the
    /// log's compaction until this value is dropped.
    ///
    /// # Errors
    /// If the log is offline or deleted, a disk fails, or the rest of the log does not fit on the target.
    pub fn advance(&mut self, bytes_max: u64) -> Result<bool, Error> {
        let (reader, size_bytes, disk) = {
            let mut log = self.source.state().lock(&self.log)?;
            log.prepare_move()?;
            log.pause_cleaning(&self.cleaning_pause);
            (log.reader(), log.size_bytes(), Arc::clone(log.disk()))
        };
        let target = &self.target;
        target.state().check()?;
        // Housekeeping may be about to make room, for example by removing an earlier copy of this log.
        let has_moved = target.moved.lock().contains_key(&self.topic_partition);
        let may_free_space =
            has_moved || !target.removals.lock().is_empty() || target.housekeeping.is_locked();
        match check_for_move(
            &*disk,
            target.path(),
            size_bytes.saturating_sub(self.size_bytes()),
        ) {
            Ok(()) => self.copy.advance(&reader, bytes_max),
            Err(_) if may_free_space => Ok(false),
            Err(error) => Err(error),
        }
    }

    fn spawn_copy(
        &self,
        work: impl FnOnce(&mut LogCopy) -> Result<bool, Error> + Send + 'static,
    ) -> Result<TargetTask<CopyStep>, Error> {
        let mut copy = self.copy.clone();
        TargetTask::spawn(self.copy.path(), move || (work(&mut copy), copy))
    }

    fn apply(&mut self, (result, copy): CopyStep) -> Result<bool, Error> {
        self.copy = copy;
        result
    }

    /// The log's folder after the move.
    fn final_path(&self) -> PathBuf {
        self.target.path().join(self.topic_partition.to_string())
    }
}

impl LogDirs {
    /// Creates the future log of a partition in `target`. A partition may have one at a time. If the process ends
    /// during the copy, the next start [reports](crate::LoadReport::interrupted_moves) a move that `is_resumed`.
    ///
    /// # Errors
    /// If the log or the directory is unknown or offline, the directory has a log of that name, or its disk fails.
    pub fn begin_move(
        &self,
        topic_partition: &TopicPartition,
        target: DirectoryId,
        is_resumed: bool,
    ) -> Result<FutureLog, Error> {
        let invalid = |reason| Error::Invalid(format!("cannot move {topic_partition}: {reason}"));
        let open = self.logs.read().get(topic_partition).cloned();
        let OpenLog { log, dir: source } = open.ok_or_else(|| invalid("it has no log"))?;
        let target = self
            .online_dir(target)
            .ok_or_else(|| invalid("the target directory is not online"))?;
        source.state().check()?;
        if Arc::ptr_eq(&source, target) || self.has_folder(target, topic_partition)? {
            return Err(invalid(
                "the target directory already has a log of that name",
            ));
        }
        if source.moved.lock().contains_key(topic_partition) {
            return Err(invalid("its previous move is unfinished"));
        }
        let disk = &self.deps.disk;
        let path = target.path().join(move_name(
            topic_partition,
            source.directory_id(),
            FUTURE_SUFFIX,
        ));
        let create = || {
            disk.remove_dir(&path)?;
            disk.create_dir(&path)?;
            if is_resumed {
                disk.create(&path.join(RESUME_MARKER))?;
            }
            Ok(())
        };
        create().map_err(|error| target.state().on_error(Error::io(&path, error)))?;
        Ok(FutureLog {
            topic_partition: topic_partition.clone(),
            copy: LogCopy::new(
                Arc::clone(disk),
                path,
                source.state().clone(),
                target.state().clone(),
            ),
            log,
            source,
            target: Arc::clone(target),
            cleaning_pause: Arc::default(),
            is_committed: false,
            locked_wait: FIRST_LOCKED_WAIT,
        })
    }

    /// Replaces the log by its future log, durably. Appends and reads wait for the last bytes and a few syncs. Returns
    /// `false` if that is not possible yet: [advance](FutureLog::advance) and retry.
    ///
    /// The metadata must name the source directory. Afterwards, call [`confirm_directory`](Self::confirm_directory)
    /// once they name the target.
    ///
    /// # Errors
    /// As [`FutureLog::advance`]. The log then stays in its directory.
    pub fn finish_move(&self, future: &mut FutureLog) -> Result<bool, Error> {
        let (source, log) = (Arc::clone(&future.source), Arc::clone(&future.log));
        let mut online = self.dirs.iter().filter(|dir| !dir.is_offline());
        if online.any(|dir| dir.moved.lock().contains_key(&future.topic_partition)) {
            return Ok(false);
        }
        future.copy.sync()?;
        self.sync_names(&future.target)?;
        let offsets = source.state().lock(&log)?.relocation_offsets();
        self.write_target_checkpoints(future, &offsets)?;
        let housekeeping = source.state().lock(&source.housekeeping)?;
        // The fence of step 4 then has little to sync while appends wait.
        flush(
            &source,
            &[(future.topic_partition.clone(), Arc::clone(&log))],
        );
        let reader = source.state().lock(&log)?.reader();
        let catch_up = future.spawn_copy(move |copy| {
            let has_caught_up = copy.advance(&reader, CATCH_UP_BYTES_MAX)?;
            copy.sync().map(|()| has_caught_up)
        })?;
        let has_caught_up = future.apply(catch_up.join(&future.target)?)?;
        // The log must not be deleted meanwhile.
        let reopening = source.state().lock(&source.reopening)?;
        let mut log = source.state().lock(&log)?;
        log.prepare_move()?;
        if !has_caught_up || !log.can_relocate(&offsets) || !self.is_current(future) {
            return Ok(false);
        }
        log.write_caches_for_move()?;
        let (reader, dir, epochs) = (log.reader(), log.dir().to_owned(), log.epochs().to_vec());
        let target = future.target.state().clone();
        let (name, description) = (future.topic_partition.clone(), log.describe_all());
        let completion = future.spawn_copy(move |copy| {
            if !copy.complete(&reader, &dir, &epochs, LOCKED_BYTES_MAX)? {
                return Ok(false);
            }
            target.manifest().record(&name, &description);
            target.sync_manifest().map(|()| true)
        })?;
        let Some(step) = completion.result_within(future.locked_wait) else {
            drop((log, reopening, housekeeping));
            future.locked_wait = LOCKED_WAIT_MAX.min(future.locked_wait * 2);
            future.apply(completion.join(&future.target)?)?;
            future.copy.discard_auxiliary_files();
            return Ok(false);
        };
        if !future.apply(step)? {
            return Ok(false);
        }
        log.release_folder();
        let copy = self.exchange_folders(future, &mut log)?;
        self.switch_directory(future, &mut log, copy);
        Ok(true)
    }

    /// Discards a future log. Housekeeping removes its files.
    pub fn abort_move(&self, future: &FutureLog) {
        if !future.is_committed && !future.target.is_offline() {
            self.discard_folder(
                &future.target,
                &future.topic_partition,
                future.copy.path(),
                future.size_bytes(),
                FolderDisposal::Delete,
            );
        }
    }

    fn is_current(&self, future: &FutureLog) -> bool {
        self.log(&future.topic_partition)
            .is_some_and(|log| Arc::ptr_eq(&log, &future.log))
    }

    fn write_target_checkpoints(
        &self,
        future: &FutureLog,
        offsets: &RelocationOffsets,
    ) -> Result<(), Error> {
        let name = &future.topic_partition;
        if self.is_current(future) {
            future.target.forget(name);
        }
        for (kind, offset) in [
            (CheckpointKind::LogStart, Some(offsets.log_start)),
            (CheckpointKind::RecoveryPoint, Some(offsets.recovery_point)),
            (CheckpointKind::Clean, offsets.clean),
            (
                CheckpointKind::HighWatermark,
                future.source.high_watermark(name),
            ),
        ] {
            // A log that has replaced this one must not inherit the offsets.
            future.target.write(kind, || {
                let offset = offset.filter(|_| self.is_current(future));
                offset
                    .map(|offset| (name.clone(), offset))
                    .into_iter()
                    .collect()
            })?;
        }
        Ok(())
    }

    /// Steps 4 and 5. After an error the log stays in the source. Otherwise it belongs to the target, and the result is
    /// that of opening it there. If it is unknown which name survives a power loss, the directory goes offline, and the
    /// next start decides.
    fn exchange_folders(
        &self,
        future: &mut FutureLog,
        log: &mut MutexGuard<'_, Log>,
    ) -> Result<Result<Log, Error>, Error> {
        let (source, name, disk) = (&future.source, &future.topic_partition, &*self.deps.disk);
        let current = source.path().join(name.to_string());
        let moved = source
            .path()
            .join(move_name(name, future.target.directory_id(), MOVED_SUFFIX));
        let source_failed = |error: Error| source.state().go_offline(error.to_string());
        self.sync_and_fence(source, name)?;
        self.rename_folder(source, &current, &moved)?;
        future.is_committed = true;
        sync_rename(disk, source).map_err(source_failed)?;

        let (deps, target) = (self.deps.clone(), Arc::clone(&future.target));
        let (from, options) = (
            future.copy.path().to_owned(),
            log.copy_open_options(&future.final_path()),
        );
        let task = TargetTask::spawn(future.copy.path(), move || {
            let state = target.state();
            let renamed = deps.disk.rename(&from, &options.dir);
            renamed.map_err(|error| state.on_error(Error::io(&from, error)))?;
            if let Err(error) = sync_rename(&*deps.disk, &target) {
                state.go_offline(error.to_string());
            }
            let opened = state
                .check()
                .and_then(|()| Log::open_in(options, deps, state.clone()));
            Ok(opened.map(|(log, _)| log))
        });
        let renamed = task.and_then(|task| {
            task.result_within(COMMITTED_LOCKED_WAIT)
                .unwrap_or_else(|| {
                    // A rename that hangs may still take effect, so step 4 cannot be undone.
                    let joined = MutexGuard::unlocked(log, || task.join(&future.target));
                    joined.unwrap_or_else(|offline| Ok(Err(offline)))
                })
        });
        if renamed.is_err() {
            self.rename_folder(source, &moved, &current)
                .and_then(|()| sync_rename(disk, source))
                .map_err(source_failed)?;
            future.is_committed = false;
        }
        renamed
    }

    fn switch_directory(&self, future: &FutureLog, log: &mut Log, copy: Result<Log, Error>) {
        let (source, target, name) = (&future.source, &future.target, &future.topic_partition);
        {
            // `confirm_directory` must see both changes or neither.
            let mut moved = source.moved.lock();
            let mut logs = self.logs.write();
            let Some(open) = logs
                .get_mut(name)
                .filter(|open| Arc::ptr_eq(&open.log, &future.log))
            else {
                // The source has failed, so a deletion did not wait for its lock.
                return;
            };
            moved.insert(
                name.clone(),
                MovedLog::new(target.directory_id(), log.size_bytes()),
            );
            open.dir = Arc::clone(target);
        }
        source.log_count.fetch_sub(1, Ordering::Relaxed);
        target.log_count.fetch_add(1, Ordering::Relaxed);
        log.relocate(&future.final_path(), target.state(), copy);
    }

    pub(super) fn rename_folder(
        &self,
        dir: &LogDirectory,
        from: &Path,
        to: &Path,
    ) -> Result<(), Error> {
        let renamed = self.deps.disk.rename(from, to);
        renamed.map_err(|error| dir.state().on_error(Error::io(from, error)))?;
        dir.note_if_stray(&to.file_name().unwrap_or_default().to_string_lossy());
        Ok(())
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the mover has its own threads, and the rename cannot be left undecided"
)]
fn sync_rename(disk: &dyn Disk, dir: &LogDirectory) -> Result<(), Error> {
    let sync = || {
        let synced = disk.sync_dir(dir.path());
        synced.map_err(|error| dir.state().on_error(Error::io(dir.path(), error)))
    };
    for _ in 0..SYNC_RETRIES_MAX {
        match sync() {
            Err(error) if error.is_short_of_resources() => thread::sleep(SYNC_RETRY_PAUSE),
            result => return result,
        }
    }
    sync()
}
