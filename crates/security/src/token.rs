//! Delegation tokens (KIP-48): temporary credentials with which a client acts as the token's owner.
//!
//! A token's password (its HMAC) is computed from its id and `delegation.token.secret.key`, which
//! all nodes have in their configuration files. The metadata log therefore contains no password.

use std::fmt;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use sha2::{Digest as _, Sha256};

use crate::Principal;
use crate::sasl::Hash;
use crate::sasl::scram::StoredScramCredential;

/// The metadata of a delegation token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenInformation {
    /// The token id, which is not secret.
    pub id: Arc<str>,
    /// The principal as which a client with this token authenticates.
    pub owner: Principal,
    /// The principal that requested the token.
    pub requester: Principal,
    /// The principals that may renew or expire the token, besides the owner.
    pub renewers: Vec<Principal>,
    /// When the token was issued, in milliseconds since the epoch.
    pub issued_ms: i64,
    /// When the token expires, unless it is renewed.
    pub expires_ms: i64,
    /// The time beyond which the token cannot be renewed.
    pub expires_at_the_latest_ms: i64,
    /// Identifies the token when a client presents its password.
    pub fingerprint: TokenFingerprint,
}

/// The SHA-256 of a token's password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TokenFingerprint(pub [u8; 32]);

impl TokenFingerprint {
    /// That of this password.
    #[must_use]
    pub fn of(password: &[u8]) -> Self {
        Self(Sha256::digest(password).into())
    }
}

impl TokenInformation {
    /// Whether it can be used no more.
    #[must_use]
    pub const fn has_expired(&self, now_ms: i64) -> bool {
        self.expires_ms < now_ms || self.expires_at_the_latest_ms < now_ms
    }

    /// Whether this one may renew and end it.
    #[must_use]
    pub fn may_be_renewed_by(&self, principal: &Principal) -> bool {
        self.owner == *principal || self.renewers.contains(principal)
    }
}

/// The secret from which the passwords of tokens are computed: `delegation.token.secret.key`.
#[derive(Clone, PartialEq, Eq)]
pub struct TokenSecretKey(Arc<str>);

impl TokenSecretKey {
    /// `None` if it is empty.
    #[must_use]
    pub fn new(text: &str) -> Option<Self> {
        (!text.is_empty()).then(|| Self(text.into()))
    }

    /// The password of the token of that id. Clients write it in base64.
    #[must_use]
    pub fn password_of(&self, id: &str) -> Vec<u8> {
        Hash::Sha512.hmac(self.0.as_bytes(), id.as_bytes())
    }

    /// The password of a token; `None` if it was made with another secret, and is of no use.
    #[must_use]
    pub fn password_of_token(&self, token: &TokenInformation) -> Option<Vec<u8>> {
        let password = self.password_of(&token.id);
        (TokenFingerprint::of(&password) == token.fingerprint).then_some(password)
    }

    /// What a server needs to let in clients with that token, unless it is of no use. Takes milliseconds.
    #[must_use]
    pub fn credential_of(
        &self,
        hash: Hash,
        token: &TokenInformation,
        salt: Vec<u8>,
        iterations: u32,
    ) -> Option<StoredScramCredential> {
        let password = BASE64_STANDARD.encode(self.password_of_token(token)?);
        Some(StoredScramCredential::new(
            hash, &password, salt, iterations,
        ))
    }
}

/// Prints no secret.
impl fmt::Debug for TokenSecretKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compared with `openssl dgst -sha512 -hmac secret`.
    #[test]
    fn a_password_is_that_of_kafka() {
        let secret = TokenSecretKey::new("secret").expect("not empty");
        let password = BASE64_STANDARD.encode(secret.password_of("id"));
        assert_eq!(password, EXPECTED);
        let mut token = token();
        token.fingerprint = TokenFingerprint::of(&secret.password_of("id"));
        for hash in [Hash::Sha256, Hash::Sha512] {
            let credential = secret.credential_of(hash, &token, b"salt".to_vec(), 1);
            assert!(credential.expect("of use").is_of(hash, EXPECTED));
        }
        let other = TokenSecretKey::new("another one").expect("not empty");
        assert_eq!(other.password_of_token(&token), None);
        assert_eq!(TokenSecretKey::new(""), None);
        assert_eq!(format!("{secret:?}"), "Secret");
    }

    const EXPECTED: &str =
        "Kqsj84D2HvmnERp8qX9vArB3GxbAuhDMEIr1tUmF+G2LDc2MvQOsR0wzsnmFNi7dP/oFGK58nkU+HO7dU1F2tQ==";

    fn token() -> TokenInformation {
        let user = |name| Principal::user(name);
        TokenInformation {
            id: "id".into(),
            owner: user("ana"),
            requester: user("eva"),
            renewers: vec![user("ben")],
            issued_ms: 0,
            expires_ms: 10,
            expires_at_the_latest_ms: 20,
            fingerprint: TokenFingerprint::of(b""),
        }
    }

    #[test]
    fn a_token_ends_when_it_expires_or_can_be_renewed_no_more() {
        let token = token();
        assert!(!token.has_expired(10) && token.has_expired(11));
        let may = |name| token.may_be_renewed_by(&Principal::user(name));
        assert!(may("ana") && may("ben") && !may("eva"));
    }
}
