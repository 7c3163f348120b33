//! The server's end of a login, whatever the mechanism.

use super::bearer::{self, BearerIdentity};
use super::plain::PlainMessage;
use super::scram::{ScramServerFinal, ScramServerFirst, StoredScramCredential};
use super::{Hash, SaslError, SaslMechanism};
use crate::Principal;

/// Where the users of a listener are looked up.
pub trait CredentialProvider: Send + Sync {
    /// Whether that user has that password.
    fn has_password(&self, user: &str, password: &str) -> bool;

    /// The keys of that user; [made-up](StoredScramCredential::decoy) ones if there are none.
    fn credential(&self, hash: Hash, user: &str) -> StoredScramCredential;

    /// The keys of the delegation token of that id, and who a client with it is. `None` with any keys if there is no such
    /// token.
    fn delegation(
        &self,
        hash: Hash,
        id: &str,
    ) -> (StoredScramCredential, Option<AuthenticatedUser>) {
        (self.credential(hash, id), None)
    }

    /// Whom this token of an identity provider names.
    ///
    /// # Errors
    /// [`SaslError::TokenInformation`], or [`SaslError::NotYet`] if that may be different in a moment.
    fn bearer(&self, _token: &str) -> Result<BearerIdentity, SaslError> {
        Err(SaslError::Token(
            "no identity provider is configured".to_owned(),
        ))
    }
}

/// Who has logged in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthenticatedUser {
    /// Who it is.
    pub principal: Principal,
    /// Until when that counts, in milliseconds since 1970. `None` for a password.
    pub expires_ms: Option<i64>,
    /// Whether the client has shown a delegation token. It may not ask for others then: they would last longer.
    pub has_delegation_token: bool,
}

impl AuthenticatedUser {
    /// One with a password.
    fn user(name: &str) -> Self {
        Self {
            principal: Principal::user(name),
            expires_ms: None,
            has_delegation_token: false,
        }
    }
}

/// A login under way.
#[derive(Debug)]
pub struct SaslServer(State);

#[derive(Debug)]
enum State {
    Plain,
    First(ScramServerFirst),
    Final(Box<ScramServerFinal>, Named),
    Bearer,
    External,
    /// The client has heard that its token is refused, and has to acknowledge it.
    Refused(SaslError),
}

/// Whom a client has named that logs in with SCRAM.
#[derive(Debug)]
enum Named {
    User,
    /// `None` if there is no such token.
    Delegation(Option<AuthenticatedUser>),
}

/// What follows from a client's message.
#[derive(Debug)]
pub enum SaslServerStep {
    /// The client has to answer this.
    Next(SaslServer, Vec<u8>),
    /// The client has shown who it is, and is told this.
    Done {
        /// Who it is.
        visitor: AuthenticatedUser,
        /// The last message.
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
                Ok(SaslServerStep::Done {
                    visitor: AuthenticatedUser::user(claim.user),
                    answer: Vec::new(),
                })
            }
            State::First(state) => {
                let hash = state.hash;
                let mut named = Named::User;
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
                    Named::User => AuthenticatedUser::user(&name),
                    Named::Delegation(visitor) => visitor.ok_or(SaslError::Invalid)?,
                };
                Ok(SaslServerStep::Done { visitor, answer })
            }
            State::Bearer => show(message, accounts),
            // The server has checked the client's certificate before it offered this mechanism.
            State::External => match str::from_utf8(message) {
                Ok("") | Err(_) => Err(SaslError::Malformed("EXTERNAL needs a user name in UTF-8")),
                Ok(user) => Ok(SaslServerStep::Done {
                    visitor: AuthenticatedUser::user(user),
                    answer: Vec::new(),
                }),
            },
            State::Refused(reason) => Err(reason),
        }
    }
}

fn show(message: &[u8], accounts: &dyn CredentialProvider) -> Result<SaslServerStep, SaslError> {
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
        Ok(BearerIdentity { user, expires_ms }) => Ok(SaslServerStep::Done {
            visitor: AuthenticatedUser {
                expires_ms: Some(expires_ms),
                ..AuthenticatedUser::user(&user)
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
