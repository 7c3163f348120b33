//! `DescribeClientQuotas` (key 48): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `DescribeClientQuotas` request, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeClientQuotasRequest {
    /// `[]ComponentData`.
    pub components: Vec<ComponentData>,
    /// `bool`.
    pub strict: bool,
}

impl UntaggedMessage for DescribeClientQuotasRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DescribeClientQuotasRequest", version, 0..=1, version >= 1)?;
        Ok(Self {
            components: r.array(version)?,
            strict: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DescribeClientQuotasRequest", version, 0..=1, version >= 1)?;
        w.array(&self.components, version)?;
        w.bool(self.strict);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        1 + array_len(&self.components)
    }
}

impl Request for DescribeClientQuotasRequest {
    const KEY: ApiKey = ApiKey::DescribeClientQuotas;
    type Response = DescribeClientQuotasResponse;
}

/// `Components` in `DescribeClientQuotasRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct ComponentData {
    /// `string`.
    pub entity_type: Str,
    /// `int8`.
    pub match_type: i8,
    /// `string`, nullable.
    pub r#match: Option<Str>,
}

impl Default for ComponentData {
    fn default() -> Self {
        Self {
            entity_type: Str::new(),
            match_type: 0,
            r#match: Some(Str::new()),
        }
    }
}

impl UntaggedPart for ComponentData {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            entity_type: r.string()?,
            match_type: r.i8()?,
            r#match: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.entity_type)?;
        w.i8(self.match_type);
        w.nullable_string(self.r#match.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.entity_type.len() + self.r#match.as_ref().map_or(0, |value| value.len())
    }
}

/// Body of a `DescribeClientQuotas` response, versions 0-1.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribeClientQuotasResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `[]EntryData`, nullable.
    pub entries: Option<Vec<EntryData>>,
}

impl Default for DescribeClientQuotasResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: 0,
            error_message: Some(Str::new()),
            entries: Some(Vec::new()),
        }
    }
}

impl UntaggedMessage for DescribeClientQuotasResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DescribeClientQuotasResponse", version, 0..=1, version >= 1)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            entries: r.nullable_array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DescribeClientQuotasResponse", version, 0..=1, version >= 1)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.nullable_array(self.entries.as_deref(), version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.error_message.as_ref().map_or(0, |value| value.len())
            + array_len(self.entries.as_deref().unwrap_or_default())
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Entries` in `DescribeClientQuotasResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct EntryData {
    /// `[]EntityData`.
    pub entity: Vec<EntityData>,
    /// `[]ValueData`.
    pub values: Vec<ValueData>,
}

impl UntaggedPart for EntryData {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            entity: r.array(version)?,
            values: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.array(&self.entity, version)?;
        w.array(&self.values, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.entity) + array_len(&self.values)
    }
}

/// `Entries.Entity` in `DescribeClientQuotasResponse`.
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

/// `Entries.Values` in `DescribeClientQuotasResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ValueData {
    /// `string`.
    pub key: Str,
    /// `float64`.
    pub value: f64,
}

impl UntaggedPart for ValueData {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            key: r.string()?,
            value: r.f64()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.key)?;
        w.f64(self.value);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        13 + self.key.len()
    }
}
