//! Parses the records of a dead-letter topic.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use client::consumer::ConsumerRecord;
use client::producer::Record;
use types::{Offset, TopicPartition, Uuid};

/// The prefix of the headers that the broker adds to a dead letter.
const HEADER_PREFIX: &str = "__dlq.errors.";

/// Identifies the record that a dead letter stands for. Dead letters with the same ID are duplicates.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct DeadLetterId {
    /// The source partition.
    pub(super) partition: TopicPartition,
    /// The offset in the source partition.
    pub(super) offset: Offset,
    /// The ID of the source topic, because a recreated topic has other records at the same offsets. Apache Kafka does
    /// not write it.
    pub(super) topic_id: Option<Uuid>,
    /// The hash of key and value, which stands in for a missing topic ID.
    content_hash: u64,
}

impl DeadLetterId {
    /// `None` if the record is not a dead letter of this group. Several groups may share a dead-letter topic.
    pub(super) fn of(letter: &ConsumerRecord, group: &str) -> Option<Self> {
        // The broker's headers come last. Earlier ones with these names were chosen by the record's producer.
        let header = |name: &str| {
            let mut headers = letter.headers.iter();
            let found =
                headers.rfind(|header| header.key.strip_prefix(HEADER_PREFIX) == Some(name));
            str::from_utf8(found?.value.as_deref()?).ok()
        };
        if header("group")? != group {
            return None;
        }
        let topic_id = header("topic.id").and_then(|id| id.parse::<Uuid>().ok());
        let mut hasher = DefaultHasher::new();
        if topic_id.is_none() {
            (&letter.key, &letter.value).hash(&mut hasher);
        }
        Some(Self {
            partition: TopicPartition::new(header("topic")?, header("partition")?.parse().ok()?),
            offset: header("offset")?.parse().ok()?,
            topic_id,
            content_hash: hasher.finish(),
        })
    }

    /// The record to produce to the source partition, from a dead letter with a copy or from the source record.
    pub(super) fn record(&self, mut original: ConsumerRecord) -> Record {
        let headers = &mut original.headers;
        headers.retain(|header| !header.key.starts_with(HEADER_PREFIX));
        Record {
            topic: self.partition.topic.clone(),
            partition: Some(self.partition.partition),
            key: original.key,
            value: original.value,
            headers: original.headers,
            timestamp_ms: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use protocol::Str;
    use protocol::records::RecordHeader;

    use super::*;

    fn letter(value: &'static str, own_header: &str) -> ConsumerRecord {
        let headers = [
            (own_header, "payroll"),
            ("__dlq.errors.topic", "jobs"),
            ("__dlq.errors.partition", "2"),
            ("__dlq.errors.offset", "7"),
            ("__dlq.errors.group", "workers"),
        ];
        let headers = headers.map(|(key, value)| RecordHeader {
            key: Str::from(key),
            value: Some(Bytes::from(value)),
        });
        ConsumerRecord {
            topic: "dlq.jobs".into(),
            partition: 0,
            offset: 0,
            leader_epoch: 0,
            timestamp_ms: 0,
            is_log_append_time: false,
            key: None,
            value: Some(Bytes::from(value)),
            headers: headers.into(),
            producer_id: -1,
            producer_epoch: -1,
        }
    }

    #[test]
    fn a_producer_cannot_redirect_its_dead_letter() {
        let letter = letter("a", "__dlq.errors.topic");
        let id = DeadLetterId::of(&letter, "workers").expect("a dead letter");
        let record = id.record(letter);
        assert_eq!((&*record.topic, record.partition), ("jobs", Some(2)));
        assert_eq!(record.headers, []);
    }

    #[test]
    fn duplicates_have_the_same_group_offset_and_content() {
        let id = |value, group| DeadLetterId::of(&letter(value, "trace"), group);
        assert_eq!(id("a", "workers"), id("a", "workers"));
        assert_ne!(id("a", "workers"), id("b", "workers"));
        assert_eq!(id("a", "others"), None);
    }
}
