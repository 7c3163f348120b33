//! Finds voters that are still fetching. Earlier fetches do not count: a voter that died a moment ago would look
//! healthy for ten seconds.

use client::admin::QuorumDescription;
use inspect::reasons;
use types::TimestampMs;

/// When observation began: the leader's epoch, and the time on the leader's clock.
#[derive(Debug, Default)]
pub(crate) struct VoterObservation(Option<(i32, TimestampMs)>);

impl VoterObservation {
    /// Voters that have not fetched since the first call in this leader epoch. At the first call, that is all but the
    /// leader. If the leader does not report fetch times, the voters that do not keep up.
    pub(crate) fn silent(&mut self, quorum: &QuorumDescription, now_ms: TimestampMs) -> Vec<i32> {
        let epoch = quorum.leader_epoch;
        let since = self.0.filter(|(begun, _)| *begun == epoch);
        let (_, since_ms) = *self
            .0
            .insert(since.unwrap_or_else(|| (epoch, clock_of(quorum))));
        if since_ms == 0 {
            let lagging = reasons::lagging(quorum, now_ms).into_iter();
            return lagging.map(|(id, _)| id).collect();
        }
        let others = quorum.voters.iter();
        let silent = others
            .filter(|voter| voter.node_id != quorum.leader_id && voter.last_fetch_ms <= since_ms);
        silent.map(|voter| voter.node_id).collect()
    }
}

/// The latest time on the leader's clock, 0 if it does not report it.
fn clock_of(quorum: &QuorumDescription) -> TimestampMs {
    let leader = quorum.voters.iter().find(|v| v.node_id == quorum.leader_id);
    leader.map_or(0, |leader| leader.last_fetch_ms.max(0))
}

#[cfg(test)]
mod tests {
    use client::admin::QuorumReplica;

    use super::*;

    fn quorum(leader_epoch: i32, heard_ms: [TimestampMs; 3]) -> QuorumDescription {
        let voters = (1..).zip(heard_ms);
        let voters = voters.map(|(node_id, heard_ms)| QuorumReplica {
            node_id,
            directory_id: types::Uuid::ONE,
            log_end_offset: if heard_ms < 0 && node_id == 3 {
                -1
            } else {
                100
            },
            last_fetch_ms: heard_ms,
            last_caught_up_ms: heard_ms,
        });
        QuorumDescription {
            leader_id: 1,
            leader_epoch,
            high_watermark: 100,
            voters: voters.collect(),
            observers: vec![],
            listeners: vec![],
        }
    }

    #[test]
    fn a_voter_that_died_a_moment_ago_is_silent() {
        let mut listening = VoterObservation::default();
        assert_eq!(
            listening.silent(&quorum(1, [50_000, 49_900, 49_900]), 0),
            [2, 3]
        );
        assert_eq!(
            listening.silent(&quorum(1, [50_300, 50_200, 49_900]), 0),
            [3]
        );
        // A new leader has another clock, so observation begins again.
        assert_eq!(
            listening.silent(&quorum(2, [90_000, 89_900, -1]), 0),
            [2, 3]
        );
        assert_eq!(listening.silent(&quorum(2, [90_300, 90_200, -1]), 0), [3]);
    }

    #[test]
    fn without_fetch_times_a_voter_that_never_fetched_is_silent() {
        let old = quorum(1, [-1, -1, -1]);
        assert_eq!(VoterObservation::default().silent(&old, 50_000), [3]);
    }
}
