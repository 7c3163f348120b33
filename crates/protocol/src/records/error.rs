//! What can be wrong with the bytes of a batch.

use std::io;

use super::compression::{self, Compression};

/// Why bytes are not a valid batch, or its records cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// The batch is not complete. That is normal at the end of a fetch response, because brokers may cut the last
    /// batch.
    #[error("batch needs {needed} bytes, but only {available} are available")]
    Incomplete {
        /// Bytes that the batch needs, as far as known.
        needed: usize,
        /// Bytes that are there.
        available: usize,
    },
    /// The length field is negative or smaller than the header.
    #[error("batch length {batch_length} is smaller than a batch header")]
    Length {
        /// The length field.
        batch_length: i32,
    },
    /// The batch does not have format v2.
    #[error("magic {magic} is not supported, only 2 is")]
    Magic {
        /// The magic byte.
        magic: i8,
    },
    /// The checksum does not match.
    #[error("crc is {computed:#010x}, the header says {stored:#010x}")]
    Crc {
        /// The checksum in the header.
        stored: u32,
        /// The checksum of the bytes.
        computed: u32,
    },
    /// There is no codec with the id in the attributes.
    #[error("compression id {id} is unknown")]
    UnknownCompression {
        /// The low three bits of the attributes.
        id: u8,
    },
    /// The compressed bytes are damaged.
    #[error("{compression} data is damaged: {reason}")]
    Decompress {
        /// The codec.
        compression: Compression,
        /// The codec's error.
        reason: String,
    },
    /// The records are larger than the caller allows after decompression.
    #[error("records are larger than {limit_bytes} bytes when decompressed")]
    DecompressedTooLarge {
        /// The caller's limit.
        limit_bytes: usize,
    },
    /// A record is damaged.
    #[error("record {index}: {reason}")]
    Record {
        /// Its number in the batch, beginning with 0.
        index: i32,
        /// What is wrong.
        reason: &'static str,
    },
    /// There are bytes after the last record.
    #[error("bytes remain after the {record_count} records that the header counts")]
    TrailingBytes {
        /// The number of records according to the header.
        record_count: i32,
    },
}

/// A damaged record, or an error of the decompressor, before the record's index is known.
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
