//! `share_group_member_metadata`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use crate::wire::{DecodeError, EncodeError, Reader, Writer, array_len};
use crate::{Message, Str, UntaggedMessage};

/// `ShareGroupMemberMetadataKey`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ShareGroupMemberMetadataKey {
    /// `string`.
    pub group_id: Str,
    /// `string`.
    pub member_id: Str,
}

impl Message for ShareGroupMemberMetadataKey {
    fn decode(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareGroupMemberMetadataKey", version, 0..=0, false)?;
        Ok(Self {
            group_id: r.string()?,
            member_id: r.string()?,
        })
    }

    fn encode(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareGroupMemberMetadataKey", version, 0..=0, false)?;
        w.string(&self.group_id)?;
        w.string(&self.member_id)?;
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        10 + self.group_id.len() + self.member_id.len()
    }
}

impl ShareGroupMemberMetadataKey {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
    /// The number in front of the key, which says what the record is.
    pub const RECORD_TYPE: i16 = 10;
}

/// `ShareGroupMemberMetadataValue`, version 0.
#[derive(Debug, Clone, PartialEq)]
pub struct ShareGroupMemberMetadataValue {
    /// `string`, nullable.
    pub rack_id: Option<Str>,
    /// `string`.
    pub client_id: Str,
    /// `string`.
    pub client_host: Str,
    /// `[]string`.
    pub subscribed_topic_names: Vec<Str>,
}

impl Default for ShareGroupMemberMetadataValue {
    fn default() -> Self {
        Self {
            rack_id: Some(Str::new()),
            client_id: Str::new(),
            client_host: Str::new(),
            subscribed_topic_names: Vec::new(),
        }
    }
}

impl UntaggedMessage for ShareGroupMemberMetadataValue {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ShareGroupMemberMetadataValue", version, 0..=0, true)?;
        Ok(Self {
            rack_id: r.nullable_string()?,
            client_id: r.string()?,
            client_host: r.string()?,
            subscribed_topic_names: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ShareGroupMemberMetadataValue", version, 0..=0, true)?;
        w.nullable_string(self.rack_id.as_ref())?;
        w.string(&self.client_id)?;
        w.string(&self.client_host)?;
        w.array(&self.subscribed_topic_names, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        15 + self.rack_id.as_ref().map_or(0, |value| value.len())
            + self.client_id.len()
            + self.client_host.len()
            + array_len(&self.subscribed_topic_names)
    }
}

impl ShareGroupMemberMetadataValue {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}
