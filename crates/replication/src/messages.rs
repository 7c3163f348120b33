//! The messages that a leader and a follower exchange about the partitions on a stream.
//!
//! A handle is the leader's number for a partition that is open on a stream. It is never reused on that stream. End
//! offsets are exclusive.

use types::{LeaderEpoch, Offset, PartitionIndex, TopicId};

use crate::{FollowerError, LeaderOffsets, LogExtent, ReconcileAction};

/// Names a partition of one creation of a topic.
pub type PartitionKey = (TopicId, PartitionIndex);

/// The purpose of a stream. Each lane has a connection of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ReplicationLane {
    /// New records, just after they were appended.
    Live,
    /// Older records that a replica lacks, read from disk.
    CatchUp,
    /// Like `Live`, but the records may travel through the bucket, and so be late (ADR 37).
    Bucket,
}

impl ReplicationLane {
    /// The lane that takes a partition over from this one.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::Live | Self::Bucket => Self::CatchUp,
            Self::CatchUp => Self::Live,
        }
    }

    /// Whether the lane takes new records as they are appended.
    #[must_use]
    pub const fn is_live(self) -> bool {
        !matches!(self, Self::CatchUp)
    }
}

/// What a follower acknowledges. This includes all earlier acknowledgements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerAck {
    /// All records below this offset are written.
    pub log_end_offset: Offset,
    /// All records below this offset are durably deleted.
    pub log_start_offset: Offset,
}

/// The leader's log. From level 15 of `raudal.version`, it precedes each response to a follower's position.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaderLog {
    /// The log start offset.
    pub log_start_offset: Offset,
    /// The log end offset.
    pub log_end_offset: Offset,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The leader epoch of the partition's last accepted loss.
    pub accepted_loss_epoch: Option<LeaderEpoch>,
    /// Where the leader's epoch begins, if it would hand the partition over to a follower whose log continues there.
    pub yields_from: Option<Offset>,
    /// The epochs after the follower's last one, with their start offsets. At most [`Self::EPOCHS_MAX`].
    pub epochs: Vec<(LeaderEpoch, Offset)>,
}

impl LeaderLog {
    /// A follower takes any later epochs from the batches.
    pub const EPOCHS_MAX: usize = 1024;
}

/// A message from the leader about one partition. `R` are whole batches, as they are in the leader's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageToFollower<R> {
    /// Opens the partition on the stream. The follower answers with [`MessageToLeader::Position`].
    Open {
        /// A handle that was not used on this stream before.
        handle: u32,
        /// The topic.
        topic_id: TopicId,
        /// The partition.
        partition: PartitionIndex,
        /// The leader's epoch.
        leader_epoch: LeaderEpoch,
        /// The end of the records that a leader of version 0.5.0 has lost, and would skip like a gap. Otherwise 0.
        lost_end: Offset,
    },
    /// Describes the leader's log for the next [`Reconcile`](Self::Reconcile) or [`StartWithProducers`](Self::StartWithProducers).
    LeaderLog {
        /// The partition.
        handle: u32,
        /// The leader's log.
        log: Box<LeaderLog>,
    },
    /// Makes the follower's log a prefix of the leader's. Unless it is one already, the follower
    /// answers with [`MessageToLeader::Position`] after truncating.
    Reconcile {
        /// The partition.
        handle: u32,
        /// What to do.
        reconcile: ReconcileAction,
    },
    /// [`ReconcileAction::StartAt`] for a tiered partition, with a piece of the leader's producer snapshot. The follower
    /// acts on the last piece. A stream carries one snapshot at a time.
    StartWithProducers {
        /// The partition.
        handle: u32,
        /// The new log start offset, at which the snapshot was taken.
        offset: Offset,
        /// The next bytes of the snapshot.
        piece: Vec<u8>,
        /// Whether the snapshot ends with this piece.
        is_last: bool,
    },
    /// Complete batches that continue the follower's log.
    Append {
        /// The partition.
        handle: u32,
        /// Offset of the first record: the follower's log end offset.
        base_offset: Offset,
        /// The leader's offsets.
        offsets: LeaderOffsets,
        /// The batches.
        batches: R,
    },
    /// The high watermark or the log start offset has changed, without new records.
    Offsets {
        /// The partition.
        handle: u32,
        /// The leader's offsets.
        offsets: LeaderOffsets,
    },
    /// The leader closes the partition on this stream.
    Close {
        /// The partition.
        handle: u32,
    },
}

impl<R> MessageToFollower<R> {
    /// The handle of the partition.
    #[must_use]
    pub const fn handle(&self) -> u32 {
        match self {
            Self::Open { handle, .. }
            | Self::LeaderLog { handle, .. }
            | Self::Reconcile { handle, .. }
            | Self::StartWithProducers { handle, .. }
            | Self::Append { handle, .. }
            | Self::Offsets { handle, .. }
            | Self::Close { handle } => *handle,
        }
    }
}

/// A message from the follower about one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageToLeader {
    /// The extent of the follower's log, before or after a truncation.
    Position {
        /// The partition.
        handle: u32,
        /// The offsets of its log.
        position: LogExtent,
    },
    /// The follower has written records, or durably deleted them.
    Ack {
        /// The partition.
        handle: u32,
        /// The acknowledged offsets.
        acked: FollowerAck,
    },
    /// The follower closes the partition on this stream.
    Refused {
        /// The partition.
        handle: u32,
        /// The reason.
        reason: FollowerRejection,
    },
}

impl MessageToLeader {
    /// The handle of the partition.
    #[must_use]
    pub const fn handle(&self) -> u32 {
        match self {
            Self::Position { handle, .. }
            | Self::Ack { handle, .. }
            | Self::Refused { handle, .. } => *handle,
        }
    }
}

/// Why a follower rejects a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FollowerRejection {
    /// The leader's epoch has been replaced.
    #[error("the leader epoch has been replaced by {current}")]
    StaleEpoch {
        /// The epoch that the follower knows.
        current: LeaderEpoch,
    },
    /// The follower has waited for its metadata to reach the leader epoch, but without success so far.
    #[error("the follower's metadata have not reached the leader epoch yet")]
    Behind,
    /// According to the follower's metadata it has no replica of the partition.
    #[error("the follower is not a replica of the partition")]
    NotReplica,
    /// The follower cannot write to its log.
    #[error("the follower cannot write to its log")]
    Storage,
    /// The leader's messages do not continue the follower's log.
    #[error("the frame does not continue the follower's log")]
    Diverged,
    /// The truncation would remove committed records that the leader lacks. The leader has to give the partition up.
    #[error("the follower has committed records that the leader lacks")]
    HasCommittedRecords,
    /// The follower's log continues the leader's at [`LeaderLog::yields_from`].
    #[error("the follower has a longer log")]
    HasLongerLog,
}

impl From<FollowerError> for FollowerRejection {
    fn from(_refusal: FollowerError) -> Self {
        Self::Diverged
    }
}
