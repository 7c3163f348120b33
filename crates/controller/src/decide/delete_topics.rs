//! `DeleteTopics`: deletes topics by name or id.

use std::collections::BTreeMap;

use metadata::{MetadataImage, TopicImage, v1};
use protocol::Str;
use types::{TimestampMs, TopicId};

use super::fields::id_bytes;
use super::{ControllerResult, ControllerSettings};

/// A topic to delete, as the request names it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicToDelete {
    /// The name, if given.
    pub name: Option<Str>,
    /// The id, or zero.
    pub id: TopicId,
}

/// A topic that will be deleted once the records are committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicDeletion {
    /// The topic's name.
    pub name: Str,
    /// The topic's id.
    pub id: TopicId,
}

/// Why a topic is not deleted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteTopicError {
    /// `delete.topic.enable` is off.
    #[error("Topic deletion is disabled: delete.topic.enable is false.")]
    Disabled,
    /// The request gives neither name nor id.
    #[error("Neither topic name nor id were specified.")]
    Nothing,
    /// The request gives both name and id.
    #[error("You may not specify both topic name and topic id.")]
    Both,
    /// The request has the name more than once.
    #[error("Duplicate topic name.")]
    DuplicateName,
    /// The request has the id more than once.
    #[error("Duplicate topic id.")]
    DuplicateId,
    /// The request has the topic by name and by id.
    #[error("The provided topic name maps to an ID that was already supplied.")]
    NameAndId,
    /// There is no topic with this name.
    #[error("This server does not host this topic-partition.")]
    UnknownName,
    /// There is no topic with this id.
    #[error("This server does not host this topic ID.")]
    UnknownId,
}

/// Decides a `DeleteTopics` request, with one result for each distinct target, in the order of the request. A refused
/// topic does not affect the others. A topic with pointers into the bucket leaves a [`metadata::DeletedRemoteTopic`].
#[must_use]
pub fn delete_topics(
    image: &MetadataImage,
    settings: &ControllerSettings,
    targets: &[TopicToDelete],
    now_ms: TimestampMs,
) -> ControllerResult<Vec<(TopicToDelete, Result<TopicDeletion, DeleteTopicError>)>> {
    let mut decision = ControllerResult::only(Vec::with_capacity(targets.len().min(1024)));
    let copies = copies(targets);
    let by_id = targets.iter().filter(|target| target.name.is_none());
    let ids: Vec<TopicId> = by_id.map(|target| target.id).collect();
    let mut answered = std::collections::BTreeSet::new();
    for target in targets {
        if !answered.insert(target) {
            continue;
        }
        let is_copied = copies.get(target).is_some_and(|count| *count > 1);
        let result = find(image, settings, target, is_copied)
            .and_then(|topic| refuse_both_ways(topic, target, &ids))
            .map(deleted);
        if let Ok(topic) = &result {
            let topic_id = id_bytes(topic.id.0);
            if image.tiered_states_of(topic.id).next().is_some() {
                let retained = v1::RetainRemoteTopic {
                    topic_id: topic_id.clone(),
                    deleted_ms: now_ms,
                };
                decision.records.push(retained.into());
            }
            decision.records.push(v1::RemoveTopic { topic_id }.into());
        }
        decision.response.push((target.clone(), result));
    }
    decision
}

fn copies(targets: &[TopicToDelete]) -> BTreeMap<&TopicToDelete, usize> {
    let mut copies = BTreeMap::new();
    for target in targets {
        *copies.entry(target).or_insert(0) += 1;
    }
    copies
}

fn find<'a>(
    image: &'a MetadataImage,
    settings: &ControllerSettings,
    target: &TopicToDelete,
    is_copied: bool,
) -> Result<&'a TopicImage, DeleteTopicError> {
    if !settings.delete_topic_enable {
        return Err(DeleteTopicError::Disabled);
    }
    match (&target.name, target.id) {
        (None, TopicId::ZERO) => Err(DeleteTopicError::Nothing),
        (Some(_), id) if id != TopicId::ZERO => Err(DeleteTopicError::Both),
        (Some(_), _) if is_copied => Err(DeleteTopicError::DuplicateName),
        (None, _) if is_copied => Err(DeleteTopicError::DuplicateId),
        (Some(name), _) => image.topic(name).ok_or(DeleteTopicError::UnknownName),
        (None, id) => image.topic_by_id(id).ok_or(DeleteTopicError::UnknownId),
    }
}

fn refuse_both_ways<'a>(
    topic: &'a TopicImage,
    target: &TopicToDelete,
    ids: &[TopicId],
) -> Result<&'a TopicImage, DeleteTopicError> {
    if target.name.is_some() && ids.contains(&topic.id()) {
        return Err(DeleteTopicError::NameAndId);
    }
    Ok(topic)
}

fn deleted(topic: &TopicImage) -> TopicDeletion {
    TopicDeletion {
        name: Str::from(&**topic.name()),
        id: topic.id(),
    }
}
