//! `StreamsGroupHeartbeat`: a member joins, carries on, or leaves.
//!
//! Every refusal comes before the first record is written.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use protocol::messages::streams_group_heartbeat::{
    Status, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, TaskIds, TaskOffset,
};
use types::ErrorCode;

use super::configure::{ConfiguredTopology, StatusCode};
use super::endpoints::EndpointTable;
use super::state::{StreamsGroup, StreamsGroupMember};
use super::tasks::{self, ClaimedTasks, TaskOffsets};
use super::topology::StreamsTopology;
use super::update::StreamsGroupUpdate;
use super::{config, request as fields};
use crate::consumer::error::ConsumerGroupError;
use crate::consumer::member::{ConsumerMemberState, LEFT_FOR_NOW, own, word};
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::record::GroupRecord;
use crate::record::StreamsGroupPart;
use crate::request::StreamsHeartbeatResult;

/// The heartbeat interval of a member that waits for a target, or for tasks that others have yet to revoke.
const UNSETTLED_INTERVAL: Duration = Duration::from_secs(1);

impl StreamsHeartbeatResult {
    /// Adds to the status that reports [`Self::missing_topics`] why they are not created.
    pub fn explain_missing_topics(&mut self, reason: &str) {
        for status in self.response.status.iter_mut().flatten() {
            if status.status_code == StatusCode::MissingInternalTopics as i8 {
                status.status_detail = format!("{}; {reason}", status.status_detail).into();
            }
        }
    }
}

pub(super) fn decide(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    request: &StreamsGroupHeartbeatRequest,
) -> Result<StreamsHeartbeatResult, ConsumerGroupError> {
    fields::check(request)?;
    let id = call.id;
    let topology = request
        .topology
        .as_ref()
        .map(StreamsTopology::from_request)
        .transpose()?;
    if let Some(topology) = &topology {
        admit_topology(slot, call, env, topology)?;
    }
    let CoordinatedGroup::Streams(group) = slot else {
        let message = match slot {
            CoordinatedGroup::Absent => format!("Streams group {id} not found."),
            CoordinatedGroup::Classic(classic) if !classic.is_empty() => format!(
                "Group {id} is not a streams group. It is a classic group that still has members. Stop them, and wait \
                 until their sessions have expired and the group is empty."
            ),
            _ => format!("Group {id} is not a streams group."),
        };
        return Err(ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message));
    };
    let mut update = StreamsGroupUpdate { id, group, env };
    match request.member_epoch {
        ..0 => update.leave(request),
        0.. => update.heartbeat(call, request),
    }
}

/// Creates the group for a joining member's topology, or checks that topology against the group's. Nothing refuses
/// the first member of a new group after this.
fn admit_topology(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    topology: &StreamsTopology,
) -> Result<(), ConsumerGroupError> {
    let id = call.id;
    match slot {
        CoordinatedGroup::Streams(group)
            if topology.epoch >= group.topology.epoch && *topology != *group.topology =>
        {
            return Err(ConsumerGroupError::invalid(
                "Topology updates are not supported yet.",
            ));
        }
        CoordinatedGroup::Absent => {}
        CoordinatedGroup::Classic(classic) if classic.is_empty() => {
            classic.dissolve(env);
            let group = Arc::clone(id);
            env.out
                .record(GroupRecord::ClassicGroup { group, value: None });
        }
        _ => return Ok(()),
    }
    let mut created = StreamsGroup::default();
    let group = &mut created;
    StreamsGroupUpdate { id, group, env }
        .write(StreamsGroupPart::Topology(Some(topology.to_record())));
    *slot = CoordinatedGroup::Streams(created);
    Ok(())
}

impl StreamsGroupUpdate<'_, '_> {
    fn leave(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
    ) -> Result<StreamsHeartbeatResult, ConsumerGroupError> {
        let (id, member) = self.find_member(request)?;
        let (id, current) = (Arc::clone(id), member.current.left_for_now());
        self.note_shutdown(&id, request);
        match request.member_epoch {
            LEFT_FOR_NOW => self.write_current(&id, &current),
            _ => self.remove(&id),
        }
        // Static members stay in the group, and must not be shut down again when they restart.
        let mut members = self.group.members.values();
        if members.all(|member| member.current.epoch == LEFT_FOR_NOW) {
            self.group.shutdown_requester = None;
        }
        let mut result = StreamsHeartbeatResult::default();
        result.response.member_id = word(&id);
        result.response.member_epoch = request.member_epoch;
        Ok(result)
    }

    fn heartbeat(
        &mut self,
        call: &GroupCall<'_>,
        request: &StreamsGroupHeartbeatRequest,
    ) -> Result<StreamsHeartbeatResult, ConsumerGroupError> {
        let is_joining = request.member_epoch == 0;
        let (group, image) = (&mut *self.group, self.env.image);
        let configure = || Arc::new(ConfiguredTopology::new(&group.topology, image));
        let configured = Arc::clone(group.configured.get_or_insert_with(configure));
        let known_id = if is_joining {
            self.check_join(request)?
        } else {
            let (id, member) = self.find_member(request)?;
            check_member(member, request, &configured)?;
            Some(Arc::clone(id))
        };

        if self.group.members.is_empty() {
            let delay = config::initial_rebalance_delay(self.id, self.env);
            self.group.delayed_until = self.env.now.monotonic + delay;
        }
        let id = own(&request.member_id);
        let have_members_changed = self.update_member(known_id, &id, call, request);
        self.note_task_offsets(&id, request);
        self.note_shutdown(&id, request);
        self.update_epoch(&configured, have_members_changed);
        let delay = self.assign(&configured);
        let has_new_tasks = self.reconcile(&id, ClaimedTasks::of(request));
        self.restart_session(&id);

        let with_tasks =
            self.sends_tasks(&id, request, is_joining || has_new_tasks, delay.is_some());
        let mut response = self.response(&id, &configured, delay, with_tasks);
        let endpoints = self.group.endpoints.take();
        let endpoints = endpoints.unwrap_or_else(|| EndpointTable::of(self.group, image));
        response.endpoint_information_epoch = endpoints.epoch;
        if endpoints.epoch != request.endpoint_information_epoch {
            response.partitions_by_user_endpoint = Some(endpoints.entries.clone());
        }
        self.group.endpoints = Some(endpoints);
        Ok(StreamsHeartbeatResult {
            response: Box::new(response),
            missing_topics: Arc::clone(&configured.missing_topics),
        })
    }

    /// The member that sent the request. If it names an instance id, it must be that id's current owner.
    fn find_member(
        &self,
        request: &StreamsGroupHeartbeatRequest,
    ) -> Result<(&Arc<str>, &StreamsGroupMember), ConsumerGroupError> {
        let member_id = &*request.member_id;
        let unknown = |message| ConsumerGroupError::new(ErrorCode::UnknownMemberId, message);
        let Some(instance_id) = &request.instance_id else {
            let member = self.group.members.get_key_value(member_id);
            return member.ok_or_else(|| {
                unknown(format!(
                    "Member {member_id} is not a member of group {}.",
                    self.id
                ))
            });
        };
        match self.group.static_member(instance_id, member_id) {
            Some((owner, member)) if **owner == *member_id => Ok((owner, member)),
            Some((owner, _)) => Err(ConsumerGroupError::instance_in_use(
                ErrorCode::FencedInstanceId,
                instance_id,
                owner,
            )),
            None => Err(unknown(format!("Instance id {instance_id} is unknown."))),
        }
    }

    /// Checks that the member may join. Returns the id under which the group knows it, if it does.
    fn check_join(
        &self,
        request: &StreamsGroupHeartbeatRequest,
    ) -> Result<Option<Arc<str>>, ConsumerGroupError> {
        let member_id = &*request.member_id;
        if let Some(instance_id) = &request.instance_id
            && let Some((owner, member)) = self.group.static_member(instance_id, member_id)
        {
            if **owner != *member_id && member.current.epoch != LEFT_FOR_NOW {
                return Err(ConsumerGroupError::instance_in_use(
                    ErrorCode::UnreleasedInstanceId,
                    instance_id,
                    owner,
                ));
            }
            return Ok(Some(Arc::clone(owner)));
        }
        let known = self.group.members.get_key_value(member_id);
        let max = self.env.settings.streams.max_size;
        if known.is_none() && self.group.members.len() >= max {
            let message =
                format!("The streams group has reached its maximum capacity of {max} members.");
            return Err(ConsumerGroupError::new(
                ErrorCode::GroupMaxSizeReached,
                message,
            ));
        }
        Ok(known.map(|(id, _)| Arc::clone(id)))
    }

    /// Writes the member's metadata if it has changed. Returns whether the change matters to the assignor, which is
    /// not the case for a static member that returns in the same process.
    fn update_member(
        &mut self,
        known_id: Option<Arc<str>>,
        id: &Arc<str>,
        call: &GroupCall<'_>,
        request: &StreamsGroupHeartbeatRequest,
    ) -> bool {
        let known =
            known_id.and_then(|known_id| Some((self.group.members.get(&known_id)?, known_id)));
        let before = known.as_ref().map(|(member, _)| member.metadata.clone());
        let after = fields::merge(before.unwrap_or_default(), request, call.caller);
        let Some((member, known_id)) = known else {
            self.write(StreamsGroupPart::Member(Arc::clone(id), Some(after)));
            return true;
        };
        let has_moved = member.metadata.process_id != after.process_id;
        if has_moved || known_id != *id {
            // Another member that had the joining member's id is replaced too, and its target needs a new owner.
            let replaces_two = known_id != *id && self.group.members.contains_key(id);
            self.take_over(&known_id, id, after);
            return has_moved || replaces_two;
        }
        if member.metadata != after {
            self.write(StreamsGroupPart::Member(Arc::clone(id), Some(after)));
        }
        false
    }

    /// Keeps the reported offsets of the topology's subtopologies.
    fn note_task_offsets(&mut self, id: &Arc<str>, request: &StreamsGroupHeartbeatRequest) {
        let Some(member) = self.group.members.get_mut(id) else {
            return;
        };
        let topology = &self.group.topology;
        let known = |offsets: &Vec<TaskOffset>| -> TaskOffsets {
            let ids: BTreeSet<&Arc<str>> = topology.readers.values().collect();
            let entry = |task: &TaskOffset| {
                let subtopology = ids.get(&own(&task.subtopology_id)).copied()?;
                Some(((Arc::clone(subtopology), task.partition), task.offset))
            };
            offsets.iter().filter_map(entry).collect()
        };
        if let Some(offsets) = &request.task_offsets {
            member.task_offsets = known(offsets);
        }
        if let Some(offsets) = &request.task_end_offsets {
            member.task_end_offsets = known(offsets);
        }
    }

    fn note_shutdown(&mut self, id: &Arc<str>, request: &StreamsGroupHeartbeatRequest) {
        if request.shutdown_application {
            self.group
                .shutdown_requester
                .get_or_insert_with(|| Arc::clone(id));
        }
    }

    /// Whether the response lists the member's tasks. A member that reports other tasks than its assigned ones may
    /// have lost a response, and would never ask for it. It gets the list again once no new target is pending.
    fn sends_tasks(
        &mut self,
        id: &Arc<str>,
        request: &StreamsGroupHeartbeatRequest,
        are_new: bool,
        is_delayed: bool,
    ) -> bool {
        let Some(member) = self.group.members.get_mut(id) else {
            return false;
        };
        if let Some(claimed) = ClaimedTasks::of(request) {
            let assigned = &member.current.assigned;
            member.lacks_assignment =
                !claimed.are_among(assigned) || claimed.iter().count() < assigned.iter().count();
        }
        let sends = are_new || (member.lacks_assignment && !is_delayed);
        member.lacks_assignment &= !sends;
        sends
    }

    /// The response without the endpoints.
    fn response(
        &self,
        id: &Arc<str>,
        configured: &ConfiguredTopology,
        delay: Option<&str>,
        with_tasks: bool,
    ) -> StreamsGroupHeartbeatResponse {
        let member = &self.group.members[id];
        let mut interval = config::heartbeat_interval(self.id, self.env);
        // Kafka Streams waits two intervals for missing source topics before it fails, so those are not shortened.
        let has_usable_topics = configured.is_ready() || !configured.missing_topics.is_empty();
        if has_usable_topics
            && (delay.is_some() || member.current.state == ConsumerMemberState::Unreleased)
        {
            interval = interval.min(UNSETTLED_INTERVAL);
        }
        let to_ms = |duration: Duration| i32::try_from(duration.as_millis()).unwrap_or(i32::MAX);
        let [active_tasks, standby_tasks, warmup_tasks] = if with_tasks {
            let assigned = tasks::without_epochs(&member.current.assigned);
            tasks::lists(&assigned, |subtopology_id, partitions| TaskIds {
                subtopology_id,
                partitions,
            })
            .map(Some)
        } else {
            [None, None, None]
        };
        StreamsGroupHeartbeatResponse {
            member_id: word(id),
            member_epoch: member.current.epoch,
            heartbeat_interval_ms: to_ms(interval),
            task_offset_interval_ms: to_ms(config::task_offset_interval(self.id, self.env)),
            acceptable_recovery_lag: config::acceptable_recovery_lag(self.id, self.env),
            status: Some(self.statuses(member, configured, delay)),
            active_tasks,
            standby_tasks,
            warmup_tasks,
            ..StreamsGroupHeartbeatResponse::default()
        }
    }

    fn statuses(
        &self,
        member: &StreamsGroupMember,
        configured: &ConfiguredTopology,
        delay: Option<&str>,
    ) -> Vec<Status> {
        let mut statuses = Vec::new();
        let (member_epoch, group_epoch) =
            (member.metadata.topology_epoch, self.group.topology.epoch);
        if member_epoch < group_epoch {
            statuses.push(StatusCode::StaleTopology.with(format!(
                "The member's topology epoch {member_epoch} is behind the group's topology epoch {group_epoch}."
            )));
        }
        statuses.extend(delay.map(|reason| StatusCode::AssignmentDelayed.with(reason)));
        statuses.extend(configured.status.clone());
        if let Some(requester) = &self.group.shutdown_requester {
            statuses.push(StatusCode::ShutdownApplication.with(format!(
                "Streams group member {requester} has requested the shutdown of the whole application."
            )));
        }
        statuses
    }
}

/// Checks the epoch, the process and the tasks in the heartbeat of a member that is not joining.
fn check_member(
    member: &StreamsGroupMember,
    request: &StreamsGroupHeartbeatRequest,
    configured: &ConfiguredTopology,
) -> Result<(), ConsumerGroupError> {
    let (current, claimed) = (&member.current, ClaimedTasks::of(request));
    let (received, known) = (request.member_epoch, current.epoch);
    if current.state == ConsumerMemberState::Unknown {
        return Err(ConsumerGroupError::fenced(
            "The member is in a state that is not known.",
        ));
    }
    let owns_no_more = || claimed.is_some_and(|it| it.are_among(&current.assigned));
    if !current.accepts_epoch(received, owns_no_more) {
        let relation = if received > known {
            "greater"
        } else {
            "smaller"
        };
        return Err(ConsumerGroupError::fenced(&format!(
            "The streams group member has a {relation} member epoch ({received}) than the one known by the group \
             coordinator ({known})."
        )));
    }
    if request
        .process_id
        .as_ref()
        .is_some_and(|id| *id != member.metadata.process_id)
    {
        return Err(ConsumerGroupError::invalid(
            "ProcessId can only change when (re-)joining.",
        ));
    }
    // A member may still hold a task that no longer exists, if a topic was recreated with fewer partitions.
    let mut claimed = claimed
        .filter(|_| configured.is_ready())
        .into_iter()
        .flat_map(ClaimedTasks::iter);
    let unknown = claimed.find(|(key, partition)| {
        let count = configured.tasks.get(&key.1).map_or(0, |tasks| tasks.count);
        !usize::try_from(*partition).is_ok_and(|partition| partition < count)
            && !current.assigned.contains(key.clone(), *partition)
            && !current.revoking.contains(key.clone(), *partition)
    });
    match unknown {
        Some(((_, subtopology), partition)) => Err(ConsumerGroupError::invalid(&format!(
            "Task {partition} of subtopology {subtopology:.255} does not exist in the topology."
        ))),
        None => Ok(()),
    }
}
