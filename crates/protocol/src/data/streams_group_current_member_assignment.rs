//! `streams_group_current_member_assignment`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use crate::wire::{DecodeError, EncodeError, Part, Reader, Writer, array_len};
use crate::{Message, Str, UntaggedMessage};

/// `StreamsGroupCurrentMemberAssignmentKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupCurrentMemberAssignmentKey {
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub member_id: Str,
}

impl Message for StreamsGroupCurrentMemberAssignmentKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "StreamsGroupCurrentMemberAssignmentKey",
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
            "StreamsGroupCurrentMemberAssignmentKey",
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

impl StreamsGroupCurrentMemberAssignmentKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 22;
}

/// `StreamsGroupCurrentMemberAssignmentValue`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct StreamsGroupCurrentMemberAssignmentValue {
    /// `int32`.
    pub member_epoch: i32,
    /// `int32`.
    pub previous_member_epoch: i32,
    /// `int8`.
    pub state: i8,
    /// `[]TaskIds`.
    pub active_tasks: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub standby_tasks: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub warmup_tasks: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub active_tasks_pending_revocation: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub standby_tasks_pending_revocation: Vec<TaskIds>,
    /// `[]TaskIds`.
    pub warmup_tasks_pending_revocation: Vec<TaskIds>,
}

impl UntaggedMessage for StreamsGroupCurrentMemberAssignmentValue {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "StreamsGroupCurrentMemberAssignmentValue",
            version,
            0..=0,
            true,
        )?;
        Ok(Self {
            member_epoch: r.i32()?,
            previous_member_epoch: r.i32()?,
            state: r.i8()?,
            active_tasks: r.array(version)?,
            standby_tasks: r.array(version)?,
            warmup_tasks: r.array(version)?,
            active_tasks_pending_revocation: r.array(version)?,
            standby_tasks_pending_revocation: r.array(version)?,
            warmup_tasks_pending_revocation: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "StreamsGroupCurrentMemberAssignmentValue",
            version,
            0..=0,
            true,
        )?;
        w.i32(self.member_epoch);
        w.i32(self.previous_member_epoch);
        w.i8(self.state);
        w.array(&self.active_tasks, version)?;
        w.array(&self.standby_tasks, version)?;
        w.array(&self.warmup_tasks, version)?;
        w.array(&self.active_tasks_pending_revocation, version)?;
        w.array(&self.standby_tasks_pending_revocation, version)?;
        w.array(&self.warmup_tasks_pending_revocation, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        9 + array_len(&self.active_tasks)
            + array_len(&self.standby_tasks)
            + array_len(&self.warmup_tasks)
            + array_len(&self.active_tasks_pending_revocation)
            + array_len(&self.standby_tasks_pending_revocation)
            + array_len(&self.warmup_tasks_pending_revocation)
    }
}

impl StreamsGroupCurrentMemberAssignmentValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}

/// `ActiveTasks` in `StreamsGroupCurrentMemberAssignmentValue`.
#[derive(Debug, Clone, PartialEq)]
pub struct TaskIds {
    /// `string`.
    pub subtopology_id: Str,
    /// `[]int32`.
    pub partitions: Vec<i32>,
    /// `[]int32`, tag 0, nullable, default none.
    pub assignment_epochs: Option<Vec<i32>>,
}

impl Default for TaskIds {
    fn default() -> Self {
        Self {
            subtopology_id: Str::new(),
            partitions: Vec::new(),
            assignment_epochs: Some(Vec::new()),
        }
    }
}

impl Part for TaskIds {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut message = Self {
            subtopology_id: r.string()?,
            partitions: r.array(version)?,
            assignment_epochs: Some(Vec::new()),
        };
        r.tags(|r, tag| {
            match tag {
                0 => {
                    message.assignment_epochs = r.nullable_array(version)?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.subtopology_id)?;
        w.array(&self.partitions, version)?;
        let mut tags = w.begin_tags();
        if !self
            .assignment_epochs
            .as_ref()
            .is_some_and(|value| value.is_empty())
        {
            w.tag(&mut tags, 0, |w| {
                w.nullable_array(self.assignment_epochs.as_deref(), version)
            })?;
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        12 + self.subtopology_id.len()
            + array_len(&self.partitions)
            + array_len(self.assignment_epochs.as_deref().unwrap_or_default())
    }
}
