//! Records of streams groups (KIP-1071).

use protocol::data::streams_group_current_member_assignment::{
    StreamsGroupCurrentMemberAssignmentKey as CurrentKey,
    StreamsGroupCurrentMemberAssignmentValue as CurrentValue, TaskIds as CurrentTasks,
};
use protocol::data::streams_group_member_metadata::{
    StreamsGroupMemberMetadataKey as MemberKey, StreamsGroupMemberMetadataValue as MemberValue,
};
use protocol::data::streams_group_metadata::{StreamsGroupMetadataKey, StreamsGroupMetadataValue};
use protocol::data::streams_group_target_assignment_member::{
    StreamsGroupTargetAssignmentMemberKey as TargetKey,
    StreamsGroupTargetAssignmentMemberValue as TargetValue, TaskIds as TargetTasks,
};
use protocol::data::streams_group_target_assignment_metadata::{
    StreamsGroupTargetAssignmentMetadataKey as TargetEpochKey,
    StreamsGroupTargetAssignmentMetadataValue as TargetEpochValue,
};
use protocol::data::streams_group_topology::{
    StreamsGroupTopologyKey, StreamsGroupTopologyValue, TopicInfo,
};
use serde_json::{Value, json};

use super::consumer::names;
use super::{DecodedInternalRecord, Raw, of_group, of_member, target_epoch_value};

/// Decodes a record. `None` if its type is not one of streams groups.
pub(super) fn decode(
    record_type: i16,
    raw: Raw<'_>,
) -> Option<Result<DecodedInternalRecord, String>> {
    Some(match record_type {
        StreamsGroupMetadataKey::RECORD_TYPE => raw.read(
            "StreamsGroupMetadata",
            |key: StreamsGroupMetadataKey| of_group(&key.group_id),
            |value: StreamsGroupMetadataValue| {
                json!({
                    "epoch": value.epoch,
                    "metadataHash": value.metadata_hash,
                    "validatedTopologyEpoch": value.validated_topology_epoch,
                })
            },
        ),
        MemberKey::RECORD_TYPE => raw.read(
            "StreamsGroupMemberMetadata",
            |key: MemberKey| of_member(&key.group_id, &key.member_id),
            |value: MemberValue| member(&value),
        ),
        TargetEpochKey::RECORD_TYPE => raw.read(
            "StreamsGroupTargetAssignmentMetadata",
            |key: TargetEpochKey| of_group(&key.group_id),
            |value: TargetEpochValue| {
                target_epoch_value(value.assignment_epoch, value.assignment_timestamp)
            },
        ),
        TargetKey::RECORD_TYPE => raw.read(
            "StreamsGroupTargetAssignmentMember",
            |key: TargetKey| of_member(&key.group_id, &key.member_id),
            |value: TargetValue| target(&value),
        ),
        CurrentKey::RECORD_TYPE => raw.read(
            "StreamsGroupCurrentMemberAssignment",
            |key: CurrentKey| of_member(&key.group_id, &key.member_id),
            |value: CurrentValue| current(&value),
        ),
        StreamsGroupTopologyKey::RECORD_TYPE => raw.read(
            "StreamsGroupTopology",
            |key: StreamsGroupTopologyKey| of_group(&key.group_id),
            |value: StreamsGroupTopologyValue| topology(&value),
        ),
        _ => return None,
    })
}

fn member(value: &MemberValue) -> Value {
    let endpoint = value.user_endpoint.as_ref();
    let tags = value.client_tags.iter();
    json!({
        "instanceId": value.instance_id.as_deref(),
        "rack": value.rack_id.as_deref(),
        "clientId": &*value.client_id,
        "clientHost": &*value.client_host,
        "rebalanceTimeoutMs": value.rebalance_timeout_ms,
        "topologyEpoch": value.topology_epoch,
        "processId": &*value.process_id,
        "endpoint": endpoint.map(|endpoint| format!("{}:{}", endpoint.host, endpoint.port)),
        "clientTags": tags.map(|tag| (&*tag.key, &*tag.value)).collect::<Value>(),
    })
}

fn target(value: &TargetValue) -> Value {
    let tasks = |all: &[TargetTasks]| {
        let all = all.iter();
        all.map(|ids| of_subtopology(&ids.subtopology_id, &ids.partitions))
            .collect::<Value>()
    };
    json!({
        "active": tasks(&value.active_tasks),
        "standby": tasks(&value.standby_tasks),
        "warmup": tasks(&value.warmup_tasks),
    })
}

fn current(value: &CurrentValue) -> Value {
    let tasks = |all: &[CurrentTasks]| {
        let all = all.iter();
        all.map(|ids| of_subtopology(&ids.subtopology_id, &ids.partitions))
            .collect::<Value>()
    };
    let state = match value.state {
        1 => "Stable".to_owned(),
        2 => "UnrevokedTasks".to_owned(),
        3 => "UnreleasedTasks".to_owned(),
        other => other.to_string(),
    };
    json!({
        "memberEpoch": value.member_epoch,
        "previousMemberEpoch": value.previous_member_epoch,
        "state": state,
        "active": tasks(&value.active_tasks),
        "standby": tasks(&value.standby_tasks),
        "warmup": tasks(&value.warmup_tasks),
        "pendingRevocation": {
            "active": tasks(&value.active_tasks_pending_revocation),
            "standby": tasks(&value.standby_tasks_pending_revocation),
            "warmup": tasks(&value.warmup_tasks_pending_revocation),
        },
    })
}

fn of_subtopology(id: &str, partitions: &[i32]) -> Value {
    json!({ "subtopology": id, "partitions": partitions })
}

fn topology(value: &StreamsGroupTopologyValue) -> Value {
    let topics = |all: &[TopicInfo]| all.iter().map(|topic| &*topic.name).collect::<Value>();
    let subtopologies = value.subtopologies.iter().map(|subtopology| {
        json!({
            "subtopology": &*subtopology.subtopology_id,
            "sourceTopics": names(&subtopology.source_topics),
            "repartitionSourceTopics": topics(&subtopology.repartition_source_topics),
            "repartitionSinkTopics": names(&subtopology.repartition_sink_topics),
            "changelogTopics": topics(&subtopology.state_changelog_topics),
        })
    });
    json!({ "epoch": value.epoch, "subtopologies": subtopologies.collect::<Value>() })
}
