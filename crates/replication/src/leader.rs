//! The leader's side of replication: the ISR, each follower's progress, and the high watermark that
//! follows from them.

mod durable;
mod handover;
mod isr;
mod low_watermark;
mod membership;
mod rest;
mod session;

use std::collections::BTreeMap;
use std::time::Duration;

use types::BrokerEpoch;
use types::{LeaderEpoch, NodeId, Offset, PartitionEpoch};

pub use isr::{IsrProposal, IsrProposalFailure};
pub use membership::IsrLimits;
pub use session::AckError;

use crate::FollowerProgress;

/// The part of a partition's committed metadata that replication needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommittedPartition {
    /// Grows with each change. A registration with an older epoch than the known one is ignored.
    pub partition_epoch: PartitionEpoch,
    /// The assigned replicas, preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// The effective `min.insync.replicas`: at least 1, and at most the number of replicas.
    pub min_isr: usize,
}

impl CommittedPartition {
    /// Whether fewer replicas are in sync than the minimum.
    #[must_use]
    pub fn is_below_min_isr(&self) -> bool {
        self.isr.len() < self.min_isr
    }
}

/// What a replica needs to become the leader.
#[derive(Clone, Debug)]
pub struct LeaderStart {
    /// This node.
    pub local: NodeId,
    /// The epoch it was elected with.
    pub leader_epoch: LeaderEpoch,
    /// The registration that elected it.
    pub registration: CommittedPartition,
    /// Exclusive end of the local log when the epoch begins: the epoch's start offset.
    pub log_end_offset: Offset,
    /// The last high watermark that this node knew, which may be stale. It is capped at the log end
    /// offset, and the latest offset is not served until the epoch's start offset is committed.
    pub high_watermark: Offset,
    /// For a durable topic, the exclusive end of the synced part of the local log. `None` if
    /// records count once they are in the page cache.
    pub durable_offset: Option<Offset>,
}

/// The state of a partition's leader in one leader epoch. The partition's lock protects it.
#[derive(Clone, Debug)]
pub struct LeaderState {
    local: NodeId,
    leader_epoch: LeaderEpoch,
    epoch_start: Offset,
    registration: CommittedPartition,
    log_end_offset: Offset,
    followers: BTreeMap<NodeId, FollowerProgress>,
    high_watermark: Offset,
    /// For a durable topic: how far the local log is synced.
    durable_offset: Option<Offset>,
    /// The ISR change that the controller has not answered yet.
    in_flight: Option<IsrProposal>,
    /// The follower with a longer log, for which this leader makes way. Nothing is committed meanwhile.
    successor: Option<(NodeId, BrokerEpoch)>,
    /// The time of the ISR check since which periodic checks may be skipped; `None` while they are
    /// needed.
    rests_since: Option<Duration>,
    /// Whether followers are extending their logs from the bucket.
    log_starts_may_fall: bool,
}

impl LeaderState {
    /// Begins the epoch. Nothing is known of the followers until they speak in this epoch; a partition
    /// whose only in-sync replica is this node is committed to its end at once.
    #[must_use]
    pub fn new(start: LeaderStart) -> Self {
        let mut leader = Self {
            local: start.local,
            leader_epoch: start.leader_epoch,
            epoch_start: start.log_end_offset,
            high_watermark: start.high_watermark.min(start.log_end_offset),
            log_end_offset: start.log_end_offset,
            followers: BTreeMap::new(),
            log_starts_may_fall: false,
            registration: CommittedPartition {
                partition_epoch: PartitionEpoch::NONE,
                ..start.registration.clone()
            },
            durable_offset: start.durable_offset,
            in_flight: None,
            successor: None,
            rests_since: None,
        };
        leader.on_registration(start.registration);
        leader
    }

    /// The leader's own write returned: its log now ends at `log_end_offset`. Returns the new high
    /// watermark if it moved.
    pub fn on_append(&mut self, log_end_offset: Offset) -> Option<Offset> {
        assert!(
            log_end_offset >= self.log_end_offset,
            "a leader never truncates"
        );
        self.assert_awake();
        self.log_end_offset = log_end_offset;
        self.advance()
    }

    /// The controller committed another registration in the same leader epoch. Returns the new high
    /// watermark if it moved; a registration that is not newer changes nothing.
    ///
    /// A newer one ends a proposal in flight: it either was that proposal, or made it void.
    pub fn on_registration(&mut self, registration: CommittedPartition) -> Option<Offset> {
        self.assert_awake();
        if registration.partition_epoch <= self.registration.partition_epoch {
            return None;
        }
        let local = self.local;
        let known = std::mem::take(&mut self.followers);
        self.followers = registration
            .replicas
            .iter()
            .filter(|node| **node != local)
            .map(|node| {
                let mut progress = known
                    .get(node)
                    .copied()
                    .unwrap_or_else(FollowerProgress::unknown);
                progress.has_caught_up &= !registration.isr.contains(node);
                (*node, progress)
            })
            .collect();
        self.successor
            .take_if(|(node, _)| !registration.isr.contains(node));
        self.registration = registration;
        self.in_flight = None;
        self.advance()
    }

    /// `min.insync.replicas` changed; the number of replicas caps it. Returns the new high watermark if
    /// it moved.
    pub fn on_min_isr(&mut self, min_isr: usize) -> Option<Offset> {
        self.assert_awake();
        self.registration.min_isr = min_isr;
        self.advance()
    }

    /// Exclusive end of what is on every in-sync replica: consumers read below it, and acks=all is
    /// answered up to it.
    #[must_use]
    pub const fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// Exclusive end of the leader's own log.
    #[must_use]
    pub const fn log_end_offset(&self) -> Offset {
        self.log_end_offset
    }

    /// The epoch this leader was elected with.
    #[must_use]
    pub const fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// The registration in force.
    #[must_use]
    pub const fn registration(&self) -> &CommittedPartition {
        &self.registration
    }

    /// Whether acks=all must be refused, because fewer replicas are in sync than the minimum.
    #[must_use]
    pub fn is_below_min_isr(&self) -> bool {
        self.registration.is_below_min_isr()
    }

    /// Whether "latest" may be answered: a new leader's high watermark may be stale until its own
    /// epoch's start is committed, and offsets must not seem to go backwards (KIP-207).
    #[must_use]
    pub const fn may_answer_latest(&self) -> bool {
        self.high_watermark >= self.epoch_start
    }

    /// What is known of each follower.
    pub fn followers(&self) -> impl Iterator<Item = (NodeId, FollowerProgress)> {
        self.followers
            .iter()
            .map(|(node, progress)| (*node, *progress))
    }

    /// What is known of one follower; `None` if it is not a replica.
    #[must_use]
    pub fn follower(&self, node: NodeId) -> Option<FollowerProgress> {
        self.followers.get(&node).copied()
    }

    /// Else what the looks would have seen is lost.
    fn assert_awake(&self) {
        debug_assert!(!self.is_quiescent(), "a leader is woken before it is told");
    }

    fn advance(&mut self) -> Option<Offset> {
        if self.is_below_min_isr() || self.successor.is_some() {
            return None;
        }
        let committed = self.committed()?;
        if committed <= self.high_watermark {
            return None;
        }
        self.high_watermark = committed;
        assert!(
            self.high_watermark <= self.log_end_offset,
            "nothing is committed beyond the log's end"
        );
        Some(committed)
    }

    /// The least that an in-sync replica has acknowledged, this one included; `None` while one of them has not spoken in this
    /// epoch. A replica that is about to join the ISR counts already, and one that is about to leave still does.
    fn committed(&self) -> Option<Offset> {
        let mut committed = self.acknowledged();
        for node in self.maximal_isr().filter(|node| *node != self.local) {
            committed = committed.min(self.followers.get(&node)?.log_end_offset()?);
        }
        Some(committed)
    }

    fn maximal_isr(&self) -> impl Iterator<Item = NodeId> {
        let proposed = self.in_flight.iter().flat_map(|proposal| &proposal.isr);
        let proposed = proposed.map(|(node, _)| node);
        self.registration.isr.iter().chain(proposed).copied()
    }
}

#[cfg(test)]
mod tests;
