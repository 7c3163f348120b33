//! `ApiVersions` (18): what this broker serves. The only API that answers a version it does not know.

use metadata::MetadataImage;
use metadata::feature::FEATURES;
use net::server::ServiceReply;
use protocol::messages::api_versions::{
    ApiVersion, ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};
use protocol::{ApiKey, Str, frame};
use types::{ErrorCode, NodeId};

use super::{RequestContext, SERVED};
use crate::broker_metrics::subscriptions::ClientTelemetryState;

/// Advertised only while the cluster has a subscription, so that clients send nothing in vain.
const TELEMETRY: [ApiKey; 2] = [ApiKey::GetTelemetrySubscriptions, ApiKey::PushTelemetry];

pub(crate) fn handle(ctx: &RequestContext<'_>, request: ApiVersionsRequest) -> ServiceReply {
    let own = (ctx.state.core.cluster_id(), ctx.state.core.node_id());
    if let Err(code) = check(&request, ctx.version(), own) {
        return ctx.respond(&error(code));
    }
    if ctx.version() >= 3
        && let Some(entry) = &ctx.connection.entry
    {
        entry.set_software(
            &request.client_software_name,
            &request.client_software_version,
        );
    }
    let image = ctx.image();
    if ctx.version() >= 3 && ClientTelemetryState::exist(&image) {
        let (name, version) = (
            &request.client_software_name,
            &request.client_software_version,
        );
        let clients = &ctx.state.subscriptions.clients;
        clients.on_software(ctx.connection.id, name, version);
    }
    let is_shown = |key: &&ApiKey| !TELEMETRY.contains(key) || ClientTelemetryState::exist(&image);
    let served = SERVED.iter().filter(is_shown);
    ctx.respond(&response(served, &image, ctx.version()))
}

/// Validates a request to the node `own` of that cluster.
pub(super) fn check(
    request: &ApiVersionsRequest,
    version: i16,
    own: (&str, NodeId),
) -> Result<(), ErrorCode> {
    if version >= 3 && !names_software(request) {
        return Err(ErrorCode::InvalidRequest);
    }
    check_meant(request, own)
}

/// Whether this is the broker that the client means, if it says which one (KIP-1242). An address may belong to
/// another node by now, or to another cluster: the client then begins anew with its bootstrap servers.
fn check_meant(request: &ApiVersionsRequest, own: (&str, NodeId)) -> Result<(), ErrorCode> {
    match (request.cluster_id.as_deref(), NodeId(request.node_id)) {
        (None, NodeId::NONE) => Ok(()),
        (None, _) | (_, NodeId::NONE) => Err(ErrorCode::InvalidRequest),
        (Some(cluster_id), node_id) if (cluster_id, node_id) == own => Ok(()),
        (Some(_), _) => Err(ErrorCode::RebootstrapRequired),
    }
}

/// The answer to a version that we do not have: in version 0, which every client understands, and with
/// nothing in it but the versions of this API.
pub(super) fn unsupported(correlation_id: i32) -> ServiceReply {
    let response = ApiVersionsResponse {
        api_keys: vec![advertised(ApiKey::ApiVersions)],
        ..error(ErrorCode::UnsupportedVersion)
    };
    match frame::encode_response(correlation_id, ApiKey::ApiVersions, 0, &response) {
        Ok(segments) => ServiceReply::Now(segments.into()),
        Err(_) => ServiceReply::Close("response cannot be encoded"),
    }
}

pub(super) fn error(code: ErrorCode) -> ApiVersionsResponse {
    ApiVersionsResponse {
        error_code: code.to_wire(),
        ..ApiVersionsResponse::default()
    }
}

pub(super) fn response<'a>(
    served: impl Iterator<Item = &'a ApiKey>,
    image: &MetadataImage,
    version: i16,
) -> ApiVersionsResponse {
    let mut api_keys: Vec<_> = served.copied().map(advertised).collect();
    api_keys.sort_unstable_by_key(|api| api.api_key);
    if version < 3 {
        return ApiVersionsResponse {
            api_keys,
            ..ApiVersionsResponse::default()
        };
    }
    ApiVersionsResponse {
        api_keys,
        supported_features: supported_features(version),
        finalized_features_epoch: image.offset(),
        finalized_features: finalized_features(image),
        ..ApiVersionsResponse::default()
    }
}

fn advertised(key: ApiKey) -> ApiVersion {
    let versions = key.advertised_versions();
    ApiVersion {
        api_key: key.to_wire(),
        min_version: *versions.start(),
        max_version: *versions.end(),
    }
}

/// A minimum of 0 makes Java clients before version 4 of this API throw, so they do not learn of such a
/// feature (KAFKA-17011).
fn supported_features(version: i16) -> Vec<SupportedFeatureKey> {
    let may_name = |min_level: i16| version >= 4 || min_level > 0;
    let features = FEATURES
        .iter()
        .filter(|feature| may_name(feature.min_level));
    features
        .map(|feature| SupportedFeatureKey {
            name: Str::from_static(feature.name),
            min_version: feature.min_level,
            max_version: feature.max_level,
        })
        .collect()
}

fn finalized_features(image: &MetadataImage) -> Vec<FinalizedFeatureKey> {
    image
        .features()
        .map(|(name, level)| FinalizedFeatureKey {
            name: name.into(),
            max_version_level: level,
            min_version_level: level,
        })
        .collect()
}

/// Letters, digits, dots and dashes; the first and the last one a letter or digit (KIP-511).
fn names_software(request: &ApiVersionsRequest) -> bool {
    let is_name = |name: &str| {
        let bytes = name.as_bytes();
        let ends_well = |end: Option<&u8>| end.is_some_and(u8::is_ascii_alphanumeric);
        ends_well(bytes.first())
            && ends_well(bytes.last())
            && bytes
                .iter()
                .all(|b| b.is_ascii_alphanumeric() || b".-".contains(b))
    };
    is_name(&request.client_software_name) && is_name(&request.client_software_version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_api_with_its_versions() {
        let page = include_str!("../../../../docs/kafka.md");
        let page = page.split_whitespace().collect::<Vec<_>>().join(" ");
        for key in SERVED {
            let versions = key.advertised_versions();
            let listed = format!("{key} {}-{}", versions.start(), versions.end());
            assert!(page.contains(&listed), "docs/kafka.md lacks {listed}");
        }
    }

    #[test]
    fn a_client_that_means_another_broker_is_sent_away() {
        let check = |cluster_id: Option<&'static str>, node_id| {
            let request = ApiVersionsRequest {
                cluster_id: cluster_id.map(Str::from_static),
                node_id,
                ..ApiVersionsRequest::default()
            };
            check_meant(&request, ("ours", NodeId(1)))
        };
        assert_eq!(check(None, -1), Ok(()));
        assert_eq!(check(Some("ours"), 1), Ok(()));
        assert_eq!(check(Some("ours"), 2), Err(ErrorCode::RebootstrapRequired));
        assert_eq!(
            check(Some("theirs"), 1),
            Err(ErrorCode::RebootstrapRequired)
        );
        assert_eq!(check(Some("ours"), -1), Err(ErrorCode::InvalidRequest));
        assert_eq!(check(None, 1), Err(ErrorCode::InvalidRequest));
    }
}
