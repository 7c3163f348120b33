//! The client side of SASL authentication, for all mechanisms.

use std::fmt;

use super::gssapi::{self, GssContext};
use super::plain::PlainMessage;
use super::scram::{ScramClientFinal, ScramClientFirst};
use super::{Hash, SaslError, SaslMechanism, bearer};

/// The client's state during an authentication.
pub struct SaslClient(State);

enum State {
    /// The last message is sent.
    Complete,
    First(ScramClientFirst),
    Final(ScramClientFinal),
    Bearer,
    GssapiTicket(Box<dyn GssContext>),
    GssapiVerified(Box<dyn GssContext>),
    /// The server has refused the token, with this status.
    Refused(String),
}

impl SaslClient {
    /// Begins one. Returns the first message to the server. The nonce is random, and has no comma. For OAUTHBEARER the
    /// token stands in place of the password, and no user is named: the token does that. GSSAPI has no
    /// passwords, so a server rejects this message; see [`Self::gssapi`].
    #[must_use]
    pub fn new(
        mechanism: SaslMechanism,
        user: &str,
        password: &str,
        nonce: &str,
    ) -> (Self, Vec<u8>) {
        match mechanism {
            SaslMechanism::Plain => (
                Self(State::Complete),
                PlainMessage { user, password }.write(),
            ),
            SaslMechanism::External | SaslMechanism::Gssapi => (Self(State::Complete), user.into()),
            SaslMechanism::Scram(hash) => {
                let (state, message) = ScramClientFirst::new(hash, user, password, nonce);
                (Self(State::First(state)), message)
            }
            SaslMechanism::OAuthBearer => {
                Self::bearer(password, &bearer::SaslExtensions::default())
            }
        }
    }

    /// As [`SaslClient::new`], for OAUTHBEARER with SASL extensions.
    #[must_use]
    pub fn bearer(token: &str, extensions: &bearer::SaslExtensions) -> (Self, Vec<u8>) {
        let response = bearer::BearerInitialResponse { acts_as: "", token };
        (Self(State::Bearer), response.write(extensions))
    }

    /// As [`SaslClient::new`], with a delegation token and its password.
    #[must_use]
    pub fn with_delegation_token(
        hash: Hash,
        id: &str,
        password: &str,
        nonce: &str,
    ) -> (Self, Vec<u8>) {
        let (state, message) = ScramClientFirst::with_token(hash, id, password, nonce);
        (Self(State::First(state)), message)
    }

    /// Begins GSSAPI. The first message is the ticket that the context has made, with mutual authentication.
    #[must_use]
    pub fn gssapi(context: Box<dyn GssContext>) -> Self {
        Self(State::GssapiTicket(context))
    }

    /// Takes the server's answer. Returns the next message, or `None` if the login is complete.
    ///
    /// # Errors
    /// The server cannot be trusted, or does not keep to the mechanism.
    pub fn on_answer(self, answer: &[u8]) -> Result<Option<(Self, Vec<u8>)>, SaslError> {
        match self.0 {
            State::Complete => Ok(None),
            State::First(state) => {
                let (state, message) = state.answer(answer)?;
                Ok(Some((Self(State::Final(state)), message)))
            }
            State::Final(state) => state.check(answer).map(|()| None),
            State::Bearer if answer.is_empty() => Ok(None),
            State::Bearer => {
                let status = bearer::read_failure(answer)?;
                Ok(Some((
                    Self(State::Refused(status)),
                    bearer::ACKNOWLEDGED.to_vec(),
                )))
            }
            State::GssapiTicket(mut context) => {
                context.verify_server(answer)?;
                Ok(Some((Self(State::GssapiVerified(context)), Vec::new())))
            }
            State::GssapiVerified(mut context) => {
                gssapi::check_layers(&mut *context, answer)?;
                let choice = context.wrap(&gssapi::NO_SECURITY_LAYER)?;
                Ok(Some((Self(State::Complete), choice)))
            }
            State::Refused(status) => Err(SaslError::Token(status)),
        }
    }
}

/// Prints no passwords.
impl fmt::Debug for SaslClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SaslClient").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Principal;
    use crate::sasl::bearer::BearerIdentity;
    use crate::sasl::scram::{ITERATIONS_MIN, StoredScramCredential};
    use crate::sasl::{
        AuthenticatedUser, CredentialProvider, RevocableCredential, SaslServer, SaslServerStep,
    };

    /// Alice's password is `secret`, and so are her tokens. The id of her delegation token is `id`.
    struct OneUser;

    impl CredentialProvider for OneUser {
        fn has_password(&self, user: &str, password: &str) -> bool {
            (user, password) == ("alice", "secret")
        }

        fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential {
            match user {
                "alice" => {
                    StoredScramCredential::new(hash, "secret", b"salt".to_vec(), ITERATIONS_MIN)
                }
                _ => StoredScramCredential::decoy(hash, user, b"key"),
            }
        }

        fn delegation(
            &self,
            hash: Hash,
            id: &str,
        ) -> (StoredScramCredential, Option<AuthenticatedUser>) {
            let token = AuthenticatedUser {
                principal: Principal::user("alice"),
                expires_ms: Some(8),
                credential: Some(RevocableCredential::DelegationToken {
                    id: id.into(),
                    expires_ms: 8,
                }),
            };
            let credential =
                StoredScramCredential::new(hash, "secret", b"salt".to_vec(), ITERATIONS_MIN);
            (credential, (id == "id").then_some(token))
        }

        fn bearer(&self, token: &str) -> Result<BearerIdentity, SaslError> {
            match token {
                "secret" => Ok(BearerIdentity {
                    is_public: false,
                    groups: Vec::new(),
                    user: "alice".to_owned(),
                    expires_ms: 7,
                }),
                _ => Err(SaslError::Token("unknown".to_owned())),
            }
        }
    }

    fn log_in(
        mechanism: SaslMechanism,
        user: &str,
        password: &str,
    ) -> Result<AuthenticatedUser, SaslError> {
        talk(mechanism, SaslClient::new(mechanism, user, password, "one"))
    }

    fn talk(
        mechanism: SaslMechanism,
        (mut client, mut message): (SaslClient, Vec<u8>),
    ) -> Result<AuthenticatedUser, SaslError> {
        let mut server = SaslServer::new(mechanism, "two".to_owned());
        loop {
            match server.on_message(&message, &OneUser)? {
                SaslServerStep::Next(next, answer) => {
                    server = next;
                    (client, message) = client.on_answer(&answer)?.expect("not complete");
                }
                SaslServerStep::Done {
                    visitor: user,
                    answer,
                } => {
                    assert!(client.on_answer(&answer)?.is_none());
                    return Ok(user);
                }
            }
        }
    }

    #[test]
    fn both_ends_understand_each_other_in_each_mechanism() {
        let [with_secrets @ .., _gssapi] = SaslMechanism::ALL;
        for mechanism in with_secrets {
            let alice = AuthenticatedUser {
                principal: Principal::user("alice"),
                expires_ms: (mechanism == SaslMechanism::OAuthBearer).then_some(7),
                credential: match mechanism {
                    SaslMechanism::Plain => Some(RevocableCredential::Plain("alice".into())),
                    SaslMechanism::Scram(hash) => {
                        Some(RevocableCredential::Scram(hash, "alice".into()))
                    }
                    _ => None,
                },
            };
            assert_eq!(log_in(mechanism, "alice", "secret"), Ok(alice));
            assert_eq!(SaslMechanism::named(mechanism.name()), Some(mechanism));
            let wrong = log_in(mechanism, "alice", "Secret");
            if mechanism == SaslMechanism::OAuthBearer {
                assert_eq!(wrong, Err(SaslError::Token("unknown".to_owned())));
                continue;
            }
            assert_eq!(wrong, Err(SaslError::Invalid));
            assert_eq!(log_in(mechanism, "bob", "secret"), Err(SaslError::Invalid));
        }
    }

    #[test]
    fn a_delegation_token_is_not_its_owner_and_has_a_password_of_its_own() {
        for hash in [Hash::Sha256, Hash::Sha512] {
            let log_in = |id: &str, password: &str| {
                let begun = SaslClient::with_delegation_token(hash, id, password, "one");
                talk(SaslMechanism::Scram(hash), begun)
            };
            let user = log_in("id", "secret").expect("hers");
            assert_eq!(user.principal, Principal::user("alice"));
            assert_eq!(user.expires_ms, Some(8));
            assert!(user.has_delegation_token());
            assert_eq!(log_in("id", "Secret"), Err(SaslError::Invalid));
            // A user's name is no token, even with the right password.
            assert_eq!(log_in("alice", "secret"), Err(SaslError::Invalid));
        }
    }
}
