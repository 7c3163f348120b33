//! Regular background work. Each directory has a thread for its logs.
//!
//! ```text
//!  every call      make appended records durable, sync the manifest, trim tiered logs, remove files whose delay is over: only of logs that need it
//!  at intervals    high watermarks │ recovery points, log starts, summaries, unused files and memory │
//!                  retention, rolls │ silent producers │ checkpoint of the journal
//!  on a full disk  retention at every call, and files are removed without their delay
//! ```

use std::collections::HashSet;
use std::sync::Arc;

use types::{Offset, TimestampMs, TopicPartition};

use super::commit::commit_in_background;
use super::dir::{CheckpointKind, LogDirectory};
use super::flush::flush_in_background;
use super::{DirStatus, LogDirs, SharedLog};
use crate::ReplicaDuty;
use crate::log::find_returned_files;
use crate::log::prepare_trim;
use crate::manifest::Manifest;
use crate::segment::buffers;
use crate::{Error, Log, RetentionTime, RetiredSegment, SyncLag, roll_reserve};

/// The segments are synced this often, however little of the journal is used. Linux would write them back by then anyway.
const JOURNAL_CHECKPOINT_MS: i64 = 30_000;

/// The intervals of the housekeeping tasks. The flush has none, because it runs at every call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HousekeepingIntervals {
    /// `log.retention.check.interval.ms`.
    pub retention_check_ms: i64,
    /// `log.flush.offset.checkpoint.interval.ms`, also for log start offsets.
    pub checkpoint_ms: i64,
    /// `replica.high.watermark.checkpoint.interval.ms`.
    pub high_watermark_checkpoint_ms: i64,
    /// `producer.id.expiration.check.interval.ms`.
    pub producer_expiration_check_ms: i64,
}

impl Default for HousekeepingIntervals {
    /// Kafka's defaults.
    fn default() -> Self {
        Self {
            retention_check_ms: 300_000,
            checkpoint_ms: 60_000,
            high_watermark_checkpoint_ms: 5_000,
            producer_expiration_check_ms: 600_000,
        }
    }
}

/// The conditions under which a round of housekeeping runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HousekeepingRound {
    /// This machine's wall clock.
    pub now_ms: TimestampMs,
    /// The time on which the cluster agrees. While it is `None`, nothing expires by age.
    pub cluster_time_ms: Option<TimestampMs>,
}

impl HousekeepingRound {
    /// A round on a machine with a correct clock.
    #[must_use]
    pub const fn at(now_ms: TimestampMs) -> Self {
        Self {
            now_ms,
            cluster_time_ms: Some(now_ms),
        }
    }

    /// Data must be old by both clocks, because files and producers are stamped with the local one. At 0 nothing is old.
    fn expiry_ms(self) -> TimestampMs {
        self.cluster_time_ms.unwrap_or(0).min(self.now_ms)
    }

    /// Deleted files that are due by this time are removed. Their delay may have begun on either clock.
    fn removal_ms(self, is_disk_full: bool) -> TimestampMs {
        if is_disk_full {
            TimestampMs::MAX
        } else {
            self.cluster_time_ms.unwrap_or(0).max(self.now_ms)
        }
    }
}

/// When each task was last done.
#[derive(Debug)]
pub(super) struct HousekeepingSchedule {
    pub(super) intervals: HousekeepingIntervals,
    retention_ms: TimestampMs,
    checkpoint_ms: TimestampMs,
    high_watermark_ms: TimestampMs,
    producers_ms: TimestampMs,
    journal_ms: TimestampMs,
}

/// Which tasks are due now.
#[derive(Debug, Clone, Copy)]
pub(super) struct DueTasks {
    pub(super) retention: bool,
    pub(super) checkpoint: bool,
    pub(super) high_watermark: bool,
    pub(super) producers: bool,
    pub(super) journal: bool,
}

impl DueTasks {
    /// Whether all logs are visited; otherwise only those that have changed.
    pub(super) fn concerns_all(self) -> bool {
        self.retention || self.checkpoint || self.producers
    }
}

impl HousekeepingSchedule {
    pub(super) fn new(now_ms: TimestampMs) -> Self {
        Self {
            intervals: HousekeepingIntervals::default(),
            retention_ms: now_ms,
            checkpoint_ms: now_ms,
            high_watermark_ms: now_ms,
            producers_ms: now_ms,
            journal_ms: now_ms,
        }
    }

    pub(super) fn take_due(&mut self, now_ms: TimestampMs) -> DueTasks {
        let is_due = |last: &mut TimestampMs, interval: i64| {
            let elapsed = now_ms.saturating_sub(*last);
            // A clock that was set back must not stop the tasks.
            let is_due = elapsed >= interval || elapsed < 0;
            if is_due {
                *last = now_ms;
            }
            is_due
        };
        let intervals = self.intervals;
        DueTasks {
            journal: is_due(&mut self.journal_ms, JOURNAL_CHECKPOINT_MS),
            retention: is_due(&mut self.retention_ms, intervals.retention_check_ms),
            checkpoint: is_due(&mut self.checkpoint_ms, intervals.checkpoint_ms),
            high_watermark: is_due(
                &mut self.high_watermark_ms,
                intervals.high_watermark_checkpoint_ms,
            ),
            producers: is_due(
                &mut self.producers_ms,
                intervals.producer_expiration_check_ms,
            ),
        }
    }
}

/// The result of a round of housekeeping.
#[derive(Debug, Default)]
pub struct HousekeepingReport {
    /// Segments deleted by retention.
    pub deleted_segments: usize,
    /// Logs whose new records were synced in place.
    pub flushed_logs: usize,
    /// Directories that went offline since the last round.
    pub newly_offline: Vec<DirStatus>,
    /// Logs that were offline while their directory is online, and that could not be reopened in this round, or lack records. A log that
    /// has to wait for the next start is reported at least once.
    pub offline_logs: Vec<TopicPartition>,
    /// Logs that have lost the file of a segment. [`find_lost_files`](crate::find_lost_files) finds out what is missing.
    pub damaged_logs: Vec<TopicPartition>,
    /// Logs whose [producer expiry offset](Log::producer_expiry_offset) has moved.
    pub expired_logs: Vec<TopicPartition>,
}

/// Adds the logs' changes and high watermarks to the manifest, in memory. `high_watermark` is called while no lock is held.
pub(super) fn record_logs(
    dir: &LogDirectory,
    logs: &[(TopicPartition, SharedLog)],
    high_watermark: HighWatermark<'_>,
) {
    for (tp, log) in logs {
        dir.watch.note_progress();
        let truncation_count = log.lock().truncation_count();
        let high_watermark = high_watermark(tp);
        let mut log = log.lock();
        if let Some(high_watermark) = high_watermark {
            log.set_high_watermark(high_watermark, truncation_count);
        }
        log.update_durability();
        log.record();
    }
}

fn note_written(dir: &LogDirectory, logs: &[(TopicPartition, SharedLog)], begins_interval: bool) {
    let written = logs
        .iter()
        .filter(|(_, log)| log.lock().take_has_new_records());
    let names: Vec<_> = written.map(|(tp, _)| tp.clone()).collect();
    let [current, previous] = &mut *dir.recently_written.lock();
    current.extend(names);
    if begins_interval {
        *previous = std::mem::take(current);
    }
}

/// The tiered logs whose start offset has passed a segment. They do not wait for the next retention check.
fn prepare_trims(
    dir: &LogDirectory,
    logs: &[(TopicPartition, SharedLog)],
) -> Vec<(TopicPartition, SharedLog)> {
    let due = logs.iter().filter(|(_, log)| log.lock().is_trim_due());
    let due: Vec<_> = due.cloned().collect();
    for (_, log) in &due {
        dir.watch.note_progress();
        // The segments are deleted even after an error, because a full disk may be its cause.
        log_failure("trim", prepare_trim(log));
    }
    due
}

/// Returns the high watermark of a partition; `None` if the broker does not know it.
type HighWatermark<'a> = &'a dyn Fn(&TopicPartition) -> Option<Offset>;

impl LogDirs {
    /// Sets the intervals of [`housekeep`](Self::housekeep).
    pub fn set_intervals(&self, intervals: HousekeepingIntervals) {
        for dir in &self.dirs {
            dir.rounds.lock().intervals = intervals;
        }
    }

    /// The lag of the online directory that is furthest behind with its syncs.
    #[must_use]
    pub fn sync_lag(&self) -> SyncLag {
        let now = self.deps.clock.monotonic();
        let online = self.dirs.iter().filter(|dir| !dir.is_offline());
        let lags = online.map(|dir| dir.state().sync_pacer().lag(now));
        lags.max().unwrap_or_default()
    }

    /// The logs that got records in the last one or two intervals of the high watermark checkpoint, and those with any
    /// change since the last round.
    #[must_use]
    pub fn recently_written(&self) -> HashSet<TopicPartition> {
        let mut names = HashSet::new();
        for dir in &self.dirs {
            names.extend(dir.state().noted());
            names.extend(dir.recently_written.lock().iter().flatten().cloned());
        }
        names
    }

    /// The number of directories, online and offline.
    #[must_use]
    pub fn directory_count(&self) -> usize {
        self.dirs.len()
    }

    /// Calls [`housekeep_directory`](Self::housekeep_directory) for each directory in turn.
    pub fn housekeep(
        &self,
        now_ms: TimestampMs,
        high_watermark: &dyn Fn(&TopicPartition) -> Option<Offset>,
    ) -> HousekeepingReport {
        let round = HousekeepingRound::at(now_ms);
        let mut sum = HousekeepingReport::default();
        for index in 0..self.directory_count() {
            let report = self.housekeep_directory(index, round, high_watermark);
            sum.deleted_segments += report.deleted_segments;
            sum.flushed_logs += report.flushed_logs;
            sum.newly_offline.extend(report.newly_offline);
            sum.offline_logs.extend(report.offline_logs);
            sum.damaged_logs.extend(report.damaged_logs);
            sum.expired_logs.extend(report.expired_logs);
        }
        sum
    }

    /// Does one round of background work for the logs of one directory: flush, roll, retention, expiry of producers,
    /// removal of deleted files, checkpoints; each at its own interval. Blocks for the disk. Call it about once a
    /// second, with one thread for each directory: then a disk that hangs delays no other directory, and their threads
    /// notice it.
    ///
    /// `high_watermark` is called for each partition while storage holds no lock. Partitions for which it returns
    /// `None` are flushed, but nothing of them is deleted.
    pub fn housekeep_directory(
        &self,
        index: usize,
        round: HousekeepingRound,
        high_watermark: &dyn Fn(&TopicPartition) -> Option<Offset>,
    ) -> HousekeepingReport {
        let mut report = HousekeepingReport::default();
        if let Some(dir) = self.dirs.get(index).filter(|dir| !dir.is_offline()) {
            self.run_chores(dir, round, high_watermark, &mut report);
            self.check_other_disks(dir);
        }
        let newly_offline = self.dirs.iter().filter(|dir| dir.is_newly_offline());
        report.newly_offline = newly_offline.map(|dir| dir.status()).collect();
        if !report.newly_offline.is_empty() && self.dirs.iter().all(|dir| dir.is_offline()) {
            // The broker ends the process when no directory is left.
            self.dirs.iter().for_each(|dir| dir.state().note_loss());
        }
        report
    }

    /// Takes other directories offline if their disks hang. Called about once a second by the housekeeping thread of
    /// `dir`, whose own disk has just answered.
    fn check_other_disks(&self, dir: &Arc<LogDirectory>) {
        let now = self.deps.clock.monotonic();
        let others = self.dirs.iter().filter(|other| !Arc::ptr_eq(other, dir));
        for other in others.filter(|other| !other.is_offline() && other.watch.check(now)) {
            let reason = "its disk has not responded for minutes".to_owned();
            other.state().go_offline(reason);
        }
    }

    fn run_chores(
        &self,
        dir: &Arc<LogDirectory>,
        round: HousekeepingRound,
        high_watermark: HighWatermark<'_>,
        report: &mut HousekeepingReport,
    ) {
        let _watched = dir.watch.begin();
        let Ok(_housekeeping) = dir.state().lock(&dir.housekeeping) else {
            return;
        };
        // The mark needs a failed write since the start, and the free space does not show an exceeded quota.
        let space = self.deps.disk.space(dir.path());
        let is_disk_full = dir.is_full() || space.is_ok_and(|space| space.is_low());
        let removal_ms = round.removal_ms(is_disk_full);
        let now_ms = round.now_ms;
        let mut due = dir.rounds.lock().take_due(now_ms);
        // New producers wait for the room.
        due.producers |= due.checkpoint && self.producer_limit.is_reached();
        self.producer_limit.set_expiry_ms(round.expiry_ms());
        self.finish_deletions_or_warn(dir, || dir.watch.note_progress());
        self.discard_obsolete_moved(dir);
        let noted = dir.state().take_noted();
        dir.unsettled.lock().extend(noted.iter().cloned());
        let logs = if due.concerns_all() || is_disk_full {
            self.logs_in(dir)
        } else {
            self.logs_of(dir, noted)
        };
        if !is_disk_full {
            let sizes = logs.iter().map(|(_, log)| log.lock().size_bytes());
            roll_reserve::keep(&*self.deps.disk, dir.path(), sizes);
        }
        note_written(dir, &logs, due.high_watermark);
        let trimmed = prepare_trims(dir, &logs);
        report.flushed_logs = self.sync_logs(dir, &logs, due, high_watermark);
        if due.retention {
            self.check_listing(dir, now_ms);
            // A note is recorded before its stray exists.
            if let Some(_changing) = self.changing.try_lock() {
                self.remove_obsolete_notes(dir);
            }
        }
        let checked = if due.retention || is_disk_full {
            &logs
        } else {
            &trimmed
        };
        report.deleted_segments = self.apply_retention(dir, checked, round, high_watermark);
        for (tp, log) in &logs {
            dir.watch.note_progress();
            if due.producers
                && let Some(high_watermark) = high_watermark(tp)
                && (log.lock()).expire_producers(round.expiry_ms(), high_watermark)
            {
                report.expired_logs.push(tp.clone());
            }
            self.run_log_chores(log, due, round, removal_ms);
            if due.checkpoint {
                self.check_folder(dir, tp, log);
                find_returned_files(log);
                self.prepare_rollback(dir, tp, log);
                if log.lock().has_lost_file() {
                    report.damaged_logs.push(tp.clone());
                }
            }
            if log.lock().needs_reopening() {
                self.reopen(dir, tp, log);
                if !log.lock().integrity().allows(ReplicaDuty::CountAsComplete) && !dir.is_offline()
                {
                    report.offline_logs.push(tp.clone());
                }
            }
        }
        log_failure(
            "manifest",
            dir.state().with_manifest(Manifest::maybe_compact),
        );
        if due.checkpoint {
            log_failure(
                "manifest",
                dir.state()
                    .with_manifest(Manifest::check_file)
                    .and_then(|()| self.update_rollback_marker(dir)),
            );
        }
        if dir.state().take_checkpoint_request() || due.checkpoint {
            dir.watch.note_progress();
            log_failure("checkpoints", self.checkpoint(dir));
            dir.store_due_boot_id();
        }
        dir.watch.note_progress();
        if due.high_watermark {
            let unsettled = std::mem::take(&mut *dir.unsettled.lock());
            let moving = self.logs_of(dir, unsettled);
            record_logs(dir, &moving, high_watermark);
            let written = self.checkpoint_high_watermarks(dir, moving, high_watermark);
            log_failure("high watermarks", written);
        }
        self.remove_folders(dir, removal_ms);
        self.summarize_some(dir, due.checkpoint.then_some(&logs), now_ms);
        if due.checkpoint {
            buffers::trim();
        }
    }

    /// Makes the logs' new records and their entries in the manifest durable. Returns how many logs were synced in place.
    fn sync_logs(
        &self,
        dir: &LogDirectory,
        logs: &[(TopicPartition, SharedLog)],
        due: DueTasks,
        high_watermark: HighWatermark<'_>,
    ) -> usize {
        let (state, disk) = (dir.state(), &*self.deps.disk);
        if due.journal {
            log_failure("journal", state.journal().check_files(state, disk));
        }
        let is_checkpoint = due.journal || state.journal().needs_checkpoint(state, disk);
        let in_place = commit_in_background(dir, logs, is_checkpoint);
        let flushed_count = flush_in_background(dir, &in_place, &*self.deps.clock);
        record_logs(dir, logs, high_watermark);
        log_failure("journal", state.journal().recycle(state, disk));
        log_failure("manifest", state.sync_manifest());
        flushed_count
    }

    /// Takes expired segments out of the logs, writes the new log start offsets durably, then removes the files.
    fn apply_retention(
        &self,
        dir: &Arc<LogDirectory>,
        logs: &[(TopicPartition, SharedLog)],
        round: HousekeepingRound,
        high_watermark: HighWatermark<'_>,
    ) -> usize {
        let expiry_ms = round.expiry_ms();
        let now = RetentionTime {
            expiry_ms,
            cluster_ms: round.cluster_time_ms.unwrap_or(expiry_ms),
        };
        let mut retired: Vec<(&SharedLog, Vec<RetiredSegment>)> = Vec::new();
        for (tp, log) in logs {
            dir.watch.note_progress();
            let Some(high_watermark) = high_watermark(tp) else {
                continue;
            };
            let mut locked = log.lock();
            log_failure("roll", locked.maybe_roll(expiry_ms).map(drop));
            match locked.delete_old_segments(high_watermark, now) {
                Ok(segments) if segments.is_empty() => {}
                Ok(segments) => retired.push((log, segments)),
                Err(error) => tracing::warn!(partition = %tp, %error, "retention failed"),
            }
        }
        if retired.is_empty() {
            return 0;
        }
        retired.iter().for_each(|(log, _)| log.lock().record());
        if let Err(error) = dir.state().sync_manifest() {
            tracing::warn!(path = %dir.path().display(), %error, "cannot store the log start offsets");
            // The files stay until the next start, unless the disk is full because of them. A crash before the next sync would then report
            // them as missing.
            if !error.is_disk_full() {
                return 0;
            }
        }
        log_failure("checkpoints", self.write_log_starts(dir));
        let now_ms = round.cluster_time_ms.unwrap_or(round.now_ms);
        let count = retired.iter().map(|(_, segments)| segments.len()).sum();
        for (log, segments) in retired {
            dir.watch.note_progress();
            log_failure("removal", log.lock().remove_retired(segments, now_ms));
        }
        count
    }

    /// Writes the log start offsets of these partitions, durable on return. Call it after `DeleteRecords`, before the
    /// response. Waits only for the disks of these partitions.
    ///
    /// # Errors
    /// If one of these disks returns an error, or its directory is offline.
    pub fn checkpoint_log_starts(&self, partitions: &[TopicPartition]) -> Result<(), Error> {
        let has_any = |dir: &&Arc<LogDirectory>| {
            let logs = self.logs.read();
            let mut opened = partitions.iter().filter_map(|tp| logs.get(tp));
            opened.any(|open| Arc::ptr_eq(&open.dir, dir))
        };
        for tp in partitions {
            let open = self.logs.read().get(tp).cloned();
            if let Some(open) = open {
                open.dir.state().lock(&open.log)?.record();
            }
        }
        let mut dirs = self.dirs.iter().filter(has_any);
        dirs.try_for_each(|dir| {
            dir.state()
                .sync_manifest()
                .and_then(|()| self.write_log_starts(dir))
        })
    }

    fn write_log_starts(&self, dir: &Arc<LogDirectory>) -> Result<(), Error> {
        // A log that starts at 0 gets a line too: after a truncation its old line may have a larger offset.
        self.write_checkpoint(dir, CheckpointKind::LogStart, Log::log_start_offset)
    }

    fn write_checkpoint(
        &self,
        dir: &Arc<LogDirectory>,
        which: CheckpointKind,
        offset: fn(&Log) -> Offset,
    ) -> Result<(), Error> {
        dir.write(which, || {
            let logs = self.logs_in(dir).into_iter();
            logs.filter_map(|(tp, log)| Some((tp, on_disk(&log, offset)?)))
                .collect()
        })
    }

    /// Writes log start offsets, clean offsets and recovery points to their checkpoints.
    pub(super) fn checkpoint(&self, dir: &Arc<LogDirectory>) -> Result<(), Error> {
        self.write_log_starts(dir)?;
        self.write_clean_offsets(dir)?;
        self.write_checkpoint(dir, CheckpointKind::RecoveryPoint, Log::recovery_point)
    }

    /// Writes down the high watermarks of these logs. One that has reached the end of its log moves again only after a
    /// write; the others stay unsettled.
    ///
    /// `high_watermark` is called while no lock is held. Its answers for logs that were deleted meanwhile are dropped.
    pub(super) fn checkpoint_high_watermarks(
        &self,
        dir: &Arc<LogDirectory>,
        logs: Vec<(TopicPartition, SharedLog)>,
        high_watermark: HighWatermark<'_>,
    ) -> Result<(), Error> {
        let (mut known, mut unsettled) = (Vec::new(), Vec::new());
        for (tp, log) in logs {
            let Some(end) = on_disk(&log, Log::log_end_offset) else {
                continue;
            };
            let offset = high_watermark(&tp);
            if offset != Some(end) {
                unsettled.push(tp.clone());
            }
            known.extend(offset.map(|offset| (tp, log, offset)));
        }
        let written = dir.write(CheckpointKind::HighWatermark, || {
            let is_open = |tp: &TopicPartition, log: &SharedLog| {
                self.log(tp).is_some_and(|open| Arc::ptr_eq(&open, log))
            };
            let open = known.iter().filter(|(tp, log, _)| is_open(tp, log));
            open.map(|(tp, _, offset)| (tp.clone(), *offset)).collect()
        });
        if written.is_err() {
            unsettled.extend(known.into_iter().map(|(tp, _, _)| tp));
        }
        dir.unsettled.lock().extend(unsettled);
        written
    }

    /// Takes a log offline if its folder is gone. Its open files keep existing, but what is written to them is lost with the process.
    fn check_folder(&self, dir: &LogDirectory, topic_partition: &TopicPartition, log: &SharedLog) {
        // When a log is deleted, it is closed before its folder is renamed, so it does not count as lost.
        if !log.lock().is_in_memory() && matches!(self.has_folder(dir, topic_partition), Ok(false))
        {
            log.lock().on_lost_files();
        }
    }

    /// The regular tasks of one log.
    fn run_log_chores(
        &self,
        log: &SharedLog,
        due: DueTasks,
        round: HousekeepingRound,
        removal_ms: TimestampMs,
    ) {
        let paths = {
            let mut log = log.lock();
            if due.producers || due.checkpoint {
                log.store_producer_expiry();
            }
            if due.checkpoint {
                log_failure("indexes", log.write_active_indexes());
                log.close_unused_files();
            }
            log.take_due_removals(removal_ms)
        };
        let mut kept = Vec::new();
        for path in paths {
            if let Err(error) = self.deps.disk.remove(&path) {
                log_failure("removal", Err(Error::io(&path, error)));
                kept.push(path);
            }
        }
        if !kept.is_empty() {
            log.lock().put_back_removals(kept, round.expiry_ms());
        }
        log.lock().note_remaining_chores();
    }

    /// The open logs of these partitions in `dir`. A log that was created again in another directory is left out,
    /// because a sync of this file system says nothing about it.
    fn logs_of(
        &self,
        dir: &Arc<LogDirectory>,
        names: impl IntoIterator<Item = TopicPartition>,
    ) -> Vec<(TopicPartition, SharedLog)> {
        let logs = self.logs.read();
        let found = names.into_iter().filter_map(|tp| {
            let open = logs.get(&tp).filter(|open| Arc::ptr_eq(&open.dir, dir))?;
            Some((tp, Arc::clone(&open.log)))
        });
        found.collect()
    }

    /// Removes deleted folders whose delay is over.
    fn remove_folders(&self, dir: &LogDirectory, now_ms: TimestampMs) {
        let due = dir.removals.lock().take_due(now_ms);
        for path in due {
            dir.watch.note_progress();
            if let Err(error) = self.deps.disk.remove_dir(&path) {
                // The next start recognises the folder by its name and removes it.
                tracing::warn!(
                    path = %path.display(),
                    %error,
                    "cannot remove a partition directory"
                );
            }
        }
    }
}

/// An offset for a checkpoint; `None` for a log without a folder, which has no lines there.
fn on_disk<T>(log: &SharedLog, offset: impl Fn(&Log) -> T) -> Option<T> {
    let log = log.lock();
    (!log.is_in_memory()).then(|| offset(&log))
}

fn log_failure(what: &str, result: Result<(), Error>) {
    if let Err(error) = result
        && !error.is_offline()
    {
        tracing::warn!(%error, what, "housekeeping failed; will retry");
    }
}
