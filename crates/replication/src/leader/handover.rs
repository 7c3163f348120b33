//! A leader that has committed nothing yet makes way for a follower whose log continues its own. That follower may have
//! committed records which the leader lost in a crash (ADR 40).
//!
//! ```text
//!  follower has a longer log ─► commits stop ─► it joins the ISR ─► the leader gives the partition up to it
//! ```

use types::{BrokerEpoch, NodeId, Offset};

use super::{IsrProposal, LeaderState};
use crate::SessionId;

impl LeaderState {
    /// Where this epoch begins, while nothing beyond is committed.
    #[must_use]
    pub fn uncommitted_epoch_start(&self) -> Option<Offset> {
        (self.high_watermark <= self.epoch_start).then_some(self.epoch_start)
    }

    /// The follower's log continues this one. Returns whether it becomes the successor, which [`LeaderState::propose`] then
    /// adds to the ISR.
    pub fn on_longer_log(&mut self, follower: NodeId, session: SessionId) -> bool {
        let is_chosen = self.session(follower, session).is_ok()
            && self.uncommitted_epoch_start().is_some()
            && self.successor.is_none()
            && self.in_flight.is_none();
        if is_chosen {
            self.successor = Some((follower, self.broker_epoch_of(follower)));
        }
        is_chosen
    }

    /// The replica to which the partition has to be given up now.
    #[must_use]
    pub fn successor(&self) -> Option<NodeId> {
        let (node, _) = self.successor?;
        self.registration.isr.contains(&node).then_some(node)
    }

    /// The current ISR and the successor.
    pub(super) fn successor_proposal(&self, successor: (NodeId, BrokerEpoch)) -> IsrProposal {
        let members = self.registration.replicas.iter().filter_map(|&node| {
            let member = (node, self.broker_epoch_of(node));
            let member = self.registration.isr.contains(&node).then_some(member);
            member.or((node == successor.0).then_some(successor))
        });
        IsrProposal {
            leader_epoch: self.leader_epoch,
            partition_epoch: self.registration.partition_epoch,
            isr: members.collect(),
            incomplete: Vec::new(),
            silent: Vec::new(),
        }
    }
}
