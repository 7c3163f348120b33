//! The former leader's part in a planned leader change: records with `acks=0` or `acks=1` must reach its successor first.

use std::time::Duration;

use replication::FollowerProgress;
use types::{LeaderEpoch, NodeId, Offset};

use super::Partition;

/// The appends whose producers do not wait for the high watermark.
#[derive(Debug)]
pub(super) struct EarlyAcks {
    /// The end of the last one. A new leader assumes that its log ends with one.
    pub(super) end_offset: Offset,
    /// They are rejected in leader epochs below this one.
    pub(super) from_epoch: LeaderEpoch,
}

impl Default for EarlyAcks {
    fn default() -> Self {
        Self {
            end_offset: 0,
            from_epoch: LeaderEpoch::NONE,
        }
    }
}

impl Partition {
    /// Stops the appends that `successor` would miss when it leads in `next_epoch`, and returns how many offsets of the earlier
    /// ones it lacks. It may be repeated, and returns `None` rather than wait for the partition's lock.
    pub(crate) fn prepare_transfer(
        &self,
        successor: NodeId,
        next_epoch: LeaderEpoch,
    ) -> Option<Offset> {
        let mut state = self.state.try_lock_for(Duration::ZERO)?;
        state.early_acks.from_epoch = next_epoch;
        Some(state.replica.leading().map_or(0, |leading| {
            let progress = leading.leader.follower(successor);
            let replicated = progress.and_then(FollowerProgress::log_end_offset);
            let replicated = replicated.unwrap_or(0).max(leading.leader.high_watermark());
            (state.early_acks.end_offset - replicated).max(0)
        }))
    }
}
