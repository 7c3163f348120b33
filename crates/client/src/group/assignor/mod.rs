//! Assigns partitions in a classic group, on the member that leads it. Pure: the same members and topics give the
//! same assignment.

mod range;
mod round_robin;
mod sticky;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::TopicPartition;

/// An assignor, as in `partition.assignment.strategy`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[doc(alias = "ConsumerPartitionAssignor")]
pub enum Assignor {
    /// `range`: each member gets a consecutive range of each topic's partitions.
    Range,
    /// `roundrobin`: the partitions of all topics go to the members in turn.
    RoundRobin,
    /// `cooperative-sticky`: members get equally many and keep what they have. A partition that moves is given up by
    /// its former member first.
    CooperativeSticky,
}

impl Assignor {
    /// The protocol name for which members vote when they join.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Range => "range",
            Self::RoundRobin => "roundrobin",
            Self::CooperativeSticky => "cooperative-sticky",
        }
    }

    /// The assignor of that name. Java's class names are accepted, too.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        match name.rsplit('.').next()? {
            "range" | "RangeAssignor" => Some(Self::Range),
            "roundrobin" | "RoundRobinAssignor" => Some(Self::RoundRobin),
            "cooperative-sticky" | "CooperativeStickyAssignor" => Some(Self::CooperativeSticky),
            _ => None,
        }
    }

    /// Whether members continue to read during a rebalance.
    pub(crate) fn is_cooperative(self) -> bool {
        self == Self::CooperativeSticky
    }

    /// Assigns the partitions of all topics that members subscribe to. The result has an entry for every member.
    pub(crate) fn assign(
        self,
        members: &[AssignorMember],
        topics: &PartitionCounts,
    ) -> PartitionsByMember {
        match self {
            Self::Range => range::assign(members, topics),
            Self::RoundRobin => round_robin::assign(members, topics),
            Self::CooperativeSticky => sticky::assign_cooperatively(members, topics),
        }
    }
}

/// A member that takes part in the assignment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AssignorMember {
    /// The member's id. A restarted member gets a new one.
    pub(crate) member_id: String,
    /// `group.instance.id`, if it is a static member.
    pub(crate) instance_id: Option<String>,
    /// The topics that the member subscribes to.
    pub(crate) topics: BTreeSet<Arc<str>>,
    /// The partitions that the member still reads, according to its subscription.
    pub(crate) owned: Vec<TopicPartition>,
    /// The generation in which the member got these partitions; -1 if unknown.
    pub(crate) generation: i32,
}

/// The number of partitions of each topic. Topics that do not exist are absent.
pub(crate) type PartitionCounts = BTreeMap<Arc<str>, i32>;

/// Partitions by member id.
pub(crate) type PartitionsByMember = BTreeMap<String, Vec<TopicPartition>>;

/// The members in the order in which they get partitions: static members first, by instance id,
/// because that id stays the same after a restart.
fn in_order(members: &[AssignorMember]) -> Vec<&AssignorMember> {
    let mut ordered: Vec<&AssignorMember> = members.iter().collect();
    ordered.sort_by_key(|member| {
        let instance_id = member.instance_id.as_ref();
        (instance_id.is_none(), instance_id, &member.member_id)
    });
    ordered
}

/// No partitions for any member.
fn empty(members: &[AssignorMember]) -> PartitionsByMember {
    let ids = members.iter().map(|member| member.member_id.clone());
    ids.map(|id| (id, Vec::new())).collect()
}

#[cfg(test)]
pub(super) mod testing {
    use super::*;

    pub(in super::super) fn candidate(
        id: &str,
        topics: &[&str],
        owned: &[(&str, i32)],
    ) -> AssignorMember {
        AssignorMember {
            member_id: id.to_owned(),
            instance_id: None,
            topics: topics.iter().map(|name| Arc::from(*name)).collect(),
            owned: partitions(owned),
            generation: if owned.is_empty() { -1 } else { 1 },
        }
    }

    pub(in super::super) fn partitions(named: &[(&str, i32)]) -> Vec<TopicPartition> {
        let named = named.iter();
        named
            .map(|(topic, index)| TopicPartition::new(*topic, *index))
            .collect()
    }

    pub(in super::super) fn counts(topics: &[(&str, i32)]) -> PartitionCounts {
        let topics = topics.iter();
        topics
            .map(|(name, count)| (Arc::from(*name), *count))
            .collect()
    }

    /// The assignment as text: `a: t-0 t-1; b: t-2`.
    pub(in super::super) fn shown(assignment: &PartitionsByMember) -> String {
        let members = assignment.iter().map(|(member, partitions)| {
            let mut partitions: Vec<_> = partitions.iter().map(ToString::to_string).collect();
            partitions.sort();
            format!("{member}: {}", partitions.join(" "))
        });
        members.collect::<Vec<_>>().join("; ")
    }
}
