//! Records as bytes, in the formats of Kafka's `__consumer_offsets`.
//!
//! ```text
//! key    type: int16 │ fields, never flexible           type says what the record is (0 to 23)
//! value  version: int16 │ fields of that version        no value: a tombstone
//! ```
//!
//! Records of unknown types are skipped, as in Kafka. `ShardRecord` relies on that.

mod decode;
mod encode;
mod share;
mod streams;
#[cfg(test)]
mod tests;

use protocol::{DecodeError, EncodeError};

pub(crate) use self::decode::RawRecordFields;
pub(crate) use self::encode::pair;

/// The longest string that a record can hold.
pub(crate) const NAME_BYTES_MAX: usize = 32_767;

/// Why bytes are not a record, or a record cannot become bytes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CoordinatorRecordError {
    /// The key is missing or too short for a record type.
    #[error("key of {length} bytes says nothing")]
    NoType {
        /// The key's length.
        length: usize,
    },
    /// The value is too short for a version.
    #[error("value of {length} bytes for a key of type {record_type} has no version")]
    NoVersion {
        /// The record type in the key.
        record_type: i16,
        /// The value's length.
        length: usize,
    },
    /// The key does not match the schema of its record type.
    #[error("key of type {record_type}")]
    Key {
        /// The record type in the key.
        record_type: i16,
        /// The cause.
        source: DecodeError,
    },
    /// The value has an unknown version, or does not match the schema of its version.
    #[error("value of version {version} for a key of type {record_type}")]
    Value {
        /// The record type in the key.
        record_type: i16,
        /// The value's version.
        version: i16,
        /// The cause.
        source: DecodeError,
    },
    /// A string is too long to encode.
    #[error("record of type {record_type} cannot be written")]
    Unwritable {
        /// The record type.
        record_type: i16,
        /// The cause.
        source: EncodeError,
    },
}
