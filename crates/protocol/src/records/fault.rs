//! The error of a single record, before its number in the batch is known.

use std::io;

use super::compression::{self, Compression};
use super::error::BatchError;

/// A damaged record, or an error of the decompressor.
#[derive(Debug)]
pub(super) enum RecordReadError {
    Record(&'static str),
    Io(io::Error),
}

impl RecordReadError {
    /// Adds the record's number and the codec.
    pub(super) fn at(self, index: i32, compression: Compression) -> BatchError {
        let reason = match self {
            Self::Record(reason) => reason,
            Self::Io(error) if error.kind() == io::ErrorKind::UnexpectedEof => "ends early",
            Self::Io(error) => return compression::into_batch_error(compression, &error),
        };
        BatchError::Record { index, reason }
    }
}

impl From<io::Error> for RecordReadError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}
