//! `StreamsGroupHeartbeat` (key 88): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Part, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `StreamsGroupHeartbeat` request, versions 0-1.
#[derive(Debug, Clone, PartialEq)]
pub struct StreamsGroupHeartbeatRequest {
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub member_id: Str,
    /// `int32`.
    pub member_epoch: i32,
    /// `int32`.
    pub endpoint_information_epoch: i32,
    /// `string`, nullable.
    pub instance_id: Option<Str>,
    /// `string`, nullable.
    pub rack_id: Option<Str>,
    /// `int32`, default -1.
    pub rebalance_timeout_ms: i32,
    /// `Topology`, nullable.
    pub topology: Option<Topology>,
    /// `[]TaskIds`, nullable.
    pub active_tasks: Option<Vec<TaskIds>>,
    /// `[]TaskIds`, nullable.
    pub standby_tasks: Option<Vec<TaskIds>>,
    /// `[]TaskIds`, nullable.
    pub warmup_tasks: Option<Vec<TaskIds>>,
    /// `string`, nullable.
    pub process_id: Option<Str>,
    /// `Endpoint`, nullable.
    pub user_endpoint: Option<Endpoint>,
    /// `[]KeyValue`, nullable.
    pub client_tags: Option<Vec<KeyValue>>,
    /// `[]TaskOffset`, nullable.
    pub task_offsets: Option<Vec<TaskOffset>>,
    /// `[]TaskOffset`, nullable.
    pub task_end_offsets: Option<Vec<TaskOffset>>,
    /// `bool`.
    pub shutdown_application: bool,
}

impl Default for StreamsGroupHeartbeatRequest {
    fn default() -> Self {
        Self {
            group_id: Str::new(),
            member_id: Str::new(),
            member_epoch: 0,
            endpoint_information_epoch: 0,
            instance_id: None,
            rack_id: None,
            rebalance_timeout_ms: -1,
            topology: None,
            active_tasks: None,
            standby_tasks: None,
            warmup_tasks: None,
            process_id: None,
            user_endpoint: None,
            client_tags: None,
            task_offsets: None,
            task_end_offsets: None,
            shutdown_application: false,
        }
    }
}

impl UntaggedMessage for StreamsGroupHeartbeatRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupHeartbeatRequest", version, 0..=1, true)?;
        Ok(Self {
            group_id: r.string()?,
            member_id: r.string()?,
            member_epoch: r.i32()?,
            endpoint_information_epoch: r.i32()?,
            instance_id: r.nullable_string()?,
            rack_id: r.nullable_string()?,
            rebalance_timeout_ms: r.i32()?,
            topology: r.nullable_part(version)?,
            active_tasks: r.nullable_array(version)?,
            standby_tasks: r.nullable_array(version)?,
            warmup_tasks: r.nullable_array(version)?,
            process_id: r.nullable_string()?,
            user_endpoint: r.nullable_part(version)?,
            client_tags: r.nullable_array(version)?,
            task_offsets: r.nullable_array(version)?,
            task_end_offsets: r.nullable_array(version)?,
            shutdown_application: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupHeartbeatRequest", version, 0..=1, true)?;
        w.string(&self.group_id)?;
        w.string(&self.member_id)?;
        w.i32(self.member_epoch);
        w.i32(self.endpoint_information_epoch);
        w.nullable_string(self.instance_id.as_ref())?;
        w.nullable_string(self.rack_id.as_ref())?;
        w.i32(self.rebalance_timeout_ms);
        w.nullable_part(self.topology.as_ref(), version)?;
        w.nullable_array(self.active_tasks.as_deref(), version)?;
        w.nullable_array(self.standby_tasks.as_deref(), version)?;
        w.nullable_array(self.warmup_tasks.as_deref(), version)?;
        w.nullable_string(self.process_id.as_ref())?;
        w.nullable_part(self.user_endpoint.as_ref(), version)?;
        w.nullable_array(self.client_tags.as_deref(), version)?;
        w.nullable_array(self.task_offsets.as_deref(), version)?;
        w.nullable_array(self.task_end_offsets.as_deref(), version)?;
        w.bool(self.shutdown_application);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        40 + self.group_id.len()
            + self.member_id.len()
            + self.instance_id.as_ref().map_or(0, |value| value.len())
            + self.rack_id.as_ref().map_or(0, |value| value.len())
            + self.topology.as_ref().map_or(0, Part::encoded_len)
            + array_len(self.active_tasks.as_deref().unwrap_or_default())
            + array_len(self.standby_tasks.as_deref().unwrap_or_default())
            + array_len(self.warmup_tasks.as_deref().unwrap_or_default())
            + self.process_id.as_ref().map_or(0, |value| value.len())
            + self.user_endpoint.as_ref().map_or(0, Part::encoded_len)
            + array_len(self.client_tags.as_deref().unwrap_or_default())
            + array_len(self.task_offsets.as_deref().unwrap_or_default())
            + array_len(self.task_end_offsets.as_deref().unwrap_or_default())
    }
}

impl Request for StreamsGroupHeartbeatRequest {
    const KEY: ApiKey = ApiKey::StreamsGroupHeartbeat;
    type Response = StreamsGroupHeartbeatResponse;
}

/// `Topology` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Topology {
    /// `int32`.
    pub epoch: i32,
    /// `[]Subtopology`.
    pub subtopologies: Vec<Subtopology>,
}

impl UntaggedPart for Topology {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            epoch: r.i32()?,
            subtopologies: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.epoch);
        w.array(&self.subtopologies, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.subtopologies)
    }
}

/// `Topology.Subtopologies` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Subtopology {
    /// `string`.
    pub subtopology_id: Str,
    /// `[]string`.
    pub source_topics: Vec<Str>,
    /// `[]string`.
    pub source_topic_regex: Vec<Str>,
    /// `[]TopicInfo`.
    pub state_changelog_topics: Vec<TopicInfo>,
    /// `[]string`.
    pub repartition_sink_topics: Vec<Str>,
    /// `[]TopicInfo`.
    pub repartition_source_topics: Vec<TopicInfo>,
    /// `[]CopartitionGroup`.
    pub copartition_groups: Vec<CopartitionGroup>,
}

impl UntaggedPart for Subtopology {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            subtopology_id: r.string()?,
            source_topics: r.array(version)?,
            source_topic_regex: r.array(version)?,
            state_changelog_topics: r.array(version)?,
            repartition_sink_topics: r.array(version)?,
            repartition_source_topics: r.array(version)?,
            copartition_groups: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.subtopology_id)?;
        w.array(&self.source_topics, version)?;
        w.array(&self.source_topic_regex, version)?;
        w.array(&self.state_changelog_topics, version)?;
        w.array(&self.repartition_sink_topics, version)?;
        w.array(&self.repartition_source_topics, version)?;
        w.array(&self.copartition_groups, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.subtopology_id.len()
            + array_len(&self.source_topics)
            + array_len(&self.source_topic_regex)
            + array_len(&self.state_changelog_topics)
            + array_len(&self.repartition_sink_topics)
            + array_len(&self.repartition_source_topics)
            + array_len(&self.copartition_groups)
    }
}

/// `Topology.Subtopologies.StateChangelogTopics` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicInfo {
    /// `string`.
    pub name: Str,
    /// `int32`.
    pub partitions: i32,
    /// `int16`.
    pub replication_factor: i16,
    /// `[]KeyValue`.
    pub topic_configs: Vec<KeyValue>,
}

impl UntaggedPart for TopicInfo {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            partitions: r.i32()?,
            replication_factor: r.i16()?,
            topic_configs: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.i32(self.partitions);
        w.i16(self.replication_factor);
        w.array(&self.topic_configs, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.name.len() + array_len(&self.topic_configs)
    }
}

/// `Topology.Subtopologies.StateChangelogTopics.TopicConfigs` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct KeyValue {
    /// `string`.
    pub key: Str,
    /// `string`.
    pub value: Str,
}

impl UntaggedPart for KeyValue {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            key: r.string()?,
            value: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.key)?;
        w.string(&self.value)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        10 + self.key.len() + self.value.len()
    }
}

/// `Topology.Subtopologies.CopartitionGroups` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct CopartitionGroup {
    /// `[]int16`.
    pub source_topics: Vec<i16>,
    /// `[]int16`.
    pub source_topic_regex: Vec<i16>,
    /// `[]int16`.
    pub repartition_source_topics: Vec<i16>,
}

impl UntaggedPart for CopartitionGroup {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            source_topics: r.array(version)?,
            source_topic_regex: r.array(version)?,
            repartition_source_topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.array(&self.source_topics, version)?;
        w.array(&self.source_topic_regex, version)?;
        w.array(&self.repartition_source_topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.source_topics)
            + array_len(&self.source_topic_regex)
            + array_len(&self.repartition_source_topics)
    }
}

/// `ActiveTasks` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TaskIds {
    /// `string`.
    pub subtopology_id: Str,
    /// `[]int32`.
    pub partitions: Vec<i32>,
}

impl UntaggedPart for TaskIds {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            subtopology_id: r.string()?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.subtopology_id)?;
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.subtopology_id.len() + array_len(&self.partitions)
    }
}

/// `UserEndpoint` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Endpoint {
    /// `string`.
    pub host: Str,
    /// `uint16`.
    pub port: u16,
}

impl UntaggedPart for Endpoint {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            host: r.string()?,
            port: r.u16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.host)?;
        w.u16(self.port);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        7 + self.host.len()
    }
}

/// `TaskOffsets` in `StreamsGroupHeartbeatRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TaskOffset {
    /// `string`.
    pub subtopology_id: Str,
    /// `int32`.
    pub partition: i32,
    /// `int64`.
    pub offset: i64,
}

impl UntaggedPart for TaskOffset {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            subtopology_id: r.string()?,
            partition: r.i32()?,
            offset: r.i64()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.subtopology_id)?;
        w.i32(self.partition);
        w.i64(self.offset);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        17 + self.subtopology_id.len()
    }
}

/// Body of a `StreamsGroupHeartbeat` response, versions 0-1.
#[derive(Debug, Clone, PartialEq)]
pub struct StreamsGroupHeartbeatResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `string`.
    pub member_id: Str,
    /// `int32`.
    pub member_epoch: i32,
    /// `int32`.
    pub heartbeat_interval_ms: i32,
    /// `int32`, versions 0.
    pub acceptable_recovery_lag_legacy: i32,
    /// `int32`.
    pub task_offset_interval_ms: i32,
    /// `int64`, versions 1+, default -1, ignorable.
    pub acceptable_recovery_lag: i64,
    /// `[]Status`, nullable.
    pub status: Option<Vec<Status>>,
    /// `[]TaskIds`, nullable.
    pub active_tasks: Option<Vec<TaskIds>>,
    /// `[]TaskIds`, nullable.
    pub standby_tasks: Option<Vec<TaskIds>>,
    /// `[]TaskIds`, nullable.
    pub warmup_tasks: Option<Vec<TaskIds>>,
    /// `bool`, versions 1+.
    pub topology_description_required: bool,
    /// `int32`.
    pub endpoint_information_epoch: i32,
    /// `[]EndpointToPartitions`, nullable.
    pub partitions_by_user_endpoint: Option<Vec<EndpointToPartitions>>,
}

impl Default for StreamsGroupHeartbeatResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: 0,
            error_message: None,
            member_id: Str::new(),
            member_epoch: 0,
            heartbeat_interval_ms: 0,
            acceptable_recovery_lag_legacy: 0,
            task_offset_interval_ms: 0,
            acceptable_recovery_lag: -1,
            status: Some(Vec::new()),
            active_tasks: None,
            standby_tasks: None,
            warmup_tasks: None,
            topology_description_required: false,
            endpoint_information_epoch: 0,
            partitions_by_user_endpoint: None,
        }
    }
}

impl UntaggedMessage for StreamsGroupHeartbeatResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupHeartbeatResponse", version, 0..=1, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            member_id: r.string()?,
            member_epoch: r.i32()?,
            heartbeat_interval_ms: r.i32()?,
            acceptable_recovery_lag_legacy: r.field(version <= 0, Reader::i32)?,
            task_offset_interval_ms: r.i32()?,
            acceptable_recovery_lag: r.field_or(version >= 1, -1, Reader::i64)?,
            status: r.nullable_array(version)?,
            active_tasks: r.nullable_array(version)?,
            standby_tasks: r.nullable_array(version)?,
            warmup_tasks: r.nullable_array(version)?,
            topology_description_required: r.field(version >= 1, Reader::bool)?,
            endpoint_information_epoch: r.i32()?,
            partitions_by_user_endpoint: r.nullable_array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupHeartbeatResponse", version, 0..=1, true)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.string(&self.member_id)?;
        w.i32(self.member_epoch);
        w.i32(self.heartbeat_interval_ms);
        w.strict_field(
            version <= 0,
            &self.acceptable_recovery_lag_legacy,
            "AcceptableRecoveryLagLegacy",
            version,
        )?;
        w.i32(self.task_offset_interval_ms);
        w.field(version >= 1, &self.acceptable_recovery_lag, version)?;
        w.nullable_array(self.status.as_deref(), version)?;
        w.nullable_array(self.active_tasks.as_deref(), version)?;
        w.nullable_array(self.standby_tasks.as_deref(), version)?;
        w.nullable_array(self.warmup_tasks.as_deref(), version)?;
        w.strict_field(
            version >= 1,
            &self.topology_description_required,
            "TopologyDescriptionRequired",
            version,
        )?;
        w.i32(self.endpoint_information_epoch);
        w.nullable_array(self.partitions_by_user_endpoint.as_deref(), version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        45 + self.error_message.as_ref().map_or(0, |value| value.len())
            + self.member_id.len()
            + array_len(self.status.as_deref().unwrap_or_default())
            + array_len(self.active_tasks.as_deref().unwrap_or_default())
            + array_len(self.standby_tasks.as_deref().unwrap_or_default())
            + array_len(self.warmup_tasks.as_deref().unwrap_or_default())
            + array_len(
                self.partitions_by_user_endpoint
                    .as_deref()
                    .unwrap_or_default(),
            )
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Status` in `StreamsGroupHeartbeatResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Status {
    /// `int8`.
    pub status_code: i8,
    /// `string`.
    pub status_detail: Str,
}

impl UntaggedPart for Status {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            status_code: r.i8()?,
            status_detail: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i8(self.status_code);
        w.string(&self.status_detail)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + self.status_detail.len()
    }
}

/// `PartitionsByUserEndpoint` in `StreamsGroupHeartbeatResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct EndpointToPartitions {
    /// `Endpoint`.
    pub user_endpoint: Endpoint,
    /// `[]TopicPartition`.
    pub active_partitions: Vec<TopicPartition>,
    /// `[]TopicPartition`.
    pub standby_partitions: Vec<TopicPartition>,
}

impl UntaggedPart for EndpointToPartitions {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            user_endpoint: Endpoint::decode(r, version)?,
            active_partitions: r.array(version)?,
            standby_partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.user_endpoint.encode(w, version)?;
        w.array(&self.active_partitions, version)?;
        w.array(&self.standby_partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        self.user_endpoint.encoded_len()
            + array_len(&self.active_partitions)
            + array_len(&self.standby_partitions)
    }
}

/// `PartitionsByUserEndpoint.ActivePartitions` in `StreamsGroupHeartbeatResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicPartition {
    /// `string`.
    pub topic: Str,
    /// `[]int32`.
    pub partitions: Vec<i32>,
}

impl UntaggedPart for TopicPartition {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic: r.string()?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.topic)?;
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.topic.len() + array_len(&self.partitions)
    }
}
