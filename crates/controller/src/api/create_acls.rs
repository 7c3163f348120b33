//! `CreateAcls` (key 30).

use metadata::MetadataImage;
use protocol::messages::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};
use types::ErrorCode;

use super::admin_api::{AdminApi, AdminRequestContext, error_fields};
use crate::decide::{AclChangeError, ControllerResult, create_acls};

pub(super) struct CreateAclsApi;

impl AdminApi for CreateAclsApi {
    type Request = CreateAclsRequest;
    type Response = CreateAclsResponse;

    fn evaluate(
        image: &MetadataImage,
        _context: &AdminRequestContext<'_>,
        _version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let ControllerResult { records, response } = create_acls(image, &request.creations);
        let results = response.iter().map(|result| {
            let (error_code, text) = error_fields(result, code);
            AclCreationResult {
                error_code,
                // As in Kafka, an empty text where all is well.
                error_message: Some(text.unwrap_or_default()),
            }
        });
        ControllerResult {
            records,
            response: respond(results.collect()),
        }
    }

    fn refuse(_version: i16, request: &Self::Request, code: ErrorCode) -> Self::Response {
        let refused = AclCreationResult {
            error_code: code.to_wire(),
            error_message: None,
        };
        respond(vec![refused; request.creations.len()])
    }
}

fn respond(results: Vec<AclCreationResult>) -> CreateAclsResponse {
    CreateAclsResponse {
        results,
        ..CreateAclsResponse::default()
    }
}

/// The code of a refusal, also for `DeleteAcls`.
pub(super) const fn code(error: &AclChangeError) -> ErrorCode {
    match error {
        AclChangeError::TooMany => ErrorCode::PolicyViolation,
        AclChangeError::TooManyRemoved
        | AclChangeError::TooSlow
        | AclChangeError::Word { .. }
        | AclChangeError::NoName
        | AclChangeError::ClusterName
        | AclChangeError::Principal(_)
        | AclChangeError::NoHost
        | AclChangeError::Range(_)
        | AclChangeError::Filter(_) => ErrorCode::InvalidRequest,
    }
}
