//! A consumer group becomes a classic group when the last member that heartbeats is gone and only
//! classic members are left.

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::MetadataImage;
use protocol::data::consumer_protocol_assignment::TopicPartition;

use super::embedded;
use super::embedded::CONSUMER;
use super::member::{ConsumerGroupMember, word};
use super::state::ConsumerGroup;
use super::update::MEMBER_TIMERS;
use crate::assignor::PartitionAssignment;
use crate::classic::{ClassicGroup, ClassicGroupSnapshot, ClassicMemberSnapshot};
use crate::env::GroupEnvironment;
use crate::group::CoordinatedGroup;
use crate::record::{ConsumerGroupPart, GroupId, GroupRecord};
use crate::settings::GroupCoordinatorConfig;
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// Whether only classic members are left without those that are `leaving`.
pub(crate) fn is_due(
    group: &ConsumerGroup,
    leaving: &BTreeSet<Arc<str>>,
    settings: &GroupCoordinatorConfig,
) -> bool {
    let mut staying = group
        .members
        .iter()
        .filter(|(id, _)| !leaving.contains(*id));
    let staying_count = staying.clone().count();
    settings.consumer_migration.downgrade
        && staying_count > 0
        && staying_count <= settings.max_size
        && staying.all(|(_, member)| member.member_metadata.is_classic())
}

/// Replaces the group in the slot by a classic one of those who are not `leaving`. They rebalance.
pub(crate) fn carry_out(
    slot: &mut CoordinatedGroup,
    id: &GroupId,
    env: &mut GroupEnvironment<'_>,
    leaving: &BTreeSet<Arc<str>>,
) {
    let Some(group) = clear(slot, id, env) else {
        return;
    };
    let staying = group
        .members
        .iter()
        .filter(|(id, _)| !leaving.contains(*id));
    let portrait = ClassicGroupSnapshot {
        generation: group.epoch,
        protocol_type: Some(Arc::from(CONSUMER)),
        protocol: None,
        leader: None,
        members: staying
            .map(|(id, member)| member_of(id, member, env.image))
            .collect(),
    };
    *slot = CoordinatedGroup::Classic(ClassicGroup::from_portrait(portrait, id, env, true));
}

/// Ends the consumer group in the slot, in the log as well, and gives what it was.
pub(crate) fn clear(
    slot: &mut CoordinatedGroup,
    id: &GroupId,
    env: &mut GroupEnvironment<'_>,
) -> Option<ConsumerGroup> {
    if !slot.is_consumer() {
        return None;
    }
    let CoordinatedGroup::Consumer(group) = std::mem::take(slot) else {
        return None;
    };
    for member in group.members.keys() {
        for kind in MEMBER_TIMERS {
            env.timers.disarm(&GroupTimerKey::member(id, member, kind));
        }
    }
    for kind in [GroupTimerKind::Assignment, GroupTimerKind::Regex] {
        env.timers.disarm(&GroupTimerKey::group(id, kind));
    }
    for part in tombstones(&group) {
        let group = Arc::clone(id);
        env.out.record(GroupRecord::ConsumerGroup { group, part });
    }
    Some(group)
}

/// The records that end a consumer group.
pub(crate) fn tombstones(group: &ConsumerGroup) -> Vec<ConsumerGroupPart> {
    let members = group.members.keys();
    let targets = group.targets.keys();
    let current = members
        .clone()
        .map(|id| ConsumerGroupPart::Current(Arc::clone(id), None));
    let target = targets.map(|id| ConsumerGroupPart::Target(Arc::clone(id), None));
    let member = members.map(|id| ConsumerGroupPart::Member(Arc::clone(id), None));
    let regexes = group.matched.keys();
    let regexes = regexes.map(|regex| ConsumerGroupPart::Regex(Arc::clone(regex), None));
    current
        .chain(target)
        .chain([ConsumerGroupPart::TargetMetadata(None)])
        .chain(member)
        .chain(regexes)
        .chain([
            ConsumerGroupPart::PartitionMetadata,
            ConsumerGroupPart::Metadata(None),
        ])
        .collect()
}

/// The member with what it holds, also what it was to give up and may not have heard of: should the group become a
/// consumer group again before it has joined, no other member may have that.
fn member_of(
    id: &Arc<str>,
    member: &ConsumerGroupMember,
    image: &MetadataImage,
) -> ClassicMemberSnapshot {
    let member_metadata = &*member.member_metadata;
    let classic = member_metadata.classic.as_ref();
    let protocols = classic
        .map(|classic| classic.protocols.clone())
        .unwrap_or_default();
    let subscribed = protocols.first().map(|(_, metadata)| metadata.clone());
    let mut held = PartitionAssignment::new();
    for (topic, partition, _) in member.current.held() {
        held.insert(topic, [partition]);
    }
    let topics = named(&held, image);
    ClassicMemberSnapshot {
        id: Arc::clone(id),
        instance_id: member_metadata.instance_id.clone(),
        client_id: Arc::clone(&member_metadata.client_id),
        client_host: Arc::clone(&member_metadata.client_host),
        rebalance_timeout_ms: member_metadata.rebalance_timeout_ms,
        session_timeout_ms: classic.map_or(0, |classic| classic.session_timeout_ms),
        protocols,
        assignment: embedded::assign(topics, &subscribed.unwrap_or_default()),
    }
}

/// Partitions by name, of topics that exist.
pub(crate) fn named(target: &PartitionAssignment, image: &MetadataImage) -> Vec<TopicPartition> {
    let topics = target.topics().filter_map(|(topic, partitions)| {
        let topic = image.topic_by_id(topic)?;
        Some(TopicPartition {
            topic: word(topic.name()),
            partitions: partitions.to_vec(),
        })
    });
    topics.collect()
}
