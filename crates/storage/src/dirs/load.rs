//! Opens the logs found on disk, several at a time.

use std::collections::HashSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;

use parking_lot::Mutex;
use types::{DirectoryId, Offset, TopicId, TopicPartition};

use super::dir::{CheckpointKind, LogDirectory};
use super::duplicate_logs::DuplicateLogs;
use super::flush::flush;
use super::manifest::ROLLBACK_MARKER;
use super::parallel::{LISTING_THREADS, for_each};
use super::{LogDirs, OpenLog, RestartKind};
use crate::disk::DirEntry;
use crate::files::folder_names::{
    DELETE_SUFFIX, FUTURE_SUFFIX, parse_deleted_name, parse_move_name,
};
use crate::files::names::{self, LogFileKind};
use crate::log::is_folder_of;
use crate::log::{LogStateSummary, read_topic_id};
use crate::{Error, LastShutdown, Log, LogConfig, LogOpenOptions, RecoveryReport};

/// The name of Kafka's metadata log, which looks like a partition and is none of ours.
const METADATA_LOG: &str = "__cluster_metadata";

/// What to do with a log found on disk.
#[derive(Debug, Clone)]
pub enum LoadDecision {
    /// Open it with these settings, if the partition has no other log on this node.
    Open(LogConfig),
    /// Open it with these settings, if it is in this directory. The metadata names the replica's directory: if several
    /// directories have a log of the partition, the others are set aside.
    OpenIn(DirectoryId, LogConfig),
    /// This node has no such replica: rename the folder to `…-stray`.
    Stray,
    /// As `Stray`, for a log of a topic that exists. Its records are noted as [discarded](crate::DiscardedRecords).
    Displaced {
        /// The settings with which the log is read.
        config: LogConfig,
        /// Whether the partition has replicas on other nodes, which may have these records.
        may_be_copied: bool,
    },
}

/// What loading found.
#[derive(Debug, Default)]
pub struct LoadReport {
    /// Logs that were opened, with what their recovery did.
    pub opened: Vec<(TopicPartition, RecoveryReport)>,
    /// Logs that could not be opened; their partitions are offline on this node.
    pub failed: Vec<(TopicPartition, Error)>,
    /// Folders that were set aside.
    pub strays: Vec<PathBuf>,
    /// The [displaced](LoadDecision::Displaced) logs among them, with the offsets of their records.
    pub displaced: Vec<(TopicPartition, Range<Offset>)>,
    /// The [moves](LogDirs::begin_move) to start again, with their target directories.
    pub interrupted_moves: Vec<(TopicPartition, DirectoryId)>,
}

/// Decides for each log found how to open it.
pub(super) type LoadDecider<'a> =
    &'a (dyn Fn(&TopicPartition, Option<TopicId>) -> LoadDecision + Sync);

/// What says whether a log is this node's replica.
type Rules<'a> = (LoadDecider<'a>, &'a DuplicateLogs);

impl LogDirs {
    /// Opens every log found, several at a time: `num.recovery.threads.per.data.dir`, or more of those with a summary.
    /// `decide` returns the settings of each. Blocks until all are open.
    ///
    /// Calls [`LogDirs::on_registered`], if that was not done before. Afterwards each directory whose logs were all
    /// opened has the id of the machine's current boot. A start that finds the same id knows that only the process has
    /// crashed.
    pub fn load(
        &self,
        decide: &(dyn Fn(&TopicPartition, Option<TopicId>) -> LoadDecision + Sync),
    ) -> LoadReport {
        self.on_registered();
        self.replay_journals();
        let report = Mutex::new(LoadReport::default());
        let online = self.dirs.iter().filter(|dir| !dir.is_offline());
        let now_ms = self.deps.clock.wall_ms();
        online
            .clone()
            .for_each(|dir| self.check_listing(dir, now_ms));
        let mut listings: Vec<_> = online.map(|dir| (dir, self.list_folders(dir))).collect();
        for (dir, folders) in listings.iter().filter(|(dir, _)| !dir.is_offline()) {
            if let Err(error) = self.begin_manifest(dir, folders) {
                dir.state()
                    .go_offline(format!("cannot write the manifest: {error}"));
            }
        }
        report.lock().interrupted_moves = self.recover_moves(&mut listings, decide);
        self.forget_obsolete_logs(&listings, decide);
        let listings = listings.into_iter().filter(|(dir, _)| !dir.is_offline());
        let found: Vec<_> = listings
            .map(|(dir, folders)| (dir, Self::find_logs(dir, &folders)))
            .collect();
        let found_count = found.iter().map(|(_dir, found)| found.len()).sum();
        self.opening.found.store(found_count, Ordering::Relaxed);
        let duplicates = &self.find_duplicates(&found, decide);
        thread::scope(|scope| {
            for (dir, found) in found {
                let report = &report;
                scope.spawn(move || self.load_dir(dir, found, (decide, duplicates), report));
            }
        });
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            let mut logs = self.logs_in(dir);
            // A leader hides records until it knows that they are durable, and acknowledged ones may lie beyond the recovery point.
            // After a lossy shutdown, an interrupted start may also have removed the snapshots of lost records without a sync.
            logs.retain(|(_, log)| {
                let log = log.lock();
                dir.shutdown().is_lossy() || log.durable_offset() < log.log_end_offset()
            });
            flush(dir, &logs);
            // The entries of a log that does not open would keep all later files of the journal from being recycled.
            let fenced = dir
                .failed_logs()
                .iter()
                .try_for_each(|name| self.sync_and_fence(dir, name));
            if let Err(error) = self
                .finish_manifest(dir)
                .and(fenced)
                .and_then(|()| dir.write_forgotten())
            {
                tracing::warn!(path = %dir.path().display(), %error, "cannot write checkpoints");
            }
            dir.on_recovered();
        }
        report.into_inner()
    }

    /// Call this once the broker's registration has told the cluster what [`LogDirs::restart`] returned. It removes the
    /// clean-shutdown markers, so that the same clean shutdown does not count twice. Call it soon after the
    /// registration. Blocks for the disk.
    pub fn on_registered(&self) {
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            if let Err(error) = dir.on_registered() {
                let reason = format!("cannot record how the last run ended: {error}");
                dir.state().fail(reason);
            }
        }
    }

    fn list_folders(&self, dir: &LogDirectory) -> Vec<DirEntry> {
        match self.deps.disk.list(dir.path()) {
            Ok(entries) => entries.into_iter().filter(|entry| entry.is_dir).collect(),
            Err(error) => {
                dir.state().go_offline(format!("cannot be listed: {error}"));
                Vec::new()
            }
        }
    }

    /// The partitions that have a folder in the directory. Also notes the folders that wait for their removal.
    fn find_logs(dir: &LogDirectory, folders: &[DirEntry]) -> Vec<TopicPartition> {
        let (mut found, mut deleted) = (Vec::new(), HashSet::new());
        for entry in folders.iter().filter(|entry| entry.name != ROLLBACK_MARKER) {
            if entry.name.ends_with(DELETE_SUFFIX) {
                let path = dir.path().join(&entry.name);
                dir.removals.lock().add(0, [path]);
                deleted.extend(parse_deleted_name(&entry.name));
                continue;
            }
            let topic_partition = TopicPartition::from_dir_name(&entry.name);
            found.extend(topic_partition.filter(|tp| &*tp.topic != METADATA_LOG));
        }
        // After a crash the manifest may still have a deleted log, whose folder would then pass for a lost one.
        for name in &found {
            deleted.remove(name);
        }
        // A future log that a later start completes needs its lines.
        for (name, _) in folders
            .iter()
            .filter_map(|entry| parse_move_name(&entry.name, FUTURE_SUFFIX))
        {
            deleted.remove(&name);
        }
        deleted.iter().for_each(|name| dir.forget(name));
        found
    }

    /// Opens the logs whose folders are as their summaries say, then the others.
    fn load_dir(
        &self,
        dir: &Arc<LogDirectory>,
        found: Vec<TopicPartition>,
        rules: Rules<'_>,
        report: &Mutex<LoadReport>,
    ) {
        let summaries = self.summaries_at_start(dir);
        let (summarized, others): (Vec<_>, _) =
            found.into_iter().partition(|it| summaries.contains_key(it));
        let others = Mutex::new(others);
        for_each(summarized, LISTING_THREADS, |topic_partition| {
            let files = (self.deps.disk).list(&dir.path().join(topic_partition.to_string()));
            let both = summaries.get(&topic_partition).zip(files.ok());
            let manifest = dir.state().manifest().log(&topic_partition);
            match both.zip(manifest).and_then(|((bytes, files), manifest)| {
                LogStateSummary::of_folder(bytes, &files, manifest)
            }) {
                None => others.lock().push(topic_partition),
                summary => self.load_one(dir, topic_partition, summary, rules, report),
            }
        });
        let load = |topic_partition| self.load_one(dir, topic_partition, None, rules, report);
        for_each(others.into_inner(), self.recovery_threads_per_dir, load);
    }

    fn load_one(
        &self,
        dir: &Arc<LogDirectory>,
        topic_partition: TopicPartition,
        summary: Option<LogStateSummary>,
        (decide, duplicates): Rules<'_>,
        report: &Mutex<LoadReport>,
    ) {
        let loaded = match summary.as_ref().map(|it| it.manifest.topic_id) {
            Some(topic_id) => Ok((topic_id, decide(&topic_partition, topic_id))),
            None => self.decide_on(dir, &topic_partition, decide),
        };
        let loaded = loaded.and_then(|(topic_id, decision)| {
            let mut note = None;
            let is_replica =
                |directory| self.is_replica(dir, &topic_partition, directory, duplicates);
            let config = match decision {
                LoadDecision::Open(config) => is_replica(None)?.then_some(config),
                LoadDecision::OpenIn(directory, config) => {
                    is_replica(Some(directory))?.then_some(config)
                }
                LoadDecision::Stray => None,
                LoadDecision::Displaced {
                    config,
                    may_be_copied,
                } => {
                    let options = options(dir, &topic_partition, topic_id, config);
                    match Log::open_in(options, self.deps.clone(), dir.state().clone()) {
                        Ok((log, _)) => {
                            note = log.set_aside_note(may_be_copied);
                            let displaced = (
                                topic_partition.clone(),
                                log.log_start_offset()..log.log_end_offset(),
                            );
                            report.lock().displaced.push(displaced);
                        }
                        Err(error) if error.is_failed_sync() => {
                            return Err(dir.state().on_error(error));
                        }
                        Err(error) => {
                            tracing::warn!(
                                partition = %topic_partition,
                                %error,
                                "cannot read a log that was set aside"
                            );
                        }
                    }
                    None
                }
            };
            if let Some(config) = config {
                let opened = self.open_log(dir, &topic_partition, topic_id, config, summary)?;
                let opened = (topic_partition.clone(), opened);
                report.lock().opened.push(opened);
            } else {
                // If the folder is another topic's, the replica has lost its own.
                let recorded_id = dir
                    .state()
                    .manifest()
                    .log(&topic_partition)
                    .and_then(|log| log.topic_id);
                let is_lost = recorded_id.is_some()
                    && recorded_id != topic_id
                    && decide(&topic_partition, recorded_id).is_replica();
                let path = if is_lost {
                    self.rename_to_stray(dir, &topic_partition, None)?
                } else {
                    self.rename_stray(dir, &topic_partition, note)?
                };
                report.lock().strays.push(path);
            }
            Ok(())
        });
        if let Err(error) = loaded {
            dir.note_failed_log(topic_partition.clone());
            report.lock().failed.push((topic_partition, error));
        }
        self.opening.done.fetch_add(1, Ordering::Relaxed);
    }

    /// The topic id in the folder, and what to do with the log if the partition has no other.
    pub(super) fn decide_on(
        &self,
        dir: &LogDirectory,
        topic_partition: &TopicPartition,
        decide: LoadDecider<'_>,
    ) -> Result<(Option<TopicId>, LoadDecision), Error> {
        let path = dir.path().join(topic_partition.to_string());
        let topic_id = read_topic_id(&self.deps.disk, &path);
        if let Some(log) = dir
            .state()
            .manifest()
            .log(topic_partition)
            .filter(|log| log.topic_id.is_some())
        {
            let is_own = match &topic_id {
                Ok(Some(id)) => {
                    log.topic_id == Some(*id) || is_folder_of(&self.deps.disk, &path, &log)?
                }
                Ok(None) | Err(Error::Corrupt { .. }) => true,
                Err(_) => false,
            };
            if is_own {
                return Ok((log.topic_id, decide(topic_partition, log.topic_id)));
            }
        }
        let topic_id = topic_id?;
        let decision = if topic_id.is_none() && self.is_lost(dir, topic_partition, &path)? {
            LoadDecision::Stray
        } else {
            decide(topic_partition, topic_id)
        };
        Ok((topic_id, decision))
    }

    /// Whether a folder without a topic id has records of unknown origin: nothing in it was ever synced, and the
    /// machine went down. The records may belong to an earlier topic of the same name, and no promise covers them.
    /// Other folders without a topic id are empty, or older than topic ids.
    fn is_lost(
        &self,
        dir: &LogDirectory,
        topic_partition: &TopicPartition,
        path: &Path,
    ) -> Result<bool, Error> {
        let flushed = dir.offset(CheckpointKind::RecoveryPoint, topic_partition);
        if dir.restart() != RestartKind::MachineCrash || flushed.is_some_and(|offset| offset > 0) {
            return Ok(false);
        }
        let entries = self.deps.disk.list(path).map_err(|e| Error::io(path, e))?;
        Ok(entries.iter().any(|entry| {
            let is_log = matches!(names::parse(&entry.name), Some((_, LogFileKind::Log)));
            is_log && entry.size_bytes > 0
        }))
    }

    /// Opens the log in its folder, with the offsets from the checkpoints, and adds it to the map of logs.
    pub(super) fn open_log(
        &self,
        dir: &Arc<LogDirectory>,
        topic_partition: &TopicPartition,
        topic_id: Option<TopicId>,
        config: LogConfig,
        summary: Option<LogStateSummary>,
    ) -> Result<RecoveryReport, Error> {
        let options = options(dir, topic_partition, topic_id, config);
        let (deps, state) = (self.deps.clone(), dir.state().clone());
        let opened = match summary {
            Some(it) => Ok((
                Log::of_summary(it, options, deps, state),
                RecoveryReport::default(),
            )),
            None => Log::open_in(options, deps, state),
        };
        let (log, report) = opened.map_err(|error| match error.is_failed_sync() {
            true => dir.state().on_error(error),
            // A single log that cannot be read, or does not fit into memory, does not affect the other logs.
            false => error,
        })?;
        dir.note_opened_log(topic_partition);
        if !self.deps.disk.is_same_file_system(dir.path(), log.dir()) {
            dir.trusts_sync_all.store(false, Ordering::Relaxed);
        }
        dir.unsettled.lock().insert(topic_partition.clone());

        self.add_log(dir, log);
        Ok(report)
    }

    /// Adds a log that has neither a folder nor lines in the checkpoints.
    pub(super) fn add_in_memory(
        &self,
        dir: &Arc<LogDirectory>,
        topic_partition: &TopicPartition,
        topic_id: TopicId,
        config: LogConfig,
    ) {
        let options = options(dir, topic_partition, Some(topic_id), config);
        let log = Log::in_memory(options, self.deps.clone(), dir.state().clone());
        self.add_log(dir, log);
    }

    fn add_log(&self, dir: &Arc<LogDirectory>, log: Log) {
        let topic_partition = log.topic_partition().clone();
        let open = OpenLog {
            log: Arc::new(Mutex::new(log)),
            dir: Arc::clone(dir),
        };
        dir.log_count.fetch_add(1, Ordering::Relaxed);
        self.logs.write().insert(topic_partition, open);
    }
}

/// The options for opening a log, with the offsets from the checkpoints.
fn options(
    dir: &LogDirectory,
    topic_partition: &TopicPartition,
    topic_id: Option<TopicId>,
    config: LogConfig,
) -> LogOpenOptions {
    let offset = |which| dir.offset(which, topic_partition).unwrap_or(0);
    LogOpenOptions {
        dir: dir.path().join(topic_partition.to_string()),
        topic_partition: topic_partition.clone(),
        topic_id,
        config,
        recovery_point: offset(CheckpointKind::RecoveryPoint),
        log_start_offset: offset(CheckpointKind::LogStart),
        high_watermark: offset(CheckpointKind::HighWatermark),
        clean_offset: dir.offset(CheckpointKind::Clean, topic_partition),
        shutdown: match dir.shutdown() {
            LastShutdown::FailedSync => LastShutdown::FailedSync,
            _ if dir.returned_strays.lock().contains(topic_partition) => LastShutdown::PowerLoss,
            shutdown => shutdown,
        },
    }
}
