//! Decides whether a follower obeys a truncation. It never gives up committed records for a leader that lacks them,
//! unless their loss was accepted (ADR 40).

use types::{LeaderEpoch, Offset};

use crate::epochs::divergence;
use crate::{EpochHistory, FollowerRejection, LeaderLog, LogExtent};

/// How the end of a follower's log moves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogCut {
    /// Truncates to where the log diverges from the leader's.
    Truncate {
        /// The leader's largest epoch that is not above the follower's last epoch.
        leader_epoch: LeaderEpoch,
        /// Where that epoch ends in the leader's log. Exclusive.
        end_offset: Offset,
    },
    /// Empties the log and restarts it at `offset`.
    StartAt {
        /// The new log start offset.
        offset: Offset,
    },
    /// Continues behind records that the leader lacks.
    Skip {
        /// The new log end offset.
        end_offset: Offset,
    },
}

/// The log of a follower that is told to truncate.
#[derive(Clone, Copy, Debug)]
pub struct FollowerLog {
    /// Its offsets.
    pub extent: LogExtent,
    /// The high watermark that it knows.
    pub high_watermark: Offset,
    /// The last accepted loss that it has been reconciled with.
    pub accepted_loss_epoch: Option<LeaderEpoch>,
    /// Whether it lacks no records.
    pub is_complete: bool,
    /// How far it is synced, if the topic is durable.
    pub durable_offset: Option<Offset>,
}

/// What a follower does when it is told to truncate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TruncationVerdict {
    /// It obeys, because no record that it knows to be committed is lost.
    Obey,
    /// It obeys after it has copied its records to a stray.
    KeepStray {
        /// The first committed offset that the leader lacks.
        from: Offset,
        /// Whether that loss was accepted. Otherwise the leader cannot be replaced any more.
        is_accepted: bool,
    },
    /// It keeps its log.
    Refuse(FollowerRejection),
}

impl FollowerLog {
    /// Judges a cut of this log, whose epochs are `history`. `is_tiered` says that the cut comes with the leader's producers.
    #[must_use]
    pub fn judge(
        &self,
        (cut, is_tiered): (LogCut, bool),
        history: &dyn EpochHistory,
        leader: Option<&LeaderLog>,
    ) -> TruncationVerdict {
        let (from, continues_leader) = match cut {
            LogCut::Truncate {
                leader_epoch,
                end_offset,
            } => {
                let Some(offset) = divergence(leader_epoch, end_offset, &self.extent, history)
                else {
                    return TruncationVerdict::Refuse(FollowerRejection::Diverged);
                };
                (
                    offset,
                    history.end_offset_for_epoch(leader_epoch).0 == leader_epoch,
                )
            }
            // Such records cannot be compared with the leader's, so they are only copied again.
            LogCut::StartAt { .. } if is_tiered || !self.extent.last_epoch.is_known() => (
                leader.map_or(Offset::MAX, |leader| leader.log_end_offset),
                false,
            ),
            LogCut::StartAt { offset } => (offset, false),
            LogCut::Skip { .. } => return TruncationVerdict::Obey,
        };
        let is_committed = from < self.high_watermark;
        let keep = |is_accepted| match is_committed {
            true => TruncationVerdict::KeepStray { from, is_accepted },
            false => TruncationVerdict::Obey,
        };
        let Some(leader) = leader else {
            return keep(false);
        };
        let is_accepted = leader.accepted_loss_epoch > self.accepted_loss_epoch;
        if is_committed && !is_accepted && leader.high_watermark <= from {
            return TruncationVerdict::Refuse(FollowerRejection::HasCommittedRecords);
        }
        if !continues_leader || !self.can_succeed(leader, from) {
            return keep(is_accepted);
        }
        // It would join the ISR, so it must have synced what the leader has.
        TruncationVerdict::Refuse(match self.durable_offset {
            Some(synced) if synced < from => FollowerRejection::Behind,
            _ => FollowerRejection::HasLongerLog,
        })
    }

    /// A lower start offset would bring deleted records back.
    fn can_succeed(&self, leader: &LeaderLog, from: Offset) -> bool {
        leader.yields_from == Some(from)
            && from < self.extent.log_end_offset
            && self.extent.log_start_offset >= leader.log_start_offset
            && self.is_complete
    }
}

#[cfg(test)]
mod tests;
