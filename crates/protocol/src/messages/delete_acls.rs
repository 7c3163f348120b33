//! `DeleteAcls` (key 31): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `DeleteAcls` request, versions 1-3.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeleteAclsRequest {
    /// `[]DeleteAclsFilter`.
    pub filters: Vec<DeleteAclsFilter>,
}

impl UntaggedMessage for DeleteAclsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DeleteAclsRequest", version, 1..=3, version >= 2)?;
        Ok(Self {
            filters: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DeleteAclsRequest", version, 1..=3, version >= 2)?;
        w.array(&self.filters, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.filters)
    }
}

impl Request for DeleteAclsRequest {
    const KEY: ApiKey = ApiKey::DeleteAcls;
    type Response = DeleteAclsResponse;
}

/// `Filters` in `DeleteAclsRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct DeleteAclsFilter {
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

impl Default for DeleteAclsFilter {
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

impl UntaggedPart for DeleteAclsFilter {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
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

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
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

/// Body of a `DeleteAcls` response, versions 1-3.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeleteAclsResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]DeleteAclsFilterResult`.
    pub filter_results: Vec<DeleteAclsFilterResult>,
}

impl UntaggedMessage for DeleteAclsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DeleteAclsResponse", version, 1..=3, version >= 2)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            filter_results: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DeleteAclsResponse", version, 1..=3, version >= 2)?;
        w.i32(self.throttle_time_ms);
        w.array(&self.filter_results, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.filter_results)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `FilterResults` in `DeleteAclsResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct DeleteAclsFilterResult {
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `[]DeleteAclsMatchingAcl`.
    pub matching_acls: Vec<DeleteAclsMatchingAcl>,
}

impl Default for DeleteAclsFilterResult {
    fn default() -> Self {
        Self {
            error_code: 0,
            error_message: Some(Str::new()),
            matching_acls: Vec::new(),
        }
    }
}

impl UntaggedPart for DeleteAclsFilterResult {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            matching_acls: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.array(&self.matching_acls, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        7 + self.error_message.as_ref().map_or(0, |value| value.len())
            + array_len(&self.matching_acls)
    }
}

/// `FilterResults.MatchingAcls` in `DeleteAclsResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct DeleteAclsMatchingAcl {
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `int8`.
    pub resource_type: i8,
    /// `string`.
    pub resource_name: Str,
    /// `int8`, default 3.
    pub pattern_type: i8,
    /// `string`.
    pub principal: Str,
    /// `string`.
    pub host: Str,
    /// `int8`.
    pub operation: i8,
    /// `int8`.
    pub permission_type: i8,
}

impl Default for DeleteAclsMatchingAcl {
    fn default() -> Self {
        Self {
            error_code: 0,
            error_message: Some(Str::new()),
            resource_type: 0,
            resource_name: Str::new(),
            pattern_type: 3,
            principal: Str::new(),
            host: Str::new(),
            operation: 0,
            permission_type: 0,
        }
    }
}

impl UntaggedPart for DeleteAclsMatchingAcl {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            resource_type: r.i8()?,
            resource_name: r.string()?,
            pattern_type: r.i8()?,
            principal: r.string()?,
            host: r.string()?,
            operation: r.i8()?,
            permission_type: r.i8()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.i8(self.resource_type);
        w.string(&self.resource_name)?;
        w.i8(self.pattern_type);
        w.string(&self.principal)?;
        w.string(&self.host)?;
        w.i8(self.operation);
        w.i8(self.permission_type);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        26 + self.error_message.as_ref().map_or(0, |value| value.len())
            + self.resource_name.len()
            + self.principal.len()
            + self.host.len()
    }
}
