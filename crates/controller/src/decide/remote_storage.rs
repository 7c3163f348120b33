//! The generation in the bucket, and the restore or purge of deleted topics.
//!
//! ```text
//!  deleted ─► Retained ─► Purging ─┬───────────────────────┬─► removed
//!                └─► restored      └─► AwaitingTakeOver ───┘
//! ```

use std::collections::BTreeMap;

use metadata::feature::RaudalVersion;
use metadata::{DeletedRemoteTopic, MetadataImage, MetadataRecord, PurgeStage, TieredState, v1};
use protocol::Str;
use rpc::TopicRestoration;
use types::{TimestampMs, TopicId, is_internal_topic};

use super::create_topics::check_name;
use super::fields::id_bytes;
use super::{ControllerSettings, CreateTopicError, placement, topic_policy};

/// Why a restore, a purge or a take-over is rejected.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum RemoteStorageError {
    /// There is no such deleted topic, or its purge has begun.
    #[error("The deleted topic with ID {0} has already been restored or purged.")]
    UnknownDeletedTopic(TopicId),
    /// The purge would skip [`PurgeStage::Purging`].
    #[error("The purge of the deleted topic with ID {0} has not begun.")]
    PurgeNotBegun(TopicId),
    /// The request was meant for another cluster with the same ID.
    #[error("The generation of this cluster is not {0}.")]
    OtherGeneration(i64),
    /// No broker has a bucket.
    #[error("The cluster has no bucket yet. Set raudal.remote.url on every node.")]
    NoOwnership,
    /// Another broker's claim was committed first.
    #[error("The claim on the bucket does not follow the committed one.")]
    StaleClaim,
    /// The restored topic cannot be created.
    #[error(transparent)]
    Creation(#[from] CreateTopicError),
}

/// The record of the cluster's first generation; `None` if it has one.
#[must_use]
pub fn create_remote_generation(
    image: &MetadataImage,
    now_ms: TimestampMs,
) -> Option<MetadataRecord> {
    let is_due = image.remote_generation().is_none();
    let generation = v1::RemoteGeneration {
        current: now_ms.max(0),
        ..v1::RemoteGeneration::default()
    };
    is_due.then(|| generation.into())
}

/// Lets the cluster delete the objects of its ancestors; `None` if it has none, or owns them already.
///
/// # Errors
/// `current` is not the cluster's generation.
pub fn take_over_ancestors(
    image: &MetadataImage,
    current: i64,
) -> Result<Option<MetadataRecord>, RemoteStorageError> {
    let generation = image
        .remote_generation()
        .filter(|generation| generation.current == current);
    let generation = generation.ok_or(RemoteStorageError::OtherGeneration(current))?;
    let is_pending = !generation.owns_ancestors && !generation.ancestors.is_empty();
    let owning = v1::RemoteGeneration {
        owns_ancestors: true,
        ..generation.into()
    };
    Ok(is_pending.then(|| owning.into()))
}

/// Advances the purge of a deleted topic to `stage`, or completes it. After a success, the topic can never be restored.
///
/// # Errors
/// The topic is unknown. It may have been restored, so its objects must not be deleted.
pub fn advance_purge(
    image: &MetadataImage,
    topic_id: TopicId,
    stage: Option<PurgeStage>,
) -> Result<Option<MetadataRecord>, RemoteStorageError> {
    let topic = image.deleted_remote_topic(topic_id);
    let topic = topic.ok_or(RemoteStorageError::UnknownDeletedTopic(topic_id))?;
    if topic.stage == PurgeStage::Retained && stage != Some(PurgeStage::Purging) {
        return Err(RemoteStorageError::PurgeNotBegun(topic_id));
    }
    let advances = stage.is_none_or(|stage| stage > topic.stage);
    Ok(advances.then(|| v1::RemoteTopicChange::new(topic_id, stage).into()))
}

/// Creates a topic with the pointers and configs of a deleted one. The deleted topic is removed in the same decision, so
/// no two topics ever share a folder.
///
/// # Errors
/// The topic is not restorable, the name cannot be used, there are too few brokers, or it would violate the topic policy.
pub fn restore_topic(
    image: &MetadataImage,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    request: &TopicRestoration,
) -> Result<Vec<MetadataRecord>, RemoteStorageError> {
    if image.topic_by_id(request.topic_id).is_some() {
        // The response to the first attempt was lost.
        return Ok(Vec::new());
    }
    let deleted = image.deleted_remote_topic(request.former_topic_id);
    let deleted = deleted.filter(|topic| topic.is_restorable());
    let deleted = deleted.ok_or(RemoteStorageError::UnknownDeletedTopic(
        request.former_topic_id,
    ))?;
    let mut records = empty_topic(image, settings, random, deleted, request)?;
    for (key, value) in deleted.configs.iter() {
        // No mirror would ever trim or promote a topic of another name.
        if **key == *config::MIRROR_SOURCE_CONFIG && *request.name != *deleted.name {
            continue;
        }
        let config = v1::Config {
            resource_type: v1::ResourceType::Topic.into(),
            resource_name: request.name.clone(),
            key: key.to_string(),
            value: Some(value.to_string()),
        };
        records.push(config.into());
    }
    for (index, state) in &deleted.pointers {
        // The former leader may have left a newer manifest, which a restore of the cluster must not choose.
        let state = TieredState {
            needs_cleanup: true,
            ..**state
        };
        records.push(v1::TieredPartition::new(request.topic_id, *index, &state).into());
    }
    records.push(v1::RemoteTopicChange::new(deleted.id, None).into());
    Ok(records)
}

fn empty_topic(
    image: &MetadataImage,
    settings: &ControllerSettings,
    random: &mut dyn rand::Rng,
    deleted: &DeletedRemoteTopic,
    request: &TopicRestoration,
) -> Result<Vec<MetadataRecord>, CreateTopicError> {
    let name = Str::from(request.name.as_str());
    if is_internal_topic(&name) {
        return Err(CreateTopicError::Internal(name));
    }
    check_name(image, &BTreeMap::new(), &name)?;
    let [count, factor] = [deleted.partition_count, deleted.replication_factor]
        .map(|number| usize::try_from(number).unwrap_or(0).max(1));
    let assignment = placement::place_replicas(image, None, count, factor, random)
        .map_err(CreateTopicError::Placement)?;
    let overrides = |key: &str| deleted.configs.get(key);
    let min_isr = placement::min_isr_of_new_topic(image, &name, factor, &overrides);
    if let Some(policy) = topic_policy::of(image) {
        let dimensions =
            topic_policy::dimensions(image, &settings.file, (count, factor), &overrides);
        policy.check(&name, None, dimensions)?;
    }
    let header = v1::Topic {
        name: request.name.clone(),
        topic_id: id_bytes(request.topic_id.0),
        created_at_level: RaudalVersion::of(image).level().into(),
    };
    let mut records = vec![header.into()];
    for (index, replicas) in (0..).zip(&assignment) {
        let mut partition =
            placement::new_partition(image, request.topic_id, index, replicas, min_isr)
                .map_err(CreateTopicError::Placement)?;
        // The names of objects contain the leader epoch, and the epochs of batches must not go back.
        partition.leader_epoch = deleted.leader_epoch.next().0;
        records.push(partition.into());
    }
    Ok(records)
}
