//! A group's topology, and the checks of its structure, which do not depend on the cluster's topics.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Str;
use protocol::data::streams_group_topology::{
    CopartitionGroup, StreamsGroupTopologyValue, Subtopology, TopicConfig, TopicInfo,
};
use protocol::messages::streams_group_heartbeat as heartbeat;
use types::ErrorCode;

use crate::consumer::error::ConsumerGroupError;
use crate::consumer::member::own;

const SUBTOPOLOGIES_MAX: usize = 1_000;
/// A subtopology id is repeated in the records of every member. Kafka Streams uses small numbers.
const SUBTOPOLOGY_ID_BYTES_MAX: usize = 255;
/// The most references to topics, including those of copartition groups.
const TOPICS_MAX: usize = 20_000;

/// A topology as its record has it, with indexes of its topics.
#[derive(Debug, Default, PartialEq)]
pub(super) struct StreamsTopology {
    pub(super) epoch: i32,
    /// Ordered by id, numerically if the ids are numbers.
    pub(super) subtopologies: Vec<Subtopology>,
    /// The id of the subtopology that reads each source topic and repartition topic.
    pub(super) readers: BTreeMap<Arc<str>, Arc<str>>,
    /// The source topics, repartition topics and changelog topics.
    pub(super) required_topics: BTreeSet<Arc<str>>,
}

impl StreamsTopology {
    pub(super) fn from_record(value: StreamsGroupTopologyValue) -> Self {
        let mut subtopologies = value.subtopologies;
        subtopologies.sort_by_key(|it| (it.subtopology_id.len(), it.subtopology_id.clone()));
        let mut readers = BTreeMap::new();
        let mut required_topics = BTreeSet::new();
        for subtopology in &subtopologies {
            let id = own(&subtopology.subtopology_id);
            readers.extend(inputs(subtopology).map(|topic| (own(topic), Arc::clone(&id))));
            let changelogs = subtopology.state_changelog_topics.iter();
            required_topics.extend(changelogs.map(|topic| own(&topic.name)));
        }
        required_topics.extend(readers.keys().cloned());
        Self {
            epoch: value.epoch,
            subtopologies,
            readers,
            required_topics,
        }
    }

    pub(super) fn to_record(&self) -> StreamsGroupTopologyValue {
        StreamsGroupTopologyValue {
            epoch: self.epoch,
            subtopologies: self.subtopologies.clone(),
        }
    }

    /// Copies and checks the topology of a joining member.
    pub(super) fn from_request(topology: &heartbeat::Topology) -> Result<Self, ConsumerGroupError> {
        let invalid = |message| ConsumerGroupError::new(ErrorCode::StreamsInvalidTopology, message);
        check_size(topology).map_err(invalid)?;
        let topology = Self::from_record(StreamsGroupTopologyValue {
            epoch: topology.epoch,
            subtopologies: topology
                .subtopologies
                .iter()
                .map(copy_subtopology)
                .collect(),
        });
        topology.check().map_err(invalid)?;
        Ok(topology)
    }

    /// Whether any of these topics is required. Walks the smaller of the two sets.
    pub(super) fn requires_any(&self, topics: &BTreeSet<&str>) -> bool {
        let required = &self.required_topics;
        match topics.len() <= required.len() {
            true => topics.iter().any(|topic| required.contains(*topic)),
            false => required.iter().any(|topic| topics.contains(&**topic)),
        }
    }

    pub(super) fn repartition_topics(&self) -> impl Iterator<Item = &TopicInfo> {
        let subtopologies = self.subtopologies.iter();
        subtopologies.flat_map(|subtopology| &subtopology.repartition_source_topics)
    }

    /// The partition counts of the repartition topics before copartitioning. A topic without a fixed count gets the
    /// largest known count among the inputs of the first subtopology that writes it. Each subtopology is visited once,
    /// so a cycle ends the search; topics that no source topic leads to are missing from the result.
    pub(super) fn repartition_counts(
        &self,
        source_count: impl Fn(&str) -> Option<usize>,
    ) -> BTreeMap<&str, usize> {
        let fixed = self.repartition_topics();
        let mut counts: BTreeMap<&str, usize> = fixed
            .filter_map(|topic| Some((&*topic.name, fixed_count(topic)?)))
            .collect();
        let mut readers = BTreeMap::new();
        for (index, subtopology) in self.subtopologies.iter().enumerate() {
            let topics = subtopology.repartition_source_topics.iter();
            readers.extend(topics.map(|topic| (&*topic.name, index)));
        }
        let mut pending: BTreeSet<usize> = (0..self.subtopologies.len()).collect();
        let mut visited = BTreeSet::new();
        while let Some(index) = pending.pop_first() {
            let subtopology = &self.subtopologies[index];
            let sources = subtopology.source_topics.iter();
            let repartitioned = subtopology.repartition_source_topics.iter();
            let known = sources
                .filter_map(|topic| source_count(topic))
                .chain(repartitioned.filter_map(|topic| counts.get(&*topic.name).copied()));
            let Some(count) = known.max() else {
                continue;
            };
            visited.insert(index);
            for sink in &subtopology.repartition_sink_topics {
                counts.entry(sink).or_insert(count);
                pending.extend(
                    readers
                        .get(&**sink)
                        .filter(|reader| !visited.contains(*reader)),
                );
            }
        }
        counts
    }

    fn check(&self) -> Result<(), String> {
        if self.epoch < 0 {
            return Err("The topology epoch must not be negative.".to_owned());
        }
        let mut ids = BTreeSet::new();
        for subtopology in &self.subtopologies {
            let id = &*subtopology.subtopology_id;
            if !ids.insert(id) {
                return Err(format!("Subtopology {id} is defined twice."));
            }
            if inputs(subtopology).next().is_none() {
                return Err(format!("No source topics found for subtopology {id}"));
            }
            let is_read_elsewhere = |topic: &&Str| {
                self.readers
                    .get(&***topic)
                    .is_some_and(|reader| **reader != *id)
            };
            if let Some(topic) = inputs(subtopology).find(is_read_elsewhere) {
                return Err(format!(
                    "Topic {topic} is read by more than one subtopology."
                ));
            }
            let mut groups = subtopology.copartition_groups.iter();
            if groups.any(|group| copartitioned(subtopology, group).is_none()) {
                return Err(format!(
                    "A copartition group of subtopology {id} refers to an unknown topic."
                ));
            }
            let mut changelogs = subtopology.state_changelog_topics.iter();
            if let Some(TopicInfo {
                name, partitions, ..
            }) = changelogs.find(|topic| topic.partitions != 0)
            {
                return Err(format!(
                    "Changelog topic {name} must have an undefined partition count, but it is set to {partitions}."
                ));
            }
        }
        let counts = self.repartition_counts(|_| Some(1));
        for topic in self.repartition_topics() {
            let name = &*topic.name;
            if topic.partitions < 0 {
                return Err(format!(
                    "Repartition topic {name} has a negative partition count."
                ));
            }
            if !counts.contains_key(name) {
                return Err(format!(
                    "The partition count of repartition topic {name} cannot be derived from any source topic."
                ));
            }
        }
        Ok(())
    }
}

/// The source topics and repartition topics that the subtopology reads.
pub(super) fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &Str> {
    let repartitioned = subtopology.repartition_source_topics.iter();
    let sources = subtopology.source_topics.iter();
    sources.chain(repartitioned.map(|topic| &topic.name))
}

/// The partition count that the application has chosen, if it has.
pub(super) fn fixed_count(topic: &TopicInfo) -> Option<usize> {
    usize::try_from(topic.partitions)
        .ok()
        .filter(|count| *count > 0)
}

/// The source topics and the repartition topics of a copartition group, or `None` if an index is out of range.
pub(super) fn copartitioned<'a>(
    subtopology: &'a Subtopology,
    group: &CopartitionGroup,
) -> Option<(Vec<&'a Str>, Vec<&'a TopicInfo>)> {
    fn select<'a, T>(topics: &'a [T], indexes: &[i16]) -> Option<Vec<&'a T>> {
        let topic = |index: &i16| topics.get(usize::try_from(*index).ok()?);
        indexes.iter().map(topic).collect()
    }
    Some((
        select(&subtopology.source_topics, &group.source_topics)?,
        select(
            &subtopology.repartition_source_topics,
            &group.repartition_source_topics,
        )?,
    ))
}

fn check_size(topology: &heartbeat::Topology) -> Result<(), String> {
    if topology.subtopologies.len() > SUBTOPOLOGIES_MAX {
        return Err(format!(
            "The topology has more than {SUBTOPOLOGIES_MAX} subtopologies."
        ));
    }
    let mut topic_count = 0;
    for subtopology in &topology.subtopologies {
        if subtopology.subtopology_id.len() > SUBTOPOLOGY_ID_BYTES_MAX {
            return Err(format!(
                "A subtopology id is longer than {SUBTOPOLOGY_ID_BYTES_MAX} bytes."
            ));
        }
        topic_count += subtopology.source_topics.len()
            + subtopology.repartition_source_topics.len()
            + subtopology.repartition_sink_topics.len()
            + subtopology.state_changelog_topics.len();
        for group in &subtopology.copartition_groups {
            topic_count += 1 + group.source_topics.len() + group.repartition_source_topics.len();
        }
    }
    if topic_count > TOPICS_MAX {
        return Err(format!(
            "The topology has more than {TOPICS_MAX} references to topics."
        ));
    }
    Ok(())
}

/// Copies a string, because a clone would keep its whole request in memory.
pub(super) fn copy(text: &Str) -> Str {
    Str::from(&**text)
}

/// Regular expressions are left out, because requests that have any are refused.
fn copy_subtopology(subtopology: &heartbeat::Subtopology) -> Subtopology {
    let copy_config = |config: &heartbeat::KeyValue| TopicConfig {
        key: copy(&config.key),
        value: copy(&config.value),
    };
    let copy_topic = |topic: &heartbeat::TopicInfo| TopicInfo {
        name: copy(&topic.name),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic.topic_configs.iter().map(copy_config).collect(),
    };
    let copy_group = |group: &heartbeat::CopartitionGroup| CopartitionGroup {
        source_topics: group.source_topics.clone(),
        source_topic_regex: Vec::new(),
        repartition_source_topics: group.repartition_source_topics.clone(),
    };
    Subtopology {
        subtopology_id: copy(&subtopology.subtopology_id),
        source_topics: subtopology.source_topics.iter().map(copy).collect(),
        source_topic_regex: Vec::new(),
        state_changelog_topics: subtopology
            .state_changelog_topics
            .iter()
            .map(copy_topic)
            .collect(),
        repartition_sink_topics: subtopology
            .repartition_sink_topics
            .iter()
            .map(copy)
            .collect(),
        repartition_source_topics: subtopology
            .repartition_source_topics
            .iter()
            .map(copy_topic)
            .collect(),
        copartition_groups: subtopology
            .copartition_groups
            .iter()
            .map(copy_group)
            .collect(),
    }
}
