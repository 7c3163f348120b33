//! One streams group (KIP-1071): members send a topology, and the coordinator assigns its tasks.
//!
//! ```text
//!  topology + topics ──▶ configured topology ──▶ group epoch ──▶ target assignment ──▶ each member reconciles,
//!  (`topology`)          (`configure`)           (`update`)      (`assignor`)          as in a consumer group
//! ```
//!
//! Members learn of changes only through their heartbeats, so the group does all this work during a heartbeat. Its
//! only timers remove members that are silent or do not revoke their tasks.
//!
//! Invariants:
//!
//! - member epoch ≤ target epoch ≤ group epoch.
//! - An active task has one owner at most.
//! - A process holds a task at most once, in one role and one member, because its members share a state directory.
//! - No task is assigned until all topics of the topology exist with the right partition counts.

mod assignor;
mod config;
mod configure;
mod endpoints;
mod heartbeat;
mod query;
mod request;
mod state;
mod tasks;
mod topology;
mod update;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use protocol::messages::streams_group_heartbeat::StreamsGroupHeartbeatRequest;

use self::update::StreamsGroupUpdate;
use crate::consumer::ChangedTopics;
use crate::env::{CoordinatorResult, GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::record::{GroupId, GroupRecord, ReplayMode, StreamsGroupPart};
use crate::request::{GroupResponse, StreamsHeartbeatResult};
use crate::timers::GroupTimerKey;

pub(crate) use self::query::describe_missing;
pub(crate) use self::request::has_long_name;
pub(crate) use self::state::StreamsGroup;

/// Handles a `StreamsGroupHeartbeat`. A joining member creates the group, also in place of an empty classic group.
pub(crate) fn heartbeat(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &StreamsGroupHeartbeatRequest,
) {
    let result = heartbeat::decide(slot, call, env, request).unwrap_or_else(|error| {
        let mut result = StreamsHeartbeatResult::refused(error.code);
        result.response.error_message = Some(error.message.into());
        result
    });
    let response = GroupResponse::StreamsHeartbeat(result);
    env.out.answer(call.id, call.token, response);
}

/// Removes the member whose session timeout or rebalance timeout has expired.
pub(crate) fn on_time(
    slot: &mut CoordinatedGroup,
    key: &GroupTimerKey,
    env: &mut GroupEnvironment<'_>,
) {
    if let CoordinatedGroup::Streams(group) = slot
        && group.members.contains_key(&key.member)
    {
        let id = &key.group;
        StreamsGroupUpdate { id, group, env }.remove(&key.member);
    }
}

/// Has the next heartbeat configure the topology again if one of its topics has changed.
pub(crate) fn on_topics(slot: &mut CoordinatedGroup, changed: &ChangedTopics<'_>) {
    if let CoordinatedGroup::Streams(group) = slot
        && group.topology.requires_any(&changed.names)
    {
        group.configured = None;
    }
}

/// Applies a record. A live record has been applied by its decision already, and changes nothing.
pub(crate) fn replay(slot: &mut CoordinatedGroup, part: &StreamsGroupPart, mode: ReplayMode) {
    if mode == ReplayMode::Live && !matches!(part, StreamsGroupPart::Metadata(None)) {
        return;
    }
    match (&mut *slot, part) {
        (CoordinatedGroup::Streams(_), StreamsGroupPart::Metadata(None)) => {
            *slot = CoordinatedGroup::Absent;
        }
        (CoordinatedGroup::Streams(group), _) => group.apply(part),
        _ if part.is_tombstone() => {}
        _ => {
            let mut group = StreamsGroup::default();
            group.apply(part);
            *slot = CoordinatedGroup::Streams(group);
        }
    }
}

/// Deletes an empty streams group, so that a group of another type can take over its id and its offsets.
pub(crate) fn delete_if_empty(
    slot: &mut CoordinatedGroup,
    id: &GroupId,
    out: &mut CoordinatorResult,
) {
    if let CoordinatedGroup::Streams(group) = slot
        && group.members.is_empty()
    {
        group.delete(id, out);
        *slot = CoordinatedGroup::Absent;
    }
}

impl StreamsGroup {
    /// Gives every member its full timeouts after a load.
    pub(crate) fn on_loaded(&mut self, id: &GroupId, env: &mut GroupEnvironment<'_>) {
        let members: Vec<Arc<str>> = self.members.keys().cloned().collect();
        let group = self;
        let mut update = StreamsGroupUpdate { id, group, env };
        for member in &members {
            update.restart_session(member);
            update.restart_rebalance_timer(member);
        }
    }

    /// Writes the tombstones of the group.
    pub(crate) fn delete(&self, id: &GroupId, out: &mut CoordinatorResult) {
        let of_members = self
            .members
            .keys()
            .flat_map(StreamsGroupPart::member_tombstones);
        for part in of_members.chain([
            StreamsGroupPart::TargetMetadata(None),
            StreamsGroupPart::Metadata(None),
            StreamsGroupPart::Topology(None),
        ]) {
            let group = Arc::clone(id);
            out.record(GroupRecord::StreamsGroup { group, part });
        }
    }
}
