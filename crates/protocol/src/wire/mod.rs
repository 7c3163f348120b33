//! Kafka's primitive types, from which the generated codecs are built.
//!
//! ```text
//! type       versions before flexible    flexible versions
//! string     int16 length, bytes         uvarint length + 1, bytes
//! bytes      int32 length, bytes         uvarint length + 1, bytes
//! array      int32 count, elements       uvarint count + 1, elements
//! null       length or count −1          length or count 0
//! struct     its fields                  its fields, then tagged fields
//! tagged     none                        uvarint count, (uvarint tag, uvarint size, value)…
//! ```

mod error;
mod file_region;
mod part;
mod reader;
mod record_set;
mod segments;
mod writer;

#[cfg(test)]
mod tests;

pub use error::{DecodeError, EncodeError};
pub use file_region::FileRegion;
pub(crate) use part::UntaggedPart;
pub use part::{Part, array_len, bytes_len};
pub use reader::Reader;
pub use record_set::RecordSet;
pub use segments::{MessagePart, Segments};
pub use writer::{Tags, Writer};

/// The longest array that Kafka's clients accept. They refuse a message with a longer one.
const ARRAY_ELEMENTS_MAX: usize = 1_000_000;

/// The longest possible string. Longer compact lengths are refused, as in Kafka.
const STRING_BYTES_MAX: usize = 32767;
