//! The threads that make the new records of a log directory durable (ADR 41).
//!
//! ```text
//!  partition ─► queue ─► journal thread: one write for all that wait ─► acknowledge
//!  (once, however much it has)  └─ large, or no journal ─► flusher threads: fdatasync ─► acknowledge
//! ```
//!
//! There is no timer: a write begins as soon as the last one has ended. So an idle topic waits for one write, and busy ones share as many
//! as the disk allows. Further flusher threads are started when partitions queue up, and stay.
//!
//! The flusher threads also store the log start offsets that followers take over from their leaders: one checkpoint for all
//! that have moved, and a pause before the next one. So a thousand deletions in a row cost a few writes, not a
//! thousand.

use std::io;
use std::sync::Arc;
use std::thread::JoinHandle;

use replication::PartitionKey;
use tracing::warn;

use super::BackgroundDeps;
use crate::executor::threads::{ThreadFailureHandler, ThreadGroup};
use crate::partition::sync_queue::{SyncQueue, SyncQueueWork, SyncQueues};
use crate::partition::{Partition, SyncTurnOutcome};

/// Syncs of one directory at once for each processor. Each sync costs CPU before it waits: with more of them at once,
/// each covers fewer records, and the throughput falls by a third or more.
const THREADS_PER_PROCESSOR: usize = 3;
const THREADS_MAX: usize = 32;

/// Asks the system, which reads files for it: once for each pool, not for each sync.
fn threads_max() -> usize {
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    (processors * THREADS_PER_PROCESSOR).clamp(4, THREADS_MAX)
}

/// The flusher threads of all log directories.
pub(crate) struct LogFlusherThreads {
    pools: Vec<Arc<Pool>>,
}

/// Those of one directory.
struct Pool {
    deps: Arc<BackgroundDeps>,
    directory: usize,
    queue: Arc<SyncQueue>,
    journal_thread: ThreadGroup,
    threads: ThreadGroup,
    on_failure: ThreadFailureHandler,
}

impl std::fmt::Debug for LogFlusherThreads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LogFlusherThreads").finish_non_exhaustive()
    }
}

impl LogFlusherThreads {
    /// Starts the journal's thread and one flusher thread for each directory.
    ///
    /// # Errors
    /// If the system cannot start a thread.
    pub(crate) fn start(
        deps: &Arc<BackgroundDeps>,
        queues: &SyncQueues,
        on_failure: &ThreadFailureHandler,
    ) -> io::Result<Self> {
        let mut flusher = Self { pools: Vec::new() };
        for (directory, queue) in queues.all().enumerate() {
            let pool = Arc::new(Pool {
                deps: Arc::clone(deps),
                directory,
                queue: Arc::clone(queue),
                journal_thread: ThreadGroup::new("journal", 1),
                threads: ThreadGroup::new("flusher", threads_max()),
                on_failure: on_failure.clone(),
            });
            flusher.pools.push(Arc::clone(&pool));
            pool.start_thread()?;
            let journaling = Arc::clone(&pool);
            pool.journal_thread.start_essential(on_failure, move |_| {
                while let Some(keys) = journaling.queue.next_commit() {
                    journaling.commit(&keys);
                }
                Ok(())
            })?;
        }
        Ok(flusher)
    }

    /// Has the threads end after what they are doing; what still waits is not synced. Returns them, to be waited for.
    pub(crate) fn stop(&self) -> Vec<JoinHandle<()>> {
        self.pools.iter().for_each(|pool| pool.queue.stop());
        let groups = self
            .pools
            .iter()
            .flat_map(|pool| [&pool.journal_thread, &pool.threads]);
        groups.flat_map(ThreadGroup::take).collect()
    }
}

impl Drop for LogFlusherThreads {
    fn drop(&mut self) {
        self.pools.iter().for_each(|pool| pool.queue.stop());
    }
}

impl Pool {
    /// Another thread, unless there are enough.
    fn start_thread(self: &Arc<Self>) -> io::Result<()> {
        let pool = Arc::clone(self);
        // If it panics, producers that wait for its sync would wait for ever.
        self.threads.start_essential(&self.on_failure, move |_| {
            pool.work();
            Ok(())
        })
    }

    fn work(self: &Arc<Self>) {
        while let Some((work, needs_help)) = self.queue.next() {
            if needs_help && let Err(error) = self.start_thread() {
                warn!(%error, "cannot start another log flusher thread");
            }
            match work {
                SyncQueueWork::SyncInPlace(key) => self.sync_in_place(key),
                SyncQueueWork::WriteLogStarts(keys) => self.write_log_starts(&keys),
            }
        }
    }

    /// Stores the log start offsets of these partitions, and has their leaders told.
    fn write_log_starts(&self, keys: &[PartitionKey]) {
        let partitions = self.existing(keys).into_iter();
        let begun: Vec<_> = partitions.map(|it| (it.begin_start(), it)).collect();
        let names: Vec<_> = begun
            .iter()
            .map(|(_, it)| it.topic_partition().clone())
            .collect();
        let written = self.deps.log_dirs.checkpoint_log_starts(&names);
        let mut failed = Vec::new();
        match written {
            Ok(()) => begun
                .iter()
                .for_each(|(start, it)| it.on_start_written(*start)),
            Err(error) => {
                // A failed disk stays offline, and its replicas no longer follow.
                let may_pass = |it: &&Arc<Partition>| !it.log().lock().is_directory_offline();
                let partitions = begun.iter().map(|(_, it)| it);
                failed.extend(partitions.filter(may_pass).map(|it| it.key()));
                if !failed.is_empty() {
                    warn!(%error, "cannot checkpoint the log start offsets; retrying");
                }
            }
        }
        self.queue.on_log_starts_written(failed);
    }

    fn commit(&self, keys: &[PartitionKey]) {
        let due = self
            .existing(keys)
            .into_iter()
            .filter(|partition| partition.begin_sync());
        self.watch(|| {
            storage::commit_to_journal(
                due,
                |partition| partition.log(),
                |partition, is_durable| {
                    if is_durable {
                        partition.on_synced();
                    } else {
                        self.queue.push_in_place(partition.key());
                    }
                },
            );
        });
    }

    fn sync_in_place(&self, key: PartitionKey) {
        for partition in self.existing(&[key]) {
            if self.watch(|| partition.sync_in_place()) == SyncTurnOutcome::TryAgain {
                self.queue.push_failed(key);
            }
        }
    }

    fn watch<T>(&self, sync: impl FnOnce() -> T) -> T {
        self.deps.disk_latencies[self.directory].watch(&*self.deps.clock, sync)
    }

    /// Omits the partitions that were removed meanwhile, for which nobody waits.
    fn existing(&self, keys: &[PartitionKey]) -> Vec<Arc<Partition>> {
        let find = |(topic, index): &PartitionKey| self.deps.partitions.get(*topic, *index);
        keys.iter().filter_map(find).collect()
    }
}
