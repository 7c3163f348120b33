//! Sets compatibility levels, and deletes versions and subjects.

use axum::extract::{Query, Request};
use axum::http::StatusCode;
use registry::RegistryRequest;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;
use utoipa::{IntoParams, ToSchema};

use super::ask;
use crate::json_body::read_json;
use crate::{ApiError, RequestUser, Result};

/// The body is read before the registry has authorized the user, and holds only the name of a level.
const LEVEL_BYTES_MAX: usize = 1024;

/// Whose compatibility level to set.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct SetCompatibilityParams {
    /// The subject. Without it, the default level of all subjects is set.
    name: Option<String>,
}

/// A new compatibility level.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SetCompatibilityRequest {
    /// `NONE`, `BACKWARD`, `FORWARD`, `FULL`, or one of the last three followed by `_TRANSITIVE`.
    compatibility: String,
}

/// What to delete.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
pub(super) struct DeleteSubjectParams {
    /// The subject.
    name: String,
    /// The version. Without it, all versions are deleted.
    version: Option<u32>,
}

/// Sets the compatibility level of a subject, or the default level.
#[utoipa::path(
    put, path = "/subject/compatibility", params(SetCompatibilityParams), request_body = SetCompatibilityRequest,
    responses((status = NO_CONTENT))
)]
pub(super) async fn set_compatibility(
    user: RequestUser,
    Query(params): Query<SetCompatibilityParams>,
    request: Request,
) -> Result<StatusCode> {
    // The registry would take an empty name for the default level.
    if params.name.as_deref() == Some("") {
        return Err(ApiError::bad_input("the subject name is empty"));
    }
    let (level, _reservation) =
        read_json::<SetCompatibilityRequest>(&user, request, LEVEL_BYTES_MAX).await?;
    let call = RegistryRequest {
        body: json!({ "compatibility": level.compatibility }).to_string(),
        ..RegistryRequest::new("PUT", &["config", &params.name.unwrap_or_default()])
    };
    ask::<IgnoredAny>(&user, call).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Soft-deletes a subject or one of its versions. Records that use these schemas stay readable.
#[utoipa::path(delete, path = "/subject", params(DeleteSubjectParams), responses((status = NO_CONTENT)))]
pub(super) async fn delete_subject(
    user: RequestUser,
    Query(params): Query<DeleteSubjectParams>,
) -> Result<StatusCode> {
    let mut call = RegistryRequest::new("DELETE", &["subjects", &params.name]);
    if let Some(version) = params.version {
        call.path
            .extend(["versions".to_owned(), version.to_string()]);
    }
    ask::<IgnoredAny>(&user, call).await?;
    Ok(StatusCode::NO_CONTENT)
}
