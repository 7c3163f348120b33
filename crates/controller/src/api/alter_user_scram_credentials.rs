//! `AlterUserScramCredentials` (key 51).

use std::collections::BTreeSet;

use metadata::MetadataImage;
use protocol::Str;
use protocol::messages::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
};
use types::ErrorCode;

use super::admin_api::{AdminApi, AdminRequestContext, error_fields};
use crate::decide::{AlterScramError, ControllerResult, alter_scram};

pub(super) struct AlterScramCredentialsApi;

impl AdminApi for AlterScramCredentialsApi {
    type Request = AlterUserScramCredentialsRequest;
    type Response = AlterUserScramCredentialsResponse;

    fn evaluate(
        image: &MetadataImage,
        _context: &AdminRequestContext<'_>,
        _version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let ControllerResult { records, response } = alter_scram(image, request);
        let results = response.into_iter();
        ControllerResult {
            records,
            response: respond(results.map(|(user, result)| (user, error_fields(&result, code)))),
        }
    }

    fn refuse(_version: i16, request: &Self::Request, code: ErrorCode) -> Self::Response {
        let deleted = request.deletions.iter().map(|it| &it.name);
        let upserted = request.upsertions.iter().map(|it| &it.name);
        let users: BTreeSet<&Str> = deleted.chain(upserted).collect();
        let users = users.into_iter().cloned();
        respond(users.map(|user| (user, (code.to_wire(), None))))
    }
}

/// The response with a code and a message for each user.
fn respond(
    results: impl Iterator<Item = (Str, (i16, Option<Str>))>,
) -> AlterUserScramCredentialsResponse {
    let results =
        results.map(
            |(user, (error_code, error_message))| AlterUserScramCredentialsResult {
                user,
                error_code,
                error_message,
            },
        );
    AlterUserScramCredentialsResponse {
        results: results.collect(),
        ..AlterUserScramCredentialsResponse::default()
    }
}

const fn code(error: &AlterScramError) -> ErrorCode {
    match error {
        AlterScramError::TooMany => ErrorCode::PolicyViolation,
        AlterScramError::Twice => ErrorCode::DuplicateResource,
        AlterScramError::Mechanism => ErrorCode::UnsupportedSaslMechanism,
        AlterScramError::Missing => ErrorCode::ResourceNotFound,
        AlterScramError::NoName
        | AlterScramError::TooFewIterations
        | AlterScramError::TooManyIterations
        | AlterScramError::Salt
        | AlterScramError::NoPassword => ErrorCode::UnacceptableCredential,
    }
}
