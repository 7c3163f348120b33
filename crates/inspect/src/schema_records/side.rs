//! Finds the schema ID of a key or value.

use std::fmt;

use client::consumer::ConsumerRecord;
use schemas::wire::{self, KEY_HEADER, SchemaId, SchemaPayload, VALUE_HEADER};

/// Registries count their IDs from 1 or from 100001. A larger number is more likely other data that begins with a zero.
const SCHEMA_ID_END: i32 = 1 << 24;

/// The key or the value of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RecordSide {
    /// The key.
    Key,
    /// The value.
    Value,
}

impl fmt::Display for RecordSide {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Key => "key",
            Self::Value => "value",
        })
    }
}

impl RecordSide {
    /// The stored bytes; `None` for null.
    #[must_use]
    pub fn bytes(self, record: &ConsumerRecord) -> Option<&[u8]> {
        match self {
            Self::Key => record.key.as_deref(),
            Self::Value => record.value.as_deref(),
        }
    }

    /// The schema ID, from a header or the first bytes, and the payload. `None` if there is no ID.
    #[must_use]
    pub fn payload(self, record: &ConsumerRecord) -> Option<(SchemaId, SchemaPayload<'_>)> {
        wire::split(self.bytes(record)?, self.header(record))
    }

    /// The schema ID of a record whose format is unknown. Unlike [`RecordSide::payload`], it ignores first bytes that no
    /// serializer writes: an implausible number, or a GUID outside a header.
    #[must_use]
    pub fn plausible_schema_id(self, record: &ConsumerRecord) -> Option<SchemaId> {
        let (id, _) = self.payload(record)?;
        let is_plausible = matches!(id, SchemaId::Number(1..SCHEMA_ID_END));
        (is_plausible || self.header(record).is_some()).then_some(id)
    }

    /// Whether the bytes could also be those of Kafka's `LongSerializer`, which begin with a zero for most numbers.
    #[must_use]
    pub fn may_be_long(self, record: &ConsumerRecord) -> bool {
        self.header(record).is_none() && self.bytes(record).is_some_and(|bytes| bytes.len() == 8)
    }

    /// The name of the header whose schema ID takes precedence over the first bytes.
    #[must_use]
    pub const fn header_name(self) -> &'static str {
        match self {
            Self::Key => KEY_HEADER,
            Self::Value => VALUE_HEADER,
        }
    }

    fn header(self, record: &ConsumerRecord) -> Option<&[u8]> {
        let name = self.header_name();
        let header = record.headers.iter().rfind(|header| &*header.key == name);
        header.and_then(|header| header.value.as_deref())
    }
}
