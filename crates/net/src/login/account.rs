//! The account that a client logs in with.

use std::fmt;

use security::sasl::SaslMechanism;

/// Who logs in, and how.
#[derive(Clone, PartialEq, Eq)]
pub struct SaslAccount {
    /// The way of logging in.
    pub mechanism: SaslMechanism,
    /// The user's name. Nothing for OAUTHBEARER, whose tokens name their users.
    pub user: String,
    /// The user's password, or the token.
    pub password: String,
    /// Whether the user is the id of a delegation token, and the password that of the token. Only for SCRAM.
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
