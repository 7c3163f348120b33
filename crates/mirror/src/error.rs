//! What can go wrong between two clusters.

use std::sync::Arc;

use types::{ErrorCode, Offset};

/// The result of work on the clusters.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Why work on the clusters failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Error {
    /// A cluster cannot be reached, or refuses a request.
    #[error("{alias}: {error}")]
    Cluster {
        /// The cluster.
        alias: Arc<str>,
        /// What its client says.
        error: Box<client::Error>,
    },
    /// A batch is damaged, or its records cannot be written again.
    #[error("the batch at offset {offset}: {reason}")]
    Batch {
        /// Where it begins.
        offset: Offset,
        /// What is wrong with it.
        reason: String,
    },
    /// A copy with the same offsets has records that its source no longer has, so it cannot be continued.
    #[error(
        "{0}; keep the copy with `kcli mirror promote --force`, or replace it with `kcli mirror resync`"
    )]
    Diverged(String),
    /// A cluster lacks something that the work needs, and waiting does not help.
    #[error("{0}")]
    Incompatible(String),
    /// The clusters are in a state in which the work cannot be done.
    #[error("{0}")]
    State(String),
}

impl Error {
    pub(crate) fn batch(offset: Offset, reason: &impl ToString) -> Self {
        let reason = reason.to_string();
        Self::Batch { offset, reason }
    }

    /// Whether another attempt may succeed without a change of the logs or the permissions.
    pub(crate) fn may_pass(&self) -> bool {
        match self {
            _ if self.is_missing_api() => false,
            Self::Cluster { error, .. } => error.code().is_none() || error.is_retriable(),
            Self::State(_) => true,
            Self::Batch { .. } | Self::Diverged(_) | Self::Incompatible(_) => false,
        }
    }

    /// Whether a broker does not have the request, or only a version without a field that was needed.
    pub(crate) fn is_missing_api(&self) -> bool {
        use client::Error::{InvalidRequest, Unsupported};
        matches!(self, Self::Cluster { error, .. } if matches!(**error, Unsupported { .. } | InvalidRequest { .. }))
    }

    /// Whether the principal lacks a permission.
    pub(crate) fn is_denied(&self) -> bool {
        use ErrorCode::{
            ClusterAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed,
        };
        matches!(
            self.code(),
            Some(ClusterAuthorizationFailed | GroupAuthorizationFailed | TopicAuthorizationFailed)
        )
    }

    /// Kafka's code, if a cluster has refused a request.
    pub(crate) fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Cluster { error, .. } => error.code(),
            Self::Batch { .. } | Self::Diverged(_) | Self::Incompatible(_) | Self::State(_) => None,
        }
    }
}
