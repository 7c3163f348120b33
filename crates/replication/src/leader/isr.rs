//! Shrinks and expands the ISR: the leader's proposals to the controller, and their outcomes.
//!
//! ```text
//!  propose ──▶ controller ──▶ Committed    the new ISR counts
//!     │                  ├──▶ NotApplied   forgotten: the old ISR counts
//!     │                  └──▶ Unknown      may have been applied: both count until newer metadata or a
//!     ▼                                    retry of the same proposal tells
//!  both ISRs count for the high watermark
//! ```

use std::time::Duration;

use types::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionEpoch};

use super::LeaderState;
use crate::{FollowerProgress, SessionPhase};

/// How long a follower may be behind before it leaves the ISR.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsrLimits {
    /// The longest time without catching up with the leader (`replica.lag.time.max.ms`).
    pub lag_max: Duration,
    /// The same limit while no stream carries the partition to the follower. It is usually shorter,
    /// because the follower cannot catch up. It never takes the ISR below `min.insync.replicas`.
    pub disconnected_max: Duration,
}

/// An ISR change that the leader requests, like Kafka's `AlterPartition`: a compare-and-set on the
/// partition epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IsrProposal {
    /// The leader epoch of the sender.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch that the proposal is based on.
    pub partition_epoch: PartitionEpoch,
    /// The new ISR in assignment order, with the broker epoch of each member's session
    /// ([`BrokerEpoch::NONE`] for the leader and for members without a session).
    pub isr: Vec<(NodeId, BrokerEpoch)>,
    /// Replicas that are left out because they lack committed records. They must not be elected
    /// either.
    pub incomplete: Vec<NodeId>,
}

/// The outcome of a proposal that was not confirmed. Only a definite rejection lets the leader
/// forget it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IsrProposalFailure {
    /// It certainly has not been applied and never will be.
    NotApplied,
    /// It has been applied or may still be. Newer metadata will show which.
    Unknown,
}

impl LeaderState {
    /// The ISR that should be, if it is not the one that is and no proposal is in flight. The proposal
    /// is in flight from then on, until [`LeaderState::on_answer`] or a newer registration.
    ///
    /// `is_eligible` says whether a broker is registered with that broker epoch (any, if `NONE`), not
    /// fenced and not shutting down. To be called when a follower may join ([`LeaderState::has_candidate`])
    /// and every now and then, at least twice within the shorter limit, unless the leader rests
    /// ([`LeaderState::rest`]).
    pub fn propose(
        &mut self,
        now: Duration,
        limits: IsrLimits,
        is_eligible: &dyn Fn(NodeId, BrokerEpoch) -> bool,
    ) -> Option<IsrProposal> {
        let leader_end = self.log_end_offset;
        let mut isr = Vec::with_capacity(self.registration.replicas.len());
        let mut incomplete = Vec::new();
        let mut disconnected = Vec::new();
        let replicas = self.registration.replicas.clone();
        for node in replicas {
            if node == self.local {
                isr.push((node, BrokerEpoch::NONE));
                continue;
            }
            let Some(progress) = self.followers.get_mut(&node) else {
                continue;
            };
            let lag_check = progress.look(now, leader_end);
            let progress = *progress;
            let epoch = progress
                .session()
                .map_or(BrokerEpoch::NONE, |s| s.broker_epoch);
            let belongs = if self.registration.isr.contains(&node) {
                let is_late = lag_check.behind_for > limits.lag_max;
                !progress.is_incomplete
                    && !progress.cannot_write
                    && (lag_check.is_at_end || !is_late)
            } else {
                self.may_join(progress) && is_eligible(node, epoch)
            };
            if belongs {
                isr.push((node, epoch));
                if lag_check.disconnected_for > limits.disconnected_max {
                    disconnected.push(node);
                }
            } else if progress.is_incomplete {
                incomplete.push(node);
            }
        }
        // Below the minimum the high watermark stops anyway, so an early removal would only fail
        // the produce requests that wait for a slow connection, such as a new leader's first one.
        if isr.len() - disconnected.len() >= self.registration.min_isr {
            isr.retain(|(node, _)| !disconnected.contains(node));
        }
        let is_same = isr.len() == self.registration.isr.len()
            && isr
                .iter()
                .all(|(node, _)| self.registration.isr.contains(node));
        if self.in_flight.is_some() || is_same {
            return None;
        }
        let proposal = IsrProposal {
            leader_epoch: self.leader_epoch,
            partition_epoch: self.registration.partition_epoch,
            isr,
            incomplete,
        };
        self.in_flight = Some(proposal.clone());
        Some(proposal)
    }

    /// Whether [`LeaderState::propose`] should be asked now rather than at the next look: a follower has
    /// caught up, or one of the ISR cannot write, or came back with less than is committed.
    #[must_use]
    pub fn has_candidate(&self) -> bool {
        self.in_flight.is_none()
            && self.followers.iter().any(|(node, progress)| {
                let is_in_sync = self.registration.isr.contains(node);
                (is_in_sync && (progress.is_incomplete || progress.cannot_write))
                    || (!is_in_sync && self.may_join(*progress))
            })
    }

    /// Replicas that came with less than is committed, in sync or not, and have not caught up since: some lost
    /// records, some are new. Where a replica is eligible without being in sync, [`LeaderState::propose`] does not tell.
    pub fn incomplete(&self) -> impl Iterator<Item = NodeId> {
        let followers = self.followers.iter();
        let incomplete = followers.filter(|(_, progress)| progress.is_incomplete);
        incomplete.map(|(node, _)| *node)
    }

    /// Whether the replica is in sync, or is to be: whatever it has may be all that is left of a committed record.
    #[must_use]
    pub fn is_in_maximal_isr(&self, node: NodeId) -> bool {
        let proposed = self.in_flight.iter().flat_map(|it| &it.isr);
        self.registration.isr.contains(&node) || proposed.into_iter().any(|(it, _)| *it == node)
    }

    /// Whether replication quotas apply to the follower (KIP-73): it is not in the ISR, and is not about to join.
    #[must_use]
    pub fn is_catching_up(&self, follower: NodeId) -> bool {
        let is_behind =
            |progress: &FollowerProgress| !progress.has_caught_up && !self.may_join(*progress);
        !self.is_in_maximal_isr(follower) && self.followers.get(&follower).is_some_and(is_behind)
    }

    /// The catch-up lane has brought the follower to the log's end, and has closed its session. No quota applies during
    /// the next session: with continuous writes the follower would otherwise change lanes forever, and never join the ISR.
    pub fn on_caught_up(&mut self, follower: NodeId) {
        if let Some(progress) = self.followers.get_mut(&follower) {
            progress.has_caught_up = !self.registration.isr.contains(&follower);
        }
    }

    /// The proposal in flight, for a retry.
    #[must_use]
    pub const fn in_flight(&self) -> Option<&IsrProposal> {
        self.in_flight.as_ref()
    }

    /// The controller answered, or did not. Answers to any but the proposal in flight change nothing. Returns the new high watermark if it moved.
    pub fn on_answer(
        &mut self,
        proposal: &IsrProposal,
        failure: IsrProposalFailure,
    ) -> Option<Offset> {
        self.assert_awake();
        let is_current = self.in_flight.as_ref() == Some(proposal);
        match failure {
            IsrProposalFailure::NotApplied if is_current => self.forget_proposal(),
            IsrProposalFailure::NotApplied | IsrProposalFailure::Unknown => None,
        }
    }

    fn forget_proposal(&mut self) -> Option<Offset> {
        self.in_flight = None;
        self.advance()
    }

    /// Whether a follower outside the ISR has all that an in-sync replica must have. The high watermark
    /// of a new leader may be stale, so the start of its epoch counts as well.
    pub(super) fn may_join(&self, progress: FollowerProgress) -> bool {
        let floor = self.high_watermark.max(self.epoch_start);
        let is_reconciled = progress.phase() == SessionPhase::Following;
        is_reconciled && progress.log_end_offset().is_some_and(|end| end >= floor)
    }
}
