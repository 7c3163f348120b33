//! How the reading of a shard's log can fail.

use protocol::records::BatchError;
use storage::ReadError;

use crate::partition::Denied;

/// Why a log was not read to its end.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError {
    /// This broker does not lead in that epoch any more, which is no mistake.
    #[error("not the leader any more")]
    Resigned,
    #[error("a panic")]
    Panicked,
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Batch(#[from] BatchError),
}

impl From<Denied> for LoadError {
    fn from(_denied: Denied) -> Self {
        Self::Resigned
    }
}
