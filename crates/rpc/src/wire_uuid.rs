//! Converts UUIDs to and from the `bytes` fields of protobuf messages.

use bytes::Bytes;
use types::Uuid;

use crate::Error;
use crate::error::{InvalidRequest, invalid};

pub(crate) fn uuid_to_wire(id: Uuid) -> Bytes {
    Bytes::copy_from_slice(id.as_bytes())
}

/// An id has sixteen bytes, or none for "no id".
pub(crate) fn uuid_from_wire(bytes: &[u8]) -> Result<Uuid, Error> {
    if bytes.is_empty() {
        return Ok(Uuid::ZERO);
    }
    let bytes = <[u8; 16]>::try_from(bytes)
        .map_err(|_wrong_length| Error::Malformed(format!("an id of {} bytes", bytes.len())))?;
    Ok(Uuid::from_bytes(bytes))
}

/// Reads an id of a request, which must have sixteen bytes.
pub(crate) fn required_uuid(bytes: &[u8], field: &'static str) -> Result<Uuid, InvalidRequest> {
    let bytes = <[u8; 16]>::try_from(bytes).map_err(|_length| invalid(field))?;
    Ok(Uuid::from_bytes(bytes))
}
