//! The `simple` assignor: balanced, sticky, and sharing a partition only if there are more members than partitions.
//!
//! Members with the same topics form one pool with all their partitions. If subscriptions differ, each topic is a pool of its
//! own, as in Kafka. Within a pool the more numerous side is spread evenly over the other, so every partition has a member
//! and every member a partition.

use std::collections::BTreeSet;

use types::{PartitionIndex, TopicId};

use super::state::assignment_of;
use crate::assignor::PartitionAssignment;

/// The assignor's name in `ShareGroupDescribe`.
pub(super) const NAME: &str = "simple";

/// A member, as the assignor sees it.
pub(super) struct ShareMemberSpec<'a> {
    /// The subscribed topics that have assignable partitions.
    pub(super) topics: BTreeSet<TopicId>,
    pub(super) previous: &'a PartitionAssignment,
}

/// Returns an assignment for each member, in their order.
pub(super) fn assign(
    members: &[ShareMemberSpec<'_>],
    assignable: &PartitionAssignment,
) -> Vec<PartitionAssignment> {
    let subscriptions = members.iter().map(|member| &member.topics);
    let subscriptions: BTreeSet<_> = subscriptions.filter(|topics| !topics.is_empty()).collect();
    let pools: Vec<Vec<TopicId>> = match subscriptions.first() {
        Some(topics) if subscriptions.len() == 1 => vec![topics.iter().copied().collect()],
        _ => assignable.topics().map(|(id, _)| vec![id]).collect(),
    };
    let mut assigned: Vec<_> = members.iter().map(|member| (member, Vec::new())).collect();
    for topics in pools {
        let partitions: Vec<(TopicId, PartitionIndex)> = (topics.iter())
            .flat_map(|id| assignable.of(*id).iter().map(|index| (*id, *index)))
            .collect();
        let mut pool: Vec<_> = (assigned.iter_mut())
            .filter(|(member, _)| topics.iter().all(|id| member.topics.contains(id)))
            .collect();
        // A remainder goes to the members that got the least from earlier pools.
        pool.sort_by_key(|(_, partitions)| partitions.len());
        let mut held = Vec::new();
        for (member, (spec, _)) in pool.iter().enumerate() {
            let previous = (topics.iter())
                .flat_map(|id| spec.previous.of(*id).iter().map(|index| (*id, *index)));
            let positions = previous.filter_map(|key| partitions.binary_search(&key).ok());
            held.extend(positions.map(|partition| (partition, member)));
        }
        for (partition, member) in pair_up(partitions.len(), pool.len(), held) {
            if let Some((_, assigned)) = pool.get_mut(member) {
                assigned.extend(partitions.get(partition).copied());
            }
        }
    }
    (assigned.into_iter())
        .map(|(_, partitions)| assignment_of(partitions))
        .collect()
}

/// Pairs of a partition and a member, by position. `held` has the pairs of the previous assignment.
fn pair_up(
    partition_count: usize,
    member_count: usize,
    held: Vec<(usize, usize)>,
) -> Vec<(usize, usize)> {
    if partition_count >= member_count {
        return spread(partition_count, member_count, &held);
    }
    let swap = |pairs: Vec<(usize, usize)>| Vec::from_iter(pairs.into_iter().map(|(a, b)| (b, a)));
    swap(spread(member_count, partition_count, &swap(held)))
}

/// Puts each item into one bin, so that bins differ by one item at most, and keeps as many `held` pairs as that allows.
fn spread(item_count: usize, bin_count: usize, held: &[(usize, usize)]) -> Vec<(usize, usize)> {
    let Some(base) = item_count.checked_div(bin_count) else {
        return Vec::new();
    };
    let mut remainder = item_count % bin_count;
    let mut loads = vec![0; bin_count];
    let mut free: BTreeSet<usize> = (0..item_count).collect();
    let mut pairs = Vec::with_capacity(item_count);
    for limit in [base, base + 1] {
        for &(item, bin) in held {
            if let Some(load) = loads.get_mut(bin)
                && *load < limit
                && (*load < base || remainder > 0)
                && free.remove(&item)
            {
                remainder -= usize::from(*load == base);
                *load += 1;
                pairs.push((item, bin));
            }
        }
    }
    for limit in [base, base + 1] {
        for (bin, load) in loads.iter_mut().enumerate() {
            while *load < limit
                && let Some(item) = free.pop_first()
            {
                *load += 1;
                pairs.push((item, bin));
            }
        }
    }
    pairs
}
