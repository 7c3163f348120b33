//! `share_group_state_partition_metadata`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Message, Str, UntaggedMessage};

/// `ShareGroupStatePartitionMetadataKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareGroupStatePartitionMetadataKey {
    /// `string`.
    pub group_id: Str,
}

impl Message for ShareGroupStatePartitionMetadataKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareGroupStatePartitionMetadataKey", version, 0..=0, false)?;
        Ok(Self {
            group_id: r.string()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareGroupStatePartitionMetadataKey", version, 0..=0, false)?;
        w.string(&self.group_id)?;
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        5 + self.group_id.len()
    }
}

impl ShareGroupStatePartitionMetadataKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 15;
}

/// `ShareGroupStatePartitionMetadataValue`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareGroupStatePartitionMetadataValue {
    /// `[]TopicPartitionsInfo`.
    pub initializing_topics: Vec<TopicPartitionsInfo>,
    /// `[]TopicPartitionsInfo`.
    pub initialized_topics: Vec<TopicPartitionsInfo>,
    /// `[]TopicInfo`.
    pub deleting_topics: Vec<TopicInfo>,
}

impl UntaggedMessage for ShareGroupStatePartitionMetadataValue {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "ShareGroupStatePartitionMetadataValue",
            version,
            0..=0,
            true,
        )?;
        Ok(Self {
            initializing_topics: r.array(version)?,
            initialized_topics: r.array(version)?,
            deleting_topics: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "ShareGroupStatePartitionMetadataValue",
            version,
            0..=0,
            true,
        )?;
        w.array(&self.initializing_topics, version)?;
        w.array(&self.initialized_topics, version)?;
        w.array(&self.deleting_topics, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(&self.initializing_topics)
            + array_len(&self.initialized_topics)
            + array_len(&self.deleting_topics)
    }
}

impl ShareGroupStatePartitionMetadataValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}

/// `InitializingTopics` in `ShareGroupStatePartitionMetadataValue`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicPartitionsInfo {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `string`.
    pub topic_name: Str,
    /// `[]int32`.
    pub partitions: Vec<i32>,
}

impl UntaggedPart for TopicPartitionsInfo {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic_id: r.uuid()?,
            topic_name: r.string()?,
            partitions: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.uuid(self.topic_id);
        w.string(&self.topic_name)?;
        w.array(&self.partitions, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self.topic_name.len() + array_len(&self.partitions)
    }
}

/// `DeletingTopics` in `ShareGroupStatePartitionMetadataValue`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicInfo {
    /// `uuid`.
    pub topic_id: Uuid,
    /// `string`.
    pub topic_name: Str,
}

impl UntaggedPart for TopicInfo {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            topic_id: r.uuid()?,
            topic_name: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.uuid(self.topic_id);
        w.string(&self.topic_name)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self.topic_name.len()
    }
}
