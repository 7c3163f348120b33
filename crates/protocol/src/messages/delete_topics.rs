//! `DeleteTopics` (key 20): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use types::Uuid;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `DeleteTopics` request, versions 1-6.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeleteTopicsRequest {
    /// `[]DeleteTopicState`, versions 6+.
    pub topics: Vec<DeleteTopicState>,
    /// `[]string`, versions 1-5, ignorable.
    pub topic_names: Vec<Str>,
    /// `int32`.
    pub timeout_ms: i32,
}

impl UntaggedMessage for DeleteTopicsRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DeleteTopicsRequest", version, 1..=6, version >= 4)?;
        Ok(Self {
            topics: r.field(version >= 6, |r| r.array(version))?,
            topic_names: r.field(version <= 5, |r| r.array(version))?,
            timeout_ms: r.i32()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DeleteTopicsRequest", version, 1..=6, version >= 4)?;
        w.strict_field(version >= 6, &self.topics, "Topics", version)?;
        w.field(version <= 5, &self.topic_names, version)?;
        w.i32(self.timeout_ms);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.topics) + array_len(&self.topic_names)
    }
}

impl Request for DeleteTopicsRequest {
    const KEY: ApiKey = ApiKey::DeleteTopics;
    type Response = DeleteTopicsResponse;
}

/// `Topics` in `DeleteTopicsRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeleteTopicState {
    /// `string`, nullable.
    pub name: Option<Str>,
    /// `uuid`.
    pub topic_id: Uuid,
}

impl UntaggedPart for DeleteTopicState {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.nullable_string()?,
            topic_id: r.uuid()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.nullable_string(self.name.as_ref())?;
        w.uuid(self.topic_id);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        21 + self.name.as_ref().map_or(0, |value| value.len())
    }
}

/// Body of a `DeleteTopics` response, versions 1-6.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DeleteTopicsResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `[]DeletableTopicResult`.
    pub responses: Vec<DeletableTopicResult>,
}

impl UntaggedMessage for DeleteTopicsResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("DeleteTopicsResponse", version, 1..=6, version >= 4)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            responses: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("DeleteTopicsResponse", version, 1..=6, version >= 4)?;
        w.i32(self.throttle_time_ms);
        w.array(&self.responses, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        4 + array_len(&self.responses)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Responses` in `DeleteTopicsResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct DeletableTopicResult {
    /// `string`, nullable in versions 6+.
    pub name: Option<Str>,
    /// `uuid`, versions 6+, ignorable.
    pub topic_id: Uuid,
    /// `int16`.
    pub error_code: i16,
    /// `string`, versions 5+, nullable, ignorable.
    pub error_message: Option<Str>,
}

impl Default for DeletableTopicResult {
    fn default() -> Self {
        Self {
            name: Some(Str::new()),
            topic_id: Uuid::ZERO,
            error_code: 0,
            error_message: None,
        }
    }
}

impl UntaggedPart for DeletableTopicResult {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            name: r.null_if(version >= 6, Reader::nullable_string)?,
            topic_id: r.field(version >= 6, Reader::uuid)?,
            error_code: r.i16()?,
            error_message: r.field(version >= 5, Reader::nullable_string)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.null_if(version >= 6, &self.name, "Name", version)?;
        w.nullable_string(self.name.as_ref())?;
        w.field(version >= 6, &self.topic_id, version)?;
        w.error_code(self.error_code);
        w.field(version >= 5, &self.error_message, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        28 + self.name.as_ref().map_or(0, |value| value.len())
            + self.error_message.as_ref().map_or(0, |value| value.len())
    }
}
