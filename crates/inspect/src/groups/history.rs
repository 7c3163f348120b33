//! Finds the offsets that groups had committed at an earlier time, from the records of `__consumer_offsets`.

use std::collections::BTreeMap;

use bytes::Bytes;
use protocol::Message as _;
use protocol::data::legacy_offset_commit::LegacyOffsetCommitKey;
use protocol::data::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use protocol::wire::Reader;
use types::{Offset, TimestampMs, TopicPartition};

/// The lowest offset that each group has had in each partition since a time.
#[derive(Debug)]
pub struct CommitHistory {
    since_ms: TimestampMs,
    lowest: BTreeMap<(String, TopicPartition), Offset>,
}

impl CommitHistory {
    /// A history without commits.
    pub const fn since(since_ms: TimestampMs) -> Self {
        Self {
            since_ms,
            lowest: BTreeMap::new(),
        }
    }

    /// Adds the next committed record of a partition of `__consumer_offsets`.
    ///
    /// # Errors
    /// A sentence, if an offset commit cannot be decoded.
    pub fn replay(&mut self, key: Bytes, value: Option<Bytes>) -> Result<(), String> {
        let invalid = |error| format!("invalid offset commit: {error}");
        let mut reader = Reader::new(key);
        let record_type = reader.i16().map_err(invalid)?;
        if ![
            OffsetCommitKey::RECORD_TYPE,
            LegacyOffsetCommitKey::RECORD_TYPE,
        ]
        .contains(&record_type)
        {
            return Ok(());
        }
        let key = OffsetCommitKey::decode(&mut reader, 0).map_err(invalid)?;
        let key = (
            key.group.to_string(),
            TopicPartition::new(&*key.topic, key.partition),
        );
        let Some(value) = value else {
            self.lowest.remove(&key);
            return Ok(());
        };
        let mut reader = Reader::new(value);
        let version = reader.i16().map_err(invalid)?;
        let commit = OffsetCommitValue::decode(&mut reader, version).map_err(invalid)?;
        if commit.commit_timestamp < self.since_ms {
            self.lowest.insert(key, commit.offset);
        } else if let Some(lowest) = self.lowest.get_mut(&key) {
            *lowest = commit.offset.min(*lowest);
        }
        Ok(())
    }

    /// `None` if the log has no commit from before the time: the group began later, or compaction has removed it.
    pub fn lowest(&self, group: &str, partition: &TopicPartition) -> Option<Offset> {
        self.lowest
            .get(&(group.to_owned(), partition.clone()))
            .copied()
    }
}
