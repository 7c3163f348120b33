//! `SaslHandshake` (17) and `SaslAuthenticate` (36) on a listener whose clients do not log in. On the others, they never
//! get here: see `net::server::Gate`.

use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use types::ErrorCode;

use super::RequestContext;

pub(crate) fn handshake(ctx: &RequestContext<'_>, _request: SaslHandshakeRequest) -> ServiceReply {
    ctx.respond(&handshake_refusal())
}

pub(crate) fn authenticate(
    ctx: &RequestContext<'_>,
    _request: SaslAuthenticateRequest,
) -> ServiceReply {
    ctx.respond(&authenticate_refusal())
}

pub(super) fn handshake_refusal() -> SaslHandshakeResponse {
    SaslHandshakeResponse {
        error_code: ErrorCode::IllegalSaslState.to_wire(),
        ..SaslHandshakeResponse::default()
    }
}

pub(super) fn authenticate_refusal() -> SaslAuthenticateResponse {
    let message = "SaslAuthenticate request received after successful authentication";
    SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState.to_wire(),
        error_message: Some(Str::from_static(message)),
        ..SaslAuthenticateResponse::default()
    }
}
