//! A classic group becomes a consumer group when the first member joins it by heartbeat.
//!
//! Its members stay as they are, with what they were assigned, and go on through the classic requests;
//! the generation becomes the group epoch. Nothing that the classic group says may be lost, so one
//! whose bytes cannot be read stays classic.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use metadata::MetadataImage;
use protocol::data::consumer_group_metadata::ConsumerGroupMetadataValue;
use protocol::data::consumer_group_target_assignment_metadata::ConsumerGroupTargetAssignmentMetadataValue;
use types::{ErrorCode, PartitionIndex, TopicId};

use super::embedded::CONSUMER;
use super::error::ConsumerGroupError;
use super::member::{
    ClassicMemberInfo, ConsumerMemberMetadata, ConsumerMemberState, CurrentAssignment, own,
};
use super::owned_partitions::OwnedPartitions;
use super::state::ConsumerGroup;
use super::update::ConsumerGroupUpdate;
use super::{assign, embedded, hash};
use crate::assignor::PartitionAssignment;
use crate::classic::{ClassicGroup, ClassicGroupSnapshot, ClassicMemberSnapshot};
use crate::env::GroupEnvironment;
use crate::group::CoordinatedGroup;
use crate::record::{ConsumerGroupPart, GroupId, GroupRecord};
use crate::settings::GroupCoordinatorConfig;

/// A consumer group that takes another one's place, with the records that say so.
pub(crate) struct GroupUpgrade {
    pub(crate) group: ConsumerGroup,
    parts: Vec<ConsumerGroupPart>,
    is_from_classic: bool,
}

impl GroupUpgrade {
    /// A new group.
    pub(crate) fn from_nothing() -> Self {
        Self {
            group: ConsumerGroup::default(),
            parts: Vec::new(),
            is_from_classic: false,
        }
    }

    /// What the classic group would be.
    pub(crate) fn of(
        classic: &ClassicGroup,
        id: &GroupId,
        image: &MetadataImage,
        settings: &GroupCoordinatorConfig,
    ) -> Result<Self, ConsumerGroupError> {
        let mut upgrade = Self {
            is_from_classic: true,
            ..Self::from_nothing()
        };
        if classic.is_empty() {
            return Ok(upgrade);
        }
        let portrait = classic.portrait();
        let refuse = |why: &str| {
            let message =
                format!("Cannot upgrade classic group {id} to consumer group because {why}.");
            ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message)
        };
        if !settings.consumer_migration.upgrade {
            return Err(refuse("online upgrade is disabled"));
        }
        if portrait.protocol_type.as_deref() != Some(CONSUMER) {
            return Err(refuse(
                "the group does not use the consumer embedded protocol",
            ));
        }
        if portrait.members.len() > settings.consumer_max_size {
            return Err(refuse(
                "the group size exceeds the consumer group maximum size",
            ));
        }
        match upgrade.take_over(&portrait, image) {
            Ok(()) => Ok(upgrade),
            Err(Unreadable::Bytes) => Err(refuse("the embedded consumer protocol is malformed")),
            Err(Unreadable::UserData) => Err(refuse(
                "an unsupported custom assignor is in use. Please refer to the documentation or switch to a \
                 default assignor before re-attempting the upgrade",
            )),
        }
    }

    fn take_over(
        &mut self,
        portrait: &ClassicGroupSnapshot,
        image: &MetadataImage,
    ) -> Result<(), Unreadable> {
        // Epoch 0 is what a member says that joins.
        let epoch = portrait.generation.max(1);
        let mut taken = BTreeSet::new();
        let mut targets = BTreeMap::new();
        for member in &portrait.members {
            let member_metadata = about(member, portrait.protocol.as_deref())?;
            let target = assigned(&member.assignment, image, &mut taken)?;
            let id = Arc::clone(&member.id);
            targets.insert(Arc::clone(&id), target);
            self.push(ConsumerGroupPart::Member(
                id,
                Some(member_metadata.to_record()),
            ));
        }
        let metadata_hash = hash::of_topics(self.group.subscribed(), image);
        self.push(ConsumerGroupPart::Metadata(Some(
            ConsumerGroupMetadataValue {
                epoch,
                metadata_hash,
            },
        )));
        for (id, target) in &targets {
            let value = assign::to_record(target);
            self.push(ConsumerGroupPart::Target(Arc::clone(id), Some(value)));
        }
        self.push(ConsumerGroupPart::TargetMetadata(Some(
            ConsumerGroupTargetAssignmentMetadataValue {
                assignment_epoch: epoch,
                assignment_timestamp: 0,
            },
        )));
        for (id, target) in targets {
            let partitions = target.partitions();
            let current = CurrentAssignment {
                epoch,
                previous_epoch: epoch,
                state: ConsumerMemberState::Stable,
                assigned: partitions.map(|(t, p)| (t, p, epoch)).collect(),
                revoking: OwnedPartitions::default(),
            };
            self.push(ConsumerGroupPart::Current(id, Some(current.to_record())));
        }
        Ok(())
    }

    fn push(&mut self, part: ConsumerGroupPart) {
        self.group.apply(&part);
        self.parts.push(part);
    }

    /// Puts the group into the slot and writes it down. Members that wait in the classic group join again.
    pub(crate) fn carry_out(
        self,
        slot: &mut CoordinatedGroup,
        id: &GroupId,
        env: &mut GroupEnvironment<'_>,
    ) {
        if let CoordinatedGroup::Classic(classic) = slot {
            classic.dissolve(env);
        }
        if self.is_from_classic {
            env.out.record(GroupRecord::ClassicGroup {
                group: Arc::clone(id),
                value: None,
            });
        }
        for part in self.parts {
            let group = Arc::clone(id);
            env.out.record(GroupRecord::ConsumerGroup { group, part });
        }
        let mut group = self.group;
        let members: Vec<Arc<str>> = group.members.keys().cloned().collect();
        let mut work = ConsumerGroupUpdate {
            id,
            group: &mut group,
            env,
        };
        for member in &members {
            work.restart_session(member);
        }
        *slot = CoordinatedGroup::Consumer(group);
    }
}

enum Unreadable {
    Bytes,
    UserData,
}

fn about(
    member: &ClassicMemberSnapshot,
    protocol: Option<&str>,
) -> Result<ConsumerMemberMetadata, Unreadable> {
    let protocols = &member.protocols;
    let chosen = protocols.iter().find(|(name, _)| Some(&**name) == protocol);
    // Without a choice yet, whatever the member likes best.
    let (_, metadata) = chosen.or(protocols.first()).ok_or(Unreadable::Bytes)?;
    let subscription = embedded::subscription(metadata).ok_or(Unreadable::Bytes)?;
    Ok(ConsumerMemberMetadata {
        instance_id: member.instance_id.clone(),
        rack_id: subscription
            .rack_id
            .as_ref()
            .filter(|r| !r.is_empty())
            .map(own),
        client_id: Arc::clone(&member.client_id),
        client_host: Arc::clone(&member.client_host),
        topic_names: subscription.topics.iter().map(own).collect(),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        classic: Some(ClassicMemberInfo {
            session_timeout_ms: member.session_timeout_ms,
            protocols: protocols.clone(),
        }),
        ..ConsumerMemberMetadata::default()
    })
}

/// What a member was assigned, of topics that exist. A partition that a client's assignor gave to two
/// members stays with the first.
fn assigned(
    bytes: &Bytes,
    image: &MetadataImage,
    taken: &mut BTreeSet<(TopicId, PartitionIndex)>,
) -> Result<PartitionAssignment, Unreadable> {
    let assignment = embedded::assignment(bytes).ok_or(Unreadable::Bytes)?;
    if assignment.user_data.is_some_and(|data| !data.is_empty()) {
        return Err(Unreadable::UserData);
    }
    let mut target = PartitionAssignment::new();
    for topic in &assignment.assigned_partitions {
        let Some(known) = image.topic(&topic.topic) else {
            continue;
        };
        let partitions = topic.partitions.iter().copied();
        let partitions = partitions.filter(|index| known.partition(*index).is_some());
        let free = partitions.filter(|index| taken.insert((known.id(), *index)));
        target.insert(known.id(), free);
    }
    Ok(target)
}
