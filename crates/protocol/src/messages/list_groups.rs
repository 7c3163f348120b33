//! `ListGroups` (key 16): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `ListGroups` request, versions 0-5.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ListGroupsRequest {
    /// `[]string`, versions 4+.
    pub states_filter: Vec<Str>,
    /// `[]string`, versions 5+.
    pub types_filter: Vec<Str>,
}

impl UntaggedMessage for ListGroupsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ListGroupsRequest", version, 0..=5, version >= 3)?;
        Ok(Self {
            states_filter: r.field(version >= 4, |r| r.array(version))?,
            types_filter: r.field(version >= 5, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ListGroupsRequest", version, 0..=5, version >= 3)?;
        w.strict_field(version >= 4, &self.states_filter, "StatesFilter", version)?;
        w.strict_field(version >= 5, &self.types_filter, "TypesFilter", version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.states_filter) + array_len(&self.types_filter)
    }
}

impl Request for ListGroupsRequest {
    const KEY: ApiKey = ApiKey::ListGroups;
    type Response = ListGroupsResponse;
}

/// Body of a `ListGroups` response, versions 0-5.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ListGroupsResponse {
    /// `int32`, versions 1+, ignorable.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `[]ListedGroup`.
    pub groups: Vec<ListedGroup>,
}

impl UntaggedMessage for ListGroupsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ListGroupsResponse", version, 0..=5, version >= 3)?;
        Ok(Self {
            throttle_time_ms: r.field(version >= 1, Reader::i32)?,
            error_code: r.i16()?,
            groups: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ListGroupsResponse", version, 0..=5, version >= 3)?;
        w.field(version >= 1, &self.throttle_time_ms, version)?;
        w.error_code(self.error_code);
        w.array(&self.groups, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + array_len(&self.groups)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Groups` in `ListGroupsResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ListedGroup {
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub protocol_type: Str,
    /// `string`, versions 4+, ignorable.
    pub group_state: Str,
    /// `string`, versions 5+, ignorable.
    pub group_type: Str,
}

impl UntaggedPart for ListedGroup {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            group_id: r.string()?,
            protocol_type: r.string()?,
            group_state: r.field(version >= 4, Reader::string)?,
            group_type: r.field(version >= 5, Reader::string)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.group_id)?;
        w.string(&self.protocol_type)?;
        w.field(version >= 4, &self.group_state, version)?;
        w.field(version >= 5, &self.group_type, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        20 + self.group_id.len()
            + self.protocol_type.len()
            + self.group_state.len()
            + self.group_type.len()
    }
}
