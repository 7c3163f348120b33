//! The join phase: from the need to rebalance until everybody who counts has joined.
//!
//! ```text
//!  who is waited for                     until
//!  ─────────────────────────────────────────────────────────────────────────────────────────
//!  a group that was empty: newcomers     the initial delay, prolonged while newcomers come, at most the
//!                                        rebalance timeout in all
//!  otherwise: all members, and those     all are there, or the largest rebalance timeout has passed:
//!  whose id was just handed out          dynamic members that did not come are removed; static ones stay
//!                                        until their session ends, but do not lead
//! ```

use std::sync::Arc;
use std::time::Duration;

use types::ErrorCode;

use super::answer;
use super::members::{AwaitedResponse, ClassicGroupMember, MemberId};
use super::state::{ClassicGroup, ClassicGroupState, JoinBarrier};
use super::subscription;
use crate::env::GroupEnvironment;
use crate::request::GroupResponse;
use crate::timers::GroupTimerKind;

/// Between two looks whether one of the static members has come.
const RECHECK_INTERVAL_MIN: Duration = Duration::from_secs(1);

impl ClassicGroup {
    /// All have to join again.
    pub(super) fn rebalance(&mut self, env: &mut GroupEnvironment<'_>) {
        self.prepare(env);
        self.proceed(env);
    }

    /// Opens the join phase, unless it is open. Members that wait for an assignment are sent back to join.
    pub(super) fn prepare(&mut self, env: &mut GroupEnvironment<'_>) {
        self.prepare_because(ErrorCode::RebalanceInProgress, env);
    }

    /// As [`ClassicGroup::prepare`]; members that wait for an assignment get `code`.
    pub(super) fn prepare_because(&mut self, code: ErrorCode, env: &mut GroupEnvironment<'_>) {
        let barrier = match self.state {
            ClassicGroupState::Preparing(_) => return,
            ClassicGroupState::Empty => self.initial_barrier(env),
            ClassicGroupState::Completing => {
                self.unassign();
                self.answer_syncs(code, env);
                JoinBarrier::Members
            }
            ClassicGroupState::Stable => JoinBarrier::Members,
        };
        self.unsynced.clear();
        env.timers.disarm(&self.timer(GroupTimerKind::Sync));
        self.enter(ClassicGroupState::Preparing(barrier), env);
    }

    fn unassign(&mut self) {
        for id in self.members.ids() {
            self.members.assign(&id, bytes::Bytes::new());
        }
    }

    fn initial_barrier(&self, env: &mut GroupEnvironment<'_>) -> JoinBarrier {
        let delay = env.settings.initial_rebalance_delay;
        env.timers
            .arm(self.timer(GroupTimerKind::Join), env.now.monotonic + delay);
        JoinBarrier::Initial {
            delay,
            remaining: self.members.rebalance_timeout().saturating_sub(delay),
            newcomer: false,
        }
    }

    /// Ends the join phase if all are there; otherwise sees to it that it ends.
    pub(super) fn proceed(&mut self, env: &mut GroupEnvironment<'_>) {
        if self.state != ClassicGroupState::Preparing(JoinBarrier::Members) {
            return;
        }
        if self.pending.is_empty() && self.members.waiting_joins() == self.members.len() {
            return self.complete(env);
        }
        let key = self.timer(GroupTimerKind::Join);
        if env.timers.deadline(&key).is_none() {
            let deadline = env.now.monotonic + self.members.rebalance_timeout();
            env.timers.arm(key, deadline);
        }
    }

    /// A member came that the group did not know.
    pub(super) fn note_newcomer(&mut self) {
        if let ClassicGroupState::Preparing(JoinBarrier::Initial { newcomer, .. }) = &mut self.state
        {
            *newcomer = true;
        }
    }

    /// The time to join is over, or the initial delay is.
    pub(super) fn on_join_timer(&mut self, env: &mut GroupEnvironment<'_>) {
        match self.state {
            ClassicGroupState::Preparing(JoinBarrier::Initial {
                delay,
                remaining,
                newcomer: true,
            }) if !remaining.is_zero() => {
                let next = env.settings.initial_rebalance_delay.min(remaining);
                env.timers
                    .arm(self.timer(GroupTimerKind::Join), env.now.monotonic + next);
                self.state = ClassicGroupState::Preparing(JoinBarrier::Initial {
                    delay: next,
                    remaining: remaining.saturating_sub(delay),
                    newcomer: false,
                });
            }
            ClassicGroupState::Preparing(_) => self.complete(env),
            ClassicGroupState::Empty
            | ClassicGroupState::Completing
            | ClassicGroupState::Stable => {}
        }
    }

    /// Ends the join phase with those who joined.
    fn complete(&mut self, env: &mut GroupEnvironment<'_>) {
        env.timers.disarm(&self.timer(GroupTimerKind::Join));
        for id in self.absent_dynamic_members() {
            self.expel(&id, ErrorCode::UnknownMemberId, env);
        }
        if self.members.is_empty() {
            return self.become_empty(env);
        }
        if self.members.waiting_joins() == 0 {
            // Static members alone, none of which came. Until their sessions end. A member may have said
            // that it takes no time at all to rejoin; to look again without a pause would never end.
            self.state = ClassicGroupState::Preparing(JoinBarrier::Members);
            let wait = self.members.rebalance_timeout().max(RECHECK_INTERVAL_MIN);
            let key = self.timer(GroupTimerKind::Join);
            return env.timers.arm(key, env.now.monotonic + wait);
        }
        self.depose_absent_leader();
        self.begin_generation(env);
    }

    fn absent_dynamic_members(&self) -> Vec<MemberId> {
        let absent = |it: &&ClassicGroupMember| !it.waits_to_join() && !it.is_static();
        let absent = self.members.iter().filter(absent);
        absent.map(|it| Arc::clone(&it.id)).collect()
    }

    fn depose_absent_leader(&mut self) {
        let leader = self.leader.as_deref().and_then(|id| self.members.get(id));
        if !leader.is_some_and(ClassicGroupMember::waits_to_join) {
            self.leader = self.next_leader();
        }
    }

    fn become_empty(&mut self, env: &mut GroupEnvironment<'_>) {
        self.generation = self.generation.saturating_add(1);
        self.protocol = None;
        self.leader = None;
        self.subscribed = subscription::of(self);
        self.enter(ClassicGroupState::Empty, env);
        self.write(env);
    }

    fn begin_generation(&mut self, env: &mut GroupEnvironment<'_>) {
        self.generation = self.generation.saturating_add(1);
        self.protocol = self.members.vote(self.leader.as_deref());
        self.subscribed = subscription::of(self);
        self.enter(ClassicGroupState::Completing, env);
        self.unsynced = self.members.ids().into_iter().collect();
        for id in self.members.ids() {
            if let AwaitedResponse::Join(token) = self.members.wait(&id, AwaitedResponse::Nothing) {
                let answer = answer::joined(self, &id);
                self.answer(token, GroupResponse::Join(answer), env);
            }
            self.members.settle(&id);
            // Its silence meant nothing while it waited; from now on it does.
            self.hear(&id, env);
        }
        let deadline = env.now.monotonic + self.members.rebalance_timeout();
        env.timers.arm(self.timer(GroupTimerKind::Sync), deadline);
    }
}
