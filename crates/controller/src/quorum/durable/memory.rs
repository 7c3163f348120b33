//! The store without a disk, for tests.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use super::{DurableStore, RecoveredStore, StoreCallback, StoreOperation, StoredSnapshot};

/// Holds everything in memory; every operation is "durable" at once. Survives the node that uses
/// it, as a disk does: see [`MemoryStore::recover`].
#[derive(Debug, Default)]
pub(crate) struct MemoryStore {
    held: Mutex<RecoveredStore>,
    has_failed: AtomicBool,
    /// How long each operation takes to become durable, in milliseconds of the runtime.
    delay_ms: AtomicU64,
    /// Storing a snapshot takes as long as this holds.
    holds_snapshots: AtomicBool,
    panics: AtomicBool,
}

impl MemoryStore {
    /// What a node finds that starts on this store.
    pub(crate) fn recover(&self) -> RecoveredStore {
        self.held.lock().clone()
    }

    /// A disk that holds what was recovered from another one.
    pub(crate) fn holding(recovered: RecoveredStore) -> Self {
        Self {
            held: Mutex::new(recovered),
            ..Self::default()
        }
    }

    /// From here on every operation takes so long, as on a disk that is busy.
    pub(crate) fn slow_down(&self, delay: Duration) {
        let delay_ms = u64::try_from(delay.as_millis()).expect("short");
        self.delay_ms.store(delay_ms, Ordering::Relaxed);
    }

    /// While this holds, storing a snapshot does not end.
    pub(crate) fn hold_snapshots(&self, hold: bool) {
        self.holds_snapshots.store(hold, Ordering::Relaxed);
    }

    /// The next operation panics in the task that hands it over, which is openraft's.
    pub(crate) fn panic_next(&self) {
        self.panics.store(true, Ordering::Relaxed);
    }

    /// From here on every operation fails, as on a disk that could not flush.
    pub(crate) fn fail(&self) {
        self.has_failed.store(true, Ordering::Relaxed);
    }
}

impl DurableStore for MemoryStore {
    fn submit(&self, operation: StoreOperation, done: StoreCallback) {
        assert!(
            !self.panics.swap(false, Ordering::Relaxed),
            "a panic on purpose"
        );
        if self.has_failed.load(Ordering::Relaxed) {
            return done(Err(io::Error::other("the disk failed")));
        }
        apply(&mut self.held.lock(), operation);
        match self.delay_ms.load(Ordering::Relaxed) {
            0 => done(Ok(())),
            delay_ms => {
                tokio::spawn(async move {
                    tokio::time::sleep(Duration::from_millis(delay_ms)).await;
                    done(Ok(()));
                });
            }
        }
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "called on a thread that may block, as a disk makes it"
    )]
    fn save_snapshot(&self, snapshot: &StoredSnapshot) -> io::Result<()> {
        while self.holds_snapshots.load(Ordering::Relaxed) {
            std::thread::sleep(Duration::from_millis(1));
        }
        self.held.lock().snapshot = Some(snapshot.clone());
        Ok(())
    }

    fn close(&self) {}
}

fn apply(held: &mut RecoveredStore, operation: StoreOperation) {
    match operation {
        StoreOperation::SaveVote(vote) => held.vote = Some(vote),
        StoreOperation::SaveRolledBackFrom(last) => held.rolled_back_from = Some(last),
        StoreOperation::SaveCommitted(committed) => held.committed = committed,
        StoreOperation::Append(entries) => held.entries.extend(entries),
        StoreOperation::Truncate { from, .. } => held.entries.retain(|e| e.log_id.index < from),
        StoreOperation::PurgeUpTo(log_id) => {
            held.entries.retain(|e| e.log_id.index > log_id.index);
            held.purged = Some(log_id);
        }
    }
}
