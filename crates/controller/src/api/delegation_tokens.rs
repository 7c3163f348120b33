//! `CreateDelegationToken` (key 38), `RenewDelegationToken` (39) and `ExpireDelegationToken` (40).

use metadata::MetadataImage;
use protocol::Str;
use protocol::messages::create_delegation_token::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};
use protocol::messages::expire_delegation_token::{
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
};
use protocol::messages::renew_delegation_token::{
    RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};
use types::ErrorCode;

use super::admin_api::{AdminApi, AdminRequestContext};
use crate::decide::{
    ControllerResult, DelegationTokenError, TokenRequestContext, create_token, expire_token,
    renew_token,
};

pub(super) struct CreateDelegationTokenApi;
pub(super) struct RenewDelegationTokenApi;
pub(super) struct ExpireDelegationTokenApi;

impl AdminApi for CreateDelegationTokenApi {
    type Request = CreateDelegationTokenRequest;
    type Response = CreateDelegationTokenResponse;

    fn evaluate(
        image: &MetadataImage,
        context: &AdminRequestContext<'_>,
        version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let mut random = context.random();
        let ControllerResult { records, response } =
            create_token(image, &mut random, asked(context), request);
        let response = match response {
            Err(error) => Self::refuse(version, request, code(&error)),
            Ok((token, password)) => {
                let (owner, requester) = (&token.owner, &token.requester);
                // Older versions have no place for them.
                let (requester_kind, requester_name) = match version {
                    3.. => (requester.kind().into(), requester.name().into()),
                    _ => (Str::default(), Str::default()),
                };
                CreateDelegationTokenResponse {
                    principal_type: owner.kind().into(),
                    principal_name: owner.name().into(),
                    token_requester_principal_type: requester_kind,
                    token_requester_principal_name: requester_name,
                    issue_timestamp_ms: token.issued_ms,
                    expiry_timestamp_ms: token.expires_ms,
                    max_timestamp_ms: token.expires_at_the_latest_ms,
                    token_id: (&*token.id).into(),
                    hmac: password.into(),
                    ..CreateDelegationTokenResponse::default()
                }
            }
        };
        ControllerResult { records, response }
    }

    fn refuse(_version: i16, _request: &Self::Request, code: ErrorCode) -> Self::Response {
        CreateDelegationTokenResponse {
            error_code: code.to_wire(),
            ..CreateDelegationTokenResponse::default()
        }
    }
}

macro_rules! changes {
    ($($api:ident: $request:ident, $response:ident, $decide:path, $period:ident;)*) => {
        $(impl AdminApi for $api {
            type Request = $request;
            type Response = $response;

            fn evaluate(
                image: &MetadataImage,
                context: &AdminRequestContext<'_>,
                version: i16,
                request: &Self::Request,
            ) -> ControllerResult<Self::Response> {
                let decision = $decide(image, asked(context), &request.hmac, request.$period);
                let response = match decision.response {
                    Ok(expiry_timestamp_ms) => $response {
                        expiry_timestamp_ms,
                        ..$response::default()
                    },
                    Err(refusal) => Self::refuse(version, request, code(&refusal)),
                };
                ControllerResult {
                    records: decision.records,
                    response,
                }
            }

            fn refuse(_version: i16, _request: &Self::Request, code: ErrorCode) -> Self::Response {
                $response {
                    error_code: code.to_wire(),
                    ..$response::default()
                }
            }
        })*
    };
}

changes! {
    RenewDelegationTokenApi: RenewDelegationTokenRequest, RenewDelegationTokenResponse, renew_token, renew_period_ms;
    ExpireDelegationTokenApi: ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, expire_token, expiry_time_period_ms;
}

const fn asked<'a>(context: &AdminRequestContext<'a>) -> TokenRequestContext<'a> {
    TokenRequestContext {
        by: context.principal,
        now_ms: context.now_ms,
        tokens: &context.settings.tokens,
    }
}

const fn code(error: &DelegationTokenError) -> ErrorCode {
    match error {
        DelegationTokenError::Disabled => ErrorCode::DelegationTokenAuthDisabled,
        DelegationTokenError::PrincipalType => ErrorCode::InvalidPrincipalType,
        DelegationTokenError::TooMany | DelegationTokenError::Renewers => {
            ErrorCode::PolicyViolation
        }
        DelegationTokenError::Unknown => ErrorCode::DelegationTokenNotFound,
        DelegationTokenError::Expired => ErrorCode::DelegationTokenExpired,
        DelegationTokenError::NotOwner => ErrorCode::DelegationTokenOwnerMismatch,
    }
}
