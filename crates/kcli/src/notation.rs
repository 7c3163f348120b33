//! The notations of partitions and brokers, which all commands share.

use client::Client;
use types::{ErrorCode, TopicPartition};

use crate::failure::{CommandFailure, Result};
use crate::numbers::natural;
use crate::output::note;

/// What separates a topic from its partitions, or a resource type from a name. No topic name contains them.
pub(crate) const SEPARATORS: [char; 2] = ['/', ':'];

/// A topic, or some of its partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PartitionSelector {
    pub(crate) topic: String,
    /// `None` for all.
    pub(crate) partitions: Option<Vec<i32>>,
}

impl PartitionSelector {
    /// Parses `TOPIC`, `TOPIC/0,1` or `TOPIC:0,1`. `TOPIC-0` is a topic name until it is [resolved](Self::resolved).
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        const EXPECTED: &str = "expected TOPIC/PARTITION, for example cities/0";
        let (topic, indexes) = match text.split_once(SEPARATORS) {
            Some((topic, indexes)) => (topic, Some(indexes)),
            None => (text, None),
        };
        if topic.is_empty() {
            return Err(EXPECTED.to_owned());
        }
        let number = |index: &str| {
            natural(index.trim())
                .ok_or_else(|| format!("{index:?} is not a partition number: {EXPECTED}"))
        };
        let partitions = indexes.map(|all| all.split(',').map(number).collect());
        Ok(Self {
            topic: topic.to_owned(),
            partitions: partitions.transpose()?,
        })
    }

    /// Reads `TOPIC-N` as a partition if that partition exists and no topic has the whole name.
    ///
    /// Commands that write or delete records do not call this:
    /// a script for a deleted topic `orders-2` must not affect `orders`.
    pub(crate) async fn resolved(&self, client: &Client) -> Self {
        let is_unknown =
            |error: client::Error| error.code() == Some(ErrorCode::UnknownTopicOrPartition);
        if self.partitions.is_none()
            && let Some((topic, index)) = hyphenated(&self.topic)
            && Box::pin(client.topic(&self.topic))
                .await
                .is_err_and(is_unknown)
            && Box::pin(client.topic(topic))
                .await
                .is_ok_and(|found| found.partition(index).is_some())
        {
            note(&format!(
                "note: {} is read as partition {index} of topic {topic}",
                self.topic
            ));
            return Self {
                topic: topic.to_owned(),
                partitions: Some(vec![index]),
            };
        }
        self.clone()
    }

    /// The partitions that it names, or else those of a command's `-p` option.
    pub(crate) fn or_option<'a>(&'a self, option: Option<&'a [i32]>) -> Result<Option<&'a [i32]>> {
        if self.partitions.is_some() && option.is_some() {
            return Err(CommandFailure::usage(
                "specify partitions either after the topic or with -p, not both",
            ));
        }
        Ok(self.partitions.as_deref().or(option))
    }

    pub(crate) fn contains(&self, key: &TopicPartition) -> bool {
        let is_named = |indexes: &Vec<i32>| indexes.contains(&key.partition);
        *self.topic == *key.topic && self.partitions.as_ref().is_none_or(is_named)
    }
}

/// Splits `TOPIC-N`, as Kafka prints a partition.
pub(crate) fn hyphenated(name: &str) -> Option<(&str, i32)> {
    let (topic, digits) = name.rsplit_once('-')?;
    let index: i32 = natural(digits)?;
    (index.to_string() == digits).then_some((topic, index))
}

/// Parses the ID of a broker or controller: `2`, `broker/2`, `broker:2` or `broker-2`, also with `node` or `controller`.
pub(crate) fn node_id(text: &str) -> Result<i32, String> {
    let id = match text.trim().split_once(['/', ':', '-']) {
        Some(("broker" | "brokers" | "node" | "controller", id)) => id,
        _ => text.trim(),
    };
    natural(id).ok_or_else(|| {
        format!("{text:?} is not a broker id: expected a value such as 2 or broker/2")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_follow_a_slash_or_a_colon() {
        for text in ["a-1/0,2", "a-1:0, 2"] {
            let selector = PartitionSelector::parse(text).expect("valid");
            assert!(selector.contains(&TopicPartition::new("a-1", 2)));
            assert!(!selector.contains(&TopicPartition::new("a-1", 1)));
        }
        assert_eq!(
            PartitionSelector::parse("a-1").expect("valid").partitions,
            None
        );
        for text in ["", ":1", "a/", "a:x", "a/-1", "a/2147483648"] {
            assert!(PartitionSelector::parse(text).is_err(), "{text}");
        }
        assert_eq!(["a-b-1", "a-01"].map(hyphenated), [Some(("a-b", 1)), None]);
    }

    #[test]
    fn a_node_id_may_follow_its_type() {
        for text in [" 2", "broker/2", "broker:2", "node-2"] {
            assert_eq!(node_id(text), Ok(2));
        }
        for text in ["", "-2", "broker/", "topic/2"] {
            assert!(node_id(text).is_err(), "{text}");
        }
    }
}
