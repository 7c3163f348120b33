//! SASL authentication, for both clients and servers.
//!
//! ```text
//! SaslClient ── message ──► SaslServer ──► CredentialProvider
//!            ◄── reply ────
//! ```
//!
//! PLAIN tells the server the password. SCRAM (RFC 5802) only proves that the client knows it, and the server keeps
//! nothing that a client could log in with. OAUTHBEARER (RFC 7628) shows a token that an identity provider has signed,
//! and GSSAPI (RFC 4752) a Kerberos ticket.

pub mod bearer;
mod client;
mod gssapi;
mod mechanism;
mod plain;
mod revocable_credential;
pub mod scram;
mod server;

pub use client::SaslClient;
pub use gssapi::{AcceptedTicket, GssContext};
pub use mechanism::{Hash, SaslMechanism};
pub use plain::is_same_secret;
pub use revocable_credential::RevocableCredential;
pub use server::{AuthenticatedUser, CredentialProvider, SaslServer, SaslServerStep};

/// Why an authentication fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaslError {
    /// The peer has violated the mechanism's protocol.
    #[error("{0}")]
    Malformed(&'static str),
    /// The user or the password is wrong. The client is not told which.
    #[error("the user name or the password is wrong")]
    Invalid,
    /// The OAUTHBEARER token is invalid. The client is not told why.
    #[error("the token was rejected: {0}")]
    Token(String),
    /// Kerberos has failed.
    #[error("GSSAPI: {reason}")]
    Kerberos {
        /// The cause, for the log.
        reason: String,
        /// What the client is told. With `None` it gets no response, and retries.
        for_client: Option<String>,
    },
    /// The server cannot verify the credentials yet. The client should retry.
    #[error("{0}")]
    NotYet(&'static str),
    /// The server has failed to prove that it knows the user's credential.
    #[error("the server does not know this user's password, so it may be an impostor")]
    Impostor,
}
