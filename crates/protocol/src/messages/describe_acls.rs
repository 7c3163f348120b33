//! `DescribeAcls` (key 29): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `DescribeAcls` request, versions 1-3.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribeAclsRequest {
    /// `int8`.
    pub resource_type_filter: i8,
    /// `string`, nullable.
    pub resource_name_filter: Option<Str>,
    /// `int8`, default 3.
    pub pattern_type_filter: i8,
    /// `string`, nullable.
    pub principal_filter: Option<Str>,
    /// `string`, nullable.
    pub host_filter: Option<Str>,
    /// `int8`.
    pub operation: i8,
    /// `int8`.
    pub permission_type: i8,
}

impl Default for DescribeAclsRequest {
    fn default() -> Self {
        Self {
            resource_type_filter: 0,
            resource_name_filter: Some(Str::new()),
            pattern_type_filter: 3,
            principal_filter: Some(Str::new()),
            host_filter: Some(Str::new()),
            operation: 0,
            permission_type: 0,
        }
    }
}

impl UntaggedMessage for DescribeAclsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DescribeAclsRequest", version, 1..=3, version >= 2)?;
        Ok(Self {
            resource_type_filter: r.i8()?,
            resource_name_filter: r.nullable_string()?,
            pattern_type_filter: r.i8()?,
            principal_filter: r.nullable_string()?,
            host_filter: r.nullable_string()?,
            operation: r.i8()?,
            permission_type: r.i8()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DescribeAclsRequest", version, 1..=3, version >= 2)?;
        w.i8(self.resource_type_filter);
        w.nullable_string(self.resource_name_filter.as_ref())?;
        w.i8(self.pattern_type_filter);
        w.nullable_string(self.principal_filter.as_ref())?;
        w.nullable_string(self.host_filter.as_ref())?;
        w.i8(self.operation);
        w.i8(self.permission_type);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        19 + self
            .resource_name_filter
            .as_ref()
            .map_or(0, |value| value.len())
            + self
                .principal_filter
                .as_ref()
                .map_or(0, |value| value.len())
            + self.host_filter.as_ref().map_or(0, |value| value.len())
    }
}

impl Request for DescribeAclsRequest {
    const KEY: ApiKey = ApiKey::DescribeAcls;
    type Response = DescribeAclsResponse;
}

/// Body of a `DescribeAcls` response, versions 1-3.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribeAclsResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `[]DescribeAclsResource`.
    pub resources: Vec<DescribeAclsResource>,
}

impl Default for DescribeAclsResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: 0,
            error_message: Some(Str::new()),
            resources: Vec::new(),
        }
    }
}

impl UntaggedMessage for DescribeAclsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DescribeAclsResponse", version, 1..=3, version >= 2)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            resources: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DescribeAclsResponse", version, 1..=3, version >= 2)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.array(&self.resources, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.error_message.as_ref().map_or(0, |value| value.len()) + array_len(&self.resources)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Resources` in `DescribeAclsResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribeAclsResource {
    /// `int8`.
    pub resource_type: i8,
    /// `string`.
    pub resource_name: Str,
    /// `int8`, default 3.
    pub pattern_type: i8,
    /// `[]AclDescription`.
    pub acls: Vec<AclDescription>,
}

impl Default for DescribeAclsResource {
    fn default() -> Self {
        Self {
            resource_type: 0,
            resource_name: Str::new(),
            pattern_type: 3,
            acls: Vec::new(),
        }
    }
}

impl UntaggedPart for DescribeAclsResource {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            resource_type: r.i8()?,
            resource_name: r.string()?,
            pattern_type: r.i8()?,
            acls: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i8(self.resource_type);
        w.string(&self.resource_name)?;
        w.i8(self.pattern_type);
        w.array(&self.acls, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        7 + self.resource_name.len() + array_len(&self.acls)
    }
}

/// `Resources.Acls` in `DescribeAclsResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AclDescription {
    /// `string`.
    pub principal: Str,
    /// `string`.
    pub host: Str,
    /// `int8`.
    pub operation: i8,
    /// `int8`.
    pub permission_type: i8,
}

impl UntaggedPart for AclDescription {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            principal: r.string()?,
            host: r.string()?,
            operation: r.i8()?,
            permission_type: r.i8()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.principal)?;
        w.string(&self.host)?;
        w.i8(self.operation);
        w.i8(self.permission_type);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        12 + self.principal.len() + self.host.len()
    }
}
