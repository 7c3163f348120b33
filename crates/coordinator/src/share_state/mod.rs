//! The share coordinator: the durable state of share partitions, in the format of Kafka's `__share_group_state`.
//!
//! The state of a share partition is its start offset and the ranges above it that have been delivered. It is stored as a
//! snapshot and the updates that follow it. Updates share a key, so the topic must not be compacted. The shard moves the
//! log start offset instead.
//!
//! # Invariants
//!
//! - A write never lowers the start offset, a delivery state or a delivery count. Writes can therefore be repeated and
//!   reordered. Only [`ShareStateRequest::Initialize`] and [`ShareStateRequest::Truncate`] go back, each once per epoch.
//! - A leader is fenced from the moment that a later leader has read the state.
//! - No record that the state covers is of a later leader epoch than the stored one, unless [`may_be_kafkas`].
//! - The log start offset passes a record only when a later snapshot or tombstone of its key is committed.

mod epoch_history;
mod ranges;
mod record;
mod rules;
mod shard;
#[cfg(test)]
mod tests;

use std::time::Duration;

use protocol::data::share_snapshot::ShareSnapshotValue;
use protocol::messages::write_share_group_state::PartitionData;
use types::{ErrorCode, Offset};

pub use self::epoch_history::LeaderEpochHistory;
pub use self::rules::may_be_kafkas;
pub use self::shard::ShareStateShard;

/// A start offset, an epoch or a count that is not set.
const UNSET: i32 = -1;

/// A request for one share partition.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareStateRequest {
    /// Creates or resets the state. A request with the stored state epoch is a repeat, and changes nothing.
    Initialize {
        /// Fences the leaders that have read an earlier state.
        state_epoch: i32,
        /// -1 lets the leader choose it.
        start_offset: Offset,
    },
    /// Returns the state, and fences the leaders of earlier epochs.
    Read {
        /// The epoch of the partition's leader, or -1 to fence nobody.
        leader_epoch: i32,
    },
    /// Returns the state without its batches. The start offset is -1 if there is no state.
    ReadSummary,
    /// Discards what is stored about records that an unclean election has removed. Kafka has no such request.
    Truncate(ShareStateTruncation),
    /// Merges a start offset and state batches into the state.
    Write(PartitionData),
    /// Deletes the state, if there is any.
    Delete,
}

/// The first request of a new leader, after [`ShareStateRequest::ReadSummary`].
///
/// One record stores both the truncation and the new leader epoch. If the epoch were stored first and the leader failed,
/// the next leader could no longer tell which log the state refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareStateTruncation {
    /// The state epoch of the summary.
    pub state_epoch: i32,
    /// The leader epoch of the summary.
    pub previous_leader_epoch: i32,
    /// The epoch of the new leader.
    pub leader_epoch: i32,
    /// Where `previous_leader_epoch` ends in the new leader's log (exclusive).
    pub end_offset: Offset,
    /// The epochs of the new leader's log. They are compared with the stored ones, and replace them.
    pub history: LeaderEpochHistory,
}

/// The state after a request. It has state batches only after [`ShareStateRequest::Read`].
pub type ShareStateResponse = Result<ShareSnapshotValue, ErrorCode>;

/// What a [`ShareStateShard`] needs from its broker besides the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShareStateAction {
    /// Move the log start offset here. A failure is harmless, because a later action covers this one.
    Prune(Offset),
}

/// The share coordinator's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareStateSettings {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `share.coordinator.cold.partition.snapshot.interval.ms`.
    pub cold_snapshot_interval: Duration,
    /// `share.coordinator.state.topic.prune.interval.ms`.
    pub prune_interval: Duration,
    /// `share.coordinator.write.timeout.ms`.
    pub commit_timeout: Duration,
}
