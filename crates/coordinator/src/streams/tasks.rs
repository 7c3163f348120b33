//! Sets of tasks, and their forms in records and heartbeats. A task is a partition of a subtopology.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Str;
use protocol::data::streams_group_current_member_assignment::{
    self as current_record, StreamsGroupCurrentMemberAssignmentValue,
};
use protocol::data::streams_group_target_assignment_member::{
    self as target_record, StreamsGroupTargetAssignmentMemberValue,
};
use protocol::messages::streams_group_heartbeat::{StreamsGroupHeartbeatRequest, TaskIds};
use types::PartitionIndex;

use crate::consumer::member::{ConsumerMemberState, CurrentAssignment, own, word};
use crate::consumer::owned_partitions::OwnedPartitions;
use crate::consumer::reconcile::ClaimedPartitions;

/// What a member does with a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TaskRole {
    Active,
    Standby,
    /// Never assigned here, but the protocol and the records have it.
    Warmup,
}

const ROLES: [TaskRole; 3] = [TaskRole::Active, TaskRole::Standby, TaskRole::Warmup];

/// A role and a subtopology id. In the reconciliation, this takes the place of a consumer group's topic.
pub(super) type TaskKey = (TaskRole, Arc<str>);

/// A member's target assignment.
pub(super) type TaskSet = BTreeSet<(TaskKey, PartitionIndex)>;

/// Changelog offsets by subtopology id and partition.
pub(super) type TaskOffsets = BTreeMap<(Arc<str>, PartitionIndex), i64>;

/// Lists the active, standby and warm-up tasks. `entry` makes an entry of a subtopology id and its partitions.
pub(super) fn lists<T>(
    tasks: &TaskSet,
    entry: impl Fn(Str, Vec<PartitionIndex>) -> T,
) -> [Vec<T>; 3] {
    let mut grouped: BTreeMap<&TaskKey, Vec<PartitionIndex>> = BTreeMap::new();
    for (key, partition) in tasks {
        grouped.entry(key).or_default().push(*partition);
    }
    let mut lists = ROLES.map(|_| Vec::new());
    for ((role, subtopology), partitions) in grouped {
        lists[*role as usize].push(entry(word(subtopology), partitions));
    }
    lists
}

/// The tasks without their assignment epochs.
pub(super) fn without_epochs(tasks: &OwnedPartitions<TaskKey>) -> TaskSet {
    let tasks = tasks.iter();
    tasks.map(|(key, partition, _)| (key, partition)).collect()
}

pub(super) fn target_to_record(target: &TaskSet) -> StreamsGroupTargetAssignmentMemberValue {
    let [active_tasks, standby_tasks, warmup_tasks] =
        lists(target, |subtopology_id, partitions| {
            target_record::TaskIds {
                subtopology_id,
                partitions,
            }
        });
    StreamsGroupTargetAssignmentMemberValue {
        active_tasks,
        standby_tasks,
        warmup_tasks,
    }
}

pub(super) fn target_from_record(value: &StreamsGroupTargetAssignmentMemberValue) -> TaskSet {
    let lists = [
        &value.active_tasks,
        &value.standby_tasks,
        &value.warmup_tasks,
    ];
    let mut target = TaskSet::new();
    for (role, list) in ROLES.into_iter().zip(lists) {
        for entry in list {
            let key = (role, own(&entry.subtopology_id));
            target.extend(
                entry
                    .partitions
                    .iter()
                    .map(|partition| (key.clone(), *partition)),
            );
        }
    }
    target
}

/// The numbers of the member states, which differ from those of consumer groups.
const STATES: [(ConsumerMemberState, i8); 3] = [
    (ConsumerMemberState::Stable, 1),
    (ConsumerMemberState::Unrevoked, 2),
    (ConsumerMemberState::Unreleased, 3),
];

pub(super) fn current_to_record(
    current: &CurrentAssignment<TaskKey>,
) -> StreamsGroupCurrentMemberAssignmentValue {
    let lists = |tasks: &OwnedPartitions<TaskKey>| {
        let mut lists = ROLES.map(|_| Vec::new());
        for (key, partitions) in tasks.topics() {
            let since = |partition: &PartitionIndex| tasks.since(key.clone(), *partition);
            let epochs = || partitions.iter().filter_map(since).collect();
            lists[key.0 as usize].push(current_record::TaskIds {
                subtopology_id: word(&key.1),
                assignment_epochs: (key.0 == TaskRole::Active).then(epochs),
                partitions,
            });
        }
        lists
    };
    let [active_tasks, standby_tasks, warmup_tasks] = lists(&current.assigned);
    let [active_revoking, standby_revoking, warmup_revoking] = lists(&current.revoking);
    let state = STATES.iter().find(|(state, _)| *state == current.state);
    StreamsGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: state.map_or(i8::MAX, |(_, number)| *number),
        active_tasks,
        standby_tasks,
        warmup_tasks,
        active_tasks_pending_revocation: active_revoking,
        standby_tasks_pending_revocation: standby_revoking,
        warmup_tasks_pending_revocation: warmup_revoking,
    }
}

/// Only active tasks have assignment epochs in the record. The others count from the member epoch.
pub(super) fn current_from_record(
    value: &StreamsGroupCurrentMemberAssignmentValue,
) -> CurrentAssignment<TaskKey> {
    let owned = |lists: [&Vec<current_record::TaskIds>; 3]| {
        let mut owned = OwnedPartitions::default();
        for (role, list) in ROLES.into_iter().zip(lists) {
            for entry in list {
                let key = (role, own(&entry.subtopology_id));
                let epochs = entry.assignment_epochs.as_deref().unwrap_or_default();
                for (index, partition) in entry.partitions.iter().enumerate() {
                    let since = epochs.get(index).copied().unwrap_or(value.member_epoch);
                    owned.insert(key.clone(), *partition, since);
                }
            }
        }
        owned
    };
    let state = STATES.iter().find(|(_, number)| *number == value.state);
    CurrentAssignment {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        state: state.map_or(ConsumerMemberState::Unknown, |(state, _)| *state),
        assigned: owned([
            &value.active_tasks,
            &value.standby_tasks,
            &value.warmup_tasks,
        ]),
        revoking: owned([
            &value.active_tasks_pending_revocation,
            &value.standby_tasks_pending_revocation,
            &value.warmup_tasks_pending_revocation,
        ]),
    }
}

/// The tasks that a heartbeat lists as owned.
#[derive(Clone, Copy)]
pub(super) struct ClaimedTasks<'a>([&'a [TaskIds]; 3]);

impl<'a> ClaimedTasks<'a> {
    /// Returns `None` if the heartbeat has no lists, which means that nothing has changed.
    pub(super) fn of(request: &'a StreamsGroupHeartbeatRequest) -> Option<Self> {
        Some(Self([
            request.active_tasks.as_deref()?,
            request.standby_tasks.as_deref()?,
            request.warmup_tasks.as_deref()?,
        ]))
    }

    pub(super) fn are_among(self, tasks: &OwnedPartitions<TaskKey>) -> bool {
        self.iter()
            .all(|(key, partition)| tasks.contains(key, partition))
    }

    pub(super) fn iter(self) -> impl Iterator<Item = (TaskKey, PartitionIndex)> {
        ROLES.into_iter().zip(self.0).flat_map(|(role, list)| {
            list.iter().flat_map(move |entry| {
                let key = (role, own(&entry.subtopology_id));
                entry
                    .partitions
                    .iter()
                    .map(move |partition| (key.clone(), *partition))
            })
        })
    }
}

impl ClaimedPartitions<TaskKey> for ClaimedTasks<'_> {
    fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }

    fn has_any(&self, tasks: &OwnedPartitions<TaskKey>) -> bool {
        self.iter()
            .any(|(key, partition)| tasks.contains(key, partition))
    }
}
