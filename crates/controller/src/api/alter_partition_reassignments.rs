//! `AlterPartitionReassignments` (key 45).

use metadata::MetadataImage;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use types::{ErrorCode, PartitionIndex};

use super::admin_api::{AdminApi, AdminRequestContext, error_fields};
use crate::decide::{ControllerResult, ReassignmentError, alter_partition_reassignments};

/// The first version in which a request can forbid a change of the replication factor.
const FACTOR_CHANGE_FROM: i16 = 1;

pub(super) struct AlterReassignmentsApi;

impl AdminApi for AlterReassignmentsApi {
    type Request = AlterPartitionReassignmentsRequest;
    type Response = AlterPartitionReassignmentsResponse;

    fn timeout_ms(request: &Self::Request) -> Option<i32> {
        Some(request.timeout_ms)
    }

    fn evaluate(
        image: &MetadataImage,
        context: &AdminRequestContext<'_>,
        version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let may_change = request.allow_replication_factor_change || version < FACTOR_CHANGE_FROM;
        let ControllerResult { records, response } =
            alter_partition_reassignments(image, &request.topics, may_change, &context.damaged);
        let responses = response
            .into_iter()
            .map(|(name, answers)| ReassignableTopicResponse {
                name,
                partitions: answers.iter().map(partition).collect(),
            });
        let responses = responses.collect();
        ControllerResult {
            records,
            response: AlterPartitionReassignmentsResponse {
                responses,
                ..nothing(version, request)
            },
        }
    }

    fn refuse(version: i16, request: &Self::Request, code: ErrorCode) -> Self::Response {
        let refused = |index: PartitionIndex| ReassignablePartitionResponse {
            partition_index: index,
            error_code: code.to_wire(),
            error_message: None,
        };
        let responses = request
            .topics
            .iter()
            .map(|topic| ReassignableTopicResponse {
                name: topic.name.clone(),
                partitions: topic
                    .partitions
                    .iter()
                    .map(|partition| refused(partition.partition_index))
                    .collect(),
            });
        AlterPartitionReassignmentsResponse {
            error_code: code.to_wire(),
            responses: responses.collect(),
            ..nothing(version, request)
        }
    }
}

fn nothing(
    version: i16,
    request: &AlterPartitionReassignmentsRequest,
) -> AlterPartitionReassignmentsResponse {
    let defaults = AlterPartitionReassignmentsResponse::default();
    AlterPartitionReassignmentsResponse {
        allow_replication_factor_change: match version {
            FACTOR_CHANGE_FROM.. => request.allow_replication_factor_change,
            _ => defaults.allow_replication_factor_change,
        },
        error_message: None,
        ..defaults
    }
}

fn partition(
    (index, result): &(PartitionIndex, Result<(), ReassignmentError>),
) -> ReassignablePartitionResponse {
    let (error_code, error_message) = error_fields(result, code);
    ReassignablePartitionResponse {
        partition_index: *index,
        error_code,
        error_message,
    }
}

const fn code(error: &ReassignmentError) -> ErrorCode {
    match error {
        ReassignmentError::UnknownTopic(_) | ReassignmentError::UnknownPartition { .. } => {
            ErrorCode::UnknownTopicOrPartition
        }
        ReassignmentError::NotInProgress { .. } => ErrorCode::NoReassignmentInProgress,
        ReassignmentError::Assignment(_)
        | ReassignmentError::Unclean { .. }
        | ReassignmentError::NeededForMinIsr(_)
        | ReassignmentError::NeededForRepair(_) => ErrorCode::InvalidReplicaAssignment,
        ReassignmentError::Policy(_) => ErrorCode::PolicyViolation,
        ReassignmentError::FactorChange { .. } => ErrorCode::InvalidReplicationFactor,
    }
}
