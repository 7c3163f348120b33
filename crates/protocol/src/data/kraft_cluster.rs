//! `kraft_cluster`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use crate::wire::{DecodeError, EncodeError, Reader, Writer};
use crate::{Str, UntaggedMessage};

/// `ConfigRecord`, version 0.
#[derive(Debug, Clone, PartialEq)]
pub struct ConfigRecord {
    /// `int8`.
    pub resource_type: i8,
    /// `string`.
    pub resource_name: Str,
    /// `string`.
    pub name: Str,
    /// `string`, nullable.
    pub value: Option<Str>,
}

impl Default for ConfigRecord {
    fn default() -> Self {
        Self {
            resource_type: 0,
            resource_name: Str::new(),
            name: Str::new(),
            value: Some(Str::new()),
        }
    }
}

impl UntaggedMessage for ConfigRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ConfigRecord", version, 0..=0, true)?;
        Ok(Self {
            resource_type: r.i8()?,
            resource_name: r.string()?,
            name: r.string()?,
            value: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ConfigRecord", version, 0..=0, true)?;
        w.i8(self.resource_type);
        w.string(&self.resource_name)?;
        w.string(&self.name)?;
        w.nullable_string(self.value.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16 + self.resource_name.len()
            + self.name.len()
            + self.value.as_ref().map_or(0, |value| value.len())
    }
}

impl ConfigRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 4;
}

/// `FeatureLevelRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct FeatureLevelRecord {
    /// `string`.
    pub name: Str,
    /// `int16`.
    pub feature_level: i16,
}

impl UntaggedMessage for FeatureLevelRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("FeatureLevelRecord", version, 0..=0, true)?;
        Ok(Self {
            name: r.string()?,
            feature_level: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("FeatureLevelRecord", version, 0..=0, true)?;
        w.string(&self.name)?;
        w.i16(self.feature_level);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        7 + self.name.len()
    }
}

impl FeatureLevelRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 12;
}

/// `ProducerIdsRecord`, version 0.
#[derive(Debug, Clone, PartialEq)]
pub struct ProducerIdsRecord {
    /// `int32`.
    pub broker_id: i32,
    /// `int64`, default -1.
    pub broker_epoch: i64,
    /// `int64`.
    pub next_producer_id: i64,
}

impl Default for ProducerIdsRecord {
    fn default() -> Self {
        Self {
            broker_id: 0,
            broker_epoch: -1,
            next_producer_id: 0,
        }
    }
}

impl UntaggedMessage for ProducerIdsRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ProducerIdsRecord", version, 0..=0, true)?;
        Ok(Self {
            broker_id: r.i32()?,
            broker_epoch: r.i64()?,
            next_producer_id: r.i64()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ProducerIdsRecord", version, 0..=0, true)?;
        w.i32(self.broker_id);
        w.i64(self.broker_epoch);
        w.i64(self.next_producer_id);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        20
    }
}

impl ProducerIdsRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 15;
}

/// `ZkMigrationStateRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ZkMigrationStateRecord {
    /// `int8`.
    pub zk_migration_state: i8,
}

impl UntaggedMessage for ZkMigrationStateRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ZkMigrationStateRecord", version, 0..=0, true)?;
        Ok(Self {
            zk_migration_state: r.i8()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ZkMigrationStateRecord", version, 0..=0, true)?;
        w.i8(self.zk_migration_state);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        1
    }
}

impl ZkMigrationStateRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 21;
}
