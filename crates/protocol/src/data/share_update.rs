//! `share_update`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Message, Str};

/// `ShareUpdateKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareUpdateKey {
    /// `string`.
    pub group_id: Str,
    /// `uuid`.
    pub topic_id: Uuid,
    /// `int32`.
    pub partition: i32,
}

impl Message for ShareUpdateKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareUpdateKey", version, 0..=0, false)?;
        Ok(Self {
            group_id: r.string()?,
            topic_id: r.uuid()?,
            partition: r.i32()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareUpdateKey", version, 0..=0, false)?;
        w.string(&self.group_id)?;
        w.uuid(self.topic_id);
        w.i32(self.partition);
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        25 + self.group_id.len()
    }
}

impl ShareUpdateKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 1;
}

/// `ShareUpdateValue`, version 0.
#[derive(Debug, Clone, PartialEq)]
pub struct ShareUpdateValue {
    /// `int32`.
    pub snapshot_epoch: i32,
    /// `int32`.
    pub leader_epoch: i32,
    /// `int64`.
    pub start_offset: i64,
    /// `int32`, tag 0, default -1.
    pub delivery_complete_count: i32,
    /// `[]StateBatch`.
    pub state_batches: Vec<StateBatch>,
}

impl Default for ShareUpdateValue {
    fn default() -> Self {
        Self {
            snapshot_epoch: 0,
            leader_epoch: 0,
            start_offset: 0,
            delivery_complete_count: -1,
            state_batches: Vec::new(),
        }
    }
}

impl Message for ShareUpdateValue {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareUpdateValue", version, 0..=0, true)?;
        let mut message = Self {
            snapshot_epoch: r.i32()?,
            leader_epoch: r.i32()?,
            start_offset: r.i64()?,
            delivery_complete_count: -1,
            state_batches: r.array(version)?,
        };
        r.tags(|r, tag| {
            match tag {
                0 => {
                    message.delivery_complete_count = r.i32()?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareUpdateValue", version, 0..=0, true)?;
        w.i32(self.snapshot_epoch);
        w.i32(self.leader_epoch);
        w.i64(self.start_offset);
        w.array(&self.state_batches, version)?;
        let mut tags = w.begin_tags();
        if self.delivery_complete_count != -1 {
            w.tag(&mut tags, 0, |w| {
                w.i32(self.delivery_complete_count);
                Ok(())
            })?;
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        27 + array_len(&self.state_batches)
    }
}

impl ShareUpdateValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}

/// `StateBatches` in `ShareUpdateValue`.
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
