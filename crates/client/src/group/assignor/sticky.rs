//! Gives members equally many partitions with as few moves as possible. A partition moves in two rebalances.
//!
//! 1. Members keep the partitions that they claim. If two claim the same one, the newer generation wins.
//! 2. Free partitions go to the members with the fewest.
//! 3. A member with two more than another gives one to it.
//! 4. A partition that another member still reads is held back until that member has given it up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::TopicPartition;

use super::{AssignorMember, PartitionCounts, PartitionsByMember, in_order};

/// The cooperative assignment. A partition that another member still reads is not assigned in this rebalance. That
/// member sees that it lost the partition, gives it up and joins again; the next rebalance assigns it.
pub(super) fn assign_cooperatively(
    members: &[AssignorMember],
    topics: &PartitionCounts,
) -> PartitionsByMember {
    let mut assignment = assign(members, topics);
    let mut readers: BTreeMap<&TopicPartition, BTreeSet<&str>> = BTreeMap::new();
    for member in members {
        for partition in &member.owned {
            let ids = readers.entry(partition).or_default();
            ids.insert(&member.member_id);
        }
    }
    for (member_id, partitions) in &mut assignment {
        partitions.retain(|partition| {
            let others = readers.get(partition);
            others.is_none_or(|ids| ids.iter().all(|id| id == member_id))
        });
    }
    assignment
}

/// The assignment without regard to partitions that other members still read.
fn assign(members: &[AssignorMember], topics: &PartitionCounts) -> PartitionsByMember {
    let mut shares = Shares::new(in_order(members));
    let owners = owners(&shares.members, topics);
    for (partition, index) in &owners {
        shares.give(*index, partition.clone());
    }
    let mut free: Vec<TopicPartition> = topics
        .iter()
        .flat_map(|(topic, count)| (0..*count).map(|i| TopicPartition::new(Arc::clone(topic), i)))
        .filter(|partition| !owners.contains_key(partition))
        .collect();
    // Partitions that few members subscribe to come first. The others can even out the difference.
    free.sort_by_cached_key(|partition| shares.eligible(partition).count());
    for partition in free {
        if let Some(index) = shares.least_loaded(&partition) {
            shares.give(index, partition);
        }
    }
    shares.even_out();
    shares.into_assignment()
}

/// The member that keeps each partition: the one that claims it for the newest generation. If two members claim it
/// for the same generation, one is wrong, and neither keeps it.
fn owners(
    members: &[&AssignorMember],
    topics: &PartitionCounts,
) -> BTreeMap<TopicPartition, usize> {
    let mut claims: BTreeMap<TopicPartition, (i32, Option<usize>)> = BTreeMap::new();
    for (index, member) in members.iter().enumerate() {
        for partition in member.owned.iter().collect::<BTreeSet<_>>() {
            let count = topics.get(&partition.topic).copied().unwrap_or(0);
            let exists = (0..count).contains(&partition.partition);
            if !exists || !member.topics.contains(&partition.topic) {
                continue;
            }
            let claim = (member.generation, Some(index));
            let best = claims.entry(partition.clone()).or_insert(claim);
            match member.generation.cmp(&best.0) {
                std::cmp::Ordering::Greater => *best = claim,
                std::cmp::Ordering::Equal if best.1 != Some(index) => best.1 = None,
                _ => {}
            }
        }
    }
    let believed = claims.into_iter();
    believed
        .filter_map(|(partition, (_, index))| Some((partition, index?)))
        .collect()
}

/// The partitions of each member, by its position in `members`.
struct Shares<'a> {
    members: Vec<&'a AssignorMember>,
    /// With each, whether the member had it before: those that it did not have come first, and move first.
    partitions: Vec<BTreeSet<(bool, TopicPartition)>>,
    owned: Vec<BTreeSet<&'a TopicPartition>>,
}

impl<'a> Shares<'a> {
    fn new(members: Vec<&'a AssignorMember>) -> Self {
        Self {
            partitions: vec![BTreeSet::new(); members.len()],
            owned: members.iter().map(|it| it.owned.iter().collect()).collect(),
            members,
        }
    }

    fn give(&mut self, index: usize, partition: TopicPartition) {
        let was_owned = self
            .owned
            .get(index)
            .is_some_and(|it| it.contains(&partition));
        if let Some(partitions) = self.partitions.get_mut(index) {
            partitions.insert((was_owned, partition));
        }
    }

    fn load(&self, index: usize) -> usize {
        self.partitions.get(index).map_or(0, BTreeSet::len)
    }

    fn eligible(&self, partition: &TopicPartition) -> impl Iterator<Item = usize> {
        let members = self.members.iter().enumerate();
        members
            .filter(|(_, member)| member.topics.contains(&partition.topic))
            .map(|(index, _)| index)
    }

    fn least_loaded(&self, partition: &TopicPartition) -> Option<usize> {
        self.eligible(partition)
            .min_by_key(|index| self.load(*index))
    }

    /// Moves partitions until no member has two more than another member that could take one. Each move brings two
    /// members closer together, so the loop ends.
    fn even_out(&mut self) {
        while let Some((from, to, held)) = self.next_move() {
            if let Some(partitions) = self.partitions.get_mut(from) {
                partitions.remove(&held);
            }
            self.give(to, held.1);
        }
    }

    fn next_move(&self) -> Option<(usize, usize, (bool, TopicPartition))> {
        let mut places: Vec<usize> = (0..self.members.len()).collect();
        places.sort_by_key(|index| std::cmp::Reverse(self.load(*index)));
        let least = places.last().map_or(0, |index| self.load(*index));
        for from in places {
            if self.load(from) <= least + 1 {
                return None;
            }
            let partitions = self.partitions.get(from)?;
            let mut next = partitions.first();
            while let Some(held @ (was_owned, partition)) = next {
                let to = self.least_loaded(partition)?;
                if self.load(to) + 1 < self.load(from) {
                    return Some((from, to, held.clone()));
                }
                // What holds for one partition of a topic holds for all.
                let last = TopicPartition::new(Arc::clone(&partition.topic), i32::MAX);
                next = partitions.range((*was_owned, last)..).next();
            }
        }
        None
    }

    fn into_assignment(self) -> PartitionsByMember {
        let ids = self.members.iter().map(|member| member.member_id.clone());
        let partitions = self.partitions.into_iter();
        let sorted = |all: BTreeSet<(bool, TopicPartition)>| {
            let mut all: Vec<_> = all.into_iter().map(|(_, partition)| partition).collect();
            all.sort_unstable();
            all
        };
        ids.zip(partitions.map(sorted)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{candidate, counts, shown};
    use super::*;

    #[test]
    fn a_new_member_gets_its_share_and_the_others_keep_theirs() {
        let topics = counts(&[("t", 6)]);
        let all = [("t", 0), ("t", 1), ("t", 2), ("t", 3), ("t", 4), ("t", 5)];
        let members = [candidate("a", &["t"], &all), candidate("b", &["t"], &[])];
        let target = assign(&members, &topics);
        assert_eq!(shown(&target), "a: t-3 t-4 t-5; b: t-0 t-1 t-2");
        let first = assign_cooperatively(&members, &topics);
        assert_eq!(shown(&first), "a: t-3 t-4 t-5; b: ");
        let members = [
            candidate("a", &["t"], &all[3..]),
            candidate("b", &["t"], &[]),
        ];
        let second = assign_cooperatively(&members, &topics);
        assert_eq!(second, target);
    }

    #[test]
    fn partitions_of_a_member_that_left_go_to_the_one_with_the_fewest() {
        let topics = counts(&[("t", 6)]);
        let members = [
            candidate("a", &["t"], &[("t", 0), ("t", 1)]),
            candidate("c", &["t"], &[("t", 4), ("t", 5)]),
        ];
        let assignment = assign_cooperatively(&members, &topics);
        assert_eq!(shown(&assignment), "a: t-0 t-1 t-2; c: t-3 t-4 t-5");
    }

    #[test]
    fn a_claim_of_an_older_generation_is_not_believed() {
        let topics = counts(&[("t", 2)]);
        let mut old = candidate("a", &["t"], &[("t", 0), ("t", 1)]);
        old.generation = 1;
        let mut new = candidate("b", &["t"], &[("t", 0)]);
        new.generation = 2;
        let target = assign(&[old.clone(), new.clone()], &topics);
        assert_eq!(shown(&target), "a: t-1; b: t-0");
        // The former member still reads the partition, so it is held back.
        let now = assign_cooperatively(&[old, new], &topics);
        assert_eq!(shown(&now), "a: t-1; b: ");
    }

    #[test]
    fn two_claims_of_one_generation_are_both_ignored() {
        let topics = counts(&[("t", 2)]);
        let members = [
            candidate("a", &["t"], &[("t", 0), ("t", 1)]),
            candidate("b", &["t"], &[("t", 0), ("t", 1)]),
        ];
        let target = assign(&members, &topics);
        assert_eq!(shown(&target), "a: t-0; b: t-1");
    }

    #[test]
    fn members_that_subscribe_to_less_are_filled_first() {
        let topics = counts(&[("t", 2), ("u", 2)]);
        let members = [
            candidate("a", &["t", "u"], &[]),
            candidate("b", &["u"], &[]),
        ];
        let target = assign(&members, &topics);
        assert_eq!(shown(&target), "a: t-0 t-1; b: u-0 u-1");
    }

    #[test]
    fn claims_of_what_does_not_exist_are_passed_over() {
        let members = [candidate("a", &["t"], &[("t", 9), ("x", 0), ("t", -1)])];
        let target = assign(&members, &counts(&[("t", 1), ("x", 1)]));
        assert_eq!(shown(&target), "a: t-0");
    }

    /// A cubic search would take longer than a test may.
    #[test]
    fn a_second_member_gets_half_of_twenty_thousand_partitions() {
        let all: Vec<_> = (0..20_000).map(|index| ("t", index)).collect();
        let members = [candidate("a", &["t"], &all), candidate("b", &["t"], &[])];
        let target = assign(&members, &counts(&[("t", 20_000)]));
        assert!(target.values().all(|share| share.len() == 10_000));
    }
}
