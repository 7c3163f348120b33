//! `ShareGroupHeartbeat`: a member joins, stays or leaves.
//!
//! ```text
//! validate ─▶ member metadata ─▶ group epoch ─▶ initialize new partitions ─▶ target ─▶ the member's assignment ─▶ response
//! ```
//!
//! Every error is returned before the first record is written.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use protocol::data::share_group_current_member_assignment::{
    self as current, ShareGroupCurrentMemberAssignmentValue,
};
use protocol::data::share_group_member_metadata::ShareGroupMemberMetadataValue;
use protocol::data::share_group_metadata::ShareGroupMetadataValue;
use protocol::data::share_group_target_assignment_member::{
    ShareGroupTargetAssignmentMemberValue, TopicPartition,
};
use protocol::data::share_group_target_assignment_metadata::ShareGroupTargetAssignmentMetadataValue;
use protocol::messages::share_group_heartbeat::{
    Assignment, ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, TopicPartitions,
};
use types::{ErrorCode, TopicId};

use super::assignor::{self, ShareMemberSpec};
use super::state::{ShareGroup, ShareGroupMember, assignment_of, filtered};
use super::{ShareGroupPart, ShareGroupUpdate, ShareStateCounters, busy, config, create, find};
use crate::assignor::PartitionAssignment;
use crate::consumer::error::ConsumerGroupError;
use crate::consumer::member::{LEFT, own, word};
use crate::env::{GroupCall, GroupCaller, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::offsets::OffsetMetadataManager;
use crate::record::GroupId;
use crate::request::GroupResponse;
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// The heartbeat interval of a member that has no partitions yet and is about to get some.
const FIRST_ASSIGNMENT_INTERVAL: Duration = Duration::from_millis(100);
/// The heartbeat interval of other members while a new target is pending.
const UNSETTLED_INTERVAL: Duration = Duration::from_secs(1);
/// How long a new target waits for partitions that are initializing, so that one rebalance covers them.
const INITIALIZATION_WAIT: Duration = Duration::from_secs(5);
/// The only member state that share groups have.
const STABLE: i8 = 0;

/// `ShareGroupHeartbeat`, whatever is in the slot.
pub(crate) fn heartbeat(
    slot: &mut CoordinatedGroup,
    offsets: &OffsetMetadataManager,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    counters: &mut ShareStateCounters,
    request: &ShareGroupHeartbeatRequest,
) {
    let response = decide(slot, offsets, call, env, counters, request);
    let response = response.unwrap_or_else(|error| ShareGroupHeartbeatResponse {
        error_code: error.code.to_wire(),
        error_message: Some(error.message.into()),
        ..ShareGroupHeartbeatResponse::default()
    });
    (env.out).answer(call.id, call.token, GroupResponse::ShareHeartbeat(response));
}

fn decide(
    slot: &mut CoordinatedGroup,
    offsets: &OffsetMetadataManager,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    counters: &mut ShareStateCounters,
    request: &ShareGroupHeartbeatRequest,
) -> Result<ShareGroupHeartbeatResponse, ConsumerGroupError> {
    validate(request)?;
    // A new group admits its first member, whose subscription raises the epoch.
    if request.member_epoch == 0 {
        create(slot, offsets, call.id)?;
    }
    let (id, group) = (call.id, find(slot, call.id)?);
    let member_id = admit(group, request, env.settings.share.max_size)?;
    let mut update = ShareGroupUpdate { id, group, env };
    if request.member_epoch == LEFT {
        update.remove_member(&member_id);
        return Ok(ShareGroupHeartbeatResponse {
            member_id: Some(word(&member_id)),
            member_epoch: LEFT,
            ..ShareGroupHeartbeatResponse::default()
        });
    }
    // A member with its previous epoch has missed a response, which may have had an assignment.
    let known = update.group.members.get(&member_id);
    let has_missed_response = known.is_some_and(|member| member.epoch != request.member_epoch);
    let has_new_subscription = update.write_member(&member_id, request, call.caller);
    if !update.group.is_up_to_date {
        update.raise_epoch(has_new_subscription);
        update.initialize_subscribed(counters);
        update.group.is_up_to_date = true;
    }
    update.verify_when_due(counters);
    if update.is_target_due() {
        update.write_target();
    }
    let is_reassigned = update.reconcile(&member_id);
    restart_session(id, &member_id, update.env);

    let member = update.group.members.get(&member_id);
    let member = member.ok_or_else(|| ConsumerGroupError::unknown_member(&member_id))?;
    let needs_assignment =
        is_reassigned || request.subscribed_topic_names.is_some() || has_missed_response;
    let topics = member
        .assigned
        .topics()
        .map(|(id, partitions)| TopicPartitions {
            topic_id: id.0,
            partitions: partitions.to_vec(),
        });
    let interval = update.heartbeat_interval(member);
    Ok(ShareGroupHeartbeatResponse {
        member_id: Some(word(&member_id)),
        member_epoch: member.epoch,
        heartbeat_interval_ms: i32::try_from(interval.as_millis()).unwrap_or(i32::MAX),
        assignment: needs_assignment.then(|| Assignment {
            topic_partitions: topics.collect(),
        }),
        ..ShareGroupHeartbeatResponse::default()
    })
}

fn validate(request: &ShareGroupHeartbeatRequest) -> Result<(), ConsumerGroupError> {
    let topics = request.subscribed_topic_names.as_ref();
    let message = if request.member_id.trim().is_empty() {
        "MemberId can't be empty."
    } else if request.group_id.trim().is_empty() {
        "GroupId can't be empty."
    } else if (request.rack_id.as_ref()).is_some_and(|rack| rack.trim().is_empty()) {
        "RackId can't be empty."
    } else if request.member_epoch == 0 && topics.is_none_or(Vec::is_empty) {
        "SubscribedTopicNames must be set in first request."
    } else if request.member_epoch < LEFT {
        "MemberEpoch is invalid."
    } else {
        return Ok(());
    };
    Err(ConsumerGroupError::invalid(message))
}

/// Checks that the sender is a member or may become one, and returns its id.
fn admit(
    group: &ShareGroup,
    request: &ShareGroupHeartbeatRequest,
    max_size: usize,
) -> Result<Arc<str>, ConsumerGroupError> {
    let epoch = request.member_epoch;
    match group.members.get_key_value(&*request.member_id) {
        Some((id, member)) if [0, LEFT, member.epoch, member.previous_epoch].contains(&epoch) => {
            Ok(Arc::clone(id))
        }
        Some((_, member)) => Err(ConsumerGroupError::fenced(&format!(
            "The member's epoch is {}, not {epoch}.",
            member.epoch
        ))),
        None if epoch != 0 => Err(ConsumerGroupError::unknown_member(&request.member_id)),
        // A reset or a deletion needs the group to stay empty.
        None if group.has_waiting_request() => Err(busy()),
        None if group.members.len() >= max_size.max(1) => Err(ConsumerGroupError::new(
            ErrorCode::GroupMaxSizeReached,
            format!("The share group has reached its maximum capacity of {max_size} members."),
        )),
        None => Ok(own(&request.member_id)),
    }
}

pub(super) fn restart_session(id: &GroupId, member: &Arc<str>, env: &mut GroupEnvironment<'_>) {
    let deadline = env.now.monotonic + config::session_timeout(id, env);
    let key = GroupTimerKey::member(id, member, GroupTimerKind::Session);
    env.timers.arm(key, deadline);
}

impl ShareGroupUpdate<'_, '_> {
    /// Writes the member's metadata if it has changed. Returns whether its subscription has.
    fn write_member(
        &mut self,
        id: &Arc<str>,
        request: &ShareGroupHeartbeatRequest,
        caller: &GroupCaller,
    ) -> bool {
        let known = self.group.members.get(id);
        let names = request.subscribed_topic_names.as_ref();
        let new_topics = names
            .map(|names| names.iter().map(own).collect::<BTreeSet<_>>())
            .filter(|topics| known.is_none_or(|member| member.topics != *topics));
        let is_unchanged = known.is_some_and(|member| {
            *member.client_id == *caller.client_id
                && *member.client_host == *caller.client_host
                && (request.rack_id.as_deref())
                    .is_none_or(|rack| member.rack_id.as_deref() == Some(rack))
        });
        if is_unchanged && new_topics.is_none() {
            return false;
        }
        let topics = new_topics.as_ref().or(known.map(|member| &member.topics));
        let value = ShareGroupMemberMetadataValue {
            rack_id: (request.rack_id.clone()).or_else(|| known?.rack_id.as_ref().map(word)),
            client_id: caller.client_id.clone(),
            client_host: caller.client_host.clone(),
            subscribed_topic_names: topics.into_iter().flatten().map(word).collect(),
        };
        self.write(ShareGroupPart::Member(Arc::clone(id), Some(value)));
        new_topics.is_some()
    }

    pub(super) fn remove_member(&mut self, id: &Arc<str>) {
        self.write(ShareGroupPart::Current(Arc::clone(id), None));
        self.write(ShareGroupPart::Target(Arc::clone(id), None));
        self.write(ShareGroupPart::Member(Arc::clone(id), None));
        let session = GroupTimerKey::member(self.id, id, GroupTimerKind::Session);
        self.env.timers.disarm(&session);
        self.raise_epoch(true);
    }

    /// Raises the group epoch if subscriptions or topics have changed, or if the current target does not cover exactly
    /// the assignable partitions.
    fn raise_epoch(&mut self, has_new_subscription: bool) {
        let group = &mut *self.group;
        let names = group.members.values().flat_map(|member| &member.topics);
        let metadata_hash = group.topic_cache.hash_of(&names.collect(), self.env.image);
        let group = &*self.group;
        let is_target_stale = || {
            let targets = group
                .members
                .values()
                .flat_map(|member| member.target.partitions());
            group.target_epoch >= group.epoch && assignment_of(targets) != self.assignable()
        };
        if has_new_subscription || metadata_hash != group.metadata_hash || is_target_stale() {
            let epoch = group.epoch.saturating_add(1);
            let value = ShareGroupMetadataValue {
                epoch,
                metadata_hash,
            };
            self.write(ShareGroupPart::Metadata(Some(value)));
        }
    }

    /// The existing topics to which the member subscribes.
    fn topics_of(&self, member: &ShareGroupMember) -> impl Iterator<Item = TopicId> {
        (member.topics.iter()).filter_map(|name| Some(self.env.image.topic(name)?.id()))
    }

    /// The existing topics to which any member subscribes.
    pub(super) fn subscribed_topics(&self) -> BTreeSet<TopicId> {
        let members = self.group.members.values();
        members.flat_map(|member| self.topics_of(member)).collect()
    }

    /// The initialized partitions of the subscribed topics.
    pub(super) fn assignable(&self) -> PartitionAssignment {
        let subscribed = self.subscribed_topics();
        filtered(&self.group.partitions.initialized, |id, index| {
            let topic = self.env.image.topic_by_id(id);
            subscribed.contains(&id) && topic.is_some_and(|topic| topic.partition(index).is_some())
        })
    }

    fn waits_for_initialization(&self) -> bool {
        !self.group.partitions.initializing.is_empty()
            && self.env.now.monotonic < self.group.initializing_since + INITIALIZATION_WAIT
    }

    fn is_target_due(&self) -> bool {
        let group = &*self.group;
        if group.target_epoch >= group.epoch {
            return false;
        }
        let interval = config::assignment_interval(self.id, self.env);
        if interval.is_zero() || group.target_timestamp == 0 {
            return true;
        }
        // The age is negative if the clock was set back.
        let age = u128::try_from(self.env.now.wall_ms.saturating_sub(group.target_timestamp));
        // The interval protects running members from frequent changes, and an empty target has none.
        let is_idle = || {
            group
                .members
                .values()
                .all(|member| member.target.is_empty())
        };
        !self.waits_for_initialization()
            && (age.ok().is_none_or(|age| age >= interval.as_millis()) || is_idle())
    }

    fn write_target(&mut self) {
        let assignable = self.assignable();
        let members = self.group.members.values().map(|member| ShareMemberSpec {
            topics: (self.topics_of(member))
                .filter(|id| !assignable.of(*id).is_empty())
                .collect(),
            previous: &member.target,
        });
        let targets = assignor::assign(&members.collect::<Vec<_>>(), &assignable);
        let changed: Vec<_> = (self.group.members.iter().zip(targets))
            .filter(|((_, member), target)| member.target != *target)
            .map(|((id, _), target)| (Arc::clone(id), target))
            .collect();
        for (id, target) in changed {
            let topics = target.topics().map(|(id, partitions)| TopicPartition {
                topic_id: id.0,
                partitions: partitions.to_vec(),
            });
            let value = ShareGroupTargetAssignmentMemberValue {
                topic_partitions: topics.collect(),
            };
            self.write(ShareGroupPart::Target(id, Some(value)));
        }
        let value = ShareGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.group.epoch,
            assignment_timestamp: self.env.now.wall_ms,
        };
        self.write(ShareGroupPart::TargetMetadata(Some(value)));
    }

    /// Moves the member to its target, without the topics that it has lost since. Returns whether its partitions changed.
    fn reconcile(&mut self, id: &Arc<str>) -> bool {
        let group = &*self.group;
        let Some(member) = group.members.get(id) else {
            return false;
        };
        let is_new_epoch = member.epoch != group.target_epoch;
        if !is_new_epoch && group.target_epoch >= group.epoch {
            return false;
        }
        let subscribed: BTreeSet<TopicId> = self.topics_of(member).collect();
        let assigned = filtered(&member.target, |topic, _| subscribed.contains(&topic));
        let is_reassigned = assigned != member.assigned;
        if is_new_epoch || is_reassigned {
            let topics = assigned
                .topics()
                .map(|(id, partitions)| current::TopicPartitions {
                    topic_id: id.0,
                    partitions: partitions.to_vec(),
                });
            let value = ShareGroupCurrentMemberAssignmentValue {
                member_epoch: group.target_epoch,
                previous_member_epoch: if is_new_epoch {
                    member.epoch
                } else {
                    member.previous_epoch
                },
                state: STABLE,
                assigned_partitions: topics.collect(),
            };
            self.write(ShareGroupPart::Current(Arc::clone(id), Some(value)));
        }
        is_reassigned
    }

    /// Kafka always returns the configured interval, so its new members are idle for that long.
    fn heartbeat_interval(&self, member: &ShareGroupMember) -> Duration {
        let interval = config::heartbeat_interval(self.id, self.env);
        let is_imminent =
            self.group.target_epoch < self.group.epoch || self.waits_for_initialization();
        if is_imminent && member.assigned.is_empty() {
            interval.min(FIRST_ASSIGNMENT_INTERVAL)
        } else if is_imminent || self.group.partitions.is_in_transition() {
            interval.min(UNSETTLED_INTERVAL)
        } else {
            interval
        }
    }
}
