//! Why a login fails, in words that name what to change.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use security::sasl::SaslMechanism;
use types::ErrorCode;

use super::SaslAccount;
use crate::tls::why_closed;

/// Why a login failed. No message has a password in it.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The server has no such mechanism.
    #[error("the server does not enable the SASL mechanism {wanted}: set sasl.mechanism to {}", one_of(.offered))]
    NotOffered {
        /// What the client asked for.
        wanted: SaslMechanism,
        /// What the server names.
        offered: Vec<String>,
    },
    /// The server does not say which of the two is wrong.
    #[error("wrong user name or password: {user} cannot authenticate with {mechanism}")]
    Invalid {
        /// The name.
        user: String,
        /// The mechanism. A user of SCRAM has a password for each of its hashes.
        mechanism: SaslMechanism,
    },
    /// The server does not say why.
    #[error("the server rejected the token ({status}); see the server's log for the reason")]
    TokenRefused {
        /// The server's word for it.
        status: String,
    },
    /// There is no token to log in with.
    #[error("cannot obtain a token from {from} (sasl.oauthbearer.token.endpoint.url): {reason}")]
    NoToken {
        /// Where it should be.
        from: String,
        /// What is wrong there.
        reason: String,
        /// Whether that stays so.
        is_final: bool,
    },
    /// There is no Kerberos ticket to log in with.
    #[error("cannot obtain a Kerberos ticket for {wanted}: {reason}")]
    NoTicket {
        /// The service and its host.
        wanted: String,
        /// What the library says for each keytab and ticket cache.
        reason: String,
        /// Whether that stays so.
        is_final: bool,
    },
    /// The server has rejected the Kerberos ticket, or has failed to prove its own key.
    #[error("Kerberos: {0}")]
    TicketRefused(String),
    /// The server does not know the user's password, and let the client in nevertheless.
    #[error("the server does not know this user's password, so it may be an impostor")]
    Impostor,
    /// The port is one without logins.
    #[error(
        "the listener does not use SASL: set security.protocol to PLAINTEXT, or to SSL if it uses \
         TLS"
    )]
    NotNeeded,
    /// The port speaks TLS, and the client does not.
    #[error("the listener uses TLS: set security.protocol=SASL_SSL")]
    Encrypted,
    /// The port speaks another protocol.
    #[error("the port does not use the Kafka protocol{}", .0)]
    Foreign(&'static str),
    /// The server closed the connection instead of answering the first request.
    #[error(
        "the server closed the connection at the first SASL message: if the listener uses TLS, \
         set security.protocol=SASL_SSL; if it does not use SASL, set PLAINTEXT or SSL"
    )]
    ClosedAtOnce,
    /// The server refuses for a reason of its own.
    #[error("SASL authentication failed: {0}")]
    Refused(String),
    /// An answer that does not follow the protocol.
    #[error("the server's SASL response is malformed: {0}")]
    Malformed(String),
    /// The server closed the connection.
    #[error("the server closed the connection during SASL authentication")]
    Closed,
    /// The stream failed.
    #[error("the connection failed during SASL authentication: {0}")]
    Io(Arc<io::Error>),
    /// The server took too long.
    #[error("SASL authentication timed out after {waited:?}")]
    TimedOut {
        /// How long the client waited.
        waited: Duration,
    },
}

impl Error {
    /// Whether the server has answered, and does not let this client in. Another attempt would end in the same way.
    #[must_use]
    pub const fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::NotOffered { .. }
                | Self::Invalid { .. }
                | Self::TokenRefused { .. }
                | Self::NoToken { is_final: true, .. }
                | Self::NoTicket { is_final: true, .. }
                | Self::TicketRefused(_)
                | Self::Impostor
                | Self::NotNeeded
        )
    }

    pub(super) fn invalid(account: &SaslAccount) -> Self {
        match account.mechanism {
            SaslMechanism::OAuthBearer => Self::TokenRefused {
                status: "invalid_token".to_owned(),
            },
            mechanism => Self::Invalid {
                user: account.user.clone(),
                mechanism,
            },
        }
    }

    pub(super) fn refused(code: i16, message: Option<&str>) -> Self {
        let name = ErrorCode::from_wire(code).map_or("UNKNOWN_ERROR_CODE", ErrorCode::name);
        Self::Refused(match message {
            Some(message) if !message.is_empty() => format!("{name} ({code}): {message}"),
            _ => format!("{name} ({code})"),
        })
    }

    /// A port that ends the connection at the first request is probably of another kind than the client thinks.
    pub(super) fn at_first_request(self) -> Self {
        let is_reset = |error: &io::Error| {
            let kinds = [io::ErrorKind::ConnectionReset, io::ErrorKind::BrokenPipe];
            kinds.contains(&error.kind()) && why_closed(error).is_none()
        };
        match self {
            Self::Closed => Self::ClosedAtOnce,
            Self::Io(error) if is_reset(&error) => Self::ClosedAtOnce,
            other => other,
        }
    }
}

fn one_of(offered: &[String]) -> String {
    match offered {
        [] => "another mechanism (the server lists none)".to_owned(),
        offered => offered.join(" or "),
    }
}
