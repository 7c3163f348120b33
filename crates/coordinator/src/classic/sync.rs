//! `SyncGroup`: the leader sends the assignment, and the other members fetch their parts.
//!
//! The leader's word becomes a record first. All answers of this step wait until it is committed, as any
//! answer does: no member learns of an assignment that a failover could take back.

use std::collections::HashMap;

use bytes::Bytes;
use protocol::messages::sync_group::SyncGroupRequest;
use types::ErrorCode;

use super::answer;
use super::members::{AwaitedResponse, MemberId};
use super::state::{ClassicGroup, ClassicGroupState};
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::request::GroupResponse;
use crate::timers::GroupTimerKind;

/// From this version on, requests name the protocol that they mean (KIP-559).
const NAMED_PROTOCOL_VERSION: i16 = 5;

/// `SyncGroup`. `slot` is [`CoordinatedGroup::Absent`] or classic.
pub(crate) fn sync(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &SyncGroupRequest,
) {
    if let Err(code) = try_sync(slot, call, env, request) {
        let answer = GroupResponse::Sync(answer::sync_refused(code));
        env.out.answer(call.id, call.token, answer);
    }
}

fn try_sync(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &SyncGroupRequest,
) -> Result<(), ErrorCode> {
    let is_named = request.protocol_type.is_some() && request.protocol_name.is_some();
    if call.caller.version >= NAMED_PROTOCOL_VERSION && !is_named {
        return Err(ErrorCode::InconsistentGroupProtocol);
    }
    let CoordinatedGroup::Classic(group) = slot else {
        return Err(ErrorCode::UnknownMemberId);
    };
    let member_id = group.may_sync(request)?;
    group.sync(&member_id, call, env, request);
    Ok(())
}

impl ClassicGroup {
    fn may_sync(&self, request: &SyncGroupRequest) -> Result<MemberId, ErrorCode> {
        let id = self.identify(&request.member_id, request.group_instance_id.as_deref())?;
        if request.generation_id != self.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        let differs = |theirs: Option<&str>, ours: Option<&str>| {
            theirs.is_some_and(|theirs| ours.is_some_and(|ours| theirs != ours))
        };
        let of_type = (
            request.protocol_type.as_deref(),
            self.protocol_type.as_deref(),
        );
        let of_name = (request.protocol_name.as_deref(), self.protocol.as_deref());
        if differs(of_type.0, of_type.1) || differs(of_name.0, of_name.1) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        match self.state {
            ClassicGroupState::Preparing(_) => Err(ErrorCode::RebalanceInProgress),
            ClassicGroupState::Empty
            | ClassicGroupState::Completing
            | ClassicGroupState::Stable => Ok(id),
        }
    }

    fn sync(
        &mut self,
        id: &MemberId,
        call: &GroupCall<'_>,
        env: &mut GroupEnvironment<'_>,
        request: &SyncGroupRequest,
    ) {
        self.hear(id, env);
        self.unsynced.remove(id);
        if self.unsynced.is_empty() {
            env.timers.disarm(&self.timer(GroupTimerKind::Sync));
        }
        if self.state == ClassicGroupState::Stable {
            return self.answer_sync(call.token, id, env);
        }
        self.wait(id, AwaitedResponse::Sync(call.token), env);
        if self.is_leader(id) {
            self.assign(request, env);
        }
    }

    /// The leader has assigned. Members that it forgot get nothing, in so many words: clients parse what
    /// they get, and an assignment that is absent is not one without partitions.
    fn assign(&mut self, request: &SyncGroupRequest, env: &mut GroupEnvironment<'_>) {
        let given = request.assignments.iter();
        let given: HashMap<&str, &Bytes> = given
            .map(|entry| (&*entry.member_id, &entry.assignment))
            .collect();
        for id in self.members.ids() {
            let assignment = given.get(&*id).map(|bytes| Bytes::copy_from_slice(bytes));
            self.members.assign(&id, assignment.unwrap_or_default());
        }
        if self.outgrows(env.settings.batch_bytes_max) {
            // As Kafka says it: the leader has to assign in fewer words.
            self.prepare_because(ErrorCode::UnknownServerError, env);
            return self.proceed(env);
        }
        self.enter(ClassicGroupState::Stable, env);
        self.write(env);
        self.answer_syncs(ErrorCode::None, env);
    }

    /// Members that joined and did not ask for their assignment are gone.
    pub(super) fn on_sync_timer(&mut self, env: &mut GroupEnvironment<'_>) {
        if self.unsynced.is_empty() {
            return;
        }
        for id in std::mem::take(&mut self.unsynced) {
            self.expel(&id, ErrorCode::UnknownMemberId, env);
        }
        self.rebalance(env);
    }
}
