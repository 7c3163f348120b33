//! One step of one member towards its target.
//!
//! A partition is given only after the member that had it said that it gave it up, and a member keeps its
//! epoch until it has given up what it must. So no two members ever have the same partition, however
//! late or lost their heartbeats are.

use protocol::messages::consumer_group_heartbeat::TopicPartitions;
use types::{PartitionIndex, TopicId};

use super::member::{ConsumerMemberState, CurrentAssignment};
use super::owned_partitions::OwnedPartitions;
use crate::assignor::PartitionAssignment;

/// The input of one reconciliation step.
pub(crate) struct ReconciliationInput<'a> {
    /// The epoch of the target assignment.
    pub(crate) target_epoch: i32,
    /// The member's target assignment.
    pub(crate) target: &'a PartitionAssignment,
    /// The owned partitions in the heartbeat, if it lists them.
    pub(crate) claimed: Option<&'a [TopicPartitions]>,
    /// Whether this very heartbeat changed its subscription, perhaps before the target knows of it.
    pub(crate) has_new_subscription: bool,
    /// Whether the member subscribed the topic.
    pub(crate) is_subscribed: &'a dyn Fn(TopicId) -> bool,
    /// Whether any member, this one included, has the partition or is still giving it up.
    pub(crate) is_held: &'a dyn Fn(TopicId, PartitionIndex) -> bool,
}

impl ReconciliationInput<'_> {
    /// Where the member stands after the step; perhaps where it stood.
    pub(crate) fn take(&self, current: &CurrentAssignment) -> CurrentAssignment {
        match current.state {
            ConsumerMemberState::Stable if current.epoch != self.target_epoch => {
                self.advance(current)
            }
            ConsumerMemberState::Stable if self.has_new_subscription => {
                self.drop_unsubscribed(current)
            }
            ConsumerMemberState::Stable => current.clone(),
            ConsumerMemberState::Unrevoked if !self.still_has(&current.revoking) => {
                self.advance(current)
            }
            ConsumerMemberState::Unrevoked if self.has_new_subscription => {
                self.drop_unsubscribed(current)
            }
            ConsumerMemberState::Unrevoked => current.clone(),
            ConsumerMemberState::Unreleased => self.advance(current),
            // Begins anew, with nothing in its hands.
            ConsumerMemberState::Unknown if self.claimed.is_some_and(<[_]>::is_empty) => {
                self.advance(current)
            }
            ConsumerMemberState::Unknown => current.clone(),
        }
    }

    /// Whether the member may still read any of these. Unless it says otherwise, it may.
    fn still_has(&self, partitions: &OwnedPartitions) -> bool {
        !partitions.is_empty()
            && self
                .claimed
                .is_none_or(|claimed| partitions.overlaps(claimed))
    }

    fn wants(&self, topic: TopicId, partition: PartitionIndex) -> bool {
        self.target.contains(topic, partition) && (self.is_subscribed)(topic)
    }

    fn advance(&self, current: &CurrentAssignment) -> CurrentAssignment {
        let mut assigned = OwnedPartitions::default();
        let mut revoking = OwnedPartitions::default();
        for (topic, partition, since) in current.assigned.iter() {
            let list = match self.wants(topic, partition) {
                true => &mut assigned,
                false => &mut revoking,
            };
            list.insert(topic, partition, since);
        }
        if self.still_has(&revoking) {
            return CurrentAssignment {
                epoch: current.epoch,
                previous_epoch: current.epoch,
                state: ConsumerMemberState::Unrevoked,
                assigned,
                revoking,
            };
        }
        let mut state = ConsumerMemberState::Stable;
        for (topic, partition) in self.target.partitions() {
            if current.assigned.contains(topic, partition) || !(self.is_subscribed)(topic) {
                continue;
            }
            let is_own = current.revoking.contains(topic, partition);
            let is_held = (self.is_held)(topic, partition);
            if is_held && !is_own {
                state = ConsumerMemberState::Unreleased;
            } else {
                assigned.insert(topic, partition, self.target_epoch);
            }
        }
        CurrentAssignment {
            epoch: self.target_epoch,
            previous_epoch: current.epoch,
            state,
            assigned,
            revoking: OwnedPartitions::default(),
        }
    }

    /// Takes topics away that the member no longer subscribes, without waiting for the next target.
    fn drop_unsubscribed(&self, current: &CurrentAssignment) -> CurrentAssignment {
        let mut next = current.clone();
        next.assigned = OwnedPartitions::default();
        let mut has_dropped = false;
        for (topic, partition, since) in current.assigned.iter() {
            let is_subscribed = (self.is_subscribed)(topic);
            has_dropped |= !is_subscribed;
            let list = match is_subscribed {
                true => &mut next.assigned,
                false => &mut next.revoking,
            };
            list.insert(topic, partition, since);
        }
        if !has_dropped {
            return current.clone();
        }
        next.previous_epoch = current.epoch;
        if self.still_has(&next.revoking) {
            next.state = ConsumerMemberState::Unrevoked;
        } else {
            next.revoking = OwnedPartitions::default();
        }
        next
    }
}
