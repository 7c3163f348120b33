//! Describes streams groups: their members and tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use protocol::Str;
use protocol::messages::streams_group_describe::{
    DescribedGroup, Member, StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, TaskIds,
};
use types::TopicPartition;

use super::super::by_coordinator::ByKey;
use super::super::{Admin, text};
use super::{GroupDescription, GroupMember, GroupType};
use crate::{Error, Result};

/// The topics that each subtopology reads: its source topics and its repartition topics.
type InputTopics<'a> = BTreeMap<&'a str, Vec<&'a str>>;

/// A streams group as its coordinator describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamsGroupDescription {
    /// The group and its members. The assignment of a member is the input partitions of its active tasks. If the topics
    /// of a subtopology have different partition counts, some of these partitions do not exist.
    pub group: GroupDescription,
    /// The process and the tasks of each member, by member ID.
    pub tasks: BTreeMap<String, MemberTasks>,
}

/// The process and the tasks of a member of a streams group.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MemberTasks {
    /// The ID of the Kafka Streams instance. Each of its threads is a member.
    pub process_id: String,
    /// `application.server`, as `host:port`.
    pub endpoint: Option<String>,
    /// The tasks that the member processes.
    pub active: Vec<StreamsTaskId>,
    /// The tasks whose state the member replicates.
    pub standby: Vec<StreamsTaskId>,
    /// The tasks whose state the member restores in order to take them over.
    pub warmup: Vec<StreamsTaskId>,
}

/// A task of a streams group. It is displayed as Kafka Streams does: `0_3`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamsTaskId {
    /// The ID of the subtopology.
    pub subtopology: String,
    /// The index of the input partitions.
    pub partition: i32,
}

impl fmt::Display for StreamsTaskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}", self.subtopology, self.partition)
    }
}

impl Admin {
    /// Describes streams groups, with a result for each group: `GROUP_ID_NOT_FOUND` if the group does not exist or is
    /// of another type, and [`Error::Unsupported`] if its coordinator lacks the API.
    ///
    /// # Errors
    /// No coordinator answered within `default.api.timeout.ms`.
    pub async fn describe_streams_groups(
        &self,
        groups: &[&str],
    ) -> Result<ByKey<StreamsGroupDescription>> {
        let make = |groups: &[&str], _version| {
            vec![StreamsGroupDescribeRequest {
                group_ids: groups.iter().map(|group| Str::from(*group)).collect(),
                ..StreamsGroupDescribeRequest::default()
            }]
        };
        let read = |_: &_, response: StreamsGroupDescribeResponse, _| {
            let results = response.groups.iter().map(|group| {
                let what = || format!("describe streams group {}", group.group_id);
                let checked = Error::check(group.error_code, group.error_message.as_deref(), what);
                let coordinator = self.known_coordinator(&group.group_id);
                let described = checked.map(|()| description(group, coordinator));
                (group.group_id.to_string(), described)
            });
            results.collect()
        };
        self.by_coordinator(groups, i16::MAX, make, read).await
    }
}

fn description(group: &DescribedGroup, coordinator: Option<i32>) -> StreamsGroupDescription {
    let topology = group.topology.iter();
    let subtopologies = topology.flat_map(|topology| topology.subtopologies.iter().flatten());
    let inputs = subtopologies.map(|subtopology| {
        let repartitioned = subtopology.repartition_source_topics.iter();
        let sources = subtopology.source_topics.iter();
        let topics = sources.chain(repartitioned.map(|topic| &topic.name));
        let topics = topics.map(|name| &**name).collect();
        (&*subtopology.subtopology_id, topics)
    });
    let inputs: InputTopics<'_> = inputs.collect();
    let members = group.members.iter();
    StreamsGroupDescription {
        group: GroupDescription {
            group_id: group.group_id.to_string(),
            group_type: GroupType::Streams,
            state: group.group_state.to_string(),
            protocol_type: GroupType::Streams.to_string(),
            assignor: text(group.assignor_name.as_ref()).unwrap_or_default(),
            group_epoch: Some(group.group_epoch),
            assignment_epoch: Some(group.assignment_epoch),
            coordinator,
            members: members.clone().map(|one| member(one, &inputs)).collect(),
        },
        tasks: members
            .map(|member| (member.member_id.to_string(), tasks(member)))
            .collect(),
    }
}

fn member(member: &Member, inputs: &InputTopics<'_>) -> GroupMember {
    let topics: BTreeSet<_> = inputs.values().flatten().copied().collect();
    let target = &member.target_assignment.active_tasks;
    GroupMember {
        member_id: member.member_id.to_string(),
        instance_id: text(member.instance_id.as_ref()),
        rack: text(member.rack_id.as_ref()),
        client_id: member.client_id.to_string(),
        client_host: member.client_host.to_string(),
        epoch: Some(member.member_epoch),
        topics: topics.into_iter().map(str::to_owned).collect(),
        topic_regex: None,
        assignment: input_partitions(&member.assignment.active_tasks, inputs),
        target: Some(input_partitions(target, inputs)),
        is_modern: None,
    }
}

fn input_partitions(tasks: &[TaskIds], inputs: &InputTopics<'_>) -> Vec<TopicPartition> {
    let mut partitions = BTreeSet::new();
    for task in task_ids(tasks) {
        let topics = inputs.get(task.subtopology.as_str()).into_iter().flatten();
        partitions.extend(topics.map(|topic| TopicPartition::new(*topic, task.partition)));
    }
    partitions.into_iter().collect()
}

fn tasks(member: &Member) -> MemberTasks {
    let endpoint = member.user_endpoint.as_ref();
    MemberTasks {
        process_id: member.process_id.to_string(),
        endpoint: endpoint.map(|endpoint| format!("{}:{}", endpoint.host, endpoint.port)),
        active: task_ids(&member.assignment.active_tasks),
        standby: task_ids(&member.assignment.standby_tasks),
        warmup: task_ids(&member.assignment.warmup_tasks),
    }
}

fn task_ids(tasks: &[TaskIds]) -> Vec<StreamsTaskId> {
    let ids = tasks.iter().flat_map(|tasks| {
        tasks.partitions.iter().map(|partition| StreamsTaskId {
            subtopology: tasks.subtopology_id.to_string(),
            partition: *partition,
        })
    });
    let mut ids: Vec<_> = ids.collect();
    ids.sort_unstable();
    ids
}
