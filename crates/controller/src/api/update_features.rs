//! `UpdateFeatures` (key 57).

use metadata::MetadataImage;
use protocol::Str;
use protocol::messages::update_features::{
    FeatureUpdateKey, UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse,
};
use types::ErrorCode;

use super::admin_api::{AdminApi, AdminRequestContext};
use crate::decide::{ControllerResult, FeatureUpdate, UpgradeKind, update_features};

/// The first version with a type of upgrade instead of a flag.
const UPGRADE_TYPE_FROM: i16 = 1;
/// The first version whose response has no result for each feature.
const NO_RESULTS_FROM: i16 = 2;

pub(super) struct UpdateFeaturesApi;

impl AdminApi for UpdateFeaturesApi {
    type Request = UpdateFeaturesRequest;
    type Response = UpdateFeaturesResponse;

    fn evaluate(
        image: &MetadataImage,
        context: &AdminRequestContext<'_>,
        version: i16,
        request: &Self::Request,
    ) -> ControllerResult<Self::Response> {
        let updates = request.feature_updates.iter();
        let updates: Vec<FeatureUpdate> = updates.map(|update| wanted(version, update)).collect();
        let validate_only = request.validate_only;
        let (controller, quorum) = (context.controller, context.quorum);
        let decided = update_features(image, controller, quorum, &updates, validate_only);
        match decided {
            Ok(decision) => ControllerResult {
                records: decision.records,
                response: UpdateFeaturesResponse {
                    error_message: None,
                    results: results(version, request),
                    ..UpdateFeaturesResponse::default()
                },
            },
            // As in Kafka, one invalid update fails all of them, and the error is that of the whole response.
            Err(error) => ControllerResult::only(UpdateFeaturesResponse {
                error_code: ErrorCode::InvalidUpdateVersion.to_wire(),
                error_message: Some(Str::from(error.to_string())),
                ..UpdateFeaturesResponse::default()
            }),
        }
    }

    fn refuse(_version: i16, _request: &Self::Request, code: ErrorCode) -> Self::Response {
        UpdateFeaturesResponse {
            error_code: code.to_wire(),
            error_message: None,
            ..UpdateFeaturesResponse::default()
        }
    }
}

fn wanted(version: i16, update: &FeatureUpdateKey) -> FeatureUpdate {
    let kind = match (version, update.upgrade_type) {
        (..UPGRADE_TYPE_FROM, _) if update.allow_downgrade => UpgradeKind::SafeDowngrade,
        (..UPGRADE_TYPE_FROM, _) | (_, 1) => UpgradeKind::Upgrade,
        (_, 2) => UpgradeKind::SafeDowngrade,
        (_, 3) => UpgradeKind::UnsafeDowngrade,
        (_, number) => UpgradeKind::Unknown(number),
    };
    FeatureUpdate {
        feature: update.feature.clone(),
        level: update.max_version_level,
        kind,
    }
}

fn results(version: i16, request: &UpdateFeaturesRequest) -> Vec<UpdatableFeatureResult> {
    if version >= NO_RESULTS_FROM {
        return Vec::new();
    }
    let results = request.feature_updates.iter();
    let results = results.map(|update| UpdatableFeatureResult {
        feature: update.feature.clone(),
        error_code: ErrorCode::None.to_wire(),
        error_message: None,
    });
    results.collect()
}
