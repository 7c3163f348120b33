//! `AlterConfigs` (key 33): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `AlterConfigs` request, versions 0-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AlterConfigsRequest {
    /// `[]AlterConfigsResource`.
    pub resources: Vec<AlterConfigsResource>,
    /// `bool`.
    pub validate_only: bool,
}

impl UntaggedMessage for AlterConfigsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("AlterConfigsRequest", version, 0..=2, version >= 2)?;
        Ok(Self {
            resources: r.array(version)?,
            validate_only: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("AlterConfigsRequest", version, 0..=2, version >= 2)?;
        w.array(&self.resources, version)?;
        w.bool(self.validate_only);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        1 + array_len(&self.resources)
    }
}

impl Request for AlterConfigsRequest {
    const KEY: ApiKey = ApiKey::AlterConfigs;
    type Response = AlterConfigsResponse;
}

/// `Resources` in `AlterConfigsRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AlterConfigsResource {
    /// `int8`.
    pub resource_type: i8,
    /// `string`.
    pub resource_name: Str,
    /// `[]AlterableConfig`.
    pub configs: Vec<AlterableConfig>,
}

impl UntaggedPart for AlterConfigsResource {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            resource_type: r.i8()?,
            resource_name: r.string()?,
            configs: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i8(self.resource_type);
        w.string(&self.resource_name)?;
        w.array(&self.configs, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + self.resource_name.len() + array_len(&self.configs)
    }
}

/// `Resources.Configs` in `AlterConfigsRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterableConfig {
    /// `string`.
    pub name: Str,
    /// `string`, nullable.
    pub value: Option<Str>,
}

impl Default for AlterableConfig {
    fn default() -> Self {
        Self {
            name: Str::new(),
            value: Some(Str::new()),
        }
    }
}

impl UntaggedPart for AlterableConfig {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            value: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.nullable_string(self.value.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        10 + self.name.len() + self.value.as_ref().map_or(0, |value| value.len())
    }
}

/// Body of a `AlterConfigs` response, versions 0-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AlterConfigsResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]AlterConfigsResourceResponse`.
    pub responses: Vec<AlterConfigsResourceResponse>,
}

impl UntaggedMessage for AlterConfigsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("AlterConfigsResponse", version, 0..=2, version >= 2)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            responses: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("AlterConfigsResponse", version, 0..=2, version >= 2)?;
        w.i32(self.throttle_time_ms);
        w.array(&self.responses, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.responses)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Responses` in `AlterConfigsResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterConfigsResourceResponse {
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `int8`.
    pub resource_type: i8,
    /// `string`.
    pub resource_name: Str,
}

impl Default for AlterConfigsResourceResponse {
    fn default() -> Self {
        Self {
            error_code: 0,
            error_message: Some(Str::new()),
            resource_type: 0,
            resource_name: Str::new(),
        }
    }
}

impl UntaggedPart for AlterConfigsResourceResponse {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            resource_type: r.i8()?,
            resource_name: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.i8(self.resource_type);
        w.string(&self.resource_name)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        13 + self.error_message.as_ref().map_or(0, |value| value.len()) + self.resource_name.len()
    }
}
