//! Finds where a new leader's log leaves the one that a share partition's state refers to.
//!
//! The stored leader epoch alone cannot show that if the new leader has never seen it:
//!
//! ```text
//!  former leader   [ epoch 1 ][ epoch 2 ]            the state covers all of it
//!  new leader      [ epoch 1              ][ 3       epoch 2 seems to end here
//!                             ▲ the logs diverge
//! ```

use types::{LeaderEpoch, Offset};

/// The most epochs that are sent and stored.
const EPOCHS_MAX: usize = 64;

/// The latest leader epochs of a log with their start offsets, oldest first. It is empty if they are unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaderEpochHistory(Vec<(LeaderEpoch, Offset)>);

impl LeaderEpochHistory {
    /// Keeps the latest of these epochs.
    #[must_use]
    pub fn new(epochs: &[(LeaderEpoch, Offset)]) -> Self {
        Self(epochs[epochs.len().saturating_sub(EPOCHS_MAX)..].to_vec())
    }

    /// The epochs with their start offsets.
    #[must_use]
    pub fn epochs(&self) -> &[(LeaderEpoch, Offset)] {
        &self.0
    }

    /// The offset from which the log with the history `newer` may have other records than this one. This history's last leader
    /// has gone on to lead without a break until `stored_epoch`. If `newer` has one of its epochs, the logs agree up to the
    /// end of `stored_epoch`, and the result is `None`.
    pub(super) fn divergence(&self, stored_epoch: LeaderEpoch, newer: &Self) -> Option<Offset> {
        let of_last_leader = self.0.last()?.0..=stored_epoch;
        if (newer.0.iter()).any(|(epoch, _)| of_last_leader.contains(epoch)) {
            return None;
        }
        let position_in_newer = |epoch| newer.0.iter().position(|(other, _)| *other == epoch);
        let common = (self.0.iter().enumerate())
            .rev()
            .find_map(|(own, (epoch, _))| Some((own, position_in_newer(*epoch)?)));
        let Some((own, other)) = common else {
            // Nothing is known before a history's start.
            return Some(self.0.first()?.1.max(newer.0.first()?.1));
        };
        let own_end = self.0.get(own + 1)?.1;
        let other_end = newer.0.get(other + 1).map_or(own_end, |(_, start)| *start);
        Some(own_end.min(other_end))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn divergence(stored: &[(i32, Offset)], newer: &[(i32, Offset)]) -> Option<Offset> {
        let [stored, newer] = [stored, newer].map(|epochs| {
            let epochs = epochs.iter().map(|(epoch, at)| (LeaderEpoch(*epoch), *at));
            LeaderEpochHistory(epochs.collect())
        });
        stored.divergence(
            stored.0.last().map_or(LeaderEpoch(0), |last| last.0),
            &newer,
        )
    }

    #[test]
    fn logs_diverge_where_the_first_leaves_their_last_common_epoch() {
        assert_eq!(divergence(&[(1, 0), (2, 5)], &[(1, 0), (3, 9)]), Some(5));
        let branch = [(1, 0), (2, 3), (4, 9)];
        assert_eq!(divergence(&[(1, 0), (3, 5)], &branch), Some(3));
        assert_eq!(divergence(&[(3, 0)], &branch), Some(0));
    }

    #[test]
    fn clean_elections_and_unknown_histories_discard_nothing() {
        assert_eq!(divergence(&[(1, 0)], &[(1, 0), (2, 5), (4, 9)]), None);
        assert_eq!(divergence(&[(1, 0), (2, 9)], &[(1, 0), (3, 9)]), Some(9));
        assert_eq!(divergence(&[(1, 0)], &[(3, 9)]), Some(9));
        assert_eq!(divergence(&[], &[(1, 0)]), None);
        assert_eq!(divergence(&[(1, 0)], &[]), None);
    }

    #[test]
    fn a_follower_need_not_know_the_empty_epochs_of_the_last_leader() {
        let stored = LeaderEpochHistory(vec![(LeaderEpoch(1), 0), (LeaderEpoch(2), 5)]);
        let newer = [(1, 0), (3, 5), (5, 9)].map(|(epoch, at)| (LeaderEpoch(epoch), at));
        let newer = LeaderEpochHistory::new(&newer);
        assert_eq!(stored.divergence(LeaderEpoch(4), &newer), None);
    }
}
