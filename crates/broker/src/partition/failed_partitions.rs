//! Replicas here that cannot do their work although their disk does: the log cannot be opened, is offline alone, lacks
//! records, or does not take the epoch down in which this broker was elected.
//!
//! ```text
//!  a failure ─► add ─► every second: tried again ─┬─ it works ─► forgotten
//!                          ▲                      └─ not yet ─┬─ another broker leads, or could not ┐
//!                          │                                  └─ for a while ─► another one is asked to
//!                          └────────────────────────────────────────────────────────────────────────┘
//! ```
//!
//! The others know nothing of such a failure: this broker lives, and its heartbeats name whole disks.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use replication::PartitionKey;

/// How long a partition may go without service here before another replica is asked to lead it, and between two such
/// requests. What passes by itself, such as a want of descriptors, mostly has by then.
const PATIENCE: Duration = Duration::from_secs(5);

/// Between two attempts to open a log. An attempt may read much of it, so the pause grows up to the larger one.
const OPENING_PAUSE_MIN: Duration = Duration::from_secs(1);
const OPENING_PAUSE_MAX: Duration = Duration::from_secs(64);

/// Between two requests for another leader where records are missing.
const HANDOVER_PAUSE: Duration = Duration::from_secs(60);

/// Nearly always empty. Shared; its lock is a leaf.
#[derive(Debug, Default)]
pub(crate) struct FailedPartitions {
    troubles: Mutex<BTreeMap<PartitionKey, RetryState>>,
}

/// One replica's. Times are monotonic.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RetryState {
    /// When this broker was first seen in trouble as the leader, or last asked for another one.
    since: Option<Duration>,
    /// When its log may be opened again, and the pause before that.
    opening: Option<(Duration, Duration)>,
    /// When another replica was last asked to lead because records are missing here.
    asked_at: Option<Duration>,
    /// One has led since, and this replica still lacks them.
    has_handed_over: bool,
}

impl FailedPartitions {
    /// The replica cannot do its work. What is known of it already stays.
    pub(crate) fn add(&self, partition: PartitionKey) {
        self.troubles.lock().entry(partition).or_default();
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.troubles.lock().is_empty()
    }

    /// Whether it was added since [`take`](Self::take).
    pub(crate) fn has(&self, partition: PartitionKey) -> bool {
        self.troubles.lock().contains_key(&partition)
    }

    /// All of them, to be looked at. Those still in trouble are to be put back.
    pub(crate) fn take(&self) -> BTreeMap<PartitionKey, RetryState> {
        std::mem::take(&mut *self.troubles.lock())
    }

    pub(crate) fn put_back(&self, partition: PartitionKey, trouble: RetryState) {
        self.troubles.lock().insert(partition, trouble);
    }
}

impl RetryState {
    /// Whether to try now to open the log.
    pub(crate) fn may_open(&mut self, now: Duration) -> bool {
        let pause = match self.opening {
            Some((due, _)) if now < due => return false,
            Some((_, pause)) => (2 * pause).min(OPENING_PAUSE_MAX),
            None => OPENING_PAUSE_MIN,
        };
        self.opening = Some((now + pause, pause));
        true
    }

    /// Whether to ask now for another leader than this one, which serves although records are missing. Only until one
    /// has led: if the others lack records as well, each of them asks once, and then the leader stays.
    pub(crate) fn may_hand_over(&mut self, now: Duration) -> bool {
        let is_early = self.asked_at.is_some_and(|at| now < at + HANDOVER_PAUSE);
        if is_early || self.has_handed_over {
            return false;
        }
        self.asked_at = Some(now);
        true
    }

    /// Another replica leads.
    pub(crate) fn on_other_leader(&mut self) {
        self.since = None;
        self.has_handed_over |= self.asked_at.is_some();
    }

    /// Whether it is time to ask another broker to lead, asked while this broker is to. The next time comes as late.
    pub(crate) fn is_overdue(&mut self, now: Duration) -> bool {
        let since = *self.since.get_or_insert(now);
        let is_overdue = now.saturating_sub(since) >= PATIENCE;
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
    fn somebody_else_is_asked_to_lead_after_a_while_and_again_after_another() {
        let mut trouble = RetryState::default();
        let asked = (100..112).filter(|second| trouble.is_overdue(*second * SECOND));
        assert_eq!(asked.collect::<Vec<_>>(), [105, 110]);
    }

    #[test]
    fn a_log_that_cannot_be_opened_is_tried_less_and_less_often() {
        let mut trouble = RetryState::default();
        let tried = (0..260).filter(|second| trouble.may_open(*second * SECOND));
        let tried: Vec<_> = tried.collect();
        assert_eq!(tried, [0, 1, 3, 7, 15, 31, 63, 127, 191, 255]);
    }
}
