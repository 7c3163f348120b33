//! `DescribeDelegationToken` (key 41): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use bytes::Bytes;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `DescribeDelegationToken` request, versions 1-3.
#[derive(Debug, Clone, PartialEq)]
pub struct DescribeDelegationTokenRequest {
    /// `[]DescribeDelegationTokenOwner`, nullable.
    pub owners: Option<Vec<DescribeDelegationTokenOwner>>,
}

impl Default for DescribeDelegationTokenRequest {
    fn default() -> Self {
        Self {
            owners: Some(Vec::new()),
        }
    }
}

impl UntaggedMessage for DescribeDelegationTokenRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "DescribeDelegationTokenRequest",
            version,
            1..=3,
            version >= 2,
        )?;
        Ok(Self {
            owners: r.nullable_array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "DescribeDelegationTokenRequest",
            version,
            1..=3,
            version >= 2,
        )?;
        w.nullable_array(self.owners.as_deref(), version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        array_len(self.owners.as_deref().unwrap_or_default())
    }
}

impl Request for DescribeDelegationTokenRequest {
    const KEY: ApiKey = ApiKey::DescribeDelegationToken;
    type Response = DescribeDelegationTokenResponse;
}

/// `Owners` in `DescribeDelegationTokenRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeDelegationTokenOwner {
    /// `string`.
    pub principal_type: Str,
    /// `string`.
    pub principal_name: Str,
}

impl UntaggedPart for DescribeDelegationTokenOwner {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            principal_type: r.string()?,
            principal_name: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.principal_type)?;
        w.string(&self.principal_name)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        10 + self.principal_type.len() + self.principal_name.len()
    }
}

/// Body of a `DescribeDelegationToken` response, versions 1-3.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribeDelegationTokenResponse {
    /// `int16`.
    pub error_code: i16,
    /// `[]DescribedDelegationToken`.
    pub tokens: Vec<DescribedDelegationToken>,
    /// `int32`.
    pub throttle_time_ms: i32,
}

impl UntaggedMessage for DescribeDelegationTokenResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "DescribeDelegationTokenResponse",
            version,
            1..=3,
            version >= 2,
        )?;
        Ok(Self {
            error_code: r.i16()?,
            tokens: r.array(version)?,
            throttle_time_ms: r.i32()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "DescribeDelegationTokenResponse",
            version,
            1..=3,
            version >= 2,
        )?;
        w.error_code(self.error_code);
        w.array(&self.tokens, version)?;
        w.i32(self.throttle_time_ms);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        6 + array_len(&self.tokens)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Tokens` in `DescribeDelegationTokenResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribedDelegationToken {
    /// `string`.
    pub principal_type: Str,
    /// `string`.
    pub principal_name: Str,
    /// `string`, versions 3+.
    pub token_requester_principal_type: Str,
    /// `string`, versions 3+.
    pub token_requester_principal_name: Str,
    /// `int64`.
    pub issue_timestamp: i64,
    /// `int64`.
    pub expiry_timestamp: i64,
    /// `int64`.
    pub max_timestamp: i64,
    /// `string`.
    pub token_id: Str,
    /// `bytes`.
    pub hmac: Bytes,
    /// `[]DescribedDelegationTokenRenewer`.
    pub renewers: Vec<DescribedDelegationTokenRenewer>,
}

impl UntaggedPart for DescribedDelegationToken {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            principal_type: r.string()?,
            principal_name: r.string()?,
            token_requester_principal_type: r.field(version >= 3, Reader::string)?,
            token_requester_principal_name: r.field(version >= 3, Reader::string)?,
            issue_timestamp: r.i64()?,
            expiry_timestamp: r.i64()?,
            max_timestamp: r.i64()?,
            token_id: r.string()?,
            hmac: r.bytes()?,
            renewers: r.array(version)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.principal_type)?;
        w.string(&self.principal_name)?;
        w.strict_field(
            version >= 3,
            &self.token_requester_principal_type,
            "TokenRequesterPrincipalType",
            version,
        )?;
        w.strict_field(
            version >= 3,
            &self.token_requester_principal_name,
            "TokenRequesterPrincipalName",
            version,
        )?;
        w.i64(self.issue_timestamp);
        w.i64(self.expiry_timestamp);
        w.i64(self.max_timestamp);
        w.string(&self.token_id)?;
        w.bytes(&self.hmac)?;
        w.array(&self.renewers, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        54 + self.principal_type.len()
            + self.principal_name.len()
            + self.token_requester_principal_type.len()
            + self.token_requester_principal_name.len()
            + self.token_id.len()
            + self.hmac.len()
            + array_len(&self.renewers)
    }
}

/// `Tokens.Renewers` in `DescribeDelegationTokenResponse`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct DescribedDelegationTokenRenewer {
    /// `string`.
    pub principal_type: Str,
    /// `string`.
    pub principal_name: Str,
}

impl UntaggedPart for DescribedDelegationTokenRenewer {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            principal_type: r.string()?,
            principal_name: r.string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.principal_type)?;
        w.string(&self.principal_name)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        10 + self.principal_type.len() + self.principal_name.len()
    }
}
