//! `streams_group_target_assignment_member`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Message, Str, UntaggedMessage};

/// `StreamsGroupTargetAssignmentMemberKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupTargetAssignmentMemberKey {
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub member_id: Str,
}

impl Message for StreamsGroupTargetAssignmentMemberKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "StreamsGroupTargetAssignmentMemberKey",
            version,
            0..=0,
            false,
        )?;
        Ok(Self {
            group_id: r.string()?,
            member_id: r.string()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "StreamsGroupTargetAssignmentMemberKey",
            version,
            0..=0,
            false,
        )?;
        w.string(&self.group_id)?;
        w.string(&self.member_id)?;
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        10 + self.group_id.len() + self.member_id.len()
    }
}

impl StreamsGroupTargetAssignmentMemberKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 21;
}

/// `StreamsGroupTargetAssignmentMemberValue`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupTargetAssignmentMemberValue {
    /// `[]TaskIds`.
    pub active_tasks: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub standby_tasks: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub warmup_tasks: Vec<TaskIds>,
}

impl UntaggedMessage for StreamsGroupTargetAssignmentMemberValue {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "StreamsGroupTargetAssignmentMemberValue",
            version,
            0..=0,
            true,
        )?;
        Ok(Self {
            active_tasks: r.array(version)?,
            standby_tasks: r.array(version)?,
            warmup_tasks: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "StreamsGroupTargetAssignmentMemberValue",
            version,
            0..=0,
            true,
        )?;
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

impl StreamsGroupTargetAssignmentMemberValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}

/// `ActiveTasks` in `StreamsGroupTargetAssignmentMemberValue`.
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
