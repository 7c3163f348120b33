//! Moves the end of a follower's log as its leader says, unless [that would lose records](FollowerLog::judge).
//!
//! A truncation waits for the disk half a dozen times, and may take seconds on a slow one.
//! Meanwhile only the log is locked, not the partition, so a request gets a response at once, if
//! only an error.
//!
//! ```text
//!  lock: decide, mark as truncating ─► (log alone) truncate, sync ─► lock: high watermark, unmark
//! ```

use std::ops::Range;

use parking_lot::MutexGuard;
use replication::{FollowerLog, LeaderLog, LogCut, LogExtent, SessionId, TruncationVerdict};
use storage::{Log, ReplicaDuty};
use types::Offset;

use super::follower::{FollowPartitionError, storage_failure};
use super::state_lock::PartitionStateGuard;
use super::{History, Partition, State, position};

/// Committed offsets that the leader lacks, and whether their loss was accepted.
type LostRecords = (Range<Offset>, bool);

/// Ends the mark, however the cut ends. To be dropped without the log's lock.
struct Mark<'a>(&'a Partition);

impl Drop for Mark<'_> {
    fn drop(&mut self) {
        self.0.state.lock().is_cutting = false;
    }
}

impl State {
    /// Of what is left of the log, so much is known to be committed. It begins there, as far as that is known.
    fn on_cut(&mut self, high_watermark: Offset, log_start_offset: Offset) {
        self.replica.on_cut(high_watermark);
        self.kept_start.on_cut(log_start_offset);
        self.leader_start = 0;
    }
}

impl Partition {
    /// Carries out the leader's cut, in a tiered partition with its `producers`. Waits for the disk.
    ///
    /// # Errors
    /// See [`FollowPartitionError`].
    pub(crate) fn cut_as_follower(
        &self,
        session: SessionId,
        (cut, producers): (LogCut, Option<&[u8]>),
        leader: Option<LeaderLog>,
    ) -> Result<LogExtent, FollowPartitionError> {
        let mut state = self.state.lock();
        state.follower()?;
        let log = self.log.lock();
        let own = FollowerLog {
            extent: position(&log),
            high_watermark: state.replica.high_watermark(),
            accepted_loss_epoch: log.accepted_loss_epoch(),
            is_complete: log.integrity().allows(ReplicaDuty::CountAsComplete),
            durable_offset: state.syncs.counted(log.durable_offset()),
        };
        let lost = match own.judge((cut, producers.is_some()), &History(&log), leader.as_ref()) {
            TruncationVerdict::Obey => None,
            TruncationVerdict::KeepStray { from, is_accepted } => Some((
                from.max(own.extent.log_start_offset)..own.high_watermark,
                is_accepted,
            )),
            TruncationVerdict::Refuse(reason) => return Err(FollowPartitionError::Kept(reason)),
        };
        let refused = FollowPartitionError::Refused;
        match cut {
            LogCut::Truncate {
                leader_epoch,
                end_offset,
            } => {
                // No client may read beyond what will be left, should another leader epoch begin meanwhile.
                let offset = (state.replica)
                    .on_truncate(
                        session,
                        (leader_epoch, end_offset),
                        &own.extent,
                        &History(&log),
                    )
                    .map_err(refused)?
                    .offset;
                let high_watermark = state.replica.high_watermark();
                self.cut(state, log, (own.high_watermark, high_watermark), |log| {
                    self.before_truncation(log, offset, lost)?;
                    log.truncate_to(offset)
                        .inspect_err(|_| self.on_failed_read())
                })
            }
            LogCut::StartAt { offset } => {
                state
                    .follower()?
                    .on_start_at(session, offset)
                    .map_err(refused)?;
                let extent = self.cut(state, log, (own.high_watermark, offset), |log| {
                    self.start_at(log, offset, producers, lost)
                })?;
                if producers.is_some() {
                    self.state.lock().kept_start.on_tiered_start(offset);
                }
                Ok(extent)
            }
            LogCut::Skip { end_offset } => {
                state.follower()?.on_skip(session).map_err(refused)?;
                self.shared.failed_partitions.add(self.key());
                tracing::warn!(partition = %self.topic_partition, from = own.extent.log_end_offset, to = end_offset, "continuing behind records that the leader lacks");
                self.cut(
                    state,
                    log,
                    (own.high_watermark, own.high_watermark),
                    |log| {
                        log.set_leader_epochs(leader.unwrap_or_default().epochs);
                        log.skip_damaged(end_offset)
                    },
                )
            }
        }
    }

    /// Reports that the records from `offset` on are about to be removed, and keeps the committed ones that are `lost` by that.
    fn before_truncation(
        &self,
        log: &mut Log,
        offset: Offset,
        lost: Option<LostRecords>,
    ) -> Result<(), storage::Error> {
        let (partition, end) = (&self.topic_partition, log.log_end_offset());
        let event = events::EventCode::LogTruncated;
        let is_loss = lost.is_some();
        if let Some((offsets, is_accepted)) = lost {
            log.keep_discarded(offsets, is_accepted)?;
            tracing::error!(
            %partition, from = end, to = offset, %event,
            "records below the high watermark were truncated"
            );
        } else if offset < end {
            tracing::info!(
            %partition, from = end, to = offset, %event, "truncated the log to match the leader"
            );
        }
        if offset < end {
            self.shared.events.record(crate::local_events::truncated(
                partition, end, offset, is_loss,
            ));
        }
        Ok(())
    }

    /// Drops everything and begins at `offset`.
    fn start_at(
        &self,
        log: &mut Log,
        offset: Offset,
        producers: Option<&[u8]>,
        lost: Option<LostRecords>,
    ) -> Result<(), storage::Error> {
        let (partition, end) = (&self.topic_partition, log.log_end_offset());
        let Some(producers) = producers else {
            tracing::info!(
            %partition, from = end, to = offset,
            "truncated the whole log; it now starts at the leader's log start offset"
            );
            self.before_truncation(log, offset, lost)?;
            return log.truncate_fully_and_start_at(offset);
        };
        if (log.log_start_offset(), end) != (offset, offset) {
            tracing::info!(
            %partition, from = end, to = offset,
            "the log starts again with the leader's producers; older records are in the bucket"
            );
        }
        if lost.is_some() {
            self.before_truncation(log, offset, lost)?;
        }
        log.start_at_with_producers(offset, producers)
    }

    /// Cuts with the log's lock alone. `high_watermark` is that of the log that is left, as far as it reaches. After a
    /// failure, the `former` one holds for what remains.
    pub(super) fn cut(
        &self,
        mut state: PartitionStateGuard<'_>,
        log: MutexGuard<'_, Log>,
        (former, high_watermark): (Offset, Offset),
        cut: impl FnOnce(&mut Log) -> Result<(), storage::Error>,
    ) -> Result<LogExtent, FollowPartitionError> {
        state.is_cutting = true;
        drop(state);
        let mark = Mark(self);
        let (result, end) = {
            // Given back before the mark ends, also in a panic.
            let mut log = log;
            let result = cut(&mut log).map(|()| position(&log));
            // After a cut that failed half-way, opening the log again finds that much of it at least.
            let end = match log.is_offline() {
                true => log.recovery_point(),
                false => log.log_end_offset(),
            };
            log.recall_markers(high_watermark.min(end));
            (result, end)
        };
        let result = result
            .inspect_err(|error| self.shared.disk_space.on_failed_write(error))
            .map_err(storage_failure);
        let known = if result.is_ok() {
            high_watermark
        } else {
            former
        };
        let start = result.as_ref().map_or(0, |left| left.log_start_offset);
        self.state.lock().on_cut(known.min(end), start);
        drop(mark);
        result
    }

    /// The state, once no thread cuts the log. May wait for the disk.
    pub(super) fn state_after_cut(&self) -> PartitionStateGuard<'_> {
        loop {
            let state = self.state.lock();
            if !state.is_cutting {
                return state;
            }
            drop(state);
            // It is given back when the cut is done.
            drop(self.log.lock());
        }
    }
}
