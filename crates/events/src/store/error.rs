//! How the store fails.

use std::panic::{AssertUnwindSafe, catch_unwind};

/// Why the store is of no use now.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// Nothing was changed, and the store can still be read.
    #[error("the disk has only {0} bytes free")]
    DiskFull(u64),
    #[error("{0}")]
    Damaged(String),
}

impl Error {
    /// Whether opening it again would not help.
    pub(crate) const fn is_damage(&self) -> bool {
        matches!(self, Self::Damaged(_))
    }
}

impl From<sled::Error> for Error {
    fn from(error: sled::Error) -> Self {
        match error {
            // A file that ends early is no passing trouble of the disk.
            sled::Error::Io(error) if error.kind() != std::io::ErrorKind::UnexpectedEof => {
                Self::Io(error)
            }
            other => Self::Damaged(other.to_string()),
        }
    }
}

impl From<serde_json::Error> for Error {
    fn from(error: serde_json::Error) -> Self {
        Self::Damaged(format!("a stored value is malformed: {error}"))
    }
}

/// sled asserts where other libraries return errors.
pub(crate) fn guarded<T>(run: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    let panicked = |_panic| Err(Error::Damaged("sled has panicked".to_owned()));
    catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(panicked)
}
