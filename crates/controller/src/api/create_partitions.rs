//! `CreatePartitions` (key 37).

use metadata::MetadataImage;
use protocol::messages::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopicResult,
};
use types::ErrorCode;

use super::admin_api::{AdminApi, AdminRequestContext, error_fields};
use crate::decide::{ControllerResult, CreatePartitionsError, create_partitions};

pub(super) struct CreatePartitionsApi;

impl AdminApi for CreatePartitionsApi {
    type Request = CreatePartitionsRequest;
    type Response = CreatePartitionsResponse;
    const REFUSES_FROM: Option<i16> = Some(3);

    fn timeout_ms(request: &Self::Request) -> Option<i32> {
        Some(request.timeout_ms)
    }

    fn throttle_after(_version: i16, response: &mut Self::Response, kept: usize) {
        let results = response.results.iter_mut();
        for result in results
            .filter(|result| result.error_code == ErrorCode::None.to_wire())
            .skip(kept)
        {
            result.error_code = ErrorCode::ThrottlingQuotaExceeded.to_wire();
        }
    }

    fn evaluate(
        image: &MetadataImage,
        context: &AdminRequestContext<'_>,
        _version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let mut random = context.random();
        let ControllerResult { records, response } = create_partitions(
            image,
            context.settings,
            &mut random,
            request,
            context.now_ms,
        );
        let results = response.into_iter().map(|(name, result)| {
            let (error_code, error_message) = error_fields(&result, code);
            CreatePartitionsTopicResult {
                name,
                error_code,
                error_message,
            }
        });
        let results = results.collect();
        ControllerResult {
            records,
            response: CreatePartitionsResponse {
                results,
                ..CreatePartitionsResponse::default()
            },
        }
    }

    fn refuse(_version: i16, request: &Self::Request, code: ErrorCode) -> Self::Response {
        let results = request
            .topics
            .iter()
            .map(|topic| CreatePartitionsTopicResult {
                name: topic.name.clone(),
                error_code: code.to_wire(),
                error_message: None,
            });
        CreatePartitionsResponse {
            results: results.collect(),
            ..CreatePartitionsResponse::default()
        }
    }
}

const fn code(error: &CreatePartitionsError) -> ErrorCode {
    match error {
        CreatePartitionsError::Duplicate => ErrorCode::InvalidRequest,
        CreatePartitionsError::UnknownTopic(_) => ErrorCode::UnknownTopicOrPartition,
        CreatePartitionsError::SameCount(_) | CreatePartitionsError::FewerThanNow { .. } => {
            ErrorCode::InvalidPartitions
        }
        CreatePartitionsError::TooManyPartitions | CreatePartitionsError::Policy(_) => {
            ErrorCode::PolicyViolation
        }
        // Kafka does add partitions here. Groups then lose their offsets, because they are stored in other
        // partitions.
        CreatePartitionsError::Internal(_) => ErrorCode::PolicyViolation,
        CreatePartitionsError::OffsetsNotRecovered => ErrorCode::CoordinatorNotAvailable,
        CreatePartitionsError::Placement(_) => ErrorCode::InvalidReplicationFactor,
        CreatePartitionsError::AssignmentCount { .. } | CreatePartitionsError::Assignment(_) => {
            ErrorCode::InvalidReplicaAssignment
        }
    }
}
