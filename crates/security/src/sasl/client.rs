//! The client's end of a login, whatever the mechanism.

use std::fmt;

use super::plain::Claim;
use super::scram::{ClientFinal, ClientFirst};
use super::{Hash, Mechanism, Refused, bearer};

/// A login under way.
pub struct ClientLogin(State);

enum State {
    Plain,
    First(ClientFirst),
    Final(ClientFinal),
    Bearer,
    /// The server has refused the token, with this status.
    Refused(String),
}

impl ClientLogin {
    /// Begins one. Returns the first message to the server. The nonce is random, and has no comma. For OAUTHBEARER the
    /// token stands in place of the password, and no user is named: the token does that.
    #[must_use]
    pub fn new(mechanism: Mechanism, user: &str, password: &str, nonce: &str) -> (Self, Vec<u8>) {
        match mechanism {
            Mechanism::Plain => (Self(State::Plain), Claim { user, password }.write()),
            Mechanism::External => (Self(State::Plain), user.into()),
            Mechanism::Scram(hash) => {
                let (state, message) = ClientFirst::new(hash, user, password, nonce);
                (Self(State::First(state)), message)
            }
            Mechanism::OAuthBearer => {
                let claim = bearer::Claim {
                    acts_as: "",
                    token: password,
                };
                (Self(State::Bearer), claim.write())
            }
        }
    }

    /// As [`ClientLogin::new`], with a delegation token and its password.
    #[must_use]
    pub fn with_delegation_token(
        hash: Hash,
        id: &str,
        password: &str,
        nonce: &str,
    ) -> (Self, Vec<u8>) {
        let (state, message) = ClientFirst::with_token(hash, id, password, nonce);
        (Self(State::First(state)), message)
    }

    /// Takes the server's answer. Returns the next message, or `None` if the login is complete.
    ///
    /// # Errors
    /// The server cannot be trusted, or does not keep to the mechanism.
    pub fn on_answer(self, answer: &[u8]) -> Result<Option<(Self, Vec<u8>)>, Refused> {
        match self.0 {
            State::Plain => Ok(None),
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
            State::Refused(status) => Err(Refused::Token(status)),
        }
    }
}

/// Prints no passwords.
impl fmt::Debug for ClientLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientLogin").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Principal;
    use crate::sasl::bearer::Identity;
    use crate::sasl::scram::{Credential, ITERATIONS_MIN};
    use crate::sasl::{Accounts, Login, Step, Visitor};

    /// Alice's password is `secret`, and so are her tokens. The id of her delegation token is `id`.
    struct OneUser;

    impl Accounts for OneUser {
        fn has_password(&self, user: &str, password: &str) -> bool {
            (user, password) == ("alice", "secret")
        }

        fn credential(&self, hash: Hash, user: &str) -> Credential {
            match user {
                "alice" => Credential::new(hash, "secret", b"salt".to_vec(), ITERATIONS_MIN),
                _ => Credential::made_up(hash, user, b"key"),
            }
        }

        fn delegation(&self, hash: Hash, id: &str) -> (Credential, Option<Visitor>) {
            let token = Visitor {
                principal: Principal::user("alice"),
                expires_ms: Some(8),
                has_delegation_token: true,
            };
            let credential = Credential::new(hash, "secret", b"salt".to_vec(), ITERATIONS_MIN);
            (credential, (id == "id").then_some(token))
        }

        fn bearer(&self, token: &str) -> Result<Identity, Refused> {
            match token {
                "secret" => Ok(Identity {
                    user: "alice".to_owned(),
                    expires_ms: 7,
                }),
                _ => Err(Refused::Token("unknown".to_owned())),
            }
        }
    }

    fn log_in(mechanism: Mechanism, user: &str, password: &str) -> Result<Visitor, Refused> {
        talk(
            mechanism,
            ClientLogin::new(mechanism, user, password, "one"),
        )
    }

    fn talk(
        mechanism: Mechanism,
        (mut client, mut message): (ClientLogin, Vec<u8>),
    ) -> Result<Visitor, Refused> {
        let mut server = Login::new(mechanism, "two".to_owned());
        loop {
            match server.on_message(&message, &OneUser)? {
                Step::Next(next, answer) => {
                    server = next;
                    (client, message) = client.on_answer(&answer)?.expect("not complete");
                }
                Step::Done { visitor, answer } => {
                    assert!(client.on_answer(&answer)?.is_none());
                    return Ok(visitor);
                }
            }
        }
    }

    #[test]
    fn both_ends_understand_each_other_in_each_mechanism() {
        for mechanism in Mechanism::ALL {
            let alice = Visitor {
                principal: Principal::user("alice"),
                expires_ms: (mechanism == Mechanism::OAuthBearer).then_some(7),
                has_delegation_token: false,
            };
            assert_eq!(log_in(mechanism, "alice", "secret"), Ok(alice));
            assert_eq!(Mechanism::named(mechanism.name()), Some(mechanism));
            let wrong = log_in(mechanism, "alice", "Secret");
            if mechanism == Mechanism::OAuthBearer {
                assert_eq!(wrong, Err(Refused::Token("unknown".to_owned())));
                continue;
            }
            assert_eq!(wrong, Err(Refused::Invalid));
            assert_eq!(log_in(mechanism, "bob", "secret"), Err(Refused::Invalid));
        }
    }

    #[test]
    fn a_delegation_token_is_not_its_owner_and_has_a_password_of_its_own() {
        for hash in [Hash::Sha256, Hash::Sha512] {
            let log_in = |id: &str, password: &str| {
                let begun = ClientLogin::with_delegation_token(hash, id, password, "one");
                talk(Mechanism::Scram(hash), begun)
            };
            let visitor = log_in("id", "secret").expect("hers");
            assert_eq!(visitor.principal, Principal::user("alice"));
            assert_eq!(visitor.expires_ms, Some(8));
            assert!(visitor.has_delegation_token);
            assert_eq!(log_in("id", "Secret"), Err(Refused::Invalid));
            // A user's name is no token, even with the right password.
            assert_eq!(log_in("alice", "secret"), Err(Refused::Invalid));
        }
    }
}
