//! `WriteShareGroupState` (key 85): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `WriteShareGroupState` request, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WriteShareGroupStateRequest {
    /// `string`.
    pub group_id: Str,
    /// `[]WriteStateData`.
    pub topics: Vec<WriteStateData>,
}

impl UntaggedMessage for WriteShareGroupStateRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("WriteShareGroupStateRequest", version, 0..=1, true)?;
        Ok(Self {
            group_id: r.string()?,
            topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("WriteShareGroupStateRequest", version, 0..=1, true)?;
        w.string(&self.group_id)?;
        w.array(&self.topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.group_id.len() + array_len(&self.topics)
    }
}

impl Request for WriteShareGroupStateRequest {
    const KEY: ApiKey = ApiKey::WriteShareGroupState;
    type Response = WriteShareGroupStateResponse;
}

/// `Topics` in `WriteShareGroupStateRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WriteStateData {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]PartitionData`.
    pub partitions: Vec<PartitionData>,
}

impl UntaggedPart for WriteStateData {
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

/// `Topics.Partitions` in `WriteShareGroupStateRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct PartitionData {
    /// `int32`.
    pub partition: i32,
    /// `int32`.
    pub state_epoch: i32,
    /// `int32`.
    pub leader_epoch: i32,
    /// `int64`.
    pub start_offset: i64,
    /// `int32`, versions 1+, default -1, ignorable.
    pub delivery_complete_count: i32,
    /// `[]StateBatch`.
    pub state_batches: Vec<StateBatch>,
}

impl Default for PartitionData {
    fn default() -> Self {
        Self {
            partition: 0,
            state_epoch: 0,
            leader_epoch: 0,
            start_offset: 0,
            delivery_complete_count: -1,
            state_batches: Vec::new(),
        }
    }
}

impl UntaggedPart for PartitionData {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition: r.i32()?,
            state_epoch: r.i32()?,
            leader_epoch: r.i32()?,
            start_offset: r.i64()?,
            delivery_complete_count: r.field_or(version >= 1, -1, Reader::i32)?,
            state_batches: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition);
        w.i32(self.state_epoch);
        w.i32(self.leader_epoch);
        w.i64(self.start_offset);
        w.field(version >= 1, &self.delivery_complete_count, version)?;
        w.array(&self.state_batches, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        24 + array_len(&self.state_batches)
    }
}

/// `Topics.Partitions.StateBatches` in `WriteShareGroupStateRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StateBatch {
    /// `int64`.
    pub first_offset: i64,
    /// `int64`.
    pub last_offset: i64,
    /// `int8`.
    pub delivery_state: i8,
    /// `int16`.
    pub delivery_count: i16,
}

impl UntaggedPart for StateBatch {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            first_offset: r.i64()?,
            last_offset: r.i64()?,
            delivery_state: r.i8()?,
            delivery_count: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.i8(self.delivery_state);
        w.i16(self.delivery_count);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        19
    }
}

/// Body of a `WriteShareGroupState` response, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WriteShareGroupStateResponse {
    /// `[]WriteStateResult`.
    pub results: Vec<WriteStateResult>,
}

impl UntaggedMessage for WriteShareGroupStateResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("WriteShareGroupStateResponse", version, 0..=1, true)?;
        Ok(Self {
            results: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("WriteShareGroupStateResponse", version, 0..=1, true)?;
        w.array(&self.results, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.results)
    }
}

/// `Results` in `WriteShareGroupStateResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct WriteStateResult {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]PartitionResult`.
    pub partitions: Vec<PartitionResult>,
}

impl UntaggedPart for WriteStateResult {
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

/// `Results.Partitions` in `WriteShareGroupStateResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct PartitionResult {
    /// `int32`.
    pub partition: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
}

impl UntaggedPart for PartitionResult {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.error_message.as_ref().map_or(0, |value| value.len())
    }
}
