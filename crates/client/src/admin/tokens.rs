//! Delegation tokens: a secret with which a program acts for a user for a while, without the user's password.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use protocol::Str;
use protocol::messages::create_delegation_token::{
    CreatableRenewers, CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};
use protocol::messages::describe_delegation_token::{
    DescribeDelegationTokenOwner, DescribeDelegationTokenRequest, DescribeDelegationTokenResponse,
    DescribedDelegationToken,
};
use protocol::messages::expire_delegation_token::ExpireDelegationTokenRequest;
use protocol::messages::renew_delegation_token::RenewDelegationTokenRequest;
use security::Principal;
use types::TimestampMs;

use super::Admin;
use crate::{Error, Result};

/// As long as the brokers allow; or, when a token is to end, now.
const UNSAID: i64 = -1;

/// The secret of a token. In base64 it is the password of a SCRAM login whose user is the token's id.
#[derive(Clone, PartialEq, Eq)]
pub struct TokenHmac(Bytes);

/// A delegation token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DelegationToken {
    /// Its id.
    pub id: String,
    /// Its secret.
    pub hmac: TokenHmac,
    /// Whose rights it gives.
    pub owner: Principal,
    /// Who had it made. Brokers before Kafka 3.3 do not say.
    pub requester: Option<Principal>,
    /// Who may renew and end it, beside its owner. Empty when a token was just made.
    pub renewers: Vec<Principal>,
    /// When it was made.
    pub issued_ms: TimestampMs,
    /// When it ends, unless it is renewed.
    pub expires_ms: TimestampMs,
    /// When it ends in any case.
    pub ends_ms: TimestampMs,
}

/// A token to be made.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NewToken {
    /// Whose rights it gives: those of the caller if it is `None`.
    pub owner: Option<Principal>,
    /// Who may renew and end it, beside its owner.
    pub renewers: Vec<Principal>,
    /// When it ends in any case. If it is `None`, the brokers decide, and they allow no more than they would give.
    pub lifetime: Option<Duration>,
}

impl Admin {
    /// Makes a token. If an answer is lost and the request repeated, there may be another token, whose secret
    /// is lost.
    ///
    /// # Errors
    /// The cluster refuses it: `DELEGATION_TOKEN_AUTH_DISABLED` if it has no tokens, and
    /// `DELEGATION_TOKEN_REQUEST_NOT_ALLOWED` if the caller has not logged in, or with a token.
    pub async fn create_token(&self, token: &NewToken) -> Result<DelegationToken> {
        // Without an owner it is for the caller. Versions before 3 have no field for it, which an empty text allows.
        let (owner_type, owner_name) = token.owner.as_ref().map(parts).unwrap_or_default();
        let (owner_principal_type, owner_principal_name) = (Some(owner_type), Some(owner_name));
        let renewer = |principal| {
            let (principal_type, principal_name) = parts(principal);
            CreatableRenewers {
                principal_type,
                principal_name,
            }
        };
        let request = CreateDelegationTokenRequest {
            owner_principal_type,
            owner_principal_name,
            renewers: token.renewers.iter().map(renewer).collect(),
            max_lifetime_ms: period(token.lifetime),
        };
        let check = |response: &CreateDelegationTokenResponse| {
            Error::check(response.error_code, None, || {
                "create a delegation token".to_owned()
            })
        };
        let made = self.order(request, check).await?.response;
        check(&made)?;
        Ok(DelegationToken {
            id: made.token_id.to_string(),
            hmac: TokenHmac(made.hmac),
            owner: principal(&made.principal_type, &made.principal_name),
            requester: requester(
                &made.token_requester_principal_type,
                &made.token_requester_principal_name,
            ),
            renewers: Vec::new(),
            issued_ms: made.issue_timestamp_ms,
            expires_ms: made.expiry_timestamp_ms,
            ends_ms: made.max_timestamp_ms,
        })
    }

    /// The tokens that these users own or may renew, or all, as far as the caller may see them: their own, those that
    /// they may renew, and those that rules let them describe.
    ///
    /// # Errors
    /// As with [`Admin::create_token`].
    pub async fn describe_tokens(
        &self,
        users: Option<&[Principal]>,
    ) -> Result<Vec<DelegationToken>> {
        let user = |principal| {
            let (principal_type, principal_name) = parts(principal);
            DescribeDelegationTokenOwner {
                principal_type,
                principal_name,
            }
        };
        let request = DescribeDelegationTokenRequest {
            owners: users.map(|users| users.iter().map(user).collect()),
        };
        let check = |response: &DescribeDelegationTokenResponse| {
            Error::check(response.error_code, None, || {
                "describe delegation tokens".to_owned()
            })
        };
        let response = self.query(request, check).await?;
        check(&response)?;
        let mut tokens: Vec<_> = response.tokens.into_iter().map(described).collect();
        tokens.sort_by(|a, b| (a.issued_ms, &a.id).cmp(&(b.issued_ms, &b.id)));
        Ok(tokens)
    }

    /// Lets a token live for that time from now on, or for as long as the brokers give it. Returns when it ends.
    ///
    /// # Errors
    /// The cluster refuses it, or the token has ended.
    pub async fn renew_token(
        &self,
        hmac: &TokenHmac,
        time: Option<Duration>,
    ) -> Result<TimestampMs> {
        let request = RenewDelegationTokenRequest {
            hmac: hmac.0.clone(),
            renew_period_ms: period(time),
        };
        let response = self.order(request, |_response| Ok(())).await?.response;
        Error::check(response.error_code, None, || {
            "renew a delegation token".to_owned()
        })?;
        Ok(response.expiry_timestamp_ms)
    }

    /// Ends a token after that time, or at once.
    ///
    /// # Errors
    /// The cluster refuses it, or the token has ended.
    pub async fn expire_token(&self, hmac: &TokenHmac, after: Option<Duration>) -> Result<()> {
        let request = ExpireDelegationTokenRequest {
            hmac: hmac.0.clone(),
            expiry_time_period_ms: period(after),
        };
        let answered = self.order(request, |_response| Ok(())).await?;
        // An earlier try may have ended it.
        let gone = types::ErrorCode::DelegationTokenNotFound;
        let code = answered.code(answered.response.error_code, gone);
        Error::check(code, None, || "expire a delegation token".to_owned())
    }
}

fn period(time: Option<Duration>) -> i64 {
    time.map_or(UNSAID, |time| {
        i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
    })
}

fn described(token: DescribedDelegationToken) -> DelegationToken {
    let renewers = token.renewers.iter();
    let renewers = renewers.map(|it| principal(&it.principal_type, &it.principal_name));
    DelegationToken {
        renewers: renewers.collect(),
        id: token.token_id.to_string(),
        owner: principal(&token.principal_type, &token.principal_name),
        requester: requester(
            &token.token_requester_principal_type,
            &token.token_requester_principal_name,
        ),
        hmac: TokenHmac(token.hmac),
        issued_ms: token.issue_timestamp,
        expires_ms: token.expiry_timestamp,
        ends_ms: token.max_timestamp,
    }
}

/// Type and name, which requests about tokens have apart.
fn parts(principal: &Principal) -> (Str, Str) {
    (Str::from(principal.kind()), Str::from(principal.name()))
}

fn principal(kind: &str, name: &str) -> Principal {
    Principal::parse(&format!("{kind}:{name}")).unwrap_or_else(|| Principal::user(name))
}

/// Old versions of the answer leave it empty.
fn requester(kind: &str, name: &str) -> Option<Principal> {
    (!name.is_empty()).then(|| principal(kind, name))
}

impl TokenHmac {
    /// The secret itself.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for TokenHmac {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TokenHmac(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_principal_survives_being_taken_apart() {
        for text in ["User:alice", "User:CN=a:b,O=c", "Team:red"] {
            let whole = Principal::parse(text).expect("a principal");
            let (kind, name) = parts(&whole);
            assert_eq!(principal(&kind, &name), whole);
        }
    }

    #[test]
    fn a_secret_is_not_in_the_debug_output() {
        let hmac = TokenHmac(Bytes::from_static(b"secret"));
        assert_eq!(format!("{hmac:?}"), "TokenHmac(…)");
    }

    #[test]
    fn what_is_not_said_is_left_to_the_brokers() {
        assert_eq!(period(None), -1);
        assert_eq!(period(Some(Duration::from_secs(2))), 2000);
        assert_eq!(period(Some(Duration::MAX)), i64::MAX);
    }
}
