//! Requests to the controllers that are about the cluster as a whole: handed on as they are, if the client may.

use bytes::Bytes;
use net::server::ServiceReply;
use protocol::Str;
use protocol::frame::decode_body;
use protocol::messages::add_raft_voter::AddRaftVoterResponse;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use protocol::messages::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
};
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsResponse;
use protocol::messages::remove_raft_voter::RemoveRaftVoterResponse;
use protocol::messages::unregister_broker::UnregisterBrokerResponse;
use protocol::messages::unregister_controller::UnregisterControllerResponse;
use protocol::messages::update_features::UpdateFeaturesResponse;
use security::acl::Operation;
use types::ErrorCode;

use super::{RequestContext, forward, unregister_controller};

const CODE: i16 = ErrorCode::ClusterAuthorizationFailed.to_wire();
pub(super) const WHY: Str = Str::from_static("Cluster authorization failed.");

macro_rules! guarded {
    ($($name:ident: $operation:ident, $response:ident, $go_on:path;)*) => {
        $(pub(crate) fn $name(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
            if ctx.authorize_cluster(Operation::$operation) {
                return $go_on(ctx, body);
            }
            ctx.respond(&$response {
                error_code: CODE,
                error_message: Some(WHY),
                ..$response::default()
            })
        })*
    };
}

guarded! {
    add_raft_voter: Alter, AddRaftVoterResponse, forward::handle;
    list_partition_reassignments: Describe, ListPartitionReassignmentsResponse, forward::handle;
    remove_raft_voter: Alter, RemoveRaftVoterResponse, forward::handle;
    unregister_broker: Alter, UnregisterBrokerResponse, forward::handle;
    unregister_controller: Alter, UnregisterControllerResponse, unregister_controller::handle;
    update_features: Alter, UpdateFeaturesResponse, forward::handle;
}

/// Why the client cannot change ACLs or users. Below the level that has them, the active controller may be of a version
/// that does not know what is asked, and would not answer.
pub(super) fn access_refusal(ctx: &RequestContext<'_>) -> Option<(ErrorCode, Str)> {
    let is_denied = !ctx.authorize_cluster(Operation::Alter);
    is_denied.then_some((ErrorCode::ClusterAuthorizationFailed, WHY))
}

/// As Kafka does it, each partition is told, too.
pub(crate) fn alter_partition_reassignments(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    if ctx.authorize_cluster(Operation::Alter) {
        return forward::handle(ctx, body);
    }
    let Ok(request) = decode_body::<AlterPartitionReassignmentsRequest>(body, ctx.version()) else {
        return ServiceReply::Close("malformed request");
    };
    let partition = |asked: &ReassignablePartition| ReassignablePartitionResponse {
        partition_index: asked.partition_index,
        error_code: CODE,
        error_message: Some(WHY),
    };
    let topics = request.topics.into_iter();
    let responses = topics.map(|topic| ReassignableTopicResponse {
        partitions: topic.partitions.iter().map(partition).collect(),
        name: topic.name,
    });
    ctx.respond(&AlterPartitionReassignmentsResponse {
        error_code: CODE,
        error_message: Some(WHY),
        responses: responses.collect(),
        ..AlterPartitionReassignmentsResponse::default()
    })
}

/// The oldest version has codes for partitions only.
pub(crate) fn elect_leaders(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    if ctx.authorize_cluster(Operation::Alter) {
        return forward::handle(ctx, body);
    }
    let version = ctx.version();
    let Ok(request) = decode_body::<ElectLeadersRequest>(body, version) else {
        return ServiceReply::Close("malformed request");
    };
    let topics = request.topic_partitions.into_iter().flatten();
    let results = topics.map(|topic| ReplicaElectionResult {
        partition_result: topic
            .partitions
            .iter()
            .map(|index| PartitionResult {
                partition_id: *index,
                error_code: CODE,
                error_message: Some(WHY),
            })
            .collect(),
        topic: topic.topic,
    });
    ctx.respond(&ElectLeadersResponse {
        error_code: if version >= 1 { CODE } else { 0 },
        replica_election_results: results.collect(),
        ..ElectLeadersResponse::default()
    })
}
