//! What assignors work on: the members, and the topics with their partitions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use types::TopicPartition;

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

/// The members in the order in which they get partitions: static members first, by instance id, because that stays
/// the same after a restart.
pub(super) fn in_order(members: &[AssignorMember]) -> Vec<&AssignorMember> {
    let mut ordered: Vec<&AssignorMember> = members.iter().collect();
    ordered.sort_by_key(|member| {
        let instance_id = member.instance_id.as_ref();
        (instance_id.is_none(), instance_id, &member.member_id)
    });
    ordered
}

/// No partitions for any member.
pub(super) fn empty(members: &[AssignorMember]) -> PartitionsByMember {
    let ids = members.iter().map(|member| member.member_id.clone());
    ids.map(|id| (id, Vec::new())).collect()
}
