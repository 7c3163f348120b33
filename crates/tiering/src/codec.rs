//! The envelope of manifests and indexes: four bytes of magic, a 16-bit version, big-endian fields, and the CRC-32C of
//! all that. A list begins with its length.

use bytes::{Buf as _, BufMut as _, Bytes, TryGetError};

const VERSION: u16 = 1;

/// Why an object from the bucket cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ObjectFormatError {
    /// The object is truncated, has a wrong checksum, or contradicts itself.
    #[error("the object is corrupt")]
    Corrupt,
    /// A later version of Raudal wrote the object.
    #[error("the object has format version {0}, which this version of Raudal cannot read")]
    UnknownVersion(u16),
}

impl From<TryGetError> for ObjectFormatError {
    fn from(_truncated: TryGetError) -> Self {
        Self::Corrupt
    }
}

pub(crate) fn seal(magic: [u8; 4], write_fields: impl FnOnce(&mut Vec<u8>)) -> Bytes {
    let mut out = magic.to_vec();
    out.put_u16(VERSION);
    write_fields(&mut out);
    out.put_u32(types::crc32c(&out));
    out.into()
}

/// Checks the envelope and returns the fields.
pub(crate) fn open(magic: [u8; 4], object: &[u8]) -> Result<&[u8], ObjectFormatError> {
    let mut fields = object
        .split_last_chunk()
        .filter(|(body, crc)| types::crc32c(body) == u32::from_be_bytes(**crc))
        .and_then(|(body, _)| body.strip_prefix(&magic))
        .ok_or(ObjectFormatError::Corrupt)?;
    match fields.try_get_u16()? {
        VERSION => Ok(fields),
        other => Err(ObjectFormatError::UnknownVersion(other)),
    }
}

pub(crate) fn put_list<T>(out: &mut Vec<u8>, items: &[T], put: impl Fn(&T, &mut Vec<u8>)) {
    out.put_u64(items.len() as u64);
    for item in items {
        put(item, out);
    }
}

/// The list grows with the items that are read, so a wrong length allocates nothing.
pub(crate) fn get_list<T>(
    input: &mut &[u8],
    get: impl Fn(&mut &[u8]) -> Result<T, TryGetError>,
) -> Result<Vec<T>, TryGetError> {
    (0..input.try_get_u64()?).map(|_| get(input)).collect()
}
