//! `share_snapshot`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Message, Str};

/// `ShareSnapshotKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareSnapshotKey {
    /// `string`.
    pub group_id: Str,
    /// `uuid`.
    pub topic_id: Uuid,
    /// `int32`.
    pub partition: i32,
}

impl Message for ShareSnapshotKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareSnapshotKey", version, 0..=0, false)?;
        Ok(Self {
            group_id: r.string()?,
            topic_id: r.uuid()?,
            partition: r.i32()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareSnapshotKey", version, 0..=0, false)?;
        w.string(&self.group_id)?;
        w.uuid(self.topic_id);
        w.i32(self.partition);
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        25 + self.group_id.len()
    }
}

impl ShareSnapshotKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 0;
}

/// `ShareSnapshotValue`, version 0.
#[derive(Debug, Clone, PartialEq)]
pub struct ShareSnapshotValue {
    /// `int32`.
    pub snapshot_epoch: i32,
    /// `int32`.
    pub state_epoch: i32,
    /// `int32`.
    pub leader_epoch: i32,
    /// `int64`.
    pub start_offset: i64,
    /// `int32`, tag 0, default -1.
    pub delivery_complete_count: i32,
    /// `int64`.
    pub create_timestamp: i64,
    /// `int64`.
    pub write_timestamp: i64,
    /// `[]StateBatch`.
    pub state_batches: Vec<StateBatch>,
}

impl Default for ShareSnapshotValue {
    fn default() -> Self {
        Self {
            snapshot_epoch: 0,
            state_epoch: 0,
            leader_epoch: 0,
            start_offset: 0,
            delivery_complete_count: -1,
            create_timestamp: 0,
            write_timestamp: 0,
            state_batches: Vec::new(),
        }
    }
}

impl Message for ShareSnapshotValue {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareSnapshotValue", version, 0..=0, true)?;
        let mut message = Self {
            snapshot_epoch: r.i32()?,
            state_epoch: r.i32()?,
            leader_epoch: r.i32()?,
            start_offset: r.i64()?,
            delivery_complete_count: -1,
            create_timestamp: r.i64()?,
            write_timestamp: r.i64()?,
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
        w.begin("ShareSnapshotValue", version, 0..=0, true)?;
        w.i32(self.snapshot_epoch);
        w.i32(self.state_epoch);
        w.i32(self.leader_epoch);
        w.i64(self.start_offset);
        w.i64(self.create_timestamp);
        w.i64(self.write_timestamp);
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
        47 + array_len(&self.state_batches)
    }
}

impl ShareSnapshotValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}

/// `StateBatches` in `ShareSnapshotValue`.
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
