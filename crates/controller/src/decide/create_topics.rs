//! `CreateTopics`: names, counts, assignments and configs of new topics.

use std::collections::{BTreeMap, BTreeSet};

use config::ConfigError;
use config::describe::DescribedConfig;
use config::topic_policy::{TopicPolicy, TopicPolicyViolation};
use metadata::feature::RaudalVersion;
use metadata::{AUTOMATIC_REPLICATION_FACTOR_MAX, MetadataImage, MetadataRecord, v1};
use protocol::Str;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use types::{NodeId, PartitionIndex, TopicId, is_internal_topic};

use super::effective::topic_configs;
use super::fields::{id_bytes, new_uuid};
use super::placement::{self, ReplicaAssignmentError};

use super::{
    ControllerResult, ControllerSettings, ResultsByTopic, TopicNameError, check_topic_name,
    tiered_configs, topic_policy,
};

/// Kafka's own metadata log. It is no topic in the image, and a topic must not have its name.
const METADATA_TOPIC: &str = "__cluster_metadata";

/// A topic that will exist once the records are committed. With `validate_only` there are no records.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicCreation {
    /// Its id.
    pub topic_id: TopicId,
    /// The number of partitions.
    pub partition_count: usize,
    /// The number of replicas of each partition.
    pub replication_factor: usize,
    /// All configs that may be listed, with the source of each value.
    pub configs: Vec<DescribedConfig>,
}

/// Why a topic is not created.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum CreateTopicError {
    /// The request has the name more than once.
    #[error("Duplicate topic name.")]
    Duplicate,
    /// The name is invalid.
    #[error(transparent)]
    Name(#[from] TopicNameError),
    /// The name is reserved for the cluster's own topics.
    #[error("Creation of internal topic {0} is prohibited.")]
    Internal(Str),
    /// The topic exists.
    #[error("Topic '{0}' already exists.")]
    Exists(Str),
    /// Another topic's name differs only in dots and underscores. Metrics cannot distinguish the two.
    #[error("Topic '{name}' collides with existing topic: {existing}")]
    Collision {
        /// The requested name.
        name: Str,
        /// The existing name.
        existing: String,
    },
    /// A config is unknown or has an invalid value.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// A config has no value.
    #[error("Null value not supported for topic configs: {0}")]
    NullConfig(Str),
    /// The number of partitions is not positive.
    #[error("Number of partitions was set to an invalid non-positive value.")]
    PartitionCount,
    /// The request would create too many partitions.
    #[error("Excessively large number of partitions per request.")]
    TooManyPartitions,
    /// The replication factor is not positive.
    #[error("Replication factor must be larger than 0, or -1 to use the default value.")]
    ReplicationFactor,
    /// The request has both an assignment and a replication factor.
    #[error(
        "A manual partition assignment was specified, but replication factor was not set to -1."
    )]
    AssignmentAndFactor,
    /// The request has both an assignment and a number of partitions.
    #[error(
        "A manual partition assignment was specified, but number of partitions was not set to -1."
    )]
    AssignmentAndCount,
    /// The assignment names a partition twice.
    #[error("Found multiple manual partition assignments for partition {0}")]
    AssignedTwice(PartitionIndex),
    /// The assignment lacks a partition.
    #[error("partitions should be a consecutive 0-based integer sequence")]
    AssignmentGap,
    /// The replicas cannot be placed automatically.
    #[error(transparent)]
    Placement(ReplicaAssignmentError),
    /// The requested assignment is invalid.
    #[error(transparent)]
    Assignment(ReplicaAssignmentError),
    /// The topic would violate the topic policy.
    #[error(transparent)]
    Policy(#[from] TopicPolicyViolation),
}

/// Decides a `CreateTopics` request, with one result for each distinct name, in the order of the request. A refused
/// topic does not affect the others.
///
/// With `validate_only`, everything is checked and nothing is recorded. The topic ids in the response are meaningless
/// then.
#[must_use]
pub fn create_topics(
    image: &MetadataImage,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    request: &CreateTopicsRequest,
) -> ControllerResult<ResultsByTopic<TopicCreation, CreateTopicError>> {
    let mut decision = ControllerResult::only(Vec::with_capacity(request.topics.len().min(1024)));
    let is_too_large = asked_partitions(settings, request) > settings.partitions_per_request_max;
    let copies = copies(request);
    let policy = topic_policy::of(image);
    let mut answered: BTreeSet<&str> = BTreeSet::new();
    let mut taken: BTreeMap<String, Str> = BTreeMap::new();
    for topic in &request.topics {
        if !answered.insert(&topic.name) {
            continue;
        }
        let result = if copies.get(&*topic.name).is_some_and(|count| *count > 1) {
            Err(CreateTopicError::Duplicate)
        } else if is_too_large {
            Err(CreateTopicError::TooManyPartitions)
        } else {
            check_name(image, &taken, &topic.name)
                .and_then(|()| create_topic(image, settings, policy.as_ref(), random, topic))
        };
        let result = result.map(|(created, records)| {
            taken.insert(topic.name.replace('.', "_"), topic.name.clone());
            if !request.validate_only {
                decision.records.extend(records);
            }
            created
        });
        decision.response.push((topic.name.clone(), result));
    }
    decision
}

fn copies(request: &CreateTopicsRequest) -> BTreeMap<&str, usize> {
    let mut copies = BTreeMap::new();
    for topic in &request.topics {
        *copies.entry(&*topic.name).or_insert(0) += 1;
    }
    copies
}

fn asked_partitions(settings: &ControllerSettings, request: &CreateTopicsRequest) -> usize {
    let asked = request.topics.iter().map(|topic| {
        if topic.assignments.is_empty() {
            partition_count(settings, topic.num_partitions).unwrap_or(0)
        } else {
            topic.assignments.len()
        }
    });
    asked.fold(0, usize::saturating_add)
}

pub(super) fn check_name(
    image: &MetadataImage,
    taken: &BTreeMap<String, Str>,
    name: &Str,
) -> Result<(), CreateTopicError> {
    check_topic_name(name)?;
    if **name == *METADATA_TOPIC {
        return Err(CreateTopicError::Internal(name.clone()));
    }
    if image.topic(name).is_some() {
        return Err(CreateTopicError::Exists(name.clone()));
    }
    // Unlike here, Kafka does not notice collisions within one request. It creates two topics that metrics cannot
    // distinguish.
    let existing = image.topic_colliding_with(name);
    let existing = existing.map(|topic| topic.name().to_string());
    let existing = existing.or_else(|| taken.get(&name.replace('.', "_")).map(ToString::to_string));
    match existing {
        Some(existing) => Err(CreateTopicError::Collision {
            name: name.clone(),
            existing,
        }),
        None => Ok(()),
    }
}

fn create_topic(
    image: &MetadataImage,
    settings: &ControllerSettings,
    policy: Option<&TopicPolicy>,
    random: &mut dyn rand::Rng,
    topic: &CreatableTopic,
) -> Result<(TopicCreation, Vec<MetadataRecord>), CreateTopicError> {
    let mut overrides = overrides(topic)?;
    let given = |key: &str| overrides.get(key).map(|value| &**value);
    if tiered_configs::is_tiered_by_default(image, settings, &topic.name, &given) {
        overrides.insert(tiered_configs::STORAGE_ENABLE.into(), "true".into());
    }
    let lookup = |key: &str| overrides.get(key).map(|value| &**value);
    super::config_owner::check_mirror_source(&topic.name, &lookup)?;
    tiered_configs::check_topic(image, settings, &topic.name, &lookup)?;
    let assignment = if topic.assignments.is_empty() {
        automatic(image, settings, random, topic)?
    } else {
        manual(image, topic)?
    };
    let topic_id = TopicId(new_uuid(random));
    let replication_factor = assignment.first().map_or(0, Vec::len);
    let created = TopicCreation {
        topic_id,
        partition_count: assignment.len(),
        replication_factor,
        configs: topic_configs(image, settings, &overrides, replication_factor),
    };
    let header = v1::Topic {
        name: topic.name.to_string(),
        topic_id: id_bytes(topic_id.0),
        created_at_level: RaudalVersion::of(image).level().into(),
    };
    let mut records = Vec::with_capacity(1 + assignment.len() + overrides.len());
    records.push(header.into());
    let pinned = !topic.assignments.is_empty();
    let min_isr = placement::min_isr_of_new_topic(image, &topic.name, replication_factor, &lookup);
    for (index, replicas) in (0..).zip(&assignment) {
        let partition = placement::new_partition(image, topic_id, index, replicas, min_isr);
        let partition = partition.map_err(CreateTopicError::Assignment)?;
        records.push(
            v1::Partition {
                pinned,
                ..partition
            }
            .into(),
        );
    }
    if let Some(policy) = policy {
        let counts = (assignment.len(), replication_factor);
        let dimensions = topic_policy::dimensions(image, &settings.file, counts, &lookup);
        policy.check(&topic.name, None, dimensions)?;
    }
    for (key, value) in overrides {
        let config = v1::Config {
            resource_type: v1::ResourceType::Topic.into(),
            resource_name: topic.name.to_string(),
            key: key.to_string(),
            value: Some(value.to_string()),
        };
        records.push(config.into());
    }
    Ok((created, records))
}

/// The configs in the request. If a key is repeated, its last value counts.
fn overrides(topic: &CreatableTopic) -> Result<BTreeMap<Str, Str>, CreateTopicError> {
    let mut overrides = BTreeMap::new();
    for config in &topic.configs {
        let Some(value) = &config.value else {
            return Err(CreateTopicError::NullConfig(config.name.clone()));
        };
        // Blanks around a value have no meaning, and not all code that reads values removes them.
        overrides.insert(config.name.clone(), Str::from(value.trim()));
    }
    config::topic::check(overrides.iter().map(|(key, value)| (&**key, &**value)))?;
    Ok(overrides)
}

fn automatic(
    image: &MetadataImage,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    topic: &CreatableTopic,
) -> Result<Vec<Vec<NodeId>>, CreateTopicError> {
    let factor = match topic.replication_factor {
        -1 if is_internal_topic(&topic.name) => {
            internal_replication_factor(image, &topic.name).map_err(CreateTopicError::Placement)?
        }
        -1 => match settings.default_replication_factor {
            Some(factor) => usize::try_from(factor).unwrap_or(0),
            None => image.default_replication_factor(),
        },
        factor => usize::try_from(factor).unwrap_or(0),
    };
    if factor == 0 {
        return Err(CreateTopicError::ReplicationFactor);
    }
    let count =
        partition_count(settings, topic.num_partitions).ok_or(CreateTopicError::PartitionCount)?;
    placement::place_replicas(image, None, count, factor, random)
        .map_err(CreateTopicError::Placement)
}

/// A small cluster starts with fewer replicas, and adds more as brokers join. Brokers that are down count, because fewer
/// replicas would also lower `min.insync.replicas`.
fn internal_replication_factor(
    image: &MetadataImage,
    topic: &str,
) -> Result<usize, ReplicaAssignmentError> {
    let usable = || image.brokers().filter(|broker| !broker.is_cordoned());
    let staying = usable().filter(|broker| !image.is_leaving(broker.id));
    let factor = staying.count().clamp(1, AUTOMATIC_REPLICATION_FACTOR_MAX);
    let live = usable().filter(|broker| broker.is_live()).count();
    let min_isr = image.min_insync_replicas(topic, factor);
    // The topic would accept no writes until particular brokers return, which may be gone for good.
    if live < min_isr {
        return Err(ReplicaAssignmentError::TooFewLiveBrokers { live, min_isr });
    }
    Ok(factor)
}

fn partition_count(settings: &ControllerSettings, asked: i32) -> Option<usize> {
    let count = match asked {
        -1 => settings.num_partitions,
        count => count,
    };
    usize::try_from(count).ok().filter(|count| *count > 0)
}

fn manual(
    image: &MetadataImage,
    topic: &CreatableTopic,
) -> Result<Vec<Vec<NodeId>>, CreateTopicError> {
    if topic.replication_factor != -1 {
        return Err(CreateTopicError::AssignmentAndFactor);
    }
    if topic.num_partitions != -1 {
        return Err(CreateTopicError::AssignmentAndCount);
    }
    let mut by_index = BTreeMap::new();
    let mut factor = None;
    for assignment in &topic.assignments {
        let replicas = placement::check_manual(image, &assignment.broker_ids, factor, &[])
            .map_err(CreateTopicError::Assignment)?;
        factor = Some(replicas.len());
        let index = assignment.partition_index;
        if by_index.insert(index, replicas).is_some() {
            return Err(CreateTopicError::AssignedTwice(index));
        }
    }
    let is_dense = (0..).zip(by_index.keys()).all(|(i, index)| i == *index);
    if !is_dense {
        return Err(CreateTopicError::AssignmentGap);
    }
    Ok(by_index.into_values().collect())
}
