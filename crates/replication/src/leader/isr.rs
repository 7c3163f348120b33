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

use super::{IsrLimits, LeaderState};
use crate::{FollowerProgress, SessionPhase};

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
    /// Members that are left out although they have not followed in this leader epoch, and so may not know of it.
    pub silent: Vec<NodeId>,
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
        limits: IsrLimits<'_>,
        is_eligible: &dyn Fn(NodeId, BrokerEpoch) -> bool,
    ) -> Option<IsrProposal> {
        if let Some(successor) = self.successor {
            if self.in_flight.is_some() || self.successor().is_some() {
                return None;
            }
            self.in_flight = Some(self.successor_proposal(successor));
            return self.in_flight.clone();
        }
        let followers = self.choose_followers(now, limits, is_eligible);
        let belongs = |node: &NodeId| *node == self.local || followers.contains(node);
        let current = &self.registration.isr;
        let members = self.registration.replicas.iter().copied().filter(belongs);
        let is_same = members.clone().count() == current.len() && current.iter().all(belongs);
        if self.in_flight.is_some() || is_same {
            return None;
        }
        let silent = self.followers().filter(|(node, progress)| {
            current.contains(node)
                && !belongs(node)
                && progress.last_known_end.is_none()
                && !progress.cannot_write
        });
        let proposal = IsrProposal {
            leader_epoch: self.leader_epoch,
            partition_epoch: self.registration.partition_epoch,
            isr: members
                .map(|node| (node, self.broker_epoch_of(node)))
                .collect(),
            incomplete: self.incomplete().filter(|node| !belongs(node)).collect(),
            silent: silent.map(|(node, _)| node).collect(),
        };
        self.in_flight = Some(proposal.clone());
        Some(proposal)
    }

    pub(super) fn broker_epoch_of(&self, node: NodeId) -> BrokerEpoch {
        let progress = self.follower(node).unwrap_or_default();
        progress
            .session()
            .map_or(BrokerEpoch::NONE, |s| s.broker_epoch)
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
        self.successor = None;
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
