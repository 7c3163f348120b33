//! What the leader knows of one replica.

use std::time::Duration;

use types::{BrokerEpoch, Offset};

/// Names one opening of a partition on a stream; never used twice by one process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub u64);

/// One opening of a partition on a stream to a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationSession {
    /// Which.
    pub id: SessionId,
    /// The process at the other end. It vouches for what is acknowledged on the session (KIP-903).
    pub broker_epoch: BrokerEpoch,
}

/// How far the conversation with a follower is.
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

/// What a replica has said of its log start offset, on the present session or, while there is none, on the last one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ReportedLogStart {
    /// Nothing yet.
    #[default]
    Unknown,
    /// It acknowledges without telling, as the former version does.
    NotReported,
    /// Everything below is deleted there, for good.
    At(Offset),
}

/// How far a replica's log is known to reach in the current leader epoch. Unknown again after each
/// break: only what was said on the present session counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FollowerProgress {
    pub(crate) session: Option<ReplicationSession>,
    pub(crate) phase: SessionPhase,
    log_end_offset: Option<Offset>,
    log_start: ReportedLogStart,
    /// It came with less than is committed, as one that lost records or a new one, and has not caught up since.
    pub(crate) is_incomplete: bool,
    /// It said that it cannot write.
    pub(crate) cannot_write: bool,
    /// It is not in the ISR yet, but has reached the log's end on the catch-up lane.
    pub(crate) has_caught_up: bool,
    pub(crate) freshness: CaughtUpTracker,
}

/// When the replica last had all that the leader had. Worked out at each look, so that the path of a
/// record reads no clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CaughtUpTracker {
    caught_up_at: Option<Duration>,
    /// The last look, and the leader's log end offset then: who has that by now was caught up then.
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
            log_start: ReportedLogStart::Unknown,
            is_incomplete: false,
            cannot_write: false,
            has_caught_up: false,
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

    /// Whether it said that it cannot write, and has not followed since.
    #[must_use]
    pub const fn cannot_write(self) -> bool {
        self.cannot_write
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
        self.log_start = ReportedLogStart::Unknown;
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
    }

    pub(crate) const fn log_start(self) -> ReportedLogStart {
        self.log_start
    }

    /// The replica acknowledged something, with its log start offset if its version tells it. Returns whether that
    /// is news.
    pub(crate) fn report_log_start(&mut self, log_start_offset: Option<Offset>) -> bool {
        let told = match (self.log_start, log_start_offset) {
            (ReportedLogStart::At(known), Some(offset)) => ReportedLogStart::At(known.max(offset)),
            (_, Some(offset)) => ReportedLogStart::At(offset),
            (ReportedLogStart::Unknown, None) => ReportedLogStart::NotReported,
            (known, None) => known,
        };
        std::mem::replace(&mut self.log_start, told) != told
    }

    /// Looks at the replica at a moment when the leader's log ends at `leader_end`. Returns for how long
    /// it has been behind, and for how long no stream has carried the partition.
    pub(crate) fn look(&mut self, now: Duration, leader_end: Offset) -> ReplicaLagCheck {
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

/// What a look at a replica found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReplicaLagCheck {
    pub(crate) is_at_end: bool,
    pub(crate) behind_for: Duration,
    pub(crate) disconnected_for: Duration,
}
