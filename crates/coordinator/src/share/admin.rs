//! `AlterShareGroupOffsets`, `DeleteShareGroupOffsets` and `DeleteGroups`. Each needs an empty group, starts an operation, and
//! responds when that has completed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use protocol::Str;
use protocol::data::share_group_metadata::ShareGroupMetadataValue;
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse,
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use protocol::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse,
    DeleteShareGroupOffsetsResponseTopic,
};
use types::{ErrorCode, PartitionIndex, TopicId, Uuid};

use super::operation::{self, NO_START_OFFSET, PartitionErrors};
use super::state::{ShareGroup, assignment_of, filtered};
use super::{ShareGroupPart, ShareGroupUpdate, ShareStateCounters, busy, create, find};
use crate::consumer::error::ConsumerGroupError;
use crate::env::ShareStateOperationKind;
use crate::env::{GroupCall, GroupEnvironment};
use crate::group::CoordinatedGroup;
use crate::offsets::OffsetMetadataManager;
use crate::record::{GroupId, GroupRecord};
use crate::request::GroupResponse;

const UNKNOWN_PARTITION: &str = "This server does not host this topic-partition.";
const NO_OFFSETS: &str = "There is no offset information to delete.";

/// The share group, if it has no members and no running operation.
fn find_idle<'a>(
    slot: &'a mut CoordinatedGroup,
    id: &str,
) -> Result<&'a mut ShareGroup, ConsumerGroupError> {
    let group = find(slot, id)?;
    if !group.members.is_empty() {
        return Err(ConsumerGroupError::new(
            ErrorCode::NonEmptyGroup,
            "The group is not empty.",
        ));
    }
    if group.is_busy() {
        return Err(busy());
    }
    Ok(group)
}

/// `AlterShareGroupOffsets`. It creates a missing group, as in Kafka.
pub(crate) fn alter_offsets(
    slot: &mut CoordinatedGroup,
    offsets: &OffsetMetadataManager,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    counters: &mut ShareStateCounters,
    request: &AlterShareGroupOffsetsRequest,
) {
    let id = call.id;
    let started = create(slot, offsets, id).and_then(|is_new| {
        let group = find_idle(slot, id)?;
        if !group.partitions.deleting.is_empty() {
            return Err(busy());
        }
        let value = ShareGroupMetadataValue {
            epoch: group.epoch,
            metadata_hash: group.metadata_hash,
        };
        let mut update = ShareGroupUpdate { id, group, env };
        if is_new {
            update.write(ShareGroupPart::Metadata(Some(value)));
        }
        update.start_reset(call, counters, request);
        Ok(())
    });
    if let Err(error) = started {
        let response = AlterShareGroupOffsetsResponse {
            error_code: error.code.to_wire(),
            error_message: Some(error.message.into()),
            ..AlterShareGroupOffsetsResponse::default()
        };
        (env.out).answer(id, call.token, GroupResponse::AlterShareOffsets(response));
    }
}

/// `DeleteShareGroupOffsets`.
pub(crate) fn delete_offsets(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    counters: &mut ShareStateCounters,
    request: &DeleteShareGroupOffsetsRequest,
) {
    let (id, mut response) = (call.id, DeleteShareGroupOffsetsResponse::default());
    let group = match find_idle(slot, id) {
        Ok(group) => group,
        Err(error) => {
            response.error_code = error.code.to_wire();
            response.error_message = Some(error.message.into());
            return (env.out).answer(id, call.token, GroupResponse::DeleteShareOffsets(response));
        }
    };
    let known: BTreeSet<TopicId> = group.partitions.topics().collect();
    let mut deleted = BTreeSet::new();
    for topic in &request.topics {
        let mut result = DeleteShareGroupOffsetsResponseTopic {
            topic_name: topic.topic_name.clone(),
            ..DeleteShareGroupOffsetsResponseTopic::default()
        };
        match env.image.topic(&topic.topic_name).map(|topic| topic.id()) {
            Some(topic_id) if known.contains(&topic_id) => {
                result.topic_id = topic_id.0;
                deleted.insert(topic_id);
            }
            found => {
                result.error_code = ErrorCode::UnknownTopicOrPartition.to_wire();
                result.error_message = Some(Str::from_static(
                    found.map_or(UNKNOWN_PARTITION, |_| NO_OFFSETS),
                ));
            }
        }
        response.responses.push(result);
    }
    let response = GroupResponse::DeleteShareOffsets(response);
    ShareGroupUpdate { id, group, env }.start_deletion(call, counters, &deleted, response);
}

/// `DeleteGroups` for a share group. The group goes after its state.
pub(crate) fn delete_group(
    slot: &mut CoordinatedGroup,
    call: &GroupCall<'_>,
    env: &mut GroupEnvironment<'_>,
    counters: &mut ShareStateCounters,
) {
    let id = call.id;
    match find_idle(slot, id) {
        Ok(group) => {
            let topics = group.partitions.topics().collect();
            let response = GroupResponse::Delete(ErrorCode::None);
            ShareGroupUpdate { id, group, env }.start_deletion(call, counters, &topics, response);
        }
        Err(error) => (env.out).answer(id, call.token, GroupResponse::Delete(error.code)),
    }
}

impl ShareGroupUpdate<'_, '_> {
    fn start_reset(
        &mut self,
        call: &GroupCall<'_>,
        counters: &mut ShareStateCounters,
        request: &AlterShareGroupOffsetsRequest,
    ) {
        let mut response = AlterShareGroupOffsetsResponse::default();
        let mut start_offsets = BTreeMap::new();
        for topic in &request.topics {
            let known = self.env.image.topic(&topic.topic_name);
            let partitions = topic.partitions.iter().map(|partition| {
                let partition_index = partition.partition_index;
                let (code, message) = match known
                    .filter(|topic| topic.partition(partition_index).is_some())
                {
                    None => (ErrorCode::UnknownTopicOrPartition, Some(UNKNOWN_PARTITION)),
                    Some(_) if partition.start_offset < NO_START_OFFSET => (
                        ErrorCode::InvalidRequest,
                        Some("The start offset is negative."),
                    ),
                    Some(topic) => {
                        start_offsets.insert((topic.id(), partition_index), partition.start_offset);
                        (ErrorCode::None, None)
                    }
                };
                AlterShareGroupOffsetsResponsePartition {
                    partition_index,
                    error_code: code.to_wire(),
                    error_message: message.map(Str::from_static),
                }
            });
            response
                .responses
                .push(AlterShareGroupOffsetsResponseTopic {
                    topic_name: topic.topic_name.clone(),
                    topic_id: known.map_or_else(Uuid::default, |topic| topic.id().0),
                    partitions: partitions.collect(),
                });
        }
        // The other partitions of a new topic get their state now. Later they would count as added, and start at offset 0.
        let new_topics = (start_offsets.keys().map(|(id, _)| *id))
            .filter(|id| self.group.partitions.initialized.of(*id).is_empty());
        for (id, index, offset) in self.partitions_of(&new_topics.collect()) {
            start_offsets.entry((id, index)).or_insert(offset);
        }
        // Initialized partitions stay so: if the reset is interrupted, they keep their old start offsets.
        let mut partitions = self.group.partitions.clone();
        let new = (start_offsets.keys().copied())
            .filter(|(id, index)| !partitions.initialized.contains(*id, *index));
        partitions.initializing = assignment_of(partitions.initializing.partitions().chain(new));
        self.write_partitions(&partitions);
        let reset = (start_offsets.into_iter()).map(|((id, index), offset)| (id, index, offset));
        let request = (call.token, GroupResponse::AlterShareOffsets(response));
        self.start(
            counters,
            ShareStateOperationKind::Reset,
            reset.collect(),
            Some(request),
        );
    }

    fn start_deletion(
        &mut self,
        call: &GroupCall<'_>,
        counters: &mut ShareStateCounters,
        topics: &BTreeSet<TopicId>,
        response: GroupResponse,
    ) {
        let mut partitions = self.group.partitions.clone();
        for assignment in [&mut partitions.initializing, &mut partitions.initialized] {
            *assignment = filtered(assignment, |id, _| !topics.contains(&id));
        }
        partitions.deleting.extend(topics);
        self.write_partitions(&partitions);
        let (deleted, request) = (self.partitions_of(topics), (call.token, response));
        self.start(
            counters,
            ShareStateOperationKind::Delete,
            deleted,
            Some(request),
        );
    }
}

/// Adds the errors of a request's operation to its response. Deletes the group if that was the request.
pub(super) fn complete(
    slot: &mut CoordinatedGroup,
    id: &GroupId,
    env: &mut GroupEnvironment<'_>,
    mut response: GroupResponse,
    errors: &PartitionErrors,
) -> GroupResponse {
    // Clients retry these only as the error of the whole request.
    if let Some(code) = errors.values().find(|code| {
        matches!(
            code,
            ErrorCode::NotCoordinator
                | ErrorCode::CoordinatorNotAvailable
                | ErrorCode::CoordinatorLoadInProgress
        )
    }) {
        return response.into_failed(*code);
    }
    match &mut response {
        GroupResponse::AlterShareOffsets(altered) => {
            for topic in &mut altered.responses {
                for partition in &mut topic.partitions {
                    if let Some(code) =
                        errors.get(&(TopicId(topic.topic_id), partition.partition_index))
                    {
                        partition.error_code = code.to_wire();
                    }
                }
            }
        }
        GroupResponse::DeleteShareOffsets(deleted) => {
            for topic in &mut deleted.responses {
                let id = TopicId(topic.topic_id);
                if let Some((_, code)) = errors.range((id, 0)..=(id, PartitionIndex::MAX)).next() {
                    topic.error_code = code.to_wire();
                }
            }
        }
        GroupResponse::Delete(result) => match errors.values().next() {
            Some(code) => *result = *code,
            None => write_tombstones(slot, id, env),
        },
        _ => {}
    }
    response
}

fn write_tombstones(slot: &mut CoordinatedGroup, id: &GroupId, env: &mut GroupEnvironment<'_>) {
    for part in [
        ShareGroupPart::StatePartitions(None),
        ShareGroupPart::TargetMetadata(None),
        ShareGroupPart::Metadata(None),
    ] {
        let group = Arc::clone(id);
        env.out.record(GroupRecord::ShareGroup { group, part });
    }
    env.timers.disarm(&operation::timer(id));
    *slot = CoordinatedGroup::Absent;
}
