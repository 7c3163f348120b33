//! Partitions that have failed on this broker although their disk works: the log cannot be opened or written, lacks
//! records, or cannot store the leader epoch in which this broker was elected.
//!
//! ```text
//!  failure ─► add ─► retried every second ─┬─ succeeds ─► removed
//!                        ▲                 └─ fails ─► if this broker is the leader, after a while
//!                        └──────────────────────────── it asks the controller for another one
//! ```
//!
//! The controller elects no other leader by itself, because the broker and its disks are alive.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use parking_lot::Mutex;
use replication::PartitionKey;
use rpc::ReplicaDamage;
use types::ExponentialBackoff;

/// How long a partition may go without service here before another replica is asked to lead it, and between two such
/// requests. Most transient failures, such as a shortage of file descriptors, are over by then.
const FAILOVER_DELAY: Duration = Duration::from_secs(5);

/// The backoff between two attempts to open a log. It doubles each time, because an attempt may read much of the log.
const OPENING_BACKOFF: ExponentialBackoff =
    ExponentialBackoff::new(Duration::from_secs(1), Duration::from_secs(64));

/// The interval between two requests for another leader because records are missing.
const HANDOVER_BACKOFF: Duration = Duration::from_secs(60);

/// When the next attempt is due, and the backoff before it.
#[derive(Clone, Copy, Debug, Default)]
struct AttemptSchedule(Option<(Duration, Duration)>);

impl AttemptSchedule {
    /// `true` counts as an attempt, and doubles the backoff.
    fn is_due(&mut self, now: Duration, backoff: ExponentialBackoff) -> bool {
        let (due, previous) = self.0.unwrap_or_default();
        if now < due {
            return false;
        }
        let delay = backoff.after(previous);
        self.0 = Some((now + delay, delay));
        true
    }
}

/// The failed partitions, nearly always none. No other lock is taken while one of these is held.
#[derive(Debug, Default)]
pub(crate) struct FailedPartitions {
    partitions: Mutex<BTreeMap<PartitionKey, RetryState>>,
    /// Those that the repair thread has to take up.
    repairs: Mutex<BTreeSet<PartitionKey>>,
    /// Those that lack records which another replica may have. Heartbeats must not wait for a log to find that out.
    damaged: Mutex<BTreeMap<PartitionKey, ReplicaDamage>>,
    /// The partitions of which this broker keeps records that their leaders lack.
    discarded: Mutex<Vec<PartitionKey>>,
}

/// The retry state of one failed partition. Times are on the monotonic clock.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RetryState {
    /// When this broker was first seen failing as the leader, or last asked for another one.
    since: Option<Duration>,
    opening: AttemptSchedule,
    /// When another replica was last asked to lead because records are missing here.
    asked_at: Option<Duration>,
}

impl FailedPartitions {
    /// Marks a partition as failed. An existing retry state is kept.
    pub(crate) fn add(&self, partition: PartitionKey) {
        self.partitions.lock().entry(partition).or_default();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.partitions.lock().is_empty()
    }

    /// Whether it was added since [`take`](Self::take).
    pub(crate) fn has(&self, partition: PartitionKey) -> bool {
        self.partitions.lock().contains_key(&partition)
    }

    /// Takes all partitions for a retry. The caller puts back those that still fail.
    pub(crate) fn take(&self) -> BTreeMap<PartitionKey, RetryState> {
        std::mem::take(&mut *self.partitions.lock())
    }

    pub(crate) fn request_repair(&self, partition: PartitionKey) {
        self.repairs.lock().insert(partition);
    }

    pub(crate) fn take_repairs(&self) -> BTreeSet<PartitionKey> {
        std::mem::take(&mut *self.repairs.lock())
    }

    pub(crate) fn set_damage(&self, partition: PartitionKey, damage: Option<ReplicaDamage>) {
        let mut damaged = self.damaged.lock();
        match damage {
            Some(damage) => damaged.insert(partition, damage),
            None => damaged.remove(&partition),
        };
    }

    pub(crate) fn set_discarded(&self, partitions: Vec<PartitionKey>) {
        *self.discarded.lock() = partitions;
    }

    pub(crate) fn discarded(&self) -> Vec<PartitionKey> {
        self.discarded.lock().clone()
    }

    pub(crate) fn damaged(&self) -> BTreeMap<PartitionKey, ReplicaDamage> {
        self.damaged.lock().clone()
    }

    pub(crate) fn put_back(&self, partition: PartitionKey, retry: RetryState) {
        self.partitions.lock().insert(partition, retry);
    }
}

impl RetryState {
    /// Whether to try now to open the log.
    pub(crate) fn may_open(&mut self, now: Duration) -> bool {
        self.opening.is_due(now, OPENING_BACKOFF)
    }

    /// Whether to ask now for another leader than this one, which serves although it needs a repair.
    pub(crate) fn may_hand_over(&mut self, now: Duration) -> bool {
        if self.asked_at.is_some_and(|at| now < at + HANDOVER_BACKOFF) {
            return false;
        }
        self.asked_at = Some(now);
        true
    }

    /// Another replica leads.
    pub(crate) const fn on_other_leader(&mut self) {
        self.since = None;
    }

    /// Whether it is time to ask for another leader. Call it only while this broker is the leader. `true` restarts the delay.
    pub(crate) fn is_overdue(&mut self, now: Duration) -> bool {
        let since = *self.since.get_or_insert(now);
        let is_overdue = now.saturating_sub(since) >= FAILOVER_DELAY;
        if is_overdue {
            self.since = Some(now);
        }
        is_overdue
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn another_leader_is_requested_after_each_failover_delay() {
        let mut retry = RetryState::default();
        let asked = (100..112).filter(|second| retry.is_overdue(*second * SECOND));
        assert_eq!(asked.collect::<Vec<_>>(), [105, 110]);
    }

    #[test]
    fn a_replica_hands_over_again_only_after_the_backoff() {
        let mut retry = RetryState::default();
        assert!(retry.may_hand_over(Duration::ZERO));
        retry.on_other_leader();
        assert!(!retry.may_hand_over(SECOND));
        assert!(retry.may_hand_over(HANDOVER_BACKOFF));
    }

    #[test]
    fn a_log_that_cannot_be_opened_is_tried_less_and_less_often() {
        let mut retry = RetryState::default();
        let tried = (0..260).filter(|second| retry.may_open(*second * SECOND));
        let tried: Vec<_> = tried.collect();
        assert_eq!(tried, [0, 1, 3, 7, 15, 31, 63, 127, 191, 255]);
    }
}
