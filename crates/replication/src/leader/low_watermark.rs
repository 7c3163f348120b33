//! Deleted records: which replicas still have them. Counts for nothing but the answer to `DeleteRecords`: who is in
//! sync, and how far the partition is committed, does not depend on it.

use types::{NodeId, Offset};

use super::LeaderState;
use crate::progress::SessionId;

impl LeaderState {
    /// The follower has acknowledged this log start offset in that session. Returns whether the known one has changed.
    pub fn on_log_start(
        &mut self,
        follower: NodeId,
        session: SessionId,
        log_start_offset: Offset,
    ) -> bool {
        let progress = self.followers.get_mut(&follower);
        let progress = progress.filter(|it| it.session.is_some_and(|now| now.id == session));
        progress.is_some_and(|progress| {
            progress.report_log_start(log_start_offset, self.log_starts_may_fall)
        })
    }

    /// Acknowledgements can overtake each other, so the greatest log start offset of a session counts. While followers
    /// download from the bucket, the last one counts instead, and they repeat it.
    pub const fn set_log_starts_may_fall(&mut self, may_fall: bool) {
        self.log_starts_may_fall = may_fall;
    }

    /// The log start offset of each follower; `None` for one that has not reported it in a current session.
    pub fn follower_log_starts(&self) -> impl Iterator<Item = (NodeId, Option<Offset>)> {
        self.followers
            .iter()
            .map(|(node, progress)| (*node, progress.session.and(progress.log_start())))
    }

    /// The least log start offset of all replicas whose brokers are alive, in sync or not; the leader's own is
    /// `log_start_offset`. `None` while one of them has not told its own.
    pub fn low_watermark(
        &self,
        log_start_offset: Offset,
        is_alive: &dyn Fn(NodeId) -> bool,
    ) -> Option<Offset> {
        let mut low_watermark = log_start_offset;
        for (node, progress) in &self.followers {
            let log_start = progress.log_start();
            if log_start < Some(low_watermark) && is_alive(*node) {
                low_watermark = log_start?;
            }
        }
        Some(low_watermark)
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{follow, leader, registration};
    use super::*;

    const ALL: &dyn Fn(NodeId) -> bool = &|_| true;
    const NOT_3: &dyn Fn(NodeId) -> bool = &|node| node != NodeId(3);

    #[test]
    fn the_low_watermark_is_that_of_the_live_replica_with_the_oldest_records() {
        let mut leader = leader(&[1, 2], 1, 10, 10);
        assert_eq!(leader.low_watermark(7, ALL), None, "nothing is known");
        follow(&mut leader, 2, 1, 10);
        follow(&mut leader, 3, 2, 4);
        assert_eq!(leader.low_watermark(7, ALL), None, "positions do not count");
        assert!(leader.on_log_start(NodeId(2), SessionId(1), 5));
        assert!(!leader.on_log_start(NodeId(2), SessionId(1), 5));
        assert_eq!(leader.low_watermark(7, ALL), None);
        assert_eq!(leader.low_watermark(7, NOT_3), Some(5));
        assert!(leader.on_log_start(NodeId(3), SessionId(2), 0));
        assert_eq!(
            leader.low_watermark(7, ALL),
            Some(0),
            "not in sync, but alive"
        );
        assert!(leader.on_log_start(NodeId(2), SessionId(1), 9));
        assert_eq!(leader.low_watermark(7, NOT_3), Some(7));
    }

    #[test]
    fn what_was_told_counts_until_another_session_is_open() {
        let mut leader = leader(&[1, 2], 1, 10, 10);
        follow(&mut leader, 2, 1, 10);
        leader.on_log_start(NodeId(2), SessionId(1), 5);
        assert_eq!(leader.low_watermark(5, NOT_3), Some(5));
        leader.on_disconnect(NodeId(2), SessionId(1));
        assert_eq!(leader.low_watermark(5, NOT_3), Some(5));
        follow(&mut leader, 2, 2, 10);
        assert!(!leader.on_log_start(NodeId(2), SessionId(1), 5));
        assert_eq!(leader.low_watermark(5, NOT_3), None);
    }

    #[test]
    fn a_lower_log_start_counts_only_during_a_backfill() {
        let mut leader = leader(&[1, 2], 1, 10, 10);
        follow(&mut leader, 2, 1, 10);
        leader.on_log_start(NodeId(2), SessionId(1), 5);
        assert!(!leader.on_log_start(NodeId(2), SessionId(1), 0));
        leader.set_log_starts_may_fall(true);
        assert!(leader.on_log_start(NodeId(2), SessionId(1), 0));
        assert_eq!(leader.low_watermark(5, NOT_3), Some(0));
    }

    #[test]
    fn a_replica_that_was_removed_is_not_waited_for() {
        let mut leader = leader(&[1, 2], 1, 10, 10);
        follow(&mut leader, 2, 1, 10);
        leader.on_log_start(NodeId(2), SessionId(1), 5);
        let mut without_3 = registration(1, &[1, 2], 1);
        without_3.replicas.retain(|node| *node != NodeId(3));
        leader.on_registration(without_3);
        assert_eq!(leader.low_watermark(5, ALL), Some(5));
    }
}
