//! Initializes, resets and deletes a group's state in the share coordinator.
//!
//! ```text
//!  record: initializing or deleting ─▶ committed ─▶ the broker calls the share coordinator ─▶ record: initialized or gone
//! ```
//!
//! A group runs one operation at a time. What has failed, or was begun by an earlier coordinator, is still in the record and
//! is tried again.
//!
//! State can be lost while its group survives: in a restore, with a partition of `__share_group_state`, or by a delayed
//! deletion, which carries no epoch. A group therefore verifies its partitions after a load, and periodically while it has
//! members. Lost state is recreated at the log start offset, because `share.auto.offset.reset` could skip records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use types::{ErrorCode, Offset, PartitionIndex, TopicId};

use super::state::{ShareGroup, StatePartitions, assignment_of, filtered};
use super::{ShareGroupPart, ShareGroupUpdate, admin};
use crate::assignor::PartitionAssignment;
use crate::env::{GroupEnvironment, OperationId, ShareStateOperation, ShareStateOperationKind};
use crate::group::CoordinatedGroup;
use crate::record::GroupId;
use crate::request::GroupResponse;
use crate::runtime::RequestId;
use crate::timers::{GroupTimerKey, GroupTimerKind};

/// The start offset that leaves the choice to `share.auto.offset.reset`.
pub(super) const NO_START_OFFSET: Offset = -1;
/// The pause after a failed operation.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// The counters that the share groups of one shard have in common.
#[derive(Debug, Default)]
pub(crate) struct ShareStateCounters {
    /// The latest state epoch. Kafka uses the group epoch, which restarts when a group is recreated, and then no longer fences
    /// a partition leader that still holds the old state.
    pub(crate) state_epoch: i32,
    pub(crate) reload_count: u64,
    sequence: u64,
}

/// The operation whose result a group awaits.
#[derive(Debug)]
pub(super) struct RunningOperation {
    id: OperationId,
    kind: ShareStateOperationKind,
    /// The request that began it, with the response for the case that it succeeds.
    request: Option<(RequestId, GroupResponse)>,
}

/// The errors of an operation, by partition.
pub(super) type PartitionErrors = BTreeMap<(TopicId, PartitionIndex), ErrorCode>;

pub(super) fn timer(id: &GroupId) -> GroupTimerKey {
    GroupTimerKey::group(id, GroupTimerKind::ShareState)
}

impl ShareGroup {
    pub(crate) fn awaits(&self, operation: &ShareStateOperation) -> bool {
        (self.running.as_ref()).is_some_and(|running| running.id == operation.id)
    }

    /// Whether another operation has to wait. A verification is abandoned instead.
    pub(super) fn is_busy(&self) -> bool {
        (self.running.as_ref())
            .is_some_and(|running| running.kind != ShareStateOperationKind::Verify)
    }

    pub(super) fn has_due_operation(&self) -> bool {
        self.is_unverified || self.partitions.is_in_transition()
    }

    pub(super) fn has_waiting_request(&self) -> bool {
        (self.running.as_ref()).is_some_and(|running| running.request.is_some())
    }
}

impl ShareGroupUpdate<'_, '_> {
    /// Writes the group's partitions, if they have changed or one of their topics was deleted.
    pub(super) fn write_partitions(&mut self, partitions: &StatePartitions) {
        let image = self.env.image;
        if *partitions != self.group.partitions
            || partitions
                .topics()
                .any(|id| image.topic_by_id(id).is_none())
        {
            self.write(ShareGroupPart::StatePartitions(Some(
                partitions.to_record(image),
            )));
        }
    }

    pub(super) fn start(
        &mut self,
        counters: &mut ShareStateCounters,
        kind: ShareStateOperationKind,
        partitions: Vec<(TopicId, PartitionIndex, Offset)>,
        request: Option<(RequestId, GroupResponse)>,
    ) {
        if matches!(
            kind,
            ShareStateOperationKind::Initialize | ShareStateOperationKind::Reset
        ) {
            // State that was adopted from Kafka has a group epoch.
            counters.state_epoch = counters.state_epoch.max(self.group.epoch).saturating_add(1);
        }
        counters.sequence += 1;
        let id = (counters.reload_count, counters.sequence);
        self.group.running = Some(RunningOperation { id, kind, request });
        self.env.out.operations.push(ShareStateOperation {
            id,
            group: Arc::clone(self.id),
            kind,
            state_epoch: counters.state_epoch,
            partitions,
        });
    }

    /// All partitions of these topics.
    pub(super) fn partitions_of(
        &self,
        topics: &BTreeSet<TopicId>,
    ) -> Vec<(TopicId, PartitionIndex, Offset)> {
        let topics = topics
            .iter()
            .filter_map(|id| self.env.image.topic_by_id(*id));
        topics
            .flat_map(|topic| {
                (topic.partitions()).map(|(index, _)| (topic.id(), index, NO_START_OFFSET))
            })
            .collect()
    }

    /// Begins to initialize the subscribed partitions that have no state. A topic that is being deleted has to wait.
    pub(super) fn initialize_subscribed(&mut self, counters: &mut ShareStateCounters) {
        let mut partitions = self.group.partitions.clone();
        let topics = &self.subscribed_topics() - &partitions.deleting;
        let subscribed = self.partitions_of(&topics).into_iter();
        let new = subscribed
            .map(|(id, index, _)| (id, index))
            .filter(|(id, index)| {
                !partitions.initialized.contains(*id, *index)
                    && !partitions.initializing.contains(*id, *index)
            });
        let new = assignment_of(new);
        add(&mut partitions.initializing, &new);
        self.write_partitions(&partitions);
        if !new.is_empty() {
            self.group.initializing_since = self.env.now.monotonic;
            self.resume_operations(counters);
        }
    }

    /// Starts the next operation that the group's record calls for.
    pub(super) fn resume_operations(&mut self, counters: &mut ShareStateCounters) {
        if self.group.is_busy() {
            return;
        }
        self.write_partitions(&self.group.partitions.clone());
        let known = &self.group.partitions;
        if !known.deleting.is_empty() {
            let partitions = self.partitions_of(&known.deleting);
            self.start(counters, ShareStateOperationKind::Delete, partitions, None);
        } else if !known.initializing.is_empty() {
            let partitions = known.initializing.partitions().map(|(id, index)| {
                // A partition that was added to a topic that the group already consumes is read from its beginning.
                let earlier = known.initialized.of(id);
                let last = earlier.last().and_then(|last| usize::try_from(*last).ok());
                let is_added = last.is_some_and(|last| last + 1 == earlier.len());
                (id, index, if is_added { 0 } else { NO_START_OFFSET })
            });
            let partitions = partitions.collect();
            self.start(
                counters,
                ShareStateOperationKind::Initialize,
                partitions,
                None,
            );
        }
    }

    pub(super) fn verify_when_due(&mut self, counters: &mut ShareStateCounters) {
        let interval = self.env.settings.share.initialize_retry_interval;
        if self.env.now.monotonic >= self.group.verified_at + interval {
            self.verify(counters);
        }
    }

    /// Starts a verification, unless an operation is running.
    pub(super) fn verify(&mut self, counters: &mut ShareStateCounters) {
        if self.group.running.is_some() {
            return;
        }
        self.group.verified_at = self.env.now.monotonic;
        let partitions: Vec<_> = (self.group.partitions.initialized.partitions())
            .filter(|(id, index)| self.env.image.partition(*id, *index).is_some())
            .map(|(id, index)| (id, index, 0))
            .collect();
        if !partitions.is_empty() {
            self.start(counters, ShareStateOperationKind::Verify, partitions, None);
        }
    }

    /// Records what an operation has achieved. A topic advances only as a whole, so that a retry cannot mistake its remaining
    /// partitions for added ones.
    fn write_result(&mut self, operation: &ShareStateOperation, errors: &PartitionErrors) {
        let failed: BTreeSet<TopicId> = errors.keys().map(|(id, _)| *id).collect();
        let done = operation
            .partitions
            .iter()
            .map(|(id, index, _)| (*id, *index));
        let done = assignment_of(done.filter(|(id, _)| !failed.contains(id)));
        let mut partitions = self.group.partitions.clone();
        match operation.kind {
            ShareStateOperationKind::Initialize | ShareStateOperationKind::Reset => {
                partitions.initializing = filtered(&partitions.initializing, |id, index| {
                    !done.contains(id, index)
                });
                add(&mut partitions.initialized, &done);
                self.group.verified_at = self.env.now.monotonic;
            }
            ShareStateOperationKind::Delete => {
                partitions.deleting.retain(|id| done.of(*id).is_empty());
            }
            ShareStateOperationKind::Verify => {
                self.group.is_unverified &= !errors.is_empty();
                return;
            }
        }
        self.write_partitions(&partitions);
    }
}

fn add(to: &mut PartitionAssignment, added: &PartitionAssignment) {
    for (id, partitions) in added.topics() {
        to.insert(id, partitions.iter().copied());
    }
}

/// The broker has performed an operation. `codes` is an error if the shard cannot append now.
pub(crate) fn on_completed(
    slot: &mut CoordinatedGroup,
    env: &mut GroupEnvironment<'_>,
    operation: &ShareStateOperation,
    codes: Result<&[ErrorCode], ErrorCode>,
) {
    let CoordinatedGroup::Share(group) = slot else {
        return;
    };
    let Some(running) = group.running.take_if(|running| running.id == operation.id) else {
        return;
    };
    let id = &operation.group;
    let mut update = ShareGroupUpdate { id, group, env };
    let errors = codes.map(|codes| {
        let results = operation.partitions.iter().zip(codes);
        let failed = results.filter(|(_, code)| **code != ErrorCode::None);
        (failed.map(|((id, index, _), code)| ((*id, *index), *code))).collect::<PartitionErrors>()
    });
    if let Ok(errors) = &errors {
        update.write_result(operation, errors);
    }
    let has_succeeded = errors.as_ref().is_ok_and(BTreeMap::is_empty);
    if update.group.has_due_operation() {
        let pause = if has_succeeded {
            Duration::ZERO
        } else {
            RETRY_BACKOFF
        };
        env.timers.arm(timer(id), env.now.monotonic + pause);
    }
    if let Some((token, response)) = running.request {
        let response = match errors {
            Ok(errors) => admin::complete(slot, id, env, response, &errors),
            Err(code) => response.into_failed(code),
        };
        env.out.answer(id, token, response);
    }
}
