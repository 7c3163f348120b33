//! Delegation tokens: passwords with which clients log in as another user, for a while.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use config::server::Tokens;
use metadata::{MetadataImage, MetadataRecord, v1};
use protocol::messages::create_delegation_token::CreateDelegationTokenRequest;
use security::Principal;
use security::token::{TokenFingerprint, TokenInformation, TokenSecretKey};
use types::TimestampMs;

use super::ControllerResult;
use super::fields::new_uuid;

/// How many tokens there can be. All nodes have them in memory.
const TOKENS_MAX: usize = 100_000;
/// How many of them one user can have made, who needs no right for tokens of their own.
const TOKENS_OF_ONE_MAX: usize = 10_000;
/// How many users can renew a token, besides its owner.
const RENEWERS_MAX: usize = 100;
/// The type of all principals that can log in.
const USER: &str = "User";

/// Why a delegation token is not created, renewed or expired.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DelegationTokenError {
    /// `delegation.token.secret.key` is not set.
    #[error("delegation.token.secret.key is not set in the controller's configuration file")]
    Disabled,
    /// A principal's type is not `User`, or its name is empty.
    #[error("the principal type must be User")]
    PrincipalType,
    /// The cluster or the owner has too many tokens.
    #[error(
        "the limit of {TOKENS_MAX} delegation tokens per cluster or {TOKENS_OF_ONE_MAX} per user \
         has been reached"
    )]
    TooMany,
    /// The token has too many renewers.
    #[error("a delegation token can have at most {RENEWERS_MAX} renewers")]
    Renewers,
    /// No token has this HMAC.
    #[error("the delegation token was not found")]
    Unknown,
    /// The token has expired.
    #[error("the delegation token has expired")]
    Expired,
    /// The token belongs to another user.
    #[error("only the owner and the renewers of a delegation token can renew or expire it")]
    NotOwner,
}

/// The principal, time and settings of a delegation token request.
#[derive(Clone, Copy, Debug)]
pub struct TokenRequestContext<'a> {
    /// The client's user.
    pub by: &'a Principal,
    /// The wall-clock time.
    pub now_ms: TimestampMs,
    /// The controller's own configuration.
    pub tokens: &'a Tokens,
}

impl TokenRequestContext<'_> {
    fn secret(&self) -> Result<&TokenSecretKey, DelegationTokenError> {
        let secret = self.tokens.delegation_token_secret_key.as_ref();
        secret.ok_or(DelegationTokenError::Disabled)
    }

    /// That much later, or after `longest` if the client asks for nothing or too much.
    const fn after(&self, asked_ms: i64, longest: Duration) -> TimestampMs {
        let longest = millis(longest);
        let period = match asked_ms > 0 && asked_ms < longest {
            true => asked_ms,
            false => longest,
        };
        self.now_ms.saturating_add(period)
    }
}

/// Makes a token, and returns it with its password.
pub fn create_token(
    image: &MetadataImage,
    random: &mut dyn rand::Rng,
    context: TokenRequestContext<'_>,
    request: &CreateDelegationTokenRequest,
) -> ControllerResult<Result<(TokenInformation, Vec<u8>), DelegationTokenError>> {
    let made = (|| {
        let secret = context.secret()?;
        let own = image
            .tokens()
            .filter(|token| token.requester == *context.by);
        if image.token_count() >= TOKENS_MAX || own.count() >= TOKENS_OF_ONE_MAX {
            return Err(DelegationTokenError::TooMany);
        }
        if request.renewers.len() > RENEWERS_MAX {
            return Err(DelegationTokenError::Renewers);
        }
        let owner = match request.owner_principal_name.as_deref() {
            None | Some("") => context.by.clone(),
            Some(name) => {
                let kind = request.owner_principal_type.as_deref();
                user(kind.unwrap_or_default(), name)?
            }
        };
        let renewers = request.renewers.iter();
        let renewers = renewers.map(|it| user(&it.principal_type, &it.principal_name));
        let latest_ms = context.after(
            request.max_lifetime_ms,
            context.tokens.delegation_token_max_lifetime,
        );
        let expires_ms = context.after(0, context.tokens.delegation_token_expiry_time);
        let id: Arc<str> = new_uuid(random).to_string().into();
        let password = secret.password_of(&id);
        let token = TokenInformation {
            id,
            owner,
            requester: context.by.clone(),
            renewers: renewers.collect::<Result<_, _>>()?,
            issued_ms: context.now_ms,
            expires_ms: expires_ms.min(latest_ms),
            expires_at_the_latest_ms: latest_ms,
            fingerprint: TokenFingerprint::of(&password),
        };
        Ok((token, password))
    })();
    let record = made
        .iter()
        .map(|(token, _)| v1::DelegationToken::from(token).into());
    ControllerResult {
        records: record.collect(),
        response: made,
    }
}

fn user(kind: &str, name: &str) -> Result<Principal, DelegationTokenError> {
    match kind == USER && !name.is_empty() {
        true => Ok(Principal::user(name)),
        false => Err(DelegationTokenError::PrincipalType),
    }
}

/// Lets a token be used for longer. Returns until when.
#[must_use]
pub fn renew_token(
    image: &MetadataImage,
    context: TokenRequestContext<'_>,
    password: &[u8],
    period_ms: i64,
) -> ControllerResult<Result<TimestampMs, DelegationTokenError>> {
    let found =
        find(image, context, password).and_then(|token| match token.has_expired(context.now_ms) {
            true => Err(DelegationTokenError::Expired),
            false => own(token, context),
        });
    changed(found.map(|token| {
        let expires_ms = context.after(period_ms, context.tokens.delegation_token_expiry_time);
        until(token, expires_ms)
    }))
}

/// Ends a token: at once if the period is negative, or when it is over. Returns when that is.
#[must_use]
pub fn expire_token(
    image: &MetadataImage,
    context: TokenRequestContext<'_>,
    password: &[u8],
    period_ms: i64,
) -> ControllerResult<Result<TimestampMs, DelegationTokenError>> {
    let found = find(image, context, password).and_then(|token| own(token, context));
    changed(found.and_then(|token| match period_ms {
        ..0 => Ok((removal(token), context.now_ms)),
        _ if token.has_expired(context.now_ms) => Err(DelegationTokenError::Expired),
        period_ms => Ok(until(token, context.now_ms.saturating_add(period_ms))),
    }))
}

/// The records that remove tokens which cannot be used any more.
#[must_use]
pub fn remove_expired_tokens(image: &MetadataImage, now_ms: TimestampMs) -> Vec<MetadataRecord> {
    let expired = image.tokens().filter(|token| token.has_expired(now_ms));
    expired.map(|token| removal(token)).collect()
}

/// The records that remove the tokens of these owners.
pub(super) fn remove_tokens_of(
    image: &MetadataImage,
    owners: &BTreeSet<&str>,
) -> Vec<MetadataRecord> {
    let owned = image
        .tokens()
        .filter(|token| owners.contains(token.owner.name()));
    owned.map(|token| removal(token)).collect()
}

fn changed(
    result: Result<(MetadataRecord, TimestampMs), DelegationTokenError>,
) -> ControllerResult<Result<TimestampMs, DelegationTokenError>> {
    match result {
        Ok((record, at_ms)) => ControllerResult {
            records: vec![record],
            response: Ok(at_ms),
        },
        Err(error) => ControllerResult::only(Err(error)),
    }
}

/// The token with that password.
fn find<'a>(
    image: &'a MetadataImage,
    context: TokenRequestContext<'_>,
    password: &[u8],
) -> Result<&'a TokenInformation, DelegationTokenError> {
    context.secret()?;
    let token = image.token_with(password);
    token
        .map(|token| &**token)
        .ok_or(DelegationTokenError::Unknown)
}

/// The token, if the client may change it.
fn own<'a>(
    token: &'a TokenInformation,
    context: TokenRequestContext<'_>,
) -> Result<&'a TokenInformation, DelegationTokenError> {
    match token.may_be_renewed_by(context.by) {
        true => Ok(token),
        false => Err(DelegationTokenError::NotOwner),
    }
}

fn until(token: &TokenInformation, expires_ms: TimestampMs) -> (MetadataRecord, TimestampMs) {
    let expires_ms = expires_ms.min(token.expires_at_the_latest_ms);
    let record = v1::DelegationToken {
        expires_ms,
        ..v1::DelegationToken::from(token)
    };
    (record.into(), expires_ms)
}

fn removal(token: &TokenInformation) -> MetadataRecord {
    let id = token.id.to_string();
    v1::RemoveDelegationToken { id }.into()
}

const fn millis(duration: Duration) -> i64 {
    let ms = duration.as_millis();
    match ms < i64::MAX as u128 {
        #[expect(clippy::cast_possible_truncation, reason = "compared above")]
        true => ms as i64,
        false => i64::MAX,
    }
}
