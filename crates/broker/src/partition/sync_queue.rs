//! The queues of partitions that wait for a log directory's threads: for a write of the journal, for a sync in place, or to have
//! their log start offsets checkpointed.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use replication::PartitionKey;
use storage::LogDirs;
use types::{Clock, DirectoryId};

/// Between the beginnings of two writes of log start offsets: at most twenty a second to each disk.
const LOG_STARTS_PAUSE: Duration = Duration::from_millis(50);
/// The same after a write that failed.
const LOG_STARTS_RETRY: Duration = Duration::from_secs(1);
/// The journal's thread takes at most this many partitions at once, or 16 MiB. More would pass for a disk that hangs.
const COMMIT_COUNT_MAX: usize = 256;

/// The partitions of one log directory that wait for a sync: each once at most, for as long as it says
/// itself. Innermost lock.
pub(crate) struct SyncQueue {
    clock: Arc<dyn Clock>,
    waiting: Mutex<Waiting>,
    /// Wakes the journal's thread.
    queued: Condvar,
    /// Wakes one of the other threads.
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Waiting {
    now: VecDeque<PartitionKey>,
    /// By the monotonic time when they are due.
    later: BinaryHeap<Reverse<(Duration, PartitionKey)>>,
    /// Their turn has begun, and the journal has not taken their records.
    in_place: VecDeque<PartitionKey>,
    /// To be queued again some time later: see [`SyncQueues::try_again`].
    failed: Vec<PartitionKey>,
    log_starts: LogStarts,
    idle_count: usize,
    is_stopped: bool,
}

/// Replicas whose log start offsets are to be written down, all at once.
#[derive(Debug, Default)]
struct LogStarts {
    waiting: Vec<PartitionKey>,
    /// When the next write may begin, in monotonic time.
    due: Duration,
    is_writing: bool,
}

/// A flusher thread's next job.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum SyncQueueWork {
    SyncInPlace(PartitionKey),
    WriteLogStarts(Vec<PartitionKey>),
}

impl std::fmt::Debug for SyncQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SyncQueue").finish_non_exhaustive()
    }
}

impl SyncQueue {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self {
            clock,
            waiting: Mutex::default(),
            queued: Condvar::new(),
            changed: Condvar::new(),
        })
    }

    /// For the next write of the journal.
    pub(crate) fn push(&self, key: PartitionKey) {
        self.waiting.lock().now.push_back(key);
        self.queued.notify_one();
    }

    pub(crate) fn push_in_place(&self, key: PartitionKey) {
        self.waiting.lock().in_place.push_back(key);
        self.changed.notify_one();
    }

    /// Once the delay is over.
    pub(crate) fn push_later(&self, key: PartitionKey, delay: Duration) {
        let due = self.clock.monotonic() + delay;
        self.waiting.lock().later.push(Reverse((due, key)));
        self.queued.notify_one();
    }

    /// The partition's log start offset is to be written down, soon.
    pub(crate) fn push_log_start(&self, key: PartitionKey) {
        self.waiting.lock().log_starts.waiting.push(key);
        self.changed.notify_one();
    }

    /// The write of log starts has ended; those of `failed` are to be written again.
    pub(crate) fn on_log_starts_written(&self, mut failed: Vec<PartitionKey>) {
        let mut waiting = self.waiting.lock();
        let starts = &mut waiting.log_starts;
        starts.is_writing = false;
        if !failed.is_empty() {
            starts.due = self.clock.monotonic() + LOG_STARTS_RETRY;
            starts.waiting.append(&mut failed);
        }
        if !starts.waiting.is_empty() {
            // A thread that is idle waits for no time while a write is under way.
            self.changed.notify_one();
        }
    }

    /// Waits for the partitions of the journal's next write. `None` once the queue is stopped.
    pub(crate) fn next_commit(&self) -> Option<Vec<PartitionKey>> {
        let mut waiting = self.waiting.lock();
        while !waiting.is_stopped {
            let next_due = waiting.take_due(|| self.clock.monotonic());
            let count = waiting.now.len().min(COMMIT_COUNT_MAX);
            match next_due {
                _ if count > 0 => return Some(waiting.now.drain(..count).collect()),
                Some(delay) => drop(self.queued.wait_for(&mut waiting, delay)),
                None => self.queued.wait(&mut waiting),
            }
        }
        None
    }

    /// The next job for another thread, and whether others wait and no thread is free. `None` once it is stopped.
    pub(crate) fn next(&self) -> Option<(SyncQueueWork, bool)> {
        let mut waiting = self.waiting.lock();
        while !waiting.is_stopped {
            let starts_delay = waiting.log_starts.delay(|| self.clock.monotonic());
            let work = match starts_delay {
                Some(Duration::ZERO) => {
                    let now = self.clock.monotonic();
                    Some(SyncQueueWork::WriteLogStarts(waiting.log_starts.take(now)))
                }
                _ => waiting.in_place.pop_front().map(SyncQueueWork::SyncInPlace),
            };
            if let Some(work) = work {
                // Producers of durable topics do not wait for a write of log starts.
                let is_other = matches!(work, SyncQueueWork::WriteLogStarts(_));
                let needs_help =
                    (is_other || !waiting.in_place.is_empty()) && waiting.idle_count == 0;
                return Some((work, needs_help));
            }
            waiting.idle_count += 1;
            match starts_delay {
                Some(delay) => drop(self.changed.wait_for(&mut waiting, delay)),
                None => self.changed.wait(&mut waiting),
            }
            waiting.idle_count -= 1;
        }
        None
    }

    /// The partition could not be synced, and wants another turn: see [`SyncQueues::try_again`].
    pub(crate) fn push_failed(&self, key: PartitionKey) {
        self.waiting.lock().failed.push(key);
    }

    pub(crate) fn stop(&self) {
        self.waiting.lock().is_stopped = true;
        self.queued.notify_all();
        self.changed.notify_all();
    }

    /// Takes whatever waits, due or not.
    #[cfg(test)]
    pub(crate) fn take_all(&self) -> Vec<PartitionKey> {
        let mut waiting = self.waiting.lock();
        let later = std::mem::take(&mut waiting.later);
        let mut keys: Vec<_> = waiting.now.drain(..).collect();
        keys.extend(later.into_iter().map(|Reverse((_, key))| key));
        keys
    }

    /// Takes the partitions whose log start offsets are to be written down, due or not.
    #[cfg(test)]
    pub(crate) fn take_log_starts(&self) -> Vec<PartitionKey> {
        std::mem::take(&mut self.waiting.lock().log_starts.waiting)
    }
}

impl Waiting {
    /// Moves what is due to the others. Returns how long it is until something will be.
    fn take_due(&mut self, now: impl Fn() -> Duration) -> Option<Duration> {
        while let Some(Reverse((due, key))) = self.later.peek().copied() {
            let delay = due.saturating_sub(now());
            if !delay.is_zero() {
                return Some(delay);
            }
            self.later.pop();
            self.now.push_back(key);
        }
        None
    }
}

impl LogStarts {
    /// How long it is until a write may begin, if one is wanted.
    fn delay(&self, now: impl Fn() -> Duration) -> Option<Duration> {
        let is_wanted = !self.waiting.is_empty() && !self.is_writing;
        is_wanted.then(|| self.due.saturating_sub(now()))
    }

    /// A write of all that wait begins.
    fn take(&mut self, now: Duration) -> Vec<PartitionKey> {
        self.due = now + LOG_STARTS_PAUSE;
        self.is_writing = true;
        std::mem::take(&mut self.waiting)
    }
}

/// The queues of all log directories.
#[derive(Debug)]
pub(crate) struct SyncQueues {
    queues: Vec<(DirectoryId, Arc<SyncQueue>)>,
}

impl SyncQueues {
    pub(crate) fn new(dirs: &LogDirs, clock: &Arc<dyn Clock>) -> Self {
        let queue = |dir: storage::DirStatus| {
            let queue = SyncQueue::new(Arc::clone(clock));
            (dir.directory_id, queue)
        };
        Self {
            queues: dirs.status().into_iter().map(queue).collect(),
        }
    }

    /// The queue for partitions of that directory; any, if it is not one of them.
    pub(crate) fn of(&self, directory: Option<DirectoryId>) -> Option<Arc<SyncQueue>> {
        let mut queues = self.queues.iter();
        let found = queues.find(|(id, _)| Some(*id) == directory);
        let found = found.or(self.queues.first());
        found.map(|(_, queue)| Arc::clone(queue))
    }

    /// One for each log directory.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<SyncQueue>> {
        self.queues.iter().map(|(_, queue)| queue)
    }

    /// Another turn for partitions that could not be synced, and may be by now.
    pub(crate) fn try_again(&self) {
        for (_, queue) in &self.queues {
            let mut waiting = queue.waiting.lock();
            let failed = std::mem::take(&mut waiting.failed);
            if !failed.is_empty() {
                waiting.now.extend(failed);
                queue.queued.notify_one();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use types::{ManualClock, TopicId, Uuid};

    use super::*;

    const A: PartitionKey = (TopicId(Uuid::ONE), 0);
    const B: PartitionKey = (TopicId(Uuid::ONE), 1);

    fn queue() -> Arc<SyncQueue> {
        SyncQueue::new(Arc::new(ManualClock::at(0)))
    }

    #[test]
    fn help_is_wanted_while_more_waits_than_this_thread_takes() {
        let queue = queue();
        queue.push_in_place(A);
        queue.push_in_place(B);
        assert_eq!(queue.next(), Some((SyncQueueWork::SyncInPlace(A), true)));
        assert_eq!(queue.next(), Some((SyncQueueWork::SyncInPlace(B), false)));
        queue.stop();
        assert_eq!((queue.next(), queue.next_commit()), (None, None));
    }

    #[test]
    fn a_commit_takes_all_that_wait_in_their_order_up_to_its_limit() {
        let queue = queue();
        let keys: Vec<_> = (0..300).map(|index| (A.0, index)).collect();
        keys.iter().for_each(|key| queue.push(*key));
        for expected in keys.chunks(COMMIT_COUNT_MAX) {
            assert_eq!(queue.next_commit().as_deref(), Some(expected));
        }
    }

    #[test]
    fn log_starts_that_move_in_a_row_are_written_together() {
        let clock = Arc::new(ManualClock::at(0));
        let queue = SyncQueue::new(clock.clone());
        // Whatever else there is to do is done meanwhile, so `next` never waits.
        let next = || {
            queue.push_in_place(A);
            queue.next().map(|(work, _)| work)
        };
        let write = |keys: &[PartitionKey]| Some(SyncQueueWork::WriteLogStarts(keys.to_vec()));
        queue.push_log_start(A);
        assert_eq!(next(), write(&[A]), "the first one at once");
        clock.advance(LOG_STARTS_PAUSE);
        queue.push_log_start(B);
        assert_eq!(
            next(),
            Some(SyncQueueWork::SyncInPlace(A)),
            "one write at a time"
        );
        queue.on_log_starts_written(Vec::new());
        assert_eq!(next(), write(&[B]));
        queue.on_log_starts_written(Vec::new());
        queue.push_log_start(A);
        queue.push_log_start(B);
        assert_eq!(
            next(),
            Some(SyncQueueWork::SyncInPlace(A)),
            "too soon after the last one"
        );
        clock.advance(LOG_STARTS_PAUSE);
        assert_eq!(next(), write(&[A, B]));
        queue.on_log_starts_written(vec![B]);
        clock.advance(LOG_STARTS_PAUSE);
        assert_eq!(
            next(),
            Some(SyncQueueWork::SyncInPlace(A)),
            "a disk that refuses is left alone"
        );
        clock.advance(LOG_STARTS_RETRY);
        assert_eq!(next(), write(&[B]));
    }

    #[test]
    fn what_is_due_later_comes_when_it_is_due_and_does_not_hold_others_up() {
        let queue = queue();
        queue.push_later(B, Duration::from_hours(1));
        queue.push(A);
        assert_eq!(queue.next_commit(), Some(vec![A]));
        queue.push_later(A, Duration::ZERO);
        assert_eq!(queue.next_commit(), Some(vec![A]));
        assert_eq!(queue.take_all(), [B]);
    }
}
