//! `DeleteGroups` (key 42): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `DeleteGroups` request, versions 0-3.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeleteGroupsRequest {
    /// `[]string`.
    pub groups_names: Vec<Str>,
}

impl UntaggedMessage for DeleteGroupsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DeleteGroupsRequest", version, 0..=3, version >= 2)?;
        Ok(Self {
            groups_names: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DeleteGroupsRequest", version, 0..=3, version >= 2)?;
        w.array(&self.groups_names, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.groups_names)
    }
}

impl Request for DeleteGroupsRequest {
    const KEY: ApiKey = ApiKey::DeleteGroups;
    type Response = DeleteGroupsResponse;
}

/// Body of a `DeleteGroups` response, versions 0-3.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeleteGroupsResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]DeletableGroupResult`.
    pub results: Vec<DeletableGroupResult>,
}

impl UntaggedMessage for DeleteGroupsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DeleteGroupsResponse", version, 0..=3, version >= 2)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            results: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DeleteGroupsResponse", version, 0..=3, version >= 2)?;
        w.i32(self.throttle_time_ms);
        w.array(&self.results, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.results)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Results` in `DeleteGroupsResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeletableGroupResult {
    /// `string`.
    pub group_id: Str,
    /// `int16`.
    pub error_code: i16,
    /// `string`, versions 3+, nullable, ignorable.
    pub error_message: Option<Str>,
}

impl UntaggedPart for DeletableGroupResult {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            group_id: r.string()?,
            error_code: r.i16()?,
            error_message: r.field(version >= 3, Reader::nullable_string)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.group_id)?;
        w.error_code(self.error_code);
        w.field(version >= 3, &self.error_message, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        12 + self.group_id.len() + self.error_message.as_ref().map_or(0, |value| value.len())
    }
}
