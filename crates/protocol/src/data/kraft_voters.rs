//! `kraft_voters`: what is stored or embedded.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use std::ops::RangeInclusive;

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Part, Reader, UntaggedPart, Writer, array_len};
use crate::{Str, UntaggedMessage};

/// `VotersRecord`, version 0.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct VotersRecord {
    /// `int16`.
    pub version: i16,
    /// `[]Voter`.
    pub voters: Vec<Voter>,
}

impl UntaggedMessage for VotersRecord {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("VotersRecord", version, 0..=0, true)?;
        Ok(Self {
            version: r.i16()?,
            voters: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("VotersRecord", version, 0..=0, true)?;
        w.i16(self.version);
        w.array(&self.voters, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        2 + array_len(&self.voters)
    }
}

impl VotersRecord {
    /// The versions that can be read and written.
    pub const VERSIONS: RangeInclusive<i16> = 0..=0;
}

/// `Voters` in `VotersRecord`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Voter {
    /// `int32`.
    pub voter_id: i32,
    /// `uuid`.
    pub voter_directory_id: Uuid,
    /// `[]Endpoint`.
    pub endpoints: Vec<Endpoint>,
    /// `KRaftVersionFeature`.
    pub k_raft_version_feature: KRaftVersionFeature,
}

impl UntaggedPart for Voter {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            voter_id: r.i32()?,
            voter_directory_id: r.uuid()?,
            endpoints: r.array(version)?,
            k_raft_version_feature: KRaftVersionFeature::decode(r, version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.i32(self.voter_id);
        w.uuid(self.voter_directory_id);
        w.array(&self.endpoints, version)?;
        self.k_raft_version_feature.encode(w, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        20 + array_len(&self.endpoints) + self.k_raft_version_feature.encoded_len()
    }
}

/// `Voters.Endpoints` in `VotersRecord`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Endpoint {
    /// `string`.
    pub name: Str,
    /// `string`.
    pub host: Str,
    /// `uint16`.
    pub port: u16,
}

impl UntaggedPart for Endpoint {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.string()?,
            host: r.string()?,
            port: r.u16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.name)?;
        w.string(&self.host)?;
        w.u16(self.port);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        12 + self.name.len() + self.host.len()
    }
}

/// `Voters.KRaftVersionFeature` in `VotersRecord`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct KRaftVersionFeature {
    /// `int16`.
    pub min_supported_version: i16,
    /// `int16`.
    pub max_supported_version: i16,
}

impl UntaggedPart for KRaftVersionFeature {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            min_supported_version: r.i16()?,
            max_supported_version: r.i16()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.i16(self.min_supported_version);
        w.i16(self.max_supported_version);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4
    }
}
