//! Durable topics, where no record counts before it is on the disk, and the early syncs of topics that opt out (`flush.messages`
//! above 1, `flush.ms`).
//!
//! ```text
//!  append ─► queued, once ─► thread of the disk: sync ─► lock: count ─► HW, acks=1, the leader is told
//!    append ─┘   append ─────────────┴─► queued again behind it: the next group
//! ```
//!
//! Who appends never waits, and one sync at a time runs per partition: all that is appended meanwhile is
//! the next one's.

use std::sync::Arc;

use replication::FollowerAck;
use types::Offset;

use super::disk_work::{SyncRule, SyncTurnOutcome, SyncTurnState, SyncUrgency};
use super::produce::{CommitWait, PartitionAppendInfo};
use super::waits::PendingAcks;
use super::{Effects, Partition, PartitionStateGuard, PendingWakeups, State};

impl State {
    /// Whether this replica, as the leader, counts what ends there.
    pub(super) fn is_counted(&self, end_offset: Offset) -> bool {
        self.replica.leading().is_some_and(|leading| {
            let durable_offset = leading.leader.durable_offset();
            durable_offset.is_none_or(|durable_offset| end_offset <= durable_offset)
        })
    }

    /// What is to be acknowledged now as a follower.
    pub(super) fn acknowledge(
        &mut self,
        log_end_offset: Offset,
        durable_offset: Offset,
    ) -> Option<FollowerAck> {
        let counted = self.syncs.counted(durable_offset);
        let follower = self.replica.following_mut()?;
        let (_session, offset) = follower.acknowledge(log_end_offset, counted)?;
        Some(self.acked(offset))
    }

    /// The log is synced up to there, or that matters more or less than before.
    fn on_durable(&mut self, log_end_offset: Offset, durable_offset: Offset) -> Effects {
        let counted = self.syncs.counted(durable_offset);
        let mut wakes = PendingWakeups::new();
        let moved = self
            .replica
            .on_synced(durable_offset, counted.is_some(), &mut wakes);
        if let Some(follower) = self.replica.following_mut()
            && let Some((session, offset)) = follower.acknowledge(log_end_offset, counted)
        {
            self.syncs.acknowledge(session, self.acked(offset));
        }
        let mut effects = self.effects(moved, wakes);
        let counted = counted.unwrap_or(log_end_offset);
        effects
            .waits
            .append(&mut self.syncs.acks.take_up_to(counted));
        effects
    }
}

impl Partition {
    /// The log ends there, and is synced up to there. Asks for a sync if the topic wants one.
    pub(super) fn on_unsynced(
        &self,
        state: &mut State,
        log_end_offset: Offset,
        durable_offset: Offset,
    ) {
        let count = log_end_offset.saturating_sub(durable_offset);
        let Some(ask) = state.syncs.on_unsynced(count) else {
            return;
        };
        match ask {
            SyncUrgency::Now => self.sync_queue.load().push(self.key()),
            SyncUrgency::Within(delay) => self.sync_queue.load().push_later(self.key(), delay),
        }
    }

    /// Begins the partition's turn, and returns whether it has one. What is appended from now on asks for another sync afterwards.
    pub(crate) fn begin_sync(&self) -> bool {
        self.state.lock().syncs.begin()
    }

    /// A whole turn without a journal.
    #[cfg(test)]
    pub(crate) fn sync(&self) -> SyncTurnOutcome {
        if self.begin_sync() {
            self.sync_in_place()
        } else {
            SyncTurnOutcome::Done
        }
    }

    /// Ends the turn by syncing the log's segments, and waits for the disk. If that fails, nothing is acknowledged.
    pub(crate) fn sync_in_place(&self) -> SyncTurnOutcome {
        let job = self.log.lock().begin_flush();
        let result = match job {
            Ok(Some(job)) => {
                let result = job.run();
                self.log.lock().finish_flush(job, result)
            }
            Ok(None) => Ok(()),
            Err(error) => Err(error),
        };
        let partition = &self.topic_partition;
        match result {
            Ok(()) => {
                self.on_synced();
                SyncTurnOutcome::Done
            }
            Err(error) if error.is_offline() && self.log.lock().is_directory_offline() => {
                tracing::error!(%partition, %error, "sync failed");
                self.state.lock().syncs.turn = SyncTurnState::Idle;
                SyncTurnOutcome::Done
            }
            Err(error) => {
                // A log that is offline alone has said so, and may be opened again at any time.
                if !error.is_offline() {
                    tracing::warn!(%partition, %error, "fsync failed; retrying");
                }
                self.state.lock().syncs.turn = SyncTurnState::Queued;
                SyncTurnOutcome::TryAgain
            }
        }
    }

    /// Ends the turn once the records are durable, and completes the requests that wait for them.
    pub(crate) fn on_synced(&self) {
        let mut state = self.state.lock();
        state.syncs.turn = SyncTurnState::Idle;
        self.count_durable(state);
    }

    /// The topic's configuration says something else about syncs.
    pub(super) fn set_sync_rule(&self, rule: SyncRule) {
        let mut state = self.state.lock();
        if std::mem::replace(&mut state.syncs.rule, rule) != rule {
            self.count_durable(state);
        }
    }

    /// Takes note of how far the log is synced: whatever a sync was told before, a truncation may have
    /// come in between.
    fn count_durable(&self, mut state: PartitionStateGuard<'_>) {
        if state.is_cutting {
            // A cut is synced itself, and what follows it is counted when the leader goes on.
            return;
        }
        let (log_end_offset, durable_offset) = {
            let mut log = self.log.lock();
            state.syncs.apply_rule(&mut log);
            (log.log_end_offset(), log.durable_offset())
        };
        let effects = state.on_durable(log_end_offset, durable_offset);
        self.on_unsynced(&mut state, log_end_offset, durable_offset);
        drop(state);
        effects.carry_out();
    }

    /// Waits until this replica counts what was appended (`acks=1` in a durable topic), as one of the
    /// request's partitions.
    pub(crate) fn wait_for_sync(
        &self,
        appended: &PartitionAppendInfo,
        pending: &Arc<PendingAcks>,
        index: usize,
    ) -> CommitWait {
        self.wait(appended, (pending, index), State::is_counted, |state| {
            &mut state.syncs.acks
        })
    }
}
