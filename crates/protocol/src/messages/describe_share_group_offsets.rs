//! `DescribeShareGroupOffsets` (key 90): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `DescribeShareGroupOffsets` request, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeShareGroupOffsetsRequest {
    /// `[]DescribeShareGroupOffsetsRequestGroup`.
    pub groups: Vec<DescribeShareGroupOffsetsRequestGroup>,
}

impl UntaggedMessage for DescribeShareGroupOffsetsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DescribeShareGroupOffsetsRequest", version, 0..=1, true)?;
        Ok(Self {
            groups: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DescribeShareGroupOffsetsRequest", version, 0..=1, true)?;
        w.array(&self.groups, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.groups)
    }
}

impl Request for DescribeShareGroupOffsetsRequest {
    const KEY: ApiKey = ApiKey::DescribeShareGroupOffsets;
    type Response = DescribeShareGroupOffsetsResponse;
}

/// `Groups` in `DescribeShareGroupOffsetsRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribeShareGroupOffsetsRequestGroup {
    /// `string`.
    pub group_id: Str,
    /// `[]DescribeShareGroupOffsetsRequestTopic`, nullable.
    pub topics: Option<Vec<DescribeShareGroupOffsetsRequestTopic>>,
}

impl Default for DescribeShareGroupOffsetsRequestGroup {
    fn default() -> Self {
        Self {
            group_id: Str::new(),
            topics: Some(Vec::new()),
        }
    }
}

impl UntaggedPart for DescribeShareGroupOffsetsRequestGroup {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            group_id: r.string()?,
            topics: r.nullable_array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.group_id)?;
        w.nullable_array(self.topics.as_deref(), version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.group_id.len() + array_len(self.topics.as_deref().unwrap_or_default())
    }
}

/// `Groups.Topics` in `DescribeShareGroupOffsetsRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeShareGroupOffsetsRequestTopic {
    /// `string`.
    pub topic_name: Str,
    /// `[]int32`.
    pub partitions: Vec<i32>,
}

impl UntaggedPart for DescribeShareGroupOffsetsRequestTopic {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic_name: r.string()?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.topic_name)?;
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.topic_name.len() + array_len(&self.partitions)
    }
}

/// Body of a `DescribeShareGroupOffsets` response, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeShareGroupOffsetsResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]DescribeShareGroupOffsetsResponseGroup`.
    pub groups: Vec<DescribeShareGroupOffsetsResponseGroup>,
}

impl UntaggedMessage for DescribeShareGroupOffsetsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DescribeShareGroupOffsetsResponse", version, 0..=1, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            groups: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DescribeShareGroupOffsetsResponse", version, 0..=1, true)?;
        w.i32(self.throttle_time_ms);
        w.array(&self.groups, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.groups)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Groups` in `DescribeShareGroupOffsetsResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeShareGroupOffsetsResponseGroup {
    /// `string`.
    pub group_id: Str,
    /// `[]DescribeShareGroupOffsetsResponseTopic`.
    pub topics: Vec<DescribeShareGroupOffsetsResponseTopic>,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
}

impl UntaggedPart for DescribeShareGroupOffsetsResponseGroup {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            group_id: r.string()?,
            topics: r.array(version)?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.group_id)?;
        w.array(&self.topics, version)?;
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        12 + self.group_id.len()
            + array_len(&self.topics)
            + self.error_message.as_ref().map_or(0, |value| value.len())
    }
}

/// `Groups.Topics` in `DescribeShareGroupOffsetsResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeShareGroupOffsetsResponseTopic {
    /// `string`.
    pub topic_name: Str,
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]DescribeShareGroupOffsetsResponsePartition`.
    pub partitions: Vec<DescribeShareGroupOffsetsResponsePartition>,
}

impl UntaggedPart for DescribeShareGroupOffsetsResponseTopic {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic_name: r.string()?,
            topic_id: r.uuid()?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.topic_name)?;
        w.uuid(self.topic_id);
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self.topic_name.len() + array_len(&self.partitions)
    }
}

/// `Groups.Topics.Partitions` in `DescribeShareGroupOffsetsResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribeShareGroupOffsetsResponsePartition {
    /// `int32`.
    pub partition_index: i32,
    /// `int64`.
    pub start_offset: i64,
    /// `int32`.
    pub leader_epoch: i32,
    /// `int64`, versions 1+, default -1, ignorable.
    pub lag: i64,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
}

impl Default for DescribeShareGroupOffsetsResponsePartition {
    fn default() -> Self {
        Self {
            partition_index: 0,
            start_offset: 0,
            leader_epoch: 0,
            lag: -1,
            error_code: 0,
            error_message: None,
        }
    }
}

impl UntaggedPart for DescribeShareGroupOffsetsResponsePartition {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition_index: r.i32()?,
            start_offset: r.i64()?,
            leader_epoch: r.i32()?,
            lag: r.field_or(version >= 1, -1, Reader::i64)?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition_index);
        w.i64(self.start_offset);
        w.i32(self.leader_epoch);
        w.field(version >= 1, &self.lag, version)?;
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        31 + self.error_message.as_ref().map_or(0, |value| value.len())
    }
}
