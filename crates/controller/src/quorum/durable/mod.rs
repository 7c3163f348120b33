//! Stores a voter's vote, log and snapshots. Writes are durable before they are reported as
//! complete.
//!
//! ```text
//!   RaftLogStore, ───────── DurableStore ─┬─ FileStore ─ StoreWriter (one thread) ─ StoreFiles
//!   MetadataStateMachine                  │
//!   (reads come from memory)              └─ MemoryStore, for tests
//! ```
//!
//! ```text
//! quorum/voter/
//!   identity.properties  whose store it is
//!   vote                 the vote, and a mark of what the store holds at least     (vote_file)
//!   log                  entries, truncations and purges, one behind the other     (log_file)
//!   snapshots/           the newest one                                            (snapshot_file)
//!   reserve              space that is released when the disk is full              (disk_reserve)
//!   lock
//! ```
//!
//! The store only writes while it runs; what it holds is read once, when it is opened. That keeps disk reads out of the
//! runtime's threads and the contract small enough to test at every byte.

#[cfg(test)]
mod crash_tests;
#[cfg(test)]
mod damage_tests;
mod disk_reserve;
mod file_store;
#[cfg(test)]
mod file_tests;
mod files;
mod former;
mod identity;
#[cfg(test)]
mod kill_tests;
mod log_file;
#[cfg(test)]
mod memory;
mod reading;
mod snapshot_file;
mod vote_file;
mod writer;

use std::fmt;
use std::io;

use bytes::Bytes;

use super::raft_types::{Entry, LogId, SnapshotMeta, Vote};

pub(crate) use file_store::FileStore;
pub(crate) use identity::VoterIdentity;
#[cfg(test)]
pub(crate) use memory::MemoryStore;
pub(crate) use reading::read;
pub(crate) use snapshot_file::FILE_BYTES_MAX as SNAPSHOT_BYTES_MAX;

/// Called once with the result of an operation, from whatever thread finished it.
pub(crate) type StoreCallback = Box<dyn FnOnce(io::Result<()>) + Send>;

/// One change of what is stored.
#[derive(Debug)]
pub(crate) enum StoreOperation {
    /// Replaces the vote.
    SaveVote(Vote),
    /// Notes the last entry that the log had before its disk was rolled back.
    SaveRolledBackFrom(LogId),
    /// Notes how far the log is known to be committed. Only a hint: not durable when reported.
    SaveCommitted(Option<LogId>),
    /// Adds entries behind the last one.
    Append(Vec<Entry>),
    /// Removes an entry and everything behind it.
    Truncate {
        /// Index of the first entry to go.
        from: u64,
        /// Id of the last entry that stays.
        last_log_id: Option<LogId>,
    },
    /// Removes the entry of this id and everything before it. A snapshot covers them.
    PurgeUpTo(LogId),
}

/// Where a voter keeps what it must not forget.
///
/// Operations take effect in the order in which they are submitted. After the first failure every
/// further operation fails: a disk that failed to sync is not asked again. A full disk is no failure: operations wait
/// until there is room.
pub(crate) trait DurableStore: fmt::Debug + Send + Sync + 'static {
    /// Hands over one operation. `done` is called when it is durable, and dropped without a call
    /// only if the store itself died. Never blocks.
    fn submit(&self, operation: StoreOperation, done: StoreCallback);

    /// Replaces the snapshot, durably when this returns, all or nothing whatever happens. Blocks.
    fn save_snapshot(&self, snapshot: &StoredSnapshot) -> io::Result<()>;

    /// How many operations were handed over, and how many of them are done. A store that never waits for a disk need not
    /// count.
    fn counts(&self) -> (u64, u64) {
        (0, 0)
    }

    /// The node stops: nothing waits for room on the disk any more, but fails.
    fn close(&self);
}

/// A snapshot as it is stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StoredSnapshot {
    /// What it covers.
    pub(crate) meta: SnapshotMeta,
    /// One record batch that rebuilds the image.
    pub(crate) data: Bytes,
}

/// What a store held when it was opened.
#[derive(Debug, Clone, Default)]
pub(crate) struct RecoveredStore {
    pub(crate) vote: Option<Vote>,
    /// The last entry that the log had before its disk was rolled back, unless it has caught up since.
    pub(crate) rolled_back_from: Option<LogId>,
    pub(crate) committed: Option<LogId>,
    pub(crate) purged: Option<LogId>,
    /// The consecutive entries after `purged`.
    pub(crate) entries: Vec<Entry>,
    pub(crate) snapshot: Option<StoredSnapshot>,
}

impl RecoveredStore {
    /// Id of the last entry ever appended and not truncated.
    pub(crate) fn last_log_id(&self) -> Option<LogId> {
        self.entries.last().map(|e| e.log_id).or(self.purged)
    }
}

/// Why a store cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OpenStoreError {
    /// The store existed before and is missing now.
    #[error("the store is incomplete: {0} is missing")]
    Missing(String),
    /// The store lacks data that it is known to have held.
    #[error("the store has lost its latest writes: {0}")]
    Lost(String),
    /// It cannot be read.
    #[error("the store cannot be read: {0}")]
    Unreadable(String),
    /// It belongs to another node.
    #[error("the store belongs to {field} {found}, not {expected}")]
    Foreign {
        /// Which part of the identity differs.
        field: &'static str,
        /// The value in the store.
        found: String,
        /// The configured value.
        expected: String,
    },
    /// Another process has it open.
    #[error("another process is using the store")]
    Locked,
    /// The disk failed.
    #[error(transparent)]
    Io(#[from] io::Error),
}
