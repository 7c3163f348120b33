//! `ShareFetch` (key 78): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Part, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, RecordSet, Request, Str, UntaggedMessage};

/// Body of a `ShareFetch` request, versions 1-2.
#[derive(Debug, Clone, PartialEq)]
pub struct ShareFetchRequest {
    /// `string`, nullable.
    pub group_id: Option<Str>,
    /// `string`, nullable.
    pub member_id: Option<Str>,
    /// `int32`.
    pub share_session_epoch: i32,
    /// `int32`.
    pub max_wait_ms: i32,
    /// `int32`.
    pub min_bytes: i32,
    /// `int32`, default 0x7fffffff.
    pub max_bytes: i32,
    /// `int32`.
    pub max_records: i32,
    /// `int32`.
    pub batch_size: i32,
    /// `int8`, versions 2+, ignorable.
    pub share_acquire_mode: i8,
    /// `bool`, versions 2+.
    pub is_renew_ack: bool,
    /// `[]FetchTopic`.
    pub topics: Vec<FetchTopic>,
    /// `[]ForgottenTopic`.
    pub forgotten_topics_data: Vec<ForgottenTopic>,
}

impl Default for ShareFetchRequest {
    fn default() -> Self {
        Self {
            group_id: None,
            member_id: Some(Str::new()),
            share_session_epoch: 0,
            max_wait_ms: 0,
            min_bytes: 0,
            max_bytes: i32::MAX,
            max_records: 0,
            batch_size: 0,
            share_acquire_mode: 0,
            is_renew_ack: false,
            topics: Vec::new(),
            forgotten_topics_data: Vec::new(),
        }
    }
}

impl UntaggedMessage for ShareFetchRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareFetchRequest", version, 1..=2, true)?;
        Ok(Self {
            group_id: r.nullable_string()?,
            member_id: r.nullable_string()?,
            share_session_epoch: r.i32()?,
            max_wait_ms: r.i32()?,
            min_bytes: r.i32()?,
            max_bytes: r.i32()?,
            max_records: r.i32()?,
            batch_size: r.i32()?,
            share_acquire_mode: r.field(version >= 2, Reader::i8)?,
            is_renew_ack: r.field(version >= 2, Reader::bool)?,
            topics: r.array(version)?,
            forgotten_topics_data: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareFetchRequest", version, 1..=2, true)?;
        w.nullable_string(self.group_id.as_ref())?;
        w.nullable_string(self.member_id.as_ref())?;
        w.i32(self.share_session_epoch);
        w.i32(self.max_wait_ms);
        w.i32(self.min_bytes);
        w.i32(self.max_bytes);
        w.i32(self.max_records);
        w.i32(self.batch_size);
        w.field(version >= 2, &self.share_acquire_mode, version)?;
        w.strict_field(version >= 2, &self.is_renew_ack, "IsRenewAck", version)?;
        w.array(&self.topics, version)?;
        w.array(&self.forgotten_topics_data, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        36 + self.group_id.as_ref().map_or(0, |value| value.len())
            + self.member_id.as_ref().map_or(0, |value| value.len())
            + array_len(&self.topics)
            + array_len(&self.forgotten_topics_data)
    }
}

impl Request for ShareFetchRequest {
    const KEY: ApiKey = ApiKey::ShareFetch;
    type Response = ShareFetchResponse;
}

/// `Topics` in `ShareFetchRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct FetchTopic {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]FetchPartition`.
    pub partitions: Vec<FetchPartition>,
}

impl UntaggedPart for FetchTopic {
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

/// `Topics.Partitions` in `ShareFetchRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct FetchPartition {
    /// `int32`.
    pub partition_index: i32,
    /// `[]AcknowledgementBatch`.
    pub acknowledgement_batches: Vec<AcknowledgementBatch>,
}

impl UntaggedPart for FetchPartition {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition_index: r.i32()?,
            acknowledgement_batches: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition_index);
        w.array(&self.acknowledgement_batches, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.acknowledgement_batches)
    }
}

/// `Topics.Partitions.AcknowledgementBatches` in `ShareFetchRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AcknowledgementBatch {
    /// `int64`.
    pub first_offset: i64,
    /// `int64`.
    pub last_offset: i64,
    /// `[]int8`.
    pub acknowledge_types: Vec<i8>,
}

impl UntaggedPart for AcknowledgementBatch {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            first_offset: r.i64()?,
            last_offset: r.i64()?,
            acknowledge_types: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.array(&self.acknowledge_types, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16 + array_len(&self.acknowledge_types)
    }
}

/// `ForgottenTopicsData` in `ShareFetchRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ForgottenTopic {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]int32`.
    pub partitions: Vec<i32>,
}

impl UntaggedPart for ForgottenTopic {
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

/// Body of a `ShareFetch` response, versions 1-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareFetchResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `int32`.
    pub acquisition_lock_timeout_ms: i32,
    /// `[]ShareFetchableTopicResponse`.
    pub responses: Vec<ShareFetchableTopicResponse>,
    /// `[]NodeEndpoint`.
    pub node_endpoints: Vec<NodeEndpoint>,
}

impl UntaggedMessage for ShareFetchResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareFetchResponse", version, 1..=2, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            acquisition_lock_timeout_ms: r.i32()?,
            responses: r.array(version)?,
            node_endpoints: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareFetchResponse", version, 1..=2, true)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.i32(self.acquisition_lock_timeout_ms);
        w.array(&self.responses, version)?;
        w.array(&self.node_endpoints, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        15 + self.error_message.as_ref().map_or(0, |value| value.len())
            + array_len(&self.responses)
            + array_len(&self.node_endpoints)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Responses` in `ShareFetchResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareFetchableTopicResponse {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]PartitionData`.
    pub partitions: Vec<PartitionData>,
}

impl UntaggedPart for ShareFetchableTopicResponse {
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

/// `Responses.Partitions` in `ShareFetchResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct PartitionData {
    /// `int32`.
    pub partition_index: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `int16`.
    pub acknowledge_error_code: i16,
    /// `string`, nullable.
    pub acknowledge_error_message: Option<Str>,
    /// `LeaderIdAndEpoch`.
    pub current_leader: LeaderIdAndEpoch,
    /// `records`.
    pub records: RecordSet,
    /// `[]AcquiredRecords`.
    pub acquired_records: Vec<AcquiredRecords>,
}

impl UntaggedPart for PartitionData {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            partition_index: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            acknowledge_error_code: r.i16()?,
            acknowledge_error_message: r.nullable_string()?,
            current_leader: LeaderIdAndEpoch::decode(r, version)?,
            records: r.records()?,
            acquired_records: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.partition_index);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.i16(self.acknowledge_error_code);
        w.nullable_string(self.acknowledge_error_message.as_ref())?;
        self.current_leader.encode(w, version)?;
        w.records(&self.records)?;
        w.array(&self.acquired_records, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        23 + self.error_message.as_ref().map_or(0, |value| value.len())
            + self
                .acknowledge_error_message
                .as_ref()
                .map_or(0, |value| value.len())
            + self.current_leader.encoded_len()
            + self.records.copied_len()
            + array_len(&self.acquired_records)
    }
}

/// `Responses.Partitions.CurrentLeader` in `ShareFetchResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct LeaderIdAndEpoch {
    /// `int32`.
    pub leader_id: i32,
    /// `int32`.
    pub leader_epoch: i32,
}

impl UntaggedPart for LeaderIdAndEpoch {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            leader_id: r.i32()?,
            leader_epoch: r.i32()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i32(self.leader_id);
        w.i32(self.leader_epoch);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        8
    }
}

/// `Responses.Partitions.AcquiredRecords` in `ShareFetchResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AcquiredRecords {
    /// `int64`.
    pub first_offset: i64,
    /// `int64`.
    pub last_offset: i64,
    /// `int16`.
    pub delivery_count: i16,
}

impl UntaggedPart for AcquiredRecords {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            first_offset: r.i64()?,
            last_offset: r.i64()?,
            delivery_count: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i64(self.first_offset);
        w.i64(self.last_offset);
        w.i16(self.delivery_count);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        18
    }
}

/// `NodeEndpoints` in `ShareFetchResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct NodeEndpoint {
    /// `int32`.
    pub node_id: i32,
    /// `string`.
    pub host: Str,
    /// `int32`.
    pub port: i32,
    /// `string`, nullable.
    pub rack: Option<Str>,
}

impl UntaggedPart for NodeEndpoint {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            node_id: r.i32()?,
            host: r.string()?,
            port: r.i32()?,
            rack: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i32(self.node_id);
        w.string(&self.host)?;
        w.i32(self.port);
        w.nullable_string(self.rack.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        18 + self.host.len() + self.rack.as_ref().map_or(0, |value| value.len())
    }
}
