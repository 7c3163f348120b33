//! The options and results of [`LogDirs`](super::LogDirs).

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::Mutex;
use types::{DirectoryId, NodeId, Offset, TopicPartition};

use crate::Log;

/// A log behind its lock. Lock order: the partition's lock, then this one. Do not hold it while calling `LogDirs`.
pub type SharedLog = Arc<Mutex<Log>>;

/// How to open the log directories.
#[derive(Debug, Clone)]
pub struct LogDirsOptions {
    /// `log.dirs`.
    pub paths: Vec<PathBuf>,
    /// The cluster to which every directory must belong.
    pub cluster_id: String,
    /// The node to which every directory must belong.
    pub node_id: NodeId,
    /// `num.recovery.threads.per.data.dir`.
    pub recovery_threads_per_dir: usize,
    /// Random ids for directories without one: at least as many as there are directories.
    pub new_directory_ids: Vec<DirectoryId>,
    /// Names of files that other parts of the node keep in a log directory. A directory with nothing else counts as
    /// empty and may be formatted.
    pub foreign_names: Vec<String>,
}

/// How the last run on these directories ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RestartKind {
    /// Every log was closed. Also returned at the very first start.
    Clean {
        /// The broker epoch of that run, -1 if unknown.
        broker_epoch: i64,
    },
    /// The process ended without closing its logs, but the machine has been up since then: nothing that was written is
    /// lost.
    ProcessCrash,
    /// The machine went down, the disk lost writes, or it is unknown whether either happened: what was not synced may
    /// be lost.
    MachineCrash,
}

/// The state of one log directory.
#[derive(Debug, Clone)]
pub struct DirStatus {
    /// Its path.
    pub path: PathBuf,
    /// Its id; zero if its disk failed before the id was read.
    pub directory_id: DirectoryId,
    /// Why it is offline; `None` while it is online.
    pub offline: Option<String>,
}

/// Size of one replica, for `DescribeLogDirs`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionSize {
    /// Its partition.
    pub topic_partition: TopicPartition,
    /// Bytes of its segments.
    pub size_bytes: u64,
    /// End of its log, exclusive.
    pub log_end_offset: Offset,
}

/// One directory for `DescribeLogDirs`.
#[derive(Debug, Clone)]
pub struct DirectorySize {
    /// The directory.
    pub status: DirStatus,
    /// Size of its file system; -1 if unknown, for example while it is offline.
    pub total_bytes: i64,
    /// Free space; -1 if unknown.
    pub usable_bytes: i64,
    /// The replicas in it; none while it is offline.
    pub partitions: Vec<PartitionSize>,
}
