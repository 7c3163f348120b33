//! The credentials that an administrator can delete while clients are connected with them.

use std::fmt;
use std::sync::Arc;

use super::Hash;

/// Identifies the credential of a SASL session. It has no password, so a session outlives a password change.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RevocableCredential {
    /// A user in a listener's JAAS configuration.
    Plain(String),
    /// A user's credential for one SCRAM mechanism.
    Scram(Hash, String),
    /// A delegation token.
    DelegationToken {
        /// The token ID.
        id: Arc<str>,
        /// The token's expiry when the session began. An earlier expiry revokes the session.
        expires_ms: i64,
    },
}

impl fmt::Display for RevocableCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Plain(user) => write!(f, "PLAIN user {user:?}"),
            Self::Scram(hash, user) => {
                write!(f, "{} user {user:?}", super::SaslMechanism::Scram(*hash))
            }
            Self::DelegationToken { id, .. } => write!(f, "delegation token {id}"),
        }
    }
}
