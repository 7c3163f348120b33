//! `kraft_access`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use bytes::Bytes;
use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{Str, UntaggedMessage};

/// `AccessControlEntryRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct AccessControlEntryRecord {
    /// `uuid`.
    pub id: Uuid,
    /// `int8`.
    pub resource_type: i8,
    /// `string`.
    pub resource_name: Str,
    /// `int8`.
    pub pattern_type: i8,
    /// `string`.
    pub principal: Str,
    /// `string`.
    pub host: Str,
    /// `int8`.
    pub operation: i8,
    /// `int8`.
    pub permission_type: i8,
}

impl UntaggedMessage for AccessControlEntryRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("AccessControlEntryRecord", version, 0..=0, true)?;
        Ok(Self {
            id: r.uuid()?,
            resource_type: r.i8()?,
            resource_name: r.string()?,
            pattern_type: r.i8()?,
            principal: r.string()?,
            host: r.string()?,
            operation: r.i8()?,
            permission_type: r.i8()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("AccessControlEntryRecord", version, 0..=0, true)?;
        w.uuid(self.id);
        w.i8(self.resource_type);
        w.string(&self.resource_name)?;
        w.i8(self.pattern_type);
        w.string(&self.principal)?;
        w.string(&self.host)?;
        w.i8(self.operation);
        w.i8(self.permission_type);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        35 + self.resource_name.len() + self.principal.len() + self.host.len()
    }
}

impl AccessControlEntryRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 18;
}

/// `RemoveAccessControlEntryRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RemoveAccessControlEntryRecord {
    /// `uuid`.
    pub id: Uuid,
}

impl UntaggedMessage for RemoveAccessControlEntryRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("RemoveAccessControlEntryRecord", version, 0..=0, true)?;
        Ok(Self { id: r.uuid()? })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("RemoveAccessControlEntryRecord", version, 0..=0, true)?;
        w.uuid(self.id);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16
    }
}

impl RemoveAccessControlEntryRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 19;
}

/// `UserScramCredentialRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct UserScramCredentialRecord {
    /// `string`.
    pub name: Str,
    /// `int8`.
    pub mechanism: i8,
    /// `bytes`.
    pub salt: Bytes,
    /// `bytes`.
    pub stored_key: Bytes,
    /// `bytes`.
    pub server_key: Bytes,
    /// `int32`.
    pub iterations: i32,
}

impl UntaggedMessage for UserScramCredentialRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("UserScramCredentialRecord", version, 0..=0, true)?;
        Ok(Self {
            name: r.string()?,
            mechanism: r.i8()?,
            salt: r.bytes()?,
            stored_key: r.bytes()?,
            server_key: r.bytes()?,
            iterations: r.i32()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("UserScramCredentialRecord", version, 0..=0, true)?;
        w.string(&self.name)?;
        w.i8(self.mechanism);
        w.bytes(&self.salt)?;
        w.bytes(&self.stored_key)?;
        w.bytes(&self.server_key)?;
        w.i32(self.iterations);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        25 + self.name.len() + self.salt.len() + self.stored_key.len() + self.server_key.len()
    }
}

impl UserScramCredentialRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 11;
}

/// `RemoveUserScramCredentialRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RemoveUserScramCredentialRecord {
    /// `string`.
    pub name: Str,
    /// `int8`.
    pub mechanism: i8,
}

impl UntaggedMessage for RemoveUserScramCredentialRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("RemoveUserScramCredentialRecord", version, 0..=0, true)?;
        Ok(Self {
            name: r.string()?,
            mechanism: r.i8()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("RemoveUserScramCredentialRecord", version, 0..=0, true)?;
        w.string(&self.name)?;
        w.i8(self.mechanism);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + self.name.len()
    }
}

impl RemoveUserScramCredentialRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 22;
}

/// `ClientQuotaRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ClientQuotaRecord {
    /// `[]EntityData`.
    pub entity: Vec<EntityData>,
    /// `string`.
    pub key: Str,
    /// `float64`.
    pub value: f64,
    /// `bool`.
    pub remove: bool,
}

impl UntaggedMessage for ClientQuotaRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ClientQuotaRecord", version, 0..=0, true)?;
        Ok(Self {
            entity: r.array(version)?,
            key: r.string()?,
            value: r.f64()?,
            remove: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ClientQuotaRecord", version, 0..=0, true)?;
        w.array(&self.entity, version)?;
        w.string(&self.key)?;
        w.f64(self.value);
        w.bool(self.remove);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        14 + array_len(&self.entity) + self.key.len()
    }
}

impl ClientQuotaRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 14;
}

/// `Entity` in `ClientQuotaRecord`.
#[derive(Debug, Clone, PartialEq)]
pub struct EntityData {
    /// `string`.
    pub entity_type: Str,
    /// `string`, nullable.
    pub entity_name: Option<Str>,
}

impl Default for EntityData {
    fn default() -> Self {
        Self {
            entity_type: Str::new(),
            entity_name: Some(Str::new()),
        }
    }
}

impl UntaggedPart for EntityData {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            entity_type: r.string()?,
            entity_name: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.entity_type)?;
        w.nullable_string(self.entity_name.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        10 + self.entity_type.len() + self.entity_name.as_ref().map_or(0, |value| value.len())
    }
}

/// `DelegationTokenRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DelegationTokenRecord {
    /// `string`.
    pub owner: Str,
    /// `string`.
    pub requester: Str,
    /// `[]string`.
    pub renewers: Vec<Str>,
    /// `int64`.
    pub issue_timestamp: i64,
    /// `int64`.
    pub max_timestamp: i64,
    /// `int64`.
    pub expiration_timestamp: i64,
    /// `string`.
    pub token_id: Str,
}

impl UntaggedMessage for DelegationTokenRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DelegationTokenRecord", version, 0..=0, true)?;
        Ok(Self {
            owner: r.string()?,
            requester: r.string()?,
            renewers: r.array(version)?,
            issue_timestamp: r.i64()?,
            max_timestamp: r.i64()?,
            expiration_timestamp: r.i64()?,
            token_id: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DelegationTokenRecord", version, 0..=0, true)?;
        w.string(&self.owner)?;
        w.string(&self.requester)?;
        w.array(&self.renewers, version)?;
        w.i64(self.issue_timestamp);
        w.i64(self.max_timestamp);
        w.i64(self.expiration_timestamp);
        w.string(&self.token_id)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        39 + self.owner.len()
            + self.requester.len()
            + array_len(&self.renewers)
            + self.token_id.len()
    }
}

impl DelegationTokenRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 10;
}

/// `RemoveDelegationTokenRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RemoveDelegationTokenRecord {
    /// `string`.
    pub token_id: Str,
}

impl UntaggedMessage for RemoveDelegationTokenRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("RemoveDelegationTokenRecord", version, 0..=0, true)?;
        Ok(Self {
            token_id: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("RemoveDelegationTokenRecord", version, 0..=0, true)?;
        w.string(&self.token_id)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.token_id.len()
    }
}

impl RemoveDelegationTokenRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the version, which says what the record is.
    pub const RECORD_TYPE: i16 = 26;
}
