//! `streams_group_metadata`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use crate::wire::{DecodeError, EncodeError, Reader, Writer};
use crate::{Message, Str};

/// `StreamsGroupMetadataKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupMetadataKey {
    /// `string`.
    pub group_id: Str,
}

impl Message for StreamsGroupMetadataKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupMetadataKey", version, 0..=0, false)?;
        Ok(Self {
            group_id: r.string()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupMetadataKey", version, 0..=0, false)?;
        w.string(&self.group_id)?;
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        5 + self.group_id.len()
    }
}

impl StreamsGroupMetadataKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 17;
}

/// `StreamsGroupMetadataValue`, version 0.
#[derive(Debug, Clone, PartialEq)]
pub struct StreamsGroupMetadataValue {
    /// `int32`.
    pub epoch: i32,
    /// `int64`.
    pub metadata_hash: i64,
    /// `int32`, tag 0, default -1.
    pub validated_topology_epoch: i32,
    /// `int32`, tag 2, default -1.
    pub stored_description_topology_epoch: i32,
    /// `int32`, tag 3, default -1.
    pub failed_description_topology_epoch: i32,
}

impl Default for StreamsGroupMetadataValue {
    fn default() -> Self {
        Self {
            epoch: 0,
            metadata_hash: 0,
            validated_topology_epoch: -1,
            stored_description_topology_epoch: -1,
            failed_description_topology_epoch: -1,
        }
    }
}

impl Message for StreamsGroupMetadataValue {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("StreamsGroupMetadataValue", version, 0..=0, true)?;
        let mut message = Self {
            epoch: r.i32()?,
            metadata_hash: r.i64()?,
            validated_topology_epoch: -1,
            stored_description_topology_epoch: -1,
            failed_description_topology_epoch: -1,
        };
        r.tags(|r, tag| {
            match tag {
                0 => {
                    message.validated_topology_epoch = r.i32()?;
                }
                2 => {
                    message.stored_description_topology_epoch = r.i32()?;
                }
                3 => {
                    message.failed_description_topology_epoch = r.i32()?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("StreamsGroupMetadataValue", version, 0..=0, true)?;
        w.i32(self.epoch);
        w.i64(self.metadata_hash);
        let mut tags = w.begin_tags();
        if self.validated_topology_epoch != -1 {
            w.tag(&mut tags, 0, |w| {
                w.i32(self.validated_topology_epoch);
                Ok(())
            })?;
        }
        if self.stored_description_topology_epoch != -1 {
            w.tag(&mut tags, 2, |w| {
                w.i32(self.stored_description_topology_epoch);
                Ok(())
            })?;
        }
        if self.failed_description_topology_epoch != -1 {
            w.tag(&mut tags, 3, |w| {
                w.i32(self.failed_description_topology_epoch);
                Ok(())
            })?;
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        43
    }
}

impl StreamsGroupMetadataValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}
