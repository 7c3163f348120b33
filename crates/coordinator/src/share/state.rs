//! A share group in memory, and how records change it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metadata::MetadataImage;
use protocol::data::share_group_state_partition_metadata::{
    ShareGroupStatePartitionMetadataValue, TopicInfo, TopicPartitionsInfo,
};
use types::{PartitionIndex, TimestampMs, TopicId};

use super::operation::RunningOperation;
use crate::assignor::PartitionAssignment;
use crate::consumer::member::{own, word};
use crate::consumer::topic_cache::SubscribedTopicCache;
use crate::record::ShareGroupPart;

/// The group epoch and target epoch of a new group. Members need an epoch above 0 even before the first target.
const INITIAL_EPOCH: i32 = 1;

/// A share group.
#[expect(
    unnameable_types,
    reason = "only a variant of `CoordinatedGroup` names it"
)]
#[derive(Debug)]
pub struct ShareGroup {
    pub(super) epoch: i32,
    pub(super) metadata_hash: i64,
    pub(super) target_epoch: i32,
    /// When the target was computed, or 0 if it never was.
    pub(super) target_timestamp: TimestampMs,
    pub(super) members: BTreeMap<Arc<str>, ShareGroupMember>,
    pub(super) partitions: StatePartitions,

    // The fields below are in no record. Their times are monotonic.
    /// False if subscriptions, topics or `partitions` may have changed since they were last compared with the epoch.
    pub(super) is_up_to_date: bool,
    pub(super) topic_cache: SubscribedTopicCache,
    pub(super) running: Option<RunningOperation>,
    /// When partitions were last added to those that are initializing.
    pub(super) initializing_since: Duration,
    /// When the share coordinator was last asked whether the initialized partitions have state.
    pub(super) verified_at: Duration,
    /// Whether no verification has succeeded since the group was loaded.
    pub(super) is_unverified: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ShareGroupMember {
    pub(super) rack_id: Option<Arc<str>>,
    pub(super) client_id: Arc<str>,
    pub(super) client_host: Arc<str>,
    pub(super) topics: BTreeSet<Arc<str>>,
    pub(super) epoch: i32,
    pub(super) previous_epoch: i32,
    pub(super) assigned: PartitionAssignment,
    pub(super) target: PartitionAssignment,
}

/// The partitions that have, or may have, state in the share coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct StatePartitions {
    pub(super) initializing: PartitionAssignment,
    pub(super) initialized: PartitionAssignment,
    pub(super) deleting: BTreeSet<TopicId>,
}

impl Default for ShareGroup {
    fn default() -> Self {
        Self {
            epoch: INITIAL_EPOCH,
            metadata_hash: 0,
            target_epoch: INITIAL_EPOCH,
            target_timestamp: 0,
            members: BTreeMap::new(),
            partitions: StatePartitions::default(),
            is_up_to_date: false,
            topic_cache: SubscribedTopicCache::default(),
            running: None,
            initializing_since: Duration::ZERO,
            verified_at: Duration::ZERO,
            is_unverified: false,
        }
    }
}

impl ShareGroup {
    pub(super) fn apply(&mut self, part: &ShareGroupPart) {
        match part {
            ShareGroupPart::Metadata(Some(value)) => {
                self.epoch = value.epoch;
                self.metadata_hash = value.metadata_hash;
            }
            ShareGroupPart::TargetMetadata(Some(value)) => {
                self.target_epoch = value.assignment_epoch;
                self.target_timestamp = value.assignment_timestamp;
            }
            ShareGroupPart::Member(id, Some(value)) => {
                let member = self.member_mut(id);
                member.rack_id = value.rack_id.as_ref().map(own);
                member.client_id = own(&value.client_id);
                member.client_host = own(&value.client_host);
                member.topics = value.subscribed_topic_names.iter().map(own).collect();
                self.is_up_to_date = false;
            }
            ShareGroupPart::Member(id, None) => {
                self.members.remove(id);
                self.is_up_to_date = false;
            }
            ShareGroupPart::Target(id, Some(value)) => {
                let topics = value.topic_partitions.iter();
                self.member_mut(id).target = topics
                    .map(|topic| (TopicId(topic.topic_id), topic.partitions.clone()))
                    .collect();
            }
            ShareGroupPart::Target(id, None) => {
                if let Some(member) = self.members.get_mut(id) {
                    member.target = PartitionAssignment::new();
                }
            }
            ShareGroupPart::Current(id, Some(value)) => {
                let (member, topics) = (self.member_mut(id), value.assigned_partitions.iter());
                member.epoch = value.member_epoch;
                member.previous_epoch = value.previous_member_epoch;
                member.assigned = topics
                    .map(|topic| (TopicId(topic.topic_id), topic.partitions.clone()))
                    .collect();
            }
            ShareGroupPart::StatePartitions(value) => {
                self.partitions = value.as_ref().map(StatePartitions::of).unwrap_or_default();
                self.is_up_to_date = false;
            }
            // The tombstone of the member or of the group follows in the same batch.
            ShareGroupPart::Current(_, None)
            | ShareGroupPart::TargetMetadata(None)
            | ShareGroupPart::Metadata(None) => {}
        }
    }

    fn member_mut(&mut self, id: &Arc<str>) -> &mut ShareGroupMember {
        self.members.entry(Arc::clone(id)).or_default()
    }

    pub(crate) fn initialized_partitions(&self) -> impl Iterator<Item = (TopicId, PartitionIndex)> {
        self.partitions.initialized.partitions()
    }
}

impl StatePartitions {
    fn of(value: &ShareGroupStatePartitionMetadataValue) -> Self {
        let read = |topics: &[TopicPartitionsInfo]| {
            (topics.iter())
                .map(|topic| (TopicId(topic.topic_id), topic.partitions.clone()))
                .collect()
        };
        let deleting = value.deleting_topics.iter();
        Self {
            initializing: read(&value.initializing_topics),
            initialized: read(&value.initialized_topics),
            deleting: deleting.map(|topic| TopicId(topic.topic_id)).collect(),
        }
    }

    /// The record, without the topics that no longer exist. The share coordinator deletes their state by itself.
    pub(super) fn to_record(&self, image: &MetadataImage) -> ShareGroupStatePartitionMetadataValue {
        let name = |id| Some(word(image.topic_by_id(id)?.name()));
        let write = |assignment: &PartitionAssignment| {
            let topics = assignment.topics().filter_map(|(id, partitions)| {
                Some(TopicPartitionsInfo {
                    topic_id: id.0,
                    topic_name: name(id)?,
                    partitions: partitions.to_vec(),
                })
            });
            topics.collect()
        };
        let deleting = self.deleting.iter().filter_map(|id| {
            Some(TopicInfo {
                topic_id: id.0,
                topic_name: name(*id)?,
            })
        });
        ShareGroupStatePartitionMetadataValue {
            initializing_topics: write(&self.initializing),
            initialized_topics: write(&self.initialized),
            deleting_topics: deleting.collect(),
        }
    }

    /// Every topic that may have state, some more than once.
    pub(super) fn topics(&self) -> impl Iterator<Item = TopicId> {
        let assignments = self.initializing.topics().chain(self.initialized.topics());
        (assignments.map(|(id, _)| id)).chain(self.deleting.iter().copied())
    }

    pub(super) fn is_in_transition(&self) -> bool {
        !self.initializing.is_empty() || !self.deleting.is_empty()
    }
}

/// The partitions for which `keep` is true.
pub(super) fn filtered(
    assignment: &PartitionAssignment,
    keep: impl Fn(TopicId, PartitionIndex) -> bool,
) -> PartitionAssignment {
    let topics = assignment.topics().map(|(id, partitions)| {
        let kept = partitions.iter().copied().filter(|index| keep(id, *index));
        (id, kept.collect())
    });
    topics.collect()
}

/// Groups partitions by topic.
pub(super) fn assignment_of(
    partitions: impl IntoIterator<Item = (TopicId, PartitionIndex)>,
) -> PartitionAssignment {
    let mut topics = BTreeMap::<TopicId, Vec<PartitionIndex>>::new();
    for (topic, index) in partitions {
        topics.entry(topic).or_default().push(index);
    }
    topics.into_iter().collect()
}
