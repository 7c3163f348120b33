//! `Heartbeat` (key 12): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, Writer};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `Heartbeat` request, versions 0-4.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct HeartbeatRequest {
    /// `string`.
    pub group_id: Str,
    /// `int32`.
    pub generation_id: i32,
    /// `string`.
    pub member_id: Str,
    /// `string`, versions 3+, nullable.
    pub group_instance_id: Option<Str>,
}

impl UntaggedMessage for HeartbeatRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("HeartbeatRequest", version, 0..=4, version >= 4)?;
        Ok(Self {
            group_id: r.string()?,
            generation_id: r.i32()?,
            member_id: r.string()?,
            group_instance_id: r.field(version >= 3, Reader::nullable_string)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("HeartbeatRequest", version, 0..=4, version >= 4)?;
        w.string(&self.group_id)?;
        w.i32(self.generation_id);
        w.string(&self.member_id)?;
        w.strict_field(
            version >= 3,
            &self.group_instance_id,
            "GroupInstanceId",
            version,
        )?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        19 + self.group_id.len()
            + self.member_id.len()
            + self
                .group_instance_id
                .as_ref()
                .map_or(0, |value| value.len())
    }
}

impl Request for HeartbeatRequest {
    const KEY: ApiKey = ApiKey::Heartbeat;
    type Response = HeartbeatResponse;
}

/// Body of a `Heartbeat` response, versions 0-4.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct HeartbeatResponse {
    /// `int32`, versions 1+, ignorable.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
}

impl UntaggedMessage for HeartbeatResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("HeartbeatResponse", version, 0..=4, version >= 4)?;
        Ok(Self {
            throttle_time_ms: r.field(version >= 1, Reader::i32)?,
            error_code: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("HeartbeatResponse", version, 0..=4, version >= 4)?;
        w.field(version >= 1, &self.throttle_time_ms, version)?;
        w.error_code(self.error_code);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}
