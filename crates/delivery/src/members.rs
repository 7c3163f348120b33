//! The members that hold or want records of a share partition: their shares of the locks, and whose turn it is.

use std::collections::{BTreeMap, VecDeque};

use crate::ShareMemberId;

/// A member can stop fetching without notice, so the number of places that are kept needs a bound.
const MAX_PLACES: usize = 10_000;

#[derive(Debug, Default, PartialEq, Eq)]
struct Demand {
    locks: i64,
    fetches: i64,
}

/// A member is listed while it holds a lock or has a fetch in the queue, so an idle member reserves nothing.
#[derive(Debug, Default)]
pub(crate) struct MemberQueue {
    members: BTreeMap<ShareMemberId, Demand>,
    /// The place and the member of each fetch, ordered by place.
    fetches: VecDeque<(u64, ShareMemberId)>,
    /// A member keeps its place from one fetch to the next until it is served, because a round through all members
    /// can take longer than a fetch waits.
    places: BTreeMap<ShareMemberId, u64>,
    last_place: u64,
}

impl MemberQueue {
    fn update(&mut self, member: &ShareMemberId, change: impl FnOnce(&mut Demand)) {
        let demand = self.members.entry(member.clone()).or_default();
        change(demand);
        if *demand == Demand::default() {
            self.members.remove(member);
        }
    }

    pub(crate) fn add_locks(&mut self, member: &ShareMemberId, locks: i64) {
        self.update(member, |demand| demand.locks += locks);
    }

    pub(crate) fn enqueue(&mut self, member: &ShareMemberId) {
        self.update(member, |demand| demand.fetches += 1);
        if self.places.len() >= MAX_PLACES {
            self.places.clear();
        }
        self.last_place += 1;
        let place = *self.places.entry(member.clone()).or_insert(self.last_place);
        let position = self.fetches.partition_point(|(other, _)| *other <= place);
        self.fetches.insert(position, (place, member.clone()));
    }

    /// Sends the next fetch of `member` to the back of the queue.
    pub(crate) fn give_up_place(&mut self, member: &str) {
        self.places.remove(member);
    }

    pub(crate) fn dequeue(&mut self, member: &str) {
        let position = self
            .fetches
            .iter()
            .position(|(_, queued)| **queued == *member);
        if let Some((_, member)) = position.and_then(|position| self.fetches.remove(position)) {
            self.update(&member, |demand| demand.fetches -= 1);
        }
    }

    pub(crate) fn locks(&self, member: &str) -> i64 {
        self.members.get(member).map_or(0, |demand| demand.locks)
    }

    /// How many more locks `member` may take. A single member is bound only by the partition's limit.
    pub(crate) fn allowance(&self, member: &str, max_locks: i64) -> i64 {
        match i64::try_from(self.members.len()) {
            Ok(members @ 2..) => (max_locks / members).max(1) - self.locks(member),
            _ => i64::MAX,
        }
    }

    /// The member that has waited longest, among those that have not used up their share.
    pub(crate) fn in_turn(&self, max_locks: i64) -> Option<&ShareMemberId> {
        self.fetches
            .iter()
            .map(|(_, member)| member)
            .find(|member| self.allowance(member, max_locks) > 0)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }
}
