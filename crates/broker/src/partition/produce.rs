//! Appends as the leader: the batches of producers, and those of the coordinators, which are valid
//! only while this broker has led without a break.
//!
//! ```text
//!  listen       ─► notified of each high watermark ─► notified once when the leadership ends
//!  check_append ─► append_own: one batch, only within the same leadership
//! ```

use std::sync::Arc;

use bytes::Bytes;
use protocol::records::{
    AcceptedBatch, Batch, BatchHeader, BatchValidationError, CompressionLevels, patched_prefix,
    validate_for_append,
};
use replication::ReplicaRole;
use storage::{AppendError, AppendOrigin, ValidatedBatch};
use types::{LeaderEpoch, Offset, TimestampMs};

use super::fetch::PartitionAccessError;
use super::tail::CachedAppend;
use super::transaction::VerificationGuard;
use super::waits::{AckOutcome, AckQueue, AckWait, HighWatermarkListener, PendingAcks};
use super::{Partition, PendingWakeups, State};

/// Why nothing was appended.
#[derive(Debug)]
pub(crate) enum PartitionAppendError {
    /// This broker does not lead the partition.
    NotLeader,
    /// The replica's log directory has failed.
    Stopped,
    /// `acks=all` needs more replicas in sync than there are.
    TooFewInSync,
    /// The batch is part of a transaction, and the request has no transactional id that the client may use.
    Transactional,
    /// The topic has `raudal.mirror.source`, so only a mirror may append.
    Mirrored,
    /// The batch failed validation.
    Invalid(BatchValidationError),
    /// The log rejected the batch.
    Log {
        error: AppendError,
        log_start_offset: Offset,
    },
}

impl From<PartitionAccessError> for PartitionAppendError {
    fn from(denied: PartitionAccessError) -> Self {
        match denied {
            PartitionAccessError::Stopped => Self::Stopped,
            _ => Self::NotLeader,
        }
    }
}

/// The result of an append. Kafka: `LogAppendInfo`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PartitionAppendInfo {
    pub(crate) base_offset: Offset,
    /// End (exclusive) of what was appended: the high watermark that commits it.
    pub(crate) end_offset: Offset,
    /// -1 unless the topic's timestamps are append times.
    pub(crate) log_append_time: TimestampMs,
    pub(crate) log_start_offset: Offset,
    /// The epoch it was appended in.
    pub(crate) leader_epoch: LeaderEpoch,
    /// Whether it is on every in-sync replica already.
    pub(crate) is_committed: bool,
    /// Whether it satisfies `acks=1`. A durable topic needs [`Partition::wait_for_sync`] first.
    pub(crate) is_counted: bool,
    /// Whether the log did not know the producer before.
    pub(crate) is_new_producer: bool,
}

/// Whether a wait for the high watermark is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CommitWait {
    /// The wait is queued; its outcome comes through [`PendingAcks`].
    Pending,
    /// No wait is needed.
    Over(AckOutcome),
}

impl Partition {
    /// Appends a producer's record set. `needs_all` refuses while too few replicas are in sync. Transactional records
    /// need a `guard`.
    ///
    /// The bytes are in the page cache on return; whether they are on the in-sync replicas says
    /// [`PartitionAppendInfo::is_committed`], else [`Partition::wait_for_commit`]. What a durable topic makes of
    /// `acks=1` says [`PartitionAppendInfo::is_counted`].
    ///
    /// # Errors
    /// See [`PartitionAppendError`]; nothing was appended.
    pub(crate) fn append(
        &self,
        guard: Option<VerificationGuard>,
        records: &Bytes,
        needs_all: bool,
        is_zstd_allowed: bool,
        now_ms: TimestampMs,
    ) -> Result<PartitionAppendInfo, PartitionAppendError> {
        let mut rules = self.settings.load().rules(is_zstd_allowed, now_ms);
        // This thread serves other clients too, and a follower gets here before it rejects the batch. Custom levels are
        // for the compressor threads.
        rules.compression_levels = CompressionLevels::DEFAULT;
        self.append_validated(guard, validate_for_append(records, &rules), needs_all)
    }

    /// As [`Partition::append`], with the result of a validation that has run elsewhere.
    ///
    /// # Errors
    /// See [`PartitionAppendError`]; nothing was appended.
    pub(crate) fn append_validated(
        &self,
        guard: Option<VerificationGuard>,
        validated: Result<AcceptedBatch, BatchValidationError>,
        needs_all: bool,
    ) -> Result<PartitionAppendInfo, PartitionAppendError> {
        let validated = validated
            .map_err(|invalid| self.refuse(needs_all, PartitionAppendError::Invalid(invalid)))?;
        let guard = match (validated.batch.header.is_transactional(), guard) {
            (false, _) => VerificationGuard::UNASKED,
            (true, Some(guard)) => guard,
            (true, None) => return Err(self.refuse(needs_all, PartitionAppendError::Transactional)),
        };
        let batch =
            ValidatedBatch::from(validated).with_origin(AppendOrigin::Producer(guard.admission));
        self.append_batch(&batch, needs_all, guard.elected_epoch)
    }

    /// The error for a batch that failed validation. A broker that does not lead the partition may have judged by old
    /// settings or a wrong clock: it answers `NotLeader`, and the producer asks the leader instead of giving up.
    fn refuse(&self, needs_all: bool, failure: PartitionAppendError) -> PartitionAppendError {
        match self.state.lock().replica.role() {
            ReplicaRole::Leader(leading) if needs_all && leading.leader.is_below_min_isr() => {
                PartitionAppendError::TooFewInSync
            }
            ReplicaRole::Leader(_) => failure,
            ReplicaRole::Follower(_) => PartitionAppendError::NotLeader,
            ReplicaRole::Stopped(_) => PartitionAppendError::Stopped,
        }
    }

    /// Appends a batch that needs no further check; if `elected_epoch` is known, only where this broker has led without
    /// a break since that epoch.
    pub(super) fn append_batch(
        &self,
        batch: &ValidatedBatch,
        needs_all: bool,
        elected_epoch: LeaderEpoch,
    ) -> Result<PartitionAppendInfo, PartitionAppendError> {
        let mut state = self.state.lock();
        if state.health.is_suspended {
            return Err(PartitionAppendError::Stopped);
        }
        let leading = match state.replica.role() {
            ReplicaRole::Leader(leading) => leading,
            ReplicaRole::Follower(_) => return Err(PartitionAppendError::NotLeader),
            ReplicaRole::Stopped(_) => return Err(PartitionAppendError::Stopped),
        };
        let leader_epoch = leading.leader.leader_epoch();
        let is_mirrored = self.is_mirrored();
        if is_mirrored && !batch.header().is_control() {
            return Err(PartitionAppendError::Mirrored);
        }
        if elected_epoch.is_known() && elected_epoch != leading.since() {
            return Err(PartitionAppendError::NotLeader);
        }
        if needs_all && leading.leader.is_below_min_isr() {
            return Err(PartitionAppendError::TooFewInSync);
        }
        if !needs_all && leader_epoch < state.early_acks.from_epoch {
            return Err(PartitionAppendError::NotLeader);
        }
        let (info, log_end_offset, durable_offset) = {
            let mut log = self.log.lock();
            // A marker that ends nothing must not move a mirror's log end. It still waits for the high watermark,
            // because it may be the retry of one that is not committed yet.
            if is_mirrored && !log.has_open_transaction(batch.header().producer_id) {
                return Ok(self.info_at_end(&state, &log, leader_epoch));
            }
            let info = match log.append_as_leader(std::slice::from_ref(batch), leader_epoch) {
                Ok(info) => info,
                Err(error) => {
                    state.health.is_unfit |= self.is_unfit_after(&error);
                    return Err(PartitionAppendError::Log {
                        error,
                        log_start_offset: self.visible_start(log.log_start_offset()),
                    });
                }
            };
            (info, log.log_end_offset(), log.durable_offset())
        };
        let mut wakes = PendingWakeups::new();
        // Followers are given what is written, never what may yet fail.
        let is_new = !info.duplicate;
        let moved = state.replica.on_append(log_end_offset, is_new, &mut wakes);
        if is_new {
            let header = BatchHeader {
                base_offset: info.base_offset,
                ..*batch.header()
            };
            state.keep_for_followers(info.base_offset, &header, batch.bytes(), leader_epoch);
            state.watchers.on_append(batch.bytes().len());
        }
        let effects = state.effects(moved, wakes);
        let end_offset = info.last_offset + 1;
        if !needs_all {
            state.early_acks.end_offset = log_end_offset;
        }
        let is_committed = end_offset <= state.replica.high_watermark();
        let is_counted = state.is_counted(end_offset);
        self.on_unsynced(&mut state, log_end_offset, durable_offset);
        drop(state);
        effects.carry_out();
        if is_new {
            self.load.bytes_in.add_len(batch.bytes().len());
            let record_count = batch.header().record_count;
            self.traffic()
                .on_appended(record_count, batch.bytes().len());
        }
        Ok(PartitionAppendInfo {
            base_offset: info.base_offset,
            end_offset,
            log_append_time: info.log_append_time,
            log_start_offset: self.visible_start(info.log_start_offset),
            leader_epoch,
            is_committed,
            is_counted,
            is_new_producer: info.is_new_producer,
        })
    }

    /// The broker has to know of a disk without room, and of a log that cannot be written although there is room.
    /// Returns whether it is the latter.
    pub(super) fn is_unfit_after(&self, error: &AppendError) -> bool {
        let AppendError::Storage(error) = error else {
            return false;
        };
        self.shared.disk_space.on_failed_write(error);
        if error.is_disk_full() {
            return false;
        }
        self.shared.failed_partitions.add(self.key());
        true
    }

    /// Whether `acks=1` waits for the high watermark. Through the bucket, followers are half a second behind, which every
    /// leader change would discard. Below `min.insync.replicas`, the high watermark does not move.
    pub(crate) fn commits_acks_one(&self) -> bool {
        self.settings.load().config.remote.replication_enable && {
            let state = self.state.lock();
            let leading = state.replica.leading();
            !leading.is_some_and(|leading| leading.leader.is_below_min_isr())
        }
    }

    /// Waits until what was appended is on every in-sync replica, as one of the request's partitions.
    pub(crate) fn wait_for_commit(
        &self,
        appended: &PartitionAppendInfo,
        pending: &Arc<PendingAcks>,
        index: usize,
    ) -> CommitWait {
        let is_committed = |state: &State, end| end <= state.replica.high_watermark();
        self.wait(appended, (pending, index), is_committed, |state| {
            &mut state.acks
        })
    }

    /// Waits in that queue for the end of what was appended, unless that is acknowledged already or never will be.
    pub(super) fn wait(
        &self,
        appended: &PartitionAppendInfo,
        (pending, index): (&Arc<PendingAcks>, usize),
        is_acknowledged: impl FnOnce(&State, Offset) -> bool,
        queue: impl FnOnce(&mut State) -> &mut AckQueue,
    ) -> CommitWait {
        let mut state = self.state.lock();
        let leading = state.replica.leading();
        if leading.is_none_or(|leading| appended.leader_epoch < leading.since()) {
            return CommitWait::Over(AckOutcome::NotLeader);
        }
        if is_acknowledged(&state, appended.end_offset) {
            return CommitWait::Over(AckOutcome::Committed);
        }
        queue(&mut state).push(AckWait {
            required_offset: appended.end_offset,
            pending: Arc::clone(pending),
            index,
        });
        CommitWait::Pending
    }
}

impl State {
    /// A batch was appended at the offsets in `header`: the followers that follow closely need no read for it. Their
    /// logs end at `previous_end`, which is below the batch if a mirror has left a gap.
    pub(super) fn keep_for_followers(
        &mut self,
        previous_end: Offset,
        header: &BatchHeader,
        bytes: &Bytes,
        leader_epoch: LeaderEpoch,
    ) {
        let Some(leading) = self.replica.leading() else {
            return;
        };
        let end_offset = header.next_offset();
        self.tail.on_append(bytes.len(), end_offset);
        if !leading.is_followed() {
            self.tail.clear();
            return;
        }
        let prefix = patched_prefix(header, header.base_offset, leader_epoch);
        self.tail
            .keep(CachedAppend::new(previous_end..end_offset, &prefix, bytes));
    }
}

/// The log's offsets when a listener was registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ListenerStartOffsets {
    pub(crate) log_end_offset: Offset,
    pub(crate) high_watermark: Offset,
}

/// Why an append would be refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AppendPrecheckError {
    /// This broker has not led the partition without a break since that epoch.
    NotLeader,
    /// Fewer replicas are in sync than an append to all of them needs.
    TooFewInSync,
    /// The disk is full.
    DiskFull,
}

impl Partition {
    /// Registers the listener until the leadership that began at `elected_epoch` ends. It replaces any earlier listener.
    ///
    /// # Errors
    /// [`PartitionAccessError`]: it does not lead, or began later.
    pub(crate) fn listen(
        &self,
        elected_epoch: LeaderEpoch,
        listener: Arc<dyn HighWatermarkListener>,
    ) -> Result<ListenerStartOffsets, PartitionAccessError> {
        let mut state = self.state.lock();
        let leading = state.replica.leading();
        let leading = leading.filter(|it| it.since() == elected_epoch);
        let log_end_offset = leading
            .ok_or(PartitionAccessError::NotLeader)?
            .leader
            .log_end_offset();
        state.listener = Some(listener);
        Ok(ListenerStartOffsets {
            log_end_offset,
            high_watermark: state.replica.high_watermark(),
        })
    }

    /// The epoch since which this broker leads the partition without a break, if it does.
    pub(crate) fn elected_epoch(&self) -> Option<LeaderEpoch> {
        let state = self.state.lock();
        state.replica.leading().map(|it| it.since())
    }

    /// Whether an append to all in-sync replicas would be taken now.
    ///
    /// # Errors
    /// Why not.
    pub(crate) fn check_append(
        &self,
        elected_epoch: LeaderEpoch,
    ) -> Result<(), AppendPrecheckError> {
        if self.is_in_full_directory() {
            return Err(AppendPrecheckError::DiskFull);
        }
        let state = self.state.lock();
        let Some(leading) = state.replica.leading() else {
            return Err(AppendPrecheckError::NotLeader);
        };
        if leading.since() != elected_epoch || state.health.is_suspended {
            return Err(AppendPrecheckError::NotLeader);
        }
        if leading.leader.is_below_min_isr() {
            return Err(AppendPrecheckError::TooFewInSync);
        }
        Ok(())
    }

    /// Appends a batch of the broker's own, for all in-sync replicas, if it has led without a break since that
    /// epoch. The topic's limits for producers do not apply.
    ///
    /// The bytes are in the page cache on return; [`HighWatermarkListener::on_high_watermark`] says when they are on
    /// the in-sync replicas, and may say so before this returns.
    ///
    /// # Errors
    /// See [`PartitionAppendError`]; nothing was appended.
    pub(crate) fn append_own(
        &self,
        batch: Batch,
        elected_epoch: LeaderEpoch,
    ) -> Result<PartitionAppendInfo, PartitionAppendError> {
        self.append_from(AppendOrigin::default(), batch, elected_epoch)
    }

    pub(super) fn append_from(
        &self,
        origin: AppendOrigin,
        batch: Batch,
        elected_epoch: LeaderEpoch,
    ) -> Result<PartitionAppendInfo, PartitionAppendError> {
        let validated = AcceptedBatch {
            batch,
            log_append_time_ms: None,
        };
        self.append_batch(
            &ValidatedBatch::from(validated).with_origin(origin),
            true,
            elected_epoch,
        )
    }
}
