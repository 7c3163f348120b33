//! Finds where a follower's log diverges from the leader's. Leader epochs decide this, never a high
//! watermark (KIP-101).

use types::{LeaderEpoch, Offset};

/// Which epoch wrote which offsets of one log.
pub trait EpochHistory {
    /// The largest epoch up to `epoch` and where it ends (exclusive). Below the first known epoch: the
    /// asked one itself, ending where the known ones begin. `(NONE, -1)` beyond the latest.
    fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset);
}

/// A log's extent, as its replica reports it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogExtent {
    /// First offset of the log.
    pub log_start_offset: Offset,
    /// Exclusive end of the log.
    pub log_end_offset: Offset,
    /// The latest epoch in the log's history, with or without records. `NONE` if it has none.
    pub last_epoch: LeaderEpoch,
}

/// The leader's high watermark and log start offset, which it sends along with records and when
/// they change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LeaderOffsets {
    /// The leader's high watermark.
    pub high_watermark: Offset,
    /// The leader's log start offset.
    pub log_start_offset: Offset,
    /// Producers whose writes all lie below this offset have expired on the leader. It is 0 with records, because it
    /// seldom moves.
    pub producer_expiry_offset: Offset,
}

/// The next step in making a follower's log a prefix of the leader's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReconcileAction {
    /// The log already is a prefix, so replication starts at the follower's log end offset.
    Follow {
        /// The offset of the first record to send.
        offset: Offset,
        /// The leader's offsets that the follower adopts.
        offsets: LeaderOffsets,
    },
    /// The follower must truncate its log and report its position again, because one round may not
    /// be enough.
    Truncate {
        /// The leader's largest epoch that is not above the follower's last epoch.
        leader_epoch: LeaderEpoch,
        /// Where that epoch ends in the leader's log. Exclusive.
        end_offset: Offset,
    },
    /// The follower has no record that the leader still has. It empties its log and starts at
    /// `offset`.
    StartAt {
        /// The leader's log start offset.
        offset: Offset,
    },
    /// The leader lacks the follower's next records. The follower notes them as lost, and reports its position again.
    Skip {
        /// Where the leader's records continue.
        end_offset: Offset,
    },
}

/// Where a follower's log diverges from a leader whose epoch ends at `end_offset`. `None` if the follower's epochs end before.
pub(crate) fn divergence(
    leader_epoch: LeaderEpoch,
    end_offset: Offset,
    follower: &LogExtent,
    history: &dyn EpochHistory,
) -> Option<Offset> {
    let (own_epoch, own_end) = history.end_offset_for_epoch(leader_epoch);
    own_epoch
        .is_known()
        .then(|| own_end.min(end_offset).min(follower.log_end_offset).max(0))
}

/// Compares a follower's log with the leader's own, which has those offsets and ends at `log_end_offset` (exclusive).
pub(crate) fn reconcile(
    follower: &LogExtent,
    offsets: LeaderOffsets,
    log_end_offset: Offset,
    history: &dyn EpochHistory,
) -> ReconcileAction {
    let log_start_offset = offsets.log_start_offset;
    let restart = ReconcileAction::StartAt {
        offset: log_start_offset,
    };
    let end = follower.log_end_offset;
    if end < log_start_offset {
        return restart;
    }
    let follow = ReconcileAction::Follow {
        offset: end,
        offsets,
    };
    if !follower.last_epoch.is_known() {
        let is_empty = follower.log_start_offset == end;
        let fits = is_empty && end <= log_end_offset;
        return if fits { follow } else { restart };
    }
    let (epoch, end_offset) = history.end_offset_for_epoch(follower.last_epoch);
    if !epoch.is_known() {
        return restart;
    }
    if epoch == follower.last_epoch && end <= end_offset {
        return follow;
    }
    ReconcileAction::Truncate {
        leader_epoch: epoch,
        end_offset,
    }
}
