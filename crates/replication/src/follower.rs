//! The follower's side of replication: which leader's records it accepts, and where it truncates
//! its log first.

use types::{LeaderEpoch, NodeId, Offset};

use crate::epochs::divergence;
use crate::progress::{SessionId, SessionPhase};
use crate::{EpochHistory, LogExtent};

/// Why a follower does not let a leader open the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenPartitionError {
    /// The leader's epoch is older than the follower's.
    #[error("fenced by leader epoch {current}")]
    Stale {
        /// The epoch that this replica knows.
        current: LeaderEpoch,
    },
    /// The follower's metadata has not reached the leader's epoch yet.
    #[error("the latest known leader epoch is {current}")]
    Behind {
        /// The epoch that this replica knows.
        current: LeaderEpoch,
    },
    /// The replica is stopped.
    #[error("the replica is offline")]
    Stopped,
}

/// Why a follower rejects a message. The leader then reopens the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FollowerError {
    /// Another session has taken over, or another leader epoch has begun.
    #[error("the session was replaced")]
    OtherSession,
    /// The message is not valid in the session's current phase.
    #[error("unexpected message in the current state")]
    OutOfTurn,
    /// The records do not start at the log end offset.
    #[error("the log ends at {log_end_offset}")]
    NotAtLogEnd {
        /// Exclusive end of this replica's log.
        log_end_offset: Offset,
    },
    /// The leader named an epoch that this log does not lead up to.
    #[error("leader epoch {0} is not known here")]
    UnknownEpoch(LeaderEpoch),
}

/// Where a follower must truncate its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TruncationPoint {
    /// The new log end offset. Epochs that start at or after it are removed too, even if no record
    /// is.
    pub offset: Offset,
    /// Whether records below this replica's high watermark are removed.
    pub is_below_high_watermark: bool,
}

/// The state of a follower in one leader epoch. The partition's lock protects it.
#[derive(Clone, Debug)]
pub struct FollowerState {
    leader_epoch: LeaderEpoch,
    leader: Option<NodeId>,
    high_watermark: Offset,
    session: Option<SessionId>,
    phase: SessionPhase,
    /// The highest offset acknowledged in this session.
    acknowledged: Option<Offset>,
}

impl FollowerState {
    /// Begins an epoch. The log stays as it is until that epoch's leader says where it parts from its
    /// own: a high watermark that was heard of proves too little (KIP-101).
    #[must_use]
    pub const fn new(
        leader_epoch: LeaderEpoch,
        leader: Option<NodeId>,
        high_watermark: Offset,
    ) -> Self {
        Self {
            leader_epoch,
            leader,
            high_watermark,
            session: None,
            phase: SessionPhase::Disconnected,
            acknowledged: None,
        }
    }

    /// The leader of `leader_epoch` opens the partition on a stream. It replaces whatever session there
    /// was. The answer is the replica's position.
    ///
    /// # Errors
    /// See [`OpenPartitionError`]; the session that was there goes on.
    pub fn on_open(
        &mut self,
        session: SessionId,
        leader_epoch: LeaderEpoch,
    ) -> Result<(), OpenPartitionError> {
        let current = self.leader_epoch;
        if leader_epoch > current {
            return Err(OpenPartitionError::Behind { current });
        }
        if leader_epoch < current {
            return Err(OpenPartitionError::Stale { current });
        }
        self.session = Some(session);
        self.phase = SessionPhase::Reconciling;
        self.acknowledged = None;
        Ok(())
    }

    /// The leader's log parts from this one at the end of an epoch. Says where to cut; the answer, once
    /// that is done, is the replica's position.
    ///
    /// # Errors
    /// See [`FollowerError`]; nothing is to be cut.
    pub fn on_truncate(
        &mut self,
        session: SessionId,
        leader_epoch: LeaderEpoch,
        end_offset: Offset,
        position: &LogExtent,
        history: &dyn EpochHistory,
    ) -> Result<TruncationPoint, FollowerError> {
        self.expect(session, SessionPhase::Reconciling)?;
        let offset = divergence(leader_epoch, end_offset, position, history);
        Ok(self.cut(offset.ok_or(FollowerError::UnknownEpoch(leader_epoch))?))
    }

    /// The leader lacks the records at which this log ends.
    ///
    /// # Errors
    /// See [`FollowerError`]; nothing is to be skipped.
    pub fn on_skip(&self, session: SessionId) -> Result<(), FollowerError> {
        self.expect(session, SessionPhase::Reconciling)
    }

    /// The leader's log begins beyond this one: everything goes, and the log begins at `offset`.
    ///
    /// # Errors
    /// See [`FollowerError`]; nothing is to be cut.
    pub fn on_start_at(
        &mut self,
        session: SessionId,
        offset: Offset,
    ) -> Result<TruncationPoint, FollowerError> {
        self.expect(session, SessionPhase::Reconciling)?;
        let truncation = self.cut(offset);
        self.high_watermark = offset;
        Ok(truncation)
    }

    /// The log ends lower than the cut was to leave it: a batch reached beyond, or the disk failed half-way. What is
    /// gone is no longer known to be committed here, until it has come again.
    pub fn on_cut_short(&mut self, log_end_offset: Offset) {
        self.high_watermark = self.high_watermark.min(log_end_offset);
    }

    /// The log is a prefix of the leader's: its records follow from `offset` on.
    ///
    /// # Errors
    /// See [`FollowerError`].
    pub fn on_follow(
        &mut self,
        session: SessionId,
        offset: Offset,
        log_end_offset: Offset,
    ) -> Result<(), FollowerError> {
        self.expect(session, SessionPhase::Reconciling)?;
        if offset != log_end_offset {
            return Err(FollowerError::NotAtLogEnd { log_end_offset });
        }
        self.phase = SessionPhase::Following;
        Ok(())
    }

    /// Records arrive that begin at `base_offset`; they may be written if this returns `Ok`.
    ///
    /// # Errors
    /// See [`FollowerError`]; nothing is to be written.
    pub fn on_append(
        &self,
        session: SessionId,
        base_offset: Offset,
        log_end_offset: Offset,
    ) -> Result<(), FollowerError> {
        self.expect(session, SessionPhase::Following)?;
        if base_offset != log_end_offset {
            return Err(FollowerError::NotAtLogEnd { log_end_offset });
        }
        Ok(())
    }

    /// What is to be acknowledged now, if that is more than was acknowledged before, and on which session.
    /// For a durable topic `durable_offset` says how far this log is synced: nothing beyond counts.
    ///
    /// To be asked after each append, and after each sync of a durable topic.
    pub fn acknowledge(
        &mut self,
        log_end_offset: Offset,
        durable_offset: Option<Offset>,
    ) -> Option<(SessionId, Offset)> {
        let session = self
            .session
            .filter(|_| self.phase == SessionPhase::Following)?;
        let offset = match durable_offset {
            Some(durable_offset) => durable_offset.min(log_end_offset),
            None => log_end_offset,
        };
        if self.acknowledged >= Some(offset) {
            return None;
        }
        self.acknowledged = Some(offset);
        Some((session, offset))
    }

    /// What was acknowledged last, and on which session: to be said again with something that is news.
    #[must_use]
    pub fn last_acknowledged(&self) -> Option<(SessionId, Offset)> {
        let session = self
            .session
            .filter(|_| self.phase == SessionPhase::Following)?;
        Some((session, self.acknowledged?))
    }

    /// The leader's high watermark, as far as this log reaches. Returns this replica's own if it moved.
    ///
    /// # Errors
    /// See [`FollowerError`].
    pub fn on_high_watermark(
        &mut self,
        session: SessionId,
        high_watermark: Offset,
        log_end_offset: Offset,
    ) -> Result<Option<Offset>, FollowerError> {
        self.expect(session, SessionPhase::Following)?;
        let known = high_watermark.min(log_end_offset);
        if known <= self.high_watermark {
            return Ok(None);
        }
        self.high_watermark = known;
        Ok(Some(known))
    }

    /// The stream broke, or the leader closed the partition on it.
    pub fn on_close(&mut self, session: SessionId) {
        if self.session == Some(session) {
            self.session = None;
            self.phase = SessionPhase::Disconnected;
        }
    }

    /// What this replica knows of the high watermark: consumers may read below it here (KIP-392).
    #[must_use]
    pub const fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// The epoch it follows.
    #[must_use]
    pub const fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// Whom it follows; `None` while there is no leader.
    #[must_use]
    pub const fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// The session on which its leader's word counts, if there is one.
    #[must_use]
    pub const fn session(&self) -> Option<SessionId> {
        self.session
    }

    /// How far the conversation with the leader is.
    #[must_use]
    pub const fn phase(&self) -> SessionPhase {
        self.phase
    }

    /// The leader changed nothing but the ISR, or the partition lost its leader in the same epoch.
    pub const fn on_leader(&mut self, leader: Option<NodeId>) {
        self.leader = leader;
    }

    fn cut(&mut self, offset: Offset) -> TruncationPoint {
        let is_below_high_watermark = offset < self.high_watermark;
        self.high_watermark = self.high_watermark.min(offset);
        TruncationPoint {
            offset,
            is_below_high_watermark,
        }
    }

    fn expect(&self, session: SessionId, phase: SessionPhase) -> Result<(), FollowerError> {
        if self.session != Some(session) {
            return Err(FollowerError::OtherSession);
        }
        if self.phase != phase {
            return Err(FollowerError::OutOfTurn);
        }
        Ok(())
    }
}

#[cfg(test)]
pub(crate) mod tests;
