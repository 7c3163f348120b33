//! `RenewDelegationToken` (key 39): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use bytes::Bytes;

use crate::wire::{DecodeError, EncodeError, Reader, Writer};
use crate::{ApiKey, Request, UntaggedMessage};

/// Body of a `RenewDelegationToken` request, versions 1-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RenewDelegationTokenRequest {
    /// `bytes`.
    pub hmac: Bytes,
    /// `int64`.
    pub renew_period_ms: i64,
}

impl UntaggedMessage for RenewDelegationTokenRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("RenewDelegationTokenRequest", version, 1..=2, version >= 2)?;
        Ok(Self {
            hmac: r.bytes()?,
            renew_period_ms: r.i64()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("RenewDelegationTokenRequest", version, 1..=2, version >= 2)?;
        w.bytes(&self.hmac)?;
        w.i64(self.renew_period_ms);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        13 + self.hmac.len()
    }
}

impl Request for RenewDelegationTokenRequest {
    const KEY: ApiKey = ApiKey::RenewDelegationToken;
    type Response = RenewDelegationTokenResponse;
}

/// Body of a `RenewDelegationToken` response, versions 1-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct RenewDelegationTokenResponse {
    /// `int16`.
    pub error_code: i16,
    /// `int64`.
    pub expiry_timestamp_ms: i64,
    /// `int32`.
    pub throttle_time_ms: i32,
}

impl UntaggedMessage for RenewDelegationTokenResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("RenewDelegationTokenResponse", version, 1..=2, version >= 2)?;
        Ok(Self {
            error_code: r.i16()?,
            expiry_timestamp_ms: r.i64()?,
            throttle_time_ms: r.i32()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("RenewDelegationTokenResponse", version, 1..=2, version >= 2)?;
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
