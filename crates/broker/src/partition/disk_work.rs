//! A partition's pending disk work: syncing new records, and checkpointing its log start offset.
//! The flusher threads of the log directory do both, one at a time for each partition.

use std::collections::VecDeque;
use std::time::Duration;

use replication::{FollowerAck, SessionId};
use storage::Log;
use types::Offset;

use super::streams::AckRoute;
use super::waits::{AckQueue, AckWait};

/// All logs are synced so often anyway.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

/// When a topic's new records are synced, sooner than everything is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SyncRule {
    /// So many records that are not synced ask for a sync; 1: the topic is durable.
    records_max: i64,
    /// How long a record may wait, if that is less than it does anyway.
    delay_max: Option<Duration>,
}

impl SyncRule {
    /// From `flush.messages` and `flush.ms`.
    pub(super) fn new(flush_messages: i64, flush_ms: i64) -> Self {
        let delay = Duration::from_millis(u64::try_from(flush_ms).unwrap_or(u64::MAX));
        Self {
            records_max: flush_messages.max(1),
            delay_max: (delay < FLUSH_INTERVAL).then_some(delay),
        }
    }

    pub(super) fn is_durable(self) -> bool {
        self.records_max == 1
    }
}

/// When the partition is to be synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyncUrgency {
    Now,
    Within(Duration),
}

/// The result of a flusher thread's attempt to sync a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SyncTurnOutcome {
    /// No further attempt is needed.
    Done,
    /// There were no descriptors or no memory, or the log is offline while its directory is not: the turn is to be
    /// taken again, some time later.
    TryAgain,
}

/// The partition's state in the queue of the flusher threads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyncTurnState {
    Idle,
    Delayed,
    Queued,
    Running,
}

/// The state of a partition's syncs. The partition's lock protects it.
#[derive(Debug)]
pub(super) struct PartitionSyncState {
    pub(super) rule: SyncRule,
    /// Whether only durable records count. That outlasts the rule until the log's manifest no longer promises it.
    is_durable: bool,
    /// Whether the replica has been in the ISR since the start. Until then it may lack records that it has acknowledged.
    pub(super) was_in_sync: bool,
    pub(super) turn: SyncTurnState,
    /// Producers with `acks=1`, for which a durable topic's leader has to sync.
    pub(super) acks: AckQueue,
    /// Where a follower's acknowledgements go that come once the disk is done.
    route: Option<AckRoute>,
}

impl PartitionSyncState {
    pub(super) fn new(rule: SyncRule, log: &mut Log) -> Self {
        let mut state = Self {
            rule,
            is_durable: log.is_durable(),
            was_in_sync: false,
            turn: SyncTurnState::Idle,
            acks: AckQueue::default(),
            route: None,
        };
        state.apply_rule(log);
        state
    }

    pub(super) fn apply_rule(&mut self, log: &mut Log) {
        if self.was_in_sync || !self.rule.is_durable() {
            log.set_durable(self.rule.is_durable());
        }
        self.is_durable = self.rule.is_durable() || (self.is_durable && !log.is_manifest_synced());
    }

    fn counts_only_durable(&self) -> bool {
        self.is_durable || self.rule.is_durable()
    }

    /// What a log that is synced up to there counts for, if that is less than its end.
    pub(super) fn counted(&self, durable_offset: Offset) -> Option<Offset> {
        self.counts_only_durable().then_some(durable_offset)
    }

    /// Another role or epoch. Returns who waits in vain.
    pub(super) fn leave(&mut self) -> VecDeque<AckWait> {
        self.route = None;
        self.acks.take_all()
    }

    pub(super) fn set_route(&mut self, route: AckRoute) {
        self.route = Some(route);
    }

    /// The leader is told, on that session.
    pub(super) fn acknowledge(&self, session: SessionId, acked: FollowerAck) {
        if let Some(route) = &self.route {
            route.acknowledge(session, acked);
        }
    }

    /// The leader is told that this replica follows no longer.
    pub(super) fn refuse(&self, session: SessionId) {
        if let Some(route) = &self.route {
            route.refuse(session);
        }
    }

    /// So many records are not synced.
    pub(super) fn on_unsynced(&mut self, count: i64) -> Option<SyncUrgency> {
        let waits = matches!(self.turn, SyncTurnState::Idle | SyncTurnState::Delayed);
        let records_max = if self.counts_only_durable() {
            1
        } else {
            self.rule.records_max
        };
        if waits && count >= records_max {
            self.turn = SyncTurnState::Queued;
            return Some(SyncUrgency::Now);
        }
        let delay = self.rule.delay_max?;
        if self.turn != SyncTurnState::Idle || count <= 0 {
            return None;
        }
        self.turn = SyncTurnState::Delayed;
        Some(SyncUrgency::Within(delay))
    }

    /// Its turn has come. Returns whether there is something to do.
    pub(super) fn begin(&mut self) -> bool {
        let is_due = matches!(self.turn, SyncTurnState::Delayed | SyncTurnState::Queued);
        if is_due {
            self.turn = SyncTurnState::Running;
        }
        is_due
    }
}

/// The partition's state in the queue for checkpoints of log start offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StartTurn {
    Idle,
    Queued,
    Writing,
    /// The log was cut while its start was being written: what is written says nothing of the log that is left.
    Void,
}

/// The log start offset that survives a restart. The partition's lock protects it.
#[derive(Debug)]
pub(super) struct DurableLogStart {
    offset: Offset,
    /// For a tiered log, the highest start offset that a restart may find.
    tiered_offset: Offset,
    turn: StartTurn,
}

impl DurableLogStart {
    /// For a log that was just opened: what the disk told is what it will tell again.
    pub(super) fn new(log_start_offset: Offset) -> Self {
        Self {
            offset: log_start_offset,
            tiered_offset: 0,
            turn: StartTurn::Idle,
        }
    }

    pub(super) fn offset(&self) -> Offset {
        self.offset.max(self.tiered_offset)
    }

    /// The log begins there. Returns whether that is to be queued for being written down.
    pub(super) fn look(&mut self, log_start_offset: Offset) -> bool {
        let asks = log_start_offset > self.offset && self.turn == StartTurn::Idle;
        if asks {
            self.turn = StartTurn::Queued;
        }
        asks
    }

    /// The log was cut, and begins there; 0 if that is not known.
    pub(super) fn on_cut(&mut self, log_start_offset: Offset) {
        self.offset = self.offset.min(log_start_offset);
        self.tiered_offset = self.tiered_offset.min(log_start_offset);
        if self.turn == StartTurn::Writing {
            self.turn = StartTurn::Void;
        }
    }

    /// A tiered log's start offset counts before it is checkpointed. The pointer makes deletions durable, and a lower
    /// offset would tell the leader that this replica has records that it lacks.
    pub(super) fn on_tiered_start(&mut self, log_start_offset: Offset) {
        self.tiered_offset = self.tiered_offset.max(log_start_offset);
    }

    /// The log was extended down to this offset, which is checkpointed.
    pub(super) fn lower_to(&mut self, log_start_offset: Offset) {
        if log_start_offset < self.offset() {
            self.on_cut(log_start_offset);
        }
    }

    /// The partition's turn has come.
    pub(super) fn begin(&mut self) {
        self.turn = StartTurn::Writing;
    }

    /// The turn is over. Returns whether more is kept than before.
    pub(super) fn end(&mut self, written: Offset) -> bool {
        let counts = self.turn == StartTurn::Writing && written > self.offset;
        if counts {
            self.offset = written;
        }
        self.turn = StartTurn::Idle;
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_while_the_log_is_cut_does_not_count() {
        let mut kept = DurableLogStart::new(0);
        assert!(kept.look(8));
        assert!(!kept.look(9), "queued once");
        kept.begin();
        kept.on_cut(5);
        assert!(!kept.end(9));
        assert_eq!(kept.offset(), 0);
        assert!(kept.look(9), "once more");
    }

    #[test]
    fn a_log_that_was_cut_below_its_start_keeps_less() {
        let mut kept = DurableLogStart::new(8);
        kept.on_cut(5);
        assert_eq!(kept.offset(), 5);
        assert!(kept.look(8));
        kept.begin();
        assert!(kept.end(8));
        assert_eq!(kept.offset(), 8);
    }
}
