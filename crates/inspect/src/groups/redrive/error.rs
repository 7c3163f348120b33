//! Why a redrive has stopped, or has not produced a record.

use client::Error;
use types::{ErrorCode, Offset, TopicPartition};

pub(super) type Result<T = (), E = RedriveError> = std::result::Result<T, E>;

/// Why a redrive has stopped, or has not produced a record. After any of them, the next run continues without
/// repeating records.
#[derive(Debug, Clone, thiserror::Error)]
pub enum RedriveError {
    /// A request has failed.
    #[error("{0}")]
    Request(#[from] Error),
    /// A check of the redrive itself has failed.
    #[error("{0}")]
    Failed(String),
    /// The transactional ID was fenced.
    #[error("a newer redrive of this group has taken over, or this one was suspended for too long")]
    Fenced,
    /// The metadata of the committed offset has no room for another range.
    #[error("the redrive stopped at offset {1} of {0}, because too many dead letters are kept")]
    TooManyKept(TopicPartition, Offset),
    /// The batch that an earlier run has left pending could not be settled.
    #[error("{0}")]
    PendingBatch(Box<Self>),
    /// The caller has interrupted the run.
    #[error("the redrive was interrupted")]
    Interrupted,
    /// The run has reached one of its [`RedriveLimits`](super::RedriveLimits), and the next one gets further.
    #[error("the redrive has reached its limit")]
    LimitReached,
    /// No run with these [`RedriveLimits`](super::RedriveLimits) gets further.
    #[error("there are too many earlier dead letters, or keys of a compacted topic, to compare")]
    TooLarge,
}

impl RedriveError {
    /// What the user can do about it.
    pub fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Self::Fenced => "the next run continues where this one has stopped",
            Self::TooManyKept(..) => {
                "remove the causes above, or give up the rejected records with --skip-rejected"
            }
            Self::PendingBatch(_) => {
                "an earlier run has left a batch unconfirmed; no other dead letter is produced until that batch succeeds"
            }
            Self::TooLarge => "use `kcli group redrive`, which has no limits",
            _ => return None,
        })
    }

    pub(super) fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Request(error) => error.code(),
            _ => None,
        }
    }
}
