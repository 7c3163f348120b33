//! The input of an assignor.

use std::sync::Arc;

use types::TopicId;

use super::assignment::PartitionAssignment;

/// A group's members and subscribed topics.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupSpec<'a> {
    /// The members, in the order of their ids.
    pub(crate) members: Vec<MemberSpec<'a>>,
    /// All topics that a member subscribed and that exist, in the order of their ids.
    pub(crate) topics: Vec<AssignorTopic>,
}

/// A member as an assignor sees it.
#[derive(Clone, Debug)]
pub(crate) struct MemberSpec<'a> {
    /// The member id.
    pub(crate) id: &'a str,
    /// The instance id of a static member.
    pub(crate) instance_id: Option<&'a str>,
    /// Its `client.rack`.
    pub(crate) rack_id: Option<&'a str>,
    /// Indexes into [`GroupSpec::topics`], ascending: the topics it subscribed.
    pub(crate) topics: Arc<[usize]>,
    /// What the last target assignment gave it.
    pub(crate) target: &'a PartitionAssignment,
}

/// A topic as an assignor sees it.
#[derive(Clone, Debug, Default)]
pub(crate) struct AssignorTopic {
    /// Its id.
    pub(crate) id: TopicId,
    /// How many partitions it has.
    pub(crate) partition_count: usize,
    /// The racks of each partition's replicas; empty if no rack is known.
    pub(crate) racks: Vec<Vec<Arc<str>>>,
}
