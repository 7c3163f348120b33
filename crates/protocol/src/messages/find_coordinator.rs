//! `FindCoordinator` (key 10): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `FindCoordinator` request, versions 0-6.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct FindCoordinatorRequest {
    /// `string`, versions 0-3.
    pub key: Str,
    /// `int8`, versions 1+.
    pub key_type: i8,
    /// `[]string`, versions 4+.
    pub coordinator_keys: Vec<Str>,
}

impl UntaggedMessage for FindCoordinatorRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("FindCoordinatorRequest", version, 0..=6, version >= 3)?;
        Ok(Self {
            key: r.field(version <= 3, Reader::string)?,
            key_type: r.field(version >= 1, Reader::i8)?,
            coordinator_keys: r.field(version >= 4, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("FindCoordinatorRequest", version, 0..=6, version >= 3)?;
        w.strict_field(version <= 3, &self.key, "Key", version)?;
        w.strict_field(version >= 1, &self.key_type, "KeyType", version)?;
        w.strict_field(
            version >= 4,
            &self.coordinator_keys,
            "CoordinatorKeys",
            version,
        )?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + self.key.len() + array_len(&self.coordinator_keys)
    }
}

impl Request for FindCoordinatorRequest {
    const KEY: ApiKey = ApiKey::FindCoordinator;
    type Response = FindCoordinatorResponse;
}

/// Body of a `FindCoordinator` response, versions 0-6.
#[derive(Debug, Clone, PartialEq)]
pub struct FindCoordinatorResponse {
    /// `int32`, versions 1+, ignorable.
    pub throttle_time_ms: i32,
    /// `int16`, versions 0-3.
    pub error_code: i16,
    /// `string`, versions 1-3, nullable, ignorable.
    pub error_message: Option<Str>,
    /// `int32`, versions 0-3.
    pub node_id: i32,
    /// `string`, versions 0-3.
    pub host: Str,
    /// `int32`, versions 0-3.
    pub port: i32,
    /// `[]Coordinator`, versions 4+.
    pub coordinators: Vec<Coordinator>,
}

impl Default for FindCoordinatorResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: 0,
            error_message: Some(Str::new()),
            node_id: 0,
            host: Str::new(),
            port: 0,
            coordinators: Vec::new(),
        }
    }
}

impl UntaggedMessage for FindCoordinatorResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("FindCoordinatorResponse", version, 0..=6, version >= 3)?;
        Ok(Self {
            throttle_time_ms: r.field(version >= 1, Reader::i32)?,
            error_code: r.field(version <= 3, Reader::i16)?,
            error_message: r.field_or(
                (1..=3).contains(&version),
                Some(Str::new()),
                Reader::nullable_string,
            )?,
            node_id: r.field(version <= 3, Reader::i32)?,
            host: r.field(version <= 3, Reader::string)?,
            port: r.field(version <= 3, Reader::i32)?,
            coordinators: r.field(version >= 4, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("FindCoordinatorResponse", version, 0..=6, version >= 3)?;
        w.field(version >= 1, &self.throttle_time_ms, version)?;
        if version <= 3 {
            w.error_code(self.error_code);
        } else {
            w.absent(self.error_code == 0, "ErrorCode", version)?;
        }
        w.field((1..=3).contains(&version), &self.error_message, version)?;
        w.strict_field(version <= 3, &self.node_id, "NodeId", version)?;
        w.strict_field(version <= 3, &self.host, "Host", version)?;
        w.strict_field(version <= 3, &self.port, "Port", version)?;
        w.strict_field(version >= 4, &self.coordinators, "Coordinators", version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        24 + self.error_message.as_ref().map_or(0, |value| value.len())
            + self.host.len()
            + array_len(&self.coordinators)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Coordinators` in `FindCoordinatorResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct Coordinator {
    /// `string`.
    pub key: Str,
    /// `int32`.
    pub node_id: i32,
    /// `string`.
    pub host: Str,
    /// `int32`.
    pub port: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
}

impl Default for Coordinator {
    fn default() -> Self {
        Self {
            key: Str::new(),
            node_id: 0,
            host: Str::new(),
            port: 0,
            error_code: 0,
            error_message: Some(Str::new()),
        }
    }
}

impl UntaggedPart for Coordinator {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            key: r.string()?,
            node_id: r.i32()?,
            host: r.string()?,
            port: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.key)?;
        w.i32(self.node_id);
        w.string(&self.host)?;
        w.i32(self.port);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        25 + self.key.len()
            + self.host.len()
            + self.error_message.as_ref().map_or(0, |value| value.len())
    }
}
