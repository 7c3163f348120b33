//! Parses the records of a dead-letter topic.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher as _};

use client::consumer::ConsumerRecord;
use client::producer::Record;
use types::{Offset, TopicPartition, Uuid};

/// The prefix of the headers that the broker adds to a dead letter.
const HEADER_PREFIX: &str = "__dlq.errors.";
/// Kafka's limit. A longer header is not the name of a topic.
const TOPIC_NAME_BYTES_MAX: usize = 249;

/// A dead letter of the group that is redriven.
#[derive(Debug)]
pub(super) struct DeadLetter {
    pub(super) id: DeadLetterId,
    fingerprint: RecordFingerprint,
    pub(super) transaction: SourceTransaction,
    /// Whether it has the key and value of its source record.
    pub(super) has_copy: bool,
    /// The record in the dead-letter topic.
    pub(super) record: ConsumerRecord,
}

/// The position of the record that a dead letter stands for.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct DeadLetterId {
    /// The source partition.
    pub(super) partition: TopicPartition,
    /// The offset in the source partition.
    pub(super) offset: Offset,
    /// The ID of the source topic, because a recreated topic has other records at the same offsets. Apache Kafka does
    /// not write it.
    pub(super) topic_id: Option<Uuid>,
}

/// Distinguishes records that had the same position, before and after a log lost its tail.
#[derive(Debug, Clone, Copy)]
struct RecordFingerprint {
    leader_epoch: Option<i32>,
    content_hash: Option<u64>,
}

/// The state of the source record's transaction when the dead letter was written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SourceTransaction {
    /// Also for a record without a transaction.
    Committed,
    Aborted,
    Open,
    /// Apache Kafka and Raudal 0.3.0 do not write the state.
    Unknown,
}

impl DeadLetter {
    /// The group that a dead letter names. Several groups may share a dead-letter topic.
    pub(super) fn group_of(record: &ConsumerRecord) -> Option<&str> {
        header(record, "group")
    }

    /// `None` if the record lacks the headers of a dead letter.
    pub(super) fn parse(record: ConsumerRecord) -> Option<Self> {
        let position = |name: &str| header_position(&record, name);
        let header = |name: &str| header(&record, name);
        let optional = |name: &str| header(name).filter(|_| position(name) > position("group"));
        let topic_id = header("topic.id").and_then(|id| id.parse::<Uuid>().ok());
        // A value that was omitted must not pass for a tombstone, which would delete the key from a compacted topic.
        let has_copy = record.value.is_some() || optional("copy") == Some("complete");
        Some(Self {
            id: DeadLetterId {
                partition: TopicPartition::new(
                    header("topic").filter(|topic| topic.len() <= TOPIC_NAME_BYTES_MAX)?,
                    header("partition")?.parse().ok()?,
                ),
                offset: header("offset")?.parse().ok()?,
                topic_id,
            },
            fingerprint: RecordFingerprint {
                leader_epoch: optional("leader.epoch").and_then(|epoch| epoch.parse().ok()),
                content_hash: (has_copy || topic_id.is_none())
                    .then(|| hash_of(&(&record.key, &record.value))),
            },
            transaction: match optional("transaction") {
                Some("none" | "committed") => SourceTransaction::Committed,
                Some("aborted") => SourceTransaction::Aborted,
                Some(_) => SourceTransaction::Open,
                None => SourceTransaction::Unknown,
            },
            has_copy,
            record,
        })
    }

    /// Whether the record that is now at the source offset is the one that failed.
    pub(super) fn stands_for(&self, stored: &ConsumerRecord) -> bool {
        agree(self.fingerprint.leader_epoch, Some(stored.leader_epoch))
            && (self.record.key.is_none() || self.record.key == stored.key)
            && (!self.has_copy || self.record.value == stored.value)
    }

    /// The record to produce to the source partition, from a dead letter with a copy or from the source record.
    pub(super) fn redriven(&self, mut original: ConsumerRecord) -> Record {
        let headers = &mut original.headers;
        headers.retain(|header| !header.key.starts_with(HEADER_PREFIX));
        Record {
            topic: self.id.partition.topic.clone(),
            partition: Some(self.id.partition.partition),
            key: original.key,
            value: original.value,
            headers: original.headers,
            timestamp_ms: None,
        }
    }
}

/// The broker's headers come last. Earlier ones with these names were chosen by the record's producer.
fn header_position(record: &ConsumerRecord, name: &str) -> Option<usize> {
    let mut headers = record.headers.iter();
    headers.rposition(|header| header.key.strip_prefix(HEADER_PREFIX) == Some(name))
}

fn header<'a>(record: &'a ConsumerRecord, name: &str) -> Option<&'a str> {
    let value = &record.headers[header_position(record, name)?].value;
    str::from_utf8(value.as_deref()?).ok()
}

/// Recognizes dead letters that stand for the same record.
#[derive(Debug, Default)]
pub(super) struct DeadLetterSet(HashMap<DeadLetterId, Vec<RecordFingerprint>>);

impl DeadLetterSet {
    pub(super) fn insert(&mut self, letter: DeadLetter) {
        if !self.contains(&letter) {
            let known = self
                .0
                .entry(letter.id)
                .or_insert_with(|| Vec::with_capacity(1));
            known.push(letter.fingerprint);
        }
    }

    pub(super) fn contains(&self, letter: &DeadLetter) -> bool {
        self.0.get(&letter.id).into_iter().flatten().any(|known| {
            agree(known.leader_epoch, letter.fingerprint.leader_epoch)
                && agree(known.content_hash, letter.fingerprint.content_hash)
        })
    }
}

/// Whether two values are equal, or one is unknown.
fn agree<T: PartialEq>(left: Option<T>, right: Option<T>) -> bool {
    left.zip(right).is_none_or(|(left, right)| left == right)
}

pub(super) fn hash_of(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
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
            ("__dlq.errors.topic.id", "AQIDBAUGBwgJCgsMDQ4PEA"),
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
            is_transactional: false,
            key: None,
            value: Some(Bytes::from(value)),
            headers: headers.into(),
            producer_id: -1,
            producer_epoch: -1,
        }
    }

    #[test]
    fn a_producer_cannot_redirect_its_dead_letter() {
        let group = letter("a", "__dlq.errors.group");
        assert_eq!(DeadLetter::group_of(&group), Some("workers"));
        let letter = letter("a", "__dlq.errors.topic");
        let letter = DeadLetter::parse(letter).expect("a dead letter");
        let record = letter.redriven(letter.record.clone());
        assert_eq!((&*record.topic, record.partition), ("jobs", Some(2)));
        assert_eq!(record.headers, []);
    }

    #[test]
    fn a_producer_cannot_set_the_transaction_state() {
        let letter = DeadLetter::parse(letter("a", "__dlq.errors.transaction"));
        assert_eq!(
            letter.expect("a dead letter").transaction,
            SourceTransaction::Unknown
        );
    }

    #[test]
    fn duplicates_have_the_same_offset_content_and_leader_epoch() {
        let parse = |value, epoch: &'static str| {
            let mut record = letter(value, "trace");
            record.headers.push(RecordHeader::new(
                "__dlq.errors.leader.epoch",
                Some(epoch.into()),
            ));
            DeadLetter::parse(record).expect("a dead letter")
        };
        let mut set = DeadLetterSet::default();
        set.insert(parse("a", "1"));
        assert!(set.contains(&parse("a", "1")) && set.contains(&parse("a", "")));
        assert!(!set.contains(&parse("b", "")) && !set.contains(&parse("a", "2")));
    }
}
