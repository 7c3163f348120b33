//! One share group (KIP-932): members heartbeat, and the coordinator assigns partitions that several of them may share.
//!
//! ```text
//!  subscribed partitions ─▶ initializing ─▶ share coordinator ─▶ initialized ─▶ target assignment ─▶ member
//! ```
//!
//! Nothing is revoked, so a member reaches its target with its next heartbeat. As in Kafka, heartbeats also drive the
//! group epoch and the target, and a group without members does no work.
//!
//! Invariants:
//!
//! - member epoch ≤ target epoch ≤ group epoch, and none of them decreases while the group exists.
//! - A partition is assigned only after its state has been initialized.
//! - The log names every partition that may have state: see [`operation`].

mod admin;
mod assignor;
mod config;
mod describe;
mod heartbeat;
mod operation;
mod state;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use types::ErrorCode;

pub(crate) use self::admin::{alter_offsets, delete_group, delete_offsets};
pub(crate) use self::describe::describe_missing;
pub(crate) use self::heartbeat::heartbeat;
pub(crate) use self::operation::{ShareStateCounters, on_completed};
pub(crate) use self::state::ShareGroup;
use crate::consumer::ChangedTopics;
use crate::consumer::error::ConsumerGroupError;
use crate::env::GroupEnvironment;
use crate::group::CoordinatedGroup;
use crate::offsets::OffsetMetadataManager;
use crate::record::{GroupId, GroupRecord, ShareGroupPart};
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// A share group during one decision.
struct ShareGroupUpdate<'a, 'e> {
    id: &'a GroupId,
    group: &'a mut ShareGroup,
    env: &'a mut GroupEnvironment<'e>,
}

impl ShareGroupUpdate<'_, '_> {
    /// Applies the record, and adds it to the step's batch.
    fn write(&mut self, part: ShareGroupPart) {
        self.group.apply(&part);
        let group = Arc::clone(self.id);
        (self.env.out).record(GroupRecord::ShareGroup { group, part });
    }
}

/// The share group in the slot.
fn find<'a>(
    slot: &'a mut CoordinatedGroup,
    id: &str,
) -> Result<&'a mut ShareGroup, ConsumerGroupError> {
    match slot {
        CoordinatedGroup::Share(group) => Ok(group),
        other => Err(not_found(other, id)),
    }
}

/// Creates the group unless the id is in use. Committed offsets count as a classic group, as in Kafka. The caller must
/// write the group's epoch if this returns true.
fn create(
    slot: &mut CoordinatedGroup,
    offsets: &OffsetMetadataManager,
    id: &GroupId,
) -> Result<bool, ConsumerGroupError> {
    if !matches!(slot, CoordinatedGroup::Absent) {
        return Ok(false);
    }
    if offsets.has_any(id) {
        return Err(wrong_type(id));
    }
    *slot = CoordinatedGroup::Share(ShareGroup::default());
    Ok(true)
}

fn not_found(slot: &CoordinatedGroup, id: &str) -> ConsumerGroupError {
    match slot {
        CoordinatedGroup::Absent => ConsumerGroupError::no_group(id),
        _ => wrong_type(id),
    }
}

fn wrong_type(id: &str) -> ConsumerGroupError {
    let message = format!("Group {id} is not a share group.");
    ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message)
}

/// The error while another operation on the group's state is running. Clients retry it.
fn busy() -> ConsumerGroupError {
    let message = "The state of the share group is being initialized, reset or deleted.";
    ConsumerGroupError::new(ErrorCode::CoordinatorLoadInProgress, message)
}

/// A timer of the group has fired.
pub(crate) fn on_time(
    group: &mut ShareGroup,
    key: &GroupTimerKey,
    env: &mut GroupEnvironment<'_>,
    counters: &mut ShareStateCounters,
) {
    let id = &key.group;
    let mut update = ShareGroupUpdate { id, group, env };
    match key.kind {
        GroupTimerKind::Session if update.group.members.contains_key(&key.member) => {
            update.remove_member(&key.member);
        }
        GroupTimerKind::ShareState => {
            if update.group.partitions.is_in_transition() {
                update.resume_operations(counters);
            }
            if update.group.is_unverified {
                update.verify(counters);
            }
        }
        _ => {}
    }
}

/// Topics have changed. The next heartbeat of a group that subscribes to one of them acts on it.
pub(crate) fn on_topics(slot: &mut CoordinatedGroup, changed: &ChangedTopics<'_>) {
    if let CoordinatedGroup::Share(group) = slot
        && group.is_up_to_date
    {
        let mut subscribed = group.members.values().flat_map(|member| &member.topics);
        group.is_up_to_date = !subscribed.any(|name| changed.names.contains(&**name));
    }
}

/// Applies a record during a load. Compaction may leave the parts of a group in any order.
pub(crate) fn replay(slot: &mut CoordinatedGroup, part: &ShareGroupPart) {
    match (&mut *slot, part) {
        (CoordinatedGroup::Share(_), ShareGroupPart::Metadata(None)) => {
            *slot = CoordinatedGroup::Absent;
        }
        (CoordinatedGroup::Share(group), _) => group.apply(part),
        _ if part.is_tombstone() => {}
        _ => {
            let mut group = ShareGroup::default();
            group.apply(part);
            *slot = CoordinatedGroup::Share(group);
        }
    }
}

impl ShareGroup {
    /// Gives every member a full session timeout, resumes the previous coordinator's operations, and verifies the state.
    pub(crate) fn on_loaded(&mut self, id: &GroupId, env: &mut GroupEnvironment<'_>) {
        for member in self.members.keys() {
            heartbeat::restart_session(id, member, env);
        }
        self.is_unverified = !self.partitions.initialized.is_empty();
        if self.has_due_operation() {
            env.timers.arm(operation::timer(id), env.now.monotonic);
        }
        self.verified_at = env.now.monotonic;
    }
}
