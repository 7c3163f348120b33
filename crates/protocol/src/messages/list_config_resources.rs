//! `ListConfigResources` (key 74): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `ListConfigResources` request, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ListConfigResourcesRequest {
    /// `[]int8`, versions 1+.
    pub resource_types: Vec<i8>,
}

impl UntaggedMessage for ListConfigResourcesRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ListConfigResourcesRequest", version, 0..=1, true)?;
        Ok(Self {
            resource_types: r.field(version >= 1, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ListConfigResourcesRequest", version, 0..=1, true)?;
        w.strict_field(version >= 1, &self.resource_types, "ResourceTypes", version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.resource_types)
    }
}

impl Request for ListConfigResourcesRequest {
    const KEY: ApiKey = ApiKey::ListConfigResources;
    type Response = ListConfigResourcesResponse;
}

/// Body of a `ListConfigResources` response, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ListConfigResourcesResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `[]ConfigResource`.
    pub config_resources: Vec<ConfigResource>,
}

impl UntaggedMessage for ListConfigResourcesResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ListConfigResourcesResponse", version, 0..=1, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            config_resources: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ListConfigResourcesResponse", version, 0..=1, true)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.array(&self.config_resources, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + array_len(&self.config_resources)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `ConfigResources` in `ListConfigResourcesResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct ConfigResource {
    /// `string`.
    pub resource_name: Str,
    /// `int8`, versions 1+, default 16, ignorable.
    pub resource_type: i8,
}

impl Default for ConfigResource {
    fn default() -> Self {
        Self {
            resource_name: Str::new(),
            resource_type: 16,
        }
    }
}

impl UntaggedPart for ConfigResource {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            resource_name: r.string()?,
            resource_type: r.field_or(version >= 1, 16, Reader::i8)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.resource_name)?;
        w.field(version >= 1, &self.resource_type, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + self.resource_name.len()
    }
}
