//! `ExpireDelegationToken` (key 40): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use bytes::Bytes;

use crate::wire::{DecodeError, EncodeError, Reader, Writer};
use crate::{ApiKey, Request, UntaggedMessage};

/// Body of a `ExpireDelegationToken` request, versions 1-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ExpireDelegationTokenRequest {
    /// `bytes`.
    pub hmac: Bytes,
    /// `int64`.
    pub expiry_time_period_ms: i64,
}

impl UntaggedMessage for ExpireDelegationTokenRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("ExpireDelegationTokenRequest", version, 1..=2, version >= 2)?;
        Ok(Self {
            hmac: r.bytes()?,
            expiry_time_period_ms: r.i64()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("ExpireDelegationTokenRequest", version, 1..=2, version >= 2)?;
        w.bytes(&self.hmac)?;
        w.i64(self.expiry_time_period_ms);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        13 + self.hmac.len()
    }
}

impl Request for ExpireDelegationTokenRequest {
    const KEY: ApiKey = ApiKey::ExpireDelegationToken;
    type Response = ExpireDelegationTokenResponse;
}

/// Body of a `ExpireDelegationToken` response, versions 1-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct ExpireDelegationTokenResponse {
    /// `int16`.
    pub error_code: i16,
    /// `int64`.
    pub expiry_timestamp_ms: i64,
    /// `int32`.
    pub throttle_time_ms: i32,
}

impl UntaggedMessage for ExpireDelegationTokenResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "ExpireDelegationTokenResponse",
            version,
            1..=2,
            version >= 2,
        )?;
        Ok(Self {
            error_code: r.i16()?,
            expiry_timestamp_ms: r.i64()?,
            throttle_time_ms: r.i32()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "ExpireDelegationTokenResponse",
            version,
            1..=2,
            version >= 2,
        )?;
        w.error_code(self.error_code);
        w.i64(self.expiry_timestamp_ms);
        w.i32(self.throttle_time_ms);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        14
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}
