//! One step of one member towards its target.
//!
//! A partition is given only after the member that had it said that it gave it up, and a member keeps its
//! epoch until it has given up what it must. So no two members ever have the same partition, however
//! late or lost their heartbeats are.
//!
//! Streams groups take the same steps with tasks: see [`OwnedPartitions`] for `K`.

use std::collections::BTreeSet;

use protocol::messages::consumer_group_heartbeat::TopicPartitions;
use types::{PartitionIndex, TopicId};

use super::member::{ConsumerMemberState, CurrentAssignment};
use super::owned_partitions::OwnedPartitions;

/// The partitions that a heartbeat lists as owned.
pub(crate) trait ClaimedPartitions<K> {
    /// Whether the list is empty.
    fn is_empty(&self) -> bool;

    /// Whether any of `partitions` is listed.
    fn has_any(&self, partitions: &OwnedPartitions<K>) -> bool;
}

impl ClaimedPartitions<TopicId> for &[TopicPartitions] {
    fn is_empty(&self) -> bool {
        <[_]>::is_empty(self)
    }

    fn has_any(&self, partitions: &OwnedPartitions) -> bool {
        partitions.overlaps(self)
    }
}

/// The input of one reconciliation step.
pub(crate) struct ReconciliationInput<'a, K, C> {
    /// The epoch of the target assignment.
    pub(crate) target_epoch: i32,
    /// The member's target assignment.
    pub(crate) target: &'a BTreeSet<(K, PartitionIndex)>,
    /// The owned partitions in the heartbeat, if it lists them.
    pub(crate) claimed: Option<C>,
    /// Whether this very heartbeat changed its subscription, perhaps before the target knows of it.
    pub(crate) has_new_subscription: bool,
    /// Whether the member subscribed the topic.
    pub(crate) is_subscribed: &'a dyn Fn(&K) -> bool,
    /// Whether any member, this one included, has the partition or is still giving it up.
    pub(crate) is_held: &'a dyn Fn(&K, PartitionIndex) -> bool,
}

impl<K: Clone + Ord, C: ClaimedPartitions<K>> ReconciliationInput<'_, K, C> {
    /// Where the member stands after the step; perhaps where it stood.
    pub(crate) fn take(&self, current: &CurrentAssignment<K>) -> CurrentAssignment<K> {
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
            ConsumerMemberState::Unknown if self.claimed.as_ref().is_some_and(C::is_empty) => {
                self.advance(current)
            }
            ConsumerMemberState::Unknown => current.clone(),
        }
    }

    /// Whether the member may still read any of these. Unless it says otherwise, it may.
    fn still_has(&self, partitions: &OwnedPartitions<K>) -> bool {
        let claimed = self.claimed.as_ref();
        !partitions.is_empty() && claimed.is_none_or(|claimed| claimed.has_any(partitions))
    }

    fn wants(&self, topic: &K, partition: PartitionIndex) -> bool {
        self.target.contains(&(topic.clone(), partition)) && (self.is_subscribed)(topic)
    }

    fn advance(&self, current: &CurrentAssignment<K>) -> CurrentAssignment<K> {
        let mut assigned = OwnedPartitions::default();
        let mut revoking = OwnedPartitions::default();
        for (topic, partition, since) in current.assigned.iter() {
            let list = match self.wants(&topic, partition) {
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
        for (topic, partition) in self.target.iter().cloned() {
            if current.assigned.contains(topic.clone(), partition) || !(self.is_subscribed)(&topic)
            {
                continue;
            }
            let is_own = current.revoking.contains(topic.clone(), partition);
            let is_held = (self.is_held)(&topic, partition);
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
    fn drop_unsubscribed(&self, current: &CurrentAssignment<K>) -> CurrentAssignment<K> {
        let mut next = current.clone();
        next.assigned = OwnedPartitions::default();
        let mut has_dropped = false;
        for (topic, partition, since) in current.assigned.iter() {
            let is_subscribed = (self.is_subscribed)(&topic);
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
