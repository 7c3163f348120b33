//! The leader's view of its followers: their liveness and replication progress.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::raft_types::{LogId, Membership, is_majority};

/// Followers remembered at most. A quorum has a handful.
const FOLLOWERS_MAX: usize = 256;

/// The contact with each follower, shared between tasks. Cheap to clone. The lock is never held
/// across an await.
#[derive(Debug, Clone, Default)]
pub(crate) struct FollowerContacts(Arc<Mutex<BTreeMap<u64, FollowerContact>>>);

/// The last contacts with one follower.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FollowerContact {
    /// When it last answered a heartbeat.
    pub(crate) beat_at: Option<Instant>,
    /// When the newest heartbeat that it answered was sent, by
    /// [`NodeUptime`](super::local::NodeUptime).
    pub(crate) answered_sent_at: Option<Duration>,
    /// When it last answered an append request.
    pub(crate) fetch_at: Option<Instant>,
    /// When it last had all entries that existed when the request was sent.
    pub(crate) caught_up_at: Option<Instant>,
    /// The last log id that it reported as stored, with the term of the report.
    stored: Option<(u64, LogId)>,
    /// Whether it has lost entries, which are being sent again.
    is_refilled: bool,
    /// When this node admitted it as an observer.
    admitted_at: Option<Instant>,
}

impl FollowerContact {
    /// The start of the follower's silence: its last response, or else its admission.
    pub(crate) fn last_seen(&self) -> Option<Instant> {
        self.beat_at.max(self.fetch_at).max(self.admitted_at)
    }
}

impl FollowerContacts {
    /// A disk joins the quorum. What is known under its node id may be about another disk, and is discarded.
    pub(crate) fn on_admitted(&self, id: u64) {
        self.update(id, |follower| {
            *follower = FollowerContact {
                admitted_at: Some(Instant::now()),
                ..FollowerContact::default()
            };
        });
    }

    /// A follower has answered a beat.
    pub(crate) fn on_beat(&self, id: u64) {
        self.update(id, |follower| follower.beat_at = Some(Instant::now()));
    }

    /// A follower has answered the beat that was sent then. Answers may have waited somewhere for long:
    /// what counts is that the follower heard of this leader after that.
    pub(crate) fn on_answer(&self, id: u64, sent_at: Duration) {
        self.update(id, |follower| {
            follower.answered_sent_at = follower.answered_sent_at.max(Some(sent_at));
        });
    }

    /// A follower has stored what was sent then.
    pub(crate) fn on_stored(&self, id: u64, sent_at: Instant, was_everything: bool) {
        self.update(id, |follower| {
            follower.fetch_at = follower.fetch_at.max(Some(sent_at));
            if was_everything {
                follower.caught_up_at = follower.caught_up_at.max(Some(sent_at));
            }
        });
    }

    /// A follower has said in this term that it has the log up to there.
    pub(crate) fn on_stored_upto(&self, id: u64, term: u64, upto: Option<LogId>) {
        self.update(id, |follower| {
            follower.stored = follower.stored.max(upto.map(|upto| (term, upto)));
        });
    }

    /// How far a follower has stored the log, by its word in this term.
    pub(crate) fn stored(&self, id: u64, term: u64) -> Option<LogId> {
        let (said_in, upto) = self.get(id).stored?;
        (said_in == term).then_some(upto)
    }

    /// How far a node had stored the log when it last followed this one.
    pub(crate) fn once_stored(&self, id: u64) -> Option<LogId> {
        self.get(id).stored.map(|(_, upto)| upto)
    }

    /// Whether that follower is not being refilled yet. It is from now on.
    pub(crate) fn begin_refill(&self, id: u64) -> bool {
        let mut was_refilled = false;
        self.update(id, |follower| {
            was_refilled = std::mem::replace(&mut follower.is_refilled, true);
        });
        !was_refilled
    }

    /// The follower has everything again, or could not be reached.
    pub(crate) fn end_refill(&self, id: u64) {
        self.update(id, |follower| follower.is_refilled = false);
    }

    pub(crate) fn get(&self, id: u64) -> FollowerContact {
        self.0.lock().get(&id).copied().unwrap_or_default()
    }

    /// Whether a majority, this node included, has answered a beat within that time.
    pub(crate) fn has_majority(&self, membership: &Membership, own: u64, within: Duration) -> bool {
        self.is_majority(membership, own, |follower| {
            follower.beat_at.is_some_and(|at| at.elapsed() < within)
        })
    }

    /// Whether a majority, this node included, has answered beats that were sent since then.
    pub(crate) fn has_proof(&self, membership: &Membership, own: u64, since: Duration) -> bool {
        self.is_majority(membership, own, |follower| {
            follower.answered_sent_at.is_some_and(|at| at > since)
        })
    }

    fn is_majority(
        &self,
        membership: &Membership,
        own: u64,
        is_alive: impl Fn(&FollowerContact) -> bool,
    ) -> bool {
        let followers = self.0.lock();
        let counts = |id: &u64| *id == own || followers.get(id).is_some_and(&is_alive);
        let alive: BTreeSet<u64> = membership.voter_ids().filter(counts).collect();
        is_majority(membership, &alive)
    }

    fn update(&self, id: u64, change: impl FnOnce(&mut FollowerContact)) {
        let mut followers = self.0.lock();
        if followers.len() >= FOLLOWERS_MAX && !followers.contains_key(&id) {
            followers.clear();
        }
        change(followers.entry(id).or_default());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quorum::testing::membership;

    #[tokio::test(start_paused = true)]
    async fn a_majority_is_counted_with_the_leader_and_without_the_silent() {
        let (followers, within) = (FollowerContacts::default(), Duration::from_secs(1));
        let three = membership(&[1, 2, 3]);
        assert!(!followers.has_majority(&three, 1, within));
        followers.on_beat(2);
        assert!(followers.has_majority(&three, 1, within));
        tokio::time::advance(within).await;
        assert!(!followers.has_majority(&three, 1, within));
        assert!(followers.has_majority(&membership(&[1]), 1, within));
        // A leader that is no voter any more does not count itself.
        assert!(!followers.has_majority(&membership(&[2]), 1, within));
    }

    #[test]
    fn an_answer_that_was_long_under_way_proves_nothing() {
        let (followers, second) = (FollowerContacts::default(), Duration::from_secs(1));
        let three = membership(&[1, 2, 3]);
        followers.on_beat(2);
        followers.on_answer(2, second);
        assert!(followers.has_majority(&three, 1, second));
        assert!(!followers.has_proof(&three, 1, second * 2));
        followers.on_answer(2, second * 3);
        followers.on_answer(2, second);
        assert!(followers.has_proof(&three, 1, second * 2));
        assert!(followers.has_proof(&membership(&[1]), 1, second * 9));
    }
}
