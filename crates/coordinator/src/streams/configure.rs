//! Derives a topology's tasks and the partition counts of its internal topics from the cluster's topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use metadata::MetadataImage;
use protocol::data::streams_group_topology::TopicInfo;
use protocol::messages::create_topics::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::streams_group_heartbeat::Status;

use super::topology::{StreamsTopology, copartitioned, fixed_count, inputs};
use crate::consumer::hash;
use crate::consumer::member::own;

/// The most tasks of one group. It bounds the assignor's work and the size of the records.
pub(super) const TASKS_MAX: usize = 100_000;

/// The most topics that a status names.
const NAMED_TOPICS_MAX: usize = 3;

/// The status codes of a heartbeat response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StatusCode {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
}

impl StatusCode {
    pub(super) fn with(self, detail: impl Into<protocol::Str>) -> Status {
        Status {
            status_code: self as i8,
            status_detail: detail.into(),
        }
    }
}

/// The tasks of one subtopology, whose partitions are `0..count`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SubtopologyTasks {
    pub(super) count: usize,
    /// Only tasks with a changelog get standby replicas.
    pub(super) is_stateful: bool,
}

/// A topology together with one state of its topics.
#[derive(Debug, Default)]
pub(super) struct ConfiguredTopology {
    pub(super) metadata_hash: i64,
    /// Why the group is not ready, if it is not.
    pub(super) status: Option<Status>,
    /// By subtopology id. Empty while the group is not ready.
    pub(super) tasks: BTreeMap<Arc<str>, SubtopologyTasks>,
    pub(super) missing_topics: Arc<[CreatableTopic]>,
}

impl ConfiguredTopology {
    pub(super) fn new(topology: &StreamsTopology, image: &MetadataImage) -> Self {
        let mut configured = Self::configure(topology, image).unwrap_or_else(|status| Self {
            status: Some(status),
            ..Self::default()
        });
        configured.metadata_hash = hash::of_topics(&topology.required_topics, image);
        configured
    }

    pub(super) const fn is_ready(&self) -> bool {
        self.status.is_none()
    }

    fn configure(topology: &StreamsTopology, image: &MetadataImage) -> Result<Self, Status> {
        let existing = |name: &str| Some(image.topic(name)?.partition_count());
        let sources = topology
            .subtopologies
            .iter()
            .flat_map(|it| &it.source_topics);
        let missing: BTreeSet<&str> = sources
            .map(|name| &**name)
            .filter(|name| existing(name).is_none())
            .collect();
        if !missing.is_empty() {
            let detail = format!(
                "Source topics {} are missing.",
                summary(missing.into_iter())
            );
            return Err(StatusCode::MissingSourceTopics.with(detail));
        }
        let mut counts = topology.repartition_counts(existing);
        copartition(topology, &mut counts, existing)?;

        let mut tasks = BTreeMap::new();
        let mut missing = BTreeMap::new();
        let decided = |name: &str| counts.get(name).copied();
        for subtopology in &topology.subtopologies {
            let input_counts =
                inputs(subtopology).filter_map(|name| existing(name).or_else(|| decided(name)));
            let count = input_counts.max().unwrap_or(0);
            let changelogs = &subtopology.state_changelog_topics;
            let is_stateful = !changelogs.is_empty();
            tasks.insert(
                own(&subtopology.subtopology_id),
                SubtopologyTasks { count, is_stateful },
            );

            let repartitioned = subtopology.repartition_source_topics.iter();
            let repartitioned =
                repartitioned.map(|topic| (topic, decided(&topic.name).unwrap_or(count)));
            for (topic, expected) in
                repartitioned.chain(changelogs.iter().map(|topic| (topic, count)))
            {
                let name = &*topic.name;
                match existing(name) {
                    None => drop(missing.insert(name, creatable(topic, expected))),
                    Some(found) if found == expected => {}
                    Some(found) => {
                        return Err(incorrectly_partitioned(format!(
                            "Existing topic {name} has different number of partitions: expected {expected}, found {found}"
                        )));
                    }
                }
            }
        }
        let task_count = tasks
            .values()
            .fold(0, |sum: usize, tasks| sum.saturating_add(tasks.count));
        if task_count > TASKS_MAX {
            return Err(incorrectly_partitioned(format!(
                "The topology has {task_count} tasks, but a group can have at most {TASKS_MAX}."
            )));
        }
        if missing.is_empty() {
            return Ok(Self {
                tasks,
                ..Self::default()
            });
        }
        let detail = format!(
            "Internal topics are missing: {}",
            summary(missing.keys().copied())
        );
        Ok(Self {
            status: Some(StatusCode::MissingInternalTopics.with(detail)),
            missing_topics: missing.into_values().collect(),
            ..Self::default()
        })
    }
}

/// Gives the repartition topics of each copartition group one partition count. Source topics and topics with a fixed
/// count dictate it, and must agree. Without such topics, the largest count applies.
fn copartition<'a>(
    topology: &'a StreamsTopology,
    counts: &mut BTreeMap<&'a str, usize>,
    existing: impl Fn(&str) -> Option<usize>,
) -> Result<(), Status> {
    for subtopology in &topology.subtopologies {
        let groups = subtopology.copartition_groups.iter();
        for (sources, repartitioned) in groups.filter_map(|group| copartitioned(subtopology, group))
        {
            let sources = sources
                .iter()
                .filter_map(|name| Some((&***name, existing(name)?)));
            let fixed = repartitioned
                .iter()
                .filter_map(|topic| Some((&*topic.name, fixed_count(topic)?)));
            let dictated: BTreeMap<&str, usize> = sources.chain(fixed).collect();
            let first = dictated.values().next().copied();
            if dictated.values().any(|count| Some(*count) != first) {
                let topics: Vec<String> = dictated
                    .iter()
                    .map(|(name, count)| format!("{name}={count}"))
                    .collect();
                let topics = summary(topics.iter().map(String::as_str));
                return Err(incorrectly_partitioned(format!(
                    "Following topics do not have the same number of partitions: [{{{topics}}}]"
                )));
            }
            let names = repartitioned.iter().map(|topic| &*topic.name);
            let current = |name: &str| existing(name).or_else(|| counts.get(name).copied());
            if let Some(count) = first.or_else(|| names.clone().filter_map(current).max()) {
                counts.extend(names.map(|name| (name, count)));
            }
        }
    }
    Ok(())
}

fn incorrectly_partitioned(detail: String) -> Status {
    StatusCode::IncorrectlyPartitionedTopics.with(detail)
}

fn creatable(topic: &TopicInfo, partition_count: usize) -> CreatableTopic {
    let configs = topic
        .topic_configs
        .iter()
        .map(|config| CreatableTopicConfig {
            name: config.key.clone(),
            value: Some(config.value.clone()),
        });
    CreatableTopic {
        name: topic.name.clone(),
        num_partitions: i32::try_from(partition_count).unwrap_or(i32::MAX),
        replication_factor: match topic.replication_factor {
            0 => -1,
            factor => factor,
        },
        configs: configs.collect(),
        ..CreatableTopic::default()
    }
}

/// Names the first few topics and counts the others.
fn summary<'a>(topics: impl ExactSizeIterator<Item = &'a str>) -> String {
    let others = topics.len().saturating_sub(NAMED_TOPICS_MAX);
    let named = topics.take(NAMED_TOPICS_MAX).collect::<Vec<_>>().join(", ");
    match others {
        0 => named,
        _ => format!("{named} and {others} additional topics"),
    }
}
