//! Delegation tokens. The image has them, and the active controller makes, renews and ends them.

use std::collections::BTreeSet;

use bytes::Bytes;
use metadata::MetadataImage;
use net::server::ServiceReply;
use protocol::frame::decode_body;
use protocol::messages::create_delegation_token::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};
use protocol::messages::describe_delegation_token::{
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
};
use protocol::messages::expire_delegation_token::ExpireDelegationTokenResponse;
use protocol::messages::renew_delegation_token::RenewDelegationTokenResponse;
use protocol::{Message, Str};
use security::Principal;
use security::acl::{Operation, ResourceKind};
use security::token::{TokenInformation, TokenSecretKey};
use types::ErrorCode;

use super::{RequestContext, forward};

pub(crate) fn create(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    let refused = |code: ErrorCode| {
        ctx.respond(&CreateDelegationTokenResponse {
            error_code: code.to_wire(),
            ..CreateDelegationTokenResponse::default()
        })
    };
    if let Some(code) = error(ctx) {
        return refused(code);
    }
    let Ok(request) = decode_body::<CreateDelegationTokenRequest>(body.clone(), ctx.version())
    else {
        return ServiceReply::Close("malformed request");
    };
    let kind = request.owner_principal_type.unwrap_or_default();
    if let Some(name) = request.owner_principal_name.filter(|name| !name.is_empty()) {
        let owner = format!("{kind}:{name}");
        let is_own = owner == ctx.principal().as_str();
        if !is_own && !ctx.authorize(Operation::CreateTokens, ResourceKind::User, &owner) {
            return refused(ErrorCode::DelegationTokenAuthorizationFailed);
        }
    }
    forward::handle(ctx, body)
}

pub(crate) fn renew(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    change(ctx, body, |code| RenewDelegationTokenResponse {
        error_code: code.to_wire(),
        ..RenewDelegationTokenResponse::default()
    })
}

pub(crate) fn expire(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    change(ctx, body, |code| ExpireDelegationTokenResponse {
        error_code: code.to_wire(),
        ..ExpireDelegationTokenResponse::default()
    })
}

/// The controller knows whose token it is.
fn change<M: Message>(
    ctx: &RequestContext<'_>,
    body: Bytes,
    refused: impl FnOnce(ErrorCode) -> M,
) -> ServiceReply {
    match error(ctx) {
        Some(code) => ctx.respond(&refused(code)),
        None => forward::handle(ctx, body),
    }
}

/// Why the client gets no token and cannot change any. Below the level that has them, the active controller may be of a
/// version that does not know what is asked.
fn error(ctx: &RequestContext<'_>) -> Option<ErrorCode> {
    let has_tokens = secret(ctx).is_some();
    match () {
        // Only those who have shown who they are may ask for tokens, and not with one that ends sooner.
        () if ctx.connection.principal.is_none() || ctx.connection.has_delegation_token => {
            Some(ErrorCode::DelegationTokenRequestNotAllowed)
        }
        () if !has_tokens => Some(ErrorCode::DelegationTokenAuthDisabled),
        () if would_escape_restrictions(ctx) => Some(ErrorCode::DelegationTokenRequestNotAllowed),
        () => None,
    }
}

/// A delegation token carries no groups, so its holder would escape their DENY ACLs, including those created later.
/// A public account would likewise gain what is allowed to all users. Describing a token reveals its password too.
fn would_escape_restrictions(ctx: &RequestContext<'_>) -> bool {
    let (principal, policy) = (ctx.principal(), ctx.state.core.config.access.as_ref());
    (principal.has_groups() || principal.is_public())
        && policy.is_some_and(|policy| !policy.is_super_user(principal))
}

fn secret<'a>(ctx: &'a RequestContext<'_>) -> Option<&'a TokenSecretKey> {
    ctx.state
        .core
        .config
        .tokens
        .delegation_token_secret_key
        .as_ref()
}

pub(crate) fn describe(
    ctx: &RequestContext<'_>,
    request: DescribeDelegationTokenRequest,
) -> ServiceReply {
    let tokens = match (error(ctx), secret(ctx)) {
        // Below that level there are none.
        (None | Some(ErrorCode::UnsupportedVersion), Some(secret)) => {
            Ok(described(ctx, &ctx.image(), secret, &request))
        }
        (error, _) => Err(error.unwrap_or(ErrorCode::DelegationTokenAuthDisabled)),
    };
    ctx.respond(&DescribeDelegationTokenResponse {
        error_code: tokens.as_ref().err().map_or(0, |code| code.to_wire()),
        tokens: tokens.unwrap_or_default(),
        ..DescribeDelegationTokenResponse::default()
    })
}

/// The tokens that the client may see, of the owners and renewers that it names. Tokens that have expired are of no use
/// any more, and wait to be deleted.
fn described(
    ctx: &RequestContext<'_>,
    image: &MetadataImage,
    secret: &TokenSecretKey,
    request: &DescribeDelegationTokenRequest,
) -> Vec<DescribedDelegationToken> {
    let named = request.owners.as_ref().map(|owners| {
        let owners = owners.iter();
        let owners = owners.map(|it| format!("{}:{}", it.principal_type, it.principal_name));
        owners
            .filter_map(|text| Principal::parse(&text))
            .collect::<BTreeSet<_>>()
    });
    let authorizer = ctx.guard(image);
    let may_see = |token: &TokenInformation| {
        holders(token).any(|holder| holder == ctx.principal())
            || authorizer.authorize(
                Operation::Describe,
                ResourceKind::DelegationToken,
                &token.id,
            )
            || authorizer.authorize(
                Operation::DescribeTokens,
                ResourceKind::User,
                token.owner.as_str(),
            )
    };
    let is_wanted = |token: &TokenInformation| {
        let named = named.as_ref();
        named.is_none_or(|named| holders(token).any(|holder| named.contains(holder)))
    };
    let now_ms = ctx.state.core.clock.wall_ms();
    let tokens = image.tokens().filter(|token| !token.has_expired(now_ms));
    let seen = tokens.filter(|token| is_wanted(token) && may_see(token));
    let described = seen.filter_map(|token| {
        let password = secret.password_of_token(token)?;
        Some(description(token, password, ctx.version()))
    });
    described.collect()
}

/// Whose token it is: the owner, the renewers, and who had it made.
fn holders(token: &TokenInformation) -> impl Iterator<Item = &Principal> {
    [&token.owner, &token.requester]
        .into_iter()
        .chain(&token.renewers)
}

fn description(
    token: &TokenInformation,
    password: Vec<u8>,
    version: i16,
) -> DescribedDelegationToken {
    let split = |principal: &Principal| -> (Str, Str) {
        (principal.kind().into(), principal.name().into())
    };
    let (principal_type, principal_name) = split(&token.owner);
    // Older versions have no place for who asked.
    let (requester_type, requester_name) = match version {
        3.. => split(&token.requester),
        _ => (Str::new(), Str::new()),
    };
    let renewers = token.renewers.iter().map(|renewer| {
        let (principal_type, principal_name) = split(renewer);
        DescribedDelegationTokenRenewer {
            principal_type,
            principal_name,
        }
    });
    DescribedDelegationToken {
        principal_type,
        principal_name,
        token_requester_principal_type: requester_type,
        token_requester_principal_name: requester_name,
        issue_timestamp: token.issued_ms,
        expiry_timestamp: token.expires_ms,
        max_timestamp: token.expires_at_the_latest_ms,
        token_id: (&*token.id).into(),
        hmac: password.into(),
        renewers: renewers.collect(),
    }
}
