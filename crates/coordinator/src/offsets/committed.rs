//! One committed offset.

use metadata::PartitionRegistration;
use protocol::data::offset_commit::OffsetCommitValue;
use types::{Offset, TimestampMs, TopicId};

/// A value that says nothing.
const NONE: i64 = -1;

/// The offset that a consumer committed for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OffsetAndMetadata {
    /// The next record to read.
    pub(crate) offset: Offset,
    /// The leader epoch of the last consumed record, or -1 if the consumer sent none.
    pub(crate) leader_epoch: i32,
    /// The consumer's metadata. It is copied so that the request can be freed.
    pub(crate) metadata: Box<str>,
    /// When it was committed. Wall clock, milliseconds.
    pub(crate) commit_timestamp: TimestampMs,
    /// An explicit expiration time, which only old versions of `OffsetCommit` can set.
    pub(crate) expire_timestamp: Option<TimestampMs>,
    /// Zero if the offset was committed in a version without topic ids.
    pub(crate) topic_id: TopicId,
    /// Set if its partition did not exist when the shard was loaded. Not stored.
    pub(crate) is_orphaned: bool,
}

impl OffsetAndMetadata {
    /// Whether it was committed for this creation of the topic, as far as can be told.
    pub(crate) fn belongs_to(&self, topic_id: TopicId) -> bool {
        self.topic_id == TopicId::ZERO || self.topic_id == topic_id
    }

    /// The offset at which the group resumes. If a later restore has lost records that the group had consumed, new records
    /// have their offsets, and the group must not skip those.
    pub(crate) fn resume_offset(&self, partition: &PartitionRegistration) -> Offset {
        (partition.restored_ends.iter())
            .filter(|end| self.commit_timestamp < end.restored_ms)
            .fold(self.offset, |offset, end| offset.min(end.end_offset))
    }
}

impl From<&OffsetCommitValue> for OffsetAndMetadata {
    fn from(value: &OffsetCommitValue) -> Self {
        let expires = value.expire_timestamp != NONE;
        Self {
            is_orphaned: false,
            offset: value.offset,
            leader_epoch: value.leader_epoch,
            metadata: (*value.metadata).into(),
            commit_timestamp: value.commit_timestamp,
            expire_timestamp: expires.then_some(value.expire_timestamp),
            topic_id: TopicId(value.topic_id),
        }
    }
}
