//! A member of a consumer group (KIP-848). Its only request is the heartbeat.
//!
//! ```text
//! epoch 0: all fields ─▶ epoch n, assignment ─▶ the application applies it ─▶ heartbeat with the
//!                                                                            owned partitions
//! 25, 110: all partitions are lost; epoch 0 again     leave: epoch -1, or -2 for static members
//! ```
//!
//! A field is sent if it has changed since the coordinator's last response; after a failure all fields are sent
//! again. Partitions are assigned by topic id. They wait until the topic's name is known.
//!
//! While the application applies a change it may still read its former partitions, and those assigned since. After a
//! failure the member reports all of them: the coordinator accepts a member that has missed a response only with its
//! owned partitions, and would take a missing partition for given up.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use protocol::Str;
use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, TopicPartitions,
};
use types::{ErrorCode, TopicPartition, Uuid};

use super::step::millis;
use super::{
    Identity, Interest, Moment, Patience, Request, Response, Step, TopicIds, Topics, View,
};
use crate::Error;
use crate::group::config::GroupConfig;

const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;
/// A static member that will return.
const PAUSE_EPOCH: i32 = -2;

/// The largest number of views that are remembered separately while the application is busy.
const READABLE_MAX: usize = 16;

/// Partitions by topic id. Never contains empty sets.
type Assigned = BTreeMap<Uuid, BTreeSet<i32>>;

/// A member of a consumer group, as a state machine.
#[derive(Debug)]
#[doc(alias = "ConsumerMembershipManager")]
pub struct Modern {
    config: GroupConfig,
    rack: Option<String>,
    phase: Phase,
    interest: Option<Interest>,
    view: View,
    member_id: String,
    epoch: i32,
    interval: Duration,
    /// The partitions that the coordinator has assigned.
    target: Assigned,
    /// What the application may read according to the last view that it has applied, and according to each later one.
    readable: VecDeque<(u64, Assigned)>,
    names: BTreeMap<Uuid, Arc<str>>,
    /// What the coordinator knows; `None` if everything must be sent again.
    reported: Option<Reported>,
    reporting: Option<Reported>,
    last_revocation: u64,
    applied: u64,
    is_leaving: bool,
    backoff: Patience,
}

#[derive(Debug, Clone, PartialEq)]
enum Phase {
    /// No subscription yet.
    Unsubscribed,
    /// Will send a heartbeat at this time.
    Idle(Moment),
    HeartbeatSent,
    /// Will leave, and join again when the application polls again.
    Leave,
    Leaving(bool),
    /// Has lost all partitions. Joins again once the application has applied that, and not before this time.
    Rejoin(Moment),
    Over,
}

/// The fields that are sent only after a change.
#[derive(Debug, Clone, PartialEq)]
struct Reported {
    interest: Option<Interest>,
    owned: Assigned,
}

impl Modern {
    /// A member that has not joined yet. After a restart it needs another `member_id`.
    #[must_use]
    pub fn new(config: GroupConfig, rack: String, member_id: String, backoff: Patience) -> Self {
        Self {
            interval: config.heartbeat_interval,
            config,
            rack: (!rack.is_empty()).then_some(rack),
            phase: Phase::Unsubscribed,
            interest: None,
            view: View::new(),
            member_id,
            epoch: JOIN_EPOCH,
            target: Assigned::new(),
            readable: VecDeque::from([(0, Assigned::new())]),
            names: BTreeMap::new(),
            reported: None,
            reporting: None,
            last_revocation: 0,
            applied: 0,
            is_leaving: false,
            backoff,
        }
    }

    pub(super) fn view(&self) -> &View {
        &self.view
    }

    pub(super) fn step(&mut self, now: Moment) -> Step {
        if self.is_leaving {
            self.is_leaving = false;
            return self.send_leave(now, false);
        }
        match self.phase {
            Phase::Rejoin(_) if self.applied < self.last_revocation => Step::Wait(None),
            Phase::Idle(at) | Phase::Rejoin(at) if at > now => Step::Wait(Some(at)),
            Phase::Idle(_) | Phase::Rejoin(_) => self.send_heartbeat(),
            Phase::Leave => self.send_leave(now, true),
            _ => Step::Wait(None),
        }
    }

    fn send_heartbeat(&mut self) -> Step {
        self.phase = Phase::HeartbeatSent;
        let is_joining = self.epoch == JOIN_EPOCH;
        let reported = self.reported.as_ref().filter(|_| !is_joining);
        let owned = match reported {
            None => self.may_read(),
            Some(reported) => self.settled().unwrap_or(&reported.owned).clone(),
        };
        let is_new_owned = reported.is_none_or(|reported| reported.owned != owned);
        let is_new_interest = reported.is_none_or(|reported| reported.interest != self.interest);
        let (names, regex) = match &self.interest {
            Some(Interest::Names(names)) if is_new_interest => (Some(names), None),
            Some(Interest::Pattern(pattern)) if is_new_interest => (None, Some(pattern)),
            _ => (None, None),
        };
        let request = ConsumerGroupHeartbeatRequest {
            member_epoch: self.epoch,
            rebalance_timeout_ms: match reported {
                None => millis(self.config.poll_interval_max),
                Some(_) => -1,
            },
            rack_id: self
                .rack
                .as_deref()
                .filter(|_| reported.is_none())
                .map(Str::from),
            server_assignor: self.assignor().filter(|_| reported.is_none()),
            subscribed_topic_names: names.map(|n| n.iter().map(|t| Str::from(&**t)).collect()),
            subscribed_topic_regex: regex.map(|pattern| Str::from(pattern.as_str())),
            topic_partitions: is_new_owned.then(|| to_wire(&owned)),
            ..self.signed()
        };
        self.reporting = Some(Reported {
            interest: self.interest.clone(),
            owned,
        });
        Step::Send(Box::new(Request::Modern(request)))
    }

    /// The partitions that the application reads, if it has applied the newest view.
    fn settled(&self) -> Option<&Assigned> {
        let (_, newest) = self.readable.back()?;
        (self.applied == self.view.revision).then_some(newest)
    }

    /// All partitions that the application may be reading.
    fn may_read(&self) -> Assigned {
        let mut all = Assigned::new();
        self.readable.iter().for_each(|(_, it)| add(&mut all, it));
        all
    }

    fn signed(&self) -> ConsumerGroupHeartbeatRequest {
        ConsumerGroupHeartbeatRequest {
            group_id: Str::from(self.config.group_id.as_str()),
            member_id: Str::from(self.member_id.as_str()),
            member_epoch: self.epoch,
            instance_id: self.config.instance_id.as_deref().map(Str::from),
            ..ConsumerGroupHeartbeatRequest::default()
        }
    }

    fn assignor(&self) -> Option<Str> {
        self.config.remote_assignor.as_deref().map(Str::from)
    }

    fn send_leave(&mut self, now: Moment, returns: bool) -> Step {
        let is_member = self.epoch > JOIN_EPOCH || self.phase == Phase::HeartbeatSent;
        let request = ConsumerGroupHeartbeatRequest {
            member_epoch: match self.config.instance_id {
                Some(_) => PAUSE_EPOCH,
                None => LEAVE_EPOCH,
            },
            ..self.signed()
        };
        self.epoch = JOIN_EPOCH;
        self.reported = None;
        if !is_member {
            self.phase = if returns {
                Phase::Rejoin(now)
            } else {
                Phase::Over
            };
            return Step::Wait(None);
        }
        self.phase = Phase::Leaving(returns);
        Step::Send(Box::new(Request::Modern(request)))
    }

    pub(super) fn on_response(&mut self, now: Moment, response: Response) {
        let Response::Modern(response) = response else {
            return;
        };
        match self.phase {
            Phase::HeartbeatSent => self.on_heartbeat(now, response),
            Phase::Leaving(true) => self.phase = Phase::Rejoin(now),
            Phase::Leaving(false) => self.phase = Phase::Over,
            // The response to a request that was given up.
            _ => {}
        }
    }

    fn on_heartbeat(&mut self, now: Moment, response: ConsumerGroupHeartbeatResponse) {
        use ErrorCode as E;
        match ErrorCode::from_wire(response.error_code) {
            Some(E::None) => {}
            Some(E::UnknownMemberId | E::FencedMemberEpoch) => {
                self.lose_all();
                self.phase = Phase::Rejoin(now + self.backoff.next_pause());
                return;
            }
            Some(E::TopicAuthorizationFailed) => return self.on_trouble(now),
            _ => {
                let message = response.error_message.as_deref();
                let what = format!("heartbeat to group {}", self.config.group_id);
                let error = Error::refused(response.error_code, message, what);
                return self.on_failure(error);
            }
        }
        self.backoff.reset();
        self.reported = self.reporting.take();
        self.epoch = response.member_epoch;
        let interval_ms = u64::try_from(response.heartbeat_interval_ms).unwrap_or(0);
        if interval_ms > 0 {
            self.interval = Duration::from_millis(interval_ms);
        }
        self.view.identity = Identity {
            member_id: self.member_id.clone(),
            generation: self.epoch,
        };
        self.phase = Phase::Idle(now + self.interval);
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            let assigned = topics.map(|t| (t.topic_id, t.partitions.into_iter().collect()));
            self.target = assigned.collect();
            self.view.is_stable = true;
        }
        self.reconcile(now);
    }

    /// Lets the application read the assigned partitions whose topic names are known.
    fn reconcile(&mut self, now: Moment) {
        if !self.view.is_stable {
            return;
        }
        let mut readable = self.target.clone();
        readable.retain(|id, indexes| self.names.contains_key(id) && !indexes.is_empty());
        let (mut partitions, mut topic_ids) = (BTreeSet::new(), TopicIds::new());
        for (id, indexes) in &readable {
            if let Some(name) = self.names.get(id) {
                let of_topic = indexes.iter();
                partitions.extend(of_topic.map(|i| TopicPartition::new(Arc::clone(name), *i)));
                topic_ids.insert(Arc::clone(name), *id);
            }
        }
        let shown = self.view.revision;
        if self.view.change_with_ids(partitions, topic_ids) {
            self.last_revocation = self.view.revision;
        }
        if self.view.revision != shown {
            self.readable.push_back((self.view.revision, readable));
        }
        if self.readable.len() > READABLE_MAX
            && let Some((_, oldest)) = self.readable.pop_front()
            && let Some((_, next)) = self.readable.front_mut()
        {
            add(next, &oldest);
        }
        self.maybe_report(now);
    }

    /// Sends a heartbeat at once if the application has taken over or given up partitions: other members may wait for
    /// them.
    fn maybe_report(&mut self, now: Moment) {
        let is_reported = self.reported.as_ref().is_some_and(|reported| {
            let is_owned_reported = self.settled().is_none_or(|owned| *owned == reported.owned);
            reported.interest == self.interest && is_owned_reported
        });
        if let Phase::Idle(at) = &mut self.phase
            && !is_reported
        {
            *at = now;
        }
    }

    pub(super) fn on_trouble(&mut self, now: Moment) {
        let again_at = now + self.backoff.next_pause();
        self.reported = None;
        match self.phase {
            Phase::HeartbeatSent => self.phase = Phase::Idle(again_at),
            // The coordinator will remove the member when its session times out.
            Phase::Leaving(true) => self.phase = Phase::Rejoin(again_at),
            Phase::Leaving(false) => self.phase = Phase::Over,
            _ => {}
        }
    }

    /// The coordinator no longer knows the member. Other members may read its partitions by now.
    fn lose_all(&mut self) {
        self.view.lose_all();
        self.last_revocation = self.view.revision;
        // The next heartbeat must not report any of the lost partitions.
        self.readable = VecDeque::from([(self.view.revision, Assigned::new())]);
        self.target.clear();
        self.epoch = JOIN_EPOCH;
        (self.reported, self.reporting) = (None, None);
    }

    pub(super) fn on_failure(&mut self, error: Error) {
        self.view.lose_all();
        self.view.failure = Some(error);
        self.phase = Phase::Over;
    }

    pub(super) fn on_interest(&mut self, now: Moment, interest: Interest) {
        self.interest = Some(interest);
        match self.phase {
            Phase::Unsubscribed => self.phase = Phase::Idle(now),
            _ => self.maybe_report(now),
        }
    }

    pub(super) fn on_topics(&mut self, now: Moment, topics: &Topics) {
        let named = topics.iter().filter(|(_, facts)| !facts.id.is_zero());
        self.names
            .extend(named.map(|(name, facts)| (facts.id, Arc::clone(name))));
        self.reconcile(now);
    }

    pub(super) fn wanted(&self) -> (BTreeSet<Arc<str>>, Vec<Uuid>) {
        let ids = self.target.keys().filter(|id| !self.names.contains_key(id));
        (BTreeSet::new(), ids.copied().collect())
    }

    pub(super) fn on_applied(&mut self, now: Moment, revision: u64) {
        self.applied = self.applied.max(revision);
        let is_past = |next: Option<&(u64, Assigned)>| next.is_some_and(|(at, _)| *at <= revision);
        while is_past(self.readable.get(1)) {
            self.readable.pop_front();
        }
        self.maybe_report(now);
    }

    /// A commit was refused. The next heartbeat, which is sent at once, shows whether the member was removed.
    pub(super) fn on_disowned(&mut self, now: Moment, identity: &Identity) {
        if self.view.identity == *identity
            && let Phase::Idle(at) = &mut self.phase
        {
            *at = now;
        }
    }

    pub(super) fn on_poll_expired(&mut self, _now: Moment) {
        let epoch = self.epoch;
        self.lose_all();
        self.epoch = epoch;
        self.phase = Phase::Leave;
    }

    pub(super) fn is_active(&self) -> bool {
        match self.phase {
            Phase::Idle(_) | Phase::HeartbeatSent => true,
            Phase::Rejoin(_) => self.applied >= self.last_revocation,
            Phase::Unsubscribed | Phase::Over | Phase::Leave | Phase::Leaving(_) => false,
        }
    }

    pub(super) fn leave(&mut self, _reason: &str) {
        self.is_leaving = self.phase != Phase::Over;
    }

    pub(super) fn is_over(&self) -> bool {
        self.phase == Phase::Over
    }
}

fn add(all: &mut Assigned, more: &Assigned) {
    for (id, indexes) in more {
        all.entry(*id).or_default().extend(indexes);
    }
}

fn to_wire(assigned: &Assigned) -> Vec<TopicPartitions> {
    let topics = assigned.iter().map(|(id, indexes)| TopicPartitions {
        topic_id: *id,
        partitions: indexes.iter().copied().collect(),
    });
    topics.collect()
}

#[cfg(test)]
#[path = "modern_tests.rs"]
mod tests;
