//! Why a batch must not be appended.

use types::{Offset, TimestampMs};

use crate::records::error::BatchError;

/// The largest number of invalid records in an error.
pub const RECORD_ERRORS_MAX: usize = 1000;

/// An invalid record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordValidationError {
    /// The record's index in the batch, beginning with 0.
    pub index: i32,
    /// What is wrong.
    pub message: String,
}

/// Why a record set must not be appended. Each variant names Kafka's error code for it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchValidationError {
    /// There is no batch, or it is not complete (`INVALID_RECORD`).
    #[error(
        "a produce request must have one record batch per partition, but has no complete batch"
    )]
    NoBatch,
    /// There is more than one batch (`INVALID_RECORD`).
    #[error("a produce request must have one record batch per partition, but has more than one")]
    MoreThanOneBatch,
    /// The batch has format v0 or v1 (`INVALID_RECORD`).
    #[error("record batches of magic {magic} cannot be produced, only of magic 2")]
    OldMagic {
        /// The magic byte.
        magic: i8,
    },
    /// The length, the checksum or the magic byte is wrong (`CORRUPT_MESSAGE`; clients retry).
    #[error("the record batch is corrupt: {0}")]
    Corrupt(#[source] BatchError),
    /// The batch is larger than the topic allows (`MESSAGE_TOO_LARGE`).
    #[error(
        "the record batch has {size_bytes} bytes, the topic allows {max_bytes} (max.message.bytes)"
    )]
    TooLarge {
        /// Size of the batch, compressed, including the header.
        size_bytes: usize,
        /// `max.message.bytes`.
        max_bytes: usize,
    },
    /// The batch is larger than a segment (`RECORD_LIST_TOO_LARGE`).
    #[error(
        "the record batch has {size_bytes} bytes, but the segment size is {segment_bytes} \
         (segment.bytes)"
    )]
    LargerThanSegment {
        /// Size of the batch, compressed, including the header.
        size_bytes: usize,
        /// `segment.bytes`.
        segment_bytes: usize,
    },
    /// The request's version is too old for zstd (`UNSUPPORTED_COMPRESSION_TYPE`).
    #[error("zstd needs produce requests of version 7 or later")]
    ZstdNotAllowed,
    /// Only the leader assigns offsets (`INVALID_RECORD`).
    #[error("the base offset of a produced batch must be 0, but is {base_offset}")]
    BaseOffset {
        /// The header's base offset.
        base_offset: Offset,
    },
    /// The number of records does not match the offsets (`INVALID_RECORD`).
    #[error("{record_count} records do not fit a last offset delta of {last_offset_delta}")]
    Count {
        /// The header's number of records.
        record_count: i32,
        /// The header's last offset delta.
        last_offset_delta: i32,
    },
    /// Only brokers write control batches (`INVALID_RECORD`).
    #[error("clients are not allowed to write control records")]
    Control,
    /// The producer is idempotent, but the batch has no sequence number (`INVALID_RECORD`).
    #[error("sequence number {base_sequence} of an idempotent producer is negative")]
    Sequence {
        /// The header's base sequence.
        base_sequence: i32,
    },
    /// The batch is transactional, but has no producer whose transaction could be ended (`INVALID_RECORD`).
    #[error("a transactional batch needs a producer id")]
    TransactionWithoutProducer,
    /// Timestamps are too old or too new (`INVALID_TIMESTAMP`).
    #[error("One or more records have been rejected due to invalid timestamp")]
    Timestamps {
        /// These records, and those without a key if the topic needs one; at most [`RECORD_ERRORS_MAX`].
        records: Vec<RecordValidationError>,
    },
    /// Records have no key, but the topic is compacted (`INVALID_RECORD`).
    #[error("One or more records have been rejected since a compacted topic needs keys")]
    NullKeys {
        /// These records; at most [`RECORD_ERRORS_MAX`].
        records: Vec<RecordValidationError>,
    },
    /// A record is larger than the topic allows after decompression (`INVALID_RECORD`).
    #[error("a record takes {size_bytes} bytes decompressed, the topic allows {max_bytes}")]
    RecordTooLarge {
        /// Size of the largest record.
        size_bytes: usize,
        /// `max.decompressed.message.bytes`.
        max_bytes: usize,
    },
    /// The records do not match the header, or are damaged (`INVALID_RECORD`).
    #[error("the records are invalid: {0}")]
    Records(#[source] BatchError),
    /// Compressing with the topic's codec failed (`UNKNOWN_SERVER_ERROR`).
    #[error("the records cannot be recompressed: {reason}")]
    Recompress {
        /// The codec's error.
        reason: String,
    },
}

impl BatchValidationError {
    /// The invalid records; empty if the batch as a whole is invalid.
    #[must_use]
    pub fn record_errors(&self) -> &[RecordValidationError] {
        match self {
            Self::Timestamps { records } | Self::NullKeys { records } => records,
            _ => &[],
        }
    }
}

impl RecordValidationError {
    pub(super) fn null_key(index: i32) -> Self {
        Self {
            index,
            message: "a compacted topic cannot accept a record without key".into(),
        }
    }

    pub(super) fn timestamp(index: i32, timestamp: TimestampMs) -> Self {
        Self {
            index,
            message: format!("timestamp {timestamp} of the record is out of range"),
        }
    }
}
