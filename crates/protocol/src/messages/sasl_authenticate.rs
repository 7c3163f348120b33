//! `SaslAuthenticate` (key 36): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use bytes::Bytes;

use crate::wire::{DecodeError, EncodeError, Reader, Writer};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `SaslAuthenticate` request, versions 0-2.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct SaslAuthenticateRequest {
    /// `bytes`.
    pub auth_bytes: Bytes,
}

impl UntaggedMessage for SaslAuthenticateRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("SaslAuthenticateRequest", version, 0..=2, version >= 2)?;
        Ok(Self {
            auth_bytes: r.bytes()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("SaslAuthenticateRequest", version, 0..=2, version >= 2)?;
        w.bytes(&self.auth_bytes)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + self.auth_bytes.len()
    }
}

impl Request for SaslAuthenticateRequest {
    const KEY: ApiKey = ApiKey::SaslAuthenticate;
    type Response = SaslAuthenticateResponse;
}

/// Body of a `SaslAuthenticate` response, versions 0-2.
#[derive(Debug, Clone, PartialEq)]
pub struct SaslAuthenticateResponse {
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `bytes`.
    pub auth_bytes: Bytes,
    /// `int64`, versions 1+, ignorable.
    pub session_lifetime_ms: i64,
}

impl Default for SaslAuthenticateResponse {
    fn default() -> Self {
        Self {
            error_code: 0,
            error_message: Some(Str::new()),
            auth_bytes: Bytes::new(),
            session_lifetime_ms: 0,
        }
    }
}

impl UntaggedMessage for SaslAuthenticateResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("SaslAuthenticateResponse", version, 0..=2, version >= 2)?;
        Ok(Self {
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            auth_bytes: r.bytes()?,
            session_lifetime_ms: r.field(version >= 1, Reader::i64)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("SaslAuthenticateResponse", version, 0..=2, version >= 2)?;
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.bytes(&self.auth_bytes)?;
        w.field(version >= 1, &self.session_lifetime_ms, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        20 + self.error_message.as_ref().map_or(0, |value| value.len()) + self.auth_bytes.len()
    }
}
