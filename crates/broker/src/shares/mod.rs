//! The partition leader's side of share groups. It hosts the state machines of the crate `delivery`. Kafka:
//! `SharePartitionManager`.
//!
//! ```text
//!  ShareFetch ─► ShareSession ─► LedSharePartition ─┬─► log                 read without the lock, then acquire
//!                                                   ├─► share coordinator   one write at a time
//!                                                   └─► dead-letter topic
//! ```
//!
//! A share partition is loaded when a session first fetches from it. It is dropped when it has neither sessions nor
//! pending work, when this broker no longer leads, and when a write fails. It has no task of its own, and at most one
//! entry in the purgatory.
//!
//! # Locks
//!
//! Outermost first: a session, the map of share partitions, a share partition, the locks of [`crate::partition`]. The
//! table of sessions is locked alone, and that of lost locks last.

mod chunk_read;
pub(crate) mod dead_letters;
mod fetch_turn;
mod led_partition;
mod load;
mod log_chunk;
mod lost_locks;
mod reports;
mod sessions;
mod settings;

use std::collections::HashMap;
use std::sync::Arc;

use metrics::Counter;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use types::SharePartitionKey;

use crate::broker_core::BrokerCore;
use crate::coordinators::BrokerCoordinators;
use crate::remote::RemoteDeps;

pub(crate) use chunk_read::ChunkRead;
pub(crate) use fetch_turn::{AcquiredBatches, FetchAllowance, FetchTurn, TurnOutcome};
pub(crate) use led_partition::{LedSharePartition, PendingCommit};
use lost_locks::LostLockTable;
pub(crate) use sessions::{ShareSession, ShareSessions};

/// The share partitions and share sessions of one broker.
pub(crate) struct SharePartitionManager {
    pub(crate) core: Arc<BrokerCore>,
    coordinators: Arc<BrokerCoordinators>,
    remote: Arc<RemoteDeps>,
    pub(crate) sessions: ShareSessions,
    pub(crate) counters: ShareCounters,
    /// Ends the loads and writes that are under way.
    pub(crate) stop: CancellationToken,
    lost_locks: LostLockTable,
    in_memory: Mutex<HashMap<SharePartitionKey, Arc<LedSharePartition>>>,
}

/// The totals of all share partitions since the broker started.
#[derive(Debug, Default)]
pub(crate) struct ShareCounters {
    pub(crate) acquired: Counter,
    /// Indexed by [`delivery::AcknowledgeType`].
    pub(crate) acknowledged: [Counter; 5],
    pub(crate) expired: Counter,
    pub(crate) lost: Counter,
    pub(crate) dead_letters: Counter,
    pub(crate) dead_letter_failures: Counter,
}

impl SharePartitionManager {
    pub(crate) fn new(
        core: &Arc<BrokerCore>,
        coordinators: &Arc<BrokerCoordinators>,
        remote: &Arc<RemoteDeps>,
    ) -> Self {
        let sessions_max = core.config.share_groups.group_share_max_share_sessions;
        Self {
            core: Arc::clone(core),
            coordinators: Arc::clone(coordinators),
            remote: Arc::clone(remote),
            sessions: ShareSessions::new(usize::try_from(sessions_max).unwrap_or(0)),
            counters: ShareCounters::default(),
            stop: CancellationToken::new(),
            lost_locks: LostLockTable::default(),
            in_memory: Mutex::default(),
        }
    }

    /// The share partition, if it is in memory.
    pub(crate) fn get(&self, key: &SharePartitionKey) -> Option<Arc<LedSharePartition>> {
        self.in_memory.lock().get(key).cloned()
    }

    /// All share partitions that are in memory, ordered by key.
    pub(crate) fn all(&self) -> Vec<Arc<LedSharePartition>> {
        let mut all: Vec<_> = self.in_memory.lock().values().cloned().collect();
        all.sort_unstable_by(|a, b| a.key.cmp(&b.key));
        all
    }

    /// Removes a share partition that was unloaded, unless a successor has taken its place.
    fn remove(&self, unloaded: &Arc<LedSharePartition>) {
        let mut partitions = self.in_memory.lock();
        if (partitions.get(&unloaded.key)).is_some_and(|current| Arc::ptr_eq(current, unloaded)) {
            partitions.remove(&unloaded.key);
        }
    }
}
