//! `AlterClientQuotas` (key 49).

use metadata::MetadataImage;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, RequestEntryData, ResponseEntryData,
};
use types::ErrorCode;

use super::admin_api::{AdminApi, AdminRequestContext, error_fields};
use crate::decide::{AlterQuotasError, ControllerResult, alter_quotas};

pub(super) struct AlterClientQuotasApi;

impl AdminApi for AlterClientQuotasApi {
    type Request = AlterClientQuotasRequest;
    type Response = AlterClientQuotasResponse;

    fn evaluate(
        image: &MetadataImage,
        _context: &AdminRequestContext<'_>,
        _version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let ControllerResult { records, response } = alter_quotas(image, request);
        let results = request.entries.iter().zip(&response);
        let entries = results.map(|(entry, result)| {
            let (error_code, error_message) = error_fields(result, code);
            ResponseEntryData {
                error_code,
                error_message,
                ..about(entry)
            }
        });
        ControllerResult {
            records,
            response: respond(entries.collect()),
        }
    }

    fn refuse(_version: i16, request: &Self::Request, code: ErrorCode) -> Self::Response {
        let entries = request.entries.iter().map(|entry| ResponseEntryData {
            error_code: code.to_wire(),
            ..about(entry)
        });
        respond(entries.collect())
    }
}

fn about(entry: &RequestEntryData) -> ResponseEntryData {
    ResponseEntryData {
        entity: entry.entity.clone(),
        error_message: None,
        ..ResponseEntryData::default()
    }
}

fn respond(entries: Vec<ResponseEntryData>) -> AlterClientQuotasResponse {
    AlterClientQuotasResponse {
        entries,
        ..AlterClientQuotasResponse::default()
    }
}

const fn code(error: &AlterQuotasError) -> ErrorCode {
    match error {
        AlterQuotasError::TooMany => ErrorCode::PolicyViolation,
        AlterQuotasError::Twice(_)
        | AlterQuotasError::Empty
        | AlterQuotasError::Type(_)
        | AlterQuotasError::EmptyName(_)
        | AlterQuotasError::Mixed
        | AlterQuotasError::Address(_)
        | AlterQuotasError::Key(_)
        | AlterQuotasError::NotFinite(_)
        | AlterQuotasError::NotPositive(_)
        | AlterQuotasError::NotWhole(_) => ErrorCode::InvalidRequest,
    }
}
