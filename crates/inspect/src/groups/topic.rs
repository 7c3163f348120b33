//! The groups that consume one topic, without the cost of what they and other groups have in other topics.

use client::admin::{GroupFilter, GroupListing, GroupType};
use client::{Admin, Error, Result};
use types::TopicPartition;

/// Marks a topic in the types filter of `ListGroups`. A broker that does not know it sees a type that no group has.
const TOPIC_FILTER_PREFIX: &str = "raudal.topic:";
/// A response has an entry for each partition that was requested for each group, even if no offset is committed. Beyond
/// so many entries, all committed offsets are requested instead.
const REQUESTED_OFFSETS_MAX: usize = 100_000;

/// Limits the progress of groups to one topic.
#[derive(Debug)]
pub struct TopicScope {
    pub(super) name: String,
    partitions: Vec<TopicPartition>,
}

impl TopicScope {
    /// All partitions of a topic.
    pub fn new(name: &str, partition_count: usize) -> Self {
        let indexes = (0..).take(partition_count);
        Self {
            name: name.to_owned(),
            partitions: indexes.map(|it| TopicPartition::new(name, it)).collect(),
        }
    }

    /// The partitions to request for each of so many groups. `None` stands for all offsets of a group.
    pub(super) fn requested(&self, group_count: usize) -> Option<&[TopicPartition]> {
        let count = group_count.saturating_mul(self.partitions.len());
        (count <= REQUESTED_OFFSETS_MAX).then_some(&self.partitions)
    }
}

/// Lists at least the groups that have offsets or assigned partitions in a topic. Kafka lists all groups.
///
/// # Errors
/// Those of [`Admin::list_groups`].
pub async fn list_of_topic(admin: &Admin, topic: &str) -> Result<GroupListing> {
    match admin.list_groups(&filter(topic)).await {
        Ok(listing) if !listing.failed.iter().any(|(_, it)| may_lack_filter(it)) => Ok(listing),
        Err(error) if !may_lack_filter(&error) => Err(error),
        _ => admin.list_groups(&GroupFilter::default()).await,
    }
}

/// Passes groups of every type, and names the topic.
pub(super) fn filter(topic: &str) -> GroupFilter {
    GroupFilter {
        states: Vec::new(),
        types: vec![
            GroupType::Classic,
            GroupType::Consumer,
            GroupType::Share,
            GroupType::Streams,
            GroupType::Other(format!("{TOPIC_FILTER_PREFIX}{topic}")),
        ],
    }
}

/// Whether a request without the filter may succeed. Kafka has the types filter from version 3.8 on.
const fn may_lack_filter(error: &Error) -> bool {
    !matches!(
        error,
        Error::TimedOut { .. } | Error::BrokerUnreachable { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_scope_names_its_partitions_only_while_the_response_stays_small() {
        let scope = TopicScope::new("t", 500);
        assert_eq!(scope.requested(200).map(<[_]>::len), Some(500));
        assert_eq!(scope.requested(20_000), None);
    }
}
