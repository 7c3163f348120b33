//! What is stored in internal topics, or embedded as bytes in a message, rather than sent.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

pub mod consumer_group_current_member_assignment;
pub mod consumer_group_member_metadata;
pub mod consumer_group_metadata;
pub mod consumer_group_partition_metadata;
pub mod consumer_group_regular_expression;
pub mod consumer_group_target_assignment_member;
pub mod consumer_group_target_assignment_metadata;
pub mod consumer_protocol_assignment;
pub mod consumer_protocol_subscription;
pub mod group_metadata;
pub mod kraft_access;
pub mod kraft_broker;
pub mod kraft_cluster;
pub mod kraft_topic;
pub mod kraft_voters;
pub mod legacy_offset_commit;
pub mod offset_commit;
pub mod share_group_current_member_assignment;
pub mod share_group_member_metadata;
pub mod share_group_metadata;
pub mod share_group_state_partition_metadata;
pub mod share_group_target_assignment_member;
pub mod share_group_target_assignment_metadata;
pub mod share_snapshot;
pub mod share_update;
pub mod streams_group_current_member_assignment;
pub mod streams_group_member_metadata;
pub mod streams_group_metadata;
pub mod streams_group_target_assignment_member;
pub mod streams_group_target_assignment_metadata;
pub mod streams_group_topology;
pub mod transaction_log;

/// Calls a macro with one `(module, type)` for each of them.
#[macro_export]
macro_rules! for_each_data {
    ($callback:ident) => {
        $callback! {
            (offset_commit, OffsetCommitKey)
            (offset_commit, OffsetCommitValue)
            (legacy_offset_commit, LegacyOffsetCommitKey)
            (legacy_offset_commit, LegacyOffsetCommitValue)
            (group_metadata, GroupMetadataKey)
            (group_metadata, GroupMetadataValue)
            (consumer_group_metadata, ConsumerGroupMetadataKey)
            (consumer_group_metadata, ConsumerGroupMetadataValue)
            (consumer_group_partition_metadata, ConsumerGroupPartitionMetadataKey)
            (consumer_group_partition_metadata, ConsumerGroupPartitionMetadataValue)
            (consumer_group_member_metadata, ConsumerGroupMemberMetadataKey)
            (consumer_group_member_metadata, ConsumerGroupMemberMetadataValue)
            (consumer_group_target_assignment_metadata, ConsumerGroupTargetAssignmentMetadataKey)
            (consumer_group_target_assignment_metadata, ConsumerGroupTargetAssignmentMetadataValue)
            (consumer_group_target_assignment_member, ConsumerGroupTargetAssignmentMemberKey)
            (consumer_group_target_assignment_member, ConsumerGroupTargetAssignmentMemberValue)
            (consumer_group_current_member_assignment, ConsumerGroupCurrentMemberAssignmentKey)
            (consumer_group_current_member_assignment, ConsumerGroupCurrentMemberAssignmentValue)
            (consumer_group_regular_expression, ConsumerGroupRegularExpressionKey)
            (consumer_group_regular_expression, ConsumerGroupRegularExpressionValue)
            (consumer_protocol_subscription, ConsumerProtocolSubscription)
            (consumer_protocol_assignment, ConsumerProtocolAssignment)
            (transaction_log, TransactionLogKey)
            (transaction_log, TransactionLogValue)
            (kraft_access, AccessControlEntryRecord)
            (kraft_access, RemoveAccessControlEntryRecord)
            (kraft_access, UserScramCredentialRecord)
            (kraft_access, RemoveUserScramCredentialRecord)
            (kraft_access, ClientQuotaRecord)
            (kraft_access, DelegationTokenRecord)
            (kraft_access, RemoveDelegationTokenRecord)
            (kraft_broker, RegisterBrokerRecord)
            (kraft_broker, BrokerRegistrationChangeRecord)
            (kraft_broker, UnregisterBrokerRecord)
            (kraft_cluster, ConfigRecord)
            (kraft_cluster, FeatureLevelRecord)
            (kraft_cluster, ProducerIdsRecord)
            (kraft_cluster, ZkMigrationStateRecord)
            (kraft_topic, TopicRecord)
            (kraft_topic, RemoveTopicRecord)
            (kraft_topic, PartitionRecord)
            (kraft_topic, PartitionChangeRecord)
            (kraft_topic, ClearElrRecord)
            (kraft_voters, VotersRecord)
            (share_group_current_member_assignment, ShareGroupCurrentMemberAssignmentKey)
            (share_group_current_member_assignment, ShareGroupCurrentMemberAssignmentValue)
            (share_group_member_metadata, ShareGroupMemberMetadataKey)
            (share_group_member_metadata, ShareGroupMemberMetadataValue)
            (share_group_metadata, ShareGroupMetadataKey)
            (share_group_metadata, ShareGroupMetadataValue)
            (share_group_state_partition_metadata, ShareGroupStatePartitionMetadataKey)
            (share_group_state_partition_metadata, ShareGroupStatePartitionMetadataValue)
            (share_group_target_assignment_member, ShareGroupTargetAssignmentMemberKey)
            (share_group_target_assignment_member, ShareGroupTargetAssignmentMemberValue)
            (share_group_target_assignment_metadata, ShareGroupTargetAssignmentMetadataKey)
            (share_group_target_assignment_metadata, ShareGroupTargetAssignmentMetadataValue)
            (share_snapshot, ShareSnapshotKey)
            (share_snapshot, ShareSnapshotValue)
            (share_update, ShareUpdateKey)
            (share_update, ShareUpdateValue)
            (streams_group_current_member_assignment, StreamsGroupCurrentMemberAssignmentKey)
            (streams_group_current_member_assignment, StreamsGroupCurrentMemberAssignmentValue)
            (streams_group_member_metadata, StreamsGroupMemberMetadataKey)
            (streams_group_member_metadata, StreamsGroupMemberMetadataValue)
            (streams_group_metadata, StreamsGroupMetadataKey)
            (streams_group_metadata, StreamsGroupMetadataValue)
            (streams_group_target_assignment_member, StreamsGroupTargetAssignmentMemberKey)
            (streams_group_target_assignment_member, StreamsGroupTargetAssignmentMemberValue)
            (streams_group_target_assignment_metadata, StreamsGroupTargetAssignmentMetadataKey)
            (streams_group_target_assignment_metadata, StreamsGroupTargetAssignmentMetadataValue)
            (streams_group_topology, StreamsGroupTopologyKey)
            (streams_group_topology, StreamsGroupTopologyValue)
        }
    };
}
