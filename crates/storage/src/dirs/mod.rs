//! All log directories of a node (`log.dirs`) and the logs in them.
//!
//! ```text
//!  <log dir>/.lock  meta.properties  .kafka_cleanshutdown  boot-id
//!            recovery-point-offset-checkpoint  log-start-offset-checkpoint
//!            replication-offset-checkpoint  cleaner-offset-checkpoint  manifest  journal-0…  recovery-state
//!            topic-0/…  topic-1/…  topic-0.<32 hex digits>-delete/…  topic-7-stray/…
//! ```
//!
//! [`LogDirs`] owns the logs; the broker's partitions hold clones of [`SharedLog`]. `LogDirs` knows nothing of leaders
//! or requests, and has no thread of its own ([`LogDirs::load`] starts some and waits for them). The caller passes high
//! watermarks in.
//!
//! A directory whose disk fails goes offline with its logs, and the others stay online. A directory of another cluster
//! or node stops the start.

mod cleaning;
mod clock;
mod close;
mod commit;
mod create;
mod delete;
mod dir;
mod duplicate_logs;
mod flush;
mod full;
mod future_log;
mod hang;
mod housekeeping;
mod identity;
mod journal;
mod load;
mod manifest;
mod model;
mod moved_logs;
mod parallel;
mod power_cut;
mod probe;
mod recovery;
mod reopen;
mod scrub_progress;

mod strays;
mod summaries;
#[cfg(test)]
mod tests;
mod writeback;

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::{Mutex, RwLock};
use types::{DirectoryId, Offset, TopicPartition};

use crate::disk::FileSystemSpace;
use crate::{Error, LogDeps, MetaProperties, ProducerIdLimit};
use dir::LogDirectory;

pub use cleaning::LogToClean;
pub use commit::commit_to_journal;
pub use future_log::FutureLog;
pub use housekeeping::{HousekeepingIntervals, HousekeepingReport, HousekeepingRound};
pub use identity::{format, renew, write as write_identity};
pub use load::{LoadDecision, LoadReport};
pub use model::{DirStatus, DirectorySize, LogDirsOptions, PartitionSize, RestartKind, SharedLog};
pub use power_cut::POWER_CUT_SOCKET;
pub use probe::DiskProbe;
pub use scrub_progress::ScrubProgress;
pub use strays::{StrayContents, StrayLog};

/// An open log and its directory.
#[derive(Debug, Clone)]
struct OpenLog {
    log: SharedLog,
    dir: Arc<LogDirectory>,
}

/// How far [`LogDirs::load`] is. Only shown to people, so the numbers need not fit together at each moment.
#[derive(Debug, Default)]
struct Opening {
    found: AtomicUsize,
    done: AtomicUsize,
}

/// All log directories of a node. Lock order: a directory's `housekeeping`, `changing`, a directory's `reopening`, its
/// checkpoints, a log's lock, a directory's `moved`, `logs`. While one of the other locks is held, no further lock is taken.
#[derive(Debug)]
pub struct LogDirs {
    deps: LogDeps,
    dirs: Vec<Arc<LogDirectory>>,
    logs: RwLock<HashMap<TopicPartition, OpenLog>>,
    /// Held while a log is created or deleted, so that this happens to one log at a time.
    changing: Mutex<()>,
    recovery_threads_per_dir: usize,
    opening: Opening,
    producer_limit: Arc<ProducerIdLimit>,
    /// See [`LogDirs::set_rollback_possible`].
    is_rollback_possible: AtomicBool,
}

impl LogDirs {
    /// Locks the directories, checks that they belong to this node, formats the empty ones, and reads checkpoints and
    /// clean-shutdown markers. Opens no log yet.
    ///
    /// # Errors
    /// [`Error::Refused`] for a directory of another cluster or node, one in use by another process, or one that is
    /// neither formatted nor empty. Any other error only if no directory is left.
    pub fn open(options: LogDirsOptions, deps: LogDeps) -> Result<Self, Error> {
        let identities = identity::check_all(&options, &deps)?;
        let mut dirs = Vec::new();
        let mut first_error = None;
        let producer_limit = Arc::default();
        for (path, identity) in options.paths.iter().zip(identities) {
            let directory_id = identity
                .as_ref()
                .map_or(DirectoryId::ZERO, |identity| identity.directory_id);
            match identity
                .and_then(|identity| LogDirectory::open(path, &identity, &deps, &producer_limit))
            {
                Ok(dir) => dirs.push(Arc::new(dir)),
                Err(error @ Error::Refused { .. }) => return Err(error),
                Err(error) => {
                    dirs.push(Arc::new(LogDirectory::offline(path, directory_id, &error)));
                    first_error.get_or_insert(error);
                }
            }
        }
        match first_error {
            Some(error) if dirs.iter().all(|dir| dir.is_offline()) => Err(error),
            _ => Ok(Self {
                deps,
                dirs,
                logs: RwLock::default(),
                changing: Mutex::default(),
                recovery_threads_per_dir: options.recovery_threads_per_dir.max(1),
                opening: Opening::default(),
                is_rollback_possible: AtomicBool::new(false),
                producer_limit,
            }),
        }
    }

    /// Reads the ids of directories without locking or changing anything; `None` for a directory that is missing or has
    /// no `meta.properties`.
    ///
    /// # Errors
    /// If a file exists and cannot be parsed.
    pub fn identities(
        paths: &[PathBuf],
        deps: &LogDeps,
    ) -> Result<Vec<Option<MetaProperties>>, Error> {
        paths
            .iter()
            .map(|path| identity::read(path, deps))
            .collect()
    }

    /// How the last run on these directories ended: the worst result of all directories.
    #[must_use]
    pub fn restart(&self) -> RestartKind {
        let mut worst: Option<RestartKind> = None;
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            worst = Some(match (worst, dir.restart()) {
                (None, restart) => restart,
                (
                    Some(RestartKind::Clean { broker_epoch: a }),
                    RestartKind::Clean { broker_epoch: b },
                ) => RestartKind::Clean {
                    broker_epoch: a.max(b),
                },
                (Some(RestartKind::MachineCrash), _) | (_, RestartKind::MachineCrash) => {
                    RestartKind::MachineCrash
                }
                _ => RestartKind::ProcessCrash,
            });
        }
        worst.unwrap_or(RestartKind::MachineCrash)
    }

    /// The broker epoch of the last clean shutdown, if every directory was closed cleanly.
    #[must_use]
    pub fn clean_shutdown_broker_epoch(&self) -> Option<i64> {
        match self.restart() {
            RestartKind::Clean { broker_epoch } => Some(broker_epoch).filter(|epoch| *epoch >= 0),
            RestartKind::ProcessCrash | RestartKind::MachineCrash => None,
        }
    }

    /// How many logs [`LogDirs::load`] is done with, and how many it has found.
    #[must_use]
    pub fn opening(&self) -> (usize, usize) {
        let done = self.opening.done.load(Ordering::Relaxed);
        (done, self.opening.found.load(Ordering::Relaxed))
    }

    /// The number of producers in all logs, and their limit.
    #[must_use]
    pub fn producer_limit(&self) -> &ProducerIdLimit {
        &self.producer_limit
    }

    /// The log of a partition, if it is open.
    #[must_use]
    pub fn log(&self, topic_partition: &TopicPartition) -> Option<SharedLog> {
        let logs = self.logs.read();
        logs.get(topic_partition).map(|open| Arc::clone(&open.log))
    }

    /// All open logs.
    #[must_use]
    pub fn logs(&self) -> Vec<(TopicPartition, SharedLog)> {
        let logs = self.logs.read();
        logs.iter()
            .map(|(tp, open)| (tp.clone(), Arc::clone(&open.log)))
            .collect()
    }

    /// The open logs of one directory.
    fn logs_in(&self, dir: &Arc<LogDirectory>) -> Vec<(TopicPartition, SharedLog)> {
        let logs = self.logs.read();
        logs.iter()
            .filter(|(_, open)| Arc::ptr_eq(&open.dir, dir))
            .map(|(tp, open)| (tp.clone(), Arc::clone(&open.log)))
            .collect()
    }

    /// The directory of a partition's log.
    #[must_use]
    pub fn directory_of(&self, topic_partition: &TopicPartition) -> Option<DirectoryId> {
        let logs = self.logs.read();
        logs.get(topic_partition)
            .map(|open| open.dir.directory_id())
    }

    /// Whether a partition's log is in a directory that is offline. Its lock may then be held for good, by a thread
    /// that waits for the disk.
    #[must_use]
    pub fn is_on_failed_disk(&self, topic_partition: &TopicPartition) -> bool {
        let logs = self.logs.read();
        let open = logs.get(topic_partition);
        open.is_some_and(|open| open.dir.is_offline())
    }

    fn online_dir(&self, directory: DirectoryId) -> Option<&Arc<LogDirectory>> {
        self.dirs
            .iter()
            .find(|dir| dir.directory_id() == directory && !dir.is_offline())
    }

    /// The size of the deleted and moved logs whose files are still in the directory. Does not access the disk.
    #[must_use]
    pub fn bytes_awaiting_deletion(&self, directory: DirectoryId) -> u64 {
        self.online_dir(directory).map_or(0, |dir| {
            let deleting: u64 = dir.deleting.lock().values().map(|log| log.size_bytes).sum();
            let moved: u64 = dir.moved.lock().values().map(|log| log.size_bytes).sum();
            deleting + moved + dir.removals.lock().size_bytes()
        })
    }

    /// The directories, online and offline.
    #[must_use]
    pub fn status(&self) -> Vec<DirStatus> {
        self.dirs.iter().map(|dir| dir.status()).collect()
    }

    /// The directories with the space on their file systems, which are asked unless they are offline. Locks no log.
    #[must_use]
    pub fn spaces(&self) -> Vec<(DirStatus, Option<FileSystemSpace>)> {
        let space = |dir: &LogDirectory| match dir.is_offline() {
            true => None,
            false => self.deps.disk.space(dir.path()).ok(),
        };
        let dirs = self.dirs.iter();
        dirs.map(|dir| (dir.status(), space(dir))).collect()
    }

    /// The directories with the sizes of their logs. Asks the file system.
    #[must_use]
    pub fn sizes(&self) -> Vec<DirectorySize> {
        // One snapshot, so that a log that is moving appears exactly once.
        let logs = self.logs.read().clone();
        self.dirs
            .iter()
            .map(|dir| self.size_of(dir, &logs))
            .collect()
    }

    /// Nothing is read from a directory that is offline, because its disk may not answer.
    fn size_of(
        &self,
        dir: &Arc<LogDirectory>,
        logs: &HashMap<TopicPartition, OpenLog>,
    ) -> DirectorySize {
        if dir.is_offline() {
            return DirectorySize {
                status: dir.status(),
                total_bytes: -1,
                usable_bytes: -1,
                partitions: Vec::new(),
            };
        }
        let space = self.deps.disk.space(dir.path()).ok();
        let bytes = |bytes: Option<u64>| bytes.map_or(-1, |b| i64::try_from(b).unwrap_or(i64::MAX));
        let logs = logs.iter().filter(|(_, open)| Arc::ptr_eq(&open.dir, dir));
        let partitions = logs.map(|(topic_partition, open)| {
            let log = open.log.lock();
            PartitionSize {
                topic_partition: topic_partition.clone(),
                size_bytes: log.size_bytes(),
                log_end_offset: log.log_end_offset(),
            }
        });
        DirectorySize {
            status: dir.status(),
            total_bytes: bytes(space.map(|space| space.total_bytes)),
            usable_bytes: bytes(space.map(|space| space.usable_bytes)),
            partitions: partitions.collect(),
        }
    }

    /// The highest high watermark that any directory has recorded for a log, even if the log does not open; 0 if there is none.
    #[must_use]
    pub fn recorded_high_watermark(&self, name: &TopicPartition) -> Offset {
        let recorded = |dir: &Arc<LogDirectory>| {
            let of_manifest = dir
                .state()
                .manifest()
                .read(|contents| Some(contents.logs.get(name)?.state.high_watermark));
            of_manifest.or_else(|| dir.high_watermark(name))
        };
        self.dirs.iter().filter_map(recorded).max().unwrap_or(0)
    }
}
