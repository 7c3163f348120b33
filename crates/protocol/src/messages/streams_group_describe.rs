//! `StreamsGroupDescribe` (key 89): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Part, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `StreamsGroupDescribe` request, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupDescribeRequest {
    /// `[]string`.
    pub group_ids: Vec<Str>,
    /// `bool`.
    pub include_authorized_operations: bool,
    /// `bool`, versions 1+.
    pub include_topology_description: bool,
}

impl UntaggedMessage for StreamsGroupDescribeRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupDescribeRequest", version, 0..=1, true)?;
        Ok(Self {
            group_ids: r.array(version)?,
            include_authorized_operations: r.bool()?,
            include_topology_description: r.field(version >= 1, Reader::bool)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupDescribeRequest", version, 0..=1, true)?;
        w.array(&self.group_ids, version)?;
        w.bool(self.include_authorized_operations);
        w.strict_field(
            version >= 1,
            &self.include_topology_description,
            "IncludeTopologyDescription",
            version,
        )?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        2 + array_len(&self.group_ids)
    }
}

impl Request for StreamsGroupDescribeRequest {
    const KEY: ApiKey = ApiKey::StreamsGroupDescribe;
    type Response = StreamsGroupDescribeResponse;
}

/// Body of a `StreamsGroupDescribe` response, versions 0-1.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupDescribeResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]DescribedGroup`.
    pub groups: Vec<DescribedGroup>,
}

impl UntaggedMessage for StreamsGroupDescribeResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupDescribeResponse", version, 0..=1, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            groups: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupDescribeResponse", version, 0..=1, true)?;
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

/// `Groups` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribedGroup {
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub group_state: Str,
    /// `int32`.
    pub group_epoch: i32,
    /// `int32`.
    pub assignment_epoch: i32,
    /// `Topology`, nullable.
    pub topology: Option<Topology>,
    /// `[]Member`.
    pub members: Vec<Member>,
    /// `int32`, default -2147483648.
    pub authorized_operations: i32,
    /// `TopologyDescription`, versions 1+, nullable.
    pub topology_description: Option<TopologyDescription>,
    /// `int8`, versions 1+.
    pub topology_description_status: i8,
    /// `string`, versions 1+, nullable, ignorable.
    pub assignor_name: Option<Str>,
}

impl Default for DescribedGroup {
    fn default() -> Self {
        Self {
            error_code: 0,
            error_message: None,
            group_id: Str::new(),
            group_state: Str::new(),
            group_epoch: 0,
            assignment_epoch: 0,
            topology: None,
            members: Vec::new(),
            authorized_operations: i32::MIN,
            topology_description: None,
            topology_description_status: 0,
            assignor_name: None,
        }
    }
}

impl UntaggedPart for DescribedGroup {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            group_id: r.string()?,
            group_state: r.string()?,
            group_epoch: r.i32()?,
            assignment_epoch: r.i32()?,
            topology: r.nullable_part(version)?,
            members: r.array(version)?,
            authorized_operations: r.i32()?,
            topology_description: r.field(version >= 1, |r| r.nullable_part(version))?,
            topology_description_status: r.field(version >= 1, Reader::i8)?,
            assignor_name: r.field(version >= 1, Reader::nullable_string)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.string(&self.group_id)?;
        w.string(&self.group_state)?;
        w.i32(self.group_epoch);
        w.i32(self.assignment_epoch);
        w.nullable_part(self.topology.as_ref(), version)?;
        w.array(&self.members, version)?;
        w.i32(self.authorized_operations);
        if version >= 1 {
            w.nullable_part(self.topology_description.as_ref(), version)?;
        } else {
            w.absent(
                self.topology_description.is_none(),
                "TopologyDescription",
                version,
            )?;
        }
        w.strict_field(
            version >= 1,
            &self.topology_description_status,
            "TopologyDescriptionStatus",
            version,
        )?;
        w.field(version >= 1, &self.assignor_name, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        37 + self.error_message.as_ref().map_or(0, |value| value.len())
            + self.group_id.len()
            + self.group_state.len()
            + self.topology.as_ref().map_or(0, Part::encoded_len)
            + array_len(&self.members)
            + self
                .topology_description
                .as_ref()
                .map_or(0, Part::encoded_len)
            + self.assignor_name.as_ref().map_or(0, |value| value.len())
    }
}

/// `Groups.Topology` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Topology {
    /// `int32`.
    pub epoch: i32,
    /// `[]Subtopology`, nullable.
    pub subtopologies: Option<Vec<Subtopology>>,
}

impl UntaggedPart for Topology {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            epoch: r.i32()?,
            subtopologies: r.nullable_array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.epoch);
        w.nullable_array(self.subtopologies.as_deref(), version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(self.subtopologies.as_deref().unwrap_or_default())
    }
}

/// `Groups.Topology.Subtopologies` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Subtopology {
    /// `string`.
    pub subtopology_id: Str,
    /// `[]string`.
    pub source_topics: Vec<Str>,
    /// `[]string`.
    pub repartition_sink_topics: Vec<Str>,
    /// `[]TopicInfo`.
    pub state_changelog_topics: Vec<TopicInfo>,
    /// `[]TopicInfo`.
    pub repartition_source_topics: Vec<TopicInfo>,
}

impl UntaggedPart for Subtopology {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            subtopology_id: r.string()?,
            source_topics: r.array(version)?,
            repartition_sink_topics: r.array(version)?,
            state_changelog_topics: r.array(version)?,
            repartition_source_topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.subtopology_id)?;
        w.array(&self.source_topics, version)?;
        w.array(&self.repartition_sink_topics, version)?;
        w.array(&self.state_changelog_topics, version)?;
        w.array(&self.repartition_source_topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.subtopology_id.len()
            + array_len(&self.source_topics)
            + array_len(&self.repartition_sink_topics)
            + array_len(&self.state_changelog_topics)
            + array_len(&self.repartition_source_topics)
    }
}

/// `Groups.Topology.Subtopologies.StateChangelogTopics` in `StreamsGroupDescribeResponse`.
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

/// `Groups.Topology.Subtopologies.StateChangelogTopics.TopicConfigs` in `StreamsGroupDescribeResponse`.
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

/// `Groups.Members` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Member {
    /// `string`.
    pub member_id: Str,
    /// `int32`.
    pub member_epoch: i32,
    /// `string`, nullable.
    pub instance_id: Option<Str>,
    /// `string`, nullable.
    pub rack_id: Option<Str>,
    /// `string`.
    pub client_id: Str,
    /// `string`.
    pub client_host: Str,
    /// `int32`.
    pub topology_epoch: i32,
    /// `string`.
    pub process_id: Str,
    /// `Endpoint`, nullable.
    pub user_endpoint: Option<Endpoint>,
    /// `[]KeyValue`.
    pub client_tags: Vec<KeyValue>,
    /// `[]TaskOffset`.
    pub task_offsets: Vec<TaskOffset>,
    /// `[]TaskOffset`.
    pub task_end_offsets: Vec<TaskOffset>,
    /// `Assignment`.
    pub assignment: Assignment,
    /// `Assignment`.
    pub target_assignment: Assignment,
    /// `bool`.
    pub is_classic: bool,
}

impl UntaggedPart for Member {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            member_id: r.string()?,
            member_epoch: r.i32()?,
            instance_id: r.nullable_string()?,
            rack_id: r.nullable_string()?,
            client_id: r.string()?,
            client_host: r.string()?,
            topology_epoch: r.i32()?,
            process_id: r.string()?,
            user_endpoint: r.nullable_part(version)?,
            client_tags: r.array(version)?,
            task_offsets: r.array(version)?,
            task_end_offsets: r.array(version)?,
            assignment: Assignment::decode(r, version)?,
            target_assignment: Assignment::decode(r, version)?,
            is_classic: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.member_id)?;
        w.i32(self.member_epoch);
        w.nullable_string(self.instance_id.as_ref())?;
        w.nullable_string(self.rack_id.as_ref())?;
        w.string(&self.client_id)?;
        w.string(&self.client_host)?;
        w.i32(self.topology_epoch);
        w.string(&self.process_id)?;
        w.nullable_part(self.user_endpoint.as_ref(), version)?;
        w.array(&self.client_tags, version)?;
        w.array(&self.task_offsets, version)?;
        w.array(&self.task_end_offsets, version)?;
        self.assignment.encode(w, version)?;
        self.target_assignment.encode(w, version)?;
        w.bool(self.is_classic);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        40 + self.member_id.len()
            + self.instance_id.as_ref().map_or(0, |value| value.len())
            + self.rack_id.as_ref().map_or(0, |value| value.len())
            + self.client_id.len()
            + self.client_host.len()
            + self.process_id.len()
            + self.user_endpoint.as_ref().map_or(0, Part::encoded_len)
            + array_len(&self.client_tags)
            + array_len(&self.task_offsets)
            + array_len(&self.task_end_offsets)
            + self.assignment.encoded_len()
            + self.target_assignment.encoded_len()
    }
}

/// `Groups.Members.UserEndpoint` in `StreamsGroupDescribeResponse`.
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

/// `Groups.Members.TaskOffsets` in `StreamsGroupDescribeResponse`.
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

/// `Groups.Members.Assignment` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Assignment {
    /// `[]TaskIds`.
    pub active_tasks: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub standby_tasks: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub warmup_tasks: Vec<TaskIds>,
}

impl UntaggedPart for Assignment {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            active_tasks: r.array(version)?,
            standby_tasks: r.array(version)?,
            warmup_tasks: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.array(&self.active_tasks, version)?;
        w.array(&self.standby_tasks, version)?;
        w.array(&self.warmup_tasks, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.active_tasks)
            + array_len(&self.standby_tasks)
            + array_len(&self.warmup_tasks)
    }
}

/// `Groups.Members.Assignment.ActiveTasks` in `StreamsGroupDescribeResponse`.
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

/// `Groups.TopologyDescription` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopologyDescription {
    /// `[]TopologyDescriptionSubtopology`.
    pub subtopologies: Vec<TopologyDescriptionSubtopology>,
    /// `[]TopologyDescriptionGlobalStore`.
    pub global_stores: Vec<TopologyDescriptionGlobalStore>,
}

impl UntaggedPart for TopologyDescription {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            subtopologies: r.array(version)?,
            global_stores: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.array(&self.subtopologies, version)?;
        w.array(&self.global_stores, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.subtopologies) + array_len(&self.global_stores)
    }
}

/// `Groups.TopologyDescription.Subtopologies` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopologyDescriptionSubtopology {
    /// `string`.
    pub subtopology_id: Str,
    /// `[]TopologyDescriptionNode`.
    pub nodes: Vec<TopologyDescriptionNode>,
}

impl UntaggedPart for TopologyDescriptionSubtopology {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            subtopology_id: r.string()?,
            nodes: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.subtopology_id)?;
        w.array(&self.nodes, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.subtopology_id.len() + array_len(&self.nodes)
    }
}

/// `Groups.TopologyDescription.Subtopologies.Nodes` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopologyDescriptionNode {
    /// `string`.
    pub name: Str,
    /// `int8`.
    pub node_type: i8,
    /// `[]string`.
    pub source_topics: Vec<Str>,
    /// `string`, nullable.
    pub sink_topic: Option<Str>,
    /// `[]string`.
    pub stores: Vec<Str>,
    /// `[]string`.
    pub successors: Vec<Str>,
}

impl UntaggedPart for TopologyDescriptionNode {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            node_type: r.i8()?,
            source_topics: r.array(version)?,
            sink_topic: r.nullable_string()?,
            stores: r.array(version)?,
            successors: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.i8(self.node_type);
        w.array(&self.source_topics, version)?;
        w.nullable_string(self.sink_topic.as_ref())?;
        w.array(&self.stores, version)?;
        w.array(&self.successors, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.name.len()
            + array_len(&self.source_topics)
            + self.sink_topic.as_ref().map_or(0, |value| value.len())
            + array_len(&self.stores)
            + array_len(&self.successors)
    }
}

/// `Groups.TopologyDescription.GlobalStores` in `StreamsGroupDescribeResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopologyDescriptionGlobalStore {
    /// `TopologyDescriptionNode`.
    pub source: TopologyDescriptionNode,
    /// `TopologyDescriptionNode`.
    pub processor: TopologyDescriptionNode,
}

impl UntaggedPart for TopologyDescriptionGlobalStore {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            source: TopologyDescriptionNode::decode(r, version)?,
            processor: TopologyDescriptionNode::decode(r, version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        self.source.encode(w, version)?;
        self.processor.encode(w, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        self.source.encoded_len() + self.processor.encoded_len()
    }
}
