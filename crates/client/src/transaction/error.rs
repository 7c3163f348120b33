//! What has become of a transaction that failed, and what the application does next.

use crate::Error;

/// Why a call of a transactional producer failed.
///
/// | variant | committed? | next |
/// |---|---|---|
/// | `MustAbort` | no | `abort`, then `begin` |
/// | `CommitUnknown` | perhaps | `commit` again |
/// | `Fenced`, `Failed` | no | drop the producer |
/// | `OutcomeLost` | perhaps | drop the producer; the group's committed offsets tell |
#[derive(Debug, Clone, thiserror::Error)]
pub enum TransactionError {
    /// The transaction cannot be committed. After an abort the producer can begin another one.
    #[error("the transaction must be aborted: {0}")]
    MustAbort(Error),
    /// The coordinator has not confirmed the commit, and may have carried it out.
    #[error("the outcome of the commit is unknown; retry the commit to find out: {0}")]
    CommitUnknown(Error),
    /// Another producer has taken the transactional id, or the transaction has timed out. It is not committed.
    #[error(
        "the producer was fenced by a newer producer with the same transactional id, or by the \
         transaction timeout: {0}"
    )]
    Fenced(Error),
    /// The producer cannot go on, for example without permission. The transaction is not committed.
    #[error("the producer cannot continue: {0}")]
    Failed(Error),
    /// The answer to a commit was lost, and the coordinator no longer answers this producer.
    #[error(
        "the outcome of the commit is unknown, and the coordinator can no longer report it: {0}"
    )]
    OutcomeLost(Error),
    /// The application has made a call out of order. Nothing has changed.
    #[error("cannot {call}: {state}")]
    WrongState {
        /// The call.
        call: &'static str,
        /// What is in its way.
        state: &'static str,
    },
}

impl TransactionError {
    /// The error of the request or record behind this one.
    #[must_use]
    pub fn cause(&self) -> Option<&Error> {
        match self {
            Self::MustAbort(cause)
            | Self::CommitUnknown(cause)
            | Self::Fenced(cause)
            | Self::Failed(cause)
            | Self::OutcomeLost(cause) => Some(cause),
            Self::WrongState { .. } => None,
        }
    }
}
