//! `UpdateFeatures` (key 57): request and response.
//!
//! Generated from `schema/` by `cargo run -p xtask -- codegen`; do not edit.

use crate::wire::{DecodeError, EncodeError, Reader, UntaggedPart, Writer, array_len};
use crate::{ApiKey, Request, Str, UntaggedMessage};

/// Body of a `UpdateFeatures` request, versions 0-2.
#[derive(Debug, Clone, PartialEq)]
pub struct UpdateFeaturesRequest {
    /// `int32`, default 60000.
    pub timeout_ms: i32,
    /// `[]FeatureUpdateKey`.
    pub feature_updates: Vec<FeatureUpdateKey>,
    /// `bool`, versions 1+.
    pub validate_only: bool,
}

impl Default for UpdateFeaturesRequest {
    fn default() -> Self {
        Self {
            timeout_ms: 60000,
            feature_updates: Vec::new(),
            validate_only: false,
        }
    }
}

impl UntaggedMessage for UpdateFeaturesRequest {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("UpdateFeaturesRequest", version, 0..=2, true)?;
        Ok(Self {
            timeout_ms: r.i32()?,
            feature_updates: r.array(version)?,
            validate_only: r.field(version >= 1, Reader::bool)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("UpdateFeaturesRequest", version, 0..=2, true)?;
        w.i32(self.timeout_ms);
        w.array(&self.feature_updates, version)?;
        w.strict_field(version >= 1, &self.validate_only, "ValidateOnly", version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        5 + array_len(&self.feature_updates)
    }
}

impl Request for UpdateFeaturesRequest {
    const KEY: ApiKey = ApiKey::UpdateFeatures;
    type Response = UpdateFeaturesResponse;
}

/// `FeatureUpdates` in `UpdateFeaturesRequest`.
#[derive(Debug, Clone, PartialEq)]
pub struct FeatureUpdateKey {
    /// `string`.
    pub feature: Str,
    /// `int16`.
    pub max_version_level: i16,
    /// `bool`, versions 0.
    pub allow_downgrade: bool,
    /// `int8`, versions 1+, default 1.
    pub upgrade_type: i8,
}

impl Default for FeatureUpdateKey {
    fn default() -> Self {
        Self {
            feature: Str::new(),
            max_version_level: 0,
            allow_downgrade: false,
            upgrade_type: 1,
        }
    }
}

impl UntaggedPart for FeatureUpdateKey {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            feature: r.string()?,
            max_version_level: r.i16()?,
            allow_downgrade: r.field(version <= 0, Reader::bool)?,
            upgrade_type: r.field_or(version >= 1, 1, Reader::i8)?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.string(&self.feature)?;
        w.i16(self.max_version_level);
        w.strict_field(
            version <= 0,
            &self.allow_downgrade,
            "AllowDowngrade",
            version,
        )?;
        if version >= 1 {
            w.i8(self.upgrade_type);
        } else {
            w.absent(self.upgrade_type == 1, "UpgradeType", version)?;
        }
        Ok(())
    }

    fn fields_len(&self) -> usize {
        9 + self.feature.len()
    }
}

/// Body of a `UpdateFeatures` response, versions 0-2.
#[derive(Debug, Clone, PartialEq)]
pub struct UpdateFeaturesResponse {
    /// `int32`.
    pub throttle_time_ms: i32,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
    /// `[]UpdatableFeatureResult`, versions 0-1, ignorable.
    pub results: Vec<UpdatableFeatureResult>,
}

impl Default for UpdateFeaturesResponse {
    fn default() -> Self {
        Self {
            throttle_time_ms: 0,
            error_code: 0,
            error_message: Some(Str::new()),
            results: Vec::new(),
        }
    }
}

impl UntaggedMessage for UpdateFeaturesResponse {
    fn decode_fields(r: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        r.begin("UpdateFeaturesResponse", version, 0..=2, true)?;
        Ok(Self {
            throttle_time_ms: r.i32()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
            results: r.field(version <= 1, |r| r.array(version))?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, version: i16) -> Result<(), EncodeError> {
        w.begin("UpdateFeaturesResponse", version, 0..=2, true)?;
        w.i32(self.throttle_time_ms);
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        w.field(version <= 1, &self.results, version)?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        11 + self.error_message.as_ref().map_or(0, |value| value.len()) + array_len(&self.results)
    }

    fn throttle_time_ms(&self) -> i32 {
        self.throttle_time_ms
    }

    fn set_throttle_time_ms(&mut self, ms: i32) {
        self.throttle_time_ms = ms;
    }
}

/// `Results` in `UpdateFeaturesResponse`.
#[derive(Debug, Clone, PartialEq)]
pub struct UpdatableFeatureResult {
    /// `string`.
    pub feature: Str,
    /// `int16`.
    pub error_code: i16,
    /// `string`, nullable.
    pub error_message: Option<Str>,
}

impl Default for UpdatableFeatureResult {
    fn default() -> Self {
        Self {
            feature: Str::new(),
            error_code: 0,
            error_message: Some(Str::new()),
        }
    }
}

impl UntaggedPart for UpdatableFeatureResult {
    fn decode_fields(r: &mut Reader, _version: i16) -> Result<Self, DecodeError> {
        Ok(Self {
            feature: r.string()?,
            error_code: r.i16()?,
            error_message: r.nullable_string()?,
        })
    }

    fn encode_fields(&self, w: &mut Writer, _version: i16) -> Result<(), EncodeError> {
        w.string(&self.feature)?;
        w.error_code(self.error_code);
        w.nullable_string(self.error_message.as_ref())?;
        Ok(())
    }

    fn fields_len(&self) -> usize {
        12 + self.feature.len() + self.error_message.as_ref().map_or(0, |value| value.len())
    }
}
