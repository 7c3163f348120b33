//! `LeaveGroup`: members leave, or an administrator removes static members.

use std::sync::Arc;

use protocol::messages::leave_group::{
    LeaveGroupRequest, LeaveGroupResponse, MemberIdentity, MemberResponse,
};
use types::ErrorCode;

use super::state::ClassicGroup;
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::request::GroupResponse;

/// `LeaveGroup`; versions of one member say it as a batch of one. `slot` is [`CoordinatedGroup::Absent`] or classic.
pub(crate) fn leave(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &LeaveGroupRequest,
) {
    let answer = LeaveGroupResponse {
        members: leave_all(slot, env, &request.members),
        ..LeaveGroupResponse::default()
    };
    env.out
        .answer(call.id, call.token, GroupResponse::Leave(answer));
}

/// Each gets a code of its own, and its names back as it said them.
fn leave_all(
    slot: &mut CoordinatedGroup,
    env: &mut GroupEnvironment<'_>,
    leaving: &[MemberIdentity],
) -> Vec<MemberResponse> {
    let mut responses = Vec::with_capacity(leaving.len());
    let mut has_left = false;
    for member in leaving {
        let left = match slot {
            CoordinatedGroup::Classic(group) => group.leave(member, env),
            _ => Err(ErrorCode::UnknownMemberId),
        };
        has_left |= left == Ok(Left::Member);
        responses.push(MemberResponse {
            member_id: member.member_id.clone(),
            group_instance_id: member.group_instance_id.clone(),
            error_code: left.err().unwrap_or(ErrorCode::None).to_wire(),
        });
    }
    if let CoordinatedGroup::Classic(group) = slot {
        if has_left {
            group.on_departure(env);
        } else {
            group.proceed(env);
        }
    }
    responses
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Left {
    Member,
    /// Only an id that had been handed out.
    Pending,
}

impl ClassicGroup {
    fn leave(
        &mut self,
        leaving: &MemberIdentity,
        env: &mut GroupEnvironment<'_>,
    ) -> Result<Left, ErrorCode> {
        let instance_id = leaving.group_instance_id.as_deref();
        let id = match instance_id {
            // An administrator knows the instance only.
            Some(instance_id) if leaving.member_id.is_empty() => {
                let holder = self.members.instance(instance_id);
                Arc::clone(holder.ok_or(ErrorCode::UnknownMemberId)?)
            }
            _ if self.forget_pending(&leaving.member_id, env) => return Ok(Left::Pending),
            _ => self.identify(&leaving.member_id, instance_id)?,
        };
        // A join of its own that waits is told to start anew.
        self.expel(&id, ErrorCode::UnknownMemberId, env);
        Ok(Left::Member)
    }
}
