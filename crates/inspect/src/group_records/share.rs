//! Records of share groups (KIP-932). Their delivery state is in `__share_group_state`.

use protocol::data::share_group_current_member_assignment::{
    ShareGroupCurrentMemberAssignmentKey as CurrentKey,
    ShareGroupCurrentMemberAssignmentValue as CurrentValue,
};
use protocol::data::share_group_member_metadata::{
    ShareGroupMemberMetadataKey as MemberKey, ShareGroupMemberMetadataValue as MemberValue,
};
use protocol::data::share_group_metadata::{ShareGroupMetadataKey, ShareGroupMetadataValue};
use protocol::data::share_group_state_partition_metadata::{
    ShareGroupStatePartitionMetadataKey as StateKey,
    ShareGroupStatePartitionMetadataValue as StateValue, TopicPartitionsInfo,
};
use protocol::data::share_group_target_assignment_member::{
    ShareGroupTargetAssignmentMemberKey as TargetKey,
    ShareGroupTargetAssignmentMemberValue as TargetValue,
};
use protocol::data::share_group_target_assignment_metadata::{
    ShareGroupTargetAssignmentMetadataKey as TargetEpochKey,
    ShareGroupTargetAssignmentMetadataValue as TargetEpochValue,
};
use serde_json::{Value, json};

use super::consumer::{names, of_topic};
use super::{DecodedInternalRecord, Raw, of_group, of_member, target_epoch_value};

/// Decodes a record. `None` if its type is not one of share groups.
pub(super) fn decode(
    record_type: i16,
    raw: Raw<'_>,
) -> Option<Result<DecodedInternalRecord, String>> {
    Some(match record_type {
        MemberKey::RECORD_TYPE => raw.read(
            "ShareGroupMemberMetadata",
            |key: MemberKey| of_member(&key.group_id, &key.member_id),
            |value: MemberValue| {
                json!({
                    "rack": value.rack_id.as_deref(),
                    "clientId": &*value.client_id,
                    "clientHost": &*value.client_host,
                    "topics": names(&value.subscribed_topic_names),
                })
            },
        ),
        ShareGroupMetadataKey::RECORD_TYPE => raw.read(
            "ShareGroupMetadata",
            |key: ShareGroupMetadataKey| of_group(&key.group_id),
            |value: ShareGroupMetadataValue| {
                json!({ "epoch": value.epoch, "metadataHash": value.metadata_hash })
            },
        ),
        TargetEpochKey::RECORD_TYPE => raw.read(
            "ShareGroupTargetAssignmentMetadata",
            |key: TargetEpochKey| of_group(&key.group_id),
            |value: TargetEpochValue| {
                target_epoch_value(value.assignment_epoch, value.assignment_timestamp)
            },
        ),
        TargetKey::RECORD_TYPE => raw.read(
            "ShareGroupTargetAssignmentMember",
            |key: TargetKey| of_member(&key.group_id, &key.member_id),
            |value: TargetValue| {
                let topics = value.topic_partitions.iter();
                let topics = topics.map(|topic| of_topic(topic.topic_id, &topic.partitions));
                json!({ "partitions": topics.collect::<Value>() })
            },
        ),
        CurrentKey::RECORD_TYPE => raw.read(
            "ShareGroupCurrentMemberAssignment",
            |key: CurrentKey| of_member(&key.group_id, &key.member_id),
            |value: CurrentValue| {
                let topics = value.assigned_partitions.iter();
                let topics = topics.map(|topic| of_topic(topic.topic_id, &topic.partitions));
                json!({
                    "memberEpoch": value.member_epoch,
                    "previousMemberEpoch": value.previous_member_epoch,
                    "assigned": topics.collect::<Value>(),
                })
            },
        ),
        StateKey::RECORD_TYPE => raw.read(
            "ShareGroupStatePartitionMetadata",
            |key: StateKey| of_group(&key.group_id),
            |value: StateValue| {
                let deleting = value.deleting_topics.iter().map(|topic| {
                    json!({ "topic": &*topic.topic_name, "topicId": topic.topic_id.to_string() })
                });
                json!({
                    "initializing": topics(&value.initializing_topics),
                    "initialized": topics(&value.initialized_topics),
                    "deleting": deleting.collect::<Value>(),
                })
            },
        ),
        _ => return None,
    })
}

fn topics(all: &[TopicPartitionsInfo]) -> Value {
    let topics = all.iter().map(|topic| {
        json!({
            "topic": &*topic.topic_name,
            "topicId": topic.topic_id.to_string(),
            "partitions": topic.partitions,
        })
    });
    topics.collect()
}
