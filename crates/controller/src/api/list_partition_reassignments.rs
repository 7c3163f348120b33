//! `ListPartitionReassignments` (key 46). Changes nothing, but the controller answers it, because its image is the
//! newest.

use metadata::MetadataImage;
use protocol::messages::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use types::{ErrorCode, NodeId};

use super::admin_api::{AdminApi, AdminRequestContext};
use crate::decide::{ControllerResult, OngoingReassignment, list_partition_reassignments};

pub(super) struct ListReassignmentsApi;

impl AdminApi for ListReassignmentsApi {
    type Request = ListPartitionReassignmentsRequest;
    type Response = ListPartitionReassignmentsResponse;

    fn evaluate(
        image: &MetadataImage,
        _context: &AdminRequestContext<'_>,
        _version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let found = list_partition_reassignments(image, request.topics.as_deref());
        let topics = found
            .into_iter()
            .map(|(name, ongoing)| OngoingTopicReassignment {
                name,
                partitions: ongoing.iter().map(partition).collect(),
            });
        ControllerResult::only(ListPartitionReassignmentsResponse {
            error_message: None,
            topics: topics.collect(),
            ..ListPartitionReassignmentsResponse::default()
        })
    }

    fn refuse(_version: i16, _request: &Self::Request, code: ErrorCode) -> Self::Response {
        ListPartitionReassignmentsResponse {
            error_code: code.to_wire(),
            error_message: None,
            ..ListPartitionReassignmentsResponse::default()
        }
    }
}

fn partition(ongoing: &OngoingReassignment) -> OngoingPartitionReassignment {
    let ids = |nodes: &[NodeId]| nodes.iter().map(|node| node.0).collect();
    OngoingPartitionReassignment {
        partition_index: ongoing.index,
        replicas: ids(&ongoing.partition.replicas),
        adding_replicas: ids(&ongoing.partition.adding_replicas),
        removing_replicas: ids(&ongoing.partition.removing_replicas),
    }
}
