//! `streams_group_topology`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Message, Str, UntaggedMessage};

/// `StreamsGroupTopologyKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupTopologyKey {
    /// `string`.
    pub group_id: Str,
}

impl Message for StreamsGroupTopologyKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupTopologyKey", version, 0..=0, false)?;
        Ok(Self {
            group_id: r.string()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupTopologyKey", version, 0..=0, false)?;
        w.string(&self.group_id)?;
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        5 + self.group_id.len()
    }
}

impl StreamsGroupTopologyKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 23;
}

/// `StreamsGroupTopologyValue`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupTopologyValue {
    /// `int32`.
    pub epoch: i32,
    /// `[]Subtopology`.
    pub subtopologies: Vec<Subtopology>,
}

impl UntaggedMessage for StreamsGroupTopologyValue {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupTopologyValue", version, 0..=0, true)?;
        Ok(Self {
            epoch: r.i32()?,
            subtopologies: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupTopologyValue", version, 0..=0, true)?;
        w.i32(self.epoch);
        w.array(&self.subtopologies, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.subtopologies)
    }
}

impl StreamsGroupTopologyValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}

/// `Subtopologies` in `StreamsGroupTopologyValue`.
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

/// `Subtopologies.StateChangelogTopics` in `StreamsGroupTopologyValue`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicInfo {
    /// `string`.
    pub name: Str,
    /// `int32`.
    pub partitions: i32,
    /// `int16`.
    pub replication_factor: i16,
    /// `[]TopicConfig`.
    pub topic_configs: Vec<TopicConfig>,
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

/// `Subtopologies.StateChangelogTopics.TopicConfigs` in `StreamsGroupTopologyValue`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicConfig {
    /// `string`.
    pub key: Str,
    /// `string`.
    pub value: Str,
}

impl UntaggedPart for TopicConfig {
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

/// `Subtopologies.CopartitionGroups` in `StreamsGroupTopologyValue`.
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
