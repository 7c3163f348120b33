//! Requests about the cluster, its users and rules.

use protocol::Str;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::describe_client_quotas::DescribeClientQuotasRequest;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_delegation_token::DescribeDelegationTokenRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, RequestPartitionData, RequestTopicData,
};
use protocol::messages::describe_transactions::DescribeTransactionsRequest;
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, UserName,
};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::list_config_resources::ListConfigResourcesRequest;
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use super::TOPICS;
use super::visitor::{Visitor, each, one};

pub(super) async fn ask(visitor: &mut Visitor) {
    see(visitor).await;
    change(visitor).await;
    users_and_rules(visitor).await;
}

async fn see(visitor: &mut Visitor) {
    let request = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..DescribeClusterRequest::default()
    };
    visitor
        .ask(request, |it| {
            let operations = it.cluster_authorized_operations;
            let mut codes = one(it.error_code);
            codes.push(("operations".to_owned(), operations));
            codes
        })
        .await;
    let partition = RequestPartitionData { partition_index: 0 };
    let metadata = RequestTopicData {
        topic_name: Str::from_static("__cluster_metadata"),
        partitions: vec![partition],
    };
    let request = DescribeQuorumRequest {
        topics: vec![metadata],
    };
    visitor.ask(request, |it| one(it.error_code)).await;
    let request = DescribeLogDirsRequest::default();
    visitor.ask(request, |it| one(it.error_code)).await;
    let request = DescribeClientQuotasRequest::default();
    visitor.ask(request, |it| one(it.error_code)).await;
    let request = ListConfigResourcesRequest::default();
    visitor.ask(request, |it| one(it.error_code)).await;
    let request = ListPartitionReassignmentsRequest {
        topics: None,
        ..ListPartitionReassignmentsRequest::default()
    };
    visitor.ask(request, |it| one(it.error_code)).await;
    let request = DescribeTransactionsRequest {
        transactional_ids: vec![Str::from_static("payments")],
    };
    visitor
        .ask(request, |it| each!(it.transaction_states, transactional_id))
        .await;
    let request = DescribeDelegationTokenRequest::default();
    visitor.ask(request, |it| one(it.error_code)).await;
}

async fn alter_log_dirs(visitor: &mut Visitor) {
    let topic = |name| AlterReplicaLogDirTopic {
        name: Str::from_static(name),
        partitions: vec![0],
    };
    let dir = AlterReplicaLogDir {
        path: Str::from_static("/unknown"),
        topics: TOPICS.map(topic).to_vec(),
    };
    let request = AlterReplicaLogDirsRequest { dirs: vec![dir] };
    visitor
        .ask(request, |response| {
            each!(response.results, topic_name, partitions)
        })
        .await;
}

async fn change(visitor: &mut Visitor) {
    alter_log_dirs(visitor).await;
    let partition = ReassignablePartition {
        partition_index: 0,
        replicas: None,
    };
    let topic = |name| ReassignableTopic {
        name: Str::from_static(name),
        partitions: vec![partition.clone()],
    };
    let request = AlterPartitionReassignmentsRequest {
        topics: TOPICS.map(topic).to_vec(),
        ..AlterPartitionReassignmentsRequest::default()
    };
    visitor
        .ask(request, |it| each!(it.responses, name, partitions))
        .await;
    let topic = |name| TopicPartitions {
        topic: Str::from_static(name),
        partitions: vec![0],
    };
    let request = ElectLeadersRequest {
        topic_partitions: Some(TOPICS.map(topic).to_vec()),
        ..ElectLeadersRequest::default()
    };
    visitor
        .ask(request, |it| {
            each!(it.replica_election_results, topic, partition_result)
        })
        .await;
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: 10_000,
        producer_id: -1,
        producer_epoch: -1,
    };
    visitor.ask(request, |it| one(it.error_code)).await;
    let update = FeatureUpdateKey {
        feature: Str::from_static("unknown.version"),
        max_version_level: 1,
        ..FeatureUpdateKey::default()
    };
    let request = UpdateFeaturesRequest {
        feature_updates: vec![update],
        validate_only: true,
        ..UpdateFeaturesRequest::default()
    };
    visitor.ask(request, |it| one(it.error_code)).await;
    let request = UnregisterBrokerRequest { broker_id: 77 };
    visitor.ask(request, |it| one(it.error_code)).await;
}

async fn users_and_rules(visitor: &mut Visitor) {
    const ANY: i8 = 1;
    let request = DescribeAclsRequest {
        resource_type_filter: ANY,
        pattern_type_filter: ANY,
        operation: ANY,
        permission_type: ANY,
        ..DescribeAclsRequest::default()
    };
    visitor.ask(request, |it| one(it.error_code)).await;
    let there_already = AclCreation {
        resource_type: 2,
        resource_name: Str::from_static("t-describe"),
        resource_pattern_type: 3,
        principal: Str::from_static("User:reader"),
        host: Str::from_static("*"),
        operation: 8,
        permission_type: 3,
    };
    let request = CreateAclsRequest {
        creations: vec![there_already],
    };
    visitor
        .ask(request, |it| one(it.results[0].error_code))
        .await;
    let filter = DeleteAclsFilter {
        resource_type_filter: ANY,
        pattern_type_filter: ANY,
        operation: ANY,
        permission_type: ANY,
        principal_filter: Some(Str::from_static("User:unknown")),
        ..DeleteAclsFilter::default()
    };
    let request = DeleteAclsRequest {
        filters: vec![filter],
    };
    visitor
        .ask(request, |it| one(it.filter_results[0].error_code))
        .await;
    let unknown = Str::from_static("unknown");
    let user = UserName {
        name: unknown.clone(),
    };
    let request = DescribeUserScramCredentialsRequest {
        users: Some(vec![user]),
    };
    visitor.ask(request, |it| one(it.error_code)).await;
    let deletion = ScramCredentialDeletion {
        name: unknown,
        mechanism: 1,
    };
    let request = AlterUserScramCredentialsRequest {
        deletions: vec![deletion],
        upsertions: Vec::new(),
    };
    visitor.ask(request, |it| each!(it.results, user)).await;
}
