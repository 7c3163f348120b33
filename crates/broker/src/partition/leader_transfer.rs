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
    /// Stops the appends that `successor` would miss when it leads in `next_epoch`. Returns whether it has the earlier ones, so that
    /// this replica can resign. It never waits, and may be repeated.
    pub(crate) fn prepare_transfer(&self, successor: NodeId, next_epoch: LeaderEpoch) -> bool {
        let Some(mut state) = self.state.try_lock_for(Duration::ZERO) else {
            return false;
        };
        state.early_acks.from_epoch = next_epoch;
        state.replica.leading().is_none_or(|leading| {
            let progress = leading.leader.follower(successor);
            let replicated = progress.and_then(FollowerProgress::log_end_offset);
            state.early_acks.end_offset
                <= replicated.unwrap_or(0).max(leading.leader.high_watermark())
        })
    }
}
