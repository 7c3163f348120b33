//! `CreateDelegationToken` (key 38): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use bytes::Bytes;

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `CreateDelegationToken` request, versions 1-3.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateDelegationTokenRequest {
    /// `string`, versions 3+, nullable.
    pub owner_principal_type: Option<Str>,
    /// `string`, versions 3+, nullable.
    pub owner_principal_name: Option<Str>,
    /// `[]CreatableRenewers`.
    pub renewers: Vec<CreatableRenewers>,
    /// `int64`.
    pub max_lifetime_ms: i64,
}

impl Default for CreateDelegationTokenRequest {
    fn default() -> Self {
        Self {
            owner_principal_type: Some(Str::new()),
            owner_principal_name: Some(Str::new()),
            renewers: Vec::new(),
            max_lifetime_ms: 0,
        }
    }
}

impl UntaggedMessage for CreateDelegationTokenRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("CreateDelegationTokenRequest", version, 1..=3, version >= 2)?;
        Ok(Self {
            owner_principal_type: r.field_or(
                version >= 3,
                Some(Str::new()),
                Reader::nullable_string,
            )?,
            owner_principal_name: r.field_or(
                version >= 3,
                Some(Str::new()),
                Reader::nullable_string,
            )?,
            renewers: r.array(version)?,
            max_lifetime_ms: r.i64()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("CreateDelegationTokenRequest", version, 1..=3, version >= 2)?;
        if version >= 3 {
            w.nullable_string(self.owner_principal_type.as_ref())?;
        } else {
            w.absent(
                self.owner_principal_type
                    .as_ref()
                    .is_some_and(|value| value.is_empty()),
                "OwnerPrincipalType",
                version,
            )?;
        }
        if version >= 3 {
            w.nullable_string(self.owner_principal_name.as_ref())?;
        } else {
            w.absent(
                self.owner_principal_name
                    .as_ref()
                    .is_some_and(|value| value.is_empty()),
                "OwnerPrincipalName",
                version,
            )?;
        }
        w.array(&self.renewers, version)?;
        w.i64(self.max_lifetime_ms);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        18 + self
            .owner_principal_type
            .as_ref()
            .map_or(0, |value| value.len())
            + self
                .owner_principal_name
                .as_ref()
                .map_or(0, |value| value.len())
            + array_len(&self.renewers)
    }
}

impl Request for CreateDelegationTokenRequest {
    const KEY: ApiKey = ApiKey::CreateDelegationToken;
    type Response = CreateDelegationTokenResponse;
}

/// `Renewers` in `CreateDelegationTokenRequest`.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct CreatableRenewers {
    /// `string`.
    pub principal_type: Str,
    /// `string`.
    pub principal_name: Str,
}

impl UntaggedPart for CreatableRenewers {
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

/// Body of a `CreateDelegationToken` response, versions 1-3.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct CreateDelegationTokenResponse {
    /// `int16`.
    pub error_code: i16,
    /// `string`.
    pub principal_type: Str,
    /// `string`.
    pub principal_name: Str,
    /// `string`, versions 3+.
    pub token_requester_principal_type: Str,
    /// `string`, versions 3+.
    pub token_requester_principal_name: Str,
    /// `int64`.
    pub issue_timestamp_ms: i64,
    /// `int64`.
    pub expiry_timestamp_ms: i64,
    /// `int64`.
    pub max_timestamp_ms: i64,
    /// `string`.
    pub token_id: Str,
    /// `bytes`.
    pub hmac: Bytes,
    /// `int32`.
    pub throttle_time_ms: i32,
}

impl UntaggedMessage for CreateDelegationTokenResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin(
            "CreateDelegationTokenResponse",
            version,
            1..=3,
            version >= 2,
        )?;
        Ok(Self {
            error_code: r.i16()?,
            principal_type: r.string()?,
            principal_name: r.string()?,
            token_requester_principal_type: r.field(version >= 3, Reader::string)?,
            token_requester_principal_name: r.field(version >= 3, Reader::string)?,
            issue_timestamp_ms: r.i64()?,
            expiry_timestamp_ms: r.i64()?,
            max_timestamp_ms: r.i64()?,
            token_id: r.string()?,
            hmac: r.bytes()?,
            throttle_time_ms: r.i32()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin(
            "CreateDelegationTokenResponse",
            version,
            1..=3,
            version >= 2,
        )?;
        w.error_code(self.error_code);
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
        w.i64(self.issue_timestamp_ms);
        w.i64(self.expiry_timestamp_ms);
        w.i64(self.max_timestamp_ms);
        w.string(&self.token_id)?;
        w.bytes(&self.hmac)?;
        w.i32(self.throttle_time_ms);
        Ok(())
    }

    fn fields_len(&self) -> usize {
        60 + self.principal_type.len()
            + self.principal_name.len()
            + self.token_requester_principal_type.len()
            + self.token_requester_principal_name.len()
            + self.token_id.len()
            + self.hmac.len()
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}
