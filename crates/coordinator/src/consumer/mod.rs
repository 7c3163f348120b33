//! One consumer group (KIP-848): members heartbeat, the coordinator assigns.
//!
//! ```text
//!  subscriptions, topics ──▶ group epoch ──▶ target assignment ──▶ each member by itself, heartbeat by
//!  of all members            +1 for every    of that epoch, at     heartbeat: gives up, gets, reaches
//!                            change          most one a second     the target's epoch
//! ```
//!
//! All of it is in the log, see [`state`]; in memory only are timers and what can be counted again.
//!
//! Invariants:
//!
//! - member epoch ≤ target epoch ≤ group epoch, and none of them ever goes back, but for members that
//!   join anew.
//! - A partition has one owner at most, which is the member that was given it last, until it says that it
//!   gave it up, or is gone.
//! - A quiet group reaches its target: what has to wait for time has a timer.

mod assign;
mod classic_join;
mod classic_member;
mod downgrade;
mod embedded;
pub(crate) mod error;
pub(crate) mod group_config;
pub(crate) mod hash;
mod heartbeat;
mod leave;
pub(crate) mod member;
pub(crate) mod owned_partitions;
mod query;
pub(crate) mod reconcile;
mod request;
mod state;
pub(crate) mod topic_cache;
mod update;
mod upgrade;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;

use metadata::{ChangeKind, MetadataDelta};
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse};
use types::ErrorCode;

use self::member::ConsumerMemberState;
use self::update::{ConsumerGroupUpdate, MEMBER_TIMERS};
use crate::env::{CoordinatorResult, GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::record::{ConsumerGroupPart, GroupId, GroupRecord, ReplayMode};
use crate::request::GroupResponse;
use crate::timers::{GroupTimerKey, GroupTimerKind};

pub(crate) use self::classic_join::join as classic_join;
pub(crate) use self::classic_member::sync as classic_sync;
pub(crate) use self::query::describe_missing;
pub(crate) use self::state::ConsumerGroup;
pub(crate) use self::update::remaining_interval;

/// Names of topics that one step writes down for expressions.
const MATCH_STEP_BYTES: usize = 4 * 1024 * 1024;
/// Once a step has spent this much on expressions, it starts no further one.
const MATCH_STEP_COST: usize = 100_000;

/// `ConsumerGroupHeartbeat`, whatever stands in the slot: a classic group may be upgraded.
pub(crate) fn heartbeat(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &ConsumerGroupHeartbeatRequest,
) {
    let answer = heartbeat::decide(slot, call, env, request);
    let answer = answer.unwrap_or_else(|error| error.to_heartbeat());
    env.out.answer(
        call.id,
        call.token,
        GroupResponse::ConsumerHeartbeat(answer),
    );
}

/// `Heartbeat` of a classic member.
pub(crate) fn classic_heartbeat(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &HeartbeatRequest,
) {
    let said = classic_member::heartbeat(slot, call, env, request);
    let answer = HeartbeatResponse {
        error_code: said.err().unwrap_or(ErrorCode::None).to_wire(),
        ..HeartbeatResponse::default()
    };
    env.out
        .answer(call.id, call.token, GroupResponse::Heartbeat(answer));
}

/// `LeaveGroup` of classic members, or of any static one by an administrator.
pub(crate) fn classic_leave(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &LeaveGroupRequest,
) {
    let members = classic_member::leave(slot, call, env, request);
    let answer = LeaveGroupResponse {
        members,
        ..LeaveGroupResponse::default()
    };
    env.out
        .answer(call.id, call.token, GroupResponse::Leave(answer));
}

/// A timer of the group fired.
pub(crate) fn on_time(
    slot: &mut CoordinatedGroup,
    key: &GroupTimerKey,
    env: &mut GroupEnvironment<'_>,
) {
    let CoordinatedGroup::Consumer(group) = slot else {
        return;
    };
    let id = &key.group;
    match key.kind {
        kind if MEMBER_TIMERS.contains(&kind) && group.members.contains_key(&key.member) => {
            let gone = BTreeSet::from([Arc::clone(&key.member)]);
            leave::fence(slot, id, env, &gone);
        }
        GroupTimerKind::Regex => {
            let expressions: Vec<Arc<str>> = group.expressions.keys().cloned().collect();
            let mut work = ConsumerGroupUpdate { id, group, env };
            let (mut written_bytes, mut cost, mut has_first_topics) = (0, 0, false);
            let first = work.group.remembered.next_expression_index;
            let in_turn = expressions.iter().enumerate().cycle().skip(first);
            for (index, expression) in in_turn.take(expressions.len()) {
                work.group.remembered.next_expression_index = index + 1;
                let had_topics = work.has_matched_topics(expression);
                let spent = work.match_topics(expression, None);
                has_first_topics |= !had_topics && work.has_matched_topics(expression);
                written_bytes += spent.written_bytes;
                cost += spent.steps;
                if cost > MATCH_STEP_COST {
                    work.match_after_pause();
                    break;
                }
                if written_bytes > MATCH_STEP_BYTES {
                    // The rest in the next step: one batch cannot hold any number of names.
                    let now = work.env.now.monotonic;
                    work.env.timers.arm(key.clone(), now);
                    break;
                }
            }
            // The metadata hash stays the same if other members have subscribed to these topics already.
            work.raise_epoch(has_first_topics);
            work.assign_when_due();
            work.keep_matching();
        }
        GroupTimerKind::Assignment => {
            let mut work = ConsumerGroupUpdate { id, group, env };
            work.raise_epoch(false);
            work.assign_when_due();
        }
        _ => {}
    }
}

/// The topics that have changed, put together once for all groups.
pub(crate) struct ChangedTopics<'a> {
    pub(crate) names: BTreeSet<&'a str>,
    has_come_or_gone: bool,
}

impl<'a> ChangedTopics<'a> {
    pub(crate) fn of(delta: &'a MetadataDelta) -> Self {
        let topics = || delta.topics.values();
        Self {
            names: topics().map(|topic| &*topic.name).collect(),
            has_come_or_gone: topics().any(|topic| topic.change != ChangeKind::Changed),
        }
    }
}

/// Topics changed. A group that reads one of them is looked at soon, each by itself: a change that
/// concerns a thousand groups should not be one step.
pub(crate) fn on_topics(
    slot: &mut CoordinatedGroup,
    id: &GroupId,
    env: &mut GroupEnvironment<'_>,
    changed: &ChangedTopics<'_>,
) {
    let CoordinatedGroup::Consumer(group) = slot else {
        return;
    };
    if group.members.is_empty() {
        return;
    }
    let reads_any = group.is_subscribed_to_any(&changed.names);
    let may_match = !group.expressions.is_empty() && changed.has_come_or_gone;
    let mut work = ConsumerGroupUpdate { id, group, env };
    if reads_any {
        work.assign_soon();
    }
    if may_match {
        work.match_soon();
    }
}

/// The log says what a part of the group is now. Live, the group is as its own decision left it, so
/// the same again changes nothing; one that has become classic in the meantime takes no notice.
pub(crate) fn replay(
    slot: &mut CoordinatedGroup,
    id: &GroupId,
    part: &ConsumerGroupPart,
    mode: ReplayMode,
) {
    let _ = id;
    match slot {
        CoordinatedGroup::Consumer(_) => {}
        _ if is_tombstone(part) => return,
        CoordinatedGroup::Classic(_) if mode == ReplayMode::Live => return,
        _ => *slot = CoordinatedGroup::Consumer(ConsumerGroup::default()),
    }
    match (slot, part) {
        (slot, ConsumerGroupPart::Metadata(None)) => *slot = CoordinatedGroup::Absent,
        (CoordinatedGroup::Consumer(group), part) => group.apply(part),
        _ => {}
    }
}

const fn is_tombstone(part: &ConsumerGroupPart) -> bool {
    matches!(
        part,
        ConsumerGroupPart::PartitionMetadata
            | ConsumerGroupPart::Metadata(None)
            | ConsumerGroupPart::TargetMetadata(None)
            | ConsumerGroupPart::Member(_, None)
            | ConsumerGroupPart::Target(_, None)
            | ConsumerGroupPart::Current(_, None)
            | ConsumerGroupPart::Regex(_, None)
    )
}

impl ConsumerGroup {
    /// The log was read to its end: every member has its whole session timeout, and what topics did in
    /// the meantime is looked at.
    pub(crate) fn on_loaded(&mut self, id: &GroupId, env: &mut GroupEnvironment<'_>) {
        self.recount_owners();
        let members: Vec<Arc<str>> = self.members.keys().cloned().collect();
        let unrevoked: Vec<(Arc<str>, std::time::Duration)> = self
            .members
            .iter()
            .filter(|(_, m)| {
                m.current.state == ConsumerMemberState::Unrevoked && !m.member_metadata.is_classic()
            })
            .map(|(id, member)| (Arc::clone(id), member.member_metadata.rebalance_timeout()))
            .collect();
        let has_expressions = !self.expressions.is_empty();
        let mut work = ConsumerGroupUpdate {
            id,
            group: self,
            env,
        };
        for member in &members {
            work.restart_session(member);
        }
        for (member, timeout) in unrevoked {
            work.arm(&member, GroupTimerKind::Rebalance, timeout);
        }
        if !members.is_empty() {
            work.assign_soon();
        }
        if has_expressions {
            work.match_soon();
        }
    }

    /// A classic member committed offsets: it lives.
    pub(crate) fn on_heard(
        &mut self,
        call: &GroupCall<'_>,
        member_id: &str,
        env: &mut GroupEnvironment<'_>,
    ) {
        let known = self.members.get_key_value(member_id);
        let id = known
            .filter(|(_, member)| member.member_metadata.is_classic())
            .map(|(id, _)| Arc::clone(id));
        if let Some(id) = id {
            let mut work = ConsumerGroupUpdate {
                id: call.id,
                group: self,
                env,
            };
            work.restart_session(&id);
        }
    }

    /// Writes the records that end the group.
    pub(crate) fn delete(&self, id: &GroupId, out: &mut CoordinatorResult) {
        for part in downgrade::tombstones(self) {
            let group = Arc::clone(id);
            out.record(GroupRecord::ConsumerGroup { group, part });
        }
    }
}
