//! The moves that are waiting or running, and the directories that operators chose for replicas that are not here yet.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use storage::FutureLog;
use types::{DirectoryId, TopicPartition};

use crate::partition::Partition;

/// The limit for preferred directories, which may never be used.
const PREFERENCES_MAX: usize = 100_000;
/// After so many steps that could not end it, a move goes to the back of the queue.
const STALLED_STEPS_MAX: u64 = 50;

/// Who has asked for a move. Each has its own rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MoveRequester {
    Operator,
    Balancer,
}

#[derive(Debug)]
pub(super) enum MovePhase {
    Queued,
    Copying(Box<FutureLog>),
    Ended,
}

/// The move of one replica.
#[derive(Debug)]
pub(crate) struct LocalReplicaMove {
    pub(crate) partition: Arc<Partition>,
    pub(crate) target: DirectoryId,
    pub(super) requester: MoveRequester,
    pub(super) reason: String,
    /// Locked for each step of the copy, before the queue's lock and those of storage.
    pub(super) phase: Mutex<MovePhase>,
    pub(super) copied_bytes: AtomicU64,
    /// The log's size when the copy began.
    pub(super) initial_bytes: AtomicU64,
    stalled_steps: AtomicU64,
    sequence: AtomicU64,
}

impl LocalReplicaMove {
    pub(crate) fn copied_bytes(&self) -> u64 {
        self.copied_bytes.load(Ordering::Relaxed)
    }
}

#[derive(Debug, Default)]
struct Entries {
    moves: HashMap<TopicPartition, Arc<LocalReplicaMove>>,
    preferences: HashMap<TopicPartition, DirectoryId>,
    added_count: u64,
    is_stopped: bool,
}

/// The moves of a broker, at most one for each partition.
#[derive(Debug, Default)]
pub(crate) struct DirectoryMoveQueue {
    entries: Mutex<Entries>,
    changed: Condvar,
}

impl DirectoryMoveQueue {
    /// Queues a move, unless the partition already has one. Returns the move in the queue.
    pub(super) fn get_or_add(
        &self,
        partition: &Arc<Partition>,
        target: DirectoryId,
        requester: MoveRequester,
        reason: &str,
    ) -> Arc<LocalReplicaMove> {
        let mut entries = self.entries.lock();
        if let Some(existing) = entries.moves.get(partition.topic_partition()) {
            return Arc::clone(existing);
        }
        entries.added_count += 1;
        let added = Arc::new(LocalReplicaMove {
            partition: Arc::clone(partition),
            target,
            requester,
            reason: reason.to_owned(),
            phase: Mutex::new(MovePhase::Queued),
            copied_bytes: AtomicU64::new(0),
            initial_bytes: AtomicU64::new(0),
            stalled_steps: AtomicU64::new(0),
            sequence: AtomicU64::new(entries.added_count),
        });
        entries
            .moves
            .insert(partition.topic_partition().clone(), Arc::clone(&added));
        self.changed.notify_all();
        added
    }

    /// Counts a step in which the move had to wait, so that it does not block the moves behind it.
    pub(super) fn on_stalled(&self, stalled: &LocalReplicaMove) {
        let count = stalled.stalled_steps.fetch_add(1, Ordering::Relaxed) + 1;
        if count.is_multiple_of(STALLED_STEPS_MAX) {
            let mut entries = self.entries.lock();
            entries.added_count += 1;
            stalled
                .sequence
                .store(entries.added_count, Ordering::Relaxed);
        }
    }

    /// Removes a move whose `phase` is locked.
    pub(super) fn end(&self, ended: &LocalReplicaMove, phase: &mut MovePhase) {
        if !matches!(std::mem::replace(phase, MovePhase::Ended), MovePhase::Ended) {
            self.entries
                .lock()
                .moves
                .remove(ended.partition.topic_partition());
        }
    }

    pub(crate) fn all(&self) -> Vec<Arc<LocalReplicaMove>> {
        self.entries.lock().moves.values().cloned().collect()
    }

    pub(super) fn oldest(
        &self,
        target: DirectoryId,
        requester: MoveRequester,
    ) -> Option<Arc<LocalReplicaMove>> {
        let entries = self.entries.lock();
        let matching = entries
            .moves
            .values()
            .filter(|queued| queued.target == target && queued.requester == requester);
        matching
            .min_by_key(|queued| queued.sequence.load(Ordering::Relaxed))
            .cloned()
    }

    /// Sleeps for up to `pause`, and then until there is a move into `target`. Returns `false` once stopped.
    pub(crate) fn wait(&self, target: DirectoryId, pause: Duration) -> bool {
        let mut entries = self.entries.lock();
        if !entries.is_stopped && !pause.is_zero() {
            self.changed.wait_for(&mut entries, pause);
        }
        self.changed.wait_while(&mut entries, |entries| {
            !entries.is_stopped && !entries.moves.values().any(|queued| queued.target == target)
        });
        !entries.is_stopped
    }

    pub(crate) fn stop(&self) {
        self.entries.lock().is_stopped = true;
        self.changed.notify_all();
    }

    /// Remembers where to create a replica. Beyond the limit, the client's retry moves the replica instead.
    pub(super) fn prefer(&self, name: &TopicPartition, directory: DirectoryId) {
        let preferences = &mut self.entries.lock().preferences;
        if preferences.len() < PREFERENCES_MAX || preferences.contains_key(name) {
            preferences.insert(name.clone(), directory);
        }
    }

    pub(crate) fn take_preference(&self, name: &TopicPartition) -> Option<DirectoryId> {
        self.entries.lock().preferences.remove(name)
    }
}
