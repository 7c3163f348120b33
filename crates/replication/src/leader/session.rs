//! What followers say, and what of it counts.

use types::{NodeId, Offset};

use super::LeaderState;
use crate::epochs::reconcile;
use crate::progress::{ReplicationSession, SessionId, SessionPhase};
use crate::{EpochHistory, LeaderOffsets, LogExtent, ReconcileAction};

/// A message that proves nothing about this leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AckError {
    /// The session was replaced by another one, or belongs to another leader epoch.
    #[error("the session was replaced")]
    OtherSession,
    /// The logs are not reconciled yet.
    #[error("the logs are not reconciled yet")]
    NotFollowing,
    /// The node is not assigned to the partition.
    #[error("node {0} is not a replica")]
    NotAReplica(NodeId),
    /// It claims more than the leader has written: the logs have diverged.
    #[error("beyond the log end offset {log_end_offset}")]
    BeyondLogEnd {
        /// The leader's log end offset.
        log_end_offset: Offset,
    },
}

impl LeaderState {
    /// A stream now carries the partition to the follower. What it said on a former session counts no
    /// more, and holds the high watermark back until it has spoken again.
    ///
    /// # Errors
    /// [`AckError::NotAReplica`].
    pub fn on_open(
        &mut self,
        follower: NodeId,
        session: ReplicationSession,
    ) -> Result<(), AckError> {
        self.assert_awake();
        let progress = self.followers.get_mut(&follower);
        progress
            .ok_or(AckError::NotAReplica(follower))?
            .open(session);
        Ok(())
    }

    /// The stream broke, or the partition was closed on it.
    pub fn on_disconnect(&mut self, follower: NodeId, session: SessionId) {
        self.assert_awake();
        if let Some(progress) = self.followers.get_mut(&follower)
            && progress
                .session
                .is_some_and(|current| current.id == session)
        {
            progress.disconnect();
        }
    }

    /// The follower cannot write, and said so on that session. Nothing will come until it follows again, so
    /// it should leave the ISR now rather than when it is late.
    pub fn on_write_failure(&mut self, follower: NodeId, session: SessionId) {
        if let Ok(progress) = self.session(follower, session) {
            progress.cannot_write = true;
            progress.disconnect();
        }
    }

    /// The follower says where its log stands; the leader's own begins at `log_start_offset` and has that
    /// `history`. Returns what makes it a prefix of the leader's, and the new high watermark if it moved,
    /// which it can only once the answer is [`ReconcileAction::Follow`]. In a durable topic a position
    /// acknowledges nothing.
    ///
    /// # Errors
    /// Nothing was counted; the session should be closed.
    pub fn on_position(
        &mut self,
        follower: NodeId,
        session: SessionId,
        position: &LogExtent,
        log_start_offset: Offset,
        history: &dyn EpochHistory,
    ) -> Result<(ReconcileAction, Option<Offset>), AckError> {
        let high_watermark = self.high_watermark;
        let offsets = LeaderOffsets {
            high_watermark,
            log_start_offset,
            producer_expiry_offset: 0,
        };
        let mut answer = reconcile(position, offsets, self.log_end_offset, history);
        let log_end_offset = self.log_end_offset;
        let counts = self.counts_positions();
        let progress = self.session(follower, session)?;
        if let ReconcileAction::Follow { offset, .. } = answer {
            if offset > log_end_offset {
                return Err(AckError::BeyondLogEnd { log_end_offset });
            }
            progress.phase = SessionPhase::Following;
            progress.cannot_write = false;
            progress.last_known_end = Some(offset);
            progress.is_incomplete = offset < high_watermark;
            if counts {
                progress.advance(offset);
            }
            self.successor.take_if(|(node, _)| *node == follower);
        }
        let advanced = self.advance();
        if let ReconcileAction::Follow { offsets, .. } = &mut answer {
            offsets.high_watermark = self.high_watermark;
        }
        Ok((answer, advanced))
    }

    /// The response to a follower whose log ends in a range that no replica can supply, which ends at `end_offset`. `None` if
    /// the logs differ, or if the follower's acknowledgement would commit the range.
    #[must_use]
    pub fn skip(
        &self,
        position: &LogExtent,
        log_start_offset: Offset,
        history: &dyn EpochHistory,
        end_offset: Offset,
    ) -> Option<ReconcileAction> {
        let offsets = LeaderOffsets {
            log_start_offset,
            ..LeaderOffsets::default()
        };
        let answer = reconcile(position, offsets, self.log_end_offset, history);
        let is_prefix = matches!(answer, ReconcileAction::Follow { .. });
        (is_prefix && end_offset <= self.high_watermark)
            .then_some(ReconcileAction::Skip { end_offset })
    }

    /// The follower has written everything below `log_end_offset`; in a durable topic, synced. Returns the new high watermark if it
    /// moved.
    ///
    /// # Errors
    /// The acknowledgement proves nothing about this leader's log, and was not counted.
    pub fn on_ack(
        &mut self,
        follower: NodeId,
        session: SessionId,
        log_end_offset: Offset,
    ) -> Result<Option<Offset>, AckError> {
        let own_end = self.log_end_offset;
        let high_watermark = self.high_watermark;
        let progress = self.session(follower, session)?;
        if progress.phase != SessionPhase::Following {
            return Err(AckError::NotFollowing);
        }
        if log_end_offset > own_end {
            return Err(AckError::BeyondLogEnd {
                log_end_offset: own_end,
            });
        }
        progress.advance(log_end_offset);
        progress.is_incomplete &= log_end_offset < high_watermark;
        Ok(self.advance())
    }

    pub(super) fn session(
        &mut self,
        follower: NodeId,
        session: SessionId,
    ) -> Result<&mut crate::FollowerProgress, AckError> {
        self.assert_awake();
        let progress = self.followers.get_mut(&follower);
        let progress = progress.ok_or(AckError::NotAReplica(follower))?;
        if progress.session.is_none_or(|current| current.id != session) {
            return Err(AckError::OtherSession);
        }
        Ok(progress)
    }
}
