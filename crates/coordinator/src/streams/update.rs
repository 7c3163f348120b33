//! The changes to a streams group. Each writes its records and applies them at once.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use protocol::Message;
use protocol::data::streams_group_member_metadata::StreamsGroupMemberMetadataValue;
use protocol::data::streams_group_metadata::StreamsGroupMetadataValue;
use protocol::data::streams_group_target_assignment_metadata::StreamsGroupTargetAssignmentMetadataValue;

use super::configure::ConfiguredTopology;
use super::state::StreamsGroup;
use super::tasks::{self, ClaimedTasks, TaskKey, TaskRole};
use super::{assignor, config};
use crate::consumer::member::{ConsumerMemberState, CurrentAssignment, millis};
use crate::consumer::owned_partitions::OwnedPartitions;
use crate::consumer::reconcile::ReconciliationInput;
use crate::consumer::remaining_interval;
use crate::env::GroupEnvironment;
use crate::handover::RECORD_OVERHEAD_BYTES;
use crate::record::StreamsGroupPart;
use crate::record::{GroupId, GroupRecord};
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// The validated topology epoch of a group that is not ready.
const NOT_VALIDATED: i32 = -1;

/// A streams group that is being changed, with the environment that collects its records.
pub(super) struct StreamsGroupUpdate<'a, 'e> {
    pub(super) id: &'a GroupId,
    pub(super) group: &'a mut StreamsGroup,
    pub(super) env: &'a mut GroupEnvironment<'e>,
}

impl StreamsGroupUpdate<'_, '_> {
    /// Writes a record. A failed append drops the whole shard, so the group may apply it at once.
    pub(super) fn write(&mut self, part: StreamsGroupPart) {
        self.group.apply(&part);
        let group = Arc::clone(self.id);
        self.env
            .out
            .record(GroupRecord::StreamsGroup { group, part });
    }

    pub(super) fn write_current(
        &mut self,
        member_id: &Arc<str>,
        current: &CurrentAssignment<TaskKey>,
    ) {
        let value = tasks::current_to_record(current);
        self.write(StreamsGroupPart::Current(
            Arc::clone(member_id),
            Some(value),
        ));
        self.restart_rebalance_timer(member_id);
    }

    /// Raises the group epoch if the members, the topics or the number of standby replicas have changed.
    pub(super) fn update_epoch(
        &mut self,
        configured: &ConfiguredTopology,
        have_members_changed: bool,
    ) {
        let metadata = StreamsGroupMetadataValue {
            metadata_hash: configured.metadata_hash,
            validated_topology_epoch: match configured.is_ready() {
                true => self.group.topology.epoch,
                false => NOT_VALIDATED,
            },
            ..self.group.metadata.clone()
        };
        if have_members_changed
            || metadata != self.group.metadata
            || self.has_wrong_standby_count(configured)
        {
            self.raise_epoch(metadata);
        }
    }

    fn raise_epoch(&mut self, mut metadata: StreamsGroupMetadataValue) {
        metadata.epoch = metadata.epoch.saturating_add(1);
        self.write(StreamsGroupPart::Metadata(Some(metadata)));
    }

    /// Whether the target was computed for another number of standby replicas. Counting its standby tasks also detects
    /// a change of the config that happened before the group was loaded.
    fn has_wrong_standby_count(&mut self, configured: &ConfiguredTopology) -> bool {
        let replicas = config::standby_replicas(self.id, self.env);
        let group = &mut *self.group;
        if group.standby_replicas.replace(replicas) == Some(replicas)
            || group.target_epoch < group.metadata.epoch
        {
            return false;
        }
        let members = group.members.values();
        let processes: BTreeSet<&str> = members
            .clone()
            .map(|member| &*member.metadata.process_id)
            .collect();
        let targets = members.flat_map(|member| &member.target);
        let count = targets
            .filter(|((role, _), _)| *role == TaskRole::Standby)
            .count();
        count != assignor::standby_count(&configured.tasks, replicas, processes.len())
    }

    /// Computes a new target if the group needs one. Returns the reason if that has to wait.
    pub(super) fn assign(&mut self, configured: &ConfiguredTopology) -> Option<&'static str> {
        if self.group.target_epoch >= self.group.metadata.epoch {
            return None;
        }
        let now = self.env.now;
        if now.monotonic < self.group.delayed_until {
            return Some("Assignment delayed due to the configured initial rebalance delay.");
        }
        let interval = config::assignment_interval(self.id, self.env);
        if !remaining_interval(interval, self.group.target_computed_ms, now.wall_ms).is_zero() {
            return Some("Assignment delayed due to the configured assignment interval.");
        }
        let replicas = config::standby_replicas(self.id, self.env);
        self.group.standby_replicas = Some(replicas);
        let members = &self.group.members;
        let changed: Vec<_> = assignor::assign(members, &configured.tasks, replicas)
            .into_iter()
            .filter(|(id, target)| (members.get(id)).is_some_and(|member| member.target != *target))
            .map(|(id, target)| (id, tasks::target_to_record(&target)))
            .collect();
        let sizes = (changed.iter()).map(|(id, value)| {
            self.id.len() + id.len() + value.encoded_len() + RECORD_OVERHEAD_BYTES
        });
        // The same batch also holds the member's current assignment.
        if sizes.sum::<usize>() > self.env.settings.batch_bytes_max / 2 {
            return Some("The assignment is too large for one batch of __consumer_offsets.");
        }
        for (id, value) in changed {
            self.write(StreamsGroupPart::Target(id, Some(value)));
        }
        self.write_target_epoch(now.wall_ms);
        None
    }

    fn write_target_epoch(&mut self, assignment_timestamp: i64) {
        let value = StreamsGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.group.metadata.epoch,
            assignment_timestamp,
        };
        self.write(StreamsGroupPart::TargetMetadata(Some(value)));
    }

    /// Moves a member one step towards its target. Returns whether its assigned tasks have changed.
    pub(super) fn reconcile(
        &mut self,
        member_id: &Arc<str>,
        claimed: Option<ClaimedTasks<'_>>,
    ) -> bool {
        let group = &*self.group;
        let member = group.members.get(member_id);
        let Some(member) = member.filter(|it| !it.current.is_reconciled_to(group.target_epoch))
        else {
            return false;
        };
        let next = ReconciliationInput {
            target_epoch: group.target_epoch,
            target: &member.target,
            claimed,
            has_new_subscription: false,
            is_subscribed: &|_| true,
            is_held: &|key, partition| group.is_blocked(member_id, key, partition),
        }
        .take(&member.current);
        if next == member.current {
            return false;
        }
        let has_changed = next.assigned != member.current.assigned;
        self.write_current(member_id, &next);
        has_changed
    }

    /// Lets a joining member take over the target and the tasks of `former_id`, which is a static member that has left
    /// or the member itself in another process. It does not get tasks that its new process holds already.
    pub(super) fn take_over(
        &mut self,
        former_id: &Arc<str>,
        id: &Arc<str>,
        metadata: StreamsGroupMemberMetadataValue,
    ) {
        let Some(former) = self.group.members.get(former_id) else {
            return;
        };
        let target = tasks::target_to_record(&former.target);
        let assigned = former.current.assigned.clone();
        self.write_tombstones(former_id);
        self.write(StreamsGroupPart::Member(Arc::clone(id), Some(metadata)));
        self.write(StreamsGroupPart::Target(Arc::clone(id), Some(target)));
        let is_free =
            |(key, partition, _): &(TaskKey, _, _)| !self.group.is_blocked(id, key, *partition);
        let assigned: OwnedPartitions<TaskKey> = assigned.iter().filter(is_free).collect();
        self.write_current(
            id,
            &CurrentAssignment {
                assigned,
                ..CurrentAssignment::default()
            },
        );
    }

    /// Removes a member for good.
    pub(super) fn remove(&mut self, member_id: &Arc<str>) {
        self.write_tombstones(member_id);
        self.raise_epoch(self.group.metadata.clone());
        if self.group.members.is_empty() {
            self.group.shutdown_requester = None;
            self.group.configured = None;
            self.write_target_epoch(0);
        }
    }

    fn write_tombstones(&mut self, member_id: &Arc<str>) {
        for part in StreamsGroupPart::member_tombstones(member_id) {
            self.write(part);
        }
        self.set_timer(member_id, GroupTimerKind::Session, None);
        self.set_timer(member_id, GroupTimerKind::Rebalance, None);
    }

    pub(super) fn restart_session(&mut self, member_id: &Arc<str>) {
        let timeout = config::session_timeout(self.id, self.env);
        self.set_timer(member_id, GroupTimerKind::Session, Some(timeout));
    }

    /// Starts the rebalance timeout if the member has tasks to revoke, and cancels it otherwise.
    pub(super) fn restart_rebalance_timer(&mut self, member_id: &Arc<str>) {
        let member = self.group.members.get(member_id);
        let timeout = member
            .filter(|it| {
                it.current.state == ConsumerMemberState::Unrevoked
                    && !it.current.revoking.is_empty()
            })
            .map(|it| millis(it.metadata.rebalance_timeout_ms));
        self.set_timer(member_id, GroupTimerKind::Rebalance, timeout);
    }

    fn set_timer(&mut self, member_id: &Arc<str>, kind: GroupTimerKind, timeout: Option<Duration>) {
        let key = GroupTimerKey::member(self.id, member_id, kind);
        match timeout {
            Some(timeout) => self.env.timers.arm(key, self.env.now.monotonic + timeout),
            None => self.env.timers.disarm(&key),
        }
    }
}
