//! From a group and the cluster's topics to what an assignor works on.

use std::collections::BTreeMap;
use std::sync::Arc;

use metadata::{MetadataImage, PartitionRegistration};
use protocol::data::consumer_group_target_assignment_member::{
    ConsumerGroupTargetAssignmentMemberValue, TopicPartition,
};
use types::TopicId;

use super::member::ConsumerMemberMetadata;
use super::state::ConsumerGroup;
use crate::assignor::{AssignorTopic, GroupSpec, MemberSpec, PartitionAssignment, ServerAssignor};

/// What each member of the group should have, in the order of member ids. Only topics that exist.
pub(crate) fn compute(
    group: &ConsumerGroup,
    assignor: ServerAssignor,
    image: &MetadataImage,
) -> Vec<(Arc<str>, PartitionAssignment)> {
    let nothing = PartitionAssignment::new();
    let wants_racks = group
        .members
        .values()
        .any(|m| m.member_metadata.rack_id.is_some());
    let (topics, places) = topics(group, image, wants_racks);
    let mut shared: Option<(&ConsumerMemberMetadata, Arc<[usize]>)> = None;
    let mut members = Vec::with_capacity(group.members.len());
    for (id, member) in &group.members {
        let member_metadata = &*member.member_metadata;
        // Neighbours mostly subscribe the same: one list serves them all.
        let list = match &shared {
            Some((other, list)) if has_same_subscription(member_metadata, other) => {
                Arc::clone(list)
            }
            _ => subscription(group, member_metadata, &places),
        };
        shared = Some((member_metadata, Arc::clone(&list)));
        members.push(MemberSpec {
            id,
            instance_id: member_metadata.instance_id.as_deref(),
            rack_id: member_metadata.rack_id.as_deref(),
            topics: list,
            target: group.targets.get(id).map_or(&nothing, |target| target),
        });
    }
    let assigned = assignor.assign(&GroupSpec { members, topics });
    group.members.keys().cloned().zip(assigned).collect()
}

/// The assignor that most members ask for, the broker's first if none asks.
pub(crate) fn preferred(group: &ConsumerGroup, configured: &[String]) -> ServerAssignor {
    let mut votes: BTreeMap<usize, usize> = BTreeMap::new();
    for member in group.members.values() {
        let asked = member.member_metadata.server_assignor.as_deref();
        let index = asked.and_then(|name| configured.iter().position(|known| known == name));
        if let Some(index) = index {
            *votes.entry(index).or_default() += 1;
        }
    }
    let most = votes.values().max().copied();
    // Among equals, the one that is configured first.
    let winner = votes.iter().find(|(_, count)| Some(**count) == most);
    let index = winner.map_or(0, |(index, _)| *index);
    configured
        .get(index)
        .and_then(|name| ServerAssignor::from_name(name))
        .unwrap_or_default()
}

/// An assignment as the log has it.
pub(crate) fn to_record(target: &PartitionAssignment) -> ConsumerGroupTargetAssignmentMemberValue {
    let topics = target.topics().map(|(topic, partitions)| TopicPartition {
        topic_id: topic.0,
        partitions: partitions.to_vec(),
    });
    ConsumerGroupTargetAssignmentMemberValue {
        topic_partitions: topics.collect(),
    }
}

/// The topics that exist, in the order of their ids, and where each name stands among them.
fn topics<'a>(
    group: &'a ConsumerGroup,
    image: &MetadataImage,
    wants_racks: bool,
) -> (Vec<AssignorTopic>, BTreeMap<&'a str, usize>) {
    let mut found: BTreeMap<TopicId, (&str, &metadata::TopicImage)> = BTreeMap::new();
    for name in group.subscribed() {
        if let Some(topic) = image.topic(name) {
            found.insert(topic.id(), (name, topic));
        }
    }
    let places = (0..).zip(found.values()).map(|(i, (name, _))| (*name, i));
    let places = places.collect();
    let topics = found
        .values()
        .map(|(_, topic)| AssignorTopic {
            id: topic.id(),
            partition_count: topic.partition_count(),
            racks: match wants_racks {
                true => topic.partitions().map(|(_, p)| racks(p, image)).collect(),
                false => Vec::new(),
            },
        })
        .collect();
    (topics, places)
}

fn racks(partition: &PartitionRegistration, image: &MetadataImage) -> Vec<Arc<str>> {
    let replicas = partition.replicas.iter();
    replicas
        .filter_map(|node| image.broker(*node)?.rack.clone())
        .collect()
}

fn has_same_subscription(a: &ConsumerMemberMetadata, b: &ConsumerMemberMetadata) -> bool {
    a.topic_names == b.topic_names && a.regex() == b.regex()
}

fn subscription(
    group: &ConsumerGroup,
    member_metadata: &ConsumerMemberMetadata,
    places: &BTreeMap<&str, usize>,
) -> Arc<[usize]> {
    let matched = member_metadata
        .regex()
        .and_then(|regex| group.matched.get(regex));
    let matched = matched.into_iter().flat_map(|matched| &matched.topics);
    let names = member_metadata.topic_names.iter().chain(matched);
    let mut list: Vec<usize> = names
        .filter_map(|name| places.get(&**name).copied())
        .collect();
    list.sort_unstable();
    list.dedup();
    list.into()
}
