//! `kraft_broker`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Message, Str, UntaggedMessage};

/// `RegisterBrokerRecord`, versions 0-4.
#[derive(Debug, Clone, PartialEq)]
pub struct RegisterBrokerRecord {
    /// `int32`.
    pub broker_id: i32,
    /// `bool`, versions 2+.
    pub is_migrating_zk_broker: bool,
    /// `uuid`.
    pub incarnation_id: Uuid,
    /// `int64`.
    pub broker_epoch: i64,
    /// `[]BrokerEndpoint`.
    pub end_points: Vec<BrokerEndpoint>,
    /// `[]BrokerFeature`.
    pub features: Vec<BrokerFeature>,
    /// `string`, nullable.
    pub rack: Option<Str>,
    /// `bool`, default true.
    pub fenced: bool,
    /// `bool`, versions 1+.
    pub in_controlled_shutdown: bool,
    /// `[]uuid`, versions 3+, tag 0.
    pub log_dirs: Vec<Uuid>,
    /// `[]uuid`, versions 4+, tag 1, nullable.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

impl Default for RegisterBrokerRecord {
    fn default() -> Self {
        Self {
            broker_id: 0,
            is_migrating_zk_broker: false,
            incarnation_id: Uuid::ZERO,
            broker_epoch: 0,
            end_points: Vec::new(),
            features: Vec::new(),
            rack: Some(Str::new()),
            fenced: true,
            in_controlled_shutdown: false,
            log_dirs: Vec::new(),
            cordoned_log_dirs: None,
        }
    }
}

impl Message for RegisterBrokerRecord {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("RegisterBrokerRecord", version, 0..=4, true)?;
        let mut message = Self {
            broker_id: r.i32()?,
            is_migrating_zk_broker: r.field(version >= 2, Reader::bool)?,
            incarnation_id: r.uuid()?,
            broker_epoch: r.i64()?,
            end_points: r.array(version)?,
            features: r.array(version)?,
            rack: r.nullable_string()?,
            fenced: r.bool()?,
            in_controlled_shutdown: r.field(version >= 1, Reader::bool)?,
            log_dirs: Vec::new(),
            cordoned_log_dirs: None,
        };
        r.tags(|r, tag| {
            match tag {
                0 if version >= 3 => {
                    message.log_dirs = r.array(version)?;
                }
                1 if version >= 4 => {
                    message.cordoned_log_dirs = r.nullable_array(version)?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("RegisterBrokerRecord", version, 0..=4, true)?;
        w.i32(self.broker_id);
        w.strict_field(
            version >= 2,
            &self.is_migrating_zk_broker,
            "IsMigratingZkBroker",
            version,
        )?;
        w.uuid(self.incarnation_id);
        w.i64(self.broker_epoch);
        w.array(&self.end_points, version)?;
        w.array(&self.features, version)?;
        w.nullable_string(self.rack.as_ref())?;
        w.bool(self.fenced);
        w.strict_field(
            version >= 1,
            &self.in_controlled_shutdown,
            "InControlledShutdown",
            version,
        )?;
        w.absent(version >= 3 || self.log_dirs.is_empty(), "LogDirs", version)?;
        w.absent(
            version >= 4 || self.cordoned_log_dirs.is_none(),
            "CordonedLogDirs",
            version,
        )?;
        let mut tags = w.begin_tags();
        if version >= 3 && !self.log_dirs.is_empty() {
            w.tag(&mut tags, 0, |w| w.array(&self.log_dirs, version))?;
        }
        if version >= 4 && self.cordoned_log_dirs.is_some() {
            w.tag(&mut tags, 1, |w| {
                w.nullable_array(self.cordoned_log_dirs.as_deref(), version)
            })?;
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        49 + array_len(&self.end_points)
            + array_len(&self.features)
            + self.rack.as_ref().map_or(0, |value| value.len())
            + array_len(&self.log_dirs)
            + array_len(self.cordoned_log_dirs.as_deref().unwrap_or_default())
    }
}

impl RegisterBrokerRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=4;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 0;
}

/// `EndPoints` in `RegisterBrokerRecord`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct BrokerEndpoint {
    /// `string`.
    pub name: Str,
    /// `string`.
    pub host: Str,
    /// `uint16`.
    pub port: u16,
    /// `int16`.
    pub security_protocol: i16,
}

impl UntaggedPart for BrokerEndpoint {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            host: r.string()?,
            port: r.u16()?,
            security_protocol: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.string(&self.host)?;
        w.u16(self.port);
        w.i16(self.security_protocol);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        14 + self.name.len() + self.host.len()
    }
}

/// `Features` in `RegisterBrokerRecord`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct BrokerFeature {
    /// `string`.
    pub name: Str,
    /// `int16`.
    pub min_supported_version: i16,
    /// `int16`.
    pub max_supported_version: i16,
}

impl UntaggedPart for BrokerFeature {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            min_supported_version: r.i16()?,
            max_supported_version: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.i16(self.min_supported_version);
        w.i16(self.max_supported_version);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        9 + self.name.len()
    }
}

/// `BrokerRegistrationChangeRecord`, versions 0-3.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct BrokerRegistrationChangeRecord {
    /// `int32`.
    pub broker_id: i32,
    /// `int64`.
    pub broker_epoch: i64,
    /// `int8`, tag 0.
    pub fenced: i8,
    /// `int8`, versions 1+, tag 1.
    pub in_controlled_shutdown: i8,
    /// `[]uuid`, versions 2+, tag 2.
    pub log_dirs: Vec<Uuid>,
    /// `[]uuid`, versions 3+, tag 3, nullable.
    pub cordoned_log_dirs: Option<Vec<Uuid>>,
}

impl Message for BrokerRegistrationChangeRecord {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("BrokerRegistrationChangeRecord", version, 0..=3, true)?;
        let mut message = Self {
            broker_id: r.i32()?,
            broker_epoch: r.i64()?,
            fenced: 0,
            in_controlled_shutdown: 0,
            log_dirs: Vec::new(),
            cordoned_log_dirs: None,
        };
        r.tags(|r, tag| {
            match tag {
                0 => {
                    message.fenced = r.i8()?;
                }
                1 if version >= 1 => {
                    message.in_controlled_shutdown = r.i8()?;
                }
                2 if version >= 2 => {
                    message.log_dirs = r.array(version)?;
                }
                3 if version >= 3 => {
                    message.cordoned_log_dirs = r.nullable_array(version)?;
                }
                _ => return Ok(false),
            }
            Ok(true)
        })?;
        Ok(message)
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("BrokerRegistrationChangeRecord", version, 0..=3, true)?;
        w.i32(self.broker_id);
        w.i64(self.broker_epoch);
        w.absent(
            version >= 1 || self.in_controlled_shutdown == 0,
            "InControlledShutdown",
            version,
        )?;
        w.absent(version >= 2 || self.log_dirs.is_empty(), "LogDirs", version)?;
        w.absent(
            version >= 3 || self.cordoned_log_dirs.is_none(),
            "CordonedLogDirs",
            version,
        )?;
        let mut tags = w.begin_tags();
        if self.fenced != 0 {
            w.tag(&mut tags, 0, |w| {
                w.i8(self.fenced);
                Ok(())
            })?;
        }
        if version >= 1 && self.in_controlled_shutdown != 0 {
            w.tag(&mut tags, 1, |w| {
                w.i8(self.in_controlled_shutdown);
                Ok(())
            })?;
        }
        if version >= 2 && !self.log_dirs.is_empty() {
            w.tag(&mut tags, 2, |w| w.array(&self.log_dirs, version))?;
        }
        if version >= 3 && self.cordoned_log_dirs.is_some() {
            w.tag(&mut tags, 3, |w| {
                w.nullable_array(self.cordoned_log_dirs.as_deref(), version)
            })?;
        }
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        39 + array_len(&self.log_dirs)
            + array_len(self.cordoned_log_dirs.as_deref().unwrap_or_default())
    }
}

impl BrokerRegistrationChangeRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=3;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 17;
}

/// `UnregisterBrokerRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct UnregisterBrokerRecord {
    /// `int32`.
    pub broker_id: i32,
    /// `int64`.
    pub broker_epoch: i64,
}

impl UntaggedMessage for UnregisterBrokerRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("UnregisterBrokerRecord", version, 0..=0, true)?;
        Ok(Self {
            broker_id: r.i32()?,
            broker_epoch: r.i64()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("UnregisterBrokerRecord", version, 0..=0, true)?;
        w.i32(self.broker_id);
        w.i64(self.broker_epoch);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        12
    }
}

impl UnregisterBrokerRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 1;
}
