//! `EndTxn` (key 26): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, Writer};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `EndTxn` request, versions 0-5.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct EndTxnRequest {
    /// `string`.
    pub transactional_id: Str,
    /// `int64`.
    pub producer_id: i64,
    /// `int16`.
    pub producer_epoch: i16,
    /// `bool`.
    pub committed: bool,
}

impl UntaggedMessage for EndTxnRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("EndTxnRequest", version, 0..=5, version >= 3)?;
        Ok(Self {
            transactional_id: r.string()?,
            producer_id: r.i64()?,
            producer_epoch: r.i16()?,
            committed: r.bool()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("EndTxnRequest", version, 0..=5, version >= 3)?;
        w.string(&self.transactional_id)?;
        w.i64(self.producer_id);
        w.i16(self.producer_epoch);
        w.bool(self.committed);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16 + self.transactional_id.len()
    }
}

impl Request for EndTxnRequest {
    const KEY: ApiKey = ApiKey::EndTxn;
    type Response = EndTxnResponse;
}

/// Body of a `EndTxn` response, versions 0-5.
#[derive(Debug, Clone, PartialEq)]
pub struct EndTxnResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `int64`, versions 5+, default -1, ignorable.
    pub producer_id: i64,
    /// `int16`, versions 5+, default -1, ignorable.
    pub producer_epoch: i16,
}

impl Default for EndTxnResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: 0,
            producer_id: -1,
            producer_epoch: -1,
        }
    }
}

impl UntaggedMessage for EndTxnResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("EndTxnResponse", version, 0..=5, version >= 3)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            producer_id: r.field_or(version >= 5, -1, Reader::i64)?,
            producer_epoch: r.field_or(version >= 5, -1, Reader::i16)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("EndTxnResponse", version, 0..=5, version >= 3)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.field(version >= 5, &self.producer_id, version)?;
        w.field(version >= 5, &self.producer_epoch, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        16
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}
