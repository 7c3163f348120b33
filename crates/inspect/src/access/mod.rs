//! ACLs, SASL/SCRAM users and quotas: validating what users enter, and explaining authorization decisions.

pub mod acls;
pub mod explanation;
pub mod hidden_topics;
pub mod name_patterns;
pub mod quotas;
pub mod user_groups;
pub mod users;

/// An ACL or a quota that is rejected before it is sent, usually because it could never take effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccessInputError {
    /// What is wrong.
    pub message: String,
    /// What to specify instead.
    pub hint: String,
}

impl AccessInputError {
    fn new(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self {
            message: message.into(),
            hint: hint.into(),
        }
    }
}
