//! Describes a streams group, and validates offset requests against it.

use std::sync::Arc;

use metadata::MetadataImage;
use protocol::Str;
use protocol::data::streams_group_topology as record;
use protocol::messages::list_groups::ListedGroup;
use protocol::messages::streams_group_describe::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member, Subtopology, TaskIds, TaskOffset,
    TopicInfo, Topology,
};
use types::{ErrorCode, PartitionIndex};

use super::assignor;
use super::state::{StreamsGroup, StreamsGroupMember};
use super::tasks::{self, TaskOffsets, TaskRole, TaskSet};
use crate::consumer::member::word;
use crate::env::{CommitterIdentity, GroupCall, GroupEnvironment};
use crate::group::GroupEmptiness;

/// The group type and the protocol type.
const STREAMS: &str = "streams";
/// From this version on, `OffsetCommit` knows member epochs.
const COMMITS_BY_EPOCH_VERSION: i16 = 9;

impl StreamsGroup {
    fn is_ready(&self) -> bool {
        self.metadata.validated_topology_epoch == self.topology.epoch
    }

    fn state_name(&self) -> &'static str {
        let is_reconciled =
            |member: &StreamsGroupMember| member.current.is_reconciled_to(self.target_epoch);
        if self.members.is_empty() {
            "Empty"
        } else if !self.is_ready() {
            "NotReady"
        } else if self.metadata.epoch > self.target_epoch {
            "Assigning"
        } else if self.members.values().all(is_reconciled) {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    pub(crate) fn describe(
        &self,
        call: &GroupCall<'_>,
        env: &GroupEnvironment<'_>,
    ) -> DescribedGroup {
        let subtopologies = self.topology.subtopologies.iter();
        let image = self.is_ready().then_some(env.image);
        DescribedGroup {
            group_id: word(call.id),
            group_state: self.state_name().into(),
            group_epoch: self.metadata.epoch,
            assignment_epoch: self.target_epoch,
            topology: Some(Topology {
                epoch: self.topology.epoch,
                subtopologies: Some(
                    subtopologies
                        .map(|it| describe_subtopology(it, image))
                        .collect(),
                ),
            }),
            members: self.members.iter().map(describe_member).collect(),
            assignor_name: Some(Str::from_static(assignor::NAME)),
            ..DescribedGroup::default()
        }
    }

    pub(crate) fn list(&self) -> ListedGroup {
        ListedGroup {
            protocol_type: STREAMS.into(),
            group_state: self.state_name().into(),
            group_type: STREAMS.into(),
            ..ListedGroup::default()
        }
    }

    /// The name of its state, and the number of its members.
    pub(crate) fn state_and_size(&self) -> (&'static str, usize) {
        (self.state_name(), self.members.len())
    }

    /// Whether the committer is a member whose epoch is not from the future. Older epochs are left to
    /// [`StreamsGroup::validate_partition_commit`].
    pub(crate) fn validate_offset_commit(
        &self,
        committer: &CommitterIdentity<'_>,
    ) -> Result<(), ErrorCode> {
        let epoch = committer.generation_or_epoch;
        if (epoch < 0 && self.members.is_empty())
            || (committer.is_transactional && committer.is_outside())
        {
            return Ok(());
        }
        let member = self.members.get(committer.member_id);
        let member = member.ok_or(ErrorCode::UnknownMemberId)?;
        if !committer.is_transactional && committer.version < COMMITS_BY_EPOCH_VERSION {
            return Err(ErrorCode::UnsupportedVersion);
        }
        if epoch > member.current.epoch {
            return Err(ErrorCode::StaleMemberEpoch);
        }
        Ok(())
    }

    /// Accepts an older epoch only if the member has had the partition's active task ever since that epoch.
    pub(crate) fn validate_partition_commit(
        &self,
        committer: &CommitterIdentity<'_>,
        topic: &str,
        partition: PartitionIndex,
    ) -> Result<(), ErrorCode> {
        let Some(member) = self.members.get(committer.member_id) else {
            return Ok(());
        };
        let (epoch, current) = (committer.generation_or_epoch, &member.current);
        let has_task = |id: &Arc<str>| {
            current.has_held_since(epoch, (TaskRole::Active, Arc::clone(id)), partition)
        };
        if epoch == current.epoch || self.topology.readers.get(topic).is_some_and(has_task) {
            return Ok(());
        }
        Err(ErrorCode::StaleMemberEpoch)
    }

    pub(crate) fn validate_offset_fetch(
        &self,
        member_id: Option<&str>,
        member_epoch: i32,
    ) -> Result<(), ErrorCode> {
        if member_id.is_none() && member_epoch < 0 {
            return Ok(());
        }
        match self.members.get(member_id.unwrap_or_default()) {
            Some(member) if member.current.epoch == member_epoch => Ok(()),
            Some(_) => Err(ErrorCode::StaleMemberEpoch),
            None => Err(ErrorCode::UnknownMemberId),
        }
    }

    /// Whether the group has members and reads the topic, as a source topic or as a repartition topic.
    pub(crate) fn is_subscribed(&self, topic: &str) -> bool {
        !self.members.is_empty() && self.topology.readers.contains_key(topic)
    }

    pub(crate) fn validate_delete_group(&self) -> Result<(), ErrorCode> {
        match self.members.is_empty() {
            true => Ok(()),
            false => Err(ErrorCode::NonEmptyGroup),
        }
    }

    /// The records do not say since when a group is empty, so each offset expires by its commit time.
    pub(crate) fn empty_since(&self) -> GroupEmptiness {
        match self.members.is_empty() {
            true => GroupEmptiness::NoGroup,
            false => GroupEmptiness::Occupied,
        }
    }
}

/// The description of a group that does not exist, or that `has_other_type`.
pub(crate) fn describe_missing(call: &GroupCall<'_>, has_other_type: bool) -> DescribedGroup {
    let message = match has_other_type {
        true => format!("Group {} is not a streams group.", call.id),
        false => format!("Group {} not found.", call.id),
    };
    DescribedGroup {
        error_code: ErrorCode::GroupIdNotFound.to_wire(),
        error_message: Some(message.into()),
        group_id: word(call.id),
        ..DescribedGroup::default()
    }
}

/// With an image, internal topics have their actual partition counts instead of the declared ones.
fn describe_subtopology(
    subtopology: &record::Subtopology,
    image: Option<&MetadataImage>,
) -> Subtopology {
    let sorted = |names: &[Str]| {
        let mut names = names.to_vec();
        names.sort();
        names
    };
    let describe_topic = |topic: &record::TopicInfo| {
        let actual =
            image.and_then(|image| i32::try_from(image.topic(&topic.name)?.partition_count()).ok());
        let configs = topic.topic_configs.iter().map(|config| KeyValue {
            key: config.key.clone(),
            value: config.value.clone(),
        });
        TopicInfo {
            name: topic.name.clone(),
            partitions: actual.unwrap_or(topic.partitions),
            replication_factor: topic.replication_factor,
            topic_configs: configs.collect(),
        }
    };
    let describe_topics = |topics: &[record::TopicInfo]| {
        let mut topics: Vec<TopicInfo> = topics.iter().map(describe_topic).collect();
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        topics
    };
    Subtopology {
        subtopology_id: subtopology.subtopology_id.clone(),
        source_topics: sorted(&subtopology.source_topics),
        repartition_sink_topics: sorted(&subtopology.repartition_sink_topics),
        state_changelog_topics: describe_topics(&subtopology.state_changelog_topics),
        repartition_source_topics: describe_topics(&subtopology.repartition_source_topics),
    }
}

fn describe_member((id, member): (&Arc<str>, &StreamsGroupMember)) -> Member {
    let metadata = member.metadata.clone();
    let tags = metadata.client_tags.into_iter().map(|tag| KeyValue {
        key: tag.key,
        value: tag.value,
    });
    Member {
        member_id: word(id),
        member_epoch: member.current.epoch,
        instance_id: metadata.instance_id,
        rack_id: metadata.rack_id,
        client_id: metadata.client_id,
        client_host: metadata.client_host,
        topology_epoch: metadata.topology_epoch,
        process_id: metadata.process_id,
        user_endpoint: metadata.user_endpoint.map(|endpoint| Endpoint {
            host: endpoint.host,
            port: endpoint.port,
        }),
        client_tags: tags.collect(),
        task_offsets: describe_offsets(&member.task_offsets),
        task_end_offsets: describe_offsets(&member.task_end_offsets),
        assignment: describe_tasks(&tasks::without_epochs(&member.current.assigned)),
        target_assignment: describe_tasks(&member.target),
        is_classic: false,
    }
}

fn describe_offsets(offsets: &TaskOffsets) -> Vec<TaskOffset> {
    let offsets = offsets
        .iter()
        .map(|((subtopology, partition), offset)| TaskOffset {
            subtopology_id: word(subtopology),
            partition: *partition,
            offset: *offset,
        });
    offsets.collect()
}

fn describe_tasks(set: &TaskSet) -> Assignment {
    let [active_tasks, standby_tasks, warmup_tasks] =
        tasks::lists(set, |subtopology_id, partitions| TaskIds {
            subtopology_id,
            partitions,
        });
    Assignment {
        active_tasks,
        standby_tasks,
        warmup_tasks,
    }
}
