//! What the leader knows about each follower.

use std::time::Duration;

use types::{BrokerEpoch, Offset};

use crate::stall::FollowerStallTracker;

/// Names one opening of a partition on a stream; never used twice by one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub u64);

/// One opening of a partition on a stream to a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationSession {
    /// The session's id.
    pub id: SessionId,
    /// The follower's broker epoch, to which the session's acknowledgements are attributed
    /// (KIP-903).
    pub broker_epoch: BrokerEpoch,
}

/// The phase of a replication session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SessionPhase {
    /// No stream carries the partition.
    #[default]
    Disconnected,
    /// The follower's log is being made a prefix of the leader's.
    Reconciling,
    /// Every acknowledgement counts.
    Following,
}

/// How far a follower's log is known to reach in the current leader epoch. A disconnect resets it,
/// because only reports of the current session count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FollowerProgress {
    pub(crate) session: Option<ReplicationSession>,
    pub(crate) phase: SessionPhase,
    log_end_offset: Option<Offset>,
    /// Where the follower's log ended when it last reported. This survives a disconnect, and acknowledges nothing.
    pub(crate) last_known_end: Option<Offset>,
    /// The log start offset that it reported in the current session or, without one, in the last session.
    log_start: Option<Offset>,
    /// The follower lacked committed records when it connected, because it lost them or is new, and
    /// has not caught up since.
    pub(crate) is_incomplete: bool,
    /// The follower reported that it cannot write, and has not resumed following since.
    pub(crate) cannot_write: bool,
    /// The follower is not in the ISR yet, but has reached the log end offset on the catch-up lane.
    pub(crate) has_caught_up: bool,
    pub(crate) freshness: CaughtUpTracker,
    pub(crate) stalls: FollowerStallTracker,
}

/// Tracks when a follower was last caught up with the leader. It is updated at each ISR check, so
/// that the produce path reads no clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CaughtUpTracker {
    caught_up_at: Option<Duration>,
    /// The time of the last check and the leader's log end offset then. A follower that has reached
    /// this offset counts as caught up at that time.
    looked_at: Option<(Duration, Offset)>,
    disconnected_since: Option<Duration>,
}

impl FollowerProgress {
    /// Nothing is known yet: the replica has said nothing in this leader epoch.
    #[must_use]
    pub const fn unknown() -> Self {
        Self {
            session: None,
            phase: SessionPhase::Disconnected,
            log_end_offset: None,
            last_known_end: None,
            log_start: None,
            is_incomplete: false,
            cannot_write: false,
            has_caught_up: false,
            stalls: FollowerStallTracker::NEW,
            freshness: CaughtUpTracker {
                caught_up_at: None,
                looked_at: None,
                disconnected_since: None,
            },
        }
    }

    /// Exclusive end of the replica's log, once it is reconciled on the present session.
    #[must_use]
    pub const fn log_end_offset(self) -> Option<Offset> {
        self.log_end_offset
    }

    /// When the replica last had all that the leader had, unless it has by now what the leader had at the last look.
    #[must_use]
    pub fn behind_since(self) -> Option<Duration> {
        let (_, end_then) = self.freshness.looked_at?;
        let is_behind = self.log_end_offset < Some(end_then);
        self.freshness.caught_up_at.filter(|_| is_behind)
    }

    /// How far the conversation is.
    #[must_use]
    pub const fn phase(self) -> SessionPhase {
        self.phase
    }

    /// The present session, if there is one.
    #[must_use]
    pub const fn session(self) -> Option<ReplicationSession> {
        self.session
    }

    pub(crate) fn open(&mut self, session: ReplicationSession) {
        self.session = Some(session);
        self.phase = SessionPhase::Reconciling;
        self.log_end_offset = None;
        self.log_start = None;
        self.is_incomplete = false;
    }

    pub(crate) fn disconnect(&mut self) {
        self.session = None;
        self.phase = SessionPhase::Disconnected;
        self.log_end_offset = None;
        self.has_caught_up = false;
        // What is deleted there stays so: only a leader can make the replica begin anew, on another session.
    }

    /// The replica wrote everything below `log_end_offset`. Acknowledgements are cumulative, so one
    /// that arrives late changes nothing.
    pub(crate) fn advance(&mut self, log_end_offset: Offset) {
        self.log_end_offset = self.log_end_offset.max(Some(log_end_offset));
        self.last_known_end = self.last_known_end.max(self.log_end_offset);
    }

    pub(crate) const fn log_start(self) -> Option<Offset> {
        self.log_start
    }

    /// The replica has acknowledged this log start offset. Returns whether the known one has changed.
    pub(crate) fn report_log_start(&mut self, log_start_offset: Offset, may_fall: bool) -> bool {
        let floor = self.log_start.filter(|_| !may_fall);
        let reported = floor.max(Some(log_start_offset));
        std::mem::replace(&mut self.log_start, reported) != reported
    }

    /// Checks the replica at a moment when the leader's log ends at `leader_end`. Returns for how long
    /// it has been behind, and for how long no stream has carried the partition.
    pub(crate) fn check_lag(&mut self, now: Duration, leader_end: Offset) -> ReplicaLagCheck {
        let is_at_end = self.log_end_offset == Some(leader_end);
        let fresh = &mut self.freshness;
        if is_at_end || fresh.caught_up_at.is_none() {
            fresh.caught_up_at = Some(now);
        } else if let Some((then, end_then)) = fresh.looked_at
            && self.log_end_offset >= Some(end_then)
        {
            fresh.caught_up_at = fresh.caught_up_at.max(Some(then));
        }
        fresh.looked_at = Some((now, leader_end));
        if self.session.is_some() {
            fresh.disconnected_since = None;
        } else {
            fresh.disconnected_since.get_or_insert(now);
        }
        let since = |then: Option<Duration>| now.saturating_sub(then.unwrap_or(now));
        ReplicaLagCheck {
            is_at_end,
            behind_for: since(fresh.caught_up_at),
            disconnected_for: since(fresh.disconnected_since),
        }
    }
}

/// The result of checking a follower's lag.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReplicaLagCheck {
    pub(crate) is_at_end: bool,
    pub(crate) behind_for: Duration,
    pub(crate) disconnected_for: Duration,
}
