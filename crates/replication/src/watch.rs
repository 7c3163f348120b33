//! The partitions whose ISR is checked periodically, because time alone may change the result: a
//! follower is behind, disconnected or about to join. All other partitions are idle and skipped.
//!
//! ```text
//!  an idle partition changes ─► add ─► begin_check ─► check_isr ─┬─► idle
//!                                      ▲                         └─► not yet ─┐
//!                                      └──────────────────────────────────────┘
//! ```

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use types::{BrokerEpoch, NodeId};

use crate::{IsrLimits, IsrProposal, LeaderState, PartitionKey};

/// The partitions to look at at the next turn. Shared by all partitions of a broker; the lock comes after theirs, and is
/// held for an insertion or an exchange.
#[derive(Debug, Default)]
pub struct IsrWatch {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    last_look: Duration,
    watched: BTreeSet<PartitionKey>,
}

impl IsrWatch {
    /// The partition is to be looked at at the next turn. Returns when the last turn was (monotonic): what
    /// happens now comes after it.
    pub fn add(&self, partition: PartitionKey) -> Duration {
        let mut inner = self.inner.lock();
        inner.watched.insert(partition);
        inner.last_look
    }

    /// A turn begins. Returns which are to be looked at; those that do not rest then are to be added again.
    /// Some may not be led here any more.
    pub fn begin_check(&self, now: Duration) -> BTreeSet<PartitionKey> {
        let mut inner = self.inner.lock();
        inner.last_look = inner.last_look.max(now);
        std::mem::take(&mut inner.watched)
    }
}

/// A leader that rests while no follower can leave or join its ISR. Reading it is free; a caller with something to
/// tell it wakes it.
#[derive(Clone, Debug)]
pub struct WatchedLeader {
    leader: LeaderState,
    key: PartitionKey,
    watch: Arc<IsrWatch>,
}

impl WatchedLeader {
    /// A leader that is looked at at the next turn.
    #[must_use]
    pub fn new(leader: LeaderState, key: PartitionKey, watch: Arc<IsrWatch>) -> Self {
        watch.add(key);
        Self { leader, key, watch }
    }

    /// The leader, to be told something.
    pub fn wake(&mut self) -> &mut LeaderState {
        if self.leader.is_quiescent() {
            let last_look = self.watch.add(self.key);
            self.leader.wake(last_look);
        }
        &mut self.leader
    }

    /// The change of the ISR that it wants, if there is one.
    pub fn check_isr(
        &mut self,
        now: Duration,
        limits: IsrLimits<'_>,
        is_eligible: &dyn Fn(NodeId, BrokerEpoch) -> bool,
    ) -> Option<IsrProposal> {
        let proposal = self.leader.propose(now, limits, is_eligible);
        self.rest(now);
        proposal
    }

    /// It was looked at, as far as it can be: from now on it rests, or is looked at again.
    pub fn rest(&mut self, now: Duration) {
        if !self.leader.rest(now) {
            self.watch.add(self.key);
        }
    }
}

impl Deref for WatchedLeader {
    type Target = LeaderState;

    fn deref(&self) -> &LeaderState {
        &self.leader
    }
}

#[cfg(test)]
mod tests {
    use types::{LeaderEpoch, PartitionEpoch, TopicId, Uuid};

    use super::*;
    use crate::{CommittedPartition, LeaderStart};

    const LIMITS: IsrLimits<'_> = IsrLimits::new(Duration::from_secs(30), Duration::from_secs(2));

    fn watched(watch: &Arc<IsrWatch>) -> WatchedLeader {
        let nodes = vec![NodeId(1), NodeId(2)];
        let leader = LeaderState::new(LeaderStart {
            local: NodeId(1),
            leader_epoch: LeaderEpoch(0),
            registration: CommittedPartition {
                partition_epoch: PartitionEpoch(0),
                replicas: nodes,
                isr: vec![NodeId(1)],
                min_isr: 1,
            },
            log_end_offset: 0,
            high_watermark: 0,
            durable_offset: None,
        });
        WatchedLeader::new(leader, (TopicId(Uuid::ONE), 0), Arc::clone(watch))
    }

    #[test]
    fn what_happens_after_a_turn_began_is_looked_at_in_the_next_one() {
        let watch = IsrWatch::default();
        let partition = (TopicId(Uuid::ONE), 0);
        let turns = [1, 2, 3].map(Duration::from_secs);
        assert!(watch.begin_check(turns[0]).is_empty());
        assert_eq!(watch.add(partition), turns[0]);
        assert_eq!(watch.add(partition), turns[0]);
        assert_eq!(watch.begin_check(turns[1]).len(), 1);
        assert_eq!(watch.add(partition), turns[1]);
        assert_eq!(watch.begin_check(turns[2]).len(), 1);
        assert!(watch.begin_check(turns[2]).is_empty());
    }

    #[test]
    fn a_leader_is_watched_from_its_election_until_it_rests_and_from_the_next_event_on() {
        let watch = Arc::new(IsrWatch::default());
        let mut leader = watched(&watch);
        let turns = [1, 2, 3].map(Duration::from_secs);
        let is_watched = |now| !watch.begin_check(now).is_empty();
        assert!(is_watched(turns[0]));
        assert_eq!(leader.check_isr(turns[0], LIMITS, &|_, _| true), None);
        assert!(leader.is_quiescent() && !is_watched(turns[1]));
        leader.wake().on_append(1);
        assert!(is_watched(turns[2]));
    }

    #[test]
    fn a_leader_that_does_not_rest_is_looked_at_at_each_turn() {
        let watch = Arc::new(IsrWatch::default());
        let mut leader = watched(&watch);
        let session = crate::ReplicationSession {
            id: crate::SessionId(1),
            broker_epoch: BrokerEpoch(1),
        };
        leader
            .wake()
            .on_open(NodeId(2), session)
            .expect("a replica");
        let position = crate::LogExtent {
            log_start_offset: 0,
            log_end_offset: 0,
            last_epoch: LeaderEpoch::NONE,
        };
        leader
            .wake()
            .on_position(NodeId(2), session.id, &position, 0, &NoEpochs)
            .expect("counts");
        for now in [1, 2, 3].map(Duration::from_secs) {
            assert_eq!(watch.begin_check(now).len(), 1);
            assert_eq!(
                leader.check_isr(now, LIMITS, &|_, _| false),
                None,
                "2 is fenced"
            );
        }
    }

    struct NoEpochs;

    impl crate::EpochHistory for NoEpochs {
        fn end_offset_for_epoch(&self, _: LeaderEpoch) -> (LeaderEpoch, types::Offset) {
            (LeaderEpoch::NONE, -1)
        }
    }
}
