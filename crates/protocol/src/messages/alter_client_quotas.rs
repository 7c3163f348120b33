//! `AlterClientQuotas` (key 49): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `AlterClientQuotas` request, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AlterClientQuotasRequest {
    /// `[]RequestEntryData`.
    pub entries: Vec<RequestEntryData>,
    /// `bool`.
    pub validate_only: bool,
}

impl UntaggedMessage for AlterClientQuotasRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("AlterClientQuotasRequest", version, 0..=1, version >= 1)?;
        Ok(Self {
            entries: r.array(version)?,
            validate_only: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("AlterClientQuotasRequest", version, 0..=1, version >= 1)?;
        w.array(&self.entries, version)?;
        w.bool(self.validate_only);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        1 + array_len(&self.entries)
    }
}

impl Request for AlterClientQuotasRequest {
    const KEY: ApiKey = ApiKey::AlterClientQuotas;
    type Response = AlterClientQuotasResponse;
}

/// `Entries` in `AlterClientQuotasRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RequestEntryData {
    /// `[]EntityData`.
    pub entity: Vec<EntityData>,
    /// `[]OpData`.
    pub ops: Vec<OpData>,
}

impl UntaggedPart for RequestEntryData {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            entity: r.array(version)?,
            ops: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.array(&self.entity, version)?;
        w.array(&self.ops, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.entity) + array_len(&self.ops)
    }
}

/// `Entries.Entity` in `AlterClientQuotasRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct EntityData {
    /// `string`.
    pub entity_type: Str,
    /// `string`, nullable.
    pub entity_name: Option<Str>,
}

impl Default for EntityData {
    fn default() -> Self {
        Self {
            entity_type: Str::new(),
            entity_name: Some(Str::new()),
        }
    }
}

impl UntaggedPart for EntityData {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            entity_type: r.string()?,
            entity_name: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.entity_type)?;
        w.nullable_string(self.entity_name.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        10 + self.entity_type.len() + self.entity_name.as_ref().map_or(0, |value| value.len())
    }
}

/// `Entries.Ops` in `AlterClientQuotasRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct OpData {
    /// `string`.
    pub key: Str,
    /// `float64`.
    pub value: f64,
    /// `bool`.
    pub remove: bool,
}

impl UntaggedPart for OpData {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            key: r.string()?,
            value: r.f64()?,
            remove: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.key)?;
        w.f64(self.value);
        w.bool(self.remove);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        14 + self.key.len()
    }
}

/// Body of a `AlterClientQuotas` response, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AlterClientQuotasResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]ResponseEntryData`.
    pub entries: Vec<ResponseEntryData>,
}

impl UntaggedMessage for AlterClientQuotasResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("AlterClientQuotasResponse", version, 0..=1, version >= 1)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            entries: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("AlterClientQuotasResponse", version, 0..=1, version >= 1)?;
        w.i32(self.throttle_time_ms);
        w.array(&self.entries, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.entries)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Entries` in `AlterClientQuotasResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct ResponseEntryData {
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `[]EntityData`.
    pub entity: Vec<EntityData>,
}

impl Default for ResponseEntryData {
    fn default() -> Self {
        Self {
            error_code: 0,
            error_message: Some(Str::new()),
            entity: Vec::new(),
        }
    }
}

impl UntaggedPart for ResponseEntryData {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            entity: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.array(&self.entity, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        7 + self.error_message.as_ref().map_or(0, |value| value.len()) + array_len(&self.entity)
    }
}
