//! A streams group's state: what its records add up to, and what is kept in memory only.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use protocol::data::streams_group_member_metadata::StreamsGroupMemberMetadataValue;
use protocol::data::streams_group_metadata::StreamsGroupMetadataValue;
use types::{PartitionIndex, TimestampMs};

use super::configure::ConfiguredTopology;
use super::endpoints::EndpointTable;
use super::tasks::{self, TaskKey, TaskOffsets, TaskRole, TaskSet};
use super::topology::StreamsTopology;
use crate::consumer::member::CurrentAssignment;
use crate::record::StreamsGroupPart;

/// The epoch of a group without records. Epoch 0 is what a joining member sends.
const INITIAL_EPOCH: i32 = 1;

/// A member id and the role in which that member holds a task.
type TaskHolder = (Arc<str>, TaskRole);

/// A streams group.
#[expect(
    unnameable_types,
    reason = "only a variant of what a shard keeps names it"
)]
#[derive(Debug)]
pub struct StreamsGroup {
    /// The group epoch, and the state of the topics at that epoch.
    pub(super) metadata: StreamsGroupMetadataValue,
    pub(super) topology: Box<StreamsTopology>,
    /// The group epoch for which the target was computed.
    pub(super) target_epoch: i32,
    /// The wall-clock time of that computation, or 0 if the next one need not wait.
    pub(super) target_computed_ms: TimestampMs,
    pub(super) members: BTreeMap<Arc<str>, StreamsGroupMember>,
    /// The members that have or are still revoking each task.
    holders: HashMap<(Arc<str>, PartitionIndex), Vec<TaskHolder>>,

    // The remaining fields are not in the log.
    /// Cached until a topic of the topology changes.
    pub(super) configured: Option<Arc<ConfiguredTopology>>,
    /// Cached until a member or the group epoch changes.
    pub(super) endpoints: Option<EndpointTable>,
    /// The number of standby replicas that the target was last checked against.
    pub(super) standby_replicas: Option<usize>,
    /// The monotonic time at which the initial rebalance delay ends.
    pub(super) delayed_until: Duration,
    /// The member that has asked for the application's shutdown. It is forgotten when the group is empty.
    pub(super) shutdown_requester: Option<Arc<str>>,
}

/// One stream thread of an application.
#[derive(Debug, Default)]
pub(super) struct StreamsGroupMember {
    pub(super) metadata: StreamsGroupMemberMetadataValue,
    pub(super) target: TaskSet,
    pub(super) current: CurrentAssignment<TaskKey>,
    /// The offsets of the member's local state, as it last reported them. They are not in the log.
    pub(super) task_offsets: TaskOffsets,
    /// The end offsets of the same changelogs.
    pub(super) task_end_offsets: TaskOffsets,
    /// Whether the member has reported other tasks than it is assigned, and has not been sent its assignment since.
    pub(super) lacks_assignment: bool,
}

impl Default for StreamsGroup {
    fn default() -> Self {
        Self {
            metadata: StreamsGroupMetadataValue {
                epoch: INITIAL_EPOCH,
                ..StreamsGroupMetadataValue::default()
            },
            topology: Box::default(),
            target_epoch: INITIAL_EPOCH,
            target_computed_ms: 0,
            members: BTreeMap::new(),
            holders: HashMap::new(),
            configured: None,
            endpoints: None,
            standby_replicas: None,
            delayed_until: Duration::ZERO,
            shutdown_requester: None,
        }
    }
}

impl StreamsGroup {
    /// The static member with this instance id. `likely_id` saves the search if it is that member's id.
    pub(super) fn static_member(
        &self,
        instance_id: &str,
        likely_id: &str,
    ) -> Option<(&Arc<str>, &StreamsGroupMember)> {
        let likely = self.members.get_key_value(likely_id);
        let mut members = likely.into_iter().chain(&self.members);
        members.find(|(_, member)| member.metadata.instance_id.as_deref() == Some(instance_id))
    }

    /// Whether another member must release the task before `member_id` may have it in this role. That is the case if
    /// both would be active, or if both belong to one process.
    pub(super) fn is_blocked(
        &self,
        member_id: &str,
        (role, subtopology): &TaskKey,
        partition: PartitionIndex,
    ) -> bool {
        let process = |id: &str| {
            self.members
                .get(id)
                .map(|member| &member.metadata.process_id)
        };
        let holders = self.holders.get(&(Arc::clone(subtopology), partition));
        holders.into_iter().flatten().any(|(holder, held_as)| {
            let are_both_active = *role == TaskRole::Active && *held_as == TaskRole::Active;
            **holder != *member_id && (are_both_active || process(holder) == process(member_id))
        })
    }

    /// Applies a record. After compaction, the records of a member may come in any order.
    pub(super) fn apply(&mut self, part: &StreamsGroupPart) {
        self.endpoints = None;
        match part {
            StreamsGroupPart::Metadata(value) => self.metadata = value.clone().unwrap_or_default(),
            StreamsGroupPart::Topology(value) => {
                *self.topology = StreamsTopology::from_record(value.clone().unwrap_or_default());
                self.configured = None;
            }
            StreamsGroupPart::TargetMetadata(value) => {
                (self.target_epoch, self.target_computed_ms) = match value {
                    Some(value) => (value.assignment_epoch, value.assignment_timestamp),
                    None => (INITIAL_EPOCH, 0),
                };
            }
            StreamsGroupPart::Member(id, Some(value)) => self.member(id).metadata = value.clone(),
            StreamsGroupPart::Target(id, Some(value)) => {
                self.member(id).target = tasks::target_from_record(value);
            }
            StreamsGroupPart::Current(id, Some(value)) => {
                self.set_current(id, tasks::current_from_record(value));
            }
            StreamsGroupPart::Member(id, None) => {
                self.set_current(id, CurrentAssignment::default());
                self.members.remove(id);
            }
            StreamsGroupPart::Target(id, None) => {
                if let Some(member) = self.members.get_mut(id) {
                    member.target.clear();
                }
            }
            StreamsGroupPart::Current(id, None) => {
                if self.members.contains_key(id) {
                    self.set_current(id, CurrentAssignment::default());
                }
            }
        }
    }

    fn member(&mut self, id: &Arc<str>) -> &mut StreamsGroupMember {
        self.members.entry(Arc::clone(id)).or_default()
    }

    fn set_current(&mut self, id: &Arc<str>, current: CurrentAssignment<TaskKey>) {
        let former = std::mem::take(&mut self.member(id).current);
        for ((_, subtopology), partition, _) in former.held() {
            let task = (subtopology, partition);
            if let Some(holders) = self.holders.get_mut(&task) {
                holders.retain(|(holder, _)| holder != id);
                if holders.is_empty() {
                    self.holders.remove(&task);
                }
            }
        }
        for ((role, subtopology), partition, _) in current.held() {
            let holders = self.holders.entry((subtopology, partition)).or_default();
            holders.push((Arc::clone(id), role));
        }
        self.member(id).current = current;
    }
}
