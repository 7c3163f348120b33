//! `StreamsGroupTopologyDescriptionUpdate` (key 93): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Part, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `StreamsGroupTopologyDescriptionUpdate` request, versions 0-0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupTopologyDescriptionUpdateRequest {
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub member_id: Str,
    /// `int32`.
    pub topology_epoch: i32,
    /// `TopologyDescription`.
    pub topology_description: TopologyDescription,
}

impl UntaggedMessage for StreamsGroupTopologyDescriptionUpdateRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "StreamsGroupTopologyDescriptionUpdateRequest",
            version,
            0..=0,
            true,
        )?;
        Ok(Self {
            group_id: r.string()?,
            member_id: r.string()?,
            topology_epoch: r.i32()?,
            topology_description: TopologyDescription::decode(r, version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "StreamsGroupTopologyDescriptionUpdateRequest",
            version,
            0..=0,
            true,
        )?;
        w.string(&self.group_id)?;
        w.string(&self.member_id)?;
        w.i32(self.topology_epoch);
        self.topology_description.encode(w, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        14 + self.group_id.len() + self.member_id.len() + self.topology_description.encoded_len()
    }
}

impl Request for StreamsGroupTopologyDescriptionUpdateRequest {
    const KEY: ApiKey = ApiKey::StreamsGroupTopologyDescriptionUpdate;
    type Response = StreamsGroupTopologyDescriptionUpdateResponse;
}

/// `TopologyDescription` in `StreamsGroupTopologyDescriptionUpdateRequest`.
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

/// `TopologyDescription.Subtopologies` in `StreamsGroupTopologyDescriptionUpdateRequest`.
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

/// `TopologyDescription.Subtopologies.Nodes` in `StreamsGroupTopologyDescriptionUpdateRequest`.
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

/// `TopologyDescription.GlobalStores` in `StreamsGroupTopologyDescriptionUpdateRequest`.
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

/// Body of a `StreamsGroupTopologyDescriptionUpdate` response, versions 0-0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupTopologyDescriptionUpdateResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
}

impl UntaggedMessage for StreamsGroupTopologyDescriptionUpdateResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "StreamsGroupTopologyDescriptionUpdateResponse",
            version,
            0..=0,
            true,
        )?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "StreamsGroupTopologyDescriptionUpdateResponse",
            version,
            0..=0,
            true,
        )?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.error_message.as_ref().map_or(0, |value| value.len())
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}
