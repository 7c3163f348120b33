//! The sessions of all brokers, as a pure table: takes events and the time, returns the brokers to fence.
//!
//! ```text
//!            heartbeat                      no heartbeat for a session timeout
//!   open ◀──────────────▶ open ────────────────────────────────────────────────▶ expired
//!     │ stream breaks       ▲ heartbeat                                            ▲
//!     ▼                     │                  its port refuses connections        │
//!   broken ─────────────────┴──────────────────────────────────────────────────────┘
//!   unknown (a new controller has not heard of it yet): as broken
//! ```

use std::collections::BTreeMap;
use std::time::Duration;

use types::{BrokerEpoch, NodeId, Offset, TimestampMs, Uuid};

/// A broker whose process seems to have ended is fenced at once. If the same process sends another heartbeat, that
/// was wrong, because something in the network refuses connections. For this time only the session timeout counts
/// then, so that the broker's partitions do not change leaders again and again.
const HOLD_DOWN: Duration = Duration::from_secs(10);

/// How many waiting processes are remembered for one broker.
const CONTENDERS_MAX: usize = 64;

/// All sessions. Owned by the deciding task.
#[derive(Debug)]
pub(crate) struct BrokerSessionTable {
    timeout: Duration,
    sessions: BTreeMap<NodeId, Session>,
    /// The epoch and time of each broker's last fencing because of a refused connection.
    fast_fences: BTreeMap<NodeId, (BrokerEpoch, Duration)>,
    /// When a process last tried to register with each broker's ID.
    registration_attempts: BTreeMap<NodeId, Duration>,
}

#[derive(Debug)]
struct Session {
    epoch: BrokerEpoch,
    /// The monotonic time from which the session timeout counts.
    silent_since: Duration,
    /// The monotonic time of the last heartbeat. Unlike `silent_since`, nothing else advances it.
    heard_at: Option<Duration>,
    stream: Stream,
    last_contact: LastContact,
    /// The metadata offset by which the partitions of a stopping broker have other leaders.
    leaving_since: Option<Offset>,
    /// When each other process with the broker's disk first tried to register.
    contenders: BTreeMap<Uuid, Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stream {
    /// This controller has not heard from the broker yet.
    Unknown,
    Open,
    Broken,
}

/// The broker's last heartbeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LastContact {
    /// The last metadata offset (inclusive) that the broker has applied, -1 if unknown.
    pub(crate) metadata_offset: Offset,
    /// The wall-clock time of the heartbeat, -1 if there was none.
    pub(crate) wall_ms: TimestampMs,
}

impl LastContact {
    const NONE: Self = Self {
        metadata_offset: -1,
        wall_ms: -1,
    };
}

impl BrokerSessionTable {
    /// An empty table. A session ends after `timeout` without a heartbeat.
    #[must_use]
    pub(crate) const fn new(timeout: Duration) -> Self {
        Self {
            timeout,
            sessions: BTreeMap::new(),
            fast_fences: BTreeMap::new(),
            registration_attempts: BTreeMap::new(),
        }
    }

    /// Replaces all sessions: each of these registrations gets a full one.
    pub(crate) fn begin(
        &mut self,
        brokers: impl IntoIterator<Item = (NodeId, BrokerEpoch)>,
        now: Duration,
    ) {
        self.sessions.clear();
        self.fast_fences.clear();
        self.registration_attempts.clear();
        for (broker, epoch) in brokers {
            self.on_registered(broker, epoch, now);
        }
    }

    /// A registration was committed. If it is the known one, its session continues.
    pub(crate) fn on_registered(&mut self, broker: NodeId, epoch: BrokerEpoch, now: Duration) {
        if self.sessions.get(&broker).is_some_and(|s| s.epoch == epoch) {
            return;
        }
        let session = Session {
            epoch,
            silent_since: now,
            heard_at: None,
            stream: Stream::Unknown,
            last_contact: LastContact::NONE,
            leaving_since: None,
            contenders: BTreeMap::new(),
        };
        self.sessions.insert(broker, session);
    }

    /// A process tries to register with the ID of a known broker. This does not extend the session, because the process
    /// may be waiting for it to end.
    pub(crate) fn on_registration_attempt(&mut self, broker: NodeId, now: Duration) {
        self.registration_attempts.insert(broker, now);
    }

    /// Whether a process has tried to register with the broker's ID within the last session timeout.
    pub(crate) fn is_registering(&self, broker: NodeId, now: Duration) -> bool {
        let attempt = self.registration_attempts.get(&broker);
        attempt.is_some_and(|at| now.saturating_sub(*at) < self.timeout)
    }

    /// A registered broker has sent a heartbeat.
    pub(crate) fn on_heartbeat(
        &mut self,
        broker: NodeId,
        epoch: BrokerEpoch,
        now: Duration,
        contact: LastContact,
    ) {
        self.on_registered(broker, epoch, now);
        if let Some(session) = self.of(broker, epoch) {
            session.silent_since = now;
            session.heard_at = Some(now);
            session.stream = Stream::Open;
            session.last_contact = contact;
        }
    }

    /// The broker's heartbeat was answered. A broker sends the next one only after that, so the time for the answer
    /// does not count as silence.
    pub(crate) fn on_answered(&mut self, broker: NodeId, epoch: BrokerEpoch, now: Duration) {
        if let Some(session) = self.of(broker, epoch) {
            session.silent_since = session.silent_since.max(now);
        }
    }

    /// The broker's heartbeat stream has ended. Returns whether to check if the process still exists.
    pub(crate) fn on_broken(&mut self, broker: NodeId, epoch: BrokerEpoch) -> bool {
        let Some(session) = self.of(broker, epoch) else {
            return false;
        };
        // If the stream was not open before, there is a check already.
        std::mem::replace(&mut session.stream, Stream::Broken) == Stream::Open
    }

    /// The broker's port refuses connections. Returns whether to fence the broker at once.
    pub(crate) fn on_refused(&mut self, broker: NodeId, epoch: BrokerEpoch, now: Duration) -> bool {
        let held_down = self
            .fast_fences
            .get(&broker)
            .is_some_and(|(of, last)| *of == epoch && now.saturating_sub(*last) < HOLD_DOWN);
        let is_suspect = self
            .of(broker, epoch)
            .is_some_and(|session| session.stream != Stream::Open);
        if !is_suspect || held_down {
            return false;
        }
        self.sessions.remove(&broker);
        self.fast_fences.insert(broker, (epoch, now));
        true
    }

    /// A broker wants to stop, and its partitions have other leaders from metadata offset `offset` on. Returns
    /// whether all `others` have applied that offset, so that clients that ask them find the new leaders.
    pub(crate) fn have_seen_leave(
        &mut self,
        broker: NodeId,
        epoch: BrokerEpoch,
        offset: Offset,
        others: impl IntoIterator<Item = NodeId>,
    ) -> bool {
        let Some(session) = self.of(broker, epoch) else {
            return false;
        };
        let since = *session.leaving_since.get_or_insert(offset);
        let has_seen = |other: NodeId| {
            let session = self.sessions.get(&other);
            session.is_some_and(|s| s.last_contact.metadata_offset >= since)
        };
        others.into_iter().all(has_seen)
    }

    /// Removes and returns the brokers whose session has timed out.
    pub(crate) fn expire(&mut self, now: Duration) -> Vec<(NodeId, BrokerEpoch)> {
        let timeout = self.timeout;
        let is_over = |session: &Session| now.saturating_sub(session.silent_since) >= timeout;
        let expired = self.sessions.extract_if(.., |_broker, s| is_over(s));
        expired.map(|(broker, s)| (broker, s.epoch)).collect()
    }

    /// The monotonic time at which the next session times out without further heartbeats.
    pub(crate) fn next_end(&self) -> Option<Duration> {
        let ends = self.sessions.values();
        ends.map(|s| s.silent_since.saturating_add(self.timeout))
            .min()
    }

    /// This process was suspended for `away`. Heartbeats may be waiting to be read, so all sessions are extended by
    /// that time.
    pub(crate) fn excuse(&mut self, away: Duration, now: Duration) {
        for session in self.sessions.values_mut() {
            session.silent_since = session.silent_since.saturating_add(away).min(now);
        }
    }

    /// Whether the registered process is connected and its session has not timed out.
    pub(crate) fn is_alive(&self, broker: NodeId, now: Duration) -> bool {
        let session = self.sessions.get(&broker);
        session.is_some_and(|it| it.stream == Stream::Open) && self.has_session(broker, now)
    }

    /// Another process with the broker's disk wants to register. Returns whether the registered process has sent heartbeats
    /// for so long since the first attempt that they cannot be the delayed ones of a process that has ended.
    pub(crate) fn on_contender(
        &mut self,
        broker: NodeId,
        incarnation: Uuid,
        now: Duration,
    ) -> bool {
        let Some(session) = self.sessions.get_mut(&broker) else {
            return false;
        };
        if session.contenders.len() >= CONTENDERS_MAX {
            session.contenders.clear();
        }
        let since = *session.contenders.entry(incarnation).or_insert(now);
        session.heard_at >= Some(since.saturating_add(self.timeout.saturating_mul(2)))
    }

    pub(crate) fn has_session(&self, broker: NodeId, now: Duration) -> bool {
        let session = self.sessions.get(&broker);
        session.is_some_and(|it| now.saturating_sub(it.silent_since) < self.timeout)
    }

    /// The monotonic time of the broker's last heartbeat in its current session.
    pub(crate) fn heard_at(&self, broker: NodeId) -> Option<Duration> {
        self.sessions.get(&broker)?.heard_at
    }

    /// The last metadata offset that the broker has reported, or -1.
    pub(crate) fn applied_offset(&self, broker: NodeId) -> Offset {
        let session = self.sessions.get(&broker);
        session.map_or(-1, |session| session.last_contact.metadata_offset)
    }

    /// All brokers that have sent a heartbeat, by id.
    pub(crate) fn contacts(&self) -> impl Iterator<Item = (NodeId, LastContact)> {
        let heard = self
            .sessions
            .iter()
            .filter(|(_, s)| s.last_contact != LastContact::NONE);
        heard.map(|(broker, s)| (*broker, s.last_contact))
    }

    fn of(&mut self, broker: NodeId, epoch: BrokerEpoch) -> Option<&mut Session> {
        self.sessions.get_mut(&broker).filter(|s| s.epoch == epoch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(9);
    const B: NodeId = NodeId(1);
    const E: BrokerEpoch = BrokerEpoch(7);

    fn contact() -> LastContact {
        LastContact {
            metadata_offset: 5,
            wall_ms: 1000,
        }
    }

    fn secs(s: u64) -> Duration {
        Duration::from_secs(s)
    }

    fn table() -> BrokerSessionTable {
        BrokerSessionTable::new(TIMEOUT)
    }

    #[test]
    fn a_silent_broker_expires_once_its_session_is_over_and_only_then() {
        let mut table = table();
        table.on_heartbeat(B, E, secs(1), contact());
        assert_eq!(table.next_end(), Some(secs(10)));
        assert_eq!(table.expire(secs(9)), []);
        table.on_heartbeat(B, E, secs(9), contact());
        assert_eq!(table.expire(secs(17)), []);
        assert_eq!(table.expire(secs(18)), [(B, E)]);
        assert_eq!(table.expire(secs(99)), []);
        assert_eq!(table.next_end(), None);
    }

    #[test]
    fn a_broker_that_waits_for_its_answer_is_not_silent() {
        let mut table = table();
        table.on_heartbeat(B, E, secs(1), contact());
        table.on_answered(B, BrokerEpoch(6), secs(20));
        table.on_answered(NodeId(2), E, secs(20));
        table.on_answered(B, E, secs(20));
        assert_eq!(table.expire(secs(28)), []);
        assert_eq!(table.expire(secs(29)), [(B, E)]);
        table.on_answered(B, E, secs(30));
        assert_eq!(table.next_end(), None, "it is over");
    }

    #[test]
    fn a_new_controller_gives_each_broker_a_full_session() {
        let mut table = table();
        table.on_heartbeat(B, E, secs(1), contact());
        table.begin([(B, E), (NodeId(2), BrokerEpoch(8))], secs(100));
        assert_eq!(table.expire(secs(108)), []);
        assert_eq!(table.expire(secs(109)).len(), 2);
    }

    #[test]
    fn a_dead_process_is_fenced_at_once_but_not_again_within_the_hold_down() {
        let mut table = table();
        table.on_heartbeat(B, E, secs(1), contact());
        assert!(!table.on_refused(B, E, secs(2)), "the stream is whole");
        assert!(table.on_broken(B, E));
        assert!(table.on_refused(B, E, secs(2)));
        assert!(!table.on_refused(B, E, secs(2)), "fenced already");

        // The same process is back, so the refusal was misleading.
        table.on_heartbeat(B, E, secs(3), contact());
        assert!(table.on_broken(B, E));
        assert!(!table.on_broken(B, E), "there is a check already");
        assert!(!table.on_refused(B, E, secs(11)), "held down");
        assert!(table.on_refused(B, E, secs(12)));

        // Another process is fenced at once again.
        let again = BrokerEpoch(9);
        table.on_heartbeat(B, again, secs(13), contact());
        assert!(table.on_broken(B, again));
        assert!(table.on_refused(B, again, secs(13)));
    }

    #[test]
    fn a_refused_connection_counts_unless_the_broker_has_sent_a_heartbeat() {
        let mut table = table();
        table.begin([(B, E), (NodeId(2), BrokerEpoch(8))], secs(100));
        table.on_heartbeat(NodeId(2), BrokerEpoch(8), secs(100), contact());
        assert!(table.on_refused(B, E, secs(100)));
        assert!(!table.on_refused(NodeId(2), BrokerEpoch(8), secs(100)));
    }

    #[test]
    fn a_broker_may_stop_once_all_others_know_the_new_leaders() {
        let mut table = table();
        let others = [NodeId(2), NodeId(3)];
        let at = |metadata_offset| LastContact {
            metadata_offset,
            wall_ms: 1,
        };
        table.on_heartbeat(B, E, secs(1), at(9));
        assert!(!table.have_seen_leave(B, E, 10, others), "not heard of");
        table.on_heartbeat(NodeId(2), BrokerEpoch(8), secs(1), at(10));
        table.on_heartbeat(NodeId(3), BrokerEpoch(9), secs(1), at(9));
        assert!(!table.have_seen_leave(B, E, 12, others));
        table.on_heartbeat(NodeId(3), BrokerEpoch(9), secs(2), at(10));
        table.on_heartbeat(B, E, secs(2), at(10));
        assert!(table.have_seen_leave(B, E, 13, others), "since 10");
        assert!(!table.have_seen_leave(B, BrokerEpoch(1), 10, others));
    }

    #[test]
    fn news_of_a_former_registration_counts_for_nothing() {
        let mut table = table();
        table.on_heartbeat(B, E, secs(1), contact());
        assert!(!table.on_broken(B, BrokerEpoch(6)));
        assert!(!table.on_refused(B, BrokerEpoch(6), secs(2)));
        assert!(table.is_alive(B, secs(2)));
    }

    #[test]
    fn only_a_process_that_was_heard_and_is_connected_keeps_another_one_out() {
        let mut table = table();
        table.begin([(B, E)], secs(0));
        assert!(!table.is_alive(B, secs(1)), "granted, not heard");
        table.on_heartbeat(B, E, secs(1), contact());
        assert!(table.is_alive(B, secs(2)));
        table.on_registered(B, E, secs(3));
        assert!(table.is_alive(B, secs(3)), "registered again");
        table.on_broken(B, E);
        assert!(!table.is_alive(B, secs(3)), "stream broken");
        table.on_heartbeat(B, E, secs(4), contact());
        assert!(!table.is_alive(B, secs(13)), "silent");
    }

    #[test]
    fn a_session_outlasts_its_stream_until_it_times_out_or_the_process_is_gone() {
        let mut table = table();
        table.begin([(B, E)], secs(0));
        assert!(!table.is_alive(B, secs(1)) && table.has_session(B, secs(1)));
        table.on_heartbeat(B, E, secs(1), contact());
        table.on_broken(B, E);
        assert!(table.has_session(B, secs(9)));
        assert!(!table.has_session(B, secs(10)), "silent");
        table.on_heartbeat(B, E, secs(11), contact());
        assert!(table.on_broken(B, E) && table.on_refused(B, E, secs(11)));
        assert!(!table.has_session(B, secs(11)), "its process is gone");
    }

    #[test]
    fn a_contender_is_a_copy_only_if_heartbeats_continue_for_two_session_timeouts() {
        let (mut table, contender) = (table(), Uuid::from_bytes([2; 16]));
        table.on_heartbeat(B, E, secs(1), contact());
        assert!(!table.on_contender(B, contender, secs(2)));
        table.on_heartbeat(B, E, secs(19), contact());
        assert!(!table.on_contender(B, contender, secs(25)));
        table.on_heartbeat(B, E, secs(26), contact());
        assert!(table.on_contender(B, contender, secs(26)));
        assert!(!table.on_contender(B, Uuid::from_bytes([3; 16]), secs(26)));
    }

    #[test]
    fn a_controller_that_was_suspended_fences_no_broker_for_that_time() {
        let mut table = table();
        table.on_heartbeat(B, E, secs(1), contact());
        table.on_heartbeat(NodeId(2), BrokerEpoch(8), secs(50), contact());
        table.excuse(secs(40), secs(50));
        assert_eq!(table.expire(secs(49)), []);
        assert_eq!(table.expire(secs(50)), [(B, E)]);
        assert_eq!(
            table.expire(secs(58)),
            [],
            "no session begins in the future"
        );
        assert_eq!(table.expire(secs(59)), [(NodeId(2), BrokerEpoch(8))]);
    }
}
