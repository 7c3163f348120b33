//! Finds topics by name, with "did you mean" for unknown ones.

use std::sync::Arc;

use client::metadata::Topic;
use client::{Client, Error};
use inspect::topics::chosen;
pub(crate) use inspect::topics::wait_until;
use types::{ErrorCode, TopicPartition};

use crate::failure::{CommandFailure, Result};
use crate::nearest::did_you_mean;
use crate::notation::{PartitionSelector, hyphenated};
use crate::quantity;

/// The topic.
///
/// # Errors
/// It does not exist; the nearest names are given as a hint.
pub(crate) async fn find(client: &Client, name: &str) -> Result<Arc<Topic>> {
    match client.topic(name).await {
        Ok(topic) => Ok(topic),
        Err(error) => Err(explain(client, name, error).await),
    }
}

/// An error about a topic as a failure. If the topic is unknown, with the nearest names as a hint.
pub(crate) async fn explain(client: &Client, name: &str, error: Error) -> CommandFailure {
    let is_unknown = error.code() == Some(ErrorCode::UnknownTopicOrPartition);
    let mut failure = CommandFailure::from(error);
    if PartitionSelector::parse(name).is_ok_and(|selector| selector.partitions.is_some()) {
        return failure.hint("a whole topic is required here, not a partition");
    }
    if is_unknown && let Ok(cluster) = client.all_topics().await {
        let known: Vec<&str> = cluster.topics.keys().map(AsRef::as_ref).collect();
        if let Some(hint) = did_you_mean(name, known) {
            failure.hints.insert(0, hint);
        }
        if hyphenated(name).is_some_and(|(topic, _)| cluster.topics.contains_key(topic)) {
            failure.hints.extend(partition_hint(name));
        }
    }
    failure
}

/// The hint for a missing topic whose name could be `TOPIC-N`.
pub(crate) fn partition_hint(name: &str) -> Option<String> {
    let (topic, index) = hyphenated(name)?;
    Some(format!(
        "{name} is read as a topic name; a partition is written {topic}/{index}"
    ))
}

/// The partitions that a selector or a command's `-p` option names, or all of the topic.
///
/// # Errors
/// The topic or a partition does not exist.
pub(crate) async fn select(
    client: &Client,
    selector: &PartitionSelector,
    option: Option<&[i32]>,
) -> Result<Vec<TopicPartition>> {
    let topic = find(client, &selector.topic).await?;
    let indexes = partitions(&topic, selector.or_option(option)?)?.into_iter();
    Ok(indexes
        .map(|index| TopicPartition::new(Arc::clone(&topic.name), index))
        .collect())
}

/// The partitions of a topic in order, without duplicates: those that are wanted, or all.
///
/// # Errors
/// A wanted partition does not exist.
pub(crate) fn partitions(topic: &Topic, wanted: Option<&[i32]>) -> Result<Vec<i32>> {
    chosen(topic, wanted).map_err(|error| CommandFailure::failed(error.to_string()))
}

/// Parses `K=V`, as in `-c` and `config set`.
pub(crate) fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => {
            Ok((key.trim().to_owned(), value.trim().to_owned()))
        }
        _ => Err("expected KEY=VALUE".to_owned()),
    }
}

/// Parses `K=V` where blanks count: a separator may be one.
pub(crate) fn property(text: &str) -> Result<(String, String), String> {
    let (key, _) = key_value(text)?;
    let (_, value) = text.split_once('=').unwrap_or_default();
    Ok((key, value.to_owned()))
}

/// Parses `K=V` for configs, where sizes and times may have units: `1GiB`, `7d`.
pub(crate) fn config_value(text: &str) -> Result<(String, String), String> {
    let (key, value) = key_value(text)?;
    let value = quantity::config_value(&key, &value)?;
    Ok((key, value))
}

#[cfg(test)]
mod tests {
    use client::metadata::Partition;

    use super::*;

    #[test]
    fn a_separator_may_be_a_blank() {
        let pair = |value: &str| Ok(("key.separator".to_owned(), value.to_owned()));
        assert_eq!(property("key.separator= "), pair(" "));
        assert_eq!(property("key.separator=\t"), pair("\t"));
        assert_eq!(property("key.separator=="), pair("="));
        assert!(property("key.separator").is_err());
    }

    #[test]
    fn a_partition_that_is_not_there_is_refused() {
        let partition = |index| Partition {
            index,
            leader: 1,
            leader_epoch: 0,
            replicas: vec![1],
            isr: vec![1],
            offline_replicas: vec![],
        };
        let topic = Topic {
            name: "t".into(),
            id: types::Uuid::ZERO,
            is_internal: false,
            partitions: vec![partition(0), partition(1)],
        };
        let chosen = |wanted| partitions(&topic, wanted).map_err(|failure| failure.message);
        assert_eq!(chosen(None), Ok(vec![0, 1]));
        assert_eq!(chosen(Some(&[1])), Ok(vec![1]));
        // Brokers refuse a request that names a partition twice.
        assert_eq!(chosen(Some(&[1, 0, 1])), Ok(vec![0, 1]));
        let refused = chosen(Some(&[1, 7])).expect_err("there are two");
        assert_eq!(refused, "topic t has no partition 7: it has 2");
    }
}
