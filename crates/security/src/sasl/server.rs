//! The server's end of a login, whatever the mechanism.

use super::bearer::{self, Identity};
use super::plain::Claim;
use super::scram::{Credential, ServerFinal, ServerFirst};
use super::{Hash, Mechanism, Refused};
use crate::Principal;

/// Where the users of a listener are looked up.
pub trait Accounts: Send + Sync {
    /// Whether that user has that password.
    fn has_password(&self, user: &str, password: &str) -> bool;

    /// The keys of that user; [made-up](Credential::made_up) ones if there are none.
    fn credential(&self, hash: Hash, user: &str) -> Credential;

    /// The keys of the delegation token of that id, and who a client with it is. `None` with any keys if there is no such
    /// token.
    fn delegation(&self, hash: Hash, id: &str) -> (Credential, Option<Visitor>) {
        (self.credential(hash, id), None)
    }

    /// Whom this token of an identity provider names.
    ///
    /// # Errors
    /// [`Refused::Token`], or [`Refused::NotYet`] if that may be different in a moment.
    fn bearer(&self, _token: &str) -> Result<Identity, Refused> {
        Err(Refused::Token(
            "no identity provider is configured".to_owned(),
        ))
    }
}

/// Who has logged in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Visitor {
    /// Who it is.
    pub principal: Principal,
    /// Until when that counts, in milliseconds since 1970. `None` for a password.
    pub expires_ms: Option<i64>,
    /// Whether the client has shown a delegation token. It may not ask for others then: they would last longer.
    pub has_delegation_token: bool,
}

impl Visitor {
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
pub struct Login(State);

#[derive(Debug)]
enum State {
    Plain,
    First(ServerFirst),
    Final(Box<ServerFinal>, Named),
    Bearer,
    External,
    /// The client has heard that its token is refused, and has to acknowledge it.
    Refused(Refused),
}

/// Whom a client has named that logs in with SCRAM.
#[derive(Debug)]
enum Named {
    User,
    /// `None` if there is no such token.
    Delegation(Option<Visitor>),
}

/// What follows from a client's message.
#[derive(Debug)]
pub enum Step {
    /// The client has to answer this.
    Next(Login, Vec<u8>),
    /// The client has shown who it is, and is told this.
    Done {
        /// Who it is.
        visitor: Visitor,
        /// The last message.
        answer: Vec<u8>,
    },
}

impl Login {
    /// Begins one. The nonce is random, never used twice, and has no comma.
    #[must_use]
    pub fn new(mechanism: Mechanism, nonce: String) -> Self {
        Self(match mechanism {
            Mechanism::Plain => State::Plain,
            Mechanism::Scram(hash) => State::First(ServerFirst { hash, nonce }),
            Mechanism::OAuthBearer => State::Bearer,
            Mechanism::External => State::External,
        })
    }

    /// Why the login has failed already, although the client has to say something more.
    #[must_use]
    pub const fn failure(&self) -> Option<&Refused> {
        match &self.0 {
            State::Refused(reason) => Some(reason),
            _ => None,
        }
    }

    /// Takes the client's next message.
    ///
    /// # Errors
    /// The login has failed.
    pub fn on_message(self, message: &[u8], accounts: &dyn Accounts) -> Result<Step, Refused> {
        match self.0 {
            State::Plain => {
                let claim = Claim::read(message)?;
                if !accounts.has_password(claim.user, claim.password) {
                    return Err(Refused::Invalid);
                }
                Ok(Step::Done {
                    visitor: Visitor::user(claim.user),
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
                Ok(Step::Next(
                    Self(State::Final(Box::new(state), named)),
                    answer,
                ))
            }
            State::Final(state, named) => {
                let (name, answer) = state.answer(message)?;
                let visitor = match named {
                    Named::User => Visitor::user(&name),
                    Named::Delegation(visitor) => visitor.ok_or(Refused::Invalid)?,
                };
                Ok(Step::Done { visitor, answer })
            }
            State::Bearer => show(message, accounts),
            // The server has checked the client's certificate before it offered this mechanism.
            State::External => match str::from_utf8(message) {
                Ok("") | Err(_) => Err(Refused::Malformed("EXTERNAL needs a user name in UTF-8")),
                Ok(user) => Ok(Step::Done {
                    visitor: Visitor::user(user),
                    answer: Vec::new(),
                }),
            },
            State::Refused(reason) => Err(reason),
        }
    }
}

fn show(message: &[u8], accounts: &dyn Accounts) -> Result<Step, Refused> {
    let claim = bearer::Claim::read(message)?;
    let identity = accounts.bearer(claim.token).and_then(|identity| {
        match claim.acts_as.is_empty() || claim.acts_as == identity.user {
            true => Ok(identity),
            false => Err(Refused::Token(
                "the authorization ID must match the token's user".to_owned(),
            )),
        }
    });
    match identity {
        Ok(Identity { user, expires_ms }) => Ok(Step::Done {
            visitor: Visitor {
                expires_ms: Some(expires_ms),
                ..Visitor::user(&user)
            },
            answer: Vec::new(),
        }),
        Err(reason @ Refused::Token(_)) => {
            let next = Login(State::Refused(reason));
            Ok(Step::Next(next, bearer::FAILED.to_vec()))
        }
        Err(other) => Err(other),
    }
}
