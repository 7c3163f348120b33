//! The JSON requests and responses of the commands that prepare, test or finish a restore. Any broker serves them.

use serde::{Deserialize, Serialize};
use types::{Offset, PartitionIndex, TimestampMs};

/// Requests a list of [`RestorableTopic`], ordered by name and time of deletion.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RestorableTopicsQuery {
    /// Limits the response to the deletions of this name.
    pub topic: Option<String>,
}

impl RestorableTopicsQuery {
    /// The subject of the request.
    pub const SUBJECT: &str = "restorable topics";
}

/// A deleted topic whose records are still in the bucket.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestorableTopic {
    /// The name that it had.
    pub topic: String,
    /// The ID that it had.
    pub topic_id: String,
    /// When it was deleted.
    pub deleted_at: TimestampMs,
    /// When its purge is due.
    pub purge_at: TimestampMs,
    /// The number of partitions.
    pub partition_count: i32,
    /// The size of its segments in the bucket.
    pub bytes: u64,
}

/// Restores a deleted topic. The response lists each partition as a [`RestoredOffsetRange`].
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct TopicRestoreQuery {
    /// The name of the deleted topic.
    pub topic: String,
    /// Its ID. The default is the latest deletion of that name.
    pub topic_id: Option<String>,
    /// The name of the restored topic.
    pub new_name: String,
    /// Only checks the permissions, that the topic is restorable, and that no topic has the new name.
    pub validate_only: bool,
}

impl TopicRestoreQuery {
    /// The subject of the request.
    pub const SUBJECT: &str = "topic restore";
}

/// The records that the bucket has of one partition.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RestoredOffsetRange {
    /// The partition.
    pub partition: PartitionIndex,
    /// The log start offset.
    pub start_offset: Offset,
    /// The exclusive end. Later records were never uploaded.
    pub end_offset: Offset,
    /// The size of the segments.
    pub bytes: u64,
}

/// Makes this cluster the only one that may write and delete its objects. The response is `null`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct BucketTakeOverQuery {
    /// The generation that the user has confirmed.
    pub generation: i64,
    /// Whether to take over from a cluster that may still be in use.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub force: bool,
}

impl BucketTakeOverQuery {
    /// The subject of the request.
    pub const SUBJECT: &str = "tiered storage take-over";
}

/// The subject that has a broker write its [`BrokerRestorePoints`](crate::BrokerRestorePoints) now. The request and the
/// response are `null`.
pub const WRITE_RESTORE_POINTS_SUBJECT: &str = "tiered storage restore points";

/// What a restore would find of the metadata. Only the steward can tell whether a newer backup is overdue.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct MetadataBackupAudit {
    /// When the backup that a restore would use was taken; `None` if there is none.
    pub backup_at: Option<TimestampMs>,
    /// Why a restore would fail, warn, or lose metadata.
    pub findings: Vec<String>,
}

impl MetadataBackupAudit {
    /// The subject of the request, which has no fields.
    pub const SUBJECT: &str = "tiered storage metadata audit";
}
