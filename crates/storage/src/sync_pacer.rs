//! What the syncs of a log directory share: the room in the disk's queue, the syncs to which the periodic one yields, and its lag.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use crate::Error;
use crate::disk::WritebackPhase;
use crate::segment::LogSegment;

/// The syncs of segments keep at most this much in the disk's queue, where the journal's writes wait behind it.
const IN_FLIGHT_BYTES_MAX: u64 = 2 << 20;
/// A segment with more dirty bytes is written back in steps, so that its sync does not count as in flight while it commits metadata.
const STEP_BYTES_MIN: u64 = 256 << 10;
const STEP_BYTES_MAX: u64 = IN_FLIGHT_BYTES_MAX / 2;

/// A round that took longer shows nothing about the next one. Its first writes then measure the disk.
pub(crate) const QUICK_ROUND: Duration = Duration::from_millis(150);

/// A directory is behind after this many consecutive rounds of more than a second.
const SLOW_ROUND_COUNT_MAX: u32 = 3;
/// It is also behind with this lag, however few rounds have caused it.
const LAG_MAX: Duration = Duration::from_secs(10);

/// How far the periodic sync is behind the appends.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SyncLag {
    /// Whether the disk cannot sync every log each second. A single delay of a few seconds does not count.
    pub is_behind: bool,
    /// The longest time for which a record has stayed unsynced, in the last round or the running one.
    pub duration: Duration,
}

/// No other lock is taken while one of these is held. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct SyncPacer {
    /// The number of running syncs that a client waits for.
    awaited_count: Mutex<usize>,
    awaited_done: Condvar,
    has_backlog: AtomicBool,
    in_flight_bytes: Mutex<u64>,
    in_flight_done: Condvar,
    rounds: Mutex<Rounds>,
}

#[derive(Debug, Default)]
struct Rounds {
    /// When the latest round began.
    began: Option<Duration>,
    /// While a round with writes runs: when the round before it began. All older records are synced.
    unsynced_since: Option<Duration>,
    /// The lag at the end of the last round.
    last_lag: Duration,
    /// The writes of the last round, if it was quick.
    quick_write_count: u64,
    /// The number of consecutive rounds that took more than a second.
    slow_count: u32,
}

impl SyncPacer {
    /// Runs a sync that a client waits for.
    pub(crate) fn prioritize<T>(&self, sync: impl FnOnce() -> T) -> T {
        *self.awaited_count.lock() += 1;
        let result = sync();
        let mut count = self.awaited_count.lock();
        *count -= 1;
        if *count == 0 {
            self.awaited_done.notify_one();
        }
        result
    }

    /// Makes a segment's published bytes durable, within [`IN_FLIGHT_BYTES_MAX`].
    pub(crate) fn sync_segment(&self, segment: &LogSegment) -> Result<(), Error> {
        let mut dirty = segment.dirty_range();
        // The sync also writes what is appended meanwhile. Steps follow that, but not for ever.
        let steps_end = 2 * dirty.end - dirty.start;
        while dirty.end - dirty.start >= STEP_BYTES_MIN && dirty.start < steps_end {
            let step = dirty.start..dirty.end.min(dirty.start + STEP_BYTES_MAX);
            self.limit_in_flight(step.end - step.start, || {
                segment.write_back(&step, WritebackPhase::Start)?;
                segment.write_back(&step, WritebackPhase::Await)
            })?;
            dirty = segment.dirty_range();
        }
        self.limit_in_flight(dirty.end - dirty.start, || segment.sync())
    }

    fn limit_in_flight<T>(&self, size_bytes: u64, write: impl FnOnce() -> T) -> T {
        let size_bytes = size_bytes.min(STEP_BYTES_MAX);
        let mut in_flight = self.in_flight_bytes.lock();
        self.in_flight_done.wait_while(&mut in_flight, |bytes| {
            *bytes + size_bytes > IN_FLIGHT_BYTES_MAX
        });
        *in_flight += size_bytes;
        drop(in_flight);
        let result = write();
        *self.in_flight_bytes.lock() -= size_bytes;
        self.in_flight_done.notify_all();
        result
    }

    /// Waits until no client waits for a sync, or for `at_most`.
    pub(crate) fn yield_to_awaited(&self, at_most: Duration) {
        let mut count = self.awaited_count.lock();
        (self.awaited_done).wait_while_for(&mut count, |count| *count > 0, at_most);
    }

    pub(crate) fn has_backlog(&self) -> bool {
        self.has_backlog.load(Ordering::Relaxed)
    }

    pub(crate) fn set_backlog(&self, has_backlog: bool) {
        self.has_backlog.store(has_backlog, Ordering::Relaxed);
    }

    /// Returns whether the last round has shown that this one will be quick.
    pub(crate) fn begin_round(&self, write_count: u64, now: Duration) -> bool {
        let mut rounds = self.rounds.lock();
        let previous = rounds.began.replace(now).unwrap_or(now);
        rounds.unsynced_since = (write_count > 0).then_some(previous);
        write_count <= rounds.quick_write_count + rounds.quick_write_count / 4
    }

    pub(crate) fn end_round(&self, write_count: u64, now: Duration) {
        let mut rounds = self.rounds.lock();
        let since = |time: Option<Duration>| now.saturating_sub(time.unwrap_or(now));
        rounds.last_lag = since(rounds.unsynced_since.take());
        let took = since(rounds.began);
        rounds.quick_write_count = if took <= QUICK_ROUND { write_count } else { 0 };
        let is_slow = took > Duration::from_secs(1);
        rounds.slow_count = if is_slow { rounds.slow_count + 1 } else { 0 };
    }

    pub(crate) fn lag(&self, now: Duration) -> SyncLag {
        let rounds = self.rounds.lock();
        let running = now.saturating_sub(rounds.unsynced_since.unwrap_or(now));
        let duration = running.max(rounds.last_lag);
        SyncLag {
            is_behind: rounds.slow_count >= SLOW_ROUND_COUNT_MAX || duration >= LAG_MAX,
            duration,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn seconds(count: u64) -> Duration {
        Duration::from_secs(count)
    }

    #[test]
    fn the_lag_counts_from_the_previous_round_and_ends_with_an_idle_one() {
        let pacer = SyncPacer::default();
        pacer.begin_round(5, seconds(10));
        pacer.end_round(5, seconds(12));
        pacer.begin_round(5, seconds(13));
        assert_eq!(pacer.lag(seconds(15)).duration, seconds(5));
        pacer.end_round(5, seconds(16));
        assert_eq!(pacer.lag(seconds(17)).duration, seconds(6));
        pacer.begin_round(0, seconds(17));
        pacer.end_round(0, seconds(17));
        assert_eq!(pacer.lag(seconds(30)), SyncLag::default());
    }

    #[test]
    fn a_directory_is_behind_after_three_slow_rounds_or_within_a_very_long_one() {
        let pacer = SyncPacer::default();
        let rounds = [(0, 2), (3, 5), (6, 8), (9, 9)].map(|(began, ended)| {
            pacer.begin_round(5, seconds(began));
            pacer.end_round(5, seconds(ended));
            pacer.lag(seconds(ended)).is_behind
        });
        assert_eq!(rounds, [false, false, true, false]);
        pacer.begin_round(5, seconds(10));
        assert!(pacer.lag(seconds(19)).is_behind);
    }

    #[test]
    fn a_quick_round_vouches_only_for_a_similar_one() {
        for (took, write_count, is_quick) in [(0, 125, true), (0, 126, false), (1, 50, false)] {
            let pacer = SyncPacer::default();
            assert!(!pacer.begin_round(100, seconds(0)));
            pacer.end_round(100, seconds(took));
            assert_eq!(pacer.begin_round(write_count, seconds(2)), is_quick);
        }
    }

    #[test]
    fn yielding_ends_with_the_awaited_sync_or_at_the_limit() {
        let pacer = SyncPacer::default();
        let (sender, receiver) = std::sync::mpsc::sync_channel(1);
        std::thread::scope(|scope| {
            pacer.prioritize(|| {
                pacer.yield_to_awaited(Duration::from_millis(1));
                scope.spawn(|| {
                    pacer.yield_to_awaited(Duration::from_hours(1));
                    sender.send(())
                });
                assert!(receiver.recv_timeout(Duration::from_millis(20)).is_err());
            });
            assert_eq!(receiver.recv_timeout(seconds(60)), Ok(()));
        });
    }
}
