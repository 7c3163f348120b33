//! The follower's side of a partition. The leader opens the partition on a stream, has the log
//! truncated to a prefix of its own, and pushes records. Only messages of the session that is open
//! in the current leader epoch are accepted.

use bytes::Bytes;
use replication::LeaderLog;
use replication::{
    FollowerAck, FollowerError, FollowerRejection, LeaderOffsets, LogExtent, OpenPartitionError,
    ReplicaRole, SessionId,
};
use storage::IntegrityState;
use storage::{AppendError, Log};
use types::{LeaderEpoch, NodeId, Offset};

use super::{AckRoute, Partition, State, position};

/// Why a follower rejected a message from the leader.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FollowPartitionError {
    /// The sender's leadership is over.
    #[error("the leader epoch is stale; the current one is {current}")]
    Stale { current: LeaderEpoch },
    /// This broker has not heard of that leader epoch yet.
    #[error("the leader epoch is not known here yet")]
    Behind,
    /// The log is being cut for an earlier session, which waits for the disk.
    #[error("the log is being truncated")]
    Busy,
    /// It does not fit the conversation, or the log.
    #[error(transparent)]
    Refused(FollowerError),
    /// The log has records that the leader lacks.
    #[error(transparent)]
    Kept(FollowerRejection),
    /// The bytes are no batches that continue the log.
    #[error("the records do not continue the log: {0}")]
    Malformed(AppendError),
    /// The log cannot be written.
    #[error("the log cannot be written: {0}")]
    Storage(String),
    /// The log is not to be written: its disk has failed or is full, which is known already.
    #[error("the replica is offline")]
    OutOfService,
}

impl FollowPartitionError {
    /// What the leader is told.
    pub(crate) fn reason(&self) -> FollowerRejection {
        match self {
            Self::Stale { current } => FollowerRejection::StaleEpoch { current: *current },
            Self::Kept(reason) => *reason,
            Self::Behind | Self::Busy => FollowerRejection::Behind,
            Self::Refused(_) | Self::Malformed(_) => FollowerRejection::Diverged,
            Self::Storage(_) | Self::OutOfService => FollowerRejection::Storage,
        }
    }
}

impl From<OpenPartitionError> for FollowPartitionError {
    fn from(error: OpenPartitionError) -> Self {
        match error {
            OpenPartitionError::Stale { current } => Self::Stale { current },
            OpenPartitionError::Behind { .. } => Self::Behind,
            OpenPartitionError::Stopped => Self::OutOfService,
        }
    }
}

impl Partition {
    /// The leader of an epoch opens the partition on a stream. Acknowledgements that come with a sync go the
    /// way of `route`, as long as that session is open.
    ///
    /// # Errors
    /// See [`FollowPartitionError`].
    pub(crate) fn open_as_follower(
        &self,
        session: SessionId,
        leader: NodeId,
        leader_epoch: LeaderEpoch,
        route: AckRoute,
    ) -> Result<LogExtent, FollowPartitionError> {
        if self.is_in_full_directory() {
            return Err(FollowPartitionError::OutOfService);
        }
        let mut state = self.state.lock();
        let State {
            replica,
            is_cutting,
            health,
            ..
        } = &mut *state;
        let follower = replica.follower_of(leader, leader_epoch)?;
        if *is_cutting {
            return Err(FollowPartitionError::Busy);
        }
        let log = self.log.lock();
        if log.is_offline() || health.is_unfit {
            // In sync it would be elected, and could not lead.
            return Err(FollowPartitionError::OutOfService);
        }
        follower.on_open(session, leader_epoch)?;
        state.syncs.set_route(route);
        Ok(position(&log))
    }

    /// The log is a prefix of the leader's up to `offset`. Returns what to acknowledge, if that is to be
    /// done now: see [`append_as_follower`](Self::append_as_follower).
    ///
    /// # Errors
    /// See [`FollowPartitionError`].
    pub(crate) fn follow(
        &self,
        session: SessionId,
        offset: Offset,
        offsets: LeaderOffsets,
        leader: Option<LeaderLog>,
    ) -> Result<Option<FollowerAck>, FollowPartitionError> {
        let mut state = self.state.lock();
        state.follower()?;
        let mut log = self.log.lock();
        let log_end_offset = log.log_end_offset();
        state
            .follower()?
            .on_follow(session, offset, log_end_offset)
            .map_err(FollowPartitionError::Refused)?;
        log.limit_producer_expiry_offset();
        let leader = leader.unwrap_or_default();
        log.on_reconciled(leader.accepted_loss_epoch);
        state.replica.on_leader_log(&leader);
        let is_end_unknown = log.state_without_segments() == IntegrityState::EndUnknown;
        state.health.confirmed_at =
            is_end_unknown.then(|| leader.log_end_offset.max(offsets.high_watermark));
        log.set_leader_epochs(leader.epochs);
        state.on_offsets(session, offsets, || self.adopted_start_max(), &mut log)?;
        self.keep_start(&mut state, &log);
        Ok(self.acknowledge(&mut state, &log))
    }

    /// Writes what the leader pushed: whole batches, put one behind the other. They are in the page cache
    /// on return.
    ///
    /// Returns what to acknowledge, if that is to be done now: the log's end, or nothing if the topic is
    /// durable; its acknowledgements go the way that was given when the partition was opened, once the
    /// records are synced.
    ///
    /// # Errors
    /// See [`FollowPartitionError`]. If the disk failed in the middle, some of the batches may be written.
    pub(crate) fn append_as_follower(
        &self,
        session: SessionId,
        base_offset: Offset,
        batches: &[Bytes],
        offsets: LeaderOffsets,
    ) -> Result<Option<FollowerAck>, FollowPartitionError> {
        let len = batches.iter().map(Bytes::len).sum();
        let mut state = self.state.lock();
        state.follower()?;
        let mut log = self.log.lock();
        state
            .follower()?
            .on_append(session, base_offset, log.log_end_offset())
            .map_err(FollowPartitionError::Refused)?;
        if let Err(error) = log.append_pieces_as_follower(batches) {
            state.health.is_unfit |= self.is_unfit_after(&error);
            return Err(append_failure(error));
        }
        self.load.bytes_in.add_len(len);
        self.traffic().on_appended_as_follower(len);
        state.watchers.on_append(len);
        state.on_offsets(session, offsets, || self.adopted_start_max(), &mut log)?;
        self.keep_start(&mut state, &log);
        Ok(self.acknowledge(&mut state, &log))
    }

    /// What is to be acknowledged now; the rest waits for a sync, which is asked for.
    fn acknowledge(&self, state: &mut State, log: &Log) -> Option<FollowerAck> {
        let (log_end_offset, durable_offset) = (log.log_end_offset(), log.durable_offset());
        self.on_unsynced(state, log_end_offset, durable_offset);
        state.acknowledge(log_end_offset, durable_offset)
    }

    /// The leader's high watermark or log start moved.
    ///
    /// # Errors
    /// See [`FollowPartitionError`].
    pub(crate) fn on_leader_offsets(
        &self,
        session: SessionId,
        offsets: LeaderOffsets,
    ) -> Result<(), FollowPartitionError> {
        let mut state = self.state.lock();
        state.follower()?;
        let mut log = self.log.lock();
        state.on_offsets(session, offsets, || self.adopted_start_max(), &mut log)?;
        self.keep_start(&mut state, &log);
        Ok(())
    }

    /// The stream broke, or the leader closed the partition on it.
    pub(crate) fn close_as_follower(&self, session: SessionId) {
        if let Some(follower) = self.state.lock().replica.following_mut() {
            follower.on_close(session);
        }
    }
}

impl State {
    /// The follower, while its log is free.
    pub(super) fn follower(
        &mut self,
    ) -> Result<&mut replication::FollowerState, FollowPartitionError> {
        if self.is_cutting {
            return Err(FollowPartitionError::Busy);
        }
        let current = self.replica.leader_epoch();
        match self.replica.role() {
            ReplicaRole::Follower(_) | ReplicaRole::Leader(_) => {}
            ReplicaRole::Stopped(_) => return Err(FollowPartitionError::OutOfService),
        }
        let follower = self.replica.following_mut();
        follower.ok_or(FollowPartitionError::Stale { current })
    }

    /// Takes over the leader's offsets as far as this log reaches, and wakes consumers that read here.
    fn on_offsets(
        &mut self,
        session: SessionId,
        offsets: LeaderOffsets,
        start_max: impl FnOnce() -> Offset,
        log: &mut Log,
    ) -> Result<(), FollowPartitionError> {
        self.follower()?;
        let log_end_offset = log.log_end_offset();
        let replica = &mut self.replica;
        let (start, moved) = replica
            .on_offsets(session, offsets, log_end_offset)
            .map_err(FollowPartitionError::Refused)?;
        if let Some(moved) = moved {
            let bytes = self.watchers.on_readable(moved.is_everything);
            (self.stable_watchers).on_high_watermark_of(log, moved.high_watermark, bytes);
        }
        if self
            .health
            .confirmed_at
            .take_if(|end| log_end_offset >= *end)
            .is_some()
        {
            log.confirm_end();
        }
        log.raise_producer_expiry_offset(offsets.producer_expiry_offset);
        self.leader_start = start;
        if start > log.log_start_offset() {
            let start = start.min(start_max());
            log.increment_log_start(start).map_err(storage_failure)?;
        }
        self.replica.on_log_start(log.log_start_offset());
        Ok(())
    }
}

#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
pub(super) fn storage_failure(error: storage::Error) -> FollowPartitionError {
    FollowPartitionError::Storage(error.to_string())
}

fn append_failure(error: AppendError) -> FollowPartitionError {
    match error {
        AppendError::Storage(error) => storage_failure(error),
        other => FollowPartitionError::Malformed(other),
    }
}
