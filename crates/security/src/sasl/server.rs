//! The server side of SASL authentication, for all mechanisms.

use super::bearer::{self, BearerIdentity};
use super::gssapi::{self, AcceptedTicket};
use super::plain::PlainMessage;
use super::scram::{ScramServerFinal, ScramServerFirst, StoredScramCredential};
use super::{Hash, RevocableCredential, SaslError, SaslMechanism};
use crate::Principal;

/// Looks up the credentials of a listener's users.
pub trait CredentialProvider: Send + Sync {
    /// Whether `password` is the PLAIN password of `user`.
    fn has_password(&self, user: &str, password: &str) -> bool;

    /// The SCRAM credential of `user`, or a [decoy](StoredScramCredential::decoy) if there is none.
    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential;

    /// The SCRAM credential of the delegation token `id`, and the user as whom it authenticates.
    /// For an unknown token, the user is `None` and the credential is arbitrary.
    fn delegation(
        &self,
        hash: Hash,
        id: &str,
    ) -> (StoredScramCredential, Option<AuthenticatedUser>) {
        (self.credential(hash, id), None)
    }

    /// Validates an OAUTHBEARER token and returns its identity.
    ///
    /// # Errors
    /// [`SaslError::Token`], or [`SaslError::NotYet`] if a retry may succeed.
    fn bearer(&self, _token: &str) -> Result<BearerIdentity, SaslError> {
        Err(SaslError::Token(
            "no identity provider is configured".to_owned(),
        ))
    }

    /// Validates a Kerberos ticket. It blocks, as do all later steps of GSSAPI.
    ///
    /// # Errors
    /// [`SaslError::Kerberos`].
    fn kerberos(&self, _ticket: &[u8]) -> Result<AcceptedTicket, SaslError> {
        Err(SaslError::Invalid)
    }

    /// Whether the sessions that began with `credential` must end.
    fn is_revoked(&self, _credential: &RevocableCredential) -> bool {
        false
    }

    /// Whether this node itself authenticates to other nodes as `principal`.
    fn is_own_user(&self, _principal: &Principal) -> bool {
        false
    }
}

/// The identity that an authentication has established.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthenticatedUser {
    /// The user's principal.
    pub principal: Principal,
    /// When the credential expires, in milliseconds since the epoch. `None` for a password.
    pub expires_ms: Option<i64>,
    /// `None` if the cluster does not manage the credential, such as a Kerberos ticket.
    pub credential: Option<RevocableCredential>,
}

impl AuthenticatedUser {
    /// A user whose credential does not expire.
    fn user(name: &str, credential: Option<RevocableCredential>) -> Self {
        Self {
            principal: Principal::user(name),
            expires_ms: None,
            credential,
        }
    }

    /// Whether the client used a delegation token. Such a client may not request further tokens,
    /// which would outlive its own.
    #[must_use]
    pub const fn has_delegation_token(&self) -> bool {
        matches!(
            self.credential,
            Some(RevocableCredential::DelegationToken { .. })
        )
    }
}

/// The server's state during an authentication.
#[derive(Debug)]
pub struct SaslServer(State);

#[derive(Debug)]
enum State {
    Plain,
    First(ScramServerFirst),
    Final(Box<ScramServerFinal>, Named),
    Bearer,
    Gssapi,
    GssapiProved(AcceptedTicket),
    GssapiOffered(AcceptedTicket),
    External,
    /// The client has heard that its token is refused, and has to acknowledge it.
    Refused(SaslError),
}

/// Whom a client has named that logs in with SCRAM.
#[derive(Debug)]
enum Named {
    User(Hash),
    /// `None` if there is no such token.
    Delegation(Option<AuthenticatedUser>),
}

/// The result of evaluating a client's message.
#[derive(Debug)]
pub enum SaslServerStep {
    /// The authentication continues with this challenge.
    Next(SaslServer, Vec<u8>),
    /// The client has authenticated.
    Done {
        /// The authenticated user.
        visitor: AuthenticatedUser,
        /// The server's final message.
        answer: Vec<u8>,
    },
}

impl SaslServer {
    /// Begins one. The nonce is random, never used twice, and has no comma.
    #[must_use]
    pub fn new(mechanism: SaslMechanism, nonce: String) -> Self {
        Self(match mechanism {
            SaslMechanism::Plain => State::Plain,
            SaslMechanism::Scram(hash) => State::First(ScramServerFirst { hash, nonce }),
            SaslMechanism::OAuthBearer => State::Bearer,
            SaslMechanism::Gssapi => State::Gssapi,
            SaslMechanism::External => State::External,
        })
    }

    /// Why the login has failed already, although the client has to say something more.
    #[must_use]
    pub const fn failure(&self) -> Option<&SaslError> {
        match &self.0 {
            State::Refused(reason) => Some(reason),
            _ => None,
        }
    }

    /// Takes the client's next message.
    ///
    /// # Errors
    /// The login has failed.
    pub fn on_message(
        self,
        message: &[u8],
        accounts: &dyn CredentialProvider,
    ) -> Result<SaslServerStep, SaslError> {
        match self.0 {
            State::Plain => {
                let claim = PlainMessage::read(message)?;
                if !accounts.has_password(claim.user, claim.password) {
                    return Err(SaslError::Invalid);
                }
                let credential = RevocableCredential::Plain(claim.user.to_owned());
                Ok(SaslServerStep::Done {
                    visitor: AuthenticatedUser::user(claim.user, Some(credential)),
                    answer: Vec::new(),
                })
            }
            State::First(state) => {
                let hash = state.hash;
                let mut named = Named::User(hash);
                let (state, answer) = state.answer(message, |name, is_token| {
                    if !is_token {
                        return accounts.credential(hash, name);
                    }
                    let (credential, visitor) = accounts.delegation(hash, name);
                    named = Named::Delegation(visitor);
                    credential
                })?;
                Ok(SaslServerStep::Next(
                    Self(State::Final(Box::new(state), named)),
                    answer,
                ))
            }
            State::Final(state, named) => {
                let (name, answer) = state.answer(message)?;
                let visitor = match named {
                    Named::User(hash) => {
                        let credential = RevocableCredential::Scram(hash, name.clone());
                        AuthenticatedUser::user(&name, Some(credential))
                    }
                    Named::Delegation(visitor) => visitor.ok_or(SaslError::Invalid)?,
                };
                Ok(SaslServerStep::Done { visitor, answer })
            }
            State::Bearer => validate_bearer(message, accounts),
            State::Gssapi => {
                let mut ticket = accounts.kerberos(message)?;
                let proof = std::mem::take(&mut ticket.proof);
                let next = Self(State::GssapiProved(ticket));
                if proof.is_empty() {
                    return next.on_message(&[], accounts);
                }
                Ok(SaslServerStep::Next(next, proof))
            }
            State::GssapiProved(mut ticket) => {
                let offer = ticket.context.wrap(&gssapi::NO_SECURITY_LAYER)?;
                Ok(SaslServerStep::Next(
                    Self(State::GssapiOffered(ticket)),
                    offer,
                ))
            }
            State::GssapiOffered(mut ticket) => {
                gssapi::check_layers(&mut *ticket.context, message)?;
                Ok(SaslServerStep::Done {
                    visitor: AuthenticatedUser::user(&ticket.user, None),
                    answer: Vec::new(),
                })
            }
            // The server has checked the client's certificate before it offered this mechanism.
            State::External => match str::from_utf8(message) {
                Ok("") | Err(_) => Err(SaslError::Malformed("EXTERNAL needs a user name in UTF-8")),
                Ok(user) => Ok(SaslServerStep::Done {
                    visitor: AuthenticatedUser::user(user, None),
                    answer: Vec::new(),
                }),
            },
            State::Refused(reason) => Err(reason),
        }
    }
}

fn validate_bearer(
    message: &[u8],
    accounts: &dyn CredentialProvider,
) -> Result<SaslServerStep, SaslError> {
    let claim = bearer::BearerInitialResponse::read(message)?;
    let identity = accounts.bearer(claim.token).and_then(|identity| {
        match claim.acts_as.is_empty() || claim.acts_as == identity.user {
            true => Ok(identity),
            false => Err(SaslError::Token(
                "the authorization ID must match the token's user".to_owned(),
            )),
        }
    });
    match identity {
        Ok(identity) => Ok(SaslServerStep::Done {
            visitor: AuthenticatedUser {
                expires_ms: Some(identity.expires_ms),
                principal: identity.into_principal(),
                credential: None,
            },
            answer: Vec::new(),
        }),
        Err(reason @ SaslError::Token(_)) => {
            let next = SaslServer(State::Refused(reason));
            Ok(SaslServerStep::Next(next, bearer::FAILED.to_vec()))
        }
        Err(other) => Err(other),
    }
}
