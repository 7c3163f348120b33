//! The requests and responses of a replica audit.

use types::{LeaderEpoch, Offset, PartitionIndex, TopicId};

/// One partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PartitionId {
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
}

/// The role of a broker for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaState {
    /// It leads the partition.
    Leader,
    /// It follows the partition's leader.
    Follower,
    /// It has no replica of the partition.
    Absent,
    /// The replica's log directory has failed.
    Offline,
}

/// The state and offsets of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditedReplica {
    /// The broker's role. The offsets are valid for a leader and a follower only.
    pub state: ReplicaState,
    /// Its leader epoch; [`LeaderEpoch::NONE`] if it has none.
    pub leader_epoch: LeaderEpoch,
    /// Its log start offset.
    pub log_start_offset: Offset,
    /// Its high watermark, exclusive.
    pub high_watermark: Offset,
    /// Its log end offset, exclusive.
    pub log_end_offset: Offset,
}

/// What a broker knows about lost records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DataLossReport {
    /// Records whose files are gone.
    pub missing: Vec<MissingRecords>,
    /// Records that the broker has truncated below its high watermark or set aside. Each range has the leader epoch of
    /// its last record if the partition's leader may have it, else [`LeaderEpoch::NONE`].
    pub discarded: Vec<(MissingRecords, LeaderEpoch)>,
    /// Why the controller leaves partitions without a complete replica offline.
    pub recovery_blockers: Vec<String>,
    /// Replicas whose logs cannot be opened or written, although their log directories are online.
    pub offline: Vec<PartitionId>,
}

/// Records that a replica should have but has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MissingRecords {
    /// The partition.
    pub partition: PartitionId,
    /// The first missing offset.
    pub from_offset: Offset,
    /// The end of the missing offsets, exclusive.
    pub end_offset: Offset,
}

/// A range of complete batches: from the one that contains `from_offset` to the last one that begins before
/// `end_offset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditRange {
    /// The partition.
    pub partition: PartitionId,
    /// The first offset.
    pub from_offset: Offset,
    /// The end, exclusive; at most the replica's high watermark.
    pub end_offset: Offset,
    /// Whether every batch's checksum is verified.
    pub is_deep: bool,
}

/// A batch in a replica's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchSummary {
    /// Offset of its first record.
    pub base_offset: Offset,
    /// Offset of its last record (inclusive).
    pub last_offset: Offset,
    /// Its leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The CRC-32C in its header.
    pub crc: u32,
    /// Its size, including the header.
    pub size_bytes: u32,
    /// Whether the contents do not match the checksum. Reliable only if the range is deep.
    pub is_damaged: bool,
}

/// The digest of the batches that begin in one chunk.
pub type ChunkDigest = crate::proto::audit::v1::Digest;

/// Why a broker refuses to read a range.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuditError {
    /// The broker has no readable replica of the partition.
    #[error("this broker has no readable replica of the partition")]
    Absent,
    /// The range is not, or no longer, between the log start offset and the high watermark.
    #[error("the range is outside of {log_start_offset}..{high_watermark}")]
    OutOfRange {
        /// The replica's log start offset.
        log_start_offset: Offset,
        /// Its high watermark.
        high_watermark: Offset,
    },
    /// The log cannot be read at some offset.
    #[error("unreadable: {0}")]
    Unreadable(String),
    /// Too many audits are running.
    #[error("the broker is busy with other audits")]
    Busy,
}
