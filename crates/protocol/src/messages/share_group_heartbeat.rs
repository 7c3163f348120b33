//! `ShareGroupHeartbeat` (key 76): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Part, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `ShareGroupHeartbeat` request, versions 1-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareGroupHeartbeatRequest {
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub member_id: Str,
    /// `int32`.
    pub member_epoch: i32,
    /// `string`, nullable.
    pub rack_id: Option<Str>,
    /// `[]string`, nullable.
    pub subscribed_topic_names: Option<Vec<Str>>,
}

impl UntaggedMessage for ShareGroupHeartbeatRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareGroupHeartbeatRequest", version, 1..=1, true)?;
        Ok(Self {
            group_id: r.string()?,
            member_id: r.string()?,
            member_epoch: r.i32()?,
            rack_id: r.nullable_string()?,
            subscribed_topic_names: r.nullable_array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareGroupHeartbeatRequest", version, 1..=1, true)?;
        w.string(&self.group_id)?;
        w.string(&self.member_id)?;
        w.i32(self.member_epoch);
        w.nullable_string(self.rack_id.as_ref())?;
        w.nullable_array(self.subscribed_topic_names.as_deref(), version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        19 + self.group_id.len()
            + self.member_id.len()
            + self.rack_id.as_ref().map_or(0, |value| value.len())
            + array_len(self.subscribed_topic_names.as_deref().unwrap_or_default())
    }
}

impl Request for ShareGroupHeartbeatRequest {
    const KEY: ApiKey = ApiKey::ShareGroupHeartbeat;
    type Response = ShareGroupHeartbeatResponse;
}

/// Body of a `ShareGroupHeartbeat` response, versions 1-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareGroupHeartbeatResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `string`, nullable.
    pub member_id: Option<Str>,
    /// `int32`.
    pub member_epoch: i32,
    /// `int32`.
    pub heartbeat_interval_ms: i32,
    /// `Assignment`, nullable.
    pub assignment: Option<Assignment>,
}

impl UntaggedMessage for ShareGroupHeartbeatResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareGroupHeartbeatResponse", version, 1..=1, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            member_id: r.nullable_string()?,
            member_epoch: r.i32()?,
            heartbeat_interval_ms: r.i32()?,
            assignment: r.nullable_part(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareGroupHeartbeatResponse", version, 1..=1, true)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.nullable_string(self.member_id.as_ref())?;
        w.i32(self.member_epoch);
        w.i32(self.heartbeat_interval_ms);
        w.nullable_part(self.assignment.as_ref(), version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        25 + self.error_message.as_ref().map_or(0, |value| value.len())
            + self.member_id.as_ref().map_or(0, |value| value.len())
            + self.assignment.as_ref().map_or(0, Part::encoded_len)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Assignment` in `ShareGroupHeartbeatResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Assignment {
    /// `[]TopicPartitions`.
    pub topic_partitions: Vec<TopicPartitions>,
}

impl UntaggedPart for Assignment {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic_partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.array(&self.topic_partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.topic_partitions)
    }
}

/// `Assignment.TopicPartitions` in `ShareGroupHeartbeatResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicPartitions {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]int32`.
    pub partitions: Vec<i32>,
}

impl UntaggedPart for TopicPartitions {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic_id: r.uuid()?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.uuid(self.topic_id);
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16 + array_len(&self.partitions)
    }
}
