//! Heartbeats and timeouts of a classic group.

use std::sync::Arc;

use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use types::ErrorCode;

use super::members::ClassicGroupMember;
use super::state::{ClassicGroup, ClassicGroupState};
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::request::GroupResponse;
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// `Heartbeat`. `slot` is [`CoordinatedGroup::Absent`] or classic.
pub(crate) fn heartbeat(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &HeartbeatRequest,
) {
    let code = match slot {
        CoordinatedGroup::Classic(group) => group
            .heartbeat(env, request)
            .err()
            .unwrap_or(ErrorCode::None),
        _ => ErrorCode::UnknownMemberId,
    };
    let answer = HeartbeatResponse {
        error_code: code.to_wire(),
        ..HeartbeatResponse::default()
    };
    env.out
        .answer(call.id, call.token, GroupResponse::Heartbeat(answer));
}

/// A timer of the group fired.
pub(crate) fn on_time(
    slot: &mut CoordinatedGroup,
    key: &GroupTimerKey,
    env: &mut GroupEnvironment<'_>,
) {
    let CoordinatedGroup::Classic(group) = slot else {
        return;
    };
    match key.kind {
        GroupTimerKind::Join => group.on_join_timer(env),
        GroupTimerKind::Sync => group.on_sync_timer(env),
        GroupTimerKind::Session => group.on_silence(&key.member, env),
        GroupTimerKind::PendingMember => group.on_unused(&key.member, env),
        // Of the group of another type that this one was before.
        GroupTimerKind::Rebalance
        | GroupTimerKind::Assignment
        | GroupTimerKind::Regex
        | GroupTimerKind::ShareState
        | GroupTimerKind::Expiration => {}
    }
}

impl ClassicGroup {
    fn heartbeat(
        &mut self,
        env: &mut GroupEnvironment<'_>,
        request: &HeartbeatRequest,
    ) -> Result<(), ErrorCode> {
        let id = self.identify(&request.member_id, request.group_instance_id.as_deref())?;
        if request.generation_id != self.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        self.hear(&id, env);
        match self.state {
            ClassicGroupState::Preparing(_) => Err(ErrorCode::RebalanceInProgress),
            ClassicGroupState::Empty
            | ClassicGroupState::Completing
            | ClassicGroupState::Stable => Ok(()),
        }
    }

    /// A member committed offsets: it lives.
    pub(crate) fn on_heard(&mut self, member_id: &str, env: &mut GroupEnvironment<'_>) {
        if let Some(member) = self.members.get(member_id) {
            self.hear(&Arc::clone(&member.id), env);
        }
    }

    /// A member was not heard of for its session timeout. One that waits for our own answer is expected
    /// again when it gets it.
    fn on_silence(&mut self, member_id: &str, env: &mut GroupEnvironment<'_>) {
        let member = self.members.get(member_id);
        if member.is_none_or(ClassicGroupMember::may_be_silent) {
            return;
        }
        self.expel(member_id, ErrorCode::UnknownMemberId, env);
        self.on_departure(env);
    }

    /// An id that was handed out was not used.
    fn on_unused(&mut self, member_id: &str, env: &mut GroupEnvironment<'_>) {
        self.pending.remove(member_id);
        self.proceed(env);
    }

    /// Members left: those who stay share what they had.
    pub(super) fn on_departure(&mut self, env: &mut GroupEnvironment<'_>) {
        if matches!(
            self.state,
            ClassicGroupState::Completing | ClassicGroupState::Stable
        ) {
            self.prepare(env);
        }
        self.proceed(env);
    }
}
