//! The errors of calls to the controllers, on the client and on the server.

use std::time::Duration;

use types::ErrorCode;

/// The errors of a [`ControllerClient`](crate::ControllerClient), as far as callers have to distinguish them.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Error {
    /// No controller accepted the request in time. It may have been carried out nevertheless.
    #[error("no active controller responded within {waited:?}: {last}")]
    NoController {
        /// How long the call tried.
        waited: Duration,
        /// The error of the last attempt.
        last: String,
    },
    /// The active controller refused the request.
    #[error("the controller rejected the request: {code}: {message}")]
    Rejected {
        /// Kafka's error code.
        code: ErrorCode,
        /// The controller's message.
        message: String,
    },
    /// The answer violates the protocol: a bug, or bytes that were damaged on the way.
    #[error("the controller sent a malformed response: {0}")]
    Malformed(String),
}

impl Error {
    /// The error code of a refusal.
    #[must_use]
    pub const fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Rejected { code, .. } => Some(*code),
            Self::NoController { .. } | Self::Malformed(_) => None,
        }
    }
}

/// A request with an invalid field.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("invalid {field}")]
pub struct InvalidRequest {
    field: &'static str,
}

pub(crate) const fn invalid(field: &'static str) -> InvalidRequest {
    InvalidRequest { field }
}
