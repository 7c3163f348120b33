//! The client side of SASL authentication: the first requests on a new stream.
//!
//! ```text
//! client                                       server
//! SaslHandshake(mechanism)       ────────────►
//!                                ◄────────────  the mechanisms that it offers
//! SaslAuthenticate(message)      ────────────►  once, twice for SCRAM, and three times for GSSAPI
//!                                ◄────────────  answer, and how long the login lasts
//! ```
//!
//! The stream may already be encrypted. Nothing is read beyond the last response, so a
//! [`ClientConnection`](crate::client::ClientConnection) can take the stream over.
//!
//! With OAUTHBEARER, a client gets its token from a [`TokenSource`], and a server verifies the
//! token with the keys of an [`IdentityProvider`].

mod error;
mod exchange;
mod provider;
mod remote_document;
mod token;

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use protocol::Str;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use security::sasl::bearer::SaslExtensions;
use security::sasl::{SaslClient, SaslError, SaslMechanism};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use types::ErrorCode;

use exchange::SaslExchange;

pub use error::Error;
pub use provider::{IdentityProvider, JwksRefreshSchedule};
pub use remote_document::RemoteDocument;
pub use token::{ClientCredentialsGrant, TokenSource};

/// In this version the messages of the mechanism travel in requests of their own. Brokers have it since Kafka 1.0.
const HANDSHAKE_VERSION: i16 = 1;
/// The first version that tells how long the login lasts.
const AUTHENTICATE_VERSION: i16 = 1;

/// The SASL mechanism and the credentials with which a client authenticates.
#[derive(Clone, PartialEq, Eq)]
pub struct SaslAccount {
    /// `sasl.mechanism`.
    pub mechanism: SaslMechanism,
    /// The user name. Empty for OAUTHBEARER, where the token names the user.
    pub user: String,
    /// The user's password, or the token.
    pub password: String,
    /// Whether `user` and `password` are the id and the HMAC of a delegation token. Only for SCRAM.
    pub is_delegation: bool,
}

/// Prints no password.
impl fmt::Debug for SaslAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SaslAccount")
            .field("mechanism", &self.mechanism)
            .field("user", &self.user)
            .finish_non_exhaustive()
    }
}

/// What a client presents in one login.
#[derive(Debug)]
pub enum SaslCredential {
    /// A password or a token.
    Account(SaslAccount),
    /// An account with a token, and the extensions that are sent with it.
    Bearer(SaslAccount, SaslExtensions),
    /// A GSSAPI exchange with its first message.
    Ticket(Box<SaslClient>, Vec<u8>),
}

impl From<&SaslAccount> for SaslCredential {
    fn from(account: &SaslAccount) -> Self {
        Self::Account(account.clone())
    }
}

impl SaslCredential {
    /// The exchange with its first message, and the error that a rejection means unless the server explains it.
    fn begin(self) -> ((SaslClient, Vec<u8>), SaslMechanism, Option<Error>) {
        let account = match self {
            Self::Ticket(client, ticket) => {
                return ((*client, ticket), SaslMechanism::Gssapi, None);
            }
            Self::Bearer(account, extensions) => {
                let begun = SaslClient::bearer(&account.password, &extensions);
                return (begun, account.mechanism, Some(Error::invalid(&account)));
            }
            Self::Account(account) => account,
        };
        let nonce = format!("{:032x}", rand::random::<u128>());
        let (user, password) = (&account.user, &account.password);
        let begun = match account.mechanism {
            SaslMechanism::Scram(hash) if account.is_delegation => {
                SaslClient::with_delegation_token(hash, user, password, &nonce)
            }
            mechanism => SaslClient::new(mechanism, user, password, &nonce),
        };
        (begun, account.mechanism, Some(Error::invalid(&account)))
    }
}

/// The result of a successful authentication.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SaslSession {
    /// The session lifetime, after which the server closes the connection. `None` if it is
    /// unlimited.
    pub lifetime: Option<Duration>,
}

/// Logs in on a stream on which nothing was sent yet. All of it may take as long as `patience`.
///
/// # Errors
/// See [`Error`]. The stream is of no use then.
///
/// # Cancel safety
/// After the future was dropped, the stream is of no use.
pub async fn log_in<IO>(
    io: &mut IO,
    credential: impl Into<SaslCredential>,
    client_id: Option<&Str>,
    patience: Duration,
) -> Result<SaslSession, Error>
where
    IO: AsyncRead + AsyncWrite + Unpin,
{
    let exchange = SaslExchange::new(io, client_id.cloned());
    let talked = timeout(patience, converse(exchange, credential.into())).await;
    talked.unwrap_or(Err(Error::TimedOut { waited: patience }))
}

async fn converse<IO>(
    mut exchange: SaslExchange<'_, IO>,
    credential: SaslCredential,
) -> Result<SaslSession, Error>
where
    IO: AsyncRead + AsyncWrite + Unpin,
{
    let ((mut login, mut message), mechanism, invalid) = credential.begin();
    shake_hands(&mut exchange, mechanism).await?;
    loop {
        let request = SaslAuthenticateRequest {
            auth_bytes: Bytes::from(message),
        };
        let answer = exchange.ask(&request, AUTHENTICATE_VERSION).await?;
        check(&answer, invalid.as_ref())?;
        // To hash a password thousands of times would hold up the other tasks of this thread.
        let thinking = tokio::task::spawn_blocking(move || login.on_answer(&answer.auth_bytes));
        let next = thinking.await.map_err(|_stopped| Error::Closed)?;
        match next.map_err(|refused| of_mechanism(refused, invalid.as_ref()))? {
            Some(next) => (login, message) = next,
            None => return Ok(session(answer.session_lifetime_ms)),
        }
    }
}

async fn shake_hands<IO>(
    exchange: &mut SaslExchange<'_, IO>,
    wanted: SaslMechanism,
) -> Result<(), Error>
where
    IO: AsyncRead + AsyncWrite + Unpin,
{
    let request = SaslHandshakeRequest {
        mechanism: Str::from_static(wanted.name()),
    };
    let asked = exchange.ask(&request, HANDSHAKE_VERSION).await;
    let answer = asked.map_err(Error::at_first_request)?;
    match ErrorCode::from_wire(answer.error_code) {
        Some(ErrorCode::None) => Ok(()),
        Some(ErrorCode::UnsupportedSaslMechanism) => Err(Error::NotOffered {
            wanted,
            offered: answer.mechanisms.iter().map(ToString::to_string).collect(),
        }),
        Some(ErrorCode::IllegalSaslState) => Err(Error::NotNeeded),
        _ => Err(Error::refused(answer.error_code, None)),
    }
}

fn check(answer: &SaslAuthenticateResponse, invalid: Option<&Error>) -> Result<(), Error> {
    match ErrorCode::from_wire(answer.error_code) {
        Some(ErrorCode::None) => Ok(()),
        Some(ErrorCode::SaslAuthenticationFailed) => Err(rejection(
            invalid,
            answer.error_message.as_deref().unwrap_or_default(),
        )),
        _ => Err(Error::refused(
            answer.error_code,
            answer.error_message.as_deref(),
        )),
    }
}

fn rejection(invalid: Option<&Error>, reason: &str) -> Error {
    let reason = reason.replace(char::is_control, "");
    match invalid {
        None => Error::TicketRefused(reason),
        // Kafka names the extensions that it rejects.
        Some(Error::TokenRefused { .. }) if reason.contains("extension") => {
            Error::TokenRefused { status: reason }
        }
        Some(invalid) => invalid.clone(),
    }
}

fn of_mechanism(refused: SaslError, invalid: Option<&Error>) -> Error {
    match refused {
        SaslError::Invalid | SaslError::Kerberos { .. } => rejection(invalid, &refused.to_string()),
        SaslError::Impostor => Error::Impostor,
        SaslError::Token(status) => Error::TokenRefused { status },
        SaslError::Malformed(what) | SaslError::NotYet(what) => Error::Malformed(what.to_owned()),
    }
}

fn session(lifetime_ms: i64) -> SaslSession {
    let lifetime = u64::try_from(lifetime_ms).ok().filter(|ms| *ms > 0);
    SaslSession {
        lifetime: lifetime.map(Duration::from_millis),
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod tests_of_tokens;
