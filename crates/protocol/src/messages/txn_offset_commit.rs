//! `TxnOffsetCommit` (key 28): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `TxnOffsetCommit` request, versions 0-6.
#[derive(Debug, Clone, PartialEq)]
pub struct TxnOffsetCommitRequest {
    /// `string`.
    pub transactional_id: Str,
    /// `string`.
    pub group_id: Str,
    /// `int64`.
    pub producer_id: i64,
    /// `int16`.
    pub producer_epoch: i16,
    /// `int32`, versions 3+, default -1.
    pub generation_id_or_member_epoch: i32,
    /// `string`, versions 3+.
    pub member_id: Str,
    /// `string`, versions 3+, nullable.
    pub group_instance_id: Option<Str>,
    /// `[]TxnOffsetCommitRequestTopic`.
    pub topics: Vec<TxnOffsetCommitRequestTopic>,
}

impl Default for TxnOffsetCommitRequest {
    fn default() -> Self {
        Self {
            transactional_id: Str::new(),
            group_id: Str::new(),
            producer_id: 0,
            producer_epoch: 0,
            generation_id_or_member_epoch: -1,
            member_id: Str::new(),
            group_instance_id: None,
            topics: Vec::new(),
        }
    }
}

impl UntaggedMessage for TxnOffsetCommitRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("TxnOffsetCommitRequest", version, 0..=6, version >= 3)?;
        Ok(Self {
            transactional_id: r.string()?,
            group_id: r.string()?,
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            generation_id_or_member_epoch: r.field_or(version >= 3, -1, Reader::i32)?,
            member_id: r.field(version >= 3, Reader::string)?,
            group_instance_id: r.field(version >= 3, Reader::nullable_string)?,
            topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("TxnOffsetCommitRequest", version, 0..=6, version >= 3)?;
        w.string(&self.transactional_id)?;
        w.string(&self.group_id)?;
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        if version >= 3 {
            w.i32(self.generation_id_or_member_epoch);
        } else {
            w.absent(
                self.generation_id_or_member_epoch == -1,
                "GenerationIdOrMemberEpoch",
                version,
            )?;
        }
        w.strict_field(version >= 3, &self.member_id, "MemberId", version)?;
        w.strict_field(
            version >= 3,
            &self.group_instance_id,
            "GroupInstanceId",
            version,
        )?;
        w.array(&self.topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        34 + self.transactional_id.len()
            + self.group_id.len()
            + self.member_id.len()
            + self
                .group_instance_id
                .as_ref()
                .map_or(0, |value| value.len())
            + array_len(&self.topics)
    }
}

impl Request for TxnOffsetCommitRequest {
    const KEY: ApiKey = ApiKey::TxnOffsetCommit;
    type Response = TxnOffsetCommitResponse;
}

/// `Topics` in `TxnOffsetCommitRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TxnOffsetCommitRequestTopic {
    /// `string`, versions 0-5, ignorable.
    pub name: Str,
    /// `uuid`, versions 6+, ignorable.
    pub topic_id: Uuid,
    /// `[]TxnOffsetCommitRequestPartition`.
    pub partitions: Vec<TxnOffsetCommitRequestPartition>,
}

impl UntaggedPart for TxnOffsetCommitRequestTopic {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.field(version <= 5, Reader::string)?,
            topic_id: r.field(version >= 6, Reader::uuid)?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.field(version <= 5, &self.name, version)?;
        w.field(version >= 6, &self.topic_id, version)?;
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self.name.len() + array_len(&self.partitions)
    }
}

/// `Topics.Partitions` in `TxnOffsetCommitRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct TxnOffsetCommitRequestPartition {
    /// `int32`.
    pub partition_index: i32,
    /// `int64`.
    pub committed_offset: i64,
    /// `int32`, versions 2+, default -1, ignorable.
    pub committed_leader_epoch: i32,
    /// `string`, nullable.
    pub committed_metadata: Option<Str>,
}

impl Default for TxnOffsetCommitRequestPartition {
    fn default() -> Self {
        Self {
            partition_index: 0,
            committed_offset: 0,
            committed_leader_epoch: -1,
            committed_metadata: Some(Str::new()),
        }
    }
}

impl UntaggedPart for TxnOffsetCommitRequestPartition {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition_index: r.i32()?,
            committed_offset: r.i64()?,
            committed_leader_epoch: r.field_or(version >= 2, -1, Reader::i32)?,
            committed_metadata: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition_index);
        w.i64(self.committed_offset);
        w.field(version >= 2, &self.committed_leader_epoch, version)?;
        w.nullable_string(self.committed_metadata.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self
            .committed_metadata
            .as_ref()
            .map_or(0, |value| value.len())
    }
}

/// Body of a `TxnOffsetCommit` response, versions 0-6.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TxnOffsetCommitResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]TxnOffsetCommitResponseTopic`.
    pub topics: Vec<TxnOffsetCommitResponseTopic>,
}

impl UntaggedMessage for TxnOffsetCommitResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("TxnOffsetCommitResponse", version, 0..=6, version >= 3)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("TxnOffsetCommitResponse", version, 0..=6, version >= 3)?;
        w.i32(self.throttle_time_ms);
        w.array(&self.topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.topics)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Topics` in `TxnOffsetCommitResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TxnOffsetCommitResponseTopic {
    /// `string`, versions 0-5, ignorable.
    pub name: Str,
    /// `uuid`, versions 6+, ignorable.
    pub topic_id: Uuid,
    /// `[]TxnOffsetCommitResponsePartition`.
    pub partitions: Vec<TxnOffsetCommitResponsePartition>,
}

impl UntaggedPart for TxnOffsetCommitResponseTopic {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.field(version <= 5, Reader::string)?,
            topic_id: r.field(version >= 6, Reader::uuid)?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.field(version <= 5, &self.name, version)?;
        w.field(version >= 6, &self.topic_id, version)?;
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self.name.len() + array_len(&self.partitions)
    }
}

/// `Topics.Partitions` in `TxnOffsetCommitResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TxnOffsetCommitResponsePartition {
    /// `int32`.
    pub partition_index: i32,
    /// `int16`.
    pub error_code: i16,
}

impl UntaggedPart for TxnOffsetCommitResponsePartition {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition_index: r.i32()?,
            error_code: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition_index);
        w.error_code(self.error_code);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6
    }
}
