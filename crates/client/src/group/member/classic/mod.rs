//! A member of a classic group.
//!
//! ```text
//!            79: with the id given                          another generation
//!          ┌──────┐                                    ┌──────────────────────────┐
//!          ▼      │                                    ▼                          │
//! Out ─▶ Join ─▶ Joining ─(leader)─▶ Dealing ─▶ Sync ─▶ Syncing ─▶ Stable ⇄ heartbeat
//!          ▲ waits until the application has given up partitions     │ 27, topics changed
//!          └─────────────────────────────────────────────────────────┘
//! ```
//!
//! Eager members give up all partitions before they join. Cooperative members continue to read, give up only what
//! their new assignment lacks, and then join again so that another member gets it.

mod lead;
mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::messages::join_group::{JoinGroupResponse, JoinGroupResponseMember};
use protocol::messages::sync_group::{SyncGroupRequestAssignment, SyncGroupResponse};
use types::{ErrorCode, TopicPartition, Uuid};

use self::lead::all_topics;
use super::{Identity, Interest, Moment, Patience, Response, Step, Topics, View};
use crate::Error;
use crate::group::assignor::{Assignor, PartitionCounts};
use crate::group::config::GroupConfig;
use crate::group::protocol as wire;

/// A member of a classic group, as a state machine.
#[derive(Debug)]
pub struct Classic {
    config: GroupConfig,
    rack: Option<String>,
    phase: Phase,
    topics: BTreeSet<Arc<str>>,
    view: View,
    member_id: String,
    generation: i32,
    assignor: Option<Assignor>,
    /// As leader: the topics that members subscribe to, with the numbers of partitions at the time of the assignment.
    assigned_counts: Option<PartitionCounts>,
    /// As leader: partitions were held back until their members have given them up and joined again. A static member
    /// that restarts in the meantime does not know about that, and the partitions would stay unassigned. So the
    /// leader itself joins again at this time.
    rejoin_by: Option<Moment>,
    /// As leader of an assignment that the coordinator kept: what this member would be assigned now. If it is
    /// assigned something else, the topics have changed since that assignment.
    expected: Option<BTreeSet<TopicPartition>>,
    known: Topics,
    /// The revisions of the last view that took partitions away, and of the last one that the application has
    /// applied.
    last_revocation: u64,
    applied: u64,
    /// The member joins again once the application has given up partitions that another member waits for.
    rejoins_when_applied: bool,
    /// The member joins again as soon as it can.
    wants_rejoin: bool,
    is_leaving: Option<String>,
    backoff: Patience,
}

#[derive(Debug, Clone, PartialEq)]
enum Phase {
    /// No subscription yet.
    Unsubscribed,
    /// Will join, not before this time.
    Join(Option<Moment>),
    Joining,
    /// As leader: waits until the topics of all members are known. `is_done`: the coordinator keeps the existing
    /// assignment.
    Assigning {
        members: Vec<JoinGroupResponseMember>,
        is_done: bool,
    },
    Sync(Vec<SyncGroupRequestAssignment>),
    Syncing,
    /// Will send the next heartbeat at this time.
    Stable(Moment),
    HeartbeatSent,
    /// Will send `LeaveGroup`.
    Leave(String),
    /// Has sent `LeaveGroup`. `true`: joins again afterwards.
    Leaving(bool),
    Over,
}

impl Classic {
    /// A member that has not joined yet.
    #[must_use]
    pub fn new(config: GroupConfig, rack: String, backoff: Patience) -> Self {
        Self {
            config,
            rack: (!rack.is_empty()).then_some(rack),
            phase: Phase::Unsubscribed,
            topics: BTreeSet::new(),
            view: View::new(),
            member_id: String::new(),
            generation: -1,
            assignor: None,
            assigned_counts: None,
            rejoin_by: None,
            expected: None,
            known: Topics::new(),
            last_revocation: 0,
            applied: 0,
            rejoins_when_applied: false,
            wants_rejoin: false,
            is_leaving: None,
            backoff,
        }
    }

    pub(super) fn view(&self) -> &View {
        &self.view
    }

    pub(super) fn step(&mut self, now: Moment) -> Step {
        if let Some(reason) = self.is_leaving.take() {
            return self.send_leave(&reason, false);
        }
        let is_stable = matches!(self.phase, Phase::Stable(_));
        self.wants_rejoin |= is_stable && self.rejoin_by.take_if(|at| *at <= now).is_some();
        if is_stable && self.wants_rejoin {
            self.prepare_to_join();
        }
        match &self.phase {
            Phase::Join(not_before) => match *not_before {
                _ if self.applied < self.last_revocation => Step::Wait(None),
                Some(at) if at > now => Step::Wait(Some(at)),
                _ => self.join(),
            },
            Phase::Assigning { members, is_done } => {
                let (members, is_done) = (members.clone(), *is_done);
                match self.is_known(&members) {
                    true => self.assign_partitions(now, &members, is_done),
                    false => Step::Wait(None),
                }
            }
            Phase::Sync(assignments) => {
                let assignments = assignments.clone();
                self.sync(assignments)
            }
            Phase::Stable(at) if *at > now => Step::Wait(Some(*at)),
            Phase::Stable(_) => self.send_heartbeat(),
            Phase::Leave(reason) => {
                let reason = reason.clone();
                self.send_leave(&reason, true)
            }
            _ => Step::Wait(None),
        }
    }

    /// Eager members give up their partitions, and join once the application has applied that. Heartbeats continue
    /// until then, because the application may take longer than a session lasts.
    fn prepare_to_join(&mut self) {
        self.view.is_stable = false;
        if !self.config.is_cooperative() && self.view.change(BTreeSet::new()) {
            self.last_revocation = self.view.revision;
        }
        if self.applied >= self.last_revocation {
            self.phase = Phase::Join(None);
        }
    }

    pub(super) fn on_response(&mut self, now: Moment, response: Response) {
        match (response, &self.phase) {
            (Response::Join(response), Phase::Joining) => self.on_joined(now, &response),
            (Response::Sync(response), Phase::Syncing) => self.on_synced(now, &response),
            (Response::Heartbeat(response), Phase::HeartbeatSent) => {
                self.on_heartbeat(now, response.error_code);
            }
            (Response::Leave(_), Phase::Leaving(true)) => self.phase = Phase::Join(None),
            (Response::Leave(_), Phase::Leaving(false)) => self.phase = Phase::Over,
            // The response to a request that was given up.
            _ => {}
        }
    }

    fn on_joined(&mut self, now: Moment, response: &JoinGroupResponse) {
        use ErrorCode as E;
        match ErrorCode::from_wire(response.error_code) {
            Some(E::None) => {}
            Some(E::MemberIdRequired) if self.member_id.is_empty() => {
                self.member_id = response.member_id.to_string();
                self.phase = Phase::Join(None);
                return;
            }
            Some(E::UnknownMemberId | E::IllegalGeneration) => {
                return self
                    .forget_membership(now, response.error_code == E::IllegalGeneration.to_wire());
            }
            Some(E::RebalanceInProgress | E::MemberIdRequired) => return self.on_trouble(now),
            _ => return self.fail(response.error_code, "join"),
        }
        self.backoff.reset();
        self.member_id = response.member_id.to_string();
        self.generation = response.generation_id;
        let name = response.protocol_name.as_deref().unwrap_or_default();
        self.assignor = Assignor::from_name(name).filter(|a| self.config.assignors.contains(a));
        (self.assigned_counts, self.rejoin_by, self.expected) = (None, None, None);
        let is_leader = response.leader == response.member_id;
        self.phase = match (is_leader, self.assignor) {
            (_, None) => {
                let code = ErrorCode::InconsistentGroupProtocol.to_wire();
                return self.fail(code, "join");
            }
            (false, _) => Phase::Sync(Vec::new()),
            // Even if the assignment is kept, this leader must notice changes of the topics.
            (true, _) => Phase::Assigning {
                members: response.members.clone(),
                is_done: response.skip_assignment,
            },
        };
    }

    fn on_synced(&mut self, now: Moment, response: &SyncGroupResponse) {
        use ErrorCode as E;
        match ErrorCode::from_wire(response.error_code) {
            Some(E::None) => {}
            Some(E::RebalanceInProgress) => {
                self.phase = Phase::Join(None);
                return;
            }
            Some(E::UnknownMemberId | E::IllegalGeneration) => {
                return self
                    .forget_membership(now, response.error_code == E::IllegalGeneration.to_wire());
            }
            _ => return self.fail(response.error_code, "sync"),
        }
        let assigned = match wire::decode_assignment(&response.assignment) {
            Ok(assigned) => assigned,
            Err(error) => {
                self.fail_with(&error.to_string());
                return;
            }
        };
        self.backoff.reset();
        self.phase = Phase::Stable(now + self.config.heartbeat_interval);
        self.view.identity = Identity {
            member_id: self.member_id.clone(),
            generation: self.generation,
        };
        self.view.is_stable = true;
        let assigned: BTreeSet<TopicPartition> = assigned.into_iter().collect();
        self.wants_rejoin |= self.expected.take().is_some_and(|it| it != assigned);
        if self.view.change(assigned) {
            self.last_revocation = self.view.revision;
            self.rejoins_when_applied = true;
        }
    }

    fn on_heartbeat(&mut self, now: Moment, code: i16) {
        use ErrorCode as E;
        self.phase = Phase::Stable(now + self.config.heartbeat_interval);
        match ErrorCode::from_wire(code) {
            Some(E::None) => self.backoff.reset(),
            Some(E::RebalanceInProgress) => self.wants_rejoin = true,
            Some(E::UnknownMemberId | E::IllegalGeneration) => {
                self.forget_membership(now, code == E::IllegalGeneration.to_wire());
            }
            _ => self.fail(code, "heartbeat"),
        }
    }

    pub(super) fn on_trouble(&mut self, now: Moment) {
        let again_at = now + self.backoff.next_pause();
        match &self.phase {
            Phase::Joining | Phase::Syncing => self.phase = Phase::Join(Some(again_at)),
            Phase::HeartbeatSent => self.phase = Phase::Stable(again_at),
            // The coordinator will remove the member when its session times out.
            Phase::Leaving(true) => self.phase = Phase::Join(Some(again_at)),
            Phase::Leaving(false) => self.phase = Phase::Over,
            _ => {}
        }
    }

    /// The coordinator no longer knows the member. Other members may read its partitions by now.
    fn forget_membership(&mut self, now: Moment, keeps_id: bool) {
        self.generation = -1;
        if !keeps_id {
            self.member_id = String::new();
        }
        self.lose_all();
        self.phase = Phase::Join(Some(now + self.backoff.next_pause()));
    }

    fn lose_all(&mut self) {
        self.view.lose_all();
        self.last_revocation = self.view.revision;
        (self.assigned_counts, self.rejoin_by) = (None, None);
    }

    pub(super) fn on_disowned(&mut self, now: Moment, identity: &Identity) {
        let is_idle = matches!(self.phase, Phase::Stable(_) | Phase::HeartbeatSent);
        if is_idle && self.view.identity == *identity {
            self.forget_membership(now, false);
        }
    }

    pub(super) fn on_failure(&mut self, error: Error) {
        self.view.lose_all();
        self.view.failure = Some(error);
        self.phase = Phase::Over;
    }

    fn fail(&mut self, code: i16, what: &str) {
        let what = format!("{what} group {}", self.config.group_id);
        self.on_failure(Error::refused(code, None, what));
    }

    fn fail_with(&mut self, reason: &str) -> Step {
        self.on_failure(Error::Malformed {
            what: format!("the protocol of group {}", self.config.group_id),
            reason: reason.to_owned(),
        });
        Step::Wait(None)
    }

    pub(super) fn on_interest(&mut self, _now: Moment, interest: Interest) {
        let Interest::Names(topics) = interest else {
            return;
        };
        if self.topics != topics {
            self.topics = topics;
            self.wants_rejoin = true;
        }
        if self.phase == Phase::Unsubscribed {
            self.phase = Phase::Join(None);
        }
    }

    pub(super) fn on_topics(&mut self, _now: Moment, topics: &Topics) {
        self.known = topics.clone();
        let Some(assigned_counts) = &self.assigned_counts else {
            return;
        };
        let names: BTreeSet<_> = assigned_counts.keys().cloned().collect();
        if self.counts(&names) != *assigned_counts {
            tracing::info!(
                group = self.config.group_id,
                "partition counts changed; rejoining the group"
            );
            self.wants_rejoin = true;
        }
    }

    pub(super) fn wanted(&self) -> (BTreeSet<Arc<str>>, Vec<Uuid>) {
        let mut names = self.topics.clone();
        match &self.phase {
            Phase::Assigning { members, .. } => names.extend(all_topics(members)),
            _ => names.extend(
                self.assigned_counts
                    .iter()
                    .flat_map(BTreeMap::keys)
                    .cloned(),
            ),
        }
        (names, Vec::new())
    }

    pub(super) fn on_applied(&mut self, _now: Moment, revision: u64) {
        self.applied = self.applied.max(revision);
        if self.rejoins_when_applied && self.applied >= self.last_revocation {
            self.rejoins_when_applied = false;
            self.wants_rejoin = true;
        }
    }

    pub(super) fn on_poll_expired(&mut self, _now: Moment) {
        self.lose_all();
        self.phase =
            Phase::Leave("the application did not poll within max.poll.interval.ms".to_owned());
    }

    pub(super) fn is_active(&self) -> bool {
        match &self.phase {
            Phase::Unsubscribed | Phase::Over | Phase::Leave(_) | Phase::Leaving(_) => false,
            Phase::Join(_) => self.applied >= self.last_revocation,
            _ => true,
        }
    }

    pub(super) fn leave(&mut self, reason: &str) {
        if self.phase != Phase::Over {
            self.is_leaving = Some(reason.to_owned());
        }
    }

    pub(super) fn is_over(&self) -> bool {
        self.phase == Phase::Over
    }
}

#[cfg(test)]
mod tests;
