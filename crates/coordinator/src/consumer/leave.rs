//! Members that leave for good, leave temporarily, or are fenced after a timeout.

use std::collections::BTreeSet;
use std::sync::Arc;

use protocol::messages::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use types::ErrorCode;

use super::downgrade;
use super::error::ConsumerGroupError;
use super::member::{LEFT_FOR_NOW, word};
use super::state::ConsumerGroup;
use super::update::ConsumerGroupUpdate;
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::record::{ConsumerGroupPart, GroupId};
use crate::timers::GroupTimerKind;

/// A heartbeat with a negative epoch.
pub(crate) fn decide(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ConsumerGroupError> {
    let CoordinatedGroup::Consumer(group) = slot else {
        return Err(ConsumerGroupError::no_group(call.id));
    };
    let instance = request.instance_id.as_deref();
    let member = find(group, &request.member_id, instance)?;
    if request.member_epoch == LEFT_FOR_NOW {
        let id = call.id;
        ConsumerGroupUpdate { id, group, env }.leave_for_now(&member);
    } else {
        fence(slot, call.id, env, &BTreeSet::from([Arc::clone(&member)]));
    }
    Ok(ConsumerGroupHeartbeatResponse {
        member_id: Some(word(&member)),
        member_epoch: request.member_epoch,
        ..ConsumerGroupHeartbeatResponse::default()
    })
}

/// The member of that id, which for a static one has to be the current holder of the instance id.
pub(crate) fn find(
    group: &ConsumerGroup,
    member_id: &str,
    instance: Option<&str>,
) -> Result<Arc<str>, ConsumerGroupError> {
    let Some(instance) = instance else {
        return match group.members.get_key_value(member_id) {
            Some((id, _)) => Ok(Arc::clone(id)),
            None => Err(ConsumerGroupError::unknown_member(member_id)),
        };
    };
    match group.static_member(instance) {
        None => Err(ConsumerGroupError::unknown_member(instance)),
        Some((owner, _)) if **owner == *member_id => Ok(Arc::clone(owner)),
        Some((owner, _)) => Err(ConsumerGroupError::instance_in_use(
            ErrorCode::FencedInstanceId,
            instance,
            owner,
        )),
    }
}

/// Removes members for good. If only classic members are left, the group becomes a classic one.
pub(crate) fn fence(
    slot: &mut CoordinatedGroup,
    id: &GroupId,
    env: &mut GroupEnvironment<'_>,
    members: &BTreeSet<Arc<str>>,
) {
    let CoordinatedGroup::Consumer(group) = slot else {
        return;
    };
    if members.is_empty() {
        return;
    }
    if downgrade::is_due(group, members, env.settings) {
        downgrade::carry_out(slot, id, env, members);
    } else {
        ConsumerGroupUpdate { id, group, env }.remove(members);
    }
}

impl ConsumerGroupUpdate<'_, '_> {
    /// A static member goes and will be back: it keeps its partitions until its session ends.
    fn leave_for_now(&mut self, id: &Arc<str>) {
        let Some(member) = self.group.members.get(id) else {
            return;
        };
        let value = member.current.left_for_now().to_record();
        self.write(ConsumerGroupPart::Current(Arc::clone(id), Some(value)));
        self.disarm(id, GroupTimerKind::Rebalance);
    }
}
