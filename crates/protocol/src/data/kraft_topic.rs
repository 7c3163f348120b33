//! `kraft_topic`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, Writer, array_len};
use crate::{Message, Str, UntaggedMessage};

/// `TopicRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct TopicRecord {
    /// `string`.
    pub name: Str,
    /// `uuid`.
    pub topic_id: Uuid,
}

impl UntaggedMessage for TopicRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("TopicRecord", version, 0..=0, true)?;
        Ok(Self {
            name: r.string()?,
            topic_id: r.uuid()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("TopicRecord", version, 0..=0, true)?;
        w.string(&self.name)?;
        w.uuid(self.topic_id);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self.name.len()
    }
}

impl TopicRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 2;
}

/// `RemoveTopicRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RemoveTopicRecord {
    /// `uuid`.
    pub topic_id: Uuid,
}

impl UntaggedMessage for RemoveTopicRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("RemoveTopicRecord", version, 0..=0, true)?;
        Ok(Self {
            topic_id: r.uuid()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("RemoveTopicRecord", version, 0..=0, true)?;
        w.uuid(self.topic_id);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16
    }
}

impl RemoveTopicRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 9;
}

/// `PartitionRecord`, versions 0-2.
#[derive(Debug, Clone, PartialEq)]
pub struct PartitionRecord {
    /// `int32`, default -1.
    pub partition_id: i32,
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]int32`.
    pub replicas: Vec<i32>,
    /// `[]int32`.
    pub isr: Vec<i32>,
    /// `[]int32`.
    pub removing_replicas: Vec<i32>,
    /// `[]int32`.
    pub adding_replicas: Vec<i32>,
    /// `int32`, default -1.
    pub leader: i32,
    /// `int8`, tag 0.
    pub leader_recovery_state: i8,
    /// `int32`, default -1.
    pub leader_epoch: i32,
    /// `int32`, default -1.
    pub partition_epoch: i32,
    /// `[]uuid`, versions 1+.
    pub directories: Vec<Uuid>,
    /// `[]int32`, versions 2+, tag 1, nullable.
    pub eligible_leader_replicas: Option<Vec<i32>>,
    /// `[]int32`, versions 2+, tag 2, nullable.
    pub last_known_elr: Option<Vec<i32>>,
}

impl Default for PartitionRecord {
    fn default() -> Self {
        Self {
            partition_id: -1,
            topic_id: Uuid::ZERO,
            replicas: Vec::new(),
            isr: Vec::new(),
            removing_replicas: Vec::new(),
            adding_replicas: Vec::new(),
            leader: -1,
            leader_recovery_state: 0,
            leader_epoch: -1,
            partition_epoch: -1,
            directories: Vec::new(),
            eligible_leader_replicas: None,
            last_known_elr: None,
        }
    }
}

impl Message for PartitionRecord {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("PartitionRecord", version, 0..=2, true)?;
        let mut message = Self {
            partition_id: r.i32()?,
            topic_id: r.uuid()?,
            replicas: r.array(version)?,
            isr: r.array(version)?,
            removing_replicas: r.array(version)?,
            adding_replicas: r.array(version)?,
            leader: r.i32()?,
            leader_recovery_state: 0,
            leader_epoch: r.i32()?,
            partition_epoch: r.i32()?,
            directories: r.field(version >= 1, |r| r.array(version))?,
            eligible_leader_replicas: None,
            last_known_elr: None,
        };
        r.tags(|r, tag| {
            match tag {
                0 => {
                    message.leader_recovery_state = r.i8()?;
                }
                1 if version >= 2 => {
                    message.eligible_leader_replicas = r.nullable_array(version)?;
                }
                2 if version >= 2 => {
                    message.last_known_elr = r.nullable_array(version)?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("PartitionRecord", version, 0..=2, true)?;
        w.i32(self.partition_id);
        w.uuid(self.topic_id);
        w.array(&self.replicas, version)?;
        w.array(&self.isr, version)?;
        w.array(&self.removing_replicas, version)?;
        w.array(&self.adding_replicas, version)?;
        w.i32(self.leader);
        w.i32(self.leader_epoch);
        w.i32(self.partition_epoch);
        w.strict_field(version >= 1, &self.directories, "Directories", version)?;
        w.absent(
            version >= 2 || self.eligible_leader_replicas.is_none(),
            "EligibleLeaderReplicas",
            version,
        )?;
        w.absent(
            version >= 2 || self.last_known_elr.is_none(),
            "LastKnownElr",
            version,
        )?;
        let mut tags = w.begin_tags();
        if self.leader_recovery_state != 0 {
            w.tag(&mut tags, 0, |w| {
                w.i8(self.leader_recovery_state);
                Ok(())
            })?;
        }
        if version >= 2 && self.eligible_leader_replicas.is_some() {
            w.tag(&mut tags, 1, |w| {
                w.nullable_array(self.eligible_leader_replicas.as_deref(), version)
            })?;
        }
        if version >= 2 && self.last_known_elr.is_some() {
            w.tag(&mut tags, 2, |w| {
                w.nullable_array(self.last_known_elr.as_deref(), version)
            })?;
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        52 + array_len(&self.replicas)
            + array_len(&self.isr)
            + array_len(&self.removing_replicas)
            + array_len(&self.adding_replicas)
            + array_len(&self.directories)
            + array_len(self.eligible_leader_replicas.as_deref().unwrap_or_default())
            + array_len(self.last_known_elr.as_deref().unwrap_or_default())
    }
}

impl PartitionRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=2;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 3;
}

/// `PartitionChangeRecord`, versions 0-2.
#[derive(Debug, Clone, PartialEq)]
pub struct PartitionChangeRecord {
    /// `int32`, default -1.
    pub partition_id: i32,
    /// `uuid`.
    pub topic_id: Uuid,
    /// `[]int32`, tag 0, nullable.
    pub isr: Option<Vec<i32>>,
    /// `int32`, tag 1, default -2.
    pub leader: i32,
    /// `[]int32`, tag 2, nullable.
    pub replicas: Option<Vec<i32>>,
    /// `[]int32`, tag 3, nullable.
    pub removing_replicas: Option<Vec<i32>>,
    /// `[]int32`, tag 4, nullable.
    pub adding_replicas: Option<Vec<i32>>,
    /// `int8`, tag 5, default -1.
    pub leader_recovery_state: i8,
    /// `[]uuid`, versions 1+, tag 8, nullable.
    pub directories: Option<Vec<Uuid>>,
    /// `[]int32`, versions 2+, tag 6, nullable.
    pub eligible_leader_replicas: Option<Vec<i32>>,
    /// `[]int32`, versions 2+, tag 7, nullable.
    pub last_known_elr: Option<Vec<i32>>,
}

impl Default for PartitionChangeRecord {
    fn default() -> Self {
        Self {
            partition_id: -1,
            topic_id: Uuid::ZERO,
            isr: None,
            leader: -2,
            replicas: None,
            removing_replicas: None,
            adding_replicas: None,
            leader_recovery_state: -1,
            directories: None,
            eligible_leader_replicas: None,
            last_known_elr: None,
        }
    }
}

impl Message for PartitionChangeRecord {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("PartitionChangeRecord", version, 0..=2, true)?;
        let mut message = Self {
            partition_id: r.i32()?,
            topic_id: r.uuid()?,
            isr: None,
            leader: -2,
            replicas: None,
            removing_replicas: None,
            adding_replicas: None,
            leader_recovery_state: -1,
            directories: None,
            eligible_leader_replicas: None,
            last_known_elr: None,
        };
        r.tags(|r, tag| {
            match tag {
                0 => {
                    message.isr = r.nullable_array(version)?;
                }
                1 => {
                    message.leader = r.i32()?;
                }
                2 => {
                    message.replicas = r.nullable_array(version)?;
                }
                3 => {
                    message.removing_replicas = r.nullable_array(version)?;
                }
                4 => {
                    message.adding_replicas = r.nullable_array(version)?;
                }
                5 => {
                    message.leader_recovery_state = r.i8()?;
                }
                8 if version >= 1 => {
                    message.directories = r.nullable_array(version)?;
                }
                6 if version >= 2 => {
                    message.eligible_leader_replicas = r.nullable_array(version)?;
                }
                7 if version >= 2 => {
                    message.last_known_elr = r.nullable_array(version)?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("PartitionChangeRecord", version, 0..=2, true)?;
        w.i32(self.partition_id);
        w.uuid(self.topic_id);
        w.absent(
            version >= 2 || self.eligible_leader_replicas.is_none(),
            "EligibleLeaderReplicas",
            version,
        )?;
        w.absent(
            version >= 2 || self.last_known_elr.is_none(),
            "LastKnownElr",
            version,
        )?;
        w.absent(
            version >= 1 || self.directories.is_none(),
            "Directories",
            version,
        )?;
        let mut tags = w.begin_tags();
        if self.isr.is_some() {
            w.tag(&mut tags, 0, |w| {
                w.nullable_array(self.isr.as_deref(), version)
            })?;
        }
        if self.leader != -2 {
            w.tag(&mut tags, 1, |w| {
                w.i32(self.leader);
                Ok(())
            })?;
        }
        if self.replicas.is_some() {
            w.tag(&mut tags, 2, |w| {
                w.nullable_array(self.replicas.as_deref(), version)
            })?;
        }
        if self.removing_replicas.is_some() {
            w.tag(&mut tags, 3, |w| {
                w.nullable_array(self.removing_replicas.as_deref(), version)
            })?;
        }
        if self.adding_replicas.is_some() {
            w.tag(&mut tags, 4, |w| {
                w.nullable_array(self.adding_replicas.as_deref(), version)
            })?;
        }
        if self.leader_recovery_state != -1 {
            w.tag(&mut tags, 5, |w| {
                w.i8(self.leader_recovery_state);
                Ok(())
            })?;
        }
        if version >= 2 && self.eligible_leader_replicas.is_some() {
            w.tag(&mut tags, 6, |w| {
                w.nullable_array(self.eligible_leader_replicas.as_deref(), version)
            })?;
        }
        if version >= 2 && self.last_known_elr.is_some() {
            w.tag(&mut tags, 7, |w| {
                w.nullable_array(self.last_known_elr.as_deref(), version)
            })?;
        }
        if version >= 1 && self.directories.is_some() {
            w.tag(&mut tags, 8, |w| {
                w.nullable_array(self.directories.as_deref(), version)
            })?;
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        80 + array_len(self.isr.as_deref().unwrap_or_default())
            + array_len(self.replicas.as_deref().unwrap_or_default())
            + array_len(self.removing_replicas.as_deref().unwrap_or_default())
            + array_len(self.adding_replicas.as_deref().unwrap_or_default())
            + array_len(self.directories.as_deref().unwrap_or_default())
            + array_len(self.eligible_leader_replicas.as_deref().unwrap_or_default())
            + array_len(self.last_known_elr.as_deref().unwrap_or_default())
    }
}

impl PartitionChangeRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=2;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 5;
}

/// `ClearElrRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ClearElrRecord {
    /// `string`.
    pub topic_name: Str,
}

impl UntaggedMessage for ClearElrRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ClearElrRecord", version, 0..=0, true)?;
        Ok(Self {
            topic_name: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ClearElrRecord", version, 0..=0, true)?;
        w.string(&self.topic_name)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.topic_name.len()
    }
}

impl ClearElrRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 28;
}
