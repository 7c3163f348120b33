//! `UnregisterController` (94): decided by the active controller, where all of them know the request.

use bytes::Bytes;
use metadata::MetadataImage;
use metadata::feature::METADATA_VERSION;
use net::server::ServiceReply;
use protocol::Str;
use protocol::messages::unregister_controller::UnregisterControllerResponse;
use types::ErrorCode;

use super::{RequestContext, forward};

/// Kafka's level that has the request.
const FIRST_LEVEL: i16 = 33;

pub(crate) fn handle(ctx: &RequestContext<'_>, body: Bytes) -> ServiceReply {
    match error(&ctx.image()) {
        Some(error) => ctx.respond(&error),
        None => forward::handle(ctx, body),
    }
}

/// Kafka's response below the level of `metadata.version` that has this request.
pub(super) fn error(image: &MetadataImage) -> Option<UnregisterControllerResponse> {
    let text = "The current MetadataVersion is too old to support controller unregistration.";
    let is_too_old = image.feature_level(METADATA_VERSION) < FIRST_LEVEL;
    is_too_old.then(|| UnregisterControllerResponse {
        error_code: ErrorCode::UnsupportedVersion.to_wire(),
        error_message: Some(Str::from_static(text)),
        ..UnregisterControllerResponse::default()
    })
}

#[cfg(test)]
mod tests {
    use metadata::v1;

    use super::*;
    use crate::api::testing;

    #[test]
    fn unregister_controller_needs_its_metadata_version() {
        let at = |level| {
            let record = v1::FeatureLevel {
                name: METADATA_VERSION.to_owned(),
                level,
            };
            testing::image_with(vec![record.into()])
        };
        let error = error(&at(32)).expect("too old");
        assert_eq!(error.error_code, ErrorCode::UnsupportedVersion.to_wire());
        testing::encode(&error, 0);
        assert_eq!(super::error(&at(33)), None);
    }
}
