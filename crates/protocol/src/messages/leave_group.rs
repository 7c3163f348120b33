//! `LeaveGroup` (key 13): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `LeaveGroup` request, versions 0-5.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct LeaveGroupRequest {
    /// `string`.
    pub group_id: Str,
    /// `string`, versions 0-2.
    pub member_id: Str,
    /// `[]MemberIdentity`, versions 3+.
    pub members: Vec<MemberIdentity>,
}

impl UntaggedMessage for LeaveGroupRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("LeaveGroupRequest", version, 0..=5, version >= 4)?;
        Ok(Self {
            group_id: r.string()?,
            member_id: r.field(version <= 2, Reader::string)?,
            members: r.field(version >= 3, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("LeaveGroupRequest", version, 0..=5, version >= 4)?;
        w.string(&self.group_id)?;
        w.strict_field(version <= 2, &self.member_id, "MemberId", version)?;
        w.strict_field(version >= 3, &self.members, "Members", version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        10 + self.group_id.len() + self.member_id.len() + array_len(&self.members)
    }
}

impl Request for LeaveGroupRequest {
    const KEY: ApiKey = ApiKey::LeaveGroup;
    type Response = LeaveGroupResponse;
}

/// `Members` in `LeaveGroupRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct MemberIdentity {
    /// `string`.
    pub member_id: Str,
    /// `string`, nullable.
    pub group_instance_id: Option<Str>,
    /// `string`, versions 5+, nullable, ignorable.
    pub reason: Option<Str>,
}

impl UntaggedPart for MemberIdentity {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            member_id: r.string()?,
            group_instance_id: r.nullable_string()?,
            reason: r.field(version >= 5, Reader::nullable_string)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.member_id)?;
        w.nullable_string(self.group_instance_id.as_ref())?;
        w.field(version >= 5, &self.reason, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        15 + self.member_id.len()
            + self
                .group_instance_id
                .as_ref()
                .map_or(0, |value| value.len())
            + self.reason.as_ref().map_or(0, |value| value.len())
    }
}

/// Body of a `LeaveGroup` response, versions 0-5.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct LeaveGroupResponse {
    /// `int32`, versions 1+, ignorable.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `[]MemberResponse`, versions 3+.
    pub members: Vec<MemberResponse>,
}

impl UntaggedMessage for LeaveGroupResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("LeaveGroupResponse", version, 0..=5, version >= 4)?;
        Ok(Self {
            throttle_time_ms: r.field(version >= 1, Reader::i32)?,
            error_code: r.i16()?,
            members: r.field(version >= 3, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("LeaveGroupResponse", version, 0..=5, version >= 4)?;
        w.field(version >= 1, &self.throttle_time_ms, version)?;
        w.error_code(self.error_code);
        w.strict_field(version >= 3, &self.members, "Members", version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + array_len(&self.members)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Members` in `LeaveGroupResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct MemberResponse {
    /// `string`.
    pub member_id: Str,
    /// `string`, nullable.
    pub group_instance_id: Option<Str>,
    /// `int16`.
    pub error_code: i16,
}

impl Default for MemberResponse {
    fn default() -> Self {
        Self {
            member_id: Str::new(),
            group_instance_id: Some(Str::new()),
            error_code: 0,
        }
    }
}

impl UntaggedPart for MemberResponse {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            member_id: r.string()?,
            group_instance_id: r.nullable_string()?,
            error_code: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.member_id)?;
        w.nullable_string(self.group_instance_id.as_ref())?;
        w.error_code(self.error_code);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        12 + self.member_id.len()
            + self
                .group_instance_id
                .as_ref()
                .map_or(0, |value| value.len())
    }
}
