//! SASL: the conversation in which a client shows who it is, both ends.
//!
//! ```text
//! ClientLogin ── message ──► Login ──► Accounts
//!             ◄── answer ───
//! ```
//!
//! PLAIN tells the server the password. SCRAM (RFC 5802) only proves that the client knows it, and the server keeps
//! nothing that a client could log in with. OAUTHBEARER (RFC 7628) shows a token that an identity provider has signed.

pub mod bearer;
mod client;
mod mechanism;
mod plain;
pub mod scram;
mod server;

pub use client::SaslClient;
pub use mechanism::{Hash, SaslMechanism};
pub use plain::is_same_secret;
pub use server::{AuthenticatedUser, CredentialProvider, SaslServer, SaslServerStep};

/// Why a login does not go on.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaslError {
    /// The other end does not keep to the mechanism.
    #[error("{0}")]
    Malformed(&'static str),
    /// The user or the password is wrong. The client is not told which.
    #[error("the user name or the password is wrong")]
    Invalid,
    /// The token of an identity provider is wrong. The client is not told why.
    #[error("the token was rejected: {0}")]
    Token(String),
    /// The server cannot judge the client yet: it should try again.
    #[error("{0}")]
    NotYet(&'static str),
    /// The server does not know the password either: it only pretends to be the right one.
    #[error("the server does not know this user's password, so it may be an impostor")]
    Impostor,
}
