//! How a key or value names its schema, as the serializers of schema registries write it.
//!
//! ```text
//! in front    0  id (4 bytes)      [Protobuf's message indexes]  payload
//! in a header 1  GUID (16 bytes)   [Protobuf's message indexes]           and the payload alone in the record
//! ```

use std::fmt;

/// The header that names the schema of a key.
pub const KEY_HEADER: &str = "__key_schema_id";
/// The header that names the schema of a value.
pub const VALUE_HEADER: &str = "__value_schema_id";

/// What names a schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SchemaId {
    /// The registry's number.
    Number(i32),
    /// The hash of its content.
    Guid(u128),
}

impl SchemaId {
    /// The bytes in front of a payload.
    #[must_use]
    pub fn prefix(number: i32) -> Vec<u8> {
        [&[0][..], &number.to_be_bytes()].concat()
    }
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => write!(f, "{number}"),
            Self::Guid(guid) => {
                let hex = format!("{guid:032x}");
                let parts = [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &hex[part]);
                f.write_str(&parts.join("-"))
            }
        }
    }
}

/// A key or value without its schema's id.
#[derive(Clone, Copy, Debug)]
pub struct SchemaPayload<'a> {
    pub(crate) bytes: &'a [u8],
    /// What follows the id, if that is in a header.
    pub(crate) indexes: Option<&'a [u8]>,
}

impl SchemaPayload<'_> {
    /// The size of the record's bytes, without the schema's id.
    #[must_use]
    pub const fn size_bytes(&self) -> usize {
        self.bytes.len()
    }
}

impl<'a> From<&'a [u8]> for SchemaPayload<'a> {
    fn from(bytes: &'a [u8]) -> Self {
        let indexes = None;
        Self { bytes, indexes }
    }
}

/// Takes a key or value apart. `header` is the value of its last [`KEY_HEADER`] or [`VALUE_HEADER`]. `None` if it names
/// no schema.
#[must_use]
pub fn split<'a>(
    bytes: &'a [u8],
    header: Option<&'a [u8]>,
) -> Option<(SchemaId, SchemaPayload<'a>)> {
    let (id, rest) = match header.unwrap_or(bytes).split_first()? {
        (0, rest) => rest
            .split_first_chunk()
            .map(|(id, rest)| (SchemaId::Number(i32::from_be_bytes(*id)), rest))?,
        (1, rest) => rest
            .split_first_chunk()
            .map(|(id, rest)| (SchemaId::Guid(u128::from_be_bytes(*id)), rest))?,
        _ => return None,
    };
    let indexes = header.map(|_| rest);
    let bytes = if header.is_some() { bytes } else { rest };
    Some((id, SchemaPayload { bytes, indexes }))
}

/// Reads a zigzag varint, as Avro's numbers and Protobuf's message indexes are.
pub(crate) fn read_long(bytes: &mut &[u8]) -> Option<i64> {
    let mut zigzag = 0_u64;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        // The tenth byte holds only the 64th bit.
        if shift == 63 && byte > 1 {
            return None;
        }
        zigzag |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(from_zigzag(zigzag));
        }
    }
    None
}

/// The varint that stands for a signed number in Avro, and in Protobuf's `sint32` and `sint64`.
pub(crate) const fn zigzag(number: i64) -> u64 {
    ((number << 1) ^ (number >> 63)).cast_unsigned()
}

pub(crate) const fn from_zigzag(zigzag: u64) -> i64 {
    (zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_goes_before_the_first_bytes() {
        let (id, payload) = split(b"\0\0\0\x01\x02x", None).unwrap();
        assert_eq!((id, payload.bytes), (SchemaId::Number(258), &b"x"[..]));
        let header = [&[1][..], &[0xab; 16], &[0]].concat();
        let (id, payload) = split(b"\0\0\0\x01\x02x", Some(&header)).unwrap();
        assert_eq!(id.to_string(), "abababab-abab-abab-abab-abababababab");
        assert_eq!((payload.bytes.len(), payload.indexes), (6, Some(&[0][..])));
        assert!(split(b"\0\0\0", None).is_none() && split(b"{\"a\": 1}", None).is_none());
    }

    proptest::proptest! {
        #[test]
        fn numbers_come_back(number: i64) {
            let mut bytes = Vec::new();
            prost_reflect::prost::encoding::encode_varint(zigzag(number), &mut bytes);
            assert_eq!(read_long(&mut &bytes[..]), Some(number));
        }
    }
}
